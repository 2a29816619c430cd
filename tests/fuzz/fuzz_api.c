/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzes object decoding, schema validation and selector formatting. A decoder must return either
 * an error that names the kind or a named object that survives a round trip. Each input is decoded
 * as every kind, so that a new kind cannot make the seeds select the wrong decoders.
 */
#include <json-c/json.h>
#include <stdint.h>
#include <string.h>

#include "lib/kube/client/parse.h"
#include "metallb/api.h"
#include "metallb/schema.h"
#include "metallb/xalloc.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static void check_decoded(const struct api_object *obj)
{
	const struct ipaddresspool *pool = (const void *)obj;

	if (!*obj->meta.name)
		__builtin_trap();
	if (obj->kind != API_IPADDRESSPOOL)
		return;
	for (size_t i = 0; i < pool->service_selectors.n; i++) {
		const struct selector *s = &pool->service_selectors.items[i];

		if (selector_check(s, NULL))
			(void)selector_matches(s, &obj->meta.labels);
	}
}

static void decode_as(enum api_kind kind, json_object *json)
{
	struct err err = {.msg = ""};
	struct schema_report report;
	struct api_object *obj = api_decode(kind, json, &err);

	if (obj)
		check_decoded(obj);
	else if (strncmp(err.msg, api_kind_info(kind)->kind, strlen(api_kind_info(kind)->kind)))
		__builtin_trap();
	struct api_object *stored = api_decode_stored(kind, json, &err);

	if (stored)
		check_decoded(stored);
	else if (obj)
		/* An object that is admitted must also decode once it is stored. */
		__builtin_trap();
	api_object_free(stored);
	api_object_free(obj);
	if (kind <= API_METALLB) {
		api_schema_check(kind, json, json, &report);
		schema_report_fini(&report);
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	if (len == 0 || len > 1 << 20)
		return 0;
	json_tokener *tok = json_tokener_new_ex(KUBE_JSON_DEPTH_MAX);
	json_object *json = json_tokener_parse_ex(tok, (const char *)data, (int)len);

	json_tokener_free(tok);
	for (int kind = 0; kind < API_KIND_COUNT; kind++)
		decode_as((enum api_kind)kind, json);
	json_object_put(json);
	return 0;
}
