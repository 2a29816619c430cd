/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The cluster cache: decoded objects by kind and key. The cache is filled by informers
 * (cache_watch.h) or directly by the caller. Readers work the same way in
 * both cases. No I/O.
 */
#ifndef METALLB_CACHE_H
#define METALLB_CACHE_H

#include "metallb/config.h"
#include "metallb/kube_informer.h"
#include "metallb/multimap.h"

struct cache;

/*
 * A subscription: which objects of a kind to cache, and in how much detail. A kind may have two
 * subscriptions: one for a single named object (`only`) and one for all other objects (`except`).
 * Strings must outlive the cache.
 */
struct cache_subscription {
	enum api_kind kind;
	const char *ns;             /* NULL: all namespaces */
	const char *label_selector; /* NULL: do not filter by label */
	const char *only, *except;  /* an object name to select or exclude, or NULL */
	/* An optional field selector, dropped if an older server rejects it. */
	const char *field_selector;
	/*
	 * Watch Nodes in the Table format that `kubectl get` uses. A Table row is about a tenth of
	 * the size of a full Node and contains the metadata, readiness and the first address of
	 * each type. cache_watch_set_table(false) switches to full objects.
	 */
	bool as_table;
	/*
	 * Like `as_table`, but rows have no metadata except the name and are about a fortieth of
	 * the size of a full Node. To get all addresses, call cache_watch_set_table(false) and
	 * cache_watch_relist().
	 */
	bool no_metadata;
	/* Fetch full Nodes only in lists, and keep watching in Table format. */
	bool full_lists;
	kube_decode_fn decode; /* NULL selects api_decode_stored() */
	/*
	 * A JSON list item is parsed only if it contains at least one of these substrings. If
	 * `prefilter` is NULL, all items are parsed. See struct kube_source.
	 */
	const char *const *prefilter;
	bool optional;           /* not required for the cache to be synced */
	bool empty_if_forbidden; /* A 403 response counts as an empty first list, with a warning. */
	uint32_t page_size;      /* as in kube_informer_spec */
};
/* A kube_decode_fn that keeps only Services of type LoadBalancer. */
void *cache_decode_load_balancer(struct json_object *json, struct err *err);
extern const char *const cache_load_balancer_prefilter[];

struct cache_spec {
	const struct cache_subscription *subscriptions;
	size_t n_subscriptions;
	/*
	 * True if BGP passwords come from the single Secret into which the operator copies them
	 * (passwords.h). No other Secret is cached then.
	 */
	bool has_password_copies;
	/* Called after each cache update, as in kube_informer_spec. `before` is freed afterward. */
	void (*on_change)(void *user, enum api_kind kind, const char *key, void *before,
			  void *after);
	/* Called when all required kinds have been listed. */
	void (*on_synced)(void *user);
	void *user;
	/* Called when a kind, or for API_NODE also a label key, has been listed. May be NULL. */
	void (*on_listed)(void *user, enum api_kind kind);
};

/* Creates an empty cache. Copies the spec and its subscriptions, but not their strings. */
struct cache *cache_new(const struct cache_spec *spec);
struct cache *cache_free(struct cache *c); /* Accepts and returns NULL. */

/* ---- updates ---- */

/* Records that one of the kind's subscriptions has completed its initial list. */
void cache_set_listed(struct cache *c, enum api_kind kind);

/* ---- queries ---- */

/* Returns the kind's store, which is empty for a kind that is not cached. */
const struct kube_store *cache_store(const struct cache *c, enum api_kind kind);
/* Returns an object, borrowed until it changes, or NULL. */
void *cache_find(const struct cache *c, enum api_kind kind, const char *ns, const char *name);
/* Reports whether all required kinds have been listed. */
bool cache_is_synced(const struct cache *c);
/* Reports whether a kind has been listed. */
bool cache_is_listed(const struct cache *c, enum api_kind kind);

/*
 * Returns the EndpointSlices, ServiceL2Statuses or ServiceBGPStatuses of the Service
 * "namespace/name". The list is valid until the cache changes.
 */
struct multimap_list cache_find_by_service(const struct cache *c, enum api_kind kind,
					   const char *service);

/* Returns the key of the Service that the object belongs to, or NULL. The caller frees the key. */
char *cache_service_key(const struct api_object *obj);

/* Returns an array of pointers to the *n objects of a kind, in `a`. The objects are borrowed. */
const void *cache_list(const struct cache *c, enum api_kind kind, struct arena *a, size_t *n);
/* Collects the input for config_build(). The arrays are in `a`; the objects are borrowed. */
void cache_config_objects(const struct cache *c, struct arena *a, struct objects *out);
/* Reports whether a BGPPeer references a Secret that the operator has not copied yet. */
bool cache_awaits_passwords(const struct cache *c);

/* Returns the kind's preferred API resource (group, version and plural name). */
const struct kube_resource *cache_resource(enum api_kind kind);
/* Returns a hash of the UID and resourceVersion, or 0 if there is no resourceVersion. */
uint64_t cache_object_version(const struct meta *meta);

/* Reports whether Node labels with this key are available; see cache_watch_set_label_keys(). */
bool cache_has_labels(const struct cache *c, const char *key);

/* ---- for cache_watch.c ---- */

#define CACHE_LABELS_MAX 8 /* concurrent label watches */

/*
 * Registers a watch for Nodes with this label key, or all Nodes for "", and fills in its informer
 * spec. Returns the watch's index, or SIZE_MAX if the limit is reached.
 */
size_t cache_labels_add(struct cache *c, const char *key, struct kube_informer_spec *out);
/* Removes label watch `i`. Free the watch's informer first. */
void cache_labels_remove(struct cache *c, size_t i);
/* Returns the label key of watch `i` (borrowed), or NULL if that slot is unused. */
const char *cache_labels_key(const struct cache *c, size_t i);
/* Refreshes the cached labels of Node `name` after a label watch reports a change. */
void cache_labels_changed(struct cache *c, const char *name);
/* Records that label watch `i` has completed its first list, and refreshes all Nodes' labels. */
void cache_labels_listed(struct cache *c, size_t i);

/*
 * Fills in the informer spec for subscription i, except callbacks. Returns false if there is no
 * subscription i.
 */
bool cache_informer_spec(const struct cache *c, size_t i, enum api_kind *kind,
			 struct kube_informer_spec *out);
/* Reports whether subscription `i` has empty_if_forbidden set. */
bool cache_subscription_may_be_forbidden(const struct cache *c, size_t i);
/* Reports whether subscription `i` has `optional` set. */
bool cache_subscription_is_optional(const struct cache *c, size_t i);
/* Reports whether subscription `i` has as_table or no_metadata set. */
bool cache_subscription_is_table(const struct cache *c, size_t i);
/* Returns the kube_informer_prefer() index for Table rows or full objects. */
size_t cache_source_index(bool as_table);
/* Updates the indexes and calls on_change after the kind's store has changed. */
void cache_changed(struct cache *c, enum api_kind kind, const char *key, void *before, void *after);

/* MetalLB's labels on ServiceL2Status and ServiceBGPStatus. */
#define CACHE_LABEL_NODE      "metallb.io/node"
#define CACHE_LABEL_SERVICE   "metallb.io/service-name"
#define CACHE_LABEL_NAMESPACE "metallb.io/service-namespace"

#endif
