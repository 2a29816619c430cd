/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The HTTP client's state, shared by http.c (calls) and http_pool.c (connections).
 */
#ifndef LIB_KUBE_CLIENT_HTTP_IMPL_H
#define LIB_KUBE_CLIENT_HTTP_IMPL_H

#include <curl/curl.h>
#include <ev.h>

#include "lib/kube/client/http_access.h"
#include "lib/kube/client/read_batch.h"
#include "metallb/buf.h"
#include "metallb/http.h"
#include "metallb/list.h"

#define SPARE_HANDLES 4 /* idle libcurl handles kept for reuse; 37 kB each */

/*
 * How the kernel detects a dead peer. TCP keepalives start after `idle_s`, and the connection fails
 * at the first keepalive after `timeout_ms` without a reply. The timeout also applies to
 * unacknowledged data. The peer's kernel sends the replies, so a slow server is not affected.
 */
struct liveness {
	long idle_s, interval_s;
	unsigned timeout_ms, syn_timeout_ms;
};

enum pool_kind { POOL_REQUESTS, POOL_STREAMS, POOL_KINDS };

struct pool {
	struct list in_http; /* in http.pools */
	struct http *http;
	enum pool_kind kind;
	CURLM *multi;
	ev_timer timer;
	ev_timer opening; /* While it runs, new calls stay queued. */
	ev_timer ping;
	struct list socks;
	size_t n_calls;
	size_t n_connected; /* the calls that have a connection */
};

enum call_state { CALL_QUEUED, CALL_STARTED, CALL_DONE };

struct http_call {
	struct list in_http; /* in http.queued, .low_priority, .started or .done */
	struct http *http;
	struct pool *pool;       /* set only in state CALL_STARTED */
	struct http_request req; /* the request, with strings that the call owns */
	CURL *easy;              /* set only in state CALL_STARTED */
	struct http_lists lists; /* set only in state CALL_STARTED */
	struct buf body;
	char *warning;
	char error[CURL_ERROR_SIZE];
	const char *abort_reason; /* the error for on_done, or NULL */
	usec_t retry_after;
	int64_t date; /* Date header in Unix seconds; 0 when absent */
	int status;
	int local_port; /* the local port of the call's connection, once `connected` */
	enum call_state call_state;
	bool connected;      /* The TLS handshake is complete, or an existing connection is used. */
	bool needs_pings;    /* a stream that has received an HTTP/2 response */
	bool is_hung;        /* The PINGs on its connection have timed out. */
	bool is_unforwarded; /* The response is the error text of `kubectl proxy`. */
	bool canceled;       /* canceled from a callback; http_run_deferred() frees the call */
};

struct http {
	struct ev_loop *loop;
	struct list pools, queued, low_priority, started, done;
	struct pool *current[POOL_KINDS]; /* the pools for new requests */
	size_t n_in_flight;               /* number of running non-streaming requests */
	int callback_depth;
	ev_timer work;                /* runs http_run_deferred() from the event loop */
	struct read_batch read_batch; /* read batching for `batch_reads` streams */
	struct list batched;          /* sockets that are read once per batch interval */
	ev_timer batch_timer;
	CURL *spare[SPARE_HANDLES];
	size_t n_spare;
	const struct liveness *liveness;
	struct http_access access;
	int64_t date;    /* the last Date header of a successful response; 0 if none */
	usec_t dated_at; /* when it arrived */
	bool has_canceled;
	bool shares_streams; /* POOL_STREAMS uses HTTP/2. */
};

static inline struct http_call *call_of(CURL *easy)
{
	char *private = NULL;

	curl_easy_getinfo(easy, CURLINFO_PRIVATE, &private);
	return (struct http_call *)(void *)private;
}

static inline bool is_shared(const struct pool *p)
{
	return p->kind == POOL_STREAMS && p->http->shares_streams;
}

static inline bool pool_is_current(const struct pool *p)
{
	return p == p->http->current[p->kind];
}

/* Starts queued calls and runs on_done callbacks, which may start or cancel calls. */
void http_run_deferred(struct http *h);
/* Ends the call with an error. `reason` must outlive the call. */
void http_call_fail(struct http_call *c, const char *reason);

/* Replaces the pools to force new connections. An old pool is freed after its last call. */
void http_pools_renew(struct http *h);
/* Frees the replaced pools that have no call left. */
void http_pools_sweep(struct http *h);
void http_pool_free(struct pool *p);
void http_set_user_timeout(curl_socket_t fd, unsigned ms);
/* Callbacks for timers whose `data` is the struct http. */
void http_on_work(struct ev_loop *loop, ev_timer *t, int revents);
void http_on_batch_timer(struct ev_loop *loop, ev_timer *t, int revents);

#endif
