/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Builds the data plane's view from the plan, the cache and the peers. No I/O.
 */
#ifndef SPEAKER_DATAPLANE_CLIENT_VIEW_BUILD_H
#define SPEAKER_DATAPLANE_CLIENT_VIEW_BUILD_H

#include "speaker/dataplane/protocol/view.h"

struct cache;
struct links;
struct member_list;

/* What a view is built from. All pointers are borrowed. */
struct view_sources {
	const struct member_list *members;
	const struct cache *cache;
	const struct links *links;
	const struct table *pod_ips; /* see pod_ips.h */
};

/*
 * Fills in this node's IPs and faults, the dead nodes and the peers. The caller sets `self`,
 * `ipvs`, `heartbeat_timeout` and `on_demand`. Returns the number of peers beyond FLOW_PEERS_MAX,
 * which are left out.
 */
size_t view_add_nodes(struct dataplane_view *v, const struct view_sources *from, struct arena *a);
/* Fills in the interfaces, which only spreadConnections needs. */
void view_add_interfaces(struct dataplane_view *v, const struct links *links, struct arena *a);
/*
 * Fills in the gateway of each pool and family; call after view_add_nodes(). `config` may be NULL.
 * Unless `problems` is NULL, appends an item for each of them that this node needs but cannot use.
 */
void view_add_gateways(struct dataplane_view *v, const struct config *config,
		       const struct links *links, struct arena *a, json_object *problems);
/* Fills in the VIPs from the plan's decisions. Omits those that kube-proxy does not handle. */
void view_add_vips(struct dataplane_view *v, const struct view_sources *from,
		   const struct table *decisions, const struct config *config, struct arena *a);
/*
 * Fills in `moved` from a set of struct ip. Omits the VIPs of an IP family in which this node has
 * no IP, because no peer could reply. Call after view_add_nodes().
 */
void view_add_moved(struct dataplane_view *v, const struct table *vips, struct arena *a);
/* Returns a hash of everything but the VIPs, to detect changes. */
uint64_t view_hash_nodes(const struct dataplane_view *v);
/* Sets `pods` and `pods_hash`, after view_add_vips(). `moved` is as for view_add_moved(). */
void view_add_pods(struct dataplane_view *v, const struct table *moved, struct arena *a);

#endif
