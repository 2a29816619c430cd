/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks that are based on the speakers' health reports: node states, node checks, blocked ports
 * and reverse path filtering. No I/O.
 */
#include <string.h>

#include "metallb/config_state.h"
#include "metallb/xalloc.h"
#include "operator/cli/checks/checks_impl.h"
#include "operator/install/render.h"

/* ---- node states ---- */

static const char *node_fix(const struct reported_health *n)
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

	if (n->entry.state == NODE_UNRECOGNIZED)
		return "upgrade the plugin to the version of the speakers";
	if (n->partitioned)
		return "check the network between the nodes, and that they use the same gossip key";
	if (n->entry.state == NODE_DOWN)
		return "check the node's power and network links";
	if (json_find(kube_json_get(n->observed, "faults"), "reason", FAULT_REASON_NO_LINK_LOCAL))
		return "enable IPv6 link-local addressing on the interface (netplan: link-local: "
		       "[ipv6])";
	if (n->entry.state != NODE_RESTARTING && n->entry.state != NODE_STOPPED)
		for (size_t i = 0; i < ARRAY_SIZE(fixes); i++)
			if (n->entry.faults & fixes[i].faults)
				return fixes[i].fix;
	return "check the kubelet, the container runtime and the speaker pod on the node";
}

static void report_node(struct checker *d, const struct reported_health *n)
{
	_cleanup_(buf_fini) struct buf cause = {0};

	reported_health_cause(n, &cause);
	if (n->node && !json_true_condition(n->node, "Ready"))
		buf_printf(&cause, "; node %s is not Ready", n->name);
	else if (n->node && n->entry.state == NODE_DOWN && !n->partitioned &&
		 !d->cluster->settings.mark_pods_not_ready)
		buf_add_str(&cause,
			    "; its pods remain endpoints until Kubernetes marks it NotReady");
	else if (n->entry.state == NODE_RESTARTING && !n->partitioned && !n->replacing)
		buf_add_str(&cause, "; its speaker pod is not being replaced");
	/* A silent speaker's VIPs move or get a proxy, but a faulty node drops what it attracts. */
	bool drops = n->entry.faults || n->entry.state == NODE_DEGRADED;
	struct finding *finding = check_report_on(
		d, ABOUT(.node = n->name, .outage = drops), BAD, node_fix(n), "node %s is %s: %s",
		n->name, kube_json_str(n->observed, "state"), buf_str(&cause));

	finding->since = kube_json_str(n->observed, "lastTransitionTime");
}

static bool has_ready_speaker(const struct cluster_health *h)
{
	table_for_each (&h->nodes, e)
		if (json_true_condition(((const struct reported_health *)e->value)->pod, "Ready"))
			return true;
	return false;
}

/* Reports a CRD, such as MetalLB's, with which the API server drops the speakers' reports. */
static void check_health_is_stored(struct checker *d)
{
	const struct fact_result *crd = &d->f->results[FACT_STATE_CRD];
	const struct cluster_health *h = &d->cluster->health;
	json_object *version =
		json_find(json_at(crd->value, "spec", "versions"), "name", "v1beta1");
	json_object *status =
		json_at(json_at(version, "schema", "openAPIV3Schema"), "properties", "status");

	if (crd->value && !json_at(status, "properties", "health")) {
		check_report(d, UNKNOWN, FIX_CRDS,
			     "cannot see the health of the nodes: the installed CRD of "
			     "ConfigurationState prunes status.health");
		d->lacks_data = true;
	} else if (crd->error && h->n_reports == 0 && has_ready_speaker(h)) {
		/* A report would prove that the CRD is right, so few users need to read it. */
		check_report_missing(d, FACT_STATE_CRD);
	}
}

void check_node_health(struct checker *d)
{
	const struct cluster_health *h = &d->cluster->health;
	size_t n_failed = 0;

	check_health_is_stored(d);
	table_for_each (&h->nodes, e) {
		const struct reported_health *n = e->value;

		if (n->failed)
			n_failed++;
		if (reported_health_has_finding(n))
			report_node(d, n);
		else if (n->pod && n->entry.faults & FAULT_API)
			check_report_on(
				d, ABOUT(.node = n->name), WARN,
				"check the node's connection to the API server",
				"node %s cannot watch the API server and may miss changes to "
				"Services",
				n->name);
	}
	if (n_failed == 0 && h->n_reports > 0)
		check_report(d, OK, NULL, "%zu speakers report no failed node", h->n_reports);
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

/* Explains why a node is not checked, and returns the severity. */
static enum severity explain_unchecked(const struct checker *d, const struct reported_health *n,
				       struct buf *why, struct fix *fix)
{
	const struct facts *f = d->f;
	json_object *metallb = json_find_named(f->results[FACT_METALLBS].value, RENDER_NAME);
	json_object *pod = find_canary(f, FACT_PODS, n->name);
	const char *message = kube_json_str(json_true_condition(metallb, "Available"), "message");

	if (strcmp(reported_health_checks(n), "off") == 0) {
		buf_printf(why, "the canary's Service is missing%s%s",
			   *message ? "; the operator reports: " : "", message);
		fix_suggest(fix, f->kubectl_flags, SHOW_OPERATOR_LOGS, f->ns);
	} else if (d->cluster->speakers.n < 2) {
		buf_add_str(why, "there is no other speaker to run the checks");
		return NOTE;
	} else if (json_true_condition(pod, "Ready")) {
		buf_add_str(why, json_str_at(n->report, "checks", "message"));
		buf_add_str(&fix->text, "allow the nodes to reach the canary's NodePort and pods");
	} else if ((message = workload_create_failure(f, find_canary(f, FACT_DAEMONSETS, NULL),
						      fix))) {
		buf_printf(why, "canary pods cannot be created: %s", message);
	} else {
		buf_add_str(why, "no canary pod is Ready there");
		/* From 1.36 on, kubectl omits the Events of several objects by default. */
		fix_suggest(fix, f->kubectl_flags,
			    "kubectl -n %s describe pods -l component=canary --show-events", f->ns);
	}
	return pod_is_starting(f, pod) ? WAIT : WARN;
}

void check_canary(struct checker *d)
{
	size_t n_passing = 0;

	table_for_each (&d->cluster->health.nodes, e) {
		const char *checks = reported_health_checks(e->value);
		_cleanup_(buf_fini) struct buf why = {0};
		_cleanup_(fix_fini) struct fix fix = {0};
		const struct reported_health *n = e->value;
		const char *skipped = json_str_at(n->report, "checks", "message");
		bool off = strcmp(checks, "off") == 0;

		if (strcmp(checks, "passing") == 0) {
			n_passing++;
			if (*skipped)
				check_report_on(d, ABOUT(.node = e->key, .label = e->key), NOTE,
						NULL, "not checked on {}: %s", skipped);
		} else if (off && !d->cluster->settings.node_checks) {
			check_report(
				d, NOTE,
				"set nodeChecks.enabled in the MetalLB resource or the Helm values",
				"nodeChecks is off, so a node that stops forwarding keeps its "
				"VIPs");
		} else if (off || strcmp(checks, "unavailable") == 0) {
			enum severity severity = explain_unchecked(d, e->value, &why, &fix);

			check_report_on(d, ABOUT(.node = e->key, .label = e->key), severity, NULL,
					"{} is not checked: %s", buf_str(&why));
			check_set_fix(d, &fix);
		}
	}
	if (n_passing > 0)
		check_pass(d, "%zu nodes pass their peers' checks", n_passing);
}

/* ---- blocked ports ---- */

static bool is_healthy(const struct reported_health *n)
{
	return n->pod && !n->failed && !n->outdated;
}

/* Returns whether the entry in `n`'s report has the flag, and both nodes are healthy. */
static bool is_blocked(const struct checker *d, const struct reported_health *n, json_object *entry,
		       const char *flag)
{
	return json_flag(entry, flag) && is_healthy(n) &&
	       is_healthy(cluster_health_node(&d->cluster->health, kube_json_str(entry, "node")));
}

static void report_blocked(struct checker *d, const struct reported_health *n, json_object *entry,
			   const char *what)
{
	const char *peer = kube_json_str(entry, "node");
	bool first = strcmp(n->name, peer) < 0;
	_cleanup_free_ char *pair =
		xasprintf("%s and %s", first ? n->name : peer, first ? peer : n->name);
	_cleanup_free_ char *fix =
		xasprintf("allow TCP and UDP port %s and UDP port %s between the nodes, and check "
			  "the cluster network and the speakers' logs",
			  d->cluster->settings.gossip_port, d->cluster->settings.heartbeat_port);

	for (int i = 0; i < 2; i++)
		check_report_on(d, ABOUT(.node = i ? peer : n->name, .label = pair), BAD, fix,
				"%s between {}", what);
}

void check_ports(struct checker *d)
{
	table_for_each (&d->cluster->health.nodes, e) {
		const struct reported_health *n = e->value;

		json_for_each (kube_json_get(n->report, "peers"), entry) {
			if (is_blocked(d, n, entry, "heartbeatPortBlocked"))
				report_blocked(d, n, entry, "UDP heartbeats fail");
			if (is_blocked(d, n, entry, "gossipPortBlocked"))
				report_blocked(d, n, entry, "gossip fails");
		}
	}
	if (d->cluster->health.n_reports > 0)
		check_pass(d, "no speaker reports a blocked port");
}

/* ---- pauses ---- */

void check_pauses(struct checker *d)
{
	_cleanup_(table_fini) struct table paused = {0};
	int longest_ms = 0;

	table_for_each (&d->cluster->health.nodes, e) {
		const struct reported_health *n = e->value;
		json_object *peers = n->outdated ? NULL : kube_json_get(n->report, "peers");

		json_for_each (peers, entry) {
			int ms = json_object_get_int(
				kube_json_get(entry, "longestPauseMilliseconds"));

			if (ms > 0)
				table_set(&paused, kube_json_str(entry, "node"), entry);
			longest_ms = ms > longest_ms ? ms : longest_ms;
		}
	}
	table_for_each (&paused, e)
		check_report_on(
			d, ABOUT(.node = e->key, .label = e->key), NOTE,
			"enable dataPlane.keepConnections, or raise speakerConfig.heartbeatTimeout "
			"above the pause",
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

static void report_rp_filter(struct checker *d, const char *node, json_object *item)
{
	const char *interface = kube_json_str(item, "interface");
	bool all = json_is(item, "drops", "AllClients");
	const char *pool = kube_json_str(item, "pool");

	check_report_on(d, ABOUT(.pool = pool, .node = node, .label = node, .outage = all),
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
		check_suggest(d, "sysctl -w net/ipv4/conf/%s/rp_filter=2", interface);
	else
		check_suggest(
			d, "sysctl -w net/ipv4/conf/%s/rp_filter=0 net/ipv4/conf/all/rp_filter=0",
			interface);
}

void check_rp_filter(struct checker *d)
{
	table_for_each (&d->cluster->health.nodes, e) {
		const struct reported_health *n = e->value;

		json_for_each (n->outdated ? NULL : kube_json_get(n->report, "rpFilter"), item)
			report_rp_filter(d, n->name, item);
	}
	if (d->cluster->health.n_reports > 0)
		check_pass(d, "no speaker reports a setting that drops VIP traffic");
}
