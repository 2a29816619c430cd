/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The handover under externalTrafficPolicy Local, in layer 2 and BGP. "node1" runs a real plan, and
 * the tests publish the records of its only peer.
 */
#include "speaker/plan/delivery/serving.h"

#include "speaker/health/link_state.h"
#include "speaker/net/timers.h"
#include "speaker/owner/owner.h"
#include "tests/unit/speaker/plan/plan_lab.h"
#include "tests/unit/support/golden.h"

#define HEALTH_PORT 32000
#define STEP        (10 * MS)
#define PROMPTLY    (200 * MS)

enum { CLOSED = 0, SILENT = -1 }; /* besides HTTP status codes */

enum pods { NO_POD = 0, READY = 1, TERMINATING = 2 };

struct pair {
	struct lab *lab;
	struct mesh *mesh;
	struct mesh_node *peer;
	int status, status6; /* of node1's healthCheckNodePort, by IP family */
	size_t n_polls;
	const char *silent_key; /* of the poll that is waiting for its timeout */
	usec_t silent_since;
};

static void polls_reply(struct pair *p)
{
	struct serving *serving = plan_context(p->lab->plan)->serving;
	usec_t now = p->lab->now;
	struct serving_poll poll;
	char ip[IP_STR_MAX];

	if (p->silent_key && now >= p->silent_since + PROXY_POLL_TIMEOUT) {
		serving_poll_finished(serving, p->silent_key, 0, now);
		p->silent_key = NULL;
	}
	while (serving_next_poll(serving, now, &poll)) {
		int status = poll.ip.family == IP_V4 ? p->status : p->status6;

		assert_string_equal(ip_format(&poll.ip, ip),
				    poll.ip.family == IP_V4 ? "10.0.0.0" : "fd00::1");
		assert_int_equal(poll.port, HEALTH_PORT);
		p->n_polls++;
		if (status != SILENT) {
			serving_poll_finished(serving, poll.key, status, now);
			continue;
		}
		assert_null(p->silent_key);
		p->silent_key = poll.key;
		p->silent_since = now;
	}
}

static void advance(struct pair *p, usec_t time)
{
	for (; time > 0; time -= STEP) {
		mesh_run(p->mesh, STEP);
		run(p->lab, STEP);
		polls_reply(p);
	}
}

static void service_put(struct pair *p, const char *policy, int port, const char *more_ingress)
{
	_cleanup_free_ char *text = xasprintf(
		"{'metadata':{'namespace':'d','name':'web'},'spec':{'type':'LoadBalancer',"
		"'externalTrafficPolicy':'%s','healthCheckNodePort':%d},"
		"'status':{'loadBalancer':{'ingress':[{'ip':'192.0.2.1'}%s]}}}",
		policy, port, more_ingress);

	put(p->lab, API_SERVICE, text);
}

static void endpoints_add(struct buf *out, const char *node, unsigned pods)
{
	for (unsigned pod = READY; pod <= TERMINATING; pod++)
		if (pods & pod)
			buf_printf(out,
				   "%s{'addresses':['10.1.0.%u'],'nodeName':'%s','conditions':{"
				   "'serving':true,'ready':%s,'terminating':%s}}",
				   out->len ? "," : "", pod, node, pod == READY ? "true" : "false",
				   pod == READY ? "false" : "true");
}

/* `own` and `peers` are sets of enum pods. */
static void pods_set(struct pair *p, unsigned own, unsigned peers)
{
	_cleanup_(buf_fini) struct buf list = {0};

	endpoints_add(&list, "node1", own);
	endpoints_add(&list, p->peer->name, peers);
	_cleanup_free_ char *text = xasprintf(
		"{'metadata':{'namespace':'d','name':'web-1','labels':{"
		"'kubernetes.io/service-name':'web'}},'addressType':'IPv4','endpoints':[%s]}",
		buf_str(&list));

	put(p->lab, API_ENDPOINTSLICE, text);
}

static void peer_publishes(struct pair *p, uint8_t level)
{
	health_publish(p->peer->health, RECORD_SERVING, "d/web", &level, level != SERVING_NONE);
}

static void peer_claims(struct pair *p)
{
	const struct vip vip = {.state = VIP_OWNER, .epoch = (uint64_t)3 << 61};
	uint8_t claim[VIP_CLAIM_MAX];

	health_publish(p->peer->health, RECORD_CLAIM, "192.0.2.1", claim,
		       vip_encode_claim(&vip, claim));
}

/* Returns the level that the peer has received from node1. */
static enum serving_level own_level(const struct pair *p)
{
	const struct service svc = {.obj.meta = {.namespace = "d", .name = "web"}};
	static const char *const golden[] = {
		[SERVING_NONE] = "", [SERVING_DRAINING] = "01", [SERVING_READY] = "02"};
	const struct health_node *node = health_find(p->peer->health, "node1");
	enum serving_level level = serving_level_of(node, &svc);

	expect_golden_record(node, RECORD_SERVING, "d/web", 14, golden[level]);
	return level;
}

static bool has_route(const struct pair *p)
{
	return decision(p->lab)->bgp.n_routes > 0;
}

static bool is_owner(const struct pair *p)
{
	return applied_decision_announces_l2(
		table_find(&plan_context(p->lab->plan)->decisions, "d/web"));
}

/* Runs for `time`, during which node1 must have both the VIP and a route, or neither. */
static void expect_traffic(struct pair *p, bool expected, usec_t time)
{
	do {
		advance(p, STEP);
		assert_int_equal(is_owner(p), expected);
		assert_int_equal(has_route(p), expected);
	} while ((time -= STEP) > 0);
}

/* Starts with a ready pod on node1, which has the traffic. */
static int setup_giving(void **state)
{
	static const uint8_t link[] = {2, 0, 0, 0, 0, 2, LINK_UP};
	struct pair *p = xcalloc(1, sizeof(*p));

	*state = p;
	p->lab = lab_new();
	put(p->lab, API_NODE,
	    "{'metadata':{'name':'node1'},'status':{'addresses':["
	    "{'type':'InternalIP','address':'10.0.0.0'},"
	    "{'type':'InternalIP','address':'fd00::1'}]}}");
	service_put(p, "Local", HEALTH_PORT, "");
	p->mesh = lab_join_mesh(p->lab, "node0");
	p->peer = &p->mesh->nodes[1];
	_cleanup_free_ char *node = xasprintf("{'metadata':{'name':'%s'}}", p->peer->name);

	put(p->lab, API_NODE, node);
	health_publish(p->peer->health, RECORD_LINK, "eth0", link, sizeof(link));
	health_publish_key(p->peer->health, RECORD_BGP, "bgp", true);
	advance(p, 2 * START_WAIT);
	expect_traffic(p, true, 0);
	assert_int_equal(own_level(p), SERVING_READY);
	return 0;
}

/* Starts with a ready pod on the peer, which has the traffic. */
static int setup_taking(void **state)
{
	setup_giving(state);
	struct pair *p = *state;

	pods_set(p, NO_POD, READY);
	peer_publishes(p, SERVING_READY);
	peer_claims(p);
	advance(p, S);
	expect_traffic(p, false, 0);
	assert_int_equal(own_level(p), SERVING_NONE);
	return 0;
}

static int teardown(void **state)
{
	struct pair *p = *state;

	p->mesh->nodes[0].health = NULL;
	mesh_free(p->mesh);
	lab_free(p->lab);
	free(p);
	return 0;
}

/* Replaces the peer's pod with one on node1. */
static void rollout_begin(struct pair *p, int status)
{
	p->status = status;
	pods_set(p, READY, TERMINATING);
	peer_publishes(p, SERVING_DRAINING);
}

static void expect_no_polls(struct pair *p)
{
	advance(p, PROXY_POLL_TIMEOUT);
	p->n_polls = 0;
	advance(p, 2 * RULES_WAIT_MAX);
	assert_int_equal(p->n_polls, 0);
	assert_int_equal(serving_poll_deadline(plan_context(p->lab->plan)->serving), USEC_NEVER);
}

/* ---- the node that takes the traffic ---- */

static void test_200_moves_the_traffic(void **state)
{
	struct pair *p = *state;

	rollout_begin(p, 200);
	advance(p, 2 * STEP);
	/* The peer must not withdraw its route before the routers have this one. */
	assert_true(has_route(p));
	advance(p, ROUTE_OVERLAP - 2 * STEP);
	assert_int_equal(own_level(p), SERVING_NONE);
	advance(p, PROMPTLY - ROUTE_OVERLAP);
	assert_int_equal(own_level(p), SERVING_READY);
	expect_traffic(p, true, 0);
	assert_int_equal(p->n_polls, 1);
	expect_no_polls(p);
}

static void test_503_keeps_the_traffic_on_the_terminating_pod(void **state)
{
	struct pair *p = *state;

	rollout_begin(p, 503);
	expect_traffic(p, false, 10 * S);
	assert_int_equal(own_level(p), SERVING_NONE);
	assert_in_range(p->n_polls, 10 * S / (2 * PROXY_POLL_INTERVAL),
			10 * S / PROXY_POLL_INTERVAL + 1);
	p->status = 200;
	advance(p, PROMPTLY);
	expect_traffic(p, true, 0);
}

/* The evidence is wrong: the proxy has the rules, but reports itself as unhealthy. */
static void test_503_does_not_block_forever(void **state)
{
	struct pair *p = *state;

	rollout_begin(p, 503);
	expect_traffic(p, false, RULES_WAIT_MAX);
	advance(p, PROMPTLY);
	expect_traffic(p, true, 0);
	expect_no_polls(p);
}

static void test_503_does_not_withhold_the_only_route(void **state)
{
	struct pair *p = *state;

	rollout_begin(p, 503);
	expect_traffic(p, false, S);
	/* The peer's speaker sees first that its pod has exited. */
	peer_publishes(p, SERVING_NONE);
	advance(p, STEP);
	assert_true(has_route(p));
	pods_set(p, READY, NO_POD);
	expect_traffic(p, true, S);
	assert_int_equal(own_level(p), SERVING_NONE);
}

static void test_503_does_not_rely_on_a_peer_without_a_session(void **state)
{
	struct pair *p = *state;

	rollout_begin(p, 503);
	expect_traffic(p, false, S);
	health_publish_key(p->peer->health, RECORD_BGP, "bgp", false);
	advance(p, STEP);
	assert_true(has_route(p));
}

static void test_wait_does_not_end_before_the_first_poll(void **state)
{
	struct pair *p = *state;

	rollout_begin(p, 503);
	for (usec_t time = 0; time < 3 * RULES_WAIT; time += STEP) {
		mesh_run(p->mesh, STEP);
		run(p->lab, STEP);
		assert_false(is_owner(p) || has_route(p));
	}
	expect_traffic(p, false, RULES_WAIT);
}

static void test_route_overlap_starts_with_the_route(void **state)
{
	struct pair *p = *state;

	rollout_begin(p, 200);
	advance(p, STEP);
	assert_true(p->n_polls == 1 && !has_route(p));
	mesh_run(p->mesh, 2 * ROUTE_OVERLAP);
	p->lab->now += 2 * ROUTE_OVERLAP;
	advance(p, ROUTE_OVERLAP - STEP);
	assert_true(has_route(p));
	assert_int_equal(own_level(p), SERVING_NONE);
	advance(p, PROMPTLY);
	assert_int_equal(own_level(p), SERVING_READY);
}

static void test_no_reply_means_the_fixed_wait(void **state)
{
	static const int replies[] = {CLOSED, SILENT, 204, 302, 404, 500, 999};
	struct pair *p = *state;

	for (size_t i = 0; i <= ARRAY_SIZE(replies); i++) {
		bool has_port = i < ARRAY_SIZE(replies);

		teardown(state);
		setup_taking(state);
		p = *state;
		service_put(p, "Local", has_port ? HEALTH_PORT : 0, "");
		rollout_begin(p, has_port ? replies[i] : 200);
		expect_traffic(p, false, RULES_WAIT);
		advance(p, PROMPTLY);
		expect_traffic(p, true, 0);
		assert_int_equal(p->n_polls > 0, has_port);
		expect_no_polls(p);
	}
}

static void test_fixed_wait_follows_the_last_503(void **state)
{
	struct pair *p = *state;

	rollout_begin(p, 503);
	expect_traffic(p, false, 3 * S);
	p->status = CLOSED;
	expect_traffic(p, false, RULES_WAIT - 2 * PROXY_POLL_INTERVAL);
	advance(p, PROMPTLY + 2 * PROXY_POLL_INTERVAL);
	expect_traffic(p, true, 0);
}

static void test_both_families_must_have_rules(void **state)
{
	struct pair *p = *state;

	service_put(p, "Local", HEALTH_PORT, ",{'ip':'2001:db8::1'}");
	p->status6 = 503;
	rollout_begin(p, 200);
	expect_traffic(p, false, 3 * S);
	p->status6 = 200;
	advance(p, PROMPTLY);
	expect_traffic(p, true, 0);
}

/* The terminating pod keeps the Service's state, of which a second wait must inherit nothing. */
static void test_second_wait_starts_afresh(void **state)
{
	struct pair *p = *state;

	rollout_begin(p, 200);
	advance(p, ROUTE_OVERLAP + PROMPTLY);
	assert_int_equal(own_level(p), SERVING_READY);
	pods_set(p, TERMINATING, TERMINATING);
	advance(p, S);
	p->status = 503;
	pods_set(p, READY | TERMINATING, TERMINATING);
	advance(p, RULES_WAIT + S);
	assert_int_equal(own_level(p), SERVING_DRAINING);
	p->status = 200;
	advance(p, PROXY_POLL_INTERVAL + ROUTE_OVERLAP + PROMPTLY);
	assert_int_equal(own_level(p), SERVING_READY);
}

static void test_every_first_pod_waits(void **state)
{
	struct pair *p = *state;

	rollout_begin(p, 503);
	advance(p, S);
	pods_set(p, NO_POD, TERMINATING);
	expect_no_polls(p);
	pods_set(p, READY, TERMINATING);
	expect_traffic(p, false, 10 * S);
}

static void test_spreading_waits_for_the_rules(void **state)
{
	struct pair *p = *state;

	put(p->lab, API_L2ADVERTISEMENT,
	    "{'metadata':{'namespace':'" NS "','name':'l2'},'spec':{'spreadConnections':true}}");
	p->status = 503;
	pods_set(p, READY, READY);
	advance(p, 3 * S);
	assert_int_equal(decision(p->lab)->l2.ips[0].n_shares, 1);
	assert_string_equal(decision(p->lab)->l2.ips[0].shares[0].node, p->peer->name);
	p->status = 200;
	advance(p, PROMPTLY);
	assert_int_equal(decision(p->lab)->l2.ips[0].n_shares, 2);
}

/* ---- the node that has the traffic ---- */

static void test_terminating_pod_serves_until_the_peer_is_ready(void **state)
{
	struct pair *p = *state;

	pods_set(p, TERMINATING, READY);
	expect_traffic(p, true, 2 * RULES_WAIT_MAX);
	assert_int_equal(own_level(p), SERVING_DRAINING);
	peer_publishes(p, SERVING_DRAINING);
	expect_traffic(p, true, S);
	peer_publishes(p, SERVING_READY + 1); /* a level from a later version */
	expect_traffic(p, true, S);
	peer_publishes(p, SERVING_READY);
	expect_traffic(p, false, 0);
	advance(p, STEP);
	assert_int_equal(own_level(p), SERVING_NONE);
	assert_int_equal(p->n_polls, 0);
}

static void test_peer_that_has_long_been_ready_causes_no_wait(void **state)
{
	struct pair *p = *state;

	pods_set(p, READY, READY);
	peer_publishes(p, SERVING_READY);
	expect_traffic(p, true, 5 * S);
	pods_set(p, TERMINATING, READY);
	expect_traffic(p, false, 0);
}

/* The peer's speaker has not seen yet that its pod is terminating too. */
static void test_outdated_record_takes_no_traffic(void **state)
{
	struct pair *p = *state;

	peer_publishes(p, SERVING_READY);
	advance(p, STEP);
	pods_set(p, TERMINATING, TERMINATING);
	expect_traffic(p, true, S);
}

static void test_withdrawn_route_returns_only_if_no_peer_serves(void **state)
{
	struct pair *p = *state;

	pods_set(p, TERMINATING, READY);
	peer_publishes(p, SERVING_READY);
	peer_claims(p);
	expect_traffic(p, false, S);
	pods_set(p, TERMINATING, TERMINATING);
	peer_publishes(p, SERVING_DRAINING);
	expect_traffic(p, false, S);
	peer_publishes(p, SERVING_NONE);
	advance(p, STEP);
	assert_true(has_route(p));
}

static void test_impaired_peer_gets_no_traffic(void **state)
{
	struct pair *p = *state;

	health_set_status(p->peer->health, (struct node_status){PHASE_READY, FAULT_API},
			  p->mesh->now);
	peer_publishes(p, SERVING_READY);
	advance(p, STEP);
	pods_set(p, TERMINATING, READY);
	expect_traffic(p, true, 5 * S);
}

static void test_port_never_takes_traffic_away(void **state)
{
	static const int replies[] = {503, CLOSED, SILENT};
	struct pair *p = *state;

	for (size_t i = 0; i < ARRAY_SIZE(replies); i++) {
		p->status = replies[i];
		peer_publishes(p, SERVING_NONE);
		pods_set(p, TERMINATING, NO_POD);
		expect_traffic(p, true, S);
		/* Both nodes get a new pod, and the peer's proxy is faster. */
		pods_set(p, TERMINATING | READY, READY);
		expect_traffic(p, true, PROMPTLY);
		assert_int_equal(own_level(p), SERVING_DRAINING);
		peer_publishes(p, SERVING_READY);
		expect_traffic(p, true, RULES_WAIT_MAX + S);
	}
}

static void test_idle_cluster_does_not_poll(void **state)
{
	struct pair *p = *state;

	p->status = 503;
	pods_set(p, READY | TERMINATING, READY);
	expect_traffic(p, true, S);
	service_put(p, "Cluster", 0, "");
	expect_traffic(p, true, S);
	assert_int_equal(own_level(p), SERVING_NONE);
	assert_int_equal(p->n_polls, 0); /* not even when the speaker started */
}

static void test_deleted_service_loses_its_record(void **state)
{
	struct pair *p = *state;

	cache_remove(p->lab->cache, API_SERVICE, "d/web");
	advance(p, 2 * STEP);
	assert_int_equal(own_level(p), SERVING_NONE);
}

#define TAKING(test) cmocka_unit_test_setup_teardown(test, setup_taking, teardown)
#define GIVING(test) cmocka_unit_test_setup_teardown(test, setup_giving, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TAKING(test_200_moves_the_traffic),
		TAKING(test_503_keeps_the_traffic_on_the_terminating_pod),
		TAKING(test_503_does_not_block_forever),
		TAKING(test_503_does_not_withhold_the_only_route),
		TAKING(test_503_does_not_rely_on_a_peer_without_a_session),
		TAKING(test_wait_does_not_end_before_the_first_poll),
		TAKING(test_route_overlap_starts_with_the_route),
		TAKING(test_no_reply_means_the_fixed_wait),
		TAKING(test_fixed_wait_follows_the_last_503),
		TAKING(test_both_families_must_have_rules),
		TAKING(test_second_wait_starts_afresh),
		TAKING(test_every_first_pod_waits),
		TAKING(test_spreading_waits_for_the_rules),
		GIVING(test_terminating_pod_serves_until_the_peer_is_ready),
		GIVING(test_peer_that_has_long_been_ready_causes_no_wait),
		GIVING(test_outdated_record_takes_no_traffic),
		GIVING(test_withdrawn_route_returns_only_if_no_peer_serves),
		GIVING(test_impaired_peer_gets_no_traffic),
		GIVING(test_port_never_takes_traffic_away),
		GIVING(test_idle_cluster_does_not_poll),
		GIVING(test_deleted_service_loses_its_record),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
