#include "speaker/static/readyz.h"

#include "metallb/loop.h"
#include "metallb/xalloc.h"

static void on_done(void *user, const struct http_result *end)
{
	struct readyz *r = user;
	struct outbox log = {0};
	enum readyz_result result = readyz_check_end(
		&r->check, end->status, end->error ? NULL : end->body, clock_now(), &log);

	outbox_flush(&log, &(struct outbox_sink){0});
	r->call = NULL;
	loop_timer_at(r->loop, &r->timer, r->check.due);
	r->on_result(r->user, result);
}

static void on_timer(struct ev_loop *loop, ev_timer *w, int revents)
{
	_cleanup_(buf_fini) struct buf url = {0};
	struct readyz *r = w->data;
	usec_t timeout = readyz_check_begin(&r->check, clock_now(), &url);
	struct http_request request = {
		.method = "GET",
		.url = buf_str(&url),
		.total_timeout = timeout,
		/* HTTP/1.1, so that a stalled check does not affect the others */
		.large_reply = true,
		.on_done = on_done,
		.user = r,
	};

	(void)loop;
	(void)revents;
	r->call = http_start(r->http, &request);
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
