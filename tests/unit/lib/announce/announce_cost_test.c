/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The CPU time of a layer 2 election is not quadratic in the number of Nodes.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <time.h>

#include <cmocka.h>
#include <json-c/json.h>

#include "metallb/announce.h"
#include "metallb/xalloc.h"

#define FEW_NODES 500u
#define FACTOR    16u
#define RATIO_MAX 60 /* O(n log n) gives about 23, and O(n^2) up to 256. */
#define RUNS      5

#define POOL(name, range) "{'metadata':{'name':'" name "'},'spec':{'addresses':['" range "']}}"
#define L2(spec)          "{'metadata':{'name':'l2'},'spec':{" spec "}}"
#define SERVICE(more)                                                                              \
	"{'metadata':{'name':'s'},'spec':{'type':'LoadBalancer'},"                                 \
	"'status':{'loadBalancer':{'ingress':[{'ip':'192.0.2.1'}" more "]}}}"

struct objects_owner {
	struct api_object **items;
	size_t n, cap;
};

static const void *decode(struct objects_owner *owner, enum api_kind kind, const char *text)
{
	struct json_object *json = json_tokener_parse(text);
	struct err err = {0};
	struct api_object *obj = api_decode(kind, json, &err);

	json_object_put(json);
	if (!obj)
		fail_msg("%s: %s", text, err.msg);
	ARRAY_GROW(owner->items, owner->n, owner->cap);
	return owner->items[owner->n++] = obj;
}

static clock_t fastest_decision(const struct announce_view *view, const struct announce_service *in,
				size_t n_nodes)
{
	clock_t best = 0;

	for (int i = 0; i < RUNS; i++) {
		_cleanup_(arena_freep) struct arena *a = arena_new();
		struct announce_decision d;
		clock_t start = clock();

		announce_decide(view, in, a, &d);
		clock_t used = clock() - start;

		assert_int_equal(d.l2.ips[0].n_candidates, n_nodes);
		best = i == 0 || used < best ? used : best;
	}
	return best;
}

static clock_t measure(size_t n_nodes, const char *l2, const char *service)
{
	_cleanup_free_ const struct node **nodes = xcalloc(n_nodes, sizeof(*nodes));
	struct objects_owner owner = {0};
	const struct ipaddresspool *pools[] = {
		decode(&owner, API_IPADDRESSPOOL, POOL("four", "192.0.2.0/24")),
		decode(&owner, API_IPADDRESSPOOL, POOL("six", "2001:db8::/64"))};
	const struct l2advertisement *adv = decode(&owner, API_L2ADVERTISEMENT, l2);
	const struct endpointslice *slice =
		decode(&owner, API_ENDPOINTSLICE,
		       "{'metadata':{'name':'s'},'addressType':'IPv4','endpoints':[{'addresses':["
		       "'10.0.0.1']}]}");
	struct config_report *report;
	struct config *cfg;

	for (size_t i = 0; i < n_nodes; i++) {
		_cleanup_free_ char *text =
			xasprintf("{'metadata':{'name':'node%zu','labels':{'a':'b'}}}", i);

		nodes[i] = decode(&owner, API_NODE, text);
	}
	struct objects objs = {.pools = pools,
			       .n_pools = ARRAY_SIZE(pools),
			       .l2advs = &adv,
			       .n_l2advs = 1,
			       .nodes = nodes,
			       .n_nodes = n_nodes,
			       .bgp_extras = ""};

	config_build(&objs, &(struct config_options){0}, &cfg, &report);
	struct announce_view *view = announce_view_new(
		&(struct announce_options){.node = "node0", .lb_class = ""},
		&(struct announce_inputs){.cfg = cfg, .nodes = nodes, .n_nodes = n_nodes});
	struct announce_service in = {decode(&owner, API_SERVICE, service), &slice, 1};
	clock_t used = fastest_decision(view, &in, n_nodes);

	announce_view_free(view);
	config_report_free(report);
	config_free(cfg);
	for (size_t i = 0; i < owner.n; i++)
		api_object_free(owner.items[i]);
	free(owner.items);
	return used;
}

static void expect_subquadratic(const char *l2, const char *service)
{
	clock_t few = measure(FEW_NODES, l2, service);

	assert_in_range(measure(FACTOR * FEW_NODES, l2, service) / few, 1, RATIO_MAX);
}

static void test_preferred_nodes(void **state)
{
	(void)state;
	expect_subquadratic(L2("'preferredNodeSelectors':[{'weight':1,'preference':{'matchLabels':{"
			       "'a':'b'}}}]"),
			    SERVICE(""));
}

static void test_vips_from_two_pools(void **state)
{
	(void)state;
	expect_subquadratic(L2(""), SERVICE(",{'ip':'2001:db8::1'}"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_preferred_nodes),
		cmocka_unit_test(test_vips_from_two_pools),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
