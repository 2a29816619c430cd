/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/plan/delivery/delivery.h"

#include "metallb/xalloc.h"
#include "speaker/plan/delivery/return_paths.h"
#include "speaker/plan/delivery/serving.h"

static bool is_cut_off(const struct service_vip *v, const struct health_node *node)
{
	return node->status.faults &
	       (v->l2->ip.family == IP_V4 ? FAULT_POD_NETWORK_V4 : FAULT_POD_NETWORK_V6);
}

static bool is_policy_local(const struct service_vip *v)
{
	return service_is_local(v->in->svc);
}

/* The serving endpoints that a node selects for a Service, except those on nodes that are down. */
struct endpoint_selection {
	size_t total;
	size_t direct;  /* that the node reaches without the pod network */
	size_t cut_off; /* the other endpoints on nodes that are cut off from the pod network */
};

static struct endpoint_selection selection_of(const struct service_vip *v, const char *node)
{
	const struct announce_counts *c = v->counts;
	struct endpoint_selection s = {.total = c->n_serving, .direct = c->n_without_node};

	if (is_policy_local(v))
		return (struct endpoint_selection){.total = 1, .direct = 1};
	for (const struct announce_host *h = c->hosts; h < c->hosts + c->n_hosts; h++) {
		const struct health_node *host = health_find(v->ctx->health, h->node);
		size_t direct = strcmp(h->node, node) == 0 ? h->n_serving : h->n_host_network;

		if (host && host->state == NODE_DOWN) {
			s.total -= h->n_serving;
			continue;
		}
		s.direct += direct;
		if (host && is_cut_off(v, host))
			s.cut_off += h->n_serving - direct;
	}
	return s;
}

/* Reports whether a failure of the pod network keeps `node` from serving the VIP. */
static bool lacks_pod_network(const struct service_vip *v, const struct health_node *node)
{
	const struct health *h = v->ctx->health;

	if (health_self(h)->state == NODE_UP && health_state_count(h, NODE_DEGRADED) == 0 &&
	    !is_cut_off(v, node))
		return false;
	struct endpoint_selection s = selection_of(v, node->name);

	return is_cut_off(v, node) ? 2 * s.direct <= s.total : s.total > 0 && s.cut_off == s.total;
}

/*
 * Reports whether the Service has an endpoint that `node` may use under the Service's
 * externalTrafficPolicy.
 */
static bool has_backend(const struct service_vip *v, const char *node)
{
	if (!is_policy_local(v))
		return v->l2->detail != ANNOUNCE_DETAIL_NO_ENDPOINTS;
	return announce_host_of(v->counts, node)->best != ANNOUNCE_ENDPOINTS_NONE;
}

bool delivery_has_no_gateway(const struct service_vip *v, const struct health_node *node)
{
	return return_path_is_missing(v->ctx->return_paths, node, v->pool, &v->l2->ip);
}

/*
 * Reports whether `node` cannot use the VIP's return gateway while another node could serve the VIP
 * through one. If no node can, the gateway must not hide the nodes' other differences: clients in
 * the VIP's subnet are still served.
 */
static bool lacks_gateway(const struct service_vip *v, const struct health_node *node)
{
	const struct health *h = v->ctx->health;
	size_t pos = 0;

	if (!delivery_has_no_gateway(v, node))
		return false;
	for (const struct health_node *n = health_self(h); n; n = health_next_peer(h, &pos))
		if ((n == health_self(h) || node_is_active(n->state) ||
		     n->state == NODE_RESTARTING) &&
		    !delivery_has_no_gateway(v, n) && config_pool_uses_node(v->pool, n->name) &&
		    has_backend(v, n->name))
			return true;
	return false;
}

enum impairment delivery_impairment(const struct service_vip *v, const struct health_node *node)
{
	unsigned faults = node->status.faults;
	bool v4 = v->l2->ip.family == IP_V4;

	if (faults & (FAULTS_CLUSTER_NETWORK | (v4 ? FAULT_DATA_PATH_V4 : FAULT_DATA_PATH_V6)))
		return IMPAIRED_FORWARDING;
	if (lacks_pod_network(v, node) || lacks_gateway(v, node))
		return IMPAIRED_FORWARDING;
	return faults & (FAULT_API | FAULT_NOT_VERIFIED) ? IMPAIRED_AT_RISK : IMPAIRED_NOT;
}

/* ---- withdrawing BGP routes from an unhealthy node ---- */

static bool can_advertise(const struct service_vip *v, const struct health_node *node)
{
	for (size_t i = 0; v->pool && i < v->pool->n_bgpadvs; i++) {
		const struct config_bgpadv *adv = v->pool->bgpadvs[i];
		struct rd record = health_record(node, RECORD_BGP, adv->name);
		/* Routers retain the routes of a restarting speaker (RFC 4724). */
		bool has_session = node->state == NODE_RESTARTING
					   ? strs_contains(&adv->nodes, node->name)
					   : rd_left(&record) > 0;

		if (has_session &&
		    (adv->service_selectors.n == 0 ||
		     selectors_match_any(&adv->service_selectors, &v->in->svc->obj.meta.labels)))
			return has_backend(v, node->name);
	}
	return false;
}

/*
 * Reports whether `node` would be one of the VIP's next hops if it were healthy. A node whose
 * speaker this one has never heard may be booting rather than restarting.
 */
static bool is_next_hop(const struct service_vip *v, const struct health_node *node)
{
	struct rd status = health_record(node, RECORD_STATUS, "");
	bool serving = node_is_active(node->state)
			       ? !(node->status.faults & FAULT_NOT_VERIFIED)
			       : node->state == NODE_RESTARTING && rd_left(&status) > 0;

	return serving && !(node->status.flags & FLAG_NO_NETWORK) && can_advertise(v, node);
}

bool delivery_should_withdraw(const struct service_vip *v)
{
	const struct health_node *self = health_self(v->ctx->health), *peer;
	bool booting = self->status.faults & FAULT_NOT_VERIFIED;
	/* Failed nodes withdraw in the order of their names. */
	size_t total = 1, withdrawn = 1, working = 0;

	if (!booting && delivery_impairment(v, self) != IMPAIRED_FORWARDING)
		return false;
	for (size_t pos = 0; (peer = health_next_peer(v->ctx->health, &pos));) {
		if (!is_next_hop(v, peer) || lacks_gateway(v, peer))
			continue;
		total++;
		if (delivery_impairment(v, peer) != IMPAIRED_FORWARDING)
			working++;
		else if (node_is_active(peer->state) && strcmp(peer->name, self->name) < 0)
			withdrawn++;
	}
	/* The floor guards against wrong checks, but a missing gateway is certain. */
	return working > 0 && (booting || lacks_gateway(v, self) || 2 * withdrawn <= total);
}

/* ---- handing traffic over under externalTrafficPolicy Local ---- */

bool delivery_is_unproven(const struct service_vip *v, const struct health_node *node)
{
	return is_policy_local(v) && serving_level_of(node, v->in->svc) != SERVING_READY;
}

/* A peer's record counts only as far as this node's EndpointSlices confirm it. */
static bool serves_at(const struct service_vip *v, const struct health_node *peer,
		      enum serving_level least)
{
	enum announce_endpoints needed =
		least == SERVING_READY ? ANNOUNCE_ENDPOINTS_READY : ANNOUNCE_ENDPOINTS_DRAINING;

	return serving_level_of(peer, v->in->svc) >= least &&
	       announce_host_of(v->counts, peer->name)->best >= needed;
}

/*
 * Reports whether a healthy peer advertises the VIP and serves it at the level `least` or better.
 */
static bool has_serving_peer(const struct service_vip *v, enum serving_level least)
{
	const struct health_node *peer;

	/* A restarting speaker does not count, because its record may be outdated. */
	for (size_t pos = 0; (peer = health_next_peer(v->ctx->health, &pos));)
		if (node_is_active(peer->state) && serves_at(v, peer, least) &&
		    is_next_hop(v, peer) && delivery_impairment(v, peer) == IMPAIRED_NOT)
			return true;
	return false;
}

bool delivery_should_defer(const struct service_vip *v, bool advertised)
{
	if (!is_policy_local(v))
		return false;
	if (!advertised)
		return has_serving_peer(v, SERVING_DRAINING);
	return announce_host_of(v->counts, health_self(v->ctx->health)->name)->best ==
		       ANNOUNCE_ENDPOINTS_DRAINING &&
	       has_serving_peer(v, SERVING_READY);
}
