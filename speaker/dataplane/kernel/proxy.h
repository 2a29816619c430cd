/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Detects this node's service proxy from its interfaces and rules. Cheap enough to poll.
 */
#ifndef SPEAKER_DATAPLANE_KERNEL_PROXY_H
#define SPEAKER_DATAPLANE_KERNEL_PROXY_H

#include "speaker/dataplane/kernel/nfnetlink.h"

/* Returns a static text that explains why the data plane cannot work here, or NULL. */
const char *proxy_check(struct nfnetlink *netlink);
/* Returns the index of the interface that has every VIP in IPVS mode, or 0 in other modes. */
unsigned proxy_ipvs_ifindex(void);
bool proxy_is_ipvs(void);
/*
 * Reports whether Cilium runs while kube-proxy does not, in which case any rules of kube-proxy are
 * leftovers. Looks for kube-proxy's default ports, because k3s runs it without a pod.
 */
bool proxy_is_replaced(void);

#endif
