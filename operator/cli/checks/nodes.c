/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks that are based on the speakers' health reports: node states, node checks, blocked ports
 * and reverse path filtering. No I/O.
 */
#include <string.h>
#include <sys/param.h>

#include "metallb/config_state.h"
#include "metallb/xalloc.h"
#include "operator/cli/checks/checks_impl.h"
#include "operator/install/render.h"
#include "operator/install/rollout.h"

/* ---- node states ---- */

static const char *node_fix(const struct reported_health *rh)
{
	static const struct {
		unsigned faults;
		const char *fix;
	} fixes[] = {
		{FAULT_NODE_IP, "restore the node IP, or restart the kubelet and the speaker pod"},
		{FAULT_ISOLATED, "check the node's link to the cluster network"},
		{FAULT_LINK, "check the interface, its cable and its switch port"},
		{FAULTS_DATA_PATH,
		 "check IP forwarding, the firewall, kube-proxy and the CNI on the node"},
		{FAULTS_POD_NETWORK,
		 "check the CNI plugin on the node, and that firewalls allow its tunnel"},
		{FAULT_NOT_VERIFIED,
		 "check kube-proxy, the CNI plugin, the firewall and the canary on the node"},
	};

	if (rh->entry.state == NODE_UNRECOGNIZED)
		return "upgrade the plugin to the version of the speakers";
	if (rh->partitioned)
		return "check the network between the nodes, and that they use the same gossip key";
	if (rh->entry.state == NODE_DOWN)
		return "check the node's power and network links";
	if (json_find(kube_json_get(rh->observed, "faults"), "reason", FAULT_REASON_NO_LINK_LOCAL))
		return "enable IPv6 link-local addressing on the interface (netplan: link-local: "
		       "[ipv6])";
	if (rh->entry.state != NODE_RESTARTING && rh->entry.state != NODE_STOPPED)
		for (size_t i = 0; i < ARRAY_SIZE(fixes); i++)
			if (rh->entry.faults & fixes[i].faults)
				return fixes[i].fix;
	return "check the kubelet, the container runtime and the speaker pod on the node";
}

static void report_node(struct checker *ck, const struct reported_health *rh)
{
	_cleanup_(buf_fini) struct buf cause = {0};

	reported_health_cause(rh, &cause);
	if (rh->node && !json_true_condition(rh->node, "Ready"))
		buf_printf(&cause, "; node %s is not Ready", rh->name);
	else if (rh->node && rh->entry.state == NODE_DOWN && !rh->partitioned &&
		 !ck->cluster->settings.mark_pods_not_ready)
		buf_add_str(&cause,
			    "; its pods remain endpoints until Kubernetes marks it NotReady");
	else if (rh->entry.state == NODE_RESTARTING && !rh->partitioned && !rh->replacing)
		buf_add_str(&cause, "; its speaker pod is not being replaced");
	/* A silent speaker's VIPs move or get a proxy, but a faulty node drops what it attracts. */
	bool drops = rh->entry.faults || rh->entry.state == NODE_DEGRADED;
	struct finding *finding =
		check_report_on(ck, ABOUT(.node = rh->name, .outage = drops), BAD, node_fix(rh),
				"node %s is %s: %s", rh->name, kube_json_str(rh->observed, "state"),
				buf_str(&cause));

	finding->since = kube_json_str(rh->observed, "lastTransitionTime");
}

static bool has_ready_speaker(const struct cluster_health *h)
{
	table_for_each (&h->nodes, e)
		if (json_true_condition(((const struct reported_health *)e->value)->pod, "Ready"))
			return true;
	return false;
}

/* Reports a CRD, such as MetalLB's, with which the API server drops the speakers' reports. */
static void check_health_is_stored(struct checker *ck)
{
	const struct fact_result *crd = &ck->f->results[FACT_STATE_CRD];
	const struct cluster_health *h = &ck->cluster->health;
	json_object *version =
		json_find(json_at(crd->value, "spec", "versions"), "name", "v1beta1");
	json_object *status =
		json_at(json_at(version, "schema", "openAPIV3Schema"), "properties", "status");

	if (crd->value && !json_at(status, "properties", "health")) {
		check_report(ck, UNKNOWN, FIX_CRDS,
			     "cannot see the health of the nodes: the installed CRD of "
			     "ConfigurationState prunes status.health");
		ck->lacks_data = true;
	} else if (crd->error && h->n_reports == 0 && has_ready_speaker(h)) {
		/* A report would prove that the CRD is right, so few users need to read it. */
		check_report_missing(ck, FACT_STATE_CRD);
	}
}

void check_node_health(struct checker *ck)
{
	const struct cluster_health *h = &ck->cluster->health;
	size_t n_failed = 0;

	check_health_is_stored(ck);
	table_for_each (&h->nodes, e) {
		const struct reported_health *rh = e->value;

		if (rh->failed)
			n_failed++;
		if (reported_health_has_finding(rh))
			report_node(ck, rh);
		else if (rh->pod && rh->entry.faults & FAULT_API)
			check_report_on(
				ck, ABOUT(.node = rh->name), WARN,
				"check the node's connection to the API server",
				"node %s cannot watch the API server and may miss changes to "
				"Services",
				rh->name);
	}
	check_split_brain(ck);
	if (n_failed == 0 && h->n_reports > 0 && !check_has_split_brain(ck))
		check_report(ck, OK, NULL, "%zu speakers report no failed node", h->n_reports);
}

/* ---- checks against the canary ---- */

static json_object *find_canary(const struct facts *f, enum fact fact, const char *node)
{
	json_for_each (f->results[fact].value, o)
		if (workload_is_canary(f, o) && !*kube_meta_str(o, "deletionTimestamp") &&
		    (!node || strcmp(json_str_at(o, "spec", "nodeName"), node) == 0))
			return o;
	return NULL;
}

/* Collects the names of the nodes whose speaker or canary is being replaced normally. */
static void find_rolling_nodes(const struct checker *ck, struct table *rolling)
{
	json_for_each (ck->f->results[FACT_PODS].value, pod)
		if ((pod_is_speaker(pod) || workload_is_canary(ck->f, pod)) &&
		    pod_is_in_transition(ck->f, pod))
			table_set(rolling, pod_target_node(pod), pod);
}

/* Returns whether a rollout explains why the node's checks have no result. */
static bool awaits_rollout(const struct checker *ck, const struct table *rolling, const char *node)
{
	json_object *pod = find_canary(ck->f, FACT_PODS, node);

	if (!pod)
		return table_find(rolling, node);
	if (!json_true_condition(pod, "Ready"))
		return pod_starts_normally(ck->f, pod);
	/* A result also requires that half of the other nodes pass. */
	return table_find(rolling, node) || 2 * table_count(rolling) + 1 >= ck->cluster->speakers.n;
}

/* Explains why a node is not checked, and returns the severity. */
static enum severity explain_unchecked(const struct checker *ck, const struct reported_health *rh,
				       const struct table *rolling, struct buf *why,
				       struct fix *fix)
{
	const struct facts *f = ck->f;
	json_object *metallb = json_find_named(f->results[FACT_METALLBS].value, RENDER_NAME);
	json_object *pod = find_canary(f, FACT_PODS, rh->name);
	const char *message = kube_json_str(json_true_condition(metallb, "Available"), "message");

	if (strcmp(reported_health_checks(rh), "off") == 0) {
		buf_printf(why, "the canary's Service is missing%s%s",
			   *message ? "; the operator reports: " : "", message);
		fix_suggest(fix, f->kubectl_flags, SHOW_OPERATOR_LOGS, f->ns);
	} else if (ck->cluster->speakers.n < 2) {
		buf_add_str(why, "there is no other speaker to run the checks");
		return NOTE;
	} else if (json_true_condition(pod, "Ready")) {
		buf_add_str(why, json_str_at(rh->report, "checks", "message"));
		if (awaits_rollout(ck, rolling, rh->name))
			return WAIT;
		buf_add_str(&fix->text, "allow the nodes to reach the canary's NodePort and pods");
	} else if ((message = workload_create_failure(f, find_canary(f, FACT_DAEMONSETS, NULL),
						      fix))) {
		buf_printf(why, "canary pods cannot be created: %s", message);
	} else {
		buf_add_str(why, "no canary pod is Ready there");
		if (awaits_rollout(ck, rolling, rh->name))
			return WAIT;
		/* From 1.36 on, kubectl omits the Events of several objects by default. */
		fix_suggest(fix, f->kubectl_flags,
			    "kubectl -n %s describe pods -l component=canary --show-events", f->ns);
	}
	return pod_is_starting(f, pod) ? WAIT : WARN;
}

void check_canary(struct checker *ck)
{
	_cleanup_(table_fini) struct table rolling = {0};
	size_t n_passing = 0;

	find_rolling_nodes(ck, &rolling);
	table_for_each (&ck->cluster->health.nodes, e) {
		const char *checks = reported_health_checks(e->value);
		_cleanup_(buf_fini) struct buf why = {0};
		_cleanup_(fix_fini) struct fix fix = {0};
		const struct reported_health *rh = e->value;
		const char *skipped = json_str_at(rh->report, "checks", "message");
		bool off = strcmp(checks, "off") == 0;

		if (strcmp(checks, "passing") == 0) {
			n_passing++;
			if (*skipped)
				check_report_on(ck, ABOUT(.node = e->key, .label = e->key), NOTE,
						NULL, "not checked on {}: %s", skipped);
		} else if (off && !ck->cluster->settings.node_checks) {
			check_report(
				ck, NOTE,
				"set nodeChecks.enabled in the MetalLB resource or the Helm values",
				"nodeChecks is off, so a node that stops forwarding keeps its "
				"VIPs");
		} else if (off || strcmp(checks, "unavailable") == 0) {
			enum severity severity = explain_unchecked(ck, rh, &rolling, &why, &fix);

			check_report_on(ck, ABOUT(.node = e->key, .label = e->key), severity, NULL,
					"{} is not checked: %s", buf_str(&why));
			check_set_fix(ck, &fix);
		}
	}
	if (n_passing > 0)
		check_pass(ck, "%zu %s peers' checks", n_passing,
			   n_passing == 1 ? "node passes its" : "nodes pass their");
}

/* ---- blocked ports ---- */

static bool is_healthy(const struct reported_health *rh)
{
	return rh->pod && !rh->failed && !rh->outdated;
}

/* Returns whether the entry in `rh`'s report has the flag, and both nodes are healthy. */
static bool is_blocked(const struct checker *ck, const struct reported_health *rh,
		       json_object *entry, const char *flag)
{
	return json_flag(entry, flag) && is_healthy(rh) &&
	       is_healthy(cluster_health_node(&ck->cluster->health, kube_json_str(entry, "node")));
}

static void report_blocked(struct checker *ck, const struct reported_health *rh, json_object *entry,
			   const char *what)
{
	const char *peer = kube_json_str(entry, "node");
	bool first = strcmp(rh->name, peer) < 0;
	_cleanup_free_ char *pair =
		xasprintf("%s and %s", first ? rh->name : peer, first ? peer : rh->name);
	_cleanup_free_ char *fix =
		xasprintf("allow TCP and UDP port %d and UDP port %d between the nodes, and check "
			  "the cluster network and the speakers' logs",
			  ck->cluster->settings.gossip_port, ck->cluster->settings.heartbeat_port);

	for (int i = 0; i < 2; i++)
		check_report_on(ck, ABOUT(.node = i ? peer : rh->name, .label = pair), BAD, fix,
				"%s between {}", what);
}

void check_ports(struct checker *ck)
{
	table_for_each (&ck->cluster->health.nodes, e) {
		const struct reported_health *rh = e->value;

		json_for_each (kube_json_get(rh->report, "peers"), entry) {
			if (is_blocked(ck, rh, entry, "heartbeatPortBlocked"))
				report_blocked(ck, rh, entry, "UDP heartbeats fail");
			if (is_blocked(ck, rh, entry, "gossipPortBlocked"))
				report_blocked(ck, rh, entry, "gossip fails");
		}
	}
	if (ck->cluster->health.n_reports > 0)
		check_pass(ck, "no speaker reports a blocked port");
}

/* ---- pauses ---- */

#define KEPT_PAUSE_MAX_MS 5000 /* the longest pause that flow forwarding bridges */
#define FIX_KEEP          "unset dataPlane.enabled and dataPlane.keepConnections if they are false"
#define FIX_TIMEOUT                                                                                \
	"raise speaker.settings.heartbeatTimeout (Helm) or speakerConfig.heartbeatTimeout "        \
	"(MetalLB resource) above the pause"

static const char *pause_fix(const struct facts *f, int pause_ms)
{
	bool turned_off =
		settings_disable_data_plane(f) ||
		!workload_flag(workload_find_ours(f, FACT_DAEMONSETS), "keep-connections", true);

	/* A reported pause had no flow forwarding, so an enabled setting has not helped. */
	if (pause_ms > KEPT_PAUSE_MAX_MS || check_data_plane_obstacle(f) || !turned_off)
		return FIX_TIMEOUT;
	if (!f->results[FACT_KUBE_PROXY].value)
		return FIX_TIMEOUT
			"; if the nodes run kube-proxy and their kernel supports it, " FIX_KEEP
			" instead";
	return FIX_KEEP ", or " FIX_TIMEOUT;
}

void check_pauses(struct checker *ck)
{
	_cleanup_(table_fini) struct table paused = {0};
	int longest_ms = 0;

	table_for_each (&ck->cluster->health.nodes, e) {
		json_for_each (reported_health_get(e->value, "peers"), entry) {
			int ms = json_object_get_int(
				kube_json_get(entry, "longestPauseMilliseconds"));

			if (ms > 0)
				table_set(&paused, kube_json_str(entry, "node"), entry);
			longest_ms = MAX(ms, longest_ms);
		}
	}
	table_for_each (&paused, e)
		check_report_on(ck, ABOUT(.node = e->key, .label = e->key), NOTE,
				pause_fix(ck->f, longest_ms),
				"{} did not reply for up to %.1f s, long enough for VIPs to move",
				longest_ms / 1000.0);
}

/* ---- reverse path filtering ---- */

static const char *rp_filter_cause(json_object *finding)
{
	if (json_is(finding, "reason", "NoAddress"))
		return "because the interface has no IPv4 address";
	if (json_is(finding, "reason", "NoRoute"))
		return "from clients behind a router, because the node has no default route";
	return "from clients behind a router, because the default route uses another interface";
}

static void report_rp_filter(struct checker *ck, const char *node, json_object *item)
{
	const char *interface = kube_json_str(item, "interface");
	bool all = json_is(item, "drops", "AllClients");
	const char *pool = kube_json_str(item, "pool");

	check_report_on(ck, ABOUT(.pool = pool, .node = node, .label = node, .outage = all),
			all ? BAD : WARN, "change rp_filter on the node",
			"rp_filter=%d on interface %s of {} drops traffic for pool %s %s",
			json_object_get_int(kube_json_get(item, "value")), interface, pool,
			rp_filter_cause(item));
	/*
	 * sysctl's slash syntax also works for interface names with dots. Loose mode (2) accepts
	 * only asymmetric routes. The kernel uses the higher of the interface's value and that of
	 * "all".
	 */
	if (json_is(item, "reason", "AsymmetricRoute"))
		check_suggest(ck, "sysctl -w net/ipv4/conf/%s/rp_filter=2", interface);
	else
		check_suggest(
			ck, "sysctl -w net/ipv4/conf/%s/rp_filter=0 net/ipv4/conf/all/rp_filter=0",
			interface);
}

void check_rp_filter(struct checker *ck)
{
	table_for_each (&ck->cluster->health.nodes, e) {
		const struct reported_health *rh = e->value;

		json_for_each (reported_health_get(rh, "rpFilter"), item)
			report_rp_filter(ck, rh->name, item);
	}
	if (ck->cluster->health.n_reports > 0)
		check_pass(ck, "no speaker reports a setting that drops VIP traffic");
}
