#include "speaker/health/report.h"

#include <json-c/json.h>

#include "metallb/xalloc.h"
#include "speaker/health/link_state.h"

static const struct fault_info {
	enum node_fault fault;
	const char *type, *message;
} fault_infos[] = {
	{FAULT_NODE_IP, "NodeIPLost", "the node IP was removed or its link is down"},
	{FAULT_ISOLATED, "Isolated", "no other node is reachable over the cluster network"},
	{FAULT_LINK, "LinkDown", "a link that carries VIPs is down"},
	{FAULT_STALE_CACHE, "StaleCache",
	 "the API cache is stale: other nodes have received newer data from the API server"},
	{FAULT_PROXY_NOT_READY, "KubeProxyNotReady",
	 "kube-proxy has not become healthy (port 10256)"},
	{FAULT_PROXY_DOWN, "KubeProxyDown", "kube-proxy fails its health check (port 10256)"},
	{FAULT_DATA_PATH, "DataPathFailed",
	 "data path probes do not reach the pods, but succeed through another node"},
};

static void fault_explain(const struct health_node *node, const struct fault_info *info,
			  struct buf *out)
{
	char name[LINK_NAME_MAX];
	struct link_state link;

	if (info->fault != FAULT_LINK ||
	    !wire_take_string(health_record(node, RECORD_STATUS, STATUS_KEY_LINK), name,
			      sizeof(name)) ||
	    !link_state_find(node, name, &link))
		buf_add_str(out, info->message);
	else
		buf_printf(out, "interface %s is down or has no carrier", name);
}

static unsigned current_faults(const struct health *h, const struct health_node *node)
{
	if (node->state == NODE_RESTARTING)
		return health_faults(h, node) & FAULT_DATA_PATH;
	return node_is_active(node->state) ? health_faults(h, node) : 0;
}

void health_explain(const struct health *h, const struct health_node *node, struct buf *out)
{
	unsigned faults = current_faults(h, node);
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

static void add_text(struct json_object *o, const char *key, const char *text)
{
	json_object_object_add(o, key, json_object_new_string(text));
}

static struct json_object *add_array(struct json_object *o, const char *key)
{
	struct json_object *array = json_object_new_array();

	json_object_object_add(o, key, array);
	return array;
}

static struct json_object *append_object(struct json_object *array)
{
	struct json_object *o = json_object_new_object();

	json_object_array_add(array, o);
	return o;
}

static void add_state(struct json_object *o, const struct health *h, const struct health_node *node)
{
	add_text(o, "state", node_state_name(node->state));
	struct json_object *faults = add_array(o, "faults");

	for (size_t i = 0; i < ARRAY_SIZE(fault_infos); i++) {
		if (!(current_faults(h, node) & fault_infos[i].fault))
			continue;
		_cleanup_(buf_fini) struct buf message = {0};
		struct json_object *fault = append_object(faults);

		fault_explain(node, &fault_infos[i], &message);
		add_text(fault, "type", fault_infos[i].type);
		add_text(fault, "message", buf_str(&message));
	}
}

static void append_peer(struct json_object *peers, const struct health *h,
			const struct health_node *peer)
{
	_cleanup_(buf_fini) struct buf reason = {0};
	struct json_object *o = append_object(peers);
	char text[IP_STR_MAX];

	health_explain(h, peer, &reason);
	add_text(o, "node", peer->name);
	add_text(o, "address", ip_format(&peer->addr, text));
	add_state(o, h, peer);
	add_text(o, "reason", buf_str(&reason));
	json_object_object_add(o, "heartbeatPortBlocked",
			       json_object_new_boolean(peer->udp_blocked));
	json_object_object_add(o, "gossipPortBlocked",
			       json_object_new_boolean(peer->gossip_blocked));
}

static void append_probes(struct json_object *probes, const struct prober *prober, const char *node)
{
	struct json_object *o = NULL, *lists[PATH_FAILED + 1] = {0};
	enum path_result result;
	const struct ip *vip;
	char text[IP_STR_MAX];

	for (size_t pos = 0; (vip = prober_next_result(prober, node, &pos, &result));) {
		if (!o) {
			o = append_object(probes);
			add_text(o, "node", node);
			lists[PATH_REACHABLE] = add_array(o, "reachable");
			lists[PATH_FAILED] = add_array(o, "unreachable");
			lists[PATH_INCONCLUSIVE] = add_array(o, "inconclusive");
		}
		if (lists[result])
			json_object_array_add(lists[result],
					      json_object_new_string(ip_format(vip, text)));
	}
}

struct json_object *health_report(const struct health *h, const struct prober *prober,
				  bool all_peers)
{
	struct json_object *o = json_object_new_object();
	const struct health_node *peer;

	add_state(o, h, health_self(h));
	struct json_object *peers = add_array(o, "peers"), *probes = add_array(o, "probes");
	struct strs targets = prober_targets(prober);

	for (size_t pos = 0; (peer = health_next_peer(h, &pos));)
		if (all_peers || peer->watched)
			append_peer(peers, h, peer);
	for (size_t i = 0; i < targets.n; i++)
		append_probes(probes, prober, targets.items[i]);
	return o;
}
