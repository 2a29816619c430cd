/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests how the data plane derives its peers and VIPs from Nodes, interfaces and the plan.
 */
#include "speaker/dataplane/client/view_build.h"

#include <json-c/json.h>
#include <linux/if.h>
#include <linux/if_arp.h>

#include "metallb/cache.h"
#include "metallb/xalloc.h"
#include "speaker/dataplane/client/members.h"
#include "speaker/dataplane/client/pod_ips.h"
#include "speaker/dataplane/protocol/protocol.h"
#include "speaker/dataplane/protocol/tunnel.h"
#include "speaker/net/links.h"
#include "speaker/plan/state/decision.h"
#include "tests/unit/support/cache_fill.h"
#include "tests/unit/support/fields.h"
#include "tests/unit/support/helpers.h"

static struct arena *arena;
static struct cache *cache;
static struct links *links;
static struct table pod_ips;
static size_t skipped;

#define SOURCES(...)                                                                               \
	(&(struct view_sources){&(struct member_list){__VA_ARGS__}, cache, links, &pod_ips})

/* Adds an object to the cache. Frees `text`, which is JSON and may use single quotes. */
static void put(enum api_kind kind, char *text)
{
	struct json_object *json = json_tokener_parse(text);
	struct err err;
	struct api_object *obj = api_decode(kind, json, &err);

	if (!obj)
		fail_msg("%s: %s", text, err.msg);
	json_object_put(json);
	free(text);
	cache_put(cache, obj);
}

static void put_node(const char *name, const char *first, const char *second)
{
	put(API_NODE, xasprintf("{'metadata':{'name':'%s'},'status':{'addresses':["
				"{'type':'InternalIP','address':'%s'},"
				"{'type':'InternalIP','address':'%s'}]}}",
				name, first, second));
}

static void add_link(unsigned ifindex, const char *ip, unsigned prefix)
{
	struct nl_event link = {
		.type = NL_LINK_NEW,
		.ifindex = ifindex,
		.flags = IFF_UP | IFF_BROADCAST | IFF_LOWER_UP,
		.link_type = ARPHRD_ETHER,
		.has_mac = true,
		.mac = {2, 0, 0, 0, 0, (uint8_t)ifindex},
	};

	snprintf(link.name, sizeof(link.name), "eth%u", ifindex);
	links_apply(links, &link);
	links_apply(links, &(struct nl_event){NL_ADDR_NEW, .ifindex = ifindex, .ip = ip_of(ip),
					      .prefix = prefix});
}

static void on_change(void *user, enum api_kind kind, const char *key, void *before, void *after)
{
	(void)user, (void)kind, (void)key, (void)before, (void)after;
}

static int setup(void **state)
{
	(void)state;
	arena = arena_new();
	cache = cache_new(&(struct cache_spec){.on_change = on_change});
	links = links_new(NULL, NULL);
	add_link(2, "10.0.0.1", 24);
	add_link(3, "fd00::1", 64);
	put_node("self", "10.0.0.1", "fd00::1");
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	table_fini(&pod_ips);
	links_free(links);
	cache_free(cache);
	arena_free(arena);
	return 0;
}

static struct dataplane_view view_of(struct member_info *members, size_t n)
{
	struct dataplane_view v = {"self"};

	pod_ips_update(&pod_ips, cache);
	skipped = view_add_nodes(&v, SOURCES(members, n), arena);
	return v;
}

static const char *text_of(const struct ip *ip)
{
	char text[IP_STR_MAX];

	return ip->family == IP_NONE ? "-" : arena_strdup(arena, ip_format(ip, text));
}

static void test_own_ips(void **state)
{
	static const char *const cases[][4] = {
		/* the Node's addresses, and the expected IPv4 and IPv6 addresses */
		{"10.0.0.1", "fd00::1", "10.0.0.1", "fd00::1"},
		{"fd00::1", "10.0.0.1", "10.0.0.1", "fd00::1"},
		{"203.0.113.1", "10.0.0.1", "10.0.0.1", "-"},
		{"invalid", "fd00::1", "-", "fd00::1"},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		put_node("self", cases[i][0], cases[i][1]);
		struct dataplane_view v = view_of(NULL, 0);

		assert_string_equal(text_of(&v.self4), cases[i][2]);
		assert_string_equal(text_of(&v.self6), cases[i][3]);
	}
	cache_remove(cache, API_NODE, "self");
	assert_int_equal(view_of(NULL, 0).self4.family, IP_NONE);
}

/* A Node in table format lists one IP. */
static void test_second_family_from_pod(void **state)
{
	struct member_info member = {"peer", false, true, &(struct mac){{2}}, 1};

	(void)state;
	put_node("peer", "10.0.0.2", "invalid");
	assert_string_equal(text_of(&view_of(&member, 1).peers->v6), "-");
	put(API_POD, xstrdup("{'metadata':{'namespace':'n','name':'p'},'spec':{'nodeName':'peer'},"
			     "'status':{'podIPs':[{'ip':'10.0.0.2'},{'ip':'fd00::2'}]}}"));
	assert_string_equal(text_of(&view_of(&member, 1).peers->v6), "fd00::2");

	/* The IP stays while the pod is replaced, but not for a new Node of the same name. */
	cache_remove(cache, API_POD, "n/p");
	put(API_POD,
	    xstrdup("{'metadata':{'namespace':'n','name':'q'},'spec':{'nodeName':'peer'}}"));
	assert_string_equal(text_of(&view_of(&member, 1).peers->v6), "fd00::2");
	cache_remove(cache, API_NODE, "peer");
	assert_int_equal(view_of(&member, 1).n_peers, 0);
	put_node("peer", "10.0.0.2", "invalid");
	assert_string_equal(text_of(&view_of(&member, 1).peers->v6), "-");
}

static void test_next_hops(void **state)
{
	static const char *const cases[][3] = {
		/* the peer's addresses, and "IPv4%ifindex IPv6%ifindex local>remote" */
		{"10.0.0.2", "fd00::2", "10.0.0.2%2 fd00::2%3 ->-"},
		{"10.9.0.2", "10.0.0.2", "10.0.0.2%2 -%0 ->-"},
		{"fd00::2", "invalid", "-%0 fd00::2%3 ->-"},
		{"10.9.0.2", "10.9.0.3", "169.254.77.1%0 -%0 10.0.0.1>10.9.0.2"},
		{"10.0.0.2", "fd09::2", "10.0.0.2%2 fdca:38a3:65d3::1%0 10.0.0.1>10.0.0.2"},
		{"fd00::2", "10.9.0.2", "169.254.77.1%0 fd00::2%3 10.0.0.1>10.9.0.2"},
		{"fd09::2", "fd09::3", NULL}, /* no endpoint in the tunnel's family */
	};
	const struct mac mac = {{2, 0, 0, 0, 0, 9}}, in_tunnel = tunnel_mac("peer");
	struct member_info member = {"peer", false, true, &mac, 1};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		put_node("peer", cases[i][0], cases[i][1]);
		struct dataplane_view v = view_of(&member, 1);
		const struct flow_peer *p = v.peers;

		assert_int_equal(v.n_peers, cases[i][2] != NULL);
		if (v.n_peers == 0)
			continue;
		_cleanup_free_ char *text = xasprintf("%s%%%u %s%%%u %s>%s", text_of(&p->v4),
						      p->ifindex4, text_of(&p->v6), p->ifindex6,
						      text_of(&p->local), text_of(&p->remote));
		bool tunneled = p->remote.family != IP_NONE;

		assert_string_equal(text, cases[i][2]);
		assert_int_equal(p->n_macs, 1 + tunneled);
		assert_true(mac_eq(&p->macs[0], tunneled ? &in_tunnel : &mac));
		assert_true(mac_eq(&p->macs[tunneled], &mac));
	}
}

/* The kernel would reject the IPv6 part of the tunnel's configuration, and with it the rest. */
static void test_no_tunnel_for_disabled_ipv6(void **state)
{
	struct member_info member = {"peer", false, true};

	(void)state;
	links_free(links);
	links = links_new(NULL, NULL);
	add_link(2, "10.0.0.1", 24);
	put_node("peer", "10.0.0.2", "fd00::2");
	assert_null(tunnel_local(view_of(&member, 1).peers, 1));
	put_node("peer", "10.9.0.2", "fd00::2");
	const struct flow_peer *p = view_of(&member, 1).peers;

	assert_string_equal(text_of(&p->v4), "169.254.77.1");
	assert_string_equal(text_of(&p->v6), "-");
}

static void test_dead_nodes_and_peers(void **state)
{
	struct member_info members[] = {{"a", true},        {"b", false, true}, {"c", true},
					{"d", false, true}, {"e", false, true}, {"f", true}};

	(void)state;
	put_node("a", "10.0.0.2", "fd00::2");
	put_node("b", "10.0.0.3", "fd00::3");
	put_node("e", "10.0.0.4", "fd00::4");
	struct dataplane_view v = view_of(members, 5);

	assert_int_equal(v.dead.n, 2);
	assert_string_equal(v.dead.items[0], "a");
	assert_string_equal(v.dead.items[1], "c");
	assert_int_equal(v.n_peers, 2);
	assert_string_equal(v.peers[0].name, "b");
	assert_string_equal(v.peers[1].name, "e");
	assert_int_equal(view_of(members, 4).n_peers, 1);
}

static void test_limits(void **state)
{
	static const struct mac macs[FLOW_MACS_MAX];
	static struct member_info members[FLOW_PEERS_MAX + 1];

	(void)state;
	put_node("peer", "10.9.0.2", "fd09::2");
	for (size_t i = 0; i < ARRAY_SIZE(members); i++)
		members[i] = (struct member_info){"peer", false, true, macs, FLOW_MACS_MAX};
	struct dataplane_view v = view_of(members, ARRAY_SIZE(members));

	assert_int_equal(v.n_peers, FLOW_PEERS_MAX);
	assert_int_equal(skipped, 1);
	assert_int_equal(v.peers[0].n_macs, FLOW_MACS_MAX);
	assert_string_equal(text_of(&v.peers[FLOW_PEERS_MAX - 1].v4), "169.254.77.250");
}

static void test_interfaces(void **state)
{
	struct dataplane_view v = {0};

	(void)state;
	view_add_interfaces(&v, links, arena);
	assert_int_equal(v.interfaces.n, 2);
	assert_true(strs_contains(&v.interfaces, "eth2") && strs_contains(&v.interfaces, "eth3"));
}

static const struct return_gateway gateways[] = {{.pool = "a"}, {.pool = "b"}};

static void test_hash(void **state)
{
	static const char *const names[] = {"a", "b"};
	struct flow_peer peer = {"a", .n_macs = 1}, other = {"b"};
	struct dataplane_view v = {
		"self",       .interfaces = {names, 1}, .dead = {names, 1}, .peers = &peer,
		.n_peers = 1, .gateways = gateways,     .n_gateways = 1};
	const struct field view_fields[] = {
		FIELD_IGNORED(struct dataplane_view, self, "constant"),
		FIELD(struct dataplane_view, ipvs),
		FIELD_IGNORED(struct dataplane_view, heartbeat_timeout, "constant"),
		FIELD(struct dataplane_view, self4),
		FIELD(struct dataplane_view, self6),
		FIELD_TO(struct dataplane_view, interfaces, {names + 1, 1}),
		FIELD_TO(struct dataplane_view, interfaces, {names, 2}),
		FIELD_TO(struct dataplane_view, dead, {names + 1, 1}),
		FIELD_TO(struct dataplane_view, dead, {names, 2}),
		FIELD_TO(struct dataplane_view, shut_down, {names, 1}),
		FIELD_TO(struct dataplane_view, running, {names, 1}),
		FIELD_TO(struct dataplane_view, peers, &other),
		FIELD(struct dataplane_view, n_peers),
		FIELD(struct dataplane_view, peer_paused),
		FIELD_TO(struct dataplane_view, down_links, {names, 1}),
		FIELD(struct dataplane_view, faults),
		FIELD_IGNORED(struct dataplane_view, vips, "tracked by enum dataplane_input"),
		FIELD_IGNORED(struct dataplane_view, n_vips, "tracked by enum dataplane_input"),
		FIELD_IGNORED(struct dataplane_view, on_demand, "constant"),
		FIELD_IGNORED(struct dataplane_view, moved, "tracked by forwarding_update()"),
		FIELD_IGNORED(struct dataplane_view, n_moved, "tracked by forwarding_update()"),
		FIELD_IGNORED(struct dataplane_view, pods, "tracked by enum dataplane_input"),
		FIELD_IGNORED(struct dataplane_view, n_pods, "tracked by enum dataplane_input"),
		FIELD_IGNORED(struct dataplane_view, pods_hash, "tracked by enum dataplane_input"),
		FIELD_TO(struct dataplane_view, gateways, gateways + 1),
		FIELD(struct dataplane_view, n_gateways),
		FIELD(struct dataplane_view, node_links),
	};
	const struct field peer_fields[] = {
		FIELD_TO(struct flow_peer, name, "b"),
		FIELD(struct flow_peer, v4),
		FIELD(struct flow_peer, v6),
		FIELD(struct flow_peer, ifindex4),
		FIELD(struct flow_peer, ifindex6),
		FIELD(struct flow_peer, local),
		FIELD(struct flow_peer, remote),
		FIELD(struct flow_peer, macs),
		FIELD(struct flow_peer, macs[0].b[5]),
		FIELD(struct flow_peer, n_macs),
		FIELD(struct flow_peer, strict_rp_filter),
	};
	uint64_t hash = view_hash_nodes(&v);

	(void)state;
	FIELDS_CHECK(&v, view_fields, view_hash_nodes(&v) == hash);
	FIELDS_CHECK(&peer, peer_fields, view_hash_nodes(&v) == hash);
}

static uint64_t request_hash(const struct dataplane_view *v)
{
	const struct dataplane_request request = {DATAPLANE_APPLY, .actions = {FEATURE_UPDATE},
						  .view = *v};
	_cleanup_(buf_fini) struct buf data = {0};

	dataplane_request_encode(&request, &data);
	return table_hash(data.data, data.len);
}

/* The helper would silently build its rules without a field that the request omits. */
static void test_request_has_all_fields(void **state)
{
	static const char *const names[] = {"a", "b"};
	static const struct announce_share shares[] = {{"a", 1}, {"b", 1}};
	static const struct service service = {.session_affinity = "",
					       .external_traffic_policy = ""},
				    local = {.session_affinity = "",
					     .external_traffic_policy = "Local"};
	static const struct endpointslice slice = {.address_type = "IPv4"};
	static const void *const slices[] = {&slice};
	static const struct ip moved[] = {{IP_V4, {1}}, {IP_V4, {2}}};
	struct flow_peer peer = {"a", .n_macs = 1}, other_peer = {"b"};
	struct dataplane_vip vip = {.service = &service, .shares = shares, .n_shares = 1},
			     other_vip = {.service = &service};
	struct dataplane_view v = {
		"self",         .dead = {names, 1}, .peers = &peer,       .n_peers = 1,
		.vips = &vip,   .n_vips = 1,        .gateways = gateways, .n_gateways = 1,
		.moved = moved, .n_moved = 1,       .pods = moved,        .n_pods = 1};
	const struct field view_fields[] = {
		FIELD_TO(struct dataplane_view, self, "b"),
		FIELD(struct dataplane_view, ipvs),
		FIELD_TO(struct dataplane_view, heartbeat_timeout, USEC_PER_MSEC),
		FIELD(struct dataplane_view, self4),
		FIELD(struct dataplane_view, self6),
		FIELD_TO(struct dataplane_view, interfaces, {names, 1}),
		FIELD_TO(struct dataplane_view, dead, {names + 1, 1}),
		FIELD_TO(struct dataplane_view, shut_down, {names, 1}),
		FIELD_TO(struct dataplane_view, running, {names, 1}),
		FIELD_TO(struct dataplane_view, peers, &other_peer),
		FIELD(struct dataplane_view, n_peers),
		FIELD(struct dataplane_view, peer_paused),
		FIELD_TO(struct dataplane_view, down_links, {names, 1}),
		FIELD_IGNORED(struct dataplane_view, faults, "only for the hash"),
		FIELD_TO(struct dataplane_view, vips, &other_vip),
		FIELD(struct dataplane_view, n_vips),
		FIELD(struct dataplane_view, on_demand),
		FIELD_TO(struct dataplane_view, moved, moved + 1),
		FIELD(struct dataplane_view, n_moved),
		FIELD_TO(struct dataplane_view, pods, moved + 1),
		FIELD(struct dataplane_view, n_pods),
		FIELD(struct dataplane_view, pods_hash),
		FIELD_TO(struct dataplane_view, gateways, gateways + 1),
		FIELD(struct dataplane_view, n_gateways),
		FIELD(struct dataplane_view, node_links),
	};
	const struct field peer_fields[] = {
		FIELD_TO(struct flow_peer, name, "b"), FIELD(struct flow_peer, v4),
		FIELD(struct flow_peer, v6),           FIELD(struct flow_peer, ifindex4),
		FIELD(struct flow_peer, ifindex6),     FIELD(struct flow_peer, local),
		FIELD(struct flow_peer, remote),       FIELD(struct flow_peer, macs),
		FIELD(struct flow_peer, n_macs),       FIELD(struct flow_peer, strict_rp_filter),
	};
	const struct field vip_fields[] = {
		FIELD(struct dataplane_vip, ip),
		FIELD_TO(struct dataplane_vip, service, &local),
		FIELD_TO(struct dataplane_vip, slices, {slices, 1}),
		FIELD(struct dataplane_vip, announced),
		FIELD(struct dataplane_vip, is_node_ip),
		FIELD_TO(struct dataplane_vip, shares, shares + 1),
		FIELD(struct dataplane_vip, n_shares),
		FIELD(struct dataplane_vip, gateway),
		FIELD(struct dataplane_vip, undeliverable),
	};
	uint64_t hash = request_hash(&v);

	(void)state;
	FIELDS_CHECK(&v, view_fields, request_hash(&v) == hash);
	FIELDS_CHECK(&peer, peer_fields, request_hash(&v) == hash);
	FIELDS_CHECK(&vip, vip_fields, request_hash(&v) == hash);
}

/* ---- VIPs ---- */

static void put_service(const char *labels, const char *ip_mode)
{
	put(API_SERVICE,
	    xasprintf("{'metadata':{'namespace':'d','name':'web','labels':{%s}},'status':{"
		      "'loadBalancer':{'ingress':[{'ip':'192.0.2.1','ipMode':'%s'}]}}}",
		      labels, ip_mode));
}

static struct dataplane_view view_of_decision(struct applied_decision *applied)
{
	_cleanup_(table_fini) struct table decisions;
	struct dataplane_view v = {0};

	table_init(&decisions);
	table_set(&decisions, "d/web", applied);
	view_add_vips(&v, SOURCES(0), &decisions, NULL, arena);
	return v;
}

static void test_vips(void **state)
{
	const struct ip ips[] = {ip_of("192.0.2.1"), ip_of("10.0.0.1"), ip_of("fd00::1")};
	const struct announce_share share = {"self", 1};
	const struct announce_l2_ip l2[] = {
		{.reason = ANNOUNCE_YES, .shares = &share, .n_shares = 1},
		{.reason = ANNOUNCE_NOT_OWNER},
		{.reason = ANNOUNCE_NOT_OWNER},
	};
	const enum announce_reason bgp[] = {ANNOUNCE_NOT_OWNER, ANNOUNCE_YES, ANNOUNCE_NOT_OWNER};
	struct applied_decision applied = {
		.d = {ANNOUNCE_YES, ips, 3, .l2.ips = l2, .bgp.reasons = bgp}};

	(void)state;
	assert_int_equal(view_of_decision(&applied).n_vips, 0);
	put_service("", "VIP");
	struct dataplane_view v = view_of_decision(&applied);

	assert_int_equal(v.n_vips, 3);
	for (size_t i = 0; i < v.n_vips; i++) {
		assert_true(ip_eq(&v.vips[i].ip, &ips[i]));
		assert_ptr_equal(v.vips[i].service, cache_find(cache, API_SERVICE, "d", "web"));
		assert_int_equal(v.vips[i].announced, i < 2);
		assert_int_equal(v.vips[i].is_node_ip, i > 0);
		assert_int_equal(v.vips[i].n_shares, i == 0);
	}
	applied.d.ips = (struct ip[]){ips[0], ip_of("127.0.0.1"), ips[2]};
	assert_int_equal(view_of_decision(&applied).n_vips, 2);
	applied.d.gate = ANNOUNCE_IP_NOT_ALLOWED;
	assert_int_equal(view_of_decision(&applied).n_vips, 0);
	applied.d.gate = ANNOUNCE_YES;
	put_service("", "Proxy");
	assert_int_equal(view_of_decision(&applied).n_vips, 0);
	put_service("'service.kubernetes.io/service-proxy-name':'x'", "VIP");
	assert_int_equal(view_of_decision(&applied).n_vips, 0);
}

/* A VIP gets the return gateway of its own pool and IP family. */
static void test_gateway_of_a_vip(void **state)
{
	const struct ip ips[] = {ip_of("192.0.2.1"), ip_of("2001:db8::1"), ip_of("198.51.100.1")};
	const struct config_pool pool = {.name = "p"};
	const struct config_span spans[] = {{{ips[0], ips[0]}, &pool}, {{ips[1], ips[1]}, &pool}};
	const struct config config = {.spans = spans, .n_spans = ARRAY_SIZE(spans)};
	const struct return_gateway selected[] = {{.ip = ip_of("fd02::1"), .pool = "p"},
						  {.ip = ip_of("10.1.0.1"), .pool = "other"},
						  {.ip = ip_of("10.2.0.1"), .pool = "p"}};
	const struct announce_l2_ip l2[ARRAY_SIZE(ips)] = {0};
	const enum announce_reason bgp[ARRAY_SIZE(ips)] = {0};
	struct applied_decision applied = {
		.d = {ANNOUNCE_YES, ips, ARRAY_SIZE(ips), .l2.ips = l2, .bgp.reasons = bgp}};
	struct dataplane_view v = {.gateways = selected, .n_gateways = ARRAY_SIZE(selected)};
	_cleanup_(table_fini) struct table decisions = {0};

	(void)state;
	put_service("", "VIP");
	table_set(&decisions, "d/web", &applied);
	view_add_vips(&v, SOURCES(0), &decisions, &config, arena);
	assert_int_equal(v.n_vips, 3);
	assert_true(ip_eq(&v.vips[0].gateway, &selected[2].ip));
	assert_true(ip_eq(&v.vips[1].gateway, &selected[0].ip));
	assert_int_equal(v.vips[2].gateway.family, IP_NONE);
}

static void test_helper_gets_every_slice(void **state)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	_cleanup_(buf_fini) struct buf packed = {0};
	_cleanup_(buf_fini) struct buf data = {0};
	struct endpointslice slices[3];
	const struct dataplane_vip vip = {
		.ip = ip_of("192.0.2.1"),
		.service = &(struct service){.session_affinity = "", .external_traffic_policy = ""},
		.slices = {(const void *[]){&slices[0], &slices[1], &slices[2]},
			   ARRAY_SIZE(slices)},
	};
	const struct dataplane_request request = {
		.op = DATAPLANE_APPLY,
		.actions = {[FEATURE_BYPASS] = FEATURE_UPDATE},
		.view = {.self = "a",
			 .dead = {(const char *[]){"b"}, 1},
			 .vips = &vip,
			 .n_vips = 1},
	};
	struct dataplane_request decoded;
	size_t n_endpoints = 0;

	(void)state;
	for (uint8_t i = 0; i < ARRAY_SIZE(slices); i++) {
		buf_clear(&packed);
		slice_pack(&packed,
			   &(struct endpoint){.node_name = "b", .address = {IP_V4, {10, 0, 0, i}}});
		slice_pack_end(&packed);
		slices[i] = (struct endpointslice){
			.address_type = "IPv4",
			.endpoints = arena_memdup(a, packed.data, packed.len),
			.n_endpoints = 1,
		};
	}
	dataplane_request_encode(&request, &data);
	assert_true(dataplane_request_decode(data.data, data.len, a, &decoded));
	for (size_t i = 0; i < decoded.view.vips[0].slices.n; i++) {
		const struct endpointslice *slice = decoded.view.vips[0].slices.items[i];

		slice_for_each (slice, ep)
			assert_int_equal(ep.address.b[3], n_endpoints++);
	}
	assert_int_equal(n_endpoints, ARRAY_SIZE(slices));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_own_ips, setup, teardown),
		cmocka_unit_test_setup_teardown(test_next_hops, setup, teardown),
		cmocka_unit_test_setup_teardown(test_second_family_from_pod, setup, teardown),
		cmocka_unit_test_setup_teardown(test_no_tunnel_for_disabled_ipv6, setup, teardown),
		cmocka_unit_test_setup_teardown(test_dead_nodes_and_peers, setup, teardown),
		cmocka_unit_test_setup_teardown(test_limits, setup, teardown),
		cmocka_unit_test_setup_teardown(test_interfaces, setup, teardown),
		cmocka_unit_test(test_hash),
		cmocka_unit_test(test_request_has_all_fields),
		cmocka_unit_test_setup_teardown(test_vips, setup, teardown),
		cmocka_unit_test_setup_teardown(test_gateway_of_a_vip, setup, teardown),
		cmocka_unit_test(test_helper_gets_every_slice),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
