/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzes the API responses that `kubectl metallb status` reads: the status must be printable. The
 * input is a JSON object with one member per fact, such as {"nodes": {"items": [...]}}. Also
 * fuzzes the flags, image tags and excluded interfaces that `doctor` reads from MetalLB's objects.
 */
#include <stdint.h>

#include "metallb/xalloc.h"
#include "operator/cli/checks/checks.h"
#include "operator/cli/checks/checks_impl.h"
#include "operator/cli/status/status.h"

#define NOW (1767225600 * USEC_PER_SEC) /* 2026-01-01T00:00:00Z */

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	_cleanup_(facts_fini) struct facts facts = {.ns = "ns", .now = NOW};
	_cleanup_(buf_fini) struct buf input = {0}, text = {0};
	json_object *all, *status;

	buf_add(&input, data, len);
	all = json_tokener_parse(buf_str(&input));
	for (size_t i = 0; i < FACT_COUNT; i++) {
		json_object *value = kube_json_get(all, fact_sources[i].label);

		if (json_object_is_type(value, json_type_object))
			facts.results[i].value = json_object_get(value);
		else if (json_object_is_type(value, json_type_string))
			facts.results[i].error = xstrdup(json_object_get_string(value));
	}
	status = status_build(&facts, NULL);
	status_format(status, &(struct status_style){.now = NOW, .all = true}, &text);
	if (text.len == 0)
		__builtin_trap();
	for (size_t i = 0; i < text.len; i++)
		if (text.data[i] != '\n' && (text.data[i] < ' ' || text.data[i] > '~'))
			__builtin_trap();
	struct checker ck = {.f = &facts, .cluster = cluster_new(&facts), .check = "migration"};

	check_lost_settings(&ck);
	json_object_put(checks_run(ck.cluster,
				   ck.cluster->n_services ? ck.cluster->services[0].key : "a/b"));
	free(ck.findings);
	cluster_free(ck.cluster);
	json_object_put(status);
	json_object_put(all);
	return 0;
}
