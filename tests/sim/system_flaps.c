/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A node loses its links in various ways and for various times, while speakers stall. It takes over
 * every VIP, but must neither announce nor reply for one that has a healthy owner.
 */
#include "metallb/xalloc.h"
#include "tests/sim/system_failover.h"

#define CUTS 4
#define STEP (10 * MS)

static void announcement_check(struct sim *s, unsigned i, const struct ip *vip)
{
	const struct trial *t = container_of(s, struct trial, s);

	for (unsigned k = 0; k < SVC_COUNT; k++)
		if (ip_eq(vip, &t->services[k].vip) && t->services[k].pinned & ~(1u << i))
			fail(s, "node%u attracts the clients of s%u from node%d; victim node%u", i,
			     k, __builtin_ctz(t->services[k].pinned), t->victim);
}

static void replies_check(struct trial *t, const struct ip *vip)
{
	for (unsigned nodes = vip_resolve(&t->s, 0, vip); nodes; nodes &= nodes - 1)
		announcement_check(&t->s, (unsigned)__builtin_ctz(nodes), vip);
}

/* Runs while clients send ARP requests. */
static void clients_run(struct trial *t, usec_t time)
{
	struct sim *s = &t->s;

	for (; time > 0; time -= STEP) {
		const struct ip *vip = &t->services[rand_below(s, SVC_COUNT)].vip;

		sim_run(s, time < STEP ? time : STEP);
		if (rand_below(s, 10) == 0)
			client_broadcast(s, vip);
		if (rand_below(s, 4) == 0)
			replies_check(t, vip);
	}
}

static void links_set(struct trial *t, enum nic_state state)
{
	cluster_nic_set(&t->s, t->victim, state);
	second_nic_set(&t->s, t->victim, state);
}

static void cut_run(struct trial *t)
{
	static const enum nic_state states[] = {NIC_DEAF, NIC_MUTE, NIC_BLACK_HOLE, NIC_NO_CARRIER,
						NIC_NO_CARRIER};
	struct sim *s = &t->s;
	const struct health *health = plan_context(s->nodes[t->victim].speaker->plan)->health;

	s->forward_delay = rand_below(s, 3) ? 0 : rand_between(s, 0, 4 * S);
	links_set(t, states[rand_below(s, ARRAY_SIZE(states))]);
	/* The most dangerous cut ends just after the victim has timed out its first peer. */
	if (rand_below(s, 2))
		for (usec_t end = s->now + 3 * S;
		     s->now < end && !health_state_count(health, NODE_DOWN);)
			clients_run(t, STEP);
	else
		clients_run(t, rand_between(s, 100 * MS, rand_below(s, 4) ? S : 8 * S));
	links_set(t, NIC_UP);
	while (!nic_works(s, t->victim, 0))
		clients_run(t, STEP);
	replies_check(t, &t->services[SVC_MAIN].vip);
	clients_run(t, rand_between(s, 2 * S, 3 * S));
}

/* Chooses a victim other than the owner of SVC_MAIN. Only the victim's VIPs may move. */
static void bystander_choose(struct trial *t)
{
	t->victim = rand_member(&t->s, all_but_victim(t));
	t->may_withdraw = ~0u;
	for (unsigned k = 0; k < SVC_COUNT; k++)
		t->services[k].pinned &= all_but_victim(t);
	t->s.on_announcement = announcement_check;
}

/* The victim reaches the API server before its peers, which must not confirm its takeover. */
static void api_returns_first(struct trial *t)
{
	bystander_choose(t);
	links_set(t, NIC_BLACK_HOLE);
	api_set_unreachable(&t->s, t->victim, false);
	clients_run(t, CLAIM_WAIT);
	links_set(t, NIC_UP);
	clients_run(t, 3 * S);
}

static void link_flaps(struct trial *t)
{
	struct sim *s = &t->s;

	bystander_choose(t);
	s->drops_heartbeat_frames = rand_below(s, 2);
	s->stalling = rand_below(s, 2) ? ~0u : rand_below(s, 1u << s->n);
	sim_log(s, "stalling nodes %#x, Ethernet heartbeats %d", s->stalling,
		!s->drops_heartbeat_frames);
	for (unsigned cut = 0; cut < CUTS; cut++)
		cut_run(t);
	s->stalling = 0;
	sim_run(s, 3 * S);
	expect_served(t, 0);
}

static void speakers_stall(struct sim *s, unsigned nodes, usec_t time)
{
	for (; nodes; nodes &= nodes - 1)
		s->nodes[__builtin_ctz(nodes)].stalled_until = s->now + time;
}

/*
 * The victim can receive but not send. The third nodes stall twice, so they have not noticed that
 * when the victim is about to suspect the owner. The victim then reads their heartbeats at the end
 * of its own stall. Its link returns as soon as the owner has timed out.
 */
static void mute_bystander(struct trial *t)
{
	struct sim *s = &t->s;
	unsigned owner = t->victim;

	bystander_choose(t);
	const struct health *health = plan_context(s->nodes[t->victim].speaker->plan)->health;
	unsigned third_nodes = all_but_victim(t) & ~(1u << owner);

	/* A common stall aligns all heartbeats. The fault begins just after their third round. */
	speakers_stall(s, (1u << s->n) - 1, 200 * MS);
	sim_run(s, 605 * MS);
	links_set(t, NIC_MUTE);
	sim_run(s, 275 * MS);
	speakers_stall(s, third_nodes, 290 * MS);
	sim_run(s, 335 * MS);
	speakers_stall(s, third_nodes, 165 * MS);
	sim_run(s, 115 * MS);
	speakers_stall(s, 1u << t->victim, 60 * MS);
	while (!health_state_count(health, NODE_DOWN))
		sim_run(s, MS);
	/* Clients would notice only if the victim is the owner's successor. */
	if (!health_is_cut_off(health))
		fail(s, "node%u timed out a peer without muting its links", t->victim);
	links_set(t, NIC_UP);
	replies_check(t, &t->services[SVC_MAIN].vip);
	clients_run(t, 3 * S);
}

/* Even with two nodes, only the one that lost its links is reported to have paused. */
static void pause_reported(struct trial *t)
{
	struct sim *s = &t->s;
	const struct host *victim = &s->nodes[t->victim], *peer = &s->nodes[(t->victim + 1) % s->n];

	trial_unpin(t);
	t->may_withdraw = ~0u;
	for (int carrier = 0; carrier <= 1; carrier++) {
		links_set(t, carrier ? NIC_BLACK_HOLE : NIC_NO_CARRIER);
		sim_run(s, rand_between(s, 2 * S, 8 * S));
		links_set(t, NIC_UP);
		sim_run(s, 5 * S);
		if (health_find(plan_context(victim->speaker->plan)->health, peer->name)
			    ->longest_pause)
			fail(s, "%s reports its own outage as a pause of %s", victim->name,
			     peer->name);
		if (!health_find(plan_context(peer->speaker->plan)->health, victim->name)
			     ->longest_pause)
			fail(s, "%s reports no pause of %s", peer->name, victim->name);
	}
}

const struct failover_scenario flap_scenarios[] = {
	{"link-flaps", link_flaps, .checks = CHECKS_OFF},
	{"mute-bystander", mute_bystander, .min_nodes = 3, .checks = CHECKS_OFF},
	{"pause-reported", pause_reported, .all_nodes_own = true},
	{"api-returns-first", api_returns_first},
	{NULL},
};

void flaps_run(unsigned seed, bool trace)
{
	struct trial *t = trial_start(&flap_scenarios[0], seed, trace);

	link_flaps(t);
	trial_free(t);
}
