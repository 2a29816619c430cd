/* SPDX-License-Identifier: Apache-2.0 */
/* Registers the operator's Prometheus metrics and updates the per-pool gauges. */
#include "operator/metrics.h"

#include "metallb/config_errors.h"

struct operator_metrics operator_metrics;

/* Per-pool gauges, indexed by IP family. Index FAM_COUNT holds the sum of both families. */
static struct metric *total[FAM_COUNT + 1], *in_use[FAM_COUNT + 1];

static struct metric *pool_gauge(const char *name, const char *help)
{
	static const char *const labels[] = {"pool", NULL};

	return metric_new(METRIC_GAUGE, name, help, labels, NULL, 0);
}

void operator_metrics_init(void)
{
	static const char *const service_labels[] = {"service", NULL};
	struct operator_metrics *m = &operator_metrics;

	total[FAM_COUNT] =
		pool_gauge("metallb_allocator_addresses_total", "Usable addresses, per pool");
	total[FAM_V4] = pool_gauge("metallb_allocator_ipv4_addresses_total",
				   "Usable IPv4 addresses, per pool");
	total[FAM_V6] = pool_gauge("metallb_allocator_ipv6_addresses_total",
				   "Usable IPv6 addresses, per pool");
	in_use[FAM_COUNT] = pool_gauge("metallb_allocator_addresses_in_use_total",
				       "Addresses in use, per pool");
	in_use[FAM_V4] = pool_gauge("metallb_allocator_ipv4_addresses_in_use_total",
				    "IPv4 addresses in use, per pool");
	in_use[FAM_V6] = pool_gauge("metallb_allocator_ipv6_addresses_in_use_total",
				    "IPv6 addresses in use, per pool");
	m->pending = metric_new(METRIC_GAUGE, "metallb_allocator_service_pending",
				"1 for each Service that has no load balancer IP", service_labels,
				NULL, 0);
	m->updates = metric_new(METRIC_COUNTER, "metallb_k8s_client_updates_total",
				"Kubernetes object updates processed", NULL, NULL, 0);
	m->update_errors = metric_new(METRIC_COUNTER, "metallb_k8s_client_update_errors_total",
				      "Kubernetes object updates that failed", NULL, NULL, 0);
	m->config_loaded = metric_new(METRIC_GAUGE, "metallb_k8s_client_config_loaded_bool",
				      "1 if a configuration has been loaded", NULL, NULL, 0);
	m->config_stale =
		metric_new(METRIC_GAUGE, "metallb_k8s_client_config_stale_bool",
			   "1 if part of the latest configuration was rejected", NULL, NULL, 0);
	m->config_invalid = config_errors_metric_new();
	m->leader = metric_new(METRIC_GAUGE, "metallb_operator_leader",
			       "1 if this replica is the leader", NULL, NULL, 0);
	metric_set(m->leader, NULL, 0);
	metric_add(m->updates, NULL, 0);
	metric_add(m->update_errors, NULL, 0);
}

void operator_metrics_set_pool(const struct alloc_counters *c)
{
	double all = 0, used = 0;

	for (unsigned f = 0; f < FAM_COUNT; f++) {
		metric_set(total[f], METRIC_VALUES(c->pool), (double)c->capacity[f]);
		metric_set(in_use[f], METRIC_VALUES(c->pool), (double)c->in_use[f]);
		all += (double)c->capacity[f];
		used += (double)c->in_use[f];
	}
	metric_set(total[FAM_COUNT], METRIC_VALUES(c->pool), all);
	metric_set(in_use[FAM_COUNT], METRIC_VALUES(c->pool), used);
}

void operator_metrics_clear_pools(void)
{
	for (unsigned f = 0; f <= FAM_COUNT; f++) {
		metric_clear(total[f]);
		metric_clear(in_use[f]);
	}
}
