/*
 * Observes whether clients try to connect through this node, and whether they get replies. The
 * kernel copies every packet to such an observer, so it runs only while checks_awaits_client().
 */
#ifndef SPEAKER_HEALTH_VIP_TRAFFIC_H
#define SPEAKER_HEALTH_VIP_TRAFFIC_H

#include "speaker/health/checks.h"

struct ev_loop;
struct vip_traffic;

/*
 * Called with the destination of an incoming SYN or, if `is_reply` is set, with the source of an
 * outgoing SYN-ACK or UDP datagram. `ip` need not be a VIP.
 */
typedef void vip_traffic_fn(void *user, const struct ip *ip, bool is_reply, unsigned ifindex);

/* Creates an observer for `checks` (borrowed). Opens no socket yet. */
struct vip_traffic *vip_traffic_new(struct ev_loop *loop, const struct checks *checks,
				    vip_traffic_fn *on_seen, void *user);
struct vip_traffic *vip_traffic_free(struct vip_traffic *s); /* Accepts and returns NULL. */
/* Starts or stops observing each IP family, as the checks require. Logs errors. */
void vip_traffic_flush(struct vip_traffic *s);

#endif
