/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps the cluster cache in sync with the API server, with one informer per subscription.
 */
#ifndef METALLB_CACHE_WATCH_H
#define METALLB_CACHE_WATCH_H

#include "metallb/cache.h"
#include "metallb/kube_client.h"

struct cache_watch;

/* Starts the informers. The client and the cache must outlive the result. */
struct cache_watch *cache_watch_new(struct kube_client *client, struct cache *cache);
struct cache_watch *cache_watch_free(struct cache_watch *w); /* Accepts and returns NULL. */
/*
 * Reports whether the list or watch of a subscription is failing, so the cache may be stale.
 * Ignores optional subscriptions, which can fail forever for lack of a CRD or an RBAC permission.
 */
bool cache_watch_has_error(const struct cache_watch *w);
/*
 * Returns the latest kube_informer_watching_since() of the `n` kinds. Ignores kinds that the API
 * server does not serve.
 */
usec_t cache_watch_watching_since(const struct cache_watch *w, const enum api_kind *kinds,
				  size_t n);
/* Calls kube_informer_retry_soon() for the subscriptions that are not optional. */
void cache_watch_retry_soon(struct cache_watch *w);
/* Returns the error of a list that keeps the cache from syncing (borrowed), or NULL. */
const char *cache_watch_list_error(const struct cache_watch *w);
/* Reports whether kube_informer_has_failed() for the kind, even if the kind is optional. */
bool cache_watch_has_failed(const struct cache_watch *w, enum api_kind kind);
/* Reports whether a list or watch of the kind currently fails with 403 Forbidden. */
bool cache_watch_is_forbidden(const struct cache_watch *w, enum api_kind kind);
/*
 * Switches the kind's as_table and no_metadata subscriptions between Table format, the default, and
 * full objects. Affects only future updates.
 */
void cache_watch_set_table(struct cache_watch *w, enum api_kind kind, bool as_table);
/*
 * Relists the kind's as_table and no_metadata subscriptions, so that the format chosen with
 * cache_watch_set_table() also applies to objects that are already cached.
 */
void cache_watch_relist(struct cache_watch *w, enum api_kind kind);
/*
 * Runs one extra Node watch per label key, to supply the labels that a no_metadata subscription
 * omits. Nodes with none of the keys appear unlabeled.
 */
void cache_watch_set_label_keys(struct cache_watch *w, const struct strs *keys);

#endif
