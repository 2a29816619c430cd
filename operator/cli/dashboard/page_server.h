/*
 * A minimal HTTP server for the dashboard, bound to the loopback interface. It does not use
 * lib/serve, because libwebsockets loads its libev support as a shared library and kubectl-metallb
 * is statically linked.
 */
#ifndef CLI_DASHBOARD_PAGE_SERVER_H
#define CLI_DASHBOARD_PAGE_SERVER_H

#include <stdint.h>

#include "metallb/buf.h"
#include "metallb/err.h"

struct ev_loop;
struct page_server;
struct page_client;

struct page_server_spec {
	uint16_t port; /* 0 selects a free port */
	/* Must respond with page_reply() or page_stream(). `query` is percent-decoded. */
	void (*on_request)(void *user, struct page_client *c, const char *path, const char *query);
	void *user;
};

/* Starts listening on 127.0.0.1. Returns NULL and sets `err` on failure. */
struct page_server *page_server_new(struct ev_loop *loop, const struct page_server_spec *spec,
				    struct err *err);
struct page_server *page_server_free(struct page_server *s); /* Accepts NULL. */
/* Returns the base URL (borrowed), including the secret token that every request needs. */
const char *page_server_url(const struct page_server *s);

/* Queues a response with Content-Type `type`. The body is copied. */
void page_reply(struct page_client *c, int status, const char *type, const char *body, size_t len);
/* Responds with a stream of server-sent events. `data` is the first event. */
void page_stream(struct page_client *c, const char *data);
/* Sends an event to all open streams. `data` must not contain a newline. */
void page_send(struct page_server *s, const char *data);

#endif
