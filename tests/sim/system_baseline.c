/*
 * Compares the default settings with the baseline, which is heartbeatPort 0 and therefore MetalLB's
 * algorithm. Each seed runs one fault schedule on two clusters that differ only in that setting.
 *
 * After the first failover, the clusters place VIPs differently, so nodes are compared instead of
 * VIPs. Each node starts as the hash winner of a VIP, which the baseline returns to that node
 * whenever it considers the node alive. Every node therefore has traffic to lose in the baseline.
 *
 * 1. If the default takes traffic from a node that is delivering it, the baseline does so too.
 * 2. The default's longest outage of a VIP is no longer than the baseline's or than RECOVERY_MAX.
 */
#include <stdio.h>
#include <stdlib.h>

#include "tests/sim/system_faults.h"

#define SAMPLE        (50 * MS)
#define RESOLVE_EVERY 10 /* samples */
#define FAULTS_MAX    3
#define AFTERMATH     (12 * S) /* Covers gossip's failure detection after the last fault. */
/* For this long after a node has recovered, a move can still result from its failure. */
#define EVIDENCE_AGE (2 * S)
#define RECOVERY_MAX (6 * S)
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
	/* When each node was last unable to deliver each Service. */
	usec_t failed_at[PROTOCOLS][SVC_COUNT][NODES_MAX];
	unsigned next_hops[SVC_COUNT];
	usec_t served_at[SVC_COUNT];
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

/* Returns the nodes that have delivered Service k without interruption for EVIDENCE_AGE. */
static unsigned delivering_update(struct observer *o, enum protocol protocol, unsigned k)
{
	struct sim *s = &o->t->s;
	const struct trial_service *svc = &o->t->services[k];
	unsigned network = protocol == BGP ? 0 : network_of(s, &svc->vip);
	unsigned forwarding = vip_delivering_nodes(s, &svc->vip, svc->port), nodes = 0;

	for (unsigned i = 0; i < s->n; i++) {
		bool delivers = forwarding >> i & 1 && nic_works(s, i, network) &&
				s->nodes[i].partition == 0 && !looks_dead(s, i);

		if (!delivers && o->t->excused_until[i] < s->now)
			o->failed_at[protocol][k][i] = s->now;
		if (s->now - o->failed_at[protocol][k][i] > EVIDENCE_AGE)
			nodes |= 1u << i;
	}
	return nodes;
}

static void traffic_lost(struct observer *o, enum protocol protocol, unsigned k, unsigned nodes)
{
	unsigned harmed = nodes & delivering_update(o, protocol, k);
	unsigned worse = o->allowed ? harmed & ~o->allowed->nodes[protocol] : 0;

	o->harm.nodes[protocol] |= harmed;
	if (worse)
		fail(&o->t->s, "node%d was delivering s%u and lost its %s, unlike in the baseline",
		     __builtin_ctz(worse), k, protocol == BGP ? "BGP route" : "VIP");
}

/* Returns the nodes that have withdrawn the route of Service k since the last call. */
static unsigned routes_withdrawn(struct observer *o, unsigned k)
{
	const struct sim *s = &o->t->s;
	unsigned before = o->next_hops[k];

	/* Graceful restart keeps the routes until the next speaker has reconciled every Service. */
	for (unsigned i = 0; i < s->n; i++) {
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
		/* Other clients resolve the VIP now and then, so that speakers know some neighbors.
		 */
		if (o->samples % RESOLVE_EVERY == 0)
			vip_resolve(&o->t->s, 0, &entry->vip);
	}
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

/* Draws up to FAULTS_MAX different faults, which may overlap. The result depends only on the seed.
 */
static void schedule_draw(struct sim *s, struct schedule *schedule)
{
	sim_reseed(s, 1);
	for (unsigned left = 1 + rand_below(s, FAULTS_MAX); left > 0; left--) {
		struct step step = {.fault = &faults[rand_below(s, n_faults)], .begins = true};

		step.at = rand_between(s, 0, 10 * S);
		step.target = fault_target_draw(s);
		if (is_scheduled(schedule, step.fault))
			continue;
		schedule->steps[schedule->n++] = step;
		step.at += rand_between(s, 100 * MS, rand_below(s, 3) ? 20 * S : 2 * S);
		step.begins = false;
		schedule->steps[schedule->n++] = step;
	}
	qsort(schedule->steps, schedule->n, sizeof(*schedule->steps), step_compare);
}

static void schedule_run(struct observer *o)
{
	struct sim *s = &o->t->s;
	struct schedule schedule = {0};
	usec_t start = s->now;

	schedule_draw(s, &schedule);
	for (unsigned k = 0; k < schedule.n; k++) {
		const struct step *step = &schedule.steps[k];

		observe_until(o, start + step->at);
		sim_log(s, "fault %s %s (node%u, node%u, nodes %#x)", step->fault->name,
			step->begins ? "begins" : "ends", step->target.node, step->target.other,
			step->target.nodes);
		/* Both clusters get the same random details, such as the time to restart. */
		sim_reseed(s, 2 + k);
		step->fault->set(o->t, &step->target, step->begins);
	}
	observe_until(o, s->now + AFTERMATH);
}

/* Runs the baseline if `allowed` is NULL. Otherwise runs the default and compares it. */
static struct harm cluster_run(unsigned seed, bool trace, const struct harm *allowed)
{
	const struct failover_scenario scenario = {
		.name = "baseline", .no_heartbeats = !allowed, .all_nodes_own = true};
	struct observer o = {.t = trial_start(&scenario, seed, trace), .allowed = allowed};

	for (unsigned k = 0; k < SVC_COUNT; k++)
		client_entry(&o.t->s, &o.t->services[k].vip)->broken = 0;
	sample(&o);
	trial_unpin(o.t);
	o.t->may_withdraw = ~0u;
	schedule_run(&o);
	if (allowed)
		trial_repair(o.t);
	trial_free(o.t);
	return o.harm;
}

void baseline_run(unsigned first, unsigned seeds, bool trace)
{
	unsigned baseline_harmed = 0, default_harmed = 0;

	for (unsigned i = 0; i < seeds; i++) {
		struct harm baseline = cluster_run(first + i, trace, NULL);
		struct harm result = cluster_run(first + i, trace, &baseline);

		baseline_harmed += baseline.nodes[LAYER2] || baseline.nodes[BGP];
		default_harmed += result.nodes[LAYER2] || result.nodes[BGP];
	}
	printf("baseline: %u seeds passed; a delivering node lost traffic in %u, and in %u with "
	       "MetalLB's algorithm\n",
	       seeds, default_harmed, baseline_harmed);
}
