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

#define NS "metallb-system"
#define S  USEC_PER_SEC

struct lab {
	struct world *world;
	struct peer_status *status;
	struct keep *keep;
	usec_t now;
	struct buf sent; /* "name/subresource body\n" */
};

static usec_t wall(void)
{
	return 1767323045 * S;
}

static void on_touch(void *user, const char *key)
{
	struct lab *lab = user;

	keep_touch(lab->keep, key, lab->now);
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
	world_put(lab->world, obj);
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
	static const struct world_want wants[] = {{API_BGPPEER}, {API_BGPSESSION}, {API_NODE}};
	struct lab *lab = xcalloc(1, sizeof(*lab));

	lab->now = S;
	lab->world = world_new(&(struct world_spec){.wants = wants,
						    .n_wants = ARRAY_SIZE(wants),
						    .on_change = on_change,
						    .user = lab,
						    .on_listed = on_listed});
	lab->status = peer_status_new(&(struct peer_status_spec){NS, wall, on_touch, lab});
	peer_status_set_world(lab->status, lab->world);
	struct keep_spec keep = peer_status_keep_spec(lab->status);

	lab->keep = keep_new(&keep, NULL);
	put(lab, API_BGPPEER, PEER(""));
	put(lab, API_NODE, NODE("node1", "True"));
	put(lab, API_NODE, NODE("node2", "True"));
	put(lab, API_BGPSESSION, SESSION("node1", "Established"));
	put(lab, API_BGPSESSION, SESSION("node2", "Down"));
	return lab;
}

static void lab_free(struct lab *lab)
{
	keep_free(lab->keep);
	peer_status_free(lab->status);
	world_free(lab->world);
	buf_fini(&lab->sent);
	free(lab);
}

/* Checks the requests sent within ten seconds. They succeed but do not update the cache. */
static void expect(struct lab *lab, const char *want)
{
	buf_clear(&lab->sent);
	for (usec_t end = lab->now + 10 * S; lab->now < end; lab->now += S / 10) {
		struct keep_step step;
		const char *key;

		while (keep_next(lab->keep, lab->now, &key, &step)) {
			struct kube_result result = {.ok = true, .status = 200, .message = ""};
			_cleanup_free_ char *copy = xstrdup(key);

			buf_printf(&lab->sent, "%s/%s %s\n", step.ref.name,
				   step.ref.subresource ? step.ref.subresource : "",
				   buf_str(&step.body));
			keep_step_fini(&step);
			keep_done(lab->keep, copy, &result, lab->now);
			if (end > lab->now)
				end = lab->now; /* The caller updates the cache. */
		}
	}
	assert_string_equal(buf_str(&lab->sent), want);
}

static void list(struct lab *lab)
{
	world_set_listed(lab->world, API_BGPPEER, lab->now);
	world_set_listed(lab->world, API_BGPSESSION, lab->now);
	world_set_listed(lab->world, API_NODE, lab->now);
}

static void test_sessions_are_counted(void **ctx)
{
	struct lab *lab = lab_new();

	(void)ctx;
	expect(lab, ""); /* The cache is not synced yet. */
	list(lab);
	expect(lab, "tor/status {\"status\":{\"sessions\":\"1/2\"}}\n");
	put(lab, API_BGPPEER, PEER(",'status':{'sessions':'1/2'}"));
	expect(lab, "");
	put(lab, API_BGPSESSION, SESSION("node2", "Established"));
	expect(lab, "tor/status {\"status\":{\"sessions\":\"2/2\"}}\n");
	put(lab, API_BGPPEER, PEER(",'status':{'sessions':'2/2'}"));
	world_remove(lab->world, API_BGPSESSION, NS "/node1-tor");
	world_remove(lab->world, API_BGPSESSION, NS "/node2-tor");
	expect(lab, "tor/status {\"status\":{\"sessions\":null}}\n"); /* as with frr-k8s */
	lab_free(lab);
}

static void test_a_lost_node(void **ctx)
{
	static const char unknown[] =
		"node1-tor/ {\"status\":{\"state\":\"Unknown\",\"since\":\"2026-01-02T03:04:05Z\","
		"\"lastError\":\"the node is not Ready: its speaker cannot report the "
		"session\"}}\n";
	struct lab *lab = lab_new();

	(void)ctx;
	list(lab);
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
		cmocka_unit_test(test_a_lost_node),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
