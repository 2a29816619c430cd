/* SPDX-License-Identifier: Apache-2.0 */
/*
 * No combination of tenants' objects may fail a transaction that all Services share. The objects
 * are drawn from few values, so that their IPs, ports, source ranges and endpoints collide.
 */
#include "speaker/dataplane/kernel/reconciler.h"
#include "speaker/dataplane/protocol/protocol.h"
#include "speaker/dataplane/rules/bypass.h"
#include "speaker/dataplane/rules/tables.h"
#include "tests/unit/speaker/dataplane/dataplane_fixture.h"
#include "tests/unit/support/netns.h"

#define ROUNDS 60

static uint32_t seed = 1;

static size_t draw(size_t n)
{
	uint32_t value;

	random_fill(&seed, &value, sizeof(value));
	return value % n;
}

#define ONE_OF(...)                                                                                \
	((const char *[]){                                                                         \
		__VA_ARGS__})[draw(sizeof((const char *[]){__VA_ARGS__}) / sizeof(char *))]

static void add_ports(struct buf *out)
{
	buf_add_str(out, "'ports':[{'port':80}");
	for (size_t n = draw(4); n > 0; n--) {
		buf_printf(out, ",{'name':'%s'", ONE_OF("", "a"));
		buf_printf(out, ",'port':%s", ONE_OF("80", "81", "65535"));
		buf_printf(out, ",'protocol':'%s'}", ONE_OF("TCP", "UDP", "SCTP"));
	}
	buf_add_str(out, "]");
}

static void add_spec(struct buf *out)
{
	add_ports(out);
	buf_printf(out, ",'sessionAffinity':'%s'", ONE_OF("None", "None", "ClientIP"));
	buf_add_str(out, ",'loadBalancerSourceRanges':[");
	for (size_t n = draw(5); n > 0; n--)
		buf_printf(out, "'%s'%s",
			   ONE_OF("0.0.0.0/0", "10.0.0.0/8", " 10.1.2.3/8 ", "::ffff:10.0.0.0/104",
				  "::/0", "fd00::1/128", "fd00::1/8", "junk", ""),
			   n > 1 ? "," : "");
	buf_add_str(out, "]");
}

static void add_slice(struct buf *out)
{
	add_ports(out);
	buf_add_str(out, ",'endpoints':[{'addresses':[]}");
	for (size_t n = draw(12); n > 0; n--) {
		buf_printf(out, ",{'addresses':['%s']",
			   ONE_OF("10.1.0.1", "10.1.0.2", "0.0.0.0", "::ffff:10.1.0.1", "fd01::1",
				  "fd01::2", "ff02::1", "example.org"));
		buf_printf(out, ",'nodeName':'%s'}", ONE_OF("a", "b", "dead", ""));
	}
	buf_add_str(out, "]");
}

static void add_vip(struct fixture *f)
{
	static const struct announce_share shares[] = {{"a", 1}, {"b", 2}, {"unknown", 1}};
	_cleanup_(buf_fini) struct buf spec = {0}, slice = {0};

	add_spec(&spec);
	add_slice(&slice);
	const char *ip =
		ONE_OF("192.0.2.1", "192.0.2.2", "192.0.2.3", "2001:db8::1", "2001:db8::2");
	struct dataplane_vip *vip = fixture_add(f, ip, buf_str(&spec), buf_str(&slice));
	size_t first = draw(ARRAY_SIZE(shares));

	vip->announced = draw(2);
	vip->shares = shares + first;
	vip->n_shares = draw(ARRAY_SIZE(shares) - first + 1);
}

static struct ruleset *build(enum feature_id id, const struct dataplane_view *v, size_t *n_bypassed)
{
	_cleanup_(bypass_fini) struct bypass bypass = {0};
	struct ruleset *rules = id == FEATURE_BYPASS  ? bypass_build(&bypass, v, 0)
				: id == FEATURE_VIPS  ? vips_build(v)
				: id == FEATURE_FLOWS ? flows_build(v)
						      : spread_build(v, &(size_t){0});

	*n_bypassed += bypass.n_bypassed;
	return rules;
}

/* Also checks that the helper builds the same rules from the request as from the view itself. */
static void apply(struct reconciler *tables, const struct dataplane_view *v, size_t *n_bypassed)
{
	struct dataplane_request sent = {DATAPLANE_APPLY, .actions = {FEATURE_UPDATE}, .view = *v};
	_cleanup_(arena_freep) struct arena *a = arena_new();
	_cleanup_(buf_fini) struct buf data = {0}, difference = {0};
	struct dataplane_request received;

	dataplane_request_encode(&sent, &data);
	assert_true(dataplane_request_decode(data.data, data.len, a, &received));
	for (enum feature_id id = 0; id < FEATURE_COUNT; id++) {
		struct ruleset *expected = build(id, v, n_bypassed);
		struct ruleset *rules = build(id, &received.view, n_bypassed);

		ruleset_diff(expected, rules, &difference);
		ruleset_free(expected);
		assert_int_equal(difference.len, 0);
		assert_in_range(reconciler_apply(&tables[id], rules, USEC_PER_SEC), 0, 1);
	}
}

static void test_colliding_objects(void **state)
{
	static const char *const dead[] = {"dead"}, *const interfaces[] = {"eth0"};
	const struct flow_peer peer = {"b",
				       ip_of("10.0.0.2"),
				       ip_of("fd00::2"),
				       2,
				       2,
				       .n_macs = 1,
				       .macs = {{{2, 0, 0, 0, 0, 2}}}};
	_cleanup_(nfnetlink_close) struct nfnetlink netlink = {0};
	struct reconciler tables[FEATURE_COUNT];
	size_t n_bypassed = 0;

	(void)state;
	for (enum feature_id id = 0; id < FEATURE_COUNT; id++)
		reconciler_init(&tables[id], feature_tables[id], &netlink);
	for (int round = 0; round < ROUNDS; round++) {
		_cleanup_(fixture_fini) struct fixture f = {
			.view = {"a", .ipvs = round % 2, .peer_paused = round % 3 == 0,
				 .heartbeat_timeout = 2 * USEC_PER_SEC, .self4 = ip_of("10.0.0.1"),
				 .interfaces = {interfaces, 1}, .dead = {dead, 1}, .peers = &peer,
				 .n_peers = 1}};

		for (size_t n = 1 + draw(FIXTURE_VIPS_MAX); n > 0; n--)
			add_vip(&f);
		apply(tables, &f.view, &n_bypassed);
	}
	assert_true(n_bypassed > 0);
	for (enum feature_id id = 0; id < FEATURE_COUNT; id++)
		reconciler_fini(&tables[id]);
}

static size_t request_size(const char *node)
{
	static const char *const dead[] = {"dead"};
	_cleanup_(fixture_fini) struct fixture f = {.view = {"a", .dead = {dead, 1}}};
	_cleanup_free_ char *slice =
		xasprintf("'endpoints':[{'addresses':['10.1.0.1'],'nodeName':'%s'}]", node);
	_cleanup_(buf_fini) struct buf data = {0};

	fixture_add(&f, "192.0.2.1", "'ports':[{'port':80}]", slice);
	dataplane_request_encode(&(struct dataplane_request){DATAPLANE_APPLY,
							     .actions = {FEATURE_UPDATE},
							     .view = f.view},
				 &data);
	return data.len;
}

/* The speaker encodes the request in its event loop. */
static void test_node_names_do_not_inflate_the_request(void **state)
{
	(void)state;
	assert_int_equal(request_size("a-name-that-the-tenant-chose"), request_size("b"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(test_colliding_objects, netns_setup),
		cmocka_unit_test(test_node_names_do_not_inflate_the_request),
	};

	netns_require();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
