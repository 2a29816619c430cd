/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The Service reconciler: allocates load balancer IPs and computes the resulting API writes,
 * Events, log entries and metrics from cache updates. Runs only in the leader. No I/O.
 *
 * The reconciler waits for the cache to sync and adopts all existing allocations before it
 * allocates a new IP. A change to one Service does not trigger a full resync.
 */
#ifndef OPERATOR_RECONCILE_H
#define OPERATOR_RECONCILE_H

#include "metallb/cache.h"
#include "metallb/outbox.h"
#include "metallb/writer.h"
#include "operator/services/assigner.h"

struct reconcile;

#define RECONCILE_KINDS_MAX 7

/* The objects that the reconciler writes. Each kind has its own API writer (writer.h). */
enum reconcile_target {
	RECONCILE_SERVICES, /* Service status */
	RECONCILE_POOLS,    /* IPAddressPool status */
	RECONCILE_STATE,    /* the ConfigurationState */
	RECONCILE_TARGET_COUNT
};

/* Strings are borrowed. */
struct reconcile_spec {
	const char *ns;
	enum bgp_backend backend;
	const char *pod_name; /* owner of the ConfigurationState, or "" */
	const char *lb_class; /* "" = Services without a class */
	/* Enqueues `key` in the API writer for `target`. */
	void (*enqueue)(void *user, enum reconcile_target target, const char *key);
	void *user;
};

/* Creates the reconciler and copies *spec. Call reconcile_set_cache() next. */
struct reconcile *reconcile_new(const struct reconcile_spec *spec);
struct reconcile *reconcile_free(struct reconcile *r); /* Accepts and returns NULL. */

/* ---- inputs; `now` is monotonic time and `wall` is wall-clock time ---- */

/* Stores the kinds that must be cached in `out` and returns their number. */
size_t reconcile_watched_kinds(const struct reconcile *r,
			       struct cache_subscription out[RECONCILE_KINDS_MAX]);
/* Sets the cache, which is borrowed. Call this before passing any updates. */
void reconcile_set_cache(struct reconcile *r, const struct cache *cache);
/* Handles a cache update. `before` is NULL for a creation and `after` for a deletion. */
void reconcile_changed(struct reconcile *r, enum api_kind kind, const char *key, const void *before,
		       const void *after, usec_t now, usec_t wall);
/* Signals that the cache has synced, or has listed the ConfigurationStates after that. */
void reconcile_synced(struct reconcile *r, usec_t now, usec_t wall);
/* Sets other modules' items of status.errors in the ConfigurationState. Keeps a reference. */
void reconcile_set_extra_errors(struct reconcile *r, struct json_object *errors);
/* Stops allocating before a leader handover. In-flight writes can still complete. */
void reconcile_drain(struct reconcile *r);

/* ---- outputs ---- */

/* Returns the spec of the API writer for `target`. */
struct writer_spec reconcile_writer_spec(struct reconcile *r, enum reconcile_target target);
/* Transfers the pending Events and log entries to the caller. */
struct outbox reconcile_take_outbox(struct reconcile *r);

struct reconcile_metrics {
	uint64_t updates, errors; /* processed and failed updates */
	bool loaded;              /* A configuration has been loaded. */
	/*
	 * The rejected objects in the form of status.errors, or NULL. Valid until the next input.
	 */
	struct json_object *config_errors;
};
/* Returns the update counts since the reconciler was created, and the configuration's state. */
struct reconcile_metrics reconcile_metrics(const struct reconcile *r);
/* Iterates over the keys of our Services without an IP. Set *pos to 0 first; NULL is the end. */
const char *reconcile_next_pending(const struct reconcile *r, size_t *pos);
/* Returns the allocator (borrowed), for reading pool counters. */
const struct allocator *reconcile_allocator(const struct reconcile *r);

#endif
