/*
 * Observes the SYN-ACKs that this node sends, which show that it accepts clients' connections. The
 * kernel copies every outgoing packet to such an observer, so it runs only while
 * checks_awaits_client().
 */
#ifndef SPEAKER_HEALTH_SYN_ACK_H
#define SPEAKER_HEALTH_SYN_ACK_H

#include "speaker/health/checks.h"

struct ev_loop;
struct syn_ack;

/* Called with the source address of a SYN-ACK and the interface on which it left the node. */
typedef void syn_ack_fn(void *user, const struct ip *source, unsigned ifindex);

/* Creates an observer for `checks` (borrowed). Opens no socket yet. */
struct syn_ack *syn_ack_new(struct ev_loop *loop, const struct checks *checks, syn_ack_fn *on_seen,
			    void *user);
struct syn_ack *syn_ack_free(struct syn_ack *s); /* Accepts and returns NULL. */
/* Starts or stops observing each IP family, as the checks require. Logs errors. */
void syn_ack_flush(struct syn_ack *s);

#endif
