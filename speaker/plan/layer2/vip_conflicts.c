/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Other hosts that use a VIP: handles their announcements and probe replies, and reports the
 * conflict. No I/O.
 */
#include "metallb/config_state.h"
#include "metallb/xalloc.h"
#include "speaker/health/link_state.h"
#include "speaker/owner/node.h"
#include "speaker/plan/layer2/vips_impl.h"

void vips_conflict_report(struct vips *vips, struct vip_entry *e, const struct link_peer *host,
			  usec_t now)
{
	const char *link = links_name(vips->ctx->links, host->ifindex),
		   *node = vips->ctx->opt->node_name;
	bool suppressed = e->vip.state != VIP_OWNER;
	char ip[IP_STR_MAX], mac[MAC_STR_MAX];
	_cleanup_(buf_fini) struct buf text = {0};

	/*
	 * Keep the first host, so that claims from changing MAC addresses cause no flood of writes.
	 */
	if (now < e->report_at)
		return;
	e->report_at = now + outbox_repeat_interval(ip_format(&e->vip.ip, ip));
	mac_format(&host->mac, mac);
	if (suppressed)
		buf_printf(&text,
			   "%s on interface %s of node \"%s\" uses the address %s, which is "
			   "therefore not announced (%s)",
			   mac, link, node, ip,
			   e->always_yields ? "conflictPolicy: Yield"
					    : "the operator assigns another IP if it can");
	else
		buf_printf(&text,
			   "another host, %s on interface %s of node \"%s\", claims the address %s",
			   mac, link, node, ip);
	fault_set(vips, &e->vip.ip,
		  &(struct vip_fault){suppressed ? VIP_FAULT_ADDRESS_IN_USE
						 : VIP_FAULT_ADDRESS_CONFLICT,
				      buf_str(&text), link, &host->mac});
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

void vips_probed(struct vips *vips, const struct responder_probe *result, usec_t now)
{
	struct vip_entry *e = entry_find(vips, &result->ip);
	enum vip_probe_result outcome = vip_probe_result_of(result);

	if (!e)
		return;
	if (outcome == VIP_PROBE_IN_USE && is_cluster_node(vips, &result->mac))
		outcome = VIP_PROBE_REPLY;
	bool foreign = outcome == VIP_PROBE_IN_USE;

	if (e->vip.state == VIP_OWNER)
		conflict_update(vips, e, result, foreign, now);
	if (result->is_recheck)
		return;
	if (foreign && result->ambiguous)
		outcome = VIP_PROBE_AMBIGUOUS;
	/* A node that has lost its peers may be unable to receive, so silence proves nothing. */
	if (outcome == VIP_PROBE_NO_REPLY && e->vip.state == VIP_CONFLICT &&
	    health_is_cut_off(vips->ctx->health) && !responder_receives_alone(vips->ctx->responder))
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
