/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/dataplane/kernel/sweep.h"

#include <errno.h>
#include <libmnl/libmnl.h>

#include "metallb/log.h"
#include "metallb/loop.h"
#include "metallb/xalloc.h"
#include "speaker/dataplane/kernel/nfnetlink.h"
#include "speaker/dataplane/rules/conntrack.h"

/* Delays the sweep so that in-flight requests can complete if the node was wrongly marked dead. */
#define DELAY (USEC_PER_SEC / 10)

struct sweep {
	struct ev_loop *loop;
	struct nfnetlink *netlink, dump;
	const struct table *stale;
	ev_timer start;
	ev_io readable;
	usec_t started; /* the start of the last pass */
	usec_t due;     /* of a requested pass; USEC_NEVER: none */
	long long deleted;
	int error; /* error from a deletion in this pass */
};

static int on_entry(const struct nlmsghdr *entry, void *user)
{
	_cleanup_(buf_fini) struct buf request = {0};
	struct sweep *s = user;

	if (!conntrack_select(entry, s->stale, s->started, &request))
		return MNL_CB_OK;
	int r = nfnetlink_send(s->netlink, &request);

	if (r == 0)
		s->deleted++;
	else if (r != -ENOENT) /* ENOENT: the entry has expired */
		s->error = r;
	return MNL_CB_OK;
}

/* Sets the timer to the requested pass or, without one, to the next move of UDP flows. */
static void schedule(struct sweep *s)
{
	usec_t at = s->due;

	table_for_each (s->stale, e) {
		usec_t moves_at = *(const usec_t *)e->value;

		if (s->due == USEC_NEVER && moves_at > s->started && moves_at < at)
			at = moves_at;
	}
	loop_timer_at(s->loop, &s->start, at);
}

static void finish(struct sweep *s, int result)
{
	ev_io_stop(s->loop, &s->readable);
	if (result < 0) {
		nfnetlink_close(&s->dump);
		log_warn("failed to delete conntrack entries of dead endpoints", "error",
			 strerror(-result), NULL);
	} else if (s->deleted > 0) {
		log_info("deleted conntrack entries of dead endpoints", "count",
			 log_int(s->deleted), NULL);
	}
	schedule(s);
}

static void on_readable(struct ev_loop *loop, ev_io *w, int revents)
{
	struct sweep *s = w->data;
	int r = nfnetlink_receive(&s->dump, on_entry, s);

	(void)loop;
	(void)revents;
	if (r <= 0 && r != -ENODATA)
		finish(s, r < 0 ? r : s->error);
}

static void on_start(struct ev_loop *loop, ev_timer *w, int revents)
{
	struct sweep *s = w->data;

	(void)revents;
	s->started = clock_now();
	s->due = USEC_NEVER;
	s->deleted = s->error = 0;
	if (table_count(s->stale) == 0)
		return;
	int fd = nfnetlink_dump_conntrack(&s->dump);

	if (fd < 0) {
		finish(s, fd);
		return;
	}
	ev_io_set(&s->readable, fd, EV_READ);
	ev_io_start(loop, &s->readable);
}

void sweep_request(struct sweep *s)
{
	if (s->due == USEC_NEVER && table_count(s->stale) > 0)
		s->due = clock_now() + DELAY;
	if (!ev_is_active(&s->readable))
		schedule(s);
}

struct sweep *sweep_new(struct ev_loop *loop, struct nfnetlink *netlink, const struct table *stale)
{
	struct sweep *s = xmalloc(sizeof(*s));

	*s = (struct sweep){.loop = loop, .netlink = netlink, .stale = stale, .due = USEC_NEVER};
	ev_init(&s->start, on_start);
	ev_init(&s->readable, on_readable);
	s->start.data = s->readable.data = s;
	return s;
}

struct sweep *sweep_free(struct sweep *s)
{
	if (!s)
		return NULL;
	ev_timer_stop(s->loop, &s->start);
	ev_io_stop(s->loop, &s->readable);
	nfnetlink_close(&s->dump);
	free(s);
	return NULL;
}
