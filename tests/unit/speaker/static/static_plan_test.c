/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The static mode's supervisor and plan in clusters of one to four members: reloading, the VIP's
 * lease, stopping, quorum, and the reported status. tests/sim/static_sim.c covers failover.
 */
#include <errno.h>

#include <linux/if.h>
#include <linux/if_arp.h>

#include "metallb/json.h"
#include "metallb/xalloc.h"
#include "speaker/layer2/arp.h"
#include "speaker/layer2/conflict.h"
#include "speaker/static/status.h"
#include "speaker/static/supervisor.h"
#include "tests/sim/mesh.h"
#include "tests/unit/support/fields.h"
#include "tests/unit/support/golden.h"

#define NODES_MAX 4
#define KEY       "AQAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=\n"
#define OTHER_KEY "AgAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=\n"
#define VIP       "vips: [10.0.0.100]\n"

struct host {
	struct static_supervisor s;
	struct links *links;
	struct responder *responder;
	struct bgp_router router;
	const char *settings, *keys; /* file contents; `keys` is NULL if that file is missing */
	usec_t lifetime, leased_at;  /* of the last lease; `lifetime` is 0 after a release */
	int lease_error;
	unsigned tickles;
	struct buf log;
	unsigned forwards;
	bool shutting_down; /* the API server */
	char reason[80];    /* of the last VIP state change */
};

static struct mesh *mesh;
static struct host hosts[NODES_MAX], *const a = &hosts[0], *const b = &hosts[1];
static const char *const names[NODES_MAX] = {"a", "b", "c", "d"};

/* The configuration file of a host is "/NAME", and its key file is "/NAME.key". */
static bool file_get(const char *path, struct buf *out, struct err *err)
{
	const struct host *h = &hosts[path[1] - 'a'];

	buf_clear(out);
	if (path[2] && !h->keys)
		return err_set(err, "missing");
	if (path[2]) {
		buf_add_str(out, h->keys);
		return true;
	}
	buf_printf(out, "keyFile: %s.key\nmembers:\n", path);
	for (size_t i = 0; i < mesh->n; i++)
		buf_printf(out, "- {name: %s, address: 10.0.0.%zu}\n", names[i], i);
	buf_add_str(out, h->settings);
	return true;
}

static bool is_local(void *user, const struct ip *ip)
{
	return ip_eq(ip, &mesh->nodes[(struct host *)user - hosts].addr);
}

static int lease(void *user, const struct ip *vip, usec_t lifetime)
{
	struct host *h = user;

	(void)vip;
	h->lifetime = lifetime;
	h->leased_at = mesh->now;
	return h->lease_error;
}

static void release(void *user, const struct ip *vip)
{
	lease(user, vip, 0);
}

/* Each VIP 10.0.0.N has the client 10.0.1.N. */
static size_t list_clients(void *user, const struct ip *vip, struct static_client *out)
{
	(void)user;
	*out = (struct static_client){{IP_V4, {10, 0, 1, vip->b[3]}}, 40000};
	return 1;
}

static void forward(void *user, const struct ip *vip, const struct ip *to, usec_t duration)
{
	(void)vip;
	(void)to;
	(void)duration;
	((struct host *)user)->forwards++;
}

static void tickle(void *user, const struct ip *vip, const struct static_client *client)
{
	assert_int_equal(client->ip.b[3], vip->b[3]);
	((struct host *)user)->tickles++;
}

static void host_start(size_t i, const char *settings)
{
	static const char *const paths[NODES_MAX] = {"/a", "/b", "/c", "/d"};
	struct mesh_node *net = &mesh->nodes[i];
	struct host *h = &hosts[i];
	struct usable_link usable;

	*h = (struct host){.s = {paths[i], file_get}, .settings = settings, .keys = KEY};
	h->links = links_new(NULL, NULL);
	links_apply(h->links, &(struct nl_event){.type = NL_LINK_NEW,
						 .ifindex = 1,
						 .name = "eth0",
						 .link_type = ARPHRD_ETHER,
						 .has_mac = true,
						 .mac = {2, 0, 0, (uint8_t)i},
						 .flags = IFF_UP | IFF_BROADCAST | IFF_LOWER_UP});
	links_apply(h->links,
		    &(struct nl_event){
			    .type = NL_ADDR_NEW, .ifindex = 1, .ip = net->addr, .prefix = 16});
	h->responder = responder_new(&(struct responder_options){.random = &mesh->random});
	assert_true(links_usable_next(h->links, &(size_t){0}, &usable));
	responder_link_set(h->responder, &usable, mesh->now);
	bgp_router_init(&h->router, &mesh->random, names[i], true);
	struct static_engines engines = {
		h->links,
		h->responder,
		&h->router,
		&mesh->random,
		{is_local, lease, release, forward, list_clients, tickle, h}};

	static_supervisor_start(&h->s, &engines, names[i], static_supervisor_load(&h->s, NULL),
				mesh->now);
	health_free(net->health);
	net->health = h->s.plan->health;
	net->gossip_closed = true;
}

static void host_run(struct host *h)
{
	struct static_plan *p = h->s.plan;
	struct responder_probe result;
	struct l2_frame frame;

	api_health_add(&p->api, h->shutting_down ? READYZ_SHUTDOWN : READYZ_OK, mesh->now);
	api_health_add_etcd(&p->api, READYZ_OK, mesh->now);
	static_supervisor_run(&h->s, mesh->now);
	while (responder_output(h->responder, mesh->now, &frame))
		;
	while (responder_probe_next(h->responder, &result))
		static_plan_probed(p, &result, mesh->now);
	for (const struct outbox_item *item = p->log.items;
	     p->log.n && item < p->log.items + p->log.n; item++) {
		buf_printf(&h->log, "%s\n", item->text);
		if (strcmp(item->text, "VIP state changed") == 0)
			snprintf(h->reason, sizeof(h->reason), "%s", item->pairs[9]);
	}
	outbox_fini(&p->log);
}

static void run(usec_t duration)
{
	for (; duration > 0; duration -= 10 * MS) {
		for (size_t i = 0; i < mesh->n; i++)
			if (!mesh->nodes[i].off)
				host_run(&hosts[i]);
		mesh_run(mesh, 10 * MS);
	}
}

/* Starts `n` members, and waits until member a owns the VIPs. */
static void cluster_start(size_t n, const char *settings)
{
	mesh = mesh_new(n, n, 1);
	for (size_t i = 0; i < n; i++)
		host_start(i, settings);
	run(10 * SEC);
	for (size_t i = 0; i < n; i++) {
		assert_int_equal(hosts[i].lifetime > 0, i == 0);
		buf_clear(&hosts[i].log);
	}
}

static int cluster_stop(void **state)
{
	(void)state;
	for (size_t i = 0; mesh && i < mesh->n; i++) {
		static_supervisor_fini(&hosts[i].s);
		mesh->nodes[i].health = NULL;
		responder_free(hosts[i].responder);
		links_free(hosts[i].links);
		bgp_router_fini(&hosts[i].router);
		buf_fini(&hosts[i].log);
	}
	if (mesh)
		mesh_free(mesh);
	mesh = NULL;
	return 0;
}

/* Checks that the host has exactly this problem, or none if `type` is NULL. */
static void expect_problem(const struct host *h, const char *type, const char *message)
{
	assert_int_equal(table_count(&h->s.problems), type != NULL);
	table_for_each (&h->s.problems, e) {
		assert_string_equal(e->value, type);
		if (!strstr(e->key, message))
			fail_msg("\"%s\" does not contain \"%s\"", e->key, message);
	}
}

/* ---- the lease ---- */

/* Whenever the speaker dies, the VIP stays for the whole grace period, but not much longer. */
static void test_lease_covers_the_grace_period(void **state)
{
	(void)state;
	cluster_start(1, VIP "restartGracePeriod: 7s");
	assert_int_equal(a->lifetime, 8 * SEC);
	for (int i = 0; i < 300; i++) {
		run(10 * MS);
		assert_true(a->leased_at + a->lifetime >= mesh->now + 7 * SEC);
	}
	run(500 * MS);
	static_supervisor_stop(&a->s, mesh->now);
	assert_true(a->leased_at == mesh->now && a->lifetime == 8 * SEC);
}

static void test_failed_lease_moves_the_vip(void **state)
{
	(void)state;
	cluster_start(2, VIP);
	a->lease_error = -EPERM;
	run(5 * SEC);
	expect_problem(a, "KernelError", "VIP 10.0.0.100 (requires NET_ADMIN)");
	assert_true(a->lifetime == 0 && b->lifetime > 0);
}

static void test_move_names_the_state_of_the_api_server(void **state)
{
	(void)state;
	cluster_start(2, VIP);
	a->shutting_down = true;
	run(5 * SEC);
	assert_string_equal(b->reason, "the owner's API server is ShuttingDown");
	assert_int_equal(b->forwards, 1);
}

/* One VIP's text is a prefix of the other's, and each resets only its own clients. */
static void test_tickles_match_the_whole_vip(void **state)
{
	(void)state;
	cluster_start(2, "vips: [10.0.0.10, 10.0.0.100]");
	mesh->nodes[0].off = true;
	run(10 * SEC);
	assert_int_equal(b->tickles, 2 * 5);
}

/* ---- the wire format; see protocol_test.c ---- */

static void test_golden_records(void **state)
{
	static const struct {
		struct api_health api;
		const char *state, *impairment;
	} cases[APISERVER_STATE_COUNT] = {
		[APISERVER_UNKNOWN] = {{{false}}, "00", "01"},
		[APISERVER_READY] = {{{true}, {true}}, "01", "00"},
		[APISERVER_UNSTABLE] = {{{true, .impairment = IMPAIRED_AT_RISK}, {true}},
					"02",
					"01"},
		[APISERVER_NOT_READY] = {{{true, .impairment = IMPAIRED_FORWARDING}, {true}},
					 "03",
					 "02"},
		[APISERVER_SHUTTING_DOWN] = {{{true}, {true}, READYZ_SHUTDOWN}, "04", "03"},
		[APISERVER_DOWN] = {{{true}, {true}, READYZ_REFUSED, true}, "05", "03"},
		[APISERVER_UNAUTHORIZED] = {{{true}, {true}, READYZ_UNAUTHORIZED}, "06", "01"},
	};

	(void)state;
	cluster_start(2, VIP "restartGracePeriod: 7s");
	const struct health_node *node = health_self(b->s.plan->health);

	expect_golden_record(health_find(b->s.plan->health, "a"), RECORD_CONNECTION,
			     "10.0.0.100 10.0.1.100 40000", 11, "9c40 0a000164");
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		_cleanup_free_ char *member = xasprintf(
			"%s 73760083e3613be5 d4f7f593386f2853 000000000000192b 00000000006acfc0",
			cases[i].state);
		_cleanup_free_ char *candidate = xasprintf("%s 0a000001", cases[i].impairment);

		b->s.plan->api = cases[i].api;
		static_plan_run(b->s.plan, mesh->now);
		assert_int_equal(b->s.plan->report.api, i);
		expect_golden_record(node, RECORD_MEMBER, "", 9, member);
		expect_golden_record(node, RECORD_CANDIDATE, "10.0.0.100", 10, candidate);
	}
}

/* The owner reports an API server state and an impairment from a later version. */
static void test_unknown_values_move_nothing(void **state)
{
	const uint8_t member[1 + 5 * 8] = {APISERVER_STATE_COUNT + APISERVER_DOWN};
	const uint8_t candidate[] = {IMPAIRED_DOWN + 1, 10, 0, 0, 9, 0xff};

	(void)state;
	cluster_start(2, VIP);
	health_publish(a->s.plan->health, RECORD_MEMBER, "", member, sizeof(member));
	health_publish(a->s.plan->health, RECORD_CANDIDATE, "10.0.0.100", candidate,
		       sizeof(candidate));
	for (int i = 0; i < 1000; i++) {
		mesh_run(mesh, 10 * MS);
		host_run(b);
	}
	assert_int_equal(static_report_of(health_find(b->s.plan->health, "a")).api,
			 APISERVER_UNKNOWN);
	assert_int_equal(b->lifetime, 0);
}

/* ---- quorum ---- */

/*
 * Cuts off the first `cut` members, which include the owner. Each side has one owner during the
 * partition. Afterward, one owner remains: the majority's, if there was a majority.
 */
static void test_partitions(void **state)
{
	for (size_t n = 2; n <= NODES_MAX; n++)
		for (size_t cut = 1; cut < n; cut++) {
			size_t owners = 0;

			cluster_start(n, VIP);
			for (size_t i = 0; i < cut; i++)
				mesh->nodes[i].partition = 1;
			run(5 * SEC);
			for (size_t i = 0; i < n; i++) {
				size_t side = i < cut ? cut : n - cut;

				assert_int_equal(health_quorum(hosts[i].s.plan->health),
						 2 * side == n  ? QUORUM_HALF
						 : 2 * side > n ? QUORUM_MAJORITY
								: QUORUM_MINORITY);
				assert_int_equal(hosts[i].lifetime > 0, i == 0 || i == cut);
			}
			for (size_t i = 0; i < cut; i++)
				mesh->nodes[i].partition = 0;
			run(5 * SEC);
			for (size_t i = 0; i < n; i++)
				owners += hosts[i].lifetime > 0;
			assert_int_equal(owners, 1);
			if (2 * cut != n)
				assert_true(hosts[2 * cut > n ? 0 : cut].lifetime > 0);
			cluster_stop(state);
		}
}

/* ---- files ---- */

static void test_files_equal(void **state)
{
	struct static_files x = {{"text", 4}, {.n = 1}}, y = x;
	const struct field fields[] = {
		FIELD_TO(struct static_files, text, {"text2", 5}),
		FIELD_TO(struct static_files, text, {NULL}),
		FIELD(struct static_files, keys.keys),
		FIELD(struct static_files, keys.keys[STATIC_KEYS_MAX - 1][STATIC_KEY_LEN - 1]),
		FIELD(struct static_files, keys.n),
	};

	(void)state;
	FIELDS_CHECK(&y, fields, static_files_equal(&x, &y));
}

static void test_reload_needs_two_identical_reads(void **state)
{
	(void)state;
	cluster_start(1, VIP);
	a->settings = VIP "apiServerPort: 1";
	run(SEC);
	a->settings = VIP "apiServerPort: 16443";
	run(SEC);
	assert_int_equal(a->s.plan->cfg->api_port, 6443);
	run(SEC);
	assert_int_equal(a->s.plan->cfg->api_port, 16443);
	run(3 * SEC);
	assert_string_equal(buf_str(&a->log), "configuration reloaded\n");

	/* An invalid key file does not count as a first read of its valid part. */
	a->keys = OTHER_KEY "AA";
	run(SEC);
	a->keys = OTHER_KEY;
	run(SEC);
	assert_int_equal(a->s.applied.keys.keys[0][0], 1);
	run(SEC);
	assert_int_equal(a->s.applied.keys.keys[0][0], 2);
}

static void test_rejected_files_change_nothing(void **state)
{
	static const char *const cases[][3] = {
		{"", KEY, "/a: line 1: vips: is required (keeping the last valid"},
		{VIP, "", "keyFile /a.key: contains no key"},
		{VIP, NULL, "keyFile /a.key: missing"},
		{VIP "port: 1024", KEY, "/a: port: restart the speaker"},
		{VIP "restartGracePeriod: 2s", KEY, "/a: restartGracePeriod: restart the speaker"},
	};

	(void)state;
	cluster_start(1, VIP);
	const struct static_config *cfg = a->s.plan->cfg;

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		a->settings = cases[i][0];
		a->keys = cases[i][1];
		run(4 * SEC);
		expect_problem(a, "InvalidConfig", cases[i][2]);
		a->settings = VIP;
		a->keys = KEY;
		run(4 * SEC);
		expect_problem(a, NULL, NULL);
		assert_string_equal(buf_str(&a->log),
				    "static mode check failed\nstatic mode check recovered\n");
		assert_true(a->s.plan->cfg == cfg && a->lifetime > 0);
		buf_clear(&a->log);
	}
}

static void test_each_shared_setting_is_compared(void **state)
{
	static const char *const cases[][2] = {
		{"vips: [10.0.0.100, 10.0.0.102]", "b has a different value for vips;"},
		{"vips: [10.0.0.101, 10.0.0.100]\ndrainPeriod: 2s", NULL},
		{"- {name: c, address: 10.0.0.2}\nvips: [10.0.0.100, 10.0.0.101]", "for members;"},
		{"vips: [10.0.0.100, 10.0.0.101]\napiServerPort: 1", "for apiServerPort;"},
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		cluster_start(2, "vips: [10.0.0.100, 10.0.0.101]");
		b->settings = cases[i][0];
		run(3 * SEC);
		expect_problem(a, cases[i][1] ? "ConfigMismatch" : NULL, cases[i][1]);
		cluster_stop(state);
	}
}

static void test_self_is_found(void **state)
{
	struct err err;

	(void)state;
	cluster_start(2, VIP);
	const struct static_config *cfg = b->s.plan->cfg;
	const struct static_host *host = &b->s.plan->engines.host;

	assert_string_equal(static_self_find(cfg, "", host, &err), "b");
	assert_string_equal(static_self_find(cfg, "a", host, &err), "a");
	assert_null(static_self_find(cfg, "ab", host, &err));
	assert_string_equal(err.msg, "members: no member is named \"ab\" (--node-name)");
	mesh->nodes[1].addr.b[3] = 9;
	assert_null(static_self_find(cfg, "", host, &err));
	assert_string_equal(err.msg, "members: none of the addresses belongs to this host");
}

/* ---- stopping ---- */

static void test_stop_waits_for_the_peers(void **state)
{
	(void)state;
	cluster_start(2, VIP);
	usec_t timeout = mesh->now + 500 * MS;

	assert_false(static_supervisor_is_done(&a->s, timeout));
	assert_true(static_supervisor_stop(&a->s, mesh->now));
	assert_false(static_supervisor_stop(&a->s, mesh->now + 1));
	assert_int_equal(static_supervisor_run(&a->s, mesh->now), timeout);
	assert_false(static_supervisor_is_done(&a->s, timeout - 1));
	assert_true(static_supervisor_is_done(&a->s, timeout));
	a->settings = VIP "apiServerPort: 1";
	run(100 * MS);
	assert_true(static_supervisor_is_done(&a->s, mesh->now));
	run(3 * SEC);
	assert_true(a->s.plan->cfg->api_port == 6443 && a->lifetime > 0 && !a->s.plan->ready);
}

static void test_forwarding_rules_stay_until_the_last_expires(void **state)
{
	struct static_supervisor s = {0};

	(void)state;
	assert_false(static_supervisor_forwarding_ended(&s, SEC));
	static_supervisor_forwarding(&s, 3 * SEC);
	static_supervisor_forwarding(&s, 5 * SEC);
	static_supervisor_forwarding(&s, 4 * SEC);
	assert_false(static_supervisor_forwarding_ended(&s, 5 * SEC - 1));
	assert_true(static_supervisor_forwarding_ended(&s, 5 * SEC));
	assert_false(static_supervisor_forwarding_ended(&s, 6 * SEC));
}

/* ---- status ---- */

static void sample_add(void *user, enum static_metric metric, const char *first, const char *second,
		       unsigned value)
{
	static const char *const metrics[] = {"owner", "takeovers", "member", "api", "problems"};

	buf_printf(user, "%s{%s,%s}=%u ", metrics[metric], first, second ? second : "", value);
}

static void test_status_and_metrics(void **state)
{
	_cleanup_(buf_fini) struct buf got = {0};
	_cleanup_(buf_fini) struct buf want = {0};

	(void)state;
	cluster_start(2, VIP);
	mesh->nodes[0].off = true;
	b->keys = NULL;
	run(5 * SEC);
	static_status_format(b->s.plan, &b->s.problems, &got);
	json_write(
		&want,
		"{'node':'b','vips':[{'ip':'10.0.0.100','state':'Owner','owner':'b'}],'members':["
		"{'name':'b','address':'10.0.0.1','state':'Up','apiServer':'Ready'},"
		"{'name':'a','address':'10.0.0.0','state':'Down','apiServer':'Unknown'}],"
		"'bgpPeers':[],'problems':[{'type':'InvalidConfig','message':"
		"'keyFile /b.key: missing (keeping the last valid configuration)'}]}");
	buf_add_char(&want, '\n');
	assert_string_equal(got.data, want.data);
	buf_clear(&got);
	static_samples(b->s.plan, &b->s.problems, sample_add, &got);
	assert_string_equal(got.data,
			    "owner{10.0.0.100,b}=1 takeovers{10.0.0.100,}=1 member{b,Up}=1 "
			    "api{b,Ready}=1 member{a,Down}=1 api{a,Unknown}=1 "
			    "problems{InvalidConfig,}=1 ");
}

/* Has the host with this MAC address announce a's VIP twice. Returns whether a sees a conflict. */
static bool announcements_conflict(struct mac mac)
{
	struct static_vip *v = &a->s.plan->vips[0];

	struct arp_packet packet = {.eth_dst = mac_broadcast,
				    .eth_src = mac,
				    .op = ARP_OP_REPLY,
				    .sender_mac = mac,
				    .sender_ip = v->vip.ip,
				    .target_ip = v->vip.ip};
	uint8_t frame[ARP_FRAME_LEN];
	struct address_claim claim;
	struct l2_frame reply;

	arp_encode(&packet, frame);
	for (int i = 0; i < 2; i++) {
		responder_recv_arp(a->responder, 1, frame, sizeof(frame), mesh->now, &reply);
		while (responder_next_address_claim(a->responder, &claim))
			static_plan_handle_address_claim(a->s.plan, &claim, mesh->now);
		run(4 * SEC);
	}
	return v->conflict.active;
}

static void test_only_other_hosts_conflict(void **state)
{
	(void)state;
	cluster_start(2, VIP);
	assert_false(announcements_conflict((struct mac){{2, 0, 0, 1}}));
	assert_true(announcements_conflict((struct mac){{2, 0, 0, 99}}));
	run(60 * SEC);
	assert_false(a->s.plan->vips[0].conflict.active);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_teardown(test_lease_covers_the_grace_period, cluster_stop),
		cmocka_unit_test_teardown(test_failed_lease_moves_the_vip, cluster_stop),
		cmocka_unit_test_teardown(test_move_names_the_state_of_the_api_server,
					  cluster_stop),
		cmocka_unit_test_teardown(test_tickles_match_the_whole_vip, cluster_stop),
		cmocka_unit_test_teardown(test_golden_records, cluster_stop),
		cmocka_unit_test_teardown(test_unknown_values_move_nothing, cluster_stop),
		cmocka_unit_test_teardown(test_partitions, cluster_stop),
		cmocka_unit_test_teardown(test_only_other_hosts_conflict, cluster_stop),
		cmocka_unit_test(test_files_equal),
		cmocka_unit_test_teardown(test_reload_needs_two_identical_reads, cluster_stop),
		cmocka_unit_test_teardown(test_rejected_files_change_nothing, cluster_stop),
		cmocka_unit_test_teardown(test_each_shared_setting_is_compared, cluster_stop),
		cmocka_unit_test_teardown(test_self_is_found, cluster_stop),
		cmocka_unit_test_teardown(test_stop_waits_for_the_peers, cluster_stop),
		cmocka_unit_test(test_forwarding_rules_stay_until_the_last_expires),
		cmocka_unit_test_teardown(test_status_and_metrics, cluster_stop),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
