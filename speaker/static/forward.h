/* SPDX-License-Identifier: Apache-2.0 */
/*
 * nftables rules that let requests in flight finish on a VIP's previous owner. Functions return 0
 * or -errno.
 */
#ifndef SPEAKER_STATIC_FORWARD_H
#define SPEAKER_STATIC_FORWARD_H

#include "metallb/clock.h"
#include "metallb/ip.h"
#include "speaker/dataplane/kernel/nfnetlink.h"

/*
 * Sends the VIP's TCP segments to the on-link next hop `to`, except those of connections that begin
 * after this call. The rules stop matching after `duration`, even if this process dies.
 */
int forward_start(struct nfnetlink *nl, const struct ip *vip, const struct ip *to, usec_t duration);
/* Deletes the rules of all VIPs. */
int forward_clear(struct nfnetlink *nl);

#endif
