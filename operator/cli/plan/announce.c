/*
 * Predicts which nodes announce each Service by running the speaker's decision logic for each node.
 */
#include <string.h>

#include "metallb/xalloc.h"
#include "operator/cli/plan/plan_impl.h"

/*
 * Returns the interfaces that the L2Advertisements name. Node objects do not list interfaces, so
 * every node is assumed to have all of them.
 */
static struct strs named_interfaces(struct planner *m)
{
	_cleanup_(table_fini) struct table seen = {0};
	const char **names;
	size_t n = 0;

	table_set(&seen, "(any)", m);
	for (size_t i = 0; i < m->cfg->n_l2advs; i++)
		for (size_t j = 0; j < m->cfg->l2advs[i]->interfaces.n; j++)
			table_set(&seen, m->cfg->l2advs[i]->interfaces.items[j], m);
	names = arena_calloc(m->arena, table_count(&seen), sizeof(*names));
	table_for_each (&seen, e)
		names[n++] = arena_strdup(m->arena, e->key);
	return (struct strs){names, n};
}

/*
 * Finds the nodes that have a Ready speaker. Leaves m->speakers unset unless the speaker pods were
 * loaded from a cluster.
 */
void plan_find_speakers(struct planner *m)
{
	size_t n_pods = m->lists.n[API_POD], n = 0;
	const char **names = arena_calloc(m->arena, n_pods + 1, sizeof(*names));

	for (size_t i = 0; i < n_pods; i++) {
		const struct pod *pod = m->lists.items[API_POD][i];

		if (pod->ready && !pod->obj.meta.deleting)
			names[n++] = pod->node_name;
	}
	if (m->docs->has_pod_list)
		m->speakers = (struct strs){names, n};
}

static bool has_speaker(const struct planner *m, const char *node)
{
	return !m->speakers.items || strs_contains(&m->speakers, node);
}

void plan_build_views(struct planner *m)
{
	struct announce_inputs cache = {
		.cfg = m->cfg,
		.nodes = m->nodes,
		.n_nodes = m->n_nodes,
		.speakers = m->speakers.items ? &m->speakers : NULL,
		.interfaces = named_interfaces(m),
	};

	m->views = xcalloc(m->n_nodes + 1, sizeof(struct announce_view *));
	for (size_t i = 0; i < m->n_nodes; i++) {
		struct announce_options opt = {.node = m->nodes[i]->obj.meta.name,
					       .lb_class = m->opt->lb_class};

		m->views[i] = announce_view_new(&opt, &cache);
	}
}

/* Records why `node` does not announce. `reasons` maps each message to a list of nodes. */
static void add_reason(json_object *reasons, const char *why, const char *node)
{
	json_append(json_child(reasons, why, "[]"), "%s", node);
}

static void add_l2(const struct announce_decision *d, const char *node, json_object *list,
		   bool *announced)
{
	char buf[IP_STR_MAX];

	for (size_t i = 0; i < d->l2.n_ips; i++) {
		const struct announce_l2_ip *ip = &d->l2.ips[i];

		if (!announce_l2_responds(ip))
			continue;
		announced[i] = true;
		json_append(list, "{'address':%s, 'node':%s, 'interfaces':%p}",
			    ip_format(&ip->ip, buf), node,
			    ip->all_interfaces ? json_new("'all'") : json_strings(&ip->interfaces));
	}
}

static json_object *path_json(const struct announce_path *p, const char *peer)
{
	char buf[PREFIX_STR_MAX];
	json_object *o = json_new("{'prefix':%s, 'peer':%s}", prefix_format(&p->prefix, buf), peer);

	route_attrs_add_json(&p->attrs, o);
	return o;
}

/*
 * Adds a route that `node` advertises to `list`. Takes ownership of `route`. Identical routes from
 * several nodes are merged into one entry.
 */
static void add_route(json_object *list, json_object *route, const char *node)
{
	json_object *nodes = NULL;

	json_for_each (list, known) {
		json_object_object_get_ex(known, "nodes", &nodes);
		json_set(route, "{'nodes':%p}", json_object_get(nodes));
		if (json_object_equal(known, route)) {
			json_append(nodes, "%s", node);
			json_object_put(route);
			return;
		}
	}
	json_set(route, "{'nodes':[%s]}", node);
	json_append(list, "%p", route);
}

static void add_family_reason(json_object *reasons, const struct prefix *prefix, const char *peer,
			      const char *node)
{
	char buf[PREFIX_STR_MAX];
	_cleanup_free_ char *why = xasprintf("%s is not sent to %s: the BGPPeer has an address of "
					     "the other family and no spec.dualStackAddressFamily",
					     prefix_format(prefix, buf), peer);

	add_reason(reasons, why, node);
}

/* Adds the node's routes to `list`, and sets announced[i] for each IP that a route covers. */
static void add_bgp(struct planner *m, const struct announce_decision *d, const struct node *node,
		    json_object *list, json_object *reasons, bool *announced)
{
	bool has_peer = false;
	const struct announce_route **routes =
		arena_calloc(m->arena, d->bgp.n_routes, sizeof(*routes));

	for (size_t i = 0; i < d->bgp.n_routes; i++)
		routes[i] = &d->bgp.routes[i];
	for (size_t i = 0; i < m->cfg->n_peers; i++) {
		const struct config_peer *peer = &m->cfg->peers[i];
		const struct announce_path *paths;
		size_t n;

		if (!announce_peer_selects_node(peer, &node->obj.meta.labels))
			continue;
		paths = announce_paths_build(routes, d->bgp.n_routes, peer->name, m->arena, &n);
		has_peer |= n > 0;
		for (size_t j = 0; j < n; j++) {
			if (!config_peer_has_family(peer, &paths[j].prefix.ip)) {
				add_family_reason(reasons, &paths[j].prefix, peer->name,
						  node->obj.meta.name);
				continue;
			}
			add_route(list, path_json(&paths[j], peer->name), node->obj.meta.name);
			for (size_t k = 0; k < d->n_ips; k++)
				announced[k] |= prefix_contains(&paths[j].prefix, &d->ips[k]);
		}
	}
	if (d->bgp.n_routes > 0 && !has_peer)
		add_reason(reasons,
			   "its BGPAdvertisements select no BGPPeer that runs on this node",
			   node->obj.meta.name);
}

/* ---- election for shared IPs ---- */

static int item_cmp(const void *pa, const void *pb)
{
	const struct item *a = *(const struct item *const *)pa,
			  *b = *(const struct item *const *)pb;

	return announce_precedes(announce_assigned_at(b->in.svc), b->key,
				 announce_assigned_at(a->in.svc), a->key) -
	       announce_precedes(announce_assigned_at(a->in.svc), a->key,
				 announce_assigned_at(b->in.svc), b->key);
}

void plan_index_shared_ips(struct planner *m)
{
	const struct item **sorted = arena_calloc(m->arena, m->n_items, sizeof(struct item *));

	for (size_t i = 0; i < m->n_items; i++)
		sorted[i] = &m->items[i];
	qsort(sorted, m->n_items, sizeof(struct item *), item_cmp);
	for (size_t i = 0; i < m->n_items; i++)
		for (size_t j = 0; j < sorted[i]->in.svc->ingress.n; j++)
			multimap_add(&m->sharers, sorted[i]->in.svc->ingress.items[j], sorted[i]);
}

/* Returns the "namespace/name" of each other Service that shares an IP with `item`. */
static struct strs sharers_of(struct planner *m, const struct item *item)
{
	const struct strs *ingress = &item->in.svc->ingress;
	struct table keys = {0};
	size_t n = 0;

	for (size_t i = 0; i < ingress->n; i++) {
		struct multimap_list list = multimap_find(&m->sharers, ingress->items[i]);

		for (size_t j = 0; *ingress->items[i] && j < list.n; j++)
			if (list.items[j] != item)
				table_set(&keys, ((const struct item *)list.items[j])->key, m);
	}
	const char **names = arena_calloc(m->arena, table_count(&keys), sizeof(*names));

	table_for_each (&keys, e)
		names[n++] = arena_strdup(m->arena, e->key);
	table_fini(&keys);
	return (struct strs){names, n};
}

/*
 * Elects one owner for a shared IP. Returns false if no node can serve all the Services that share
 * the IP.
 */
static bool shared_elect(struct planner *m, size_t node, struct multimap_list sharers,
			 struct announce_l2_ip *ip)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	const char *self = m->nodes[node]->obj.meta.name, *tenant = "";
	struct announce_l2_ip shared = {0};
	bool has_common_node = true;

	for (size_t i = 0; i < sharers.n; i++) {
		const struct item *item = sharers.items[i];
		const char *ns = item->in.svc->obj.meta.namespace;
		struct announce_decision d;

		announce_decide(m->views[node], &item->in, a, &d);
		tenant = shared.n_candidates > 0 ? tenant : ns;
		for (size_t j = 0; j < d.l2.n_ips; j++)
			if (ip_eq(&d.ips[j], &ip->ip))
				has_common_node &= announce_l2_share(
					&shared, &d.l2.ips[j], strcmp(ns, tenant) == 0, self, a);
	}
	announce_l2_set_winner(ip, shared.winner, self);
	return has_common_node;
}

/*
 * Computes what the speaker on `node` would announce for the Service, assuming that the cluster is
 * healthy and the VIPs have no owner yet.
 */
static bool decide(struct planner *m, size_t node, const struct item *item,
		   struct announce_decision *out)
{
	bool has_common_node = true;

	announce_decide(m->views[node], &item->in, m->arena, out);
	for (size_t i = 0; i < out->l2.n_ips; i++) {
		struct multimap_list sharers =
			multimap_find(&m->sharers, item->in.svc->ingress.items[i]);

		if (sharers.n < 2)
			continue;
		struct announce_l2_ip *ips =
			arena_memdup(m->arena, out->l2.ips, out->l2.n_ips * sizeof(*ips));

		has_common_node &= shared_elect(m, node, sharers, &ips[i]);
		out->l2.ips = ips;
		out->l2.reason = announce_l2_combined_reason(&out->l2);
	}
	return has_common_node;
}

/* ---- predicting one Service's announcements on all nodes ---- */

struct reasons {
	json_object *l2, *bgp;
};

static void add_reasons(const struct announce_decision *d, const char *node, struct reasons *r)
{
	json_object *const to[] = {[ANNOUNCE_LAYER2] = r->l2, [ANNOUNCE_BGP] = r->bgp};
	struct buf why = {0};

	for (size_t i = 0; i < ARRAY_SIZE(to); i++) {
		buf_clear(&why);
		announce_explain_missing(d, (enum announce_protocol)i, &why);
		if (why.len > 0)
			add_reason(to[i], buf_str(&why), node);
	}
	buf_fini(&why);
}

/* Returns the IPs that no node announces. */
static json_object *unannounced_json(const struct strs *ingress, const bool *announced)
{
	json_object *list = json_new("[]");

	for (size_t i = 0; i < ingress->n; i++)
		if (!announced[i] && *ingress->items[i])
			json_append(list, "%s", ingress->items[i]);
	return list;
}

void plan_announce(struct planner *m, const struct item *item)
{
	static const char no_speaker[] = "the node has no Ready speaker";
	struct strs others = sharers_of(m, item);
	json_object *l2 = json_new("[]"), *bgp = json_new("[]");
	struct reasons reasons = {json_new("{}"), json_new("{}")};
	const struct strs *ingress = &item->in.svc->ingress;
	bool has_common_node = true,
	     *announced = arena_calloc(m->arena, ingress->n, sizeof(*announced));

	for (size_t i = 0; i < m->n_nodes; i++) {
		const char *node = m->nodes[i]->obj.meta.name;
		struct announce_decision d;

		if (!has_speaker(m, node)) {
			add_reason(reasons.l2, no_speaker, node);
			add_reason(reasons.bgp, no_speaker, node);
			continue;
		}
		has_common_node &= decide(m, i, item, &d);
		plan_keep_owners(m, item, node, &d);
		add_l2(&d, node, l2, announced);
		add_bgp(m, &d, m->nodes[i], bgp, reasons.bgp, announced);
		add_reasons(&d, node, &reasons);
	}
	json_set(item->out, "{'layer2':%p, 'layer2Reasons':%p, 'bgp':%p, 'bgpReasons':%p}", l2,
		 reasons.l2, bgp, reasons.bgp);
	json_set(item->out, "{'unannounced':%p}", unannounced_json(ingress, announced));
	if (others.n == 0)
		return;
	json_set(item->out, "{'sharesWith':%p, 'electedTogether':%p}", json_strings(&others),
		 json_boolean(has_common_node));
}
