/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The HTTP client's connection pools, with libev watching their sockets and timers.
 *
 * There are two connection pools (multi handles), each with one HTTP/2 connection: one for ordinary
 * requests, and one for streams and large replies, which thus cannot delay a write or a Lease
 * renewal. Before libcurl 8.14, each stream or large reply has its own HTTP/1.1 connection instead,
 * because older versions can leave data for one transfer unread while they serve another. When a
 * connection hangs or a certificate file changes, the pools are drained and new requests use new
 * pools. ping.h explains how a hang of the streams' connection is detected.
 */
#include <netinet/in.h>
#include <netinet/tcp.h>

#include "lib/kube/client/http_impl.h"
#include "lib/kube/client/ping.h"
#include "metallb/log.h"
#include "metallb/sockaddr.h"
#include "metallb/xalloc.h"

/* enough for HTTP/1.1 requests plus streams */
#define CONNECTIONS_CACHED (2 * HTTP_IN_FLIGHT_MAX)

struct sock {
	ev_io io;
	struct pool *pool;
	struct list in_pool; /* in pool.socks */
	struct list in_http; /* linked into http.batched while reads are batched */
	struct ping_check ping;
	uint16_t local_port;
	bool batch_reads;
};

/* ---- hung connections ---- */

/*
 * Reports whether the call runs on the connection `s`. libcurl does not reveal the socket of a
 * running transfer, so compare the local ports instead.
 */
static bool call_uses(const struct http_call *c, const struct sock *s)
{
	return c->pool == s->pool && c->connected && c->local_port == s->local_port;
}

static bool sock_needs_pings(const struct sock *s)
{
	const struct list *pos;

	list_for_each (pos, &s->pool->http->started) {
		const struct http_call *c = container_of(pos, struct http_call, in_http);

		if (c->needs_pings && call_uses(c, s))
			return true;
	}
	return false;
}

/* Marks the calls on a connection whose PINGs have timed out. */
static void sock_mark_calls(const struct sock *s)
{
	struct list *pos;

	list_for_each (pos, &s->pool->http->started) {
		struct http_call *c = container_of(pos, struct http_call, in_http);

		c->is_hung |= call_uses(c, s);
	}
}

/* Fails the marked calls, which frees their sockets, and makes later calls use new connections. */
static void abandon_hung(struct pool *p)
{
	struct http *h = p->http;
	struct list *pos, *tmp;

	log_warn("http: the API server does not reply to PINGs; reconnecting", NULL);
	if (pool_is_current(p))
		http_pools_renew(h);
	list_for_each_safe (pos, tmp, &h->started) {
		struct http_call *c = container_of(pos, struct http_call, in_http);

		if (c->is_hung)
			http_call_fail(c, "the connection has timed out");
	}
}

static void on_ping(struct ev_loop *loop, ev_timer *t, int revents)
{
	struct pool *p = t->data;
	struct list *pos;
	bool any_pinged = false, any_hung = false;

	(void)revents;
	list_for_each (pos, &p->socks) {
		struct sock *s = container_of(pos, struct sock, in_pool);

		if (!sock_needs_pings(s))
			continue;
		any_pinged = true;
		if (ping_has_timed_out(&s->ping, s->io.fd)) {
			sock_mark_calls(s);
			any_hung = true;
		}
		ev_feed_event(loop, &s->io, EV_READ | EV_WRITE); /* to send the queued PING */
	}
	if (!any_pinged) {
		ev_timer_stop(loop, t);
		return;
	}
	ping_queue(p->multi);
	/* After a pause, libev would shorten the next interval to catch up. */
	ev_now_update(loop);
	ev_timer_again(loop, t);
	if (any_hung)
		abandon_hung(p);
}

/* ---- pools, sockets and timers ---- */

void http_on_work(struct ev_loop *loop, ev_timer *t, int revents)
{
	(void)loop;
	(void)revents;
	http_run_deferred(t->data);
}

static void sock_batch(struct sock *s)
{
	struct http *h = s->pool->http;

	ev_io_stop(h->loop, &s->io);
	if (list_is_empty(&h->batched))
		ev_timer_again(h->loop, &h->batch_timer);
	list_add_tail(&h->batched, &s->in_http);
}

void http_on_batch_timer(struct ev_loop *loop, ev_timer *t, int revents)
{
	struct http *h = t->data;
	struct list *pos, *tmp;

	(void)revents;
	read_batch_end_interval(&h->read_batch, clock_now());
	if (!h->read_batch.batching)
		ev_timer_stop(loop, t);
	list_for_each_safe (pos, tmp, &h->batched) {
		struct sock *s = container_of(pos, struct sock, in_http);

		if (h->read_batch.batching) {
			ev_feed_event(loop, &s->io, EV_READ);
		} else {
			list_del(&s->in_http);
			ev_io_start(loop, &s->io);
		}
	}
}

static void on_socket(struct ev_loop *loop, ev_io *io, int revents)
{
	struct sock *s = io->data;
	struct pool *p = s->pool;
	struct http *h = p->http;
	int running;

	(void)loop;
	if (s->batch_reads && h->read_batch.batching && list_is_empty(&s->in_http))
		sock_batch(s);
	h->callback_depth++;
	curl_multi_socket_action(p->multi, io->fd,
				 (revents & EV_READ ? CURL_CSELECT_IN : 0) |
					 (revents & EV_WRITE ? CURL_CSELECT_OUT : 0),
				 &running);
	h->callback_depth--;
	http_run_deferred(h);
}

static void on_timer(struct ev_loop *loop, ev_timer *t, int revents)
{
	struct pool *p = t->data;
	struct http *h = p->http;
	int running;

	(void)loop;
	(void)revents;
	h->callback_depth++;
	curl_multi_socket_action(p->multi, CURL_SOCKET_TIMEOUT, 0, &running);
	h->callback_depth--;
	http_run_deferred(h);
}

void http_set_user_timeout(curl_socket_t fd, unsigned ms)
{
	if (setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &ms, sizeof(ms)) < 0)
		log_debug("http: cannot set TCP_USER_TIMEOUT", NULL);
}

static struct sock *sock_new(struct pool *p, curl_socket_t fd)
{
	struct sock *s = xcalloc(1, sizeof(*s));
	struct sockaddr_storage local;
	socklen_t len = sizeof(local);

	s->pool = p;
	list_init(&s->in_http);
	list_add_tail(&p->socks, &s->in_pool);
	if (getsockname(fd, (struct sockaddr *)&local, &len) == 0)
		(void)sockaddr_to_ip(&local, &s->local_port);
	return s;
}

static int on_curl_socket(CURL *easy, curl_socket_t fd, int message, void *user, void *assigned)
{
	struct pool *p = user;
	struct sock *s = assigned;

	/* curl may close the descriptor as soon as this returns: stop watching now. */
	if (s) {
		ev_io_stop(p->http->loop, &s->io);
		list_del(&s->in_http);
	}
	if (message == CURL_POLL_REMOVE) {
		if (s)
			list_del(&s->in_pool);
		free(s);
		curl_multi_assign(p->multi, fd, NULL);
		return 0;
	}
	if (!s) {
		s = sock_new(p, fd);
		curl_multi_assign(p->multi, fd, s);
	}
	if (message & CURL_POLL_IN) /* The TCP handshake is complete. */
		http_set_user_timeout(fd, p->http->liveness->timeout_ms);
	/* May be NULL: newer libcurl versions close connections with an internal handle. */
	const struct http_call *c = call_of(easy);

	s->batch_reads = message == CURL_POLL_IN && c && (c->req.batch_reads || is_shared(p));
	ev_io_init(&s->io, on_socket, fd,
		   (message & CURL_POLL_IN ? EV_READ : 0) |
			   (message & CURL_POLL_OUT ? EV_WRITE : 0));
	s->io.data = s;
	ev_io_start(p->http->loop, &s->io);
	return 0;
}

static int on_curl_timer(CURLM *multi, long ms, void *user)
{
	struct pool *p = user;

	(void)multi;
	ev_timer_stop(p->http->loop, &p->timer);
	if (ms < 0)
		return 0;
	ev_timer_set(&p->timer, (double)ms / 1000., 0.);
	ev_timer_start(p->http->loop, &p->timer);
	return 0;
}

static void pool_new(struct http *h, enum pool_kind kind)
{
	struct pool *p = xcalloc(1, sizeof(*p));

	p->http = h;
	p->kind = kind;
	p->multi = curl_multi_init();
	if (!p->multi)
		abort();
	ev_timer_init(&p->timer, on_timer, 0., 0.);
	p->timer.data = p;
	ev_timer_init(&p->opening, http_on_work, 0., 0.);
	p->opening.data = h;
	ev_timer_init(&p->ping, on_ping, 0., PING_INTERVAL_S);
	p->ping.data = p;
	list_init(&p->socks);
	curl_multi_setopt(p->multi, CURLMOPT_SOCKETFUNCTION, on_curl_socket);
	curl_multi_setopt(p->multi, CURLMOPT_SOCKETDATA, p);
	curl_multi_setopt(p->multi, CURLMOPT_TIMERFUNCTION, on_curl_timer);
	curl_multi_setopt(p->multi, CURLMOPT_TIMERDATA, p);
	curl_multi_setopt(p->multi, CURLMOPT_PIPELINING, CURLPIPE_MULTIPLEX);
	curl_multi_setopt(p->multi, CURLMOPT_MAXCONNECTS, (long)CONNECTIONS_CACHED);
	list_add_head(&h->pools, &p->in_http);
	h->current[kind] = p;
}

void http_pool_free(struct pool *p)
{
	list_del(&p->in_http);
	curl_multi_cleanup(p->multi);
	ev_timer_stop(p->http->loop, &p->timer);
	ev_timer_stop(p->http->loop, &p->opening);
	ev_timer_stop(p->http->loop, &p->ping);
	free(p);
}

void http_pools_renew(struct http *h)
{
	for (int kind = 0; kind < POOL_KINDS; kind++)
		pool_new(h, (enum pool_kind)kind);
}

void http_pools_sweep(struct http *h)
{
	struct list *pos, *tmp;

	list_for_each_safe (pos, tmp, &h->pools) {
		struct pool *p = container_of(pos, struct pool, in_http);

		if (p->n_calls == 0 && !pool_is_current(p))
			http_pool_free(p);
	}
}
