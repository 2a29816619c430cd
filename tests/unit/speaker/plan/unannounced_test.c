/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a speaker reports about a VIP that is not announced, and when it must stay silent.
 */
#include "speaker/plan/reports/unannounced.h"
#include "speaker/plan/services.h"

#include "tests/unit/speaker/plan/plan_lab.h"

#define CONFIG(name, spec) "{'metadata':{'namespace':'" NS "','name':'" name "'},'spec':{" spec "}}"
#define NOWHERE            "'nodeSelectors':[{'matchLabels':{'rack':'9'}}]"
#define PEER(address)      CONFIG("tor", "'myASN':64512,'peerASN':64513,'peerAddress':'" address "'")
#define WARNING            "NotAnnounced d/web: no node announces 192.0.2.1: "
#define PAST_GRACE         (UNANNOUNCED_GRACE + 2 * S)

static size_t count_events(const struct lab *lab, const char *text)
{
	size_t n = 0;

	for (const char *at = buf_str(&lab->events); (at = strstr(at, text)); at++)
		n++;
	return n;
}

/* Expects one Warning whose cause starts with `cause`, or none for NULL. */
static void expect_warning(struct lab *lab, const char *cause)
{
	_cleanup_free_ char *text = xasprintf(WARNING "%s", cause ? cause : "");

	if (count_events(lab, "NotAnnounced") != (cause ? 1 : 0) ||
	    (cause && count_events(lab, text) != 1))
		fail_msg("expected %s, got:\n%s", cause ? cause : "no Warning",
			 buf_str(&lab->events));
	buf_clear(&lab->events);
}

static void session_report(struct lab *lab, enum bgp_event_type type)
{
	plan_bgp_event(lab->plan, &(struct bgp_event){type, "tor"});
}

static void test_causes(void **ctx)
{
	static const struct {
		const char *cause;
		struct {
			enum api_kind kind;
			const char *json;
		} objects[3];
	} cases[] = {
		{NULL},
		{"node \"node1\" has no usable interface named eth7",
		 {{API_L2ADVERTISEMENT, CONFIG("l2", "'interfaces':['eth7']")}}},
		{"no valid IPAddressPool contains it",
		 {{API_IPADDRESSPOOL, CONFIG("pool", "'addresses':['198.51.100.0/24']")}}},
		{"no valid L2Advertisement or BGPAdvertisement selects pool pool",
		 {{API_L2ADVERTISEMENT, CONFIG("l2", "'ipAddressPools':['x']")},
		  {API_BGPADVERTISEMENT, CONFIG("bgp", "'ipAddressPools':['x']")}}},
		{"no advertisement selects both",
		 {{API_L2ADVERTISEMENT, CONFIG("l2", NOWHERE)},
		  {API_BGPADVERTISEMENT, CONFIG("bgp", NOWHERE)}}},
		{"its nodes have the label",
		 {{API_NODE,
		   "{'metadata':{'name':'node1','labels':{'" ANNOUNCE_EXCLUDE_LABEL "':''}}}"}}},
		{"only BGPAdvertisements select it, and there is no valid BGPPeer",
		 {{API_L2ADVERTISEMENT, CONFIG("l2", NOWHERE)}}},
		{"spec.peers of its BGPAdvertisements names no valid BGPPeer",
		 {{API_L2ADVERTISEMENT, CONFIG("l2", NOWHERE)},
		  {API_BGPPEER, PEER("10.0.0.254")},
		  {API_BGPADVERTISEMENT, CONFIG("bgp", "'peers':['typo']")}}},
		{"its nodes have no established BGP session for its BGPAdvertisements (BGPPeer tor "
		 "on",
		 {{API_L2ADVERTISEMENT, CONFIG("l2", NOWHERE)}, {API_BGPPEER, PEER("10.0.0.254")}}},
		{NULL,
		 {{API_L2ADVERTISEMENT, CONFIG("l2", NOWHERE)},
		  {API_ENDPOINTSLICE,
		   "{'metadata':{'namespace':'d','name':'web-1','labels':{'kubernetes.io/"
		   "service-name':'web'}},'addressType':'IPv4'}"}}},
	};

	(void)ctx;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct lab *lab = lab_new();

		for (size_t k = 0; k < 3 && cases[i].objects[k].json; k++)
			put(lab, cases[i].objects[k].kind, cases[i].objects[k].json);
		run(lab, UNANNOUNCED_GRACE - S);
		assert_int_equal(count_events(lab, "nodeAssigned"), i == 0 ? 1 : 0);
		expect_warning(lab, NULL);
		run(lab, 3 * S);
		expect_warning(lab, cases[i].cause);
		lab_free(lab);
	}
}

static void test_pod_on_a_node_without_a_speaker(void **ctx)
{
	static const char *const missing =
		"externalTrafficPolicy is Local, and node node2 has a ready pod but no Ready";
	const struct {
		const char *l2, *bgp, *cause;
	} cases[] = {
		{CONFIG("l2", ""), CONFIG("bgp", NOWHERE), missing},
		{CONFIG("l2", NOWHERE), CONFIG("bgp", ""), missing},
		/* A speaker on node2 would not help. */
		{CONFIG("l2", NOWHERE), CONFIG("bgp", NOWHERE), "no advertisement selects both"},
	};

	(void)ctx;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct lab *lab = lab_new();

		put(lab, API_NODE, "{'metadata':{'name':'node2'}}");
		put(lab, API_L2ADVERTISEMENT, cases[i].l2);
		put(lab, API_BGPADVERTISEMENT, cases[i].bgp);
		put(lab, API_ENDPOINTSLICE,
		    "{'metadata':{'namespace':'d','name':'web-1','labels':{'kubernetes.io/"
		    "service-name':'web'}},'addressType':'IPv4','endpoints':[{'addresses':["
		    "'10.1.0.1'],'nodeName':'node2'}]}");
		put(lab, API_SERVICE,
		    "{'metadata':{'namespace':'d','name':'web'},'spec':{'type':'LoadBalancer',"
		    "'externalTrafficPolicy':'Local'},'status':{'loadBalancer':{'ingress':[{'ip':"
		    "'192.0.2.1'}]}}}");
		run(lab, PAST_GRACE);
		expect_warning(lab, cases[i].cause);
		lab_free(lab);
	}
}

static void test_warning_follows_its_cause(void **ctx)
{
	struct lab *lab = lab_new();

	(void)ctx;
	put(lab, API_L2ADVERTISEMENT, CONFIG("l2", NOWHERE));
	run(lab, PAST_GRACE);
	expect_warning(lab, "only BGPAdvertisements");
	run(lab, 900 * S);
	expect_warning(lab, "only BGPAdvertisements");
	put(lab, API_L2ADVERTISEMENT, CONFIG("l2", "'interfaces':['eth7']"));
	run(lab, PAST_GRACE);
	expect_warning(lab, "node \"node1\" has no usable interface");
	put(lab, API_L2ADVERTISEMENT, CONFIG("l2", ""));
	run(lab, 1000 * S);
	assert_int_equal(count_events(lab, "nodeAssigned"), 1);
	expect_warning(lab, NULL);
	lab_free(lab);
}

static void test_bgp_is_announced_once_a_session_carries_it(void **ctx)
{
	struct lab *lab = lab_new();

	(void)ctx;
	put(lab, API_L2ADVERTISEMENT, CONFIG("l2", NOWHERE));
	put(lab, API_BGPPEER, PEER("2001:db8::fe"));
	run(lab, S);
	session_report(lab, BGP_EVENT_UP);
	run(lab, PAST_GRACE);
	assert_int_equal(count_events(lab, "nodeAssigned"), 0);
	assert_false(
		services_is_effective(plan_context(lab->plan), decision(lab), ANNOUNCE_BGP, 0));
	expect_warning(lab, "no BGP session of its nodes can carry the route");
	session_report(lab, BGP_EVENT_DOWN);
	put(lab, API_BGPPEER, PEER("10.0.0.254"));
	for (int flap = 0; flap < 4; flap++) {
		session_report(lab, BGP_EVENT_DOWN);
		run(lab, UNANNOUNCED_GRACE / 2);
		assert_false(services_is_effective(plan_context(lab->plan), decision(lab),
						   ANNOUNCE_BGP, 0));
		session_report(lab, BGP_EVENT_UP);
		run(lab, S);
		assert_true(services_is_effective(plan_context(lab->plan), decision(lab),
						  ANNOUNCE_BGP, 0));
	}
	assert_int_equal(count_events(lab, "nodeAssigned"), 1);
	expect_warning(lab, NULL);
	lab_free(lab);
}

/* This node has no session. Only the peer's heartbeats show whether the VIP is announced. */
static void test_sessions_of_a_peer(void **ctx)
{
	static const struct {
		const char *record, *cause;
		size_t len;
	} cases[] = {
		{"\1\2", NULL, 2},
		{"\1\1", "no BGP session of its nodes can carry the route", 2},
		{"", "its nodes have no established BGP session", 0},
	};
	struct lab *lab = lab_new();
	struct mesh *m = lab_join_mesh(lab, "node2");

	(void)ctx;
	put(lab, API_NODE, "{'metadata':{'name':'node2'}}");
	put(lab, API_L2ADVERTISEMENT, CONFIG("l2", NOWHERE));
	put(lab, API_BGPPEER, PEER("10.0.0.254"));
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		health_publish(m->nodes[1].health, RECORD_BGP, "bgp", cases[i].record,
			       cases[i].len);
		run_with_peer(lab, m, PAST_GRACE);
		expect_warning(lab, cases[i].cause);
	}
	m->nodes[0].health = NULL;
	mesh_free(m);
	lab_free(lab);
}

static void test_only_the_first_live_node_reports(void **ctx)
{
	struct lab *lab = lab_new();
	struct mesh *m = lab_join_mesh(lab, "node0");

	(void)ctx;
	put(lab, API_NODE,
	    "{'metadata':{'name':'node0'},'status':{'conditions':[{'type':'Ready','status':'True'}]"
	    "}}");
	put(lab, API_L2ADVERTISEMENT, CONFIG("l2", NOWHERE));
	run_with_peer(lab, m, PAST_GRACE);
	expect_warning(lab, NULL);
	/* Of two nodes, this one cannot tell which is cut off until Kubernetes decides. */
	m->nodes[1].off = true;
	run_with_peer(lab, m, PAST_GRACE);
	assert_int_equal(health_find(plan_context(lab->plan)->health, "node0")->state, NODE_DOWN);
	expect_warning(lab, NULL);
	put(lab, API_NODE,
	    "{'metadata':{'name':'node0'},'status':{'conditions':[{'type':'Ready','status':'"
	    "Unknown'}]}}");
	run_with_peer(lab, m, PAST_GRACE);
	expect_warning(lab, "only BGPAdvertisements");
	m->nodes[0].health = NULL;
	mesh_free(m);
	lab_free(lab);
}

/* The majority returns with an echo reply, which changes no node's state. */
static void test_node_reports_once_it_regains_the_majority(void **ctx)
{
	struct lab *lab = lab_new();
	struct mesh *m = lab_join_peers(lab, (const char *[]){"node0", "node2"}, 2);
	const struct health *h = plan_context(lab->plan)->health;

	(void)ctx;
	put(lab, API_NODE,
	    "{'metadata':{'name':'node0'},'status':{'conditions':[{'type':'Ready','status':'True'}]"
	    "}}");
	run_with_peer(lab, m, S);
	m->nodes[1].off = m->nodes[2].stalled = true;
	run_with_peer(lab, m, 20 * S);
	m->nodes[2].off = true;
	while (health_quorum(h) == QUORUM_MAJORITY)
		run_with_peer(lab, m, 10 * MS);
	put(lab, API_L2ADVERTISEMENT, CONFIG("l2", NOWHERE));
	run_with_peer(lab, m, 20 * MS);
	m->nodes[2].off = false;
	usec_t returned_at = lab->now;

	run_with_peer(lab, m, PAST_GRACE);
	assert_true(health_find(h, "node2")->since < returned_at);
	expect_warning(lab, "only BGPAdvertisements");
	m->nodes[0].health = NULL;
	mesh_free(m);
	lab_free(lab);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_causes),
		cmocka_unit_test(test_pod_on_a_node_without_a_speaker),
		cmocka_unit_test(test_warning_follows_its_cause),
		cmocka_unit_test(test_bgp_is_announced_once_a_session_carries_it),
		cmocka_unit_test(test_sessions_of_a_peer),
		cmocka_unit_test(test_only_the_first_live_node_reports),
		cmocka_unit_test(test_node_reports_once_it_regains_the_majority),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
