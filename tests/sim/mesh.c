/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/mesh.h"

#include <stdio.h>
#include <time.h>

#include "metallb/xalloc.h"

#define REPLAY_INTERVAL (10 * MS)

struct mesh_packet {
	enum health_output_type type; /* Echo requests and pings are delivered as replies. */
	struct mesh_node *from, *to;
	struct buf data;
};

static void random_fill(void *user, void *buf, size_t n)
{
	uint64_t *x = user;

	for (size_t i = 0; i < n; i++) {
		*x = *x * 6364136223846793005u + 1442695040888963407u;
		((uint8_t *)buf)[i] = (uint8_t)(*x >> 56);
	}
}

static bool chance(struct mesh *m, unsigned percent)
{
	return percent > 0 && random_below(&m->random, 100) < percent;
}

static double cpu_now(const struct mesh_node *node)
{
	struct timespec ts = {0};

	if (node->timed)
		clock_gettime(CLOCK_THREAD_CPUTIME_ID, &ts);
	return (double)ts.tv_sec + (double)ts.tv_nsec / 1e9;
}

/* ---- the network ---- */

static bool is_running(const struct mesh_node *node)
{
	return !node->off && !node->stalled;
}

static bool passes(const struct mesh_node *a, const struct mesh_node *b,
		   const struct health_output *o)
{
	bool indirect_ping = o->type == HEALTH_OUT_PING && o->indirect;

	if (o->type == HEALTH_OUT_UDP && o->indirect && a->mesh->no_relays)
		return false;
	if (a->mute || b->deaf ||
	    ((o->type == HEALTH_OUT_ECHO || o->type == HEALTH_OUT_PING) && (a->deaf || b->mute)))
		return false;
	if (a == b || b->off || a->partition != b->partition ||
	    (!indirect_ping && (a->cut_from == b || b->cut_from == a)))
		return false;
	if (o->type == HEALTH_OUT_FRAME)
		return !a->no_ethernet && !b->no_ethernet;
	if (a->no_ip || b->no_ip || !ip_eq(&o->addr, &b->addr))
		return false;
	if (o->type == HEALTH_OUT_PING)
		return !b->stalled && !b->gossip_closed;
	return o->type == HEALTH_OUT_ECHO || !b->udp_closed;
}

static void enqueue_copy(struct mesh_packets *queue, const struct mesh_packet *p)
{
	ARRAY_GROW(queue->items, queue->n, queue->cap);
	queue->items[queue->n] = (struct mesh_packet){p->type, p->from, p->to};
	buf_add(&queue->items[queue->n++].data, buf_str(&p->data), p->data.len);
}

static void queue_fini(struct mesh_packets *queue)
{
	for (size_t i = 0; i < queue->n; i++)
		buf_fini(&queue->items[i].data);
	free(queue->items);
}

static void transmit(struct mesh_node *from, struct mesh_node *to, const struct health_output *o)
{
	struct mesh *m = from->mesh;
	bool reply = o->type == HEALTH_OUT_ECHO || o->type == HEALTH_OUT_PING;
	struct mesh_packet p = {o->type, reply ? to : from, reply ? from : to, o->data};

	if (o->data.len > HEARTBEAT_MAX)
		abort();
	if (!passes(from, to, o) || chance(m, m->loss_percent))
		return;
	enqueue_copy(&m->in_flight, &p);
	if (m->record && !reply)
		enqueue_copy(&m->recorded, &p);
}

/* Bytes 2 and 3 of both the IP and the MAC address hold the node's number. */
static void outputs_drain(struct mesh_node *node)
{
	struct mesh *m = node->mesh;

	for (struct health_output o; health_next_output(node->health, &o); buf_fini(&o.data)) {
		const uint8_t *to = o.type == HEALTH_OUT_FRAME ? o.link.mac.b : o.addr.b;

		if (o.type == HEALTH_OUT_DROP) {
			node->dropped++;
			continue;
		}
		node->sent++;
		if (o.type != HEALTH_OUT_FRAME || o.link.ifindex) {
			size_t number = (size_t)to[2] << 8 | to[3];

			if (number < m->n)
				transmit(node, &m->nodes[number], &o);
			continue;
		}
		node->broadcasts++;
		for (size_t i = 0; i < m->n_active; i++)
			transmit(node, &m->nodes[i], &o);
	}
}

static void deliver(const struct mesh_packet *p, usec_t now)
{
	struct health_source udp = {p->from->addr};
	struct health_source frame = {
		.link = {1, {{2, 0, p->from->addr.b[2], p->from->addr.b[3]}}}};
	double start = cpu_now(p->to);

	if (p->type == HEALTH_OUT_ECHO)
		health_echo_reply(p->to->health, &p->from->addr, now);
	else if (p->type == HEALTH_OUT_PING)
		health_gossip_ack(p->to->health, p->from->name, now);
	else
		health_recv(p->to->health, p->data.data, p->data.len,
			    p->type == HEALTH_OUT_FRAME ? &frame : &udp, now);
	p->to->cpu_seconds += cpu_now(p->to) - start;
	outputs_drain(p->to);
}

static void tick(struct mesh_node *node, usec_t now)
{
	for (int i = 0; is_running(node) && health_deadline(node->health) <= now; i++) {
		double start = cpu_now(node);

		if (i == 1000)
			abort();
		health_tick(node->health, now);
		node->cpu_seconds += cpu_now(node) - start;
		outputs_drain(node);
	}
}

void mesh_run(struct mesh *m, usec_t duration)
{
	for (usec_t end = m->now + duration; m->now < end; m->now += MS) {
		struct mesh_packets due = m->in_flight;

		m->in_flight = (struct mesh_packets){0};
		if (m->replay && m->now % REPLAY_INTERVAL == 0)
			enqueue_copy(&due, &m->recorded.items[random_below(
						   &m->random, (uint32_t)m->recorded.n)]);
		for (size_t i = 0; i < due.n; i++) {
			if (chance(m, m->reorder_percent))
				enqueue_copy(&m->in_flight, &due.items[i]);
			else if (is_running(due.items[i].to))
				deliver(&due.items[i], m->now);
		}
		queue_fini(&due);
		for (size_t i = 0; i < m->n_active; i++)
			tick(&m->nodes[i], m->now);
	}
}

/* ---- the nodes ---- */

static void on_transition(void *user, const struct health_node *peer, enum node_state from,
			  usec_t now)
{
	struct mesh_node *node = user;

	(void)from;
	(void)now;
	node->mesh->entered[peer->state] += peer != health_self(node->health);
}

static void on_record(void *user, const struct health_node *node, enum record_type type,
		      const char *key, struct rd value)
{
	(void)user;
	(void)node;
	(void)type;
	(void)key;
	(void)value;
}

static void on_connectivity(void *user)
{
	(void)user;
}

void mesh_restart(struct mesh *m, size_t node)
{
	struct mesh_node *n = &m->nodes[node];

	health_free(n->health);
	n->off = n->stalled = false;
	n->health = health_new(&(struct health_config){
		.name = n->name,
		.timeout = MESH_TIMEOUT,
		.restart_grace = MESH_GRACE,
		.random = &m->random,
		.observer = {on_transition, on_record, on_connectivity, n},
	});
	health_start(n->health, &n->addr, &n->keys, m->now);
	health_set_members(n->health, m->members, node < m->n_active ? m->n : 0, m->now);
	health_set_status(n->health, (struct node_status){PHASE_READY}, m->now);
}

void mesh_reset_counters(struct mesh *m)
{
	memset(m->entered, 0, sizeof(m->entered));
	for (struct mesh_node *n = m->nodes; n < m->nodes + m->n; n++) {
		n->sent = n->broadcasts = n->dropped = 0;
		n->cpu_seconds = 0;
	}
}

struct mesh *mesh_new(size_t n, size_t n_active, int name_len)
{
	struct mesh *m = xcalloc(1, sizeof(*m));
	const struct health_node *peer;

	*m = (struct mesh){
		.n = n, .n_active = n_active, .now = 100 * SEC, .random = {random_fill, &m->seed}};
	m->nodes = xcalloc(n, sizeof(*m->nodes));
	m->members = xcalloc(n, sizeof(*m->members));
	for (size_t i = 0; i < n; i++) {
		struct mesh_node *node = &m->nodes[i];

		node->mesh = m;
		node->addr = (struct ip){IP_V4, {10, 0, (uint8_t)(i >> 8), (uint8_t)i}};
		node->keys = (struct gsp_keyring){{{"0123456789abcdef", 16}}, 1};
		snprintf(node->name, sizeof(node->name), "%0*zu", name_len, i);
		m->members[i] = (struct health_member){node->name, node->addr, GOSSIP_ALIVE};
	}
	/*
	 * Start node 0 early to learn the order of the nodes in the heartbeat ring, then rename the
	 * other nodes in that order.
	 */
	mesh_restart(m, 0);
	for (size_t pos = 0, i = 1; (peer = health_next_peer(m->nodes[0].health, &pos)); i++)
		snprintf(m->nodes[i].name, sizeof(m->nodes[i].name), "%s", peer->name);
	for (size_t i = 0; i < n; i++)
		mesh_restart(m, i);
	mesh_run(m, 10 * MS);
	mesh_reset_counters(m);
	return m;
}

void mesh_free(struct mesh *m)
{
	for (size_t i = 0; i < m->n; i++)
		health_free(m->nodes[i].health);
	queue_fini(&m->in_flight);
	queue_fini(&m->recorded);
	free(m->nodes);
	free(m->members);
	free(m);
}

const struct health_node *mesh_view(const struct mesh *m, size_t observer, size_t node)
{
	return health_find(m->nodes[observer].health, m->nodes[node].name);
}
