/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Stored values that a later version has added, as after a rollback: decoding, the report, the
 * previous version, and the decision to stop a rollout.
 */
#include <inttypes.h>
#include <string.h>

#include "lib/api/schema.h"
#include "metallb/yaml.h"
#include "speaker/plan/bgp/restart_note.h"
#include "tests/support/findings.h"
#include "tests/unit/support/cache_fill.h"
#include "tests/unit/support/helpers.h"

/* Parses an object named "x" with the given members, which are in YAML's flow style. */
static json_object *parse(const char *uid, const char *members)
{
	_cleanup_free_ char *text =
		xasprintf("{metadata: {name: x, namespace: ns, uid: %s}, %s}", uid, members);
	struct err err;
	json_object *json = yaml_parse_one(text, strlen(text), &err);

	if (!json)
		fail_msg("%s: %s", text, err.msg);
	return json;
}

static struct api_object *stored(enum api_kind kind, const char *uid, const char *members)
{
	_cleanup_(json_putp) json_object *json = parse(uid, members);
	struct err err;
	struct api_object *obj = api_decode_stored(kind, json, &err);

	if (!obj)
		fail_msg("%s", err.msg);
	return obj;
}

/* ---- every field of every kind ---- */

/* The position of a field: its path, and the text that surrounds its value. */
struct place {
	enum api_kind kind;
	const char *path, *before, *after;
};

static size_t count_errors(struct api_object *obj, const char *field)
{
	struct cache *cache = cache_new(&(struct cache_spec){0});
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct config_report *report;
	struct objects objs;
	struct config *cfg;
	size_t n = 0;

	arena_ref(obj->arena);
	cache_put(cache, obj);
	cache_config_objects(cache, a, &objs);
	config_build(&objs, &(struct config_options){0}, &cfg, &report);
	for (size_t i = 0; i < report->n_findings; i++) {
		const struct config_finding *f = &report->findings[i];

		n += f->obj == obj && f->severity == FINDING_ERROR && strcmp(f->field, field) == 0;
	}
	config_report_free(report);
	config_free(cfg);
	cache_free(cache);
	return n;
}

static void check_value(const struct place *p, const char *value)
{
	_cleanup_free_ char *members = xasprintf("%s%s%s", p->before, value, p->after);
	_cleanup_(json_putp) json_object *json = parse("a", members);
	struct api_object *obj = stored(p->kind, "a", members);
	bool is_spec = strncmp(p->path, "spec", 4) == 0, listed = false;
	struct err err;

	if (api_decode(p->kind, json, &err))
		fail_msg("admission accepts %s", members);
	for (const struct api_unsupported *u = obj->unsupported; u; u = u->next)
		listed |= strcmp(u->field, p->path) == 0;
	if (listed != is_spec)
		fail_msg("%s is %slisted for %s", p->path, listed ? "" : "not ", members);
	if (is_spec && p->kind <= API_COMMUNITY && count_errors(obj, p->path) == 0)
		fail_msg("%s is not reported for %s", p->path, members);
	api_object_free(obj);
}

/* Tries an unknown value, values outside the range and another type. Returns how many it tried. */
static size_t check_field(struct arena *a, const struct place *p, const struct field *f)
{
	const char *values[4];
	size_t n = 0;

	values[n++] = f->type == FT_BOOL ? "Later" : "true";
	if (f->enums || f->type == FT_DURATION)
		values[n++] = "Later";
	if (f->type == FT_INT && (f->flags & FF_MIN))
		values[n++] = arena_printf(a, "%" PRId64, f->min - 1);
	if (f->type == FT_INT && (f->flags & FF_MAX))
		values[n++] = arena_printf(a, "%" PRId64, f->max + 1);
	for (size_t i = 0; i < n; i++)
		check_value(p, values[i]);
	return n;
}

static size_t check_shape(struct arena *a, const struct place *outer, const struct shape *shape)
{
	size_t n = 0;

	for (const struct field *f = shape->fields; f < shape->fields + shape->n_fields; f++) {
		bool list = f->type == FT_LIST;
		struct place p = *outer;

		if (f->flags & (FF_SKIP | FF_RAW | FF_CUSTOM))
			continue;
		p.path = arena_printf(a, "%s%s%s", p.path, *p.path ? "." : "", f->name);
		p.before = arena_printf(a, "%s%s: ", p.before, f->name);
		n += check_field(a, &p, f);
		if (!f->shape)
			continue;
		p.path = arena_printf(a, "%s%s", p.path, list ? "[0]" : "");
		p.before = arena_printf(a, "%s%s", p.before, list ? "[{" : "{");
		p.after = arena_printf(a, "%s%s", list ? "}]" : "}", p.after);
		n += check_shape(a, &p, f->shape);
	}
	return n;
}

static void test_every_field(void **state)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	size_t n = 0;

	(void)state;
	for (enum api_kind kind = 0; kind <= API_METALLB; kind++)
		n += check_shape(a, &(struct place){kind, "", "", ""}, schema_shape(kind, ""));
	assert_true(n > 200);
}

/* ---- what is applied instead ---- */

static void test_other_fields_are_kept(void **state)
{
	struct metallb *m =
		(void *)stored(API_METALLB, "a", "spec: {logLevel: trace, loadBalancerClass: lan}");
	struct bgp_session_status *s = (void *)stored(
		API_BGPSESSION, "a", "status: {address: [], state: Idle, peer: tor}");
	struct service *svc = (void *)stored(
		API_SERVICE, "a", "spec: {ports: [{port: 1, protocol: QUIC}, {port: 2}]}");

	(void)state;
	assert_string_equal(m->load_balancer_class, "lan");
	assert_string_equal(m->log_level, "");
	assert_string_equal(s->state, "Idle");
	assert_string_equal(s->peer, "tor");
	assert_int_equal(svc->ports[0].port, 0);
	assert_int_equal(svc->ports[1].port, 2);
	api_object_free(&m->obj);
	api_object_free(&s->obj);
	api_object_free(&svc->obj);
}

#define UNKNOWN_OPERATOR "[{matchExpressions: [{key: a, operator: Gt}]}]"

/* Each step updates one BGPAdvertisement in the same cache. */
static void test_updates(void **state)
{
	static const struct {
		const char *uid, *spec; /* NULL deletes the object */
		int prepend;            /* as applied; -1 if the object is left out */
		size_t errors, skipped;
	} steps[] = {
		{"a", "aggregationLength: 0", -1, 1, 1},
		{"a", "asPathPrepend: 20, linkBandwidth: Later", 10, 2, 0},
		{"a", "asPathPrepend: 1", 1, 0, 0},
		{"a", "asPathPrepend: 2, localPref: -1", 1, 1, 0},
		{"a", "asPathPrepend: 3, nodeSelectors: " UNKNOWN_OPERATOR, 1, 1, 0},
		{"a", "asPathPrepend: 4", 4, 0, 0},
		{"a", "localPref: -1", 4, 1, 0},
		{"b", "localPref: -1", -1, 1, 1},
		{"b", "asPathPrepend: 5", 5, 0, 0},
		{"b", "localPref: -1", 5, 1, 0},
		{"b", NULL, -1, 0, 0},
		{"b", "localPref: -1", -1, 1, 1},
		/* The object does not concern this node. */
		{"b", "localPref: -1, nodeSelectors: [{matchLabels: {a: b}}]", -1, 0, 0},
	};
	_cleanup_(config_history_fini) struct config_history history = {0};
	struct cache *cache = cache_new(&(struct cache_spec){0});
	_cleanup_(arena_freep) struct arena *a = arena_new();

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
		struct config_report *report;
		struct objects objs;
		struct config *cfg;

		if (steps[i].spec)
			cache_put(cache, stored(API_BGPADVERTISEMENT, steps[i].uid,
						arena_printf(a, "spec: {%s}", steps[i].spec)));
		else
			cache_remove(cache, API_BGPADVERTISEMENT, "ns/x");
		cache_config_objects(cache, a, &objs);
		config_build(&objs, &(struct config_options){.node = "node1", .history = &history},
			     &cfg, &report);
		int prepend = cfg->n_bgpadvs ? cfg->bgpadvs[0]->attrs.as_path_prepend : -1;

		if (prepend != steps[i].prepend || report->n_errors != steps[i].errors ||
		    report->n_skipped != steps[i].skipped)
			fail_msg("step %zu: prepend %d, %zu errors, %zu skipped", i, prepend,
				 report->n_errors, report->n_skipped);
		config_report_free(report);
		config_free(cfg);
	}
	cache_free(cache);
}

/* Skipping the pool would withdraw all of its VIPs from the running speakers. */
static void test_pool_keeps_its_last_valid_addresses(void **state)
{
	static const struct {
		const char *spec, *applied; /* NULL if the pool is left out */
		size_t errors;
	} steps[] = {
		{"addresses: [dhcp]", NULL, 1},
		{"addresses: [later]", NULL, 1},
		{"addresses: [192.0.2.0/25]", "192.0.2.0/25", 0},
		{"addresses: [192.0.2.0/26, dhcp]", "192.0.2.0/25", 1},
		{"addresses: [192.0.2.0/26], returnGateways: [auto]", "192.0.2.0/25", 1},
		{"addresses: [dhcp], autoAssign: Later", "192.0.2.0/25", 1},
		{"addresses: [192.0.2.0/27]", "192.0.2.0/27", 0},
	};
	_cleanup_(config_history_fini) struct config_history history = {0};
	struct cache *cache = cache_new(&(struct cache_spec){0});
	_cleanup_(arena_freep) struct arena *a = arena_new();

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
		struct config_report *report;
		struct objects objs;
		struct config *cfg;

		cache_put(cache, stored(API_IPADDRESSPOOL, "a",
					arena_printf(a, "spec: {%s}", steps[i].spec)));
		cache_config_objects(cache, a, &objs);
		config_build(&objs, &(struct config_options){.node = "node1", .history = &history},
			     &cfg, &report);
		assert_int_equal(report->n_errors, steps[i].errors);
		assert_int_equal(report->n_skipped, steps[i].applied == NULL);
		assert_int_equal(cfg->n_pools, steps[i].applied != NULL);
		if (steps[i].applied)
			assert_string_equal(cfg->pools[0].ranges[0].text, steps[i].applied);
		config_report_free(report);
		config_free(cfg);
	}
	cache_free(cache);
}

/* ---- stopping a rollout ---- */

#define PEER "myASN: 1, peerASN: 2, peerAddress: 192.0.2.1, "

/* A later version can also widen the ranges and formats that the CRDs do not express. */
static void test_values_beyond_the_schema(void **state)
{
	static const struct {
		enum api_kind kind;
		const char *spec;
	} cases[] = {
		{API_BGPPEER, PEER "holdTime: 1s"},
		{API_BGPPEER, PEER "connectTime: 500ms"},
		{API_BGPPEER, "myASN: 1, peerASN: 2, peerAddress: tor.example.org"},
		{API_BGPPEER, "myASN: 1, peerASN: 2, peerAddressFrom: {later: x}"},
		{API_IPADDRESSPOOL, "addresses: [dhcp]"},
		{API_IPADDRESSPOOL, "addresses: [192.0.2.0/25], returnGateways: [auto]"},
		{API_BGPADVERTISEMENT, "aggregationLength: 33"},
		{API_BGPADVERTISEMENT, "communities: ['target:1:2']"},
		{API_COMMUNITY, "communities: [{name: a, value: 'target:1:2'}]"},
		/* The running speakers may have a previous version of these objects. */
		{API_BGPPEER, PEER "bfdProfile: missing"},
		{API_BGPPEER, PEER "passwordSecret: {name: missing}"},
		{API_BGPADVERTISEMENT, "communities: [missing]"},
	};
	_cleanup_(arena_freep) struct arena *a = arena_new();

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct cache *cache = cache_new(&(struct cache_spec){0});
		struct config_report *report;
		struct objects objs;
		struct config *cfg;

		cache_put(cache,
			  stored(cases[i].kind, "a", arena_printf(a, "spec: {%s}", cases[i].spec)));
		cache_config_objects(cache, a, &objs);
		config_build(&objs, &(struct config_options){.node = "node1"}, &cfg, &report);
		if (findings_count_errors(report) != 1 || report->n_skipped != 1)
			fail_msg("%s: %zu skipped", cases[i].spec, report->n_skipped);
		config_report_free(report);
		config_free(cfg);
		cache_free(cache);
	}
}

static void test_is_replacing(void **state)
{
	static const struct {
		const char *revision;
		usec_t created;
		bool ready, deleting, expected;
	} cases[] = {
		{"other", 1, true, false, true},
		/* A speaker that does not work, or is about to stop, needs no protection. */
		{"other", 1, false, false, false},
		{"other", 1, true, true, false},
		/* This pod is a restart, or is on a new node. */
		{"own", 1, true, false, false},
		/* The rollout is about to replace this pod. */
		{"other", 3, true, false, false},
	};
	struct kv own_label = {"controller-revision-hash", "own"};
	struct pod own = {.obj.meta = {.labels = {&own_label, 1}, .created = 2}};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct kv label = {own_label.key, cases[i].revision};
		struct pod other = {
			.obj.meta = {.labels = {&label, 1},
				     .created = cases[i].created,
				     .deleting = cases[i].deleting},
			.ready = cases[i].ready,
		};
		const struct pod *pods[] = {&own, &other};

		if (restart_note_is_replacing(&own, pods, 2) != cases[i].expected)
			fail_msg("case %zu", i);
	}
}

static void test_longer_restart_note(void **state)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct restart_note note = restart_note_parse("1970-01-01T00:00:01Z a,b later,c", 0, a);

	(void)state;
	assert_int_equal(note.peers.n, 2);
	assert_string_equal(note.peers.items[1], "b");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_every_field),
		cmocka_unit_test(test_other_fields_are_kept),
		cmocka_unit_test(test_updates),
		cmocka_unit_test(test_pool_keeps_its_last_valid_addresses),
		cmocka_unit_test(test_values_beyond_the_schema),
		cmocka_unit_test(test_is_replacing),
		cmocka_unit_test(test_longer_restart_note),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
