/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Maintains a BGPSession object for each of this node's sessions. Its owner is the speaker pod or,
 * with the reason ForeignSession, the DaemonSet or the Node. An object is updated when the
 * session's state or error changes. Writes back off while a session flaps, and are jittered so that
 * a router failure does not make all nodes write at once. No I/O; an API writer (writer.h) sends
 * the requests.
 */
#ifndef SPEAKER_STATUS_SESSION_STATUS_H
#define SPEAKER_STATUS_SESSION_STATUS_H

#include "metallb/cache.h"
#include "metallb/writer.h"
#include "speaker/bgp/router.h"
#include "speaker/options/options.h"

struct session_status;

/* All pointers are borrowed. */
struct session_status_spec {
	const struct speaker_options *opt;
	const struct cache *cache;       /* must cache this node's BGPSessions */
	const struct bgp_router *router; /* NULL: only delete the objects of earlier speakers */
	const struct random_source *random;
	void (*enqueue)(void *user, const char *key); /* Enqueues a key in the API writer. */
	void *user;
};

struct session_status *session_status_new(const struct session_status_spec *spec);
struct session_status *session_status_free(struct session_status *s); /* Returns NULL. */
/* Returns the API writer spec. Its keys are BGPPeer names. */
struct writer_spec session_status_writer_spec(struct session_status *s);

/*
 * Enqueues the BGPSessions of current and removed peers after the peers or a BFD state changed.
 * `now` is monotonic, and `wall` is wall-clock time. Requires a router, as does the next function.
 */
void session_status_set_peers(struct session_status *s, usec_t now, usec_t wall);
/* Records a BGP session event and enqueues an update of the peer's BGPSession. */
void session_status_event(struct session_status *s, const struct bgp_event *ev, usec_t now,
			  usec_t wall);
/* Handles a changed BGPSession. `before` or `after` may be NULL. */
void session_status_changed(struct session_status *s, const struct bgp_session_status *before,
			    const struct bgp_session_status *after);

#endif
