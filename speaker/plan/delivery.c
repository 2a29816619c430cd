#include "speaker/plan/delivery.h"

#include "metallb/xalloc.h"
#include "speaker/health/timers.h"

/* Reports whether `node` reaches the endpoint without the pod network. */
static bool is_off_pod_network(const struct plan_context *p, const struct endpoint *ep,
			       const char *node)
{
	char text[IP_STR_MAX];

	if (!*ep->node_name || strcmp(ep->node_name, node) == 0)
		return true;
	const struct node *host = cache_find(p->cache, API_NODE, NULL, ep->node_name);

	return host && strs_contains(&host->addresses, ip_format(&ep->address, text));
}

static bool is_cut_off(const struct service_vip *v, const struct health_node *node)
{
	return node->status.faults &
	       (v->l2->ip.family == IP_V4 ? FAULT_POD_NETWORK_V4 : FAULT_POD_NETWORK_V6);
}

static bool is_policy_local(const struct service_vip *v)
{
	return strcmp(v->in->svc->external_traffic_policy, "Local") == 0;
}

/* The serving endpoints that a node selects for a Service, except those on nodes that are down. */
struct selection {
	size_t total;
	size_t direct;  /* that the node reaches without the pod network */
	size_t cut_off; /* the other endpoints on nodes that are cut off from the pod network */
};

static struct selection selection_of(const struct service_vip *v, const char *node)
{
	struct selection s = {0};

	if (is_policy_local(v))
		return (struct selection){.total = 1, .direct = 1};
	for (size_t i = 0; i < v->in->n_slices; i++) {
		slice_for_each (v->in->slices[i], ep) {
			const struct health_node *host = health_find(v->p->health, ep.node_name);

			if (!announce_endpoint_is_serving(&ep) ||
			    (host && host->state == NODE_DOWN))
				continue;
			s.total++;
			if (is_off_pod_network(v->p, &ep, node))
				s.direct++;
			else
				s.cut_off += host && is_cut_off(v, host);
		}
	}
	return s;
}

/* Reports whether a failure of the pod network keeps `node` from serving the VIP. */
static bool lacks_pod_network(const struct service_vip *v, const struct health_node *node)
{
	const struct health *h = v->p->health;

	if (health_self(h)->state == NODE_UP && health_state_count(h, NODE_DEGRADED) == 0 &&
	    !is_cut_off(v, node))
		return false;
	struct selection s = selection_of(v, node->name);

	return is_cut_off(v, node) ? 2 * s.direct <= s.total : s.total > 0 && s.cut_off == s.total;
}

enum impairment delivery_impairment(const struct service_vip *v, const struct health_node *node)
{
	unsigned faults = node->status.faults;
	bool v4 = v->l2->ip.family == IP_V4;

	if (faults & (FAULTS_CLUSTER_NETWORK | (v4 ? FAULT_DATA_PATH_V4 : FAULT_DATA_PATH_V6)))
		return IMPAIRED_FORWARDING;
	if (lacks_pod_network(v, node))
		return IMPAIRED_FORWARDING;
	return faults & (FAULT_API | FAULT_NOT_VERIFIED) ? IMPAIRED_AT_RISK : IMPAIRED_NOT;
}

/*
 * Reports whether the Service has an endpoint that `node` may use under the Service's
 * externalTrafficPolicy.
 */
static bool has_backend(const struct service_vip *v, const char *node)
{
	if (!is_policy_local(v))
		return v->l2->detail != ANNOUNCE_DETAIL_NO_ENDPOINTS;
	return announce_node_endpoints(v->in, node) != ANNOUNCE_ENDPOINTS_NONE;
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
	const struct health_node *self = health_self(v->p->health), *peer;
	bool booting = self->status.faults & FAULT_NOT_VERIFIED;
	/* Failed nodes withdraw in the order of their names. */
	size_t total = 1, withdrawn = 1, working = 0;

	if (!booting && delivery_impairment(v, self) != IMPAIRED_FORWARDING)
		return false;
	for (size_t pos = 0; (peer = health_next_peer(v->p->health, &pos));) {
		if (!is_next_hop(v, peer))
			continue;
		total++;
		if (delivery_impairment(v, peer) != IMPAIRED_FORWARDING)
			working++;
		else
			withdrawn +=
				node_is_active(peer->state) && strcmp(peer->name, self->name) < 0;
	}
	return working > 0 && (booting || 2 * withdrawn <= total);
}

/* ---- handing BGP routes over under externalTrafficPolicy Local ---- */

/* A node with a serving endpoint. */
struct hop {
	usec_t rules_at; /* when its service proxy will have applied its first ready endpoint */
	bool ready;      /* At least one endpoint is not terminating. */
	bool relieved;   /* It is not ready, and a ready node has had time to advertise the VIP. */
};

usec_t delivery_update_hops(struct table *hops, const struct announce_service *in, usec_t rules_at,
			    usec_t now)
{
	_cleanup_(table_fini) struct table before = *hops;
	bool local = strcmp(in->svc->external_traffic_policy, "Local") == 0;
	bool any_ready = false, any_advertises = false;
	usec_t deadline = USEC_NEVER;

	table_init(hops);
	for (size_t i = 0; local && i < in->n_slices; i++) {
		slice_for_each (in->slices[i], ep) {
			if (!announce_endpoint_is_serving(&ep))
				continue;
			struct hop *hop = table_record(hops, ep.node_name, sizeof(*hop));

			hop->ready |= ep.terminating != TRI_TRUE;
		}
	}
	table_for_each (hops, e) {
		struct hop *hop = e->value, *old = table_find(&before, e->key);

		hop->rules_at = old && (old->ready || !hop->ready) ? old->rules_at : rules_at;
		hop->relieved = old && old->relieved;
		/* The old route outlasts the new one's start, because the speakers' watches lag. */
		usec_t step = now < hop->rules_at ? hop->rules_at : hop->rules_at + CLAIM_SKEW;

		any_ready |= hop->ready;
		any_advertises |= hop->ready && now >= step;
		if (now < step && step < deadline)
			deadline = step;
	}
	table_for_each (hops, e) {
		struct hop *hop = e->value;

		hop->relieved = !hop->ready && any_ready && (hop->relieved || any_advertises);
	}
	return deadline;
}

/* Returns the next peer that is a healthy next hop, or NULL. Start with *pos = 0. */
static const struct hop *next_healthy_hop(const struct service_vip *v, size_t *pos)
{
	const struct health_node *peer;

	/* A restarting speaker does not count, because it may never have advertised its new pod. */
	while ((peer = health_next_peer(v->p->health, pos)))
		if (node_is_active(peer->state) && is_next_hop(v, peer) &&
		    delivery_impairment(v, peer) == IMPAIRED_NOT)
			return table_find(v->hops, peer->name);
	return NULL;
}

bool delivery_is_early(const struct service_vip *v, usec_t now)
{
	const struct hop *self = table_find(v->hops, health_self(v->p->health)->name), *hop;

	for (size_t pos = 0; self && now < self->rules_at && (hop = next_healthy_hop(v, &pos));)
		if (!hop->relieved && now >= hop->rules_at)
			return true;
	return false;
}

bool delivery_is_drained(const struct service_vip *v)
{
	const struct hop *self = table_find(v->hops, health_self(v->p->health)->name), *hop;

	for (size_t pos = 0; self && self->relieved && (hop = next_healthy_hop(v, &pos));)
		if (hop->ready)
			return true;
	return false;
}
