/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reports a disabled data plane, and the features that the speakers cannot provide. No I/O.
 */
#include "metallb/config_state.h"
#include "metallb/xalloc.h"
#include "operator/cli/checks/checks_impl.h"
#include "operator/install/render.h"

#define FIX_CAUSE "give the nodes what they lack, or "
#define FIX_GATEWAY_LINK                                                                           \
	"give the nodes an IP in the gateway's subnet, on a link that is up, or add a router in "  \
	"their own subnet to the pool's spec.returnGateways"

static const char *const fixes[DATAPLANE_FEATURE_COUNT] = {
	[DATAPLANE_FEATURE_BASE] =
		FIX_CAUSE "turn off dataPlane.enabled and use markPodsNotReady instead",
	[DATAPLANE_FEATURE_KEEP_CONNECTIONS] = FIX_CAUSE "turn off dataPlane.keepConnections",
	[DATAPLANE_FEATURE_SPREAD_CONNECTIONS] =
		FIX_CAUSE "remove spec.spreadConnections from the L2Advertisements",
	[DATAPLANE_FEATURE_RETURN_GATEWAY] =
		FIX_CAUSE "remove the pool's spec.returnGateways and give the nodes routes to the "
			  "clients",
};

/* Reports whether an item of status.unavailableFeatures concerns the pool's gateways. */
static bool concerns(json_object *item, const struct config_pool *pool, bool v6)
{
	return json_is(item, "feature",
		       dataplane_features[DATAPLANE_FEATURE_RETURN_GATEWAY].name) &&
	       pool->return_gateways[v6].n > 0 &&
	       (!*kube_json_str(item, "pool") || json_is(item, "pool", pool->name)) &&
	       !json_is(item, "ipFamily", v6 ? "IPv4" : "IPv6");
}

static const char *gateway_fix(json_object *item)
{
	return *kube_json_str(item, "pool") ? FIX_GATEWAY_LINK
					    : fixes[DATAPLANE_FEATURE_RETURN_GATEWAY];
}

/* Traffic avoids a node without a gateway, so that alone is only a warning. */
static void report_gateway(struct checker *ck, const char *node, json_object *item)
{
	const struct config *config = ck->cluster->config;

	for (const struct config_pool *p = config->pools; p < config->pools + config->n_pools; p++)
		if (concerns(item, p, false) || concerns(item, p, true))
			check_report_on(ck, ABOUT(.pool = p->name, .label = node), WARN,
					gateway_fix(item), "{}: %s: %s",
					dataplane_features[DATAPLANE_FEATURE_RETURN_GATEWAY].effect,
					kube_json_str(item, "message"));
}

static json_object *find_cause(json_object *items, const struct config_pool *pool, bool v6)
{
	json_for_each (items, item)
		if (concerns(item, pool, v6))
			return item;
	return NULL;
}

/*
 * Reports a VIP if none of its Service's announcing nodes can use its gateway. If only some cannot,
 * they may be announcing the Service's other VIP. `items` maps nodes to their unavailableFeatures.
 */
static void check_vip(struct checker *ck, const struct cluster_service *service,
		      const struct ip *vip, const struct table *items)
{
	const struct config_pool *pool = config_pool_of(ck->cluster->config, vip);
	json_object *cause = NULL;

	if (pool && pool->n_bgpadvs > 0 && !cluster_has_bgp_statuses(ck->cluster, service))
		return; /* A node outside the sample may be able to use the gateway. */
	for (size_t i = 0; pool && i < service->n_announcements; i++) {
		cause = find_cause(table_find(items, service->announcements[i].status->node), pool,
				   vip->family == IP_V6);
		if (!cause)
			return;
	}
	if (cause)
		check_report_on(ck, ABOUT(.service = service->key, .label = service->key), BAD,
				gateway_fix(cause),
				"{} is announced by a node that cannot use the return gateway: %s",
				kube_json_str(cause, "message"));
}

static void report_item(struct checker *ck, const char *node, json_object *item)
{
	for (enum dataplane_feature f = 0; f < DATAPLANE_FEATURE_COUNT; f++) {
		if (!json_is(item, "feature", dataplane_features[f].name))
			continue;
		if (f == DATAPLANE_FEATURE_RETURN_GATEWAY)
			report_gateway(ck, node, item);
		else if (fixes[f])
			check_report_on(ck, ABOUT(.node = node, .label = node), BAD, fixes[f],
					"{}: %s: %s", dataplane_features[f].effect,
					kube_json_str(item, "message"));
	}
}

/* Returns false if the settings are unknown. */
static bool is_disabled(const struct checker *ck)
{
	json_object *metallb = json_find_named(ck->f->results[FACT_METALLBS].value, RENDER_NAME);

	if (facts_operator_manages_speakers(ck->f))
		return metallb && !json_flag(json_at(metallb, "spec", "dataPlane"), "enabled");
	return workload_find_ours(ck->f, FACT_DAEMONSETS) && !ck->cluster->settings.data_plane;
}

static void report_disabled(struct checker *ck)
{
	/* A cluster without this ConfigMap may have no kube-proxy, which the data plane needs. */
	bool has_proxy = ck->f->results[FACT_KUBE_PROXY].value;
	bool managed = facts_operator_manages_speakers(ck->f);
	_cleanup_free_ char *fix = xasprintf(
		"%s%s", has_proxy ? "" : "only if the nodes run kube-proxy: ",
		managed ? "enable it in the MetalLB resource (Helm value: dataPlane.enabled)"
			: "set the Helm value dataPlane.enabled=true");

	check_report(ck, NOTE, fix,
		     "the data plane is disabled: requests go to the pods of a dead node for "
		     "about 50 s, and VIPs do not reply to ping%s",
		     has_proxy ? "" : "; it requires kube-proxy, whose ConfigMap was not found");
	if (managed)
		check_suggest(ck, "kubectl -n %s patch metallb metallb --type=merge -p '%s'",
			      ck->f->ns, "{\"spec\":{\"dataPlane\":{\"enabled\":true}}}");
}

void check_data_plane_features(struct checker *ck)
{
	_cleanup_(table_fini) struct table items = {0};
	struct ip ip;

	json_for_each (ck->f->results[FACT_CONFIG_STATES].value, state) {
		json_object *unavailable = json_at(state, "status", "unavailableFeatures");

		if (unavailable)
			table_set(&items,
				  kube_json_str(json_at(state, "metadata", "labels"),
						CONFIG_STATE_NODE),
				  unavailable);
	}
	for (size_t i = 0; i < ck->cluster->n_services; i++) {
		const struct cluster_service *service = &ck->cluster->services[i];
		const struct strs *vips = &service->svc->ingress;

		for (size_t k = 0; k < vips->n; k++)
			if (ip_parse(vips->items[k], &ip))
				check_vip(ck, service, &ip, &items);
	}
	table_for_each (&items, e)
		json_for_each ((json_object *)e->value, item)
			report_item(ck, e->key, item);
	if (is_disabled(ck) && !check_prefers_pod_readiness(ck))
		report_disabled(ck);
}
