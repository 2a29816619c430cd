/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs libwebsockets without its libev plugin (serve_options.no_plugin). libev watches each
 * connection and, on activity, runs one nonblocking iteration of the library's own poll() loop. The
 * library does not expose which events it waits for, so they are derived from the request's stage.
 */
#include "lib/serve/https.h"

static int wanted_events(const struct conn *c)
{
	const struct serve_request *r = c->request;
	bool replying = r && r->stage == STAGE_REPLY;

	if (r && !replying && (r->stage != STAGE_BODY || r->awaits_slot))
		return 0; /* Reading is paused. */
	if (lws_partial_buffered(c->wsi) || (replying && (!r->is_stream || r->out.len > 0)))
		return EV_READ | EV_WRITE;
	return EV_READ;
}

static void on_io(struct ev_loop *loop, ev_io *io, int events)
{
	struct conn *c = container_of(io, struct conn, io);

	(void)loop;
	/* An event stream is readable only if the client has disconnected or misbehaves. */
	if ((events & EV_READ) && !c->killed && c->request && c->request->is_stream)
		conn_kill(c);
	else
		lws_service(c->serve->lws, -1);
}

void serve_poll_prepare(struct ev_loop *loop, ev_prepare *w, int revents)
{
	struct serve *s = container_of(w, struct serve, prepare);
	struct list *pos;

	(void)revents;
	list_for_each (pos, &s->conns) {
		struct conn *c = container_of(pos, struct conn, link);
		int events = c->wsi ? wanted_events(c) : 0;

		ev_io_stop(loop, &c->io);
		if (!events)
			continue;
		ev_io_init(&c->io, on_io, lws_get_socket_fd(c->wsi), events);
		ev_io_start(loop, &c->io);
	}
}
