/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Predicts which nodes announce a Service by running the speaker's decision logic for each node.
 */
#include <string.h>

#include "metallb/xalloc.h"
#include "operator/cli/plan/prediction.h"

/* The state of one Service's prediction while it goes through the nodes. */
struct predictor {
	struct cluster *cl;
	struct prediction *p;
	struct announce_election election;
	const char **winners;   /* the layer 2 owner of each IP, or NULL */
	bool *announced;        /* for each IP */
	struct multimap routes; /* session, or else peer -> struct route_number */
	struct arena *arena;
	struct buf text;
};

/* The position of a route in p->routes, whose address can change. */
struct route_number {
	size_t i;
};

/* ---- layer 2 ---- */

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

/*
 * Speakers do not preempt, so a VIP's current owner takes precedence over the election winner.
 * Returns whether each VIP with a candidate has an owner or is shared, which needs no ranking.
 */
static bool find_winners(struct predictor *pr, bool rank)
{
	struct announce_decision d;
	bool is_known = true;

	cluster_elect(pr->cl, pr->p->service, rank, pr->arena, &pr->election);
	cluster_decide(pr->cl, "", &pr->election, pr->arena, &d);
	for (size_t i = 0; i < d.l2.n_ips; i++) {
		const struct shared_owner *shared =
			cluster_shared_owner(pr->cl, pr->p->addresses.items[i]);
		const char *owner = current_owner(pr->p->service, &d.l2.ips[i]);

		pr->winners[i] = owner ?: shared ? shared->winner : d.l2.ips[i].winner;
		is_known &= owner || shared || !d.l2.ips[i].winner;
		pr->p->is_elected_together &= !shared || shared->has_common_node;
	}
	return is_known;
}

/* Applies the winners to the node's decision, and adds the VIPs that the node owns. */
static void add_layer2(struct predictor *pr, const char *node, struct arena *a,
		       struct announce_l2 *l2)
{
	if (l2->n_ips == 0)
		return;
	struct announce_l2_ip *ips = arena_memdup(a, l2->ips, l2->n_ips * sizeof(*ips));

	for (size_t i = 0; i < l2->n_ips; i++) {
		struct predicted_owner owner = {pr->p->addresses.items[i], node};

		announce_l2_set_winner(&ips[i], pr->winners[i], node);
		if (!announce_l2_responds(&ips[i]))
			continue;
		pr->announced[i] = true;
		if (!ips[i].all_interfaces)
			owner.interfaces = strs_copy(pr->cl->arena, &ips[i].interfaces);
		prediction_add_owner(pr->p, owner);
	}
	l2->ips = ips;
	l2->reason = announce_l2_combined_reason(l2);
}

/* ---- BGP ---- */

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

/* Adds a route that `node` sends. Identical routes from several nodes share one entry. */
static void add_route(struct predictor *pr, const struct announce_path *path,
		      const struct config_peer *peer, const char *node)
{
	_cleanup_free_ char *session = config_peer_is_per_node(peer) ? session_text(peer) : NULL;
	struct multimap_list known = multimap_find(&pr->routes, session ?: peer->name);
	struct predicted_route new = {peer->name, .prefix = path->prefix, .attrs = path->attrs};

	if (config_peer_is_internal(peer))
		new.attrs.as_path_prepend = 0;
	else
		new.attrs.local_pref = 0;
	for (size_t i = 0; i < known.n; i++) {
		struct predicted_route *r =
			&pr->p->routes[((const struct route_number *)known.items[i])->i];

		if (strcmp(r->peer, new.peer) == 0 && prefix_cmp(&r->prefix, &new.prefix) == 0 &&
		    route_attrs_cmp(&r->attrs, &new.attrs) == 0) {
			name_list_add(&r->nodes, node);
			return;
		}
	}
	new.session = arena_strdup(pr->cl->arena, session);
	new.attrs = route_attrs_copy(&new.attrs, pr->cl->arena);
	multimap_add(&pr->routes, session ?: peer->name,
		     arena_memdup(pr->arena, &(struct route_number){pr->p->n_routes},
				  sizeof(struct route_number)));
	name_list_add(&prediction_add_route(pr->p, new)->nodes, node);
}

/* Adds the routes that a session carries. Returns whether the advertisements select its peer. */
static bool add_session(struct predictor *pr, const struct cluster_session *s, struct arena *a,
			const struct announce_decision *d)
{
	const struct announce_route **routes = arena_calloc(a, d->bgp.n_routes, sizeof(*routes));
	char prefix[PREFIX_STR_MAX];
	struct config_peer resolved;
	struct err err;
	size_t n;

	for (size_t i = 0; i < d->bgp.n_routes; i++)
		routes[i] = &d->bgp.routes[i];
	const struct announce_path *paths =
		announce_paths_build(routes, d->bgp.n_routes, s->peer, a, &n);

	if (n > 0 && !cluster_resolve_peer(pr->cl, s->config, s->node, &resolved, &err)) {
		err_wrap(&err, "BGPPeer %s", s->peer);
		prediction_add_reason(&pr->p->peer_errors, err.msg, s->node);
		return true;
	}
	for (size_t i = 0; i < n; i++) {
		if (!config_peer_has_family(&resolved, &paths[i].prefix.ip)) {
			prediction_add_reason(
				&pr->p->bgp_reasons,
				arena_printf(
					a,
					"%s is not sent to %s: the BGPPeer has an address of the "
					"other family and no spec.dualStackAddressFamily",
					prefix_format(&paths[i].prefix, prefix), s->peer),
				s->node);
			continue;
		}
		add_route(pr, &paths[i], &resolved, s->node);
		for (size_t k = 0; k < d->n_ips; k++)
			pr->announced[k] |= prefix_contains(&paths[i].prefix, &d->ips[k]);
	}
	return n > 0;
}

static void add_bgp(struct predictor *pr, const char *node, struct arena *a,
		    const struct announce_decision *d)
{
	if (d->bgp.n_routes == 0)
		return;
	struct multimap_list sessions = multimap_find(&pr->cl->sessions_by_node, node);
	bool has_peer = false;

	for (size_t i = 0; i < sessions.n; i++)
		if (((const struct cluster_session *)sessions.items[i])->config)
			has_peer |= add_session(pr, sessions.items[i], a, d);
	if (!has_peer)
		prediction_add_reason(
			&pr->p->bgp_reasons,
			"its BGPAdvertisements select no BGPPeer that runs on this node", node);
}

/* ---- all nodes ---- */

static void add_node(struct predictor *pr, const char *node)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct table *const reasons[] = {
		[ANNOUNCE_LAYER2] = &pr->p->layer2_reasons, [ANNOUNCE_BGP] = &pr->p->bgp_reasons};
	bool has_speaker = cluster_has_speaker(pr->cl, node);
	struct announce_decision d;

	if (has_speaker) {
		cluster_decide(pr->cl, node, &pr->election, a, &d);
		add_layer2(pr, node, a, &d.l2);
		add_bgp(pr, node, a, &d);
	}
	for (size_t i = 0; i < ARRAY_SIZE(reasons); i++) {
		buf_clear(&pr->text);
		if (has_speaker)
			announce_explain_missing(&d, (enum announce_protocol)i, &pr->text);
		else
			buf_add_str(&pr->text, "the node has no Ready speaker");
		if (pr->text.len > 0)
			prediction_add_reason(reasons[i], buf_str(&pr->text), node);
	}
}

/* Returns whether the first winner announces all IPs, and no node can announce any with BGP. */
static bool has_only_one_owner(struct predictor *pr)
{
	struct announce_decision d;

	if (pr->p->addresses.n == 0 || !pr->winners[0])
		return false;
	cluster_decide(pr->cl, pr->winners[0], &pr->election, pr->arena, &d);
	for (size_t i = 0; i < d.n_ips; i++) {
		struct announce_l2_ip ip = d.l2.ips[i];

		announce_l2_set_winner(&ip, pr->winners[i], pr->winners[0]);
		if (!announce_l2_responds(&ip) || d.pools[i]->n_bgpadvs > 0)
			return false;
	}
	return true;
}

/* Without a BGPAdvertisement, the owner's reason for BGP is that of every speaker. */
static void add_only_owner(struct predictor *pr)
{
	add_node(pr, pr->winners[0]);
	table_for_each (&pr->p->bgp_reasons, e) {
		struct name_list *nodes = e->value;

		nodes->n = 0;
		for (size_t i = 0; i < pr->cl->speakers.n; i++)
			name_list_add(nodes, pr->cl->speakers.items[i]);
	}
}

/* Returns the IP's return gateways as text, or NULL if its pool has none. */
static const char *return_gateways(const struct cluster *cl, const char *vip)
{
	struct config_gateways gateways = {0};
	const char *list = NULL;
	char text[IP_STR_MAX];
	struct ip ip;

	if (ip_parse(vip, &ip))
		gateways = config_return_gateways(cl->config, &ip);
	for (size_t i = 0; i < gateways.n; i++)
		list = arena_printf(cl->arena, "%s%s%s", list ?: "", list ? " or " : "",
				    ip_format(&gateways.ips[i], text));
	return list;
}

static void add_sharers(struct prediction *p, struct cluster *cl)
{
	for (size_t i = 0; i < p->addresses.n; i++) {
		struct multimap_list list = cluster_sharers(cl, p->addresses.items[i]);

		for (size_t j = 0; *p->addresses.items[i] && j < list.n; j++) {
			const struct cluster_service *other = list.items[j];
			bool is_listed = other == p->service;

			for (size_t k = 0; k < i; k++)
				is_listed |=
					strs_contains(&other->svc->ingress, p->addresses.items[k]);
			if (!is_listed)
				name_list_add(&p->shares_with, other->key);
		}
	}
}

void prediction_announce(struct prediction *p, struct cluster *cl, enum prediction_detail detail)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	size_t n = p->addresses.n;
	struct predictor pr = {.cl = cl,
			       .p = p,
			       .winners = arena_calloc(a, n, sizeof(*pr.winners)),
			       .announced = arena_calloc(a, n, sizeof(*pr.announced)),
			       .arena = a};
	const char **unannounced = arena_calloc(cl->arena, n, sizeof(*unannounced));

	p->has_announcements = p->is_elected_together = true;
	if (!find_winners(&pr, false))
		find_winners(&pr, true);
	if (detail == PREDICT_BRIEFLY && has_only_one_owner(&pr)) {
		add_only_owner(&pr);
	} else {
		for (size_t i = 0; i < cl->n_nodes; i++)
			add_node(&pr, cl->nodes[i]->obj.meta.name);
	}
	multimap_fini(&pr.routes);
	buf_fini(&pr.text);
	bool has_previous = prediction_add_previous(p, cl);

	p->unannounced.items = unannounced;
	p->gateways = arena_calloc(cl->arena, n, sizeof(*p->gateways));
	for (size_t i = 0; i < n; i++) {
		if (!has_previous && !pr.announced[i] && *p->addresses.items[i])
			unannounced[p->unannounced.n++] = p->addresses.items[i];
		p->gateways[i] = return_gateways(cl, p->addresses.items[i]);
	}
	add_sharers(p, cl);
}
