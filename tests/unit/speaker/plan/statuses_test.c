/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The differences that cause a speaker to rewrite a ServiceL2Status or ServiceBGPStatus.
 */
#include "speaker/plan/reports/statuses.h"

#include <json-c/json.h>

#include "metallb/xalloc.h"
#include "tests/unit/support/cache_fill.h"
#include "tests/unit/support/fields.h"
#include "tests/unit/support/helpers.h"

#define NAMES(...)                                                                                 \
	{                                                                                          \
		(const char *[]){__VA_ARGS__}, ARRAY_SIZE(((const char *[]){__VA_ARGS__}))         \
	}

/* Node n announces the Service d/web on the interfaces a and b, and to the peers a and b. */
struct lab {
	struct speaker_options opt;
	struct outbox outbox;
	struct cache *cache;
	struct plan_context ctx;
	struct config_peer peers[2];
	struct config cfg;
	struct statuses *statuses;
};

static void ignore_change(void *user, enum api_kind kind, const char *key, void *before,
			  void *after)
{
	(void)user;
	(void)kind;
	(void)key;
	(void)before;
	(void)after;
}

static int setup(void **state)
{
	static const struct cache_subscription kinds[] = {{API_SERVICEL2STATUS, .optional = true},
							  {API_SERVICEBGPSTATUS, .optional = true},
							  {API_NODE}};
	static const char *const interfaces[] = {"a", "b"};
	static const struct announce_l2_ip ip = {.interfaces = {interfaces, 2},
						 .reason = ANNOUNCE_YES};
	static const struct announce_route route;
	static struct applied_decision applied = {.d = {ANNOUNCE_YES, .l2 = {ANNOUNCE_YES, &ip, 1},
							.bgp = {ANNOUNCE_YES, NULL, &route, 1}}};
	static uint32_t seed;
	static const struct random_source random = {random_fill, &seed};
	struct lab *lab = *state = xcalloc(1, sizeof(*lab));

	lab->opt = (struct speaker_options){.node_name = "n", .pod_name = "p", .ns = "ns"};
	lab->cache =
		cache_new(&(struct cache_spec){kinds, ARRAY_SIZE(kinds), false, ignore_change});
	cache_set_listed(lab->cache, API_SERVICEL2STATUS);
	cache_set_listed(lab->cache, API_SERVICEBGPSTATUS);
	lab->ctx = (struct plan_context){
		&lab->opt, lab->cache, &lab->cfg,
		.health = health_new(&(struct health_config){"n", .random = &random}),
		.outbox = &lab->outbox};
	table_set(&lab->ctx.decisions, "d/web", &applied);
	for (size_t i = 0; i < 2; i++)
		lab->peers[i] =
			(struct config_peer){i ? "b" : "a",  .dynamic_asn = "", .interface = "",
					     .password = "", .bfd_profile = "", .vrf = ""};
	lab->cfg = (struct config){.peers = lab->peers, .n_peers = 2, .bgp_extras = ""};
	lab->ctx.sessions = sessions_new(&lab->ctx, NULL);
	sessions_config_changed(lab->ctx.sessions, 0);
	lab->statuses = statuses_new(&lab->ctx, NULL, NULL);
	return 0;
}

static int teardown(void **state)
{
	struct lab *lab = *state;

	statuses_free(lab->statuses);
	sessions_free(lab->ctx.sessions);
	table_fini(&lab->ctx.decisions);
	health_free(lab->ctx.health);
	cache_free(lab->cache);
	outbox_fini(&lab->outbox);
	free(lab);
	return 0;
}

/* Caches an up-to-date status object and returns it. */
static struct service_status *put_status(struct lab *lab, enum api_kind kind, const char *list)
{
	_cleanup_free_ char *text = xasprintf(
		"{'metadata':{'namespace':'ns','name':'s','labels':{'%s':'n','%s':'web','%s':'d'}},"
		"'status':{'node':'n','serviceName':'web','serviceNamespace':'d',%s}}",
		CACHE_LABEL_NODE, CACHE_LABEL_SERVICE, CACHE_LABEL_NAMESPACE, list);
	json_object *json = json_tokener_parse(text);
	struct err err;
	struct api_object *obj = api_decode(kind, json, &err);

	assert_non_null(obj);
	json_object_put(json);
	cache_put(lab->cache, obj);
	return (struct service_status *)(void *)obj;
}

static bool is_current(struct lab *lab, const char *key)
{
	struct write_request request = {.arena = arena_new()};

	statuses_writer_spec(lab->statuses).next(lab->statuses, key, 0, &request);
	bool current = request.body.len == 0;

	write_request_fini(&request);
	return current;
}

#define T struct service_status
#define COMMON_FIELDS(list)                                                                        \
	FIELD_SKIPPED(T, obj, "identifies the object"), FIELD_TO(T, node, "n2"),                   \
		FIELD_TO(T, service_name, "web2"), FIELD_TO(T, service_namespace, "d2"),           \
		FIELD_TO(T, list, {0}), FIELD_TO(T, list, NAMES("a")),                             \
		FIELD_TO(T, list, NAMES("aa", "b")), FIELD_TO(T, list, NAMES("a", "bb")),          \
		FIELD_TO(T, list, NAMES("a", "b", "c"))

static void test_l2_status(void **state)
{
	const struct field fields[] = {COMMON_FIELDS(interfaces), FIELD_IGNORED(T, peers, "BGP")};
	T *s = put_status(*state, API_SERVICEL2STATUS, "'interfaces':[{'name':'b'},{'name':'a'}]");

	FIELDS_CHECK(s, fields, is_current(*state, "l2 d/web"));
}

static void test_bgp_status(void **state)
{
	const struct field fields[] = {COMMON_FIELDS(peers), FIELD_IGNORED(T, interfaces, "L2")};
	T *s = put_status(*state, API_SERVICEBGPSTATUS, "'peers':['b','a']");

	FIELDS_CHECK(s, fields, is_current(*state, "bgp d/web"));
}

/* Every ServiceBGPStatus is checked again if, and only if, the list of peer names changes. */
static void test_peer_names(void **state)
{
	static const struct {
		const char *first, *second;
		bool changed;
	} steps[] = {
		{"a", "b", false}, {"a", "bc", true},  {"ab", "c", true},   {"ab", NULL, true},
		{"a", NULL, true}, {NULL, NULL, true}, {NULL, NULL, false}, {"a", NULL, true},
	};
	struct lab *lab = *state;

	assert_true(lab->ctx.changes & PLAN_STATUSES);
	for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
		lab->peers[0].name = steps[i].first;
		lab->peers[1].name = steps[i].second;
		lab->cfg.n_peers = steps[i].second ? 2 : steps[i].first ? 1 : 0;
		lab->ctx.changes = 0;
		sessions_config_changed(lab->ctx.sessions, 0);
		bool changed = lab->ctx.changes & PLAN_STATUSES;

		if (changed != steps[i].changed)
			fail_msg("step %zu", i);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_l2_status, setup, teardown),
		cmocka_unit_test_setup_teardown(test_bgp_status, setup, teardown),
		cmocka_unit_test_setup_teardown(test_peer_names, setup, teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
