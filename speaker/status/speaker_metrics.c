/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/status/speaker_metrics.h"

#include "metallb/metrics.h"
#include "metallb/xalloc.h"
#include "speaker/plan/reports/balance.h"
#include "speaker/plan/reports/unannounced.h"
#include "speaker/plan/services.h"
#include "speaker/plan/state/decision.h"

static struct metric *announced, *announceable, *updates, *update_errors, *loaded;
static struct metric *config_stale, *config_invalid;
static struct metric *blocked, *expected;
static struct metric *failover, *peers_down;
static struct metric *requests, *responses, *gratuitous, *dropped, *overruns, *conflicts,
	*suppressed;
static struct metric *owned, *fair_share;

void speaker_metrics_init(void)
{
	static const char *const service_labels[] = {"service", "protocol", "node", "ip", NULL};
	static const char *const vip_labels[] = {"service", "ip", NULL};
	static const char *const stage_labels[] = {"stage", NULL};
	static const char *const stages[] = {"detect", "decide", "announce"};
	static const double failover_buckets[] = {.001, .0025, .005, .01, .025, .05, .1,
						  .25,  .5,    .75,  1.,  2.5,  5.,  10.};
	static const char *const ip_labels[] = {"ip", NULL};
	static const char *const reason_labels[] = {"reason", NULL};

	announced = metric_new(METRIC_GAUGE, "metallb_speaker_announced",
			       "Services announced from this node", service_labels, NULL, 0);
	announceable = metric_new(METRIC_GAUGE, "metallb_speaker_announceable_services",
				  "Services that have a load balancer IP and a serving endpoint",
				  NULL, NULL, 0);
	blocked =
		metric_new(METRIC_GAUGE, "metallb_speaker_announcement_blocked",
			   "Announcements without a usable interface or an established BGP session",
			   service_labels, NULL, 0);
	expected = metric_new(METRIC_GAUGE, "metallb_speaker_announceable_vip",
			      "1 on one node for each VIP of a Service that has a serving endpoint",
			      vip_labels, NULL, 0);
	updates = metric_new(METRIC_COUNTER, "metallb_k8s_client_updates_total",
			     "Kubernetes object updates processed", NULL, NULL, 0);
	update_errors = metric_new(METRIC_COUNTER, "metallb_k8s_client_update_errors_total",
				   "Kubernetes object updates that failed", NULL, NULL, 0);
	loaded = metric_new(METRIC_GAUGE, "metallb_k8s_client_config_loaded_bool",
			    "1 once a configuration was loaded", NULL, NULL, 0);
	config_stale = metric_new(METRIC_GAUGE, "metallb_k8s_client_config_stale_bool",
				  "1 if any configuration object is invalid", NULL, NULL, 0);
	config_invalid = config_errors_metric_new();
	requests = metric_new(METRIC_COUNTER, "metallb_layer2_requests_received",
			      "ARP requests and neighbor solicitations received for announced VIPs",
			      ip_labels, NULL, 0);
	responses = metric_new(METRIC_COUNTER, "metallb_layer2_responses_sent",
			       "ARP replies and solicited neighbor advertisements sent", ip_labels,
			       NULL, 0);
	gratuitous =
		metric_new(METRIC_COUNTER, "metallb_layer2_gratuitous_sent",
			   "Gratuitous ARP packets and unsolicited neighbor advertisements sent",
			   ip_labels, NULL, 0);
	dropped = metric_new(METRIC_COUNTER, "metallb_layer2_dropped_total",
			     "ARP and NDP frames ignored, by reason", reason_labels, NULL, 0);
	overruns = metric_new(METRIC_COUNTER, "metallb_layer2_overruns_total",
			      "ARP and NDP frames dropped because a socket buffer was full", NULL,
			      NULL, 0);
	conflicts =
		metric_new(METRIC_COUNTER, "metallb_layer2_conflicts_total",
			   "Address conflicts detected for an announced VIP", ip_labels, NULL, 0);
	suppressed = metric_new(METRIC_GAUGE, "metallb_layer2_conflict_suppressed",
				"1 if the VIP is not announced because another host uses it",
				ip_labels, NULL, 0);
	owned = metric_new(METRIC_GAUGE, "metallb_layer2_addresses",
			   "Layer 2 VIPs that this node owns", NULL, NULL, 0);
	fair_share =
		metric_new(METRIC_GAUGE, "metallb_layer2_fair_share_addresses",
			   "Layer 2 VIPs that this node would own if they were evenly distributed",
			   NULL, NULL, 0);
	failover = metric_new(METRIC_HISTOGRAM, "metallb_layer2_failover_duration_seconds",
			      "Failover duration, by stage", stage_labels, failover_buckets,
			      ARRAY_SIZE(failover_buckets));
	peers_down = metric_new(METRIC_COUNTER, "metallb_heartbeat_peer_down_total",
				"Peers declared down after missed heartbeats", NULL, NULL, 0);
	metric_add(peers_down, NULL, 0);
	for (size_t i = 0; i < ARRAY_SIZE(stages);
	     i++) /* PromQL's increase() needs an initial zero sample. */
		metric_add(failover, METRIC_VALUES(stages[i]), 0);
	metric_set(loaded, NULL, 0);
	metric_set(config_stale, NULL, 0);
	metric_add(updates, NULL, 0);
	metric_add(update_errors, NULL, 0);
}

void speaker_metrics_add(enum outbox_metric metric, const char *label, double value)
{
	switch (metric) {
	case OUTBOX_PEERS_DOWN:
		metric_add(peers_down, NULL, value);
		return;
	case OUTBOX_FAILOVER:
		metric_observe(failover, METRIC_VALUES(label), value);
		return;
	}
}

/* ---- from the plan ---- */

static void conflicts_export(const struct plan *plan)
{
	struct plan_conflict c;
	char ip[IP_STR_MAX];

	metric_clear(suppressed);
	metric_clear(conflicts);
	for (size_t pos = 0; plan_next_conflict(plan, &pos, &c);) {
		ip_format(&c.ip, ip);
		if (c.suppressed)
			metric_set(suppressed, METRIC_VALUES(ip), 1);
		if (c.count > 0)
			metric_set(conflicts, METRIC_VALUES(ip), c.count);
	}
}

static void decision_export(const struct plan_context *ctx, const char *service,
			    const struct announce_decision *d, const char *node)
{
	static const char *const protocols[] = {"layer2", "bgp"};
	char ip[IP_STR_MAX];

	for (size_t i = 0; i < d->n_ips; i++) {
		ip_format(&d->ips[i], ip);
		if (decision_is_announceable(d) && unannounced_is_reporter(ctx, &d->ips[i]))
			metric_set(expected, METRIC_VALUES(service, ip), 1);
		for (enum announce_protocol p = 0; p < ARRAY_SIZE(protocols); p++) {
			const char *const values[] = {service, protocols[p], node, ip, NULL};

			if (announce_reason_of(d, p, i) != ANNOUNCE_YES)
				continue;
			metric_set(announced, values, 1);
			if (!services_is_effective(ctx, d, p, i))
				metric_set(blocked, values, 1);
		}
	}
}

void speaker_metrics_sync(const struct plan *plan, const char *node)
{
	const struct plan_context *ctx = plan_context(plan);
	struct plan_stats stats = plan_stats(plan);
	struct balance b = balance_of(&ctx->decisions, node);
	size_t n = 0;

	metric_clear(announced);
	metric_clear(blocked);
	metric_clear(expected);
	table_for_each (&ctx->decisions, e) {
		const struct applied_decision *applied = e->value;

		decision_export(ctx, e->key, &applied->d, node);
		if (decision_is_announceable(&applied->d))
			n++;
	}
	metric_set(announceable, NULL, (double)n);
	conflicts_export(plan);
	metric_set(owned, NULL, (double)b.owned);
	metric_set(fair_share, NULL, b.fair_share);
	metric_set(updates, NULL, (double)stats.updates);
	metric_set(loaded, NULL, stats.loaded);
	metric_set(config_stale, NULL, stats.config_stale);
	config_errors_metric_set(config_invalid, ctx->config_errors->errors);
}

/* ---- from the responder ---- */

void layer2_metrics_sync(const struct responder *r, uint64_t lost)
{
	const struct responder_counts *c;
	size_t pos = 0;

	metric_clear(requests);
	metric_clear(responses);
	metric_clear(gratuitous);
	while ((c = responder_counts_next(r, &pos))) {
		char text[IP_STR_MAX];
		const char *const ip[] = {ip_format(&c->ip, text), NULL};

		metric_set(requests, ip, (double)c->requests);
		metric_set(responses, ip, (double)c->responses);
		metric_set(gratuitous, ip, (double)c->gratuitous);
	}
	for (unsigned v = 0; v < RESPONDER_RESULT_COUNT; v++)
		if (v != RESPONDER_REPLY)
			metric_set(dropped, METRIC_VALUES(responder_result_text(v)),
				   (double)responder_result_count(r, v));
	metric_set(overruns, NULL, (double)lost);
}
