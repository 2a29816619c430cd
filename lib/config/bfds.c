/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Validates BFDProfiles, and rejects BGPPeers that use BFD echo mode and would receive IPv6 routes.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "lib/config/build.h"

static bool in_range(struct build *b, const struct bfdprofile *p, const char *field, int64_t value,
		     int64_t min, int64_t max)
{
	if (value == BFD_UNSET || (value >= min && value <= max))
		return true;
	return build_reject(b, &p->obj, field,
			    "%" PRId64 " must be between %" PRId64 " and %" PRId64, value, min,
			    max);
}

static bool check_profile(struct build *b, const struct bfdprofile *p)
{
	if (table_find(&b->bfd_names, p->obj.meta.name))
		return build_reject(b, &p->obj, "metadata.name", "duplicate BFDProfile %s",
				    p->obj.meta.name);
	return in_range(b, p, "spec.detectMultiplier", p->detect_multiplier, 2, 255) &&
	       in_range(b, p, "spec.receiveInterval", p->receive_interval, 10, 60000) &&
	       in_range(b, p, "spec.transmitInterval", p->transmit_interval, 10, 60000) &&
	       in_range(b, p, "spec.echoInterval", p->echo_interval, 10, 60000) &&
	       in_range(b, p, "spec.minimumTtl", p->minimum_ttl, 1, 254);
}

static int bfd_cmp(const void *x, const void *y)
{
	const struct config_bfd *a = x, *b = y;

	return strcmp(a->name, b->name);
}

void build_bfds(struct build *b)
{
	const struct api_object **order =
		build_sort_by_precedence(b, b->objs->bfds, b->objs->n_bfds);
	struct config_bfd *out =
		arena_calloc(b->arena, b->objs->n_bfds + b->objs->n_peers, sizeof(*out));
	size_t n = 0;

	for (size_t i = 0; i < b->objs->n_bfds; i++) {
		const struct bfdprofile *p = (const void *)order[i];

		if (!check_profile(b, p))
			continue;
		out[n] = (struct config_bfd){
			.name = copy_str(b->arena, p->obj.meta.name),
			.receive_interval = p->receive_interval,
			.transmit_interval = p->transmit_interval,
			.detect_multiplier = p->detect_multiplier,
			.echo_interval = p->echo_interval,
			.minimum_ttl = p->minimum_ttl,
			.echo_mode = p->echo_mode,
			.passive_mode = p->passive_mode,
		};
		table_set(&b->bfd_names, p->obj.meta.name, (void *)(uintptr_t)p);
		build_accept(b, &p->obj);
		n++;
	}
	qsort(out, n, sizeof(*out), bfd_cmp);
	b->cfg->bfds = b->bfds = out;
	b->cfg->n_bfds = n;
}

void bfds_retain(struct build *b, const char *name)
{
	if (config_find_bfd(b->cfg, name))
		return;
	struct config_bfd *out = &b->bfds[b->cfg->n_bfds++];

	*out = *config_find_bfd(b->opt->history->cfg, name);
	out->name = copy_str(b->arena, name);
	qsort(b->bfds, b->cfg->n_bfds, sizeof(*b->bfds), bfd_cmp);
}

/* Returns a pool with IPv6 addresses that is advertised to the peer, or NULL. */
static const struct pool_build *v6_pool_of(const struct build *b, const char *peer)
{
	for (size_t i = 0; i < b->n_pools; i++) {
		const struct pool_build *p = &b->pools[i];

		for (size_t j = 0; p->has_v6 && !p->out->rejected && j < p->n_bgpadvs; j++) {
			const struct bgpadv_build *adv = p->bgpadvs[j];

			if (!adv->rejected &&
			    (adv->peers.n == 0 || strs_bsearch(&adv->peers, peer)))
				return p;
		}
	}
	return NULL;
}

void check_echo_mode(struct build *b)
{
	for (size_t i = 0; i < b->n_peers; i++) {
		struct peer_build *p = &b->peers[i];
		const struct bfdprofile *bfd = table_find(&b->bfd_names, p->in->bfd_profile);

		if (p->rejected || !bfd || !bfd->echo_mode ||
		    rounds_is_retained(b->rounds, &p->in->obj))
			continue;
		const struct pool_build *pool = v6_pool_of(b, p->in->obj.meta.name);

		if (!pool)
			continue;
		p->rejected = true;
		build_reject(b, &p->in->obj, "spec.bfdProfile",
			     "BFDProfile %s has echoMode, which cannot be used with the IPv6 "
			     "addresses of IPAddressPool %s that are advertised to this peer",
			     p->in->bfd_profile, pool->in->obj.meta.name);
	}
}
