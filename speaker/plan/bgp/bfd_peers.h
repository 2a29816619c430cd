/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Configures BFD for the BGP peers that have a bfdProfile, and passes BFD state changes to their
 * BGP sessions (RFC 5882, section 4; RFC 9384). Peers on the same path share a BFD session, which
 * uses the first peer's profile. BGP is unaffected if BFD never comes up. No I/O.
 */
#ifndef SPEAKER_PLAN_BGP_BFD_PEERS_H
#define SPEAKER_PLAN_BGP_BFD_PEERS_H

#include "speaker/bfd/bfd.h"
#include "speaker/plan/bgp/sessions.h"
#include "speaker/plan/state/context.h"

struct bfd_peers;

/* Creates the mapping between BGP peers and BFD sessions. Borrows both arguments. */
struct bfd_peers *bfd_peers_new(const struct plan_context *ctx, struct bgp_router *router);
struct bfd_peers *bfd_peers_free(struct bfd_peers *b); /* Accepts and returns NULL. */

/*
 * Fills in `route` with the path to route->remote. Returns false if the peer's interface does not
 * exist.
 */
typedef bool bfd_route_fn(void *user, const struct config_peer *peer, struct bfd_route *route);
/*
 * Returns the desired BFD sessions in an array of *n elements, which the caller frees. Peers whose
 * address has not been discovered yet, or that have a conflict, are omitted.
 */
struct bfd_session_config *bfd_peers_build(struct bfd_peers *b, bfd_route_fn *route, void *user,
					   size_t *n);
/* Reports a BFD state change and passes it to the BGP sessions on that path. */
void bfd_peers_event(struct bfd_peers *b, const struct bfd_event *ev, usec_t now);

#endif
