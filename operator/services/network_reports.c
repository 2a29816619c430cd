/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/services/network_reports.h"

#include "metallb/xalloc.h"

struct network_report {
	char *node;
	struct network_ips ips; /* sorted */
};

static void report_free(struct network_report *report)
{
	if (!report)
		return;
	network_ips_fini(&report->ips);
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

	report->node = xstrdup(state->node);
	network_ips_add_report(&report->ips, state);
	network_ips_sort(&report->ips);
	struct network_report *old = table_set(&reports->by_state, key, report);
	bool changed = !old || !network_ips_equal(&old->ips, &report->ips);

	report_free(old);
	return changed;
}

size_t network_reports_collect(struct network_reports *reports, const struct cache *cache,
			       struct network_ips *out)
{
	table_for_each (&reports->by_state, e) {
		const struct network_report *report = e->value;

		if (!kube_store_find(cache_store(cache, API_CONFIGURATIONSTATE), e->key) &&
		    !kube_store_find(cache_store(cache, API_NODE), report->node)) {
			report_free(table_del(&reports->by_state, e->key));
			continue;
		}
		for (size_t i = 0; i < report->ips.n; i++)
			network_ips_add(out, &report->ips.items[i].ip, report->ips.items[i].role,
					NULL);
	}
	return table_count(&reports->by_state);
}

void network_reports_fini(struct network_reports *reports)
{
	table_for_each (&reports->by_state, e)
		report_free(e->value);
	table_fini(&reports->by_state);
}
