/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Internals of the list and watch state machine, shared by watch.c, watch_request.c and apply.c.
 */
#ifndef LIB_KUBE_CACHE_WATCH_IMPL_H
#define LIB_KUBE_CACHE_WATCH_IMPL_H

#include "lib/kube/cache/continuity.h"
#include "lib/kube/cache/watch.h"

struct json_object;
struct json_tokener;
struct pb_message;

struct kube_watch {
	struct kube_informer_spec spec;
	char *name_selector; /* the field selector for spec.name, or NULL */
	struct kube_watch_hooks hooks;
	struct kube_store *store;
	size_t source; /* index in spec.sources */
	/*
	 * `first` is the index of the first source to try. kube_watch_tick() sets `first` to
	 * `preferred`.
	 */
	size_t first, preferred;
	bool relist; /* relist at the next tick */
	enum kube_watch_state state;
	usec_t due;           /* when KUBE_WATCH_WAIT ends */
	usec_t last_byte;     /* when the request was sent or data last arrived */
	bool must_list;       /* the next request is a list */
	bool sent;            /* the current request has been issued */
	bool must_stop;       /* the issued request must be canceled */
	usec_t probe_started; /* when the pending probe started; 0 if none */
	bool must_probe;
	bool checks_version; /* the pending probe is a version check (continuity.h) */
	bool synced;
	struct kube_continuity continuity;
	bool distrusts_versions; /* the current list may come from a restored etcd */
	size_t replicas;

	/* The in-flight request. */
	int status;              /* 0 until the headers arrive */
	usec_t retry_after;      /* 0 when absent */
	usec_t started_at;       /* when the headers arrived */
	usec_t duration;         /* the watch's timeoutSeconds */
	struct err abort_reason; /* why the client aborted the request, or "" */
	bool resumable;          /* the aborted watch can resume without a relist */
	bool expired;            /* the server has rejected the watch's resourceVersion */
	struct buf error_body;
	struct buf path;

	struct kube_page page;
	struct kube_frame frame;
	struct json_tokener *tokener; /* for watch events */
	char *resource_version;       /* the version from which the watch resumes */
	char *continue_token;         /* NULL for the first page */

	unsigned failures;     /* number of consecutive failed requests */
	bool previous_expired; /* the previous watch ended with `expired` */
	usec_t backoff_max;
	usec_t not_served; /* the backoff while the kind is not served, otherwise 0 */
	char *error;       /* NULL when healthy */
	bool forbidden;    /* The last failure was a 403. */
	bool failed;       /* See kube_informer_has_failed(). */
	/* when an unbroken series of 429 responses becomes a failure, or USEC_NEVER */
	usec_t throttle_deadline;
};

/* Sets w->path for the next list, watch or probe request. */
void kube_watch_build_path(struct kube_watch *w);
/* Decodes a list item or Table row, updates the store and runs the change callbacks. */
void kube_watch_apply_item(struct kube_watch *w, struct json_object *item);
/* Applies one JSON watch event. Returns false and sets err for invalid JSON or an ERROR event. */
bool kube_watch_apply_line(struct kube_watch *w, const char *line, size_t len, struct err *err);
/* Returns the current source's protobuf schema, or NULL if it uses JSON. */
const struct pb_message *kube_watch_message(const struct kube_watch *w);
/* A pb_consume_fn that applies one protobuf watch event. */
size_t kube_watch_consume_event(void *user, const uint8_t *data, size_t len, struct err *err);
/*
 * Deletes the stored objects that the completed list did not contain, and marks the watch as
 * synced.
 */
void kube_watch_apply_list_end(struct kube_watch *w);
/* Reports whether a Status rejects the resourceVersion as too old or too large. */
bool kube_watch_is_expired(struct json_object *status);
void kube_watch_log(struct kube_watch *w, enum kube_watch_level level, const char *key,
		    const char *message);

#endif
