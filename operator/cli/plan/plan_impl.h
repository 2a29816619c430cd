/*
 * Internal state of plan_build(). plan/predict.c decodes the objects and allocates IPs;
 * plan/announce.c determines which nodes announce the IPs.
 */
#ifndef CLI_PLAN_PLAN_IMPL_H
#define CLI_PLAN_PLAN_IMPL_H

#include "metallb/announce.h"
#include "metallb/multimap.h"
#include "metallb/table.h"
#include "operator/cli/plan/predict.h"
#include "operator/services/balancers.h"

struct reported_owner {
	const struct service_status *status;
	struct reported_owner *next;
};

/* A Service that we serve, with the status that it will have after allocation. */
struct item {
	struct announce_service in;
	const char *key; /* "namespace/name" */
	json_object *out;
	struct reported_owner *owners; /* layer 2 owners from ServiceL2Statuses, newest first */
};

struct planner {
	const struct cli_options *opt;
	struct docs *docs;
	struct doc_lists lists;
	struct config *cfg;
	struct config_report *report;
	struct balancers *services;
	usec_t wall; /* wall-clock time */
	struct arena *arena;
	struct announce_view **views; /* the cluster as each node's speaker sees it */
	const struct node *const *nodes;
	size_t n_nodes;
	struct strs speakers; /* nodes with a Ready speaker; items is NULL if unknown */
	struct table slices;  /* "namespace/service" -> struct slice_list */
	/* A placeholder with a ready pod on each node, used if the input has no EndpointSlices. */
	const struct endpointslice *assumed;
	struct item *items;
	size_t n_items;
	struct table by_key;     /* "namespace/name" -> struct item */
	struct multimap sharers; /* IP as text -> struct item, oldest first */
	json_object *out, *findings;
};

struct slice_list {
	const struct endpointslice **items;
	size_t n, cap;
};

/* ---- plan/announce.c; call these functions in the order listed ---- */

/* Sets m->speakers to the nodes with a Ready speaker, if the input includes the speaker pods. */
void plan_find_speakers(struct planner *m);

/* Builds m->views, the input to each node's announcement decisions. */
void plan_build_views(struct planner *m);

/* Indexes the Services by IP in m->sharers. Call after all IPs are allocated. */
void plan_index_shared_ips(struct planner *m);

/* Adds the Service's predicted layer 2 and BGP announcements to item->out. */
void plan_announce(struct planner *m, const struct item *item);

/* ---- plan/owners.c ---- */

/* Records each Service's current layer 2 owners in item.owners. Call after m->items is filled. */
void plan_find_owners(struct planner *m);
/*
 * Updates `d`, the announcement decision of `node`, so that each VIP stays with its current layer 2
 * owner if that owner is still eligible.
 */
void plan_keep_owners(struct planner *m, const struct item *item, const char *node,
		      struct announce_decision *d);

#endif
