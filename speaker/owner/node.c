/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/owner/node.h"

static enum presence presence_of(const struct health *h, const struct health_node *node)
{
	if (node == health_self(h))
		return node->status.phase == PHASE_SHUTDOWN ? PRESENCE_NONE : PRESENCE_ACTIVE;
	if (node_is_active(node->state))
		return PRESENCE_ACTIVE;
	if (node->state == NODE_GOSSIP_ONLY)
		return PRESENCE_SILENT;
	return node->state == NODE_RESTARTING ? PRESENCE_RESTARTING : PRESENCE_NONE;
}

struct fitness vip_assess(const struct health *h, const struct health_node *node,
			  const struct ip *ip, enum impairment delivery, enum vip_link link)
{
	struct fitness f = {presence_of(h, node), delivery, link_state_in_subnet(node, ip),
			    node->joined_at};

	f.busy = f.presence == PRESENCE_ACTIVE && node->busy;
	/*
	 * A silent node receives no claims, so it would go on replying to ARP and NDP if its VIPs
	 * moved. Treat the node as healthy, so that no impairment moves its VIPs and creates a
	 * duplicate owner.
	 */
	if (f.presence == PRESENCE_SILENT)
		f.impairment = IMPAIRED_NOT;
	else if (link >= VIP_LINK_DOWN)
		f.impairment = IMPAIRED_DOWN;
	else if (link == VIP_LINK_UNCERTAIN && !delivery)
		f.impairment = IMPAIRED_AT_RISK;
	return f;
}

void vip_responder_update(const struct vip *v, struct responder *r,
			  const struct responder_entry *entry, usec_t now)
{
	if (v->state == VIP_OWNER || v->state == VIP_PROXY)
		responder_set(r, entry, now);
	else if (v->state == VIP_RELEASING)
		responder_stop_announcing(r, &v->ip);
	else
		responder_remove(r, &v->ip);
}

enum vip_probe_result vip_probe_result_of(const struct responder_probe *probe)
{
	if (probe->in_use)
		return VIP_PROBE_IN_USE;
	if (probe->replied)
		return VIP_PROBE_REPLY;
	return probe->sent ? VIP_PROBE_NO_REPLY : VIP_PROBE_NOT_SENT;
}
