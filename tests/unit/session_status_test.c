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
#include "speaker/plan/session_status.h"

#define NS   "metallb-system"
#define S    USEC_PER_SEC
#define WALL (1767323045 * S) /* 2026-01-02T03:04:05Z, at time 0 */

struct lab {
	struct options opt;
	struct bgp_router router;
	struct world *world;
	struct session_status *status;
	struct keep *keep;
	usec_t now;
	struct buf sent; /* "VERB name body\n" */
	unsigned writes, version;
	bool accepts; /* Writes are applied to the cache. */
};

static void zeros(void *user, void *buf, size_t n)
{
	(void)user;
	memset(buf, 0, n);
}

static const struct random_source no_chance = {zeros, NULL};

static void on_touch(void *user, const char *key)
{
	struct lab *lab = user;

	keep_touch(lab->keep, key, lab->now);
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
	world_put(lab->world, obj);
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
	static const struct world_want wants[] = {{API_BGPSESSION, .optional = true}};
	struct lab *lab = xcalloc(1, sizeof(*lab));

	lab->opt.node_name = "node1";
	lab->opt.pod_name = "speaker-1";
	lab->opt.ns = NS;
	lab->now = S;
	lab->accepts = true;
	bgp_router_init(&lab->router, &no_chance, "node1", false);
	lab->world = world_new(&(struct world_spec){
		.wants = wants, .n_wants = 1, .on_change = on_change, .user = lab});
	lab->status = session_status_new(&(struct session_status_spec){
		&lab->opt, lab->world, &lab->router, &no_chance, on_touch, lab});
	struct keep_spec keep = session_status_keep_spec(lab->status);

	lab->keep = keep_new(&keep, NULL);
	put(lab, API_POD, "{'metadata':{'namespace':'" NS "','name':'speaker-1','uid':'u1'}}");
	return lab;
}

static void lab_free(struct lab *lab)
{
	keep_free(lab->keep);
	session_status_free(lab->status);
	world_free(lab->world);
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
static struct json_object *serve(struct lab *lab, const struct keep_step *step)
{
	struct json_object *o = json_tokener_parse(buf_str(&step->body)), *meta;
	char version[16];

	if (step->verb == KEEP_MERGE) {
		meta = json_object_new_object();
		json_object_object_add(meta, "name", json_object_new_string(step->ref.name));
		json_object_object_add(o, "metadata", meta);
	}
	meta = kube_json_get(o, "metadata");
	if (step->verb == KEEP_CREATE)
		json_object_object_add(meta, "name",
				       json_object_new_string(kube_json_str(meta, "generateName")));
	json_object_object_add(meta, "namespace", json_object_new_string(NS));
	snprintf(version, sizeof(version), "%u", ++lab->version);
	json_object_object_add(meta, "resourceVersion", json_object_new_string(version));
	/* In a merge patch, null deletes a field. */
	struct json_object *status = kube_json_get(o, "status");
	static const char *const members[] = {"address", "vrf", "lastError"};

	for (size_t i = 0; i < ARRAY_SIZE(members); i++)
		if (!kube_json_get(status, members[i]))
			json_object_object_del(status, members[i]);
	return o;
}

static void run(struct lab *lab, usec_t time)
{
	static const char *const verbs[] = {
		[KEEP_CREATE] = "create", [KEEP_MERGE] = "merge", [KEEP_DELETE] = "delete"};

	for (usec_t end = lab->now + time; lab->now < end; lab->now += S / 10) {
		struct keep_step step;
		const char *key;

		while (keep_next(lab->keep, lab->now, &key, &step)) {
			struct kube_result result = {.ok = true, .status = 200, .message = ""};
			_cleanup_free_ char *name =
				step.ref.name ? kube_key(NS, step.ref.name) : NULL;
			_cleanup_free_ char *copy = xstrdup(key);

			lab->writes++;
			buf_printf(&lab->sent, "%s %s %s\n", verbs[step.verb],
				   step.ref.name ? step.ref.name : "", buf_str(&step.body));
			result.body = step.verb != KEEP_DELETE ? serve(lab, &step) : NULL;
			if (result.body && lab->accepts)
				put_json(lab, API_BGPSESSION, result.body);
			keep_step_fini(&step);
			keep_done(lab->keep, copy, &result, lab->now);
			if (!result.body)
				world_remove(lab->world, API_BGPSESSION, name);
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
static void turn(struct lab *lab, const char *peer, bool up, const char *why)
{
	struct bgp_event ev = {.type = up ? BGP_EVENT_UP : BGP_EVENT_DOWN};
	struct bgp_peer *p = bgp_router_find(&lab->router, peer);

	snprintf(ev.peer, sizeof(ev.peer), "%s", peer);
	snprintf(ev.text, sizeof(ev.text), "%s", why);
	snprintf(p->last_error, sizeof(p->last_error), "%s", why);
	p->conn[0].fsm.state = up ? BGP_ST_ESTABLISHED : BGP_ST_IDLE;
	p->turned = lab->now;
	session_status_event(lab->status, &ev, lab->now, WALL + lab->now);
}

static const struct bgp_session_status *session(struct lab *lab, const char *name)
{
	return world_find(lab->world, API_BGPSESSION, NS, name);
}

static void test_state_since_and_error(void **ctx)
{
	struct lab *lab = lab_new();

	(void)ctx;
	peers_set(lab, 1);
	run(lab, 10 * S);
	assert_int_equal(lab->writes, 0); /* The CRD is not installed yet. */
	world_set_listed(lab->world, API_BGPSESSION, lab->now);
	run(lab, 10 * S);
	assert_int_equal(lab->writes, 1);
	expect(lab, "\"generateName\":\"node1-tor-a-\"");
	expect(lab, "\"uid\":\"u1\"");
	expect(lab, "\"state\":\"Connecting\",\"since\":\"2026-01-02T03:04:06Z\","
		    "\"address\":\"192.0.2.1\"}");
	turn(lab, "tor-a", true, "");
	run(lab, 10 * S);
	assert_string_equal(session(lab, "node1-tor-a-")->state, BGP_SESSION_ESTABLISHED);
	turn(lab, "tor-a", false, "hold timer expired");
	run(lab, 10 * S);
	assert_string_equal(session(lab, "node1-tor-a-")->state, BGP_SESSION_DOWN);
	assert_string_equal(session(lab, "node1-tor-a-")->last_error, "hold timer expired");
	turn(lab, "tor-a", true, "");
	run(lab, 10 * S);
	assert_string_equal(session(lab, "node1-tor-a-")->last_error, "hold timer expired");
	assert_int_equal(lab->writes, 4);
	run(lab, 600 * S);
	assert_int_equal(lab->writes, 4);
	lab_free(lab);
}

static void test_flapping_is_written_seldom(void **ctx)
{
	struct lab *lab = lab_new();

	(void)ctx;
	world_set_listed(lab->world, API_BGPSESSION, lab->now);
	peers_set(lab, 1);
	for (int i = 0; i < 600; i++) {
		turn(lab, "tor-a", i % 2, "connection refused");
		run(lab, S);
	}
	assert_in_range(lab->writes, 10, 30);
	run(lab, 40 * S); /* The final state is eventually written. */
	assert_string_equal(session(lab, "node1-tor-a-")->state, BGP_SESSION_ESTABLISHED);
	lab_free(lab);
}

static void test_a_peer_that_is_gone(void **ctx)
{
	struct lab *lab = lab_new();

	(void)ctx;
	world_set_listed(lab->world, API_BGPSESSION, lab->now);
	/* Leftovers from a previous speaker and from a create whose response was lost. */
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

/* A running speaker overwrites the Unknown state that the operator sets for unready nodes. */
static void test_what_others_write(void **ctx)
{
	struct lab *lab = lab_new();

	(void)ctx;
	world_set_listed(lab->world, API_BGPSESSION, lab->now);
	peers_set(lab, 1);
	turn(lab, "tor-a", true, "");
	run(lab, 10 * S);
	put(lab, API_BGPSESSION,
	    "{'metadata':{'namespace':'" NS "','name':'node1-tor-a-','resourceVersion':'x'},"
	    "'status':{'peer':'tor-a','node':'node1','state':'Unknown'}}");
	run(lab, 10 * S);
	assert_string_equal(session(lab, "node1-tor-a-")->state, BGP_SESSION_ESTABLISHED);
	lab_free(lab);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_state_since_and_error),
		cmocka_unit_test(test_flapping_is_written_seldom),
		cmocka_unit_test(test_a_peer_that_is_gone),
		cmocka_unit_test(test_what_others_write),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
