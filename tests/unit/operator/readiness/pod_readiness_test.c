/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests of markPodsNotReady: the speakers' down reports and the operator's decisions.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#include "metallb/down_report.h"
#include "metallb/json.h"
#include "metallb/xalloc.h"
#include "operator/readiness/decide.h"
#include "speaker/status/down_reporter.h"
#include "tests/sim/mesh.h"
#include "tests/unit/support/cache_fill.h"

#define AT_20 "'1970-01-01T00:00:20Z'"
#define AT_05 "'1970-01-01T00:00:05Z'"
#define HTTP  "{'name':'http', 'port':80}"
#define DNS   "{'name':'dns', 'port':53}"

/* Adds an object, given as JSON with single quotes. */
static void __attribute__((format(printf, 3, 4)))
put(struct cache *cache, enum api_kind kind, const char *fmt, ...)
{
	struct err err;
	va_list ap;

	va_start(ap, fmt);
	_cleanup_free_ char *text = xvasprintf(fmt, ap);

	va_end(ap);
	_cleanup_(json_putp) json_object *json = json_tokener_parse(text);
	struct api_object *object = api_decode(kind, json, &err);

	if (!object)
		fail_msg("%s: %s", text, err.msg);
	cache_put(cache, object);
}

static struct cache *cache_of_all_kinds(void)
{
	static const struct cache_subscription kinds[] = {
		{API_POD}, {API_CONFIGURATIONSTATE}, {API_ENDPOINTSLICE}, {API_SERVICE}};

	return cache_new(&(struct cache_spec){kinds, ARRAY_SIZE(kinds)});
}

static void put_pod(struct cache *cache, const char *name, const char *node, const char *ip,
		    const char *ready)
{
	put(cache, API_POD,
	    "{'metadata':{'namespace':'ns', 'name':'%s', 'resourceVersion':'7'}, "
	    "'spec':{'nodeName':'%s'}, 'status':{'podIPs':[{'ip':'%s'}], "
	    "'conditions':[{'type':'Initialized', 'status':'True'}, {'type':'Ready', %s}]}}",
	    name, node, ip, ready);
}

/* ---- the operator ---- */

struct fixture {
	struct cache *cache, *pods;
	struct readiness r;
};

/* Adds an EndpointSlice with one endpoint. `pod` is its targetRef, or NULL. */
static void put_slice_of(struct fixture *f, const char *pod, const char *service, const char *node,
			 const char *ip, bool ready, const char *port)
{
	_cleanup_(buf_fini) struct buf target = {0};

	if (pod)
		buf_printf(&target, "'targetRef':{'kind':'Pod', 'name':'%s'}, ", pod);
	put(f->cache, API_ENDPOINTSLICE,
	    "{'metadata':{'namespace':'ns', 'name':'%s-%s', "
	    "'labels':{'kubernetes.io/service-name':'%s'}}, 'addressType':'%s', 'ports':[%s], "
	    "'endpoints':[{%s'addresses':['%s'], 'nodeName':'%s', 'conditions':{'ready':%s}}]}",
	    service, ip, service, strchr(ip, ':') ? "IPv6" : "IPv4", port, buf_str(&target), ip,
	    node, ready ? "true" : "false");
}

static void put_slice(struct fixture *f, const char *service, const char *node, const char *ip,
		      bool ready, const char *port)
{
	put_slice_of(f, "web", service, node, ip, ready, port);
}

static void put_report(struct fixture *f, const char *state, const char *report)
{
	_cleanup_(buf_fini) struct buf quoted = {0};

	json_write(&quoted, "%s", report);
	put(f->cache, API_CONFIGURATIONSTATE,
	    "{'metadata':{'namespace':'ns', 'name':'%s', 'annotations':{'%s':%s}}}", state,
	    DOWN_REPORT_ANNOTATION, buf_str(&quoted));
}

/* Lets the last `count` of `n` speakers write the same report. */
static void put_reports(struct fixture *f, size_t n, size_t count, const char *report)
{
	for (size_t i = n - count; i < n; i++) {
		_cleanup_free_ char *name = xasprintf("speaker-n%zu", i);

		put_report(f, name, report);
	}
}

/* Speakers on n0, n1, ..., and the Service "web" with one endpoint each on n0 and n1. */
static void fixture_init_unsynced(struct fixture *f, size_t n_speakers)
{
	*f = (struct fixture){cache_of_all_kinds(), cache_of_all_kinds()};
	f->r = (struct readiness){f->cache, .has_policy = true};
	for (size_t i = 0; i < n_speakers; i++) {
		_cleanup_free_ char *node = xasprintf("n%zu", i);

		put_pod(f->cache, node, node, "192.0.2.1", "'status':'True'");
	}
	put_pod(f->pods, "web", "n0", "10.0.0.1", "'status':'True'");
	put_slice(f, "web", "n0", "10.0.0.1", true, HTTP);
	put_slice(f, "web", "n1", "10.0.1.1", true, HTTP);
}

static void fixture_sync(struct fixture *f)
{
	cache_set_listed(f->cache, API_POD);
	cache_set_listed(f->cache, API_CONFIGURATIONSTATE);
	cache_set_listed(f->cache, API_ENDPOINTSLICE);
	cache_set_listed(f->cache, API_SERVICE);
}

static void fixture_init(struct fixture *f, size_t n_speakers)
{
	fixture_init_unsynced(f, n_speakers);
	fixture_sync(f);
}

static void fixture_init_down(struct fixture *f)
{
	fixture_init(f, 3);
	put_reports(f, 3, 2, "{'n0':" AT_20 "}");
}

static void fixture_fini(struct fixture *f)
{
	table_fini(&f->r.nodes);
	cache_free(f->cache);
	cache_free(f->pods);
}

static size_t count_selected(const struct fixture *f)
{
	_cleanup_(table_fini) struct table selected = {0};

	readiness_select_pods(&f->r, &selected);
	return table_count(&selected);
}

/* Returns the number of pods to mark if all Leases were renewed at 10 s. */
static size_t decide(struct fixture *f)
{
	readiness_count_reports(&f->r);
	table_for_each (&f->r.nodes, e) {
		struct down_node *node = e->value;

		node->pods = cache_store(f->pods, API_POD);
		node->lease_renewed = 10 * SEC;
	}
	return count_selected(f);
}

static void test_majority(void **state)
{
	static const size_t cases[][2] = {{3, 2}, {4, 3}, {5, 3}, {15, 8}, {16, 9}, {500, 9}};
	struct fixture f;

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		fixture_init(&f, cases[i][0]);
		put_reports(&f, cases[i][0], cases[i][1] - 1, "{'n0':" AT_20 "}");
		assert_int_equal(decide(&f), 0);
		put_reports(&f, cases[i][0], cases[i][1], "{'n0':" AT_20 "}");
		assert_int_equal(decide(&f), 1);
		fixture_fini(&f);
	}
	for (size_t n = 1; n <= 2; n++) {
		fixture_init(&f, n);
		put_reports(&f, n, n, "{'n0':" AT_20 "}");
		assert_int_equal(decide(&f), 0);
		fixture_fini(&f);
	}
}

static void test_reports_that_do_not_count(void **state)
{
	static const char *const cases[][2] = {
		{"speaker-n0", "{'n0':" AT_20 "}"},       /* the node itself */
		{"speaker-outsider", "{'n0':" AT_20 "}"}, /* no speaker pod */
		{"speaker_n1", "{'n0':" AT_20 "}"},
		{"impostorn1", "{'n0':" AT_20 "}"},
		{"speaker-n2", "{'n0':" AT_20 ", 'n0':" AT_20 "}"},
		{"speaker-n1", "{'n0':" AT_05 "}"}, /* older than the Lease */
		{"speaker-n1", "{'n0':'now'}"},
		{"speaker-n1", "{'n0':null}"},
		{"speaker-n1", "['n0']"},
		{"speaker-n1", "{"},
	};
	struct fixture f;

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		fixture_init(&f, 3);
		put_report(&f, "speaker-n2", "{'n0':'2100-01-01T00:00:00Z'}");
		put_report(&f, cases[i][0], cases[i][1]);
		assert_int_equal(decide(&f), 0);
		fixture_fini(&f);
	}
}

static void test_too_many_down(void **state)
{
	struct fixture f;

	(void)state;
	for (size_t n = 19; n <= 20; n++) {
		fixture_init(&f, n);
		put_reports(&f, n, 9, "{'n0':" AT_20 ", 'n2':" AT_20 "}");
		assert_int_equal(decide(&f), n == 20);
		fixture_fini(&f);
	}
}

static void test_signs_of_life(void **state)
{
	const struct pod ready = {.ready = true}, not_ready = {0};
	struct fixture f;

	(void)state;
	fixture_init_down(&f);
	readiness_count_reports(&f.r);
	struct down_node *node = table_find(&f.r.nodes, "n0");

	node->pods = cache_store(f.pods, API_POD);
	assert_int_equal(count_selected(&f), 0); /* The Lease has not been read. */
	node->lease_renewed = 21 * SEC;
	assert_int_equal(count_selected(&f), 0);
	down_node_pod_changed(node, NULL, &ready);
	down_node_pod_changed(node, &ready, &ready);
	down_node_pod_changed(node, &not_ready, NULL);
	down_node_pod_changed(node, &ready, &not_ready);
	assert_int_equal(decide(&f), 1);
	down_node_pod_changed(node, &not_ready, &ready);
	assert_int_equal(decide(&f), 0);
	/* The next outage starts afresh. */
	put_reports(&f, 3, 2, "{}");
	assert_int_equal(decide(&f), 0);
	put_reports(&f, 3, 2, "{'n0':" AT_20 "}");
	assert_int_equal(decide(&f), 1);
	fixture_fini(&f);
}

static void test_last_endpoint(void **state)
{
	static const struct {
		const char *node, *ip, *port;
		bool ready, marked;
	} others[] = {
		{"n1", "10.0.1.2", HTTP, true, true},  {"n1", "10.0.1.2", HTTP, false, false},
		{"n0", "10.0.0.2", HTTP, true, false}, {"n1", "fd00::1", HTTP, true, false},
		{"n1", "10.0.1.2", DNS, true, false},
	};
	struct fixture f;

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(others); i++) {
		fixture_init_down(&f);
		put_slice(&f, "second", "n0", "10.0.0.1", true, HTTP);
		assert_int_equal(decide(&f), 0);
		put_slice(&f, "second", others[i].node, others[i].ip, others[i].ready,
			  others[i].port);
		assert_int_equal(decide(&f), others[i].marked);
		fixture_fini(&f);
	}
	fixture_init_down(&f);
	put_slice(&f, "without-ports", "n0", "10.0.0.1", true, "");
	assert_int_equal(decide(&f), 0);
	fixture_fini(&f);
}

static void test_only_interchangeable_endpoints(void **state)
{
	static const struct {
		const char *field, *value;
		size_t marked;
	} cases[] = {
		{"internalTrafficPolicy", "Cluster", 1}, {"internalTrafficPolicy", "Local", 0},
		{"externalTrafficPolicy", "Cluster", 1}, {"externalTrafficPolicy", "Local", 0},
		{"sessionAffinity", "None", 1},          {"sessionAffinity", "ClientIP", 0},
		{"clusterIP", "10.96.0.9", 1},           {"clusterIP", "None", 0},
	};
	struct fixture f;

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		_cleanup_(json_putp) json_object *json =
			json_new("{'metadata':{'namespace':'ns', 'name':'web'}, 'spec':{%s:%s}}",
				 cases[i].field, cases[i].value);
		struct api_object *service = readiness_decode_service(json, &(struct err){0});

		fixture_init_down(&f);
		if (service)
			cache_put(f.cache, service);
		assert_int_equal(decide(&f), cases[i].marked);
		fixture_fini(&f);
	}
}

/* The pod is the last endpoint for its first or its second IP family, port or Service. */
static void test_every_ip_and_port_needs_another_endpoint(void **state)
{
	static const char *const ips[] = {"10.0.0.1", "fd00::1"};
	static const char *const others[] = {"10.0.1.2", "fd00::2"};
	static const char *const ports[] = {HTTP, DNS};
	struct fixture f;

	(void)state;
	for (size_t i = 0; i < 2; i++) {
		fixture_init_down(&f);
		put(f.pods, API_POD,
		    "{'metadata':{'namespace':'ns', 'name':'web'}, 'spec':{'nodeName':'n0'}, "
		    "'status':{'podIPs':[{'ip':'%s'}, {'ip':'%s'}], "
		    "'conditions':[{'type':'Ready', 'status':'True'}]}}",
		    ips[0], ips[1]);
		put_slice(&f, "web", "n0", ips[1], true, HTTP);
		put_slice(&f, "web", "n1", "fd00::3", true, HTTP);
		assert_int_equal(decide(&f), 1);
		put_slice(&f, "second", "n0", ips[i], true, HTTP "," DNS);
		assert_int_equal(decide(&f), 0);
		put_slice(&f, "second", "n1", others[i], true, ports[i]);
		assert_int_equal(decide(&f), 0);
		put_slice(&f, "second", "n1", others[i], true, DNS "," HTTP);
		assert_int_equal(decide(&f), 1);
		fixture_fini(&f);
	}
}

/* A tenant's EndpointSlices count neither for nor against the pods of other namespaces. */
static size_t n_reads;

bool __real_slice_read(struct endpoint *ep);
bool __wrap_slice_read(struct endpoint *ep);

bool __wrap_slice_read(struct endpoint *ep)
{
	n_reads++;
	return __real_slice_read(ep);
}

/* A tenant's EndpointSlices must not stall the operator, which also allocates IPs. */
static void test_work_is_linear_in_the_endpoints(void **state)
{
	enum { SLICES = 200 };
	struct fixture f;

	(void)state;
	fixture_init_down(&f);
	for (int i = 0; i < SLICES; i++) {
		_cleanup_free_ char *ip = xasprintf("10.0.9.%d", i);

		put_slice(&f, "large", "n0", ip, true, HTTP);
	}
	n_reads = 0;
	assert_int_equal(decide(&f), 1);
	assert_in_range(n_reads, SLICES, 5 * SLICES);
	fixture_fini(&f);
}

static void test_other_namespace(void **state)
{
	static const char slice[] =
		"{'metadata':{'namespace':'tenant', 'name':'a', "
		"'labels':{'kubernetes.io/service-name':'web'}}, 'addressType':'IPv4', "
		"'ports':[" HTTP "], 'endpoints':[{'addresses':['%s'], 'nodeName':'%s'}]}";
	struct fixture f;

	(void)state;
	fixture_init_down(&f);
	put(f.cache, API_ENDPOINTSLICE, slice, "10.0.0.1", "n0");
	assert_int_equal(decide(&f), 1);
	put(f.cache, API_ENDPOINTSLICE, slice, "10.0.1.9", "n1");
	put_slice(&f, "web", "n1", "10.0.1.1", false, HTTP);
	assert_int_equal(decide(&f), 0);
	fixture_fini(&f);
}

static void test_missing_evidence(void **state)
{
	struct fixture f;

	(void)state;
	fixture_init_unsynced(&f, 20);
	put_reports(&f, 20, 9, "{'n0':" AT_20 ", 'n2':" AT_20 "}");
	assert_int_equal(decide(&f), 0);
	fixture_sync(&f);
	assert_int_equal(decide(&f), 1);
	f.r.has_policy = false;
	assert_int_equal(decide(&f), 0);
	f.r.has_policy = true;
	table_for_each (&f.r.nodes, e) {
		struct down_node *node = e->value;

		node->outdated = true;
		assert_int_equal(decide(&f), 0);
		node->outdated = false;
	}
	fixture_fini(&f);
}

static void test_lease(void **state)
{
	static const struct {
		const char *lease;
		bool marked;
	} cases[] = {
		{"{'spec':{'renewTime':" AT_05 "}}", true},  {"null", false},
		{"{'spec':{'renewTime':" AT_05 "}}", true},  {"{'spec':{'renewTime':'x'}}", false},
		{"{'spec':{'renewTime':" AT_20 "}}", false},
	};
	struct fixture f;

	(void)state;
	fixture_init_down(&f);
	decide(&f);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		_cleanup_(json_putp) json_object *lease = json_tokener_parse(cases[i].lease);

		down_node_lease_changed(table_find(&f.r.nodes, "n0"), lease);
		assert_int_equal(count_selected(&f), cases[i].marked);
	}
	fixture_fini(&f);
}

static void test_report_size(void **state)
{
	struct fixture f;

	(void)state;
	for (int size = 8192; size <= 8193; size++) {
		_cleanup_free_ char *report = xasprintf("%*s", size, "{'n0':" AT_20 "}");

		fixture_init(&f, 3);
		put_reports(&f, 3, 2, report);
		assert_int_equal(decide(&f), size == 8192);
		fixture_fini(&f);
	}
}

/* The EndpointSlice does not show yet that the pod on the previous dead node was marked. */
static void test_lagging_endpoints(void **state)
{
	struct fixture f;

	(void)state;
	fixture_init(&f, 5);
	put_reports(&f, 5, 3, "{'n1':" AT_20 "}");
	assert_int_equal(decide(&f), 0);
	put_reports(&f, 5, 3, "{'n0':" AT_20 "}");
	put_pod(f.pods, "other", "n1", "10.0.1.1", "'status':'False', 'reason':'NodeDown'");
	assert_int_equal(decide(&f), 0);
	assert_false(down_node_has_recovered(table_find(&f.r.nodes, "n1")));
	put_pod(f.pods, "other", "n1", "10.0.1.1", "'status':'False'");
	assert_true(down_node_has_recovered(table_find(&f.r.nodes, "n1")));
	assert_false(down_node_has_recovered(table_find(&f.r.nodes, "n0")));
	fixture_fini(&f);
}

static void test_other_pods(void **state)
{
	struct fixture f;

	(void)state;
	fixture_init_down(&f);
	put_pod(f.pods, "no-service", "n0", "10.0.0.2", "'status':'True'");
	put_pod(f.pods, "not-ready", "n0", "10.0.0.3", "'status':'False'");
	put_slice_of(&f, "not-ready", "web", "n0", "10.0.0.3", true, HTTP);
	/* A tenant's EndpointSlice claims that a pod of a live node is on the dead node. */
	put_pod(f.pods, "elsewhere", "n2", "10.0.2.1", "'status':'True'");
	put_slice_of(&f, "elsewhere", "web", "n0", "10.0.2.1", true, HTTP);
	assert_int_equal(decide(&f), 1);
	fixture_fini(&f);
}

/* Pods on the host network have the same IP. */
static void test_shared_ip(void **state)
{
	struct fixture f;

	(void)state;
	fixture_init_down(&f);
	put_pod(f.pods, "no-service", "n0", "10.0.0.1", "'status':'True'");
	assert_int_equal(decide(&f), 1);
	put_pod(f.pods, "single", "n0", "10.0.0.1", "'status':'True'");
	put_slice_of(&f, "single", "single", "n0", "10.0.0.1", true, HTTP);
	assert_int_equal(decide(&f), 1);

	/* An endpoint without a targetRef can only protect the pods that have its IP. */
	put_slice_of(&f, NULL, "manual", "n0", "10.0.0.1", true, HTTP);
	assert_int_equal(decide(&f), 0);
	put_slice_of(&f, NULL, "manual", "n1", "10.0.1.1", true, HTTP);
	assert_int_equal(decide(&f), 1);
	fixture_fini(&f);
}

static void test_patch(void **state)
{
	struct write_request request = {0};
	struct fixture f;

	(void)state;
	fixture_init_down(&f);
	const struct pod *pod = cache_find(f.pods, API_POD, "ns", "web");

	readiness_request(pod, true, SEC, 0, &request);
	assert_true(!request.verb && request.requeue_at > SEC);
	readiness_request(pod, false, SEC, 0, &request);
	assert_int_equal(request.verb, WRITER_JSON_PATCH);
	_cleanup_(json_putp) json_object *ops = json_tokener_parse(buf_str(&request.body));
	json_object *replace = json_object_array_get_idx(ops, 1);

	assert_string_equal(kube_json_str(json_object_array_get_idx(ops, 0), "value"), "7");
	assert_string_equal(kube_json_str(replace, "path"), "/status/conditions/1");
	assert_string_equal(kube_json_str(kube_json_get(replace, "value"), "status"), "False");
	assert_string_equal(kube_json_str(json_object_array_get_idx(ops, 0), "op"), "test");
	buf_fini(&request.body);
	fixture_fini(&f);
}

/* ---- the speaker ---- */

/* Returns whether node 0 reports its dead successor, whose speaker pod has `pod_ip`. */
static bool is_reported(const char *pod_ip, size_t n_off)
{
	struct mesh *m = mesh_new(5, 5, 4);
	struct cache *cache = cache_of_all_kinds();
	struct down_reporter *r = down_reporter_new(m->nodes[0].health, cache, "ns", MESH_TIMEOUT);

	put_pod(cache, "speaker", m->nodes[1].name, pod_ip, "'status':'True'");
	assert_false(down_reporter_update(r, m->now, m->now));
	for (size_t i = 1; i <= n_off; i++)
		m->nodes[i].off = true;
	mesh_run(m, SEC);
	assert_int_equal(mesh_view(m, 0, 1)->state, NODE_DOWN);
	bool reported = down_reporter_update(r, m->now, m->now);

	/* A step of the wall clock must not make the report newer than a Lease renewal. */
	assert_false(down_reporter_update(r, m->now, m->now + SEC));
	if (reported) {
		struct ip ip;

		assert_true(down_reporter_next_probe(r, &ip) && ip_eq(&ip, &m->nodes[1].addr));
		assert_false(down_reporter_next_probe(r, &ip));
		down_reporter_veto(r, &m->nodes[2].addr);
		assert_false(down_reporter_update(r, m->now, m->now));
		down_reporter_veto(r, &m->nodes[1].addr);
		assert_true(down_reporter_update(r, m->now, m->now));
	}
	down_reporter_free(r);
	cache_free(cache);
	mesh_free(m);
	return reported;
}

static void test_reporter(void **state)
{
	(void)state;
	assert_true(is_reported("10.0.0.1", 1));
	assert_false(is_reported("10.0.0.1", 2));
	assert_false(is_reported("10.9.9.9", 1)); /* The peers were told a forged IP. */
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_majority),
		cmocka_unit_test(test_reports_that_do_not_count),
		cmocka_unit_test(test_too_many_down),
		cmocka_unit_test(test_signs_of_life),
		cmocka_unit_test(test_last_endpoint),
		cmocka_unit_test(test_only_interchangeable_endpoints),
		cmocka_unit_test(test_every_ip_and_port_needs_another_endpoint),
		cmocka_unit_test(test_work_is_linear_in_the_endpoints),
		cmocka_unit_test(test_other_namespace),
		cmocka_unit_test(test_missing_evidence),
		cmocka_unit_test(test_lease),
		cmocka_unit_test(test_report_size),
		cmocka_unit_test(test_lagging_endpoints),
		cmocka_unit_test(test_other_pods),
		cmocka_unit_test(test_shared_ip),
		cmocka_unit_test(test_patch),
		cmocka_unit_test(test_reporter),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
