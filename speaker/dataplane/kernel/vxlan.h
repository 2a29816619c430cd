/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps the VXLAN interface (tunnel.h) equal to what a view needs. The interface of an earlier
 * speaker stays untouched until the first vxlan_apply() or vxlan_delete().
 */
#ifndef SPEAKER_DATAPLANE_KERNEL_VXLAN_H
#define SPEAKER_DATAPLANE_KERNEL_VXLAN_H

#include "speaker/dataplane/protocol/view.h"

/* Zero-initialize the struct. */
struct vxlan {
	struct buf applied; /* the requests that created the interface; empty if there is none */
};

/* Frees the memory. The kernel keeps the interface. */
void vxlan_fini(struct vxlan *x);
/* Creates, replaces or deletes the interface, unless it is up to date. Returns 0 or -errno. */
int vxlan_apply(struct vxlan *x, const struct dataplane_view *v);
/* Deletes the interface if it exists. Returns 0 or -errno. */
int vxlan_delete(struct vxlan *x);
/* Reports whether another program has deleted the interface. */
bool vxlan_is_missing(const struct vxlan *x);

#endif
