/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A tenant decides how many endpoints its Service has, and the plan shares its event loop with ARP
 * and BFD. So reconciling a Service reads each endpoint once, however many nodes there are.
 */
#include "tests/unit/speaker/plan/plan_lab.h"

#define SLICES    4
#define PER_SLICE 250
#define ENDPOINTS (SLICES * PER_SLICE)

#define CONFIG(name, spec) "{'metadata':{'namespace':'" NS "','name':'" name "'},'spec':{" spec "}}"

static size_t n_read;

bool __real_slice_read(struct endpoint *ep);
bool __wrap_slice_read(struct endpoint *ep);

bool __wrap_slice_read(struct endpoint *ep)
{
	bool found = __real_slice_read(ep);

	n_read += found;
	return found;
}

/* Only the last endpoint of a slice is on a node that exists, so no search can end early. */
static void put_slice(struct lab *lab, int number)
{
	_cleanup_(buf_fini) struct buf text = {0};

	buf_printf(&text,
		   "{'metadata':{'namespace':'d','name':'web-%d','labels':{"
		   "'kubernetes.io/service-name':'web'}},'addressType':'IPv4','endpoints':[",
		   number);
	for (int i = 1; i < PER_SLICE; i++)
		buf_printf(&text, "{'addresses':['10.1.%d.%d'],'nodeName':'unknown-%d-%d'},",
			   number, i, number, i);
	buf_printf(&text, "{'addresses':['10.2.0.%d'],'nodeName':'node%d'}]}", number,
		   number == 1 ? 2 : 1);
	put(lab, API_ENDPOINTSLICE, buf_str(&text));
}

static void check(const char *policy, unsigned peer_faults)
{
	_cleanup_free_ char *service = xasprintf(
		"{'metadata':{'namespace':'d','name':'web'},'spec':{'type':'LoadBalancer',"
		"'externalTrafficPolicy':'%s'},'status':{'loadBalancer':{'ingress':["
		"{'ip':'192.0.2.1'}]}}}",
		policy);
	struct lab *lab = lab_new();
	struct mesh *m = lab_join_mesh(lab, "node2");

	put(lab, API_NODE, "{'metadata':{'name':'node2'}}");
	put(lab, API_L2ADVERTISEMENT, CONFIG("l2", "'spreadConnections':true"));
	put(lab, API_SERVICE, service);
	for (int i = 1; i <= SLICES; i++)
		put_slice(lab, i);
	health_set_status(m->nodes[1].health, (struct node_status){PHASE_READY, peer_faults},
			  m->now);
	run_with_peer(lab, m, 20 * S);
	assert_int_equal(decision(lab)->l2.ips[0].n_candidates, 2);

	n_read = 0;
	put(lab, API_SERVICE, service);
	run(lab, 10 * MS);
	assert_int_equal(n_read, ENDPOINTS);
	m->nodes[0].health = NULL;
	mesh_free(m);
	lab_free(lab);
}

static void test_policy_local(void **state)
{
	(void)state;
	check("Local", 0);
}

static void test_policy_cluster(void **state)
{
	(void)state;
	check("Cluster", 0);
}

static void test_failed_pod_network(void **state)
{
	(void)state;
	check("Cluster", FAULT_POD_NETWORK_V4);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_policy_local),
		cmocka_unit_test(test_policy_cluster),
		cmocka_unit_test(test_failed_pod_network),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
