/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds speakers of MetalLB that run, but that our speakers cannot hear during a migration. Each
 * side then elects its own owners. No I/O.
 */
#include "operator/cli/checks/checks_impl.h"
#include "operator/install/rollout.h"

/* Asks every current report, because speakers with different keys hear different peers. */
static bool is_missed(const struct cluster_health *h, const char *node)
{
	table_for_each (&h->nodes, e) {
		json_object *peer = json_find(reported_health_get(e->value, "peers"), "node", node);
		enum node_state state = peer ? health_entry_decode(peer).state : NODE_UNKNOWN;

		if (state == NODE_RESTARTING || state == NODE_STOPPED || state == NODE_DOWN)
			return true;
	}
	return false;
}

static bool is_cut_off(const struct checker *ck, json_object *pod)
{
	json_object *ready = json_true_condition(pod, "Ready");
	usec_t since;

	if (!ready || *kube_meta_str(pod, "deletionTimestamp") ||
	    workload_kind_of(pod) != WORKLOAD_METALLB_SPEAKER)
		return false;
	if (clock_parse_rfc3339(kube_json_str(ready, "lastTransitionTime"), &since) &&
	    llabs(ck->f->now - since) < REPORT_LAG)
		return false;
	return is_missed(&ck->cluster->health, pod_target_node(pod));
}

bool check_has_split_brain(const struct checker *ck)
{
	json_for_each (ck->f->results[FACT_PODS].value, pod)
		if (is_cut_off(ck, pod))
			return true;
	return false;
}

void check_split_brain(struct checker *ck)
{
	json_for_each (ck->f->results[FACT_PODS].value, pod)
		if (is_cut_off(ck, pod))
			check_report_on(
				ck, ABOUT(.label = pod_target_node(pod)), BAD,
				"check the node, and that all speakers use the same gossip key and "
				"port, or finish the speakers' rollout",
				"MetalLB's speaker on {} does not gossip with the new speakers, so "
				"both may announce the same VIPs (split brain)");
}
