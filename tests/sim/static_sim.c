/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs three static-mode speakers with their real engines on the simulated mesh, with models of the
 * API servers, etcd, the VIP's address lifetime in the kernel (the lease) and a client's ARP cache.
 * The seed sets the phases of all timers.
 *
 * Usage: static_sim [SEEDS]
 */
#include <stdio.h>

#include <linux/if.h>
#include <linux/if_arp.h>

#include "metallb/xalloc.h"
#include "speaker/layer2/arp.h"
#include "speaker/net/timers.h"
#include "speaker/static/status.h"
#include "tests/sim/mesh.h"

#define CHECK(condition) check(s, condition, #condition, __LINE__)

enum { A, B, C, NODES };
enum server { SERVING, HUNG, STOPPING, DEAD };
enum { CHECK_SERVER, CHECK_ETCD, CHECK_OWNER, CHECKS };

static const struct ip vip = {IP_V4, {10, 0, 0, 100}}, client = {IP_V4, {10, 0, 0, 200}};

struct host {
	struct mesh_node *net;
	struct static_plan *plan; /* NULL while no speaker runs on this node */
	struct links *links;
	struct responder *responder;
	struct bgp_router router;
	struct mac mac;
	struct static_keys keys;
	int n_listed; /* number of members in this node's configuration file */
	enum server server;
	usec_t etcd_from, etcd_until; /* when this node's etcd check fails */
	usec_t lease_until, deadline;
	struct request {
		usec_t due;
		bool timing_out;
	} checks[CHECKS];
	unsigned forwards, tickles;
};

struct sim {
	struct mesh *mesh;
	struct host nodes[NODES];
	const char *scenario;
	unsigned seed;
	usec_t etcd_check_time; /* how long an etcd check takes to fail */
	int arp_cache; /* index of the node to which the client sends traffic for the VIP */
	unsigned moves;
	/*
	 * `outage` is the time for which the VIP was not served. `overlap` is the time for which
	 * several nodes in the client's partition had a lease on the VIP.
	 */
	usec_t outage, overlap;
};

static void check(const struct sim *s, bool ok, const char *text, int line)
{
	if (ok)
		return;
	fprintf(stderr,
		"%s, seed %u, line %d: %s (node %d, %u moves, outage %lld ms, overlap %lld ms)\n",
		s->scenario, s->seed, line, text, s->arp_cache, s->moves,
		(long long)(s->outage / MS), (long long)(s->overlap / MS));
	abort();
}

static usec_t random_time(struct sim *s, usec_t max)
{
	return random_below(&s->mesh->random, (uint32_t)(max / MS)) * MS;
}

/* ---- the kernel ---- */

static bool is_local(void *user, const struct ip *ip)
{
	const struct host *n = user;

	return ip_eq(ip, &vip) && n->net->mesh->now < n->lease_until;
}

static int lease(void *user, const struct ip *ip, usec_t lifetime)
{
	struct host *n = user;

	if (ip_eq(ip, &vip))
		n->lease_until = n->net->mesh->now + lifetime;
	return 0;
}

static void release(void *user, const struct ip *ip)
{
	lease(user, ip, 0);
}

static void forward(void *user, const struct ip *ip, const struct ip *to, usec_t duration)
{
	((struct host *)user)->forwards += ip_eq(ip, &vip) && to->b[3] == A && duration > 0;
}

static size_t list_clients(void *user, const struct ip *ip, struct static_client *out)
{
	*out = (struct static_client){client, 40000};
	return is_local(user, ip);
}

static void tickle(void *user, const struct ip *ip, const struct static_client *to)
{
	((struct host *)user)->tickles += is_local(user, ip) && to->port == 40000;
}

static void carrier_set(struct host *n, bool up)
{
	struct nl_event link = {.type = NL_LINK_NEW,
				.ifindex = 1,
				.name = "eth0",
				.link_type = ARPHRD_ETHER,
				.has_mac = true,
				.flags = IFF_UP | IFF_BROADCAST | (up ? IFF_LOWER_UP : 0)};
	struct usable_link usable;

	memcpy(link.mac, n->mac.b, MAC_LEN);
	links_apply(n->links, &link);
	links_apply(n->links,
		    &(struct nl_event){
			    .type = NL_ADDR_NEW, .ifindex = 1, .ip = n->net->addr, .prefix = 16});
	if (links_usable_next(n->links, &(size_t){0}, &usable))
		responder_link_set(n->responder, &usable, n->net->mesh->now);
	else
		responder_link_del(n->responder, 1);
	n->net->partition = up ? 0 : 10u + n->mac.b[3];
	n->deadline = 0;
	if (n->plan)
		static_plan_links_changed(n->plan, n->net->mesh->now);
}

/* ---- the speakers ---- */

static struct static_config *config_of(const struct host *n)
{
	_cleanup_(buf_fini) struct buf text = {0};

	buf_add_str(&text,
		    "vips: [10.0.0.100]\nkeyFile: /key\nrestartGracePeriod: 10s\nmembers:\n");
	for (int i = NODES - n->n_listed; i < NODES; i++)
		buf_printf(&text, "- {name: %c, address: 10.0.0.%d}\n", 'a' + i, i);
	return static_config_parse(text.data, text.len, NULL);
}

static void speaker_kill(struct sim *s, int i)
{
	struct host *n = &s->nodes[i];

	if (!n->plan)
		return;
	n->plan = static_plan_free(n->plan);
	n->net->health = NULL;
	n->net->stalled = true;
	responder_free(n->responder);
	links_free(n->links);
	bgp_router_fini(&n->router);
}

static void speaker_start(struct sim *s, int i)
{
	struct host *n = &s->nodes[i];
	const char name[] = {(char)('a' + i), '\0'};

	speaker_kill(s, i);
	n->links = links_new(NULL, NULL);
	n->responder =
		responder_new(&(struct responder_options){RESPONDER_REFRESH, &s->mesh->random});
	bgp_router_init(&n->router, &s->mesh->random, name, true);
	carrier_set(n, true);
	struct static_engines engines = {
		n->links,
		n->responder,
		&n->router,
		&s->mesh->random,
		{is_local, lease, release, forward, list_clients, tickle, n}};

	n->plan = static_plan_new(&engines, name, config_of(n), &n->keys, s->mesh->now);
	n->net->health = n->plan->health;
	n->net->off = n->net->stalled = false;
	memset(n->checks, 0, sizeof(n->checks));
}

static void speaker_reload(struct sim *s, struct host *n)
{
	CHECK(static_plan_reload(n->plan, config_of(n), &n->keys, s->mesh->now, NULL));
}

static void power_off(struct sim *s, int i)
{
	speaker_kill(s, i);
	s->nodes[i].net->off = true;
	s->nodes[i].lease_until = 0;
}

static void check_run(struct sim *s, struct host *n, int type, usec_t now)
{
	static const enum readyz_result results[] = {READYZ_OK, READYZ_FAILED, READYZ_SHUTDOWN,
						     READYZ_REFUSED};
	struct request *r = &n->checks[type];
	bool etcd = type == CHECK_ETCD;

	if (now < r->due || (type == CHECK_OWNER && !n->plan->watched.family))
		return;
	enum server server = (type == CHECK_OWNER ? &s->nodes[n->plan->watched.b[3]] : n)->server;
	usec_t end = now + (etcd ? s->etcd_check_time : API_CHECK_TIMEOUT);

	if (etcd && server == SERVING && now >= n->etcd_from && now < n->etcd_until) {
		server = HUNG;
		end = n->etcd_until < end ? n->etcd_until : end;
	}
	if (server == HUNG && !r->timing_out) {
		*r = (struct request){end, true};
		return;
	}
	*r = (struct request){now + (etcd ? ETCD_CHECK_INTERVAL : API_CHECK_INTERVAL)};
	n->deadline = 0;
	if (type == CHECK_OWNER)
		static_plan_owner_checked(n->plan, results[server]);
	else
		(etcd ? api_health_add_etcd : api_health_add)(&n->plan->api, results[server], now);
}

/* Delivers the client's ARP request for the VIP, or its reply to a probe. */
static void client_send(struct host *to, uint16_t op, usec_t now)
{
	static const struct mac mac = {{2, 0, 0, 200}};
	uint8_t frame[ARP_FRAME_LEN];

	if (!to->plan || to->net->partition || to->net->deaf)
		return;
	arp_encode(&(struct arp_packet){to->mac, mac, op, mac, to->mac, client, vip}, frame);
	responder_recv_arp(to->responder, 1, frame, sizeof(frame), now, &(struct l2_frame){0});
}

/*
 * Delivers a frame. A gratuitous ARP updates the client's ARP cache, and each kernel with a lease
 * on the VIP replies to an ARP probe.
 */
static void frame_deliver(struct sim *s, struct host *from, struct l2_frame *frame, usec_t now)
{
	struct l2_frame ignored;
	struct arp_packet arp;

	CHECK(!arp_decode(&arp, frame->data, frame->len));
	if (from->net->mute)
		return;
	if (ip_eq(&arp.target_ip, &client))
		client_send(from, ARP_OP_REPLY, now);
	if (ip_eq(&arp.sender_ip, &vip) && !from->net->partition) {
		s->moves += s->arp_cache != from - s->nodes;
		s->arp_cache = (int)(from - s->nodes);
	}
	for (struct host *n = s->nodes; ip_is_unspecified(&arp.sender_ip) && n < s->nodes + NODES;
	     n++) {
		if (n->net->partition != from->net->partition || !is_local(n, &arp.target_ip))
			continue;
		arp_encode(&(struct arp_packet){from->mac, n->mac, ARP_OP_REPLY, n->mac, from->mac,
						vip, arp.sender_ip},
			   frame->data);
		responder_recv_arp(from->responder, 1, frame->data, ARP_FRAME_LEN, now, &ignored);
	}
}

static void speaker_run(struct sim *s, struct host *n, usec_t now)
{
	struct responder_probe result;
	struct l2_frame frame;

	for (int type = 0; type < CHECKS; type++)
		check_run(s, n, type, now);
	for (const struct host *peer = s->nodes; peer < s->nodes + NODES; peer++)
		if (peer->plan && peer->keys.keys[0][0] != n->keys.keys[0][0])
			static_plan_bad_key(n->plan, &peer->net->addr, now);
	if (n->deadline <= now) {
		n->deadline = static_plan_run(n->plan, now);
		CHECK(n->deadline > now);
		outbox_fini(&n->plan->log);
	}
	while (responder_output(n->responder, now, &frame))
		frame_deliver(s, n, &frame, now);
	for (; responder_probe_next(n->responder, &result); n->deadline = 0)
		static_plan_probed(n->plan, &result, now);
	if (s->mesh->in_flight.n > 0 || health_deadline(n->plan->health) <= now)
		/* Run the plan again after the next mesh step, which may change node health. */
		n->deadline = 0;
}

static void sim_run(struct sim *s, usec_t duration)
{
	for (; duration > 0; duration -= MS) {
		unsigned leases = 0;

		for (struct host *n = s->nodes; n < s->nodes + NODES; n++) {
			if (!n->net->stalled && n->plan)
				speaker_run(s, n, s->mesh->now);
			leases += !n->net->partition && is_local(n, &vip);
		}
		struct host *target = &s->nodes[s->arp_cache];

		if (target->net->partition || target->net->deaf || !is_local(target, &vip) ||
		    target->server == HUNG || target->server == DEAD)
			s->outage += MS;
		s->overlap += leases > 1 ? MS : 0;
		mesh_run(s->mesh, MS);
	}
}

static bool has_problem(const struct sim *s, int i, const char *type)
{
	struct table problems = {0};
	bool found = false;

	static_problems(s->nodes[i].plan, "", s->mesh->now, &problems);
	table_for_each (&problems, e)
		found |= strcmp(e->value, type) == 0;
	table_fini(&problems);
	return found;
}

static bool is_undisturbed(const struct sim *s)
{
	return s->moves == 0 && s->outage == 0 && s->overlap == 0;
}

/* ---- scenarios: each begins after bootstrap(), with A as the owner ---- */

static void bootstrap(struct sim *s)
{
	for (int i = 0; i < NODES; i++) {
		s->nodes[i].server = DEAD;
		speaker_start(s, i);
		sim_run(s, 1900 * MS);
		CHECK(is_local(&s->nodes[A], &vip));
		s->nodes[i].server = SERVING;
		sim_run(s, random_time(s, SEC));
	}
	sim_run(s, 3 * SEC);
	for (int i = 0; i < NODES; i++)
		client_send(&s->nodes[i], ARP_OP_REQUEST, s->mesh->now);
	s->outage = 0;
	CHECK(is_undisturbed(s));
}

static void power_loss(struct sim *s)
{
	power_off(s, A);
	sim_run(s, 750 * MS);
	CHECK(s->nodes[B].tickles == 1);
	speaker_start(s, A);
	sim_run(s, 10 * SEC);
	CHECK(s->moves == 1 && s->outage <= 610 * MS && s->overlap == 0);
}

static void server_killed(struct sim *s)
{
	for (unsigned i = 1; i <= 4; i++) {
		struct host *owner = &s->nodes[s->arp_cache];

		s->outage = 0;
		owner->server = DEAD;
		sim_run(s, SEC);
		owner->server = SERVING;
		sim_run(s, 5 * SEC);
		CHECK(s->moves == i && s->outage <= 410 * MS);
	}
	CHECK(s->arp_cache == A);
}

static void server_hung(struct sim *s)
{
	s->nodes[A].server = HUNG;
	sim_run(s, 5 * SEC);
	CHECK(s->moves == 1 && s->outage <= 2410 * MS && s->overlap <= 10 * MS);
}

static void server_shutdown(struct sim *s)
{
	s->nodes[A].server = STOPPING;
	sim_run(s, 210 * MS);
	CHECK(s->arp_cache == B && s->nodes[B].forwards == 1);
	sim_run(s, 2 * SEC);
	CHECK(s->outage == 0 && s->overlap >= SEC && s->overlap <= 1010 * MS);
}

/* Pauses etcd. The VIP's owner is the first node to notice the pause and the last to recover. */
static void etcd_paused(struct sim *s)
{
	for (int i = 0; i < NODES; i++) {
		s->nodes[i].etcd_from = s->mesh->now + (i == A ? 0 : random_time(s, 3 * SEC));
		s->nodes[i].etcd_until = s->mesh->now + 30 * SEC + (i == A ? 3 * SEC : 0);
	}
	sim_run(s, 15 * SEC);
	speaker_start(s, B);
	sim_run(s, 30 * SEC);
	CHECK(is_undisturbed(s) && s->nodes[A].plan->report.api == APISERVER_READY);
}

/*
 * Stalls etcd on all members at once, until the API servers are Ready again. The owner's next etcd
 * check begins after `phase`, and the other members' just before and half an interval later.
 */
static void etcd_stall(struct sim *s, usec_t duration, usec_t phase)
{
	const usec_t offsets[NODES] = {0, ETCD_CHECK_INTERVAL - MS, ETCD_CHECK_INTERVAL / 2};
	usec_t now = s->mesh->now;

	for (int i = 0; i < NODES; i++) {
		s->nodes[i].etcd_from = now;
		s->nodes[i].etcd_until = now + duration;
		s->nodes[i].checks[CHECK_ETCD].due =
			now + (phase + offsets[i]) % ETCD_CHECK_INTERVAL;
	}
	sim_run(s, duration + 6010 * MS);
	CHECK(is_undisturbed(s));
	for (int i = 0; i < NODES; i++)
		CHECK(s->nodes[i].plan->report.api == APISERVER_READY);
}

/*
 * A stall of 4 s fails one check on each member, and the longer stall makes only some members
 * NotReady. A check fails after 2 s if the API server tests etcd once instead of twice.
 */
static void etcd_stalls(struct sim *s)
{
	for (usec_t phase = 0; phase < ETCD_CHECK_INTERVAL; phase += 111 * MS) {
		for (s->etcd_check_time = 2 * SEC; s->etcd_check_time <= ETCD_CHECK_TIMEOUT;
		     s->etcd_check_time += SEC) {
			etcd_stall(s, 4 * SEC, phase);
			etcd_stall(s, 2 * s->etcd_check_time + 1500 * MS, phase);
		}
	}
}

/* The next check begins within 1 s, and two checks that fail after 3 s each are 1 s apart. */
static void etcd_lost_by_owner(struct sim *s)
{
	s->nodes[A].etcd_until = USEC_NEVER;
	sim_run(s, 6990 * MS);
	CHECK(is_undisturbed(s));
	sim_run(s, 1020 * MS);
	CHECK(s->arp_cache == B);
}

static void speaker_restarts(struct sim *s)
{
	power_loss(s); /* Force a failover first, so that the owner is not the first candidate. */
	s->outage = s->moves = 0;
	for (int i = 0; i < 4 * NODES; i++) {
		if (i % 2)
			static_plan_stop(s->nodes[i % NODES].plan, s->mesh->now);
		sim_run(s, 5 * MS);
		speaker_kill(s, i % NODES);
		sim_run(s, random_time(s, i < 2 * NODES ? SEC : 9 * SEC));
		speaker_start(s, i % NODES);
		sim_run(s, SEC);
	}
	for (int i = 0; i < NODES; i++)
		speaker_kill(s, i);
	for (int i = 0; i < NODES; i++) {
		speaker_start(s, i);
		sim_run(s, 5 * SEC);
	}
	CHECK(is_undisturbed(s));
}

static void speaker_killed(struct sim *s)
{
	speaker_kill(s, A);
	sim_run(s, 11 * SEC);
	CHECK(s->arp_cache == B && !is_local(&s->nodes[A], &vip) && s->outage <= 610 * MS);
}

static void speaker_and_server_killed(struct sim *s)
{
	speaker_kill(s, A);
	s->nodes[A].server = DEAD;
	sim_run(s, 12 * SEC);
	CHECK(s->moves == 1 && s->outage <= 810 * MS);
}

static void unplugged(struct sim *s)
{
	for (int i = C; i >= A; i--) {
		CHECK(is_undisturbed(s));
		carrier_set(&s->nodes[i], false);
		sim_run(s, 3 * SEC + random_time(s, SEC));
		carrier_set(&s->nodes[i], true);
		sim_run(s, 4 * SEC);
	}
	CHECK(s->moves == 1 && s->outage <= 610 * MS && s->overlap == 0);
}

static void partition(struct sim *s)
{
	for (int i = C; i >= A; i -= 2) {
		s->nodes[i].net->partition = 1;
		sim_run(s, 6 * SEC + random_time(s, SEC));
		s->nodes[i].net->partition = 0;
		sim_run(s, 310 * MS);
		CHECK(!is_local(&s->nodes[i], &vip));
		sim_run(s, 3 * SEC);
	}
	CHECK(s->moves == 1 && s->outage <= 610 * MS);
}

static void one_way_bystander(struct sim *s)
{
	struct mesh_node *net = s->nodes[B].net;

	for (int i = 0; i < 8; i++) {
		*(i % 2 ? &net->mute : &net->deaf) = true;
		sim_run(s, 400 * MS + random_time(s, i < 4 ? SEC : 5 * SEC));
		client_send(&s->nodes[B], ARP_OP_REQUEST, s->mesh->now);
		sim_run(s, random_time(s, SEC));
		net->mute = net->deaf = false;
		client_send(&s->nodes[B], ARP_OP_REQUEST, s->mesh->now);
		sim_run(s, 2 * SEC);
		CHECK(is_undisturbed(s));
	}
}

/* Runs until B has timed out the owner. B's kernel must not reply for the VIP. */
static void owner_timeout_await(struct sim *s)
{
	while (health_find(s->nodes[B].plan->health, "a")->state != NODE_DOWN)
		sim_run(s, MS);
	sim_run(s, 2 * MS);
	CHECK(!is_local(&s->nodes[B], &vip));
}

/* In some phases of the heartbeats, the owner times out before B publishes its link's loss. */
static void bystander_unplugged(struct sim *s)
{
	for (usec_t phase = 0; phase < HEARTBEAT_INTERVAL(STATIC_HEARTBEAT_TIMEOUT);
	     phase += 45 * MS) {
		const struct health_node *owner = health_find(s->nodes[B].plan->health, "a");

		while (s->mesh->now - owner->last_reply != phase + MS)
			sim_run(s, MS);
		carrier_set(&s->nodes[B], false);
		owner_timeout_await(s);
		carrier_set(&s->nodes[B], true);
		sim_run(s, 3 * SEC);
		CHECK(is_undisturbed(s));
	}
}

/* C's speaker stalls, and its kernel replies to one ping before B is cut off. */
static void bystander_cut_off_during_stall(struct sim *s)
{
	const struct health_node *third = health_find(s->nodes[B].plan->health, "c");

	s->nodes[C].net->stalled = true;
	while (s->mesh->now - third->last_reply < 360 * MS)
		sim_run(s, MS);
	s->nodes[B].net->partition = 1;
	s->nodes[C].net->stalled = false;
	owner_timeout_await(s);
	s->nodes[B].net->partition = 0;
	sim_run(s, 3 * SEC);
	CHECK(is_undisturbed(s));
}

/* B's switch port forwards long after the carrier, and B's kernel then has to resolve the peers. */
static void bystander_port_forwards_late(struct sim *s)
{
	struct host *b = &s->nodes[B];

	b->net->no_ethernet = b->net->no_ip = true;
	carrier_set(b, false);
	sim_run(s, SEC);
	carrier_set(b, true);
	b->net->partition = 1;
	sim_run(s, 3 * SEC + random_time(s, SEC));
	b->net->partition = 0;
	client_send(b, ARP_OP_REQUEST, s->mesh->now);
	sim_run(s, NEIGHBOR_RETRY);
	b->net->no_ip = false;
	sim_run(s, 3 * SEC);
	CHECK(is_undisturbed(s));
}

static void deaf_owner(struct sim *s)
{
	s->nodes[A].net->deaf = true;
	sim_run(s, 8 * SEC);
	s->nodes[A].net->deaf = false;
	sim_run(s, 3 * SEC);
	CHECK(s->moves == 1 && s->outage <= 960 * MS && !is_local(&s->nodes[A], &vip));
}

static void sole_survivor(struct sim *s)
{
	power_off(s, C);
	sim_run(s, 2 * SEC);
	power_off(s, A);
	sim_run(s, 3 * SEC);
	CHECK(s->moves == 1 && s->outage <= 610 * MS);
}

static void hostile_network(struct sim *s)
{
	s->mesh->record = true;
	speaker_start(s, A);
	sim_run(s, 2 * SEC);
	s->mesh->replay = s->nodes[A].net->udp_closed = true;
	speaker_kill(s, B);
	sim_run(s, 2 * SEC);
	speaker_start(s, B);
	s->mesh->loss_percent = 5;
	sim_run(s, 15 * SEC);
	CHECK(is_undisturbed(s) && s->nodes[B].plan->ready);
}

static void wrong_key(struct sim *s)
{
	for (int i = A; i <= B; i++) {
		s->nodes[i].keys.keys[0][0] = 1;
		speaker_reload(s, &s->nodes[i]);
		sim_run(s, 20 * SEC);
		CHECK(has_problem(s, C, "KeyMismatch") && has_problem(s, B, "AddressConflict"));
		s->nodes[i].keys.keys[0][0] = 0;
		speaker_reload(s, &s->nodes[i]);
		sim_run(s, 3 * SEC);
		CHECK(is_undisturbed(s) && !has_problem(s, B, "AddressConflict"));
	}
}

/* Another program configures the VIP on an interface, first of the owner and then of a backup. */
static void vip_on_interface(struct sim *s)
{
	struct nl_event event = {.ifindex = 1, .ip = vip, .prefix = 32};

	for (int i = A; i <= B; i++) {
		for (int present = 1; present >= 0; present--) {
			event.type = present ? NL_ADDR_NEW : NL_ADDR_DEL;
			links_apply(s->nodes[i].links, &event);
			static_plan_links_changed(s->nodes[i].plan, s->mesh->now);
			sim_run(s, 2 * SEC);
			CHECK(is_undisturbed(s) && has_problem(s, i, "AddressConflict") == present);
		}
	}
}

static void different_members(struct sim *s)
{
	s->nodes[B].n_listed = 2; /* B's member list omits the VIP's owner. */
	speaker_reload(s, &s->nodes[B]);
	sim_run(s, 5 * SEC);
	speaker_start(s, B);
	sim_run(s, 5 * SEC);
	CHECK(is_undisturbed(s) && has_problem(s, A, "ConfigMismatch"));
	power_loss(s);
}

/* After any faults, the VIP settles on the only node with a working API server. */
static void random_faults(struct sim *s)
{
	for (int step = 0; step < 20; step++) {
		int i = (int)random_below(&s->mesh->random, NODES);
		uint32_t fault = random_below(&s->mesh->random, 9);

		if (fault <= DEAD)
			s->nodes[i].server = fault;
		else if (fault == 4)
			s->nodes[i].net->partition ^= 1;
		else
			(fault == 5 ? power_off : fault == 6 ? speaker_kill : speaker_start)(s, i);
		sim_run(s, random_time(s, 2 * SEC));
	}
	for (int i = 0; i < NODES; i++) {
		s->nodes[i].server = i == (int)(s->seed % NODES) ? SERVING : DEAD;
		s->nodes[i].net->partition = 0;
		if (!s->nodes[i].plan)
			speaker_start(s, i);
	}
	sim_run(s, 6 * SEC);
	s->outage = s->overlap = s->moves = 0;
	sim_run(s, 5 * SEC);
	CHECK(is_undisturbed(s));
}

static void scenario_run(const char *name, void (*scenario)(struct sim *s), unsigned seeds)
{
	for (unsigned seed = 1; seed <= seeds; seed++) {
		struct sim s = {.mesh = mesh_new(NODES, NODES, 1), .scenario = name, .seed = seed};

		s.mesh->seed = seed;
		s.etcd_check_time = ETCD_CHECK_TIMEOUT;
		for (int i = 0; i < NODES; i++) {
			struct mesh_node *net = &s.mesh->nodes[i];

			net->health = health_free(net->health);
			net->off = net->gossip_closed = true;
			s.nodes[i] = (struct host){.net = net,
						   .mac = {{2, 0, 0, (uint8_t)i}},
						   .keys.n = 1,
						   .n_listed = NODES};
		}
		bootstrap(&s);
		scenario(&s);
		for (int i = 0; i < NODES; i++)
			speaker_kill(&s, i);
		mesh_free(s.mesh);
	}
}

#define SCENARIO(name, seeds) scenario_run(#name, name, seeds)

int main(int argc, char **argv)
{
	unsigned seeds = argc > 1 ? (unsigned)strtoul(argv[1], NULL, 10) : 3;

	SCENARIO(power_loss, seeds);
	SCENARIO(server_killed, seeds);
	SCENARIO(server_hung, seeds);
	SCENARIO(server_shutdown, seeds);
	SCENARIO(etcd_paused, seeds);
	SCENARIO(etcd_stalls, 1); /* It sets the phases itself. */
	SCENARIO(etcd_lost_by_owner, seeds);
	SCENARIO(speaker_restarts, seeds);
	SCENARIO(speaker_killed, seeds);
	SCENARIO(speaker_and_server_killed, seeds);
	SCENARIO(unplugged, seeds);
	SCENARIO(partition, seeds);
	SCENARIO(one_way_bystander, seeds);
	SCENARIO(bystander_unplugged, 1);
	SCENARIO(bystander_cut_off_during_stall, seeds);
	SCENARIO(bystander_port_forwards_late, seeds);
	SCENARIO(deaf_owner, seeds);
	SCENARIO(sole_survivor, seeds);
	SCENARIO(hostile_network, seeds);
	SCENARIO(wrong_key, seeds);
	SCENARIO(vip_on_interface, seeds);
	SCENARIO(different_members, seeds);
	SCENARIO(random_faults, 5 * seeds);
	return 0;
}
