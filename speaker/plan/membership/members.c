/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/plan/membership/members.h"

#include <sys/param.h>

#include "metallb/xalloc.h"

#define REJOIN_INTERVAL (15 * USEC_PER_SEC)
#define JOIN_TIMEOUT    (3 * USEC_PER_SEC)

struct speaker_pod {
	struct ip ip;
	bool ready;
	bool heartbeats;         /* declared by the pod's template */
	bool expects_heartbeats; /* declared, or likely; see expects_heartbeats() */
};

#define POD_IPS_MAX 4

struct pod_ips {
	struct ip items[POD_IPS_MAX];
	size_t n;
};

struct members {
	struct health *health;
	struct outbox *outbox;
	struct swim *swim; /* NULL without gossip, or while the gossip key is missing */
	struct gsp_keyring keys;
	struct ip own_ip;
	uint16_t port;
	struct table pods; /* node name -> struct speaker_pod */
	const struct cache *cache;
	/* node name -> struct pod_ips, for every node with a speaker pod, even one without an IP */
	struct table hosts;
	bool any_address, pods_stale;
	usec_t rejoin_at, join_timeout_at;
	bool await_gossip, heartbeats, pods_known, joined, changed;
};

/*
 * Admits the speakers of nodes that have a speaker pod. The Node's IPs count too, because a speaker
 * can start before its pod's IP is reported. While the cached pods are stale, every Node is
 * admitted: any Node may have a new speaker, and ignoring that speaker's claims would give its VIPs
 * two owners.
 */
static bool has_speaker_pod(void *user, const char *name, const struct ip *addr)
{
	const struct members *m = user;
	const struct pod_ips *ips = table_find(&m->hosts, name);
	const struct node *node = cache_find(m->cache, API_NODE, NULL, name);
	struct ip ip;

	if (!ips && !(m->pods_stale && node))
		return false;
	for (size_t i = 0; ips && i < ips->n; i++)
		if (ip_eq(&ips->items[i], addr))
			return true;
	for (size_t i = 0; node && i < node->addresses.n; i++)
		if (ip_parse(node->addresses.items[i], &ip) && ip_eq(&ip, addr))
			return true;
	return m->any_address;
}

/*
 * Admits everyone until the pods are listed. This speaker elects nothing until then, and its peers
 * would take it for a MetalLB speaker if it replied only to gossip.
 */
static bool admit_all(void *user, const char *name, const struct ip *addr)
{
	(void)user;
	(void)name;
	(void)addr;
	return true;
}

/* Finds a gossip member, unless it merely has the key and is no speaker. */
static bool gossip_find(const struct members *m, const char *name, struct swim_member *out)
{
	return m->swim && swim_member_find(m->swim, name, out) &&
	       health_admits(m->health, name, &out->addr);
}

static enum gossip_state gossip_state_of(const struct swim_member *member)
{
	static const enum gossip_state states[] = {
		[GSP_ST_ALIVE] = GOSSIP_ALIVE,
		[GSP_ST_SUSPECT] = GOSSIP_SUSPECT,
		[GSP_ST_DEAD] = GOSSIP_DEAD,
		[GSP_ST_LEFT] = GOSSIP_LEFT,
	};

	return states[member->state];
}

static struct health_member member_of(const struct members *m, const char *name)
{
	const struct speaker_pod *pod = table_find(&m->pods, name);
	struct health_member out = {.name = name, .no_heartbeats = pod && !pod->expects_heartbeats};
	struct swim_member member;

	if (m->swim && swim_member_find(m->swim, name, &member))
		out.gossip_addr = member.addr;
	if (gossip_find(m, name, &member)) {
		out.addr = member.addr;
		out.gossip = gossip_state_of(&member);
		out.gossip_tcp_only = member.udp_blocked;
	} else if (pod && !m->await_gossip && !m->joined) {
		out.gossip = pod->ready ? GOSSIP_ALIVE : GOSSIP_LEFT;
		out.no_heartbeats = true;
	}
	if (pod && (!out.addr.family || (out.gossip != GOSSIP_ALIVE && pod->ready)))
		out.addr = pod->ip;
	return out;
}

static void health_update(struct members *m, usec_t now)
{
	_cleanup_free_ struct health_member *list = NULL;
	struct swim_member member;
	size_t n = 0, cap = 0;

	m->changed = false;
	table_for_each (&m->pods, e) {
		ARRAY_GROW(list, n, cap);
		list[n++] = member_of(m, e->key);
	}
	for (size_t i = 0; m->swim && swim_member_at(m->swim, i, &member); i++) {
		ARRAY_GROW(list, n, cap);
		if (!table_find(&m->pods, member.name) && gossip_find(m, member.name, &member))
			list[n++] = member_of(m, member.name);
	}
	health_set_members(m->health, list, n, now);
}

static void join_finished(struct members *m, const char *reason)
{
	if (m->joined)
		return;
	m->joined = m->changed = true;
	m->join_timeout_at = USEC_NEVER;
	outbox_log(m->outbox, LOG_INFO, "gossip: initial member discovery complete", "reason",
		   reason, NULL);
}

/*
 * Marks the initial discovery as complete if all speaker pods are gossip members. If `join` is set,
 * also contacts each pod that is not a member.
 */
static void join_check(struct members *m, bool join, usec_t now)
{
	bool missing = false;

	if (!m->swim || !m->pods_known)
		return;
	table_for_each (&m->pods, e) {
		if (swim_member_is_usable(m->swim, e->key))
			continue;
		missing = true;
		if (join)
			swim_join(m->swim, now, &((struct speaker_pod *)e->value)->ip, m->port);
	}
	if (!missing)
		join_finished(m, "all speaker pods have joined");
}

static void tables_clear(struct members *m)
{
	table_fini(&m->pods);
	table_fini(&m->hosts);
}

/*
 * Reports whether to poll the pod for heartbeats. MetalLB's pod template declares no heartbeats,
 * even if the pod runs our image. So assume that such a pod sends them if its image is from the
 * same repository as the image of `own`, this speaker's pod.
 *
 * That guess is wrong if a mirror keeps MetalLB's image in the same repository. The peer then
 * replies only to gossip and becomes GossipOnly. has_hash_peer() in node_health.c ignores the
 * guess, and so still switches to MetalLB's election.
 */
static bool expects_heartbeats(const struct pod *pod, const struct pod *own)
{
	return pod->heartbeats || (pod->from_metallb && own && own->repository &&
				   strcmp(pod->repository, own->repository) == 0);
}

void members_set_pods(struct members *m, const struct cache *cache, const struct pod *own,
		      usec_t now)
{
	const struct pod *pod;

	tables_clear(m);
	m->cache = cache;
	for (size_t pos = 0; (pod = kube_store_next(cache_store(cache, API_POD), &pos, NULL));) {
		bool ready = pod->ready && !pod->obj.meta.deleting;
		struct pod_ips *ips = table_ensure(&m->hosts, pod->node_name, sizeof(*ips));
		struct ip ip;

		if (!ip_parse(pod->pod_ip, &ip))
			continue;
		if (ips->n < POD_IPS_MAX)
			ips->items[ips->n++] = ip;
		if (strcmp(pod->node_name, health_self(m->health)->name) == 0)
			continue;
		struct speaker_pod *known = table_ensure(&m->pods, pod->node_name, sizeof(*known));

		/* A node can have two speaker pods during an update. Prefer the ready pod. */
		if (!known->ip.family || (ready != known->ready ? ready : pod->heartbeats))
			*known = (struct speaker_pod){ip, ready, pod->heartbeats,
						      expects_heartbeats(pod, own)};
	}
	if (!m->pods_known && m->await_gossip && !m->joined)
		m->join_timeout_at = now + JOIN_TIMEOUT;
	if (!m->pods_known)
		health_set_admission(m->health, has_speaker_pod, m, now);
	m->pods_known = true;
	join_check(m, true, now);
	health_update(m, now);
}

void members_set_pods_stale(struct members *m, bool stale)
{
	m->changed |= stale != m->pods_stale;
	m->pods_stale = stale;
}

void members_gossip_output(struct members *m, const struct swim_output *o, usec_t now)
{
	char text[IP_STR_MAX];

	switch (o->type) {
	case SWIM_OUT_PACKET:
	case SWIM_OUT_DIAL:
	case SWIM_OUT_DROP:
		return;
	case SWIM_OUT_CONFLICT:
		outbox_log_limited(m->outbox, LOG_ERROR,
				   "gossip: conflicting IP addresses for node name", "node",
				   o->name, NULL);
		return;
	case SWIM_OUT_JOINED:
		if (o->reason)
			outbox_log_limited(m->outbox, LOG_WARN, "gossip: failed to join", "address",
					   ip_format(&o->addr, text), "error", o->reason, NULL);
		else
			join_finished(m, "push/pull");
		return;
	case SWIM_OUT_PINGED:
		health_gossip_ack(m->health, o->name, now);
		return;
	case SWIM_OUT_JOIN:
		outbox_log(m->outbox, LOG_INFO, "gossip: node joined", "node", o->name, NULL);
		break;
	case SWIM_OUT_LEAVE:
		outbox_log(m->outbox, LOG_INFO, "gossip: node left or died", "node", o->name, NULL);
		break;
	case SWIM_OUT_UPDATE:
		break;
	}
	m->changed = true;
}

void members_ping(struct members *m, const struct health_output *o, usec_t now)
{
	swim_ping(m->swim, now, buf_str(&o->data), &o->addr, m->port, o->indirect);
}

void members_node_changed(struct members *m, const struct health_node *node, usec_t now)
{
	bool alive = node->state == NODE_UP || node->state == NODE_DEGRADED ||
		     node->state == NODE_GOSSIP_ONLY;

	/* A peer that another peer has introduced may have been ignored as a gossip member. */
	m->changed |= m->swim && node != health_self(m->health) && node->gossip == GOSSIP_NONE;
	if (!m->swim || !node->watched)
		return;
	if (node->reason == NODE_EV_SPEAKER_TIMEOUT || node->reason == NODE_EV_NODE_TIMEOUT)
		swim_suspect(m->swim, now, node->name);
	else if (alive && !swim_member_is_usable(m->swim, node->name))
		swim_join(m->swim, now, &node->addr, m->port);
}

void members_start(struct members *m, struct swim *swim, const struct ip *own_ip, uint16_t port,
		   usec_t now)
{
	m->swim = swim;
	m->own_ip = *own_ip;
	m->port = port;
	m->rejoin_at = now;
	health_start(m->health, own_ip, &(struct gsp_keyring){0}, now);
}

void members_enable_heartbeats(struct members *m, usec_t now)
{
	if (!m->heartbeats)
		health_start(m->health, &m->own_ip, &m->keys, now);
	m->heartbeats = true;
}

void members_set_keys(struct members *m, const struct gsp_keyring *keys, usec_t now)
{
	if (!gsp_keyring_rotate(&m->keys, keys))
		return;
	if (m->swim) {
		outbox_log(m->outbox, LOG_INFO, "gossip: key ring updated", NULL);
		swim_set_keyring(m->swim, &m->keys);
	}
	if (m->heartbeats)
		health_start(m->health, &m->own_ip, &m->keys, now);
}

void members_tick(struct members *m, usec_t now)
{
	bool rejoin = m->rejoin_at <= now;

	if (m->join_timeout_at <= now)
		join_finished(m, "timeout");
	if (rejoin)
		m->rejoin_at = now + REJOIN_INTERVAL;
	if (!rejoin && !m->changed)
		return;
	join_check(m, rejoin, now);
	health_update(m, now);
}

usec_t members_deadline(const struct members *m)
{
	if (m->changed)
		return 0;
	return MIN(m->join_timeout_at, m->rejoin_at);
}

void members_leave(struct members *m, usec_t now)
{
	m->rejoin_at = USEC_NEVER;
	if (m->swim)
		swim_leave(m->swim, now);
}

bool members_has_left(const struct members *m)
{
	return !m->swim || (swim_has_left(m->swim) && health_is_flushed(m->health));
}

bool members_are_synced(const struct members *m)
{
	return !m->await_gossip ||
	       (m->joined && !m->changed && health_state_count(m->health, NODE_UNKNOWN) == 0);
}

bool members_has_heartbeats(const struct members *m, const char *node)
{
	const struct speaker_pod *pod = table_find(&m->pods, node);

	return pod && pod->heartbeats;
}

uint16_t members_port(const struct members *m)
{
	return m->port;
}

const struct gsp_keyring *members_keyring(const struct members *m)
{
	return &m->keys;
}

struct members *members_new(struct health *health, bool await_gossip, bool any_address,
			    struct outbox *outbox)
{
	struct members *m = xcalloc(1, sizeof(*m));

	m->health = health;
	m->outbox = outbox;
	m->await_gossip = await_gossip;
	m->rejoin_at = m->join_timeout_at = USEC_NEVER;
	m->any_address = any_address;
	health_set_admission(health, admit_all, NULL, 0);
	return m;
}

struct members *members_free(struct members *m)
{
	if (m)
		tables_clear(m);
	free(m);
	return NULL;
}
