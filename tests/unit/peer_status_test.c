/*
 * BGPPeer.status.sessions, and the BGPSessions of nodes that are not Ready.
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
#include "tests/unit/cache_fill.h"

#define NS "metallb-system"
#define S  USEC_PER_SEC

struct lab {
	struct cache *cache;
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
	cache_put(lab->cache, obj);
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
	lab->cache = cache_new(&(struct cache_spec){.subscriptions = subscriptions,
						    .n_subscriptions = ARRAY_SIZE(subscriptions),
						    .on_change = on_change,
						    .user = lab,
						    .on_listed = on_listed});
	lab->status = peer_status_new(&(struct peer_status_spec){NS, wall, on_enqueue, lab});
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
	expect(lab, "tor/status {\"status\":{\"sessions\":\"1/2\"}}\n");
	put(lab, API_BGPPEER, PEER(",'status':{'sessions':'1/2'}"));
	expect(lab, "");
	put(lab, API_BGPSESSION, SESSION("node2", "Established"));
	expect(lab, "tor/status {\"status\":{\"sessions\":\"2/2\"}}\n");
	put(lab, API_BGPPEER, PEER(",'status':{'sessions':'2/2'}"));
	cache_remove(lab->cache, API_BGPSESSION, NS "/node1-tor");
	cache_remove(lab->cache, API_BGPSESSION, NS "/node2-tor");
	/* Without BGPSessions, as with the frr-k8s backend, status.sessions is removed. */
	expect(lab, "tor/status {\"status\":{\"sessions\":null}}\n");
	lab_free(lab);
}

static void test_node_errors(void **ctx)
{
	struct lab *lab = lab_new();

	(void)ctx;
	mark_synced(lab);
	for (int i = 9; i > 2; i--) {
		_cleanup_free_ char *session = xasprintf(
			"{'metadata':{'namespace':'" NS "','name':'node%d-tor'},'status':{'node':"
			"'node%d','peer':'tor','state':'Down','lastError':'e%d','address':'%s'}}",
			i, i, i, i == 4 ? "192.0.2.1" : "");

		put(lab, API_BGPSESSION, session);
	}
	expect(lab,
	       "tor/status {\"status\":{\"sessions\":\"1/9\",\"nodeErrors\":\"node node3: e3\\n"
	       "node node5: e5\\nnode node6: e6\\nnode node7: e7\\nnode node8: e8\\nand 1 "
	       "more\"}}\n");
	lab_free(lab);
	lab = lab_new();
	mark_synced(lab);
	put(lab, API_BGPPEER, PEER(",'status':{'sessions':'1/2','nodeErrors':'node node2: e'}"));
	expect(lab, "tor/status {\"status\":{\"sessions\":\"1/2\",\"nodeErrors\":null}}\n");
	lab_free(lab);
}

static void test_node_not_ready(void **ctx)
{
	static const char unknown[] =
		"node1-tor/ "
		"{\"status\":{\"state\":\"Unknown\",\"lastTransitionTime\":\"2026-01-02T03:04:"
		"05Z\","
		"\"lastError\":\"the node is not Ready: its speaker cannot report the "
		"session\"}}\n";
	struct lab *lab = lab_new();

	(void)ctx;
	mark_synced(lab);
	put(lab, API_BGPPEER, PEER(",'status':{'sessions':'1/2'}"));
	expect(lab, "");
	put(lab, API_NODE, NODE("node1", "Unknown"));
	expect(lab, unknown);
	put(lab, API_BGPSESSION, SESSION("node1", "Unknown"));
	expect(lab, "tor/status {\"status\":{\"sessions\":\"0/2\"}}\n");
	put(lab, API_BGPPEER, PEER(",'status':{'sessions':'0/2'}"));
	/* If only the kubelet is down, the speaker's report takes precedence. */
	put(lab, API_BGPSESSION, SESSION("node1", "Established"));
	expect(lab, "tor/status {\"status\":{\"sessions\":\"1/2\"}}\n");
	put(lab, API_BGPPEER, PEER(",'status':{'sessions':'1/2'}"));
	expect(lab, "");
	put(lab, API_NODE, NODE("node1", "True"));
	expect(lab, "");
	put(lab, API_NODE, NODE("node1", "Unknown"));
	expect(lab, unknown);
	lab_free(lab);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_sessions_are_counted),
		cmocka_unit_test(test_node_errors),
		cmocka_unit_test(test_node_not_ready),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
