#include "speaker/plan/delivery.h"

#include "metallb/xalloc.h"
#include "speaker/health/link_state.h"
#include "speaker/health/timers.h"

static bool is_ready(const struct plan_context *p, const struct health_node *node)
{
	const struct node *object = cache_find(p->cache, API_NODE, NULL, node->name);

	return object && object->ready;
}

enum impairment delivery_impairment(const struct service_vip *v, const struct health_node *node)
{
	const struct health *h = v->p->health;
	unsigned faults = node->status.faults;
	/*
	 * These faults mean that the node may have missed the change at v->changed_at. This node's
	 * own cache cannot have missed that change, although its kube-proxy can.
	 */
	unsigned frozen = faults & (node == health_self(h) ? FAULT_PROXY_DOWN : FAULTS_FROZEN);

	if (faults & (FAULT_NODE_IP | FAULT_ISOLATED) ||
	    path_has_failed(h, node->name, v->in->svc->obj.meta.namespace, &v->l2->ip))
		return IMPAIRED_FORWARDING;
	/*
	 * Two nodes that cannot reach each other cannot tell which of them is isolated, so use the
	 * Ready conditions of their Nodes.
	 */
	if (node->ip_unreachable && !is_ready(v->p, node) && is_ready(v->p, health_self(h)))
		return IMPAIRED_FORWARDING;
	if (frozen && v->changed_at &&
	    v->changed_at > node->frozen_since - FAULT_DELAY - FAULT_MARGIN)
		return IMPAIRED_FORWARDING;
	return faults & (FAULTS_FROZEN | FAULT_PROXY_NOT_READY) ? IMPAIRED_AT_RISK : IMPAIRED_NOT;
}

/*
 * Reports whether the Service has an endpoint that `node` may use under the Service's
 * externalTrafficPolicy.
 */
static bool has_backend(const struct service_vip *v, const char *node)
{
	if (strcmp(v->in->svc->external_traffic_policy, "Local") != 0)
		return v->l2->detail != ANNOUNCE_DETAIL_NO_ENDPOINTS;
	return announce_node_has_endpoint(v->in, node);
}

bool delivery_node_mac(const struct plan_context *p, const struct health_node *node,
		       const char *link, struct mac *mac)
{
	return link_state_peer_mac(p->health, node, link, mac) ||
	       (strcmp(link, links_name(p->links, links_find_by_subnet(p->links, &node->addr))) ==
			0 &&
		responder_node_mac(p->responder, &node->addr, mac));
}

void delivery_resolve_mac(const struct service_vip *v, const struct health_node *node, usec_t now)
{
	const struct plan_context *p = v->p;
	const struct api_object *svc = &v->in->svc->obj;
	_cleanup_free_ char *key = kube_key(svc->meta.namespace, svc->meta.name);

	responder_send_request(p->responder, &(struct responder_request){
						     links_find_by_subnet(p->links, &node->addr),
						     health_self(p->health)->addr, node->addr});
	kube_queue_add_after(p->services, key, now + PROBE_ROUND);
}

/* ---- withdrawing BGP routes from an unhealthy node ---- */

static bool can_advertise(const struct service_vip *v, const struct health_node *node)
{
	for (size_t i = 0; v->pool && i < v->pool->n_bgpadvs; i++) {
		const struct config_bgpadv *adv = v->pool->bgpadvs[i];
		struct rd record = health_record(node, RECORD_BGP, adv->name);

		if (rd_left(&record) > 0 &&
		    (adv->service_selectors.n == 0 ||
		     selectors_match_any(&adv->service_selectors, &v->in->svc->obj.meta.labels)))
			return has_backend(v, node->name);
	}
	return false;
}

static enum impairment bgp_impairment(const struct service_vip *v, const struct health_node *node)
{
	enum impairment impairment = delivery_impairment(v, node);

	/*
	 * In BGP mode, each node decides for itself whether to withdraw its routes. A node with a
	 * stale cache or an unready kube-proxy cannot know which API changes it missed, so the node
	 * counts as outdated.
	 */
	if (impairment == IMPAIRED_AT_RISK &&
	    node->status.faults & (FAULT_STALE_CACHE | FAULT_PROXY_NOT_READY))
		return IMPAIRED_FORWARDING;
	return impairment;
}

bool delivery_should_withdraw(const struct service_vip *v)
{
	enum impairment own = bgp_impairment(v, health_self(v->p->health));
	const struct health_node *peer;

	if (own < IMPAIRED_FORWARDING)
		return false;
	for (size_t pos = 0; (peer = health_next_peer(v->p->health, &pos));)
		if (node_is_active(peer->state) && !(peer->status.flags & FLAG_NO_NETWORK) &&
		    can_advertise(v, peer) &&
		    impairment_justifies_move(own, bgp_impairment(v, peer)))
			return true;
	return false;
}

/* ---- configuring data path probes ---- */

void delivery_select_targets(const struct plan_context *p)
{
	const char *names[2 * HEALTH_NEIGHBORS];
	const struct health_node *peer;
	bool isolated = health_self(p->health)->status.faults & (FAULT_NODE_IP | FAULT_ISOLATED);
	size_t n = 0, active = 0;

	for (size_t pos = 0; !isolated && active < HEALTH_NEIGHBORS && n < ARRAY_SIZE(names) &&
			     (peer = health_next_peer(p->health, &pos));) {
		if ((!node_is_active(peer->state) && peer->state != NODE_RESTARTING) ||
		    !links_find_by_subnet(p->links, &peer->addr))
			continue;
		active += node_is_active(peer->state);
		names[n++] = peer->name;
	}
	prober_set_targets(p->prober, &(struct strs){names, n});
}

void delivery_add_ports(struct service_vip *v, const struct announce_service *in)
{
	const struct service *svc = in->svc;
	size_t endpoints = 0;

	for (size_t i = 0; i < in->n_slices; i++)
		endpoints += in->slices[i]->n_endpoints;
	/* With session affinity, each node could pin the probes to a different pod. */
	if (v->l2->n_shares > 0 ||
	    (strcmp(svc->session_affinity, "ClientIP") == 0 && endpoints > svc->ingress.n))
		return;
	for (size_t i = 0; i < svc->n_ports && v->n_ports < PROBER_PORTS_MAX; i++)
		if (svc->ports[i].protocol == SVC_TCP)
			v->ports[v->n_ports++] = svc->ports[i].port;
}

/*
 * Sets the interface, source IP and MAC addresses in `spec` for probing `target`. Uses the local
 * interface whose subnet contains `neighbor`. Returns false if that interface is missing or down,
 * or an address is unknown.
 */
static bool route_find(const struct plan_context *p, const struct health_node *target,
		       const struct ip *neighbor, struct path_spec *spec)
{
	struct link_state link;
	struct prefix subnet;
	struct ip ip;

	spec->ifindex = links_find_by_subnet(p->links, neighbor);
	spec->source = (struct ip){0};
	const char *name = links_name(p->links, spec->ifindex);

	if (!link_state_find(health_self(p->health), name, &link) || !(link.flags & LINK_UP))
		return false;
	spec->source_mac = link.mac;
	for (size_t pos = 0; links_address_next(p->links, spec->ifindex, &pos, &ip, &subnet);)
		if (ip.family == spec->vip.family && !spec->source.family)
			spec->source = ip;
	return spec->source.family && delivery_node_mac(p, target, name, &spec->node_mac);
}

static void controls_find(const struct service_vip *v, const struct health_node *target,
			  struct path_spec *spec)
{
	const struct plan_context *p = v->p;
	const struct health_node *peer;

	for (size_t pos = 0;
	     spec->n_controls < PROBER_CONTROLS_MAX && (peer = health_next_peer(p->health, &pos));)
		if (peer != target &&
		    (node_is_active(peer->state) || peer->state == NODE_RESTARTING) &&
		    has_backend(v, peer->name) && links_find_by_subnet(p->links, &peer->addr) &&
		    delivery_impairment(v, peer) < IMPAIRED_FORWARDING)
			spec->n_controls += link_state_peer_mac(p->health, peer,
								links_name(p->links, spec->ifindex),
								&spec->controls[spec->n_controls]);
}

static bool needs_resolution(const struct plan_context *p, const struct health_node *node)
{
	const char *link = links_name(p->links, links_find_by_subnet(p->links, &node->addr));
	struct mac mac;

	return node->state == NODE_RESTARTING && !delivery_node_mac(p, node, link, &mac);
}

void delivery_probe(const struct service_vip *v, usec_t now)
{
	const struct plan_context *p = v->p;
	struct strs targets = prober_targets(p->prober);

	for (size_t i = 0; i < targets.n; i++) {
		const struct health_node *node = health_find(p->health, targets.items[i]);
		struct path_spec spec = {
			.vip = v->l2->ip, .n_ports = v->n_ports, .changed_at = v->changed_at};
		bool owner = node && v->l2->winner && strcmp(v->l2->winner, node->name) == 0;

		if (owner && needs_resolution(p, node))
			delivery_resolve_mac(v, node, now);
		memcpy(spec.ports, v->ports, sizeof(spec.ports));
		if (!node || !spec.n_ports || !has_backend(v, node->name) ||
		    !(route_find(p, node, &spec.vip, &spec) ||
		      route_find(p, node, &node->addr, &spec))) {
			prober_remove(p->prober, targets.items[i], &spec.vip);
			continue;
		}
		spec.in_use = owner || can_advertise(v, node) ||
			      node->status.faults & FAULT_PROXY_NOT_READY;
		controls_find(v, node, &spec);
		prober_set_path(p->prober, node->name, v->in->svc->obj.meta.namespace, &spec);
	}
}

void delivery_stop_probing(const struct plan_context *p, const struct ip *vip)
{
	struct strs targets = prober_targets(p->prober);

	for (size_t i = 0; i < targets.n; i++)
		prober_remove(p->prober, targets.items[i], vip);
}
