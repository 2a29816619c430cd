/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Counts the work that changes of interfaces cause, on their own node and on its peer. The pool is
 * 192.0.2.0/24.
 */
#include "speaker/health/link_state.h"
#include "speaker/net/timers.h"
#include "tests/unit/speaker/plan/plan_lab.h"

#define UP     (IFF_UP | IFF_LOWER_UP)
#define ETH0   2
#define EXTRA  3 /* the first unused ifindex */
#define SETTLE (2 * LINK_SETTLE + S)

#define CONFIG(name, spec) "{'metadata':{'namespace':'" NS "','name':'" name "'},'spec':{" spec "}}"

enum side { LOCAL, PEER };

struct pair {
	struct lab *lab;
	struct mesh *mesh;
	struct links *links[2]; /* by enum side */
	struct link_monitor peer_monitor;
};

static void link_set(struct pair *p, enum side side, unsigned ifindex, const char *name,
		     unsigned flags)
{
	struct nl_event e = {
		.type = NL_LINK_NEW,
		.ifindex = ifindex,
		.flags = IFF_BROADCAST | flags,
		.link_type = ARPHRD_ETHER,
		.has_mac = true,
		.mac = {2, 1, (uint8_t)side, 0, (uint8_t)(ifindex >> 8), (uint8_t)ifindex}};

	snprintf(e.name, sizeof(e.name), "%s", name);
	links_apply(p->links[side], &e);
}

/* The kernel reports a move to another network namespace in the same way. */
static void link_delete(struct pair *p, enum side side, unsigned ifindex)
{
	links_apply(p->links[side], &(struct nl_event){.type = NL_LINK_DEL, .ifindex = ifindex});
}

static void address_set(struct pair *p, enum side side, unsigned ifindex, const char *ip,
			bool present)
{
	struct nl_event e = {.type = present ? NL_ADDR_NEW : NL_ADDR_DEL, .ifindex = ifindex};

	assert_true(ip_parse(ip, &e.ip));
	e.prefix = e.ip.family == IP_V4 ? 24 : 64;
	links_apply(p->links[side], &e);
}

/* Publishes both nodes' links, and reports whether a Service or the BGP routes were replanned. */
static bool replans_within(struct pair *p, usec_t time)
{
	struct lab *lab = p->lab;
	uint64_t before = plan_stats(lab->plan).updates;

	plan_take_changes(lab->plan);
	plan_links_changed(lab->plan, lab->now);
	p->peer_monitor.due = 0;
	for (usec_t end = lab->now + time; lab->now < end; run_with_peer(lab, p->mesh, 10 * MS))
		if (p->peer_monitor.due <= lab->now)
			link_monitor_publish(&p->peer_monitor, lab->now);
	return plan_stats(lab->plan).updates > before ||
	       plan_take_changes(lab->plan) & (PLAN_PEERS | PLAN_ROUTES);
}

static bool replans(struct pair *p)
{
	return replans_within(p, SETTLE);
}

/* Lets the timers of earlier changes expire. */
static void settle(struct pair *p)
{
	replans_within(p, 20 * S);
	assert_false(replans(p));
}

static const struct health_node *node_of(const struct pair *p, enum side side)
{
	return health_find(plan_context(p->lab->plan)->health, side == LOCAL ? "node1" : "node2");
}

static int setup(void **state)
{
	struct pair *p = *state = xcalloc(1, sizeof(*p));

	p->lab = lab_new();
	p->mesh = lab_join_mesh(p->lab, "node2");
	p->links[LOCAL] = p->lab->links;
	p->links[PEER] = links_new(NULL, NULL);
	p->peer_monitor = (struct link_monitor){p->mesh->nodes[1].health, p->links[PEER]};
	link_set(p, PEER, ETH0, "eth0", UP);
	settle(p);
	assert_int_equal(node_of(p, PEER)->state, NODE_UP);
	return 0;
}

static int teardown(void **state)
{
	struct pair *p = *state;

	link_monitor_fini(&p->peer_monitor);
	links_free(p->links[PEER]);
	p->mesh->nodes[0].health = NULL;
	mesh_free(p->mesh);
	lab_free(p->lab);
	free(p);
	return 0;
}

/* ---- interfaces that carry no VIP ---- */

static void expect_free_lifecycle(struct pair *p, enum side side, const char *name, unsigned flags)
{
	static const char *const ips[] = {"fe80::1", "172.20.0.1", "fd00:20::1"};

	link_set(p, side, EXTRA, name, flags);
	assert_false(replans(p));
	assert_true(link_state_find(node_of(p, side), name, &(struct link_state){0}));
	link_delete(p, side, EXTRA);
	assert_false(replans(p));
	link_set(p, side, EXTRA, name, flags);
	for (size_t i = 0; i < ARRAY_SIZE(ips); i++) {
		address_set(p, side, EXTRA, ips[i], true);
		assert_false(replans(p));
	}
	link_set(p, side, EXTRA, name, flags ^ UP);
	assert_false(replans(p));
	link_set(p, side, EXTRA, "renamed", flags);
	assert_false(replans(p));
	address_set(p, side, EXTRA, ips[1], false);
	assert_false(replans(p));
	link_delete(p, side, EXTRA);
	assert_false(replans(p));
}

static void expect_free_interfaces(struct pair *p)
{
	static const char *const names[] = {"tmp1a2b3", "eth1", "eth0.100", "eth"};

	settle(p);
	for (enum side side = LOCAL; side <= PEER; side++) {
		for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
			expect_free_lifecycle(p, side, names[i], 0);
			expect_free_lifecycle(p, side, names[i], UP);
		}
	}
	assert_true(replies_to_arp(p->lab));
}

static void test_no_replanning_with_an_off_link_pool(void **state)
{
	expect_free_interfaces(*state);
}

static void test_no_replanning_with_an_on_link_pool(void **state)
{
	address_set(*state, LOCAL, ETH0, "192.0.2.101", true);
	address_set(*state, PEER, ETH0, "192.0.2.102", true);
	expect_free_interfaces(*state);
}

static void test_no_replanning_with_a_named_interface(void **state)
{
	struct pair *p = *state;

	put(p->lab, API_L2ADVERTISEMENT, CONFIG("l2", "'interfaces':['eth0']"));
	expect_free_interfaces(p);
}

static void test_no_replanning_with_a_gateway_peer(void **state)
{
	struct pair *p = *state;

	put(p->lab, API_BGPPEER,
	    CONFIG("tor", "'myASN':1,'peerASN':2,'peerAddressFrom':{'defaultGateway':'IPv4'}"));
	expect_free_interfaces(p);
	assert_int_equal(plan_context(p->lab->plan)->cfg->n_peers, 1);
}

/* Returns how many table slots a scan of the node's records visits. */
static size_t scan_cost(const struct health_node *node, enum record_type type)
{
	size_t pos = 0;

	while (health_next_record(node, type, &pos, &(struct rd){0}))
		;
	return pos;
}

/* Creates enough tombstones to pass the point at which a speaker frees them. */
static void test_past_interfaces_slow_no_election(void **state)
{
	enum { BURSTS = 10, BURST = 250 };
	struct pair *p = *state;
	char name[LINK_NAME_MAX];

	for (enum side side = LOCAL; side <= PEER; side++) {
		for (unsigned burst = 0; burst < BURSTS; burst++) {
			for (unsigned i = 0; i < BURST; i++) {
				snprintf(name, sizeof(name), "tmp%u", burst * BURST + i);
				link_set(p, side, EXTRA + i, name, i % 2 ? UP : 0);
				address_set(p, side, EXTRA + i, "172.20.0.1", true);
			}
			bool replanned = replans(p);

			assert_true(scan_cost(node_of(p, side), RECORD_LINK) > BURST);
			for (unsigned i = 0; i < BURST; i++)
				link_delete(p, side, EXTRA + i);
			replanned |= replans(p);
			assert_in_range(scan_cost(node_of(p, side), RECORD_LINK), 1, 2);
			assert_in_range(scan_cost(node_of(p, side), RECORD_SUBNET), 0, 2);
			assert_false(replanned);
		}
	}
}

/* ---- interfaces that can carry a VIP ---- */

static void expect_replanning(struct pair *p, enum side side, unsigned ifindex, const char *name)
{
	settle(p);
	link_set(p, side, ifindex, name, IFF_UP);
	assert_true(replans_within(p, S));
	link_set(p, side, ifindex, name, UP);
	assert_true(replans_within(p, 100 * MS));
	settle(p);
	link_delete(p, side, ifindex);
	assert_true(replans_within(p, S));
}

static void test_named_interface_replans(void **state)
{
	struct pair *p = *state;

	put(p->lab, API_L2ADVERTISEMENT, CONFIG("l2", "'interfaces':['eth0','eth1']"));
	expect_replanning(p, LOCAL, EXTRA, "eth1");
	expect_replanning(p, PEER, EXTRA, "eth1");
}

static void test_pool_subnet_replans(void **state)
{
	struct pair *p = *state;

	for (enum side side = LOCAL; side <= PEER; side++) {
		link_set(p, side, EXTRA, "eth1", UP);
		settle(p);
		address_set(p, side, EXTRA, "192.0.2.101", true);
		assert_true(replans(p));
		settle(p);
		address_set(p, side, EXTRA, "192.0.2.101", false);
		assert_true(replans(p));
		address_set(p, side, EXTRA, "192.0.2.101", true);
		/* The other node's link has no address, but the same name. */
		link_set(p, side == LOCAL ? PEER : LOCAL, EXTRA, "eth1", UP);
		expect_replanning(p, side == LOCAL ? PEER : LOCAL, EXTRA, "eth1");
		link_set(p, side, EXTRA, "lan", UP);
		expect_replanning(p, side, EXTRA, "lan");
	}
}

static void test_only_link_replans(void **state)
{
	struct pair *p = *state;

	link_set(p, PEER, EXTRA, "lan", UP);
	link_delete(p, PEER, ETH0);
	expect_replanning(p, PEER, EXTRA, "lan");
}

static void test_link_to_a_restarting_peer_replans(void **state)
{
	struct pair *p = *state;

	link_set(p, PEER, EXTRA, "lan", UP);
	address_set(p, PEER, EXTRA, "172.20.0.2", true);
	settle(p);
	health_set_status(p->mesh->nodes[1].health, (struct node_status){PHASE_NOT_READY},
			  p->lab->now);
	settle(p);
	assert_int_equal(node_of(p, PEER)->state, NODE_RESTARTING);
	link_set(p, LOCAL, EXTRA, "eth1", UP);
	assert_false(replans(p));
	address_set(p, LOCAL, EXTRA, "172.20.0.1", true);
	assert_true(replans(p));
	link_set(p, LOCAL, EXTRA, "eth1", 0);
	assert_true(replans(p));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_no_replanning_with_an_off_link_pool),
		TEST(test_no_replanning_with_an_on_link_pool),
		TEST(test_no_replanning_with_a_named_interface),
		TEST(test_no_replanning_with_a_gateway_peer),
		TEST(test_past_interfaces_slow_no_election),
		TEST(test_named_interface_replans),
		TEST(test_pool_subnet_replans),
		TEST(test_only_link_replans),
		TEST(test_link_to_a_restarting_peer_replans),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
