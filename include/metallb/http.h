/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Asynchronous HTTP client on libcurl, with HTTP/2 multiplexing, connection reuse and TLS
 * verification.
 *
 * Callbacks run from the event loop, never from http_start() or http_cancel(). A call handle is
 * invalid after on_done or http_cancel().
 */
#ifndef METALLB_HTTP_H
#define METALLB_HTTP_H

#include <stddef.h>
#include <stdint.h>

#include "metallb/clock.h"
#include "metallb/err.h"

struct ev_loop;
struct http;
struct http_call;

#define HTTP_BODY_MAX      ((size_t)64 << 20) /* limit for a buffered response */
#define HTTP_IN_FLIGHT_MAX 32 /* concurrent non-streaming requests; the rest queue */
/* Low-priority requests stay queued while at least this many requests are in flight. */
#define HTTP_LOW_PRIORITY_MAX 8
#define HTTP_CONNECT_TIMEOUT  (10 * USEC_PER_SEC)
/*
 * After http_fail_fast(), the kernel fails a connection whose data or keepalives stay
 * unacknowledged for this long. An HTTP/2 PING restarts that timeout, so a dead peer can take twice
 * as long.
 */
#define HTTP_FAIL_FAST_TIMEOUT (4 * USEC_PER_SEC)

/* Strings are copied, and NULL means unset. Files are reloaded when they change. */
struct http_options {
	const char *user_agent;
	/*
	 * The Unix socket of a `kubectl proxy`, and the server behind it, which errors name. A
	 * request that the proxy cannot forward ends with an error, not with the proxy's status
	 * 500.
	 */
	const char *socket, *socket_server;
	const char *tls_server_name;   /* instead of the URL's host, for SNI and verification */
	const char *proxy_url;         /* NULL: connect directly, whatever the environment says */
	const char *ca_file, *ca_data; /* If both are NULL, the system CAs are used. */
	const char *cert_file, *cert_data;
	const char *key_file, *key_data;
	const char *token, *token_file; /* sent only with TLS */
	const char *headers;            /* extra newline-terminated "NAME: VALUE" lines */
	bool insecure;                  /* do not verify the server */
};

struct http_head {
	int status;
	usec_t retry_after;  /* 0 when absent */
	const char *warning; /* text of the first Warning header, or NULL */
};

struct http_result {
	int status;          /* 0 if there was no response */
	const char *error;   /* NULL if the response is complete */
	usec_t retry_after;  /* 0 when absent */
	const char *warning; /* text of the first Warning header, or NULL */
	int64_t date;        /* Date header in Unix seconds; 0 when absent */
	const char *body;    /* NUL-terminated, borrowed; NULL when streamed */
	size_t body_len;
};

struct http_request {
	const char *method; /* "GET", "POST", ... */
	const char *url;
	const char *content_type; /* media type of `body`; NULL: application/json */
	const char *accept;       /* NULL: application/json */
	const char *body;         /* copied; NULL = none */
	size_t body_len;
	usec_t total_timeout; /* 0 = none */
	bool urgent;          /* bypasses the queue (Lease renewals) */
	bool low_priority;    /* yields to other requests; for Events */
	bool large_reply;     /* uses the connection of the streams, so as not to delay others */
	bool http1;           /* uses HTTP/1.1, and thus a connection of its own */
	/*
	 * Batch socket reads under high load (see lib/kube/client/read_batch.h). Requires on_data.
	 */
	bool batch_reads;
	/*
	 * If set, receives the body in chunks instead of buffering it. Returning false fails the
	 * call.
	 */
	bool (*on_data)(void *user, const void *data, size_t len);
	/* Called once before the first on_data. May be NULL. */
	void (*on_head)(void *user, const struct http_head *head);
	void (*on_done)(void *user, const struct http_result *end);
	void *user;
};

/*
 * Creates a client and ignores SIGPIPE process-wide. Returns NULL and sets err if libcurl fails to
 * initialize or a credential file is unreadable or invalid.
 */
struct http *http_new(struct ev_loop *loop, const struct http_options *options, struct err *err);
/*
 * Frees the client and cancels all calls without running their callbacks. Must not be called from a
 * callback.
 */
struct http *http_free(struct http *h);
/*
 * Makes new connections fail after 4 to 8 s without a reply from the server's kernel instead of at
 * least 25 s, and after 1 s without a reply to the SYN. For programs that retry every request.
 */
void http_fail_fast(struct http *h);
/*
 * Returns the server's current time in Unix seconds, based on the Date header of its last
 * successful response, or 0 if there was none.
 */
int64_t http_server_time(const struct http *h);
/* Starts or queues a request. Never returns NULL; errors are reported to on_done. */
struct http_call *http_start(struct http *h, const struct http_request *request);
/* Cancels a call without running its callbacks. Accepts and returns NULL. */
struct http_call *http_cancel(struct http_call *call);
/* Like http_cancel(), but for a hung connection: later requests use new connections. */
struct http_call *http_abandon(struct http_call *call);

#endif
