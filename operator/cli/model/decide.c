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

/* Returns the cluster as the speaker on `node` sees it. */
static struct announce_view *view_new(const struct cluster *cl, const char *node)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	json_object *reported =
		kube_json_get(cluster_health_node(&cl->health, node)->report, "defaultGateways");
	struct ip *gateways = arena_calloc(a, json_count(reported), sizeof(*gateways));
	struct announce_options opt = {.node = node,
				       .lb_class = cl->settings.lb_class,
				       .ignore_exclude_lb = cl->settings.ignore_exclude_lb};
	struct announce_inputs in = {.cfg = cl->config,
				     .nodes = cl->nodes,
				     .n_nodes = cl->n_nodes,
				     .speakers = &cl->speakers,
				     .interfaces = named_interfaces(cl->config, a),
				     .withdraw = cl->settings.withdraw,
				     .gateways = gateways};

	json_for_each (reported, item)
		if (item && ip_parse(json_object_get_string(item), &gateways[in.n_gateways]))
			in.n_gateways++;
	return announce_view_new(&opt, &in);
}

void cluster_decide(struct cluster *cl, const char *node, const struct cluster_service *service,
		    struct arena *a, struct announce_decision *out)
{
	struct announce_service in = {service->svc, service->slices, service->n_slices};

	/* Views are cached, because building one takes time proportional to the node count. */
	if (!table_find(&cl->views, node))
		table_set(&cl->views, node, view_new(cl, node));
	announce_decide(table_find(&cl->views, node), &in, a, out);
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

/* Elects one owner for a shared IP. Returns false if no node can serve all of its Services. */
static bool elect_shared(struct cluster *cl, const char *node, struct multimap_list sharers,
			 struct announce_l2_ip *ip)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	const char *tenant = "";
	struct announce_l2_ip shared = {0};
	bool has_common_node = true;

	for (size_t i = 0; i < sharers.n; i++) {
		const struct cluster_service *service = sharers.items[i];
		const char *ns = service->svc->obj.meta.namespace;
		struct announce_decision d;

		cluster_decide(cl, node, service, a, &d);
		tenant = shared.n_candidates > 0 ? tenant : ns;
		for (size_t j = 0; j < d.l2.n_ips; j++)
			if (ip_eq(&d.ips[j], &ip->ip))
				has_common_node &= announce_l2_share(
					&shared, &d.l2.ips[j], strcmp(ns, tenant) == 0, node, a);
	}
	announce_l2_set_winner(ip, shared.winner, node);
	return has_common_node;
}

bool cluster_elect(struct cluster *cl, const char *node, const struct cluster_service *service,
		   struct arena *a, struct announce_decision *out)
{
	bool has_common_node = true;

	cluster_decide(cl, node, service, a, out);
	if (out->l2.n_ips == 0)
		return true;
	struct announce_l2_ip *ips = arena_memdup(a, out->l2.ips, out->l2.n_ips * sizeof(*ips));

	for (size_t i = 0; i < out->l2.n_ips; i++) {
		struct multimap_list sharers = cluster_sharers(cl, service->svc->ingress.items[i]);

		if (sharers.n > 1)
			has_common_node &= elect_shared(cl, node, sharers, &ips[i]);
	}
	out->l2.ips = ips;
	out->l2.reason = announce_l2_combined_reason(&out->l2);
	return has_common_node;
}
