/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides whether this node announces a Service. The checks common to both protocols (class, type,
 * IPs, pools) run first, then layer 2 (l2.c) and BGP (routes.c). Also builds the view, the cluster
 * state that all Services' decisions share.
 */
#include "metallb/announce.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "lib/announce/view.h"
#include "metallb/xalloc.h"

const char *announce_reason_text(enum announce_reason reason)
{
	static const char *const text[ANNOUNCE_REASON_COUNT] = {
		[ANNOUNCE_YES] = "",
		[ANNOUNCE_NO_CONFIG] = "noConfig",
		[ANNOUNCE_OTHER_CLASS] = "otherLoadBalancerClass",
		[ANNOUNCE_NOT_LOADBALANCER] = "notLoadBalancer",
		[ANNOUNCE_NO_IP] = "noIPAllocated",
		[ANNOUNCE_INVALID_IP] = "invalidIP",
		[ANNOUNCE_IP_NOT_ALLOWED] = "ipNotAllowed",
		[ANNOUNCE_WITHDRAWN] = "withdrawRequested",
		[ANNOUNCE_NOT_OWNER] = "notOwner",
		[ANNOUNCE_NO_ADVERTISEMENT] = "noMatchingAdvertisement",
		[ANNOUNCE_CONFLICTING] = "conflictingAdvertisements",
		[ANNOUNCE_NETWORK_UNAVAILABLE] = "nodeNetworkUnavailable",
		[ANNOUNCE_NODE_EXCLUDED] = "nodeLabeledExcludeBalancers",
		[ANNOUNCE_NO_LOCAL_ENDPOINTS] = "noLocalEndpoints",
		[ANNOUNCE_NO_ENDPOINTS] = "noEndpoints",
		[ANNOUNCE_DEFAULT_GATEWAY] = "defaultGateway",
		[ANNOUNCE_OTHER_NODE_IP] = "otherNodeIP",
		[ANNOUNCE_PROBING_ADDRESS] = "probingAddress",
		[ANNOUNCE_ADDRESS_IN_USE] = "addressInUse",
		[ANNOUNCE_NODE_UNHEALTHY] = "nodeUnhealthy",
	};

	assert(reason < ANNOUNCE_REASON_COUNT && text[reason]);
	return text[reason];
}

/* ---- the view: cluster state shared by all Services' decisions ---- */

static int node_name_cmp(const void *name, const void *p)
{
	const struct node *const *node = p;

	return strcmp(name, (*node)->obj.meta.name);
}

/* Nodes sorted by name. Valid only during announce_view_new(). */
struct node_index {
	const struct node **items;
	size_t n;
};

static const struct node *node_find(const struct node_index *nodes, const char *name)
{
	const struct node **found = nodes->n > 0 ? bsearch(name, nodes->items, nodes->n,
							   sizeof(*nodes->items), node_name_cmp)
						 : NULL;

	return found ? *found : NULL;
}

/* Returns why a node must not announce, or ANNOUNCE_YES. An unknown Node (NULL) is eligible. */
static enum announce_reason node_ineligible_reason(const struct announce_view *view,
						   const struct node *node)
{
	if (!node)
		return ANNOUNCE_YES;
	if (node->network_unavailable)
		return ANNOUNCE_NETWORK_UNAVAILABLE;
	if (!view->opt.ignore_exclude_lb &&
	    labels_get(&node->obj.meta.labels, ANNOUNCE_EXCLUDE_LABEL))
		return ANNOUNCE_NODE_EXCLUDED;
	return ANNOUNCE_YES;
}

static struct view_node view_node_new(const char *name, const struct node *node, struct arena *a)
{
	size_t max = node ? node->addresses.n : 0, n = 0;
	struct ip *ips = arena_calloc(a, max, sizeof(*ips));

	for (size_t i = 0; i < max; i++)
		n += ip_parse(node->addresses.items[i], &ips[n]);
	return (struct view_node){arena_strdup(a, name), ips, n};
}

/* Fills in view->nodes and view->eligible. Without `speakers`, every Node has a speaker. */
static void collect_nodes(struct announce_view *view, const struct node_index *nodes,
			  const struct strs *speakers)
{
	_cleanup_(arena_freep) struct arena *scratch = arena_new();
	struct strs live = speakers ? strs_sorted(scratch, speakers) : (struct strs){0};
	const char **names = arena_calloc(scratch, nodes->n + live.n + 1, sizeof(*names));
	size_t n = 0;

	for (size_t i = 0; i < nodes->n; i++)
		names[n++] = nodes->items[i]->obj.meta.name;
	for (size_t i = 0; i < live.n; i++)
		names[n++] = live.items[i];
	names[n++] = view->opt.node;
	struct strs all = strs_sorted(scratch, &(struct strs){names, n});
	const char **eligible = arena_calloc(view->arena, all.n, sizeof(*eligible));

	view->nodes = arena_calloc(view->arena, all.n, sizeof(*view->nodes));
	view->n_nodes = all.n;
	view->eligible.items = eligible;
	for (size_t i = 0; i < all.n; i++) {
		const struct node *node = node_find(nodes, all.items[i]);
		bool has_speaker = speakers ? strs_bsearch(&live, all.items[i]) : node != NULL;

		view->nodes[i] = view_node_new(all.items[i], node, view->arena);
		if (has_speaker && node_ineligible_reason(view, node) == ANNOUNCE_YES)
			eligible[view->eligible.n++] = view->nodes[i].name;
	}
}

struct announce_view *announce_view_new(const struct announce_options *opt,
					const struct announce_inputs *inputs)
{
	struct arena *a = arena_new();
	struct announce_view *view = arena_alloc(a, sizeof(*view));
	struct node_index nodes = {arena_calloc(a, inputs->n_nodes, sizeof(*nodes.items)),
				   inputs->n_nodes};
	const char **names = arena_calloc(a, inputs->interfaces.n, sizeof(*names));
	size_t n_names = 0;

	view->arena = a;
	view->opt = *opt;
	view->cfg = inputs->cfg;
	view->withdraw = inputs->withdraw;
	view->hash_election = inputs->hash_election;
	for (size_t i = 0; i < inputs->n_nodes; i++)
		nodes.items[i] = inputs->nodes[i];
	qsort(nodes.items, nodes.n, sizeof(*nodes.items), api_object_name_cmp);
	view->node_reason = node_ineligible_reason(view, node_find(&nodes, opt->node));
	for (size_t i = 0; i < inputs->interfaces.n; i++)
		if (inputs->cfg && config_names_interface(inputs->cfg, inputs->interfaces.items[i]))
			names[n_names++] = arena_strdup(a, inputs->interfaces.items[i]);
	view->interfaces = strs_sorted(a, &(struct strs){names, n_names});
	collect_nodes(view, &nodes, inputs->speakers);
	reserved_collect(view, inputs);
	return view;
}

const struct announce_view *announce_view_from(const struct announce_view *view, const char *name,
					       const struct node *node, const struct ip *gateways,
					       size_t n_gateways, struct arena *a)
{
	struct announce_view *out = arena_memdup(a, view, sizeof(*view));

	out->opt.node = name;
	out->node_reason = node_ineligible_reason(view, node);
	reserved_set_gateways(out, gateways, n_gateways, a);
	return out;
}

struct announce_view *announce_view_free(struct announce_view *view)
{
	if (view)
		arena_free(view->arena);
	return NULL;
}

static bool nodes_equal(const struct announce_view *a, const struct announce_view *b)
{
	if (a->n_nodes != b->n_nodes)
		return false;
	for (size_t i = 0; i < a->n_nodes; i++) {
		const struct view_node *x = &a->nodes[i], *y = &b->nodes[i];

		if (strcmp(x->name, y->name) != 0 || x->n_ips != y->n_ips)
			return false;
		for (size_t j = 0; j < x->n_ips; j++)
			if (!ip_eq(&x->ips[j], &y->ips[j]))
				return false;
	}
	return true;
}

bool announce_view_equal(const struct announce_view *a, const struct announce_view *b)
{
	return a->cfg == b->cfg && a->withdraw == b->withdraw && a->node_reason == b->node_reason &&
	       a->hash_election == b->hash_election && strs_equal(&a->eligible, &b->eligible) &&
	       strs_equal(&a->interfaces, &b->interfaces) && nodes_equal(a, b) &&
	       reserved_equal(a, b);
}

bool announce_view_same_nodes(const struct announce_view *a, const struct announce_view *b)
{
	return strs_equal(&a->eligible, &b->eligible);
}

bool announce_view_is_excluded(const struct announce_view *view)
{
	return view->node_reason == ANNOUNCE_NODE_EXCLUDED;
}

/* ---- deciding whether to announce a Service ---- */

static bool class_matches(const struct service *svc, const char *wanted)
{
	if (!svc->load_balancer_class)
		return wanted[0] == '\0';
	return strcmp(svc->load_balancer_class, wanted) == 0;
}

/* Finds the pool of each IP. Returns false if no IP is in a pool. */
static bool pools_find(const struct announce_view *view, const struct service *svc, struct arena *a,
		       struct announce_decision *d)
{
	const struct config_pool **pools = arena_calloc(a, d->n_ips, sizeof(*pools));
	bool any = false;

	for (size_t i = 0; i < d->n_ips; i++) {
		pools[i] = config_pool_of_vip(view->cfg, svc, &d->ips[i]);
		any |= pools[i] != NULL;
	}
	d->pools = pools;
	return any;
}

static enum announce_reason check_service(const struct announce_view *view,
					  const struct service *svc, struct arena *a,
					  struct announce_decision *d)
{
	size_t n = svc->ingress.n;

	if (view->withdraw)
		return ANNOUNCE_WITHDRAWN;
	if (!class_matches(svc, view->opt.lb_class))
		return ANNOUNCE_OTHER_CLASS;
	if (strcmp(svc->type, "LoadBalancer") != 0)
		return ANNOUNCE_NOT_LOADBALANCER;
	if (!view->cfg)
		return ANNOUNCE_NO_CONFIG;
	if (n == 0)
		return ANNOUNCE_NO_IP;
	struct ip *ips = arena_calloc(a, n, sizeof(*ips));

	for (size_t i = 0; i < n; i++)
		if (!ip_parse(svc->ingress.items[i], &ips[i]))
			return ANNOUNCE_INVALID_IP;
	d->ips = ips;
	d->n_ips = n;
	return pools_find(view, svc, a, d) ? ANNOUNCE_YES : ANNOUNCE_IP_NOT_ALLOWED;
}

void announce_elect(const struct announce_view *view, const struct announce_service *in, bool rank,
		    struct arena *a, struct announce_election *out)
{
	*out = (struct announce_election){.in = *in};
	out->common.gate = check_service(view, in->svc, a, &out->common);
	if (out->common.n_ips > 0)
		out->common.counts = announce_count(view, in, a);
	if (out->common.gate == ANNOUNCE_YES)
		l2_elect(view, out, rank, a);
}

void announce_decide_elected(const struct announce_view *view, const struct announce_election *e,
			     struct arena *a, struct announce_decision *out)
{
	*out = e->common;
	if (out->gate != ANNOUNCE_YES) {
		out->l2.reason = out->bgp.reason = out->gate;
		return;
	}
	l2_decide(view, e, a, out);
	bgp_decide(view, &e->in, a, out);
}

void announce_decide(const struct announce_view *view, const struct announce_service *in,
		     struct arena *a, struct announce_decision *out)
{
	struct announce_election e;

	announce_elect(view, in, true, a, &e);
	announce_decide_elected(view, &e, a, out);
}

enum announce_reason announce_reason_of(const struct announce_decision *d,
					enum announce_protocol protocol, size_t i)
{
	if (d->gate != ANNOUNCE_YES)
		return d->gate;
	return protocol == ANNOUNCE_LAYER2 ? d->l2.ips[i].reason : d->bgp.reasons[i];
}
