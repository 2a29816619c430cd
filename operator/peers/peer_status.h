/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Aggregates the speakers' BGPSessions into the BGPPeer's status: the numbers of established and
 * of all sessions, and the nodes that do not connect. Also sets the
 * sessions of a NotReady node to Unknown, which a failed speaker cannot do itself, and deletes the
 * sessions that a removed speaker has left. No I/O; an API writer (writer.h) sends the requests.
 */
#ifndef OPERATOR_PEER_STATUS_H
#define OPERATOR_PEER_STATUS_H

#include "metallb/cache.h"
#include "metallb/writer.h"

struct peer_status;

struct peer_status_spec {
	const char *ns;
	usec_t (*wall)(void);                         /* returns wall-clock time */
	void (*enqueue)(void *user, const char *key); /* enqueues a key in the API writer */
	void *user;
	/*
	 * Returns the cache of the speaker pods (borrowed). It is rarely needed, so the watch may
	 * start with the first call. Pass its updates to peer_status_speaker_changed().
	 */
	const struct cache *(*speakers)(void *user);
};

/* Creates the status aggregator. Call peer_status_set_cache() before passing any updates. */
struct peer_status *peer_status_new(const struct peer_status_spec *spec);
struct peer_status *peer_status_free(struct peer_status *p); /* Accepts and returns NULL. */
/* Sets the cache (borrowed), which must contain BGPPeers, BGPSessions and Nodes. */
void peer_status_set_cache(struct peer_status *p, const struct cache *cache);
/* Returns the callbacks and settings for the API writer that sends the status updates. */
struct writer_spec peer_status_writer_spec(struct peer_status *p);

/* Handles a cache update. `before` is NULL for a creation and `after` for a deletion. */
void peer_status_changed(struct peer_status *p, enum api_kind kind, const char *key,
			 const void *before, const void *after);
/* Handles the creation or deletion of a speaker pod. */
void peer_status_speaker_changed(struct peer_status *p, const struct pod *pod);
/*
 * Enqueues all BGPPeers and BGPSessions if BGPPeers, BGPSessions and Nodes have all been listed.
 * Call this whenever either cache finishes listing a kind.
 */
void peer_status_listed(struct peer_status *p);

#endif
