/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Other hosts that use a VIP: handles their announcements and probe replies, and reports the
 * conflict. No I/O.
 */
#include <sys/param.h>

#include "metallb/config_state.h"
#include "metallb/xalloc.h"
#include "speaker/health/link_state.h"
#include "speaker/net/timers.h"
#include "speaker/owner/node.h"
#include "speaker/plan/layer2/node_addresses.h"
#include "speaker/plan/layer2/vips_impl.h"

void vips_conflict_report(struct vips *vips, struct vip_entry *e, const struct link_peer *host,
			  usec_t now)
{
	const char *link = links_name(vips->ctx->links, host->ifindex),
		   *node = vips->ctx->opt->node_name;
	bool suppressed = e->vip.state != VIP_OWNER;
	const char *holder = suppressed ? node_addresses_find_holder(vips->ctx, &e->vip.ip) : NULL;
	const char *policy = e->always_yields ? "conflictPolicy: Yield"
					      : "the operator assigns another IP if it can";
	char ip[IP_STR_MAX], mac[MAC_STR_MAX];
	_cleanup_(buf_fini) struct buf text = {0};

	/*
	 * Keep the first host, so that claims from changing MAC addresses cause no flood of writes.
	 */
	if (now < e->report_at)
		return;
	e->report_at = now + outbox_repeat_interval(ip_format(&e->vip.ip, ip));
	mac_format(&host->mac, mac);
	if (holder)
		buf_printf(&text,
			   "another program on node \"%s\" uses the address %s, which is "
			   "therefore not announced (%s)",
			   holder, ip, policy);
	else if (suppressed)
		buf_printf(&text,
			   "%s on interface %s of node \"%s\" uses the address %s, which is "
			   "therefore not announced (%s)",
			   mac, link, node, ip, policy);
	else
		buf_printf(&text,
			   "another host, %s on interface %s of node \"%s\", claims the address %s",
			   mac, link, node, ip);
	fault_set(vips, &e->vip.ip,
		  &(struct vip_fault){
			  suppressed ? VIP_FAULT_ADDRESS_IN_USE : VIP_FAULT_ADDRESS_CONFLICT,
			  buf_str(&text), holder ? NULL : link, holder ? NULL : &host->mac});
	outbox_log(vips->ctx->outbox, LOG_WARN,
		   suppressed ? "layer2: address is in use" : "layer2: address conflict", "ip", ip,
		   "interface", link, "reason", buf_str(&text), NULL);
	if (suppressed)
		buf_add_str(&text, "; " VIP_FIX_ADDRESS_IN_USE);
	for (size_t i = 0; i < e->n_services; i++)
		outbox_event(vips->ctx->outbox, API_SERVICE, e->services[i], true,
			     suppressed ? "AnnouncementSuppressed" : "AddressConflict",
			     buf_str(&text));
}

void vips_conflict_forget(struct vips *vips, struct vip_entry *e)
{
	e->conflict = (struct conflict){0};
	e->report_at = 0;
	fault_clear(vips, &e->vip.ip, VIP_FAULT_ADDRESS_CONFLICT);
	fault_clear(vips, &e->vip.ip, VIP_FAULT_ADDRESS_IN_USE);
}

/* MetalLB speakers publish no MAC addresses, so their nodes are known only from ARP and NDP. */
static bool is_cluster_node(const struct vips *vips, const struct mac *mac)
{
	return link_state_find_mac(vips->ctx->health, mac) ||
	       responder_is_node_mac(vips->ctx->responder, mac);
}

static void conflict_update(struct vips *vips, struct vip_entry *e,
			    const struct responder_probe *result, bool foreign, usec_t now)
{
	bool was_active = e->conflict.active;
	char ip[IP_STR_MAX];

	conflict_probed(&e->conflict, vips->ctx->responder, result, foreign, now);
	if (e->conflict.active && !was_active)
		e->n_conflicts++;
	if (e->conflict.active) {
		vips_conflict_report(vips, e, &e->conflict.host, now);
	} else if (was_active) {
		vips_conflict_forget(vips, e);
		outbox_log(vips->ctx->outbox, LOG_INFO, "layer2: address conflict ended", "ip",
			   ip_format(&e->vip.ip, ip), NULL);
	}
}

void vips_handle_address_claim(struct vips *vips, const struct address_claim *claim, usec_t now)
{
	const struct health_node *node = link_state_find_mac(vips->ctx->health, &claim->mac);
	struct vip_entry *e = entry_find(vips, &claim->ip);

	if (!e)
		return;
	/*
	 * ARP and NDP are not authenticated, so an announcement from a peer's MAC address only
	 * triggers a heartbeat exchange, which shows whether the peer has taken over. MetalLB
	 * speakers publish no claims, so their announcements are never contested.
	 */
	if (node)
		health_poll(vips->ctx->health, node->name, now);
	if (!node)
		responder_defend(vips->ctx->responder, claim);
	else if (!vips->ctx->hash_election)
		responder_defend_against_peer(vips->ctx->responder, claim);
	vip_announcement_heard(&e->vip);
	if (e->vip.state == VIP_RELEASING)
		vips_enqueue(vips, &claim->ip);
	if (e->vip.state == VIP_OWNER && !is_cluster_node(vips, &claim->mac))
		conflict_claimed(&e->conflict, vips->ctx->responder, &claim->ip, now);
}

/* ---- probe results ---- */

/*
 * Reports whether another program keeps the IP on a node. Only a node without a speaker is judged
 * by its reply, unless this node has the IP too, as with IPVS or a floating IP.
 */
static bool is_kept_on_node(const struct plan_context *ctx, const struct responder_probe *result)
{
	return node_addresses_find_holder(ctx, &result->ip) ||
	       (result->on_node && !link_state_find_mac(ctx->health, &result->mac) &&
		!links_find_by_address(ctx->links, &result->ip));
}

/* `is_new` says that no node has served the IP, and that the Services can do with another. */
static enum vip_probe_result outcome_of(const struct vips *vips,
					const struct responder_probe *result, bool is_new)
{
	if (is_new && is_kept_on_node(vips->ctx, result))
		return VIP_PROBE_IN_USE;
	if (result->in_use && is_cluster_node(vips, &result->mac))
		return VIP_PROBE_REPLY;
	return result->ambiguous ? VIP_PROBE_AMBIGUOUS : vip_probe_result_of(result);
}

/* A node that has lost its peers may be unable to receive, so silence proves nothing. */
static bool may_be_deaf(const struct plan_context *ctx)
{
	return health_is_cut_off(ctx->health) && !responder_receives_alone(ctx->responder);
}

struct vip_check {
	char *service; /* the key to enqueue for a result */
	enum vip_usage usage;
	struct link_peer host;
	usec_t since;
	usec_t probe_at; /* USEC_NEVER while a probe is running */
};

static void check_probed(struct vips *vips, const struct responder_probe *result, usec_t now)
{
	struct vip_check *c = table_find_n(&vips->checks, &result->ip, sizeof(result->ip));

	if (!c || c->probe_at != USEC_NEVER || result->is_recheck)
		return;
	enum vip_probe_result outcome = outcome_of(vips, result, true);

	if (outcome != VIP_PROBE_NOT_SENT &&
	    !(outcome == VIP_PROBE_NO_REPLY && may_be_deaf(vips->ctx))) {
		c->usage = vip_usage_after(c->usage, outcome);
		c->host = (struct link_peer){result->ifindex, result->mac};
	}
	c->probe_at = now + PROBE_RETRY;
	kube_queue_add(vips->ctx->services, c->service);
}

static enum vip_usage check_by_probe(struct vip_check *c, const struct service_vip *v, usec_t now)
{
	if (c->usage == USAGE_FREE || (c->usage == USAGE_AMBIGUOUS && !v->l2->yield_on_conflict))
		return USAGE_FREE;
	if (now >= c->probe_at) {
		struct responder_entry entry = vips_responder_entry(v);

		responder_probe(v->ctx->responder, &entry, now);
		c->probe_at = USEC_NEVER;
	}
	/* Another Service may take over or end a running check. */
	kube_queue_add_after(v->ctx->services, c->service, MIN(c->probe_at, now + PROBE_RETRY));
	return c->usage == USAGE_UNKNOWN ? USAGE_UNKNOWN : USAGE_TAKEN;
}

/* The wait is for an L2Advertisement that is applied together with the pool. No route waits. */
static enum vip_usage check_without_layer2(const struct vip_check *c, const struct service_vip *v,
					   usec_t now)
{
	if (now < c->since + RULES_WAIT) {
		kube_queue_add_after(v->ctx->services, c->service, c->since + RULES_WAIT);
		return USAGE_UNKNOWN;
	}
	return node_addresses_find_holder(v->ctx, &v->l2->ip) ? USAGE_TAKEN : USAGE_FREE;
}

enum vip_usage vips_check(struct vips *vips, const char *key, const struct service_vip *v,
			  usec_t now)
{
	const struct ip *ip = &v->l2->ip;
	struct vip_check *c = table_find_n(&vips->checks, ip, sizeof(*ip));
	struct vip_entry *e = entry_find(vips, ip);

	if (!c) {
		c = xmemdup(&(struct vip_check){.since = now}, sizeof(*c));
		table_set_n(&vips->checks, ip, sizeof(*ip), c);
	}
	free(c->service);
	c->service = xstrdup(key);
	enum vip_usage usage =
		v->l2->n_advs > 0 ? check_by_probe(c, v, now) : check_without_layer2(c, v, now);

	if (e && usage == USAGE_TAKEN) {
		e->always_yields = v->l2->yield_on_conflict;
		vips_conflict_report(vips, e, &c->host, now);
	} else if (e) {
		vips_conflict_forget(vips, e);
	}
	return usage;
}

static void check_free(struct vip_check *c)
{
	if (c)
		free(c->service);
	free(c);
}

void vips_end_check(struct vips *vips, const struct ip *ip)
{
	struct vip_entry *e = entry_find(vips, ip);

	check_free(table_del_n(&vips->checks, ip, sizeof(*ip)));
	if (e && e->vip.state == VIP_BACKUP)
		vips_conflict_forget(vips, e);
}

void vips_checks_fini(struct vips *vips)
{
	table_for_each (&vips->checks, e)
		check_free(e->value);
	table_fini(&vips->checks);
}

void vips_probed(struct vips *vips, const struct responder_probe *result, usec_t now)
{
	struct vip_entry *e = entry_find(vips, &result->ip);

	check_probed(vips, result, now);
	if (!e)
		return;
	enum vip_probe_result outcome = outcome_of(vips, result, e->is_new && !e->vip.served);
	bool foreign = outcome == VIP_PROBE_IN_USE || outcome == VIP_PROBE_AMBIGUOUS;

	if (e->vip.state == VIP_OWNER)
		conflict_update(vips, e, result, foreign, now);
	if (result->is_recheck || e->vip.probe_at != USEC_NEVER)
		return;
	if (outcome == VIP_PROBE_NO_REPLY && e->vip.state == VIP_CONFLICT && may_be_deaf(vips->ctx))
		outcome = VIP_PROBE_NOT_SENT;
	if (e->vip.usage != USAGE_FREE && outcome != VIP_PROBE_NOT_SENT) {
		e->found_host = foreign;
		e->host = (struct link_peer){result->ifindex, result->mac};
	}
	if (foreign && e->vip.state == VIP_CONFLICT && (e->always_yields || !result->ambiguous))
		vips_conflict_report(vips, e, &e->host, now);
	vip_probe_finished(&e->vip, outcome, now);
	vips_enqueue(vips, &result->ip);
}
