/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs the speakers' decision logic (metallb/announce.h) on the cluster model. No I/O.
 */
#include <string.h>

#include "metallb/xalloc.h"
#include "operator/cli/model/cluster.h"

/*
 * Returns the interfaces that the L2Advertisements name. Node objects do not list interfaces, so
 * every node is assumed to have all of them.
 */
static struct strs named_interfaces(const struct config *cfg, struct arena *a)
{
	size_t n = 1;

	for (size_t i = 0; i < cfg->n_l2advs; i++)
		n += cfg->l2advs[i]->interfaces.n;
	const char **names = arena_calloc(a, n, sizeof(*names)), **next = names;

	*next++ = "(any)";
	for (size_t i = 0; i < cfg->n_l2advs; i++)
		for (size_t j = 0; j < cfg->l2advs[i]->interfaces.n; j++)
			*next++ = cfg->l2advs[i]->interfaces.items[j];
	return (struct strs){names, n};
}

static const struct announce_view *common_view(struct cluster *cl)
{
	if (cl->view)
		return cl->view;
	struct announce_options opt = {.node = "",
				       .lb_class = cl->settings.lb_class,
				       .ignore_exclude_lb = cl->settings.ignore_exclude_lb};
	struct announce_inputs in = {.cfg = cl->config,
				     .nodes = cl->nodes,
				     .n_nodes = cl->n_nodes,
				     .speakers = &cl->members,
				     .interfaces = named_interfaces(cl->config, cl->arena),
				     .withdraw = cl->settings.withdraw};

	return cl->view = announce_view_new(&opt, &in);
}

/* Returns the cluster as the speaker on `node` sees it. */
static const struct announce_view *view_of(struct cluster *cl, const char *node)
{
	const struct announce_view *view = table_find(&cl->views, node);

	if (view)
		return view;
	json_object *reported =
		kube_json_get(cluster_health_node(&cl->health, node)->report, "defaultGateways");
	struct ip *gateways = arena_calloc(cl->arena, json_count(reported), sizeof(*gateways));
	size_t n = 0;

	json_for_each (reported, item)
		n += item && ip_parse(json_object_get_string(item), &gateways[n]);
	view = announce_view_from(common_view(cl), node, table_find(&cl->node_by_name, node),
				  gateways, n, cl->arena);
	table_set(&cl->views, node, (void *)(uintptr_t)view);
	return view;
}

void cluster_elect(struct cluster *cl, const struct cluster_service *service, bool rank,
		   struct arena *a, struct announce_election *out)
{
	struct announce_service in = {service->svc, service->slices, service->n_slices};

	announce_elect(common_view(cl), &in, rank, a, out);
}

void cluster_decide(struct cluster *cl, const char *node, const struct announce_election *election,
		    struct arena *a, struct announce_decision *out)
{
	announce_decide_elected(view_of(cl, node), election, a, out);
}

/* ---- shared IPs ---- */

static int precedence_cmp(const void *pa, const void *pb)
{
	const struct cluster_service *a = *(void *const *)pa, *b = *(void *const *)pb;
	usec_t at_a = announce_assigned_at(a->svc), at_b = announce_assigned_at(b->svc);

	if (announce_precedes(at_a, a->key, at_b, b->key))
		return -1;
	return announce_precedes(at_b, b->key, at_a, a->key) ? 1 : 0;
}

struct multimap_list cluster_sharers(struct cluster *cl, const char *ip)
{
	if (cl->has_sharers)
		return multimap_find(&cl->sharers, ip);
	const struct cluster_service **sorted =
		arena_calloc(cl->arena, cl->n_services + 1, sizeof(void *));

	for (size_t i = 0; i < cl->n_services; i++)
		sorted[i] = &cl->services[i];
	qsort(sorted, cl->n_services, sizeof(void *), precedence_cmp);
	for (size_t i = 0; i < cl->n_services; i++)
		for (size_t j = 0; j < sorted[i]->svc->ingress.n; j++)
			multimap_add(&cl->sharers, sorted[i]->svc->ingress.items[j], sorted[i]);
	cl->has_sharers = true;
	return multimap_find(&cl->sharers, ip);
}

const struct shared_owner *cluster_shared_owner(struct cluster *cl, const char *ip)
{
	struct multimap_list sharers = cluster_sharers(cl, ip);
	struct shared_owner *out = table_find(&cl->shared_owners, ip);

	if (out || sharers.n < 2)
		return out;
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct announce_l2_ip shared = {0};

	out = table_ensure(&cl->shared_owners, ip, sizeof(*out));
	out->has_common_node = true;
	for (size_t i = 0; i < sharers.n; i++) {
		const struct cluster_service *service = sharers.items[i];
		struct announce_election election;
		struct announce_decision d;

		cluster_elect(cl, service, shared.n_candidates == 0, a, &election);
		announce_decide_elected(cl->view, &election, a, &d);
		for (size_t j = 0; j < d.l2.n_ips; j++)
			if (strcmp(service->svc->ingress.items[j], ip) == 0)
				out->has_common_node &=
					announce_l2_share(&shared, &d.l2.ips[j], true, "", a);
	}
	out->winner = shared.winner;
	return out;
}

void cluster_forget_sharing(struct cluster *cl)
{
	table_fini(&cl->shared_owners);
	multimap_fini(&cl->sharers);
	cl->has_sharers = false;
}
