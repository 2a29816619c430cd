/* SPDX-License-Identifier: Apache-2.0 */
/*
 * HTTP server on libwebsockets: HTTPS for webhooks and metrics, plain HTTP for health probes and
 * the dashboard.
 *
 * A `struct serve` listens on one port and dispatches from a route table. A handler receives the
 * complete request and owns it, even after the client disconnects, until it calls serve_reply().
 * The handler may reply later, but only from the same thread.
 *
 * Connections, header and body sizes, and the duration of each request stage are limited. TLS
 * handshakes and requests are scheduled fairly: the source IP that has used the least processing
 * time goes first. At the connection limit, the server closes one connection of the source IP that
 * has the most connections.
 */
#ifndef METALLB_SERVE_H
#define METALLB_SERVE_H

#include <stddef.h>
#include <stdint.h>

#include "metallb/buf.h"
#include "metallb/clock.h"
#include "metallb/err.h"
#include "metallb/ip.h"

struct ev_loop;
struct serve;
struct serve_request;

/* The request body limit in bytes. An admission request holds two objects of up to 3 MiB each. */
#define SERVE_BODY_MAX ((size_t)7 << 20)
/*
 * Bodies above this size are limited to one per source IP and SERVE_LARGE_MAX in total. Further
 * large bodies are not read until a slot is free.
 */
#define SERVE_BODY_SMALL      ((size_t)64 << 10)
#define SERVE_LARGE_MAX       8
#define SERVE_HEADER_MAX      8192 /* all headers of one request */
#define SERVE_CONNECTIONS_MAX 256
#define SERVE_AUTH_MAX        4096 /* an Authorization header */
#define SERVE_CERT_MAX        ((size_t)256 << 10)
#define SERVE_ADDRESSES_MAX   4

#define SERVE_HEADER_TIMEOUT (10 * USEC_PER_SEC) /* from accept to complete headers, with TLS */
#define SERVE_BODY_TIMEOUT   (20 * USEC_PER_SEC) /* from the headers to the end of the body */
/* The time limit for the handler to reply, and separately for sending the response. */
#define SERVE_REPLY_TIMEOUT (40 * USEC_PER_SEC)

enum serve_method { SERVE_GET, SERVE_POST };

typedef void (*serve_handler_fn)(struct serve_request *r, void *user);

struct serve_route {
	enum serve_method method;
	const char *path;         /* NULL matches any path */
	const char *content_type; /* the required media type; NULL accepts any */
	serve_handler_fn handle;
	void *user;
};

/* The parsed TLS flags; see serve_tls_parse(). */
struct serve_tls {
	int min_version; /* TLS1_2_VERSION or TLS1_3_VERSION */
	char *ciphers;   /* OpenSSL names for TLS 1.2, or NULL: the default */
	char *groups;    /* OpenSSL names of the curves, or NULL */
};

/*
 * Parses --tls-min-version ("", or VersionTLS10 to 13), --tls-cipher-suites (comma-separated
 * IANA names; no effect on TLS 1.3) and --tls-curve-preferences (comma-separated IANA group IDs).
 * Each string may be NULL. Release the result with serve_tls_fini().
 */
bool serve_tls_parse(struct serve_tls *tls, const char *min_version, const char *ciphers,
		     const char *curves, struct err *err);
void serve_tls_fini(struct serve_tls *tls);

struct serve_header {
	const char *name; /* lowercase, with a trailing colon */
	const char *value;
};

struct serve_options {
	const char *name;                 /* for logs: "webhook", "metrics", "health" */
	const char *addresses;            /* comma-separated listen IPs; NULL or "": all */
	uint16_t port;                    /* 0: ephemeral, see serve_port() */
	const struct serve_route *routes; /* kept by reference */
	size_t n_routes;
	const struct serve_tls *tls; /* copied; NULL: plain HTTP */
	unsigned max_connections;    /* 0: SERVE_CONNECTIONS_MAX */
	/* Added to every response. Borrowed and terminated by a zeroed entry; may be NULL. */
	const struct serve_header *headers;
	/*
	 * Run without libwebsockets' libev plugin, which statically linked programs cannot load.
	 * Supports only plain HTTP.
	 */
	bool no_plugin;
	/* 0 selects the SERVE_* default. */
	uint16_t max_header;
	size_t max_body;
	usec_t header_timeout, body_timeout, reply_timeout;
};

/* Starts listening. Returns 0 or -errno, with -EIO for a libwebsockets failure. */
int serve_new(struct ev_loop *loop, const struct serve_options *options, struct serve **out);
/*
 * Closes all connections and returns NULL. Requests that handlers own stay valid until
 * serve_reply(). Must not be called from a handler.
 */
struct serve *serve_free(struct serve *s);
/* Returns the TCP port on which the server listens. */
uint16_t serve_port(const struct serve *s);
/*
 * Sets the PEM certificate chain and key for new connections. TLS handshakes fail until a
 * certificate is set. On error, returns false and keeps the current certificate.
 */
bool serve_set_certificate(struct serve *s, const char *cert_pem, size_t cert_len,
			   const char *key_pem, size_t key_len, struct err *err);
bool serve_has_certificate(const struct serve *s);

/* Returns the path without the query string. */
const char *serve_request_path(const struct serve_request *r);
/* Returns the NUL-terminated body, which the request owns. `len` may be NULL. */
const char *serve_request_body(const struct serve_request *r, size_t *len);
/* Returns the Authorization header, or "". */
const char *serve_request_authorization(const struct serve_request *r);
/*
 * Returns a header's value, or "" if it is absent or the client has disconnected. `name` is as in
 * struct serve_header; SERVE_QUERY selects the percent-decoded query. The caller frees the result.
 */
#define SERVE_QUERY "uri-args"
char *serve_request_header(const struct serve_request *r, const char *name);
/* Returns the client IP. */
const struct ip *serve_request_source(const struct serve_request *r);
/* Attaches handler state that survives serve_defer() and is freed with the request. */
void serve_request_set_state(struct serve_request *r, void *state, void (*free_state)(void *state));
void *serve_request_state(const struct serve_request *r); /* NULL until the state is set */
/*
 * Returns the request to the server, which calls the handler again after `delay` or serve_wake().
 * If the client has disconnected, the request is freed instead.
 */
void serve_defer(struct serve_request *r, usec_t delay);
/* Ends the delay of all requests deferred with serve_defer(). */
void serve_wake(struct serve *s);
/*
 * Sends the response and releases the request. Takes the content of `body`, which may be NULL.
 * content_type is not copied.
 */
void serve_reply(struct serve_request *r, int status, const char *content_type, struct buf *body);
/* Like serve_reply(), with `text` as a plain-text body. */
void serve_reply_text(struct serve_request *r, int status, const char *text);
/* Like serve_reply(), but opens a stream of server-sent events. `data` is the first event. */
void serve_reply_stream(struct serve_request *r, const char *data);
/* Sends a single-line event to all streams. Disconnects clients that have fallen far behind. */
void serve_broadcast(struct serve *s, const char *data);

#endif
