/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/static/readyz.h"

#include <string.h>

#include "metallb/loop.h"
#include "metallb/xalloc.h"

/* Every API server's certificate has this name, but kubeadm's does not have 127.0.0.1. */
#define API_SERVER_NAME "kubernetes.default.svc"

static void request_start(struct readyz *r, struct http *http,
			  void (*done)(void *user, const struct http_result *end))
{
	_cleanup_(buf_fini) struct buf url = {0};
	usec_t timeout = readyz_check_begin(&r->check, clock_now(), &url);
	struct http_request request = {
		.method = "GET",
		.url = buf_str(&url),
		.total_timeout = timeout,
		.http1 = true, /* so that a stalled check does not affect the others */
		.on_done = done,
		.user = r,
	};

	r->call = http_start(http, &request);
}

static enum readyz_result request_end(struct readyz *r, const struct http_result *end)
{
	r->call = NULL;
	return readyz_check_end(&r->check, end->status, end->error ? NULL : end->body, clock_now());
}

static void report(struct readyz *r, enum readyz_result result)
{
	loop_timer_at(r->loop, &r->timer, r->check.due);
	r->on_result(r->user, result);
}

static void on_anonymous_done(void *user, const struct http_result *end)
{
	report(user, request_end(user, end));
}

static void on_authenticated_done(void *user, const struct http_result *end)
{
	struct readyz *r = user;
	enum readyz_result result = request_end(r, end);

	if (result == READYZ_REFUSED) {
		(void)err_set(&r->error, "%s", end->error ? end->error : "no response");
		request_start(r, r->anonymous, on_anonymous_done);
	} else {
		r->error = (struct err){0};
		report(r, result);
	}
}

/* Creates or replaces the authenticated client. The client itself reloads files that change. */
static void credentials_load(struct readyz *r)
{
	const struct static_credentials *c = r->credentials(r->user);
	const char *const files[] = {c->cert_file, c->key_file, c->token_file, c->ca_file};
	struct buf paths = {0};

	for (size_t i = 0; i < ARRAY_SIZE(files); i++)
		buf_printf(&paths, "%s\n", files[i] ? files[i] : "");
	if (strcmp(buf_str(&paths), buf_str(&r->paths)) != 0) {
		r->authenticated = http_free(r->authenticated);
		r->error = (struct err){0};
	}
	buf_fini(&r->paths);
	r->paths = paths;
	if (r->authenticated || (!c->cert_file && !c->token_file))
		return;
	struct http_options options = {
		.user_agent = "metallb-speaker",
		.tls_server_name = c->ca_file ? API_SERVER_NAME : NULL,
		.ca_file = c->ca_file,
		.cert_file = c->cert_file,
		.key_file = c->key_file,
		.token_file = c->token_file,
		.insecure = !c->ca_file, /* A client certificate reveals no secret. */
	};

	r->authenticated = http_new(r->loop, &options, &r->error);
}

static void on_timer(struct ev_loop *loop, ev_timer *w, int revents)
{
	struct readyz *r = w->data;

	(void)loop;
	(void)revents;
	credentials_load(r);
	if (r->authenticated)
		request_start(r, r->authenticated, on_authenticated_done);
	else
		request_start(r, r->anonymous, on_anonymous_done);
}

void readyz_set_target(struct readyz *r, const struct ip *address, uint16_t port)
{
	if (!readyz_check_set_target(&r->check, address, port))
		return;
	r->call = http_cancel(r->call);
	ev_set_cb(&r->timer, on_timer);
	r->timer.data = r;
	loop_timer_at(r->loop, &r->timer, r->check.due);
}

void readyz_fini(struct readyz *r)
{
	r->call = http_cancel(r->call);
	r->authenticated = http_free(r->authenticated);
	buf_fini(&r->paths);
}
