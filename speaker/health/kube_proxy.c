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
	bool healthy;
	void (*on_result)(void *user, enum kube_proxy_state);
	void *user;
};

static void get(struct kube_proxy_check *c, const char *url,
		void (*on_done)(void *user, const struct http_result *end))
{
	http_start(c->http, &(struct http_request){.method = "GET",
						   .url = url,
						   .total_timeout = CHECK_INTERVAL,
						   .on_done = on_done,
						   .user = c});
}

static void check_finish(struct kube_proxy_check *c, bool healthy)
{
	c->healthy = healthy;
	loop_timer_at(c->loop, &c->timer, clock_now() + CHECK_INTERVAL);
	c->on_result(c->user, healthy ? KUBE_PROXY_HEALTHY : KUBE_PROXY_UNHEALTHY);
}

/*
 * Finishes the health check with kube-proxy's /metrics response. A failed request counts as
 * healthy, because the metrics port is often moved or disabled.
 */
static void on_metrics(void *user, const struct http_result *end)
{
	check_finish(user, end->error || !end->body || !kube_proxy_awaits_sync(end->body));
}

static void on_healthz(void *user, const struct http_result *end)
{
	struct kube_proxy_check *c = user;
	bool ok = !end->error && end->status == 200;

	/* /healthz returns 200 and a current timestamp even before kube-proxy's first sync. */
	if (ok && !c->healthy)
		get(c, "http://127.0.0.1:10249/metrics", on_metrics);
	else
		check_finish(c, ok);
}

static void on_timer(struct ev_loop *loop, ev_timer *w, int revents)
{
	(void)loop;
	(void)revents;
	get(w->data, "http://127.0.0.1:10256/healthz", on_healthz);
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
