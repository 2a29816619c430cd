/*
 * The rules for strays as netlink messages: what is sent when. That the kernel takes them and what
 * they do is tried in tests/e2e/test_connections_kept.py.
 */
#include <linux/rtnetlink.h>

#include "speaker/stray/program.h"
#include "speaker/stray/tunnel.h"
#include "tests/unit/nft_seen.h"

#define SECOND USEC_PER_SEC

/* What a transaction holds for the rules' sets. */
struct counts {
	struct seen all;
	size_t added, removed; /* elements of SET_SERVICES */
	size_t nodes;          /* elements of the set "nodes" */
};

static struct counts count(const struct buf *b)
{
	struct counts c = {.all = look(b)};

	c.added = seen_set(&c.all, SET_SERVICES)->added;
	c.removed = seen_set(&c.all, SET_SERVICES)->removed;
	c.nodes = seen_set(&c.all, "nodes")->added;
	return c;
}

/* What is due now, and the kernel's answer. */
static struct counts sent(struct stray_rules *r, usec_t now, bool ok)
{
	_cleanup_(buf_fini) struct buf b = {0};

	assert_true(stray_rules_deadline(r) <= now);
	assert_true(stray_rules_output(r, now, &b));
	stray_rules_done(r, ok, now);
	return count(&b);
}

static void assert_rests(struct stray_rules *r, usec_t now)
{
	_cleanup_(buf_fini) struct buf b = {0};

	assert_true(stray_rules_deadline(r) > now);
	assert_false(stray_rules_output(r, now, &b));
	assert_int_equal(b.len, 0);
}

static struct stray_port port(const char *ip, uint16_t number)
{
	struct stray_port p = {.port = number};

	assert_true(ip_parse(ip, &p.ip));
	return p;
}

static struct stray_peer peer(const char *v4, const char *v6, uint8_t mac)
{
	struct stray_peer p = {.macs = {{{2, 0, 0, 0, 0, mac}}, {{2, 0, 0, 0, 1, mac}}},
			       .n_macs = 2};

	assert_true(!v4 || ip_parse(v4, &p.v4));
	assert_true(!v6 || ip_parse(v6, &p.v6));
	return p;
}

static void test_a_change_costs_what_it_is(void **state)
{
	struct stray_port ports[] = {port("192.0.2.1", 80), port("2001:db8::1", 80),
				     port("192.0.2.1", 443)};
	struct stray_peer peers[] = {peer("10.0.0.2", "fd00::2", 2),
				     peer("10.0.0.3", "fd00::3", 3)};
	struct stray_rules *r = stray_rules_new();

	(void)state;
	stray_rules_set_ports(r, ports, 2);
	stray_rules_set_peers(r, peers, 2);
	struct counts s = sent(r, SECOND, true);

	assert_int_equal(s.all.types[NFT_MSG_DELTABLE], 2);
	assert_int_equal(s.all.types[NFT_MSG_NEWTABLE], 4); /* once to delete, once to stay */
	assert_int_equal(s.added, 2);
	assert_int_equal(s.nodes, 8);
	assert_rests(r, 2 * SECOND);

	stray_rules_set_ports(r, ports, 3);
	s = sent(r, 3 * SECOND, true);
	assert_int_equal(s.added, 1);
	assert_int_equal(s.removed, 0);
	assert_int_equal(s.all.types[NFT_MSG_NEWTABLE] + s.all.types[NFT_MSG_NEWRULE], 0);
	assert_true(s.all.messages <= 7);

	stray_rules_set_ports(r, ports + 1, 2);
	s = sent(r, 4 * SECOND, true);
	assert_int_equal(s.added, 0);
	assert_int_equal(s.removed, 1);

	/* the same in another order */
	struct stray_port turned[] = {ports[2], ports[1], ports[2]};
	struct stray_peer others[] = {peers[1], peers[0]};

	stray_rules_set_ports(r, turned, 3);
	stray_rules_set_peers(r, others, 2);
	assert_rests(r, 5 * SECOND);

	/* it is renewed in time, and a new peer makes all anew */
	s = sent(r, 64 * SECOND, true);
	assert_int_equal(s.all.types[NFT_MSG_NEWSETELEM], 2);
	stray_rules_set_peers(r, peers, 1);
	s = sent(r, 65 * SECOND, true);
	assert_int_equal(s.all.types[NFT_MSG_DELTABLE], 2);
	assert_int_equal(s.added, 2);
	assert_int_equal(s.removed, 0);
	stray_rules_free(r);
}

static void test_refused(void **state)
{
	struct stray_port p = port("192.0.2.1", 80);
	struct stray_rules *r = stray_rules_new();

	(void)state;
	stray_rules_set_ports(r, &p, 1);
	stray_rules_set_peers(r, NULL, 0);
	sent(r, SECOND, true);
	stray_rules_set_ports(r, &p, 0);
	sent(r, 2 * SECOND, false);
	struct counts s = sent(r, 2 * SECOND, false); /* the table may be gone: at once anew */

	assert_int_equal(s.all.types[NFT_MSG_DELTABLE], 2);
	assert_rests(r, 3 * SECOND); /* not again and again */
	s = sent(r, 12 * SECOND, true);

	assert_int_equal(s.all.types[NFT_MSG_DELTABLE], 2);
	assert_int_equal(s.added, 0);
	assert_rests(r, 13 * SECOND);
	assert_true(stray_rules_are_made(r));
	stray_rules_lost(r);
	assert_false(stray_rules_are_made(r));
	assert_int_equal(sent(r, 14 * SECOND, true).all.types[NFT_MSG_DELTABLE], 2);
	stray_rules_free(r);
}

static void test_many(void **state)
{
	enum { N = 20000 };
	struct stray_port *ports = xcalloc(2 * (size_t)N, sizeof(*ports));
	struct stray_rules *r = stray_rules_new();

	(void)state;
	for (size_t i = 0; i < (size_t)2 * N; i++) {
		ports[i] = port(i % 2 ? "192.0.2.1" : "2001:db8::1", 1);
		ports[i].port = (uint16_t)(i % N + 1);
	}
	stray_rules_set_ports(r, ports, (size_t)2 * N);
	assert_int_equal(sent(r, SECOND, true).added, N);
	stray_rules_free(r);
	free(ports);
}

/* A hardware address is one peer's; a peer without an address of a family is not asked there. */
static void test_odd_peers(void **state)
{
	struct stray_peer peers[] = {peer("10.0.0.2", "fd00::2", 2), peer("10.0.0.3", NULL, 2),
				     peer("10.0.0.4", NULL, 4)};
	struct stray_rules *r = stray_rules_new();

	(void)state;
	peers[2].macs[1] = peers[2].macs[0];
	stray_rules_set_peers(r, peers, 3);
	assert_int_equal(sent(r, SECOND, true).nodes, 2 + 1 + 2);
	stray_rules_free(r);
}

/* How many requests of each kind; only the last asks for an answer. */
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

/* One that is near needs no tunnel, one that is far has a place in it for each family. */
static void test_behind_a_router(void **state)
{
	struct ip v4 = tunnel_address(IP_V4, 0), v6 = tunnel_address(IP_V6, 249);
	struct stray_peer peers[] = {peer("10.0.0.2", "fd00::2", 2), peer(NULL, NULL, 3),
				     peer("10.0.0.4", NULL, 4)};
	const struct mac mac = tunnel_mac("node1"), other = tunnel_mac("node2");
	struct stray_rules *r = stray_rules_new();
	_cleanup_(buf_fini) struct buf b = {0};
	char text[IP_STR_MAX];
	size_t kinds[RTM_MAX];

	(void)state;
	assert_string_equal(ip_format(&v4, text), "169.254.77.1");
	assert_string_equal(ip_format(&v6, text), "fdca:38a3:65d3::fa");
	assert_true(mac_is_station(&mac) && !mac_eq(&mac, &other));
	assert_null(tunnel_local(peers, 3));
	stray_rules_set_peers(r, peers, 3);
	size_t chains = sent(r, SECOND, true).all.types[NFT_MSG_NEWCHAIN];

	/* the second by both families, the third by IPv6 only */
	assert_true(ip_parse("10.1.0.3", &peers[1].remote));
	peers[1].v4 = v4;
	peers[1].v6 = tunnel_address(IP_V6, 0);
	assert_true(ip_parse("10.1.0.4", &peers[2].remote));
	peers[2].v6 = tunnel_address(IP_V6, 1);
	assert_true(ip_parse("10.0.0.1", &peers[2].local));
	assert_ptr_equal(tunnel_local(peers, 3), &peers[2].local);
	stray_rules_set_peers(r, peers, 3);
	struct counts c = sent(r, 2 * SECOND, true);

	/* of each family the tunnel's own, and of peers: the second in both, the third in IPv6 */
	assert_int_equal(c.all.types[NFT_MSG_NEWCHAIN], chains + 4 + 3);
	assert_int_equal(seen_set(&c.all, "ends")->added, 2);

	tunnel_add(&b, "node1", peers, 3);
	requests_count(&b, kinds);
	assert_int_equal(kinds[RTM_NEWLINK], 1);
	b.len = 0;
	tunnel_fill(&b, 7, peers, 3);
	requests_count(&b, kinds);
	assert_int_equal(kinds[RTM_NEWNEIGH], 2 + 3);
	assert_int_equal(kinds[RTM_NEWROUTE], 2);
	b.len = 0;
	tunnel_remove(&b);
	requests_count(&b, kinds);
	assert_int_equal(kinds[RTM_DELLINK], 1);
	stray_rules_free(r);
}

static void test_remove(void **state)
{
	_cleanup_(buf_fini) struct buf b = {0};

	(void)state;
	stray_rules_remove(&b);
	struct counts s = count(&b);

	assert_int_equal(s.all.types[NFT_MSG_NEWTABLE], 2); /* to delete none is an error */
	assert_int_equal(s.all.types[NFT_MSG_DELTABLE], 2);
	assert_int_equal(s.all.messages, 6);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_change_costs_what_it_is),
		cmocka_unit_test(test_refused),
		cmocka_unit_test(test_many),
		cmocka_unit_test(test_odd_peers),
		cmocka_unit_test(test_behind_a_router),
		cmocka_unit_test(test_remove),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
