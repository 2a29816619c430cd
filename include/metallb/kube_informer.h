/*
 * Keeps a store equal to what the API server has of one kind: lists in pages, watches, resumes,
 * backs off, lists again after 410 without forgetting, and tells of every change. What it knows
 * stays known through every failure.
 *
 * All callbacks run from the loop. An informer may be freed inside none of its own callbacks.
 */
#ifndef METALLB_KUBE_INFORMER_H
#define METALLB_KUBE_INFORMER_H

#include "metallb/err.h"
#include "metallb/kube.h"
#include "metallb/kube_store.h"

struct kube_client;
struct kube_informer;

/*
 * Make the caller's struct of a JSON object (freed right after). NULL with a reason in err: the
 * object is malformed; it is logged with its key, and what was known of it stays. NULL without a
 * reason (err->msg empty): not of interest; it is treated as absent.
 */
typedef void *(*kube_decode_fn)(struct json_object *object, struct err *err);

/* The object itself, for kinds that have no struct; to be freed by kube_free_json. */
void *kube_decode_json(struct json_object *object, struct err *err);
void kube_free_json(void *value);

/* One way to get the objects. */
struct kube_source {
	const struct kube_resource *resource;
	kube_decode_fn decode;
	/* Take Services, EndpointSlices and Nodes as protobuf, if the server can. decode() sees no
	 * difference, but only what the kind's struct holds. */
	bool protobuf;
	/* One more, in addition to the spec's; a server that refuses it gets the next source. */
	const char *field_selector;
	/* As rows of a table (kubectl get): cells, and the object's metadata unless `bare`. The row
	 * is made an object first, a new reference; a server without tables sends the object
	 * itself, so this gets both. */
	bool as_row, bare;
	struct json_object *(*object_of)(struct json_object *item);
	/* Take over from what was known what this source does not tell; or NULL. */
	void (*complete)(void *after, const void *before);
	/* Items of a list without any of these texts are of no interest, and need not be parsed. */
	const char *const *marks; /* NULL-terminated, or NULL */
	/* A list may be as old as the server's cache: less work for it than asking etcd. */
	bool any_age;
	/* Too much to be watched: events come by the first source, which is of the same resource.
	 */
	bool list_only;
};

#define KUBE_SOURCES_MAX 4

struct kube_informer_spec {
	/* The first source that the server serves is used (EndpointSlice v1, v1beta1, Endpoints);
	 * none served: reported as an error, tried again, soon at first, then every 30 s. */
	struct kube_source sources[KUBE_SOURCES_MAX];
	size_t n_sources;
	const char *ns;                              /* NULL = all */
	const char *label_selector, *field_selector; /* or NULL */
	bool may_lack;                               /* no warning without the kind, or the right */
	uint32_t page; /* so many objects in each answer to a list; 0: 500 */
	void (*free_value)(void *value);
	struct kube_store *store; /* to be filled, borrowed; NULL: one of its own */
	unsigned part;            /* 1: another informer fills the store, too, with other objects */
	/*
	 * One change: before NULL = new, after NULL = gone. The store is already changed; before is
	 * freed afterwards. An object that was deleted and made again while we could not see it
	 * comes as an update. Objects that did not change between two lists cause no call. May be
	 * NULL.
	 */
	void (*on_change)(void *user, const char *key, void *before, void *after);
	/* Once, after the first complete list (its changes have been told before). May be NULL. */
	void (*on_synced)(void *user);
	/* The state of the connection changed: error is NULL when all is well again, else the
	 * reason (it has been logged). May be NULL. */
	void (*on_state)(void *user, const char *error);
	/* After each of these: for those that look at everything again. May be NULL. */
	void (*on_any)(void *user);
	void *user;
};

/* Starts at once. Strings and resources are borrowed for the informer's life. */
struct kube_informer *kube_informer_new(struct kube_client *c,
					const struct kube_informer_spec *spec);
struct kube_informer *kube_informer_free(struct kube_informer *i); /* frees the values silently */
/*
 * A value from before this process started, for as long as there is no list: the first list keeps
 * it, when it has the same version, replaces it or takes it out. The value is the informer's.
 */
void kube_informer_restore(struct kube_informer *i, const char *key, void *value, const char *uid,
			   const char *resource_version);
/* The source to begin with from now on, 0 at the start. Sources of one resource: the watch goes on
 * where it is, and what comes by it is read so. */
void kube_informer_prefer(struct kube_informer *i, size_t source);
/* Decode all objects anew. What is known stays until then. */
void kube_informer_list_again(struct kube_informer *i);
/* Ends the backoff if the informer is waiting to retry. */
void kube_informer_retry(struct kube_informer *i);
/* Returns the resourceVersion up to which it has received changes, or 0 if unknown. */
uint64_t kube_informer_position(const struct kube_informer *i);
/* The server is answering its request. */
bool kube_informer_is_reached(const struct kube_informer *i);
const struct kube_store *kube_informer_store(const struct kube_informer *i);
bool kube_informer_is_synced(const struct kube_informer *i);
/* Why it is not up to date now, or NULL. */
const char *kube_informer_error(const struct kube_informer *i);
/* The server has none of the sources' kinds: a CRD is missing. */
bool kube_informer_is_not_served(const struct kube_informer *i);
/* The index in spec->sources now in use. */
size_t kube_informer_source(const struct kube_informer *i);

#endif
