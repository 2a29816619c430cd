/*
 * Echo requests to nodes, on a raw socket.
 */
#ifndef SPEAKER_HEALTH_ECHO_H
#define SPEAKER_HEALTH_ECHO_H

#include "metallb/err.h"
#include "metallb/ip.h"

struct ev_loop;
struct echo;

/* own: the address to send from. 0, or -errno with the reason in *err. */
int echo_new(struct ev_loop *loop, const struct ip *own,
	     void (*on_reply)(void *user, const struct ip *from), void *user, struct echo **out,
	     struct err *err);
struct echo *echo_free(struct echo *e); /* returns NULL; NULL is fine */
void echo_send(struct echo *e, const struct ip *to);

#endif
