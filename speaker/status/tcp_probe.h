/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks whether a host's kernel is alive by opening a TCP connection, which works where ICMP is
 * blocked. No data is exchanged.
 */
#ifndef SPEAKER_STATUS_TCP_PROBE_H
#define SPEAKER_STATUS_TCP_PROBE_H

#include <ev.h>

#include "metallb/ip.h"

struct tcp_prober;

/* Called when the host at `ip` has accepted or refused a connection. May start further probes. */
typedef void tcp_reply_fn(void *user, const struct ip *ip);

struct tcp_prober *tcp_prober_new(struct ev_loop *loop, tcp_reply_fn *on_reply, void *user);
/* Cancels the pending probes. Accepts and returns NULL. */
struct tcp_prober *tcp_prober_free(struct tcp_prober *p);

/*
 * Starts a probe, which ends after about 3 s without a reply. Returns 0, also if the host is
 * unreachable, or -errno if no socket could be opened. Never calls on_reply itself.
 */
int tcp_prober_start(struct tcp_prober *p, const struct ip *ip, uint16_t port);

#endif
