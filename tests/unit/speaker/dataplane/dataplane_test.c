/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests the netlink messages generated for each change to the data plane's rules.
 * tests/e2e/data_plane/test_data_plane.py and test_keep_connections.py cover what the rules do in
 * the kernel.
 */
#include <linux/rtnetlink.h>

#include "speaker/dataplane/protocol/tunnel.h"
#include "speaker/dataplane/rules/tables.h"
#include "tests/unit/speaker/dataplane/nft_summary.h"

static const struct service_port ports[] = {{"http", SVC_TCP, 80}, {"dns", SVC_UDP, 53}};
static const struct service service = {
	.external_traffic_policy = "Cluster", .ports = ports, .n_ports = 2};

static struct flow_peer peer(const char *v4, const char *v6, uint8_t mac)
{
	return (struct flow_peer){"", ip_of(v4), ip_of(v6),
				  .macs = {{{2, 0, 0, 0, 0, mac}}, {{2, 0, 0, 0, 1, mac}}},
				  .n_macs = 2};
}

static void test_incremental_updates(void **state)
{
	struct dataplane_vip vips[] = {{ip_of("192.0.2.1"), &service},
				       {ip_of("2001:db8::1"), &service},
				       {ip_of("192.0.2.2"), &service}};
	struct dataplane_vip reordered[] = {vips[2], vips[1], vips[2]};
	struct flow_peer peers[] = {peer("10.0.0.2", "fd00::2", 2), peer("10.0.0.3", "fd00::3", 3)};
	struct dataplane_view v = {.peers = peers, .n_peers = 2, .vips = vips, .n_vips = 2};
	struct ruleset *r = NULL;
	struct nft_summary s = apply_ruleset(&r, flows_build(&v));

	(void)state;
	assert_int_equal(set_changes(&s, "services")->added, 2);
	assert_int_equal(set_changes(&s, "nodes")->added, 8);
	assert_int_equal(apply_ruleset(&r, flows_build(&v)).messages, 0);

	v.vips = vips + 1;
	s = apply_ruleset(&r, flows_build(&v));
	assert_int_equal(set_changes(&s, "services")->added, 1);
	assert_int_equal(set_changes(&s, "services")->removed, 1);
	assert_int_equal(s.messages, 2);

	v.vips = reordered;
	v.n_vips = 3;
	assert_int_equal(apply_ruleset(&r, flows_build(&v)).messages, 0);

	v.n_peers = 1;
	s = apply_ruleset(&r, flows_build(&v));
	assert_true(s.types[NFT_MSG_DELTABLE] > 0);
	assert_int_equal(set_changes(&s, "services")->added, 2);
	assert_int_equal(set_changes(&s, "services")->removed, 0);

	s = apply_ruleset(&r, NULL);
	assert_int_equal(s.types[NFT_MSG_DELTABLE], 2);
	assert_int_equal(s.messages, 4);
}

static void test_vips(void **state)
{
	struct dataplane_vip vips[] = {
		{ip_of("192.0.2.1"), &service},
		{ip_of("10.0.0.2"), &service, .announced = true, .is_node_ip = true}};
	struct dataplane_view v = {.vips = vips, .n_vips = 2};
	struct ruleset *r = NULL;
	struct nft_summary s = apply_ruleset(&r, vips_build(&v));

	(void)state;
	assert_int_equal(ruleset_family_count(r), 1);
	assert_int_equal(set_changes(&s, "vips")->added, 1);
	assert_int_equal(set_changes(&s, "ports")->added, 2);
	assert_int_equal(set_changes(&s, "announced")->added, 0);
	vips[0].announced = true;
	s = apply_ruleset(&r, vips_build(&v));
	assert_int_equal(set_changes(&s, "announced")->added, 1);
	assert_int_equal(s.messages, 1);
	v.n_vips = 0;
	apply_ruleset(&r, vips_build(&v));
	assert_null(r);
}

static void test_many_vips(void **state)
{
	enum { N = 20000 };
	_cleanup_free_ struct dataplane_vip *vips = xcalloc(N, sizeof(*vips));
	struct ruleset *r = NULL;

	(void)state;
	for (size_t i = 0; i < N; i++)
		vips[i] = (struct dataplane_vip){
			{i % 2 ? IP_V4 : IP_V6, {10, (uint8_t)(i >> 8), (uint8_t)i}}, &service};
	struct nft_summary s =
		apply_ruleset(&r, flows_build(&(struct dataplane_view){.vips = vips, .n_vips = N}));

	assert_int_equal(set_changes(&s, "services")->added, N);
	ruleset_free(r);
}

/*
 * A MAC address belongs to one peer. Flows are forwarded only in families where a peer has an IP.
 */
static void test_duplicate_macs_and_single_stack_peers(void **state)
{
	struct flow_peer peers[] = {peer("10.0.0.2", "fd00::2", 2), peer("10.0.0.3", NULL, 2),
				    peer("10.0.0.4", NULL, 4)};
	struct ruleset *r = NULL;

	(void)state;
	peers[2].macs[1] = peers[2].macs[0];
	struct nft_summary s = apply_ruleset(
		&r, flows_build(&(struct dataplane_view){.peers = peers, .n_peers = 3}));

	assert_int_equal(set_changes(&s, "nodes")->added, 2 + 1 + 2);
	ruleset_free(r);
}

/* Counts the netlink requests by type and checks that only the last sets NLM_F_ACK. */
static void requests_count(const struct buf *b, size_t kinds[RTM_MAX])
{
	struct nlmsghdr head;

	memset(kinds, 0, RTM_MAX * sizeof(*kinds));
	for (size_t at = 0; at < b->len; at += head.nlmsg_len) {
		memcpy(&head, (const uint8_t *)b->data + at, sizeof(head));
		assert_in_range(head.nlmsg_len, sizeof(head), b->len - at);
		assert_in_range(head.nlmsg_type, RTM_BASE, RTM_MAX - 1);
		assert_int_equal(!!(head.nlmsg_flags & NLM_F_ACK), at + head.nlmsg_len == b->len);
		kinds[head.nlmsg_type]++;
	}
}

/* On-link peers need no tunnel. Routed peers get one tunnel address per family. */
static void test_routed_peers(void **state)
{
	struct ip v4 = tunnel_address(IP_V4, 0), v6 = tunnel_address(IP_V6, 249);
	struct flow_peer peers[] = {peer("10.0.0.2", "fd00::2", 2), peer(NULL, NULL, 3),
				    peer("10.0.0.4", NULL, 4)};
	const struct mac mac = tunnel_mac("node1"), other = tunnel_mac("node2");
	const struct dataplane_view v = {.peers = peers, .n_peers = 3};
	struct ruleset *r = NULL;
	_cleanup_(buf_fini) struct buf b = {0};
	char text[IP_STR_MAX];
	size_t kinds[RTM_MAX];

	(void)state;
	assert_string_equal(ip_format(&v4, text), "169.254.77.1");
	assert_string_equal(ip_format(&v6, text), "fdca:38a3:65d3::fa");
	assert_true(mac_is_unicast(&mac) && !mac_eq(&mac, &other));
	assert_null(tunnel_local(peers, 3));
	size_t chains = apply_ruleset(&r, flows_build(&v)).types[NFT_MSG_NEWCHAIN];

	/* The second peer is tunneled for both families, the third only for IPv6. */
	assert_true(ip_parse("10.1.0.3", &peers[1].remote));
	peers[1].v4 = v4;
	peers[1].v6 = tunnel_address(IP_V6, 0);
	assert_true(ip_parse("10.1.0.4", &peers[2].remote));
	peers[2].v6 = tunnel_address(IP_V6, 1);
	assert_true(ip_parse("10.0.0.1", &peers[2].local));
	assert_ptr_equal(tunnel_local(peers, 3), &peers[2].local);
	struct nft_summary c = apply_ruleset(&r, flows_build(&v));

	/* Three tunnel chains per family, plus two for the second peer and one for the third. */
	assert_int_equal(c.types[NFT_MSG_NEWCHAIN], chains + 6 + 3);
	assert_int_equal(set_changes(&c, "tunnel-endpoints")->added, 2);

	tunnel_add(&b, "node1", peers, 3);
	requests_count(&b, kinds);
	assert_int_equal(kinds[RTM_NEWLINK], 1);
	b.len = 0;
	tunnel_configure(&b, 7, peers, 3);
	requests_count(&b, kinds);
	assert_int_equal(kinds[RTM_NEWNEIGH], 2 + 3);
	assert_int_equal(kinds[RTM_NEWROUTE], 2);
	b.len = 0;
	tunnel_remove(&b);
	requests_count(&b, kinds);
	assert_int_equal(kinds[RTM_DELLINK], 1);
	ruleset_free(r);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_incremental_updates),
		cmocka_unit_test(test_vips),
		cmocka_unit_test(test_many_vips),
		cmocka_unit_test(test_duplicate_macs_and_single_stack_peers),
		cmocka_unit_test(test_routed_peers),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
