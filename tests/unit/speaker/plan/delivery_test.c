/* SPDX-License-Identifier: Apache-2.0 */
/* speaker/plan: where the canary is found, and which traffic a node's faults take from it. */
#include "speaker/plan/delivery/delivery.h"

#include "metallb/json.h"
#include "metallb/xalloc.h"
#include "speaker/plan/canary.h"
#include "tests/sim/mesh.h"
#include "tests/unit/support/cache_fill.h"
#include "tests/unit/support/helpers.h"

static struct cache *cache_empty(void)
{
	return cache_new(&(struct cache_spec){0});
}

/* Adds an object to the cache and returns it. Takes ownership of `json`. */
static const void *put(struct cache *cache, enum api_kind kind, struct json_object *json)
{
	struct err err = {0};
	struct api_object *obj = api_decode(kind, json, &err);

	if (!obj)
		fail_msg("%s", err.msg);
	json_object_put(json);
	cache_put(cache, obj);
	return obj;
}

static const void *put_node(struct cache *cache, const char *name, const char *ip)
{
	return put(cache, API_NODE,
		   json_new("{'metadata':{'name':%s}, 'status':{'addresses':[{'type':'InternalIP',"
			    "'address':%s}]}}",
			    name, ip));
}

static struct json_object *slice_new(const char *ns, const char *service)
{
	return json_new("{'metadata':{'namespace':%s, 'name':%s, 'labels':{"
			"'kubernetes.io/service-name':%s}}, 'addressType':'IPv4', 'endpoints':[],"
			"'ports':[{'port':7949}]}",
			ns, service, service);
}

static void endpoint_add(struct json_object *slice, const char *node, const char *ip, bool ready)
{
	json_append(kube_json_get(slice, "endpoints"),
		    "{'nodeName':%s, 'addresses':[%s], 'conditions':{'ready':%p}}", node, ip,
		    json_boolean(ready));
}

/* ---- finding the canary ---- */

static const void *put_service(struct cache *cache, const char *ns, const char *name, int node_port)
{
	return put(cache, API_SERVICE,
		   json_new("{'metadata':{'namespace':%s, 'name':%s}, 'spec':{'clusterIPs':["
			    "'fd00::1','10.96.0.1'], 'ports':[{'port':80, 'nodePort':%d}]}}",
			    ns, name, node_port));
}

static void assert_ip(struct ip actual, const char *expected)
{
	char text[IP_STR_MAX];

	assert_string_equal(actual.family ? ip_format(&actual, text) : "", expected);
}

static void test_canary_is_found(void **state)
{
	const struct speaker_options opt = {
		.ns = "lb", .node_name = "n1", .canary_service = "canary"};
	struct cache *c = cache_empty();
	struct json_object *slice = slice_new("lb", "canary");

	(void)state;
	assert_true(canary_depends_on(&opt, put_node(c, "n1", "192.0.2.1")));
	assert_false(canary_depends_on(&opt, put_node(c, "n2", "192.0.2.2")));
	assert_true(canary_depends_on(&opt, put_service(c, "lb", "canary", 30001)));
	assert_false(canary_depends_on(&opt, put_service(c, "tenant", "canary", 30009)));
	assert_false(canary_depends_on(&opt, put(c, API_ENDPOINTSLICE, slice_new("lb", "other"))));

	endpoint_add(slice, "n1", "10.244.1.1", false);
	endpoint_add(slice, "n2", "10.244.2.1", true);
	assert_true(canary_depends_on(&opt, put(c, API_ENDPOINTSLICE, json_object_get(slice))));
	assert_ip(canary_find(&opt, c, c).families[CHECKS_V4].pod_ip, "");
	endpoint_add(slice, "n1", "10.244.1.2", true);
	put(c, API_ENDPOINTSLICE, slice);
	struct canary_config cfg = canary_find(&opt, c, c);

	assert_int_equal(cfg.families[CHECKS_V4].node_port, 30001);
	assert_ip(cfg.families[CHECKS_V4].node_ip, "192.0.2.1");
	assert_ip(cfg.families[CHECKS_V4].pod_ip, "10.244.1.2");
	assert_int_equal(cfg.families[CHECKS_V6].node_port, 0); /* The Node has no IPv6 address. */
	put_service(c, "lb", "canary", 0);
	assert_int_equal(canary_find(&opt, c, c).families[CHECKS_V4].node_port, 0);
	cache_free(c);
}

/* ---- faults ---- */

/* A Service with a pod on the nodes of a mesh, all of which advertise it by BGP. */
struct lab {
	struct mesh *m;
	struct cache *cache;
	const struct endpointslice *slice;
	const char *policy, *vip;
	const char *names[8];
};

static struct lab lab_new(size_t n)
{
	struct lab l = {mesh_new(n, n, 4), cache_empty(), .policy = "Cluster", .vip = "192.0.2.9"};

	for (size_t i = 0; i < n; i++) {
		l.names[i] = l.m->nodes[i].name;
		health_publish_key(l.m->nodes[i].health, RECORD_BGP, "bgp", true);
	}
	l.slice = put(l.cache, API_ENDPOINTSLICE, slice_new("shop", "web"));
	return l;
}

static void lab_fini(struct lab *l)
{
	mesh_free(l->m);
	cache_free(l->cache);
}

static void set_faults(struct lab *l, size_t node, unsigned faults)
{
	health_set_status(l->m->nodes[node].health, (struct node_status){PHASE_READY, faults},
			  l->m->now);
	mesh_run(l->m, SEC);
}

static bool withdraws(const struct lab *l, size_t node)
{
	const struct config_bgpadv adv = {.name = "bgp", .nodes = {l->names, l->m->n}},
				   *advs = &adv;
	const struct config_pool pool = {.bgpadvs = &advs, .n_bgpadvs = 1};
	const struct plan_context ctx = {.health = l->m->nodes[node].health, .cache = l->cache};
	const struct service svc = {.external_traffic_policy = l->policy};
	const struct announce_service in = {.svc = &svc, .slices = &l->slice, .n_slices = 1};
	struct announce_l2_ip l2 = {.ip = ip_of(l->vip)};
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct announce_inputs inputs = {.speakers = &adv.nodes};

	inputs.nodes = cache_list(l->cache, API_NODE, a, &inputs.n_nodes);
	struct announce_view *view =
		announce_view_new(&(struct announce_options){.node = l->names[node]}, &inputs);
	bool result = delivery_should_withdraw(
		&(struct service_vip){&ctx, &in, &pool, &l2, a, announce_count(view, &in, a)});

	announce_view_free(view);
	return result;
}

static void test_at_most_half_of_the_next_hops_withdraw(void **state)
{
	(void)state;
	for (size_t n = 1; n <= 5; n++) {
		struct lab l = lab_new(n);

		for (size_t failed = 1; failed <= n; failed++) {
			size_t withdrawn = 0;

			set_faults(&l, failed - 1, FAULT_DATA_PATH_V4);
			for (size_t i = 0; i < n; i++) {
				assert_true(i < failed || !withdraws(&l, i));
				withdrawn += withdraws(&l, i);
			}
			assert_int_equal(withdrawn, failed == n      ? 0
						    : failed < n / 2 ? failed
								     : n / 2);
		}
		lab_fini(&l);
	}
}

static void test_which_faults_withdraw(void **state)
{
	static const struct {
		unsigned faults;
		bool v4, v6;
	} cases[] = {
		{FAULT_API | FAULT_LINK, false, false}, {FAULT_NODE_IP, true, true},
		{FAULT_ISOLATED, true, true},           {FAULT_NOT_VERIFIED, true, true},
		{FAULT_DATA_PATH_V4, true, false},      {FAULT_DATA_PATH_V6, false, true},
		{FAULT_POD_NETWORK_V4, true, false},    {FAULT_POD_NETWORK_V6, false, true},
	};
	struct lab l = lab_new(3);

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		set_faults(&l, 0, cases[i].faults);
		l.vip = "192.0.2.9";
		assert_int_equal(withdraws(&l, 0), cases[i].v4);
		l.vip = "2001:db8::9";
		assert_int_equal(withdraws(&l, 0), cases[i].v6);
	}
	lab_fini(&l);
}

static void test_withdrawing_needs_a_better_next_hop(void **state)
{
	struct lab l = lab_new(2);

	(void)state;
	set_faults(&l, 0, FAULT_NOT_VERIFIED);
	set_faults(&l, 1, FAULT_NOT_VERIFIED);
	assert_false(withdraws(&l, 0));
	health_publish_key(l.m->nodes[1].health, RECORD_BGP, "bgp", false);
	set_faults(&l, 1, 0);
	assert_false(withdraws(&l, 0));
	/* Routers retain the routes of a restarting speaker, but not those of a dead node. */
	l.m->nodes[1].stalled = true;
	mesh_run(l.m, 2 * SEC);
	assert_true(withdraws(&l, 0));
	l.m->nodes[1].off = true;
	mesh_run(l.m, 2 * SEC);
	assert_false(withdraws(&l, 0));
	lab_fini(&l);
}

static void test_cut_off_node_keeps_what_it_can_serve(void **state)
{
	struct lab l = lab_new(3);
	const struct {
		const char *policy, *node, *ip; /* of a second endpoint; the first is on node 0 */
		bool ready, withdraws;
	} cases[] = {
		{"Cluster", l.names[1], "10.244.1.1", true, true},
		{"Cluster", l.names[1], "10.244.1.1", false, false},
		{"Cluster", l.names[1], "192.0.2.1", true, false}, /* host network */
		{"Cluster", "", "198.51.100.1", true, false},
		{"Local", l.names[1], "10.244.1.1", true, false},
	};

	(void)state;
	put_node(l.cache, l.names[1], "192.0.2.1");
	set_faults(&l, 0, FAULT_POD_NETWORK_V4);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct json_object *slice = slice_new("shop", "web");

		endpoint_add(slice, l.names[0], "10.244.0.1", true);
		endpoint_add(slice, cases[i].node, cases[i].ip, cases[i].ready);
		l.slice = put(l.cache, API_ENDPOINTSLICE, slice);
		l.policy = cases[i].policy;
		assert_int_equal(withdraws(&l, 0), cases[i].withdraws);
	}
	lab_fini(&l);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_canary_is_found),
		cmocka_unit_test(test_at_most_half_of_the_next_hops_withdraw),
		cmocka_unit_test(test_which_faults_withdraw),
		cmocka_unit_test(test_withdrawing_needs_a_better_next_hop),
		cmocka_unit_test(test_cut_off_node_keeps_what_it_can_serve),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
