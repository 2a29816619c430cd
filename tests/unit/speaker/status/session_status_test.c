/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The content and rate of a speaker's BGPSession writes.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include <json-c/json.h>

#include "metallb/kube_client.h"
#include "metallb/xalloc.h"
#include "speaker/status/session_status.h"
#include "tests/unit/support/cache_fill.h"
#include "tests/unit/support/fields.h"

#define NS   "metallb-system"
#define S    USEC_PER_SEC
#define WALL (1767323045 * S) /* The wall clock at simulated time 0: 2026-01-02T03:04:05Z. */

struct lab {
	struct speaker_options opt;
	struct bgp_router router;
	struct cache *cache;
	struct session_status *status;
	struct writer_fsm *writer;
	usec_t now;
	struct buf sent; /* The requests sent, one "VERB name body" line each. */
	unsigned writes, version;
	bool accepts; /* Writes are applied to the cache. */
};

static void zeros(void *user, void *buf, size_t n)
{
	(void)user;
	memset(buf, 0, n);
}

static const struct random_source zero_random = {zeros, NULL};

static void on_enqueue(void *user, const char *key)
{
	struct lab *lab = user;

	writer_fsm_enqueue(lab->writer, key, lab->now);
}

static void on_change(void *user, enum api_kind kind, const char *key, void *before, void *after)
{
	struct lab *lab = user;

	(void)key;
	if (kind == API_BGPSESSION)
		session_status_changed(lab->status, before, after);
}

static void put_json(struct lab *lab, enum api_kind kind, struct json_object *json)
{
	struct err err = {0};
	struct api_object *obj = json ? api_decode(kind, json, &err) : NULL;

	if (!obj)
		fail_msg("%s", err.msg);
	cache_put(lab->cache, obj);
}

/* Adds an object to the cache. `text` is JSON with single quotes. */
static void put(struct lab *lab, enum api_kind kind, const char *text)
{
	_cleanup_free_ char *json = xstrdup(text);

	for (char *p = json; *p; p++)
		*p = *p == '\'' ? '"' : *p;
	struct json_object *o = json_tokener_parse(json);

	put_json(lab, kind, o);
	json_object_put(o);
}

static struct lab *lab_new(void)
{
	static const struct cache_subscription subscriptions[] = {
		{API_BGPSESSION, .optional = true}};
	struct lab *lab = xcalloc(1, sizeof(*lab));

	lab->opt.node_name = "node1";
	lab->opt.pod_name = "speaker-1";
	lab->opt.ns = NS;
	lab->opt.daemonset = "speaker";
	lab->now = S;
	lab->accepts = true;
	bgp_router_init(&lab->router, &zero_random, "node1", false);
	lab->cache = cache_new(&(struct cache_spec){.subscriptions = subscriptions,
						    .n_subscriptions = 1,
						    .on_change = on_change,
						    .user = lab});
	lab->status = session_status_new(&(struct session_status_spec){
		&lab->opt, lab->cache, &lab->router, &zero_random, on_enqueue, lab});
	struct writer_spec writer = session_status_writer_spec(lab->status);

	lab->writer = writer_fsm_new(&writer, NULL);
	put(lab, API_POD, "{'metadata':{'namespace':'" NS "','name':'speaker-1','uid':'u1'}}");
	return lab;
}

static void lab_free(struct lab *lab)
{
	writer_fsm_free(lab->writer);
	session_status_free(lab->status);
	cache_free(lab->cache);
	bgp_router_fini(&lab->router);
	buf_fini(&lab->sent);
	free(lab);
}

static void peers_set(struct lab *lab, size_t n)
{
	struct bgp_peer_config peers[] = {
		{.name = "tor-a", .port = 179, .local_asn = 1, .peer_asn = 2, .families = 1},
		{.name = "tor-b", .port = 179, .local_asn = 1, .peer_asn = 2, .families = 1},
	};

	ip_parse("192.0.2.1", &peers[0].address);
	ip_parse("192.0.2.2", &peers[1].address);
	bgp_router_set_peers(&lab->router, peers, n, lab->now);
	session_status_set_peers(lab->status, lab->now, WALL + lab->now);
}

/* Returns the object that an API server would store for the request. */
static struct json_object *serve(struct lab *lab, const struct write_request *step)
{
	struct json_object *o = json_tokener_parse(buf_str(&step->body)), *meta;
	char version[16];

	if (step->verb == WRITER_MERGE_PATCH) {
		meta = json_object_new_object();
		json_object_object_add(meta, "name", json_object_new_string(step->ref.name));
		json_object_object_add(o, "metadata", meta);
	}
	meta = kube_json_get(o, "metadata");
	if (step->verb == WRITER_CREATE)
		json_object_object_add(meta, "name",
				       json_object_new_string(kube_json_str(meta, "generateName")));
	json_object_object_add(meta, "namespace", json_object_new_string(NS));
	snprintf(version, sizeof(version), "%u", ++lab->version);
	json_object_object_add(meta, "resourceVersion", json_object_new_string(version));
	/* In a merge patch, null deletes a field. */
	struct json_object *status = kube_json_get(o, "status");
	static const char *const members[] = {"address", "vrf",         "lastError",
					      "reason",  "duplicateOf", "bfdState"};

	for (size_t i = 0; i < ARRAY_SIZE(members); i++)
		if (!kube_json_get(status, members[i]))
			json_object_object_del(status, members[i]);
	return o;
}

static void run(struct lab *lab, usec_t time)
{
	static const char *const verbs[] = {[WRITER_CREATE] = "create",
					    [WRITER_MERGE_PATCH] = "merge",
					    [WRITER_DELETE] = "delete"};

	for (usec_t end = lab->now + time; lab->now < end; lab->now += S / 10) {
		struct write_request step;
		const char *key;

		while (writer_fsm_next(lab->writer, lab->now, &key, &step)) {
			struct kube_result result = {.ok = true, .status = 200, .message = ""};
			_cleanup_free_ char *name =
				step.ref.name ? kube_key(NS, step.ref.name) : NULL;
			_cleanup_free_ char *copy = xstrdup(key);

			lab->writes++;
			buf_printf(&lab->sent, "%s %s %s\n", verbs[step.verb],
				   step.ref.name ? step.ref.name : "", buf_str(&step.body));
			result.body = step.verb != WRITER_DELETE ? serve(lab, &step) : NULL;
			if (result.body && lab->accepts)
				put_json(lab, API_BGPSESSION, result.body);
			write_request_fini(&step);
			writer_fsm_done(lab->writer, copy, &result, lab->now);
			if (!result.body)
				cache_remove(lab->cache, API_BGPSESSION, name);
			json_object_put(result.body);
		}
	}
}

static void expect(struct lab *lab, const char *text)
{
	if (!strstr(buf_str(&lab->sent), text))
		fail_msg("expected %s, got:\n%s", text, buf_str(&lab->sent));
}

/* Fakes a session state change. bgp_peer_test.c covers real transitions. */
static void set_session_state(struct lab *lab, const char *peer, bool up, const char *why)
{
	struct bgp_event ev = {.type = up ? BGP_EVENT_UP : BGP_EVENT_DOWN};
	struct bgp_peer *p = bgp_router_find(&lab->router, peer);

	snprintf(ev.peer, sizeof(ev.peer), "%s", peer);
	snprintf(ev.text, sizeof(ev.text), "%s", why);
	snprintf(p->last_error, sizeof(p->last_error), "%s", why);
	p->conn[0].fsm.state = up ? BGP_ST_ESTABLISHED : BGP_ST_IDLE;
	p->up = up ? &p->conn[0] : NULL;
	p->last_transition = lab->now;
	session_status_event(lab->status, &ev, lab->now, WALL + lab->now);
}

static const struct bgp_session_status *session(struct lab *lab, const char *name)
{
	return cache_find(lab->cache, API_BGPSESSION, NS, name);
}

static void test_state_since_and_error(void **ctx)
{
	struct lab *lab = lab_new();

	(void)ctx;
	peers_set(lab, 1);
	run(lab, 10 * S);
	assert_int_equal(lab->writes, 0); /* The CRD is not installed yet. */
	cache_set_listed(lab->cache, API_BGPSESSION);
	run(lab, 10 * S);
	assert_int_equal(lab->writes, 1);
	expect(lab, "\"generateName\":\"node1-tor-a-\"");
	expect(lab, "\"uid\":\"u1\"");
	expect(lab, "\"state\":\"Connecting\",\"lastTransitionTime\":\"2026-01-02T03:04:06Z\","
		    "\"address\":\"192.0.2.1\"}");
	set_session_state(lab, "tor-a", true, "");
	run(lab, 10 * S);
	assert_string_equal(session(lab, "node1-tor-a-")->state, BGP_SESSION_ESTABLISHED);
	set_session_state(lab, "tor-a", false, "hold timer expired");
	run(lab, 10 * S);
	assert_string_equal(session(lab, "node1-tor-a-")->state, BGP_SESSION_DOWN);
	assert_string_equal(session(lab, "node1-tor-a-")->last_error, "hold timer expired");
	set_session_state(lab, "tor-a", true, "");
	run(lab, 10 * S);
	assert_string_equal(session(lab, "node1-tor-a-")->last_error, "hold timer expired");
	assert_int_equal(lab->writes, 4);
	run(lab, 600 * S);
	assert_int_equal(lab->writes, 4);
	lab_free(lab);
}

static void test_flapping_is_rate_limited(void **ctx)
{
	struct lab *lab = lab_new();

	(void)ctx;
	cache_set_listed(lab->cache, API_BGPSESSION);
	peers_set(lab, 1);
	for (int i = 0; i < 600; i++) {
		set_session_state(lab, "tor-a", i % 2, "connection refused");
		run(lab, S);
	}
	assert_in_range(lab->writes, 10, 30);
	run(lab, 40 * S); /* The final state is eventually written. */
	assert_string_equal(session(lab, "node1-tor-a-")->state, BGP_SESSION_ESTABLISHED);
	lab_free(lab);
}

static void test_deleted_peer(void **ctx)
{
	struct lab *lab = lab_new();

	(void)ctx;
	cache_set_listed(lab->cache, API_BGPSESSION);
	/*
	 * BGPSessions left over from a previous speaker and from a create whose response was lost.
	 */
	put(lab, API_BGPSESSION,
	    "{'metadata':{'namespace':'" NS "','name':'old','uid':'o'},'status':{'peer':'old'}}");
	put(lab, API_BGPSESSION,
	    "{'metadata':{'namespace':'" NS
	    "','name':'twin','uid':'t'},'status':{'peer':'tor-a'}}");
	peers_set(lab, 2);
	session_status_changed(lab->status, session(lab, "old"), NULL);
	run(lab, 10 * S);
	expect(lab, "delete old");
	assert_null(session(lab, "old"));
	assert_string_equal(session(lab, "twin")->state, BGP_SESSION_CONNECTING);
	assert_non_null(session(lab, "node1-tor-b-"));
	peers_set(lab, 1);
	run(lab, 10 * S);
	assert_null(session(lab, "node1-tor-b-"));
	lab_free(lab);
}

/* The BGPSessions can be listed before the configuration is loaded. */
static void test_peer_deleted_during_a_restart(void **ctx)
{
	struct lab *lab = lab_new();

	(void)ctx;
	put(lab, API_BGPSESSION,
	    "{'metadata':{'namespace':'" NS "','name':'old','uid':'o'},'status':{'peer':'old'}}");
	cache_set_listed(lab->cache, API_BGPSESSION);
	session_status_changed(lab->status, NULL, session(lab, "old"));
	run(lab, 10 * S);
	assert_int_equal(lab->writes, 0);
	peers_set(lab, 0);
	run(lab, 10 * S);
	assert_null(session(lab, "old"));
	lab_free(lab);
}

/* A running speaker overwrites the Unknown state that the operator sets for unready nodes. */
static void test_external_change_is_reverted(void **ctx)
{
	struct lab *lab = lab_new();

	(void)ctx;
	cache_set_listed(lab->cache, API_BGPSESSION);
	peers_set(lab, 1);
	set_session_state(lab, "tor-a", true, "");
	run(lab, 10 * S);
	put(lab, API_BGPSESSION,
	    "{'metadata':{'namespace':'" NS "','name':'node1-tor-a-','resourceVersion':'x'},"
	    "'status':{'peer':'tor-a','node':'node1','state':'Unknown'}}");
	run(lab, 10 * S);
	assert_string_equal(session(lab, "node1-tor-a-")->state, BGP_SESSION_ESTABLISHED);
	lab_free(lab);
}

static struct lab *lab_established(void)
{
	struct lab *lab = lab_new();

	cache_set_listed(lab->cache, API_BGPSESSION);
	peers_set(lab, 1);
	set_session_state(lab, "tor-a", true, "");
	run(lab, 10 * S);
	return lab;
}

/* Returns whether the speaker writes nothing when its BGPSession has the given status. */
static bool is_left_alone(const struct bgp_session_status *status)
{
	struct lab *lab = lab_established();
	struct bgp_session_status *cached = (void *)(uintptr_t)session(lab, "node1-tor-a-");
	struct api_object obj = cached->obj;

	*cached = *status;
	cached->obj = obj;
	lab->writes = 0;
	on_enqueue(lab, "tor-a");
	run(lab, 10 * S);
	bool unchanged = lab->writes == 0;

	lab_free(lab);
	return unchanged;
}

static void test_reasons(void **ctx)
{
	struct lab *lab = lab_established();
	struct bgp_peer *p = bgp_router_find(&lab->router, "tor-a");

	(void)ctx;
	p->cfg.graceful_restart = p->gr = true;
	set_session_state(lab, "tor-a", true, "");
	run(lab, 60 * S);
	assert_string_equal(session(lab, "node1-tor-a-")->reason, "");
	p->gr = false;
	set_session_state(lab, "tor-a", true, "");
	run(lab, 60 * S);
	assert_string_equal(session(lab, "node1-tor-a-")->reason, "NoGracefulRestart");
	p->flaps_expire[0] = lab->now + 90 * S;
	set_session_state(lab, "tor-a", true, "");
	for (int i = 0; i < 2; i++) {
		run(lab, 60 * S);
		assert_string_equal(session(lab, "node1-tor-a-")->reason,
				    i ? "NoGracefulRestart" : "Flapping");
	}
	p->prefix_limit = true;
	p->bfd = BGP_BFD_DOWN;
	set_session_state(lab, "tor-a", false, "refused");
	run(lab, 60 * S);
	expect(lab, "\"reason\":\"PrefixLimit\",\"duplicateOf\":null,\"bfdState\":\"Down\"");
	p->prefix_limit = false;
	p->foreign.state = BGP_FOREIGN_UNCONFIRMED;
	set_session_state(lab, "tor-a", false, "curl");
	run(lab, 60 * S);
	assert_string_equal(session(lab, "node1-tor-a-")->reason, "");
	assert_null(strstr(buf_str(&lab->sent), "\"kind\":\"Node\""));
	put(lab, API_NODE, "{'metadata':{'name':'node1','uid':'n1'}}");
	p->foreign.state = BGP_FOREIGN_WAITING;
	set_session_state(lab, "tor-a", false, "foreign");
	run(lab, 60 * S);
	assert_string_equal(session(lab, "node1-tor-a-")->reason, BGP_REASON_FOREIGN_SESSION);
	assert_string_equal(session(lab, "node1-tor-a-")->last_error, "foreign");
	expect(lab, "\"kind\":\"Node\",\"name\":\"node1\",\"uid\":\"n1\"");
	put(lab, API_DAEMONSET, "{'metadata':{'namespace':'" NS "','name':'speaker','uid':'d1'}}");
	set_session_state(lab, "tor-a", false, "still foreign");
	run(lab, 60 * S);
	expect(lab, "\"kind\":\"DaemonSet\",\"name\":\"speaker\",\"uid\":\"d1\"");
	buf_clear(&lab->sent);
	strcpy(p->duplicate_of, "tor-b");
	set_session_state(lab, "tor-a", false, "duplicate");
	run(lab, 60 * S);
	expect(lab, "\"reason\":\"DuplicatePeer\",\"duplicateOf\":\"tor-b\"");
	expect(lab, "\"kind\":\"Pod\"");
	lab_free(lab);
}

static void test_each_field_is_compared(void **ctx)
{
#define T struct bgp_session_status
	const struct field fields[] = {
		FIELD_SKIPPED(T, obj, "identifies the object"),
		FIELD_IGNORED(T, node, "a speaker watches only its own objects"),
		FIELD_TO(T, peer, "tor-aa"),
		FIELD_TO(T, address, "192.0.2.10"),
		FIELD_TO(T, vrf, "red"),
		FIELD_TO(T, state, BGP_SESSION_DOWN),
		FIELD(T, since),
		FIELD_TO(T, reason, BGP_REASON_PREFIX_LIMIT),
		FIELD_TO(T, duplicate_of, "tor-b"),
		FIELD_TO(T, bfd_state, BGP_BFD_STATE_UP),
		FIELD_TO(T, last_error, "e"),
		FIELD_TO(T, ipv4_error, "e"),
		FIELD_TO(T, ipv6_error, "e"),
	};
#undef T
	struct lab *lab = lab_established();
	struct bgp_session_status status = *session(lab, "node1-tor-a-");

	(void)ctx;
	FIELDS_CHECK(&status, fields, is_left_alone(&status));
	lab_free(lab);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_state_since_and_error),
		cmocka_unit_test(test_flapping_is_rate_limited),
		cmocka_unit_test(test_deleted_peer),
		cmocka_unit_test(test_peer_deleted_during_a_restart),
		cmocka_unit_test(test_external_change_is_reverted),
		cmocka_unit_test(test_reasons),
		cmocka_unit_test(test_each_field_is_compared),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
