/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Compares the default settings with the baseline, which is heartbeatPort 0 and therefore MetalLB's
 * algorithm. Each seed runs a single fault on two clusters that differ only in that setting.
 *
 * After the first failover, the clusters place VIPs differently, so nodes are compared instead of
 * VIPs. Each node starts as the hash winner of a VIP, which the baseline returns to that node
 * whenever it considers the node alive. Every node therefore has traffic to lose in the baseline.
 *
 * 1. If the default takes traffic from a node that is delivering it, the baseline does so too.
 *    A node with host.lapsed is exempt, because gossip only sometimes waits longer than 5 s.
 * 2. The default's longest outage of a VIP is no longer than the baseline's or than RECOVERY_MAX.
 *
 * Each seed also runs overlapping faults on the default cluster, which must then recover fully.
 */
#include <stdio.h>
#include <stdlib.h>

#include "metallb/xalloc.h"
#include "speaker/net/timers.h"
#include "tests/sim/system_faults.h"

#define SAMPLE        (50 * MS)
#define RESOLVE_EVERY 10 /* samples */
#define FAULTS_MAX    3
#define AFTERMATH     (12 * S) /* Covers gossip's failure detection after the last fault. */
/* For this long after an interruption of SHORT_PAUSE or more, a move can still result from it. */
#define EVIDENCE_AGE    (2 * S)
#define POLL_ROUND_TRIP (100 * MS) /* POLL_INTERVAL and the longest network delay */
#define RECOVERY_MAX    (6 * S)
/* Outages of the same length can differ by this much, because kube-proxy's delay is random. */
#define OUTAGE_JITTER S

enum protocol { LAYER2, BGP, PROTOCOLS };

/* What clients have experienced in one cluster. */
struct harm {
	unsigned nodes[PROTOCOLS]; /* Nodes that lost traffic while they were delivering it. */
	usec_t outage;             /* The longest time for which a VIP was not served. */
};

struct observer {
	struct trial *t;
	const struct harm *allowed; /* The baseline's result; NULL while the baseline runs. */
	struct harm harm;
	/* When each node last delivered each Service, and was last in a long interruption. */
	usec_t delivered_at[PROTOCOLS][SVC_COUNT][NODES_MAX];
	usec_t failed_at[PROTOCOLS][SVC_COUNT][NODES_MAX];
	unsigned next_hops[SVC_COUNT];
	usec_t served_at[SVC_COUNT];
	unsigned unconfirmed; /* Services whose VIP may return to its previous owner. */
	unsigned lapsed;      /* Nodes with host.lapsed at the previous sample. */
	unsigned samples;
};

struct step {
	usec_t at; /* since the start of the schedule */
	const struct fault *fault;
	struct fault_target target;
	bool begins;
};

struct schedule {
	struct step steps[2 * FAULTS_MAX];
	size_t n;
};

/* ---- observing clients ---- */

/*
 * Reports whether node i is cut off from a node and no speaker can relay between the two. For that
 * node, the cut is the same as a power loss or a long pause.
 */
static bool looks_dead(const struct sim *s, unsigned i)
{
	for (unsigned j = 0; j < s->n; j++) {
		bool silent = s->cut[i][j] || s->cut[j][i];

		for (unsigned k = 0; silent && k < s->n; k++)
			silent = k == i || k == j || !node_has_planned(s, k) ||
				 !nodes_connected(s, i, k) || !nodes_connected(s, j, k);
		if (silent)
			return true;
	}
	return false;
}

/*
 * Returns the nodes that have delivered Service k for EVIDENCE_AGE, with only short interruptions.
 */
static unsigned delivering_update(struct observer *o, enum protocol protocol, unsigned k)
{
	struct sim *s = &o->t->s;
	const struct trial_service *svc = &o->t->services[k];
	unsigned network = protocol == BGP ? 0 : network_of(s, &svc->vip);
	unsigned forwarding = vip_delivering_nodes(s, &svc->vip, svc->port), nodes = 0;

	for (unsigned i = 0; i < s->n; i++) {
		bool delivers = forwarding >> i & 1 && nic_works(s, i, network) &&
				nic_works(s, i, 0) && s->nodes[i].partition == 0 &&
				!looks_dead(s, i);

		if (delivers)
			o->delivered_at[protocol][k][i] = s->now;
		else if (s->now - o->delivered_at[protocol][k][i] >= SHORT_PAUSE)
			o->failed_at[protocol][k][i] = s->now;
		if (protocol == LAYER2 && s->nodes[i].lapsed)
			o->failed_at[protocol][k][i] = s->now;
		if (s->now - o->failed_at[protocol][k][i] > EVIDENCE_AGE)
			nodes |= 1u << i;
	}
	return nodes;
}

static void traffic_lost(struct observer *o, enum protocol protocol, unsigned k, unsigned nodes)
{
	if (protocol == LAYER2 && o->unconfirmed >> k & 1)
		nodes = 0;
	unsigned harmed = nodes & delivering_update(o, protocol, k);
	unsigned worse = o->allowed ? harmed & ~o->allowed->nodes[protocol] : 0;

	o->harm.nodes[protocol] |= harmed;
	if (worse)
		fail(&o->t->s, "node%d was delivering s%u and lost its %s, unlike in the baseline",
		     __builtin_ctz(worse), k, protocol == BGP ? "BGP route" : "VIP");
}

/* With node checks, a node that returns after a lapse advertises only once verified. */
static bool returns_unverified(const struct observer *o, unsigned i)
{
	const struct sim *s = &o->t->s;

	return o->lapsed >> i & 1 && node_has_planned(s, i) &&
	       health_self(plan_context(s->nodes[i].speaker->plan)->health)->status.faults &
		       FAULT_NOT_VERIFIED;
}

/* Returns the nodes that have withdrawn the route of Service k since the last call. */
static unsigned routes_withdrawn(struct observer *o, unsigned k)
{
	const struct sim *s = &o->t->s;
	unsigned before = o->next_hops[k];

	/* Graceful restart keeps the routes until the next speaker has reconciled every Service. */
	for (unsigned i = 0; i < s->n; i++) {
		if (returns_unverified(o, i))
			before &= ~(1u << i);
		if (node_has_planned(s, i) || s->nodes[i].off)
			o->next_hops[k] &= ~(1u << i);
		if (node_has_planned(s, i) && node_has_route(s, i, &o->t->services[k].vip))
			o->next_hops[k] |= 1u << i;
	}
	return before & ~o->next_hops[k];
}

static void outage_check(struct observer *o, unsigned k)
{
	struct sim *s = &o->t->s;
	const struct trial_service *svc = &o->t->services[k];
	unsigned i = client_entry(s, &svc->vip)->node;

	if (vip_working_nodes(s, &svc->vip, svc->port) >> i & 1 && s->nodes[i].partition == 0 &&
	    nic_works(s, i, network_of(s, &svc->vip)))
		o->served_at[k] = s->now;
	usec_t outage = s->now - o->served_at[k];

	if (outage > o->harm.outage)
		o->harm.outage = outage;
	if (o->allowed && outage > RECOVERY_MAX && outage > o->allowed->outage + OUTAGE_JITTER)
		fail(s, "s%u has been down on node%u for %.2f s; at most %.2f s in the baseline", k,
		     i, (double)outage / 1e6, (double)o->allowed->outage / 1e6);
}

static void sample(struct observer *o)
{
	for (unsigned k = 0; k < SVC_COUNT; k++) {
		struct client_entry *entry = client_entry(&o->t->s, &o->t->services[k].vip);

		traffic_lost(o, LAYER2, k, entry->broken);
		traffic_lost(o, BGP, k, routes_withdrawn(o, k));
		outage_check(o, k);
		entry->broken = 0;
		/*
		 * Other clients resolve the VIP now and then, so that speakers know some neighbors.
		 */
		if (o->samples % RESOLVE_EVERY == 0)
			vip_resolve(&o->t->s, 0, &entry->vip);
	}
	o->lapsed = 0;
	for (unsigned i = 0; i < o->t->s.n; i++)
		o->lapsed |= (unsigned)o->t->s.nodes[i].lapsed << i;
	o->samples++;
}

static void observe_until(struct observer *o, usec_t end)
{
	struct sim *s = &o->t->s;

	while (s->now < end) {
		sim_run(s, end - s->now < SAMPLE ? end - s->now : SAMPLE);
		sample(o);
	}
}

/*
 * Observes the end of a fault of this duration. No node can learn of the end before its next poll,
 * so a node that was cut off may announce once more. That is no loss if the client returns at once.
 * Neither is undoing a takeover that the API server has had no time to confirm.
 */
static void observe_repair(struct observer *o, usec_t duration)
{
	struct sim *s = &o->t->s;
	unsigned before[SVC_COUNT];

	for (unsigned k = 0; k < SVC_COUNT; k++) {
		const struct ip *vip = &o->t->services[k].vip;

		before[k] = client_entry(s, vip)->node;
		if (duration < CLAIM_WAIT && before[k] != hash_winner(s, vip))
			o->unconfirmed |= 1u << k;
	}
	sim_run(s, POLL_ROUND_TRIP);
	for (unsigned k = 0; k < SVC_COUNT; k++)
		client_entry(s, &o->t->services[k].vip)->broken = 0;
	observe_until(o, s->now + SHORT_PAUSE);
	for (unsigned k = 0; k < SVC_COUNT; k++)
		if (client_entry(s, &o->t->services[k].vip)->node != before[k])
			traffic_lost(o, LAYER2, k, 1u << before[k]);
	o->unconfirmed = 0;
}

/* ---- the fault schedule ---- */

static int step_compare(const void *a, const void *b)
{
	const struct step *x = a, *y = b;

	return (x->at > y->at) - (x->at < y->at);
}

static bool is_scheduled(const struct schedule *schedule, const struct fault *fault)
{
	for (size_t k = 0; k < schedule->n; k++)
		if (schedule->steps[k].fault == fault)
			return true;
	return false;
}

/* Draws up to `n` different faults of any duration. The result depends only on the seed. */
static void schedule_draw(struct sim *s, struct schedule *schedule, unsigned n)
{
	static const usec_t longest[] = {SHORT_PAUSE, 2 * S, 20 * S, 20 * S};

	sim_reseed(s, n);
	for (unsigned left = n; left > 0; left--) {
		struct step step = {.fault = &faults[rand_below(s, n_faults)], .begins = true};

		step.at = rand_between(s, 0, n > 1 ? 10 * S : S);
		step.target = fault_target_draw(s);
		if (is_scheduled(schedule, step.fault))
			continue;
		schedule->steps[schedule->n++] = step;
		step.at += rand_between(s, 10 * MS, longest[rand_below(s, ARRAY_SIZE(longest))]);
		step.begins = false;
		schedule->steps[schedule->n++] = step;
	}
	qsort(schedule->steps, schedule->n, sizeof(*schedule->steps), step_compare);
}

static void schedule_run(struct observer *o, unsigned n)
{
	struct sim *s = &o->t->s;
	struct schedule schedule = {0};
	usec_t start = s->now;

	schedule_draw(s, &schedule, n);
	for (unsigned k = 0; k < schedule.n; k++) {
		const struct step *step = &schedule.steps[k];

		observe_until(o, start + step->at);
		sim_log(s, "fault %s %s (node%u, node%u, nodes %#x)", step->fault->name,
			step->begins ? "begins" : "ends", step->target.node, step->target.other,
			step->target.nodes);
		/* Both clusters get the same random details, such as the time to restart. */
		sim_reseed(s, FAULTS_MAX + 1 + k);
		step->fault->set(o->t, &step->target, step->begins);
	}
	usec_t duration = schedule.steps[1].at - schedule.steps[0].at;

	if (n == 1 && duration >= SHORT_PAUSE)
		observe_repair(o, duration);
	observe_until(o, s->now + AFTERMATH);
}

/*
 * Runs `n` faults with or without heartbeats. Compares the result with `allowed` unless it is NULL.
 */
static struct harm cluster_run(unsigned seed, bool trace, bool heartbeats, unsigned n,
			       const struct harm *allowed)
{
	const struct failover_scenario scenario = {
		.name = "baseline", .no_heartbeats = !heartbeats, .all_nodes_own = true};
	struct observer o = {.t = trial_start(&scenario, seed, trace), .allowed = allowed};

	for (unsigned k = 0; k < SVC_COUNT; k++)
		client_entry(&o.t->s, &o.t->services[k].vip)->broken = 0;
	sample(&o);
	trial_unpin(o.t);
	o.t->may_withdraw = ~0u;
	if (n > 1) {
		o.t->s.stalling = rand_below(&o.t->s, 1u << o.t->s.n);
		o.t->s.forward_delay = rand_below(&o.t->s, 2) ? rand_between(&o.t->s, 0, 5 * S) : 0;
	}
	schedule_run(&o, n);
	o.t->s.stalling = 0;
	if (heartbeats)
		trial_repair(o.t);
	trial_free(o.t);
	return o.harm;
}

void baseline_run(unsigned first, unsigned seeds, bool trace)
{
	unsigned baseline_harmed = 0, default_harmed = 0;

	for (unsigned i = 0; i < seeds; i++) {
		struct harm baseline = cluster_run(first + i, trace, false, 1, NULL);
		struct harm result = cluster_run(first + i, trace, true, 1, &baseline);

		cluster_run(first + i, trace, true, FAULTS_MAX, NULL);
		baseline_harmed += baseline.nodes[LAYER2] || baseline.nodes[BGP];
		default_harmed += result.nodes[LAYER2] || result.nodes[BGP];
	}
	printf("baseline: %u seeds passed; a delivering node lost traffic in %u, and in %u with "
	       "MetalLB's algorithm\n",
	       seeds, default_harmed, baseline_harmed);
}
