/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/services/network_reports.h"

#include "metallb/xalloc.h"

struct network_report {
	char *node;
	struct network_ips ips; /* sorted */
	struct network_ips announced;
};

static void report_free(struct network_report *report)
{
	if (!report)
		return;
	network_ips_fini(&report->ips);
	network_ips_fini(&report->announced);
	free(report->node);
	free(report);
}

bool network_reports_update(struct network_reports *reports, const char *key,
			    const struct configuration_state *state)
{
	if (!state)
		return table_find(&reports->by_state, key) != NULL;
	if (!network_is_reported(state))
		return false;
	struct network_report *report = xcalloc(1, sizeof(*report));
	struct ip ip;

	report->node = xstrdup(state->node);
	network_ips_add_report(&report->ips, state);
	network_ips_sort(&report->ips);
	/* A speaker announces a broadcast address like any other. */
	for (size_t i = 0; i < state->announced.n; i++)
		if (ip_parse(state->announced.items[i], &ip) &&
		    !network_ips_find(&report->ips, &ip))
			network_ips_add(&report->announced, &ip, NETWORK_HOST, NULL);
	struct network_report *old = table_set(&reports->by_state, key, report);
	bool changed = !old || !network_ips_equal(&old->ips, &report->ips) ||
		       !network_ips_equal(&old->announced, &report->announced);

	report_free(old);
	return changed;
}

static void append(struct network_ips *out, const struct network_ips *list)
{
	for (size_t i = 0; i < list->n; i++)
		network_ips_add(out, &list->items[i].ip, list->items[i].role, NULL);
}

void network_reports_collect(struct network_reports *reports, const struct cache *cache,
			     struct network_ips *ips, struct network_ips *usable)
{
	table_for_each (&reports->by_state, e) {
		const struct network_report *report = e->value;

		if (!kube_store_find(cache_store(cache, API_CONFIGURATIONSTATE), e->key) &&
		    !kube_store_find(cache_store(cache, API_NODE), report->node)) {
			report_free(table_del(&reports->by_state, e->key));
			continue;
		}
		append(ips, &report->ips);
		append(usable, &report->announced);
	}
}

void network_reports_fini(struct network_reports *reports)
{
	table_for_each (&reports->by_state, e)
		report_free(e->value);
	table_fini(&reports->by_state);
}
