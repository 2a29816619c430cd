/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/serving_io.h"

#include "metallb/http.h"
#include "metallb/list.h"
#include "metallb/xalloc.h"
#include "speaker/net/timers.h"

struct serving_io {
	struct http *http;
	struct serving *serving;
	void (*on_result)(void *user);
	void *user;
	struct list requests;
};

struct request {
	struct list in_io;
	struct serving_io *io;
	const char *key;
};

/* Ends the request at the first byte of the body, whose size is up to the server. */
static bool on_data(void *user, const void *data, size_t len)
{
	(void)user;
	(void)data;
	(void)len;
	return false;
}

static void on_done(void *user, const struct http_result *result)
{
	struct request *r = user;
	struct serving_io *io = r->io;

	serving_poll_finished(io->serving, r->key, result->status, clock_now());
	list_del(&r->in_io);
	free(r);
	io->on_result(io->user);
}

static void request_start(struct serving_io *io, const struct serving_poll *poll)
{
	char ip[IP_STR_MAX];
	_cleanup_free_ char *url = xasprintf(poll->ip.family == IP_V6 ? "http://[%s]:%u/healthz"
								      : "http://%s:%u/healthz",
					     ip_format(&poll->ip, ip), poll->port);
	struct request *r = xcalloc(1, sizeof(*r));

	r->io = io;
	r->key = poll->key;
	list_add_tail(&io->requests, &r->in_io);
	http_start(io->http, &(struct http_request){
				     .method = "GET",
				     .url = url,
				     .total_timeout = PROXY_POLL_TIMEOUT,
				     .on_data = on_data,
				     .on_done = on_done,
				     .user = r,
			     });
}

void serving_io_flush(struct serving_io *io, usec_t now)
{
	struct serving_poll poll;

	while (serving_next_poll(io->serving, now, &poll))
		request_start(io, &poll);
}

struct serving_io *serving_io_new(struct ev_loop *loop, struct serving *serving,
				  void (*on_result)(void *user), void *user, struct err *err)
{
	struct http *http =
		http_new(loop, &(struct http_options){.user_agent = "metallb-speaker"}, err);

	if (!http)
		return NULL;
	struct serving_io *io = xcalloc(1, sizeof(*io));

	*io = (struct serving_io){http, serving, on_result, user};
	list_init(&io->requests);
	return io;
}

struct serving_io *serving_io_free(struct serving_io *io)
{
	struct list *pos, *tmp;

	if (!io)
		return NULL;
	http_free(io->http);
	list_for_each_safe (pos, tmp, &io->requests)
		free(container_of(pos, struct request, in_io));
	free(io);
	return NULL;
}
