/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The status of BGPPeers, and the BGPSessions of nodes that are not Ready.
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
#include "operator/peers/peer_status.h"
#include "tests/unit/support/cache_fill.h"

#define NS "metallb-system"
#define S  USEC_PER_SEC

struct lab {
	struct cache *cache, *speakers;
	struct peer_status *status;
	struct writer_fsm *writer;
	usec_t now;
	struct buf sent; /* The requests sent, one "name/subresource body" line each. */
};

static usec_t wall(void)
{
	return 1767323045 * S;
}

static void on_enqueue(void *user, const char *key)
{
	struct lab *lab = user;

	writer_fsm_enqueue(lab->writer, key, lab->now);
}

static void on_change(void *user, enum api_kind kind, const char *key, void *before, void *after)
{
	struct lab *lab = user;

	peer_status_changed(lab->status, kind, key, before, after);
}

static const struct cache *speakers_get(void *user)
{
	return ((struct lab *)user)->speakers;
}

static void on_listed(void *user, enum api_kind kind)
{
	(void)kind;
	peer_status_listed(((struct lab *)user)->status);
}

/* Adds an object to the cache. `text` is JSON with single quotes. */
static void put(struct lab *lab, enum api_kind kind, const char *text)
{
	_cleanup_free_ char *json = xstrdup(text);
	struct err err = {0};

	for (char *p = json; *p; p++)
		*p = *p == '\'' ? '"' : *p;
	struct json_object *o = json_tokener_parse(json);
	struct api_object *obj = o ? api_decode(kind, o, &err) : NULL;

	if (!obj)
		fail_msg("%s: %s", text, err.msg);
	json_object_put(o);
	cache_put(kind == API_POD ? lab->speakers : lab->cache, obj);
	if (kind == API_POD)
		peer_status_speaker_changed(lab->status, (const struct pod *)obj);
}

#define SESSION(node, state)                                                                       \
	"{'metadata':{'namespace':'" NS "','name':'" node "-tor'},'status':{'node':'" node         \
	"','peer':'tor','state':'" state "'}}"
#define NODE(name, ready)                                                                          \
	"{'metadata':{'name':'" name "'},'status':{'conditions':[{'type':'Ready','status':'" ready \
	"'}]}}"
#define PEER(status)                                                                               \
	"{'apiVersion':'metallb.io/v1beta2','metadata':{'namespace':'" NS "','name':'tor'},"       \
	"'spec':{'myASN':1,'peerASN':2,'peerAddress':'192.0.2.1'}" status "}"

static struct lab *lab_new(void)
{
	static const struct cache_subscription subscriptions[] = {
		{API_BGPPEER}, {API_BGPSESSION}, {API_NODE}};
	struct lab *lab = xcalloc(1, sizeof(*lab));

	lab->now = S;
	lab->speakers = cache_new(&(struct cache_spec){
		.subscriptions = &(struct cache_subscription){API_POD}, .n_subscriptions = 1});
	lab->cache = cache_new(&(struct cache_spec){.subscriptions = subscriptions,
						    .n_subscriptions = ARRAY_SIZE(subscriptions),
						    .on_change = on_change,
						    .user = lab,
						    .on_listed = on_listed});
	lab->status = peer_status_new(
		&(struct peer_status_spec){NS, wall, on_enqueue, lab, speakers_get});
	peer_status_set_cache(lab->status, lab->cache);
	struct writer_spec writer = peer_status_writer_spec(lab->status);

	lab->writer = writer_fsm_new(&writer, NULL);
	put(lab, API_BGPPEER, PEER(""));
	put(lab, API_NODE, NODE("node1", "True"));
	put(lab, API_NODE, NODE("node2", "True"));
	put(lab, API_BGPSESSION, SESSION("node1", "Established"));
	put(lab, API_BGPSESSION, SESSION("node2", "Down"));
	return lab;
}

static void lab_free(struct lab *lab)
{
	writer_fsm_free(lab->writer);
	peer_status_free(lab->status);
	cache_free(lab->cache);
	cache_free(lab->speakers);
	buf_fini(&lab->sent);
	free(lab);
}

/* Checks the requests sent within ten seconds. The requests succeed but do not update the cache. */
static void expect(struct lab *lab, const char *want)
{
	buf_clear(&lab->sent);
	for (usec_t end = lab->now + 10 * S; lab->now < end; lab->now += S / 10) {
		struct write_request step;
		const char *key;

		while (writer_fsm_next(lab->writer, lab->now, &key, &step)) {
			struct kube_result result = {.ok = true, .status = 200, .message = ""};
			_cleanup_free_ char *copy = xstrdup(key);

			buf_printf(&lab->sent, "%s/%s %s\n", step.ref.name,
				   step.ref.subresource ? step.ref.subresource : "",
				   buf_str(&step.body));
			write_request_fini(&step);
			writer_fsm_done(lab->writer, copy, &result, lab->now);
			/* Stop here, so that the caller can update the cache. */
			if (end > lab->now)
				end = lab->now;
		}
	}
	assert_string_equal(buf_str(&lab->sent), want);
}

#define PATCH(up, total)                                                                           \
	"tor/status {\"status\":{\"establishedSessions\":" #up ",\"totalSessions\":" #total "}}\n"

static void mark_synced(struct lab *lab)
{
	cache_set_listed(lab->cache, API_BGPPEER);
	cache_set_listed(lab->cache, API_BGPSESSION);
	cache_set_listed(lab->cache, API_NODE);
}

static void test_sessions_are_counted(void **ctx)
{
	struct lab *lab = lab_new();

	(void)ctx;
	expect(lab, ""); /* The cache is not synced yet. */
	mark_synced(lab);
	expect(lab, PATCH(1, 2));
	put(lab, API_BGPPEER, PEER(",'status':{'establishedSessions':1,'totalSessions':2}"));
	expect(lab, "");
	put(lab, API_BGPSESSION, SESSION("node2", "Established"));
	expect(lab, PATCH(2, 2));
	put(lab, API_BGPPEER, PEER(",'status':{'establishedSessions':2,'totalSessions':2}"));
	cache_remove(lab->cache, API_BGPSESSION, NS "/node1-tor");
	cache_remove(lab->cache, API_BGPSESSION, NS "/node2-tor");
	/* Without BGPSessions, as with the frr-k8s backend, the counts are removed. */
	expect(lab, PATCH(null, null));
	lab_free(lab);
}

static void put_down(struct lab *lab, int node, const char *reason)
{
	_cleanup_free_ char *session =
		xasprintf("{'metadata':{'namespace':'" NS "','name':'node%d-tor'},'status':{'node':"
			  "'node%d','peer':'tor','state':'Down','lastError':'e%d','reason':'%s'}}",
			  node, node, node, reason);

	put(lab, API_BGPSESSION, session);
}

static void test_node_errors(void **ctx)
{
	static const char *const reasons[] = {
		[3] = "InvalidNodeValue", [4] = "",
		[5] = "DuplicatePeer",    [6] = "ForeignSession",
		[7] = "PrefixLimit",      [8] = "InvalidNodeValue",
		[9] = "InvalidNodeValue",
	};
	struct lab *lab = lab_new();

	(void)ctx;
	mark_synced(lab);
	for (int i = 9; i > 2; i--)
		put_down(lab, i, reasons[i]);
	put_down(lab, 2, "DuplicatePeer");
	expect(lab, "tor/status {\"status\":{\"establishedSessions\":1,\"totalSessions\":9,"
		    "\"nodeErrors\":["
		    "{\"node\":\"node2\",\"reason\":\"DuplicatePeer\",\"message\":\"e2\"},"
		    "{\"node\":\"node3\",\"reason\":\"InvalidNodeValue\",\"message\":\"e3\"},"
		    "{\"node\":\"node5\",\"reason\":\"DuplicatePeer\",\"message\":\"e5\"},"
		    "{\"node\":\"node6\",\"reason\":\"ForeignSession\",\"message\":\"e6\"},"
		    "{\"node\":\"node8\",\"reason\":\"InvalidNodeValue\",\"message\":\"e8\"}]}}\n");
	lab_free(lab);
	lab = lab_new();
	mark_synced(lab);
	put_down(lab, 2, "DuplicatePeer");
	put(lab, API_BGPPEER,
	    PEER(",'status':{'establishedSessions':1,'totalSessions':2,'nodeErrors':["
		 "{'node':'node2','reason':'DuplicatePeer','message':'e2'}]}"));
	expect(lab, "");
	put_down(lab, 2, "ForeignSession");
	expect(lab, "tor/status {\"status\":{\"establishedSessions\":1,\"totalSessions\":2,"
		    "\"nodeErrors\":["
		    "{\"node\":\"node2\",\"reason\":\"ForeignSession\",\"message\":\"e2\"}]}}\n");
	put_down(lab, 2, "");
	expect(lab, "tor/status {\"status\":{\"establishedSessions\":1,\"totalSessions\":2,"
		    "\"nodeErrors\":null}}\n");
	lab_free(lab);
}

static void test_foreign_session_survives_a_reboot(void **ctx)
{
	struct lab *lab = lab_new();

	(void)ctx;
	mark_synced(lab);
	put(lab, API_BGPPEER,
	    PEER(",'status':{'establishedSessions':1,'totalSessions':2,'nodeErrors':["
		 "{'node':'node2','reason':'ForeignSession','message':'e2'}]}"));
	put_down(lab, 2, "ForeignSession");
	put(lab, API_NODE, NODE("node2", "True"));
	expect(lab, "");
	put(lab, API_NODE, NODE("node2", "Unknown"));
	expect(lab,
	       "node2-tor/ {\"status\":{\"state\":\"Unknown\","
	       "\"lastTransitionTime\":\"2026-01-02T03:04:05Z\","
	       "\"lastError\":\"the node is not Ready: its speaker cannot report the session\","
	       "\"reason\":\"ForeignSession\",\"duplicateOf\":null,\"bfdState\":null}}\n");
	put(lab, API_BGPSESSION,
	    "{'metadata':{'namespace':'" NS "','name':'node2-tor'},'status':{'node':'node2',"
	    "'peer':'tor','state':'Unknown','reason':'ForeignSession'}}");
	expect(lab, "tor/status {\"status\":{\"establishedSessions\":1,\"totalSessions\":2,"
		    "\"nodeErrors\":null}}\n");
	lab_free(lab);
}

static void test_node_not_ready(void **ctx)
{
	static const char unknown[] =
		"node1-tor/ "
		"{\"status\":{\"state\":\"Unknown\",\"lastTransitionTime\":\"2026-01-02T03:04:"
		"05Z\","
		"\"lastError\":\"the node is not Ready: its speaker cannot report the "
		"session\",\"reason\":null,\"duplicateOf\":null,\"bfdState\":null}}\n";
	struct lab *lab = lab_new();

	(void)ctx;
	mark_synced(lab);
	put(lab, API_BGPPEER, PEER(",'status':{'establishedSessions':1,'totalSessions':2}"));
	expect(lab, "");
	put(lab, API_NODE, NODE("node1", "Unknown"));
	expect(lab, unknown);
	put(lab, API_BGPSESSION, SESSION("node1", "Unknown"));
	expect(lab, PATCH(0, 2));
	put(lab, API_BGPPEER, PEER(",'status':{'establishedSessions':0,'totalSessions':2}"));
	/* If only the kubelet is down, the speaker's report takes precedence. */
	put(lab, API_BGPSESSION, SESSION("node1", "Established"));
	expect(lab, PATCH(1, 2));
	put(lab, API_BGPPEER, PEER(",'status':{'establishedSessions':1,'totalSessions':2}"));
	expect(lab, "");
	put(lab, API_NODE, NODE("node1", "True"));
	expect(lab, "");
	put(lab, API_NODE, NODE("node1", "Unknown"));
	expect(lab, unknown);
	lab_free(lab);
}

/* Returns the number of DELETE requests within the time. All requests succeed. */
static unsigned deletions(struct lab *lab, usec_t duration)
{
	unsigned n = 0;

	for (usec_t end = lab->now + duration; lab->now < end; lab->now += S / 10) {
		struct kube_result result = {.ok = true, .status = 200, .message = ""};
		struct write_request step;
		const char *key;

		while (writer_fsm_next(lab->writer, lab->now, &key, &step)) {
			_cleanup_free_ char *copy = xstrdup(key);

			n += step.verb == WRITER_DELETE;
			write_request_fini(&step);
			writer_fsm_done(lab->writer, copy, &result, lab->now);
		}
	}
	return n;
}

static void test_session_of_a_removed_speaker_is_deleted(void **ctx)
{
	struct lab *lab = lab_new();

	(void)ctx;
	mark_synced(lab);
	put_down(lab, 2, "ForeignSession");
	assert_int_equal(deletions(lab, 100 * S), 0); /* The pods are not listed yet. */
	cache_set_listed(lab->speakers, API_POD);
	peer_status_listed(lab->status);
	assert_int_equal(deletions(lab, 25 * S), 0);
	put(lab, API_POD,
	    "{'metadata':{'namespace':'" NS "','name':'s'},'spec':{'nodeName':'node2'}}");
	assert_int_equal(deletions(lab, 100 * S), 0);
	cache_remove(lab->speakers, API_POD, NS "/s");
	put(lab, API_NODE, NODE("node2", "False"));
	assert_int_equal(deletions(lab, 100 * S), 0);
	cache_remove(lab->cache, API_NODE, "node2");
	assert_int_equal(deletions(lab, 25 * S), 0);
	assert_int_equal(deletions(lab, 10 * S), 1);
	lab_free(lab);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_sessions_are_counted),
		cmocka_unit_test(test_session_of_a_removed_speaker_is_deleted),
		cmocka_unit_test(test_node_errors),
		cmocka_unit_test(test_node_not_ready),
		cmocka_unit_test(test_foreign_session_survives_a_reboot),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
