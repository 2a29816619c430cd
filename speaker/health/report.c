/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/health/report.h"

#include "metallb/config_state.h"
#include "metallb/json.h"
#include "metallb/xalloc.h"
#include "speaker/health/checks.h"
#include "speaker/health/link_state.h"

static const struct fault_info {
	unsigned fault; /* enum node_fault bits */
	const char *message;
} fault_infos[] = {
	{FAULT_NODE_IP, "the node IP was removed or its link is down"},
	{FAULT_ISOLATED, "no other node is reachable over the cluster network"},
	{FAULT_LINK, "a link that carries VIPs is down"},
	{FAULT_API, "the speaker's watches of the API server are failing"},
	{FAULT_NOT_VERIFIED, "the node has not passed a data path check since it started"},
	{FAULTS_POD_NETWORK, "the node is cut off from the pod network"},
	{FAULTS_DATA_PATH, "the data path has failed"},
	{FAULTS_UNRECOGNIZED, "the node reports a fault from a later version"},
};

/* Reads the name of the link that the fault concerns. Returns false if there is no such link. */
static bool fault_link(const struct health_node *node, const struct fault_info *info,
		       char name[LINK_NAME_MAX])
{
	struct link_state link;

	return info->fault == FAULT_LINK &&
	       wire_take_string(health_record(node, RECORD_STATUS, STATUS_KEY_LINK), name,
				LINK_NAME_MAX) &&
	       link_state_find(node, name, &link);
}

static void fault_explain(const struct health_node *node, const struct fault_info *info,
			  struct buf *out)
{
	char name[LINK_NAME_MAX];
	_cleanup_(buf_fini) struct buf checks = {0};

	if (fault_link(node, info, name))
		link_state_explain(node, name, out);
	else
		buf_add_str(out, info->message);
	checks_explain(node, info->fault, &checks);
	if (checks.len > 0)
		buf_printf(out, " (%s)", buf_str(&checks));
}

static unsigned current_faults(const struct health_node *node)
{
	return node_is_active(node->state) ? node->status.faults : 0;
}

void health_explain(const struct health_node *node, struct buf *out)
{
	unsigned faults = current_faults(node);
	size_t start = out->len;

	if (node->state == NODE_UNKNOWN)
		buf_add_str(out, "the node has not been contacted yet");
	else if (!faults || (node->state != NODE_UP && node->state != NODE_DEGRADED))
		buf_add_str(out, node_event_text(node->reason));
	for (size_t i = 0; i < ARRAY_SIZE(fault_infos); i++) {
		if (!(faults & fault_infos[i].fault))
			continue;
		buf_add_str(out, out->len > start ? "; " : "");
		fault_explain(node, &fault_infos[i], out);
	}
}

static void add_state(struct json_object *o, const struct health_node *node)
{
	json_set(o, "{'state':%s}", node_state_name(node->state));
	struct json_object *faults = json_child(o, "faults", "[]");

	for (size_t i = 0; i < ARRAY_SIZE(fault_infos); i++) {
		if (!(current_faults(node) & fault_infos[i].fault))
			continue;
		_cleanup_(buf_fini) struct buf message = {0};
		char link[LINK_NAME_MAX];
		bool lacks_ndp =
			fault_link(node, &fault_infos[i], link) && link_state_lacks_ndp(node, link);

		fault_explain(node, &fault_infos[i], &message);
		json_append(faults, "{'type':%s, 'reason'?:%s, 'message':%s}",
			    node_fault_name(fault_infos[i].fault),
			    lacks_ndp ? FAULT_REASON_NO_LINK_LOCAL : "", buf_str(&message));
	}
}

static void append_peer(struct json_object *peers, const struct health_node *peer)
{
	_cleanup_(buf_fini) struct buf reason = {0};
	char text[IP_STR_MAX];

	health_explain(peer, &reason);
	struct json_object *o = json_append(peers, "{'node':%s, 'address':%s}", peer->name,
					    ip_format(&peer->addr, text));

	add_state(o, peer);
	json_set(o, "{'message':%s, 'heartbeatPortBlocked':%p, 'gossipPortBlocked':%p}",
		 buf_str(&reason), json_boolean(peer->udp_blocked),
		 json_boolean(peer->gossip_blocked));
	if (peer->longest_pause)
		json_set(o, "{'longestPauseMilliseconds':%zu}",
			 (size_t)(peer->longest_pause / USEC_PER_MSEC));
}

struct json_object *health_report(const struct health *h, bool all_peers)
{
	struct json_object *o = json_new("{}");
	const struct health_node *peer;

	add_state(o, health_self(h));
	struct json_object *peers = json_child(o, "peers", "[]");

	for (size_t pos = 0; (peer = health_next_peer(h, &pos));)
		if (all_peers || peer->watched)
			append_peer(peers, peer);
	return o;
}
