/* SPDX-License-Identifier: Apache-2.0 */
/*
 * operator/readiness/controller.c: what the shell tells the decisions, and when it writes. The test
 * replaces the watches, the writer and decide.c, which pod_readiness_test.c covers.
 */
#include <ev.h>

#include "metallb/cache_watch.h"
#include "metallb/kube_event.h"
#include "metallb/xalloc.h"
#include "operator/readiness/controller.h"
#include "operator/readiness/decide.h"
#include "tests/unit/support/helpers.h"

enum { POLICY, PODS, LEASE, INFORMERS };

struct kube_informer {
	struct kube_informer_spec spec;
	const char *error;
	size_t count;
	bool running;
};

static struct rig {
	struct ev_loop *loop;
	struct readiness_controller *controller;
	struct kube_informer informers[INFORMERS];
	size_t n_informers;
	struct writer_spec writer;
	struct pod pod;
	bool is_down, cache_error;
	/* what the decisions were told last */
	bool has_policy, node_outdated, cache_outdated;
	unsigned n_enqueued, n_requests;
} rig;

/* ---- the API client ---- */

struct ev_loop *kube_client_loop(const struct kube_client *c)
{
	(void)c;
	return rig.loop;
}

struct kube_informer *kube_informer_new(struct kube_client *c,
					const struct kube_informer_spec *spec)
{
	(void)c;
	assert_true(rig.n_informers < INFORMERS);
	rig.informers[rig.n_informers] = (struct kube_informer){*spec, .running = true};
	return &rig.informers[rig.n_informers++];
}

struct kube_informer *kube_informer_free(struct kube_informer *i)
{
	i->running = false;
	return NULL;
}

const struct kube_store *kube_informer_store(const struct kube_informer *i)
{
	return (const void *)i;
}

size_t __wrap_kube_store_count(const struct kube_store *s);
size_t __wrap_kube_store_count(const struct kube_store *s)
{
	return ((const struct kube_informer *)(const void *)s)->count;
}

bool kube_informer_is_synced(const struct kube_informer *i)
{
	return i->running;
}

const char *kube_informer_error(const struct kube_informer *i)
{
	return i->error;
}

struct cache_watch *cache_watch_new(struct kube_client *client, struct cache *cache)
{
	(void)client;
	(void)cache;
	return NULL;
}

struct cache_watch *cache_watch_free(struct cache_watch *w)
{
	return w;
}

bool cache_watch_has_error(const struct cache_watch *w)
{
	(void)w;
	return rig.cache_error;
}

struct writer *writer_new(struct kube_client *client, const struct writer_spec *spec)
{
	(void)client;
	rig.writer = *spec;
	return NULL;
}

struct writer *writer_free(struct writer *w)
{
	return w;
}

void writer_enqueue(struct writer *w, const char *key)
{
	(void)w;
	assert_string_equal(key, "d/web");
	rig.n_enqueued++;
}

struct kube_recorder *kube_recorder_new(struct kube_client *c, const char *component,
					const char *host)
{
	(void)c;
	(void)component;
	(void)host;
	return NULL;
}

struct kube_recorder *kube_recorder_free(struct kube_recorder *r)
{
	return r;
}

void kube_recorder_event(struct kube_recorder *r, const struct kube_event_object *object,
			 const char *type, const char *reason, const char *message)
{
	(void)r;
	(void)type;
	fail_msg("unexpected Event %s on %s: %s", reason, object->name, message);
}

/* ---- decide.c ---- */

void *readiness_decode_service(struct json_object *json, struct err *err)
{
	return api_decode(API_SERVICE, json, err);
}

void readiness_count_reports(struct readiness *r)
{
	if (rig.is_down)
		table_ensure(&r->nodes, "n1", sizeof(struct down_node));
}

void down_node_pod_changed(struct down_node *node, const struct pod *before,
			   const struct pod *after)
{
	(void)node;
	(void)before;
	(void)after;
}

void down_node_lease_changed(struct down_node *node, struct json_object *lease)
{
	(void)node;
	(void)lease;
}

bool down_node_has_recovered(const struct down_node *node)
{
	(void)node;
	return !rig.is_down;
}

void readiness_select_pods(const struct readiness *r, struct table *out)
{
	const struct down_node *node = table_find(&r->nodes, "n1");

	rig.has_policy = r->has_policy;
	if (!node)
		return;
	rig.node_outdated = node->outdated;
	table_set(out, "d/web", &rig.pod);
}

void readiness_request(const struct pod *pod, bool outdated, usec_t now, usec_t wall,
		       struct write_request *request)
{
	(void)now;
	(void)wall;
	(void)request;
	assert_ptr_equal(pod, &rig.pod);
	rig.cache_outdated = outdated;
	rig.n_requests++;
}

/* ---- tests ---- */

static void notify(size_t informer)
{
	rig.informers[informer].spec.on_any(rig.informers[informer].spec.user);
}

static void update(size_t informer)
{
	notify(informer);
	ev_run(rig.loop, EVRUN_ONCE);
}

/* Returns whether the controller would now write the pod. */
static bool writes(void)
{
	unsigned before = rig.n_requests;

	rig.writer.next(rig.writer.user, "d/web", 0, NULL);
	return rig.n_requests > before;
}

static int setup(void **state)
{
	(void)state;
	rig = (struct rig){.loop = ev_loop_new(0), .is_down = true};
	rig.controller = readiness_controller_new(NULL, "ns", "speaker");
	update(POLICY);
	assert_int_equal(rig.n_enqueued, 1);
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	readiness_controller_free(rig.controller);
	ev_loop_destroy(rig.loop);
	return 0;
}

static void test_policy_binding_is_passed_on(void **state)
{
	(void)state;
	assert_false(rig.has_policy);
	rig.informers[POLICY].count = 1;
	update(POLICY);
	assert_true(rig.has_policy);
}

static void test_each_failed_watch_outdates_the_evidence(void **state)
{
	(void)state;
	for (size_t i = PODS; i <= LEASE; i++) {
		rig.informers[i].error = "timeout";
		update(i);
		assert_true(rig.node_outdated);
		rig.informers[i].error = NULL;
		update(i);
		assert_false(rig.node_outdated);
	}
	assert_true(writes() && !rig.cache_outdated);
	rig.cache_error = true;
	assert_true(writes() && rig.cache_outdated);
}

static void test_no_write_while_an_update_is_pending(void **state)
{
	(void)state;
	notify(PODS);
	assert_false(writes());
	ev_run(rig.loop, EVRUN_ONCE);
	assert_true(writes());
}

static void test_recovery_ends_the_watches_and_the_writes(void **state)
{
	(void)state;
	rig.is_down = false;
	update(LEASE);
	assert_false(rig.informers[PODS].running || rig.informers[LEASE].running);
	assert_false(writes());
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_policy_binding_is_passed_on),
		TEST(test_each_failed_watch_outdates_the_evidence),
		TEST(test_no_write_while_an_update_is_pending),
		TEST(test_recovery_ends_the_watches_and_the_writes),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
