#include "speaker/static/readyz.h"

#include "metallb/log.h"
#include "metallb/loop.h"
#include "metallb/xalloc.h"

static usec_t timeout_of(const struct readyz *r)
{
	return r->with_etcd ? ETCD_CHECK_TIMEOUT : API_CHECK_TIMEOUT;
}

static enum readyz_result classify(const struct readyz *r, const struct http_result *end)
{
	if (end->error)
		return clock_now() - r->sent_at < timeout_of(r) / 2 ? READYZ_REFUSED
								    : READYZ_FAILED;
	if (end->status == 200)
		return READYZ_OK;
	return strstr(end->body, "[-]shutdown") ? READYZ_SHUTDOWN : READYZ_FAILED;
}

static void on_done(void *user, const struct http_result *end)
{
	struct readyz *r = user;

	if (end->status == 401 && r->last_status != 401 && r->with_etcd)
		log_warn("the API server rejects anonymous requests for /readyz, so the VIP fails "
			 "over only if the API server is down; allow anonymous access to /readyz",
			 NULL);
	r->last_status = end->status;
	r->call = NULL;
	loop_timer_at(r->loop, &r->timer,
		      clock_now() + (r->with_etcd ? ETCD_CHECK_INTERVAL : API_CHECK_INTERVAL));
	r->on_result(r->user, classify(r, end));
}

static void on_timer(struct ev_loop *loop, ev_timer *w, int revents)
{
	struct readyz *r = w->data;
	bool v6 = r->address.family == IP_V6;
	char host[IP_STR_MAX];
	_cleanup_free_ char *url = xasprintf(
		"https://%s%s%s:%u/readyz%s", v6 ? "[" : "", ip_format(&r->address, host),
		v6 ? "]" : "", r->port, r->with_etcd ? "" : "?exclude=etcd&exclude=etcd-readiness");
	struct http_request request = {
		.method = "GET",
		.url = url,
		.total_timeout = timeout_of(r),
		.large_reply =
			true, /* HTTP/1.1, so that a stalled check does not affect the others */
		.on_done = on_done,
		.user = r,
	};

	(void)loop;
	(void)revents;
	r->sent_at = clock_now();
	r->call = http_start(r->http, &request);
}

void readyz_set_target(struct readyz *r, const struct ip *address, uint16_t port)
{
	if (ip_eq(address, &r->address) && port == r->port)
		return;
	r->address = *address;
	r->port = port;
	r->call = http_cancel(r->call);
	ev_set_cb(&r->timer, on_timer);
	r->timer.data = r;
	loop_timer_at(r->loop, &r->timer, address->family ? 0 : USEC_NEVER);
}
