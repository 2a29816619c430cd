/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lib/announce: election test vectors, decision reasons, shared IPs and per-peer routes.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include <json-c/json.h>

#include "metallb/announce.h"
#include "metallb/xalloc.h"
#include "metallb/yaml.h"
#include "tests/unit/support/helpers.h"

static void test_election_vectors(void **state)
{
	static const struct {
		const char *node, *ip, *hex;
	} cases[] = {
		{"node1", "192.168.1.240",
		 "bee60cd4c62ee63e717ebb4023d750bf80d76a652f524e87746260cee12ae00c"},
		{"node2", "192.168.1.240",
		 "f27dcda68d291b1e4a250ecb1319cf836dd0859a946024aa6ca23ab9efcfb675"},
		{"node3", "192.168.1.240",
		 "44a477ea062df3e990386cb00eb78349f97fccacab7662c10d56e9e5d1b91930"},
		{"node1", "2001:db8::1",
		 "7ff27e9e2526b12bfa6a6c09471ab4fd3d4bad234c18426aad908739ce249756"},
		{"node2", "2001:db8::1",
		 "6a6cd2e3cd5163df42010220f373179f21dcbf7ed463e42979d46b590df6cdbb"},
		{"node3", "2001:db8::1",
		 "4c715e562f09450461c3e94fe52442e22923f492581f591ae3f55f5876c3325d"},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct announce_candidate c = {.node = cases[i].node};
		struct ip ip = ip_of(cases[i].ip);
		char hex[2 * ANNOUNCE_HASH_SIZE + 1];

		announce_elect_rank(&c, 1, &ip);
		for (size_t j = 0; j < sizeof(c.hash); j++)
			snprintf(hex + 2 * j, 3, "%02x", c.hash[j]);
		assert_string_equal(hex, cases[i].hex);
	}
}

static void test_election_order(void **state)
{
	struct announce_candidate c[] = {{"node1", 0, {0}}, {"node2", 0, {0}}, {"node3", 0, {0}}};
	struct ip ip = ip_of("192.168.1.240");

	(void)state;
	announce_elect_rank(c, 3, &ip);
	assert_string_equal(c[0].node, "node3");
	assert_string_equal(c[1].node, "node1");
	c[2].score = 1; /* node2 is preferred, so it wins regardless of the hashes. */
	announce_elect_rank(c, 3, &ip);
	assert_string_equal(c[0].node, "node2");
	assert_string_equal(c[1].node, "node3");
}

/* ---- a small cluster, written as YAML ---- */

struct cluster {
	struct api_object *objs[64];
	size_t n;
	struct config *cfg;
	const struct node *nodes[8];
	size_t n_nodes;
	struct announce_service services[8];
	const struct endpointslice *slices[8][8];
	size_t n_services;
	struct announce_view *view;
	bool hash_election;
	struct announce_decision d[8];
	struct arena *a;
};

static bool object_add(void *user, struct json_object *json, size_t line, struct err *err)
{
	struct cluster *cl = user;
	enum api_kind kind;
	struct json_object *v, *k;

	(void)line;
	json_object_object_get_ex(json, "apiVersion", &v);
	json_object_object_get_ex(json, "kind", &k);
	if (!api_kind_find(json_object_get_string(v), json_object_get_string(k), &kind))
		return err_set(err, "unknown kind");
	cl->objs[cl->n] = api_decode(kind, json, err);
	return cl->objs[cl->n++] != NULL;
}

static const void **objects_of(struct cluster *cl, enum api_kind kind, size_t *n)
{
	const void **list = arena_calloc(cl->a, cl->n, sizeof(*list));

	*n = 0;
	for (size_t i = 0; i < cl->n; i++)
		if (cl->objs[i]->kind == kind)
			list[(*n)++] = cl->objs[i];
	return list;
}

static void config_make(struct cluster *cl)
{
	struct config_options opt = {.backend = BACKEND_FRR, .node = ""};
	struct config_report *report;
	struct objects o = {.bgp_extras = ""};

	o.pools = (const void *)objects_of(cl, API_IPADDRESSPOOL, &o.n_pools);
	o.l2advs = (const void *)objects_of(cl, API_L2ADVERTISEMENT, &o.n_l2advs);
	o.bgpadvs = (const void *)objects_of(cl, API_BGPADVERTISEMENT, &o.n_bgpadvs);
	o.nodes = (const void *)objects_of(cl, API_NODE, &o.n_nodes);
	config_build(&o, &opt, &cl->cfg, &report);
	assert_int_equal(report->n_errors, 0);
	config_report_free(report);
	for (size_t i = 0; i < o.n_nodes; i++)
		cl->nodes[cl->n_nodes++] = o.nodes[i];
}

static void services_make(struct cluster *cl)
{
	size_t n, n_slices;
	const struct service *const *services = (const void *)objects_of(cl, API_SERVICE, &n);
	const struct endpointslice *const *slices =
		(const void *)objects_of(cl, API_ENDPOINTSLICE, &n_slices);

	for (size_t i = 0; i < n; i++) {
		struct announce_service *s = &cl->services[cl->n_services];

		s->svc = services[i];
		s->slices = cl->slices[cl->n_services++];
		for (size_t j = 0; j < n_slices; j++)
			if (strcmp(slices[j]->service_name, s->svc->obj.meta.name) == 0)
				cl->slices[i][s->n_slices++] = slices[j];
	}
}

/* Evaluates all Services on `node`. `alive` is a NULL-terminated list, or NULL for all nodes. */
static void cluster_decide(struct cluster *cl, const char *node, const char *const *alive)
{
	static const char *const interfaces[] = {"eth0", "eth1"};
	struct announce_options opt = {.node = node, .lb_class = ""};
	struct strs speakers = {alive, 0};
	struct announce_inputs cluster = {.cfg = cl->cfg,
					  .nodes = cl->nodes,
					  .n_nodes = cl->n_nodes,
					  .interfaces = {interfaces, 2},
					  .hash_election = cl->hash_election};

	while (alive && alive[speakers.n])
		speakers.n++;
	cluster.speakers = alive ? &speakers : NULL;
	cl->view = announce_view_free(cl->view);
	cl->view = announce_view_new(&opt, &cluster);
	for (size_t i = 0; i < cl->n_services; i++)
		announce_decide(cl->view, &cl->services[i], cl->a, &cl->d[i]);
}

static struct cluster *cluster_new(const char *yaml)
{
	struct cluster *cl = xcalloc(1, sizeof(*cl));
	struct err err = {0};

	cl->a = arena_new();
	if (!yaml_parse_stream(yaml, strlen(yaml), object_add, cl, &err))
		fail_msg("%s", err.msg);
	config_make(cl);
	services_make(cl);
	return cl;
}

static void cluster_free(struct cluster *cl)
{
	announce_view_free(cl->view);
	config_free(cl->cfg);
	for (size_t i = 0; i < cl->n; i++)
		api_object_free(cl->objs[i]);
	arena_free(cl->a);
	free(cl);
}

#define NODE(name, rest)                                                                           \
	"---\napiVersion: v1\nkind: Node\nmetadata: {name: " name ", labels: {zone: " name rest    \
	"}}\n"
#define NODES NODE("node1", "") NODE("node2", "") NODE("node3", "")
#define CUSTOM(kind, name, spec)                                                                   \
	"---\napiVersion: metallb.io/v1beta1\nkind: " kind "\nmetadata: {name: " name              \
	", namespace: metallb-system}\nspec: " spec "\n"
#define POOL CUSTOM("IPAddressPool", "p", "{addresses: [192.168.1.0/24]}")
#define L2   CUSTOM("L2Advertisement", "l2", "{}")
#define BGP  CUSTOM("BGPAdvertisement", "bgp", "{}")
#define SERVICE(name, meta, spec, ip)                                                              \
	"---\napiVersion: v1\nkind: Service\nmetadata: {name: " name ", namespace: default" meta   \
	"}\nspec: {type: LoadBalancer" spec "}\nstatus: {loadBalancer: {ingress: [{ip: " ip        \
	"}]}}\n"
#define SLICE(name, endpoints)                                                                     \
	"---\napiVersion: discovery.k8s.io/v1\nkind: EndpointSlice\nmetadata: {name: " name        \
	"-1, namespace: default, labels: {kubernetes.io/service-name: " name                       \
	"}}\naddressType: IPv4\nendpoints: [" endpoints "]\n"
#define READY(node) "{addresses: [10.0.0.1], nodeName: " node ", conditions: {ready: true}}"

static void test_reasons(void **state)
{
	static const struct {
		const char *yaml;
		enum announce_reason gate, l2, bgp;
	} cases[] = {
		{POOL L2 BGP SERVICE("s", "", "", "192.168.1.240") SLICE("s", READY("node1")),
		 ANNOUNCE_YES, ANNOUNCE_YES, ANNOUNCE_YES},
		{POOL L2 BGP SERVICE("s", "", "", "192.168.1.240"), ANNOUNCE_YES,
		 ANNOUNCE_NOT_OWNER, ANNOUNCE_NO_ENDPOINTS},
		{POOL SERVICE("s", "", "", "192.168.1.240") SLICE("s", READY("node1")),
		 ANNOUNCE_YES, ANNOUNCE_NO_ADVERTISEMENT, ANNOUNCE_NOT_OWNER},
		{POOL L2 BGP SERVICE("s", "", "", "10.9.9.9") SLICE("s", READY("node1")),
		 ANNOUNCE_IP_NOT_ALLOWED, ANNOUNCE_IP_NOT_ALLOWED, ANNOUNCE_IP_NOT_ALLOWED},
		{POOL L2 BGP SERVICE("s", "", "", "nonsense"), ANNOUNCE_INVALID_IP,
		 ANNOUNCE_INVALID_IP, ANNOUNCE_INVALID_IP},
		{POOL L2 BGP SERVICE("s", "", ", loadBalancerClass: other", "192.168.1.240"),
		 ANNOUNCE_OTHER_CLASS, ANNOUNCE_OTHER_CLASS, ANNOUNCE_OTHER_CLASS},
		/* With externalTrafficPolicy Local, only nodes with an endpoint announce. */
		{POOL L2 BGP SERVICE("s", "", ", externalTrafficPolicy: Local", "192.168.1.240")
			 SLICE("s", READY("node1")),
		 ANNOUNCE_YES, ANNOUNCE_NOT_OWNER, ANNOUNCE_NO_LOCAL_ENDPOINTS},
		{POOL L2 BGP SERVICE("s", "", ", externalTrafficPolicy: Local", "192.168.1.240")
			 SLICE("s", READY("node3")),
		 ANNOUNCE_YES, ANNOUNCE_YES, ANNOUNCE_YES},
		/* A terminating endpoint counts if it is serving, although it is not ready. */
		{POOL L2 BGP SERVICE("s", "", "", "192.168.1.240")
			 SLICE("s", "{addresses: [10.0.0.1], conditions: {ready: false, "
				    "serving: true, terminating: true}}"),
		 ANNOUNCE_YES, ANNOUNCE_YES, ANNOUNCE_YES},
		{POOL L2 BGP SERVICE("s", "", "", "192.168.1.240")
			 SLICE("s", "{addresses: [10.0.0.1], conditions: {ready: false}}"),
		 ANNOUNCE_YES, ANNOUNCE_NOT_OWNER, ANNOUNCE_NO_ENDPOINTS},
		/* serviceSelectors apply to a shared IP, as in MetalLB 0.16.1 */
		{POOL CUSTOM("L2Advertisement", "l2",
			     "{serviceSelectors: [{matchLabels: {app: a}}]}")
			 SERVICE("s",
				 ", labels: {app: a}, annotations: "
				 "{metallb.io/allow-shared-ip: k}",
				 "", "192.168.1.240") SLICE("s", READY("node1")),
		 ANNOUNCE_YES, ANNOUNCE_YES, ANNOUNCE_NOT_OWNER},
		{POOL CUSTOM("BGPAdvertisement", "bgp",
			     "{serviceSelectors: [{matchLabels: {app: b}}]}")
			 SERVICE("s", ", labels: {app: a}", "", "192.168.1.240")
				 SLICE("s", READY("node1")),
		 ANNOUNCE_YES, ANNOUNCE_NO_ADVERTISEMENT, ANNOUNCE_NO_ADVERTISEMENT},
		/* preferredNodeSelectors take precedence over the hash election. */
		{POOL CUSTOM("L2Advertisement", "l2",
			     "{preferredNodeSelectors: [{weight: 10, preference: {matchLabels: "
			     "{zone: node1}}}]}") SERVICE("s", "", "", "192.168.1.240")
			 SLICE("s", READY("node1")),
		 ANNOUNCE_YES, ANNOUNCE_NOT_OWNER, ANNOUNCE_NOT_OWNER},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		_cleanup_free_ char *yaml = xasprintf("%s%s", NODES, cases[i].yaml);
		struct cluster *cl = cluster_new(yaml);

		cluster_decide(cl, "node3", NULL);
		if (cl->d[0].gate != cases[i].gate || cl->d[0].l2.reason != cases[i].l2 ||
		    cl->d[0].bgp.reason != cases[i].bgp)
			fail_msg("case %zu: %s, %s, %s", i, announce_reason_text(cl->d[0].gate),
				 announce_reason_text(cl->d[0].l2.reason),
				 announce_reason_text(cl->d[0].bgp.reason));
		cluster_free(cl);
	}
}

/* node3 wins the hash election, but its pod is terminating. */
static void test_draining_node_ranks_last(void **state)
{
	struct cluster *cl = cluster_new(
		NODES POOL L2 SERVICE("s", "", ", externalTrafficPolicy: Local", "192.168.1.240")
			SLICE("s",
			      READY("node1") ", {addresses: [10.0.0.3], nodeName: node3, "
					     "conditions: "
					     "{ready: false, serving: true, terminating: true}}"));

	(void)state;
	cluster_decide(cl, "node3", NULL);
	assert_string_equal(cl->d[0].l2.ips[0].winner, "node1");
	assert_int_equal(cl->d[0].l2.ips[0].n_candidates, 2);
	cl->hash_election = true;
	cluster_decide(cl, "node3", NULL);
	assert_string_equal(cl->d[0].l2.ips[0].winner, "node3");
	cluster_free(cl);
}

static void test_nodes(void **state)
{
	static const char *const alive[] = {"node1", "node2", NULL};
	struct cluster *cl = cluster_new(
		NODE("node1", "") NODE("node2", ", node.kubernetes.io/exclude-from-external-load-"
						"balancers: x") NODE("node3", "")
			POOL L2 BGP SERVICE("s", "", "", "192.168.1.240")
				SLICE("s", READY("node1")));

	(void)state;
	cluster_decide(cl, "node3", NULL);
	assert_int_equal(cl->d[0].l2.reason, ANNOUNCE_YES);
	assert_int_equal(cl->d[0].l2.ips[0].n_candidates, 2);
	struct announce_view *before = cl->view;

	cl->view = NULL;
	cluster_decide(cl, "node3", alive);
	assert_int_equal(cl->d[0].l2.reason, ANNOUNCE_NOT_OWNER);
	assert_string_equal(cl->d[0].l2.ips[0].winner, "node1");
	assert_false(announce_view_equal(before, cl->view));
	assert_true(announce_view_equal(cl->view, cl->view));
	announce_view_free(before);
	cluster_decide(cl, "node2", NULL);
	assert_int_equal(cl->d[0].bgp.reason, ANNOUNCE_NODE_EXCLUDED);
	cluster_free(cl);
}

static void test_interfaces(void **state)
{
	struct cluster *cl = cluster_new(
		NODES POOL CUSTOM("L2Advertisement", "a", "{interfaces: [eth1, eth9]}") CUSTOM(
			"L2Advertisement", "b",
			"{interfaces: [eth7], nodeSelectors: [{matchLabels: {zone: node1}}]}")
			SERVICE("s", "", "", "192.168.1.240") SLICE("s", READY("node1")));

	(void)state;
	cluster_decide(cl, "node3", NULL);
	assert_int_equal(cl->d[0].l2.n_ips, 1);
	assert_false(cl->d[0].l2.ips[0].all_interfaces);
	assert_int_equal(cl->d[0].l2.ips[0].interfaces.n, 2);
	assert_string_equal(cl->d[0].l2.ips[0].interfaces.items[0], "eth1");
	cluster_free(cl);
	/* A node is elected but has no interface to announce on. */
	cl = cluster_new(NODES POOL CUSTOM("L2Advertisement", "a", "{interfaces: [eth9]}")
				 SERVICE("s", "", "", "192.168.1.240") SLICE("s", READY("node1")));
	cluster_decide(cl, "node3", NULL);
	assert_int_equal(cl->d[0].l2.reason, ANNOUNCE_YES);
	assert_int_equal(cl->d[0].l2.ips[0].detail, ANNOUNCE_DETAIL_NO_INTERFACE);
	cluster_free(cl);
}

/* Two Services on one address, with policy Local and endpoints on different sets of nodes. */
#define SHARED(name, slices)                                                                       \
	SERVICE(name, "", ", externalTrafficPolicy: Local", "192.168.1.240") SLICE(name, slices)

static void test_shared_ip(void **state)
{
	static const struct {
		const char *other;
		bool narrow, has_common_node;
		const char *winner;
	} cases[] = {
		{SHARED("t", READY("node1") "," READY("node2")), true, true, "node1"},
		{SHARED("t", READY("node1") "," READY("node2")), false, true, "node3"},
		{SHARED("t", READY("node2")), true, false, "node3"},
		{SHARED("t", ""), true, true, "node3"},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		_cleanup_free_ char *yaml = xasprintf(
			"%s%s", NODES POOL L2 SHARED("s", READY("node1") "," READY("node3")),
			cases[i].other);
		struct cluster *cl = cluster_new(yaml);

		cluster_decide(cl, "node1", NULL);
		struct announce_l2_ip ip = cl->d[0].l2.ips[0];

		assert_int_equal(
			announce_l2_share(&ip, cl->d[1].l2.ips, cases[i].narrow, "node1", cl->a),
			cases[i].has_common_node);
		assert_string_equal(ip.winner, cases[i].winner);
		assert_int_equal(announce_l2_responds(&ip), strcmp(ip.winner, "node1") == 0);
		cluster_free(cl);
	}
	assert_true(announce_precedes(1, "z/z", 2, "a/a"));
	assert_true(announce_precedes(1, "a/a", 1, "a/b"));
	assert_false(announce_precedes(2, "a/a", 1, "z/z"));

	/*
	 * An old Service that joins a shared IP must not take precedence over the Services that
	 * already use the IP.
	 */
	struct api_condition allocated = {.type = SERVICE_CONDITION_ALLOCATED,
					  .last_transition = 9};
	struct service svc = {.obj.meta.created = 1, .conditions = &allocated};

	assert_int_equal(announce_assigned_at(&svc), 1);
	svc.n_conditions = 1;
	assert_int_equal(announce_assigned_at(&svc), 9);
}

static void test_routes(void **state)
{
	static const struct community_value c1[] = {{false, {1, 2}}, {false, {3, 4}}};
	static const struct community_value c2[] = {{false, {3, 4}}, {true, {1, 2, 3}}};
	static const char *const only_a[] = {"a"};
	struct ip ip1 = ip_of("192.168.1.1"), ip2 = ip_of("192.168.1.2");
	const struct announce_route routes[] = {
		{prefix_of(&ip2, 32), {0}, {NULL, 0}, "x"},
		{prefix_of(&ip1, 24), {c1, 2, .local_pref = 100}, {NULL, 0}, "x"},
		{prefix_of(&ip2, 24), {c2, 2}, {only_a, 1}, "y"},
	};
	const struct announce_route *list[] = {&routes[0], &routes[1], &routes[2]};
	struct arena *a = arena_new();
	char text[COMMUNITY_STR_MAX];
	size_t n;

	(void)state;
	const struct announce_path *p = announce_paths_build(list, 3, "a", a, &n);

	assert_int_equal(n, 2);
	assert_int_equal(p[0].prefix.len, 24);
	assert_int_equal(p[0].attrs.local_pref, 100);
	assert_int_equal(p[0].attrs.n_communities, 3);
	assert_string_equal(community_format(&p[0].attrs.communities[2], text), "large:1:2:3");
	const struct announce_path *q = announce_paths_build(list, 3, "b", a, &n);

	assert_int_equal(n, 2);
	assert_int_equal(q[0].attrs.n_communities, 2);
	assert_int_equal(prefix_cmp(&p[1].prefix, &q[1].prefix), 0);
	assert_int_equal(p[1].pods, q[1].pods);
	assert_int_equal(route_attrs_cmp(&p[1].attrs, &q[1].attrs), 0);
	announce_paths_build(list, 0, "a", a, &n);
	assert_int_equal(n, 0);
	arena_free(a);
}

/* linkBandwidth: each Service's pods on the node count once for a prefix. */
static void test_link_bandwidth_counts_pods(void **state)
{
	struct cluster *cl = cluster_new(
		NODES POOL CUSTOM("BGPAdvertisement", "a", "{linkBandwidth: ReadyPods}")
			CUSTOM("BGPAdvertisement", "b", "{linkBandwidth: ReadyPods}")
				SHARED("s", READY("node1") "," READY("node1") "," READY("node2"))
					SHARED("t", READY("node1")));
	const struct announce_route *routes[8];
	size_t n = 0, n_paths;

	(void)state;
	cluster_decide(cl, "node1", NULL);
	for (size_t i = 0; i < 2; i++)
		for (size_t j = 0; j < cl->d[i].bgp.n_routes; j++)
			routes[n++] = &cl->d[i].bgp.routes[j];
	assert_int_equal(n, 4);
	assert_int_equal(announce_paths_build(routes, n, "a", cl->a, &n_paths)[0].pods, 3);
	assert_int_equal(n_paths, 1);
	cluster_free(cl);
}

/* With spreadConnections, all nodes compute the same weights regardless of the owner. */
static void test_spread_weights(void **state)
{
	static const char *const all[] = {"node1", "node2", "node3", NULL}, *const two[] = {"node1",
											    "node2",
											    NULL};
	static const char pods[] =
		NODES POOL CUSTOM("L2Advertisement", "l2", "{spreadConnections: true}")
			SHARED("s", READY("node3") "," READY("node1") "," READY("node1"))
				SERVICE("t", "", "", "192.168.1.241") SLICE("t", READY("node1"));
	static const struct {
		const char *const *alive;
		const char *node, *shares;
	} cases[] = {{all, "node1", "node1=2 node3=1 "},
		     {all, "node2", "node1=2 node3=1 "},
		     {two, "node2", "node1=2 "}};
	struct cluster *cl = cluster_new(pods);

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		_cleanup_(buf_fini) struct buf text = {0};

		cluster_decide(cl, cases[i].node, cases[i].alive);
		const struct announce_l2_ip *ip = &cl->d[0].l2.ips[0];

		for (size_t k = 0; k < ip->n_shares; k++)
			buf_printf(&text, "%s=%u ", ip->shares[k].node, ip->shares[k].pods);
		assert_string_equal(buf_str(&text), cases[i].shares);
		/* This Service has externalTrafficPolicy Cluster. */
		assert_int_equal(cl->d[1].l2.ips[0].n_shares, 0);
	}
	cluster_free(cl);
}

/* A withdrawal request stops both layer 2 and BGP announcements. */
static void test_withdraw(void **state)
{
	struct cluster *cl = cluster_new(NODES POOL L2 SERVICE("s", "", "", "192.168.1.240")
						 SLICE("s", READY("node1")));
	struct announce_options opt = {.node = "node3", .lb_class = ""};
	struct announce_inputs cluster = {
		.cfg = cl->cfg, .nodes = cl->nodes, .n_nodes = cl->n_nodes, .withdraw = true};

	(void)state;
	cluster_decide(cl, "node3", NULL);
	assert_int_equal(cl->d[0].l2.reason, ANNOUNCE_YES);
	struct announce_view *view = announce_view_new(&opt, &cluster);

	announce_decide(view, &cl->services[0], cl->a, &cl->d[0]);
	assert_int_equal(cl->d[0].gate, ANNOUNCE_WITHDRAWN);
	assert_int_equal(cl->d[0].l2.reason, ANNOUNCE_WITHDRAWN);
	assert_int_equal(cl->d[0].bgp.reason, ANNOUNCE_WITHDRAWN);
	assert_false(announce_view_equal(view, cl->view));
	announce_view_free(view);
	cluster_free(cl);
}

/* ---- addresses from several pools ---- */

#define VIP4 "192.168.1.240"
#define VIP6 "2001:db8::240"
#define POOLS                                                                                      \
	CUSTOM("IPAddressPool", "four", "{addresses: [192.168.1.0/24]}")                           \
	CUSTOM("IPAddressPool", "six", "{addresses: [\"2001:db8::/64\"]}")
#define DUAL(name, meta)                                                                           \
	SERVICE(name, meta, "", VIP4 "}, {ip: \"" VIP6 "\"") SLICE(name, READY("node1"))
#define L2_FOR(pool, nodes)                                                                        \
	CUSTOM("L2Advertisement", "l2-" pool,                                                      \
	       "{ipAddressPools: [" pool "], nodeSelectors: [{matchExpressions: [{key: zone, "     \
	       "operator: In, values: [" nodes "]}]}]}")

/* Returns the nodes that announce IP `i` of a Service, such as "node1 node3". */
static char *announcing_nodes(struct cluster *cl, size_t service, size_t i)
{
	static const char *const nodes[] = {"node1", "node2", "node3"};
	struct buf out = {0};

	for (size_t n = 0; n < ARRAY_SIZE(nodes); n++) {
		cluster_decide(cl, nodes[n], NULL);
		if (announce_l2_responds(&cl->d[service].l2.ips[i]))
			buf_printf(&out, "%s%s", out.len ? " " : "", nodes[n]);
	}
	return buf_steal(&out);
}

static void test_two_pools(void **state)
{
	static const struct {
		const char *advertisements, *v4_owner, *v6_owner;
	} cases[] = {
		/* One node owns both IPs, elected by the IPv4 address. */
		{L2, "node3", "node3"},
		{L2_FOR("four", "node1, node2") L2_FOR("six", "node2, node3"), "node2", "node2"},
		/* No node is eligible for both IPs. */
		{L2_FOR("four", "node1") L2_FOR("six", "node2, node3"), "node1", "node2"},
		{L2_FOR("four", "node2"), "node2", ""},
		{L2_FOR("six", "node1"), "", "node1"},
		{L2_FOR("four", "node9") L2_FOR("six", "node1"), "", "node1"},
		/* Preference weights of both pools are summed. */
		{L2 CUSTOM(
			 "L2Advertisement", "likes",
			 "{ipAddressPools: [six], preferredNodeSelectors: [{weight: 1, preference: "
			 "{matchLabels: {zone: node2}}}]}"),
		 "node2", "node2"},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		_cleanup_free_ char *yaml =
			xasprintf("%s%s", NODES POOLS DUAL("s", ""), cases[i].advertisements);
		struct cluster *cl = cluster_new(yaml);
		_cleanup_free_ char *v4_owner = announcing_nodes(cl, 0, 0),
				    *v6_owner = announcing_nodes(cl, 0, 1);

		if (strcmp(v4_owner, cases[i].v4_owner) != 0 ||
		    strcmp(v6_owner, cases[i].v6_owner) != 0)
			fail_msg("case %zu: \"%s\" and \"%s\"", i, v4_owner, v6_owner);
		cluster_free(cl);
	}
}

/* An IP without a pool does not affect the Service's other IP. */
static void test_two_pools_gate(void **state)
{
	struct cluster *cl = cluster_new(NODES POOL L2 BGP DUAL("s", ""));
	struct buf text = {0};

	(void)state;
	cluster_decide(cl, "node3", NULL);
	assert_int_equal(cl->d[0].gate, ANNOUNCE_YES);
	assert_true(announce_l2_responds(&cl->d[0].l2.ips[0]));
	assert_int_equal(cl->d[0].l2.ips[1].reason, ANNOUNCE_IP_NOT_ALLOWED);
	assert_int_equal(cl->d[0].bgp.reasons[1], ANNOUNCE_IP_NOT_ALLOWED);
	assert_int_equal(cl->d[0].bgp.n_routes, 1);
	announce_explain(&cl->d[0], ANNOUNCE_BGP, &text);
	assert_string_equal(buf_str(&text),
			    VIP4 ": announced; " VIP6
				 ": no IPAddressPool contains the load balancer IP");
	buf_clear(&text);
	announce_explain_missing(&cl->d[0], ANNOUNCE_BGP, &text);
	assert_string_equal(buf_str(&text),
			    VIP6 ": no IPAddressPool contains the load balancer IP");
	buf_fini(&text);
	cluster_free(cl);
}

/* Each IP uses the advertisements of its own pool. */
static void test_two_pools_routes(void **state)
{
	struct cluster *cl = cluster_new(
		NODES POOLS CUSTOM("BGPAdvertisement", "a",
				   "{ipAddressPools: [four], localPref: 7}")
			CUSTOM("BGPAdvertisement", "b",
			       "{ipAddressPools: [six], communities: [\"1:2\"], nodeSelectors: "
			       "[{matchLabels: {zone: node1}}]}") DUAL("s", ""));
	const struct announce_bgp *bgp = &cl->d[0].bgp;

	(void)state;
	cluster_decide(cl, "node1", NULL);
	assert_int_equal(bgp->n_routes, 2);
	assert_int_equal(bgp->routes[0].attrs.local_pref, 7);
	assert_int_equal(bgp->routes[0].attrs.n_communities, 0);
	assert_int_equal(bgp->routes[1].prefix.len, 128);
	assert_int_equal(bgp->routes[1].attrs.n_communities, 1);
	cluster_decide(cl, "node2", NULL);
	assert_int_equal(bgp->reason, ANNOUNCE_YES);
	assert_int_equal(bgp->reasons[1], ANNOUNCE_NOT_OWNER);
	assert_int_equal(bgp->n_routes, 1);
	cluster_free(cl);
}

/* ---- explanations ---- */

static void expect_l2(struct cluster *cl, const char *node, const char *want)
{
	struct buf text = {0};

	cluster_decide(cl, node, NULL);
	announce_explain(&cl->d[0], ANNOUNCE_LAYER2, &text);
	assert_string_equal(buf_str(&text), want);
	buf_fini(&text);
}

static void test_explain(void **state)
{
	struct cluster *cl = cluster_new(NODES POOL L2 SERVICE("s", "", "", "192.168.1.240")
						 SLICE("s", READY("node1")));
	struct buf text = {0};

	(void)state;
	expect_l2(cl, "node1", "node node3 is elected");
	for (unsigned i = 0; i < ANNOUNCE_REASON_COUNT; i++) {
		enum announce_reason reason = (enum announce_reason)i;
		struct announce_decision d = {.n_ips = 1, .bgp.reasons = &reason};

		buf_clear(&text);
		announce_explain(&d, ANNOUNCE_BGP, &text);
		assert_true(text.len > 5);
	}
	buf_fini(&text);
	cluster_free(cl);
}

/* Each node explains why it is ineligible. */
static void test_explain_ineligible(void **state)
{
#define EXCLUDED ", node.kubernetes.io/exclude-from-external-load-balancers: \"\""
	struct cluster *cl = cluster_new(NODE("node1", EXCLUDED) NODE("node2", EXCLUDED)
						 POOL L2 SERVICE("s", "", "", "192.168.1.240")
							 SLICE("s", READY("node1")));

	(void)state;
	expect_l2(cl, "node1",
		  "the node has the label node.kubernetes.io/exclude-from-external-load-balancers");
	cluster_free(cl);
	cl = cluster_new(NODE("node1", EXCLUDED) NODE("node2", "") POOL L2 SERVICE(
		"s", "", "", "192.168.1.240") SLICE("s", READY("node1")));
	expect_l2(cl, "node1",
		  "the node has the label node.kubernetes.io/exclude-from-external-load-balancers");
	cluster_free(cl);
	cl = cluster_new(NODE("node1", EXCLUDED) NODE("node2", "")
				 POOL L2 SERVICE("s", "", ", externalTrafficPolicy: Local",
						 "192.168.1.240") SLICE("s", READY("node1")));
	expect_l2(cl, "node2",
		  "externalTrafficPolicy is Local and this node has no ready endpoints");
	cluster_free(cl);
}

#define NODE_WITH_IP(name, ip)                                                                     \
	NODE(name, "") "status: {addresses: [{type: InternalIP, address: " ip "}]}\n"

/* MetalLB's election gives 192.168.1.240 to node3. */
static void test_node_ips(void **state)
{
	static const char *const without_node2[] = {"node1", "node3", NULL};
	struct cluster *cl =
		cluster_new(NODE("node1", "") NODE_WITH_IP("node2", "192.168.1.240") NODE_WITH_IP(
			"node3", "192.168.1.3") POOL L2 BGP SERVICE("s", "", "", "192.168.1.240")
				    SLICE("s", READY("node1")) SERVICE("t", "", "", "192.168.1.241")
					    SLICE("t", READY("node1")));

	(void)state;
	cluster_decide(cl, "node2", NULL);
	assert_int_equal(cl->d[0].l2.reason, ANNOUNCE_YES);
	assert_int_equal(cl->d[0].bgp.n_routes, 1);
	cluster_decide(cl, "node3", NULL);
	assert_int_equal(cl->d[0].l2.reason, ANNOUNCE_NOT_OWNER);
	assert_string_equal(cl->d[0].l2.ips[0].winner, "node2");
	assert_int_equal(cl->d[0].l2.ips[0].n_candidates, 1);
	assert_int_equal(cl->d[0].bgp.reason, ANNOUNCE_OTHER_NODE_IP);
	assert_int_equal(cl->d[0].bgp.n_routes, 0);
	assert_int_equal(cl->d[1].l2.ips[0].n_candidates, 3);
	assert_int_equal(cl->d[1].bgp.n_routes, 1);
	/* The IP does not fail over, because the node may be running without its speaker. */
	cluster_decide(cl, "node3", without_node2);
	assert_int_equal(cl->d[0].l2.reason, ANNOUNCE_OTHER_NODE_IP);
	assert_int_equal(cl->d[0].l2.ips[0].n_candidates, 0);
	cluster_free(cl);
}

/* A dual-stack Service is announced if either VIP is, and otherwise has the first VIP's reason. */
static void test_combined_reason(void **state)
{
	struct announce_l2_ip ips[] = {{.reason = ANNOUNCE_DEFAULT_GATEWAY},
				       {.reason = ANNOUNCE_YES}};
	const struct announce_l2 l2 = {.ips = ips, .n_ips = 2};

	(void)state;
	assert_int_equal(announce_l2_combined_reason(&l2), ANNOUNCE_YES);
	ips[1].reason = ANNOUNCE_NOT_OWNER;
	assert_int_equal(announce_l2_combined_reason(&l2), ANNOUNCE_DEFAULT_GATEWAY);
	ips[0].reason = ANNOUNCE_YES;
	assert_int_equal(announce_l2_combined_reason(&l2), ANNOUNCE_YES);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_election_vectors),
		cmocka_unit_test(test_election_order),
		cmocka_unit_test(test_reasons),
		cmocka_unit_test(test_node_ips),
		cmocka_unit_test(test_draining_node_ranks_last),
		cmocka_unit_test(test_nodes),
		cmocka_unit_test(test_interfaces),
		cmocka_unit_test(test_shared_ip),
		cmocka_unit_test(test_routes),
		cmocka_unit_test(test_link_bandwidth_counts_pods),
		cmocka_unit_test(test_spread_weights),
		cmocka_unit_test(test_withdraw),
		cmocka_unit_test(test_two_pools),
		cmocka_unit_test(test_two_pools_gate),
		cmocka_unit_test(test_two_pools_routes),
		cmocka_unit_test(test_combined_reason),
		cmocka_unit_test(test_explain),
		cmocka_unit_test(test_explain_ineligible),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
