/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/plan/rehash.h"

#include "metallb/hash.h"
#include "metallb/xalloc.h"
#include "speaker/plan/layer2/forwarding.h"

/* Each next hop asks all others for an unknown connection, so more nodes get no forwarding. */
#define NODES_MAX 16

static uint64_t hosts_hash(const struct announce_counts *c)
{
	uint64_t hash = 0;

	for (size_t i = 0; i < c->n_hosts; i++)
		hash += hash_text(HASH_START, c->hosts[i].node) * c->hosts[i].best;
	return hash;
}

/* Collects the nodes, with this one, whose pods may have connections. Fails if there are too many.
 */
static bool nodes_collect(const struct announce_service *in, struct table *out)
{
	for (size_t i = 0; i < in->n_slices; i++) {
		slice_for_each (in->slices[i], ep) {
			if (forwarding_may_serve(&ep))
				table_set(out, ep.node_name, out);
			if (table_count(out) > NODES_MAX)
				return false;
		}
	}
	return true;
}

/* Makes `node` a source for the advertised VIPs if `add` is set. Returns whether it is ready. */
static bool source_prepare(const struct plan_context *ctx, const struct announce_decision *d,
			   const char *node, bool add, usec_t now)
{
	bool ready = true;

	if (!forwarding_is_possible(ctx->forwarding, node) ||
	    !node_is_active(health_find(ctx->health, node)->state))
		return true;
	for (size_t i = 0; i < d->n_ips; i++) {
		if (d->bgp.reasons[i] != ANNOUNCE_YES)
			continue;
		if (add)
			forwarding_add_move(ctx->forwarding, &d->ips[i], node, KEEP_ALL, now);
		ready &= forwarding_is_ready(ctx->forwarding, &d->ips[i], node);
	}
	return ready;
}

bool rehash_prepare(struct rehash *r, const struct plan_context *ctx, const char *key,
		    const struct announce_service *in, const struct announce_decision *d,
		    usec_t now)
{
	_cleanup_(table_fini) struct table nodes = {0};
	uint64_t hash =
		d->gate == ANNOUNCE_YES && service_is_local(in->svc) ? hosts_hash(d->counts) : 0;
	bool changed = r->hosts_hash && hash != r->hosts_hash, ready = true;

	r->hosts_hash = hash;
	if (hash && d->bgp.reason == ANNOUNCE_YES && (changed || r->wait_until) &&
	    nodes_collect(in, &nodes))
		table_for_each (&nodes, e)
			ready &= source_prepare(ctx, d, e->key, changed, now);
	r->wait_until = r->wait_until ?: now + FORWARDING_WAIT;
	if (ready || now >= r->wait_until) {
		r->wait_until = 0;
		return false;
	}
	forwarding_await(ctx->forwarding, key);
	kube_queue_add_after(ctx->services, key, r->wait_until);
	return true;
}
