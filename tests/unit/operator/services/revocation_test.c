/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A tenant loses an IP although it makes the operator's writes to its Service fail. The reconciler
 * runs against a model of the API server that stores the tenant's and a victim's Service.
 */
#include <stdio.h>

#include "operator/ipam/request.h"
#include "operator/services/reconcile.h"
#include "tests/unit/support/cache_fill.h"
#include "tests/unit/support/helpers.h"
#include "tests/unit/support/json_patch.h"

#define SEC  USEC_PER_SEC
#define TICK (10 * USEC_PER_MSEC)
#define DAY  (24 * 3600 * USEC_PER_SEC)

#define V4 "192.0.2.1"
#define V6 "2001:db8::1"

#define ANNOTATE(key, value) "{'metadata':{'annotations':{'" key "':" value "}}}"
#define PORT(n)              "{'spec':{'ports':[{'port':" #n "}]}}"
#define REQUEST(ip)          "{'spec':{'loadBalancerIP':'" ip "'}}"
#define DUAL                 "{'spec':{'clusterIPs':['10.9.0.1','fd00::1'],'ipFamilyPolicy':'PreferDualStack'}}"
#define POOL(addresses)      "'addresses':[" addresses "]"
#define ONLY(ns)             ",'serviceAllocation':{'namespaces':['" ns "']}"
#define FIRST                "'" V4 "/32'"
#define SECOND               "'192.0.2.2/32'"
#define BOTH_FAMILIES        FIRST ",'" V6 "/128'"

enum { TENANT, VICTIM, SERVICES };

/* How the API server treats the operator's writes to the tenant's Service. */
enum obstacle {
	NO_OBSTACLE,
	ANNOTATIONS_FULL, /* It rejects writes that set annotations. */
	OBJECT_FULL,      /* It rejects writes that add anything. */
	EDIT_RACE,        /* The tenant edits the Service ahead of each write. */
	ALL_DENIED,
};

static struct cluster {
	json_object *services[SERVICES];
	const char *pool; /* the spec, or NULL */
	enum obstacle obstacle;
	bool restarts;       /* The leader changes after each successful write. */
	const char *race[2]; /* the tenant's alternating edits for EDIT_RACE */
	unsigned version, n_requests;
	struct buf events;
	usec_t now;
	struct reconcile *reconcile;
	struct cache *cache;
	struct writer_fsm *writer;
} c;

/* ---- the operator ---- */

static void on_enqueue(void *user, enum reconcile_target target, const char *key)
{
	(void)user;
	if (target == RECONCILE_SERVICES)
		writer_fsm_enqueue(c.writer, key, c.now);
}

static void on_change(void *user, enum api_kind kind, const char *key, void *before, void *after)
{
	(void)user;
	reconcile_changed(c.reconcile, kind, key, before, after, c.now, DAY + c.now);
}

static void on_synced(void *user)
{
	(void)user;
	reconcile_synced(c.reconcile, c.now, DAY + c.now);
}

static void deliver(enum api_kind kind, json_object *json)
{
	struct err err = {0};
	struct api_object *obj = api_decode(kind, json, &err);

	if (!obj)
		fail_msg("%s", err.msg);
	cache_put(c.cache, obj);
}

static void put_pool(const char *name, const char *spec)
{
	_cleanup_free_ char *text =
		xasprintf("{'metadata':{'namespace':'n','name':'%s','generation':%u},'spec':{%s}}",
			  name, ++c.version, spec);
	_cleanup_(json_putp) json_object *pool = json_tokener_parse(text);

	deliver(API_IPADDRESSPOOL, pool);
}

static void set_pool(const char *spec)
{
	c.pool = spec;
	if (spec)
		put_pool("pool", spec);
	else
		cache_remove(c.cache, API_IPADDRESSPOOL, "n/pool");
}

static void operator_stop(void)
{
	writer_fsm_free(c.writer);
	reconcile_free(c.reconcile);
	cache_free(c.cache);
}

static void operator_restart(void)
{
	struct cache_subscription kinds[RECONCILE_KINDS_MAX];

	operator_stop();
	c.reconcile = reconcile_new(&(struct reconcile_spec){
		.ns = "n", .pod_name = "", .lb_class = "", .enqueue = on_enqueue});
	struct writer_spec spec = reconcile_writer_spec(c.reconcile, RECONCILE_SERVICES);
	size_t n = reconcile_watched_kinds(c.reconcile, kinds);

	c.writer = writer_fsm_new(&spec, NULL);
	c.cache = cache_new(&(struct cache_spec){kinds, n, false, on_change, on_synced});
	reconcile_set_cache(c.reconcile, c.cache);
	put_pool("reserve", POOL("'203.0.113.0/24'") ",'autoAssign':false");
	put_pool("invalid", POOL("'typo'"));
	if (c.pool)
		put_pool("pool", c.pool);
	for (int k = 0; k < SERVICES; k++)
		if (c.services[k])
			deliver(API_SERVICE, c.services[k]);
	for (size_t i = 0; i < n; i++)
		cache_set_listed(c.cache, kinds[i].kind);
}

/* ---- the API server ---- */

/* Patches a Service, creating it if necessary, and delivers the watch event. */
static void edit(int k, const char *text)
{
	_cleanup_(json_putp) json_object *patch = json_tokener_parse(text);
	const char *ns = k == TENANT ? "tenant" : "victim";
	char version[16];

	assert_non_null(patch);
	if (!c.services[k])
		c.services[k] = json_new(
			"{'metadata':{'namespace':%s, 'name':'web', 'uid':%s}, 'spec':{'type':"
			"'LoadBalancer', 'clusterIP':'10.9.0.1', 'ports':[{'port':%d}]}}",
			ns, ns, k == TENANT ? 81 : 80);
	json_merge_patch(c.services[k], patch);
	snprintf(version, sizeof(version), "%u", ++c.version);
	json_set(kube_json_get(c.services[k], "metadata"), "{'resourceVersion':%s}", version);
	deliver(API_SERVICE, c.services[k]);
}

/* Returns the HTTP status. */
static int execute(int k, struct write_request *request)
{
	_cleanup_(json_putp) json_object *patch = json_tokener_parse(buf_str(&request->body));
	enum obstacle obstacle = k == TENANT ? c.obstacle : NO_OBSTACLE;

	c.n_requests++;
	if (obstacle == ALL_DENIED)
		return 403;
	if (obstacle == EDIT_RACE)
		edit(k, c.race[0] ? c.race[c.n_requests % 2] : "{}");
	if (request->verb == WRITER_JSON_PATCH) {
		json_object *patched = json_patched(c.services[k], patch);

		if (!patched)
			return 422;
		json_object_put(c.services[k]);
		c.services[k] = patched;
		edit(k, "{}");
		return 200;
	}
	if (strcmp(kube_meta_str(patch, "resourceVersion"),
		   kube_meta_str(c.services[k], "resourceVersion")) != 0)
		return 409;
	if (obstacle == ANNOTATIONS_FULL && json_at(patch, "metadata", "annotations"))
		return 422;
	if (obstacle == OBJECT_FULL)
		return 500;
	edit(k, buf_str(&request->body));
	return 200;
}

static void tick(void)
{
	struct write_request request;
	const char *key;
	bool written = false;

	c.now += TICK;
	if (writer_fsm_next(c.writer, c.now, &key, &request)) {
		int k = strcmp(key, "tenant/web") == 0 ? TENANT : VICTIM;
		int status = execute(k, &request);

		written = status == 200;
		write_request_fini(&request);
		writer_fsm_done(c.writer, key,
				&(struct kube_result){.ok = written,
						      .status = status,
						      .message = "rejected",
						      .body = written ? c.services[k] : NULL},
				c.now);
	}
	struct outbox outbox = reconcile_take_outbox(c.reconcile);

	for (size_t i = 0; i < outbox.n; i++)
		if (outbox.items[i].type == OUTBOX_EVENT)
			buf_printf(&c.events, "%s: %s\n", outbox.items[i].reason,
				   outbox.items[i].text);
	outbox_fini(&outbox);
	if (written && c.restarts)
		operator_restart();
}

static void run(usec_t duration)
{
	for (usec_t end = c.now + duration; c.now < end;)
		tick();
}

static bool has_ips(int k, const char *expected)
{
	_cleanup_(buf_fini) struct buf text = {0};

	json_for_each (kube_json_get(json_at(c.services[k], "status", "loadBalancer"), "ingress"),
		       entry)
		buf_printf(&text, "%s%s", text.len ? " " : "", kube_json_str(entry, "ip"));
	return strcmp(buf_str(&text), expected) == 0;
}

static void begin(const char *pool)
{
	c = (struct cluster){.pool = pool};
	operator_restart();
}

static void end(void)
{
	operator_stop();
	for (int k = 0; k < SERVICES; k++)
		json_object_put(c.services[k]);
	buf_fini(&c.events);
}

/* The victim has V4 with a sharing key, and the tenant joins it on another port. */
static void share(const char *tenant_patch)
{
	edit(VICTIM, ANNOTATE(ANNOTATION_SHARING, "'key'"));
	run(2 * SEC);
	edit(TENANT, ANNOTATE(ANNOTATION_SHARING, "'key'"));
	edit(TENANT, tenant_patch);
	run(2 * SEC);
}

/* ---- tests ---- */

static const struct revocation {
	const char *name;
	bool shared;             /* Otherwise, the victim waits for the tenant's V4. */
	const char *pool, *spec; /* at the start */
	const char *new_pool;    /* "" deletes the pool; NULL keeps it */
	const char *edits[2];    /* by the tenant */
	const char *kept;        /* the tenant's IPs while it obstructs the writes */
	const char *final;       /* and afterward */
	const char *victim;
} revocations[] = {
	{"pool deleted", false, POOL(FIRST), "{}", "", {NULL}, "", "", ""},
	{"pool given away",
	 false,
	 POOL(FIRST),
	 "{}",
	 POOL(FIRST) ONLY("victim"),
	 {NULL},
	 "",
	 "",
	 V4},
	{"pool moved", false, POOL(FIRST), "{}", POOL(SECOND), {NULL}, "", "192.0.2.2", ""},
	{"IPv4 removed",
	 false,
	 POOL(BOTH_FAMILIES),
	 DUAL,
	 POOL("'" V6 "/128'"),
	 {NULL},
	 V6,
	 V6,
	 ""},
	{"IPv6 removed", false, POOL(BOTH_FAMILIES), DUAL, POOL(FIRST), {NULL}, V4, V4, ""},
	{"other IP requested",
	 false,
	 POOL(FIRST),
	 "{}",
	 NULL,
	 {REQUEST("203.0.113.1")},
	 "",
	 "203.0.113.1",
	 V4},
	{"port conflict", true, POOL(FIRST), "{}", NULL, {PORT(80)}, "", "", V4},
	{"port conflict, second IP",
	 true,
	 POOL(FIRST "," SECOND),
	 REQUEST(V4),
	 NULL,
	 {PORT(80), "{'spec':{'loadBalancerIP':null}}"},
	 "",
	 "192.0.2.2",
	 V4},
	{"other sharing key",
	 true,
	 POOL(FIRST),
	 "{}",
	 NULL,
	 {ANNOTATE(ANNOTATION_SHARING, "'x'")},
	 "",
	 "",
	 V4},
	/* These edits would otherwise make the operator leave the status alone. */
	{"port conflict, invalid request",
	 true,
	 POOL(FIRST),
	 "{}",
	 NULL,
	 {PORT(80), ANNOTATE(ANNOTATION_IPS, "'typo'")},
	 "",
	 "",
	 V4},
	{"port conflict, cluster IP with leading zeros",
	 true,
	 POOL(FIRST),
	 "{}",
	 NULL,
	 {PORT(80), "{'spec':{'clusterIPs':['10.9.0.1','fd00::00001']}}"},
	 "",
	 "",
	 V4},
	{"pool given away, invalid pool named",
	 false,
	 POOL(BOTH_FAMILIES),
	 DUAL,
	 POOL(FIRST) ONLY("victim"),
	 {ANNOTATE(ANNOTATION_FROM_POOL, "'invalid'")},
	 "",
	 "",
	 V4},
	{"pool given away, IP from MetalLB",
	 false,
	 POOL(FIRST),
	 "{}",
	 POOL(FIRST) ONLY("victim"),
	 {"{'status':{'conditions':null}}", ANNOTATE(ANNOTATION_FROM_POOL, "null")},
	 "",
	 "",
	 V4},
};

static void check_revocation(const struct revocation *r, enum obstacle obstacle, bool restarts)
{
	begin(r->pool);
	if (r->shared) {
		share(r->spec);
	} else {
		edit(TENANT, r->spec);
		run(SEC);
		edit(VICTIM, REQUEST(V4));
		run(SEC);
	}
	assert_true(has_ips(TENANT, V4) || has_ips(TENANT, V4 " " V6));
	c.obstacle = obstacle;
	c.restarts = restarts;
	for (size_t i = 0; i < ARRAY_SIZE(r->edits) && r->edits[i]; i++)
		edit(TENANT, r->edits[i]);
	if (r->new_pool)
		set_pool(*r->new_pool ? r->new_pool : NULL);
	if (restarts)
		operator_restart();
	run(SEC / 2);
	bool revoked = has_ips(TENANT, obstacle ? r->kept : r->final) && has_ips(VICTIM, r->victim);

	c.obstacle = NO_OBSTACLE;
	run(5 * SEC);
	if (!revoked || !has_ips(TENANT, r->final) || !has_ips(VICTIM, r->victim))
		fail_msg("%s, obstacle %d, restarts %d: revoked %d, %s", r->name, obstacle,
			 restarts, revoked, json_object_to_json_string(c.services[TENANT]));
	end();
}

static void test_revocations(void **state)
{
	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(revocations); i++)
		for (enum obstacle obstacle = NO_OBSTACLE; obstacle < ALL_DENIED; obstacle++)
			for (int restarts = 0; restarts <= 1; restarts++)
				check_revocation(&revocations[i], obstacle, restarts);
}

/* After the first removal, the status lists fewer IPs than the Allocated condition. */
static void test_the_families_are_revoked_in_turn(void **state)
{
	(void)state;
	begin(POOL(BOTH_FAMILIES));
	edit(TENANT, DUAL);
	run(SEC);
	c.obstacle = OBJECT_FULL;
	set_pool(POOL(FIRST));
	run(100 * SEC); /* lets the backoff grow */
	assert_true(has_ips(TENANT, V4));
	set_pool(NULL);
	operator_restart();
	run(SEC / 2);
	assert_true(has_ips(TENANT, ""));
	end();
}

/* The conflict is gone whenever the operator would repeat its write. */
static void test_a_flapping_conflict(void **state)
{
	(void)state;
	begin(POOL(FIRST));
	share("{}");
	c.obstacle = EDIT_RACE;
	c.race[0] = c.race[1] = PORT(81);
	for (int i = 0; i < 5; i++) {
		edit(TENANT, PORT(80));
		run(SEC / 10);
	}
	assert_true(has_ips(TENANT, "") && has_ips(VICTIM, V4));
	end();
}

static void test_loop_protection_does_not_delay_a_revocation(void **state)
{
	(void)state;
	begin(POOL(FIRST));
	share("{}");
	for (int i = 0; i < 400; i++) {
		edit(TENANT, ANNOTATE(ANNOTATION_FROM_POOL, "null"));
		run(SEC / 10);
	}
	c.obstacle = ANNOTATIONS_FULL;
	edit(TENANT, PORT(80));
	run(SEC / 2);
	assert_true(has_ips(TENANT, ""));
	end();
}

/* The removal writes no allocation history, and the new leader has to derive it. */
static void test_undoing_a_pool_change_restores_the_ip(void **state)
{
	(void)state;
	begin(POOL(FIRST));
	edit(TENANT, "{}");
	run(SEC);
	c.obstacle = EDIT_RACE;
	set_pool(POOL(SECOND));
	run(SEC / 2);
	assert_true(has_ips(TENANT, ""));
	c.obstacle = NO_OBSTACLE;
	operator_restart();
	run(SEC);
	assert_true(has_ips(TENANT, "192.0.2.2"));
	set_pool(POOL(FIRST "," SECOND));
	run(SEC);
	assert_true(has_ips(TENANT, V4));
	end();
}

/* The annotation with the last IPs is no substitute, because this pool has autoAssign: false. */
static void test_undoing_a_pool_change_right_after_the_removal(void **state)
{
	(void)state;
	begin(POOL(FIRST));
	edit(TENANT, "{}");
	run(SEC);
	c.obstacle = EDIT_RACE;
	set_pool(NULL);
	run(SEC / 2);
	assert_true(has_ips(TENANT, ""));
	c.obstacle = NO_OBSTACLE;
	set_pool(POOL(FIRST) ",'autoAssign':false");
	operator_restart();
	run(SEC);
	assert_true(has_ips(TENANT, V4));
	end();
}

/* A removal has no resourceVersion, so it may arrive after any other change. */
static void test_a_late_removal_changes_nothing(void **state)
{
	static const char *const changes[] = {
		"{'metadata':{'uid':'new'}}",
		"{'status':{'loadBalancer':{'ingress':[{'ip':'192.0.2.2'}]}}}",
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(changes); i++) {
		begin(POOL(FIRST));
		edit(TENANT, "{}");
		run(SEC);
		c.obstacle = ALL_DENIED;
		set_pool(NULL);
		run(SEC);
		struct write_request request;
		const char *key;

		assert_true(writer_fsm_next(c.writer, c.now + 100 * SEC, &key, &request));
		c.obstacle = NO_OBSTACLE;
		edit(TENANT, changes[i]);
		assert_int_equal(execute(TENANT, &request), 422);
		write_request_fini(&request);
		end();
	}
}

static void test_a_rejected_removal_is_reported(void **state)
{
	(void)state;
	begin(POOL(FIRST));
	edit(TENANT, "{}");
	run(SEC);
	c.obstacle = ALL_DENIED;
	set_pool(POOL(FIRST) ONLY("victim"));
	edit(VICTIM, "{}");
	c.n_requests = 0;
	run(300 * SEC);
	assert_true(has_ips(TENANT, V4) && has_ips(VICTIM, ""));
	assert_non_null(strstr(buf_str(&c.events), "IPRemovalFailed: failed to remove " V4));
	assert_in_range(c.n_requests, 10, 30);
	c.obstacle = NO_OBSTACLE;
	run(61 * SEC);
	assert_true(has_ips(TENANT, "") && has_ips(VICTIM, V4));
	end();
}

/* Naming the pool that the Service already uses is no request to move. */
static void test_undoing_a_change_of_a_named_pool_restores_the_ip(void **state)
{
	(void)state;
	begin(POOL(FIRST));
	edit(TENANT, ANNOTATE(ANNOTATION_POOL, "'pool'"));
	run(SEC);
	set_pool(POOL(SECOND));
	run(SEC);
	assert_true(has_ips(TENANT, "192.0.2.2"));
	set_pool(POOL(FIRST "," SECOND));
	run(SEC);
	assert_true(has_ips(TENANT, V4));
	end();
}

static void test_writing_the_history_keeps_foreign_conditions(void **state)
{
	(void)state;
	begin(POOL(FIRST));
	edit(TENANT, "{'status':{'conditions':[{'type':'Foreign','status':'True'}]}}");
	run(SEC);
	set_pool(POOL(SECOND));
	run(SEC);
	const char *conditions =
		json_object_to_json_string(json_at(c.services[TENANT], "status", "conditions"));

	assert_non_null(strstr(conditions, "ConfigurationChanged"));
	assert_non_null(strstr(conditions, "Foreign"));
	end();
}

/* A later move takes one write, so the Service is never without an IP. */
static void test_a_successful_write_resets_the_failures(void **state)
{
	(void)state;
	begin(POOL(FIRST));
	c.obstacle = ALL_DENIED;
	edit(TENANT, "{}");
	run(5 * SEC);
	c.obstacle = NO_OBSTACLE;
	run(20 * SEC);
	assert_true(has_ips(TENANT, V4));
	c.n_requests = 0;
	set_pool(POOL(SECOND));
	run(SEC);
	assert_true(has_ips(TENANT, "192.0.2.2"));
	assert_int_equal(c.n_requests, 1);
	end();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_revocations),
		cmocka_unit_test(test_the_families_are_revoked_in_turn),
		cmocka_unit_test(test_a_flapping_conflict),
		cmocka_unit_test(test_loop_protection_does_not_delay_a_revocation),
		cmocka_unit_test(test_undoing_a_pool_change_restores_the_ip),
		cmocka_unit_test(test_undoing_a_pool_change_right_after_the_removal),
		cmocka_unit_test(test_a_late_removal_changes_nothing),
		cmocka_unit_test(test_a_rejected_removal_is_reported),
		cmocka_unit_test(test_undoing_a_change_of_a_named_pool_restores_the_ip),
		cmocka_unit_test(test_writing_the_history_keeps_foreign_conditions),
		cmocka_unit_test(test_a_successful_write_resets_the_failures),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
