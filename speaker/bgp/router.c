/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The set of peers. See router.h.
 */
#include "speaker/bgp/router.h"

#include <stdlib.h>

#include "metallb/xalloc.h"
#include "speaker/net/checksum.h"

uint32_t bgp_router_id_of_name(const char *name)
{
	uint32_t crc = crc32_ieee(name, strlen(name));
	uint32_t first = crc & 0xFF;

	/* Some routers still require a unicast address (RFC 4271), although RFC 6286 does not. */
	if (first == 0 || first == 127 || first >= 224)
		first = 1 + first % 126;
	return first << 24 | (crc >> 8 & 0xFF) << 16 | (crc >> 16 & 0xFF) << 8 | crc >> 24;
}

void bgp_router_init(struct bgp_router *r, const struct random_source *random,
		     const char *node_name, bool restarted)
{
	*r = (struct bgp_router){0};
	r->shared.random = random;
	r->shared.restarted = restarted;
	r->shared.fallback_id = bgp_router_id_of_name(node_name ? node_name : "");
}

void bgp_router_fini(struct bgp_router *r)
{
	for (size_t i = 0; i < r->n_peers; i++)
		bgp_peer_free(r->peers[i]);
	for (size_t i = 0; i < r->n_closing; i++)
		bgp_peer_free(r->closing[i]);
	free(r->peers);
	free(r->closing);
	free(r->drain_reason);
	free(r->shared.events.items);
	*r = (struct bgp_router){0};
}

static int config_ptr_cmp(const void *a, const void *b)
{
	const struct bgp_peer_config *x = *(const struct bgp_peer_config *const *)a;
	const struct bgp_peer_config *y = *(const struct bgp_peer_config *const *)b;

	return strcmp(x->name, y->name);
}

static void reject_peer(struct bgp_router *r, const struct bgp_peer_config *cfg, const char *detail)
{
	bgp_event_add(&r->shared.events, BGP_EVENT_REJECTED, cfg->name, "%s", detail);
}

/* Stores the valid peers in `sorted` by name and returns their count. Reports invalid peers. */
static size_t pick_peers(struct bgp_router *r, const struct bgp_peer_config *peers, size_t n,
			 const struct bgp_peer_config **sorted)
{
	size_t good = 0, accepted = 0;
	struct err err;

	for (size_t i = 0; i < n; i++) {
		if (bgp_peer_config_check(&peers[i], &err))
			sorted[good++] = &peers[i];
		else
			reject_peer(r, &peers[i], err.msg);
	}
	qsort(sorted, good, sizeof(*sorted), config_ptr_cmp);
	for (size_t i = 0; i < good; i++) {
		if (accepted > 0 && strcmp(sorted[accepted - 1]->name, sorted[i]->name) == 0)
			reject_peer(r, sorted[i], "duplicate peer name");
		else if (accepted == BGP_PEERS_MAX)
			reject_peer(r, sorted[i], "too many peers");
		else
			sorted[accepted++] = sorted[i];
	}
	return accepted;
}

/* Keeps a stopped peer until its sockets are closed. */
static void retire_peer(struct bgp_router *r, struct bgp_peer *p)
{
	ARRAY_GROW(r->closing, r->n_closing, r->cap_closing);
	r->closing[r->n_closing++] = p;
}

static void remove_peer(struct bgp_router *r, struct bgp_peer *p, usec_t now)
{
	bgp_peer_stop(p, BGP_CEASE_DECONFIGURED, "the peer was removed from the configuration",
		      now);
	retire_peer(r, p);
}

static struct bgp_peer *add_peer(struct bgp_router *r, const struct bgp_peer_config *cfg,
				 usec_t now)
{
	struct bgp_peer *p = bgp_peer_new(&r->shared, cfg, now);

	if (r->draining)
		bgp_peer_drain(p, 0, r->close_after_drain, r->drain_reason, now);
	return p;
}

/*
 * Reports whether the node has left the old peer's router, or a changed value of the node makes it
 * return as another neighbor. The router must then delete the routes, which no session will
 * refresh.
 */
static bool has_moved(const struct bgp_peer *old, const struct bgp_peer_config *cfg)
{
	const struct ip *address = &cfg->address;
	bool discovered = address->family == IP_NONE;

	if (*cfg->unresolved || strcmp(old->cfg.vrf, cfg->vrf) != 0)
		return true;
	if (old->cfg.per_node_source && cfg->per_node_source &&
	    !ip_eq(&old->cfg.source, &cfg->source))
		return true;
	if ((discovered || ip_is_link_local(address)) &&
	    strcmp(old->cfg.interface, cfg->interface) != 0)
		return true;
	return !discovered && !ip_eq(&old->remote, address);
}

static bool has_same_endpoints(const struct bgp_peer_config *a, const struct bgp_peer_config *b)
{
	return ip_eq(&a->address, &b->address) && ip_eq(&a->source, &b->source) &&
	       a->port == b->port && strcmp(a->interface, b->interface) == 0 &&
	       strcmp(a->vrf, b->vrf) == 0;
}

/* Updates a peer in place or, if its session must be reset, replaces it and keeps its routes. */
static struct bgp_peer *change_peer(struct bgp_router *r, struct bgp_peer *old,
				    const struct bgp_peer_config *cfg, usec_t now)
{
	const char *reason = cfg->brief_restart && cfg->restart_s != BGP_RESTART_BRIEF_S
				     ? "reconnecting with a longer restart time for a rollout"
				     : "the peer's configuration changed";
	struct bgp_peer *p;

	if (bgp_peer_config_same_session(&old->cfg, cfg)) {
		bgp_peer_update_config(old, cfg, now);
		return old;
	}
	p = add_peer(r, cfg, now);
	p->was_up = old->was_up;
	p->counters = old->counters;
	if (has_same_endpoints(&old->cfg, &p->cfg))
		p->foreign = old->foreign;
	if (has_moved(old, &p->cfg))
		bgp_peer_stop(old, BGP_CEASE_DECONFIGURED, reason, now);
	else
		bgp_peer_hand_over(old, reason, now);
	retire_peer(r, old);
	if (!r->draining) {
		bgp_rib_fini(&p->rib);
		bgp_rib_move(&p->rib, &old->rib);
	}
	return p;
}

void bgp_router_set_peers(struct bgp_router *r, const struct bgp_peer_config *peers, size_t n,
			  usec_t now)
{
	_cleanup_free_ const struct bgp_peer_config **sorted =
		xreallocarray(NULL, n ? n : 1, sizeof(*sorted));
	struct bgp_peer **fresh;
	size_t old = 0;

	n = pick_peers(r, peers, n, sorted);
	fresh = xreallocarray(NULL, n ? n : 1, sizeof(*fresh));
	for (size_t i = 0; i < n; i++) {
		while (old < r->n_peers && strcmp(r->peers[old]->cfg.name, sorted[i]->name) < 0)
			remove_peer(r, r->peers[old++], now);
		if (old < r->n_peers && strcmp(r->peers[old]->cfg.name, sorted[i]->name) == 0)
			fresh[i] = change_peer(r, r->peers[old++], sorted[i], now);
		else
			fresh[i] = add_peer(r, sorted[i], now);
	}
	while (old < r->n_peers)
		remove_peer(r, r->peers[old++], now);
	free(r->peers);
	r->peers = fresh;
	r->n_peers = n;
	r->generation++;
}

struct bgp_peer *bgp_router_find(const struct bgp_router *r, const char *peer)
{
	size_t lo = 0, hi = r->n_peers;

	while (lo < hi) {
		size_t mid = lo + (hi - lo) / 2;
		int c = strcmp(r->peers[mid]->cfg.name, peer);

		if (c == 0)
			return r->peers[mid];
		if (c < 0)
			lo = mid + 1;
		else
			hi = mid;
	}
	return NULL;
}

struct bgp_peer *bgp_router_match(const struct bgp_router *r, const struct ip *addr,
				  const char *ifname, const char *vrf)
{
	for (size_t i = 0; i < r->n_peers; i++) {
		struct bgp_peer *p = r->peers[i];

		if (!ip_eq(&p->remote, addr) || strcmp(p->cfg.vrf, vrf) != 0)
			continue;
		if (addr->family == IP_V6 && ip_is_link_local(addr) &&
		    strcmp(p->cfg.interface, ifname) != 0)
			continue;
		return p;
	}
	return NULL;
}

static bool check_route(const char *peer, const struct bgp_route *route, struct err *err)
{
	const char *detail = bgp_route_check(route);
	char buf[PREFIX_STR_MAX];

	return !detail || err_set(err, "BGPPeer %s: route %s: %s", peer,
				  prefix_format(&route->prefix, buf), detail);
}

void bgp_router_take_over(struct bgp_router *r)
{
	for (size_t i = 0; i < r->n_peers; i++)
		r->peers[i]->foreign.takeover = !r->peers[i]->up;
}

bool bgp_router_set_routes(struct bgp_router *r, const char *peer, const struct bgp_route *routes,
			   size_t n, usec_t now, struct err *err)
{
	struct bgp_peer *p = bgp_router_find(r, peer);
	_cleanup_free_ struct bgp_route *good = NULL;
	size_t n_good = 0;
	bool ok = true;

	if (!p)
		return err_set(err, "BGPPeer %s: unknown peer", peer);
	if (p->drain != BGP_DRAIN_NONE)
		return true;
	if (n > BGP_ROUTES_MAX)
		return err_set(err, "BGPPeer %s: %zu routes exceed the limit of %d", peer, n,
			       BGP_ROUTES_MAX);
	for (size_t i = 0; i < n; i++) {
		if (check_route(peer, &routes[i], ok ? err : NULL)) {
			if (good)
				good[n_good] = routes[i];
			n_good++;
			continue;
		}
		ok = false;
		if (good)
			continue;
		good = xreallocarray(NULL, n, sizeof(*good));
		memcpy(good, routes, i * sizeof(*good));
	}
	bgp_rib_set(&p->rib, good ? good : routes, n_good);
	bgp_peer_flush(p, now);
	return ok;
}

void bgp_router_drain(struct bgp_router *r, usec_t wait, bool end, const char *reason, usec_t now)
{
	if (r->draining && (r->close_after_drain || !end))
		return;
	r->draining = true;
	r->close_after_drain = end;
	free(r->drain_reason);
	r->drain_reason = xstrdup(reason ? reason : "");
	for (size_t i = 0; i < r->n_peers; i++)
		bgp_peer_drain(r->peers[i], wait, end, r->drain_reason, now);
}

void bgp_router_undrain(struct bgp_router *r, usec_t now)
{
	r->draining = r->close_after_drain = false;
	free(r->drain_reason);
	r->drain_reason = NULL;
	for (size_t i = 0; i < r->n_peers; i++)
		bgp_peer_undrain(r->peers[i], now);
}

bool bgp_router_is_drained(const struct bgp_router *r)
{
	for (size_t i = 0; i < r->n_peers; i++)
		if (r->peers[i]->drain != BGP_DRAIN_DONE)
			return false;
	return r->draining;
}

void bgp_router_shutdown(struct bgp_router *r, const char *reason, usec_t now)
{
	for (size_t i = 0; i < r->n_peers; i++)
		bgp_peer_shutdown(r->peers[i], reason, now);
}

void bgp_router_tick(struct bgp_router *r, usec_t now)
{
	for (size_t i = 0; i < r->n_peers; i++)
		if (bgp_peer_deadline(r->peers[i]) <= now)
			bgp_peer_tick(r->peers[i], now);
}

usec_t bgp_router_deadline(const struct bgp_router *r)
{
	usec_t t = USEC_NEVER;

	for (size_t i = 0; i < r->n_peers; i++) {
		usec_t d = bgp_peer_deadline(r->peers[i]);

		if (d < t)
			t = d;
	}
	return t;
}

void bgp_router_reap(struct bgp_router *r)
{
	size_t n = 0;

	for (size_t i = 0; i < r->n_closing; i++) {
		bool busy = false;

		for (size_t k = 0; k < BGP_CONNS; k++)
			busy |= r->closing[i]->conn[k].is_open;
		if (busy)
			r->closing[n++] = r->closing[i];
		else
			bgp_peer_free(r->closing[i]);
	}
	r->n_closing = n;
}
