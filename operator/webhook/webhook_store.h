/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Each replica's informer cache of the objects that admission needs.
 */
#ifndef OPERATOR_WEBHOOK_STORE_H
#define OPERATOR_WEBHOOK_STORE_H

#include "metallb/clock.h"
#include "operator/webhook/admission/admit.h"

struct kube_client;
struct webhook_store;

/* Starts the watches. Calls `on_change` when a metallb.io configuration object in `ns` changes. */
struct webhook_store *webhook_store_new(struct kube_client *client, const char *ns,
					void (*on_change)(void *user), void *user);
struct webhook_store *webhook_store_free(struct webhook_store *s);
/* Reports whether all informers have synced. */
bool webhook_store_is_synced(const struct webhook_store *s);
/*
 * Returns the monotonic time since which the watches of all configuration kinds have been
 * established, or USEC_NEVER if one is interrupted. Ignores a kind whose CRD is missing.
 */
usec_t webhook_store_watching_since(const struct webhook_store *s);
/* Shortens the backoff of interrupted watches. Call it whenever a request is handled. */
void webhook_store_retry_soon(struct webhook_store *s);
/*
 * Fills in *out with the cached objects and the configuration built from them, for a review of
 * `kind`. The caller first sets ns, backend and the two flags. The result is borrowed until the
 * event loop runs again.
 */
void webhook_store_snapshot(struct webhook_store *s, enum api_kind kind,
			    struct admit_snapshot *out);

/* Invalidates the cached configuration. Call it when the BGP backend changes. */
void webhook_store_invalidate(struct webhook_store *s);

#endif
