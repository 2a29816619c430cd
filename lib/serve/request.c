/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Handles a request's headers, body and response. https.c owns and closes the connection.
 *
 * The body of a rejected request is drained, up to DRAIN_MAX, before the error is sent, because a
 * client that is still sending would miss the response. Bodies require Content-Length (otherwise
 * 411), because libwebsockets 4.1 does not decode chunked encoding. Only GET and POST are served.
 */
#include <assert.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>

#include "lib/serve/https.h"
#include "metallb/xalloc.h"

#define DRAIN_MAX    ((size_t)16 << 20)  /* the largest rejected body to drain */
#define WRITE_MAX    ((size_t)16 << 10)  /* bytes per write: one TLS record */
#define BACKLOG_MAX  ((size_t)256 << 20) /* buffered bytes per event stream */
#define HEAD_MAX     1024                /* bytes of response headers */
#define LENGTH_CHARS 16                  /* maximum digits in Content-Length */

static const char text_plain[] = "text/plain; charset=utf-8";

static const struct {
	int status;
	const char *text;
} error_bodies[] = {
	{400, "bad request\n"},
	{404, "not found\n"},
	{405, "method not allowed\n"},
	{408, "request timeout\n"},
	{411, "Content-Length is required\n"},
	{413, "the body is too large\n"},
	{415, "the body must be application/json\n"},
};

struct serve_request *request_new(struct conn *conn, const char *path, size_t len)
{
	struct serve_request *r = xcalloc(1, sizeof(*r));
	struct serve *s = conn->serve;

	r->serve = s;
	r->conn = conn;
	r->wsi = conn->wsi;
	r->path = xstrndup(path, len);
	r->source = conn->source->ip;
	r->deadline = clock_now() + s->body_timeout;
	s->n_requests++;
	conn->request = r;
	conn->used = true;
	return r;
}

static void request_continue(struct serve_request *r)
{
	unsigned char line[LWS_PRE + 32];
	static const char text[] = "HTTP/1.1 100 Continue\r\n\r\n";
	char expect[32];

	if (lws_hdr_copy(r->wsi, expect, sizeof(expect), WSI_TOKEN_HTTP_EXPECT) <= 0 ||
	    strcasecmp(expect, "100-continue") != 0)
		return;
	memcpy(line + LWS_PRE, text, sizeof(text) - 1);
	/* Ignore write errors, because later I/O detects a broken connection. */
	(void)lws_write(r->wsi, line + LWS_PRE, sizeof(text) - 1,
			LWS_WRITE_HTTP_HEADERS_CONTINUATION);
}

/* ---- large bodies: one per source IP at a time ---- */

static bool large_slot_available(const struct serve_request *r)
{
	return !r->conn->source->has_large_slot && r->serve->n_large < SERVE_LARGE_MAX;
}

static void large_begin(struct serve_request *r)
{
	r->is_large = true;
	r->started_at = clock_now();
	r->conn->source->has_large_slot = true;
	r->serve->n_large++;
}

/*
 * Resumes one request that is waiting to upload a large body, if the concurrency limits allow.
 * Picks the request whose source IP has the highest scheduling priority.
 */
static void large_resume(struct serve *s)
{
	struct serve_request *next = NULL;
	struct list *pos;

	list_for_each (pos, &s->conns) {
		struct conn *c = container_of(pos, struct conn, link);
		struct serve_request *r = c->request;

		if (r && r->awaits_slot && !c->killed && large_slot_available(r) &&
		    (!next || c->source->penalty_until < next->conn->source->penalty_until))
			next = r;
	}
	if (!next || s->closing)
		return;
	next->awaits_slot = false;
	next->deadline = clock_now() + s->body_timeout;
	large_begin(next);
	request_continue(next);
	lws_rx_flow_control(next->wsi, 1);
}

static void large_end(struct serve_request *r)
{
	if (!r->is_large)
		return;
	r->is_large = false;
	scheduler_penalize(r->conn->source, r->started_at, clock_now() - r->started_at);
	r->conn->source->has_large_slot = false;
	r->serve->n_large--;
	large_resume(r->serve);
}

static void request_free(struct serve_request *r)
{
	if (r->free_state)
		r->free_state(r->state);
	buf_fini(&r->body);
	buf_fini(&r->out);
	free(r->path);
	free(r->authorization);
	free(r);
}

void request_detach(struct serve_request *r)
{
	r->conn->request = NULL;
	r->conn->deadline = clock_now() + r->serve->reply_timeout;
	r->serve->n_requests--;
	r->awaits_slot = false;
	scheduler_del(&r->task);
	large_end(r);
	r->conn = NULL;
	r->wsi = NULL;
	r->serve = NULL;
	if (r->stage != STAGE_HANDLER)
		request_free(r);
}

/* Schedules the response in r->out to be sent when the socket is writable. */
static void request_respond(struct serve_request *r)
{
	buf_fini(&r->body);
	r->awaits_slot = false;
	large_end(r);
	r->stage = STAGE_REPLY;
	r->deadline = r->is_stream ? USEC_NEVER : clock_now() + r->serve->reply_timeout;
	/* libwebsockets does not report writability while reading is paused. */
	lws_rx_flow_control(r->wsi, 1);
	lws_callback_on_writable(r->wsi);
}

void request_reject(struct serve_request *r, int status)
{
	const char *text = "";

	for (size_t i = 0; i < ARRAY_SIZE(error_bodies); i++)
		if (error_bodies[i].status == status)
			text = error_bodies[i].text;
	r->status = status;
	r->content_type = text_plain;
	buf_clear(&r->out);
	buf_add_str(&r->out, text);
	request_respond(r);
}

static usec_t request_handle(struct task *task)
{
	struct serve_request *r = container_of(task, struct serve_request, task);

	r->stage = STAGE_HANDLER;
	r->route->handle(r, r->route->user); /* may free r */
	return 0;
}

/*
 * Queues a complete request for its handler. Pauses reading until the response is ready, because
 * libwebsockets would treat further input as part of this request.
 */
static void request_dispatch(struct serve_request *r)
{
	lws_set_timeout(r->wsi, NO_PENDING_TIMEOUT, 0);
	lws_rx_flow_control(r->wsi, 0);
	r->stage = STAGE_QUEUED;
	r->deadline = clock_now() + r->serve->reply_timeout;
	r->task.run = request_handle;
	scheduler_add(&r->serve->scheduler, &r->task, r->conn->source, 0);
	serve_schedule(r->serve);
}

static bool has_header(struct lws *wsi, enum lws_token_indexes token)
{
	return lws_hdr_total_length(wsi, token) > 0;
}

/* Returns the Content-Length, -1 if absent, or -2 if invalid. */
static int64_t header_length(struct lws *wsi)
{
	char text[LENGTH_CHARS + 1];
	int n;

	if (!has_header(wsi, WSI_TOKEN_HTTP_CONTENT_LENGTH))
		return -1;
	n = lws_hdr_copy(wsi, text, sizeof(text), WSI_TOKEN_HTTP_CONTENT_LENGTH);
	if (n <= 0 || strspn(text, "0123456789") != strlen(text))
		return -2;
	return strtoll(text, NULL, 10);
}

static bool header_is_type(struct lws *wsi, const char *want)
{
	char text[256];
	size_t n = strlen(want);

	if (lws_hdr_copy(wsi, text, sizeof(text), WSI_TOKEN_HTTP_CONTENT_TYPE) <= 0)
		return false;
	return strncasecmp(text, want, n) == 0 && strchr("; \t", text[n]) != NULL;
}

/*
 * Sets r->route to the route that matches the request's path and method. Returns 0 or an HTTP error
 * status.
 */
static int request_find_route(struct serve_request *r)
{
	const struct serve *s = r->serve;
	int status = 404;

	for (size_t i = 0; i < s->n_routes; i++) {
		const struct serve_route *route = &s->routes[i];

		if (route->path && strcmp(route->path, r->path) != 0)
			continue;
		r->route = route; /* also needed for the Allow header of a 405 response */
		if (has_header(r->wsi,
			       route->method == SERVE_GET ? WSI_TOKEN_GET_URI : WSI_TOKEN_POST_URI))
			return 0;
		status = 405;
	}
	return status;
}

static void request_save_authorization(struct serve_request *r)
{
	char text[SERVE_AUTH_MAX + 1];

	if (lws_hdr_copy(r->wsi, text, sizeof(text), WSI_TOKEN_HTTP_AUTHORIZATION) > 0)
		r->authorization = xstrdup(text);
	explicit_bzero(text, sizeof(text));
}

/* Validates the headers. Returns 0 or an HTTP error status. */
static int request_check(struct serve_request *r, int64_t length)
{
	int status = request_find_route(r);

	if (status)
		return status;
	if (length > (int64_t)r->serve->max_body)
		return 413;
	if (r->route->content_type && !header_is_type(r->wsi, r->route->content_type))
		return 415;
	return 0;
}

void request_start(struct serve_request *r)
{
	struct lws *wsi = r->wsi;
	int64_t length = header_length(wsi);
	bool expects_body = has_header(wsi, WSI_TOKEN_POST_URI) ||
			    has_header(wsi, WSI_TOKEN_PUT_URI) ||
			    has_header(wsi, WSI_TOKEN_PATCH_URI);

	if (length == -2 || has_header(wsi, WSI_TOKEN_HTTP_TRANSFER_ENCODING) ||
	    (length == -1 && expects_body)) {
		request_reject(r, length == -2 ? 400 : 411);
		return;
	}
	r->status = request_check(r, length);
	if (length > (int64_t)DRAIN_MAX) {
		request_reject(r, r->status);
		return;
	}
	request_save_authorization(r);
	/* libwebsockets reports completion of an empty body only for POST. */
	if (length <= 0 && !(length == 0 && has_header(wsi, WSI_TOKEN_POST_URI))) {
		request_body_end(r);
		return;
	}
	r->body_left = (size_t)length;
	if (length > (int64_t)SERVE_BODY_SMALL && !large_slot_available(r)) {
		r->awaits_slot = true;
		lws_rx_flow_control(wsi, 0);
		return;
	}
	if (length > (int64_t)SERVE_BODY_SMALL)
		large_begin(r);
	if (length > 0)
		request_continue(r);
}

bool request_body(struct serve_request *r, const void *data, size_t len)
{
	size_t n = MIN(len, r->body_left);

	r->body_left -= n;
	if (r->stage == STAGE_BODY && !r->status)
		buf_add(&r->body, data, n);
	return r->body_left == 0;
}

void request_body_end(struct serve_request *r)
{
	if (r->stage != STAGE_BODY)
		return;
	if (r->status)
		request_reject(r, r->status);
	else
		request_dispatch(r);
}

const char *serve_request_path(const struct serve_request *r)
{
	return r->path;
}

const char *serve_request_body(const struct serve_request *r, size_t *len)
{
	if (len)
		*len = r->body.len;
	return buf_str(&r->body);
}

const char *serve_request_authorization(const struct serve_request *r)
{
	return r->authorization ? r->authorization : "";
}

char *serve_request_header(const struct serve_request *r, const char *name)
{
	char text[UINT16_MAX + 1]; /* larger than any max_header */
	int n = r->wsi ? lws_hdr_custom_copy(r->wsi, text, sizeof(text), name, (int)strlen(name))
		       : 0;

	/* libwebsockets stores the headers that it knows by token instead of by name. */
	for (enum lws_token_indexes t = 0; n < 0 && t < WSI_TOKEN_COUNT; t++) {
		const char *known = (const char *)lws_token_to_string(t);

		if (known && strcmp(known, name) == 0)
			n = lws_hdr_copy(r->wsi, text, sizeof(text), t);
	}
	return xstrdup(n > 0 ? text : "");
}

const struct ip *serve_request_source(const struct serve_request *r)
{
	return &r->source;
}

void serve_request_set_state(struct serve_request *r, void *state, void (*free_state)(void *state))
{
	r->state = state;
	r->free_state = free_state;
}

void *serve_request_state(const struct serve_request *r)
{
	return r->state;
}

void serve_defer(struct serve_request *r, usec_t delay)
{
	assert(r->stage == STAGE_HANDLER);
	if (!r->wsi) {
		request_free(r);
		return;
	}
	r->stage = STAGE_QUEUED;
	scheduler_add(&r->serve->scheduler, &r->task, r->conn->source, clock_now() + delay);
	serve_schedule(r->serve);
}

void serve_wake(struct serve *s)
{
	struct list *pos;

	list_for_each (pos, &s->scheduler.waiting)
		container_of(pos, struct task, link)->not_before = 0;
	serve_schedule(s);
}

void serve_reply(struct serve_request *r, int status, const char *content_type, struct buf *body)
{
	assert(r->stage == STAGE_HANDLER);
	if (!r->wsi) {
		if (body)
			buf_fini(body);
		request_free(r);
		return;
	}
	r->status = status;
	r->content_type = content_type;
	if (body) {
		r->out = *body;
		*body = (struct buf){0};
	}
	request_respond(r);
}

void serve_reply_text(struct serve_request *r, int status, const char *text)
{
	struct buf body = {0};

	buf_add_str(&body, text);
	serve_reply(r, status, text_plain, &body);
}

void serve_reply_stream(struct serve_request *r, const char *data)
{
	struct buf body = {0};

	r->is_stream = true;
	buf_printf(&body, "retry: 500\n\ndata: %s\n\n", data);
	serve_reply(r, 200, "text/event-stream", &body);
}

void serve_broadcast(struct serve *s, const char *data)
{
	struct list *pos;

	list_for_each (pos, &s->conns) {
		struct serve_request *r = container_of(pos, struct conn, link)->request;

		if (!r || !r->is_stream)
			continue;
		if (r->out.len > BACKLOG_MAX) {
			r->deadline = 0; /* The next deadline check closes the connection. */
			continue;
		}
		buf_printf(&r->out, "data: %s\n\n", data);
		lws_callback_on_writable(r->wsi);
	}
}

static bool add_header(struct lws *wsi, const char *name, const char *value, unsigned char **p,
		       unsigned char *end)
{
	return lws_add_http_header_by_name(wsi, (const unsigned char *)name,
					   (const unsigned char *)value, (int)strlen(value), p,
					   end) == 0;
}

/* Writes the response headers. Returns 0, or -1 on error. */
static int write_head(struct serve_request *r)
{
	unsigned char head[LWS_PRE + HEAD_MAX];
	unsigned char *start = head + LWS_PRE, *p = start, *end = head + sizeof(head);

	if (lws_add_http_common_headers(r->wsi, (unsigned)r->status, r->content_type,
					r->is_stream ? LWS_ILLEGAL_HTTP_CONTENT_LEN : r->out.len,
					&p, end))
		return -1;
	if (r->status == 405 &&
	    !add_header(r->wsi, "allow:", r->route->method == SERVE_GET ? "GET" : "POST", &p, end))
		return -1;
	if (r->status == 503 && !add_header(r->wsi, "retry-after:", "1", &p, end))
		return -1;
	if (r->status == 401 && !add_header(r->wsi, "www-authenticate:", "Bearer", &p, end))
		return -1;
	for (const struct serve_header *h = r->serve->headers; h && h->name; h++)
		if (!add_header(r->wsi, h->name, h->value, &p, end))
			return -1;
	/* Without a Content-Length, libwebsockets adds "Connection: close" itself. */
	if (!r->is_stream && !add_header(r->wsi, "connection:", "close", &p, end))
		return -1;
	return lws_finalize_write_http_header(r->wsi, start, &p, end) ? -1 : 0;
}

/* Writes the next body chunk. Returns 1 when done, 0 if more remains, or -1 on error. */
static int write_body(struct serve_request *r)
{
	unsigned char chunk[LWS_PRE + WRITE_MAX];
	size_t left = r->out.len - r->sent, n = MIN(left, WRITE_MAX);

	memcpy(chunk + LWS_PRE, r->out.data + r->sent, n);
	if (lws_write(r->wsi, chunk + LWS_PRE, n,
		      n == left && !r->is_stream ? LWS_WRITE_HTTP_FINAL : LWS_WRITE_HTTP) < (int)n)
		return -1;
	r->sent += n;
	return n == left;
}

int request_write(struct serve_request *r)
{
	int done;

	if (!r->head_sent) {
		if (write_head(r) < 0)
			return -1;
		r->head_sent = true;
		if (r->out.len == 0)
			return 1;
		/* Wait until the buffered header bytes have been sent. */
		if (lws_partial_buffered(r->wsi)) {
			lws_callback_on_writable(r->wsi);
			return 0;
		}
	}
	done = r->out.len > 0 ? write_body(r) : 1;
	if (done == 1 && r->is_stream) {
		buf_fini(&r->out);
		r->sent = 0;
		return 0;
	}
	if (done == 0)
		lws_callback_on_writable(r->wsi);
	return done;
}
