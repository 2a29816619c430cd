/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Predicts which nodes announce each Service by running the speaker's decision logic for each node.
 */
#include <string.h>

#include "metallb/xalloc.h"
#include "operator/cli/plan/predict.h"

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

/* Describes a session with the values of one node. The caller frees the text. */
static char *session_text(const struct config_peer *peer)
{
	char ip[IP_STR_MAX];
	struct buf b = {0};

	buf_printf(&b, "from AS %u", peer->local_asn ? peer->local_asn : peer->my_asn);
	if (peer->source_address.family)
		buf_printf(&b, " at %s", ip_format(&peer->source_address, ip));
	if (peer->peer_asn)
		buf_printf(&b, " to AS %u", peer->peer_asn);
	else
		buf_printf(&b, " to an %s AS", peer->dynamic_asn);
	if (peer->address.family)
		buf_printf(&b, " at %s", ip_format(&peer->address, ip));
	else if (peer->gateway_family)
		buf_printf(&b, " at the IPv%d default gateway", peer->gateway_family);
	if (*peer->interface)
		buf_printf(&b, " on %s", peer->interface);
	return buf_steal(&b);
}

static json_object *path_json(const struct announce_path *p, const struct config_peer *peer)
{
	_cleanup_free_ char *session = config_peer_is_per_node(peer) ? session_text(peer) : NULL;
	char buf[PREFIX_STR_MAX];
	json_object *o = json_new("{'prefix':%s, 'peer':%s, 'session'?:%s}",
				  prefix_format(&p->prefix, buf), peer->name, session);
	struct route_attrs sent = p->attrs;

	if (config_peer_is_internal(peer))
		sent.as_path_prepend = 0;
	else
		sent.local_pref = 0;
	route_attrs_add_json(&sent, o);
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

/*
 * Adds the node's routes to "bgp" or "peerErrors" in `out`, and sets announced[i] for each IP that
 * a route covers.
 */
static void add_bgp(const struct cluster *cl, struct arena *a, const struct announce_decision *d,
		    const struct node *node, json_object *out, json_object *reasons,
		    bool *announced)
{
	bool has_peer = false;
	const struct announce_route **routes = arena_calloc(a, d->bgp.n_routes, sizeof(*routes));

	for (size_t i = 0; i < d->bgp.n_routes; i++)
		routes[i] = &d->bgp.routes[i];
	for (size_t i = 0; i < cl->config->n_peers; i++) {
		const struct config_peer *peer = &cl->config->peers[i];
		const struct announce_path *paths;
		struct config_peer resolved;
		struct err err;
		size_t n;

		if (!announce_peer_selects_node(peer, &node->obj.meta.labels))
			continue;
		paths = announce_paths_build(routes, d->bgp.n_routes, peer->name, a, &n);
		has_peer |= n > 0;
		if (n > 0 &&
		    !cluster_resolve_peer(cl, peer, node->obj.meta.name, &resolved, &err)) {
			err_wrap(&err, "BGPPeer %s", peer->name);
			add_reason(json_child(out, "peerErrors", "{}"), err.msg,
				   node->obj.meta.name);
			continue;
		}
		for (size_t j = 0; j < n; j++) {
			if (!config_peer_has_family(&resolved, &paths[j].prefix.ip)) {
				add_family_reason(reasons, &paths[j].prefix, peer->name,
						  node->obj.meta.name);
				continue;
			}
			add_route(kube_json_get(out, "bgp"), path_json(&paths[j], &resolved),
				  node->obj.meta.name);
			for (size_t k = 0; k < d->n_ips; k++)
				announced[k] |= prefix_contains(&paths[j].prefix, &d->ips[k]);
		}
	}
	if (d->bgp.n_routes > 0 && !has_peer)
		add_reason(reasons,
			   "its BGPAdvertisements select no BGPPeer that runs on this node",
			   node->obj.meta.name);
}

/* Returns the "namespace/name" of each other Service that shares an IP with `service`. */
static json_object *sharers_json(struct cluster *cl, const struct cluster_service *service)
{
	const struct strs *ingress = &service->svc->ingress;
	_cleanup_(table_fini) struct table seen = {0};
	json_object *names = json_new("[]");

	for (size_t i = 0; i < ingress->n; i++) {
		struct multimap_list list = cluster_sharers(cl, ingress->items[i]);

		for (size_t j = 0; *ingress->items[i] && j < list.n; j++) {
			const struct cluster_service *other = list.items[j];

			if (other != service && !table_set(&seen, other->key, cl))
				json_append(names, "%s", other->key);
		}
	}
	return names;
}

/* Returns the node that most recently reported owning the VIP and is still eligible, or NULL. */
static const char *current_owner(const struct cluster_service *service,
				 const struct announce_l2_ip *ip)
{
	const struct service_status *newest = NULL;

	for (size_t i = 0; i < service->n_announcements; i++) {
		const struct service_status *status = service->announcements[i].status;

		for (size_t k = 0; status->obj.kind == API_SERVICEL2STATUS && k < ip->n_candidates;
		     k++)
			if (strcmp(ip->candidates[k].node, status->node) == 0 &&
			    (!newest || status->obj.meta.created >= newest->obj.meta.created))
				newest = status;
	}
	return newest ? newest->node : NULL;
}

/* Speakers do not preempt, so a VIP's current owner takes precedence over the election winner. */
static void keep_owners(const struct cluster_service *service, const char *node, struct arena *a,
			struct announce_l2 *l2)
{
	if (l2->n_ips == 0)
		return;
	struct announce_l2_ip *ips = arena_memdup(a, l2->ips, l2->n_ips * sizeof(*ips));

	for (size_t i = 0; i < l2->n_ips; i++) {
		const char *owner = current_owner(service, &ips[i]);

		if (owner)
			announce_l2_set_winner(&ips[i], owner, node);
	}
	l2->ips = ips;
	l2->reason = announce_l2_combined_reason(l2);
}

/* ---- predicting one Service's announcements on all nodes ---- */

struct protocol_reasons {
	json_object *l2, *bgp;
};

static void add_reasons(const struct announce_decision *d, const char *node,
			struct protocol_reasons *r)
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

/* Lists the IPs whose pool has a return gateway in out.returnPaths. */
static void add_return_paths(const struct config *cfg, const struct strs *ingress, json_object *out)
{
	char text[IP_STR_MAX];
	struct ip ip;

	for (size_t i = 0; i < ingress->n; i++) {
		if (!ip_parse(ingress->items[i], &ip))
			continue;
		struct config_gateways gateways = config_return_gateways(cfg, &ip);
		_cleanup_(buf_fini) struct buf list = {0};

		for (size_t k = 0; k < gateways.n; k++)
			buf_printf(&list, "%s%s", k ? " or " : "",
				   ip_format(&gateways.ips[k], text));
		if (gateways.n > 0)
			json_append(json_child(out, "returnPaths", "[]"),
				    "{'address':%s, 'gateway':%s}", ingress->items[i],
				    buf_str(&list));
	}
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

void plan_announce(struct cluster *cl, const struct cluster_service *service, json_object *out)
{
	static const char no_speaker[] = "the node has no Ready speaker";
	_cleanup_(json_putp) json_object *others = sharers_json(cl, service);
	json_object *l2 = json_new("[]"), *bgp = json_new("[]");
	struct protocol_reasons reasons = {json_new("{}"), json_new("{}")};
	const struct strs *ingress = &service->svc->ingress;
	bool has_common_node = true,
	     *announced = arena_calloc(cl->arena, ingress->n, sizeof(*announced));

	json_set(out, "{'layer2':%p, 'layer2Reasons':%p, 'bgp':%p, 'bgpReasons':%p}", l2,
		 reasons.l2, bgp, reasons.bgp);
	for (size_t i = 0; i < cl->n_nodes; i++) {
		_cleanup_(arena_freep) struct arena *a = arena_new();
		const char *node = cl->nodes[i]->obj.meta.name;
		struct announce_decision d;

		if (!cluster_has_speaker(cl, node)) {
			add_reason(reasons.l2, no_speaker, node);
			add_reason(reasons.bgp, no_speaker, node);
			continue;
		}
		has_common_node &= cluster_elect(cl, node, service, a, &d);
		keep_owners(service, node, a, &d.l2);
		add_l2(&d, node, l2, announced);
		add_bgp(cl, a, &d, cl->nodes[i], out, reasons.bgp, announced);
		add_reasons(&d, node, &reasons);
	}
	bool retained = cluster_add_retained(cl, service, out);

	json_set(out, "{'unannounced':%p}",
		 retained ? json_new("[]") : unannounced_json(ingress, announced));
	add_return_paths(cl->config, ingress, out);
	if (json_count(others) == 0)
		return;
	json_set(out, "{'sharesWith':%p, 'electedTogether':%p}", json_object_get(others),
		 json_boolean(has_common_node));
}
