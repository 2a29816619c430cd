/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An object that becomes invalid keeps working as it last did. Each test starts from a working
 * configuration with every kind, as the speaker on node "n1" builds it.
 *
 * An edit is "KIND NAME MEMBERS". The members are in YAML's flow style, and replace those of the
 * spec, or the labels, annotations, type or data. An edit without members deletes the object.
 */
#include <stdio.h>
#include <string.h>

#include "lib/api/schema.h"
#include "metallb/announce.h"
#include "metallb/json.h"
#include "metallb/yaml.h"
#include "tests/support/findings.h"
#include "tests/unit/support/cache_fill.h"
#include "tests/unit/support/helpers.h"

#define BAD_SELECTOR "[{matchExpressions: [{key: a, operator: In}]}]"
#define OTHER_NODES  "nodeSelectors: [{matchLabels: {rack: other}}]"
#define PEER         "myASN: 1, peerASN: 2, "

/* Oldest first. */
static const char *const working[] = {
	"Node n1 labels: {rack: a, asn: '3'}, annotations: {tor: 192.0.2.3}",
	"Secret a type: kubernetes.io/basic-auth, data: {password: b25l}",
	"IPAddressPool a addresses: [10.0.1.0/24], labels: {x: a}",
	"IPAddressPool b addresses: [10.0.2.0/24], labels: {z: b}",
	"IPAddressPool six addresses: ['fd00::/64']",
	"L2Advertisement a ipAddressPools: [a], nodeSelectors: [{matchLabels: {rack: a}}]",
	"Community a communities: [{name: one, value: '1:1'}]",
	"Community b communities: [{name: two, value: '2:2'}]",
	"BFDProfile a receiveInterval: 100",
	"BFDProfile echo echoMode: true",
	"BGPPeer a myASN: 1, peerASN: 2, peerAddress: 192.0.2.1, bfdProfile: a, passwordSecret: "
	"{name: a}",
	"BGPPeer b myASN: 1, peerASN: 2, peerAddress: 192.0.2.2, bfdProfile: echo",
	"BGPPeer c myASN: 1, peerASNFrom: {nodeLabel: asn}, peerAddressFrom: {nodeAnnotation: tor}",
	"BGPAdvertisement a ipAddressPoolSelectors: [{matchLabels: {x: a}}], communities: [one], "
	"aggregationLength: 24",
	"BGPAdvertisement b ipAddressPoolSelectors: [{matchLabels: {z: b}}], communities: [two], "
	"aggregationLength: 24, localPref: 2",
	"BGPAdvertisement six ipAddressPools: [six], peers: [a]",
};

static const struct mistake {
	const char *edit;
	/* the object that uses its previous version; NULL for the edited one */
	const char *reported;
} mistakes[] = {
	/* values */
	{"IPAddressPool a addresses: []"},
	{"IPAddressPool a addresses: [10.0.1.0/33]"},
	{"IPAddressPool a avoidAddresses: [x]"},
	{"IPAddressPool a returnGateways: [x]"},
	{"IPAddressPool a serviceAllocation: {namespaces: [x, x]}"},
	{"IPAddressPool a serviceAllocation: {namespaceSelectors: " BAD_SELECTOR "}"},
	{"IPAddressPool a serviceAllocation: {serviceSelectors: " BAD_SELECTOR "}"},
	{"L2Advertisement a ipAddressPools: [b, b]"},
	{"L2Advertisement a ipAddressPoolSelectors: " BAD_SELECTOR},
	{"L2Advertisement a nodeSelectors: " BAD_SELECTOR},
	{"L2Advertisement a serviceSelectors: " BAD_SELECTOR},
	{"L2Advertisement a preferredNodeSelectors: [{weight: 0, preference: {}}]"},
	{"BGPAdvertisement a aggregationLength: 33"},
	{"BGPAdvertisement a aggregationLengthV6: 129"},
	{"BGPAdvertisement a communities: ['1:65536']"},
	{"BGPAdvertisement a peers: [b, b]"},
	{"BGPAdvertisement a ipAddressPools: [b, b]"},
	{"BGPAdvertisement a ipAddressPoolSelectors: " BAD_SELECTOR},
	{"BGPAdvertisement a nodeSelectors: " BAD_SELECTOR},
	{"BGPAdvertisement a serviceSelectors: [{}]"},
	{"BGPPeer a myASN: 0"},
	{"BGPPeer a dynamicASN: external"},
	{"BGPPeer a peerASN: 1, ebgpMultiHop: true"},
	{"BGPPeer a peerAddress: 192.0.2"},
	{"BGPPeer a interface: eth0"},
	{"BGPPeer a sourceAddress: 'fd00::1'"},
	{"BGPPeer a routerID: x"},
	{"BGPPeer a holdTime: 1s"},
	{"BGPPeer a holdTime: 9s, keepaliveTime: 10s"},
	{"BGPPeer a connectTime: 1ms"},
	{"BGPPeer a password: x"},
	{"BGPPeer a nodeSelectors: " BAD_SELECTOR},
	{"BFDProfile a detectMultiplier: 1"},
	{"Community a communities: [{name: one, value: x}]"},
	/* An invalid edit does not deselect the node either. */
	{"BGPPeer a holdTime: 1s, " OTHER_NODES},
	{"BGPPeer a peerPort: -1, " OTHER_NODES},
	{"BGPAdvertisement a communities: [x], " OTHER_NODES},
	/* references */
	{"BGPPeer a bfdProfile: typo"},
	{"BGPPeer a passwordSecret: {name: typo}"},
	{"BGPPeer b passwordSecret: {name: typo}"},
	{"BGPPeer c peerASNFrom: {nodeLabel: typo}"},
	{"BGPAdvertisement a communities: [one, no-export]"},
	{"Secret a", "BGPPeer a"},
	{"Secret a type: Opaque", "BGPPeer a"},
	{"Secret a data: {passwd: b25l}", "BGPPeer a"},
	{"Secret a data: {password: ''}", "BGPPeer a"},
	{"Secret a data: {password: AA==}", "BGPPeer a"},
	{"BFDProfile a", "BGPPeer a"},
	{"Community a", "BGPAdvertisement a"},
	{"Community a communities: [{name: uno, value: '1:1'}]", "BGPAdvertisement a"},
	{"Node n1 labels: {rack: a}", "BGPPeer c"},
	{"Node n1 annotations: {tor: x}", "BGPPeer c"},
	/* conflicts, which the edited object loses even if it is the older one */
	{"IPAddressPool a addresses: [10.0.1.0/24, 10.0.1.0/24]"},
	{"IPAddressPool a addresses: [10.0.1.0/24, 10.0.2.9/32]"},
	{"IPAddressPool a addresses: [10.0.2.0/24]"},
	{"IPAddressPool b addresses: [10.0.0.0/16]"},
	{"Community a communities: [{name: one, value: '1:1'}, {name: two, value: '3:3'}]"},
	{"BGPPeer a peerAddress: 192.0.2.2"},
	{"BGPPeer b peerAddress: 192.0.2.1"},
	{"BGPAdvertisement a ipAddressPools: [b]"},
	{"BGPAdvertisement b ipAddressPools: [a]"},
	/* conflicts between kinds: aggregates, and BFD echo mode with IPv6 */
	{"BGPAdvertisement a aggregationLength: 23"},
	{"BGPPeer a bfdProfile: echo"},
};

/* These edits apply, and the object that they make invalid keeps working. */
static const struct mistake side_effects[] = {
	{"IPAddressPool a addresses: [10.0.1.0/25]", "BGPAdvertisement a"},
	{"IPAddressPool new addresses: [10.0.9.0/28], labels: {x: a}", "BGPAdvertisement a"},
	{"IPAddressPool a labels: {x: a, z: b}", "BGPAdvertisement b"},
	{"IPAddressPool b labels: {x: a, z: b}", "BGPAdvertisement b"},
	{"BFDProfile a echoMode: true", "BGPPeer a"},
	{"BGPAdvertisement six peers: [a, b]", "BGPPeer b"},
	{"BGPAdvertisement new ipAddressPools: [six]", "BGPPeer b"},
	{"IPAddressPool a addresses: [10.0.1.0/24, 'fd01::/64']", "BGPPeer b"},
};

static struct site {
	json_object *stored; /* "KIND NAME" -> the object */
	int version;
	unsigned seed; /* of the random edits */
	struct cache *cache;
	struct config_history history;
	struct config *original;
	const struct config *cfg; /* of the last build */
	struct config_report *report;
} site;

/* ---- edits ---- */

static enum api_kind kind_of(const char *name)
{
	enum api_kind kind = 0;

	while (strcmp(api_kind_info(kind)->kind, name) != 0)
		assert_true(++kind < API_KIND_COUNT);
	return kind;
}

static void members_set(json_object *obj, enum api_kind kind, const char *text)
{
	_cleanup_free_ char *yaml = xasprintf("{%s}", text);
	_cleanup_(json_putp) json_object *members = yaml_parse_one(yaml, strlen(yaml), NULL);

	assert_non_null(members);
	json_object_object_foreach(members, key, value)
	{
		bool is_meta = strcmp(key, "labels") == 0 || strcmp(key, "annotations") == 0;
		json_object *parent = json_child(obj, is_meta ? "metadata" : "spec", "{}");

		json_object_object_add(kind == API_SECRET ? obj : parent, key,
				       json_object_get(value));
	}
}

/* Stores an edit without building the configuration. `replace` first clears the spec. */
static void store(const char *edit, bool replace)
{
	char kind_name[32], name[16], uid[16];
	int end;

	assert_int_equal(sscanf(edit, "%31s %15s%n", kind_name, name, &end), 2);
	_cleanup_free_ char *id = xstrndup(edit, (size_t)end);
	enum api_kind kind = kind_of(kind_name);

	if (!edit[end]) {
		json_object_object_del(site.stored, id);
		cache_remove(site.cache, kind, name);
		return;
	}
	snprintf(uid, sizeof(uid), "%d", ++site.version);
	if (!kube_json_get(site.stored, id))
		json_set(site.stored, "{%s:{'metadata':{'name':%s, 'uid':%s}}}", id, name, uid);
	json_object *json = kube_json_get(site.stored, id);

	if (replace)
		json_object_object_del(json, "spec");
	members_set(json, kind, edit + end);
	struct api_object *obj = api_decode_stored(kind, json, NULL);

	assert_non_null(obj);
	obj->meta.generation = site.version;
	obj->meta.created = atoi(obj->meta.uid);
	cache_put(site.cache, obj);
}

static struct config *build_as(struct config_options options, struct config_history *history)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct objects objs;
	struct config *cfg;

	config_report_free(site.report);
	cache_config_objects(site.cache, a, &objs);
	options.history = history;
	config_build(&objs, &options, &cfg, &site.report);
	return cfg;
}

static struct config *build_with(struct config_history *history)
{
	return build_as((struct config_options){.node = "n1"}, history);
}

static void build(void)
{
	config_free(build_with(&site.history));
	site.cfg = site.history.cfg;
}

static void edit(const char *text)
{
	store(text, false);
	build();
}

static void repair(void)
{
	store("IPAddressPool new", false);
	store("BGPAdvertisement new", false);
	for (size_t i = 0; i < ARRAY_SIZE(working); i++)
		store(working[i], true);
	build();
	assert_int_equal(site.report->n_findings, 0);
	assert_true(!site.original || config_equal(site.original, site.cfg));
}

static int setup(void **state)
{
	(void)state;
	site = (struct site){.stored = json_new("{}"), .cache = cache_new(&(struct cache_spec){0})};
	repair();
	site.original = build_with(NULL);
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	config_report_free(site.report);
	config_free(site.original);
	config_history_fini(&site.history);
	cache_free(site.cache);
	json_object_put(site.stored);
	return 0;
}

/* ---- checks ---- */

/* Reports whether there is such a finding about the object that `text` starts with. */
static bool is_reported(const char *text, enum finding_effect effect)
{
	char kind[32], name[16];

	assert_int_equal(sscanf(text, "%31s %15s", kind, name), 2);
	for (size_t i = 0; i < site.report->n_findings; i++) {
		const struct config_finding *f = &site.report->findings[i];

		if (f->obj == cache_find(site.cache, kind_of(kind), NULL, name) &&
		    f->effect == effect)
			return true;
	}
	return false;
}

static void expect_harmless(const struct mistake *m)
{
	store(m->edit, false);
	/* The previous version must outlast the build that first falls back to it. */
	for (int i = 0; i < 3; i++) {
		build();
		struct config applied = *site.cfg;

		applied.invalid_pools = applied.overlapping_pools = (struct strs){0};
		if (!config_equal(site.original, &applied))
			fail_msg("%s: the configuration has changed", m->edit);
		if (!is_reported(m->reported ? m->reported : m->edit, EFFECT_PREVIOUS))
			fail_msg("%s: the previous version is not reported", m->edit);
	}
	repair();
}

/* ---- tests ---- */

static void test_each_mistake(void **state)
{
	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(mistakes); i++)
		expect_harmless(&mistakes[i]);
}

static void test_each_side_effect(void **state)
{
	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(side_effects); i++) {
		edit(side_effects[i].edit);
		build();
		assert_true(is_reported(side_effects[i].reported, EFFECT_PREVIOUS));
		assert_false(config_equal(site.original, site.cfg));
		assert_int_equal(site.cfg->n_peers, 3);
		for (const struct config_pool *p = site.cfg->pools; p < site.cfg->pools + 2; p++) {
			assert_int_equal(p->n_bgpadvs, 1);
			assert_string_equal(p->bgpadvs[0]->name, p->name);
		}
		repair();
	}
}

static const struct shape *spec_of(enum api_kind kind)
{
	const struct field *f = schema_shape(kind, "")->fields;

	while (strcmp(f->name, "spec") != 0)
		f++;
	return f->shape;
}

/* Takes the fields from the schema, so that a new field is covered too. */
static void test_each_field_with_another_type(void **state)
{
	size_t n = 0;

	(void)state;
	for (enum api_kind kind = 0; kind < CONFIG_KIND_COUNT; kind++) {
		const struct shape *spec = spec_of(kind);

		for (const struct field *f = spec->fields; f < spec->fields + spec->n_fields; f++) {
			_cleanup_free_ char *text =
				xasprintf("%s a %s: %s", api_kind_info(kind)->kind, f->name,
					  f->type == FT_BOOL ? "x" : "true");

			store(text, false);
			/*
			 * A field with a fallback leaves the object valid; see unsupported_test.c.
			 */
			if (api_is_usable(cache_find(site.cache, kind, NULL, "a"))) {
				repair();
				continue;
			}
			expect_harmless(&(struct mistake){text});
			n++;
		}
	}
	assert_true(n > 50);
}

/* Two mistakes can add up to a valid change, but no object may get lost or lose a protection. */
static void test_mistakes_pile_up(void **state)
{
	unsigned seed = 1;

	(void)state;
	for (int i = 1; i <= 1000; i++) {
		store(mistakes[(size_t)rand_r(&seed) % ARRAY_SIZE(mistakes)].edit, false);
		if (i % 3 == 0)
			store(side_effects[(size_t)rand_r(&seed) % ARRAY_SIZE(side_effects)].edit,
			      false);
		if (rand_r(&seed) % 3)
			build();
		assert_true(site.cfg->n_pools >= 3 && site.cfg->n_bgpadvs >= 3);
		assert_true(site.cfg->n_l2advs == 1 && site.cfg->n_peers == 3);
		assert_string_equal(site.cfg->peers[0].password, "one");
		assert_non_null(config_find_bfd(site.cfg, site.cfg->peers[0].bfd_profile));
		assert_true(site.cfg->peers[2].resolved);
		assert_int_equal(site.cfg->bgpadvs[0]->attrs.n_communities, 1);
		if (i % 8 == 0)
			repair();
	}
}

static void test_other_edits_apply(void **state)
{
	(void)state;
	edit("BGPPeer a peerPort: 1, holdTime: 1s");
	edit("Secret a data: {password: dHdv}");
	edit("BFDProfile a receiveInterval: 200");
	store("BFDProfile echo detectMultiplier: 1", false);
	edit("BGPPeer b peerPort: 2");
	assert_int_equal(site.report->n_findings, 2);
	assert_int_equal(site.cfg->peers[0].port, 179);
	assert_string_equal(site.cfg->peers[0].password, "two");
	assert_int_equal(config_find_bfd(site.cfg, "a")->receive_interval, 200);
	assert_int_equal(site.cfg->peers[1].port, 2);

	edit("BGPAdvertisement a communities: [no-export]");
	edit("Community a communities: [{name: one, value: '7:7'}]");
	edit("IPAddressPool new addresses: [10.0.9.0/24], labels: {x: a}");
	assert_int_equal(config_find_pool(site.cfg, "new")->bgpadvs[0]->attrs.communities[0].v[0],
			 7);

	edit("BGPPeer b " OTHER_NODES);
	edit("BGPAdvertisement b " OTHER_NODES);
	assert_true(site.cfg->n_peers == 2 && site.cfg->n_bgpadvs == 2);
	assert_int_equal(config_find_pool(site.cfg, "b")->n_bgpadvs, 0);
}

static void test_other_side_of_a_conflict_can_be_edited(void **state)
{
	static const struct {
		const char *mistake, *edit;
	} cases[] = {
		{"IPAddressPool a addresses: [10.0.1.0/24, 10.0.2.9/32]",
		 "IPAddressPool b addresses: [10.0.2.0/24, 10.0.3.0/24]"},
		{"Community a communities: [{name: one, value: '1:1'}, {name: two, value: '3:3'}]",
		 "Community b communities: [{name: two, value: '4:4'}]"},
		{"BGPAdvertisement a ipAddressPools: [b]", "BGPAdvertisement b localPref: 3"},
		{"BGPPeer a peerAddress: 192.0.2.2", "BGPPeer b holdTime: 30s"},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		edit(cases[i].mistake);
		edit(cases[i].edit);
		for (int k = 0; k < 2; k++) {
			if (site.report->n_findings != 1 ||
			    !is_reported(cases[i].mistake, EFFECT_PREVIOUS))
				fail_msg("%s: the edit has not applied", cases[i].edit);
			build();
		}
		repair();
	}
}

static void test_peer_that_keeps_its_session_wins(void **state)
{
	(void)state;
	store("BGPPeer a peerAddress: 192.0.2.2", false);
	edit("BGPPeer b holdTime: 30s");
	assert_int_equal(site.report->n_findings, 1);
	assert_true(is_reported("BGPPeer a", EFFECT_PREVIOUS));
	repair();

	/* A new peer has no session to keep. */
	store("BGPPeer a peerAddress: 192.0.2.9", false);
	edit("BGPPeer d " PEER "peerAddress: 192.0.2.9");
	assert_int_equal(site.report->n_findings, 0);
}

/* Returns the number of advertisements that announce a Service of the pool. */
static size_t advertisements_of(const char *pool)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct announce_bgp_match m =
		announce_bgp_match(&(struct service){0}, config_find_pool(site.cfg, pool), "n1", a);

	return m.reason == ANNOUNCE_YES ? m.n_advs : 0;
}

/* Both advertisements have the default aggregationLengthV6. */
static void test_new_ip_family_keeps_both_advertisements(void **state)
{
	(void)state;
	edit("BGPPeer b");
	edit("BGPAdvertisement new ipAddressPools: [a], localPref: 100");
	assert_int_equal(site.report->n_findings, 0);
	edit("IPAddressPool a addresses: [10.0.1.0/24, 'fd01::/64']");
	build();
	assert_true(is_reported("BGPAdvertisement new", EFFECT_PREVIOUS));
	assert_int_equal(advertisements_of("a"), 2);
}

static void test_local_pref_conflict_during_an_overlap(void **state)
{
	(void)state;
	config_history_fini(&site.history);
	edit("IPAddressPool a addresses: [10.0.1.0/24, 10.0.2.9/32]");
	edit("BGPAdvertisement new ipAddressPools: [b], aggregationLength: 24, localPref: 100");
	assert_true(is_reported("IPAddressPool b", EFFECT_OVERLAP));
	assert_int_equal(advertisements_of("b"), 2);
}

static void test_edits_that_are_valid_together_apply(void **state)
{
	(void)state;
	edit("IPAddressPool a addresses: [10.0.2.0/24]");
	edit("IPAddressPool b addresses: [10.0.1.0/24]");
	assert_int_equal(site.report->n_findings, 0);
	assert_string_equal(site.cfg->spans[0].pool->name, "b");
}

static void test_previous_version_keeps_its_addresses(void **state)
{
	(void)state;
	edit("IPAddressPool b addresses: [x]");
	edit("IPAddressPool a addresses: [10.0.0.0/16]");
	assert_true(is_reported("IPAddressPool a", EFFECT_PREVIOUS));
	assert_int_equal(site.cfg->n_spans, 3);
}

static void test_deletions_take_effect(void **state)
{
	static const char *const ids[] = {"IPAddressPool a", "L2Advertisement a",
					  "BGPAdvertisement a", "BGPPeer a"};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(ids); i++) {
		_cleanup_free_ char *mistake =
			xasprintf("%s addresses: [x], nodeSelectors: " BAD_SELECTOR, ids[i]);

		edit(mistake);
		assert_true(is_reported(ids[i], EFFECT_PREVIOUS));
		/* No build sees the object's absence. */
		store(ids[i], false);
		edit(mistake);
		assert_true(is_reported(ids[i], EFFECT_SKIPPED));
	}
	assert_true(site.cfg->n_pools == 2 && site.cfg->n_l2advs == 0);
	assert_true(site.cfg->n_bgpadvs == 2 && site.cfg->n_peers == 2);
}

static void test_new_objects_cannot_use_deleted_references(void **state)
{
	(void)state;
	edit("Secret a");
	edit("BFDProfile a");
	edit("Community a");
	edit("BGPPeer d " PEER "peerAddress: 192.0.2.4, passwordSecret: {name: a}");
	edit("BGPPeer e " PEER "peerAddress: 192.0.2.5, bfdProfile: a");
	edit("BGPAdvertisement new communities: [one], ipAddressPools: [a]");
	assert_int_equal(site.report->n_skipped, 3);
	assert_true(config_equal(site.original, site.cfg));
}

/* Returns the pool that announces a VIP from the pool `from`, or "". */
static const char *pool_of_vip(const char *vip, const char *from)
{
	_cleanup_free_ char *message =
		xasprintf("fd00::1 from pool six, %s from pool %s; more", vip, from);
	const struct api_condition c = {SERVICE_CONDITION_ALLOCATED, "True", "", message};
	const struct kv forged = {ANNOTATION_FROM_POOL, "b"};
	const struct service svc = {
		.obj.meta.annotations = {&forged, 1}, .conditions = &c, .n_conditions = 1};
	struct ip ip = ip_of(vip);
	const struct config_pool *pool = config_pool_of_vip(site.cfg, &svc, &ip);

	return pool && pool->n_bgpadvs > 0 ? pool->name : "";
}

static void test_overlap_after_a_restart(void **state)
{
	static const char *const overlaps[] = {
		"IPAddressPool a addresses: [10.0.0.0/22]",
		"IPAddressPool b addresses: [10.0.0.0/22]",
		"IPAddressPool a addresses: [10.0.2.0/24]",
		"IPAddressPool b addresses: [10.0.1.0/24]",
		"IPAddressPool b addresses: [10.0.2.0/24, 10.0.2.0/23]",
		"IPAddressPool a addresses: [10.0.1.0/24, 10.0.2.9/32]",
		"IPAddressPool b addresses: [10.0.2.0/24, 10.0.1.9/32]",
		"IPAddressPool new addresses: [10.0.0.0/8], labels: {x: a}",
		/* If this pool were valid, it would invalidate advertisements and a peer. */
		"IPAddressPool new addresses: [10.0.1.1/32], labels: {x: a}",
		"IPAddressPool new addresses: [10.0.1.0/24, 'fd01::/64'], labels: {x: a, z: b}",
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(overlaps); i++) {
		config_history_fini(&site.history);
		edit(overlaps[i]);
		build();
		assert_true(site.report->n_errors == 1 && site.report->n_skipped == 0);
		assert_string_equal(pool_of_vip("10.0.1.1", "a"), "a");
		assert_string_equal(pool_of_vip("10.0.2.1", "b"), "b");
		assert_string_equal(pool_of_vip("10.9.9.9", "deleted"), "");
		assert_string_equal(pool_of_vip("10.9.9.9", "six"), "");
		repair();
	}
}

/* ---- random edits ---- */

#define NAME "<a|b|c>"
#define RANGE                                                                                      \
	"<10.0.1.0/24|10.0.2.0/24|10.0.3.0/24|10.0.4.0/24|10.0.2.0/23|10.0.1.0/25|"                \
	"10.0.1.128/25|'fd00::/64'|'fd01::/64'|typo>"

/* "<x|y>" stands for x or y. */
static const char *const templates[] = {
	"<IPAddressPool|L2Advertisement|BGPPeer|BGPAdvertisement> " NAME,
	"<Secret|Community|BFDProfile> " NAME,
	"IPAddressPool " NAME " addresses: [" RANGE "]",
	"IPAddressPool " NAME " addresses: [" RANGE ", " RANGE
	"], labels: {<|x: a|z: b|x: a, z: b>}",
	"Node <n1|n2> labels: {rack: <a|b><|, asn: '3'|, asn: '4'>}",
	"Secret " NAME " type: kubernetes.io/basic-auth, data: {password: <b25l|dHdv|''>}",
	"BFDProfile " NAME " echoMode: <true|false>, detectMultiplier: <1|3|5>",
	"Community " NAME " communities: [{name: <one|two|three>, value: <'1:1'|'4:4'|x>}]",
	"BGPPeer <a|b|d> " PEER "peerAddress: 192.0.2.<1|2|3|4>",
	"BGPPeer " NAME " bfdProfile: <a|b|''>",
	"BGPPeer " NAME " passwordSecret: {<|name: b>}",
	"<BGPPeer|BGPAdvertisement|L2Advertisement> " NAME
	" nodeSelectors: [<||{matchLabels: {rack: a}}|{matchLabels: {rack: b}}>]",
	"BGPAdvertisement " NAME " localPref: <0|2|3>, ipAddressPools: [<|a|b|a, c>]",
	"BGPAdvertisement " NAME " aggregationLength: <24|32>",
	"BGPAdvertisement " NAME
	" <communities: [three]|communities: [one, two]|peers: [a]|peers: [b]>",
};

/* The objects that the templates can add to the working configuration. */
static const char *const additions[] = {
	"IPAddressPool c",    "L2Advertisement b", "L2Advertisement c", "BGPPeer d",
	"BGPAdvertisement c", "Community c",       "BFDProfile b",      "BFDProfile c",
};

static struct buf trace; /* the edits of the current seed */

#define expect(condition) expect_true(condition, #condition)

static void expect_true(bool holds, const char *condition)
{
	if (holds)
		return;
	fputs(buf_str(&trace), stderr);
	fail_msg("false after these edits: %s", condition);
}

static size_t draw(size_t n)
{
	return (size_t)rand_r(&site.seed) % n;
}

static void template_expand(const char *p, struct buf *out)
{
	for (; *p; p++) {
		const char *chosen = p;

		if (*p != '<') {
			buf_add_char(out, *p);
			continue;
		}
		for (size_t n = 0; *p != '>'; p++)
			if (strchr("<|", *p) && draw(++n) == 0)
				chosen = p + 1;
		buf_add(out, chosen, strcspn(chosen, "|>"));
	}
}

static void store_traced(const char *text, bool replace)
{
	buf_printf(&trace, "%s%s\n", replace ? "restore " : "", text);
	store(text, replace);
}

static void store_random(void)
{
	_cleanup_(buf_fini) struct buf text = {0};

	if (draw(3) == 0) {
		store_traced(working[draw(ARRAY_SIZE(working))], true);
	} else if (draw(10) == 0) {
		store_traced(mistakes[draw(ARRAY_SIZE(mistakes))].edit, false);
	} else {
		template_expand(templates[draw(ARRAY_SIZE(templates))], &text);
		store_traced(buf_str(&text), false);
	}
}

static bool has_errors(void)
{
	return findings_count_errors(site.report) > 0;
}

/* A first build accepts a duplicate peer, or one without its node's value; see BGPSession. */
static bool has_session_error(const struct config *cfg)
{
	for (const struct config_peer *p = cfg->peers; p < cfg->peers + cfg->n_peers; p++) {
		if (!p->resolved && config_peer_is_per_node(p))
			return true;
		for (const struct config_peer *other = cfg->peers; other < p; other++)
			if (ip_eq(&p->address, &other->address))
				return true;
	}
	return false;
}

static void expect_no_deleted_object(const struct config *cfg)
{
	const struct config_versions *applied = site.history.applied;

	for (enum api_kind kind = 0; kind < CONFIG_KIND_COUNT; kind++) {
		for (size_t i = 0; i < applied[kind].n; i++) {
			const struct api_object *obj = applied[kind].items[i];
			const struct api_object *stored =
				cache_find(site.cache, kind, NULL, obj->meta.name);

			expect(stored && strcmp(stored->meta.uid, obj->meta.uid) == 0);
		}
	}
	expect(cfg->n_peers == applied[API_BGPPEER].n);
	expect(cfg->n_l2advs == applied[API_L2ADVERTISEMENT].n);
	expect(cfg->n_bgpadvs == applied[API_BGPADVERTISEMENT].n);
	for (size_t i = 0; i < cfg->n_pools; i++)
		expect(cache_find(site.cache, API_IPADDRESSPOOL, NULL, cfg->pools[i].name));
}

static void expect_consistent(const struct config *cfg)
{
	for (const struct config_peer *p = cfg->peers; p < cfg->peers + cfg->n_peers; p++) {
		expect(!*p->secret_name || *p->password);
		expect(!*p->bfd_profile || config_find_bfd(cfg, p->bfd_profile));
	}
	for (size_t i = 0; i < cfg->n_bgpadvs; i++) {
		const struct bgpadvertisement *in =
			(const void *)site.history.applied[API_BGPADVERTISEMENT].items[i];

		expect((in->communities.n > 0) == (cfg->bgpadvs[i]->attrs.n_communities > 0));
	}
	for (size_t i = 1; i < cfg->n_spans; i++)
		expect(ip_cmp(&cfg->spans[i - 1].range.last, &cfg->spans[i].range.first) < 0);
}

static void expect_stable(struct config_options options, struct config first)
{
	buf_add_str(&trace, "second build\n");
	config_free(build_as(options, &site.history));
	struct config second = *site.history.cfg;

	first.overlapping_pools = second.overlapping_pools = (struct strs){0};
	expect(config_equal(&first, &second));
}

static void build_checked(struct config_options options)
{
	_cleanup_(table_fini) struct table worked = {0};

	buf_add_str(&trace, "build\n");
	for (enum api_kind kind = 0; kind < CONFIG_KIND_COUNT; kind++)
		for (size_t i = 0; i < site.history.applied[kind].n; i++)
			table_set(&worked, site.history.applied[kind].items[i]->meta.uid, &worked);
	config_free(build_as((struct config_options){.backend = options.backend}, NULL));
	bool invalid = has_errors();
	struct config *fresh = build_as(options, NULL), *cfg = build_as(options, &site.history);

	if (has_errors())
		expect(invalid || has_session_error(fresh));
	else
		expect(config_equal(cfg, fresh));
	for (size_t i = 0; i < site.report->n_findings; i++) {
		const struct config_finding *f = &site.report->findings[i];

		if (f->effect == EFFECT_SKIPPED || f->effect == EFFECT_OVERLAP)
			expect(!table_find(&worked, f->obj->meta.uid));
	}
	expect_no_deleted_object(cfg);
	expect_consistent(cfg);
	if (draw(2))
		expect_stable(options, *cfg);
	config_free(fresh);
	config_free(cfg);
}

static void random_edits_run(unsigned seed)
{
	const struct config_options options = {
		.backend = seed % 4 ? BACKEND_NATIVE : BACKEND_FRR_K8S,
		.node = seed % 5 ? "n1" : "",
	};
	const char *repairs[ARRAY_SIZE(working) + ARRAY_SIZE(additions)];

	site.seed = seed;
	buf_printf(&trace, "seed %u\n", seed);
	if (options.backend == BACKEND_FRR_K8S)
		store_traced("BGPPeer c", false);
	for (int step = 0; step < 30; step++) {
		if (step == 0 || draw(60) == 0) {
			buf_add_str(&trace, "restart\n");
			config_history_fini(&site.history);
		}
		if (draw(5))
			build_checked(options);
		store_random();
	}
	memcpy(repairs, working, sizeof(working));
	memcpy(repairs + ARRAY_SIZE(working), additions, sizeof(additions));
	for (size_t n = ARRAY_SIZE(repairs); n > 0; n--) {
		size_t i = draw(n);

		store_traced(repairs[i], true);
		repairs[i] = repairs[n - 1];
		build_checked(options);
	}
	buf_fini(&trace);
}

static void test_random_edits(void **state)
{
	unsigned seeds = getenv("METALLB_SOAK") ? 1000 : 5;

	for (unsigned seed = 1; seed <= seeds; seed++) {
		setup(state);
		random_edits_run(seed);
		teardown(state);
	}
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
	const struct CMUnitTest tests[] = {
		TEST(test_each_mistake),
		TEST(test_each_side_effect),
		TEST(test_each_field_with_another_type),
		TEST(test_mistakes_pile_up),
		TEST(test_other_edits_apply),
		TEST(test_other_side_of_a_conflict_can_be_edited),
		TEST(test_peer_that_keeps_its_session_wins),
		TEST(test_new_ip_family_keeps_both_advertisements),
		TEST(test_local_pref_conflict_during_an_overlap),
		TEST(test_edits_that_are_valid_together_apply),
		TEST(test_previous_version_keeps_its_addresses),
		TEST(test_deletions_take_effect),
		TEST(test_new_objects_cannot_use_deleted_references),
		TEST(test_overlap_after_a_restart),
		cmocka_unit_test(test_random_edits),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
