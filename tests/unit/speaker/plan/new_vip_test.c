/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The default of conflictPolicy: a provisional VIP yields to a host that uses it, but not to a
 * proxy ARP router or a node.
 */
#include "metallb/config_state.h"
#include "speaker/net/timers.h"
#include "tests/unit/speaker/plan/plan_lab.h"

#define VIP        100 /* the last octet of the new VIP, in 192.0.2.0/24 */
#define CLUSTER_IP "10.96.0.7"
#define ON_TIME    (RULES_WAIT + 20 * MS)

/* Machines on the link that reply to ARP requests alike. */
struct machines {
	unsigned n;
	uint8_t first, last; /* They reply for this range of 192.0.2.0/24, */
	const char *also;    /* and for this IP, unless it is NULL. */
};

static const struct machines host = {1, VIP, VIP}, nobody = {0};

/* The peers of the current lab. Without heartbeats, the speaker would use the hash election. */
static struct mesh *peers;

static bool has_ip(const struct machines *m, const struct ip *ip)
{
	struct ip also;

	if (m->also && ip_parse(m->also, &also) && ip_eq(&also, ip))
		return true;
	return memcmp(ip->b, (uint8_t[]){192, 0, 2}, 3) == 0 && ip->b[3] >= m->first &&
	       ip->b[3] <= m->last;
}

static void frames_deliver(struct lab *lab, const struct machines *m)
{
	struct l2_frame frame, unused;
	struct arp_packet q;

	while (responder_output(lab->responder, lab->now, &frame)) {
		if (arp_decode(&q, frame.data, frame.len) || !ip_is_unspecified(&q.sender_ip))
			continue;
		for (unsigned i = 0; i < m->n && has_ip(m, &q.target_ip); i++) {
			struct mac mac = {{2, 0, 0, 0, 1, (uint8_t)i}};

			arp_encode(&(struct arp_packet){q.eth_src, mac, ARP_OP_REPLY, mac,
							q.eth_src, q.target_ip, q.sender_ip},
				   frame.data);
			responder_recv_arp(lab->responder, 2, frame.data, ARP_FRAME_LEN, lab->now,
					   &unused);
		}
	}
}

static void run_with(struct lab *lab, const struct machines *m, usec_t time)
{
	for (usec_t end = lab->now + time; lab->now < end; run_with_peer(lab, peers, 10 * MS))
		frames_deliver(lab, m);
}

static bool is_announced(struct lab *lab)
{
	const struct responder_counts *counts;

	for (size_t pos = 0; (counts = responder_counts_next(lab->responder, &pos));)
		if (counts->ip.b[3] == VIP)
			return true;
	return false;
}

static bool has_event(struct lab *lab, const char *text)
{
	return strstr(buf_str(&lab->events), text) != NULL;
}

static void service_put(struct lab *lab, const char *name, bool provisional)
{
	_cleanup_free_ char *json = xasprintf(
		"{'metadata':{'namespace':'d','name':'%s'},'spec':{'type':'LoadBalancer',"
		"'clusterIPs':['" CLUSTER_IP "']},'status':{'loadBalancer':{'ingress':[{'ip':"
		"'192.0.2.100'}]},'conditions':[{'type':'metallb.io/"
		"Provisional','message':'%s'}]}}",
		name, provisional ? "192.0.2.100" : "2001:db8::1");

	put(lab, API_SERVICE, json);
}

/* Reports whether the speaker lists the VIP in this member of its report. */
static bool reports(struct lab *lab, const char *member)
{
	_cleanup_(json_putp) json_object *report = plan_health_report(lab->plan, false);

	return json_length(kube_json_get(report, member)) > 0;
}

static void endpoint_put(struct lab *lab, const char *name)
{
	_cleanup_free_ char *json = xasprintf(
		"{'metadata':{'namespace':'d','name':'%s-1','labels':{'kubernetes.io/service-name':"
		"'%s'}},'addressType':'IPv4','endpoints':[{'addresses':['10.1.0.1'],'nodeName':"
		"'node1'}]}",
		name, name);

	put(lab, API_ENDPOINTSLICE, json);
}

static void advertisement_put(struct lab *lab, const char *name, const char *policy)
{
	_cleanup_free_ char *json = xasprintf("{'metadata':{'namespace':'" NS "','name':'%s'},"
					      "'spec':{'conflictPolicy':'%s'}}",
					      name, policy);

	put(lab, API_L2ADVERTISEMENT, json);
}

/* Starts the speaker as one of our own pod templates does. */
static void speaker_start(struct lab *lab)
{
	lab->opt.passwords_secret = "metallb-speaker-passwords";
	peers = lab_join_peers(lab, (const char *[]){"peer1", "peer2"}, 2);
	run_with(lab, &nobody, 10 * S);
	buf_clear(&lab->events);
}

static void lab_finish(struct lab *lab)
{
	peers->nodes[0].health = NULL;
	mesh_free(peers);
	lab_free(lab);
}

/* Returns a running speaker. The Service "a" has an endpoint. */
static struct lab *lab_running(void)
{
	struct lab *lab = lab_new();

	endpoint_put(lab, "a");
	put(lab, API_NODE, /* without a speaker */
	    "{'metadata':{'name':'node2','labels':{'" ANNOUNCE_EXCLUDE_LABEL "':''}},"
	    "'status':{'addresses':[{'type':'InternalIP','address':'10.9.0.2'}]}}");
	speaker_start(lab);
	return lab;
}

static struct lab *lab_yielding(void)
{
	struct lab *lab = lab_running();

	service_put(lab, "a", true);
	run_with(lab, &host, 30 * S);
	assert_false(is_announced(lab));
	return lab;
}

/* Expects the announcement exactly at the end of the wait for the service proxy. */
static void expect_on_time(struct lab *lab, const struct machines *m)
{
	run_with(lab, m, RULES_WAIT - 20 * MS);
	assert_false(is_announced(lab));
	run_with(lab, m, ON_TIME - (RULES_WAIT - 20 * MS));
	assert_true(is_announced(lab));
	assert_false(has_event(lab, "AnnouncementSuppressed"));
}

static void test_proxies_and_nodes_delay_nothing(void **ctx)
{
	static const struct machines cases[] = {
		{0},
		{1, 0, 255},               /* proxy ARP for the subnet */
		{1, 97, 110},              /* for a /28 */
		{1, VIP, VIP + 4},         /* for a range that starts at the VIP */
		{1, VIP - 4, VIP},         /* or ends there */
		{1, 0, 255, "10.9.0.2"},   /* on a node */
		{1, VIP, VIP, CLUSTER_IP}, /* IPVS without strictARP */
		{40, VIP, VIP, CLUSTER_IP},
	};

	(void)ctx;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct lab *lab = lab_running();

		print_message("case %zu\n", i);
		service_put(lab, "a", true);
		expect_on_time(lab, &cases[i]);
		lab_finish(lab);
	}
}

/* A host with many consecutive IPs looks like a proxy. It is still reported, and Yield obeys it. */
static void test_ambiguous_host(void **ctx)
{
	const struct machines many = {1, VIP, VIP + 9};

	(void)ctx;
	for (int yields = 0; yields <= 1; yields++) {
		struct lab *lab = lab_running();

		if (yields)
			advertisement_put(lab, "l2", "Yield");
		service_put(lab, "a", true);
		run_with(lab, &many, 4 * S);
		assert_int_equal(is_announced(lab), !yields);
		assert_true(
			has_event(lab, yields ? "(conflictPolicy: Yield)" : "AddressConflict d/a"));
		lab_finish(lab);
	}
}

static void test_yields_until_the_host_releases_the_ip(void **ctx)
{
	static const struct machines hosts[] = {
		{1, VIP, VIP}, {1, VIP, VIP + 3}, {2, VIP, VIP}, {1, VIP, VIP, "10.9.0.2"}};

	(void)ctx;
	for (size_t i = 0; i < ARRAY_SIZE(hosts); i++) {
		struct lab *lab = lab_running();
		const struct vip_faults *faults = &plan_context(lab->plan)->vip_faults;

		service_put(lab, "a", true);
		run_with(lab, &hosts[i], RULES_WAIT);
		assert_true(has_event(lab, "AnnouncementSuppressed d/a: 02:00:00:00:01:0"));
		assert_true(has_event(lab, VIP_FIX_ADDRESS_IN_USE));
		run_with(lab, &hosts[i], 200 * S);
		assert_false(is_announced(lab));
		assert_int_equal(table_count(&faults->by_reason[VIP_FAULT_ADDRESS_IN_USE]), 1);
		run_with(lab, &nobody, PROBE_RETRY + 2 * S);
		assert_true(is_announced(lab));
		assert_int_equal(table_count(&faults->by_reason[VIP_FAULT_ADDRESS_IN_USE]), 0);
		lab_finish(lab);
	}
}

static void test_yields_if_the_first_pod_starts_later(void **ctx)
{
	struct lab *lab = lab_running();

	(void)ctx;
	service_put(lab, "b", true);
	run_with(lab, &host, S);
	assert_true(reports(lab, "declinedVIPs") && has_event(lab, "AnnouncementSuppressed d/b"));
	endpoint_put(lab, "b");
	run_with(lab, &host, 10 * S);
	assert_false(is_announced(lab));
	cache_remove(lab->cache, API_ENDPOINTSLICE, "d/b-1");
	run_with(lab, &host, 2 * S);
	run_with(lab, &nobody, PROBE_RETRY + S);
	assert_true(reports(lab, "announcedVIPs") && !is_announced(lab));
	assert_null(vip_faults_find_blocking(&plan_context(lab->plan)->vip_faults,
					     &(struct ip){IP_V4, {192, 0, 2, VIP}}));
	lab_finish(lab);
}

/* Returns a speaker whose Service "a" has had its IP for long, but no L2Advertisement. */
static struct lab *lab_without_layer2(bool bgp)
{
	struct lab *lab = lab_running();

	cache_remove(lab->cache, API_L2ADVERTISEMENT, NS "/l2");
	if (!bgp)
		cache_remove(lab->cache, API_BGPADVERTISEMENT, NS "/bgp");
	run_with(lab, &nobody, S);
	service_put(lab, "a", true);
	run_with(lab, &nobody, 100 * S);
	assert_false(is_announced(lab));
	return lab;
}

static void layer2_add(struct lab *lab)
{
	put(lab, API_L2ADVERTISEMENT, "{'metadata':{'namespace':'" NS "','name':'l2'}}");
}

static void test_yields_if_the_advertisement_is_created_later(void **ctx)
{
	struct lab *lab = lab_without_layer2(false);

	(void)ctx;
	layer2_add(lab);
	run_with(lab, &host, 10 * S);
	assert_false(is_announced(lab));
	assert_true(has_event(lab, "AnnouncementSuppressed d/a"));
	lab_finish(lab);
}

/* The operator has confirmed the VIP, because of BGP or of an earlier L2Advertisement. */
static void test_advertisement_does_not_delay_a_used_ip(void **ctx)
{
	(void)ctx;
	for (int bgp = 0; bgp <= 1; bgp++) {
		struct lab *lab = lab_without_layer2(bgp);

		if (!bgp) {
			layer2_add(lab);
			run_with(lab, &nobody, 10 * S);
			assert_true(is_announced(lab));
			cache_remove(lab->cache, API_L2ADVERTISEMENT, NS "/l2");
			run_with(lab, &nobody, 10 * S);
			assert_false(is_announced(lab));
		}
		service_put(lab, "a", false);
		layer2_add(lab);
		run_with(lab, &host, RULES_WAIT / 2);
		assert_true(is_announced(lab));
		lab_finish(lab);
	}
}

static void test_other_ip_does_not_yield(void **)
{
	struct lab *lab = lab_running();

	service_put(lab, "a", false);
	expect_on_time(lab, &host);
	run_with(lab, &host, S);
	assert_true(has_event(lab, "AddressConflict d/a"));
	assert_false(reports(lab, "announcedVIPs") || reports(lab, "declinedVIPs"));
	lab_finish(lab);
}

/* The VIP also has a BGPAdvertisement, but no router. */
static void test_reports(void **)
{
	struct lab *lab = lab_yielding();

	assert_true(reports(lab, "declinedVIPs") && !reports(lab, "announcedVIPs"));
	advertisement_put(lab, "second", "Yield");
	run_with(lab, &host, S);
	assert_false(reports(lab, "declinedVIPs") || reports(lab, "announcedVIPs"));
	run_with(lab, &nobody, PROBE_RETRY + 2 * S);
	assert_true(reports(lab, "announcedVIPs"));
	service_put(lab, "a", false);
	run_with(lab, &nobody, S);
	assert_false(reports(lab, "announcedVIPs"));
	lab_finish(lab);
}

static void test_first_node_settles_a_bgp_ip(void **)
{
	for (int is_first = 0; is_first <= 1; is_first++) {
		struct lab *lab = lab_new();

		cache_remove(lab->cache, API_L2ADVERTISEMENT, NS "/l2");
		lab->opt.passwords_secret = "metallb-speaker-passwords";
		peers = lab_join_peers(lab, (const char *[]){is_first ? "peer1" : "a", "peer2"}, 2);
		service_put(lab, "a", true);
		run_with(lab, &host, 10 * S);
		assert_int_equal(reports(lab, "announcedVIPs"), is_first);
		lab_finish(lab);
	}
}

static void test_speaker_only_installation_does_not_yield(void **ctx)
{
	struct lab *lab = lab_running();

	(void)ctx;
	lab->opt.passwords_secret = "";
	service_put(lab, "a", true);
	expect_on_time(lab, &host);
	lab_finish(lab);
}

/* The ServiceL2Status is about the Service's VIP of the other family. */
static void test_yields_after_a_restart(void **)
{
	struct lab *lab = lab_new();

	service_put(lab, "a", true);
	endpoint_put(lab, "a");
	put(lab, API_SERVICEL2STATUS,
	    "{'metadata':{'namespace':'" NS "','name':'l2-a','labels':{'" CACHE_LABEL_NODE
	    "':'node1','" CACHE_LABEL_SERVICE "':'a','" CACHE_LABEL_NAMESPACE "':'d'}}}");
	lab->opt.passwords_secret = "metallb-speaker-passwords";
	peers = lab_join_peers(lab, (const char *[]){"peer1", "peer2"}, 2);
	run_with(lab, &host, 30 * S);
	assert_false(is_announced(lab));
	assert_true(reports(lab, "declinedVIPs"));
	lab_finish(lab);
}

static void test_warn_in_any_advertisement_ends_the_yielding(void **ctx)
{
	struct lab *lab = lab_yielding();

	(void)ctx;
	advertisement_put(lab, "second", "Warn");
	run_with(lab, &host, 50 * MS);
	assert_true(is_announced(lab));
	run_with(lab, &host, 3 * S);
	assert_true(has_event(lab, "AddressConflict d/a"));
	lab_finish(lab);
}

static void test_link_failure_does_not_end_the_yielding(void **ctx)
{
	struct lab *lab = lab_yielding();

	(void)ctx;
	responder_link_del(lab->responder, 2);
	run_with(lab, &nobody, 3 * PROBE_RETRY);
	link_add(lab, IFF_LOWER_UP);
	run_with(lab, &host, S);
	assert_false(is_announced(lab));
	lab_finish(lab);
}

/* The switch port stops forwarding, so neither the peers nor the host reply. */
static void test_isolation_does_not_end_the_yielding(void **ctx)
{
	struct lab *lab = lab_yielding();

	(void)ctx;
	peers->nodes[0].partition = 1;
	run_with(lab, &nobody, 3 * PROBE_RETRY);
	assert_false(is_announced(lab));
	lab_finish(lab);
}

/* The first Service has no pod, so the second one's endpoint starts the wait. */
static void test_shared_ip_yields_if_it_is_new_for_all_services(void **ctx)
{
	(void)ctx;
	for (int requested = 0; requested <= 1; requested++) {
		struct lab *lab = lab_running();

		service_put(lab, "b", true);
		service_put(lab, "c", !requested);
		run_with(lab, &host, 10 * S);
		assert_int_equal(reports(lab, "declinedVIPs"), !requested);
		endpoint_put(lab, "c");
		run_with(lab, &host, ON_TIME);
		assert_int_equal(is_announced(lab), requested);
		assert_int_equal(has_event(lab, "AnnouncementSuppressed d/b"), !requested);
		assert_int_equal(has_event(lab, "AnnouncementSuppressed d/c"), !requested);
		lab_finish(lab);
	}
}

static void test_new_service_does_not_withdraw_a_shared_ip(void **ctx)
{
	struct lab *lab = lab_running();

	(void)ctx;
	service_put(lab, "a", true);
	expect_on_time(lab, &nobody);
	endpoint_put(lab, "b");
	service_put(lab, "b", true);
	cache_remove(lab->cache, API_SERVICE, "d/a");
	run_with(lab, &host, 30 * S);
	assert_true(is_announced(lab));
	lab_finish(lab);
}

static void test_service_that_joins_a_yielding_ip_gets_the_event(void **ctx)
{
	struct lab *lab = lab_yielding();

	(void)ctx;
	endpoint_put(lab, "b");
	service_put(lab, "b", true);
	run_with(lab, &host, PROBE_RETRY + 2 * S);
	assert_false(is_announced(lab));
	assert_true(has_event(lab, "AnnouncementSuppressed d/b"));
	lab_finish(lab);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_proxies_and_nodes_delay_nothing),
		cmocka_unit_test(test_ambiguous_host),
		cmocka_unit_test(test_yields_until_the_host_releases_the_ip),
		cmocka_unit_test(test_yields_if_the_first_pod_starts_later),
		cmocka_unit_test(test_yields_if_the_advertisement_is_created_later),
		cmocka_unit_test(test_advertisement_does_not_delay_a_used_ip),
		cmocka_unit_test(test_other_ip_does_not_yield),
		cmocka_unit_test(test_reports),
		cmocka_unit_test(test_first_node_settles_a_bgp_ip),
		cmocka_unit_test(test_speaker_only_installation_does_not_yield),
		cmocka_unit_test(test_yields_after_a_restart),
		cmocka_unit_test(test_warn_in_any_advertisement_ends_the_yielding),
		cmocka_unit_test(test_link_failure_does_not_end_the_yielding),
		cmocka_unit_test(test_isolation_does_not_end_the_yielding),
		cmocka_unit_test(test_shared_ip_yields_if_it_is_new_for_all_services),
		cmocka_unit_test(test_new_service_does_not_withdraw_a_shared_ip),
		cmocka_unit_test(test_service_that_joins_a_yielding_ip_gets_the_event),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
