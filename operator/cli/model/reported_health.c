/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/cli/model/reported_health.h"

#include <stdlib.h>
#include <string.h>

#include "metallb/xalloc.h"
#include "operator/cli/model/workloads.h"
#include "operator/coexist/workload.h"
#include "operator/install/rollout.h"

static bool is_silent(struct health_entry entry)
{
	return entry.state == NODE_DOWN || entry.state == NODE_STOPPED ||
	       entry.state == NODE_RESTARTING;
}

static bool is_disconnected(struct health_entry entry)
{
	return entry.faults & FAULTS_CLUSTER_NETWORK;
}

static bool is_out_of_contact(struct health_entry entry)
{
	return is_silent(entry) || is_disconnected(entry) || entry.faults & FAULT_API;
}

static usec_t parse_time(const char *text)
{
	usec_t at;

	return clock_parse_rfc3339(text, &at) ? at : 0;
}

/* ---- collecting nodes and health reports ---- */

static struct reported_health *get_node(struct cluster_health *h, const char *name)
{
	struct reported_health *rh = table_ensure(&h->nodes, name, sizeof(*rh));

	rh->name = name;
	return rh;
}

static void add_nodes(struct cluster_health *h, const struct facts *f)
{
	json_object *nodes = f->results[FACT_NODES].value, *pods = f->results[FACT_PODS].value;
	bool has_all_nodes = json_count(nodes) > 0 && !json_flag(nodes, "truncated");

	for (size_t i = 0; i < json_count(nodes); i++)
		get_node(h, kube_meta_str(json_item(nodes, i), "name"))->node = json_item(nodes, i);
	json_for_each (pods, pod) {
		if (workload_kind_of(pod) != WORKLOAD_OUR_SPEAKER)
			continue;
		struct reported_health *rh = get_node(h, pod_target_node(pod));

		/* The pods of a deleted Node stay until they are garbage collected. */
		if (has_all_nodes && !rh->node)
			continue;
		if (!rh->pod || *kube_meta_str(rh->pod, "deletionTimestamp"))
			rh->pod = pod;
	}
}

/*
 * Attaches the ConfigurationState's health report to the node that wrote the report, and returns
 * that node. Returns NULL if the report is missing or the node has no Ready speaker.
 */
static struct reported_health *add_report(struct cluster_health *h, json_object *state)
{
	json_object *report = json_at(state, "status", "health");
	struct reported_health *rh = table_find(&h->nodes, kube_json_str(report, "node"));

	if (!report || !rh || !json_true_condition(rh->pod, "Ready"))
		return NULL;
	rh->report = report;
	json_for_each (kube_json_get(report, "subnets"), item)
		if (item && !table_find(&h->subnets, json_object_get_string(item)))
			table_set(&h->subnets, json_object_get_string(item), rh);
	rh->version = strtoull(kube_meta_str(state, "resourceVersion"), NULL, 10);
	json_for_each (kube_json_get(report, "peers"), peer)
		if (is_out_of_contact(health_entry_decode(peer)))
			get_node(h, kube_json_str(peer, "node"))->n_lost_reports++;
	return rh;
}

/* ---- merging health reports ---- */

/*
 * Orders nodes by the reliability of their health reports. The node that the fewest peers have lost
 * contact with comes first; on a tie, the newer report wins.
 */
static int credibility_cmp(const void *pa, const void *pb)
{
	const struct reported_health *a = *(struct reported_health *const *)pa;
	const struct reported_health *b = *(struct reported_health *const *)pb;

	if (a->n_lost_reports != b->n_lost_reports)
		return a->n_lost_reports < b->n_lost_reports ? -1 : 1;
	if (a->version != b->version)
		return a->version > b->version ? -1 : 1;
	return strcmp(a->name, b->name);
}

static void observe(struct reported_health *rh, json_object *observed)
{
	struct health_entry entry = health_entry_decode(observed);
	usec_t since = parse_time(kube_json_str(observed, "lastTransitionTime"));

	if (entry.state == NODE_UNKNOWN || (rh->observed && since <= rh->since))
		return;
	rh->observed = observed;
	rh->entry = entry;
	rh->since = since;
	rh->outdated = is_out_of_contact(entry);
}

static void merge_report(struct cluster_health *h, struct reported_health *author)
{
	observe(author, author->report);
	json_for_each (kube_json_get(author->report, "vipFaults"), fault)
		multimap_add(&h->vip_faults, kube_json_str(fault, "ip"), fault);
	h->omits_vip_faults |= kube_json_get(author->report, "vipFaultsOmitted") != NULL;
	if (is_disconnected(health_entry_decode(author->report)))
		return;
	json_for_each (kube_json_get(author->report, "peers"), peer)
		observe(get_node(h, kube_json_str(peer, "node")), peer);
}

/* ---- evaluating node states ---- */

/*
 * Returns whether a node that its peers cannot reach is partitioned rather than dead. A partitioned
 * node keeps writing to the API server, so this function looks for a report in which the node lost
 * a healthy peer at or after the start of the outage.
 */
static bool is_partitioned(const struct cluster_health *h, const struct reported_health *rh)
{
	json_object *peers = kube_json_get(rh->report, "peers");

	for (size_t i = 0; is_silent(rh->entry) && i < json_count(peers); i++) {
		json_object *peer = json_item(peers, i);
		const struct reported_health *other =
			cluster_health_node(h, kube_json_str(peer, "node"));
		usec_t lost = parse_time(kube_json_str(peer, "lastTransitionTime"));

		if (is_silent(health_entry_decode(peer)) && other->report && !other->outdated &&
		    lost > rh->since - REPORT_LAG && lost > other->since)
			return true;
	}
	return false;
}

static bool is_replacing(const struct facts *f, const struct reported_health *rh)
{
	usec_t now = f->now;
	usec_t created = parse_time(kube_meta_str(rh->pod, "creationTimestamp"));
	usec_t deleted = parse_time(kube_meta_str(rh->pod, "deletionTimestamp"));

	if (!rh->observed || rh->entry.state == NODE_DOWN)
		return false;
	if (!rh->pod)
		return rh->entry.state != NODE_GOSSIP_ONLY &&
		       (rh->entry.state != NODE_STOPPED || now - rh->since < REPORT_LAG);
	if (deleted) /* deletionTimestamp is the end of the termination grace period */
		return now - deleted < REPORT_LAG;
	if (!pod_starts_normally(f, rh->pod))
		return false;
	if (!json_true_condition(rh->pod, "Ready"))
		return true;
	/* The new pod is Ready, but the peers' reports or the DaemonSet's status may lag behind. */
	return is_silent(rh->entry) ? rh->since <= created + USEC_PER_SEC
				    : now - rh->since < REPORT_LAG;
}

static bool is_restarting(const struct facts *f, const struct reported_health *rh)
{
	/* While the only speaker is replaced, or all are, no report describes the node. */
	if (!rh->observed)
		return rh->starting || (rh->pod && pod_is_in_transition(f, rh->pod));
	return rh->replacing && rh->entry.state != NODE_STOPPED;
}

static bool has_failed(const struct reported_health *rh)
{
	if (!rh->pod) /* the node was removed, or is not meant to run a speaker */
		return false;
	if (rh->entry.state == NODE_UNRECOGNIZED)
		return true;
	if (is_silent(rh->entry))
		return !rh->replacing;
	/* Losing the API server is only a warning: the node still delivers traffic. */
	if (rh->entry.faults == FAULT_API)
		return false;
	return rh->entry.state == NODE_DEGRADED || (!rh->replacing && rh->entry.faults);
}

void cluster_health_init(struct cluster_health *h, const struct facts *f)
{
	json_object *states = f->results[FACT_CONFIG_STATES].value;
	struct reported_health **authors =
		xcalloc(json_count(states) + 1, sizeof(struct reported_health *));

	*h = (struct cluster_health){0};
	add_nodes(h, f);
	json_for_each (states, state)
		if ((authors[h->n_reports] = add_report(h, state)))
			h->n_reports++;
	qsort(authors, h->n_reports, sizeof(struct reported_health *), credibility_cmp);
	for (size_t i = 0; i < h->n_reports; i++)
		if (!authors[i]->outdated)
			merge_report(h, authors[i]);
	free(authors);
	table_for_each (&h->nodes, e) {
		struct reported_health *rh = e->value;

		rh->replacing = is_replacing(f, rh);
		rh->partitioned = !rh->replacing && is_partitioned(h, rh);
		rh->failed = has_failed(rh);
		rh->starting = pod_is_starting(f, rh->pod) && rh->entry.state != NODE_DOWN;
		rh->restarting = is_restarting(f, rh);
		/* After an API outage, the state changes when the speaker's watches recover. */
		h->has_changed |= rh->replacing || rh->restarting ||
				  (rh->observed && f->now - rh->since < POD_START_TIME);
	}
}

void cluster_health_fini(struct cluster_health *h)
{
	table_fini(&h->nodes);
	table_fini(&h->subnets);
	multimap_fini(&h->vip_faults);
}

/* ---- queries ---- */

const struct reported_health *cluster_health_node(const struct cluster_health *h, const char *name)
{
	static const struct reported_health unknown;
	const struct reported_health *rh = table_find(&h->nodes, name);

	return rh ? rh : &unknown;
}

json_object *cluster_health_vip_fault(const struct cluster_health *h, const struct strs *vips,
				      const char *reason)
{
	char text[IP_STR_MAX];
	struct ip ip;

	for (size_t i = 0; i < vips->n; i++) {
		if (!ip_parse(vips->items[i], &ip))
			continue;
		struct multimap_list faults = multimap_find(&h->vip_faults, ip_format(&ip, text));

		for (size_t k = 0; k < faults.n; k++) {
			json_object *fault = (json_object *)(uintptr_t)faults.items[k];

			if (json_is(fault, "reason", reason))
				return fault;
		}
	}
	return NULL;
}

json_object *reported_health_get(const struct reported_health *rh, const char *name)
{
	return rh->outdated ? NULL : kube_json_get(rh->report, name);
}

bool reported_health_is_silent(const struct reported_health *rh)
{
	return is_silent(rh->entry) && !rh->partitioned && !rh->replacing;
}

const char *reported_health_checks(const struct reported_health *rh)
{
	if (rh->entry.faults & (FAULTS_DATA_PATH | FAULTS_POD_NETWORK))
		return "failing";
	const char *result = kube_json_str(reported_health_get(rh, "checks"), "result");

	if (strcmp(result, "Passing") == 0)
		return "passing";
	if (strcmp(result, "Failing") == 0)
		return "failing";
	if (strcmp(result, "Disabled") == 0)
		return "off";
	return *result ? "unavailable" : "";
}

void reported_health_cause(const struct reported_health *rh, struct buf *out)
{
	/*
	 * When a peer reports on this node, the "message" field already lists the faults. A node's
	 * report on itself has no "message", so use "faults".
	 */
	const char *reason = kube_json_str(rh->observed, "message");
	json_object *faults = *reason ? NULL : kube_json_get(rh->observed, "faults");
	size_t start = out->len;

	if (rh->partitioned) {
		buf_add_str(out, "its speaker runs but cannot reach its peers, so both sides may "
				 "announce the same VIPs (split brain)");
		return;
	}
	buf_add_str(out, reason);
	json_for_each (faults, fault)
		buf_printf(out, "%s%s", out->len > start ? "; " : "",
			   kube_json_str(fault, "message"));
	if (rh->entry.state == NODE_UNRECOGNIZED)
		buf_printf(out, "%sthis plugin does not know the state",
			   out->len > start ? "; " : "");
}

bool reported_health_has_finding(const struct reported_health *rh)
{
	/* If the kubelet knows why the speaker is not running, the pod's status is more precise. */
	bool pod_explains = is_silent(rh->entry) && rh->entry.state != NODE_DOWN &&
			    !rh->replacing && !json_true_condition(rh->pod, "Ready") &&
			    json_true_condition(rh->node, "Ready");

	return rh->failed && !pod_explains;
}
