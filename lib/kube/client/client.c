/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Builds API requests and parses their responses. http.c is the transport. Callers handle retries
 * and backoff (kube_queue.h), unless they use kube_client_honor_retry_after().
 */
#include "metallb/kube_client.h"

#include <stdio.h>
#include <string.h>

#include "lib/kube/client/client_impl.h"
#include "lib/kube/client/page.h"
#include "lib/kube/client/parse.h"
#include "lib/kube/client/protobuf.h"
#include "lib/kube/client/proxy.h"
#include "lib/kube/client/status.h"
#include "metallb/http.h"
#include "metallb/json.h"
#include "metallb/list.h"
#include "metallb/log.h"
#include "metallb/loop.h"
#include "metallb/metrics.h"
#include "metallb/version.h"
#include "metallb/xalloc.h"

struct kube_client {
	struct ev_loop *loop;
	struct http *http;
	char *base_url, *host, *program;
	struct list calls, informers;
	size_t replicas;
	bool honors_retry_after;
};

#define ERROR_BODY_MAX ((size_t)64 << 10) /* bytes kept of a streamed list's error response */

/* A list response that is parsed as it arrives. */
struct list_stream {
	struct kube_page page;
	kube_item_fn on_item;
	int status; /* HTTP status code */
	struct buf error_body;
	struct err parse_error;
};

struct kube_call {
	struct list in_client;
	struct kube_client *client;
	struct http_call *http;      /* NULL while `retry` runs */
	struct http_request request; /* `url` and `body` point to the next two fields. */
	char *url, *body;
	ev_timer retry;
	usec_t deadline;           /* for all attempts */
	const char *verb, *method; /* string literals; not freed */
	const struct kube_resource *resource;
	char *ns, *name; /* identifies the object in error messages; may be NULL */
	kube_done_fn done;
	void *user;
	struct list_stream *stream; /* NULL if the response is buffered */
	bool any_body;              /* accept a non-JSON body */
};

static const char *env_get(const char *name)
{
	return getenv(name);
}

struct kube_client *kube_client_new(struct ev_loop *loop, const struct kube_config *config,
				    const char *program, struct err *err)
{
	_cleanup_free_ char *agent = xasprintf("%s/%s", program, metallb_version);
	struct kube_client *c = xcalloc(1, sizeof(*c));
	const char *host = strstr(config->server, "://");
	const char *base_url = config->socket ? "http://localhost" : config->server;
	struct http_options options = {
		.user_agent = agent,
		.socket = config->socket,
		.socket_server = config->server,
		.tls_server_name = config->tls_server_name,
		.proxy_url = config->proxy_url && *config->proxy_url
				     ? config->proxy_url
				     : proxy_select(base_url, env_get),
		.ca_file = config->ca_file,
		.ca_data = config->ca_data,
		.cert_file = config->cert_file,
		.cert_data = config->cert_data,
		.key_file = config->key_file,
		.key_data = config->key_data,
		.token = config->token,
		.token_file = config->token_file,
		.headers = config->headers,
		.insecure = config->insecure,
	};

	list_init(&c->calls);
	list_init(&c->informers);
	c->replicas = 1;
	c->loop = loop;
	c->program = xstrdup(program);
	c->base_url = xstrdup(base_url);
	c->host = xstrdup(host ? host + 3 : config->server);
	c->http = http_new(loop, &options, err);
	if (!c->http) {
		(void)err_wrap(err, "%s", config->source ? config->source : config->server);
		return kube_client_free(c);
	}
	return c;
}

static void call_free(struct kube_call *call)
{
	list_del(&call->in_client);
	ev_timer_stop(call->client->loop, &call->retry);
	free(call->url);
	if (call->body)
		explicit_bzero(call->body, call->request.body_len); /* may contain a Secret */
	free(call->body);
	if (call->stream) {
		kube_page_fini(&call->stream->page);
		buf_fini(&call->stream->error_body);
		free(call->stream);
	}
	free(call->ns);
	free(call->name);
	free(call);
}

struct kube_client *kube_client_free(struct kube_client *c)
{
	if (!c)
		return NULL;
	http_free(c->http);
	while (!list_is_empty(&c->calls))
		call_free(container_of(c->calls.next, struct kube_call, in_client));
	free(c->base_url);
	free(c->host);
	free(c->program);
	free(c);
	return NULL;
}

struct ev_loop *kube_client_loop(const struct kube_client *c)
{
	return c->loop;
}

struct http *kube_client_http(const struct kube_client *c)
{
	return c->http;
}

const char *kube_client_program(const struct kube_client *c)
{
	return c->program;
}

struct list *kube_client_informers(struct kube_client *c)
{
	return &c->informers;
}

void kube_client_set_replicas(struct kube_client *c, size_t n)
{
	c->replicas = n;
}

void kube_client_honor_retry_after(struct kube_client *c)
{
	c->honors_retry_after = true;
}

size_t kube_client_replicas(const struct kube_client *c)
{
	return c->replicas;
}

char *kube_client_url(const struct kube_client *c, const char *path)
{
	return xasprintf("%s%s", c->base_url, path);
}

/* The metric and label names match client-go's. */
void kube_client_count_request(const struct kube_client *c, const char *method, int status)
{
	static const char *const labels[] = {"code", "host", "method", NULL};
	static struct metric *requests;
	char code[16];

	if (!requests)
		requests = metric_new(METRIC_COUNTER, "rest_client_requests_total",
				      "Number of HTTP requests, partitioned by status code, "
				      "method, and host.",
				      labels, NULL, 0);
	snprintf(code, sizeof(code), "%d", status);
	metric_add(requests, METRIC_VALUES(status ? code : "<error>", c->host, method), 1);
}

/* Appends the error message, or nothing if the call succeeded. */
static void format_error(const struct kube_call *call, const struct http_result *end,
			 struct json_object *body, struct buf *out)
{
	bool success = end->status >= 200 && end->status < 300;
	const char *error = end->error;

	if (!error && success && !body && !call->any_body && !call->stream)
		error = "the response is not JSON";
	if (!error && success)
		return;
	kube_failure_format(&(struct kube_failure){.verb = call->verb,
						   .resource = call->resource,
						   .ns = call->ns,
						   .name = call->name,
						   .error = error,
						   .status = end->status,
						   .body = body,
						   .text = end->body,
						   .text_len = end->body_len},
			    out);
}

static struct json_object *parse_body(const struct http_result *end)
{
	return pb_is_object(end->body, end->body_len) ? pb_status_parse(end->body, end->body_len)
						      : kube_json_parse(end->body, end->body_len);
}

static void on_retry(struct ev_loop *loop, ev_timer *t, int revents)
{
	struct kube_call *call = t->data;

	(void)loop;
	(void)revents;
	if (call->stream)
		buf_clear(&call->stream->error_body);
	call->http = http_start(call->client->http, &call->request);
}

/* Schedules another attempt if the server has asked for one in time. Returns whether it did. */
static bool retry_schedule(struct kube_call *call, const struct http_result *end)
{
	usec_t due = clock_now() + end->retry_after;

	if (!call->client->honors_retry_after || end->status != 429 || end->retry_after == 0 ||
	    due >= call->deadline)
		return false;
	call->http = NULL;
	call->request.total_timeout = call->deadline - due;
	loop_timer_at(call->client->loop, &call->retry, due);
	return true;
}

static void on_done(void *user, const struct http_result *end)
{
	struct kube_call *call = user;
	struct json_object *body = NULL;
	struct buf message = {0};

	kube_client_count_request(call->client, call->method, end->error ? 0 : end->status);
	if (retry_schedule(call, end))
		return;
	if (!end->error && end->body_len > 0)
		body = parse_body(end);
	format_error(call, end, body, &message);
	struct kube_result result = {
		.ok = message.len == 0,
		.status = end->error ? 0 : end->status,
		.reason = message.len ? kube_json_str(body, "reason") : "",
		.message = buf_str(&message),
		.retry_after = end->retry_after,
		.body = body,
		.text = end->body,
		.text_len = end->body_len,
		.warning = end->warning,
		.date = end->date,
		.continue_token = call->stream ? call->stream->page.continue_token : NULL,
	};

	if (call->done)
		call->done(call->user, &result);
	else if (!result.ok)
		log_limited(LOG_WARN, "kube: request failed", "error", result.message, NULL);
	json_object_put(body);
	buf_fini(&message);
	call_free(call);
}

static void on_stream_head(void *user, const struct http_head *head)
{
	struct kube_call *call = user;

	call->stream->status = head->status;
}

static bool on_stream_data(void *user, const void *data, size_t len)
{
	struct kube_call *call = user;
	struct list_stream *s = call->stream;

	if (s->status / 100 == 2)
		return kube_page_recv(&s->page, data, len, s->on_item, call->user, &s->parse_error);
	if (s->error_body.len < ERROR_BODY_MAX)
		buf_add(&s->error_body, data, len);
	return true;
}

static void on_stream_done(void *user, const struct http_result *end)
{
	struct kube_call *call = user;
	struct list_stream *s = call->stream;
	struct http_result result = *end;

	if (s->parse_error.msg[0] ||
	    (!end->error && end->status / 100 == 2 && !kube_page_end(&s->page, &s->parse_error)))
		result.error = s->parse_error.msg;
	result.body = buf_str(&s->error_body);
	result.body_len = s->error_body.len;
	on_done(call, &result);
}

struct request {
	const char *verb, *method;
	const struct kube_ref *ref; /* identifies the object in error messages; may be NULL */
	const char *path;
	const char *body, *content_type;
	kube_done_fn done;
	void *user;
	struct list_stream *stream; /* may be NULL; the call takes ownership */
	const char *accept;         /* NULL for JSON */
	bool any_body;
};

static struct kube_call *start(struct kube_client *c, const struct request *r)
{
	struct kube_call *call = xcalloc(1, sizeof(*call));

	call->client = c;
	call->verb = r->verb;
	call->method = r->method;
	call->done = r->done;
	call->user = r->user;
	call->any_body = r->any_body;
	call->stream = r->stream;
	if (r->ref) {
		call->resource = r->ref->resource;
		call->ns = r->ref->ns ? xstrdup(r->ref->ns) : NULL;
		call->name = r->ref->name ? xstrdup(r->ref->name) : NULL;
	}
	list_add_tail(&c->calls, &call->in_client);
	call->url = kube_client_url(c, r->path);
	call->body = r->body ? xstrdup(r->body) : NULL;
	call->deadline = clock_now() + KUBE_REQUEST_TIMEOUT;
	ev_init(&call->retry, on_retry);
	call->retry.data = call;
	call->request = (struct http_request){
		.method = r->method,
		.url = call->url,
		.content_type = r->content_type,
		.accept = r->any_body ? "*/*" : r->accept,
		.body = call->body,
		.body_len = r->body ? strlen(r->body) : 0,
		.total_timeout = KUBE_REQUEST_TIMEOUT,
		.large_reply = strcmp(r->verb, "list") == 0,
		/* A write backlog must not delay Lease renewal. */
		.urgent = call->resource == &kube_leases,
		/* Events are not time-critical. */
		.low_priority = call->resource == &kube_events,
		.on_head = r->stream ? on_stream_head : NULL,
		.on_data = r->stream ? on_stream_data : NULL,
		.on_done = r->stream ? on_stream_done : on_done,
		.user = call,
	};
	call->http = http_start(c->http, &call->request);
	return call;
}

/* Starts the request with `path` and frees `path`. */
static struct kube_call *start_ref(struct kube_client *c, struct request *r, struct buf *path)
{
	struct kube_call *call;

	r->path = buf_str(path);
	call = start(c, r);
	buf_fini(path);
	return call;
}

struct kube_call *kube_client_get(struct kube_client *c, const struct kube_ref *ref,
				  kube_done_fn done, void *user)
{
	struct buf path = {0};
	struct request r = {.verb = "get", .method = "GET", .ref = ref, .done = done, .user = user};

	kube_path(ref, &path);
	return start_ref(c, &r, &path);
}

struct kube_call *kube_client_list(struct kube_client *c, const struct kube_ref *ref,
				   const struct kube_list_options *options, kube_done_fn done,
				   void *user)
{
	struct kube_ref collection = {.resource = ref->resource, .ns = ref->ns};
	struct buf path = {0};
	struct request r = {
		.verb = "list", .method = "GET", .ref = &collection, .done = done, .user = user};
	char limit[16];

	kube_path(&collection, &path);
	if (options && options->on_item) {
		r.stream = xcalloc(1, sizeof(*r.stream));
		kube_page_init(&r.stream->page);
		r.stream->on_item = options->on_item;
		r.stream->page.message = options->protobuf ? pb_message_of(ref->resource) : NULL;
		r.accept = r.stream->page.message ? PB_ACCEPT : NULL;
	}
	if (options && options->label_selector)
		kube_path_query(&path, "labelSelector", options->label_selector);
	if (options && options->field_selector)
		kube_path_query(&path, "fieldSelector", options->field_selector);
	if (options && options->limit > 0) {
		snprintf(limit, sizeof(limit), "%u", options->limit);
		kube_path_query(&path, "limit", limit);
	}
	if (options && options->continue_token)
		kube_path_query(&path, "continue", options->continue_token);
	else if (options && options->allow_stale)
		kube_path_query(&path, "resourceVersion", "0");
	return start_ref(c, &r, &path);
}

static struct kube_call *create(struct kube_client *c, const struct kube_ref *ref, bool dry_run,
				const char *body, kube_done_fn done, void *user)
{
	struct kube_ref collection = {.resource = ref->resource, .ns = ref->ns};
	struct buf path = {0};
	struct request r = {.verb = "create",
			    .method = "POST",
			    .ref = ref,
			    .body = body,
			    .done = done,
			    .user = user};

	kube_path(&collection, &path);
	if (dry_run)
		kube_path_query(&path, "dryRun", "All");
	return start_ref(c, &r, &path);
}

struct kube_call *kube_client_create(struct kube_client *c, const struct kube_ref *ref,
				     const char *body, kube_done_fn done, void *user)
{
	return create(c, ref, false, body, done, user);
}

struct kube_call *kube_client_create_dry_run(struct kube_client *c, const struct kube_ref *ref,
					     const char *body, kube_done_fn done, void *user)
{
	return create(c, ref, true, body, done, user);
}

struct kube_call *kube_client_update(struct kube_client *c, const struct kube_ref *ref,
				     const char *body, kube_done_fn done, void *user)
{
	struct buf path = {0};
	struct request r = {.verb = "update",
			    .method = "PUT",
			    .ref = ref,
			    .body = body,
			    .done = done,
			    .user = user};

	kube_path(ref, &path);
	return start_ref(c, &r, &path);
}

struct kube_call *kube_client_patch(struct kube_client *c, const struct kube_ref *ref,
				    enum kube_patch type, const char *body,
				    const struct kube_patch_options *options, kube_done_fn done,
				    void *user)
{
	static const char *const types[] = {
		[KUBE_PATCH_MERGE] = "application/merge-patch+json",
		[KUBE_PATCH_JSON] = "application/json-patch+json",
		[KUBE_PATCH_STRATEGIC] = "application/strategic-merge-patch+json",
		[KUBE_PATCH_APPLY] = "application/apply-patch+yaml",
	};
	struct buf path = {0};
	struct request r = {.verb = "patch",
			    .method = "PATCH",
			    .ref = ref,
			    .body = body,
			    .content_type = types[type],
			    .done = done,
			    .user = user};

	kube_path(ref, &path);
	if (options && options->field_manager)
		kube_path_query(&path, "fieldManager", options->field_manager);
	if (options && options->force && type == KUBE_PATCH_APPLY)
		kube_path_query(&path, "force", "true");
	return start_ref(c, &r, &path);
}

struct kube_call *kube_client_create_named(struct kube_client *c, const struct kube_ref *ref,
					   const char *body, kube_done_fn done, void *user)
{
	char manager[32];
	struct kube_patch_options options = {.field_manager = manager};

	/*
	 * Use a random field manager name, so that applying different values to an existing object
	 * fails. Server-side apply reports conflicts only between different field managers.
	 */
	snprintf(manager, sizeof(manager), "metallb-%08x", random_u32(&random_system));
	return kube_client_patch(c, ref, KUBE_PATCH_APPLY, body, &options, done, user);
}

struct kube_call *kube_client_delete(struct kube_client *c, const struct kube_ref *ref,
				     const char *uid, kube_done_fn done, void *user)
{
	_cleanup_(buf_fini) struct buf body = {0};
	struct buf path = {0};
	struct request r = {
		.verb = "delete", .method = "DELETE", .ref = ref, .done = done, .user = user};

	json_write(&body, "{'kind':'DeleteOptions', 'apiVersion':'v1', 'preconditions'?:%p}",
		   uid ? json_new("{'uid':%s}", uid) : NULL);
	r.body = buf_str(&body);
	kube_path(ref, &path);
	return start_ref(c, &r, &path);
}

struct kube_call *kube_client_get_path(struct kube_client *c, const char *path, kube_done_fn done,
				       void *user)
{
	struct request r = {.verb = "get",
			    .method = "GET",
			    .path = path,
			    .done = done,
			    .user = user,
			    .any_body = true};

	return start(c, &r);
}

struct kube_call *kube_client_cancel(struct kube_call *call)
{
	if (!call)
		return NULL;
	http_cancel(call->http);
	call_free(call);
	return NULL;
}

struct kube_call *kube_client_abandon(struct kube_call *call)
{
	if (!call)
		return NULL;
	http_abandon(call->http);
	call_free(call);
	return NULL;
}
