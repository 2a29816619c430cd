/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The operator's reconciler: from API objects to IPs, conditions, Events and API requests.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>
#include <json-c/json.h>

#include "metallb/config_state.h"
#include "metallb/json.h"
#include "metallb/xalloc.h"
#include "operator/ipam/request.h"
#include "operator/services/assigner.h"
#include "operator/services/reconcile.h"
#include "tests/unit/support/cache_fill.h"

#define NS          "metallb-system"
#define MS          USEC_PER_MSEC
#define S           USEC_PER_SEC
#define DAY         (24 * 3600 * S)
#define OBJECTS_MAX 3 /* maximum number of objects in a test case */

struct lab {
	struct reconcile *reconcile;
	struct cache *cache;
	struct writer_fsm *writers[RECONCILE_TARGET_COUNT];
	struct buf events;         /* Event reasons, in order */
	struct buf patches;        /* summary of each Service patch */
	struct buf messages;       /* of the conditions in those patches */
	struct buf other_requests; /* keys of all other requests */
	struct buf state;          /* bodies of the requests for the ConfigurationState */
	unsigned enqueued;         /* times that a Service was enqueued */
	bool drops_conditions;
	usec_t now;
};

static void on_enqueue(void *user, enum reconcile_target kind, const char *key)
{
	struct lab *lab = user;

	lab->enqueued += kind == RECONCILE_SERVICES;
	writer_fsm_enqueue(lab->writers[kind], key, lab->now);
}

static void on_change(void *user, enum api_kind kind, const char *key, void *before, void *after)
{
	struct lab *lab = user;

	reconcile_changed(lab->reconcile, kind, key, before, after, lab->now, DAY + lab->now);
}

static void on_synced(void *user)
{
	struct lab *lab = user;

	reconcile_synced(lab->reconcile, lab->now, DAY + lab->now);
}

static struct json_object *parse(const char *text)
{
	_cleanup_free_ char *json = xstrdup(text);

	for (char *p = json; *p; p++)
		*p = *p == '\'' ? '"' : *p;
	return json_tokener_parse(json);
}

/* Adds an object to the cache. `text` is JSON with single quotes. */
static void put(struct lab *lab, enum api_kind kind, const char *text)
{
	struct json_object *o = parse(text);
	struct err err = {0};
	struct api_object *obj = o ? api_decode(kind, o, &err) : NULL;

	if (!obj)
		fail_msg("%s: %s", text, err.msg);
	json_object_put(o);
	cache_put(lab->cache, obj);
}

static struct lab *lab_new(void)
{
	struct lab *lab = xcalloc(1, sizeof(*lab));
	/* The operator's cache also holds the BGPPeers, for their status. */
	struct cache_subscription subscriptions[1 + RECONCILE_KINDS_MAX] = {
		{API_BGPPEER, NS, .optional = true}};
	struct reconcile_spec spec = {
		.ns = NS,
		.pod_name = "",
		.lb_class = "",
		.enqueue = on_enqueue,
		.user = lab,
	};

	lab->now = S;
	lab->reconcile = reconcile_new(&spec);
	lab->cache = cache_new(&(struct cache_spec){
		subscriptions, 1 + reconcile_watched_kinds(lab->reconcile, &subscriptions[1]),
		false, on_change, on_synced, lab});
	reconcile_set_cache(lab->reconcile, lab->cache);
	for (unsigned i = 0; i < RECONCILE_TARGET_COUNT; i++) {
		struct writer_spec writer =
			reconcile_writer_spec(lab->reconcile, (enum reconcile_target)i);

		lab->writers[i] = writer_fsm_new(&writer, NULL);
	}
	return lab;
}

static void lab_free(struct lab *lab)
{
	for (unsigned i = 0; i < RECONCILE_TARGET_COUNT; i++)
		writer_fsm_free(lab->writers[i]);
	reconcile_free(lab->reconcile);
	cache_free(lab->cache);
	buf_fini(&lab->events);
	buf_fini(&lab->patches);
	buf_fini(&lab->messages);
	buf_fini(&lab->other_requests);
	buf_fini(&lab->state);
	free(lab);
}

static void mark_synced(struct lab *lab)
{
	struct cache_subscription subscriptions[RECONCILE_KINDS_MAX];

	for (size_t i = reconcile_watched_kinds(lab->reconcile, subscriptions); i-- > 0;)
		cache_set_listed(lab->cache, subscriptions[i].kind);
}

/* ---- recording the reconciler's output ---- */

/* Records a status patch as "name: IPs reasons; ". A "-" means that the IPs are unchanged. */
static void record_patch(struct lab *lab, const char *key, struct json_object *patch)
{
	struct json_object *status = kube_json_get(patch, "status"), *ingress = NULL, *list;
	bool has = json_object_object_get_ex(kube_json_get(status, "loadBalancer"), "ingress",
					     &ingress);

	buf_printf(&lab->patches, "%s:", strchr(key, '/') + 1);
	if (has && !ingress)
		buf_add_str(&lab->patches, " none");
	if (!has)
		buf_add_str(&lab->patches, " -");
	for (size_t i = 0; ingress && i < json_object_array_length(ingress); i++)
		buf_printf(&lab->patches, " %s",
			   kube_json_str(json_object_array_get_idx(ingress, i), "ip"));
	list = kube_json_get(status, "conditions");
	for (size_t i = 0; list && i < json_object_array_length(list); i++) {
		struct json_object *c = json_object_array_get_idx(list, i);

		if (json_is(c, "type", SERVICE_CONDITION_PROVISIONAL))
			continue; /* See provisional_test.c. */
		buf_add_str(&lab->messages, kube_json_str(c, "message"));
		if (strcmp(kube_json_str(c, "type"), ASSIGNER_SHAREABLE) != 0)
			buf_printf(&lab->patches, " %s", kube_json_str(c, "reason"));
	}
	buf_add_str(&lab->patches, "; ");
}

static void respond(struct lab *lab, unsigned kind, const char *key, struct write_request *step)
{
	struct json_object *body = json_tokener_parse(buf_str(&step->body));
	struct kube_result result = {.ok = true, .status = 200, .message = "", .body = body};

	if (kind == RECONCILE_SERVICES) {
		record_patch(lab, key, body);
		/* The watch never delivers this resourceVersion. */
		json_object_object_add(kube_json_get(body, "metadata"), "resourceVersion",
				       json_object_new_string("written"));
	} else {
		buf_printf(&lab->other_requests, "%s ", key);
	}
	if (kind == RECONCILE_STATE)
		buf_add_str(&lab->state, buf_str(&step->body));
	if (kind == RECONCILE_SERVICES && lab->drops_conditions)
		json_object_object_del(kube_json_get(body, "status"), "conditions");
	writer_fsm_done(lab->writers[kind], key, &result, lab->now);
	json_object_put(body);
}

static void record_events(struct lab *lab)
{
	struct outbox outbox = reconcile_take_outbox(lab->reconcile);

	for (size_t i = 0; i < outbox.n; i++)
		if (outbox.items[i].type == OUTBOX_EVENT)
			buf_printf(&lab->events, "%s; ", outbox.items[i].reason);
	outbox_fini(&outbox);
}

static void run(struct lab *lab, usec_t time)
{
	struct write_request step;
	const char *key;

	for (usec_t end = lab->now + time; lab->now < end; lab->now += 10 * MS) {
		for (unsigned i = 0; i < RECONCILE_TARGET_COUNT; i++) {
			while (writer_fsm_next(lab->writers[i], lab->now, &key, &step)) {
				_cleanup_free_ char *copy = xstrdup(key);

				respond(lab, i, copy, &step);
				write_request_fini(&step);
			}
		}
		record_events(lab);
	}
}

static void expect(struct buf *out, const char *text)
{
	if (strcmp(buf_str(out), text) != 0)
		fail_msg("expected \"%s\", not \"%s\"", text, buf_str(out));
	buf_clear(out);
}

/* ---- reasons in conditions and Events ---- */

#define POOL(addresses)                                                                            \
	{                                                                                          \
		API_IPADDRESSPOOL, "{'metadata':{'namespace':'" NS                                 \
				   "','name':'pool'},'spec':{'addresses':[" addresses "]}}"        \
	}
#define SERVICE(name, meta, spec, ingress)                                                         \
	{                                                                                          \
		API_SERVICE,                                                                       \
			"{'metadata':{'namespace':'d','name':'" name "'" meta "},'spec':{" spec    \
			"},'status':{'loadBalancer':{'ingress':[" ingress "]}}}"                   \
	}
#define ANNOTATED(key, value) ",'annotations':{'" key "':'" value "'}"
#define LB                    "'type':'LoadBalancer','clusterIP':'10.9.0.1'"
#define DUAL(policy)                                                                               \
	LB ",'clusterIPs':['10.9.0.1','fd00::1'],'ipFamilies':['IPv4','IPv6'],'"                   \
	   "ipFamilyPolicy':'" policy "'"
#define SHARES      ANNOTATED("metallb.io/allow-shared-ip", "k")
#define LOCAL       ",'externalTrafficPolicy':'Local','selector':{'app':'web'}"
#define IP(address) "{'ip':'" address "'}"
#define V4          POOL("'192.0.2.1/32'")

static const struct reason_case {
	const char *patches, *events;
	struct {
		enum api_kind kind;
		const char *json;
	} objects[OBJECTS_MAX];
} reason_cases[] = {
	{"web: 192.0.2.1 Allocated; ", "IPAllocated; ", {V4, SERVICE("web", "", LB, "")}},
	{"web: - NoPools; ", "AllocationFailed; ", {SERVICE("web", "", LB, "")}},
	{"web: - NoClusterIP; ",
	 "AllocationFailed; ",
	 {V4, SERVICE("web", "", "'type':'LoadBalancer'", "")}},
	{"web: - NotEnoughClusterIPs; ",
	 "not enough clusterips; ",
	 {V4, SERVICE("web", "", LB ",'ipFamilyPolicy':'RequireDualStack'", "")}},
	{"old: - Allocated; web: - PoolExhausted; ",
	 "AllocationFailed; ",
	 {V4, SERVICE("web", "", LB, ""), SERVICE("old", "", LB, IP("192.0.2.1"))}},
	{"web: - InvalidRequest; ",
	 "LoadBalancerFailed; ",
	 {V4, SERVICE("web", ANNOTATED("metallb.io/loadBalancerIPs", "x"), LB, IP("192.0.2.1"))}},
	{"web: - NoMatchingPool; ",
	 "AllocationFailed; ",
	 {V4, SERVICE("web", ANNOTATED("metallb.io/address-pool", "x"), LB, "")}},
	{"web: - BlockedByExternalIPs; ",
	 "AllocationFailed; ",
	 {V4, SERVICE("web", "", LB, ""),
	  SERVICE("old", "", "'type':'ClusterIP','externalIPs':['192.0.2.1']", "")}},
	{"old: - Allocated; web: - IPInUse; ",
	 "AllocationFailed; ",
	 {V4, SERVICE("web", "", LB ",'loadBalancerIP':'192.0.2.1'", ""),
	  SERVICE("old", "", LB, IP("192.0.2.1"))}},
	{"old: - Allocated; web: - SharingConflict; ",
	 "AllocationFailed; ",
	 {V4, SERVICE("web", SHARES, LB LOCAL, ""), SERVICE("old", SHARES, LB, IP("192.0.2.1"))}},
	{"web: - InvalidRequest; ",
	 "AllocationFailed; ",
	 {V4, SERVICE("web", ANNOTATED("metallb.io/loadBalancerIPs", "x"), LB, "")}},
	{"web: 192.0.2.1 PartiallyAllocated; ",
	 "IPAllocated; ",
	 {V4, SERVICE("web", "", DUAL("PreferDualStack"), "")}},
	{"web: - PartiallyAllocated; ",
	 "AdditionalAssignFailed; ",
	 {V4, SERVICE("web", "", DUAL("PreferDualStack"), IP("192.0.2.1"))}},
	{"web: 192.0.2.1 fd00:1::1 Allocated; ",
	 "IPAllocated; ",
	 {POOL("'192.0.2.1/32','fd00:1::1/128'"),
	  SERVICE("web", "", DUAL("RequireDualStack"), IP("192.0.2.1"))}},
	{"old: - Allocated; web: none PoolExhausted; ",
	 "ClearAssignment; AllocationFailed; DuplicateAllocation; DuplicateAllocation; ",
	 {V4, SERVICE("web", "", LB, IP("192.0.2.1")), SERVICE("old", "", LB, IP("192.0.2.1"))}},
	{"web: 192.0.2.1 ConfigurationChanged Allocated; ",
	 "ClearAssignment; IPAllocated; ",
	 {V4, SERVICE("web", "", LB, IP("198.51.100.1"))}},
	{"web: 192.0.2.1 Allocated; ",
	 "nolbIPsIPFamily; IPAllocated; ",
	 {V4, SERVICE("web", "", LB, IP("nonsense"))}},
	{"",
	 "noclusterIPsIPFamily; ",
	 {V4, SERVICE("web", "", "'type':'LoadBalancer','clusterIP':'x'", IP("192.0.2.1"))}},
	{"web: 192.0.2.1 Allocated; ",
	 "NodeIPAllocated; IPAllocated; ",
	 {V4,
	  SERVICE("web", ANNOTATED("metallb.io/loadBalancerIPs", "192.0.2.1"), LB, ""),
	  {API_NODE, "{'metadata':{'name':'n'},'status':{'addresses':[{'type':'InternalIP',"
		     "'address':'192.0.2.1'}]}}"}}},
	{"web: 192.0.2.1 Allocated; ",
	 "NodeIPAllocated; IPAllocated; ",
	 {V4,
	  SERVICE("web", "", LB, ""),
	  {API_NODE, "{'metadata':{'name':'n'},'status':{'addresses':[{'type':'InternalIP',"
		     "'address':'192.0.2.1'}]}}"}}},
	{"web: 192.0.2.1 Allocated; ",
	 "deprecatedAnnotation; IPAllocated; ",
	 {V4, SERVICE("web", ANNOTATED("metallb.universe.tf/address-pool", "pool"), LB, "")}},
	/* A speaker that starts late reports its subnet and its route for the VIP at once. */
	{"web: 192.0.2.2 Allocated; ",
	 "IPDeclined; IPAllocated; ",
	 {POOL("'192.0.2.2-192.0.2.3'"),
	  {API_SERVICE,
	   "{'metadata':{'namespace':'d','name':'web'},'spec':{" LB "},'status':{'loadBalancer':{"
	   "'ingress':[{'ip':'192.0.2.3'}]},'conditions':[{'type':'metallb.io/Allocated',"
	   "'status':'True','message':'192.0.2.3 from pool pool','lastTransitionTime':"
	   "'1970-01-02T00:00:00Z'},{'type':'metallb.io/Provisional','message':'192.0.2.3'}]}}"},
	  {API_CONFIGURATIONSTATE,
	   "{'metadata':{'namespace':'" NS "','name':'speaker-n'},'status':{'health':{"
	   "'subnets':['192.0.2.0/30'],'announcedVIPs':['192.0.2.3']}}}"}}},
	{"", "", {V4, SERVICE("web", "", LB ",'loadBalancerClass':'x/y'", "")}},
	{"web: none; ", "", {V4, SERVICE("web", "", "'type':'ClusterIP'", IP("192.0.2.1"))}},
};

/* The golden value of a stored format; see docs/reference/events.md. */
static void test_allocated_message_of_two_ips(void **ctx)
{
	static const struct {
		enum api_kind kind;
		const char *json;
	} pool = POOL("'192.0.2.1/32','2001:db8::1/128'"),
	  web = SERVICE("web", "", DUAL("RequireDualStack"), "");
	struct lab *lab = lab_new();

	(void)ctx;
	put(lab, pool.kind, pool.json);
	put(lab, web.kind, web.json);
	mark_synced(lab);
	run(lab, 100 * MS);
	expect(&lab->messages, "192.0.2.1 from pool pool, 2001:db8::1 from pool pool");
	lab_free(lab);
}

static const char *first_pending(const struct lab *lab)
{
	return reconcile_next_pending(lab->reconcile, &(size_t){0});
}

static void test_warning_repeats_while_pending(void **ctx)
{
	static const struct {
		enum api_kind kind;
		const char *json;
	} web = SERVICE("web", "", LB, ""), served = SERVICE("web", "", LB, IP("192.0.2.1")),
	  foreign = SERVICE("other", "", LB ",'loadBalancerClass':'x/y'", ""),
	  v6 = POOL("'fd00:1::1/128'"), v4 = V4;
	struct lab *lab = lab_new();

	(void)ctx;
	put(lab, foreign.kind, foreign.json);
	put(lab, web.kind, web.json);
	mark_synced(lab);
	run(lab, S);
	expect(&lab->events, "AllocationFailed; ");
	assert_string_equal(first_pending(lab), "d/web");
	run(lab, 900 * S);
	expect(&lab->events, "AllocationFailed; ");
	put(lab, v6.kind, v6.json);
	run(lab, 590 * S);
	expect(&lab->events, "AllocationFailed; ");
	run(lab, 320 * S);
	expect(&lab->events, "AllocationFailed; ");
	put(lab, v4.kind, v4.json);
	put(lab, served.kind, served.json);
	run(lab, 1000 * S);
	assert_null(strstr(buf_str(&lab->events), "AllocationFailed"));
	assert_null(first_pending(lab));
	lab_free(lab);
}

/* The latest Event names the current cause, even if an older Event has named it too. */
static void test_event_for_a_cause_that_returns(void **ctx)
{
	static const struct {
		enum api_kind kind;
		const char *json;
	} v4 = V4,
	  loses = SERVICE("web", ANNOTATED("metallb.io/ip-allocated-from-pool", "pool"),
			  LB ",'loadBalancerIP':'192.0.2.9'", IP("192.0.2.9")),
	  other = SERVICE("web", "", LB ",'loadBalancerIP':'192.0.2.8'", ""),
	  again = SERVICE("web", "", LB ",'loadBalancerIP':'192.0.2.9'", "");
	struct lab *lab = lab_new();

	(void)ctx;
	put(lab, v4.kind, v4.json);
	put(lab, loses.kind, loses.json);
	mark_synced(lab);
	run(lab, 60 * S);
	expect(&lab->events, "ClearAssignment; AllocationFailed; ");
	put(lab, other.kind, other.json);
	run(lab, 60 * S);
	expect(&lab->events, "AllocationFailed; ");
	put(lab, again.kind, again.json);
	run(lab, 60 * S);
	expect(&lab->events, "AllocationFailed; ");
	lab_free(lab);
}

/* The alert MetalLBStaleConfig depends on it. */
static void test_invalid_secret_is_exported(void **)
{
	struct lab *lab = lab_new();
	_cleanup_(json_putp) json_object *errors = json_new("[]");

	config_state_add_error(errors, "", "", "about no object");
	config_state_add_error(errors, "Secret", "tor", "is missing");
	mark_synced(lab);
	reconcile_set_extra_errors(lab->reconcile, errors);
	run(lab, S);
	json_object *exported = reconcile_metrics(lab->reconcile).config_errors;

	assert_int_equal(json_length(exported), 1);
	assert_true(json_is(json_item(exported, 0), "name", "tor"));
	lab_free(lab);
}

static void test_reasons(void **ctx)
{
	(void)ctx;
	for (size_t i = 0; i < ARRAY_SIZE(reason_cases); i++) {
		const struct reason_case *c = &reason_cases[i];
		struct lab *lab = lab_new();

		for (size_t k = 0; k < OBJECTS_MAX && c->objects[k].json; k++)
			put(lab, c->objects[k].kind, c->objects[k].json);
		run(lab, 100 * MS);
		expect(&lab->patches, ""); /* The cache is not synced yet. */
		mark_synced(lab);
		run(lab, 100 * MS);
		expect(&lab->patches, c->patches);
		expect(&lab->events, c->events);
		lab_free(lab);
	}
}

static void test_reasons_are_complete(void **ctx)
{
	(void)ctx;
	for (int r = ASSIGNER_NO_REASON + 1; r < ASSIGNER_REASON_COUNT; r++) {
		const char *text = assigner_reason_text((enum assigner_reason)r);
		_cleanup_free_ char *word = xasprintf(" %s; ", text);
		bool has_case = false;

		for (size_t i = 0; i < ARRAY_SIZE(reason_cases); i++) {
			_cleanup_free_ char *all =
				xasprintf("%s %s", reason_cases[i].patches, reason_cases[i].events);

			has_case |= strstr(all, word) != NULL;
		}
		if (!has_case)
			fail_msg("no case for the reason %s", text);
	}
}

/* ---- reacting to object changes ---- */

static void put_service(struct lab *lab, const char *name, const char *ingress)
{
	_cleanup_free_ char *text =
		xasprintf("{'metadata':{'namespace':'d','name':'%s','uid':'%s'},'spec':{" LB
			  "},'status':{'loadBalancer':{'ingress':[%s]}}}",
			  name, name, ingress);

	put(lab, API_SERVICE, text);
}

static void put_pool(struct lab *lab, int generation, const char *addresses, int assigned)
{
	_cleanup_free_ char *text =
		xasprintf("{'metadata':{'namespace':'" NS "','name':'pool','generation':%d},'spec':"
			  "{'addresses':['%s']},'status':{'assignedIPv4':%d,'assignedIPv6':0,'"
			  "availableIPv4':0,"
			  "'availableIPv6':0}}",
			  generation, addresses, assigned);

	put(lab, API_IPADDRESSPOOL, text);
}

/* Only the changed Service is reconciled, and irrelevant changes enqueue nothing. */
static void test_cost(void **ctx)
{
	struct lab *lab = lab_new();

	(void)ctx;
	put_pool(lab, 1, "192.0.2.0/24", 0);
	put(lab, API_NAMESPACE, "{'metadata':{'name':'d'}}");
	put(lab, API_NODE, "{'metadata':{'name':'n'}}");
	for (int i = 0; i < 200; i++) {
		char name[16], ingress[32];

		snprintf(name, sizeof(name), "s%d", i);
		snprintf(ingress, sizeof(ingress), "{'ip':'192.0.2.%d'}", i);
		put_service(lab, name, ingress);
	}
	mark_synced(lab);
	run(lab, 100 * MS);
	assert_int_equal(reconcile_metrics(lab->reconcile).updates, 200 + 1);

	lab->enqueued = 0;
	put_pool(lab, 1, "192.0.2.0/24", 1);
	put(lab, API_NAMESPACE, "{'metadata':{'name':'d','annotations':{'a':'b'}}}");
	put(lab, API_NODE, "{'metadata':{'name':'n','resourceVersion':'9'}}");
	assert_int_equal(lab->enqueued, 0);

	put_service(lab, "new", "");
	run(lab, 100 * MS);
	assert_int_equal(reconcile_metrics(lab->reconcile).updates, 200 + 1 + 1);
	lab_free(lab);
}

/* Edits a pool every 10 ms, and returns the number of rebuilds. */
static uint64_t burst(struct lab *lab, int n_edits)
{
	uint64_t before = reconcile_metrics(lab->reconcile).updates;

	for (int i = 0; i < n_edits; i++) {
		_cleanup_free_ char *addresses = xasprintf("192.0.2.%d/32", i);

		put_pool(lab, 0, addresses, 0);
		run(lab, 10 * MS);
	}
	return reconcile_metrics(lab->reconcile).updates - before;
}

static void test_burst_of_changes(void **)
{
	struct lab *lab = lab_new();

	for (int i = 0; i < 200; i++) {
		_cleanup_free_ char *text =
			xasprintf("{'metadata':{'namespace':'" NS "','name':'p%d'},'spec':{"
				  "'autoAssign':false,'addresses':['10.1.%d.0/24']}}",
				  i, i);

		put(lab, API_IPADDRESSPOOL, text);
	}
	mark_synced(lab);
	run(lab, S);
	assert_int_equal(burst(lab, 3), 3);
	assert_in_range(burst(lab, 200), 1, 25);
	/* The Service waits for the last edit, which no further input pushes through. */
	put_pool(lab, 0, "198.51.100.1/32", 0);
	put_service(lab, "web", "");
	run(lab, 10 * MS);
	expect(&lab->patches, "");
	run(lab, 100 * MS);
	expect(&lab->patches, "web: 198.51.100.1 Allocated; ");
	lab_free(lab);
}

/* Pool status writes are rate limited because every speaker watches the pools. */
static void test_counters(void **ctx)
{
	struct lab *lab = lab_new();
	unsigned written = 0;

	(void)ctx;
	put_pool(lab, 1, "192.0.2.0/24", 0);
	mark_synced(lab);
	run(lab, 3 * S);
	for (int i = 0; i < 50; i++) {
		char name[16];
		_cleanup_free_ char *pool =
			xasprintf("{'metadata':{'namespace':'" NS "','name':'pool','generation':1,"
				  "'resourceVersion':'%d'},'spec':{'addresses':['192.0.2.0/24']}}",
				  i);

		snprintf(name, sizeof(name), "s%d", i);
		put_service(lab, name, "");
		put(lab, API_IPADDRESSPOOL, pool); /* The watch delivers the write. */
		buf_clear(&lab->other_requests);
		run(lab, 100 * MS);
		written += strstr(buf_str(&lab->other_requests), "pool ") != NULL;
		assert_true(i != 2 || written == 1); /* The first write is prompt. */
	}
	assert_in_range(written, 2, 4); /* number of writes in five seconds */
	lab_free(lab);
}

/* A Service from an etcd backup needs no write, but its IP counts in the pool's status. */
static void test_restored_service_is_counted(void **ctx)
{
	struct lab *lab = lab_new();

	(void)ctx;
	put(lab, API_IPADDRESSPOOL,
	    "{'metadata':{'namespace':'" NS
	    "','name':'pool'},'spec':{'addresses':['192.0.2.1/32']},"
	    "'status':{'assignedIPv4':0,'assignedIPv6':0,'availableIPv4':1,'availableIPv6':0}}");
	mark_synced(lab);
	run(lab, 3 * S);
	assert_null(strstr(buf_str(&lab->other_requests), "pool "));
	put(lab, API_SERVICE,
	    "{'metadata':{'namespace':'d','name':'a','annotations':{"
	    "'metallb.io/ip-allocated-from-pool':'pool'}},'spec':{" LB "},"
	    "'status':{'loadBalancer':{'ingress':[{'ip':'192.0.2.1'}]},"
	    "'conditions':[{'type':'" SERVICE_CONDITION_ALLOCATED "','status':'True',"
	    "'reason':'Allocated','message':'192.0.2.1 from pool pool'}]}}");
	run(lab, 3 * S);
	expect(&lab->patches, "");
	assert_non_null(strstr(buf_str(&lab->other_requests), "pool "));
	lab_free(lab);
}

/* Events expire, but the fault lasts until the pool is repaired. */
static void test_invalid_pool_event_repeats(void **ctx)
{
	struct lab *lab = lab_new();

	(void)ctx;
	put_pool(lab, 1, "192.0.2.1/32", 0);
	mark_synced(lab);
	run(lab, 100 * MS);
	put_pool(lab, 2, "nonsense", 0);
	run(lab, 2 * S);
	expect(&lab->events, "ConfigurationError; ");
	run(lab, outbox_repeat_interval(""));
	expect(&lab->events, "ConfigurationError; ");
	put_pool(lab, 3, "192.0.2.1/32", 0);
	run(lab, outbox_repeat_interval(""));
	expect(&lab->events, "");
	lab_free(lab);
}

/* The ConfigurationState lists each error, and does so again after it has been deleted. */
static void test_configuration_state(void **ctx)
{
	static const char error[] = "\"errors\":[{\"kind\":\"IPAddressPool\",\"name\":\"pool\"";
	struct lab *lab = lab_new();

	(void)ctx;
	put_pool(lab, 1, "nonsense", 0);
	put(lab, API_CONFIGURATIONSTATE, "{'metadata':{'namespace':'" NS "','name':'controller'}}");
	mark_synced(lab);
	run(lab, 2 * S);
	assert_non_null(strstr(buf_str(&lab->state), error));
	buf_clear(&lab->state);
	cache_remove(lab->cache, API_CONFIGURATIONSTATE, NS "/controller");
	run(lab, 2 * S);
	assert_non_null(strstr(buf_str(&lab->state), error));
	lab_free(lab);
}

/*
 * An invalid pool keeps its last valid spec. If the pool was never valid, Services keep their IPs.
 */
static void test_invalid_pool(void **ctx)
{
	struct lab *lab = lab_new();

	(void)ctx;
	put_pool(lab, 1, "192.0.2.1-192.0.2.2", 0);
	put_service(lab, "a", "{'ip':'192.0.2.1'}");
	mark_synced(lab);
	run(lab, 100 * MS);
	expect(&lab->patches, "a: - Allocated; ");
	for (int i = 2; i < 4; i++) {
		put_pool(lab, i, "nonsense", 0);
		run(lab, 100 * MS);
		expect(&lab->patches, "");
		assert_true(json_length(reconcile_metrics(lab->reconcile).config_errors) > 0);
	}
	put_service(lab, "b", "");
	run(lab, 100 * MS);
	expect(&lab->patches, "b: 192.0.2.2 Allocated; ");
	put_pool(lab, 4, "198.51.100.1/32", 0);
	/* The operator times out waiting for the watch to deliver its write to Service "a". */
	run(lab, 6 * S);
	assert_false(json_length(reconcile_metrics(lab->reconcile).config_errors) > 0);
	assert_non_null(
		strstr(buf_str(&lab->patches), "a: 198.51.100.1 ConfigurationChanged Allocated; "));
	lab_free(lab);

	/*
	 * Service "a" requests the IP of Service "b". The operator can record that "b" owns the IP
	 * only once the pool is valid.
	 */
	lab = lab_new();
	put_pool(lab, 1, "nonsense", 0);
	put(lab, API_SERVICE,
	    "{'metadata':{'namespace':'d','name':'a','annotations':{'" ANNOTATION_FROM_POOL
	    "':'pool','" ANNOTATION_IPS "':'192.0.2.2'}},'spec':{" LB
	    "},'status':{'loadBalancer':{'ingress':[" IP("192.0.2.1") "]}}}");
	put(lab, API_SERVICE,
	    "{'metadata':{'namespace':'d','name':'b','annotations':{'" ANNOTATION_FROM_POOL
	    "':'pool'}},'spec':{" LB
	    "},'status':{'loadBalancer':{'ingress':[" IP("192.0.2.2") "]}}}");
	mark_synced(lab);
	run(lab, 100 * MS);
	expect(&lab->patches, "");
	put_pool(lab, 2, "192.0.2.0/24", 0);
	run(lab, 100 * MS);
	expect(&lab->patches, "a: none ConfigurationChanged IPInUse; b: - Allocated; ");
	lab_free(lab);
}

/*
 * The operator records the existing IPs of Services starting with the oldest Service, regardless of
 * the order of the work queue.
 */
static void test_adoption_precedes_queued_work(void **ctx)
{
	struct lab *lab = lab_new();

	(void)ctx;
	put_pool(lab, 1, "nonsense", 0);
	mark_synced(lab);
	run(lab, 100 * MS);
	for (int year = 2021; year >= 2020; year--) {
		_cleanup_free_ char *text =
			xasprintf("{'metadata':{'namespace':'d','name':'s%d','creationTimestamp':"
				  "'%d-01-01T00:00:00Z'},'spec':{" LB "},'status':{'loadBalancer':"
				  "{'ingress':[{'ip':'192.0.2.1'}]}}}",
				  year, year);

		put(lab, API_SERVICE, text);
	}
	put_pool(lab, 2, "192.0.2.1-192.0.2.2", 0);
	run(lab, 100 * MS);
	if (!strstr(buf_str(&lab->patches), "s2020: - Allocated") ||
	    !strstr(buf_str(&lab->patches), "s2021: 192.0.2.2"))
		fail_msg("%s", buf_str(&lab->patches));
	lab_free(lab);
}

static void test_a_draining_leader_stops_allocating(void **ctx)
{
	struct lab *lab = lab_new();

	(void)ctx;
	put_pool(lab, 1, "192.0.2.0/24", 0);
	mark_synced(lab);
	run(lab, 100 * MS);
	reconcile_drain(lab->reconcile);
	put_service(lab, "late", "");
	run(lab, 4 * S);
	expect(&lab->patches, "");
	lab_free(lab);
}

static void test_external_ips_change_moves_claim(void **ctx)
{
	struct lab *lab = lab_new();

	(void)ctx;
	put_pool(lab, 1, "192.0.2.1-192.0.2.3", 0);
	mark_synced(lab);
	for (int i = 1; i <= 2; i++) {
		_cleanup_free_ char *text =
			xasprintf("{'metadata':{'namespace':'d','name':'other'},'spec':"
				  "{'type':'ClusterIP','externalIPs':['192.0.2.%d']}}",
				  i);

		put(lab, API_SERVICE, text);
		run(lab, 100 * MS);
	}
	put_service(lab, "a", "");
	put_service(lab, "b", "");
	run(lab, 100 * MS);
	expect(&lab->patches, "a: 192.0.2.1 Allocated; b: 192.0.2.3 Allocated; ");
	lab_free(lab);
}

/* If the API server drops Service conditions, the operator stops writing them. */
static void test_dropped_conditions(void **ctx)
{
	struct lab *lab = lab_new();

	(void)ctx;
	lab->drops_conditions = true;
	put_pool(lab, 1, "192.0.2.0/24", 0);
	put_service(lab, "a", "{'ip':'192.0.2.1'}");
	mark_synced(lab);
	run(lab, 100 * MS);
	expect(&lab->patches, "a: - Allocated; ");
	put_service(lab, "b", "");
	run(lab, 100 * MS);
	expect(&lab->patches, "b: 192.0.2.0; ");
	lab_free(lab);
}

static void put_vip_pod(struct lab *lab, const char *ns, const char *vips)
{
	_cleanup_free_ char *text =
		xasprintf("{'metadata':{'namespace':'%s','name':'vip',"
			  "'annotations':{'metallb.io/control-plane-vips':'%s'}}}",
			  ns, vips);

	put(lab, API_POD, text);
}

static void test_control_plane_vip_is_reserved(void **ctx)
{
	struct lab *lab = lab_new();

	(void)ctx;
	put_pool(lab, 1, "192.0.2.1-192.0.2.2", 0);
	put_vip_pod(lab, "kube-system", ",fd00::1,invalid, 192.0.2.1");
	put_vip_pod(lab, "tenant", "192.0.2.2");
	put_service(lab, "a", "");
	mark_synced(lab);
	run(lab, 100 * MS);
	expect(&lab->patches, "a: 192.0.2.2 Allocated; ");

	/* The kubelet replaces the mirror Pod. */
	cache_remove(lab->cache, API_POD, "kube-system/vip");
	put(lab, API_SERVICE,
	    "{'metadata':{'namespace':'d','name':'b'},"
	    "'spec':{" LB ",'loadBalancerIP':'192.0.2.1'}}");
	run(lab, 100 * MS);
	expect(&lab->patches, "b: - InvalidRequest; ");

	cache_remove(lab->cache, API_SERVICE, "d/b");
	put_vip_pod(lab, "kube-system", "192.0.2.9");
	put_service(lab, "c", "");
	run(lab, 100 * MS);
	expect(&lab->patches, "c: 192.0.2.1 Allocated; ");
	lab_free(lab);
}

/* ---- gateways and broadcast addresses ---- */

#define STATE_KEY NS "/speaker-n"
#define SKIPPED                                                                                    \
	"no available IPs: pool pool: 0 of 2 IPv4 in use (skipped: 192.0.2.1 is a default "        \
	"gateway, 192.0.2.3 is a broadcast address)"

static void put_report(struct lab *lab, const char *health)
{
	_cleanup_free_ char *text =
		xasprintf("{'metadata':{'namespace':'" NS "','name':'speaker-n'},"
			  "'status':{'health':{'node':'n'%s}}}",
			  health);

	put(lab, API_CONFIGURATIONSTATE, text);
}

/* Returns a lab whose pool has 192.0.2.1 and 192.0.2.3. No ConfigurationState is listed yet. */
static struct lab *network_lab_new(void)
{
	static const struct {
		enum api_kind kind;
		const char *json;
	} pool = POOL("'192.0.2.1/32','192.0.2.3/32'");
	struct cache_subscription subscriptions[RECONCILE_KINDS_MAX];
	struct lab *lab = lab_new();

	put(lab, pool.kind, pool.json);
	put(lab, API_NODE, "{'metadata':{'name':'n'}}");
	for (size_t i = reconcile_watched_kinds(lab->reconcile, subscriptions); i-- > 0;)
		if (subscriptions[i].kind != API_CONFIGURATIONSTATE)
			cache_set_listed(lab->cache, subscriptions[i].kind);
	return lab;
}

static void test_allocation_does_not_wait_for_reports(void **ctx)
{
	struct lab *lab = network_lab_new();

	(void)ctx;
	put_service(lab, "a", "");
	run(lab, 10 * MS);
	expect(&lab->patches, "a: 192.0.2.1 Allocated; ");
	/* Neither a /31 nor an IPv6 subnet has a broadcast address. */
	put_report(lab, ",'subnets':['192.0.2.2/31','c000:200::/30','x'],'defaultGateways':['x']");
	put_service(lab, "b", "");
	run(lab, 100 * MS);
	expect(&lab->patches, "b: 192.0.2.3 Allocated; ");
	lab_free(lab);
}

static void test_report_outlasts_its_speaker_but_not_its_node(void **ctx)
{
	struct lab *lab = network_lab_new();

	(void)ctx;
	put_report(lab, ",'subnets':['192.0.2.0/30'],'defaultGateways':['192.0.2.1']");
	cache_set_listed(lab->cache, API_CONFIGURATIONSTATE);
	put_service(lab, "a", "");
	run(lab, 100 * MS);
	expect(&lab->patches, "a: - PoolExhausted; ");
	expect(&lab->messages, SKIPPED);
	cache_remove(lab->cache, API_CONFIGURATIONSTATE, STATE_KEY);
	run(lab, 60 * S);
	put_report(lab, "");
	run(lab, 60 * S);
	assert_null(strstr(buf_str(&lab->patches), "192"));
	cache_remove(lab->cache, API_CONFIGURATIONSTATE, STATE_KEY);
	cache_remove(lab->cache, API_NODE, "n");
	run(lab, 60 * S);
	assert_non_null(strstr(buf_str(&lab->patches), "a: 192.0.2.1 Allocated; "));
	lab_free(lab);
}

/* The list of the reports is slow, or never arrives. */
static void test_new_leader_does_not_allocate_the_skipped_ips(void **)
{
	for (int listed = 0; listed <= 1; listed++) {
		struct lab *lab = network_lab_new();

		put(lab, API_SERVICE,
		    "{'metadata':{'namespace':'d','name':'a'},'spec':{" LB "},'status':{"
		    "'conditions':[{'type':'metallb.io/Allocated','status':'False','reason':"
		    "'PoolExhausted','lastTransitionTime':'1970-01-01T01:00:00Z'}]}}");
		on_synced(lab);
		run(lab, 900 * MS);
		expect(&lab->patches, "");
		if (listed) {
			put_report(lab, ",'defaultGateways':['192.0.2.1']");
			cache_set_listed(lab->cache, API_CONFIGURATIONSTATE);
		}
		run(lab, listed ? 10 * MS : 200 * MS);
		expect(&lab->patches,
		       listed ? "a: 192.0.2.3 Allocated; " : "a: 192.0.2.1 Allocated; ");
		lab_free(lab);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_reasons),
		cmocka_unit_test(test_invalid_secret_is_exported),
		cmocka_unit_test(test_allocated_message_of_two_ips),
		cmocka_unit_test(test_warning_repeats_while_pending),
		cmocka_unit_test(test_event_for_a_cause_that_returns),
		cmocka_unit_test(test_reasons_are_complete),
		cmocka_unit_test(test_cost),
		cmocka_unit_test(test_burst_of_changes),
		cmocka_unit_test(test_counters),
		cmocka_unit_test(test_restored_service_is_counted),
		cmocka_unit_test(test_invalid_pool_event_repeats),
		cmocka_unit_test(test_configuration_state),
		cmocka_unit_test(test_invalid_pool),
		cmocka_unit_test(test_adoption_precedes_queued_work),
		cmocka_unit_test(test_a_draining_leader_stops_allocating),
		cmocka_unit_test(test_external_ips_change_moves_claim),
		cmocka_unit_test(test_dropped_conditions),
		cmocka_unit_test(test_control_plane_vip_is_reserved),
		cmocka_unit_test(test_allocation_does_not_wait_for_reports),
		cmocka_unit_test(test_report_outlasts_its_speaker_but_not_its_node),
		cmocka_unit_test(test_new_leader_does_not_allocate_the_skipped_ips),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
