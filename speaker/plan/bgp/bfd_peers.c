/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/plan/bgp/bfd_peers.h"

#include "metallb/xalloc.h"
#include "speaker/plan/bgp/sessions.h"

/* A BGPPeer's name and the network path that BFD monitors for that peer. */
struct monitored_peer {
	char *peer;
	struct bfd_path path;
	bool up;
};

struct bfd_peers {
	const struct plan_context *ctx;
	struct bgp_router *router;
	struct monitored_peer *monitored;
	size_t n_monitored;
};

static void report_down(struct bfd_peers *b, const char *peer, const struct bfd_event *ev)
{
	const char *reason = bfd_reason_format(ev->reason), *diag = bfd_diag_format(ev->diag);
	char address[IP_STR_MAX];
	_cleanup_free_ char *text = xasprintf("BFD session with %s down: %s (diagnostic: %s)",
					      ip_format(&ev->path.remote, address), reason, diag);

	outbox_log(b->ctx->outbox, LOG_ERROR, "BFD session down", "event", "bfdDown", "peer", peer,
		   "address", address, "reason", reason, "diagnostic", diag, NULL);
	plan_peer_event(b->ctx, peer, true, "BFDSessionDown", text);
}

static void report_up(struct bfd_peers *b, const char *peer, const struct bfd_event *ev)
{
	char address[IP_STR_MAX];
	_cleanup_free_ char *text =
		xasprintf("BFD session with %s up", ip_format(&ev->path.remote, address));

	outbox_log(b->ctx->outbox, LOG_INFO, "BFD session up", "event", "bfdUp", "peer", peer,
		   "address", address, NULL);
	plan_peer_event(b->ctx, peer, false, "BFDSessionUp", text);
}

void bfd_peers_event(struct bfd_peers *b, const struct bfd_event *ev, usec_t now)
{
	for (size_t i = 0; i < b->n_monitored; i++) {
		const char *name = b->monitored[i].peer;
		struct bgp_peer *peer = bgp_router_find(b->router, name);

		if (!peer || !bfd_path_eq(&b->monitored[i].path, &ev->path))
			continue;
		b->monitored[i].up = ev->up;
		peer->bfd = ev->up ? BGP_BFD_UP : BGP_BFD_DOWN;
		if (!ev->up && ev->reason == BFD_REASON_NEIGHBOR_ADMIN_DOWN) {
			/* AdminDown is not a path failure (RFC 5882, section 3.2). */
			outbox_log(b->ctx->outbox, LOG_INFO,
				   "BFD session administratively disabled by peer", "event",
				   "bfdDown", "peer", name, NULL);
			continue;
		}
		if (ev->up)
			report_up(b, name, ev);
		else
			report_down(b, name, ev);
		bgp_peer_bfd(peer, ev->up, now);
	}
}

/*
 * Builds a peer's BFD session. Returns false if the peer's BFDProfile, address or interface is
 * missing, or if the peer has a conflict: our packets would disturb the other claimant's BFD.
 */
static bool session_build(const struct bgp_peer *session, const struct config *cfg,
			  const struct config_peer *peer, bfd_route_fn *route, void *user,
			  struct bfd_session_config *out)
{
	const struct config_bfd *profile = config_find_bfd(cfg, peer->bfd_profile);
	struct bfd_route r = {0};

	if (!profile || session->remote.family == IP_NONE || bgp_peer_has_conflict(session))
		return false;
	r.remote = session->remote;
	if (!route(user, peer, &r))
		return false;
	bfd_session_config_build(peer, profile, &r, out);
	return true;
}

static void monitored_clear(struct bfd_peers *b)
{
	while (b->n_monitored > 0)
		free(b->monitored[--b->n_monitored].peer);
	free(b->monitored);
}

/* A BFD session keeps its state, without an event, when the peers on its path change. */
static bool path_is_up(const struct bfd_peers *b, const struct bfd_path *path)
{
	for (size_t i = 0; i < b->n_monitored; i++)
		if (bfd_path_eq(&b->monitored[i].path, path))
			return b->monitored[i].up;
	return false;
}

struct bfd_session_config *bfd_peers_build(struct bfd_peers *b, bfd_route_fn *route, void *user,
					   size_t *n)
{
	size_t n_peers;
	const struct config_peer *const *peers = sessions_peers(b->ctx->sessions, &n_peers);
	struct bfd_session_config *out = xcalloc(n_peers + 1, sizeof(*out));
	struct monitored_peer *monitored = xcalloc(n_peers + 1, sizeof(*monitored));

	*n = 0;
	for (size_t i = 0; i < n_peers; i++) {
		const struct config_peer *peer = peers[i];
		struct bgp_peer *session = bgp_router_find(b->router, peer->name);

		if (!session)
			continue;
		session->bfd = *peer->bfd_profile ? BGP_BFD_DOWN : BGP_BFD_UNUSED;
		if (!*peer->bfd_profile ||
		    !session_build(session, b->ctx->cfg, peer, route, user, &out[*n]))
			continue;
		bool up = path_is_up(b, &out[*n].path);

		if (up)
			session->bfd = BGP_BFD_UP;
		monitored[*n] = (struct monitored_peer){xstrdup(peer->name), out[*n].path, up};
		++*n;
	}
	monitored_clear(b);
	b->monitored = monitored;
	b->n_monitored = *n;
	return out;
}

struct bfd_peers *bfd_peers_new(const struct plan_context *ctx, struct bgp_router *router)
{
	struct bfd_peers *b = xcalloc(1, sizeof(*b));

	b->ctx = ctx;
	b->router = router;
	return b;
}

struct bfd_peers *bfd_peers_free(struct bfd_peers *b)
{
	if (!b)
		return NULL;
	monitored_clear(b);
	free(b);
	return NULL;
}
