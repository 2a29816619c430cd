/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the nodes on which MetalLB's speaker or frr-k8s may announce VIPs. No status object shows
 * this: frr-k8s writes none for a Service, and MetalLB's speakers can lose their RBAC permissions
 * in a migration. No I/O.
 */
#include <string.h>

#include "operator/cli/model/cluster.h"
#include "operator/install/rollout.h"

static char old_speaker[] = "MetalLB's speaker", frr_k8s[] = "frr-k8s";

/* frr-k8s keeps a node's last routes until our speaker runs and has taken over the sessions. */
static void add_frr_k8s(struct cluster *cl)
{
	size_t n;
	const struct bgp_session_status *const *sessions = cluster_list(cl, API_BGPSESSION, &n);

	table_for_each (&cl->health.nodes, e) {
		const struct reported_health *rh = e->value;

		if (rh->pod && rh->entry.state != NODE_DOWN && !cluster_has_speaker(cl, rh->name) &&
		    !pod_runs_unready(rh->pod))
			table_set(&cl->foreign, rh->name, frr_k8s);
	}
	for (size_t i = 0; i < n; i++)
		if (strcmp(sessions[i]->reason, BGP_REASON_FOREIGN_SESSION) == 0)
			table_set(&cl->foreign, sessions[i]->node, frr_k8s);
}

void cluster_load_foreign(struct cluster *cl)
{
	if (workload_find_frr_k8s(cl->f) && cl->config->n_peers > 0)
		add_frr_k8s(cl);
	if (workload_find_metallb(cl->f, FACT_DAEMONSETS))
		return;
	json_for_each (cl->f->results[FACT_PODS].value, pod)
		if (workload_kind_of(pod) == WORKLOAD_METALLB_SPEAKER)
			table_set(&cl->foreign, pod_target_node(pod), old_speaker);
}

bool cluster_has_old_speaker(const struct cluster *cl, const char *node)
{
	return table_find(&cl->foreign, node) == old_speaker;
}

/* Returns false if the configuration shows that `program` has no advertisement for the Service. */
static bool may_have_advertisement(const struct cluster *cl, const struct service *svc,
				   const char *program)
{
	struct ip ip;

	for (size_t i = 0; i < svc->ingress.n; i++) {
		const struct config_pool *pool = ip_parse(svc->ingress.items[i], &ip)
							 ? config_pool_of_vip(cl->config, svc, &ip)
							 : NULL;

		if (!pool || pool->n_bgpadvs > 0 || (program == old_speaker && pool->n_l2advs > 0))
			return true;
	}
	return false;
}

const struct table_entry *cluster_foreign_announcer(const struct cluster *cl,
						    const struct cluster_service *service)
{
	table_for_each (&cl->foreign, e)
		if (may_have_advertisement(cl, service->svc, e->value) &&
		    (!service_is_local(service->svc) || cluster_has_endpoint(service, e->key)))
			return e;
	return NULL;
}
