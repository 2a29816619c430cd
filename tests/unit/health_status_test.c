/*
 * speaker/status: when the health report is written, and which rp_filter settings it flags.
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
	assert_string_equal(
		kube_json_str(health_status_item(s.published, "peers", 0), "lastTransitionTime"),
		"1970-01-01T00:00:41Z");
	health_status_fini(&s);
}

/* ethN has ifindex N and 10.0.N.1/24, but eth3 has no address and eth4 is in a VRF. */
static const struct rp_case {
	const char *id, *vip, *interface;
	int all, own;
	unsigned default_route;
	const char *drops;
} rp_cases[] = {
	{"primary network", "10.0.1.9", NULL, 1, 1, 1, ""},
	{"routed pool", "10.9.9.9", NULL, 1, 1, 1, ""},
	{"routed pool on the primary interface", "10.9.9.9", "eth1", 1, 1, 1, ""},
	{"no default route", "10.0.1.9", NULL, 1, 1, 0, ""},
	{"second network", "10.0.2.9", NULL, 0, 1, 1, "RoutedClients"},
	{"second network, strict for all", "10.0.2.9", "eth2", 1, 0, 1, "RoutedClients"},
	{"loose overrides strict", "10.0.2.9", NULL, 1, 2, 1, ""},
	{"no address, loose", "10.0.3.9", "eth3", 2, 0, 1, "AllClients"},
	{"no address, off", "10.0.3.9", "eth3", 0, 0, 1, ""},
	{"IPv6", "2001:db8::1", "eth3", 1, 1, 1, ""},
	{"VRF with its own default route", "10.0.4.9", NULL, 1, 1, 1, ""},
};
static const struct rp_case *current;

static int fake_sysctl(const char *name)
{
	return strcmp(name, "all") == 0 ? current->all : current->own;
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
	static const struct rp_filter_kernel kernel = {fake_sysctl, fake_route};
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
		assert_int_equal(json_object_array_length(unselected), 0);
		json_object_put(found);
		json_object_put(unselected);
	}
	links_free(links);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_only_transitions_are_written),
		cmocka_unit_test(test_rp_filter),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
