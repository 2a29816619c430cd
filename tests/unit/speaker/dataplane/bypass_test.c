/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests the rules that steer traffic away from endpoints on dead nodes: which ports, endpoints and
 * conntrack entries are selected, and for how long.
 */
#include "speaker/dataplane/rules/bypass.h"

#include <json-c/json.h>
#include <libmnl/libmnl.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nfnetlink_conntrack.h>

#include "speaker/dataplane/rules/conntrack.h"
#include "speaker/net/timers.h"
#include "tests/unit/speaker/dataplane/nft_summary.h"

#define WEB   "'ports':[{'name':'web','port':80}]"
#define SCTP  "'ports':[{'name':'web','port':80,'protocol':'SCTP'}]"
#define BOTH  "'ports':[{'name':'web','port':80},{'name':'quic','port':80,'protocol':'UDP'}]"
#define ALIVE "{'addresses':['10.0.0.1'],'nodeName':'a'}"
#define DEAD  "{'addresses':['10.0.0.2'],'nodeName':'b'}"
#define UNREADY(node)                                                                              \
	"{'addresses':['10.0.0.3'],'nodeName':'" node "','conditions':{'ready':false}}"

struct lab {
	struct api_object *service, *slice;
	struct dataplane_vip vips[2];
	struct dataplane_view view;
	struct bypass bypass;
};

/* Decodes an object from JSON, which may use single quotes. Frees `text`. */
static struct api_object *decode(enum api_kind kind, char *text)
{
	struct json_object *json = json_tokener_parse(text);
	struct err err;
	struct api_object *obj = api_decode(kind, json, &err);

	if (!obj)
		fail_msg("%s: %s", text, err.msg);
	json_object_put(json);
	free(text);
	return obj;
}

/* Sets up one Service with one EndpointSlice, while node b is dead. */
static void lab_set(struct lab *lab, const char *spec, const char *ports, const char *endpoints)
{
	static const char *const dead[] = {"b"};

	api_object_free(lab->service);
	api_object_free(lab->slice);
	lab->service =
		decode(API_SERVICE, xasprintf("{'metadata':{'name':'s'},'spec':{%s}}", spec));
	lab->slice = decode(
		API_ENDPOINTSLICE,
		xasprintf("{'metadata':{'name':'s'},'addressType':'IPv4',%s,'endpoints':[%s]}",
			  ports, endpoints));
	lab->vips[0] = (struct dataplane_vip){
		ip_of("192.0.2.1"), (const void *)lab->service, {(const void *)&lab->slice, 1}};
	lab->view = (struct dataplane_view){.dead = {dead, 1}, .vips = lab->vips, .n_vips = 1};
}

static void lab_fini(struct lab *lab)
{
	api_object_free(lab->service);
	api_object_free(lab->slice);
	bypass_fini(&lab->bypass);
}

static struct nft_summary build(struct lab *lab, usec_t now)
{
	struct ruleset *rules = NULL;
	struct nft_summary s = apply_ruleset(&rules, bypass_build(&lab->bypass, &lab->view, now));

	assert_int_equal(rules != NULL, lab->bypass.n_bypassed > 0);
	ruleset_free(rules);
	return s;
}

static size_t bypassed(struct lab *lab, usec_t now)
{
	struct nft_summary s = build(lab, now);

	return set_changes(&s, "sources-0")->added;
}

static void test_selection(void **state)
{
	static const struct {
		const char *name, *spec, *ports, *endpoints;
		size_t bypassed; /* expected number of bypassed ports, each with one target */
	} cases[] = {
		{"affected", WEB, WEB, ALIVE "," DEAD, 1},
		{"TCP and UDP", BOTH, BOTH, ALIVE "," DEAD, 2},
		{"port missing in the slice", BOTH, WEB, ALIVE "," DEAD, 1},
		{"duplicate and unready", WEB, WEB, ALIVE "," ALIVE "," DEAD "," UNREADY("a"), 1},
		{"endpoint without a node", WEB, WEB, "{'addresses':['10.9.9.9']}," DEAD, 1},
		{"unaffected", WEB, WEB, ALIVE, 0},
		{"already unready", WEB, WEB, ALIVE "," UNREADY("b"), 0},
		{"no survivor", WEB, WEB, DEAD "," UNREADY("a"), 0},
		{"other family", WEB, WEB, "{'addresses':['fd00::1']}," DEAD, 0},
		{"other name", WEB, "'ports':[{'name':'x','port':80}]", ALIVE "," DEAD, 0},
		{"invalid port", WEB, "'ports':[{'name':'web','port':65616}]", ALIVE "," DEAD, 0},
		{"SCTP", SCTP, SCTP, ALIVE "," DEAD, 0},
		{"affinity", WEB ",'sessionAffinity':'ClientIP'", WEB, ALIVE "," DEAD, 0},
		{"Local", WEB ",'externalTrafficPolicy':'Local'", WEB, ALIVE "," DEAD, 0},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		_cleanup_(lab_fini) struct lab lab = {0};

		lab_set(&lab, cases[i].spec, cases[i].ports, cases[i].endpoints);
		struct nft_summary s = build(&lab, 1);

		if (set_changes(&s, "sources-0")->added != cases[i].bypassed ||
		    set_changes(&s, "endpoints-1")->added != cases[i].bypassed ||
		    table_count(&lab.bypass.stale) != cases[i].bypassed)
			fail_msg("%s", cases[i].name);
	}
}

static void test_contested_port(void **state)
{
	_cleanup_(lab_fini) struct lab lab = {0};

	(void)state;
	lab_set(&lab, BOTH, BOTH, ALIVE "," DEAD);
	struct service other = *lab.vips[0].service;

	other.n_ports = 1;
	lab.vips[lab.view.n_vips++] = (struct dataplane_vip){lab.vips[0].ip, &other};
	assert_int_equal(bypassed(&lab, 1), 1);
}

/* Invalid source ranges must fail closed. */
static void test_source_ranges(void **state)
{
	_cleanup_(lab_fini) struct lab lab = {0};

	(void)state;
	lab_set(&lab, WEB ",'loadBalancerSourceRanges':['::/0','010.0.0.0/8']", WEB,
		ALIVE "," DEAD);
	struct nft_summary s = build(&lab, 1);

	assert_int_equal(set_changes(&s, "sources-0")->added + set_changes(&s, "sources-8")->added,
			 0);
	lab_set(&lab, WEB ",'loadBalancerSourceRanges':[' 11.0.0.0/9 ','10.0.0.0/9','10.0.0.1/9']",
		WEB, ALIVE "," DEAD);
	s = build(&lab, 1);
	assert_int_equal(set_changes(&s, "sources-0")->added, 0);
	assert_int_equal(set_changes(&s, "sources-9")->added, 2);
}

static void test_removal(void **state)
{
	_cleanup_(lab_fini) struct lab lab = {0};

	(void)state;
	lab_set(&lab, WEB, WEB, ALIVE "," DEAD);
	assert_int_equal(bypassed(&lab, 1), 1);
	lab.view.dead.n = 0;
	assert_int_equal(bypassed(&lab, 2), 0);
	lab.view.dead.n = 1;
	assert_int_equal(bypassed(&lab, 3), 1);

	lab_set(&lab, WEB, WEB, ALIVE "," UNREADY("b"));
	assert_int_equal(bypassed(&lab, 100), 1);
	assert_int_equal(bypassed(&lab, 99 + BYPASS_LINGER), 1);
	assert_int_equal(lab.bypass.deadline, 100 + BYPASS_LINGER);
	assert_int_equal(bypassed(&lab, 100 + BYPASS_LINGER), 0);
	assert_true(lab.bypass.deadline == USEC_NEVER);
}

static void test_oversized_service(void **state)
{
	static struct service_port ports[BYPASS_VIP_COST_MAX];
	_cleanup_(lab_fini) struct lab lab = {0};

	(void)state;
	lab_set(&lab, WEB, WEB, ALIVE "," DEAD);
	struct service huge = *lab.vips[0].service;

	for (uint16_t i = 0; i < BYPASS_VIP_COST_MAX; i++)
		ports[i] = (struct service_port){"web", SVC_TCP, i};
	huge.ports = ports;
	huge.n_ports = ARRAY_SIZE(ports);
	lab.vips[lab.view.n_vips++] =
		(struct dataplane_vip){ip_of("192.0.2.0"), &huge, lab.vips[0].slices};
	assert_int_equal(bypassed(&lab, 1), 1);
	assert_int_equal(lab.bypass.n_skipped, 1);
}

/* Slices without endpoints add no rules, but each is searched for every Service port. */
static void test_oversized_slices(void **state)
{
	static struct service_port ports[4000], wanted[4000];
	const struct endpointslice empty = {.ports = ports, .n_ports = ARRAY_SIZE(ports)};
	_cleanup_(lab_fini) struct lab lab = {0};

	(void)state;
	lab_set(&lab, WEB, WEB, ALIVE "," DEAD);
	const void *slices[] = {lab.slice, &empty, &empty};
	struct service huge = *lab.vips[0].service;

	for (size_t i = 0; i < ARRAY_SIZE(ports); i++) {
		ports[i] = (struct service_port){"other", SVC_TCP, 8080};
		wanted[i] = (struct service_port){"missing", SVC_TCP, (uint16_t)(i + 1)};
	}
	huge.ports = wanted;
	huge.n_ports = ARRAY_SIZE(wanted);
	lab.vips[lab.view.n_vips++] = (struct dataplane_vip){
		ip_of("192.0.2.0"), &huge, {(const void *)slices, ARRAY_SIZE(slices)}};
	assert_int_equal(bypassed(&lab, 1), 1);
	assert_int_equal(lab.bypass.n_skipped, 1);
}

static void put_tuple(struct nlmsghdr *m, uint16_t type, uint8_t protocol, struct ip ip)
{
	struct nlattr *tuple = mnl_attr_nest_start(m, type);
	struct nlattr *part = mnl_attr_nest_start(m, CTA_TUPLE_IP);

	mnl_attr_put(m, type == CTA_TUPLE_ORIG ? CTA_IP_V4_DST : CTA_IP_V4_SRC, 4, ip.b);
	mnl_attr_nest_end(m, part);
	part = mnl_attr_nest_start(m, CTA_TUPLE_PROTO);
	mnl_attr_put_u8(m, CTA_PROTO_NUM, protocol);
	mnl_attr_put_u16(m, CTA_PROTO_DST_PORT, htons(80));
	mnl_attr_nest_end(m, part);
	mnl_attr_nest_end(m, tuple);
}

static void test_conntrack(void **state)
{
	static const struct {
		const char *destination, *endpoint;
		uint8_t protocol;
		bool replied;
		usec_t age;
		bool deleted;
	} cases[] = {
		{"192.0.2.1", "10.0.0.2", IPPROTO_UDP, false, 5 * USEC_PER_SEC, false},
		{"192.0.2.1", "10.0.0.2", IPPROTO_UDP, false, PAUSE_GRACE, true},
		{"192.0.2.1", "10.0.0.2", IPPROTO_UDP, true, 5 * USEC_PER_SEC, false},
		{"192.0.2.1", "10.0.0.2", IPPROTO_UDP, true, PAUSE_GRACE, true},
		{"192.0.2.1", "10.0.0.2", IPPROTO_TCP, false, 0, true},
		{"192.0.2.1", "10.0.0.2", IPPROTO_TCP, true, PAUSE_GRACE, false},
		{"192.0.2.1", "10.0.0.1", IPPROTO_UDP, false, PAUSE_GRACE, false},
		{"10.96.0.9", "10.0.0.2", IPPROTO_UDP, false, PAUSE_GRACE, false},
	};
	_cleanup_(lab_fini) struct lab lab = {0};

	(void)state;
	lab_set(&lab, BOTH, BOTH, ALIVE "," DEAD);
	build(&lab, 1);
	build(&lab, 3 * USEC_PER_SEC); /* An update does not restart the pause grace. */
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		usec_t now = 1 + cases[i].age;
		alignas(struct nlmsghdr) char bytes[256] = {0};
		_cleanup_(buf_fini) struct buf out = {0};
		struct nlmsghdr *m = mnl_nlmsg_put_header(bytes);
		struct nfgenmsg *header = mnl_nlmsg_put_extra_header(m, sizeof(*header));

		header->nfgen_family = NFPROTO_IPV4;
		put_tuple(m, CTA_TUPLE_ORIG, cases[i].protocol, ip_of(cases[i].destination));
		put_tuple(m, CTA_TUPLE_REPLY, cases[i].protocol, ip_of(cases[i].endpoint));
		mnl_attr_put_u32(m, CTA_STATUS, htonl(cases[i].replied ? IPS_SEEN_REPLY : 0));
		assert_int_equal(conntrack_select(m, &lab.bypass.stale, now, &out),
				 cases[i].deleted);
		while (--m->nlmsg_len >= sizeof(*m))
			assert_false(conntrack_select(m, &lab.bypass.stale, now, &out));
	}
}

/* Only an empty list admits every client. Each valid range of the VIP's family is one element. */
static void test_source_range_counts(void **state)
{
	static const struct {
		const char *ranges;
		size_t any, slash_2, slash_24, slash_32; /* elements by prefix length */
	} cases[] = {
		{"", 1, 0, 0, 0},
		{"'0.0.0.0/0'", 1, 0, 0, 0},
		{"'10.0.0.0/24'", 0, 0, 1, 0},
		{"'10.0.0.1/32'", 0, 0, 0, 1},
		{"'10.0.0.0/24','10.0.1.0/24'", 0, 0, 2, 0},
		{"'10.0.0.0/24','10.0.0.0/32'", 0, 0, 1, 1},
		{"'0.0.0.0/24','0.0.0.0/2'", 0, 1, 1, 0},
		{"''", 0, 0, 0, 0},
		{"' '", 0, 0, 0, 0},
		{"'10.0.0.0/33'", 0, 0, 0, 0},
		{"'::/0'", 0, 0, 0, 0},
		{"'2001:db8::/32'", 0, 0, 0, 0},
		{"'x','10.0.0.0/24'", 0, 0, 1, 0},
		{"'10.0.0.0/24','x'", 0, 0, 1, 0},
		{"'::/0','10.0.0.0/24'", 0, 0, 1, 0},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		_cleanup_(lab_fini) struct lab lab = {0};
		_cleanup_free_ char *spec =
			xasprintf(WEB ",'loadBalancerSourceRanges':[%s]", cases[i].ranges);

		lab_set(&lab, spec, WEB, ALIVE "," DEAD);
		struct nft_summary s = build(&lab, 1);

		if (set_changes(&s, "sources-0")->added != cases[i].any ||
		    set_changes(&s, "sources-2")->added != cases[i].slash_2 ||
		    set_changes(&s, "sources-24")->added != cases[i].slash_24 ||
		    set_changes(&s, "sources-32")->added != cases[i].slash_32)
			fail_msg("[%s]", cases[i].ranges);
	}
}

/*
 * Builds the bypass for VIPs with the given costs, which end with 0. Returns a bit mask of the
 * bypassed VIPs. A VIP has one port and two endpoints; source ranges make up the rest of its cost.
 */
static unsigned bypassed_at_costs(const size_t *costs)
{
	static const char *ranges[BYPASS_VIP_COST_MAX];
	_cleanup_(lab_fini) struct lab lab = {0};
	struct service services[8];
	typeof(*lab.vips) vips[ARRAY_SIZE(services)];
	unsigned mask = 0;
	size_t n = 0;

	for (size_t i = 0; i < ARRAY_SIZE(ranges); i++)
		ranges[i] = "10.0.0.0/8";
	lab_set(&lab, WEB, WEB, ALIVE "," DEAD);
	for (; costs[n]; n++) {
		services[n] = *lab.vips[0].service;
		services[n].source_ranges = (struct strs){ranges, costs[n] - 2};
		vips[n] = lab.vips[0];
		vips[n].service = &services[n];
		vips[n].ip.b[3] = (uint8_t)n;
	}
	lab.view.vips = vips;
	lab.view.n_vips = n;
	build(&lab, 1);
	for (size_t i = 0; i < n; i++) {
		struct set_key key = key_of_port(&vips[i].ip, services[i].ports);

		mask |= table_find_n(&lab.bypass.ports, key.b, key.len) ? 1u << i : 0;
	}
	assert_int_equal(lab.bypass.n_bypassed + lab.bypass.n_skipped, n);
	return mask;
}

static void test_cost_limits(void **state)
{
	const size_t max = BYPASS_VIP_COST_MAX;

	(void)state;
	assert_int_equal(BYPASS_TOTAL_COST_MAX, 5 * max);
	assert_int_equal(bypassed_at_costs((size_t[]){max, 0}), 0x1);
	assert_int_equal(bypassed_at_costs((size_t[]){max + 1, 0}), 0);
	assert_int_equal(bypassed_at_costs((size_t[]){max + 1, 2, 0}), 0x2);
	assert_int_equal(bypassed_at_costs((size_t[]){max, max, max, max, max - 2, 2, 0}), 0x3f);
	/* Above the total, the most expensive VIP with the highest IP is skipped. */
	assert_int_equal(bypassed_at_costs((size_t[]){max, max, max, max, max - 1, 2, 0}), 0x37);
}

/* Returns when UDP flows leave the only dead endpoint, after a build at `now`. */
static usec_t udp_moves_at(struct lab *lab, usec_t now, bool changed)
{
	build(lab, now);
	assert_int_equal(table_count(&lab->bypass.stale), 1);
	assert_int_equal(lab->bypass.stale_changed, changed);
	return *(const usec_t *)table_next(&lab->bypass.stale, &(size_t){0})->value;
}

static void test_udp_flows_follow_the_cause(void **)
{
	_cleanup_(lab_fini) struct lab lab = {0};

	lab_set(&lab, WEB, WEB, ALIVE "," DEAD);
	lab.view.running = lab.view.dead;
	assert_int_equal(udp_moves_at(&lab, 1, true), USEC_NEVER);
	assert_int_equal(udp_moves_at(&lab, 2, false), USEC_NEVER);
	lab.view.running.n = 0;
	assert_int_equal(udp_moves_at(&lab, 3, true), 3 + PAUSE_GRACE);
	lab.view.shut_down = lab.view.dead;
	assert_int_equal(udp_moves_at(&lab, 4, true), 4);
	assert_int_equal(udp_moves_at(&lab, 5, false), 4);

	/* IPVS needs a second sweep when the node is off. */
	lab.view.ipvs = true;
	lab.view.running = lab.view.dead;
	assert_int_equal(udp_moves_at(&lab, 6, false), 4);
	lab.view.running.n = 0;
	assert_int_equal(udp_moves_at(&lab, 7, true), 4);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_selection),
		cmocka_unit_test(test_contested_port),
		cmocka_unit_test(test_source_ranges),
		cmocka_unit_test(test_removal),
		cmocka_unit_test(test_oversized_service),
		cmocka_unit_test(test_oversized_slices),
		cmocka_unit_test(test_source_range_counts),
		cmocka_unit_test(test_cost_limits),
		cmocka_unit_test(test_conntrack),
		cmocka_unit_test(test_udp_flows_follow_the_cause),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
