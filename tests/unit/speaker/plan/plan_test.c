/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The speaker's reconciler on one node: from API objects to decisions, Events and API requests.
 */
#include "metallb/kube_client.h"
#include "speaker/net/timers.h"
#include "speaker/plan/bgp/sessions.h"
#include "speaker/plan/bgp/weights.h"
#include "speaker/plan/delivery/delivery.h"
#include "tests/unit/speaker/plan/plan_lab.h"

#define OBJECTS_MAX 4 /* objects that a case adds or replaces */

static void expect_event(struct lab *lab, const char *event)
{
	if (!strstr(buf_str(&lab->events), event))
		fail_msg("expected Event %s, got:\n%s", event, buf_str(&lab->events));
	buf_clear(&lab->events);
}

/* ---- reasons for announcing or not announcing a Service ---- */

#define SERVICE(spec, ingress)                                                                     \
	{                                                                                          \
		API_SERVICE,                                                                       \
			"{'metadata':{'namespace':'d','name':'web'},'spec':{" spec "},'status':{"  \
			"'loadBalancer':{'ingress':[" ingress "]}}}"                               \
	}
#define LB  "'type':'LoadBalancer'"
#define IP1 "{'ip':'192.0.2.1'}"
#define NODE(rest)                                                                                 \
	{                                                                                          \
		API_NODE, "{'metadata':{'name':'node1'" rest "}"                                   \
	}
#define L2ADV(spec)                                                                                \
	{                                                                                          \
		API_L2ADVERTISEMENT,                                                               \
			"{'metadata':{'namespace':'" NS "','name':'l2'},'spec':{" spec "}}"        \
	}
#define SLICE(endpoints)                                                                           \
	{                                                                                          \
		API_ENDPOINTSLICE, "{'metadata':{'namespace':'d','name':'web-1','labels':{'"       \
				   "kubernetes.io/service-name':"                                  \
				   "'web'}},'addressType':'IPv4','endpoints':[" endpoints "]}"     \
	}

#define BGPADV(name, spec)                                                                         \
	{                                                                                          \
		API_BGPADVERTISEMENT,                                                              \
			"{'metadata':{'namespace':'" NS "','name':'" name "'},'spec':{" spec "}}"  \
	}
#define LABELED "{'matchLabels':{'x':'y'}}"
#define LABELED_SERVICE                                                                            \
	{                                                                                          \
		API_SERVICE, "{'metadata':{'namespace':'d','name':'web','labels':{'x':'y'},'"      \
			     "annotations':{'metallb.io/allow-shared-ip':'k'}},'spec':{" LB        \
			     "},'status':{'loadBalancer':{'ingress':[" IP1 "]}}}"                  \
	}

static const struct reason_case {
	enum announce_reason l2, bgp;
	struct {
		enum api_kind kind;
		const char *json;
	} objects[OBJECTS_MAX];
} reason_cases[] = {
	{ANNOUNCE_YES, ANNOUNCE_YES, {{0}}},
	{ANNOUNCE_OTHER_CLASS,
	 ANNOUNCE_OTHER_CLASS,
	 {SERVICE(LB ",'loadBalancerClass':'x/y'", IP1)}},
	{ANNOUNCE_NOT_LOADBALANCER,
	 ANNOUNCE_NOT_LOADBALANCER,
	 {SERVICE("'type':'ClusterIP'", IP1)}},
	{ANNOUNCE_NO_IP, ANNOUNCE_NO_IP, {SERVICE(LB, "")}},
	{ANNOUNCE_INVALID_IP, ANNOUNCE_INVALID_IP, {SERVICE(LB, "{'ip':'nonsense'}")}},
	{ANNOUNCE_IP_NOT_ALLOWED, ANNOUNCE_IP_NOT_ALLOWED, {SERVICE(LB, "{'ip':'198.51.100.1'}")}},
	{ANNOUNCE_WITHDRAWN,
	 ANNOUNCE_WITHDRAWN,
	 {{API_DAEMONSET, "{'metadata':{'namespace':'" NS
			  "','name':'speaker','annotations':{'metallb.io/withdraw':'x'}}}"}}},
	{ANNOUNCE_NO_ADVERTISEMENT,
	 ANNOUNCE_YES,
	 {L2ADV("'nodeSelectors':[{'matchLabels':{'rack':'9'}}]")}},
	{ANNOUNCE_NO_ADVERTISEMENT,
	 ANNOUNCE_YES,
	 {L2ADV("'serviceSelectors':[{'matchLabels':{'x':'y'}}]")}},
	{ANNOUNCE_NOT_OWNER,
	 ANNOUNCE_NETWORK_UNAVAILABLE,
	 {NODE("},'status':{'conditions':[{'type':'NetworkUnavailable','status':'True'}]}")}},
	{ANNOUNCE_NOT_OWNER,
	 ANNOUNCE_NODE_EXCLUDED,
	 {NODE(",'labels':{'" ANNOUNCE_EXCLUDE_LABEL "':''}}")}},
	{ANNOUNCE_NOT_OWNER,
	 ANNOUNCE_NO_LOCAL_ENDPOINTS,
	 {SERVICE(LB ",'externalTrafficPolicy':'Local'", IP1),
	  SLICE("{'addresses':['10.1.0.2'],'nodeName':'node2','conditions':{'ready':true}}")}},
	{ANNOUNCE_NOT_OWNER, ANNOUNCE_NO_ENDPOINTS, {SLICE("")}},
	{ANNOUNCE_OTHER_NODE_IP,
	 ANNOUNCE_OTHER_NODE_IP,
	 {{API_NODE, "{'metadata':{'name':'node2'},'status':{'addresses':[{'type':'InternalIP','"
		     "address':'192.0.2.1'}]}}"},
	  L2ADV("'nodeSelectors':[" LABELED "]"),
	  NODE(",'labels':{'x':'y'}}")}},
	/* A Node in Table format lacks its second IP, but its speaker pod has both. */
	{ANNOUNCE_OTHER_NODE_IP,
	 ANNOUNCE_OTHER_NODE_IP,
	 {{API_POD, "{'metadata':{'namespace':'" NS
		    "','name':'speaker-2'},'spec':{'nodeName':'node2'},'status':{'podIPs':[{'ip':'"
		    "2001:db8::2'},{'ip':'192.0.2.1'}]}}"}}},
	{ANNOUNCE_YES, ANNOUNCE_NOT_OWNER, {BGPADV("bgp", "'nodeSelectors':[" LABELED "]")}},
	{ANNOUNCE_YES, ANNOUNCE_YES, {L2ADV("'serviceSelectors':[" LABELED "]"), LABELED_SERVICE}},
	{ANNOUNCE_YES,
	 ANNOUNCE_CONFLICTING,
	 {BGPADV("other", "'localPref':2,'serviceSelectors':[" LABELED "]"), LABELED_SERVICE}},
};

/* Reports whether any node should announce the Service, based on the more specific BGP reason. */
static bool is_announceable(enum announce_reason bgp)
{
	return bgp != ANNOUNCE_OTHER_CLASS && bgp != ANNOUNCE_NOT_LOADBALANCER &&
	       bgp != ANNOUNCE_NO_IP && bgp != ANNOUNCE_INVALID_IP && bgp != ANNOUNCE_WITHDRAWN &&
	       bgp != ANNOUNCE_NO_ENDPOINTS;
}

/* Reasons that the table does not cover. */
static const enum announce_reason covered_elsewhere[] = {
	ANNOUNCE_NO_CONFIG,                                /* never reached in a speaker */
	ANNOUNCE_DEFAULT_GATEWAY,                          /* see test_default_gateway() */
	ANNOUNCE_PROBING_ADDRESS,                          /* see test_address_in_use() */
	ANNOUNCE_ADDRESS_IN_USE,  ANNOUNCE_NODE_UNHEALTHY, /* see test_bgp_leaves_a_broken_node() */
};

static void test_reasons_are_complete(void **ctx)
{
	bool has_case[ANNOUNCE_REASON_COUNT] = {false};

	(void)ctx;
	for (size_t i = 0; i < ARRAY_SIZE(reason_cases); i++)
		has_case[reason_cases[i].l2] = has_case[reason_cases[i].bgp] = true;
	for (size_t i = 0; i < ARRAY_SIZE(covered_elsewhere); i++)
		has_case[covered_elsewhere[i]] = true;
	for (size_t i = 0; i < ARRAY_SIZE(has_case); i++)
		if (!has_case[i])
			fail_msg("no case for the reason %s",
				 announce_reason_text((enum announce_reason)i));
}

static void test_reasons(void **ctx)
{
	(void)ctx;
	for (size_t i = 0; i < ARRAY_SIZE(reason_cases); i++) {
		const struct reason_case *c = &reason_cases[i];
		struct lab *lab = lab_new();

		run(lab, 100 * MS);
		assert_int_equal(decision(lab)->gate, ANNOUNCE_YES);
		for (size_t k = 0; k < OBJECTS_MAX && c->objects[k].json; k++)
			put(lab, c->objects[k].kind, c->objects[k].json);
		run(lab, 100 * MS);

		const struct announce_decision *d = decision(lab);
		enum announce_reason l2 = d->gate != ANNOUNCE_YES ? d->gate : d->l2.reason;
		enum announce_reason bgp = d->gate != ANNOUNCE_YES ? d->gate : d->bgp.reason;

		if (l2 != c->l2 || bgp != c->bgp)
			fail_msg("case %zu: layer 2 %s, BGP %s", i, announce_reason_text(l2),
				 announce_reason_text(bgp));
		assert_int_equal(decision_is_announceable(d), is_announceable(c->bgp));
		/* ARP replies stop when the VIP is withdrawn. */
		assert_int_equal(replies_to_arp(lab), l2 == ANNOUNCE_YES);
		lab_free(lab);
	}
}

/* ---- link bandwidth ---- */

/* Weight changes are advertised at most every five seconds, and the latest value wins. */
static void test_weights(void **ctx)
{
	struct weights *w = weights_new();
	struct announce_path path = {.pods = 2};
	static const struct {
		usec_t at;
		uint32_t pods, advertised;
		usec_t due;
	} steps[] = {
		{0, 2, 2, USEC_NEVER},     {1 * S, 3, 2, 5 * S},      {2 * S, 4, 2, 5 * S},
		{5 * S, 4, 4, USEC_NEVER}, {6 * S, 5, 4, 10 * S},     {7 * S, 4, 4, USEC_NEVER},
		{8 * S, 0, 0, USEC_NEVER}, {9 * S, 1, 1, USEC_NEVER},
	};

	(void)ctx;
	ip_parse("192.0.2.1", &path.prefix.ip);
	for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
		path.pods = steps[i].pods;
		weights_begin(w);
		assert_int_equal(weights_get(w, "tor", &path, 100 * S + steps[i].at),
				 steps[i].advertised * 125000);
		weights_end(w);
		assert_int_equal(weights_deadline(w),
				 steps[i].due == USEC_NEVER ? USEC_NEVER : 100 * S + steps[i].due);
	}
	weights_free(w);
}

/* A new speaker is not ready until the operator has copied the passwords of all BGPPeers. */
static void test_readiness_awaits_passwords(void **ctx)
{
	struct lab *lab = lab_create(true);

	(void)ctx;
	put(lab, API_BGPPEER,
	    "{'metadata':{'namespace':'" NS "','name':'locked'},'spec':{'myASN':1,'peerASN':2,"
	    "'peerAddress':'192.0.2.99','passwordSecret':{'name':'key'}}}");
	run(lab, 60 * S);
	assert_false(plan_is_ready(lab->plan));
	/* An empty entry marks a missing Secret, which must not block a rollout. */
	put(lab, API_SECRET,
	    "{'metadata':{'namespace':'" NS "','name':'metallb-speaker-passwords'},"
	    "'data':{'key':''}}");
	run(lab, 60 * S);
	assert_true(plan_is_ready(lab->plan));
	lab_free(lab);
}

static void test_denied_pod_watch_stops_the_rollout(void **ctx)
{
	struct lab *lab = lab_new();

	(void)ctx;
	plan_set_pod_watch(lab->plan, POD_WATCH_FORBIDDEN, lab->now);
	run(lab, 60 * S);
	plan_set_pod_watch(lab->plan, POD_WATCH_FORBIDDEN, lab->now);
	assert_true(plan_stats(lab->plan).reports_pods_forbidden);
	assert_false(plan_is_ready(lab->plan));
	plan_set_pod_watch(lab->plan, POD_WATCH_OK, lab->now);
	assert_false(plan_stats(lab->plan).reports_pods_forbidden);
	run(lab, 1 * S);
	assert_true(plan_is_ready(lab->plan));
	lab_free(lab);
}

/* During a rollback to MetalLB's chart, our remaining pods have MetalLB's RBAC permissions. */
static void test_denied_pod_watch_leaves_our_own_pod_ready(void **ctx)
{
	struct lab *lab = lab_new();

	(void)ctx;
	lab->opt.passwords_secret = "metallb-speaker-passwords";
	plan_set_pod_watch(lab->plan, POD_WATCH_FORBIDDEN, lab->now);
	run(lab, 60 * S);
	plan_set_pod_watch(lab->plan, POD_WATCH_FORBIDDEN, lab->now);
	assert_true(plan_stats(lab->plan).reports_pods_forbidden);
	assert_true(plan_is_ready(lab->plan));
	lab_free(lab);
}

static void test_outage_neither_starts_nor_ends_a_denial_of_the_pod_watch(void **ctx)
{
	(void)ctx;
	for (int denied = 0; denied <= 1; denied++) {
		struct lab *lab = lab_new();

		plan_set_pod_watch(lab->plan, denied ? POD_WATCH_FORBIDDEN : POD_WATCH_OK,
				   lab->now);
		plan_set_pod_watch(lab->plan, POD_WATCH_FAILED, lab->now);
		run(lab, 60 * S);
		plan_set_pod_watch(lab->plan, POD_WATCH_FAILED, lab->now);
		assert_int_equal(plan_stats(lab->plan).reports_pods_forbidden, denied);
		assert_int_equal(plan_is_ready(lab->plan), !denied);
		lab_free(lab);
	}
}

/* A restarted API server denies everything for a moment. */
static void test_short_denials_of_the_pod_watch_are_not_reported(void **ctx)
{
	struct lab *lab = lab_new();

	(void)ctx;
	for (int restart = 0; restart < 3; restart++) {
		plan_set_pod_watch(lab->plan, POD_WATCH_FORBIDDEN, lab->now);
		run(lab, 6 * S);
		plan_set_pod_watch(lab->plan, POD_WATCH_FORBIDDEN, lab->now);
		assert_false(plan_stats(lab->plan).reports_pods_forbidden);
		plan_set_pod_watch(lab->plan, POD_WATCH_OK, lab->now);
	}
	lab_free(lab);
}

/* ---- shutdown ---- */

#define OWN_POD(uid, meta, grace)                                                                  \
	"{'metadata':{'namespace':'" NS "','name':'speaker-1','uid':'" uid "'" meta "},"           \
	"'spec':{'nodeName':'node1','terminationGracePeriodSeconds':" #grace "}}"
#define POD_RUNNING OWN_POD("u1", "", 30)
#define POD_DELETED OWN_POD("u1", ",'deletionTimestamp':'2026-01-01T00:00:00Z'", 30)
#define OWN_NODE(ready)                                                                            \
	"{'metadata':{'name':'node1'},'status':{'conditions':[{'type':'Ready','status':'" ready    \
	"'}]}}"

/* Sends SIGTERM to a speaker whose cache holds `pod` and `node`. */
static struct lab *lab_terminated(const char *pod, const char *node)
{
	struct lab *lab = lab_new();

	put(lab, API_POD, pod);
	put(lab, API_NODE, node);
	run(lab, 100 * MS);
	plan_shutdown(lab->plan, lab->now);
	return lab;
}

static void pod_respond(struct lab *lab, int status, const char *body)
{
	struct kube_result result = {
		.ok = status == 200, .status = status, .body = json_tokener_parse(body)};

	plan_recv_pod(lab->plan, &result, lab->now);
	json_object_put(result.body);
}

static void assert_undecided(struct lab *lab)
{
	assert_int_equal(sessions_get_mode(plan_context(lab->plan)->sessions), SESSIONS_ANNOUNCE);
	assert_false(plan_can_exit(lab->plan));
	assert_true(plan_exit_deadline(lab->plan) == USEC_NEVER);
}

static void assert_exits(struct lab *lab, enum sessions_mode mode)
{
	assert_true(plan_exit_deadline(lab->plan) != USEC_NEVER);
	run(lab, S);
	assert_int_equal(sessions_get_mode(plan_context(lab->plan)->sessions), mode);
	assert_true(plan_can_exit(lab->plan));
	lab_free(lab);
}

/* Errors and silence do not indicate a shutdown, unless the Node is not Ready. */
static void test_termination_without_response(void **ctx)
{
	static const struct {
		const char *pod, *node;
		usec_t wait;
		enum sessions_mode mode;
	} cases[] = {
		{POD_RUNNING, OWN_NODE("True"), 10 * S, SESSIONS_ANNOUNCE},
		{OWN_POD("u1", "", 9223372036854775807), OWN_NODE("True"), 10 * S,
		 SESSIONS_ANNOUNCE},
		{OWN_POD("u1", "", 2), OWN_NODE("True"), 666 * MS, SESSIONS_ANNOUNCE},
		{OWN_POD("u1", "", 0), OWN_NODE("True"), 500 * MS, SESSIONS_ANNOUNCE},
		{OWN_POD("u1", "", 2), OWN_NODE("False"), 666 * MS, SESSIONS_SHUTDOWN},
	};

	(void)ctx;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct lab *lab = lab_terminated(cases[i].pod, cases[i].node);
		usec_t exit_by = lab->now + cases[i].wait + S + 10 * MS;

		pod_respond(lab, 0, "null");
		pod_respond(lab, 403, "{}");
		pod_respond(lab, 500, POD_RUNNING);
		pod_respond(lab, 200, "{}");
		run(lab, cases[i].wait - 10 * MS);
		assert_undecided(lab);
		run(lab, 20 * MS);
		pod_respond(lab, 200, POD_RUNNING); /* too late to change the decision */
		assert_in_range(plan_exit_deadline(lab->plan), exit_by - 10 * MS, exit_by);
		assert_exits(lab, cases[i].mode);
	}
}

/*
 * The API server stops with the node's other containers. Requests that fail together may have
 * shared one stale connection.
 */
static void test_termination_without_api_server(void **)
{
	struct lab *lab = lab_terminated(POD_RUNNING, OWN_NODE("True"));

	pod_respond(lab, 0, "null");
	pod_respond(lab, 0, "null");
	run(lab, 500 * MS);
	assert_undecided(lab);
	pod_respond(lab, 0, "null");
	assert_exits(lab, SESSIONS_SHUTDOWN);

	lab = lab_terminated(POD_DELETED, OWN_NODE("True"));
	pod_respond(lab, 0, "null");
	pod_respond(lab, 0, "null");
	assert_exits(lab, SESSIONS_ANNOUNCE);
}

static void readyz_respond(struct lab *lab, int status, const char *text)
{
	plan_recv_readyz(lab->plan,
			 &(struct kube_result){.ok = status == 200, .status = status, .text = text},
			 lab->now);
}

/* No read of the pod completes, because etcd has stopped or stalled. */
static void test_termination_with_stopping_api_server(void **)
{
	static const char stopping[] = "[+]ping ok\n[-]shutdown failed: reason withheld\n";
	struct lab *lab = lab_terminated(POD_RUNNING, OWN_NODE("True"));

	for (int i = 0; i < 2; i++) {
		readyz_respond(lab, 200, "ok");
		readyz_respond(lab, 500,
			       "[-]informer-sync failed: reason withheld\n[+]shutdown ok\n");
		readyz_respond(lab, 0, NULL);
	}
	readyz_respond(lab, 500, stopping);
	run(lab, 100 * MS);
	assert_undecided(lab);
	readyz_respond(lab, 500, stopping);
	assert_exits(lab, SESSIONS_SHUTDOWN);

	/* Another node's API server stops during a rollout, and still returns the pod. */
	lab = lab_terminated(POD_RUNNING, OWN_NODE("True"));
	readyz_respond(lab, 500, stopping);
	pod_respond(lab, 200, POD_DELETED);
	readyz_respond(lab, 500, stopping);
	assert_exits(lab, SESSIONS_ANNOUNCE);
}

static bool says_node_stops(const struct lab *lab)
{
	return health_self(plan_context(lab->plan)->health)->status.flags & FLAG_NODE_STOPPING;
}

/* The peers avoid this node's pods from the signal on, unless the speaker's pod is deleted. */
static void test_node_stopping_flag(void **)
{
	static const struct {
		const char *cached, *read; /* `read` is NULL if the API server does not reply. */
		bool at_first, finally;
	} cases[] = {
		{POD_RUNNING, POD_RUNNING, true, true},
		{POD_RUNNING, NULL, true, true},
		{POD_RUNNING, POD_DELETED, true, false},
		{POD_DELETED, NULL, false, false},
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct lab *lab = lab_terminated(cases[i].cached, OWN_NODE("True"));

		assert_int_equal(says_node_stops(lab), cases[i].at_first);
		if (cases[i].read)
			pod_respond(lab, 200, cases[i].read);
		else
			run(lab, 11 * S);
		assert_int_equal(says_node_stops(lab), cases[i].finally);
		lab_free(lab);
	}
}

/* The watch delivers nothing, and the API server takes 3 s to reply. */
static void test_termination_with_slow_response(void **ctx)
{
	static const struct {
		int status;
		const char *body, *node;
		enum sessions_mode mode;
	} cases[] = {
		{200, POD_DELETED, OWN_NODE("True"), SESSIONS_ANNOUNCE},
		{200, POD_DELETED, OWN_NODE("False"), SESSIONS_ANNOUNCE},
		{404, "{}", OWN_NODE("True"), SESSIONS_ANNOUNCE},
		{200, OWN_POD("u2", "", 30), OWN_NODE("True"), SESSIONS_ANNOUNCE},
		{200, POD_RUNNING, OWN_NODE("True"), SESSIONS_SHUTDOWN},
	};

	(void)ctx;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct lab *lab = lab_terminated(POD_RUNNING, cases[i].node);

		assert_true(plan_take_changes(lab->plan) & PLAN_READ_POD);
		run(lab, 3 * S);
		assert_undecided(lab);
		pod_respond(lab, cases[i].status, cases[i].body);
		/* The response takes effect at once, not at the next tick. */
		assert_int_equal(sessions_get_mode(plan_context(lab->plan)->sessions),
				 cases[i].mode);
		assert_exits(lab, cases[i].mode);
	}
}

/* The watch shows the deletion before any response arrives. */
static void test_termination_with_watch_event(void **ctx)
{
	(void)ctx;
	assert_exits(lab_terminated(POD_DELETED, OWN_NODE("True")), SESSIONS_ANNOUNCE);
	for (int force = 0; force < 2; force++) {
		struct lab *lab = lab_terminated(POD_RUNNING, OWN_NODE("True"));

		run(lab, 3 * S);
		if (force)
			cache_remove(lab->cache, API_POD, NS "/speaker-1");
		else
			put(lab, API_POD, POD_DELETED);
		run(lab, 100 * MS);
		assert_exits(lab, SESSIONS_ANNOUNCE);
	}
}

#define DAEMONSET(more) "{'metadata':{'namespace':'" NS "','name':'speaker'" more "}}"

/* A terminating speaker closes its sessions only if it has seen the deletion of its DaemonSet. */
static void test_termination_without_successor(void **ctx)
{
	enum { NEVER_SEEN, EXISTS, TERMINATING, DELETED, RECREATED };

	(void)ctx;
	for (int state = NEVER_SEEN; state <= RECREATED; state++) {
		struct lab *lab = lab_new();
		bool last = state == TERMINATING || state == DELETED;

		if (state >= EXISTS)
			put(lab, API_DAEMONSET, DAEMONSET(""));
		if (state == TERMINATING)
			put(lab, API_DAEMONSET,
			    DAEMONSET(",'deletionTimestamp':'2026-01-01T00:00:00Z'"));
		if (state >= DELETED)
			cache_remove(lab->cache, API_DAEMONSET, NS "/speaker");
		if (state == RECREATED)
			put(lab, API_DAEMONSET, DAEMONSET(""));
		run(lab, S);
		/* An orphaned pod keeps announcing. */
		assert_int_equal(sessions_get_mode(plan_context(lab->plan)->sessions),
				 SESSIONS_ANNOUNCE);
		put(lab, API_POD, POD_DELETED);
		plan_shutdown(lab->plan, lab->now);
		run(lab, 10 * S);
		assert_int_equal(sessions_get_mode(plan_context(lab->plan)->sessions),
				 last ? SESSIONS_CLOSE : SESSIONS_ANNOUNCE);
		assert_true(plan_can_exit(lab->plan));
		lab_free(lab);
	}
}

/* ---- an address in use, and conflicts ---- */

static void claim_send(struct lab *lab, const char *address)
{
	struct arp_packet packet = {
		.eth_dst = {{0xff, 0xff, 0xff, 0xff, 0xff, 0xff}},
		.eth_src = {{2, 0, 0, 0, 0, 9}},
		.op = ARP_OP_REPLY,
		.sender_mac = {{2, 0, 0, 0, 0, 9}},
	};
	uint8_t frame[ARP_FRAME_LEN];
	struct address_claim claim;
	struct l2_frame reply;

	ip_parse(address, &packet.sender_ip);
	packet.target_ip = packet.sender_ip;
	arp_encode(&packet, frame);
	responder_recv_arp(lab->responder, 2, frame, sizeof(frame), lab->now, &reply);
	while (responder_next_address_claim(lab->responder, &claim))
		plan_handle_address_claim(lab->plan, &claim, lab->now);
}

static void test_address_in_use(void **ctx)
{
	struct lab *lab = lab_new();

	(void)ctx;
	put(lab, API_L2ADVERTISEMENT,
	    "{'metadata':{'namespace':'" NS "','name':'l2'},'spec':{'conflictPolicy':'Yield'}}");
	run(lab, 50 * MS);
	assert_int_equal(decision(lab)->l2.reason, ANNOUNCE_PROBING_ADDRESS);
	claim_send(lab, "192.0.2.1");
	run(lab, 2 * S);
	assert_int_equal(decision(lab)->l2.reason, ANNOUNCE_ADDRESS_IN_USE);
	expect_event(lab, "AnnouncementSuppressed d/web");
	run(lab, 8 * S); /* The conflicting host no longer replies. */
	assert_int_equal(decision(lab)->l2.reason, ANNOUNCE_YES);
	expect_event(lab, "nodeAssigned d/web");
	lab_free(lab);
}

static void test_conflict(void **ctx)
{
	struct lab *lab = lab_new();

	(void)ctx;
	run(lab, 3 * S);
	buf_clear(&lab->events);
	claim_send(lab, "192.0.2.1");
	run(lab, 4 * S);
	/* A single ARP claim for the VIP is not a conflict. */
	assert_string_equal(buf_str(&lab->events), "");
	claim_send(lab, "192.0.2.1");
	run(lab, S);
	expect_event(lab, "AddressConflict d/web");
	lab_free(lab);
}

static bool has_vip_fault(struct lab *lab, enum vip_fault_reason reason)
{
	return table_count(&plan_context(lab->plan)->vip_faults.by_reason[reason]) > 0;
}

/* Runs for `time`, while another host replies to each ARP request for the VIP. */
static void run_with_other_host(struct lab *lab, usec_t time)
{
	const struct mac other = {{2, 0, 0, 0, 0, 9}};
	const struct ip vip = {IP_V4, {192, 0, 2, 1}};

	for (usec_t end = lab->now + time; lab->now < end; run(lab, 10 * MS)) {
		struct l2_frame frame, unused;
		struct arp_packet q;

		while (responder_output(lab->responder, lab->now, &frame)) {
			if (arp_decode(&q, frame.data, frame.len) || q.op != ARP_OP_REQUEST ||
			    !ip_eq(&q.target_ip, &vip) || ip_eq(&q.sender_ip, &vip))
				continue;
			arp_encode(&(struct arp_packet){.eth_dst = q.eth_src,
							.eth_src = other,
							.op = ARP_OP_REPLY,
							.sender_mac = other,
							.sender_ip = vip,
							.target_ip = q.sender_ip},
				   frame.data);
			responder_recv_arp(lab->responder, 2, frame.data, ARP_FRAME_LEN, lab->now,
					   &unused);
		}
	}
}

static void test_conflict_is_reported_while_it_lasts(void **ctx)
{
	struct lab *lab = lab_new();
	struct address_claim claim;

	(void)ctx;
	run(lab, 60 * S);
	claim_send(lab, "192.0.2.1");
	for (int i = 0; i < 100; i++) {
		run_with_other_host(lab, 7 * S);
		assert_true(has_vip_fault(lab, VIP_FAULT_ADDRESS_CONFLICT));
	}
	/* The replies to the rechecks provoke no defense. */
	assert_false(responder_next_address_claim(lab->responder, &claim));
	assert_int_equal(decision(lab)->l2.reason, ANNOUNCE_YES);
	run(lab, 45 * S);
	assert_false(has_vip_fault(lab, VIP_FAULT_ADDRESS_CONFLICT));
	/* The rechecks have ended, so only a claim reveals the host again. */
	run_with_other_host(lab, 30 * S);
	assert_false(has_vip_fault(lab, VIP_FAULT_ADDRESS_CONFLICT));
	lab_free(lab);
}

/* A MetalLB speaker publishes no MAC address, but its node is known from ARP. */
static void test_cluster_node_is_no_conflict(void **ctx)
{
	struct lab *lab = lab_new();

	(void)ctx;
	put(lab, API_NODE,
	    "{'metadata':{'name':'node2'},'status':{'addresses':["
	    "{'type':'InternalIP','address':'192.0.2.209'}]}}");
	run(lab, 3 * S);
	buf_clear(&lab->events);
	claim_send(lab, "192.0.2.209");
	for (int i = 0; i < 3; i++) {
		claim_send(lab, "192.0.2.1");
		run(lab, 4 * S);
	}
	assert_string_equal(buf_str(&lab->events), "");
	lab_free(lab);
}

/* The flag makes nodes that do not see MetalLB's speaker themselves elect as it does. */
static void test_peer_without_heartbeats_is_advertised(void **ctx)
{
	struct lab *lab = lab_new();
	struct health *health = plan_context(lab->plan)->health;
	struct health_member peer = {
		"node2", {IP_V4, {10, 0, 0, 2}}, GOSSIP_ALIVE, .no_heartbeats = true};

	(void)ctx;
	run(lab, S);
	assert_false(health_self(health)->status.flags & FLAG_HASH_ELECTION);
	health_set_members(health, &peer, 1, lab->now);
	run(lab, S);
	assert_true(health_self(health)->status.flags & FLAG_HASH_ELECTION);
	lab_free(lab);
}

/* The sender may be a MetalLB speaker, so only a probe can show that it is another host. */
static void test_conflict_beside_metallb(void **ctx)
{
	(void)ctx;
	for (int is_node = 0; is_node < 2; is_node++) {
		struct lab *lab = lab_new();
		struct health_member peer = {
			"node2", {IP_V4, {10, 0, 0, 2}}, GOSSIP_ALIVE, .no_heartbeats = true};

		put(lab, API_NODE,
		    "{'metadata':{'name':'node2','labels':{'" ANNOUNCE_EXCLUDE_LABEL "':''}},"
		    "'status':{'addresses':[{'type':'InternalIP','address':'10.0.0.2'}]}}");
		run(lab, 3 * S);
		buf_clear(&lab->events);
		claim_send(lab, "192.0.2.1");
		run(lab, 4 * S);
		health_set_members(plan_context(lab->plan)->health, &peer, 1, lab->now);
		claim_send(lab, "192.0.2.1");
		run(lab, 10 * MS);
		claim_send(lab, "192.0.2.1");
		if (is_node)
			claim_send(lab, "10.0.0.2");
		run(lab, 11 * S);
		assert_int_equal(strstr(buf_str(&lab->events), "AddressConflict") == NULL, is_node);
		lab_free(lab);
	}
}

/* ---- interfaces ---- */

/* Expects that the health report lists this fault of the VIP, or none if `reason` is "". */
static void expect_vip_fault(struct lab *lab, const char *reason)
{
	run(lab, 3 * S);
	_cleanup_(json_putp) json_object *report = plan_health_report(lab->plan, false);
	json_object *faults = kube_json_get(report, "vipFaults");

	assert_int_equal(json_length(faults), *reason ? 1 : 0);
	assert_string_equal(kube_json_str(json_find(faults, "ip", "192.0.2.1"), "reason"), reason);
	assert_true(plan_take_changes(lab->plan) & PLAN_FAULTS);
}

static void test_vip_fault_lasts_as_long_as_its_cause(void **ctx)
{
	struct lab *lab = lab_new();

	(void)ctx;
	put(lab, API_L2ADVERTISEMENT,
	    "{'metadata':{'namespace':'" NS "','name':'l2'},'spec':{'interfaces':['eth7']}}");
	expect_vip_fault(lab, "NoInterface");
	plan_links_changed(lab->plan, lab->now);
	run(lab, S);
	assert_false(plan_take_changes(lab->plan) & PLAN_FAULTS);
	put(lab, API_L2ADVERTISEMENT, "{'metadata':{'namespace':'" NS "','name':'l2'}}");
	expect_vip_fault(lab, "");
	links_apply(lab->links, &(struct nl_event){.type = NL_ADDR_NEW,
						   .ifindex = 2,
						   .ip = {IP_V4, {192, 0, 2, 200}},
						   .prefix = 24});
	link_add(lab, 0);
	expect_vip_fault(lab, "InterfaceDown");
	put(lab, API_SERVICE, "{'metadata':{'namespace':'d','name':'web'},'spec':{" LB "}}");
	expect_vip_fault(lab, "");
	lab_free(lab);
}

static void test_vip_faults_are_bounded(void **ctx)
{
	_cleanup_(vip_faults_fini) struct vip_faults faults = {0};
	_cleanup_(json_putp) json_object *health = json_new("{}");
	struct vip_fault conflict = {VIP_FAULT_ADDRESS_CONFLICT, "in use", "eth0",
				     &(struct mac){{2, 0, 0, 0, 0, 0xab}}};
	struct ip vip = {IP_V4, {192, 0, 2, 0}};

	(void)ctx;
	for (; vip.b[3] < 3; vip.b[3]++)
		assert_true(vip_faults_set(&faults, &vip,
					   &(struct vip_fault){VIP_FAULT_NO_INTERFACE, "none"}));
	assert_true(vip_faults_set(&faults, &vip, &conflict));
	assert_false(vip_faults_set(&faults, &vip, &conflict));
	assert_null(vip_faults_find_blocking(&faults, &vip));
	vip_faults_report(&faults, 1, health);
	assert_string_equal(json_object_to_json_string_ext(health, JSON_C_TO_STRING_PLAIN),
			    "{\"vipFaults\":[{\"ip\":\"192.0.2.3\",\"reason\":\"AddressConflict\","
			    "\"message\":\"in use\",\"interface\":\"eth0\","
			    "\"macAddress\":\"02:00:00:00:00:ab\"}],\"vipFaultsOmitted\":3}");
}

static void test_no_interface(void **ctx)
{
	struct lab *lab = lab_new();

	(void)ctx;
	put(lab, API_L2ADVERTISEMENT,
	    "{'metadata':{'namespace':'" NS "','name':'l2'},'spec':{'interfaces':['eth7']}}");
	run(lab, 50 * MS);
	expect_event(lab, "announceFailed d/web");
	lab_free(lab);
}

/* ---- BGP ---- */

static enum announce_reason bgp_reason_after_exchange(struct lab *lab, struct mesh *m)
{
	for (int i = 0; i < 100; i++) {
		mesh_run(m, 10 * MS);
		run(lab, 10 * MS);
	}
	return decision(lab)->bgp.reason;
}

/* A node withdraws a route only if a healthier node advertises it. */
static void test_bgp_leaves_a_broken_node(void **ctx)
{
	struct lab *lab = lab_new();
	struct mesh *m = lab_join_mesh(lab, "node0");
	struct mesh_node *self = &m->nodes[0], *peer = &m->nodes[1];

	(void)ctx;
	links_apply(lab->links,
		    &(struct nl_event){
			    .type = NL_ADDR_DEL, .ifindex = 2, .ip = self->addr, .prefix = 8});
	plan_links_changed(lab->plan, lab->now);
	assert_int_equal(bgp_reason_after_exchange(lab, m), ANNOUNCE_YES);
	health_publish_key(peer->health, RECORD_BGP, "bgp", true);
	assert_int_equal(bgp_reason_after_exchange(lab, m), ANNOUNCE_NODE_UNHEALTHY);
	assert_int_equal(decision(lab)->bgp.n_routes, 0);
	links_apply(lab->links,
		    &(struct nl_event){
			    .type = NL_ADDR_NEW, .ifindex = 2, .ip = self->addr, .prefix = 8});
	plan_links_changed(lab->plan, lab->now);
	assert_int_equal(bgp_reason_after_exchange(lab, m), ANNOUNCE_YES);
	self->health = NULL;
	mesh_free(m);
	lab_free(lab);
}

static void test_peers(void **ctx)
{
	struct lab *lab = lab_new();

	(void)ctx;
	put(lab, API_BGPPEER,
	    "{'metadata':{'namespace':'" NS "','name':'bad'},'spec':{'myASN':1,'peerASN':2,"
	    "'peerAddress':'10.0.0.2','holdTime':'1s'}}");
	put(lab, API_BGPPEER,
	    "{'metadata':{'namespace':'" NS "','name':'good'},'spec':{'myASN':1,'peerASN':2,"
	    "'peerAddress':'10.0.0.1'}}");
	run(lab, 50 * MS);
	assert_non_null(bgp_router_find(&lab->router, "good"));
	assert_null(bgp_router_find(&lab->router, "bad"));
	assert_non_null(
		strstr(json_object_to_json_string(plan_context(lab->plan)->config_errors->errors),
		       "spec.holdTime"));
	run(lab, CONFIG_EVENT_DELAY);
	expect_event(lab, "ConfigurationError " NS "/bad");
	assert_true(plan_take_changes(lab->plan) & PLAN_PEERS);
	/* The speaker is not Ready until the session is established or the wait times out. */
	assert_false(plan_is_ready(lab->plan));
	plan_set_frrk8s(lab->plan, true, true);
	run(lab, 11 * S);
	assert_true(plan_is_ready(lab->plan));
	lab_free(lab);
}

/* The previous speaker may have had a session for the version that was not yet a duplicate. */
static void test_peer_edited_into_a_duplicate_stops_the_rollout(void **ctx)
{
	const char *const names[] = {"second"};

	(void)ctx;
	for (size_t had_session = 0; had_session <= 1; had_session++) {
		struct restart_note previous = {0, {names, had_session}};
		struct lab *lab = lab_new();

		sessions_set_restart_note(plan_context(lab->plan)->sessions, &previous);
		put(lab, API_BGPPEER,
		    "{'metadata':{'namespace':'" NS "','name':'first'},"
		    "'spec':{'myASN':1,'peerASN':2,'peerAddress':'10.0.0.1'}}");
		put(lab, API_BGPPEER,
		    "{'metadata':{'namespace':'" NS "','name':'second'},"
		    "'spec':{'myASN':1,'peerASN':2,'peerAddress':'10.0.0.1'}}");
		run(lab, 50 * MS);
		bgp_peer_checked(bgp_router_find(&lab->router, "second"), "first", NULL, lab->now);
		run(lab, 60 * S);
		assert_int_equal(plan_is_ready(lab->plan), !had_session);
		lab_free(lab);
	}
}

/* A session that the previous speaker had established delays readiness and emits an Event. */
static void test_session_not_restored(void **ctx)
{
	const char *const names[] = {"good"};
	struct restart_note previous = {0, {names, 1}};
	struct lab *lab = lab_new();

	(void)ctx;
	sessions_set_restart_note(plan_context(lab->plan)->sessions, &previous);
	put(lab, API_BGPPEER,
	    "{'metadata':{'namespace':'" NS "','name':'good'},'spec':{'myASN':1,'peerASN':2,"
	    "'peerAddress':'10.0.0.1'}}");
	run(lab, 50 * MS);
	run(lab, 60 * S);
	assert_false(plan_is_ready(lab->plan));
	run(lab, 20 * MS);
	expect_event(lab, "BGPSessionNotRestored " NS "/good");
	lab_free(lab);
}

/* MetalLB leaves no restart note, so the evidence is the session that frr-k8s had. */
static void test_session_of_frr_k8s_not_restored(void **ctx)
{
	static const struct {
		bool takeover, is_session, ready;
	} cases[] = {{true, true, false}, {true, false, true}, {false, true, true}};

	(void)ctx;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct bgp_foreign_connection foreign = {1, cases[i].is_session};
		struct lab *lab = lab_new();

		put(lab, API_BGPPEER,
		    "{'metadata':{'namespace':'" NS "','name':'tor'},"
		    "'spec':{'myASN':1,'peerASN':2,'peerAddress':'10.0.0.1'}}");
		assert_false(plan_is_configured(lab->plan));
		run(lab, 50 * MS);
		assert_true(plan_is_configured(lab->plan));
		lab->opt.ml_labels = "component=speaker";
		lab->opt.ml_bind_address = "10.0.0.10";
		bgp_peer_checked(bgp_router_find(&lab->router, "tor"), "", &foreign, lab->now);
		if (cases[i].takeover)
			bgp_router_take_over(&lab->router);
		bgp_peer_checked(bgp_router_find(&lab->router, "tor"), "", NULL, lab->now);
		run(lab, 60 * S);
		assert_int_equal(plan_is_ready(lab->plan), cases[i].ready);
		lab_free(lab);
	}
}

/*
 * Once Ready, a speaker lists its own BGP sessions in the restart note for its successor, and no
 * longer the sessions of its predecessor.
 */
static void test_restart_note_is_dropped_when_ready(void **ctx)
{
	const char *const names[] = {"good"};
	struct lab *lab = lab_new();
	struct buf note = {0};

	(void)ctx;
	sessions_set_restart_note(plan_context(lab->plan)->sessions,
				  &(struct restart_note){0, {names, 1}});
	run(lab, 50 * MS);
	run(lab, 60 * S);
	assert_true(plan_is_ready(lab->plan));
	put(lab, API_BGPPEER,
	    "{'metadata':{'namespace':'" NS "','name':'good'},'spec':{'myASN':1,'peerASN':2,"
	    "'peerAddress':'10.0.0.1'}}");
	run(lab, 50 * MS);
	sessions_format_restart_note(plan_context(lab->plan)->sessions, 3600 * S, &note);
	assert_string_equal(buf_str(&note), "");
	buf_fini(&note);
	lab_free(lab);
}

static void test_extras(void **ctx)
{
	struct lab *lab = lab_new();

	(void)ctx;
	put(lab, API_BGPPEER,
	    "{'metadata':{'namespace':'" NS "','name':'good'},'spec':{'myASN':1,'peerASN':2,"
	    "'peerAddress':'10.0.0.1'}}");
	put(lab, API_CONFIGMAP,
	    "{'metadata':{'namespace':'" NS "','name':'bgpextras'},'data':{'extras':'x'}}");
	run(lab, 50 * MS);
	expect_event(lab, "BGPExtrasRejected " NS "/good");
	lab_free(lab);
}

/* ---- status objects ---- */

static bool next_step(struct lab *lab, enum write_verb verb, const char *text)
{
	struct write_request step;
	const char *key;
	bool found = false;

	run(lab, 200 * MS);
	while (writer_fsm_next(lab->statuses, lab->now, &key, &step)) {
		struct kube_result ok = {.ok = true, .status = 200, .message = ""};

		found |= step.verb == verb && strstr(buf_str(&step.body), text) != NULL;
		write_request_fini(&step);
		writer_fsm_done(lab->statuses, key, &ok, lab->now);
	}
	return found;
}

#define STATUS(name, node, status)                                                                 \
	"{'metadata':{'namespace':'" NS "','name':'" name "','uid':'" name                         \
	"','resourceVersion':'" name "','labels':{'metallb.io/node':'" node                        \
	"','metallb.io/service-name':'web','metallb.io/service-namespace':'d'}}" status "}"

static void test_statuses(void **ctx)
{
	struct lab *lab = lab_new();

	(void)ctx;
	assert_true(next_step(lab, WRITER_CREATE, "\"generateName\":\"l2-\""));
	put(lab, API_SERVICEL2STATUS, STATUS("l2-1", "node1", ""));
	assert_true(next_step(lab, WRITER_MERGE_PATCH, "\"node\":\"node1\""));
	put(lab, API_SERVICEL2STATUS,
	    STATUS("l2-1", "node1",
		   ",'status':{'node':'node1','serviceName':'web','serviceNamespace':'d'}"));
	assert_false(next_step(lab, WRITER_MERGE_PATCH, ""));
	/* A previous owner exited before deleting its status object. */
	put(lab, API_SERVICEL2STATUS, STATUS("l2-2", "node2", ""));
	assert_true(next_step(lab, WRITER_DELETE, ""));
	cache_remove(lab->cache, API_SERVICEL2STATUS, NS "/l2-2");
	cache_remove(lab->cache, API_SERVICE, "d/web");
	assert_true(next_step(lab, WRITER_DELETE, ""));
	lab_free(lab);
}

/*
 * The ServiceL2Statuses name the previous owners, so a speaker elects without them only if it must.
 */
static void test_election_awaits_statuses(void **ctx)
{
	(void)ctx;
	for (int fails = 0; fails <= 1; fails++) {
		struct lab *lab = lab_start(false);

		run(lab, 60 * S);
		assert_false(replies_to_arp(lab));
		if (fails)
			lab->statuses_fail = true;
		else
			cache_set_listed(lab->cache, API_SERVICEL2STATUS);
		run(lab, 2 * S);
		assert_true(replies_to_arp(lab));
		lab_free(lab);
	}
}

/* Asserts that only the round of the node checks wakes the speaker. */
/* Only gossip shows that the owner had a speaker. Its successor gets the full START_WAIT. */
static void test_wait_for_an_unheard_owner_restarts_when_it_leaves(void **ctx)
{
	struct lab *lab = lab_start(false);
	struct mesh *m = lab_join_mesh(lab, "node2");

	(void)ctx;
	m->nodes[1].stalled = true;
	put(lab, API_NODE,
	    "{'metadata':{'name':'node2'},'status':{'conditions':[{'type':'Ready','status':'True'}]"
	    "}}");
	put(lab, API_SERVICEL2STATUS, STATUS("l2-2", "node2", ""));
	cache_set_listed(lab->cache, API_SERVICEL2STATUS);
	run_with_peer(lab, m, START_WAIT - S);
	m->members[1].gossip = GOSSIP_LEFT;
	health_set_members(m->nodes[0].health, &m->members[1], 1, lab->now);
	run_with_peer(lab, m, START_WAIT - 100 * MS);
	assert_false(replies_to_arp(lab));
	run_with_peer(lab, m, 200 * MS);
	assert_true(replies_to_arp(lab));
	m->nodes[0].health = NULL;
	mesh_free(m);
	lab_free(lab);
}

/* The elections take several ticks. Meanwhile, other nodes may have taken the remaining VIPs. */
static void test_excluded_node_does_not_announce_again(void **ctx)
{
	struct lab *lab = lab_new();

	(void)ctx;
	for (int i = 2; i < 250; i++) {
		_cleanup_free_ char *slice =
			xasprintf("{'metadata':{'namespace':'d','name':'s%d','labels':{"
				  "'kubernetes.io/service-name':'s%d'}},'addressType':'IPv4',"
				  "'endpoints':[{'addresses':['10.1.0.1'],'nodeName':'node1'}]}",
				  i, i);
		_cleanup_free_ char *service = xasprintf(
			"{'metadata':{'namespace':'d','name':'s%d'},'spec':{'type':'LoadBalancer'},"
			"'status':{'loadBalancer':{'ingress':[{'ip':'192.0.2.%d'}]}}}",
			i, i);

		put(lab, API_ENDPOINTSLICE, slice);
		put(lab, API_SERVICE, service);
	}
	run(lab, 10 * S);
	assert_true(lab->frames >= 249);
	lab->frames = 0;
	put(lab, API_NODE,
	    "{'metadata':{'name':'node1','labels':{'" ANNOUNCE_EXCLUDE_LABEL "':''}}}");
	run(lab, S);
	assert_int_equal(lab->frames, 0);
	lab_free(lab);
}

static void assert_idle(struct lab *lab)
{
	unsigned wakeups = 0;

	run(lab, 20 * S);
	assert_false(next_step(lab, WRITER_CREATE, "\"generateName\":\"l2-\""));
	assert_true(writer_fsm_deadline(lab->statuses) == USEC_NEVER);
	for (usec_t end = lab->now + 10 * S; (lab->now = plan_deadline(lab->plan)) < end;) {
		plan_tick(lab->plan, lab->now);
		assert_true(++wakeups <= 10 * S / CHECK_ROUND + 1);
	}
}

static void test_waiting_speaker_does_not_poll(void **ctx)
{
	(void)ctx;
	for (int fails = 0; fails <= 1; fails++) {
		struct lab *lab = lab_start(false);

		lab->statuses_fail = fails;
		put(lab, API_SERVICEL2STATUS, STATUS("l2-1", "node1", ""));
		assert_idle(lab);
		cache_remove(lab->cache, API_SERVICEL2STATUS, NS "/l2-1");
		assert_idle(lab);
		cache_set_listed(lab->cache, API_SERVICEL2STATUS);
		assert_true(plan_deadline(lab->plan) == 0);
		run(lab, 2 * S);
		assert_true(next_step(lab, WRITER_CREATE, "\"generateName\":\"l2-\""));
		lab_free(lab);
	}
}

static void test_status_awaits_the_own_pod(void **ctx)
{
	struct lab *lab = lab_new();

	(void)ctx;
	cache_remove(lab->cache, API_POD, NS "/speaker-1");
	assert_idle(lab);
	put(lab, API_POD, POD_RUNNING);
	assert_true(next_step(lab, WRITER_CREATE, "\"generateName\":\"l2-\""));
	lab_free(lab);
}

/* After a split brain, the remaining owner emits the last nodeAssigned Event. */
static void test_duplicate_owner(void **ctx)
{
	struct lab *lab = lab_new();

	(void)ctx;
	put(lab, API_POD,
	    "{'metadata':{'namespace':'" NS "','name':'speaker-2'},'spec':{'nodeName':'node2'},"
	    "'status':{'conditions':[{'type':'Ready','status':'True'}]}}");
	assert_true(next_step(lab, WRITER_CREATE, "\"generateName\":\"l2-\""));
	put(lab, API_SERVICEL2STATUS,
	    STATUS("l2-1", "node1",
		   ",'status':{'node':'node1','serviceName':'web','serviceNamespace':'d'}"));
	run(lab, S);
	buf_clear(&lab->events);
	put(lab, API_SERVICEL2STATUS, STATUS("l2-2", "node2", ""));
	assert_false(next_step(lab, WRITER_DELETE, ""));
	assert_string_equal(buf_str(&lab->events), "");
	cache_remove(lab->cache, API_SERVICEL2STATUS, NS "/l2-2");
	run(lab, 400 * MS);
	/* The Event is delayed in case the VIP moves again. */
	assert_string_equal(buf_str(&lab->events), "");
	run(lab, 200 * MS);
	expect_event(lab, "nodeAssigned d/web");

	/* The owner deletes the status object of a speaker that no longer exists. */
	put(lab, API_SERVICEL2STATUS, STATUS("l2-3", "node2", ""));
	assert_false(next_step(lab, WRITER_DELETE, ""));
	cache_remove(lab->cache, API_POD, NS "/speaker-2");
	run(lab, 10 * S);
	assert_true(next_step(lab, WRITER_DELETE, ""));
	lab_free(lab);
}

/* Each owner spares all others, even one whose speaker is unready but evidently runs. */
static void test_three_owners(void **ctx)
{
	struct lab *lab = lab_new();

	(void)ctx;
	put(lab, API_POD,
	    "{'metadata':{'namespace':'" NS "','name':'speaker-2'},'spec':{'nodeName':'node2'},"
	    "'status':{'conditions':[{'type':'Ready','status':'True'}]}}");
	put(lab, API_POD,
	    "{'metadata':{'namespace':'" NS "','name':'speaker-3'},'spec':{'nodeName':'node3'}}");
	put(lab, API_SERVICEL2STATUS,
	    STATUS("l2-1", "node1",
		   ",'status':{'node':'node1','serviceName':'web','serviceNamespace':'d'}"));
	run(lab, S);
	buf_clear(&lab->events);
	put(lab, API_SERVICEL2STATUS, STATUS("l2-2", "node2", ""));
	put(lab, API_SERVICEL2STATUS, STATUS("l2-3", "node3", ""));
	assert_false(next_step(lab, WRITER_DELETE, ""));

	/* The split brain is not resolved while one owner remains, or comes back at once. */
	cache_remove(lab->cache, API_SERVICEL2STATUS, NS "/l2-3");
	run(lab, S);
	cache_remove(lab->cache, API_SERVICEL2STATUS, NS "/l2-2");
	run(lab, 200 * MS);
	put(lab, API_SERVICEL2STATUS, STATUS("l2-4", "node2", ""));
	run(lab, S);
	assert_string_equal(buf_str(&lab->events), "");
	cache_remove(lab->cache, API_SERVICEL2STATUS, NS "/l2-4");
	run(lab, S);
	expect_event(lab, "nodeAssigned d/web");
	lab_free(lab);
}

/* Only the Node labels that advertisements select on are watched. */
static void test_label_keys(void **ctx)
{
	struct lab *lab = lab_new();
	const struct strs *keys = &plan_context(lab->plan)->label_keys.keys;

	(void)ctx;
	run(lab, S);
	assert_int_equal(keys->n, 1);
	(void)plan_take_changes(lab->plan);
	put(lab, API_L2ADVERTISEMENT,
	    "{'metadata':{'namespace':'" NS "','name':'l2'},'spec':{'nodeSelectors':[{"
	    "'matchLabels':{'rack':'1'}},{'matchExpressions':[{'key':'disk','operator':'Exists'},"
	    "{'key':'not/a/key','operator':'Exists'}]}]}}");
	run(lab, S);
	assert_true(plan_take_changes(lab->plan) & PLAN_LABELS);
	assert_int_equal(keys->n, 3);
	assert_string_equal(keys->items[0], "disk");
	assert_string_equal(keys->items[2], "rack");
	put(lab, API_L2ADVERTISEMENT,
	    "{'metadata':{'namespace':'" NS "','name':'l2'},'spec':{'nodeSelectors':[{"
	    "'matchLabels':{'a':'1','b':'1','c':'1','d':'1'}}]}}");
	run(lab, S);
	assert_int_equal(keys->n, 1);
	/* With too many label keys, all Nodes are watched. */
	assert_string_equal(keys->items[0], "");
	lab_free(lab);
}

static void test_vip_stays_until_its_last_service_is_deleted(void **ctx)
{
	struct lab *lab = lab_new();

	(void)ctx;
	put(lab, API_ENDPOINTSLICE,
	    "{'metadata':{'namespace':'d','name':'dns-1','labels':{'kubernetes.io/service-name':"
	    "'dns'}},'addressType':'IPv4','endpoints':[{'addresses':['10.1.0.2']}]}");
	put(lab, API_SERVICE,
	    "{'metadata':{'namespace':'d','name':'dns'},'spec':{" LB "},'status':{"
	    "'loadBalancer':{'ingress':[{'ip':'192.0.2.1'}]}}}");
	run(lab, 20 * S);
	lab->frames = 0;
	cache_remove(lab->cache, API_SERVICE, "d/dns");
	for (int i = 0; i < 100; i++) {
		run(lab, 10 * MS);
		assert_true(replies_to_arp(lab));
	}
	assert_int_equal(lab->frames, 0); /* A new takeover would send gratuitous ARP. */
	cache_remove(lab->cache, API_SERVICE, "d/web");
	run(lab, S);
	assert_false(replies_to_arp(lab));
	lab_free(lab);
}

static void test_sharers_without_a_common_node_do_not_spin(void **state)
{
	static const struct {
		enum api_kind kind;
		const char *text; /* JSON template; '#' stands for the node number, 2 or 3 */
	} objects[] = {
		{API_NODE, "{'metadata':{'name':'node#','labels':{'n':'#'}},'status':{'conditions':"
			   "[{'type':'Ready','status':'True'}]}}"},
		{API_POD,
		 "{'metadata':{'namespace':'" NS "','name':'speaker-#'},'spec':{'nodeName':'node#'}"
		 ",'status':{'podIP':'10.0.0.#','conditions'"
		 ":[{'type':'Ready','status':'True'}]}}"},
		{API_L2ADVERTISEMENT, "{'metadata':{'namespace':'" NS
				      "','name':'l#'},'spec':{'nodeSelectors':[{'matchLabels':{'n':"
				      "'#'}}],'serviceSelectors':[{'matchLabels':{'n':'#'}}]}}"},
		{API_ENDPOINTSLICE,
		 "{'metadata':{'namespace':'d','name':'s#','labels':{'kubernetes.io/"
		 "service-name':'s#'}},'addressType':'IPv4','endpoints':[{'addresses':['10.1.0.#']}"
		 "]}"},
		{API_SERVICE, "{'metadata':{'namespace':'d','name':'s#','labels':{'n':'#'},'"
			      "annotations':{'metallb.io/allow-shared-ip':'k'}},'spec':{" LB
			      "},'status':{'loadBalancer':{'ingress':[{'ip':'192.0.2.9'}]}}}"},
	};
	struct lab *lab = lab_new();

	(void)state;
	cache_remove(lab->cache, API_L2ADVERTISEMENT, NS "/l2");
	for (size_t i = 0; i < 2 * ARRAY_SIZE(objects); i++) {
		_cleanup_free_ char *text = xstrdup(objects[i / 2].text);

		for (char *p = text; (p = strchr(p, '#'));)
			*p = "23"[i % 2];
		put(lab, objects[i / 2].kind, text);
	}
	run(lab, 5 * S);
	plan_tick(lab->plan, lab->now);
	assert_true(plan_deadline(lab->plan) > lab->now);
	lab_free(lab);
}

static void gateway_set(struct lab *lab, uint8_t host)
{
	struct nl_event route = {
		.type = NL_ROUTE, .dumped = true, .gateway = {IP_V4, {192, 0, 2, host}}};

	links_routes_begin(lab->links);
	links_apply(lab->links, &route);
	assert_true(links_routes_end(lab->links));
	plan_links_changed(lab->plan, lab->now);
	run(lab, 100 * MS);
}

static void test_default_gateway(void **ctx)
{
	struct lab *lab = lab_new();

	(void)ctx;
	gateway_set(lab, 254);
	assert_true(replies_to_arp(lab));
	gateway_set(lab, 1);
	assert_false(replies_to_arp(lab));
	assert_int_equal(decision(lab)->l2.reason, ANNOUNCE_DEFAULT_GATEWAY);
	assert_int_equal(decision(lab)->bgp.reason, ANNOUNCE_DEFAULT_GATEWAY);
	assert_int_equal(decision(lab)->bgp.n_routes, 0);
	expect_event(lab, "GatewayIPAllocated d/web");
	gateway_set(lab, 254);
	assert_true(replies_to_arp(lab));
	assert_int_equal(decision(lab)->bgp.n_routes, 1);
	lab_free(lab);
}

/* ---- BGPPeers with per-node values ---- */

static void rack_peer_put(struct lab *lab, const char *spec)
{
	_cleanup_free_ char *text =
		xasprintf("{'metadata':{'namespace':'" NS "','name':'tor'},'spec':{%s}}", spec);

	put(lab, API_BGPPEER, text);
	run(lab, 50 * MS);
}

/* Asserts the session's "address%interface source local-AS peer-AS", or why there is none. */
static void expect_session(struct lab *lab, const char *expected)
{
	const struct bgp_peer *p = bgp_router_find(&lab->router, "tor");
	char remote[IP_STR_MAX], source[IP_STR_MAX];

	assert_non_null(p);
	_cleanup_free_ char *text =
		xasprintf("%s%%%s %s %u %u", ip_format(&p->remote, remote), p->cfg.interface,
			  ip_format(&p->cfg.source, source), p->cfg.local_asn, p->cfg.peer_asn);

	assert_string_equal(p->remote.family == IP_NONE ? p->last_error : text, expected);
}

static void test_peer_values_from_the_node(void **ctx)
{
#define NO_ASN(text)                                                                               \
	"spec.myASNFrom: the Node's label my is \"" text                                           \
	"\", which is not an AS number from 1 to 4294967295"
#define NO_IP(text)                                                                                \
	"spec.peerAddressFrom: the Node's annotation tor is \"" text                               \
	"\", which is not a unicast IP address"
	static const struct {
		const char *labels, *tor, *session;
	} cases[] = {
		{"'my':'1'", "10.0.0.1", "spec.peerASNFrom: the Node has no label peer"},
		{"'my':'','peer':'2'", "10.0.0.1", NO_ASN("")},
		{"'my':'0','peer':'2'", "10.0.0.1", NO_ASN("0")},
		{"'my':'1.5','peer':'2'", "10.0.0.1", NO_ASN("1.5")},
		{"'my':'4294967297','peer':'2'", "10.0.0.1", NO_ASN("4294967297")},
		{"'my':'1','peer':'2'", "0.0.0.0", NO_IP("0.0.0.0")},
		{"'my':'1','peer':'2'", "224.0.0.1", NO_IP("224.0.0.1")},
		{"'my':'1','peer':'2'", "10.0.0.1\\n", NO_IP("10.0.0.1...")},
		{"'my':'1','peer':'2'", "fe80::1",
		 "spec.peerAddressFrom: the Node's annotation tor is \"fe80::1\": "
		 "spec.peerAddress: fe80::1 is link-local; use spec.interface instead"},
		{"'my':'1','peer':'2'", "fd00::1",
		 "spec.sourceAddressFrom: the Node's annotation src is \"10.0.0.9\": "
		 "spec.sourceAddress: 10.0.0.9 is not in the same address family as peerAddress "
		 "fd00::1"},
		{"'my':'2','peer':'2'", "10.0.0.1",
		 "spec.peerASNFrom: the Node's label peer is \"2\": spec.ebgpMultiHop: cannot be "
		 "used with iBGP (peerASN equals myASN)"},
		{"'my':'1','peer':'4294967295'", "10.0.0.1", "10.0.0.1% 10.0.0.9 1 4294967295"},
		{"'my':'1','peer':'4294967295'", "10.0.0.2", "10.0.0.2% 10.0.0.9 1 4294967295"},
		/* Once the peer has worked, a mistake changes nothing. */
		{"'my':'2'", "10.0.0.1", "10.0.0.2% 10.0.0.9 1 4294967295"},
		{"'my':'3','peer':'2'", "10.0.0.1", "10.0.0.1% 10.0.0.9 3 2"},
	};
	struct lab *lab = lab_new();

	(void)ctx;
	put(lab, API_BGPPEER,
	    "{'metadata':{'namespace':'" NS "','name':'other'},'spec':{'myASN':1,'peerASN':2,"
	    "'peerAddress':'10.0.0.7'}}");
	rack_peer_put(
		lab,
		"'peerAddressFrom':{'nodeAnnotation':'tor'},'myASNFrom':{'nodeLabel':'my'},"
		"'sourceAddressFrom':{'nodeAnnotation':'src'},'peerASNFrom':{'nodeLabel':'peer'},"
		"'ebgpMultiHop':true");
	expect_session(lab, "spec.peerAddressFrom: the Node has no annotation tor");
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct bgp_peer *other = bgp_router_find(&lab->router, "other");
		_cleanup_free_ char *node =
			xasprintf("{'metadata':{'name':'node1','labels':{%s},'annotations':{'tor':'"
				  "%s','src':'10.0.0.9'}}}",
				  cases[i].labels, cases[i].tor);

		put(lab, API_NODE, node);
		run(lab, 50 * MS);
		expect_session(lab, cases[i].session);
		assert_ptr_equal(bgp_router_find(&lab->router, "other"), other);
	}
	assert_int_equal(json_length(plan_context(lab->plan)->config_errors->errors), 0);
	assert_false(strs_contains(&plan_context(lab->plan)->label_keys.keys,
				   "my")); /* No watch of other Nodes. */
	lab_free(lab);
}

/* Replaces the default routes with those through the two gateways, which may be "". */
static void routes_set(struct lab *lab, const char *primary, const char *backup, usec_t time)
{
	const char *const gateways[] = {primary, backup};

	links_routes_begin(lab->links);
	for (uint32_t i = 0; i < ARRAY_SIZE(gateways); i++) {
		struct nl_event route = {.type = NL_ROUTE,
					 .dumped = true,
					 .ifindex = 2,
					 .main_table = true,
					 .metric = i};

		if (ip_parse(gateways[i], &route.gateway))
			links_apply(lab->links, &route);
	}
	links_routes_end(lab->links);
	plan_links_changed(lab->plan, lab->now);
	run(lab, time);
}

static void test_peer_with_the_default_gateway(void **ctx)
{
	struct lab *lab = lab_new();
	const struct bgp_peer *first;

	(void)ctx;
	rack_peer_put(lab, "'myASN':1,'peerASN':2,'peerAddressFrom':{'defaultGateway':'IPv4'}");
	expect_session(lab, "spec.peerAddressFrom: the node has no IPv4 default gateway");
	routes_set(lab, "10.0.0.1", "10.0.0.2", 50 * MS);
	expect_session(lab, "10.0.0.1%  1 2");
	first = bgp_router_find(&lab->router, "tor");
	plan_bgp_event(lab->plan, &(struct bgp_event){BGP_EVENT_UP, "tor"});
	/* Short absences do not add up, and the time without any default route does not count. */
	routes_set(lab, "", "10.0.0.2", 9 * S);
	routes_set(lab, "10.0.0.1", "10.0.0.2", S);
	routes_set(lab, "", "", 30 * S);
	routes_set(lab, "", "10.0.0.2", 5 * S);
	routes_set(lab, "", "10.0.0.2", 4 * S);
	assert_ptr_equal(bgp_router_find(&lab->router, "tor"), first);
	run(lab, 2 * S);
	expect_session(lab, "10.0.0.2%  1 2");
	/* The wait ends with the session. */
	routes_set(lab, "10.0.0.1", "10.0.0.2", S);
	expect_session(lab, "10.0.0.2%  1 2");
	plan_bgp_event(lab->plan, &(struct bgp_event){BGP_EVENT_DOWN, "tor"});
	run(lab, 50 * MS);
	expect_session(lab, "10.0.0.1%  1 2");
	/* A gateway is not kept for another family. */
	rack_peer_put(lab, "'myASN':1,'peerASN':2,'peerAddressFrom':{'defaultGateway':'IPv6'}");
	expect_session(lab, "spec.peerAddressFrom: the node has no IPv6 default gateway");
	routes_set(lab, "10.0.0.1", "fe80::1", 50 * MS);
	expect_session(lab, "fe80::1%eth0  1 2");
	rack_peer_put(
		lab,
		"'myASN':1,'peerASN':2,'peerAddressFrom':{'defaultGateway':'IPv6'},'vrf':'red'");
	expect_session(lab,
		       "spec.peerAddressFrom: the node has no IPv6 default gateway in VRF red");
	links_apply(lab->links, &(struct nl_event){NL_LINK_NEW, .ifindex = 3, .name = "red"});
	links_apply(lab->links,
		    &(struct nl_event){NL_LINK_NEW, .ifindex = 2, .name = "eth0",
				       .flags = IFF_LOWER_UP, .master = 3, .in_vrf = true});
	routes_set(lab, "fd00::1", "", 50 * MS);
	expect_session(lab, "fd00::1%  1 2");
	lab_free(lab);
}

/* ---- bursts of configuration changes ---- */

static void other_pool_put(struct lab *lab, int number, int revision)
{
	_cleanup_free_ char *text =
		xasprintf("{'metadata':{'namespace':'" NS "','name':'p%d','labels':{'r':'%d'}},"
			  "'spec':{'addresses':['10.2.%d.0/24']}}",
			  number, revision, number);

	put(lab, API_IPADDRESSPOOL, text);
}

/* Relabels a pool every 10 ms, and returns the number of rebuilds. */
static uint64_t burst(struct lab *lab, int n_edits)
{
	uint64_t before = plan_stats(lab->plan).updates;

	for (int i = 0; i < n_edits; i++) {
		other_pool_put(lab, i, (int)(lab->now / MS));
		run(lab, 10 * MS);
	}
	return (plan_stats(lab->plan).updates - before) / 2; /* Each also updates the Service. */
}

static void test_burst_of_changes(void **)
{
	static const char l2[] = "{'metadata':{'namespace':'" NS "','name':'l2'}}";
	struct lab *lab = lab_new();

	for (int i = 0; i < 200; i++)
		other_pool_put(lab, i, 0);
	run(lab, 30 * S);
	assert_int_equal(burst(lab, 4), 4);
	assert_in_range(burst(lab, 200), 1, 25);
	/* The last change is applied without further input. */
	cache_remove(lab->cache, API_L2ADVERTISEMENT, NS "/l2");
	run(lab, 10 * MS);
	assert_true(replies_to_arp(lab));
	assert_in_range(plan_deadline(lab->plan), 0, lab->now + 100 * MS);
	run(lab, 100 * MS);
	assert_false(replies_to_arp(lab));
	/* A change of a Service, its endpoints or a Node ends the delay. */
	static const struct {
		enum api_kind kind;
		const char *json;
	} changes[] = {
		{API_SERVICE,
		 "{'metadata':{'namespace':'d','name':'new'},'spec':{'type':'LoadBalancer'}}"},
		{API_ENDPOINTSLICE, "{'metadata':{'namespace':'d','name':'new-1','labels':{"
				    "'kubernetes.io/service-name':'new'}},'addressType':'IPv4'}"},
		{API_NODE, "{'metadata':{'name':'node2'}}"},
	};

	for (size_t i = 0; i < ARRAY_SIZE(changes); i++) {
		burst(lab, 20);
		put(lab, API_L2ADVERTISEMENT, l2);
		put(lab, changes[i].kind, changes[i].json);
		run(lab, 10 * MS);
		assert_int_equal(plan_context(lab->plan)->cfg->n_l2advs, 1);
		cache_remove(lab->cache, API_L2ADVERTISEMENT, NS "/l2");
		run(lab, S);
	}
	lab_free(lab);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_vip_stays_until_its_last_service_is_deleted),
		cmocka_unit_test(test_sharers_without_a_common_node_do_not_spin),
		cmocka_unit_test(test_reasons_are_complete),
		cmocka_unit_test(test_burst_of_changes),
		cmocka_unit_test(test_readiness_awaits_passwords),
		cmocka_unit_test(test_termination_without_successor),
		cmocka_unit_test(test_termination_without_response),
		cmocka_unit_test(test_termination_without_api_server),
		cmocka_unit_test(test_termination_with_stopping_api_server),
		cmocka_unit_test(test_termination_with_slow_response),
		cmocka_unit_test(test_node_stopping_flag),
		cmocka_unit_test(test_termination_with_watch_event),
		cmocka_unit_test(test_weights),
		cmocka_unit_test(test_reasons),
		cmocka_unit_test(test_default_gateway),
		cmocka_unit_test(test_peer_values_from_the_node),
		cmocka_unit_test(test_peer_with_the_default_gateway),
		cmocka_unit_test(test_address_in_use),
		cmocka_unit_test(test_conflict),
		cmocka_unit_test(test_conflict_is_reported_while_it_lasts),
		cmocka_unit_test(test_cluster_node_is_no_conflict),
		cmocka_unit_test(test_peer_without_heartbeats_is_advertised),
		cmocka_unit_test(test_conflict_beside_metallb),
		cmocka_unit_test(test_no_interface),
		cmocka_unit_test(test_vip_fault_lasts_as_long_as_its_cause),
		cmocka_unit_test(test_vip_faults_are_bounded),
		cmocka_unit_test(test_bgp_leaves_a_broken_node),
		cmocka_unit_test(test_peers),
		cmocka_unit_test(test_peer_edited_into_a_duplicate_stops_the_rollout),
		cmocka_unit_test(test_session_not_restored),
		cmocka_unit_test(test_denied_pod_watch_stops_the_rollout),
		cmocka_unit_test(test_denied_pod_watch_leaves_our_own_pod_ready),
		cmocka_unit_test(test_outage_neither_starts_nor_ends_a_denial_of_the_pod_watch),
		cmocka_unit_test(test_short_denials_of_the_pod_watch_are_not_reported),
		cmocka_unit_test(test_session_of_frr_k8s_not_restored),
		cmocka_unit_test(test_restart_note_is_dropped_when_ready),
		cmocka_unit_test(test_extras),
		cmocka_unit_test(test_statuses),
		cmocka_unit_test(test_election_awaits_statuses),
		cmocka_unit_test(test_wait_for_an_unheard_owner_restarts_when_it_leaves),
		cmocka_unit_test(test_excluded_node_does_not_announce_again),
		cmocka_unit_test(test_waiting_speaker_does_not_poll),
		cmocka_unit_test(test_status_awaits_the_own_pod),
		cmocka_unit_test(test_duplicate_owner),
		cmocka_unit_test(test_three_owners),
		cmocka_unit_test(test_label_keys),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
