/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps a store in sync with one kind on the API server and reports each change. The informer lists
 * in pages, watches, resumes with backoff, and relists after 410 Gone. Cached objects survive all
 * failures.
 *
 * Callbacks run from the event loop and must not free the informer.
 */
#ifndef METALLB_KUBE_INFORMER_H
#define METALLB_KUBE_INFORMER_H

#include "metallb/clock.h"
#include "metallb/err.h"
#include "metallb/kube.h"
#include "metallb/kube_store.h"

struct kube_client;
struct kube_informer;

/*
 * Decodes a borrowed JSON object into the caller's struct. For a malformed object, return NULL and
 * set err: the informer logs the error and keeps the cached value. To filter an object out, return
 * NULL and leave err->msg empty.
 */
typedef void *(*kube_decode_fn)(struct json_object *object, struct err *err);

/*
 * A decoder that returns a new reference to the JSON object. Free the result with kube_free_json().
 */
void *kube_decode_json(struct json_object *object, struct err *err);
/* Releases a value that kube_decode_json() returned. */
void kube_free_json(void *value);
/* Frees a value that api_decode() returned. */
void kube_free_object(void *value);

/* An API resource and the format in which to request it. */
struct kube_source {
	const struct kube_resource *resource;
	kube_decode_fn decode;
	/*
	 * Prefer protobuf for Services, EndpointSlices and Nodes. decode() still receives JSON,
	 * limited to the fields that the kind's struct contains.
	 */
	bool protobuf;
	/*
	 * A field selector that is combined with kube_informer_spec.field_selector. If the server
	 * rejects the selector, the next source is used.
	 */
	const char *field_selector;
	/*
	 * as_table requests Table format, as kubectl get does. Rows include the object's metadata
	 * unless `no_metadata` is set. to_object() converts a row to an object and returns a new
	 * reference. to_object() must also accept full objects, which servers without Table support
	 * send.
	 */
	bool as_table, no_metadata;
	struct json_object *(*to_object)(struct json_object *item);
	/*
	 * Fills in the fields that this source omits, by copying them from the cached value
	 * `before` to `after`. May be NULL.
	 */
	void (*merge_cached)(void *after, const void *before);
	/*
	 * A prefilter: JSON list items that contain none of these substrings are skipped unparsed.
	 */
	const char *const *prefilter; /* NULL-terminated, or NULL */
	/* List with resourceVersion=0, which is served from the watch cache and may be stale. */
	bool allow_stale;
	/* Use this source for lists only, and watch source 0, which must be the same resource. */
	bool list_only;
};

#define KUBE_SOURCES_MAX 4

struct kube_informer_spec {
	/*
	 * The resources to try, in order of preference, such as EndpointSlice v1 and
	 * v1beta1. If the API server serves none of the resources, the informer reports an error
	 * and retries with a backoff of up to about 30 s.
	 */
	struct kube_source sources[KUBE_SOURCES_MAX];
	size_t n_sources;
	const char *ns;                              /* NULL = all */
	const char *label_selector, *field_selector; /* or NULL */
	const char *name;   /* the only object to watch, or NULL; replaces field_selector */
	uint32_t page_size; /* list page size; 0 means 500 */
	void (*free_value)(void *value);
	/*
	 * Called with `before` ahead of on_change if etcd may have been restored, because an equal
	 * metadata.generation then does not imply an equal spec. May be NULL.
	 */
	void (*forget_generation)(void *before);
	struct kube_store *store; /* a borrowed store to fill; NULL creates one */
	unsigned partition;       /* partition, 0 or 1, if two informers share the store */
	/*
	 * Called after each store update. `before` is NULL for an add and `after` is NULL for a
	 * delete. `before` is freed afterward. An object that was recreated between two lists
	 * appears as an update, and unchanged objects cause no call, except in the first list after
	 * a broken watch. May be NULL.
	 */
	void (*on_change)(void *user, const char *key, void *before, void *after);
	/* Called once, after the on_change calls of the first complete list. May be NULL. */
	void (*on_synced)(void *user);
	/*
	 * Called when the informer's list or watch error changes. `error` is NULL after recovery.
	 * The error is already logged. May be NULL.
	 */
	void (*on_state)(void *user, const char *error);
	/* Called for each 403 response, after which the informer retries. May be NULL. */
	void (*on_forbidden)(void *user);
	/*
	 * Called after every on_change, on_synced and on_state event, for callers that recompute
	 * all their state on any change. May be NULL.
	 */
	void (*on_any)(void *user);
	void *user;
};

/*
 * Creates and starts an informer. The spec's resources and strings, except `name`, must outlive the
 * informer.
 */
struct kube_informer *kube_informer_new(struct kube_client *c,
					const struct kube_informer_spec *spec);
struct kube_informer *kube_informer_free(struct kube_informer *i); /* frees without callbacks */
/*
 * Sets the index of the first source to try, initially 0. The watch resumes from its current
 * resourceVersion in the new format, so both sources must be the same resource.
 */
void kube_informer_prefer(struct kube_informer *i, size_t source);
/* Relists and decodes every object again. Cached values remain until they are replaced. */
void kube_informer_relist(struct kube_informer *i);
/*
 * Shortens a pending backoff to 1 s after the failed request, or to the server's Retry-After if
 * that is longer. Repeated calls therefore cause at most one additional retry per second.
 */
void kube_informer_retry_soon(struct kube_informer *i);
/*
 * Returns the monotonic time at which the current watch was established, or USEC_NEVER while the
 * informer is listing, connecting or backing off.
 */
usec_t kube_informer_watching_since(const struct kube_informer *i);
/* Returns the cached objects. The informer owns the store. */
const struct kube_store *kube_informer_store(const struct kube_informer *i);
/* Reports whether the first list has completed. */
bool kube_informer_is_synced(const struct kube_informer *i);
/*
 * Reports whether the last request has failed. A request that hangs or is throttled (429) fails
 * after 30 s. A list whose pages are arriving has not failed, although kube_informer_error() keeps
 * an earlier error until the list is complete.
 */
bool kube_informer_has_failed(const struct kube_informer *i);
/* Returns the current list or watch error, or NULL. */
const char *kube_informer_error(const struct kube_informer *i);
/* Reports whether that error keeps the first list from completing. */
bool kube_informer_cannot_sync(const struct kube_informer *i);
/* Reports whether that error is a 403. */
bool kube_informer_is_forbidden(const struct kube_informer *i);
/* Reports whether the server serves none of the sources, usually because a CRD is missing. */
bool kube_informer_is_not_served(const struct kube_informer *i);

#endif
