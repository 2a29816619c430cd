/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps the control plane's VIPs from being allocated to Services. No I/O.
 *
 * The static Pod from `kubectl metallb vip pod` lists the VIPs in an annotation, and the kubelet
 * copies it to a mirror Pod. Only kube-system is trusted, because tenants cannot create Pods there.
 */
#ifndef OPERATOR_IPAM_CONTROL_PLANE_H
#define OPERATOR_IPAM_CONTROL_PLANE_H

#include "operator/ipam/allocator.h"

#define CONTROL_PLANE_NAMESPACE  "kube-system"
#define CONTROL_PLANE_SELECTOR   "component=metallb-vip"
#define CONTROL_PLANE_ANNOTATION "metallb.io/control-plane-vips" /* comma-separated IPs */

/*
 * Reads the next VIP from a CONTROL_PLANE_ANNOTATION value and advances *list, skipping malformed
 * entries. Returns false at the end.
 */
bool control_plane_next_vip(const char **list, struct ip *vip);

/*
 * Replaces the reserved VIPs with those that the Pods list, ignoring malformed entries. If they
 * list none, the reservation stays, because the kubelet deletes a mirror Pod before replacing it.
 * Returns true if an IP may have become available.
 */
bool control_plane_reserve(struct allocator *a, const struct pod *const *pods, size_t n_pods);

#endif
