/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps the default rules away from the traffic to this node's own IPs. The helper asks the kernel
 * for those IPs, because it does not trust the speaker.
 */
#ifndef SPEAKER_DATAPLANE_KERNEL_HOST_H
#define SPEAKER_DATAPLANE_KERNEL_HOST_H

#include "speaker/dataplane/protocol/view.h"

/*
 * Adds the IP addresses of all interfaces, up or down and in any VRF, to the set `out`, whose keys
 * are of type struct ip. Skips the interface to which kube-proxy adds every VIP in IPVS mode.
 * Returns 0, or -errno if the list may be incomplete.
 */
int host_addresses_read(struct table *out);

/* Removes the VIPs that are in the set `addresses` from the view. Allocates in `a`. */
void host_remove_vips(struct dataplane_view *v, const struct table *addresses, struct arena *a);

#endif
