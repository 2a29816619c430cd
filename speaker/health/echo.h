/*
 * Pings nodes with ICMP or ICMPv6 echo requests on a raw socket.
 */
#ifndef SPEAKER_HEALTH_ECHO_H
#define SPEAKER_HEALTH_ECHO_H

#include "metallb/err.h"
#include "metallb/ip.h"

struct ev_loop;
struct echo;

/*
 * Opens a raw ICMP socket with the source IP `own`. Calls `on_reply` for each echo reply.
 * Returns 0, or -errno and sets `err`.
 */
int echo_new(struct ev_loop *loop, const struct ip *own,
	     void (*on_reply)(void *user, const struct ip *from), void *user, struct echo **out,
	     struct err *err);
struct echo *echo_free(struct echo *e); /* Accepts and returns NULL. */
/* Sends one echo request. A send error is treated as packet loss. */
void echo_send(struct echo *e, const struct ip *to);

#endif
