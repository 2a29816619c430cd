/* SPDX-License-Identifier: Apache-2.0 */
/* speaker/plan: which traffic a node loses if it cannot use a pool's return gateway. */
#include "speaker/plan/delivery/return_paths.h"

#include <linux/if.h>
#include <linux/if_arp.h>

#include "speaker/net/return_gateway.h"
#include "speaker/net/timers.h"
#include "speaker/plan/delivery/delivery.h"
#include "tests/sim/mesh.h"
#include "tests/unit/support/golden.h"

#define NODES 3

/* The gateways are 10.0.1.254 and 10.0.2.254. Each node starts with 10.0.1.1/24 on eth1. */
static struct {
	struct mesh *m;
	struct speaker_options opt;
	struct ip gateways[2];
	const char *names[NODES];
	struct config_bgpadv adv;
	const struct config_bgpadv *advs;
	struct config_pool pool;
	struct config cfg;
	struct plan_context ctx[NODES];
	struct return_paths paths[NODES];
} lab;

static void set_carrier(size_t node, uint8_t link, bool carrier)
{
	struct nl_event e = {.type = NL_LINK_NEW,
			     .ifindex = link,
			     .flags = IFF_UP | (carrier ? IFF_LOWER_UP : 0),
			     .link_type = ARPHRD_ETHER};

	snprintf(e.name, sizeof(e.name), "eth%u", link);
	links_apply(lab.ctx[node].links, &e);
}

static void set_address(size_t node, uint8_t link, const char *ip, bool present)
{
	links_apply(lab.ctx[node].links,
		    &(struct nl_event){.type = present ? NL_ADDR_NEW : NL_ADDR_DEL,
				       .ifindex = link,
				       .ip = ip_of(ip),
				       .prefix = 24});
}

static void publish(size_t node)
{
	return_paths_publish(&lab.paths[node], &lab.ctx[node], lab.m->now);
}

/* Reports a change to every node, and then runs only the timers. */
static void run(usec_t duration)
{
	for (size_t i = 0; i < NODES; i++)
		publish(i);
	for (usec_t end = lab.m->now + duration; lab.m->now < end; mesh_run(lab.m, 10 * MS))
		for (size_t i = 0; i < NODES; i++)
			if (lab.paths[i].due <= lab.m->now)
				publish(i);
}

static int setup(void **state)
{
	(void)state;
	memset(&lab, 0, sizeof(lab));
	lab.m = mesh_new(NODES, NODES, 4);
	lab.opt.data_plane = true;
	lab.gateways[0] = ip_of("10.0.1.254");
	lab.gateways[1] = ip_of("10.0.2.254");
	for (size_t i = 0; i < NODES; i++) {
		lab.names[i] = lab.m->nodes[i].name;
		lab.ctx[i] = (struct plan_context){
			&lab.opt, .cfg = &lab.cfg, .links = links_new(NULL, NULL),
			.health = lab.m->nodes[i].health, .return_paths = &lab.paths[i]};
		health_publish_key(lab.ctx[i].health, RECORD_BGP, "bgp", true);
		set_carrier(i, 1, true);
		set_carrier(i, 2, true);
		set_address(i, 1, "10.0.1.1", true);
	}
	qsort(lab.names, NODES, sizeof(*lab.names), strs_item_cmp);
	lab.adv = (struct config_bgpadv){.name = "bgp", .nodes = {lab.names, NODES}};
	lab.advs = &lab.adv;
	lab.pool = (struct config_pool){"dmz", .return_gateways = {{lab.gateways, 2}},
					.bgpadvs = &lab.advs, .n_bgpadvs = 1};
	lab.cfg = (struct config){.pools = &lab.pool, .n_pools = 1};
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	for (size_t i = 0; i < NODES; i++) {
		return_paths_fini(&lab.paths[i]);
		links_free(lab.ctx[i].links);
	}
	mesh_free(lab.m);
	return 0;
}

/*
 * Returns a character per node: W if it withdraws its route, i if node 2 only finds it unable to
 * forward, and otherwise a dash.
 */
static const char *outcome(const char *vip)
{
	static char text[NODES + 1];
	const struct service svc = {.external_traffic_policy = "Cluster"};
	const struct announce_service in = {.svc = &svc};
	const struct announce_counts none = {0};
	struct announce_l2_ip l2 = {.ip = ip_of(vip)};

	for (size_t i = 0; i < NODES; i++) {
		const struct service_vip own = {&lab.ctx[i], &in, &lab.pool, &l2, NULL, &none},
					 observed = {&lab.ctx[2], &in, &lab.pool, &l2, NULL, &none};
		bool impaired = delivery_impairment(&observed, mesh_view(lab.m, 2, i)) ==
				IMPAIRED_FORWARDING;

		text[i] = impaired ? 'i' : '-';
		if (delivery_should_withdraw(&own))
			text[i] = impaired ? 'W' : '?';
	}
	return text;
}

#define EXPECT(text) assert_string_equal(outcome("192.0.2.9"), text)

static void expect_selected(const char *ip, unsigned ifindex, enum gateway_state state)
{
	struct return_gateway g;
	const struct ip want = ip_of(ip);

	assert_int_equal(return_gateway_select(lab.gateways, 2, lab.ctx[0].links, &g), state);
	assert_true(ip_eq(&g.ip, &want));
	assert_int_equal(g.ifindex, ifindex);
}

static void test_selection(void **state)
{
	(void)state;
	set_address(0, 2, "10.0.2.1", true);
	expect_selected("10.0.1.254", 1, GATEWAY_USABLE);
	set_carrier(0, 1, false);
	expect_selected("10.0.2.254", 2, GATEWAY_USABLE);
	set_address(0, 2, "10.0.2.1", false);
	expect_selected("10.0.1.254", 1, GATEWAY_LINK_DOWN);
	set_address(0, 2, "10.0.1.2", true);
	expect_selected("10.0.1.254", 2, GATEWAY_USABLE);
	set_address(0, 2, "10.0.1.254", true);
	expect_selected("10.0.1.254", 0, GATEWAY_OWN_IP);
}

static void test_known_at_the_start(void **state)
{
	(void)state;
	set_address(0, 1, "10.0.1.1", false);
	set_address(1, 1, "10.0.1.1", false);
	set_address(1, 2, "10.0.2.1", true);
	run(50 * MS);
	EXPECT("W--");
	assert_string_equal(outcome("2001:db8::9"), "---");
	expect_golden_record(mesh_view(lab.m, 2, 0), RECORD_NO_GATEWAY, "4 dmz", 15, "01");
	lab.pool.return_gateways[0].n = 0;
	run(50 * MS);
	assert_int_equal(health_count(lab.ctx[2].health, RECORD_NO_GATEWAY, "4 dmz"), 0);
}

static void test_loss_and_recovery(void **state)
{
	(void)state;
	run(SEC);
	for (int cause = 0; cause < 3; cause++) {
		/* The first interruption is as long as the tolerance. */
		for (usec_t length = MESH_TIMEOUT / 2; length <= MESH_TIMEOUT; length *= 2) {
			set_carrier(0, 1, cause != 0);
			set_address(0, 1, "10.0.1.1", cause != 1);
			lab.paths[0].no_rules = cause == 2;
			run(length);
			set_carrier(0, 1, true);
			set_address(0, 1, "10.0.1.1", true);
			lab.paths[0].no_rules = false;
			run(LINK_SETTLE - 100 * MS);
			EXPECT(length < MESH_TIMEOUT ? "---" : "W--");
			run(200 * MS);
			EXPECT("---");
			assert_int_equal(lab.paths[0].due, USEC_NEVER);
		}
	}
}

static void test_most_nodes_and_all_nodes(void **state)
{
	(void)state;
	set_carrier(0, 1, false);
	set_carrier(1, 1, false);
	run(SEC);
	EXPECT("WW-");
	set_carrier(2, 1, false);
	run(SEC);
	EXPECT("---");
	/* Other faults still count. */
	health_set_status(lab.ctx[0].health, (struct node_status){PHASE_READY, FAULT_NODE_IP},
			  lab.m->now);
	run(SEC);
	EXPECT("W--");
}

static void test_only_an_unselected_node_has_the_gateway(void **state)
{
	(void)state;
	lab.adv.nodes.n = NODES - 1;
	for (size_t i = 0; i < NODES; i++)
		set_carrier(i, 1, !strs_contains(&lab.adv.nodes, lab.m->nodes[i].name));
	run(SEC);
	EXPECT("---");
}

static void test_without_the_data_plane(void **state)
{
	(void)state;
	lab.opt.data_plane = false;
	set_carrier(0, 1, false);
	run(SEC);
	EXPECT("---");
}

/* A new speaker has published nothing yet, which does not mean that its node has a gateway. */
static void test_restart(void **state)
{
	(void)state;
	for (size_t i = 0; i < NODES; i++)
		set_carrier(i, 1, false);
	run(SEC);
	health_set_status(lab.ctx[0].health, (struct node_status){PHASE_NOT_READY}, lab.m->now);
	mesh_run(lab.m, 100 * MS);
	assert_int_equal(mesh_view(lab.m, 2, 0)->state, NODE_RESTARTING);
	for (size_t i = 1; i < NODES; i++)
		return_paths_node_changed(&lab.paths[i], mesh_view(lab.m, i, 0));
	health_publish_key(lab.ctx[0].health, RECORD_NO_GATEWAY, "4 dmz", false);
	mesh_run(lab.m, SEC);
	assert_string_equal(outcome("192.0.2.9") + 1, "--");

	health_set_status(lab.ctx[0].health, (struct node_status){PHASE_READY}, lab.m->now);
	mesh_run(lab.m, SEC);
	for (size_t i = 1; i < NODES; i++)
		return_paths_node_changed(&lab.paths[i], mesh_view(lab.m, i, 0));
	EXPECT("-WW");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_selection, setup, teardown),
		cmocka_unit_test_setup_teardown(test_known_at_the_start, setup, teardown),
		cmocka_unit_test_setup_teardown(test_loss_and_recovery, setup, teardown),
		cmocka_unit_test_setup_teardown(test_most_nodes_and_all_nodes, setup, teardown),
		cmocka_unit_test_setup_teardown(test_only_an_unselected_node_has_the_gateway, setup,
						teardown),
		cmocka_unit_test_setup_teardown(test_without_the_data_plane, setup, teardown),
		cmocka_unit_test_setup_teardown(test_restart, setup, teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
