/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Compares the data plane's nftables rules with the reviewed listings in tests/vectors/dataplane.
 * After a deliberate change, review the new listing that the failing test writes, and copy it
 * there. dataplane_packets_test.c checks what the kernel does with such rules.
 */
#include "speaker/dataplane/protocol/tunnel.h"
#include "speaker/dataplane/rules/bypass_rules.h"
#include "speaker/dataplane/rules/tables.h"
#include "tests/unit/speaker/dataplane/dataplane_fixture.h"
#include "tests/unit/speaker/dataplane/nft_listing.h"

#define WEB "'ports':[{'name':'web','port':80}]"
#define ALL_KINDS                                                                                  \
	"'ports':[{'name':'web','port':8443},{'name':'dns','port':53,'protocol':'UDP'},{'name':'"  \
	"sig','port':2905,'protocol':'SCTP'}]"
#define POD(ip, node) "{'addresses':['" ip "'],'nodeName':'" node "'}"

/* Returns the listing of a new table and its lease, which the caller frees. Frees `rules`. */
static char *list(struct ruleset *rules)
{
	_cleanup_(buf_fini) struct buf messages = {0}, text = {0};

	ruleset_diff(NULL, rules, &messages);
	ruleset_renew(rules, &messages);
	ruleset_free(rules);
	nft_list(&messages, &text);
	return xstrdup(buf_str(&text));
}

static void expect_listing(const char *name, struct ruleset *rules)
{
	_cleanup_free_ char *path = xasprintf(SOURCE_DIR "/tests/vectors/dataplane/%s.txt", name);
	_cleanup_free_ char *copy = xasprintf(BINARY_DIR "/%s.txt", name);
	_cleanup_free_ char *actual = list(rules), *expected = NULL;
	FILE *file = fopen(path, "r");
	size_t size;

	assert_non_null(file);
	bool same = getdelim(&expected, &size, '\0', file) > 0 && strcmp(actual, expected) == 0;

	fclose(file);
	if (same)
		return;
	file = fopen(copy, "w");
	assert_non_null(file);
	fputs(actual, file);
	fclose(file);
	fail_msg("the rules have changed: diff -u %s %s", path, copy);
}

/* Checks whether the listing contains `text`. Frees `rules`. */
static void expect_text(struct ruleset *rules, bool present, const char *text)
{
	_cleanup_free_ char *listing = list(rules);

	if ((strstr(listing, text) != NULL) != present)
		fail_msg("%s \"%s\" in:\n%s", present ? "missing" : "unexpected", text, listing);
}

static struct flow_peer on_link_peer(const char *name, uint8_t host)
{
	return (struct flow_peer){
		name,        {IP_V4, {10, 0, 0, host}},        {IP_V6, {0xfd, [15] = host}}, 2, 3,
		.n_macs = 1, .macs = {{{2, 0, 0, 0, 0, host}}}};
}

static void test_vips(void **state)
{
	_cleanup_(fixture_fini) struct fixture f = {.view.self4 = ip_of("10.0.0.1")};

	(void)state;
	fixture_add(&f, "192.0.2.2", ALL_KINDS, WEB)->announced = true;
	fixture_add(&f, "192.0.2.1", WEB, WEB);
	fixture_add(&f, "10.0.0.2", WEB, WEB)->is_node_ip = true;
	fixture_add(&f, "2001:db8::1", WEB, WEB)->announced = true;
	expect_listing("vips", vips_build(&f.view));
	f.view.self6 = ip_of("fd00::1");
	expect_text(vips_build(&f.view), true, "counter ping, dnat to fd00::1\n");
}

static void test_bypass(void **state)
{
	static const char *const dead[] = {"dead"};
	_cleanup_(fixture_fini) struct fixture f = {.view.dead = {dead, 1}};
	_cleanup_(bypass_fini) struct bypass b = {0};

	(void)state;
	fixture_add(
		&f, "192.0.2.3", ALL_KINDS,
		"'ports':[{'name':'dns','port':5353,'protocol':'UDP'},{'name':'web','port':443}],"
		"'endpoints':[" POD("10.1.0.3", "b") "," POD("10.1.0.9", "dead") "," POD("10.1.0.2",
											 "a") "]");
	fixture_add(&f, "192.0.2.2",
		    WEB ",'loadBalancerSourceRanges':['203.0.113.128/25','198.51.100.0/"
			"25','10.0.0.0/8','::/0']",
		    WEB ",'endpoints':[" POD("10.1.0.2", "a") "," POD("10.1.0.9", "dead") "]");
	fixture_add(&f, "192.0.2.1", WEB ",'loadBalancerSourceRanges':['203.0.113.128/25']",
		    WEB ",'endpoints':[" POD("10.1.0.4", "a") "," POD("10.1.0.9", "dead") "]");
	fixture_add(&f, "2001:db8::1",
		    WEB ",'loadBalancerSourceRanges':['2001:db8:1::1/128','::/0']",
		    WEB ",'endpoints':[" POD("fd01::2", "a") "," POD("fd01::9", "dead") "]");
	expect_listing("bypass", bypass_build(&b, &f.view, 1));
}

/* The dead endpoint and the survivors may be in any slice, each with its own target port. */
static void test_bypass_with_two_slices(void **state)
{
	static const char *const dead[] = {"dead"};
	_cleanup_(fixture_fini) struct fixture f = {.view.dead = {dead, 1}};
	_cleanup_(bypass_fini) struct bypass b = {0};

	(void)state;
	fixture_add(&f, "192.0.2.1", WEB, WEB ",'endpoints':[" POD("10.1.0.2", "a") "]");
	fixture_add(&f, "192.0.2.1", WEB,
		    "'ports':[{'name':'web','port':81}],'endpoints':[" POD("10.1.0.3", "a") "," POD(
			    "10.1.0.9", "dead") "]");
	f.view.n_vips = 1;
	f.vips[0].slices.n = 2;
	expect_text(bypass_build(&b, &f.view, 1), true,
		    "0 : 10.1.0.2 . 80\n\t192.0.2.1 . 6 . 80 . 0x1 : 10.1.0.3 . 81\n");
}

/* The self-test's sample has the rules of a real bypass. */
static void test_bypass_sample(void **state)
{
	static const char *const dead[] = {"dead"};
	_cleanup_(fixture_fini) struct fixture f = {.view.dead = {dead, 1}};
	_cleanup_(bypass_fini) struct bypass b = {0};

	(void)state;
	fixture_add(&f, "192.0.2.1", "'ports':[{'port':9}]",
		    "'ports':[{'port':9}],'endpoints':[" POD("192.0.2.1", "a") "," POD("10.1.0.9",
										       "dead") "]");
	_cleanup_free_ char *sample = list(bypass_sample(false)),
			    *real = list(bypass_build(&b, &f.view, 1));

	assert_string_equal(sample, real);
	expect_text(bypass_sample(true), true, "ct original zone set");
}

static void test_bypass_ipvs(void **state)
{
	static const char *const dead[] = {"dead"};
	_cleanup_(fixture_fini) struct fixture f = {.view = {.ipvs = true, .dead = {dead, 1}}};
	_cleanup_(bypass_fini) struct bypass b = {0};

	(void)state;
	fixture_add(&f, "192.0.2.1", WEB,
		    WEB ",'endpoints':[" POD("10.1.0.2", "a") "," POD("10.1.0.9", "dead") "]");
	fixture_add(&f, "2001:db8::1", WEB,
		    WEB ",'endpoints':[" POD("fd01::2", "a") "," POD("fd01::9", "dead") "]");
	expect_listing("bypass-ipvs", bypass_build(&b, &f.view, 1));
}

static void test_flows(void **state)
{
	struct flow_peer peers[] = {on_link_peer("a", 2), on_link_peer("b", 3),
				    on_link_peer("c", 4), on_link_peer("d", 5)};
	_cleanup_(fixture_fini) struct fixture f = {
		.view = {.ipvs = true, .peers = peers, .n_peers = ARRAY_SIZE(peers)}};

	(void)state;
	/* a has only IPv6. b repeats a's MAC address and its own. c is tunneled. d has no link. */
	peers[0].v4.family = IP_NONE;
	peers[1].macs[1] = peers[0].macs[0];
	peers[1].macs[2] = peers[1].macs[0];
	peers[1].n_macs = 3;
	peers[2].v4 = tunnel_address(IP_V4, 2);
	peers[2].v6 = tunnel_address(IP_V6, 2);
	peers[2].local = ip_of("10.0.0.1");
	peers[2].remote = ip_of("10.9.0.4");
	peers[2].macs[0] = tunnel_mac("c");
	peers[3].n_macs = 0;
	fixture_add(&f, "192.0.2.1", ALL_KINDS, WEB);
	fixture_add(&f, "2001:db8::1", WEB, WEB);
	expect_listing("flows", flows_build(&f.view));

	f.view.ipvs = false;
	expect_text(flows_build(&f.view), false, "ipvs");
	peers[2].remote = ip_of("fd09::4");
	expect_text(flows_build(&f.view), true, "add to @tunnel-endpoints\n\tfd09::4\n");
	f.view.n_peers = 2;
	expect_text(flows_build(&f.view), false, "tunnel");
}

/* All peers together get at most 20,000 copies per second for one VIP. */
static void test_flood_rate(void **state)
{
	static const char *const rates[] = {"over 10000 ", "over 10000 ", "over 10000 ",
					    "over 6666 ", "over 5000 "};
	struct flow_peer peers[ARRAY_SIZE(rates)];

	(void)state;
	for (uint8_t n = 0; n < ARRAY_SIZE(rates); n++) {
		peers[n] = on_link_peer("", n);
		expect_text(flows_build(&(struct dataplane_view){.peers = peers, .n_peers = n}),
			    true, rates[n]);
	}
}

static void test_reply_timeout(void **state)
{
	const struct dataplane_view v = {.heartbeat_timeout = 3 * USEC_PER_SEC};

	(void)state;
	expect_text(flows_build(&v), true,
		    "timeout_ms 3000 }, add @flooded { ip saddr . sport . ip daddr . dport "
		    "timeout_ms 8600 }");
}

/* The listing also pins the buckets, on which speakers of different versions must agree. */
static void test_spread(void **state)
{
	static const char *const interfaces[] = {"eth0", "eth1"};
	static const struct announce_share shares[] = {
		{"a", 1}, {"b", 2}, {"routed", 9}, {"self", 40}};
	struct flow_peer peers[] = {on_link_peer("a", 2), on_link_peer("b", 3)};
	_cleanup_(fixture_fini) struct fixture f = {
		.view = {"self", .interfaces = {interfaces, 2}, .peers = peers, .n_peers = 2}};
	size_t skipped;

	(void)state;
	peers[1].ifindex6 = 0;
	fixture_add(&f, "192.0.2.9", WEB, WEB);
	assert_null(spread_build(&f.view, &skipped));
	assert_int_equal(skipped, 0);
	fixture_add(&f, "192.0.2.1", ALL_KINDS, WEB);
	fixture_add(&f, "192.0.2.2", WEB, WEB);
	fixture_add(&f, "2001:db8::1", WEB, WEB);
	fixture_add(&f, "2001:db8::2", WEB, WEB);
	for (size_t i = 1; i < f.view.n_vips; i++) {
		f.vips[i].shares = shares;
		f.vips[i].n_shares = ARRAY_SIZE(shares);
	}
	struct dataplane_vip *unreachable = fixture_add(&f, "192.0.2.3", WEB, WEB);

	unreachable->shares = &shares[2];
	unreachable->n_shares = 1;
	expect_listing("spread", spread_build(&f.view, &skipped));
	assert_int_equal(skipped, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_vips),
		cmocka_unit_test(test_bypass),
		cmocka_unit_test(test_bypass_sample),
		cmocka_unit_test(test_bypass_ipvs),
		cmocka_unit_test(test_flows),
		cmocka_unit_test(test_flood_rate),
		cmocka_unit_test(test_reply_timeout),
		cmocka_unit_test(test_spread),
		cmocka_unit_test(test_bypass_with_two_slices),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
