/* SPDX-License-Identifier: Apache-2.0 */
/*
 * speaker/status: when the health report is written, and which host settings it flags.
 */
#include <linux/if.h>
#include <linux/if_arp.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "metallb/json.h"
#include "metallb/kube.h"
#include "metallb/xalloc.h"
#include "speaker/status/health_status.h"
#include "speaker/status/link_down_routes.h"
#include "speaker/status/pool_addresses.h"
#include "speaker/status/rp_filter.h"

static bool update(struct health_status *s, int second, const char *peer_state)
{
	json_object *report =
		json_new("{'state':'Up', 'peers':[{'node':'n2', 'state':%s}]}", peer_state);

	return health_status_update(s, report, second * USEC_PER_SEC);
}

static void test_only_transitions_are_written(void **state)
{
	struct health_status s = {0};

	(void)state;
	assert_true(update(&s, 1, "Up"));
	assert_false(update(&s, 20, "Suspect"));
	assert_false(update(&s, 30, "Up"));
	assert_true(update(&s, 40, "Restarting"));
	assert_true(update(&s, 41, "Down"));
	assert_string_equal(kube_json_str(s.published, "lastTransitionTime"),
			    "1970-01-01T00:00:01Z");
	assert_string_equal(kube_json_str(json_item(kube_json_get(s.published, "peers"), 0),
					  "lastTransitionTime"),
			    "1970-01-01T00:00:41Z");
	health_status_fini(&s);
}

/* ethN has ifindex N and 10.0.N.1/24, but eth3 has no address and eth4 is in a VRF. */
static const struct rp_case {
	const char *id, *vip, *interface;
	int all, own;
	unsigned default_route;
	const char *drops, *reason;
} rp_cases[] = {
	{"primary network", "10.0.1.9", NULL, 1, 1, 1, ""},
	{"routed pool", "10.9.9.9", NULL, 1, 1, 1, ""},
	{"routed pool on the primary interface", "10.9.9.9", "eth1", 1, 1, 1, ""},
	{"no default route", "10.0.1.9", NULL, 1, 1, 0, ""},
	{"second network", "10.0.2.9", NULL, 0, 1, 1, "RoutedClients", "AsymmetricRoute"},
	{"second network, strict for all", "10.0.2.9", "eth2", 1, 0, 1, "RoutedClients",
	 "AsymmetricRoute"},
	{"loose overrides strict", "10.0.2.9", NULL, 1, 2, 1, ""},
	{"no address, loose", "10.0.3.9", "eth3", 2, 0, 1, "AllClients", "NoAddress"},
	{"no address, off", "10.0.3.9", "eth3", 0, 0, 1, ""},
	{"IPv6", "2001:db8::1", "eth3", 1, 1, 1, ""},
	{"VRF with its own default route", "10.0.4.9", NULL, 1, 1, 1, ""},
};
static const struct rp_case *current;

static int fake_sysctl(const char *interface, const char *name)
{
	assert_string_equal(name, "rp_filter");
	return strcmp(interface, "all") == 0 ? current->all : current->own;
}

static unsigned fake_route(const struct ip *to, unsigned vrf)
{
	(void)to;
	return vrf ? 4 : current->default_route;
}

static bool exclude_none(void *user, const char *name)
{
	(void)user;
	(void)name;
	return false;
}

static struct links *create_links(void)
{
	struct links *links = links_new(exclude_none, NULL);

	for (uint8_t i = 1; i <= 4; i++) {
		struct nl_event link = {.type = NL_LINK_NEW,
					.ifindex = i,
					.name = {'e', 't', 'h', (char)('0' + i)},
					.flags =
						IFF_UP | IFF_BROADCAST | IFF_RUNNING | IFF_LOWER_UP,
					.link_type = ARPHRD_ETHER,
					.has_mac = true,
					.mac = {2, [5] = i},
					.in_vrf = i == 4,
					.master = i == 4 ? 9 : 0};
		struct nl_event address = {.type = NL_ADDR_NEW,
					   .ifindex = i,
					   .ip = {IP_V4, {10, 0, i, 1}},
					   .prefix = 24};

		links_apply(links, &link);
		if (i != 3)
			links_apply(links, &address);
	}
	return links;
}

static void test_rp_filter(void **state)
{
	static const struct kernel_view kernel = {fake_sysctl, fake_route};
	struct links *links = create_links();

	(void)state;
	for (current = rp_cases; current < rp_cases + ARRAY_SIZE(rp_cases); current++) {
		const char *node = "n1", *interface = current->interface;
		const struct config_l2adv adv = {.nodes = {&node, 1},
						 .all_interfaces = !interface,
						 .interfaces = {&interface, interface != NULL}};
		const struct config_l2adv *advs[] = {&adv, &adv};
		struct config_range range = {0};
		struct config_pool pool = {.name = "p",
					   .ranges = &range,
					   .n_ranges = 1,
					   .l2advs = advs,
					   .n_l2advs = 2};
		struct config config = {.pools = &pool, .n_pools = 1};

		assert_true(ip_parse(current->vip, &range.range.last));
		json_object *found = rp_filter_check(&config, node, links, &kernel);
		json_object *unselected = rp_filter_check(&config, "n2", links, &kernel);

		if (json_object_array_length(found) > 1 ||
		    strcmp(kube_json_str(json_object_array_get_idx(found, 0), "drops"),
			   current->drops) != 0)
			fail_msg("%s: %s", current->id, json_object_to_json_string(found));
		assert_true(!current->reason ||
			    json_is(json_item(found, 0), "reason", current->reason));
		assert_int_equal(json_object_array_length(unselected), 0);
		json_object_put(found);
		json_object_put(unselected);
	}
	links_free(links);
}

/* ---- IPs of pools on the node's interfaces ---- */

enum { LO = 10, IPVS };

static void address_add(struct links *links, unsigned ifindex, const char *text, unsigned len)
{
	struct nl_event address = {.type = NL_ADDR_NEW, .ifindex = ifindex, .prefix = len};

	assert_true(ip_parse(text, &address.ip));
	links_apply(links, &address);
}

static int arp_ignore;

static int arp_sysctl(const char *interface, const char *name)
{
	assert_string_equal(name, "arp_ignore");
	return strcmp(interface, "all") == 0 ? arp_ignore : 0;
}

static void expect_json(json_object *found, const char *expected)
{
	json_object *parsed = json_tokener_parse(expected);

	if (!json_object_equal(found, parsed))
		fail_msg("%s, expected %s", json_object_to_json_string(found), expected);
	json_object_put(parsed);
	json_object_put(found);
}

static void test_pool_addresses(void **state)
{
	static const struct {
		const char *ip;
		unsigned ifindex;
		int arp_ignore;
		bool reported;
	} cases[] = {
		{"10.0.1.9", 1, 0, true},     {"10.0.1.9", 1, 1, true},
		{"10.0.1.9", 1, 8, false},    {"10.0.1.9", LO, 0, true},
		{"10.0.1.9", LO, 1, false},   {"10.0.1.9", LO, 2, false},
		{"10.0.1.9", IPVS, 0, true},  {"10.0.1.9", IPVS, 1, false},
		{"10.0.1.8", IPVS, 0, false}, {"fd00::9", IPVS, 0, false},
		{"10.0.1.8", 1, 0, false},    {"fd00::9", 1, 8, true},
		{"fd00::9", LO, 0, false},
	};
	const struct config_l2adv *adv = &(struct config_l2adv){0};
	struct config_pool pool = {.l2advs = &adv};
	struct config_span spans[] = {{.pool = &pool}, {.pool = &pool}};
	const struct config config = {.spans = spans, .n_spans = 2};
	const struct kernel_view kernel = {arp_sysctl};

	(void)state;
	for (size_t i = 0; i < 2; i++) {
		assert_true(ip_parse(i ? "fd00::9" : "10.0.1.9", &spans[i].range.first));
		spans[i].range.last = spans[i].range.first;
	}
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct links *links = create_links();

		links_apply(links, &(struct nl_event){NL_LINK_NEW, .ifindex = LO, .name = "lo"});
		links_apply(links,
			    &(struct nl_event){NL_LINK_NEW, .ifindex = IPVS, .name = "kube-ipvs0"});
		address_add(links, cases[i].ifindex, cases[i].ip, 32);
		_cleanup_free_ char *expected =
			xasprintf("[{'address':'%s', 'prefixLength':32, 'interface':'%s'}]",
				  cases[i].ip, links_name(links, cases[i].ifindex));

		arp_ignore = cases[i].arp_ignore;
		pool.n_l2advs = 1;
		expect_json(pool_addresses_find(&config, links, &kernel),
			    cases[i].reported ? expected : "[]");
		pool.n_l2advs = 0;
		expect_json(pool_addresses_find(&config, links, &kernel), "[]");
		expect_json(pool_addresses_find(NULL, links, &kernel), "[]");
		links_free(links);
	}
}

/* The IPVS interface and the other interfaces cannot displace each other from a full list. */
static void test_many_pool_addresses(void **state)
{
	const struct config_l2adv *adv = &(struct config_l2adv){0};
	struct config_pool pool = {.l2advs = &adv, .n_l2advs = 1};
	struct config_span span = {.pool = &pool};
	const struct config config = {.spans = &span, .n_spans = 1};
	struct links *links = create_links();

	(void)state;
	assert_true(ip_parse("10.9.0.0", &span.range.first));
	assert_true(ip_parse("10.9.0.255", &span.range.last));
	links_apply(links, &(struct nl_event){NL_LINK_NEW, .ifindex = IPVS, .name = "kube-ipvs0"});
	for (int i = 0; i < 200; i++) {
		_cleanup_free_ char *ip = xasprintf("10.9.0.%d", i);

		address_add(links, i % 2 ? IPVS : 1, ip, 32);
	}
	arp_ignore = 0;
	_cleanup_(json_putp) json_object *found =
		pool_addresses_find(&config, links, &(struct kernel_view){arp_sysctl});

	assert_int_equal(json_length(found), POOL_ADDRESSES_MAX);
	assert_true(json_is(json_item(found, 0), "interface", "kube-ipvs0"));
	assert_true(json_is(json_item(found, 1), "interface", "eth1"));
	links_free(links);
}

/* ---- routes through a link without carrier ---- */

static bool routes_avoid_eth1;

/* Like a multipath route, with few destinations on eth1. */
static unsigned multipath_route(const struct ip *to, unsigned vrf)
{
	assert_int_equal(vrf, 0);
	return !routes_avoid_eth1 && to->b[IP_BITS(to->family) / 8 - 1] % 16 == 15 ? 1 : 2;
}

static void default_routes_set(struct links *links, unsigned n)
{
	links_routes_begin(links);
	for (uint8_t i = 1; i <= n; i++)
		links_apply(links, &(struct nl_event){NL_ROUTE, .dumped = true, .ifindex = i,
						      .gateway = {IP_V6, {0xfe, 0x80, [15] = i}},
						      .main_table = true});
	links_routes_end(links);
}

static void test_link_down_routes(void **state)
{
	const struct kernel_view kernel = {.route = multipath_route};
	struct links *links = create_links();

	(void)state;
	address_add(links, 1, "10.0.9.1", 24);
	address_add(links, 1, "10.0.9.2", 24);
	address_add(links, 2, "10.0.9.3", 24);
	address_add(links, 4, "10.0.1.4", 24); /* another VRF, and so no alternative */
	default_routes_set(links, 2);
	expect_json(link_down_routes_find(links, &kernel), "[]");
	links_apply(links, &(struct nl_event){NL_LINK_NEW, .ifindex = 1, .name = "eth1",
					      .flags = IFF_UP | IFF_BROADCAST,
					      .link_type = ARPHRD_ETHER, .has_mac = true});
	expect_json(link_down_routes_find(links, &kernel),
		    "[{'destination':'10.0.9.0/24', 'interface':'eth1', 'alternative':'eth2'},"
		    " {'destination':'::/0', 'interface':'eth1', 'alternative':'eth2'}]");
	default_routes_set(links, 1);
	expect_json(link_down_routes_find(links, &kernel),
		    "[{'destination':'10.0.9.0/24', 'interface':'eth1', 'alternative':'eth2'}]");
	default_routes_set(links, 2);
	routes_avoid_eth1 = true;
	expect_json(link_down_routes_find(links, &kernel), "[]");
	links_free(links);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_only_transitions_are_written),
		cmocka_unit_test(test_rp_filter),
		cmocka_unit_test(test_pool_addresses),
		cmocka_unit_test(test_many_pool_addresses),
		cmocka_unit_test(test_link_down_routes),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
