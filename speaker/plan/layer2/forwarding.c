/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/plan/layer2/forwarding.h"

#include <sys/param.h>

#include "metallb/strs.h"
#include "metallb/xalloc.h"
#include "speaker/plan/layer2/vips.h"

/* The number of consecutive moves that a connection survives. It keeps the searches small. */
#define DISTANCE_MAX 3

/* A RECORD_FORWARDING, whose key is the other node's name. */
struct offer {
	uint8_t distance; /* as in struct source; 0 if the other node is no source */
	uint8_t flags;    /* enum forwarding_flag */
};

/* A node that may track connections whose segments now arrive here. */
struct source {
	uint8_t distance; /* 1 for a previous owner, 2 for that node's previous owner, and so on */
	bool inherited;   /* The source's own sources have been added. */
	usec_t added_at;
	usec_t lost_at; /* since when the source has accepted no copies, or 0 */
	bool active;    /* FORWARDING_ACTIVE */
};

struct move {
	struct ip vip;
	usec_t at;
	bool keeps_all; /* One of the VIP's moves had KEEP_ALL. */
};

static struct offer offer_of(const struct health_node *from, const char *to)
{
	struct rd value = health_record(from, RECORD_FORWARDING, to);
	uint8_t distance = rd_u8(&value);

	return (struct offer){distance, rd_u8(&value)};
}

/* Reports whether this node could send copies to the peer, whatever the peer's speaker supports. */
static bool can_send_to(const struct forwarding *f, const struct health_node *peer)
{
	const struct health_node *self = health_self(f->ctx->health);

	return peer && peer != self && self->status.flags & FLAG_FORWARDS_ON_DEMAND &&
	       !node_announced_shutdown(self) && !node_announced_shutdown(peer) &&
	       links_find_by_subnet(f->ctx->links, &peer->addr);
}

/* Reports whether the node's records describe its rules, which outlast a stalled speaker. */
static bool is_current(const struct health_node *node)
{
	return node->status.phase == PHASE_READY &&
	       (node_is_active(node->state) || node->state == NODE_RESTARTING);
}

bool forwarding_is_possible(const struct forwarding *f, const char *node)
{
	const struct health_node *peer = node ? health_find(f->ctx->health, node) : NULL;

	return can_send_to(f, peer) && peer->status.flags & FLAG_FORWARDS_ON_DEMAND;
}

bool forwarding_is_ready(const struct forwarding *f, const struct ip *vip, const char *from)
{
	return f->installed && table_find_n(&f->vips, vip, sizeof(*vip)) &&
	       table_find(&f->peers, from);
}

void forwarding_await(struct forwarding *f, const char *key)
{
	table_set(&f->awaiting, key, f);
}

static void source_add(struct forwarding *f, const char *node, uint8_t distance, usec_t now)
{
	if (!table_find(&f->sources, node))
		outbox_log(f->ctx->outbox, LOG_INFO, "forwarding flows to a previous owner", "node",
			   node, NULL);
	struct source *s = table_ensure(&f->sources, node, sizeof(*s));

	if (!s->distance || distance <= s->distance)
		*s = (struct source){distance, distance > 1, now, s->lost_at};
}

void forwarding_add_move(struct forwarding *f, const struct ip *vip, const char *from,
			 enum kept_pods kept, usec_t now)
{
	char key[IP_STR_MAX];

	if (!forwarding_is_possible(f, from))
		return;
	struct move *m = table_ensure(&f->moves, ip_format(vip, key), sizeof(*m));

	*m = (struct move){.vip = *vip, .at = now, .keeps_all = m->keeps_all || kept == KEEP_ALL};
	source_add(f, from, 1, now);
	if (!forwarding_is_ready(f, vip, from))
		f->ctx->changes |= PLAN_HEALTH;
}

void forwarding_end_rollout(struct forwarding *f, const struct ip *vip)
{
	char key[IP_STR_MAX];
	const struct move *m =
		table_count(&f->moves) ? table_find(&f->moves, ip_format(vip, key)) : NULL;

	if (!m || m->keeps_all)
		return;
	table_del(&f->moves, key);
	if (table_count(&f->moves) == 0)
		table_fini(&f->sources);
	f->ctx->changes |= PLAN_HEALTH;
}

/* ---- the update ---- */

/* A previous owner may itself have been forwarding the VIP's flows. */
static void sources_inherit(struct forwarding *f, usec_t now)
{
	const struct health_node *node;
	const char *name;
	struct rd value;

	for (size_t pos = 0;
	     table_count(&f->sources) && (node = health_next_peer(f->ctx->health, &pos));) {
		struct source *s = table_find(&f->sources, node->name);

		if (!s || s->inherited)
			continue;
		s->inherited = true;
		for (size_t i = 0;
		     (name = health_next_record(node, RECORD_FORWARDING, &i, &value));) {
			uint8_t distance = rd_u8(&value);

			if (distance > 0 && distance < DISTANCE_MAX &&
			    forwarding_is_possible(f, name))
				source_add(f, name, distance + 1, now);
		}
	}
}

/* Makes a source a peer, or waits for it. Returns false if no connection can use it any more. */
static bool source_update(struct forwarding *f, const char *name, struct source *s, usec_t now)
{
	const struct health_node *node = health_find(f->ctx->health, name);

	/* The source's flags are no evidence, because a new speaker starts without them. */
	if (!can_send_to(f, node))
		return false;
	struct offer offer = offer_of(node, f->ctx->opt->node_name);

	s->active = offer.flags & FORWARDING_ACTIVE;
	if (now >= s->added_at + FORWARDING_LINGER && !s->active)
		return false;
	if (is_current(node) && offer.flags & FORWARDING_ACCEPTS) {
		s->lost_at = 0;
		table_set(&f->peers, name, f);
		return true;
	}
	s->lost_at = s->lost_at ?: node->state == NODE_DOWN ? node->since : now;
	if (now >= s->lost_at + PAUSE_GRACE || node->state == NODE_STOPPED)
		return false;
	f->hold_until = MAX(f->hold_until, s->lost_at + PAUSE_GRACE);
	return true;
}

/* Adds the VIPs that have moved here. A source does not say which VIP's connections are active. */
static void moves_update(struct forwarding *f, usec_t now)
{
	bool active = false;

	table_for_each (&f->sources, e)
		active |= ((const struct source *)e->value)->active;
	table_for_each (&f->moves, e) {
		const struct move *m = e->value;

		if (table_count(&f->sources) == 0 ||
		    (now >= m->at + FORWARDING_LINGER && !active) ||
		    !vips_find(f->ctx->vips, &m->vip))
			table_del(&f->moves, e->key);
		else
			table_set_n(&f->vips, &m->vip, sizeof(m->vip), f);
	}
}

/* Returns until when the node may only be paused, if its heartbeats are overdue. Otherwise 0. */
static usec_t silent_until(const struct health_node *node)
{
	return node->state == NODE_SUSPECT ? node->since + PAUSE_GRACE : node_paused_until(node);
}

/*
 * Adds the VIPs that this node may take from a silent owner. A failover waits for nothing, so the
 * rules must be in place by then.
 */
static void failovers_prepare(struct forwarding *f, usec_t now)
{
	const struct health_node *owner;
	const struct vip *vip;

	for (size_t pos = 0; (owner = health_next_peer(f->ctx->health, &pos));) {
		if (now >= silent_until(owner) || !forwarding_is_possible(f, owner->name))
			continue;
		for (size_t i = 0; (vip = vips_next(f->ctx->vips, &i));) {
			if (!vip->is_candidate || !str_eq(vip->owner, owner->name))
				continue;
			table_set_n(&f->vips, &vip->ip, sizeof(vip->ip), f);
			f->hold_until = MAX(f->hold_until, silent_until(owner));
		}
	}
}

bool forwarding_update(struct forwarding *f, uint64_t accepted, usec_t now)
{
	uint64_t before = f->vips_hash;
	const struct health_node *node;

	if (accepted != f->accepted)
		f->active_until = now + FORWARDING_LINGER;
	f->active_until = now < f->active_until ? f->active_until : 0;
	f->accepted = accepted;
	f->installed = false;
	f->hold_until = 0;
	f->vips_hash = 0;
	table_fini(&f->vips);
	table_fini(&f->peers);

	sources_inherit(f, now);
	table_for_each (&f->sources, e)
		if (!source_update(f, e->key, e->value, now))
			table_del(&f->sources, e->key);
	for (size_t pos = 0; (node = health_next_peer(f->ctx->health, &pos));)
		if (offer_of(node, f->ctx->opt->node_name).distance > 0 && is_current(node) &&
		    forwarding_is_possible(f, node->name))
			table_set(&f->peers, node->name, f);
	moves_update(f, now);
	failovers_prepare(f, now);
	table_for_each (&f->vips, e)
		f->vips_hash += table_hash(e->key, e->key_len);
	return f->vips_hash != before;
}

/* ---- publishing ---- */

static void offer_publish(const struct forwarding *f, const char *node)
{
	const struct source *s = table_find(&f->sources, node);
	uint8_t value[] = {s ? s->distance : 0, 0};

	if (table_find(&f->peers, node))
		value[1] = FORWARDING_ACCEPTS | (f->active_until ? FORWARDING_ACTIVE : 0);
	health_publish(f->ctx->health, RECORD_FORWARDING, node, value, sizeof(value));
}

bool forwarding_installed(struct forwarding *f, bool installed)
{
	f->installed = installed;
	if (!installed && !f->published)
		return false;
	f->published = installed;
	health_replace_begin(f->ctx->health, RECORD_FORWARDING);
	if (installed) {
		table_for_each (&f->sources, e)
			offer_publish(f, e->key);
		table_for_each (&f->peers, e)
			offer_publish(f, e->key);
	}
	health_replace_end(f->ctx->health, RECORD_FORWARDING);
	table_for_each (&f->vips, e) {
		const struct vip *vip = vips_find(f->ctx->vips, (const void *)e->key);

		if (vip && vip->preferred_since && forwarding_is_ready(f, &vip->ip, vip->owner))
			vips_enqueue(f->ctx->vips, &vip->ip);
	}
	table_for_each (&f->awaiting, e)
		kube_queue_add(f->ctx->services, e->key);
	table_fini(&f->awaiting);
	return true;
}

void forwarding_fini(struct forwarding *f)
{
	table_fini(&f->vips);
	table_fini(&f->peers);
	table_fini(&f->moves);
	table_fini(&f->sources);
	table_fini(&f->awaiting);
}
