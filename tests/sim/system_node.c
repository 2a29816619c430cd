/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Connects one speaker's engines to the simulated network in place of sockets. No other file of the
 * simulation drives the engines.
 */
#include <linux/if.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "metallb/http.h"
#include "metallb/xalloc.h"
#include "speaker/layer2/io.h"
#include "speaker/members_io.h"
#include "speaker/net/timers.h"
#include "speaker/plan/bgp/sessions.h"
#include "speaker/plan/canary.h"
#include "tests/sim/system.h"

#define ETHERNET_LEN       14
#define SIM_HEARTBEAT_PORT 7947
/* Maximum event loop iterations without the clock advancing. */
#define ITERATIONS_MAX 1000
/* A speaker is at rest if it has reconciled no Service for this long. */
#define REST (1 * S)
/* With more Services, rest_check() would dominate the run time. */
#define REST_SERVICES_MAX 100
/* The CPU time of a slow speaker's work in microseconds. */
#define CPU_PER_SERVICE 40
#define CPU_PER_PACKET  15
#define CPU_PER_EVENT   5

static unsigned node_of(const struct ip *ip)
{
	return ip->b[3] - 1u;
}

bool node_is_running(const struct sim *s, unsigned i)
{
	return s->nodes[i].speaker && !s->nodes[i].off && s->nodes[i].stalled_until <= s->now;
}

bool node_has_planned(const struct sim *s, unsigned i)
{
	return node_is_running(s, i) && !s->nodes[i].terminating &&
	       plan_stats(s->nodes[i].speaker->plan).first_pass_done;
}

bool node_has_route(const struct sim *s, unsigned i, const struct ip *vip)
{
	const struct plan *plan = s->nodes[i].speaker->plan;

	table_for_each (&plan_context(plan)->decisions, e) {
		const struct announce_bgp *bgp =
			&((const struct applied_decision *)e->value)->d.bgp;

		for (size_t k = 0; k < bgp->n_routes; k++)
			if (ip_eq(&bgp->routes[k].prefix.ip, vip))
				return sessions_get_mode(plan_context(plan)->sessions) ==
				       SESSIONS_ANNOUNCE;
	}
	return false;
}

/* ---- the network ---- */

static usec_t delay(struct sim *s)
{
	return rand_below(s, 100) ? rand_between(s, 200, 3 * MS) : rand_between(s, 200, 40 * MS);
}

static void datagram_arrives(struct sim *s, struct event *e)
{
	struct speaker_sim *p = s->nodes[e->to].speaker;
	struct ip from = node_ip(e->from);

	if (e->port == HEARTBEAT_UDP)
		health_recv(plan_context(p->plan)->health, e->data.data, e->data.len,
			    &(struct health_source){from}, s->now);
	else
		swim_recv_packet(p->swim, s->now, &from, GOSSIP_DEFAULT_PORT, e->data.data,
				 e->data.len);
}

/*
 * Runs the handler of an IP packet when the packet leaves its node: now, or at the kernel's next
 * ARP request. The packet is lost if that request fails too. Takes ownership of its data.
 */
static void ip_send(struct sim *s, struct event packet)
{
	if (neighbor_resolve(s, packet.from, packet.to)) {
		packet.handler(s, &packet);
		buf_fini(&packet.data);
		return;
	}
	struct event *e =
		event_add(s, s->nodes[packet.from].resolves_at[packet.to], packet.handler);

	e->from = packet.from;
	e->to = packet.to;
	e->port = packet.port;
	e->data = packet.data;
}

static bool is_delivered(struct sim *s, const struct event *e)
{
	return neighbor_resolve(s, e->from, e->to) && packets_pass(s, e->from, e->to) &&
	       rand_below(s, 100) >= s->loss;
}

static void datagram_leaves(struct sim *s, struct event *e)
{
	if (!is_delivered(s, e) || s->closed[e->port][e->from][e->to] ||
	    (e->port == HEARTBEAT_UDP && s->nodes[e->to].opt.heartbeat_port == 0))
		return;
	struct event *arrival = packet_add(s, e->from, e->to, delay(s), datagram_arrives);

	if (!arrival)
		return;
	arrival->port = e->port;
	arrival->data = e->data;
	e->data = (struct buf){0};
}

static void datagram_send(struct sim *s, enum port port, unsigned from, const struct ip *addr,
			  struct buf *data)
{
	s->nodes[from].work.packets++;
	if (node_of(addr) >= s->n)
		return;
	ip_send(s, (struct event){.handler = datagram_leaves,
				  .from = from,
				  .to = node_of(addr),
				  .port = port,
				  .data = *data});
	*data = (struct buf){0};
}

/*
 * Delivers the response of a gossip TCP connection. The response is empty after a failure or
 * timeout.
 */
static void stream_ends(struct sim *s, struct event *e)
{
	struct swim *swim = s->nodes[e->to].speaker->swim;

	swim_stream_response(swim, s->now, e->id, e->data.data, e->data.len, true);
}

static void request_arrives(struct sim *s, struct event *e)
{
	struct gsp_framing framing = {0};
	struct event *response = packet_add(s, e->to, e->from, delay(s), stream_ends);
	struct buf reply = {0};

	swim_stream_accepted(s->nodes[e->to].speaker->swim, s->now, &framing, e->data.data,
			     e->data.len, 1, &reply);
	if (!response) {
		buf_fini(&reply);
		return;
	}
	response->id = e->id;
	response->data = reply;
}

/*
 * Opens a gossip TCP connection. The remote kernel refuses the connection if no speaker is running
 * on its node.
 */
static void dial(struct sim *s, unsigned from, struct swim_output *o)
{
	unsigned to = node_of(&o->addr);
	struct event *e = packet_add(s, from, from, o->deadline - s->now, stream_ends);

	e->id = o->id;
	if (to >= s->n || !nodes_connected(s, from, to) || s->closed[GOSSIP_TCP][from][to] ||
	    !neighbor_resolve(s, from, to) || !neighbor_resolve(s, to, from))
		return;
	if (!s->nodes[to].speaker) {
		packet_add(s, to, from, delay(s), stream_ends)->id = o->id;
		return;
	}
	e = packet_add(s, from, to, delay(s), request_arrives);
	e->id = o->id;
	e->data = o->data;
	o->data = (struct buf){0};
}

static void echo_arrives(struct sim *s, struct event *e)
{
	struct ip from = node_ip(e->from);

	health_echo_reply(plan_context(s->nodes[e->to].speaker->plan)->health, &from, s->now);
}

static void echo_reply_leaves(struct sim *s, struct event *e)
{
	if (is_delivered(s, e))
		packet_add(s, e->from, e->to, 2 * delay(s), echo_arrives);
}

static void echo_request_leaves(struct sim *s, struct event *e)
{
	if (is_delivered(s, e))
		ip_send(s,
			(struct event){.handler = echo_reply_leaves, .from = e->to, .to = e->from});
}

bool node_recv_arp(const struct sim *s, unsigned i, unsigned ifindex, const void *frame, size_t len,
		   struct l2_frame *reply)
{
	return responder_recv_arp(s->nodes[i].speaker->responder, ifindex, frame, len, s->now,
				  reply) == RESPONDER_REPLY;
}

void node_frame_arrives(struct sim *s, struct event *e)
{
	struct speaker_sim *p = s->nodes[e->to].speaker;
	struct address_claim claim;
	struct l2_frame reply;

	if (e->ethertype == HEARTBEAT_ETHERTYPE && !s->drops_heartbeat_frames) {
		struct health_source from = {.link.ifindex = e->ifindex};

		memcpy(from.link.mac.b, e->data.data + MAC_LEN, MAC_LEN);
		health_recv(plan_context(p->plan)->health, e->data.data + ETHERNET_LEN,
			    e->data.len - ETHERNET_LEN, &from, s->now);
	}
	if (e->ethertype != ETHERTYPE_ARP_VALUE)
		return;
	if (node_recv_arp(s, e->to, e->ifindex, e->data.data, e->data.len, &reply))
		frame_send(s, e->to, reply.ifindex, reply.data, reply.len);
	while (responder_next_address_claim(p->responder, &claim))
		plan_handle_address_claim(p->plan, &claim, s->now);
}

/* ---- engine output ---- */

static bool drain_gossip(struct sim *s, unsigned i, struct speaker_sim *p)
{
	struct swim_output o;
	bool any = false;

	for (; swim_next_output(p->swim, &o); any = true) {
		if (o.type == SWIM_OUT_PACKET)
			datagram_send(s, GOSSIP_UDP, i, &o.addr, &o.data);
		else if (o.type == SWIM_OUT_DIAL)
			dial(s, i, &o);
		else
			members_gossip_output(plan_context(p->plan)->members, &o, s->now);
		buf_fini(&o.data);
	}
	return any;
}

static void heartbeat_frame_send(struct sim *s, unsigned i, const struct health_output *o)
{
	static const struct mac broadcast = {{0xff, 0xff, 0xff, 0xff, 0xff, 0xff}};
	struct usable_link link;

	for (size_t pos = 0; links_usable_next(s->nodes[i].speaker->links, &pos, &link);) {
		uint8_t frame[ETHERNET_LEN + HEARTBEAT_MAX];
		struct wr w = wr_init(frame, sizeof(frame));

		if (o->link.ifindex && o->link.ifindex != link.ifindex)
			continue;
		wr_bytes(&w, o->link.ifindex ? o->link.mac.b : broadcast.b, MAC_LEN);
		wr_bytes(&w, link.mac.b, MAC_LEN);
		wr_u16(&w, HEARTBEAT_ETHERTYPE);
		wr_bytes(&w, o->data.data, o->data.len);
		frame_send(s, i, link.ifindex, frame, wr_len(&w));
	}
}

static bool drain_health(struct sim *s, unsigned i, struct speaker_sim *p)
{
	struct health *h = plan_context(p->plan)->health;
	struct health_output o;
	bool any = health_deadline(h) <= s->now;

	if (any)
		health_tick(h, s->now);
	for (; health_next_output(h, &o); any = true) {
		unsigned to = node_of(&o.addr);

		if (o.type == HEALTH_OUT_UDP)
			datagram_send(s, HEARTBEAT_UDP, i, &o.addr, &o.data);
		else if (o.type == HEALTH_OUT_FRAME)
			heartbeat_frame_send(s, i, &o);
		else if (o.type == HEALTH_OUT_PING)
			members_ping(plan_context(p->plan)->members, &o, s->now);
		else if (o.type == HEALTH_OUT_ECHO && to < s->n)
			ip_send(s, (struct event){
					   .handler = echo_request_leaves, .from = i, .to = to});
		buf_fini(&o.data);
	}
	return any;
}

static void check_passes(struct sim *s, struct event *e)
{
	checks_replied(plan_context(s->nodes[e->to].speaker->plan)->checks, &e->check,
		       s->nodes[e->replier].name);
}

static void drain_checks(struct sim *s, unsigned i, struct speaker_sim *p)
{
	struct check_request request;
	unsigned replier;

	while (checks_next_request(plan_context(p->plan)->checks, &request)) {
		s->nodes[i].work.packets++;
		if (!canary_connect(s, i, &request, &replier))
			continue;
		struct event *e = packet_add(s, i, i, 4 * delay(s), check_passes);

		e->check = request;
		e->replier = replier;
	}
}

static void proxy_poll_ends(struct sim *s, struct event *e)
{
	serving_poll_finished(plan_context(s->nodes[e->to].speaker->plan)->serving,
			      buf_str(&e->data), (int)e->id, s->now);
}

static void drain_proxy_polls(struct sim *s, unsigned i, struct speaker_sim *p)
{
	bool filtered = s->nodes[i].proxy.health_ports_filtered;
	struct serving_poll poll;

	while (serving_next_poll(plan_context(p->plan)->serving, s->now, &poll)) {
		struct event *e =
			packet_add(s, i, i, filtered ? PROXY_POLL_TIMEOUT : MS, proxy_poll_ends);

		s->nodes[i].work.requests++;
		e->id = filtered ? 0 : (uint32_t)proxy_health_status(s, i, poll.port);
		buf_add_str(&e->data, poll.key);
	}
}

static void drain_responder(struct sim *s, unsigned i, struct speaker_sim *p)
{
	struct responder_probe result;
	struct responder_group group;
	size_t budget = L2_FRAMES_PER_FLUSH;
	struct l2_frame frame;

	while (responder_group_next(p->responder, &group))
		;
	while (budget-- > 0 && responder_output(p->responder, s->now, &frame))
		frame_send(s, i, frame.ifindex, frame.data, frame.len);
	while (responder_probe_next(p->responder, &result))
		plan_handle_probe(p->plan, &result, s->now);
}

static void outbox_drain(struct sim *s, unsigned i, struct speaker_sim *p)
{
	struct outbox outbox = plan_take_outbox(p->plan);

	for (size_t k = 0; k < outbox.n; k++) {
		const struct outbox_item *item = &outbox.items[k];
		struct buf line = {0};

		for (size_t j = 0; item->type == OUTBOX_LOG && item->pairs[j] && item->pairs[j + 1];
		     j += 2)
			buf_printf(&line, " %s=%s", item->pairs[j], item->pairs[j + 1]);
		if (item->type == OUTBOX_LOG)
			sim_log(s, "node%u: %s%s", i, item->text, buf_str(&line));
		else if (item->type == OUTBOX_EVENT)
			sim_log(s, "node%u: Event %s on %s: %s", i, item->reason, item->object,
				item->text);
		if (item->type == OUTBOX_EVENT && s->on_event)
			s->on_event(s, i, item);
		buf_fini(&line);
	}
	outbox_fini(&outbox);
}

static void drain_bgp(struct speaker_sim *p)
{
	struct bgp_events q = p->router.shared.events;

	p->router.shared.events = (struct bgp_events){0};
	for (size_t i = 0; i < q.n; i++)
		plan_bgp_event(p->plan, &q.items[i]);
	free(q.items);
	bgp_router_reap(&p->router);
}

static void requests_send(struct sim *s, unsigned i, struct speaker_sim *p)
{
	struct write_request step;
	const char *key;

	while (writer_fsm_next(p->status_writer, s->now, &key, &step)) {
		api_call(s, i, 0, key, &step);
		write_request_fini(&step);
	}
}

static void own_pod_arrives(struct sim *s, struct event *e)
{
	struct host *n = &s->nodes[e->to];
	_cleanup_free_ char *key = kube_key(n->opt.ns, n->opt.pod_name);
	struct json_object *pod = api_get(s, API_POD, key);
	struct kube_result result = {.ok = pod, .status = pod ? 200 : 404, .body = pod};

	plan_recv_pod(n->speaker->plan, &result, s->now);
}

static void own_pod_read(struct sim *s, unsigned i)
{
	struct event *e;

	if (s->nodes[i].api_unreachable)
		return;
	e = event_add(s, s->now + s->api_latency + rand_between(s, MS, 20 * MS), own_pod_arrives);
	e->to = i;
	e->incarnation = s->nodes[i].incarnation;
}

static usec_t deadline(const struct speaker_sim *p)
{
	const usec_t times[] = {
		plan_deadline(p->plan),
		swim_deadline(p->swim),
		health_deadline(plan_context(p->plan)->health),
		responder_deadline(p->responder),
		bgp_router_deadline(&p->router),
		writer_fsm_deadline(p->status_writer),
		p->keys_at,
		plan_exit_deadline(p->plan),
	};
	usec_t first = USEC_NEVER;

	for (size_t i = 0; i < ARRAY_SIZE(times); i++)
		if (times[i] < first)
			first = times[i];
	return first;
}

static void keys_mount(struct sim *s, unsigned i)
{
	struct speaker_sim *p = s->nodes[i].speaker;

	members_set_keys(plan_context(p->plan)->members, &s->nodes[i].mounted, s->now);
	p->keys_at = s->now + KEY_RELOAD_INTERVAL_S * S;
}

/* A slow or stalled speaker reads all the events that have queued up before its next iteration. */
void node_received(struct sim *s, unsigned i)
{
	struct speaker_sim *p = s->nodes[i].speaker;

	if (!s->nodes[i].slowdown && s->nodes[i].stalled_until < s->now) {
		node_wake(s, i);
		return;
	}
	p->cpu_time += CPU_PER_EVENT;
	p->due = s->now;
}

/* Stalls a slow speaker for the work that it has done since `before`. */
static void iteration_charge(struct sim *s, struct host *n, const struct work *before)
{
	uint64_t work = (n->work.plans - before->plans) * CPU_PER_SERVICE +
			(n->work.packets - before->packets) * CPU_PER_PACKET;

	n->stalled_until = s->now + (n->speaker->cpu_time + (usec_t)work) * n->slowdown;
	n->speaker->cpu_time = 0;
}

/* Looks for a lost wakeup after 1, 2, 4, ... times REST. `before` precedes the last iteration. */
static void rest_check(struct sim *s, unsigned i, const struct work *before)
{
	struct speaker_sim *p = s->nodes[i].speaker;

	if (s->nodes[i].work.plans > before->plans) {
		p->planned_at = s->now;
		p->rest_checks = 0;
	}
	/* The speaker polls the state of its watches, so it is not at rest just after they recover.
	 */
	if (s->now < MAX(p->planned_at + (REST << p->rest_checks),
			 s->nodes[i].api_restored_at + REST) ||
	    !node_has_planned(s, i) || plan_deadline(p->plan) <= s->now ||
	    table_count(&plan_context(p->plan)->decisions) > REST_SERVICES_MAX)
		return;
	expect_no_lost_wakeup(s, i);
	p->rest_checks++;
}

void node_wake(struct sim *s, unsigned i)
{
	struct speaker_sim *p = s->nodes[i].speaker;

	if (!node_is_running(s, i))
		return;
	uint64_t updates = plan_stats(p->plan).updates;
	const struct work before = s->nodes[i].work;
	unsigned iterations = 0, changes;

	if (p->keys_at <= s->now)
		keys_mount(s, i);
	if (swim_deadline(p->swim) <= s->now)
		swim_tick(p->swim, s->now);
	if (bgp_router_deadline(&p->router) <= s->now)
		bgp_router_tick(&p->router, s->now);
	for (bool more = true; more;) {
		if (++iterations > ITERATIONS_MAX)
			fail(s, "node%u is in a busy loop: its deadline does not advance", i);
		if (plan_deadline(p->plan) <= s->now)
			plan_tick(p->plan, s->now);
		drain_responder(s, i, p);
		drain_bgp(p);
		drain_checks(s, i, p);
		drain_proxy_polls(s, i, p);
		more = drain_gossip(s, i, p);
		more |= drain_health(s, i, p);
		more |= plan_deadline(p->plan) <= s->now;
		if (s->nodes[i].slowdown)
			break;
	}
	requests_send(s, i, p);
	outbox_drain(s, i, p);
	p->full_nodes = plan_context(p->plan)->detail.full;
	s->nodes[i].work.plans += plan_stats(p->plan).updates - updates;
	s->nodes[i].work.wakeups++;
	if (s->nodes[i].slowdown)
		iteration_charge(s, &s->nodes[i], &before);
	changes = plan_take_changes(p->plan);
	if (changes & PLAN_LABELS)
		label_watches_set(s, i, &plan_context(p->plan)->label_keys.keys);
	if (changes & PLAN_NODES)
		api_relist_nodes(s, i);
	if (changes & PLAN_READ_POD)
		own_pod_read(s, i);
	rest_check(s, i, &before);
	p->due = deadline(p);
	if (s->nodes[i].terminating &&
	    (plan_can_exit(p->plan) || plan_exit_deadline(p->plan) <= s->now))
		node_crash(s, i);
}

/* ---- the speaker process ---- */

static void canary_update(void *user)
{
	struct speaker_sim *p = user;

	if (!cache_is_synced(p->canary_cache) || !cache_is_synced(p->cache))
		return;
	struct canary_config canary = canary_find(&p->host->opt, p->canary_cache, p->cache);

	plan_set_canary(p->plan, &canary);
}

static void on_canary_change(void *user, enum api_kind kind, const char *key, void *before,
			     void *after)
{
	struct speaker_sim *p = user;

	(void)kind;
	(void)key;
	if (canary_depends_on(&p->host->opt, after ? after : before))
		canary_update(p);
}

static void on_change(void *user, enum api_kind kind, const char *key, void *before, void *after)
{
	struct speaker_sim *p = user;

	on_canary_change(p, kind, key, before, after);
	plan_changed(p->plan, kind, key, before, after, p->sim->now);
}

static void on_synced(void *user)
{
	canary_update(user);
	plan_synced(((struct speaker_sim *)user)->plan);
}

static void on_listed(void *user, enum api_kind kind)
{
	plan_listed(((struct speaker_sim *)user)->plan, kind);
}

static void on_status(void *user, const char *key)
{
	struct speaker_sim *p = user;

	writer_fsm_enqueue(p->status_writer, key, p->sim->now);
}

/* A watch fails when its TCP keepalives time out. */
static bool watches_fail(void *user)
{
	const struct speaker_sim *p = user;

	return p->host->api_unreachable &&
	       p->sim->now - p->host->api_lost_at >= HTTP_FAIL_FAST_TIMEOUT;
}

static bool list_failed(void *user, enum api_kind kind)
{
	(void)kind;
	return watches_fail(user);
}

/* Reports the interfaces to the speaker, those from `first` to before `end` without carrier. */
static void links_sync(struct sim *s, unsigned i, unsigned first, unsigned end)
{
	struct speaker_sim *p = s->nodes[i].speaker;
	struct usable_link usable;
	struct nl_event link, address;

	links_dump_begin(p->links);
	for (unsigned network = 0; network < s->n_networks; network++) {
		bool down = network >= first && network < end;

		nic_describe(s, i, network, &link, &address);
		if (down)
			link.flags &= ~(unsigned)(IFF_LOWER_UP | IFF_RUNNING);
		if (s->nodes[i].nics[network] != NIC_ABSENT) {
			links_apply(p->links, &link);
			links_apply(p->links, &address);
		}
		if (down || !nic_has_carrier(s->nodes[i].nics[network]))
			responder_link_del(p->responder, link.ifindex);
	}
	if (spare_link_describe(s, i, &link, &address)) {
		links_apply(p->links, &link);
		links_apply(p->links, &address);
	}
	links_dump_end(p->links);
	for (size_t pos = 0; links_usable_next(p->links, &pos, &usable);)
		responder_link_set(p->responder, &usable, s->now);
	plan_links_changed(p->plan, s->now);
}

void node_links_changed(struct sim *s, struct event *e)
{
	links_sync(s, e->to, 0, 0);
}

void node_carrier_lost(struct sim *s, struct event *e)
{
	/* Like netlink.c, report the loss even if it has ended during a stall. */
	if (nic_has_carrier(s->nodes[e->to].nics[e->id]))
		links_sync(s, e->to, e->id, e->id == 0 ? 1 : s->n_networks);
	node_links_changed(s, e);
}

static void setup_plan(struct sim *s, struct host *n, struct speaker_sim *p)
{
	struct plan_spec plan = {
		.opt = &n->opt,
		.uptime = n->booted_at ? s->now - n->booted_at : USEC_NEVER,
		.links = p->links,
		.responder = p->responder,
		.router = &p->router,
		.await_gossip = true,
		.random = &s->random,
		.enqueue_status = on_status,
		.watches_fail = watches_fail,
		.list_failed = list_failed,
		.user = p,
	};
	struct cache_spec callbacks = {
		.on_change = on_change, .on_synced = on_synced, .on_listed = on_listed, .user = p};
	struct cache_spec canary_callbacks = {
		.on_change = on_canary_change, .on_synced = canary_update, .user = p};

	p->plan = plan_new(&plan);
	subscriptions_init(&p->watched, &n->opt);
	p->cache = subscriptions_new_cache(&p->watched, &p->router, callbacks);
	p->canary_cache = subscriptions_new_canary_cache(&p->watched, canary_callbacks);
	plan_set_cache(p->plan, p->cache);
	/* BGP sessions are not simulated: a configured peer counts as established. */
	plan_bgp_event(p->plan, &(struct bgp_event){.type = BGP_EVENT_UP, .peer = "router"});
	plan_set_frrk8s(p->plan, true, true);
	struct writer_spec statuses = statuses_writer_spec(plan_context(p->plan)->statuses);

	p->status_writer = writer_fsm_new(&statuses, &s->random);
}

static void setup_gossip(struct sim *s, unsigned i, struct speaker_sim *p)
{
	const struct speaker_options *opt = &s->nodes[i].opt;
	struct members *m = plan_context(p->plan)->members;
	struct swim_config gossip = swim_config_lan();

	keys_mount(s, i);
	strcpy(gossip.name, opt->node_name);
	gossip.addr = node_ip(i);
	gossip.compression = false; /* only to save CPU time */
	gossip.keyring = *members_keyring(m);
	p->swim = swim_new(&gossip, &s->random, s->now);
	members_start(m, p->swim, &gossip.addr, GOSSIP_DEFAULT_PORT, s->now);
	if (opt->heartbeat_port)
		members_enable_heartbeats(m, s->now);
}

/* ---- lifecycle ---- */

static void version_swap(struct host *n)
{
	n->opt.heartbeat_port = n->opt.heartbeat_port ? 0 : SIM_HEARTBEAT_PORT;
	n->switch_version = false;
}

void node_start(struct sim *s, unsigned i)
{
	struct responder_options responder = {RESPONDER_REFRESH, &s->random};
	struct speaker_sim *p = xcalloc(1, sizeof(*p));
	struct host *n = &s->nodes[i];

	sim_log(s, "node%u: the speaker starts", i);
	if (s->links_vary)
		spare_link_replace(s, i);
	if (n->switch_version)
		version_swap(n);
	if (n->deleted) {
		n->deleted = false; /* A new Pod replaces the deleted Pod. */
		speaker_pod_put(s, i);
	}
	n->start_at = USEC_NEVER;
	n->speaker = p;
	n->incarnation++;
	n->terminating = false;
	n->started = s->now;
	n->met = 0;
	n->stalled_until = 0;
	memset(n->last_event_at, 0, sizeof(n->last_event_at));
	p->sim = s;
	p->host = n;
	p->responder = responder_new(&responder);
	p->links = links_new(NULL, NULL);
	bgp_router_init(&p->router, &s->random, n->name, true);
	setup_plan(s, n, p);
	links_sync(s, i, 0, 0);
	label_watches_set(s, i, &plan_context(p->plan)->label_keys.keys);
	setup_gossip(s, i, p);
	if (!n->api_unreachable)
		api_list(s, i);
	node_wake(s, i);
}

/* After a stall, the responder's timer can run before any socket is read. */
static void responder_timer_fires(struct sim *s, struct event *e)
{
	drain_responder(s, e->to, s->nodes[e->to].speaker);
}

void process_stall(struct sim *s, unsigned i, usec_t at_most)
{
	struct host *n = &s->nodes[i];
	usec_t until = s->now + rand_between(s, 50 * MS, at_most);

	/* Shortening a stall would let new events overtake the deferred ones. */
	if (until < n->stalled_until)
		return;
	n->stalled_until = until;
	if (n->speaker && rand_below(s, 2))
		packet_add(s, i, i, until - s->now, responder_timer_fires);
	sim_log(s, "%s: the process stalls for %.2f s", n->name, (double)(until - s->now) / 1e6);
}

void node_pause(struct sim *s, unsigned i, usec_t time)
{
	struct host *n = &s->nodes[i];

	sim_log(s, "node%u: paused for %.2f s", i, (double)time / 1e6);
	if (n->paused_until < s->now + time)
		n->paused_until = s->now + time;
	if (n->stalled_until < n->paused_until)
		n->stalled_until = n->paused_until;
}

void node_crash(struct sim *s, unsigned i)
{
	struct speaker_sim *p = s->nodes[i].speaker;

	if (!p)
		return;
	sim_log(s, "node%u: the speaker exits", i);
	s->nodes[i].speaker = NULL;
	if (!s->nodes[i].terminating)
		s->nodes[i].crashed_at = s->now;
	s->nodes[i].start_at = s->now + rand_between(s, 300 * MS, 5 * S);
	writer_fsm_free(p->status_writer);
	plan_free(p->plan);
	cache_free(p->cache);
	cache_free(p->canary_cache);
	subscriptions_fini(&p->watched);
	bgp_router_fini(&p->router);
	swim_free(p->swim);
	links_free(p->links);
	responder_free(p->responder);
	free(p);
}

/* The kubelet and the speaker see a Pod deletion at about the same time. */
static void sigterm_arrives(struct sim *s, struct event *e)
{
	unsigned i = e->to;
	struct host *n = &s->nodes[i];

	if (n->terminating)
		return;
	sim_log(s, "node%u: SIGTERM", i);
	n->terminating = true;
	plan_shutdown(n->speaker->plan, s->now);
}

void node_terminate(struct sim *s, unsigned i, bool deleted)
{
	struct event *e;

	if (!node_is_running(s, i) || s->nodes[i].terminating)
		return;
	s->nodes[i].deleted = deleted;
	if (deleted)
		speaker_pod_put(s, i);
	e = event_add(s, s->now + rand_between(s, 0, 100 * MS), sigterm_arrives);
	e->to = i;
	e->incarnation = s->nodes[i].incarnation;
}

static const char *no_environment(const char *name)
{
	(void)name;
	return NULL;
}

void node_init(struct sim *s, unsigned i, bool heartbeats)
{
	struct host *n = &s->nodes[i];
	char *args[] = {
		"speaker",
		xasprintf("--node-name=node%u", i),
		xasprintf("--pod-name=speaker-%u", i),
		("--namespace=" NS),
		"--ml-labels=app=metallb",
		"--canary-service=canary",
		"--passwords-secret=metallb-speaker-passwords",
		"--ml-bindaddr=10.0.0.0",
		heartbeats ? "--heartbeat-port=7947" : "--heartbeat-port=0",
	};
	struct err err;

	snprintf(n->name, sizeof(n->name), "node%u", i);
	if (!speaker_options_parse(&n->opt, ARRAY_SIZE(args), args, no_environment, &err))
		fail(s, "%s", err.msg);
	n->args[0] = args[1]; /* Keep these strings, because n->opt points into them. */
	n->args[1] = args[2];
	n->mount_at = USEC_NEVER;
	n->mounted = s->secret;
	speaker_pod_put(s, i);
	node_put(s, i, "", true);
}
