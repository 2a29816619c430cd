/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A speaker's plan on the node "node1", with its cache, responder and BGP router.
 */
#ifndef TESTS_UNIT_SPEAKER_PLAN_PLAN_LAB_H
#define TESTS_UNIT_SPEAKER_PLAN_PLAN_LAB_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include <json-c/json.h>
#include <linux/if.h>
#include <linux/if_arp.h>

#include "metallb/xalloc.h"
#include "speaker/layer2/arp.h"
#include "speaker/plan/plan.h"
#include "speaker/plan/state/decision.h"
#include "tests/sim/mesh.h"
#include "tests/unit/support/cache_fill.h"

#define NS "metallb-system"
#define S  USEC_PER_SEC

struct lab {
	struct speaker_options opt;
	struct links *links;
	struct responder *responder;
	struct bgp_router router;
	struct plan *plan;
	struct cache *cache;
	struct writer_fsm *statuses;
	struct buf events;  /* The emitted Events, one "reason object: message" line each. */
	unsigned frames;    /* sent by the responder, apart from replies */
	bool statuses_fail; /* The list of ServiceL2Statuses is failing. */
	usec_t now;
};

static inline void zeros(void *user, void *buf, size_t n)
{
	(void)user;
	memset(buf, 0, n);
}

static const struct random_source zero_random = {zeros, NULL};

static inline const char *no_env(const char *name)
{
	(void)name;
	return NULL;
}

static inline void on_change(void *user, enum api_kind kind, const char *key, void *before,
			     void *after)
{
	struct lab *lab = user;

	plan_changed(lab->plan, kind, key, before, after, lab->now);
}

static inline void on_synced(void *user)
{
	plan_synced(((struct lab *)user)->plan);
}

static inline void on_listed(void *user, enum api_kind kind)
{
	plan_listed(((struct lab *)user)->plan, kind);
}

static inline void on_status(void *user, const char *key)
{
	struct lab *lab = user;

	writer_fsm_enqueue(lab->statuses, key, lab->now);
}

static inline bool statuses_fail(void *user, enum api_kind kind)
{
	return kind == API_SERVICEL2STATUS && ((struct lab *)user)->statuses_fail;
}

/* Adds an object to the cache. `text` is JSON with single quotes. */
static inline void put(struct lab *lab, enum api_kind kind, const char *text)
{
	_cleanup_free_ char *json = xstrdup(text);
	struct err err = {0};

	for (char *p = json; *p; p++)
		*p = *p == '\'' ? '"' : *p;
	struct json_object *o = json_tokener_parse(json);
	struct api_object *obj = o ? api_decode(kind, o, &err) : NULL;

	if (!obj)
		fail_msg("%s: %s", text, err.msg);
	json_object_put(o);
	cache_put(lab->cache, obj);
}

static inline void run(struct lab *lab, usec_t time)
{
	for (usec_t end = lab->now + time; lab->now < end; lab->now += 10 * MS) {
		struct responder_probe result;
		struct l2_frame frame;

		while (responder_output(lab->responder, lab->now, &frame))
			lab->frames++;
		while (responder_probe_next(lab->responder, &result))
			plan_handle_probe(lab->plan, &result, lab->now);
		plan_tick(lab->plan, lab->now);

		struct outbox outbox = plan_take_outbox(lab->plan);

		for (size_t i = 0; i < outbox.n; i++)
			if (outbox.items[i].type == OUTBOX_EVENT)
				buf_printf(&lab->events, "%s %s: %s\n", outbox.items[i].reason,
					   outbox.items[i].object, outbox.items[i].text);
		outbox_fini(&outbox);
	}
}

static inline void link_add(struct lab *lab, unsigned flags)
{
	struct nl_event link = {
		.type = NL_LINK_NEW,
		.ifindex = 2,
		.name = "eth0",
		.flags = IFF_UP | IFF_BROADCAST | flags,
		.link_type = ARPHRD_ETHER,
		.has_mac = true,
		.mac = {2, 0, 0, 0, 0, 1},
	};
	struct usable_link usable;
	size_t pos = 0;

	links_apply(lab->links, &link);
	while (links_usable_next(lab->links, &pos, &usable))
		responder_link_set(lab->responder, &usable, lab->now);
	plan_links_changed(lab->plan, lab->now);
}

/*
 * Creates a test cluster with one node, a pool, advertisements for both protocols, and a Service
 * with one endpoint. The ServiceL2Statuses are not listed yet.
 */
static inline struct lab *lab_start(bool password_copies)
{
	static const char *argv[] = {"speaker", "--node-name=node1", "--pod-name=speaker-1",
				     ("--namespace=" NS)};
	static const struct cache_subscription subscriptions[] = {{API_SERVICE}};
	struct responder_options responder = {RESPONDER_REFRESH, &zero_random};
	struct lab *lab = xcalloc(1, sizeof(*lab));
	struct err err;

	lab->now = S;
	assert_true(speaker_options_parse(&lab->opt, 4, (char **)argv, no_env, &err));
	lab->links = links_new(NULL, NULL);
	lab->responder = responder_new(&responder);
	bgp_router_init(&lab->router, &zero_random, "node1", false);
	lab->plan = plan_new(&(struct plan_spec){
		.opt = &lab->opt,
		.links = lab->links,
		.responder = lab->responder,
		.router = &lab->router,
		.random = &zero_random,
		.enqueue_status = on_status,
		.list_failed = statuses_fail,
		.user = lab,
	});
	lab->cache = cache_new(&(struct cache_spec){subscriptions, 1, password_copies, on_change,
						    on_synced, lab, on_listed});
	plan_set_cache(lab->plan, lab->cache);
	struct writer_spec statuses = statuses_writer_spec(plan_context(lab->plan)->statuses);

	lab->statuses = writer_fsm_new(&statuses, NULL);
	link_add(lab, IFF_LOWER_UP);
	put(lab, API_NODE, "{'metadata':{'name':'node1'}}");
	put(lab, API_POD,
	    "{'metadata':{'namespace':'" NS "','name':'speaker-1','uid':'u1'},"
	    "'spec':{'nodeName':'node1'}}");
	put(lab, API_IPADDRESSPOOL,
	    "{'metadata':{'namespace':'" NS "','name':'pool'},'spec':{'addresses':["
	    "'192.0.2.0/24']}}");
	put(lab, API_L2ADVERTISEMENT, "{'metadata':{'namespace':'" NS "','name':'l2'}}");
	put(lab, API_BGPADVERTISEMENT, "{'metadata':{'namespace':'" NS "','name':'bgp'}}");
	put(lab, API_ENDPOINTSLICE,
	    "{'metadata':{'namespace':'d','name':'web-1','labels':{'kubernetes.io/service-name':"
	    "'web'}},'addressType':'IPv4','endpoints':[{'addresses':['10.1.0.1'],'nodeName':"
	    "'node1','conditions':{'ready':true}}]}");
	put(lab, API_SERVICE,
	    "{'metadata':{'namespace':'d','name':'web'},'spec':{'type':'LoadBalancer'},'status':{"
	    "'loadBalancer':{'ingress':[{'ip':'192.0.2.1'}]}}}");
	cache_set_listed(lab->cache, API_SERVICE);
	cache_set_listed(lab->cache, API_SERVICEBGPSTATUS);
	cache_set_listed(lab->cache, API_BGPSESSION);
	return lab;
}

static inline struct lab *lab_create(bool password_copies)
{
	struct lab *lab = lab_start(password_copies);

	cache_set_listed(lab->cache, API_SERVICEL2STATUS);
	return lab;
}

static inline struct lab *lab_new(void)
{
	return lab_create(false);
}

static inline void lab_free(struct lab *lab)
{
	writer_fsm_free(lab->statuses);
	plan_free(lab->plan);
	cache_free(lab->cache);
	bgp_router_fini(&lab->router);
	responder_free(lab->responder);
	links_free(lab->links);
	buf_fini(&lab->events);
	free(lab);
}

static inline const struct announce_decision *decision(const struct lab *lab)
{
	const struct applied_decision *applied =
		table_find(&plan_context(lab->plan)->decisions, "d/web");

	return applied ? &applied->d : NULL;
}

static inline bool replies_to_arp(struct lab *lab)
{
	struct arp_packet request = {
		.eth_dst = {{0xff, 0xff, 0xff, 0xff, 0xff, 0xff}},
		.op = ARP_OP_REQUEST,
		.sender_mac = {{2, 0, 0, 0, 0, 9}},
		.sender_ip = {IP_V4, {192, 0, 2, 200}},
		.target_ip = {IP_V4, {192, 0, 2, 1}},
	};
	uint8_t frame[ARP_FRAME_LEN];
	struct l2_frame reply;

	arp_encode(&request, frame);
	return responder_recv_arp(lab->responder, 2, frame, sizeof(frame), lab->now, &reply) ==
	       RESPONDER_REPLY;
}

/*
 * Makes the lab's node the first node of a mesh with these peers. Before mesh_free(), set that
 * node's `health` to NULL.
 */
static inline struct mesh *lab_join_peers(struct lab *lab, const char *const *peers, size_t n)
{
	struct mesh *m = mesh_new(1 + n, 1 + n, 4);
	struct mesh_node *self = &m->nodes[0];

	lab->now = m->now;
	links_apply(lab->links,
		    &(struct nl_event){
			    .type = NL_ADDR_NEW, .ifindex = 2, .ip = self->addr, .prefix = 8});
	health_free(self->health);
	self->health = plan_context(lab->plan)->health;
	snprintf(self->name, sizeof(self->name), "node1");
	for (size_t i = 1; i <= n; i++)
		snprintf(m->nodes[i].name, sizeof(m->nodes[i].name), "%s", peers[i - 1]);
	health_start(self->health, &self->addr, &self->keys, m->now);
	run(lab, 10 * MS); /* The plan replaces the members when it first reads the pods. */
	health_set_members(self->health, &m->members[1], n, m->now);
	for (size_t i = 1; i <= n; i++)
		mesh_restart(m, i);
	return m;
}

static inline struct mesh *lab_join_mesh(struct lab *lab, const char *peer)
{
	return lab_join_peers(lab, &peer, 1);
}

static inline void run_with_peer(struct lab *lab, struct mesh *m, usec_t time)
{
	for (usec_t end = lab->now + time; lab->now < end;) {
		mesh_run(m, 10 * MS);
		run(lab, 10 * MS);
	}
}

#endif
