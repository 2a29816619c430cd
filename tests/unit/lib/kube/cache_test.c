/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The cache's watch requests and responses for full objects and for the Table format. The Table
 * rows are shortened captures from kube-apiserver 1.20.
 */
#include "metallb/cache.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "lib/kube/cache/watch.h"
#include "metallb/xalloc.h"

#define COLUMN(name) "{\"name\":\"" name "\"}"
#define COLUMNS                                                                                    \
	"[{\"name\":\"Name\"},{\"name\":\"Status\"},{\"name\":\"Roles\"},{\"name\":\"Age\"},"      \
	"{\"name\":\"Version\"},{\"name\":\"Internal-IP\"},{\"name\":\"External-IP\"}]"
#define TABLE_OF(columns, rv, rows)                                                                \
	"{\"kind\":\"Table\",\"metadata\":{\"resourceVersion\":\"" rv                              \
	"\"},\"columnDefinitions\":" columns ",\"rows\":[" rows "]}"
#define TABLE(rv, rows) TABLE_OF(COLUMNS, rv, rows)
#define ROW(name, rv, status, label)                                                               \
	"{\"cells\":[\"" name "\",\"" status "\",\"\\u003cnone\\u003e\",\"10d\",\"v1.20.2\","      \
	"\"10.0.0.7\",\"192.0.2.7\",\"Debian GNU/Linux 12 (bookworm)\",\"6.1.0-30-amd64\","        \
	"\"containerd://1.6.20\"],\"object\":{\"kind\":\"PartialObjectMetadata\",\"apiVersion\":"  \
	"\"meta.k8s.io/v1\",\"metadata\":{\"name\":\"" name "\",\"uid\":\"u\","                    \
	"\"resourceVersion\":\"" rv "\",\"labels\":{\"zone\":\"" label "\"}}}}"
#define NODE(name, rv, network)                                                                    \
	"{\"metadata\":{\"name\":\"" name "\",\"uid\":\"u\",\"resourceVersion\":\"" rv "\"},"      \
	"\"status\":{\"conditions\":[{\"type\":\"NetworkUnavailable\",\"status\":\"" network       \
	"\"}]}}"
#define LIST(rv, items)     "{\"metadata\":{\"resourceVersion\":\"" rv "\"},\"items\":[" items "]}"
#define EVENT(type, object) "{\"type\":\"" type "\",\"object\":" object "}\n"

/* A cache and its watches, without an event loop. */
struct lab {
	struct cache *cache;
	struct kube_watch *watches[3];
	const char *path;
	usec_t now;
	unsigned n_synced, n_changes;
};

static void fill_zero(void *user, void *buf, size_t n)
{
	(void)user;
	memset(buf, 0, n);
}

static const struct random_source random_none = {fill_zero, NULL};

static void on_node(void *user, const char *key, void *before, void *after)
{
	((struct lab *)user)->n_changes++;
	cache_changed(((struct lab *)user)->cache, API_NODE, key, before, after);
}

static void on_service(void *user, const char *key, void *before, void *after)
{
	cache_changed(((struct lab *)user)->cache, API_SERVICE, key, before, after);
}

static void on_synced(void *user)
{
	((struct lab *)user)->n_synced++;
}

static void lab_init_with(struct lab *lab, const struct cache_subscription *subscriptions, size_t n)
{
	struct kube_watch_hooks hooks = {.random = &random_none};
	struct kube_informer_spec spec;
	enum api_kind kind;

	*lab = (struct lab){.now = USEC_PER_SEC};
	lab->cache = cache_new(&(struct cache_spec){.subscriptions = subscriptions,
						    .n_subscriptions = n,
						    .on_synced = on_synced,
						    .user = lab});
	for (size_t i = 0; cache_informer_spec(lab->cache, i, &kind, &spec); i++) {
		spec.on_change = kind == API_NODE ? on_node : on_service;
		spec.user = lab;
		lab->watches[i] = kube_watch_new(&spec, &hooks);
	}
}

static void lab_init(struct lab *lab)
{
	static const struct cache_subscription subscriptions[] = {
		{API_NODE, .only = "own"},
		{API_NODE, .except = "own", .as_table = true},
		{API_SERVICE, .field_selector = "spec.type=LoadBalancer",
		 .decode = cache_decode_load_balancer, .prefilter = cache_load_balancer_prefilter},
	};

	lab_init_with(lab, subscriptions, ARRAY_SIZE(subscriptions));
}

static void lab_fini(struct lab *lab)
{
	for (size_t i = 0; i < ARRAY_SIZE(lab->watches); i++)
		kube_watch_free(lab->watches[i]);
	cache_free(lab->cache);
}

/* Asserts that the next request path of watch `i` contains `part`. */
static void assert_request(struct lab *lab, size_t i, const char *part)
{
	enum kube_watch_action action;

	if (kube_watch_deadline(lab->watches[i]) > lab->now)
		lab->now = kube_watch_deadline(lab->watches[i]);
	kube_watch_tick(lab->watches[i], lab->now);
	while ((action = kube_watch_output(lab->watches[i], lab->now, &lab->path)) ==
	       KUBE_WATCH_STOP)
		;
	assert_int_equal(action, KUBE_WATCH_START);
	if (!strstr(lab->path, part))
		fail_msg("%s is not in %s", part, lab->path);
}

static void respond(struct lab *lab, size_t i, int status, const char *text)
{
	kube_watch_recv_head(lab->watches[i], lab->now, status, 0);
	assert_true(kube_watch_recv_body(lab->watches[i], lab->now, text, strlen(text)));
	kube_watch_recv_end(lab->watches[i], lab->now, NULL);
}

/* Expects a watch request immediately after the list, and delivers events to it. */
static void events(struct lab *lab, size_t i, const char *text)
{
	assert_int_equal(kube_watch_output(lab->watches[i], lab->now, &lab->path),
			 KUBE_WATCH_START);
	assert_non_null(strstr(lab->path, "watch=true"));
	kube_watch_recv_head(lab->watches[i], lab->now, 200, 0);
	assert_true(kube_watch_recv_body(lab->watches[i], lab->now, text, strlen(text)));
}

static const struct node *node(const struct lab *lab, const char *name)
{
	return cache_find(lab->cache, API_NODE, NULL, name);
}

/* Lists the local Node in full and the other Nodes in Table format. */
static void list_nodes(struct lab *lab)
{
	assert_request(lab, 0, "fieldSelector=metadata.name%3Down&");
	assert_non_null(strstr(kube_watch_accept(lab->watches[0]), "protobuf"));
	respond(lab, 0, 200, LIST("9", NODE("own", "3", "True")));
	assert_request(lab, 1, "fieldSelector=metadata.name%21%3Down&");
	assert_non_null(strstr(kube_watch_accept(lab->watches[1]), "as=Table"));
	respond(lab, 1, 200,
		TABLE("9", ROW("a", "4", "Ready,SchedulingDisabled",
			       "x") "," ROW("b", "5", "NotReady", "x")));
}

static void test_other_nodes_use_table_format(void **state)
{
	struct lab lab;

	(void)state;
	lab_init(&lab);
	list_nodes(&lab);
	assert_true(node(&lab, "own")->network_unavailable);
	assert_true(node(&lab, "a")->ready);
	assert_false(node(&lab, "b")->ready);
	assert_int_equal(node(&lab, "a")->addresses.n, 2);
	assert_string_equal(node(&lab, "a")->addresses.items[0], "10.0.0.7");
	events(&lab, 1,
	       EVENT("MODIFIED", TABLE("12", ROW("a", "12", "NotReady", "y")))
		       EVENT("DELETED", TABLE("13", ROW("b", "13", "NotReady", "x"))));
	assert_string_equal(labels_get(&node(&lab, "a")->obj.meta.labels, "zone"), "y");
	assert_false(node(&lab, "a")->ready);
	assert_null(node(&lab, "b"));
	/* The watch for other Nodes does not affect the local Node. */
	assert_non_null(node(&lab, "own"));
	lab_fini(&lab);
}

/* Switching between Table format and full objects resumes the watch and loses no Node. */
static void test_detail_can_be_changed(void **state)
{
	struct lab lab;

	(void)state;
	lab_init(&lab);
	list_nodes(&lab);
	events(&lab, 1, EVENT("BOOKMARK", TABLE("20", ROW("", "20", "Unknown", ""))));
	kube_watch_prefer(lab.watches[1], cache_source_index(false));
	assert_int_equal(kube_watch_deadline(lab.watches[1]), 0);
	assert_request(&lab, 1, "watch=true&allowWatchBookmarks=true&resourceVersion=20");
	assert_non_null(strstr(kube_watch_accept(lab.watches[1]), "protobuf"));
	kube_watch_recv_head(lab.watches[1], lab.now, 200, 0);
	kube_watch_relist(lab.watches[1]);
	assert_request(&lab, 1, "fieldSelector=metadata.name%21%3Down&limit");
	assert_non_null(node(&lab, "a"));
	respond(&lab, 1, 200, LIST("21", NODE("a", "4", "True") "," NODE("b", "5", "False")));
	/* The Node is updated although its resourceVersion is the same. */
	assert_true(node(&lab, "a")->network_unavailable);
	assert_false(node(&lab, "b")->network_unavailable);
	assert_non_null(node(&lab, "own"));
	kube_watch_prefer(lab.watches[1], cache_source_index(true));
	assert_request(&lab, 1, "resourceVersion=21");
	assert_non_null(strstr(kube_watch_accept(lab.watches[1]), "as=Table"));
	kube_watch_recv_head(lab.watches[1], lab.now, 200, 0);
	const char *text = EVENT("MODIFIED", TABLE("22", ROW("a", "22", "Ready", "x")));

	assert_true(kube_watch_recv_body(lab.watches[1], lab.now, text, strlen(text)));
	assert_false(node(&lab, "a")->network_unavailable);
	assert_non_null(node(&lab, "b"));
	lab_fini(&lab);
}

#define CELLS(name, status, age, ip)                                                               \
	"{\"cells\":[\"" name "\",\"" status "\",\"\\u003cnone\\u003e\",\"" age                    \
	"\",\"v1.20.2\",\"" ip "\",\"\\u003cnone\\u003e\"],\"object\":null}"
#define FULL_NODE(name, rv, more)                                                                  \
	"{\"metadata\":{\"name\":\"" name "\",\"uid\":\"u\",\"resourceVersion\":\"" rv "\"},"      \
	"\"status\":{\"conditions\":[{\"type\":\"Ready\",\"status\":\"True\"}],\"addresses\":["    \
	"{\"type\":\"InternalIP\",\"address\":\"10.0.0.7\"}" more "]}}"

/*
 * When Nodes are watched as Table rows without metadata, kubelet heartbeats do not change the
 * cache. Secondary node IPs appear only after a list of full Node objects.
 */
static void test_nodes_without_metadata(void **state)
{
	static const struct cache_subscription want = {API_NODE, .no_metadata = true,
						       .full_lists = true};
	struct lab lab;

	(void)state;
	lab_init_with(&lab, &want, 1);
	assert_request(&lab, 0, "nodes?includeObject=None&limit=500&resourceVersion=0");
	respond(&lab, 0, 200, TABLE("9", CELLS("a", "Ready", "10d", "10.0.0.7")));
	assert_int_equal(node(&lab, "a")->addresses.n, 1);
	events(&lab, 0,
	       EVENT("MODIFIED", TABLE("12", CELLS("a", "Ready", "11d", "10.0.0.7")))
		       EVENT("ADDED", TABLE("13", CELLS("b", "Ready", "1s", "10.0.0.8"))));
	assert_int_equal(lab.n_changes, 2);

	kube_watch_prefer(lab.watches[0], cache_source_index(false));
	kube_watch_relist(lab.watches[0]);
	assert_request(&lab, 0, "nodes?limit=500&resourceVersion=0");
	assert_non_null(strstr(kube_watch_accept(lab.watches[0]), "protobuf"));
	respond(&lab, 0, 200,
		LIST("14",
		     FULL_NODE("a", "12", ",{\"type\":\"InternalIP\",\"address\":\"fd00::7\"}")));
	assert_int_equal(node(&lab, "a")->addresses.n, 2);
	assert_null(node(&lab, "b"));
	events(&lab, 0, EVENT("MODIFIED", TABLE("15", CELLS("a", "NotReady", "12d", "10.0.0.7"))));
	assert_non_null(strstr(lab.path, "includeObject=None"));
	assert_false(node(&lab, "a")->ready);
	assert_string_equal(node(&lab, "a")->addresses.items[1], "fd00::7");
	const char *text = EVENT("MODIFIED", TABLE("16", CELLS("a", "Ready", "12d", "10.0.0.9")))
		EVENT("DELETED", TABLE("17", CELLS("a", "Ready", "12d", "10.0.0.9")));

	lab.n_changes = 0;
	assert_true(kube_watch_recv_body(lab.watches[0], lab.now, text, strlen(text)));
	assert_int_equal(lab.n_changes, 2);
	assert_null(node(&lab, "a"));
	lab_fini(&lab);
}

static void test_removed_external_ip(void **state)
{
	static const struct cache_subscription want = {API_NODE, .no_metadata = true,
						       .full_lists = true};
	struct lab lab;

	(void)state;
	lab_init_with(&lab, &want, 1);
	assert_request(&lab, 0, "nodes?includeObject=None");
	respond(&lab, 0, 200, TABLE("9", ROW("a", "4", "Ready", "x")));
	assert_int_equal(node(&lab, "a")->addresses.n, 2);
	events(&lab, 0, EVENT("MODIFIED", TABLE("12", CELLS("a", "Ready", "10d", "10.0.0.7"))));
	assert_int_equal(node(&lab, "a")->addresses.n, 1);
	lab_fini(&lab);
}

#define REORDERED "[" COLUMN("Roles") "," COLUMN("Status") "," COLUMN("Name") "]"

static void test_node_columns(void **state)
{
	static const struct cache_subscription want = {API_NODE, .no_metadata = true,
						       .full_lists = true};
	struct lab lab;

	(void)state;
	lab_init_with(&lab, &want, 1);
	assert_request(&lab, 0, "nodes?includeObject=None");
	respond(&lab, 0, 200, TABLE("9", CELLS("192.0.2.1", "Ready", "10d", "10.0.0.7")));
	assert_int_equal(node(&lab, "192.0.2.1")->addresses.n, 1);
	assert_string_equal(node(&lab, "192.0.2.1")->addresses.items[0], "10.0.0.7");
	events(&lab, 0,
	       EVENT("ADDED",
		     TABLE_OF(REORDERED, "10", "{\"cells\":[\"Ready\",\"NotReady\",\"a\"]}"))
		       EVENT("ADDED",
			     TABLE_OF("null", "11", "{\"cells\":[\"\",\"Ready\",\"b\"]}")));
	assert_false(node(&lab, "a")->ready);
	assert_true(node(&lab, "b")->ready);
	lab_fini(&lab);
}

static void on_label(void *user, const char *key, void *before, void *after)
{
	(void)before;
	(void)after;
	cache_labels_changed(((struct lab *)user)->cache, key);
}

static const char *zone(const struct lab *lab, const char *name)
{
	return labels_get(&node(lab, name)->obj.meta.labels, "zone");
}

/* Labels come from a separate watch that selects only the Nodes with that label key. */
static void test_label_watch(void **state)
{
	static const struct cache_subscription want = {API_NODE, .except = "own",
						       .no_metadata = true};
	struct kube_watch_hooks hooks = {.random = &random_none};
	struct kube_informer_spec spec;
	struct lab lab;

	(void)state;
	lab_init_with(&lab, &want, 1);
	assert_request(&lab, 0, "limit");
	respond(&lab, 0, 200,
		TABLE("9", CELLS("a", "Ready", "1d", "10.0.0.7") "," CELLS("b", "Ready", "1d",
									   "10.0.0.8")));
	assert_false(cache_has_labels(lab.cache, "zone"));
	size_t i = cache_labels_add(lab.cache, "zone", &spec);

	spec.on_change = on_label;
	spec.user = &lab;
	lab.watches[1] = kube_watch_new(&spec, &hooks);
	assert_request(&lab, 1, "nodes?labelSelector=zone&fieldSelector=metadata.name%21%3Down&");
	lab.n_changes = 0;
	respond(&lab, 1, 200, TABLE("9", ROW("a", "4", "Ready", "x")));
	cache_labels_listed(lab.cache, i);
	assert_true(cache_has_labels(lab.cache, "zone"));
	assert_string_equal(zone(&lab, "a"), "x");
	assert_null(zone(&lab, "b"));
	assert_int_equal(node(&lab, "a")->addresses.n, 1);

	/* Either watch may deliver its event first. */
	events(&lab, 1,
	       EVENT("MODIFIED", TABLE("12", ROW("a", "12", "Ready", "y")))
		       EVENT("ADDED", TABLE("13", ROW("c", "13", "Ready", "z"))));
	assert_string_equal(zone(&lab, "a"), "y");
	assert_null(node(&lab, "c"));
	events(&lab, 0,
	       EVENT("MODIFIED", TABLE("12", CELLS("a", "NotReady", "1d", "10.0.0.7")))
		       EVENT("ADDED", TABLE("13", CELLS("c", "Ready", "1s", "10.0.0.9"))));
	assert_string_equal(zone(&lab, "a"), "y");
	assert_string_equal(zone(&lab, "c"), "z");

	const char *text = EVENT("DELETED", TABLE("14", ROW("c", "14", "Ready", "z")));

	assert_true(kube_watch_recv_body(lab.watches[1], lab.now, text, strlen(text)));
	assert_null(zone(&lab, "c")); /* Only the label was removed. */
	lab.watches[1] = kube_watch_free(lab.watches[1]);
	cache_labels_remove(lab.cache, i);
	assert_null(zone(&lab, "a"));
	lab_fini(&lab);
}

/* A server without Table support returns full objects. */
static void test_server_without_tables(void **state)
{
	struct lab lab;

	(void)state;
	lab_init(&lab);
	assert_request(&lab, 1, "limit");
	respond(&lab, 1, 200, LIST("9", NODE("a", "4", "True")));
	assert_true(node(&lab, "a")->network_unavailable);
	lab_fini(&lab);
}

#define SERVICE(name, type)                                                                        \
	"{\"metadata\":{\"namespace\":\"d\",\"name\":\"" name "\",\"resourceVersion\":\"1\"},"     \
	"\"spec\":{\"type\":\"" type "\"}}"

static void test_field_selector_fallback(void **state)
{
	struct lab lab;

	(void)state;
	lab_init(&lab);
	assert_request(&lab, 2, "fieldSelector=spec.type%3DLoadBalancer&");
	respond(&lab, 2, 400, "{\"message\":\"field label not supported: spec.type\"}");
	assert_int_equal(kube_watch_output(lab.watches[2], lab.now, &lab.path), KUBE_WATCH_START);
	assert_null(strstr(lab.path, "fieldSelector"));
	respond(&lab, 2, 200,
		LIST("9", SERVICE("a", "ClusterIP") "," SERVICE("b", "LoadBalancer")));
	assert_null(cache_find(lab.cache, API_SERVICE, "d", "a"));
	assert_non_null(cache_find(lab.cache, API_SERVICE, "d", "b"));
	assert_null(kube_watch_error(lab.watches[2]));
	lab_fini(&lab);
}

/* A kind with two watches is synced only after both lists complete. */
static void test_sync_waits_for_both_lists(void **state)
{
	struct lab lab;

	(void)state;
	lab_init(&lab);
	cache_set_listed(lab.cache, API_SERVICE);
	cache_set_listed(lab.cache, API_NODE);
	assert_false(cache_is_synced(lab.cache));
	cache_set_listed(lab.cache, API_NODE);
	assert_true(cache_is_synced(lab.cache));
	assert_int_equal(lab.n_synced, 1);
	lab_fini(&lab);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_other_nodes_use_table_format),
		cmocka_unit_test(test_detail_can_be_changed),
		cmocka_unit_test(test_nodes_without_metadata),
		cmocka_unit_test(test_removed_external_ip),
		cmocka_unit_test(test_node_columns),
		cmocka_unit_test(test_label_watch),
		cmocka_unit_test(test_server_without_tables),
		cmocka_unit_test(test_field_selector_fallback),
		cmocka_unit_test(test_sync_waits_for_both_lists),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
