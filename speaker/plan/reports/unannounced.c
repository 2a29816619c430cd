/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/plan/reports/unannounced.h"

#include <string.h>
#include <sys/param.h>

#include "metallb/causes.h"
#include "metallb/xalloc.h"
#include "speaker/health/link_state.h"
#include "speaker/plan/layer2/vips.h"
#include "speaker/plan/membership/node_health.h"

/* ---- choosing the reporter ---- */

/*
 * Reports whether the node is Down only because this node may be on the wrong side of a partition.
 */
static bool may_be_alive(const struct plan_context *ctx, const struct health_node *node)
{
	if (node->state != NODE_DOWN || !node_health_may_be_partitioned(ctx->health))
		return false;
	const struct node *object = cache_find(ctx->cache, API_NODE, NULL, node->name);

	return object && object->ready;
}

static bool can_report(const struct plan_context *ctx, const struct health_node *peer)
{
	/* Unless heartbeats are turned off, a speaker without them is MetalLB's. */
	if (peer->state == NODE_GOSSIP_ONLY)
		return !health_sends_heartbeats(ctx->health);
	if (node_is_active(peer->state))
		return !(peer->status.faults & FAULT_API);
	return may_be_alive(ctx, peer);
}

/* Returns the next peer that can report and whose name sorts before this node's, or NULL. */
static const struct health_node *earlier_peer_next(const struct plan_context *ctx, size_t *pos)
{
	const struct health_node *peer;

	while ((peer = health_next_peer(ctx->health, pos)))
		if (strcmp(peer->name, ctx->opt->node_name) < 0 && can_report(ctx, peer))
			break;
	return peer;
}

bool unannounced_is_reporter(const struct plan_context *ctx, const struct ip *vip)
{
	const struct vip *state = vips_find(ctx->vips, vip);

	if (ctx->labels_missing || health_is_outdated(ctx->health))
		return false;
	if (state && state->elected)
		return strcmp(state->elected, ctx->opt->node_name) == 0;
	return !earlier_peer_next(ctx, &(size_t){0});
}

bool unannounced_has_earlier_neighbor(const struct plan_context *ctx, const struct ip *ip)
{
	const struct health_node *peer;

	for (size_t pos = 0; (peer = earlier_peer_next(ctx, &pos));)
		if (link_state_in_subnet(peer, ip))
			return true;
	return false;
}

/* ---- finding the cause ---- */

/* Checks what both protocols require of a node that an advertisement selects. */
static enum cause node_cause(const struct unannounced_input *u, const struct health_node *node)
{
	const struct plan_context *ctx = u->ctx;
	const struct node *object = cache_find(ctx->cache, API_NODE, NULL, node->name);
	bool live = node == health_self(ctx->health) || node_is_active(node->state) ||
		    node->state == NODE_RESTARTING || node->state == NODE_GOSSIP_ONLY;

	if (service_is_local(u->in->svc) &&
	    announce_host_of(u->d->counts, node->name)->best == ANNOUNCE_ENDPOINTS_NONE)
		return CAUSE_NO_LOCAL_ENDPOINT;
	if (!live && !may_be_alive(ctx, node))
		return CAUSE_NO_SPEAKER;
	if (object && !ctx->opt->ignore_exclude_lb &&
	    labels_get(&object->obj.meta.labels, ANNOUNCE_EXCLUDE_LABEL))
		return CAUSE_EXCLUDED;
	if ((object && object->network_unavailable) || node->status.flags & FLAG_NO_NETWORK)
		return CAUSE_NO_NETWORK;
	return CAUSE_NONE;
}

static bool l2_selects(const struct announce_l2_ip *l2, const char *node)
{
	for (size_t k = 0; k < l2->n_advs; k++)
		if (strs_bsearch(&l2->advs[k]->nodes, node))
			return true;
	return false;
}

/* Like bgp_cause(), for a VIP for which no layer 2 node is elected. */
static enum cause l2_cause(const struct unannounced_input *u, size_t i,
			   const struct health_node *node)
{
	const struct announce_l2_ip *l2 = &u->d->l2.ips[i];

	if (l2->reason == ANNOUNCE_DEFAULT_GATEWAY)
		return CAUSE_GATEWAY;
	if (l2->reason == ANNOUNCE_OTHER_NODE_IP)
		return CAUSE_NODE_IP;
	return l2_selects(l2, node->name) ? node_cause(u, node) : CAUSE_NOT_SELECTED;
}

static enum cause session_cause(const struct health_node *node, const struct announce_bgp_match *m,
				const struct ip *vip)
{
	enum cause cause = CAUSE_NO_SESSION;

	for (size_t k = 0; k < m->n_advs; k++) {
		struct rd record = health_record(node, RECORD_BGP, m->advs[k]->name);

		if (rd_left(&record) == 0)
			continue;
		if (sessions_record_carries(record, vip))
			return CAUSE_NONE;
		cause = CAUSE_FAMILY;
	}
	return cause;
}

/* Returns why `node` does not advertise the Service's VIP number i. */
static enum cause bgp_cause(const struct unannounced_input *u, size_t i,
			    const struct health_node *node)
{
	struct announce_bgp_match m =
		announce_bgp_match(u->in->svc, u->d->pools[i], node->name, u->arena);
	const struct ip *vip = &u->d->ips[i];
	bool own = node == health_self(u->ctx->health);
	enum cause cause = m.n_advs > 0 ? node_cause(u, node) : CAUSE_NOT_SELECTED;

	if (cause != CAUSE_NONE)
		return cause;
	if (m.reason == ANNOUNCE_CONFLICTING)
		return CAUSE_CONFLICTING;
	if (decision_is_gateway(u->d, vip) && (own || link_state_in_subnet(node, vip)))
		return CAUSE_GATEWAY;
	if (!sessions_has_valid_peer(u->ctx->sessions))
		return CAUSE_NO_PEER;
	if (!sessions_has_named_peer(u->ctx->sessions, &m))
		return CAUSE_OTHER_PEERS;
	/*
	 * The other states leave the sessions unknown, and routers retain routes during a restart.
	 */
	return own || node_is_active(node->state) ? session_cause(node, &m, vip) : CAUSE_NONE;
}

typedef enum cause cause_fn(const struct unannounced_input *u, size_t i,
			    const struct health_node *node);

static enum cause closest_cause(const struct unannounced_input *u, size_t i, cause_fn *cause_of)
{
	const struct health_node *node = health_self(u->ctx->health);
	enum cause closest = CAUSE_NOT_SELECTED;

	for (size_t pos = 0; node && closest != CAUSE_NONE;
	     node = health_next_peer(u->ctx->health, &pos)) {
		enum cause cause = cause_of(u, i, node);

		closest = MAX(cause, closest);
	}
	return closest;
}

static bool is_selected(const struct unannounced_input *u, size_t i, const char *node)
{
	return l2_selects(&u->d->l2.ips[i], node) ||
	       announce_bgp_match(u->in->svc, u->d->pools[i], node, u->arena).n_advs > 0;
}

/*
 * Returns the first node by name that has a pod of the Service and an advertisement for VIP number
 * i, but no speaker. Returns NULL if there is none, or if the traffic policy is not Local.
 */
static const char *node_without_speaker(const struct unannounced_input *u, size_t i)
{
	const char *first = NULL;

	if (!service_is_local(u->in->svc))
		return NULL;
	for (size_t k = 0; k < u->in->n_slices; k++) {
		slice_for_each (u->in->slices[k], ep) {
			const struct health_node *node = health_find(u->ctx->health, ep.node_name);

			if (announce_endpoint_is_serving(&ep) &&
			    (!node || node->state == NODE_STOPPED) &&
			    (!first || strcmp(ep.node_name, first) < 0) &&
			    is_selected(u, i, ep.node_name))
				first = ep.node_name;
		}
	}
	return first;
}

/* Returns why this node does not reply for a VIP for which it is elected, or NULL. */
static const char *owner_fault(const struct plan_context *ctx, const struct vip *vip)
{
	const char *fault = vip_faults_find_blocking(&ctx->vip_faults, &vip->ip);

	if (!fault && vip->state == VIP_PROBING)
		return "its owner is checking whether another host uses it (conflictPolicy: Yield)";
	return fault;
}

/* Returns why no node announces VIP number i, or NULL. The text lasts for the reconciliation. */
static const char *explain(const struct unannounced_input *u, size_t i)
{
	const struct config_pool *pool = u->d->pools[i];
	const struct vip *vip = vips_find(u->ctx->vips, &u->d->ips[i]);
	bool elected = vip && vip->elected;
	const char *fault = elected ? owner_fault(u->ctx, vip) : NULL;

	if (elected && !fault)
		return NULL;
	if (!pool)
		return cause_texts[CAUSE_NO_POOL];
	if (pool->n_l2advs + pool->n_bgpadvs == 0)
		return arena_printf(u->arena,
				    "no valid L2Advertisement or BGPAdvertisement selects pool %s",
				    pool->name);
	enum cause bgp = closest_cause(u, i, bgp_cause);

	if (bgp == CAUSE_NONE)
		return NULL;
	if (fault)
		return fault;
	enum cause l2 = closest_cause(u, i, l2_cause);

	if (l2 == CAUSE_NONE)
		return NULL;
	enum cause closest = MAX(l2, bgp);
	const char *node = closest <= CAUSE_NO_SPEAKER ? node_without_speaker(u, i) : NULL;

	if (node)
		return arena_printf(u->arena,
				    CAUSE_POD_WITHOUT_SPEAKER
				    "; check the speakers' pods, node selector and tolerations",
				    node);
	if (l2 > bgp || bgp < CAUSE_NO_SESSION)
		return cause_texts[closest];
	return arena_printf(u->arena, "%s%s", cause_texts[bgp],
			    sessions_explain(u->ctx->sessions, u->d, i, u->arena));
}

/* ---- the Event ---- */

void unannounced_update(struct unannounced *u, const struct unannounced_input *input, usec_t now)
{
	const struct announce_decision *d = input->d;
	_cleanup_(buf_fini) struct buf text = {0};
	char ip[IP_STR_MAX];

	for (size_t i = 0; i < d->n_ips && decision_is_announceable(d); i++) {
		const char *why =
			unannounced_is_reporter(input->ctx, &d->ips[i]) ? explain(input, i) : NULL;

		if (why)
			buf_printf(&text, "%sno node announces %s: %s", text.len ? "; " : "",
				   ip_format(&d->ips[i], ip), why);
	}
	if (text.len == 0 || d->counts->n_serving == 0) {
		*u = (struct unannounced){0};
		return;
	}
	uint64_t causes = table_hash(buf_str(&text), text.len);

	if (u->due == 0 || (causes != u->causes && u->due > now + UNANNOUNCED_GRACE))
		u->due = now + UNANNOUNCED_GRACE;
	u->causes = causes;
	if (now >= u->due) {
		outbox_log(input->ctx->outbox, LOG_WARN, "service is not announced", "service",
			   input->key, "reason", buf_str(&text), NULL);
		outbox_event(input->ctx->outbox, API_SERVICE, input->key, true, "NotAnnounced",
			     buf_str(&text));
		u->due = now + outbox_repeat_interval(input->key);
	}
	kube_queue_add_after(input->ctx->services, input->key, u->due);
}
