/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reports a disabled data plane, and the features that the speakers cannot provide. No I/O.
 */
#include "metallb/config_state.h"
#include "metallb/xalloc.h"
#include "operator/cli/checks/checks_impl.h"

#define CAUSES_MAX 3 /* in one message */

#define FIX_CAUSE "give the nodes what they lack, or "
#define FIX_GATEWAY_LINK                                                                           \
	"give the nodes an IP in the gateway's subnet, on a link that is up, or add a router in "  \
	"their own subnet to the pool's spec.returnGateways"

static const char *const fixes[DATAPLANE_FEATURE_COUNT] = {
	[DATAPLANE_FEATURE_BASE] =
		FIX_CAUSE "unset dataPlane.enabled, which keeps the bypass where it works, and use "
			  "markPodsNotReady",
	[DATAPLANE_FEATURE_KEEP_CONNECTIONS] = FIX_CAUSE "unset dataPlane.keepConnections",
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

static json_object *find_feature(json_object *items, enum dataplane_feature feature)
{
	return json_find(items, "feature", dataplane_features[feature].name);
}

bool check_lacks_feature(const struct facts *f, enum dataplane_feature feature)
{
	json_for_each (f->results[FACT_CONFIG_STATES].value, state)
		if (find_feature(json_at(state, "status", "unavailableFeatures"), feature))
			return true;
	return false;
}

/*
 * Adds one note for all nodes without the default bypass, even if their causes differ. `items` maps
 * nodes to their unavailableFeatures.
 */
static void report_default_bypass(struct checker *ck, const struct table *items)
{
	_cleanup_(table_fini) struct table seen = {0};
	_cleanup_(buf_fini) struct buf causes = {0};
	const char *fix = ck->cluster->settings.mark_pods_not_ready ? "" : FIX_MARK_PODS;

	table_for_each (items, e) {
		json_object *item = find_feature(e->value, DATAPLANE_FEATURE_DEFAULT_BYPASS);
		const char *cause = kube_json_str(item, "message");

		if (item && !table_set(&seen, cause, item) && table_count(&seen) <= CAUSES_MAX)
			buf_printf(&causes, "%s%s", causes.len > 0 ? "; " : "", cause);
	}
	if (table_count(&seen) > CAUSES_MAX)
		buf_add_str(&causes, "; and other causes");
	table_for_each (items, e)
		if (find_feature(e->value, DATAPLANE_FEATURE_DEFAULT_BYPASS))
			check_report_on(ck, ABOUT(.node = e->key, .label = e->key), NOTE, fix,
					"%s on {}: %s",
					dataplane_features[DATAPLANE_FEATURE_DEFAULT_BYPASS].effect,
					buf_str(&causes));
}

static void report_disabled(struct checker *ck)
{
	/* A cluster without this ConfigMap may have no kube-proxy, which the data plane needs. */
	bool has_proxy = ck->f->results[FACT_KUBE_PROXY].value;
	bool managed = facts_operator_manages_speakers(ck->f);
	_cleanup_free_ char *fix =
		xasprintf("%sif the speakers may have NET_ADMIN, remove dataPlane.enabled from the "
			  "%s for the "
			  "bypass alone, or set it to true for ping as well",
			  has_proxy ? "" : "only if the nodes run kube-proxy: ",
			  managed ? "MetalLB resource" : "Helm values (--reuse-values keeps it)");

	check_report(ck, NOTE, fix,
		     "the data plane is disabled: requests go to the pods of a dead node for "
		     "about 50 s, and VIPs do not reply to ping%s",
		     has_proxy ? "" : "; it requires kube-proxy, whose ConfigMap was not found");
	if (managed)
		check_suggest(ck, "kubectl -n %s patch metallb metallb --type=merge -p '%s'",
			      ck->f->ns, "{\"spec\":{\"dataPlane\":{\"enabled\":null}}}");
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
	report_default_bypass(ck, &items);
	if (settings_disable_data_plane(ck->f) && !check_prefers_pod_readiness(ck))
		report_disabled(ck);
}
