/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Listener, connection and request state. Private to lib/serve.
 */
#ifndef SERVE_HTTPS_H
#define SERVE_HTTPS_H

#include <ev.h>
#include <libwebsockets.h>

#include "lib/serve/scheduler.h"
#include "lib/serve/tls.h"
#include "metallb/list.h"
#include "metallb/serve.h"

struct serve {
	struct ev_loop *loop;
	struct lws_context *lws; /* libwebsockets context with one virtual host */
	struct lws_vhost *vhost;
	char *name;
	const struct serve_route *routes;
	size_t n_routes;
	const struct serve_header *headers;
	ev_prepare prepare; /* runs serve_poll_prepare() if serve_options.no_plugin is set */
	struct serve_tls tls;
	bool is_tls, closing;
	struct tls_identity *identity;
	SSL_CTX *unused_client_ctx; /* see the workarounds in https.c; NULL without TLS */
	unsigned max_connections;
	size_t max_body;
	usec_t header_timeout, body_timeout, reply_timeout;

	struct ev_io accept[SERVE_ADDRESSES_MAX]; /* one per listening socket */
	size_t n_accept;
	struct ev_timer sweep, retry;
	uint16_t port;

	struct scheduler scheduler; /* schedules new connections and handlers */
	struct ev_timer task_timer; /* fires when the next task is due */
	struct list conns;          /* struct conn, oldest first */
	unsigned n_conns;
	struct conn *adopting; /* the connection that libwebsockets is adopting */
	size_t n_requests;     /* requests with a connected client */
	unsigned n_large;      /* large bodies being received or handled */
};

struct conn {
	struct list link;
	struct serve *serve;
	struct task_source *source;
	struct task task; /* the task that passes the socket to libwebsockets */
	int fd;           /* the socket; -1 once libwebsockets has taken it over */
	struct lws *wsi;  /* libwebsockets' handle; NULL until the library takes over the socket */
	usec_t deadline;  /* when to close the connection if no request is in progress */
	ev_io io;         /* watches the socket if serve_options.no_plugin is set */
	struct serve_request *request;
	bool used;   /* The connection has received a request, and accepts no second one. */
	bool killed; /* closing; libwebsockets is still flushing */
};

enum stage {
	STAGE_BODY,    /* receiving the body; the server owns the request */
	STAGE_QUEUED,  /* queued for the handler; the server owns the request */
	STAGE_HANDLER, /* the handler owns the request */
	STAGE_REPLY,   /* sending the response; the server owns the request */
};

struct serve_request {
	struct serve *serve; /* NULL once the connection is closed */
	struct conn *conn;   /* NULL once the connection is closed */
	struct lws *wsi;     /* NULL once the connection is closed */
	struct task task;
	const struct serve_route *route;
	enum stage stage;
	usec_t deadline;
	/* The response status. In STAGE_BODY, 0 or the error to send after draining the body. */
	int status;
	char *path, *authorization;
	struct ip source;
	struct buf body;
	size_t body_left; /* Bytes of the Content-Length that have not arrived. */
	/*
	 * Since `started_at`, the request has held one of the SERVE_LARGE_MAX slots for bodies
	 * larger than SERVE_BODY_SMALL.
	 */
	bool is_large;
	usec_t started_at;
	bool awaits_slot; /* Reading is paused until a slot for a large body is free. */
	void *state;      /* see serve_request_set_state() */
	void (*free_state)(void *state);

	const char *content_type;
	struct buf out;
	size_t sent;
	bool head_sent;
	bool is_stream; /* Server-sent events: the response never ends. */
};

/* ---- the request lifecycle (request.c); these functions never close a connection ---- */

/* Creates the connection's request, copying `len` bytes of the URL path. */
struct serve_request *request_new(struct conn *conn, const char *path, size_t len);
/* Validates the headers. Call request_body_end() when the body is complete. */
void request_start(struct serve_request *r);
/*
 * Adds received bytes to the body and returns true if the body is complete. Discards bytes beyond
 * the Content-Length, which libwebsockets 4.3 delivers as part of the body.
 */
bool request_body(struct serve_request *r, const void *data, size_t len);

/*
 * Queues a fully received request for its handler, or sends the error response if the request's
 * headers were rejected.
 */
void request_body_end(struct serve_request *r);
/* Rejects a request in STAGE_BODY with an HTTP error status. */
void request_reject(struct serve_request *r, int status);
/* Writes response data to a writable socket. Returns 1 when done, 0 if not, or -1 on error. */
int request_write(struct serve_request *r);
/* Detaches the request from its connection and frees it, unless a handler owns it. */
void request_detach(struct serve_request *r);

/* Rearms the scheduler's timer. Call after changing `scheduler`. */
void serve_schedule(struct serve *s);
/* Closes the connection. With unsent data, libwebsockets may need another loop iteration. */
void conn_kill(struct conn *c);
/* Updates the connections' I/O watchers before the event loop blocks (poll.c). */
void serve_poll_prepare(struct ev_loop *loop, ev_prepare *w, int revents);

#endif
