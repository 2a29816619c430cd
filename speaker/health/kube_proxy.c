#include "speaker/health/kube_proxy.h"

#include <ev.h>

#include "metallb/http.h"
#include "metallb/loop.h"
#include "metallb/xalloc.h"
#include "speaker/health/timers.h"

struct kube_proxy_check {
	struct ev_loop *loop;
	struct http *http;
	ev_timer timer;
	void (*on_result)(void *user, enum kube_proxy_state);
	void *user;
};

static void on_done(void *user, const struct http_end *end)
{
	struct kube_proxy_check *c = user;

	loop_timer_at(c->loop, &c->timer, clock_now() + CHECK_INTERVAL);
	c->on_result(c->user, kube_proxy_parse(end->error ? 0 : end->status, end->body));
}

static void on_timer(struct ev_loop *loop, ev_timer *w, int revents)
{
	struct kube_proxy_check *c = w->data;

	(void)loop;
	(void)revents;
	http_start(c->http, &(struct http_request){.method = "GET",
						   .url = "http://127.0.0.1:10256/healthz",
						   .total_timeout = CHECK_INTERVAL,
						   .on_done = on_done,
						   .user = c});
}

struct kube_proxy_check *kube_proxy_check_new(struct ev_loop *loop,
					      void (*on_result)(void *user, enum kube_proxy_state),
					      void *user, struct err *err)
{
	struct http_options options = {.user_agent = "metallb-speaker", .proxy_url = ""};
	struct http *http = http_new(loop, &options, err);

	if (!http)
		return NULL;
	struct kube_proxy_check *c = xcalloc(1, sizeof(*c));

	*c = (struct kube_proxy_check){
		.loop = loop, .http = http, .on_result = on_result, .user = user};
	ev_timer_init(&c->timer, on_timer, 0., 0.);
	c->timer.data = c;
	ev_timer_start(loop, &c->timer);
	return c;
}

struct kube_proxy_check *kube_proxy_check_free(struct kube_proxy_check *c)
{
	if (!c)
		return NULL;
	ev_timer_stop(c->loop, &c->timer);
	http_free(c->http);
	free(c);
	return NULL;
}
