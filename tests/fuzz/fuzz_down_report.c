/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzes the down report of a compromised speaker, which must never be a majority.
 */
#include "metallb/down_report.h"
#include "metallb/json.h"
#include "metallb/xalloc.h"
#include "operator/readiness/decide.h"
#include "tests/unit/support/cache_fill.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static void put(struct cache *cache, enum api_kind kind, json_object *json)
{
	struct err err;
	struct api_object *object = api_decode(kind, json, &err);

	if (object)
		cache_put(cache, object);
	json_object_put(json);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	static const struct cache_subscription kinds[] = {{API_POD}, {API_CONFIGURATIONSTATE}};
	static const char *const nodes[] = {"a", "b", "c"};
	_cleanup_free_ char *text = xstrndup((const char *)data, len);
	struct cache *cache = cache_new(&(struct cache_spec){kinds, ARRAY_SIZE(kinds)});
	struct readiness r = {.cache = cache};

	cache_set_listed(cache, API_POD);
	cache_set_listed(cache, API_CONFIGURATIONSTATE);
	for (size_t i = 0; i < ARRAY_SIZE(nodes); i++)
		put(cache, API_POD,
		    json_new("{'metadata':{'name':%s}, 'spec':{'nodeName':%s}}", nodes[i],
			     nodes[i]));
	put(cache, API_CONFIGURATIONSTATE,
	    json_new("{'metadata':{'name':'speaker-a', 'annotations':{%s:%s}}}",
		     DOWN_REPORT_ANNOTATION, text));
	readiness_count_reports(&r);
	if (table_count(&r.nodes) > 0)
		abort();
	cache_free(cache);
	return 0;
}
