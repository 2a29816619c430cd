/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/system_faults.h"

#include "metallb/xalloc.h"

struct fault_target fault_target_draw(struct sim *s)
{
	struct fault_target target = {.node = rand_below(s, s->n)};

	target.other = (target.node + 1 + rand_below(s, s->n - 1)) % s->n;
	target.nodes = rand_below(s, 1u << s->n) | 1u << target.node;
	return target;
}

/* ---- speakers and nodes ---- */

static void speaker_crash(struct trial *t, const struct fault_target *target, bool on)
{
	if (on)
		node_crash(&t->s, target->node);
}

static void speaker_replaced(struct trial *t, const struct fault_target *target, bool on)
{
	if (on)
		node_terminate(&t->s, target->node, true);
}

static void speaker_stall(struct trial *t, const struct fault_target *target, bool on)
{
	if (on)
		process_stall(&t->s, target->node, 3 * S);
}

static void runtime_dead(struct trial *t, const struct fault_target *target, bool on)
{
	kubelet_set_dead(&t->s, target->node, on);
	if (on)
		node_crash(&t->s, target->node);
}

static void containers_killed(struct trial *t, const struct fault_target *target, bool on)
{
	if (on)
		node_kill_containers(&t->s, target->node);
	else
		node_repair(&t->s, target->node);
}

static void power_loss(struct trial *t, const struct fault_target *target, bool on)
{
	node_power(&t->s, target->node, !on);
}

static void short_pause(struct trial *t, const struct fault_target *target, bool on)
{
	if (on)
		node_pause(&t->s, target->node, rand_between(&t->s, 50 * MS, SHORT_PAUSE));
}

static void long_pause(struct trial *t, const struct fault_target *target, bool on)
{
	if (on)
		node_pause(&t->s, target->node, rand_between(&t->s, SHORT_PAUSE, 5 * S));
}

/* ---- networks ---- */

/* Sets the state of a random interface, or repairs all interfaces. */
static void nic_fault(struct sim *s, unsigned i, enum nic_state state, bool on)
{
	if (!on) {
		cluster_nic_set(s, i, NIC_UP);
		second_nic_set(s, i, NIC_UP);
	} else if (rand_below(s, s->n_networks) == 0) {
		cluster_nic_set(s, i, state);
	} else {
		second_nic_set(s, i, state);
	}
}

static void no_carrier(struct trial *t, const struct fault_target *target, bool on)
{
	nic_fault(&t->s, target->node, NIC_NO_CARRIER, on);
}

static void black_hole(struct trial *t, const struct fault_target *target, bool on)
{
	nic_fault(&t->s, target->node, NIC_BLACK_HOLE, on);
}

static void deaf(struct trial *t, const struct fault_target *target, bool on)
{
	nic_fault(&t->s, target->node, NIC_DEAF, on);
}

static void mute(struct trial *t, const struct fault_target *target, bool on)
{
	nic_fault(&t->s, target->node, NIC_MUTE, on);
}

static void one_way_cut(struct trial *t, const struct fault_target *target, bool on)
{
	t->s.cut[target->node][target->other] = on;
}

static void pair_cut(struct trial *t, const struct fault_target *target, bool on)
{
	t->s.cut[target->node][target->other] = t->s.cut[target->other][target->node] = on;
}

/* Separates at most half of the nodes from the others, the client and the API server. */
static void partition(struct trial *t, const struct fault_target *target, bool on)
{
	unsigned left = t->s.n / 2;

	for (unsigned i = 0; i < t->s.n && left > 0; i++) {
		if (!(target->nodes >> i & 1))
			continue;
		t->s.nodes[i].partition = on;
		api_set_unreachable(&t->s, i, on);
		left--;
	}
}

/* A host firewall blocks a random set of the speakers' ports. */
static void ports_closed(struct trial *t, const struct fault_target *target, bool on)
{
	unsigned ports = on ? 1 + rand_below(&t->s, (1 << PORTS) - 1) : 0;

	for (unsigned p = 0; p < PORTS; p++)
		for (unsigned from = 0; from < t->s.n; from++)
			for (unsigned to = 0; to < t->s.n; to++)
				t->s.closed[p][from][to] = ports >> p & target->nodes >> to & 1;
}

static void packet_loss(struct trial *t, const struct fault_target *target, bool on)
{
	(void)target;
	t->s.loss = on ? 3 : 0;
}

/* ---- the control plane ---- */

static void api_cut(struct trial *t, const struct fault_target *target, bool on)
{
	for (unsigned i = 0; i < t->s.n; i++)
		if (target->nodes >> i & 1)
			api_set_unreachable(&t->s, i, on);
	trial_change_unrelated(t);
}

static void etcd_restore(struct trial *t, const struct fault_target *target, bool on)
{
	(void)target;
	if (!on) {
		cluster_restore(&t->s, &t->backup);
		return;
	}
	api_backup(&t->s, &t->backup);
	for (unsigned k = 0; k < 20; k++)
		trial_change_unrelated(t);
}

/* ---- the data path ---- */

static void proxy_down(struct trial *t, const struct fault_target *target, bool on)
{
	if (on)
		proxy_stop(&t->s, target->node);
	else
		proxy_start(&t->s, target->node, rand_between(&t->s, 0, S));
	trial_change_unrelated(t);
}

static void rules_flushed(struct trial *t, const struct fault_target *target, bool on)
{
	if (on)
		proxy_flush(&t->s, target->node);
	else
		proxy_start(&t->s, target->node, 0);
}

static void no_forwarding(struct trial *t, const struct fault_target *target, bool on)
{
	t->s.nodes[target->node].pod_network = on ? PODS_NOT_FORWARDED : PODS_REACHABLE;
}

static void pod_network_cut(struct trial *t, const struct fault_target *target, bool on)
{
	t->s.nodes[target->node].pod_network = on ? PODS_LOCAL_ONLY : PODS_REACHABLE;
}

static void application_fails(struct trial *t, const struct fault_target *target, bool on)
{
	t->s.apps[t->services[target->node].vip.b[3]].down = on;
}

/* ---- the canary ---- */

static void canary_dead(struct trial *t, const struct fault_target *target, bool on)
{
	for (unsigned i = 0; i < t->s.n; i++)
		if (target->nodes >> i & 1)
			canary_replace(&t->s, i, on ? USEC_NEVER : 0);
}

/* On a single node, blocked checks are meant to move the traffic. */
static void canary_blocked(struct trial *t, const struct fault_target *target, bool on)
{
	(void)target;
	for (unsigned i = 0; i < t->s.n; i++)
		t->s.nodes[i].canary.blocked = on;
}

static void canary_flooded(struct trial *t, const struct fault_target *target, bool on)
{
	for (unsigned i = 0; i < t->s.n; i++)
		t->s.nodes[i].canary.drops =
			on && target->nodes >> i & 1 ? 50 + rand_below(&t->s, 50) : 0;
}

static void canary_off(struct trial *t, const struct fault_target *target, bool on)
{
	(void)target;
	if (on)
		canary_uninstall(&t->s);
	else
		canary_install(&t->s);
}

static void node_ports_filtered(struct trial *t, const struct fault_target *target, bool on)
{
	(void)target;
	for (unsigned i = 0; i < t->s.n; i++)
		t->s.nodes[i].node_ports_filtered = on;
}

const struct fault faults[] = {
	{"speaker-crash", speaker_crash},
	{"speaker-replaced", speaker_replaced},
	{"speaker-stall", speaker_stall},
	{"runtime-dead", runtime_dead},
	{"containers-killed", containers_killed},
	{"power-loss", power_loss},
	{"short-pause", short_pause},
	{"long-pause", long_pause},
	{"no-carrier", no_carrier},
	{"black-hole", black_hole},
	{"deaf", deaf},
	{"mute", mute},
	{"one-way-cut", one_way_cut},
	{"pair-cut", pair_cut},
	{"partition", partition},
	{"ports-closed", ports_closed},
	{"packet-loss", packet_loss},
	{"api-cut", api_cut},
	{"etcd-restore", etcd_restore},
	{"proxy-down", proxy_down},
	{"rules-flushed", rules_flushed},
	{"pod-network-cut", pod_network_cut},
	{"application-down", application_fails},
	{"no-forwarding", no_forwarding},
	{"canary-dead", canary_dead},
	{"canary-blocked", canary_blocked},
	{"canary-flooded", canary_flooded},
	{"canary-off", canary_off},
	{"node-ports-filtered", node_ports_filtered},
};
const unsigned n_faults = ARRAY_SIZE(faults);
