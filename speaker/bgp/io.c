/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs the BGP engine on the event loop: implements bgp.h, with one timer for all deadlines.
 */
#include <poll.h>
#include <stdlib.h>
#include <sys/param.h>

#include "metallb/loop.h"
#include "metallb/xalloc.h"
#include "speaker/bgp/io.h"

#define EXIT_LINGER (500 * USEC_PER_MSEC)

static void sync_peer(struct bgp *b, struct bgp_peer *p)
{
	for (size_t i = 0; i < BGP_CONNS; i++) {
		struct bgp_conn *c = &p->conn[i];

		if (c->want_close && c->io)
			bgp_sock_close(c->io);
		if (c->want_connect)
			bgp_sock_connect(b, p, i);
		if (c->io)
			bgp_sock_flush(c->io);
		/* Flushing can complete a drain, which may close the session. */
		if (c->want_close && c->io)
			bgp_sock_close(c->io);
	}
}

void bgp_io_sync(struct bgp *b)
{
	usec_t next_check = bgp_conflicts_check(b);

	for (size_t i = 0; i < b->router.n_peers; i++)
		sync_peer(b, b->router.peers[i]);
	for (size_t i = 0; i < b->router.n_closing; i++)
		sync_peer(b, b->router.closing[i]);
	bgp_router_reap(&b->router);
	usec_t deadline = b->router.shared.events.n ? 0 : bgp_router_deadline(&b->router);

	loop_timer_at(b->loop, &b->timer, MIN(deadline, next_check));
}

/*
 * Passes queued events to the on_event callback. Detaches the queue first, because the callback may
 * call into the engine and queue more events.
 */
static void deliver(struct bgp *b)
{
	struct bgp_events q = b->router.shared.events;

	b->router.shared.events = (struct bgp_events){0};
	for (size_t i = 0; i < q.n; i++)
		b->on_event(b->user, &q.items[i]);
	free(q.items);
}

static void on_timer(struct ev_loop *loop, ev_timer *w, int revents)
{
	struct bgp *b = container_of(w, struct bgp, timer);

	(void)loop;
	(void)revents;
	bgp_router_tick(&b->router, clock_now());
	deliver(b);
	bgp_io_sync(b);
}

struct bgp *bgp_new(struct ev_loop *loop, const struct bgp_options *opt, bgp_event_fn *on_event,
		    void *user)
{
	struct bgp *b = xcalloc(1, sizeof(*b));

	b->loop = loop;
	b->links = opt->links;
	b->on_event = on_event;
	b->user = user;
	b->listen_port = opt->listen_port;
	list_init(&b->listeners);
	list_init(&b->discoveries);
	list_init(&b->lingering);
	bgp_router_init(&b->router, &random_system, opt->node_name, opt->restarted);
	b->router.shared.started_at = clock_now();
	ev_timer_init(&b->timer, on_timer, 0., 0.);
	return b;
}

static void close_peers(struct bgp_peer **peers, size_t n)
{
	for (size_t i = 0; i < n; i++)
		for (size_t k = 0; k < BGP_CONNS; k++)
			if (peers[i]->conn[k].io)
				bgp_sock_destroy(peers[i]->conn[k].io);
}

void bgp_wait_closed(struct bgp *b)
{
	usec_t deadline = clock_now() + EXIT_LINGER;
	struct list *pos, *tmp;

	list_for_each_safe (pos, tmp, &b->lingering) {
		struct bgp_sock *s = container_of(pos, struct bgp_sock, link);
		struct pollfd fin = {.fd = s->fd, .events = POLLRDHUP};
		usec_t now = clock_now();

		if (now < deadline) /* A failure only shortens the wait. */
			(void)poll(&fin, 1, (int)((deadline - now) / USEC_PER_MSEC));
		bgp_sock_destroy(s);
	}
}

struct bgp *bgp_free(struct bgp *b)
{
	if (!b)
		return NULL;
	close_peers(b->router.peers, b->router.n_peers);
	close_peers(b->router.closing, b->router.n_closing);
	bgp_wait_closed(b);
	bgp_listeners_free(b);
	bgp_discoveries_free(b);
	ev_timer_stop(b->loop, &b->timer);
	bgp_router_fini(&b->router);
	free(b);
	return NULL;
}

struct bgp_router *bgp_router(struct bgp *b)
{
	return &b->router;
}

void bgp_links_changed(struct bgp *b)
{
	bgp_discoveries_update(b);
	if (bgp_listeners_close_stale(b) || *b->listen_error.msg)
		bgp_listeners_update(b);
	for (size_t i = 0; i < b->router.n_peers; i++) {
		struct bgp_peer *p = b->router.peers[i];

		for (size_t k = 0; k < BGP_CONNS; k++) {
			struct bgp_local local = p->conn[k].local;

			bgp_local_update(b->links, p, &local);
			bgp_peer_local_changed(p, k, &local, clock_now());
		}
	}
}

void bgp_flush(struct bgp *b)
{
	if (b->generation != b->router.generation) {
		b->generation = b->router.generation;
		for (size_t i = 0; i < b->router.n_peers; i++)
			b->router.peers[i]->check_at = 0;
		bgp_discoveries_update(b);
		bgp_listeners_update(b);
	} else if (*b->listen_error.msg && clock_now() >= b->listen_retry_at) {
		bgp_listeners_update(b);
	}
	bgp_io_sync(b);
}

const char *bgp_listen_error(const struct bgp *b)
{
	return b ? b->listen_error.msg : "";
}
