/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Changes each field that the comparisons of configurations, route attributes, announcement views
 * and BFD sessions must see.
 */
#include "lib/announce/view.h"
#include "lib/config/build.h"
#include "metallb/json.h"
#include "metallb/xalloc.h"
#include "speaker/bfd/bfd.h"
#include "tests/unit/support/fields.h"
#include "tests/unit/support/helpers.h"

#define F(m)       FIELD(T, m)
#define STR(m)     FIELD_TO(T, m, "b")
#define IP(m)      FIELD_TO(T, m, ip_of("192.0.2.1"))
#define NAMES(m)   FIELD_TO(T, m, {&names[1], 1})
#define SELECT(m)  FIELD_TO(T, m, {&match_all, 1})
#define SKIP(m, r) FIELD_SKIPPED(T, m, r)

static const char *const names[] = {"a", "b"};
static const struct selector match_all;
static const struct kv label[] = {{"k", "a"}, {"k", "b"}};

/* One of each object. The pointers lead to the members of the same struct. */
static struct sample {
	struct config cfg;
	struct config_pool pool;
	struct config_peer peer;
	struct config_bfd bfd;
	struct config_l2adv l2;
	struct config_bgpadv bgp;
	struct community_value community;
	struct selector selector;
	struct selector_expr expr;
	struct config_range range;
	struct ip_range avoid;
	int64_t score;
	const struct config_l2adv *l2s[1];
	const struct config_bgpadv *bgps[1];
} a, b;

static void sample_init(struct sample *s)
{
	*s = (struct sample){
		.cfg = {.pools = &s->pool,
			1,
			{0},
			{0},
			&s->peer,
			1,
			&s->bfd,
			1,
			s->l2s,
			1,
			s->bgps,
			1,
			""},
		.pool = {"", .ranges = &s->range, 1, &s->avoid, 1, .l2advs = s->l2s, 1, s->bgps, 1},
		.peer = {"", .dynamic_asn = "", .interface = "",
			 .node_selectors = {&s->selector, 1}, "", "", "", .bfd_profile = "", ""},
		.bfd = {""},
		.l2 = {"", .scored_nodes = {names, 1}, &s->score},
		.bgp = {"", .attrs = {&s->community, 1}},
		.selector = {{label, 1}, &s->expr, 1},
		.expr = {"", ""},
		.range = {""},
		.l2s = {&s->l2},
		.bgps = {&s->bgp},
	};
}

#define CHECK(object, unchanged, ...)                                                              \
	do {                                                                                       \
		const struct field fields[] = {__VA_ARGS__};                                       \
		FIELDS_CHECK(object, fields, unchanged);                                           \
	} while (0)
#define EQUAL config_equal(&a.cfg, &b.cfg)

static void test_config(void **state)
{
	const struct config_l2adv *l2 = &(struct config_l2adv){"b"};
	const struct config_bgpadv *bgp = &(struct config_bgpadv){"b"};

	(void)state;
#define T struct config
	CHECK(&b.cfg, EQUAL, SKIP(arena, "storage"), F(backend), SKIP(pools, "below"), F(n_pools),
	      NAMES(invalid_pools), NAMES(overlapping_pools), SKIP(peers, "below"), F(n_peers),
	      SKIP(bfds, "below"), F(n_bfds), FIELD_TO(T, l2advs, &l2), F(n_l2advs),
	      FIELD_TO(T, bgpadvs, &bgp), F(n_bgpadvs), STR(bgp_extras), SKIP(spans, "derived"),
	      SKIP(n_spans, "derived"));
#undef T
#define T struct config_pool
	CHECK(&b.pool, EQUAL, STR(name), FIELD_TO(T, labels, {label, 1}),
	      FIELD_TO(T, ranges, &(struct config_range){"b"}), F(n_ranges),
	      FIELD_TO(T, avoid, &(struct ip_range){.last = ip_of("::1")}), F(n_avoid),
	      FIELD_TO(T, return_gateways[0], {&(struct ip){IP_V4}, 1}),
	      FIELD_TO(T, return_gateways[1], {&(struct ip){IP_V6}, 1}), F(auto_assign),
	      F(avoid_buggy_ips), F(rejected), F(has_allocation), F(priority),
	      F(restricts_namespaces), NAMES(namespaces), SELECT(service_selectors),
	      FIELD_TO(T, l2advs, &l2), F(n_l2advs), FIELD_TO(T, bgpadvs, &bgp), F(n_bgpadvs));
#undef T
#define T struct config_peer
	CHECK(&b.peer, EQUAL, STR(name), F(my_asn), F(peer_asn), F(local_asn), STR(dynamic_asn),
	      IP(address), STR(interface), IP(source_address), IP(router_id), F(port),
	      F(ttl_security_hops), F(hold_ns), F(keepalive_ns), F(connect_ns),
	      SELECT(node_selectors), STR(password), STR(secret_name), STR(secret_namespace),
	      F(password_from_secret), STR(bfd_profile), STR(vrf), F(graceful_restart),
	      F(brief_restart), F(ebgp_multihop), F(disable_mp), F(dual_stack), STR(from[0].key),
	      F(from[0].annotation), STR(from[1].key), F(from[1].annotation), STR(from[2].key),
	      F(from[2].annotation), STR(from[3].key), F(from[3].annotation), F(resolved),
	      F(gateway_family), F(age_rank));
#undef T
#define T struct config_bfd
	CHECK(&b.bfd, EQUAL, STR(name), F(receive_interval), F(transmit_interval),
	      F(detect_multiplier), F(echo_interval), F(minimum_ttl), F(echo_mode),
	      F(passive_mode));
#undef T
#define T struct config_l2adv
	CHECK(&b.l2, EQUAL, STR(name), F(all_interfaces), NAMES(interfaces), NAMES(nodes),
	      SELECT(service_selectors), NAMES(scored_nodes), FIELD_TO(T, scores, &(int64_t){1}),
	      F(yield_on_conflict), F(warn_on_conflict), F(spread_connections));
#undef T
#define T struct config_bgpadv
	CHECK(&b.bgp, EQUAL, STR(name), F(aggregation_length), F(aggregation_length_v6),
	      FIELD_TO(T, attrs, {0}), F(link_bandwidth), NAMES(nodes), NAMES(peers),
	      SELECT(service_selectors));
#undef T
}

/*
 * Compares copies of the selectors and merged copies of the attributes, so both must be complete.
 */
static bool copies_equal(void)
{
	_cleanup_(arena_freep) struct arena *arena = arena_new();
	struct config_peer peer = b.peer;
	struct config_bgpadv adv = b.bgp;
	const struct config_bgpadv *advs[] = {&adv};
	const struct route_attrs *both[] = {&(struct route_attrs){0}, &b.bgp.attrs};
	const struct route_attrs merged = route_attrs_merge(both, 2, arena);
	struct config copy = b.cfg;

	peer.node_selectors = copy_selectors(arena, &b.peer.node_selectors);
	adv.attrs = route_attrs_copy(&merged, arena);
	assert_ptr_not_equal(adv.attrs.communities, merged.communities);
	copy.peers = &peer;
	copy.bgpadvs = advs;
	assert_true(config_equal(&copy, &b.cfg));
	return config_equal(&a.cfg, &copy);
}

static bool same_json(void)
{
	_cleanup_(json_putp) json_object *x = json_new("{}"), *y = json_new("{}");

	route_attrs_add_json(&a.bgp.attrs, x);
	route_attrs_add_json(&b.bgp.attrs, y);
	return json_object_equal(x, y);
}

static void test_copies(void **state)
{
	(void)state;
#define T struct selector
	CHECK(&b.selector, copies_equal(), FIELD_TO(T, match_labels, {&label[1], 1}),
	      SKIP(exprs, "below"), F(n_exprs));
#undef T
#define T struct selector_expr
	CHECK(&b.expr, copies_equal(), STR(key), SKIP(op_text, "parsed into op"), F(op),
	      NAMES(values));
#undef T
#define T struct route_attrs
	CHECK(&b.bgp.attrs, copies_equal(), SKIP(communities, "below"), F(n_communities),
	      F(local_pref), F(bandwidth), F(as_path_prepend));
	CHECK(&b.bgp.attrs, same_json(), SKIP(communities, "below"), F(n_communities),
	      F(local_pref), SKIP(bandwidth, "not configured"), F(as_path_prepend));
#undef T
#define T struct community_value
	CHECK(&b.community, copies_equal(), F(large), F(v[0]), F(v[1]), F(v[2]));
#undef T
}

static void test_view_and_bfd(void **state)
{
	struct node_ip node_ips[] = {{ip_of("192.0.2.1"), "a"}, {ip_of("192.0.2.1"), "b"}};
	struct ip gateways[] = {ip_of("192.0.2.1"), ip_of("192.0.2.2")};
	struct view_node node = {"a", gateways, 1}, nodes[] = {node, {"b"}};
	const struct announce_view base = {.nodes = &node,
					   .n_nodes = 1,
					   .node_ips = node_ips,
					   .gateways = gateways,
					   .n_node_ips = 1,
					   .n_gateways = 1};
	struct announce_view view = base;
	struct bfd_path path = {0};
	struct bfd_params params = {0};

	(void)state;
	view.nodes = nodes;
#define T struct view_node
	CHECK(&nodes[0], announce_view_equal(&view, &base), STR(name),
	      FIELD_TO(T, ips, gateways + 1), FIELD_TO(T, n_ips, 2));
#undef T
#define T struct announce_view
	CHECK(&view, announce_view_equal(&view, &base), SKIP(arena, "storage"),
	      SKIP(opt, "constant"), FIELD_TO(T, cfg, &a.cfg), SKIP(nodes, "above"),
	      FIELD_TO(T, n_nodes, 2), NAMES(eligible), NAMES(interfaces), F(withdraw),
	      F(hash_election), F(node_reason), FIELD_TO(T, node_ips, node_ips + 1),
	      FIELD_TO(T, gateways, gateways + 1), FIELD_TO(T, n_node_ips, 2),
	      FIELD_TO(T, n_gateways, 2));
#define OTHER(member) FIELD_IGNORED(T, member, "does not affect which nodes are eligible")
	CHECK(&view, announce_view_same_nodes(&view, &base), OTHER(arena), OTHER(opt), OTHER(cfg),
	      OTHER(nodes), OTHER(n_nodes), NAMES(eligible), OTHER(interfaces), OTHER(withdraw),
	      OTHER(hash_election), OTHER(node_reason), OTHER(node_ips), OTHER(gateways),
	      OTHER(n_node_ips), OTHER(n_gateways));
#undef T
#define T struct bfd_path
	CHECK(&path, bfd_path_eq(&path, &(T){0}), IP(remote), IP(local), F(ifindex), F(vrf),
	      F(multihop));
#undef T
#define T struct bfd_params
	CHECK(&params, bfd_params_eq(&params, &(T){0}), F(min_tx), F(min_rx), F(mult), F(passive),
	      F(echo), F(echo_rx));
#undef T
}

static bool same_bfd_session(const struct bfd_session_config *x, const struct config_bfd *profile,
			     const struct bfd_route *route)
{
	struct bfd_session_config y;

	bfd_session_config_build(&a.peer, profile, route, &y);
	return bfd_path_eq(&x->path, &y.path) && bfd_params_eq(&x->params, &y.params) &&
	       x->min_ttl == y.min_ttl;
}

/* Each field of a BFDProfile and of the route to the peer reaches the BFD session. */
static void test_bfd_session(void **state)
{
	struct config_bfd profile = {"", 100, 200, 4, 60, 250, .echo_mode = true};
	struct bfd_route route = {ip_of("192.0.2.9"), .connected = true, .forwarding = true};
	struct bfd_session_config session;

	(void)state;
	sample_init(&a); /* an iBGP peer, which is multihop unless it is connected */
	bfd_session_config_build(&a.peer, &profile, &route, &session);
#define T struct config_bfd
	CHECK(&profile, same_bfd_session(&session, &profile, &route), SKIP(name, "the reference"),
	      F(receive_interval), F(transmit_interval), F(detect_multiplier), F(echo_interval),
	      F(minimum_ttl), F(echo_mode), F(passive_mode));
#undef T
#define T struct bfd_route
	CHECK(&route, same_bfd_session(&session, &profile, &route), IP(remote), F(ifindex),
	      F(connected), F(forwarding));
#undef T
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_config),
		cmocka_unit_test(test_copies),
		cmocka_unit_test(test_view_and_bfd),
		cmocka_unit_test(test_bfd_session),
	};

	sample_init(&a);
	sample_init(&b);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
