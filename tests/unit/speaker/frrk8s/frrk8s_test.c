/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The frr-k8s backend: rendering peers and routes as an FRRConfiguration, and reconciling that
 * object.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include <json-c/json.h>

#include "metallb/json.h"
#include "metallb/xalloc.h"
#include "metallb/yaml.h"
#include "speaker/frrk8s/configuration.h"
#include "speaker/frrk8s/sync.h"

/* ---- rendering the FRRConfiguration spec ---- */

struct objs {
	struct bgppeer *peers[8];
	struct bfdprofile *bfds[8];
	struct secret *secrets[8];
	size_t n_peers, n_bfds, n_secrets;
};

static bool object_add(void *user, struct json_object *json, size_t line, struct err *err)
{
	struct objs *o = user;
	struct json_object *v, *k;
	enum api_kind kind;
	void *obj;

	(void)line;
	json_object_object_get_ex(json, "apiVersion", &v);
	json_object_object_get_ex(json, "kind", &k);
	if (!api_kind_find(json_object_get_string(v), json_object_get_string(k), &kind))
		return err_set(err, "unknown kind");
	obj = api_decode(kind, json, err);
	if (obj && kind == API_BGPPEER)
		o->peers[o->n_peers++] = obj;
	else if (obj && kind == API_BFDPROFILE)
		o->bfds[o->n_bfds++] = obj;
	else if (obj && kind == API_SECRET)
		o->secrets[o->n_secrets++] = obj;
	return obj != NULL;
}

static struct config *config_of(const char *yaml)
{
	struct config_options opt = {.backend = BACKEND_FRR_K8S, .node = ""};
	struct config_report *report;
	struct objs o = {0};
	struct err err = {0};
	struct config *cfg;

	if (!yaml_parse_stream(yaml, strlen(yaml), object_add, &o, &err))
		fail_msg("%s", err.msg);
	struct objects list = {
		.peers = (const void *)o.peers,
		.n_peers = o.n_peers,
		.bfds = (const void *)o.bfds,
		.n_bfds = o.n_bfds,
		.secrets = (const void *)o.secrets,
		.n_secrets = o.n_secrets,
		.bgp_extras = "",
	};

	config_build(&list, &opt, &cfg, &report);
	for (size_t i = 0; i < report->n_findings; i++)
		if (report->findings[i].severity != FINDING_WARNING)
			fail_msg("%s: %s", report->findings[i].field, report->findings[i].message);
	config_report_free(report);
	for (size_t i = 0; i < o.n_peers; i++)
		api_object_free(&o.peers[i]->obj);
	for (size_t i = 0; i < o.n_bfds; i++)
		api_object_free(&o.bfds[i]->obj);
	for (size_t i = 0; i < o.n_secrets; i++)
		api_object_free(&o.secrets[i]->obj);
	return cfg;
}

/* A route in text form. The lists are NULL-terminated. */
struct route {
	const char *prefix;
	uint32_t local_pref;
	const char *communities[3];
	const char *peers[3];
};

static void strs_count(struct strs *s, const char *const *list)
{
	s->items = list;
	s->n = 0;
	while (list[s->n])
		s->n++;
}

static struct announce_route *route_make(const struct route *in, struct arena *a)
{
	struct announce_route *r = arena_calloc(a, 1, sizeof(*r));
	struct community_value *c = arena_calloc(a, ARRAY_SIZE(in->communities), sizeof(*c));
	struct strs texts;

	assert_true(prefix_parse(in->prefix, &r->prefix));
	r->attrs.local_pref = in->local_pref;
	strs_count(&texts, in->communities);
	for (size_t i = 0; i < texts.n; i++)
		assert_true(config_parse_community(texts.items[i], &c[i]));
	r->attrs.communities = c;
	r->attrs.n_communities = texts.n;
	strs_count(&r->peers, in->peers);
	return r;
}

#define ROUTES_MAX 6

/* Renders the FRRConfiguration spec, which the caller releases. */
static json_object *spec_of(const char *yaml, const struct route *routes, bool pass_secrets)
{
	struct config *cfg = config_of(yaml);
	struct arena *a = arena_new();
	const struct config_peer **peers = arena_calloc(a, cfg->n_peers, sizeof(*peers));
	const struct announce_route *built[ROUTES_MAX];
	struct frr_input in = {
		.cfg = cfg,
		.peers = peers,
		.n_peers = cfg->n_peers,
		.routes = built,
		.node = "node-a",
		.pass_secrets = pass_secrets,
	};

	/* Reverse the peers, because their order must not matter. */
	for (size_t i = 0; i < cfg->n_peers; i++)
		peers[i] = &cfg->peers[cfg->n_peers - 1 - i];
	while (in.n_routes < ROUTES_MAX && routes[in.n_routes].prefix) {
		built[in.n_routes] = route_make(&routes[in.n_routes], a);
		in.n_routes++;
	}
	json_object *spec = frr_configuration_spec(&in);

	arena_free(a);
	config_free(cfg);
	return spec;
}

#define PEER(name, rest)                                                                           \
	"---\napiVersion: metallb.io/v1beta2\nkind: BGPPeer\nmetadata: {name: " name               \
	", namespace: metallb-system}\nspec: {myASN: 64512, " rest "}\n"
#define BFD(name, spec)                                                                            \
	"---\napiVersion: metallb.io/v1beta1\nkind: BFDProfile\nmetadata: {name: " name            \
	", namespace: metallb-system}\nspec: " spec "\n"
#define SECRET                                                                                     \
	"---\napiVersion: v1\nkind: Secret\nmetadata: {name: sec, namespace: metallb-system}\n"    \
	"type: kubernetes.io/basic-auth\ndata: {password: b3Blbg==}\n"

#define NO_RX     "toReceive: {allowed: {}}"
#define NO_ROUTES "passwordSecret: {}, toAdvertise: {allowed: {}}, " NO_RX
#define ROUTER(rest)                                                                               \
	"{bgp: {routers: [{asn: 64512, " rest "}]}, raw: {}, nodeSelector: {matchLabels: "         \
	"{kubernetes.io/hostname: node-a}}}"

static const struct {
	const char *yaml;
	struct route routes[ROUTES_MAX];
	bool pass_secrets;
	const char *want;
} specs[] = {
	/* A neighbor is configured even without routes. */
	{PEER("a", "peerASN: 65001, peerAddress: 192.0.2.1"),
	 {{0}},
	 false,
	 ROUTER("neighbors: [{asn: 65001, address: 192.0.2.1, port: 179, " NO_ROUTES "}]")},
	/* every field of a peer */
	{BFD("fast", "{receiveInterval: 100}")
		 PEER("a", "peerASN: 65001, peerAddress: 192.0.2.1, localASN: 65100, "
			   "sourceAddress: 192.0.2.9, peerPort: 1179, password: open, "
			   "holdTime: 90s, keepaliveTime: 1500ms, connectTime: 10s, "
			   "routerID: 10.0.0.1, ebgpMultiHop: true, bfdProfile: fast, "
			   "enableGracefulRestart: true, vrf: red, disableMP: true, "
			   "dualStackAddressFamily: true"),
	 {{0}},
	 false,
	 "{bgp: {routers: [{asn: 64512, id: 10.0.0.1, vrf: red, neighbors: [{asn: 65001, "
	 "localASN: 65100, sourceaddress: 192.0.2.9, address: 192.0.2.1, port: 1179, "
	 "password: open, holdTime: 1m30s, keepaliveTime: 1.5s, connectTime: 10s, "
	 "ebgpMultiHop: true, bfdProfile: fast, enableGracefulRestart: true, disableMP: true, "
	 "dualStackAddressFamily: true, " NO_ROUTES "}]}], bfdProfiles: [{name: fast, "
	 "receiveInterval: 100, echoMode: false, passiveMode: false}]}, raw: {}, nodeSelector: "
	 "{matchLabels: {kubernetes.io/hostname: node-a}}}"},
	/* Unnumbered peering with a dynamic external ASN. */
	{PEER("a", "dynamicASN: external, interface: eth1"),
	 {{"192.0.2.128/32", 0, {0}, {0}}, {"2001:db8::1/128", 0, {0}, {0}}},
	 false,
	 ROUTER("neighbors: [{dynamicASN: external, interface: eth1, port: 179, passwordSecret: "
		"{}, toAdvertise: {allowed: {prefixes: [192.0.2.128/32, "
		"'2001:db8::1/128']}}, " NO_RX
		"}], prefixes: [192.0.2.128/32, '2001:db8::1/128']")},
	/* A password from a Secret, inlined and by reference. */
	{SECRET PEER("a", "peerASN: 65001, peerAddress: 192.0.2.1, passwordSecret: {name: sec}"),
	 {{0}},
	 false,
	 ROUTER("neighbors: [{asn: 65001, address: 192.0.2.1, port: 179, password: open, " NO_ROUTES
		"}]")},
	{SECRET PEER("a", "peerASN: 65001, peerAddress: 192.0.2.1, passwordSecret: {name: sec, "
			  "namespace: x}"),
	 {{0}},
	 true,
	 ROUTER("neighbors: [{asn: 65001, address: 192.0.2.1, port: 179, passwordSecret: {name: "
		"sec, namespace: x}, toAdvertise: {allowed: {}}, " NO_RX "}]")},
	/* Families that the session does not carry are omitted. Prefixes sort as strings. */
	{PEER("a", "peerASN: 65001, peerAddress: 192.0.2.1"),
	 {{"192.0.2.25/32", 0, {0}, {0}},
	  {"192.0.2.4/32", 0, {0}, {0}},
	  {"192.0.2.25/32", 0, {0}, {0}},
	  {"2001:db8::1/128", 0, {0}, {0}}},
	 false,
	 ROUTER("neighbors: [{asn: 65001, address: 192.0.2.1, port: 179, passwordSecret: {}, "
		"toAdvertise: {allowed: {prefixes: [192.0.2.25/32, 192.0.2.4/32]}}, " NO_RX
		"}], prefixes: [192.0.2.25/32, 192.0.2.4/32]")},
	/* Attributes from two advertisements are merged. Local preferences sort numerically. */
	{PEER("a", "peerASN: 65001, peerAddress: 192.0.2.1"),
	 {{"192.0.2.1/32", 1000, {"65000:2", "65000:10"}, {0}},
	  {"192.0.2.1/32", 0, {"large:1:2:3"}, {0}},
	  {"192.0.2.2/32", 200, {"65000:10"}, {0}},
	  {"192.0.2.3/32", 0, {0}, {0}}},
	 false,
	 ROUTER("neighbors: [{asn: 65001, address: 192.0.2.1, port: 179, passwordSecret: {}, "
		"toAdvertise: {allowed: {prefixes: [192.0.2.1/32, 192.0.2.2/32, 192.0.2.3/32]}, "
		"withLocalPref: [{prefixes: [192.0.2.2/32], localPref: 200}, {prefixes: "
		"[192.0.2.1/32], localPref: 1000}], withCommunity: [{prefixes: [192.0.2.1/32, "
		"192.0.2.2/32], community: '65000:10'}, {prefixes: [192.0.2.1/32], community: "
		"'65000:2'}, {prefixes: [192.0.2.1/32], community: 'large:1:2:3'}]}, " NO_RX
		"}], prefixes: [192.0.2.1/32, 192.0.2.2/32, 192.0.2.3/32]")},
	/* Routes restricted to one peer. Neighbors are sorted by key. */
	{PEER("a", "peerASN: 65010, peerAddress: 192.0.2.1")
		 PEER("b", "peerASN: 65002, peerAddress: '2001:db8::9'"),
	 {{"192.0.2.128/32", 0, {0}, {"a"}},
	  {"2001:db8::1/128", 0, {0}, {"b"}},
	  {"2001:db8::2/128", 0, {0}, {0}}},
	 false,
	 ROUTER("neighbors: [{asn: 65002, address: '2001:db8::9', port: 179, passwordSecret: {}, "
		"toAdvertise: {allowed: {prefixes: ['2001:db8::1/128', "
		"'2001:db8::2/128']}}, " NO_RX
		"}, {asn: 65010, address: 192.0.2.1, port: 179, passwordSecret: {}, "
		"toAdvertise: {allowed: {prefixes: [192.0.2.128/32]}}, " NO_RX "}], prefixes: "
		"[192.0.2.128/32, '2001:db8::1/128', '2001:db8::2/128']")},
};

static bool store_document(void *user, struct json_object *json, size_t line, struct err *err)
{
	(void)line;
	(void)err;
	*(json_object **)user = json_object_get(json);
	return true;
}

/* Parses an expected value in YAML flow style. */
static json_object *yaml_json(const char *text)
{
	json_object *out = NULL;
	struct err err = {0};

	if (!yaml_parse_stream(text, strlen(text), store_document, &out, &err))
		fail_msg("%s: %s", err.msg, text);
	return out;
}

static void test_specs(void **state)
{
	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(specs); i++) {
		json_object *want = yaml_json(specs[i].want);
		json_object *got = spec_of(specs[i].yaml, specs[i].routes, specs[i].pass_secrets);

		if (!json_object_equal(want, got))
			fail_msg("case %zu: got %s", i, json_object_to_json_string(got));
		json_object_put(want);
		json_object_put(got);
	}
}

/* The highest count of a prefix applies, and iBGP peers get none. */
static void test_prepending(void **state)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct config *cfg = config_of(PEER("a", "peerASN: 64512, peerAddress: 192.0.2.1")
					       PEER("b", "peerASN: 65001, peerAddress: 192.0.2.2"));
	const struct config_peer *peers[] = {&cfg->peers[0], &cfg->peers[1]};
	static const struct {
		const char *prefix;
		uint8_t count;
	} wanted[] = {
		{"10.0.0.1/32", 10}, {"10.0.0.1/32", 1}, {"10.0.0.2/32", 2}, {"10.0.0.3/32", 0}};
	const struct announce_route *routes[ARRAY_SIZE(wanted)];

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(wanted); i++) {
		struct announce_route *r =
			route_make(&(struct route){.prefix = wanted[i].prefix}, a);

		r->attrs.as_path_prepend = wanted[i].count;
		routes[i] = r;
	}
	_cleanup_(json_putp) json_object *got =
		frr_configuration_spec(&(struct frr_input){.cfg = cfg,
							   .peers = peers,
							   .n_peers = 2,
							   .routes = routes,
							   .n_routes = ARRAY_SIZE(routes),
							   .node = "node-a"});
	_cleanup_(json_putp) json_object *want =
		yaml_json("[{prefixes: [10.0.0.2/32], asPathPrepend: 2}, "
			  "{prefixes: [10.0.0.1/32], asPathPrepend: 10}]");
	json_object *neighbors =
		kube_json_get(json_item(json_at(got, "bgp", "routers"), 0), "neighbors");

	assert_null(json_at(json_item(neighbors, 0), "toAdvertise", "withAsPathPrepend"));
	assert_true(json_object_equal(
		want, json_at(json_item(neighbors, 1), "toAdvertise", "withAsPathPrepend")));
	config_free(cfg);
}

static void test_routers(void **state)
{
	static const struct route routes[] = {{"192.0.2.128/32", 0, {0}, {"a"}}, {0}};
	json_object *got = spec_of(PEER("a", "peerASN: 65001, peerAddress: 192.0.2.1, vrf: red")
					   PEER("b", "peerASN: 65001, peerAddress: 192.0.2.1"),
				   routes, false);
	json_object *want = yaml_json(
		"{bgp: {routers: [{asn: 64512, neighbors: [{asn: 65001, address: 192.0.2.1, port: "
		"179, " NO_ROUTES "}]}, {asn: 64512, vrf: red, neighbors: [{asn: 65001, address: "
		"192.0.2.1, port: 179, passwordSecret: {}, toAdvertise: {allowed: {prefixes: "
		"[192.0.2.128/32]}}, " NO_RX "}], prefixes: [192.0.2.128/32]}]}, raw: {}, "
		"nodeSelector: {matchLabels: {kubernetes.io/hostname: node-a}}}");

	(void)state;
	if (!json_object_equal(want, got))
		fail_msg("got %s", json_object_to_json_string(got));
	json_object_put(want);
	json_object_put(got);
}

static void test_bfd(void **state)
{
	static const struct route none[] = {{0}};
	json_object *got = spec_of(
		BFD("b", "{receiveInterval: 10, transmitInterval: 20, detectMultiplier: 5, "
			 "echoInterval: 50, echoMode: true, passiveMode: true, minimumTtl: 3}")
			BFD("a", "{}") PEER("p", "peerASN: 65001, peerAddress: 192.0.2.1"),
		none, false);
	json_object *want = yaml_json("[{name: a, echoMode: false, passiveMode: false}, {name: b, "
				      "receiveInterval: 10, transmitInterval: 20, "
				      "detectMultiplier: 5, echoInterval: 50, minimumTtl: 3, "
				      "echoMode: true, passiveMode: true}]");
	json_object *bgp, *bfds;

	(void)state;
	json_object_object_get_ex(got, "bgp", &bgp);
	json_object_object_get_ex(bgp, "bfdProfiles", &bfds);
	if (!json_object_equal(want, bfds))
		fail_msg("got %s", json_object_to_json_string(bfds));
	json_object_put(want);
	json_object_put(got);
}

static void test_no_peers_and_redaction(void **state)
{
	static const struct route none[] = {{0}};
	json_object *spec = spec_of(
		PEER("a", "peerASN: 65001, peerAddress: 192.0.2.1, password: open"), none, false);
	json_object *masked = frr_configuration_redacted(spec);

	(void)state;
	assert_null(spec_of(BFD("a", "{}"), none, false));
	assert_non_null(strstr(json_object_to_json_string(spec), "\"open\""));
	assert_null(strstr(json_object_to_json_string(masked), "\"open\""));
	assert_non_null(strstr(json_object_to_json_string(masked), "<redacted>"));
	json_object_put(spec);
	json_object_put(masked);
}

/* ---- reconciliation ---- */

static void observe(struct frr_sync *s, const char *text)
{
	json_object *o = text ? json_tokener_parse(text) : NULL;

	assert_true(!text || o);
	frr_sync_set_observed(s, o);
	json_object_put(o);
}

static bool want(struct frr_sync *s, const char *text)
{
	json_object *o = text ? json_tokener_parse(text) : NULL;
	bool changed = frr_sync_set_desired(s, o);

	json_object_put(o);
	return changed;
}

static void complete(struct frr_sync *s, const char *sent, const char *response)
{
	json_object *a = sent ? json_tokener_parse(sent) : NULL;
	json_object *b = response ? json_tokener_parse(response) : NULL;

	frr_sync_done(s, a, b);
	json_object_put(a);
	json_object_put(b);
}

#define OBJECT(version, spec)                                                                      \
	"{\"metadata\":{\"name\":\"n\",\"resourceVersion\":\"" version "\"},\"spec\":" spec "}"
#define WANTED    "{\"a\":1}"
#define DEFAULTED "{\"a\":1,\"default\":true}"

static void test_lifecycle(void **state)
{
	struct frr_sync s = {.ns = "ns", .name = "n"};

	(void)state;
	/* An object from a previous run is left alone until the desired state is known. */
	observe(&s, OBJECT("1", "{\"old\":1}"));
	assert_int_equal(frr_sync_next(&s), FRR_NOTHING);
	assert_true(want(&s, WANTED));
	assert_false(want(&s, WANTED));
	assert_int_equal(frr_sync_next(&s), FRR_UPDATE);
	/* The API server adds a default value, which must not trigger another update. */
	complete(&s, WANTED, OBJECT("3", DEFAULTED));
	observe(&s, OBJECT("3", DEFAULTED));
	assert_int_equal(frr_sync_next(&s), FRR_NOTHING);
	/* External edits trigger an update only if they change the spec. */
	observe(&s, OBJECT("4", DEFAULTED));
	assert_int_equal(frr_sync_next(&s), FRR_NOTHING);
	observe(&s, OBJECT("5", WANTED));
	assert_int_equal(frr_sync_next(&s), FRR_UPDATE);
	complete(&s, WANTED, OBJECT("6", DEFAULTED));
	/* The object is deleted externally, then by the speaker. */
	observe(&s, NULL);
	assert_int_equal(frr_sync_next(&s), FRR_CREATE);
	complete(&s, WANTED, OBJECT("9", DEFAULTED));
	observe(&s, OBJECT("9", DEFAULTED));
	assert_true(want(&s, NULL));
	assert_int_equal(frr_sync_next(&s), FRR_DELETE);
	complete(&s, NULL, NULL);
	observe(&s, NULL);
	assert_int_equal(frr_sync_next(&s), FRR_NOTHING);
	frr_sync_fini(&s);
}

static void test_body(void **state)
{
	struct frr_sync s = {.ns = "ns", .name = "n"};
	json_object *body;

	(void)state;
	want(&s, WANTED);
	body = frr_sync_body(&s, FRR_CREATE);
	assert_string_equal(json_object_to_json_string_ext(
				    body, JSON_C_TO_STRING_PLAIN | JSON_C_TO_STRING_NOSLASHESCAPE),
			    "{\"apiVersion\":\"frrk8s.metallb.io/v1beta1\",\"kind\":"
			    "\"FRRConfiguration\",\"metadata\":{\"name\":\"n\",\"namespace\":"
			    "\"ns\",\"annotations\":{\"metallb.io/written-by\":\"metallb-c\"}},"
			    "\"spec\":{\"a\":1}}");
	assert_true(frr_object_is_ours(body));
	json_object_put(body);
	/* An update preserves foreign metadata and is conditional on the resourceVersion. */
	observe(&s,
		"{\"metadata\":{\"name\":\"n\",\"resourceVersion\":\"7\",\"labels\":{\"l\":\"1\"},"
		"\"annotations\":{\"x\":\"y\"}},\"spec\":{}}");
	assert_false(frr_object_is_ours(s.observed));
	body = frr_sync_body(&s, FRR_UPDATE);
	assert_string_equal(
		json_object_to_json_string_ext(body, JSON_C_TO_STRING_PLAIN |
							     JSON_C_TO_STRING_NOSLASHESCAPE),
		"{\"apiVersion\":\"frrk8s.metallb.io/v1beta1\",\"kind\":\"FRRConfiguration\","
		"\"metadata\":{\"name\":\"n\",\"resourceVersion\":\"7\",\"labels\":{\"l\":\"1\"},"
		"\"annotations\":{\"x\":\"y\",\"metallb.io/written-by\":\"metallb-c\"},"
		"\"namespace\":\"ns\"},\"spec\":{\"a\":1}}");
	json_object_put(body);
	/* A malformed object is overwritten. */
	observe(&s, "{\"metadata\":[],\"spec\":3}");
	body = frr_sync_body(&s, frr_sync_next(&s));
	assert_true(frr_object_is_ours(body));
	json_object_put(body);
	frr_sync_fini(&s);
}

/* ---- rejected writes ---- */

#define PEER_A       PEER("a", "peerASN: 1, peerAddress: 192.0.2.1")
#define PEER_A_EDIT  PEER("a", "peerASN: 2, peerAddress: 192.0.2.1")
#define PEER_A_MOVED PEER("a", "peerASN: 1, peerAddress: 192.0.2.9")
#define PEER_B       PEER("b", "peerASN: 3, peerAddress: 192.0.2.2")

static const struct route no_routes[] = {{0}};
static const struct route two_routes[] = {{"198.51.100.1/32"}, {"2001:db8::1/128"}, {0}};

static void want_peers(struct frr_sync *s, const char *yaml, const struct route *routes)
{
	_cleanup_(json_putp) json_object *spec = spec_of(yaml, routes, false);

	frr_sync_set_desired(s, spec);
}

/* Requires the next write to have exactly these peers and routes, and lets it succeed. */
static void accept_write(struct frr_sync *s, const char *yaml, const struct route *routes)
{
	_cleanup_(json_putp) json_object *spec = spec_of(yaml, routes, false);
	_cleanup_(json_putp) json_object *object = json_new("{'spec':%p}", json_object_get(spec));

	assert_int_not_equal(frr_sync_next(s), FRR_NOTHING);
	if (!json_object_equal(spec, s->desired))
		fail_msg("got %s", json_object_to_json_string(s->desired));
	frr_sync_done(s, s->desired, object);
	frr_sync_set_observed(s, object);
	assert_int_equal(frr_sync_next(s), FRR_NOTHING);
}

static void reject_write(struct frr_sync *s, usec_t now)
{
	_cleanup_(json_putp) json_object *sent = json_object_get(s->desired);

	assert_int_not_equal(frr_sync_next(s), FRR_NOTHING);
	frr_sync_rejected(s, sent, now);
}

static void reject_edit(struct frr_sync *s, const char *before, const char *after)
{
	want_peers(s, before, no_routes);
	accept_write(s, before, no_routes);
	want_peers(s, after, no_routes);
	reject_write(s, 0);
	assert_true(frr_sync_has_rejected(s));
}

static void test_rejected_edit_blocks_nothing_else(void **state)
{
	_cleanup_(frr_sync_fini) struct frr_sync s = {0};

	(void)state;
	reject_edit(&s, PEER_A, PEER_A_EDIT);
	assert_int_equal(frr_sync_next(&s), FRR_NOTHING);
	want_peers(&s, PEER_A_EDIT PEER_B, two_routes);
	accept_write(&s, PEER_A PEER_B, two_routes);
	assert_int_equal(frr_sync_tick(&s, 0), USEC_PER_SEC);
	frr_sync_tick(&s, USEC_PER_SEC);
	reject_write(&s, USEC_PER_SEC);
	assert_int_equal(frr_sync_tick(&s, USEC_PER_SEC), 3 * USEC_PER_SEC);
	want_peers(&s, PEER_A_EDIT, no_routes);
	frr_sync_tick(&s, 3 * USEC_PER_SEC); /* The retry does not delay a withdrawal. */
	accept_write(&s, PEER_A, no_routes);
	frr_sync_tick(&s, 3 * USEC_PER_SEC);
	accept_write(&s, PEER_A_EDIT, no_routes);
	assert_false(frr_sync_has_rejected(&s));
}

static void test_rejected_peer_is_omitted(void **state)
{
	_cleanup_(frr_sync_fini) struct frr_sync s = {0};

	(void)state;
	reject_edit(&s, PEER_A, PEER_A PEER_B);
	want_peers(&s, PEER_A PEER_B, two_routes);
	accept_write(&s, PEER_A, two_routes);
	want_peers(&s, PEER_A, two_routes);
	assert_false(frr_sync_has_rejected(&s));
	assert_int_equal(frr_sync_next(&s), FRR_NOTHING);
}

static void test_rejected_address_keeps_the_old_neighbor(void **state)
{
	_cleanup_(frr_sync_fini) struct frr_sync s = {0};

	(void)state;
	reject_edit(&s, PEER_A PEER_B, PEER_A_MOVED PEER_B);
	assert_non_null(strstr(json_object_to_json_string(s.desired), "192.0.2.1"));
	want_peers(&s, PEER_B, no_routes);
	accept_write(&s, PEER_B, no_routes);
}

static void test_rejected_family_gets_no_routes(void **state)
{
	static const char dual[] =
		PEER("a", "peerASN: 1, peerAddress: 192.0.2.1, dualStackAddressFamily: true");
	_cleanup_(frr_sync_fini) struct frr_sync s = {0};

	(void)state;
	reject_edit(&s, PEER_A, dual);
	want_peers(&s, dual, two_routes);
	assert_null(strstr(json_object_to_json_string(s.desired), "2001:db8"));
}

static void test_local_asn_of_the_router_is_omitted(void **state)
{
	_cleanup_(json_putp) json_object *spec =
		spec_of(PEER("a", "peerASN: 64512, localASN: 64512, peerAddress: 192.0.2.1"),
			no_routes, false);

	(void)state;
	assert_null(strstr(json_object_to_json_string(spec), "localASN"));
}

static void test_writer_of_an_unmarked_object(void **state)
{
	static const struct {
		const char *manager, *field;
		bool from_speaker;
	} cases[] = {
		{"speaker", "f:spec", true},
		{"speaker", "f:metadata", false},
		{"kubectl-client-side-apply", "f:spec", false},
		{"my-speaker", "f:spec", false},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		_cleanup_(json_putp) json_object *o =
			json_new("{'metadata':{'managedFields':[{'manager':'kubectl-label'},"
				 " {'manager':%s, 'fieldsV1':{%s:{}}}]}}",
				 cases[i].manager, cases[i].field);

		assert_int_equal(frr_object_is_from_speaker(o), cases[i].from_speaker);
	}
	assert_false(frr_object_is_from_speaker(NULL));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_specs),
		cmocka_unit_test(test_prepending),
		cmocka_unit_test(test_routers),
		cmocka_unit_test(test_bfd),
		cmocka_unit_test(test_no_peers_and_redaction),
		cmocka_unit_test(test_lifecycle),
		cmocka_unit_test(test_body),
		cmocka_unit_test(test_rejected_edit_blocks_nothing_else),
		cmocka_unit_test(test_rejected_peer_is_omitted),
		cmocka_unit_test(test_rejected_address_keeps_the_old_neighbor),
		cmocka_unit_test(test_rejected_family_gets_no_routes),
		cmocka_unit_test(test_local_asn_of_the_router_is_omitted),
		cmocka_unit_test(test_writer_of_an_unmarked_object),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
