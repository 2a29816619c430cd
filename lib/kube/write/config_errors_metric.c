/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Exports the invalid objects of a struct config_errors, so that an alert can name them.
 */
#include "metallb/config_errors.h"
#include "metallb/kube.h"
#include "metallb/metrics.h"

struct metric *config_errors_metric_new(void)
{
	static const char *const labels[] = {"kind", "name", NULL};

	return metric_new(METRIC_GAUGE, "metallb_k8s_client_config_invalid_object",
			  "1 for each invalid configuration object", labels, NULL, 0);
}

void config_errors_metric_set(struct metric *gauge, json_object *errors)
{
	metric_clear(gauge);
	json_for_each (errors, error)
		metric_set(
			gauge,
			METRIC_VALUES(kube_json_str(error, "kind"), kube_json_str(error, "name")),
			1);
}
