/*
 * Inside lib/serve: what a listener, a connection and a request are made of.
 */
#ifndef SERVE_HTTPS_H
#define SERVE_HTTPS_H

#include <ev.h>
#include <libwebsockets.h>

#include "metallb/list.h"
#include "metallb/serve.h"
#include "tls.h"
#include "turns.h"

struct serve {
	struct ev_loop *loop;
	struct lws_context *lws; /* with one virtual host */
	struct lws_vhost *vhost;
	char *name;
	const struct serve_route *routes;
	size_t n_routes;
	struct serve_tls tls;
	bool is_tls, ending;
	struct tls_identity *identity;
	unsigned max_connections;
	size_t max_body;
	usec_t head_timeout, body_timeout, reply_timeout;

	struct ev_io accept[SERVE_ADDRESSES_MAX]; /* each on a socket of its own */
	size_t n_accept;
	struct ev_timer sweep, retry;
	uint16_t port;

	struct turns turns;   /* connections to be taken up, requests for their handlers */
	struct ev_timer turn; /* the next one's */
	struct list conns;    /* struct conn, oldest first */
	unsigned n_conns;
	struct conn *adopting; /* not yet known to be libwebsockets' */
	size_t n_requests;     /* that have a client */
	unsigned n_large;      /* large bodies that are held or coming */
};

struct conn {
	struct list link;
	struct serve *serve;
	struct turn_source *source;
	struct turn turn; /* to be handed to libwebsockets */
	int fd;           /* until then; -1 */
	struct lws *wsi;  /* from then on */
	usec_t deadline;  /* while it has no request */
	struct serve_request *request;
	bool used;   /* for its request */
	bool killed; /* told to close; libwebsockets is still flushing */
};

enum stage {
	STAGE_BODY,    /* the body is coming; the server owns the request */
	STAGE_TURN,    /* it waits for its turn with the handler; the server owns it */
	STAGE_HANDLER, /* the handler owns it */
	STAGE_REPLY,   /* the answer is going out; the server owns it */
};

struct serve_request {
	struct serve *serve; /* NULL once the server is gone */
	struct conn *conn;   /* NULL once the client is gone */
	struct lws *wsi;     /* likewise */
	struct turn turn;
	const struct serve_route *route;
	enum stage stage;
	usec_t deadline;
	int status; /* of the answer; while the body comes: 0, or the refusal that waits for its end
		     */
	char *path, *authorization;
	struct ip source;
	struct buf body;
	size_t body_left; /* Bytes of the Content-Length that have not arrived. */
	bool is_large;    /* counts among n_large, since `began` */
	usec_t began;
	bool is_held; /* its large body has to wait */
	void *state;  /* the handler's */
	void (*free_state)(void *state);

	const char *content_type;
	struct buf out;
	size_t sent;
	bool head_sent;
};

/* request.c: what happens to a request; none of these close a connection. */
struct serve_request *request_new(struct conn *conn, const char *path, size_t len);
/* Look at the header. The end of a body is told by request_body_end(). */
void request_start(struct serve_request *r);
/*
 * Adds received bytes to the body and returns true if the body is complete. Discards bytes beyond
 * the Content-Length, which libwebsockets 4.3 delivers as part of the body.
 */
bool request_body(struct serve_request *r, const void *data, size_t len);
void request_body_end(struct serve_request *r);
/* Answer a request that is still in STAGE_BODY with an error. */
void request_refuse(struct serve_request *r, int status);
/* The socket takes data. 0: go on, 1: the answer is complete, -1: the connection is of no use. */
int request_write(struct serve_request *r);
/* The client is gone. Frees it unless a handler has it. */
void request_detach(struct serve_request *r);

/* https.c: something waits in `turns`. */
void serve_look(struct serve *s);

#endif
