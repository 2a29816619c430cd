/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/plan/layer2/vips.h"

#include <sys/param.h>

#include "metallb/keys.h"
#include "metallb/strs.h"
#include "metallb/xalloc.h"
#include "speaker/health/report.h"
#include "speaker/net/timers.h"
#include "speaker/owner/node.h"
#include "speaker/plan/layer2/forwarding.h"
#include "speaker/plan/layer2/vips_impl.h"

#define NAMES_MAX 8 /* interfaces that a message lists */

struct election_context {
	const struct service_vip *v;
	struct vip_entry *e;
	usec_t now;
};

static struct vip_entry *entry_get(struct vips *vips, const struct ip *ip)
{
	struct vip_entry *e = entry_find(vips, ip);

	if (!e) {
		e = xcalloc(1, sizeof(*e));
		e->vip.ip = *ip;
		table_set_n(&vips->entries, ip, sizeof(*ip), e);
	}
	return e;
}

static void entry_free(struct vips *vips, struct vip_entry *e)
{
	table_del_n(&vips->entries, &e->vip.ip, sizeof(e->vip.ip));
	vip_fini(&e->vip);
	for (size_t i = 0; i < e->n_services; i++)
		free((char *)e->services[i]);
	free(e->services);
	free(e->assigned);
	free(e->moved_from);
	free(e->move_cause);
	free(e);
}

static void down_link_set(struct vips *vips, struct vip_entry *e, const char *name)
{
	if (strcmp(name, e->down_link) == 0)
		return;
	if (*e->down_link && --*(size_t *)table_find(&vips->down_links, e->down_link) == 0)
		table_del(&vips->down_links, e->down_link);
	if (*name)
		++*(size_t *)table_ensure(&vips->down_links, name, sizeof(size_t));
	memcpy(e->down_link, name, strlen(name) + 1);
}

/* ---- assessing whether a node can own a VIP ---- */

enum vip_link vips_link_of(const struct service_vip *v, const struct health_node *node,
			   const char **name)
{
	struct strs allowed;
	bool all = announce_l2_interfaces(v->l2, node->name, v->arena, &allowed);

	*name = "";
	return link_state_for_vip(v->ctx->health, node, &v->l2->ip, all ? NULL : &allowed, name);
}

static bool can_proxy(const struct service_vip *v, const struct health_node *owner)
{
	const char *link;
	struct mac mac;

	return vips_link_of(v, health_self(v->ctx->health), &link) < VIP_LINK_DOWN &&
	       link_state_peer_mac(v->ctx->health, owner, link, &mac);
}

/*
 * Reports whether an owner without a speaker may keep the VIP. That requires a proxy that has heard
 * the speaker: the kernel of a booting node replies just like that of a restarting one. Without a
 * proxy, the speaker gets START_WAIT to appear, in case all speakers have restarted together. A
 * speaker that leaves the gossip cluster has appeared, so its successor gets the same time.
 */
static bool may_keep(const struct election_context *c, const struct health_node *node)
{
	const struct plan_context *ctx = c->v->ctx;
	usec_t since = MAX(node->left_at, node->since);
	usec_t end = MAX(since, ctx->ready_since) + START_WAIT;

	if (ctx->hash_election || health_count(ctx->health, RECORD_PROXY_BLOCKED, node->name) > 0)
		return false;
	if (c->e->vip.n_claims > 0 || can_proxy(c->v, node))
		return true;
	if (c->now < end)
		kube_queue_add_after(ctx->services, c->e->services[0], end);
	return c->now < end;
}

static struct fitness assess(void *user, const char *name)
{
	const struct election_context *c = user;
	const struct health *h = c->v->ctx->health;
	const struct health_node *node = health_find(h, name);
	const char *link_name;

	if (!node)
		return (struct fitness){PRESENCE_NONE};
	struct rd status = health_record(node, RECORD_STATUS, "");
	enum vip_link link = rd_left(&status) ? vips_link_of(c->v, node, &link_name) : VIP_LINK_UP;
	struct fitness f =
		vip_assess(h, node, &c->v->l2->ip, delivery_impairment(c->v, node), link);

	if (f.presence == PRESENCE_RESTARTING && !may_keep(c, node))
		f.presence = PRESENCE_NONE;
	/* The peers ignore the claims of a starting speaker, so it may keep VIPs but take none. */
	if (f.presence == PRESENCE_ACTIVE && node == health_self(h) &&
	    !lifecycle_has_joined(&c->v->ctx->lifecycle))
		f.presence = PRESENCE_RESTARTING;
	return f;
}

/*
 * Like assess(), but prefers the nodes that have shown that they deliver to a ready pod. The first
 * election of a VIP follows only the ranking, as in MetalLB, because all nodes are still waiting.
 */
static struct fitness assess_candidate(void *user, const char *name)
{
	const struct election_context *c = user;
	struct fitness f = assess(user, name);

	if (f.presence == PRESENCE_ACTIVE && !f.impairment && c->e->vip.owner &&
	    delivery_is_unproven(c->v, health_find(c->v->ctx->health, name)))
		f.impairment = IMPAIRED_AT_RISK;
	return f;
}

/*
 * Reports whether this node should proxy ARP and NDP for a restarting owner. The healthiest node
 * that the VIP's L2Advertisements select acts as the proxy, even if that node has no local
 * endpoint.
 */
static bool is_proxy(struct election_context *c)
{
	const struct announce_l2_ip *l2 = c->v->l2;
	enum impairment least = IMPAIRED_DOWN;
	const char *best = "";

	if (health_state_count(c->v->ctx->health, NODE_RESTARTING) == 0)
		return false;
	for (size_t i = 0; i < l2->n_advs; i++) {
		for (size_t j = 0; least && j < l2->advs[i]->nodes.n; j++) {
			struct fitness f = assess(c, l2->advs[i]->nodes.items[j]);

			if (f.presence != PRESENCE_ACTIVE || f.impairment >= least)
				continue;
			least = f.impairment;
			best = l2->advs[i]->nodes.items[j];
		}
	}
	return strcmp(best, c->v->ctx->opt->node_name) == 0;
}

/* ---- applying election results: logs, ARP and NDP replies, and published claims ---- */

static const char *ineligible_text(const struct service_vip *v, const struct health_node *node)
{
	const struct node *object = cache_find(v->ctx->cache, API_NODE, NULL, node->name);

	if (!object)
		return "the Node was deleted";
	if (!v->ctx->opt->ignore_exclude_lb &&
	    labels_get(&object->obj.meta.labels, ANNOUNCE_EXCLUDE_LABEL))
		return "the node has the label " ANNOUNCE_EXCLUDE_LABEL;
	if (object->network_unavailable || node->status.flags & FLAG_NO_NETWORK)
		return "the node's network is unavailable";
	if (node->state == NODE_RESTARTING && !object->ready)
		return "the node has no speaker and is NotReady";
	if (service_is_local(v->in->svc) &&
	    announce_host_of(v->counts, node->name)->best != ANNOUNCE_ENDPOINTS_READY)
		return "the node has no ready endpoint";
	return NULL;
}

/*
 * Appends the reason for the VIP's last state change to `out`. `from` is the node that lost the
 * VIP, or NULL.
 */
static void reason_explain(const struct election_context *c, const char *from, struct buf *out)
{
	const struct health *h = c->v->ctx->health;
	const struct health_node *node = from ? health_find(h, from) : NULL;
	enum move_reason reason = c->e->vip.reason;
	const char *ineligible = node ? ineligible_text(c->v, node) : NULL, *link;
	bool impaired = node && reason == MOVE_OWNER_IMPAIRED;

	if (impaired && vips_link_of(c->v, node, &link) == VIP_LINK_DOWN)
		link_state_explain(node, link, out);
	else if (impaired && delivery_has_no_gateway(c->v, node))
		buf_add_str(out, "the node cannot use the pool's return gateway");
	else if ((impaired && node->status.faults) || (node && reason == MOVE_OWNER_DOWN))
		health_explain(node, out);
	else
		buf_add_str(out, ineligible ? ineligible : move_reason_text(reason));
}

static void transition_log(const struct vips *vips, const struct vip *vip, enum vip_state from,
			   const char *reason)
{
	char ip[IP_STR_MAX];

	outbox_log(vips->ctx->outbox, LOG_INFO, "VIP state changed", "ip", ip_format(&vip->ip, ip),
		   "from", vip_state_name(from), "to", vip_state_name(vip->state), "owner",
		   vip->elected ? vip->elected : "", "reason", reason, NULL);
}

/* An owner's release can arrive before the API server reports why that node is ineligible. */
static bool is_cause_known(const struct election_context *c)
{
	const struct vip *vip = &c->e->vip;

	if ((vip->reason != MOVE_OWNER_INELIGIBLE && vip->reason != MOVE_PREFERRED) ||
	    !vip->previous || c->now - vip->since > CLAIM_WAIT)
		return false;
	const struct health_node *node = health_find(c->v->ctx->health, vip->previous);

	return node && ineligible_text(c->v, node);
}

static void last_move_set(const struct election_context *c)
{
	const char *from = c->e->vip.previous;
	_cleanup_(buf_fini) struct buf reason = {0};

	reason_explain(c, from, &reason);
	free(c->e->moved_from);
	free(c->e->move_cause);
	c->e->moved_from = from ? xstrdup(from) : NULL;
	c->e->move_cause = buf_steal(&reason);
}

static void transition_report(struct vips *vips, const struct election_context *c,
			      enum vip_state from)
{
	const struct vip *vip = &c->e->vip;
	_cleanup_(buf_fini) struct buf reason = {0};
	const char *previous_owner = NULL;

	if (vip->state == VIP_RELEASING)
		previous_owner = vips->ctx->opt->node_name;
	else if (vip->state == VIP_OWNER)
		previous_owner = vip->previous;

	reason_explain(c, previous_owner, &reason);
	transition_log(vips, vip, from, buf_str(&reason));
	if (vip->state != VIP_CONFLICT)
		vips_conflict_forget(vips, c->e);
	else if (c->e->found_host)
		vips_conflict_report(vips, c->e, &c->e->host, c->now);
	if (vip->state != VIP_OWNER)
		return;
	if (c->e->found_host)
		conflict_claimed(&c->e->conflict, vips->ctx->responder, &vip->ip, c->now);
	else if (from != VIP_PROBING && from != VIP_CONFLICT)
		conflict_taken_over(vips->ctx->responder, &vip->ip, c->now);
	c->e->found_host = false;
	last_move_set(c);
	if (from == VIP_RELEASING) { /* The VIP has not left this node. */
		free(c->e->moved_from);
		c->e->moved_from = NULL;
	}
}

static void proxy_macs_collect(const struct election_context *c, struct responder_entry *out)
{
	const struct plan_context *ctx = c->v->ctx;
	const struct health_node *owner = health_find(ctx->health, c->e->vip.elected);
	struct usable_link link;
	size_t max = 0;

	for (size_t pos = 0; links_usable_next(ctx->links, &pos, &link);)
		max++;
	struct link_peer *macs = arena_calloc(c->v->arena, max, sizeof(*macs));

	out->proxy_macs = macs;
	for (size_t pos = 0; links_usable_next(ctx->links, &pos, &link);)
		if (link_state_peer_mac(ctx->health, owner, link.name,
					&macs[out->n_proxy_macs].mac))
			macs[out->n_proxy_macs++].ifindex = link.ifindex;
}

/*
 * Replaces "all interfaces" with those in the VIP's subnet, if there are any. Another NIC on the
 * same switch would reply too, and attract traffic that rp_filter or a firewall then drops.
 */
static void interfaces_narrow(const struct service_vip *v, struct responder_entry *entry)
{
	const struct links *links = v->ctx->links;
	size_t n = 0;

	for (size_t pos = 0; links_subnet_next(links, &entry->ip, &pos);)
		n++;
	if (n == 0)
		return;
	const char **names = arena_calloc(v->arena, n + entry->interfaces.n, sizeof(*names));

	for (size_t i = 0, pos = 0; i < n; i++)
		names[i] = links_subnet_next(links, &entry->ip, &pos);
	for (size_t i = 0; i < entry->interfaces.n; i++)
		names[n++] = entry->interfaces.items[i];
	entry->interfaces = (struct strs){names, n};
	entry->all_interfaces = false;
}

struct responder_entry vips_responder_entry(const struct service_vip *v)
{
	struct responder_entry entry = {
		.ip = v->l2->ip,
		.all_interfaces = v->l2->all_interfaces,
		.interfaces = v->l2->interfaces,
		.cluster_ip = strs_first_ip(&v->in->svc->cluster_ips, IP_V4),
	};

	if (entry.all_interfaces)
		interfaces_narrow(v, &entry);
	return entry;
}

static void responder_update(const struct election_context *c, bool probe)
{
	struct responder *r = c->v->ctx->responder;
	const struct vip *vip = &c->e->vip;
	struct responder_entry entry = vips_responder_entry(c->v);
	const char *link;

	entry.proxy = vip->state == VIP_PROXY;
	if (entry.proxy)
		proxy_macs_collect(c, &entry);
	vip_responder_update(vip, r, &entry, c->now);
	if (probe && vip_probes_owner(vip)) {
		vips_link_of(c->v, health_self(c->v->ctx->health), &link);
		entry.all_interfaces = false;
		entry.interfaces = (struct strs){&link, 1};
	}
	if (probe)
		responder_probe(r, &entry, c->now);
	if (c->e->reannounce)
		responder_burst(r, &vip->ip, c->now);
}

/*
 * Publishes this node's claim to the VIP, or deletes the claim unless `effective` is set. A node
 * that does proxy ARP withholds its claim until it knows the owner's MAC address, so that it does
 * not displace a working proxy.
 */
static void claim_publish(const struct vips *vips, const struct vip *vip, bool effective)
{
	uint8_t claim[VIP_CLAIM_MAX];
	char key[IP_STR_MAX];

	health_publish(vips->ctx->health, RECORD_CLAIM, ip_format(&vip->ip, key), claim,
		       effective ? vip_encode_claim(vip, claim) : 0);
}

/* ---- faults of the owner's interface ---- */

static void explain_no_interface(const struct service_vip *v, struct buf *out)
{
	const struct health_node *self = health_self(v->ctx->health);
	const char *separator = "; it has ", *name;
	struct link_state link;

	buf_printf(out, "node \"%s\" has no usable interface", self->name);
	for (size_t i = 0; i < v->l2->interfaces.n && i < NAMES_MAX; i++)
		buf_printf(out, "%s%s", i ? " or " : " named ", v->l2->interfaces.items[i]);
	/* Interfaces without a subnet include those of pods, which change often. */
	for (size_t pos = 0, n = 0; n < NAMES_MAX && (name = link_state_next(self, &pos, &link));) {
		if (!link_state_has_subnet(self, name))
			continue;
		buf_printf(out, "%s%s", separator, name);
		separator = ", ";
		n++;
	}
}

/* Returns whether the VIP's faults have changed. `link` is the state of the interface `name`. */
static bool interface_faults_update(struct vips *vips, const struct election_context *c,
				    enum vip_link link, const char *name)
{
	const struct vip *vip = &c->e->vip;
	_cleanup_(buf_fini) struct buf text = {0};
	bool down = vip->state == VIP_OWNER && link == VIP_LINK_DOWN;
	bool missing = vip->state == VIP_OWNER && link == VIP_LINK_MISSING;
	bool changed = false;

	if (down) {
		buf_printf(&text, "on node \"%s\", ", vips->ctx->opt->node_name);
		link_state_explain(health_self(vips->ctx->health), name, &text);
		changed |= fault_set(
			vips, &vip->ip,
			&(struct vip_fault){VIP_FAULT_INTERFACE_DOWN, buf_str(&text), name});
	} else {
		changed |= fault_clear(vips, &vip->ip, VIP_FAULT_INTERFACE_DOWN);
	}
	if (missing) {
		explain_no_interface(c->v, &text);
		changed |= fault_set(vips, &vip->ip,
				     &(struct vip_fault){VIP_FAULT_NO_INTERFACE, buf_str(&text)});
	} else {
		changed |= fault_clear(vips, &vip->ip, VIP_FAULT_NO_INTERFACE);
	}
	return changed;
}

/* ---- the election ---- */

static bool is_muted(const struct service_vip *v)
{
	const char *link;

	vips_link_of(v, health_self(v->ctx->health), &link);
	return responder_is_muted(v->ctx->responder, links_find_by_name(v->ctx->links, link));
}

/* MetalLB's pod template comes with MetalLB's CRD, which lacks conflictPolicy. */
bool vips_yield_while_new(const struct service_vip *v)
{
	for (size_t i = 0; i < v->l2->n_advs; i++)
		if (v->l2->advs[i]->warn_on_conflict)
			return false;
	return !pod_template_is_metallbs(v->ctx->opt->passwords_secret);
}

static usec_t previous_resumed_at(const struct plan_context *ctx, const char *previous)
{
	const struct health_node *node = previous ? health_find(ctx->health, previous) : NULL;

	if (!node)
		return 0;
	bool always_forwards =
		node->status.flags & health_self(ctx->health)->status.flags & FLAG_FLOW_FORWARDING;

	return always_forwards || forwarding_is_possible(ctx->forwarding, previous)
		       ? node->resumed_at
		       : 0;
}

static struct vip_input input_of(struct election_context *c, const struct vip_request *request)
{
	const struct plan_context *ctx = c->v->ctx;
	const struct announce_l2_ip *l2 = c->v->l2;
	struct candidate *ranked = arena_calloc(c->v->arena, l2->n_candidates, sizeof(*ranked));
	struct vip_input in = {
		.self = ctx->opt->node_name,
		.election = {ranked, l2->n_candidates, request->follow, assess_candidate, c},
		.hash_only = ctx->hash_election,
		.reelect = c->e->reelect,
		.stale = ctx->labels_missing || health_is_outdated(ctx->health),
		.yield_on_conflict = l2->yield_on_conflict,
		.is_new = request->is_provisional && vips_yield_while_new(c->v),
		.is_proxy = is_proxy(c),
		.cold_start = !lifecycle_has_planned(&ctx->lifecycle) ||
			      c->now - ctx->ready_since < START_WAIT,
		.just_booted = ctx->just_booted,
		/* The peers return one by one, so a majority is no evidence against the rest. */
		.quorum = health_is_rejoining(ctx->health) ? QUORUM_MINORITY
							   : health_quorum(ctx->health),
		.receives_alone = responder_receives_alone(ctx->responder),
		.ready_since = ctx->ready_since,
		.first_announcement = request->first_announcement,
		.previous_resumed_at = previous_resumed_at(ctx, c->e->vip.previous),
	};

	if (forwarding_is_possible(ctx->forwarding, c->e->vip.owner) &&
	    !forwarding_is_ready(ctx->forwarding, &l2->ip, c->e->vip.owner))
		in.preferred_wait = FORWARDING_WAIT;
	for (size_t i = 0; i < l2->n_candidates; i++)
		ranked[i] = (struct candidate){l2->candidates[i].node, l2->candidates[i].score};
	/* For a provisional VIP, a ServiceL2Status may only be about the Service's other VIP. */
	for (size_t i = 0; !in.is_new && i < request->reported.n; i++) {
		const char *node = request->reported.items[i];
		bool own = strcmp(node, in.self) == 0;

		in.confirmed |= own;
		/*
		 * If this node and another both have a ServiceL2Status, the other node took over
		 * while this one was down.
		 */
		if (!lifecycle_has_planned(&ctx->lifecycle) && (!in.last_owner || !own))
			in.last_owner = node;
	}
	/* A muted node has served no client, even if it reaches the API server. */
	if (in.confirmed && health_state_count(ctx->health, NODE_DOWN) > 0 && is_muted(c->v))
		in.confirmed = false;
	return in;
}

/* Reports whether the policy is Local, and the node has a terminating pod but no ready one. */
static bool is_rolling_out(const struct service_vip *v, const char *node)
{
	if (!service_is_local(v->in->svc) ||
	    announce_host_of(v->counts, node)->best == ANNOUNCE_ENDPOINTS_READY)
		return false;
	for (size_t i = 0; i < v->in->n_slices; i++)
		slice_for_each (v->in->slices[i], ep)
			if (ep.terminating == TRI_TRUE && strcmp(ep.node_name, node) == 0)
				return true;
	return false;
}

/*
 * Returns the node whose connections should survive the move that this node has just made or is
 * about to make, or NULL. That node may only be paused, has stood in for this one, is less
 * preferred, or is replacing its last pod. `from` is the VIP's state before the election.
 */
static const struct health_node *flow_source(const struct election_context *c, enum vip_state from)
{
	const struct vip *vip = &c->e->vip;
	const struct health *h = c->v->ctx->health;

	if (vip->state != VIP_OWNER)
		return vip->preferred_since ? health_find(h, vip->owner) : NULL;
	const struct health_node *node = from != VIP_OWNER && from != VIP_RELEASING && vip->previous
						 ? health_find(h, vip->previous)
						 : NULL;

	if (!node || c->now < node_paused_until(node) || move_awaits_forwarding(vip->reason))
		return node;
	return vip->reason == MOVE_OWNER_INELIGIBLE && is_rolling_out(c->v, node->name) ? node
											: NULL;
}

/* Starts or ends the forwarding of the VIP's flows. `from` is the state before the election. */
static void flows_update(const struct election_context *c, enum vip_state from)
{
	struct forwarding *f = c->v->ctx->forwarding;
	const struct health_node *source = flow_source(c, from);

	if (source)
		forwarding_add_move(
			f, &c->e->vip.ip, source->name,
			is_rolling_out(c->v, source->name) ? KEEP_TERMINATING : KEEP_ALL, c->now);
	if (!c->v->counts->has_terminating)
		forwarding_end_rollout(f, &c->e->vip.ip);
}

void vips_elect(struct vips *vips, const struct service_vip *v, const struct vip_request *request,
		usec_t now)
{
	struct vip_entry *e = entry_find(vips, &v->l2->ip);
	struct election_context c = {v, e, now};
	struct vip_input in = input_of(&c, request);
	_cleanup_free_ char *elected = xstrdup(e->vip.elected ? e->vip.elected : "");
	enum vip_state from = e->vip.state;
	const char *link;

	e->always_yields = in.yield_on_conflict;
	e->is_new = in.is_new;
	responder_update(&c, vip_update(&e->vip, &in, now));
	claim_publish(vips, &e->vip,
		      e->vip.state != VIP_PROXY ||
			      can_proxy(v, health_find(vips->ctx->health, e->vip.elected)));
	e->reelect = e->reannounce = false;
	flows_update(&c, from);
	if (e->vip.state != from)
		transition_report(vips, &c, from);
	else if (from == VIP_OWNER && is_cause_known(&c))
		last_move_set(&c);
	enum vip_link link_state = vips_link_of(v, health_self(vips->ctx->health), &link);

	if (interface_faults_update(vips, &c, link_state, link) || e->vip.state != from ||
	    !str_eq(elected, e->vip.elected))
		for (size_t i = 1; i < e->n_services; i++)
			kube_queue_add(vips->ctx->services, e->services[i]);
	if (e->vip.deadline != USEC_NEVER)
		kube_queue_add_after(vips->ctx->services, e->services[0], e->vip.deadline);
	down_link_set(vips, e, link_state == VIP_LINK_DOWN && v->l2->is_candidate ? link : "");
}

void vips_describe(const struct vips *vips, struct announce_l2_ip *l2)
{
	const struct vip *vip = &entry_find(vips, &l2->ip)->vip;
	const char *self = vips->ctx->opt->node_name;
	bool waiting = vip->state == VIP_BACKUP && vip->elected && strcmp(vip->elected, self) == 0;

	announce_l2_set_winner(l2, waiting ? NULL : vip->elected, self);
	l2->proxied = l2->winner && vip->state == VIP_PROXY;
	if (l2->reason == ANNOUNCE_YES && vip->state != VIP_OWNER)
		l2->reason = vip->state == VIP_PROBING ? ANNOUNCE_PROBING_ADDRESS
						       : ANNOUNCE_ADDRESS_IN_USE;
}

void vips_filter_shares(const struct vips *vips, const struct service_vip *v, usec_t now)
{
	struct announce_share *proven = arena_calloc(v->arena, v->l2->n_shares, sizeof(*proven));
	struct announce_share *healthy = arena_calloc(v->arena, v->l2->n_shares, sizeof(*healthy));
	struct election_context c = {v, entry_find(vips, &v->l2->ip), now};
	size_t n_proven = 0, n_healthy = 0;

	for (size_t i = 0; i < v->l2->n_shares; i++) {
		struct announce_share share = v->l2->shares[i];
		struct fitness f = assess(&c, share.node);

		/* Only an active speaker's records are current. */
		if (f.presence == PRESENCE_ACTIVE &&
		    delivery_is_unproven(v, health_find(vips->ctx->health, share.node)))
			continue;
		proven[n_proven++] = share;
		if (f.impairment < IMPAIRED_FORWARDING)
			healthy[n_healthy++] = share;
	}
	v->l2->shares = n_healthy > 0 ? healthy : proven;
	v->l2->n_shares = n_healthy > 0 ? n_healthy : n_proven;
}

/* ---- tracking the Services that use each VIP ---- */

void vips_enqueue(struct vips *vips, const struct ip *ip)
{
	const struct vip_entry *e = entry_find(vips, ip);

	if (e && e->n_services > 0)
		kube_queue_add(vips->ctx->services, e->services[0]);
}

void vips_reelect(struct vips *vips, const struct ip *ip)
{
	entry_find(vips, ip)->reelect = true;
	vips_enqueue(vips, ip);
}

static void service_unlist(struct vip_entry *e, const char *key)
{
	size_t n = 0;

	for (size_t i = 0; i < e->n_services; i++) {
		if (strcmp(e->services[i], key) == 0) {
			free((char *)e->services[i]);
			continue;
		}
		e->assigned[n] = e->assigned[i];
		e->services[n++] = e->services[i];
	}
	e->n_services = n;
}

void vips_add_service(struct vips *vips, const struct ip *ip, const char *key, usec_t assigned)
{
	struct vip_entry *e = entry_get(vips, ip);

	if (e->vip.state == VIP_CONFLICT &&
	    !strs_contains(&(struct strs){e->services, e->n_services}, key))
		e->report_at = 0; /* The next probe emits the Event for this Service too. */
	service_unlist(e, key);
	size_t i = e->n_services++;

	e->services = xreallocarray(e->services, e->n_services, sizeof(*e->services));
	e->assigned = xreallocarray(e->assigned, e->n_services, sizeof(*e->assigned));
	for (; i > 0 && announce_precedes(assigned, key, e->assigned[i - 1], e->services[i - 1]);
	     i--) {
		e->services[i] = e->services[i - 1];
		e->assigned[i] = e->assigned[i - 1];
	}
	e->services[i] = xstrdup(key);
	e->assigned[i] = assigned;
}

void vips_remove_service(struct vips *vips, const struct ip *ip, const char *key)
{
	struct vip_entry *e = entry_find(vips, ip);

	if (!e)
		return;
	enum vip_state from = e->vip.state;

	service_unlist(e, key);
	vips_enqueue(vips, ip);
	if (e->n_services > 0)
		return;
	vip_reset(&e->vip);
	if (from != e->vip.state)
		transition_log(vips, &e->vip, from, "no Service uses the VIP");
	responder_remove(vips->ctx->responder, ip);
	claim_publish(vips, &e->vip, false);
	down_link_set(vips, e, "");
	vips_conflict_forget(vips, e);
	e->found_host = false;
	e->n_conflicts = 0;
	for (enum vip_fault_reason r = 0; r < VIP_FAULT_REASON_COUNT; r++)
		fault_clear(vips, ip, r);
	if (e->vip.n_claims == 0)
		entry_free(vips, e);
}

struct strs vips_services(const struct vips *vips, const struct ip *ip)
{
	const struct vip_entry *e = entry_find(vips, ip);

	return (struct strs){e->services, e->n_services};
}

void vips_set_claim(struct vips *vips, const struct ip *ip, const char *node, struct rd value)
{
	struct vip_entry *e = entry_get(vips, ip);

	e->reannounce |= vip_set_claim(&e->vip, node, value);
	/*
	 * The election may be far back in the queue, and until then this node would misdirect
	 * clients.
	 */
	if (!vips->ctx->hash_election && vip_is_outranked(&e->vip, vips->ctx->opt->node_name))
		responder_remove(vips->ctx->responder, ip);
	vips_enqueue(vips, ip);
	if (e->n_services == 0 && e->vip.n_claims == 0)
		entry_free(vips, e);
}

/* ---- queries ---- */

const char *vips_last_move(const struct vips *vips, const struct ip *ip, const char **cause)
{
	const struct vip_entry *e = entry_find(vips, ip);

	*cause = e && e->moved_from ? e->move_cause : "";
	return e && e->moved_from ? e->moved_from : "";
}

const struct vip *vips_find(const struct vips *vips, const struct ip *ip)
{
	const struct vip_entry *e = entry_find(vips, ip);

	return e ? &e->vip : NULL;
}

bool vips_always_yields(const struct vips *vips, const struct ip *ip)
{
	return entry_find(vips, ip)->always_yields;
}

unsigned vips_conflict_count(const struct vips *vips, const struct ip *ip)
{
	return entry_find(vips, ip)->n_conflicts;
}

const struct vip *vips_next(const struct vips *vips, size_t *pos)
{
	const struct table_entry *e = table_next(&vips->entries, pos);

	return e ? &((const struct vip_entry *)e->value)->vip : NULL;
}

const char *vips_down_link(const struct vips *vips)
{
	const struct table_entry *e = table_next(&vips->down_links, &(size_t){0});

	return e ? e->key : "";
}

struct vips *vips_new(struct plan_context *ctx)
{
	struct vips *vips = xcalloc(1, sizeof(*vips));

	vips->ctx = ctx;
	return vips;
}

struct vips *vips_free(struct vips *vips)
{
	if (!vips)
		return NULL;
	table_for_each (&vips->entries, e)
		entry_free(vips, e->value);
	table_fini(&vips->entries);
	table_fini(&vips->down_links);
	vips_checks_fini(vips);
	free(vips);
	return NULL;
}
