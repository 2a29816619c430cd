/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Forwarding on demand, with a real plan on node1. The test plays the data plane, and the speakers
 * of node2, which owns the VIP, and of node3, which is no candidate.
 */
#include "speaker/plan/layer2/forwarding.h"

#include "speaker/health/link_state.h"
#include "speaker/plan/delivery/serving.h"
#include "speaker/plan/layer2/vips.h"
#include "tests/unit/speaker/plan/plan_lab.h"
#include "tests/unit/support/golden.h"

#define VIP_TEXT "192.0.2.1"
#define CAPABLE  FLAG_FORWARDS_ON_DEMAND

static const struct ip vip = {IP_V4, {192, 0, 2, 1}};
static struct lab *lab;
static struct mesh *m;
static struct forwarding *f;
static uint64_t accepted, epoch;
static bool installs; /* The kernel accepts the rules. */

static void pass(usec_t now)
{
	forwarding_update(f, accepted, now);
	forwarding_installed(f, installs && forwarding_needs_rules(f));
}

/* Runs a pass only when the speaker would: after PLAN_HEALTH, and every second. */
static void run_for(usec_t time)
{
	for (usec_t end = lab->now + time; lab->now < end;) {
		run_with_peer(lab, m, 10 * MS);
		if (plan_take_changes(lab->plan) & PLAN_HEALTH || lab->now % S < 10 * MS)
			pass(lab->now);
	}
}

static void status_set(size_t node, enum node_phase phase, unsigned flags)
{
	health_set_status(m->nodes[node].health, (struct node_status){phase, 0, flags}, m->now);
}

static void claim_set(enum vip_state state, enum move_reason reason)
{
	const struct vip claimed = {
		.state = state, .reason = reason, .elected = "node1", .epoch = epoch};
	uint8_t value[VIP_CLAIM_MAX];

	health_publish(m->nodes[1].health, RECORD_CLAIM, VIP_TEXT, value,
		       vip_encode_claim(&claimed, value));
}

static void offer_set(size_t node, const char *to, uint8_t distance, uint8_t flags)
{
	health_publish(m->nodes[node].health, RECORD_FORWARDING, to, (uint8_t[]){distance, flags},
		       2);
}

static void expect_offer(size_t node, const char *hex)
{
	expect_golden_record(mesh_view(m, node, 0), RECORD_FORWARDING, m->nodes[node].name, 16,
			     hex);
}

static void advertisement_put(const char *spec)
{
	_cleanup_free_ char *json =
		xasprintf("{'metadata':{'namespace':'" NS "','name':'l2'},'spec':{%s}}", spec);

	put(lab, API_L2ADVERTISEMENT, json);
}

static const struct vip *own_vip(void)
{
	return vips_find(plan_context(lab->plan)->vips, &vip);
}

static bool owns(void)
{
	return own_vip()->state == VIP_OWNER;
}

static bool holds(void)
{
	return f->installed && f->hold_until && table_find_n(&f->vips, &vip, sizeof(vip));
}

static void expect_quiet(void)
{
	const struct health_node *self = health_self(plan_context(lab->plan)->health);

	assert_false(forwarding_needs_rules(f));
	assert_int_equal(table_count(&f->vips), 0);
	assert_null(health_next_record(self, RECORD_FORWARDING, &(size_t){0}, &(struct rd){0}));
}

static int setup(void **)
{
	lab = lab_new();
	f = plan_context(lab->plan)->forwarding;
	put(lab, API_NODE, "{'metadata':{'name':'node1','labels':{'role':'first'}}}");
	put(lab, API_NODE, "{'metadata':{'name':'node2'}}");
	m = lab_join_peers(lab, (const char *[]){"node2", "node3"}, 2);
	accepted = 0;
	epoch = 1ull << 62;
	installs = true;
	plan_set_flag(lab->plan, CAPABLE, true);
	status_set(1, PHASE_READY, CAPABLE);
	status_set(2, PHASE_READY, CAPABLE);
	health_publish(m->nodes[1].health, RECORD_LINK, "eth0",
		       (uint8_t[]){2, 0, 0, 0, 0, 2, LINK_UP}, MAC_LEN + 1);
	claim_set(VIP_OWNER, MOVE_NONE);
	run_for(10 * S);
	assert_false(owns());
	expect_quiet();
	return 0;
}

static int teardown(void **)
{
	m->nodes[0].health = NULL;
	mesh_free(m);
	lab_free(lab);
	return 0;
}

/* Returns the time until node1 owns the VIP. */
static usec_t await_takeover(void)
{
	usec_t start = lab->now;

	while (!owns()) {
		assert_true(lab->now < start + 5 * S);
		run_for(10 * MS);
	}
	return lab->now - start;
}

static void test_short_silence_leaves_nothing(void **)
{
	m->nodes[1].off = true;
	while (mesh_view(m, 0, 1)->state != NODE_SUSPECT)
		run_for(10 * MS);
	assert_true(holds());
	m->nodes[1].off = false;
	run_for(200 * MS);
	assert_false(owns());
	expect_quiet();
}

static void test_dead_owner(void **)
{
	m->nodes[1].off = true;
	assert_in_range(await_takeover(), 0, MESH_TIMEOUT + 20 * MS);
	assert_true(holds());
	assert_int_equal(f->hold_until, mesh_view(m, 0, 1)->since + PAUSE_GRACE);
	pass(f->hold_until);
	expect_quiet();
}

static void pause_for(usec_t time)
{
	m->nodes[1].off = true;
	run_for(time);
	m->nodes[1].off = false;
	run_for(200 * MS);
	assert_true(owns());
	claim_set(VIP_BACKUP, MOVE_NONE);
	run_for(300 * MS);
}

/* The owner returns without its watches, so the VIP stays here. */
static void pause_owner(void)
{
	health_set_status(m->nodes[1].health, (struct node_status){PHASE_READY, FAULT_API, CAPABLE},
			  m->now);
	pause_for(5 * S);
	assert_true(owns());
}

static void expect_return(void)
{
	assert_int_equal(own_vip()->state, VIP_RELEASING);
	assert_int_equal(own_vip()->reason, MOVE_RESUMED);
	assert_string_equal(own_vip()->elected, "node2");
	epoch = own_vip()->epoch + 1;
	claim_set(VIP_OWNER, MOVE_NONE);
	run_for(10 * S);
	assert_int_equal(own_vip()->state, VIP_BACKUP);
}

static void test_paused_owner_gets_the_vip_back_once(void **)
{
	pause_for(5 * S);
	expect_return();
	pause_for(2 * S);
	run_for(10 * S);
	assert_true(owns());
}

static void test_steady_owner_gets_the_vip_back_again(void **)
{
	pause_for(2 * S);
	expect_return();
	run_for(PAUSE_SPACING);
	pause_for(2 * S);
	expect_return();
}

static void test_no_return_after_an_outage(void **)
{
	pause_for(PAUSE_GRACE + S);
	assert_true(owns());
}

static void test_no_return_without_forwarding(void **)
{
	status_set(1, PHASE_READY, 0);
	pause_for(2 * S);
	assert_true(owns());
}

static void test_no_return_after_a_reboot(void **)
{
	m->nodes[1].off = true;
	run_for(2 * S);
	m->nodes[1].off = false;
	mesh_restart(m, 1);
	status_set(1, PHASE_READY, CAPABLE);
	run_for(S);
	assert_int_equal(mesh_view(m, 0, 1)->state, NODE_UP);
	assert_true(owns());
}

static void test_pause(void **)
{
	pause_owner();
	/* A query must not reach the node before it has its rules. */
	assert_true(holds());
	assert_int_equal(table_count(&f->peers), 0);
	expect_offer(1, "01 00");

	offer_set(1, "node1", 0, FORWARDING_ACCEPTS | FORWARDING_ACTIVE);
	run_for(10 * S);
	assert_true(forwarding_is_ready(f, &vip, "node2"));
	assert_int_equal(f->hold_until, 0);
	expect_offer(1, "01 01");

	pass(lab->now + 2 * FORWARDING_LINGER);
	assert_true(forwarding_is_ready(f, &vip, "node2"));
	offer_set(1, "node1", 0, FORWARDING_ACCEPTS);
	run_for(S);
	pass(lab->now + FORWARDING_LINGER - 20 * S);
	assert_true(forwarding_is_ready(f, &vip, "node2"));
	pass(lab->now + FORWARDING_LINGER);
	expect_quiet();
}

static void test_source_never_confirms(void **)
{
	pause_owner();
	run_for(2 * S);
	expect_quiet();
}

static void test_source_shuts_down(void **)
{
	offer_set(1, "node1", 0, FORWARDING_ACCEPTS);
	pause_owner();
	assert_true(forwarding_is_ready(f, &vip, "node2"));
	status_set(1, PHASE_SHUTDOWN, CAPABLE | FLAG_NODE_STOPPING);
	run_for(100 * MS);
	expect_quiet();
}

/*
 * The old speaker sets FLAG_NODE_STOPPING until it learns that only its pod was deleted. The new
 * one is not CAPABLE until it has tested the kernel.
 */
static void test_source_gets_a_new_speaker(void **)
{
	static const struct node_status steps[] = {
		{PHASE_READY, 0, CAPABLE | FLAG_NODE_STOPPING},
		{PHASE_NOT_READY, 0, CAPABLE},
		{PHASE_NOT_READY},
		{PHASE_READY},
		{PHASE_READY, 0, CAPABLE},
	};

	offer_set(1, "node1", 0, FORWARDING_ACCEPTS);
	pause_owner();
	for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
		status_set(1, steps[i].phase, steps[i].flags);
		run_for(100 * MS);
		assert_true(holds() || forwarding_is_ready(f, &vip, "node2"));
	}
	assert_true(forwarding_is_ready(f, &vip, "node2"));
}

/* The source's new speaker has forwarding turned off. */
static void test_source_stops_forwarding(void **)
{
	offer_set(1, "node1", 0, FORWARDING_ACCEPTS);
	pause_owner();
	offer_set(1, "node1", 0, 0);
	status_set(1, PHASE_READY, 0);
	run_for(PAUSE_GRACE + 2 * S);
	expect_quiet();
}

/* A speaker that counts as stopped has been silent for the pause grace already. */
static void test_source_loses_its_speaker(void **)
{
	offer_set(1, "node1", 0, FORWARDING_ACCEPTS);
	pause_owner();
	assert_true(forwarding_is_ready(f, &vip, "node2"));
	status_set(1, PHASE_SHUTDOWN, CAPABLE);
	run_for(100 * MS);
	expect_quiet();
}

static void expect_plain_failover(void)
{
	run_for(100 * MS);
	m->nodes[1].off = true;
	for (int i = 0; i < 200; i++) {
		run_for(10 * MS);
		expect_quiet();
	}
	assert_true(owns());
}

static void test_announced_shutdown(void **)
{
	status_set(1, PHASE_SHUTDOWN, CAPABLE | FLAG_NODE_STOPPING);
	expect_plain_failover();
}

static void test_owner_cannot_forward(void **)
{
	status_set(1, PHASE_READY, 0);
	expect_plain_failover();
}

static void test_this_node_cannot_forward(void **)
{
	plan_set_flag(lab->plan, CAPABLE, false);
	expect_plain_failover();
}

static void test_drain(void **)
{
	put(lab, API_NODE,
	    "{'metadata':{'name':'node2','labels':{'" ANNOUNCE_EXCLUDE_LABEL "':''}}}");
	assert_in_range(await_takeover(), 0, 20 * MS);
	run_for(S);
	expect_quiet();
}

static void prefer_this_node(void)
{
	advertisement_put("'preferredNodeSelectors':[{'weight':1,'preference':{'matchLabels':{"
			  "'role':'first'}}}]");
}

static void expect_wait_for_confirmation(void)
{
	run_for(200 * MS);
	assert_false(owns());
	expect_offer(1, "01 00");
	offer_set(1, "node1", 0, FORWARDING_ACCEPTS);
	assert_in_range(await_takeover(), 0, 50 * MS);
	assert_true(forwarding_is_ready(f, &vip, "node2"));
}

static void test_preferred_node_waits(void **)
{
	prefer_this_node();
	expect_wait_for_confirmation();
}

static void test_successor_waits(void **)
{
	claim_set(VIP_RELEASING, MOVE_PREFERRED);
	expect_wait_for_confirmation();
}

static void test_resumed_owner_waits(void **)
{
	claim_set(VIP_RELEASING, MOVE_RESUMED);
	expect_wait_for_confirmation();
}

static void test_wait_is_bounded(void **)
{
	installs = false;
	prefer_this_node();
	assert_in_range(await_takeover(), FORWARDING_WAIT, FORWARDING_WAIT + 30 * MS);
}

static void test_no_wait_without_forwarding(void **)
{
	status_set(1, PHASE_READY, 0);
	run_for(100 * MS);
	prefer_this_node();
	assert_in_range(await_takeover(), 0, 20 * MS);
}

static void test_source_of_the_source(void **)
{
	offer_set(1, "node3", 2, FORWARDING_ACCEPTS);
	run_for(100 * MS);
	pause_owner();
	expect_offer(2, "03 00");
}

static void test_distance_is_limited(void **)
{
	offer_set(1, "node3", 3, FORWARDING_ACCEPTS);
	run_for(100 * MS);
	pause_owner();
	expect_offer(2, "");
}

static void test_this_node_is_the_source(void **)
{
	installs = false;
	offer_set(2, "node1", 1, 0);
	run_for(100 * MS);
	expect_offer(2, "");
	installs = true;
	run_for(2 * S);
	expect_offer(2, "00 01");
	assert_int_equal(table_count(&f->vips), 0);

	accepted++;
	run_for(2 * S);
	expect_offer(2, "00 03");
	pass(lab->now + FORWARDING_LINGER);
	run_with_peer(lab, m, 100 * MS);
	expect_offer(2, "00 01");

	offer_set(2, "node1", 0, FORWARDING_ACCEPTS);
	run_for(100 * MS);
	expect_quiet();
}

/* ---- policy Local ---- */

#define POD(node, ready, serving, terminating)                                                     \
	"{'addresses':['10.1.0.1'],'nodeName':'" node "','conditions':{'ready':" #ready            \
	",'serving':" #serving ",'terminating':" #terminating "}},"
#define READY(node)    POD(node, true, true, false)
#define DRAINING(node) POD(node, false, true, true)
#define CLOSED(node)   POD(node, false, false, true)
#define HUNG(node)     POD(node, false, false, false)

static void pods_put(const char *pods)
{
	_cleanup_free_ char *json = xasprintf("{'metadata':{'namespace':'d','name':'web-1','labels'"
					      ":{'kubernetes.io/service-name':"
					      "'web'}},'addressType':'IPv4','endpoints':[%.*s]}",
					      (int)strlen(pods) - 1, pods);

	put(lab, API_ENDPOINTSLICE, json);
}

/* Gives the Service policy Local, and only these advertisements select its pool. */
static void local_put(const char *pods, bool layer2, bool bgp)
{
	if (!layer2)
		advertisement_put("'ipAddressPools':['other']");
	if (!bgp)
		put(lab, API_BGPADVERTISEMENT,
		    "{'metadata':{'namespace':'" NS
		    "','name':'bgp'},'spec':{'ipAddressPools':['other']}}");
	pods_put(pods);
	put(lab, API_SERVICE,
	    "{'metadata':{'namespace':'d','name':'web'},'spec':{'type':'LoadBalancer',"
	    "'externalTrafficPolicy':'Local'},'status':{'loadBalancer':{'ingress':[{'ip':'" VIP_TEXT
	    "'}]}}}");
	run_for(5 * S);
	expect_quiet();
}

static void test_hung_pod_is_no_rollout(void **)
{
	local_put(READY("node1") READY("node2") CLOSED("node3"), true, false);
	pods_put(READY("node1") HUNG("node2") CLOSED("node3"));
	await_takeover();
	run_for(S);
	expect_quiet();
}

static void test_rollout_ends_with_its_pod(void **)
{
	local_put(READY("node1") READY("node2"), true, false);
	offer_set(1, "node1", 0, FORWARDING_ACCEPTS | FORWARDING_ACTIVE);
	pods_put(READY("node1") CLOSED("node2"));
	await_takeover();
	run_for(10 * S);
	assert_true(forwarding_is_ready(f, &vip, "node2"));
	pods_put(READY("node1"));
	run_for(20 * MS);
	expect_quiet();
}

static bool advertises(void)
{
	return decision(lab)->bgp.reason == ANNOUNCE_YES;
}

/* Makes node2 a next hop with a ready pod, so that this node withdraws for a terminating one. */
static void bgp_pair_put(void)
{
	health_publish(m->nodes[1].health, RECORD_BGP, "bgp", (uint8_t[]){1, 0}, 2);
	health_publish(m->nodes[1].health, RECORD_SERVING, "d/web", (uint8_t[]){SERVING_READY}, 1);
	local_put(READY("node1") READY("node2"), false, true);
	assert_true(advertises());
}

static void test_route_waits_for_the_rules(void **)
{
	bgp_pair_put();
	pods_put(DRAINING("node1") READY("node2") CLOSED("node3"));
	offer_set(1, "node1", 0, FORWARDING_ACCEPTS);
	run_for(200 * MS);
	assert_true(advertises());
	offer_set(2, "node1", 0, FORWARDING_ACCEPTS);
	run_for(50 * MS);
	assert_false(advertises());
	assert_true(forwarding_is_ready(f, &vip, "node2") && forwarding_is_ready(f, &vip, "node3"));
}

static void test_changes_do_not_hold_back_a_route(void **)
{
	usec_t start;

	put(lab, API_NODE, "{'metadata':{'name':'node3'}}");
	bgp_pair_put();
	start = lab->now;
	for (int i = 0; advertises(); i++) {
		assert_true(lab->now <= start + FORWARDING_WAIT + 20 * MS);
		pods_put(i % 2 ? DRAINING("node1") READY("node2")
			       : DRAINING("node1") READY("node2") READY("node3"));
		run_for(10 * MS);
	}
	assert_true(lab->now >= start + FORWARDING_WAIT);
}

static void test_route_waits_for_no_dead_node(void **)
{
	bgp_pair_put();
	m->nodes[2].off = true;
	run_for(S);
	offer_set(1, "node1", 0, FORWARDING_ACCEPTS);
	pods_put(DRAINING("node1") READY("node2") READY("node3"));
	run_for(100 * MS);
	assert_false(advertises());
	assert_int_equal(f->hold_until, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_short_silence_leaves_nothing),
		TEST(test_dead_owner),
		TEST(test_pause),
		TEST(test_paused_owner_gets_the_vip_back_once),
		TEST(test_steady_owner_gets_the_vip_back_again),
		TEST(test_no_return_after_an_outage),
		TEST(test_no_return_without_forwarding),
		TEST(test_no_return_after_a_reboot),
		TEST(test_source_never_confirms),
		TEST(test_source_shuts_down),
		TEST(test_source_gets_a_new_speaker),
		TEST(test_source_stops_forwarding),
		TEST(test_source_loses_its_speaker),
		TEST(test_announced_shutdown),
		TEST(test_owner_cannot_forward),
		TEST(test_this_node_cannot_forward),
		TEST(test_drain),
		TEST(test_preferred_node_waits),
		TEST(test_successor_waits),
		TEST(test_resumed_owner_waits),
		TEST(test_wait_is_bounded),
		TEST(test_no_wait_without_forwarding),
		TEST(test_source_of_the_source),
		TEST(test_distance_is_limited),
		TEST(test_this_node_is_the_source),
		TEST(test_hung_pod_is_no_rollout),
		TEST(test_rollout_ends_with_its_pod),
		TEST(test_route_waits_for_the_rules),
		TEST(test_changes_do_not_hold_back_a_route),
		TEST(test_route_waits_for_no_dead_node),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
