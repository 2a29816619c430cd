/* SPDX-License-Identifier: Apache-2.0 */
/* What peers learn from a node's link monitor. */
#include <linux/if.h>
#include <linux/if_arp.h>

#include "speaker/health/link_state.h"
#include "speaker/net/timers.h"
#include "tests/sim/mesh.h"
#include "tests/unit/support/helpers.h"

/* Adds or updates the link with ifindex `n`, named eth<n>. */
static void link_set(struct links *links, uint8_t n, bool carrier)
{
	struct nl_event e = {.type = NL_LINK_NEW,
			     .ifindex = n,
			     .flags = IFF_UP | IFF_BROADCAST | (carrier ? IFF_LOWER_UP : 0),
			     .link_type = ARPHRD_ETHER,
			     .has_mac = true,
			     .mac = {2, 0, 0, 0, 0, n}};

	snprintf(e.name, sizeof(e.name), "eth%u", n);
	links_apply(links, &e);
}

static void address_event(struct links *links, enum nl_type type, uint8_t link, uint8_t subnet)
{
	links_apply(links, &(struct nl_event){.type = type,
					      .ifindex = link,
					      .ip = {IP_V4, {10, 0, subnet, 1}},
					      .prefix = 24});
}

static struct links *links_with_subnets(uint8_t n)
{
	struct links *links = links_new(NULL, NULL);

	for (uint8_t i = 1; i <= n; i++) {
		link_set(links, i, true);
		address_event(links, NL_ADDR_NEW, i, i);
	}
	return links;
}

/* Publishes the links of node 0 and returns how node 1 evaluates them a second later. */
static enum vip_link evaluate(struct mesh *m, struct link_monitor *monitor, const char *vip,
			      const char *only)
{
	struct ip ip = ip_of(vip);
	const char *name;

	for (int i = 0; i < 2; i++) {
		link_monitor_publish(monitor, m->now);
		mesh_run(m, 500 * MS);
	}
	return link_state_for_vip(m->nodes[1].health, mesh_view(m, 1, 0), &ip,
				  only ? &(struct strs){&only, 1} : NULL, &name);
}

static void publish_once(struct mesh *m, size_t node, const struct links *links)
{
	struct link_monitor monitor = {m->nodes[node].health, links};

	link_monitor_publish(&monitor, m->now);
	link_monitor_fini(&monitor);
}

static void test_isolation_is_a_fault(void **state)
{
	struct mesh *m = mesh_new(3, 3, 4);
	struct links *links = links_new(NULL, NULL);

	(void)state;
	m->nodes[0].no_ip = true;
	mesh_run(m, 2 * SEC);
	for (size_t i = 0; i < m->n; i++) {
		struct link_monitor monitor = {m->nodes[i].health, links};

		assert_int_equal(link_monitor_faults(&monitor, m->now) & FAULT_ISOLATED,
				 i == 0 ? FAULT_ISOLATED : 0);
	}
	links_free(links);
	mesh_free(m);
}

static void test_one_of_100_links_loses_carrier(void **state)
{
	struct mesh *m = mesh_new(2, 2, 4);
	struct links *links = links_with_subnets(100);
	struct link_monitor monitor = {m->nodes[0].health, links};

	(void)state;
	publish_once(m, 1, links);
	assert_int_equal(evaluate(m, &monitor, "10.0.99.9", NULL), VIP_LINK_UP);
	link_set(links, 99, false);
	assert_int_equal(evaluate(m, &monitor, "10.0.99.9", NULL), VIP_LINK_DOWN);
	assert_int_equal(evaluate(m, &monitor, "10.0.99.9", "eth1"), VIP_LINK_UP);
	assert_int_equal(evaluate(m, &monitor, "10.0.98.9", NULL), VIP_LINK_UP);
	assert_int_equal(evaluate(m, &monitor, "192.0.2.1", NULL), VIP_LINK_UP);
	assert_int_equal(evaluate(m, &monitor, "192.0.2.1", "eth99"), VIP_LINK_DOWN);
	assert_int_equal(evaluate(m, &monitor, "192.0.2.1", "bond0"), VIP_LINK_MISSING);
	links_apply(links, &(struct nl_event){.type = NL_LINK_DEL,
					      .ifindex = links_find_by_subnet(
						      links, &(struct ip){IP_V4, {10, 0, 98, 9}})});
	assert_int_equal(evaluate(m, &monitor, "10.0.98.9", NULL), VIP_LINK_DOWN);
	address_event(links, NL_ADDR_DEL, 99, 99);
	assert_int_equal(evaluate(m, &monitor, "10.0.99.9", NULL), VIP_LINK_DOWN);
	link_set(links, 99, true);
	assert_int_equal(evaluate(m, &monitor, "10.0.99.9", NULL), VIP_LINK_UNCERTAIN);
	mesh_run(m, LINK_SETTLE);
	assert_int_equal(evaluate(m, &monitor, "10.0.99.9", NULL), VIP_LINK_UP);
	link_monitor_fini(&monitor);
	links_free(links);
	mesh_free(m);
}

static void test_ipv6_needs_a_link_local_address(void **state)
{
	struct mesh *m = mesh_new(2, 2, 4);
	struct links *links = links_with_subnets(1);
	struct link_monitor monitor = {m->nodes[0].health, links};
	struct nl_event address = {
		.type = NL_ADDR_NEW, .ifindex = 1, .ip = ip_of("fe80::1"), .prefix = 64};

	(void)state;
	links_apply(links, &address);
	assert_int_equal(evaluate(m, &monitor, "2001:db8::9", NULL), VIP_LINK_UP);
	address.type = NL_ADDR_DEL;
	links_apply(links, &address);
	assert_int_equal(evaluate(m, &monitor, "2001:db8::9", NULL), VIP_LINK_UP);
	mesh_run(m, 2 * LINK_SETTLE);
	assert_int_equal(evaluate(m, &monitor, "2001:db8::9", NULL), VIP_LINK_DOWN);
	assert_int_equal(evaluate(m, &monitor, "10.0.1.9", NULL), VIP_LINK_UP);
	address.type = NL_ADDR_NEW;
	links_apply(links, &address);
	assert_int_equal(evaluate(m, &monitor, "2001:db8::9", NULL), VIP_LINK_UP);
	link_monitor_fini(&monitor);
	links_free(links);
	mesh_free(m);
}

static void test_peer_mac_by_subnet_before_name(void **state)
{
	struct mesh *m = mesh_new(2, 2, 4);
	struct links *own = links_with_subnets(3), *theirs = links_new(NULL, NULL);
	struct mac mac;

	(void)state;
	link_set(theirs, 1, true);
	link_set(theirs, 2, true);
	link_set(theirs, 3, false);
	link_set(theirs, 7, true);
	address_event(theirs, NL_ADDR_NEW, 7, 1);
	publish_once(m, 0, own);
	publish_once(m, 1, theirs);
	mesh_run(m, 10 * MS);
	const struct health_node *peer = mesh_view(m, 0, 1);

	assert_true(link_state_peer_mac(m->nodes[0].health, peer, "eth1", &mac) && mac.b[5] == 7);
	assert_true(link_state_peer_mac(m->nodes[0].health, peer, "eth2", &mac) && mac.b[5] == 2);
	assert_ptr_equal(link_state_find_mac(m->nodes[0].health, &mac), peer);
	assert_null(link_state_find_mac(m->nodes[0].health, &(struct mac){{2, 9}}));
	assert_false(link_state_peer_mac(m->nodes[0].health, peer, "eth3", &mac));
	links_free(own);
	links_free(theirs);
	mesh_free(m);
}

static void test_no_peer_times_out_just_after_the_link_returns(void **state)
{
	struct mesh *m = mesh_new(2, 2, 4);
	struct links *links = links_with_subnets(1);
	struct link_monitor monitor = {m->nodes[0].health, links};

	(void)state;
	links_apply(links, &(struct nl_event){NL_ADDR_NEW, .ifindex = 1, .ip = m->nodes[0].addr,
					      .prefix = 24});
	for (int step = 0; step < 3; step++) {
		link_set(links, 1, step != 1);
		assert_int_equal(link_monitor_faults(&monitor, m->now), 0);
	}
	m->nodes[1].off = true;
	mesh_run(m, NEIGHBOR_RETRY);
	assert_int_equal(mesh_view(m, 0, 1)->state, NODE_SUSPECT);
	links_free(links);
	mesh_free(m);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_isolation_is_a_fault),
		cmocka_unit_test(test_one_of_100_links_loses_carrier),
		cmocka_unit_test(test_ipv6_needs_a_link_local_address),
		cmocka_unit_test(test_peer_mac_by_subnet_before_name),
		cmocka_unit_test(test_no_peer_times_out_just_after_the_link_returns),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
