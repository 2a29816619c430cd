/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Asynchronous requests to the API server. Each callback runs exactly once, from the event loop,
 * unless the call is canceled or the client is freed. There is no client-side rate limit; the
 * client relies on API Priority and Fairness.
 */
#ifndef METALLB_KUBE_CLIENT_H
#define METALLB_KUBE_CLIENT_H

#include "metallb/clock.h"
#include "metallb/err.h"
#include "metallb/kube.h"
#include "metallb/kube_config.h"

struct ev_loop;
struct http;
struct kube_client;
struct kube_call;

#define KUBE_REQUEST_TIMEOUT (30 * USEC_PER_SEC)

/* Valid only during the callback. Use json_object_get() to retain the body. */
struct kube_result {
	bool ok;    /* a 2xx response with a valid body */
	int status; /* HTTP status; 0 if there was no response */
	/* The next three fields describe the failure if `ok` is false. */
	const char *reason;  /* Status.reason: "NotFound", "Conflict", ...; "" when there is none */
	const char *message; /* error text for logs, with the verb and resource */
	usec_t retry_after;  /* Retry-After header; 0 when absent */
	/* The object, the list or the Status; NULL when there is no readable body. */
	struct json_object *body;
	const char *text; /* the raw body, NUL-terminated; may be NULL */
	size_t text_len;
	const char *warning; /* the server's Warning header, or NULL */
	int64_t date;        /* Date header in Unix seconds; 0 when absent */
	/*
	 * The token for the next page, or "" on the last page. NULL unless the request is a list
	 * with on_item.
	 */
	const char *continue_token;
};

/* Reports whether the result is a 403 from authorization, not from an admission policy or quota. */
bool kube_result_lacks_permission(const struct kube_result *result);

typedef void (*kube_done_fn)(void *user, const struct kube_result *result);

/*
 * Creates a client with the User-Agent "<program>/<version>". Keeps no reference to config. Returns
 * NULL and sets err if the credentials are unreadable or invalid.
 */
struct kube_client *kube_client_new(struct ev_loop *loop, const struct kube_config *config,
				    const char *program, struct err *err);
/*
 * Frees the client and cancels all calls without running their callbacks. Free informers, recorders
 * and leases first. Must not be called from a callback.
 */
struct kube_client *kube_client_free(struct kube_client *c);
struct ev_loop *kube_client_loop(const struct kube_client *c);
/* Returns the underlying HTTP client, which `c` owns. */
struct http *kube_client_http(const struct kube_client *c);

/*
 * Sets the number of replicas of this program that connect to the API server. Informer backoff
 * scales with this number to avoid a thundering herd after an outage.
 */
void kube_client_set_replicas(struct kube_client *c, size_t n);
/*
 * Makes the client repeat a request that gets status 429 with Retry-After, within
 * KUBE_REQUEST_TIMEOUT. For programs that have no retries of their own.
 */
void kube_client_honor_retry_after(struct kube_client *c);

/*
 * The functions below each start one request and copy its JSON body, if any. If `done` is NULL, the
 * result is discarded and failures are logged.
 */
struct kube_call *kube_client_get(struct kube_client *c, const struct kube_ref *ref,
				  kube_done_fn done, void *user);
struct kube_list_options {
	const char *label_selector, *field_selector; /* or NULL */
	unsigned limit;                              /* 0 disables pagination */
	const char *continue_token;                  /* or NULL */
	/*
	 * List from the API server's watch cache (resourceVersion=0), which may be stale and
	 * ignores `limit`. Has no effect with a continue token.
	 */
	bool allow_stale;
	/*
	 * If set, receives each item (borrowed) on arrival, and the response may have any size. A
	 * successful result has a continue_token instead of a body. on_item must not start or
	 * cancel calls.
	 */
	void (*on_item)(void *user, struct json_object *item);
	/* Prefer protobuf, which limits the items to the fields in api.h. Requires on_item. */
	bool protobuf;
};
/* Lists one page of the collection that `ref` names. `options` may be NULL. */
struct kube_call *kube_client_list(struct kube_client *c, const struct kube_ref *ref,
				   const struct kube_list_options *options, kube_done_fn done,
				   void *user);
/* Creates an object from the JSON `body` with a POST request. */
struct kube_call *kube_client_create(struct kube_client *c, const struct kube_ref *ref,
				     const char *body, kube_done_fn done, void *user);
/* Like kube_client_create(), with dryRun=All: runs admission but persists nothing. */
struct kube_call *kube_client_create_dry_run(struct kube_client *c, const struct kube_ref *ref,
					     const char *body, kube_done_fn done, void *user);
/*
 * Replaces an object with a PUT request. Fails with 409 Conflict if metadata.resourceVersion in
 * `body` is outdated.
 */
struct kube_call *kube_client_update(struct kube_client *c, const struct kube_ref *ref,
				     const char *body, kube_done_fn done, void *user);

enum kube_patch { KUBE_PATCH_MERGE, KUBE_PATCH_JSON, KUBE_PATCH_STRATEGIC, KUBE_PATCH_APPLY };
struct kube_patch_options {
	const char *field_manager; /* required for APPLY */
	bool force;                /* APPLY only */
};
/* Patches an object. `options` may be NULL. */
struct kube_call *kube_client_patch(struct kube_client *c, const struct kube_ref *ref,
				    enum kube_patch type, const char *body,
				    const struct kube_patch_options *options, kube_done_fn done,
				    void *user);
/*
 * Creates an object with server-side apply. Unlike with kube_client_create(), RBAC can restrict the
 * request by resourceNames. Fails with 409 if the object exists with conflicting values.
 */
struct kube_call *kube_client_create_named(struct kube_client *c, const struct kube_ref *ref,
					   const char *body, kube_done_fn done, void *user);
/* Deletes an object. `uid` is a precondition, or NULL. */
struct kube_call *kube_client_delete(struct kube_client *c, const struct kube_ref *ref,
				     const char *uid, kube_done_fn done, void *user);
/* GETs any path, such as "/readyz". A non-JSON response is accepted, with result->body NULL. */
struct kube_call *kube_client_get_path(struct kube_client *c, const char *path, kube_done_fn done,
				       void *user);
/* Cancels a call without its callback; the server may still execute it. Returns NULL. */
struct kube_call *kube_client_cancel(struct kube_call *call);

#endif
