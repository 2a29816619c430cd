/*
 * The cluster cache: decoded objects by kind and key. It is filled by informers (world_watch.h),
 * from a snapshot file, or directly by the caller. Readers work the same way in each case. No I/O.
 */
#ifndef METALLB_WORLD_H
#define METALLB_WORLD_H

#include "metallb/config.h"
#include "metallb/kube_informer.h"
#include "metallb/multimap.h"

struct world;

/*
 * A subscription: which objects of a kind to cache, and in how much detail. A kind may appear
 * twice, for one object (`only`) and for the rest (`except`). Strings must outlive the cache.
 */
struct world_want {
	enum api_kind kind;
	const char *ns;             /* NULL: all namespaces */
	const char *label_selector; /* or NULL */
	const char *only, *except;  /* an object name to select or exclude, or NULL */
	/* An optional field selector, dropped if an older server rejects it. */
	const char *narrow;
	/*
	 * Watch Nodes in Table format, about a tenth of the full size: metadata, readiness and the
	 * first address of each type. world_watch_set_brief(false) switches to full objects.
	 */
	bool brief;
	/*
	 * Like `as_table`, but without metadata other than the name, about a fortieth of the full
	 * size. To get all addresses, call world_watch_set_brief(false) and
	 * world_watch_list_again().
	 */
	bool bare;
	/* Fetch full Nodes only in lists, and keep watching in Table format. */
	bool listed;
	kube_decode_fn decode; /* NULL selects api_decode() */
	/* A substring prefilter, or NULL; see struct kube_source. */
	const char *const *marks;
	bool optional; /* not required for the cache to be synced */
	bool may_lack; /* as in kube_informer_spec */
	uint32_t page; /* as in kube_informer_spec */
};
/* A kube_decode_fn that keeps only Services of type LoadBalancer. */
void *world_decode_balancer(struct json_object *json, struct err *err);
extern const char *const world_balancer_marks[];

struct world_spec {
	const struct world_want *wants;
	size_t n_wants;
	/* The only cached Secret is the operator's copy of the BGP passwords (passwords.h). */
	bool has_password_copies;
	/* Called after each cache update, as in kube_informer_spec. `before` is freed afterward. */
	void (*on_change)(void *user, enum api_kind kind, const char *key, void *before,
			  void *after);
	/* Called after a snapshot is restored, and when all required kinds have been listed. */
	void (*on_synced)(void *user);
	void *user;
	/* Called when a kind has been listed. May be NULL. */
	void (*on_listed)(void *user, enum api_kind kind);
};

struct world *world_new(const struct world_spec *spec);
struct world *world_free(struct world *w); /* Accepts and returns NULL. */

/* ---- updates ---- */

/* Adds or replaces an object and takes ownership of it. */
void world_put(struct world *w, struct api_object *obj);
void world_remove(struct world *w, enum api_kind kind, const char *key);
/* Records that one of the kind's subscriptions has completed its initial list. */
void world_set_listed(struct world *w, enum api_kind kind, usec_t now);
/* Marks the current content as a complete snapshot from a previous run. */
void world_set_restored(struct world *w);

/* ---- queries ---- */

/* Returns the kind's store, which is empty for a kind that is not cached. */
const struct kube_store *world_store(const struct world *w, enum api_kind kind);
/* Returns an object, borrowed until it changes, or NULL. */
void *world_find(const struct world *w, enum api_kind kind, const char *ns, const char *name);
/* Reports whether all required kinds have been listed or restored. */
bool world_is_synced(const struct world *w);
bool world_is_listed(const struct world *w, enum api_kind kind); /* or restored */
bool world_has_list(const struct world *w, enum api_kind kind);  /* from the API server */
/* Reports whether any required kind still comes from the snapshot. */
bool world_is_stale(const struct world *w);
/* Returns true while the cache mixes snapshot and live data, up to 5 s after the first list. */
bool world_is_mixed(const struct world *w, usec_t now);

/*
 * Returns the EndpointSlices, ServiceL2Statuses or ServiceBGPStatuses of the Service
 * "namespace/name". The list is valid until the cache changes.
 */
struct multimap_list world_of_service(const struct world *w, enum api_kind kind,
				      const char *service);
/* Returns the key of the Service that the object belongs to, or NULL. The caller frees it. */
char *world_service_of(const struct api_object *obj);

/* Collects the input for config_build(). The arrays are in `a`; the objects are borrowed. */
void world_objects(const struct world *w, struct arena *a, struct objects *out);
/* Reports whether a BGPPeer references a Secret that the operator has not copied yet. */
bool world_awaits_passwords(const struct world *w);
bool world_has_password_copies(const struct world *w);

const struct kube_resource *world_resource(enum api_kind kind);
/* Returns a hash of the UID and resourceVersion, or 0 if there is no resourceVersion. */
uint64_t world_version(const struct meta *meta);

/* Reports whether Node labels with this key are available; see world_watch_read_labels(). */
bool world_has_labels(const struct world *w, const char *key);

/* ---- for world_watch.c ---- */

#define WORLD_LABELS_MAX 8 /* concurrent label watches */

/*
 * Registers a watch for Nodes with this label key, or all Nodes for "", and fills in its informer
 * spec. Returns the watch's index, or SIZE_MAX if the limit is reached.
 */
size_t world_labels_add(struct world *w, const char *key, struct kube_informer_spec *out);
void world_labels_remove(struct world *w, size_t i);           /* free the informer first */
const char *world_labels_key(const struct world *w, size_t i); /* NULL: none */
/* Handlers for a label watch's on_change and on_synced. */
void world_labels_changed(struct world *w, const char *name);
void world_labels_listed(struct world *w, size_t i);

/* Fills in the informer spec for subscription i, except callbacks. Returns false past the end. */
bool world_informer_spec(const struct world *w, size_t i, enum api_kind *kind,
			 struct kube_informer_spec *out);
/* Returns the index of the subscription that covers the object, or SIZE_MAX. */
size_t world_want_of(const struct world *w, const struct api_object *obj);
bool world_want_is_brief(const struct world *w, size_t i);
/* Returns the kube_informer_prefer() index for Table rows or full objects. */
size_t world_brief_source(bool brief);
/* Updates the indexes and calls on_change after the kind's store has changed. */
void world_changed(struct world *w, enum api_kind kind, const char *key, void *before, void *after);

/* MetalLB's labels on ServiceL2Status and ServiceBGPStatus. */
#define WORLD_LABEL_NODE      "metallb.io/node"
#define WORLD_LABEL_SERVICE   "metallb.io/service-name"
#define WORLD_LABEL_NAMESPACE "metallb.io/service-namespace"

#endif
