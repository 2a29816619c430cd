/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The comparison and copy functions of the base types and the speaker's plan, field by field.
 */
#include <json-c/json.h>

#include "metallb/xalloc.h"
#include "speaker/layer2/responder.h"
#include "speaker/net/links.h"
#include "speaker/plan/changes.h"
#include "speaker/plan/state/decision.h"
#include "speaker/status/health_status.h"
#include "tests/unit/support/fields.h"
#include "tests/unit/support/helpers.h"

static const char *const names[] = {"a", "b"}, *const longer_names[] = {"a", "bb"};
static const struct kv label = {"k", "v"};

/* ---- base types ---- */

static void test_prefix(void **state)
{
	struct prefix a = {ip_of("2001:db8::"), 64}, b = a;
	const struct field fields[] = {
		FIELD_TO(struct prefix, ip.family, IP_V4),
		FIELD(struct prefix, ip.b),
		FIELD(struct prefix, ip.b[15]),
		FIELD(struct prefix, len),
	};

	(void)state;
	FIELDS_CHECK(&b, fields, prefix_cmp(&a, &b) == 0);
	FIELDS_CHECK(&b, fields, prefix_cmp(&a, &b) * prefix_cmp(&b, &a) != -1);
}

static void test_strs(void **state)
{
	char text[] = "b";
	struct strs a = {names, 2}, b = {(const char *[]){"a", text}, 2};
	struct arena *arena = arena_new();
	const struct field fields[] = {
		FIELD_TO(struct strs, items, longer_names),
		FIELD_TO(struct strs, items, (const char *[]){"c", "b"}),
		FIELD_TO(struct strs, items, (const char *[]){"b", "a"}),
		FIELD_TO(struct strs, n, 1),
		FIELD_TO(struct strs, n, 0),
	};

	(void)state;
	FIELDS_CHECK(&b, fields, strs_equal(&a, &b) || strs_equal(&b, &a));
	struct strs copy = strs_copy(arena, &b);

	text[0] = 'x';
	assert_true(strs_equal(&a, &copy));
	arena_free(arena);
}

static void test_labels(void **state)
{
	struct kv x[] = {{"a", "1"}, {"b", "2"}}, y[] = {{"a", "1"}, {"b", "2"}};
	struct labels a = {x, 2}, b = {y, 2};
	const struct field list[] = {
		FIELD_SKIPPED(struct labels, items, "see `item`"),
		FIELD_TO(struct labels, n, 1),
	};
	const struct field item[] = {
		FIELD_TO(struct kv, key, "aa"),
		FIELD_TO(struct kv, value, "11"),
		FIELD_TO(struct kv, value, ""),
	};

	(void)state;
	FIELDS_CHECK(&b, list, labels_equal(&a, &b) || labels_equal(&b, &a));
	FIELDS_CHECK(&y[0], item, labels_equal(&a, &b) || labels_equal(&b, &a));
	FIELDS_CHECK(&y[1], item, labels_equal(&a, &b) || labels_equal(&b, &a));
}

/* ---- updates of API objects ---- */

static void test_node_update(void **state)
{
	struct node a = {.addresses = {names, 2}}, b = a;
	const struct field fields[] = {
		FIELD_IGNORED(struct node, obj, "except for the labels"),
		FIELD_IGNORED(struct node, obj.meta.resource_version, "changes with heartbeats"),
		FIELD_TO(struct node, obj.meta.labels, {&label, 1}),
		FIELD(struct node, network_unavailable),
		FIELD(struct node, ready),
		FIELD_TO(struct node, addresses, {longer_names, 2}),
		FIELD_IGNORED(struct node, has_internal_ip, "follows from the addresses"),
		FIELD_IGNORED(struct node, has_external_ip, "follows from the addresses"),
		FIELD_IGNORED(struct node, pod_cidrs, "not used by the plan"),
	};

	(void)state;
	FIELDS_CHECK(&b, fields, !changes_affect_node(&a, &b));
	assert_true(changes_affect_node(NULL, &a) && changes_affect_node(&a, NULL));
}

static void test_pod_update(void **state)
{
	struct pod a = {.node_name = "n", .pod_ip = "192.0.2.1"}, b = a;
	const struct field fields[] = {
		FIELD_IGNORED(struct pod, obj, "except for the deletion"),
		FIELD(struct pod, obj.meta.deleting),
		FIELD_TO(struct pod, node_name, "n2"),
		FIELD_TO(struct pod, pod_ip, "192.0.2.10"),
		FIELD_IGNORED(struct pod, phase, "not used by the plan"),
		FIELD_TO(struct pod, pod_ips, {names, 2}),
		FIELD_IGNORED(struct pod, termination_grace_s, "read when the speaker terminates"),
		FIELD_TO(struct pod, repository, "metallb-c"),
		FIELD_IGNORED(struct pod, from_metallb, "a pod's variables are immutable"),
		FIELD(struct pod, heartbeats),
		FIELD(struct pod, ready),
		FIELD_IGNORED(struct pod, marked_not_ready, "used only by the operator"),
		FIELD_IGNORED(struct pod, ready_index, "used only by the operator"),
	};

	(void)state;
	FIELDS_CHECK(&b, fields, !changes_affect_pod(&a, &b));
	assert_true(changes_affect_pod(NULL, &a) && changes_affect_pod(&a, NULL));
}

static void test_spec_update(void **state)
{
	struct api_object a = {.meta = {.uid = "1", .generation = 2}}, b = a;
	const struct field fields[] = {
		FIELD_IGNORED(struct meta, name, "immutable"),
		FIELD_IGNORED(struct meta, namespace, "immutable"),
		FIELD_TO(struct meta, uid, "11"),
		FIELD_IGNORED(struct meta, resource_version, "also changes with the status"),
		FIELD(struct meta, generation),
		FIELD_TO(struct meta, labels, {&label, 1}),
		FIELD_IGNORED(struct meta, annotations, "not part of the configuration"),
		FIELD_IGNORED(struct meta, created, "changes only with the UID"),
		FIELD_IGNORED(struct meta, deleting, "an object applies until it is deleted"),
	};

	(void)state;
	FIELDS_CHECK(&b.meta, fields, !api_spec_changed(&a, &b));
	assert_true(api_spec_changed(NULL, &a) && api_spec_changed(&a, NULL));
	a.meta.generation = 0; /* Secrets and ConfigMaps have no generation. */
	assert_true(api_spec_changed(&a, &a));
}

#define IGNORED(member) FIELD_IGNORED(struct service, member, "does not select the VIP's rules")

static void test_reelection_request(void **state)
{
	static const struct {
		const char *before, *after, *primary;
		bool reelect;
	} cases[] = {
		{NULL, "1", "shop/web", true},       {"1", "11", "shop/other", true},
		{"1", "1", "shop/web", false},       {"1", NULL, "shop/web", false},
		{NULL, NULL, "shop/web", false},     {NULL, "1", "sho/web", false},
		{NULL, "1", "shop-prod/web", false}, {NULL, "1", "shot/web", false},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct kv x = {"metallb.io/re-elect", cases[i].before}, y = {x.key, cases[i].after};
		struct service a = {
			.obj.meta = {.namespace = "shop", .annotations = {&x, !!x.value}}};
		struct service b = {
			.obj.meta = {.namespace = "shop", .annotations = {&y, !!y.value}}};

		assert_int_equal(changes_request_reelection(&a, &b, cases[i].primary),
				 cases[i].reelect);
	}
}

/* ---- recorded decisions ---- */

/* A decision with two of everything. Its strings point into `text`. */
struct sample {
	char text[2];
	const char *list[1];
	struct ip ips[2];
	struct announce_share shares[2];
	struct announce_l2_ip l2[2];
	enum announce_reason reasons[2];
	struct community_value community;
	struct announce_route routes[2];
	struct announce_decision d;
};

static void sample_init(struct sample *s)
{
	*s = (struct sample){.text = "a", .list = {s->text}};
	for (uint8_t i = 0; i < 2; i++) {
		s->ips[i] = (struct ip){IP_V4, {192, 0, 2, i}};
		s->shares[i] = (struct announce_share){s->text, 2};
		s->l2[i] = (struct announce_l2_ip){.ip = s->ips[i],
						   .interfaces = {s->list, 1},
						   .winner = s->text,
						   .best = s->text,
						   .shares = s->shares,
						   .n_shares = 2};
		s->routes[i] = (struct announce_route){.prefix = prefix_of(&s->ips[i], 32),
						       .attrs = {&s->community, 1},
						       .peers = {s->list, 1},
						       .advertisement = s->text,
						       .service = s->text};
	}
	s->d = (struct announce_decision){
		.ips = s->ips,
		.n_ips = 2,
		.l2 = {.ips = s->l2, .n_ips = 2},
		.bgp = {.reasons = s->reasons, .routes = s->routes, .n_routes = 2}};
}

static bool decisions_equal(const struct announce_decision *a, const struct announce_decision *b)
{
	return a->gate == b->gate && decision_same_ips(a, b) && decision_same_l2(a, b) &&
	       decision_same_bgp(a, b);
}

/*
 * Checks that a stored copy of `d` equals `d`. Returns whether it also equals the unchanged sample.
 */
static bool records_as_sample(const struct announce_decision *d)
{
	struct applied_decision *applied = applied_decision_new(d);
	struct sample original;

	sample_init(&original);
	bool equal = decisions_equal(&original.d, &applied->d);

	assert_true(decisions_equal(&applied->d, d));
	assert_int_equal(decisions_equal(&applied->d, &original.d), equal);
	applied_decision_free(applied);
	return equal;
}

static void test_record_decision(void **state)
{
	const struct ip first[] = {ip_of("192.0.2.9"), ip_of("192.0.2.1")};
	const struct ip second[] = {ip_of("192.0.2.0"), ip_of("192.0.2.9")};
	const enum announce_reason reasons[] = {ANNOUNCE_NO_IP, ANNOUNCE_YES, ANNOUNCE_NO_IP};
	const struct field fields[] = {
		FIELD(struct announce_decision, gate),
		FIELD_TO(struct announce_decision, ips, first),
		FIELD_TO(struct announce_decision, ips, second),
		FIELD_TO(struct announce_decision, n_ips, 1),
		FIELD_IGNORED(struct announce_decision, pools, "points into the configuration"),
		FIELD_IGNORED(struct announce_decision, counts, "an input of the other fields"),
		FIELD(struct announce_decision, l2.reason),
		FIELD_SKIPPED(struct announce_decision, l2.ips, "see test_record_l2()"),
		FIELD_TO(struct announce_decision, l2.n_ips, 1),
		FIELD(struct announce_decision, bgp.reason),
		FIELD_TO(struct announce_decision, bgp.reasons, &reasons[0]),
		FIELD_TO(struct announce_decision, bgp.reasons, &reasons[1]),
		FIELD_SKIPPED(struct announce_decision, bgp.routes, "see test_record_route()"),
		FIELD_TO(struct announce_decision, bgp.n_routes, 1),
	};
	struct sample s;

	(void)state;
	sample_init(&s);
	FIELDS_CHECK(&s.d, fields, records_as_sample(&s.d));
}

static void test_record_l2(void **state)
{
	const struct field fields[] = {
		FIELD(struct announce_l2_ip, ip),
		FIELD(struct announce_l2_ip, all_interfaces),
		FIELD_TO(struct announce_l2_ip, interfaces, {names, 2}),
		FIELD(struct announce_l2_ip, reason),
		FIELD(struct announce_l2_ip, detail),
		FIELD(struct announce_l2_ip, ineligible_reason),
		FIELD_TO(struct announce_l2_ip, winner, "aa"),
		FIELD_TO(struct announce_l2_ip, winner, NULL),
		FIELD_TO(struct announce_l2_ip, best, "aa"),
		FIELD_TO(struct announce_l2_ip, best, NULL),
		FIELD(struct announce_l2_ip, proxied),
		FIELD_IGNORED(struct announce_l2_ip, lacks_interfaces, "only an input of `detail`"),
		FIELD_IGNORED(struct announce_l2_ip, tenant, "not recorded"),
		FIELD_IGNORED(struct announce_l2_ip, advs, "not recorded"),
		FIELD_IGNORED(struct announce_l2_ip, n_advs, "not recorded"),
		FIELD_IGNORED(struct announce_l2_ip, candidates, "not recorded"),
		FIELD(struct announce_l2_ip, n_candidates),
		FIELD(struct announce_l2_ip, is_candidate),
		FIELD(struct announce_l2_ip, yield_on_conflict),
		FIELD_SKIPPED(struct announce_l2_ip, shares, "see `share`"),
		FIELD_TO(struct announce_l2_ip, n_shares, 1),
	};
	const struct field share[] = {
		FIELD_TO(struct announce_share, node, "aa"),
		FIELD(struct announce_share, pods),
	};
	struct sample s;

	(void)state;
	sample_init(&s);
	for (size_t i = 0; i < 2; i++) {
		FIELDS_CHECK(&s.l2[i], fields, records_as_sample(&s.d));
		FIELDS_CHECK(&s.shares[i], share, records_as_sample(&s.d));
	}
}

static void test_record_route(void **state)
{
	const struct field fields[] = {
		FIELD(struct announce_route, prefix),
		FIELD(struct announce_route, prefix.len),
		FIELD_TO(struct announce_route, attrs, {&(struct community_value){.v = {1}}, 1}),
		FIELD_TO(struct announce_route, peers, {names, 2}),
		FIELD_IGNORED(struct announce_route, advertisement, "not sent to peers"),
		FIELD(struct announce_route, pods),
		FIELD_IGNORED(struct announce_route, service, "the decision's own key"),
	};
	struct sample s;

	(void)state;
	sample_init(&s);
	for (size_t i = 0; i < 2; i++) {
		/* The ignored strings are copied, so they must stay valid when a bit flips. */
		alignas(2) char text[] = "aa";

		s.routes[i].advertisement = s.routes[i].service = text;
		FIELDS_CHECK(&s.routes[i], fields, records_as_sample(&s.d));
		sample_init(&s);
	}
}

static void test_record_outlives_the_decision(void **state)
{
	struct sample s, original;

	(void)state;
	sample_init(&s);
	sample_init(&original);
	struct applied_decision *applied = applied_decision_new(&s.d);

	memset(&s, 1, sizeof(s));
	assert_true(decisions_equal(&applied->d, &original.d));
	assert_string_equal(applied->d.bgp.routes[1].advertisement, "a");
	assert_string_equal(applied->d.bgp.routes[1].service, "a");
	assert_true(applied_decision_announces_l2(applied) &&
		    applied_decision_announces_bgp(applied));
	assert_false(applied_decision_announces_l2(NULL) || applied_decision_announces_bgp(NULL));
	applied_decision_free(applied);
}

/* ---- interfaces ---- */

static bool link_is_unchanged(const struct nl_event *before, const struct nl_event *after)
{
	struct links *links = links_new(NULL, NULL);

	assert_true(links_apply(links, before));
	bool changed = links_apply(links, after);

	links_free(links);
	return !changed;
}

static void test_link_update(void **state)
{
	struct nl_event a = {.type = NL_LINK_NEW, .ifindex = 2, .name = "eth1"}, b = a;
	const struct field fields[] = {
		FIELD_SKIPPED(struct nl_event, type, "selects the handler"),
		FIELD_SKIPPED(struct nl_event, interrupted, "describes the dump"),
		FIELD_IGNORED(struct nl_event, dumped, "describes the dump"),
		FIELD_IGNORED(struct nl_event, error, "describes the dump"),
		FIELD(struct nl_event, ifindex),
		FIELD_TO(struct nl_event, name, "eth10"),
		FIELD(struct nl_event, flags),
		FIELD(struct nl_event, link_type),
		FIELD(struct nl_event, master),
		FIELD(struct nl_event, has_mac),
		FIELD(struct nl_event, mac),
		FIELD(struct nl_event, mac[5]),
		FIELD(struct nl_event, parent),
		FIELD(struct nl_event, in_vrf),
		FIELD(struct nl_event, shares_segment),
		FIELD(struct nl_event, failover),
		FIELD_IGNORED(struct nl_event, ip, "describes an address"),
		FIELD_IGNORED(struct nl_event, peer, "describes an address"),
		FIELD_IGNORED(struct nl_event, prefix, "describes an address"),
		FIELD_IGNORED(struct nl_event, addr_flags, "describes an address"),
		FIELD_IGNORED(struct nl_event, gateway, "describes a route"),
		FIELD_IGNORED(struct nl_event, next_hops, "describes a route"),
		FIELD_IGNORED(struct nl_event, main_table, "describes a route"),
		FIELD_IGNORED(struct nl_event, metric, "describes a route"),
		FIELD_IGNORED(struct nl_event, preference, "describes a route"),
	};

	(void)state;
	FIELDS_CHECK(&b, fields, link_is_unchanged(&a, &b));
}

/* Returns whether the responder sends no announcement after a link update. */
static bool stays_silent(const struct usable_link *before, const struct usable_link *after)
{
	struct random_source random = {random_fill, &(uint32_t){0}};
	struct responder *r = responder_new(&(struct responder_options){.random = &random});
	struct l2_frame frame;
	usec_t now = 0;

	responder_link_set(r, before, now);
	responder_set(r,
		      &(struct responder_entry){.ip = ip_of("192.0.2.1"), .all_interfaces = true},
		      now);
	for (; now < 60 * USEC_PER_SEC; now += USEC_PER_SEC)
		while (responder_output(r, now, &frame))
			;
	responder_link_set(r, after, now);
	bool silent = !responder_output(r, now, &frame);

	responder_free(r);
	return silent;
}

static void test_responder_link_update(void **state)
{
	struct usable_link a = {.ifindex = 2, .name = "eth1", .arp = true, .ndp = true}, b = a;
	const struct field fields[] = {
		FIELD(struct usable_link, ifindex),
		FIELD_TO(struct usable_link, name, "eth10"),
		FIELD(struct usable_link, mac),
		FIELD(struct usable_link, mac.b[5]),
		FIELD(struct usable_link, arp),
		FIELD(struct usable_link, ndp),
		FIELD_IGNORED(struct usable_link, link_local,
			      "neighbors cache only the MAC address"),
		FIELD(struct usable_link, named_only),
		FIELD(struct usable_link, failover),
		FIELD_IGNORED(struct usable_link, ipv4, "neighbors cache only the MAC address"),
		FIELD_IGNORED(struct usable_link, subnet, "neighbors cache only the MAC address"),
	};

	(void)state;
	FIELDS_CHECK(&a, fields, stays_silent(&a, &b));
	a.ndp = false; /* Neighbors must learn the MAC address of another link. */
	assert_false(stays_silent(&b, &a));
}

/* ---- the health report ---- */

static void test_health_transition(void **state)
{
	static const char before[] = "{'state':'Degraded','faults':[{'type':'A'},{'type':'B'}]}";
	static const struct {
		const char *after;
		bool transition;
	} cases[] = {
		{before, false},
		{"{'state':'Degraded','faults':[{'type':'A','message':'m'},{'type':'B'}]}", false},
		{"{'state':'Up','faults':[{'type':'A'},{'type':'B'}]}", true},
		{"{'state':'Degraded','faults':[{'type':'C'},{'type':'B'}]}", true},
		{"{'state':'Degraded','faults':[{'type':'A'},{'type':'C'}]}", true},
		{"{'state':'Degraded','faults':[{'type':'A'},{'type':'B'},{'type':'C'}]}", true},
		{"{'state':'Degraded','faults':[{'type':'A'}]}", true},
		{"{'state':'Degraded'}", true},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct health_status s = {0};

		assert_true(health_status_update(&s, json_tokener_parse(before), USEC_PER_SEC));
		assert_int_equal(health_status_update(&s, json_tokener_parse(cases[i].after),
						      2 * USEC_PER_SEC),
				 cases[i].after != before);
		assert_string_equal(
			json_object_get_string(
				json_object_object_get(s.published, "lastTransitionTime")),
			cases[i].transition ? "1970-01-01T00:00:02Z" : "1970-01-01T00:00:01Z");
		health_status_fini(&s);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_prefix),
		cmocka_unit_test(test_strs),
		cmocka_unit_test(test_labels),
		cmocka_unit_test(test_node_update),
		cmocka_unit_test(test_pod_update),
		cmocka_unit_test(test_spec_update),
		cmocka_unit_test(test_reelection_request),
		cmocka_unit_test(test_record_decision),
		cmocka_unit_test(test_record_l2),
		cmocka_unit_test(test_record_route),
		cmocka_unit_test(test_record_outlives_the_decision),
		cmocka_unit_test(test_link_update),
		cmocka_unit_test(test_responder_link_update),
		cmocka_unit_test(test_health_transition),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
