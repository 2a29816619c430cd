/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests which objects a speaker watches.
 */
#include "speaker/plan/subscriptions.h"

#include "speaker/bgp/router.h"
#include "tests/unit/support/helpers.h"

static bool watches(const char *pod, const struct bgp_router *router, enum api_kind wanted)
{
	const struct speaker_options opt = {.node_name = "node",
					    .ns = "ns",
					    .pod_name = pod,
					    .ml_labels = "",
					    .passwords_secret = "",
					    .daemonset = "speaker"};
	struct kube_informer_spec spec;
	struct subscriptions s;
	enum api_kind kind;
	bool found = false;

	subscriptions_init(&s, &opt);
	struct cache *cache = subscriptions_new_cache(&s, router, (struct cache_spec){0});

	for (size_t i = 0; cache_informer_spec(cache, i, &kind, &spec); i++)
		found |= kind == wanted;
	cache_free(cache);
	subscriptions_fini(&s);
	return found;
}

/* A speaker writes BGPSessions only with the built-in BGP, and only if a pod can own them. */
static void test_bgp_sessions(void **state)
{
	const struct bgp_router router = {0};

	(void)state;
	assert_true(watches("pod", &router, API_BGPSESSION));
	assert_false(watches("pod", NULL, API_BGPSESSION));
	assert_false(watches("", &router, API_BGPSESSION));
	assert_true(watches("pod", NULL, API_CONFIGURATIONSTATE));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_bgp_sessions),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
