/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Scenarios with speakers that are short of CPU, and with so many VIPs that their claims need many
 * messages. Nothing has to happen in time, but no VIP may move more often than the fault requires.
 */
#include "metallb/xalloc.h"
#include "tests/sim/system_failover.h"

#define BULK_VIPS    2000
#define SLOWDOWN_MAX 15
#define OUTAGE       (3 * S)
#define CATCH_UP     (40 * S)

/* The client's view of a VIP in 10.20.0.0/16. The index is the host part. */
static struct bulk_vip {
	unsigned node;       /* the last one to announce the VIP */
	unsigned moves_left; /* before the scenario fails */
	bool preemptible;    /* Moves to a better-ranked node do not count. */
} bulk[BULK_VIPS];

static struct ip bulk_ip(unsigned k)
{
	return ip_from_v4((uint8_t[]){10, 20, (uint8_t)(k >> 8), (uint8_t)k});
}

static void on_announcement(struct sim *s, unsigned node, const struct ip *vip)
{
	char text[IP_STR_MAX];

	if (vip->b[1] != 20)
		return;
	struct bulk_vip *v = &bulk[vip->b[2] << 8 | vip->b[3]];

	if (v->node == node)
		return;
	bool preempted = v->preemptible && v->node != NODES_MAX &&
			 hash_winner_among(s, vip, 1u << node | 1u << v->node) == node;

	if (!preempted && v->moves_left-- == 0)
		fail(s, "node%u takes %s from node%u", node, ip_format(vip, text), v->node);
	v->node = node;
}

/* Lets each VIP of the given nodes move that many times, and no other VIP at all. */
static void moves_allow(unsigned nodes, unsigned moves)
{
	for (unsigned k = 0; k < BULK_VIPS; k++)
		bulk[k].moves_left = nodes >> bulk[k].node & 1 ? moves : 0;
}

/* Adds the VIPs, and then slows down all speakers or only some. */
static void bulk_create(struct trial *t)
{
	struct sim *s = &t->s;
	char text[IP_STR_MAX];

	api_putf(s, API_IPADDRESSPOOL,
		 "{'metadata':{'namespace':'" NS "','name':'bulk'},"
		 "'spec':{'addresses':['10.20.0.0/16']}}");
	api_mergef(s, API_BGPADVERTISEMENT, NS "/all", "{'spec':{'ipAddressPools':['pool']}}");
	sim_run(s, S);
	s->on_announcement = on_announcement;
	for (unsigned k = 0; k < BULK_VIPS; k++) {
		struct ip vip = bulk_ip(k);

		bulk[k] = (struct bulk_vip){NODES_MAX, 1};
		slice_put(s, "bulk", k, 3, 0);
		api_putf(s, API_SERVICE,
			 "{'metadata':{'namespace':'bulk','name':'s%u','uid':'bulk%u'},"
			 "'spec':{'type':'LoadBalancer','clusterIP':'10.9.2.1'},"
			 "'status':{'loadBalancer':{'ingress':[{'ip':'%s'}]}}}",
			 k, k, ip_format(&vip, text));
	}
	sim_run(s, 15 * S);
	trial_unpin(t);
	t->may_withdraw = ~0u;
	unsigned slow = s->seed & 1 ? ~0u : 1u << rand_below(s, s->n) | rand_below(s, 1u << s->n);

	for (unsigned i = 0; i < s->n; i++)
		if (slow >> i & 1)
			s->nodes[i].slowdown = SLOWDOWN_MAX - rand_below(s, SLOWDOWN_MAX / 2);
}

/* Waits for the speakers to catch up. Each VIP must then be on one of `nodes`, as announced. */
static void expect_settled(struct trial *t, unsigned nodes)
{
	struct sim *s = &t->s;
	char text[IP_STR_MAX];

	sim_run(s, CATCH_UP);
	for (unsigned i = 0; i < s->n; i++)
		s->nodes[i].slowdown = 0;
	sim_run(s, 100 * MS);
	for (unsigned k = 0; k < BULK_VIPS; k++) {
		struct ip vip = bulk_ip(k);
		unsigned owners = vip_resolve(s, 0, &vip);

		if (owners != 1u << bulk[k].node || !(owners & nodes))
			fail(s, "%s was announced by node%u, but the nodes %#x reply",
			     ip_format(&vip, text), bulk[k].node, owners);
	}
	s->on_announcement = NULL;
}

/* The victim takes over every VIP while it is cut off, and must give them up without a word. */
static void node_returns(struct trial *t, enum nic_state fault)
{
	bulk_create(t);
	moves_allow(1u << t->victim, 1);
	cluster_nic_set(&t->s, t->victim, fault);
	sim_run(&t->s, OUTAGE);
	cluster_nic_set(&t->s, t->victim, NIC_UP);
	expect_settled(t, ~0u);
}

static void carrier_returns(struct trial *t)
{
	node_returns(t, NIC_NO_CARRIER);
}

static void port_returns(struct trial *t)
{
	node_returns(t, NIC_BLACK_HOLE);
}

/*
 * The victim returns while it is still taking over, and reaches a majority before the last peer's
 * claims have arrived.
 */
static void returns_during_takeover(struct trial *t)
{
	struct sim *s = &t->s;
	unsigned late = (t->victim + 1) % s->n;

	bulk_create(t);
	for (unsigned i = 0; i < s->n; i++)
		s->nodes[i].slowdown = i == t->victim ? SLOWDOWN_MAX : 0;
	moves_allow(1u << t->victim, 1);
	cluster_nic_set(s, t->victim, NIC_BLACK_HOLE);
	sim_run(s, S);
	cluster_nic_set(s, t->victim, NIC_UP);
	node_pause(s, late, 250 * MS);
	expect_settled(t, ~0u);
}

/* A paused node wakes up as the owner of VIPs that have moved. */
static void paused_node_returns(struct trial *t)
{
	bulk_create(t);
	moves_allow(1u << t->victim, 1);
	node_pause(&t->s, t->victim, OUTAGE);
	expect_settled(t, ~0u);
}

/* Two nodes lose their uplink. They still hear each other, so neither mutes its link. */
static void minority_returns(struct trial *t)
{
	struct sim *s = &t->s;
	unsigned other = (t->victim + 1) % s->n;

	bulk_create(t);
	moves_allow(1u << t->victim | 1u << other, 1);
	s->nodes[t->victim].partition = s->nodes[other].partition = 1;
	sim_run(s, 15 * S);
	s->nodes[t->victim].partition = s->nodes[other].partition = 0;
	expect_settled(t, ~0u);
}

/* The claims that the returning node waits for never arrive. */
static void peers_die_during_return(struct trial *t)
{
	struct sim *s = &t->s;

	pods_distribute(t);
	bulk_create(t);
	moves_allow(1u << t->victim, 1);
	cluster_nic_set(s, t->victim, NIC_NO_CARRIER);
	sim_run(s, OUTAGE);
	cluster_nic_set(s, t->victim, NIC_UP);
	sim_run(s, rand_between(s, 100 * MS, S));
	for (unsigned i = 0; i < s->n; i++)
		if (i != t->victim)
			node_power(s, i, false);
	moves_allow(~0u, 1);
	expect_settled(t, 1u << t->victim);
}

/* Each survivor takes its share, however long the others take for theirs. */
static void power_loss(struct trial *t)
{
	bulk_create(t);
	moves_allow(1u << t->victim, 1);
	node_power(&t->s, t->victim, false);
	expect_settled(t, all_but_victim(t));
}

/* The victim hands its VIPs over. */
static void node_excluded(struct trial *t)
{
	bulk_create(t);
	moves_allow(1u << t->victim, 1);
	node_put(&t->s, t->victim, ",'" ANNOUNCE_EXCLUDE_LABEL "':''", true);
	expect_settled(t, all_but_victim(t));
	node_put(&t->s, t->victim, "", true);
}

static void speakers_restart(struct sim *s)
{
	for (unsigned i = 0; i < s->n; i++) {
		node_crash(s, i);
		s->nodes[i].start_at = s->now + rand_between(s, 300 * MS, S);
	}
}

static void all_speakers_crash(struct trial *t)
{
	bulk_create(t);
	moves_allow(0, 0);
	speakers_restart(&t->s);
	expect_settled(t, ~0u);
}

/*
 * Without ServiceL2Statuses, a VIP goes to the first speaker that is ready. Each later move must
 * reach a better-ranked node.
 */
static void cold_start(struct trial *t)
{
	static const char prefix[] = "ServiceL2Status ";
	struct sim *s = &t->s;

	bulk_create(t);
	speakers_restart(s);
	table_for_each (&s->objects, e) {
		_cleanup_free_ char *id = xstrdup(e->key);

		if (strncmp(id, prefix, strlen(prefix)) == 0)
			api_del(s, API_SERVICEL2STATUS, id + strlen(prefix));
	}
	for (unsigned k = 0; k < BULK_VIPS; k++)
		bulk[k] = (struct bulk_vip){NODES_MAX, 1, .preemptible = true};
	expect_settled(t, ~0u);
}

#define SLOW .networks = 1, .checks = CHECKS_OFF, .every = 3

const struct failover_scenario slow_scenarios[] = {
	{"slow-carrier-returns", carrier_returns, SLOW, .min_nodes = 3},
	{"slow-port-returns", port_returns, SLOW, .min_nodes = 3},
	{"slow-return-during-takeover", returns_during_takeover, SLOW, .min_nodes = 3},
	{"slow-paused-node-returns", paused_node_returns, SLOW, .min_nodes = 3},
	{"slow-minority-returns", minority_returns, SLOW, .min_nodes = 5},
	{"slow-peers-die-during-return", peers_die_during_return, SLOW, .min_nodes = 3},
	{"slow-power-loss", power_loss, SLOW, .min_nodes = 3},
	{"slow-node-excluded", node_excluded, SLOW, .min_nodes = 3},
	{"slow-all-speakers-crash", all_speakers_crash, SLOW, .min_nodes = 3},
	{"slow-cold-start", cold_start, SLOW, .min_nodes = 3},
	{NULL},
};
