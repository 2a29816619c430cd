/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs the BFD engine on the event loop: implements bfd.h, with one timer for all sessions.
 */
#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <sys/socket.h>

#include "metallb/loop.h"
#include "metallb/xalloc.h"
#include "speaker/bfd/io.h"
#include "speaker/net/netlink_request.h"

#define RETRY 1.0 /* seconds between attempts to open a socket */

static struct bfd_net *net_find(const struct bfd *b, const char *vrf)
{
	struct list *pos;

	list_for_each (pos, &b->nets) {
		struct bfd_net *n = container_of(pos, struct bfd_net, link);

		if (strcmp(n->vrf, vrf) == 0)
			return n;
	}
	return NULL;
}

/* ---- output ---- */

static void packet_send(struct bfd *b, const struct bfd_send *out, usec_t now)
{
	const struct bfd_net *net = net_find(b, out->path->vrf);
	int r = -ENODEV;

	if (out->echo)
		r = bfd_echo_send(b, out);
	else if (net)
		r = bfd_net_send(net, out);
	char to[IP_STR_MAX];
	unsigned suppressed;

	if (r < 0 && log_limit_ok(&b->send_log, now, 10 * USEC_PER_SEC, 3, &suppressed))
		log_debug("bfd: failed to send packet", "peer", ip_format(&out->path->remote, to),
			  "error", strerror(-r), "suppressed", log_int(suppressed), NULL);
}

void bfd_io_flush(struct bfd *b)
{
	usec_t now = clock_now();
	struct bfd_send out;

	while (bfd_engine_output(&b->engine, now, &out))
		packet_send(b, &out, now);
	loop_timer_at(b->loop, &b->timer, b->engine.n_events ? 0 : bfd_engine_deadline(&b->engine));
}

/* ---- sockets ---- */

/*
 * Opens the family's echo socket if any session of that family sends echo packets, and otherwise
 * closes it. Returns false if the socket cannot be opened.
 */
static bool echo_update(struct bfd *b, enum ip_family family)
{
	bool desired = false;

	for (size_t i = 0; i < b->engine.n_desired && !desired; i++)
		desired = b->engine.desired[i]->cfg.params.echo != 0 &&
			  b->engine.desired[i]->cfg.path.remote.family == family;
	if (!desired)
		bfd_echo_close(b, family);
	return !desired || bfd_echo_open(b, family) == 0;
}

static void nets_open(struct bfd *b)
{
	struct list *pos;
	bool complete = true;

	list_for_each (pos, &b->nets)
		if (!bfd_net_open(container_of(pos, struct bfd_net, link)))
			complete = false;
	complete &= echo_update(b, IP_V4);
	complete &= echo_update(b, IP_V6);
	if (!complete && !ev_is_active(&b->retry)) {
		ev_timer_set(&b->retry, RETRY, 0.);
		ev_timer_start(b->loop, &b->retry);
	}
}

static void on_retry(struct ev_loop *loop, ev_timer *w, int revents)
{
	(void)loop;
	(void)revents;
	nets_open(container_of(w, struct bfd, retry));
}

static void net_use(struct bfd *b, const char *vrf)
{
	struct bfd_net *n = net_find(b, vrf);

	if (!n)
		n = bfd_net_new(b, vrf);
	n->used = true;
}

/*
 * Opens sockets for each VRF that has a session, and closes the sockets of all other VRFs. Removed
 * sessions count for as long as they send AdminDown.
 */
static void nets_update(struct bfd *b)
{
	struct list *pos, *tmp;

	list_for_each (pos, &b->nets)
		container_of(pos, struct bfd_net, link)->used = false;
	for (size_t i = 0; i < b->engine.n_desired; i++)
		net_use(b, b->engine.desired[i]->cfg.path.vrf);
	for (size_t i = 0; i < b->engine.n_lingering; i++)
		net_use(b, b->engine.lingering[i]->cfg.path.vrf);
	list_for_each_safe (pos, tmp, &b->nets) {
		struct bfd_net *n = container_of(pos, struct bfd_net, link);

		if (!n->used)
			bfd_net_free(n);
	}
	nets_open(b);
}

void bfd_links_changed(struct bfd *b)
{
	struct list *pos, *tmp;

	list_for_each_safe (pos, tmp, &b->nets) {
		struct bfd_net *n = container_of(pos, struct bfd_net, link);

		if (bfd_net_is_stale(n))
			bfd_net_free(n);
	}
	nets_update(b);
}

unsigned bfd_rpf_ifindex(const struct bfd_path *path)
{
	struct nl_event route;

	if (path->multihop || path->ifindex || *path->vrf)
		return 0;
	return netlink_get_route(&path->remote, &path->local, 0, &route) ? route.ifindex
									 : BFD_NO_ROUTE;
}

/* ---- time ---- */

/*
 * Passes queued events to the on_event callback. Detaches the queue first, because the callback may
 * call into the engine and queue more events.
 */
static void deliver(struct bfd *b)
{
	struct bfd_event *events = b->engine.events;
	size_t n = b->engine.n_events;

	b->engine.events = NULL;
	b->engine.n_events = b->engine.cap_events = 0;
	for (size_t i = 0; i < n; i++)
		b->on_event(b->user, &events[i]);
	free(events);
}

/* Reads queued packets before running timers, so that a busy loop causes no false timeout. */
static void on_timer(struct ev_loop *loop, ev_timer *w, int revents)
{
	struct bfd *b = container_of(w, struct bfd, timer);
	size_t n_lingering = b->engine.n_lingering;
	struct list *pos;
	usec_t now = clock_now();

	(void)loop;
	(void)revents;
	list_for_each (pos, &b->nets)
		bfd_net_read(container_of(pos, struct bfd_net, link), now);
	bfd_echo_read(b, now);
	bfd_engine_tick(&b->engine, now);
	bfd_io_flush(b);
	deliver(b);
	bfd_io_flush(b);
	if (n_lingering > 0 && b->engine.n_lingering == 0)
		nets_update(b);
}

bool bfd_is_forwarding(enum ip_family family)
{
	FILE *f = fopen(family == IP_V6 ? "/proc/sys/net/ipv6/conf/all/forwarding"
					: "/proc/sys/net/ipv4/ip_forward",
			"re");
	bool yes = f && fgetc(f) == '1';

	if (f)
		fclose(f);
	return yes;
}

/* ---- public interface ---- */

struct bfd *bfd_new(struct ev_loop *loop, const struct links *links, bfd_event_fn *on_event,
		    void *user)
{
	struct bfd *b = xcalloc(1, sizeof(*b));

	b->loop = loop;
	b->links = links;
	b->on_event = on_event;
	b->user = user;
	b->echo[0].fd = b->echo[1].fd = -1;
	list_init(&b->nets);
	bfd_engine_init(&b->engine, &random_system);
	ev_timer_init(&b->timer, on_timer, 0., 0.);
	ev_set_priority(&b->timer, EV_MAXPRI); /* Late packets make the peer time out. */
	ev_timer_init(&b->retry, on_retry, 0., 0.);
	return b;
}

struct bfd *bfd_free(struct bfd *b)
{
	struct list *pos, *tmp;

	if (!b)
		return NULL;
	bfd_engine_set(&b->engine, NULL, 0, clock_now());
	bfd_io_flush(b);
	ev_timer_stop(b->loop, &b->timer);
	ev_timer_stop(b->loop, &b->retry);
	list_for_each_safe (pos, tmp, &b->nets)
		bfd_net_free(container_of(pos, struct bfd_net, link));
	bfd_echo_close(b, IP_V4);
	bfd_echo_close(b, IP_V6);
	bfd_engine_fini(&b->engine);
	free(b);
	return NULL;
}

void bfd_set_sessions(struct bfd *b, const struct bfd_session_config *cfgs, size_t n)
{
	_cleanup_free_ struct bfd_session_config *ours = xcalloc(n + 1, sizeof(*ours));

	for (size_t i = 0; i < n; i++) {
		ours[i] = cfgs[i];
		ours[i].rpf_ifindex = bfd_rpf_ifindex(&cfgs[i].path);
	}
	bfd_engine_set(&b->engine, ours, n, clock_now());
	nets_update(b);
	bfd_io_flush(b);
}

size_t bfd_session_count(const struct bfd *b)
{
	return b->engine.n_desired;
}

void bfd_session_status_at(const struct bfd *b, size_t i, struct bfd_session_status *out)
{
	const struct bfd_entry *entry = b->engine.desired[i];

	*out = (struct bfd_session_status){
		.path = &entry->cfg.path,
		.state = entry->session.state,
		.remote_state = entry->session.remote_state,
		.since = entry->since,
		.last_diag = entry->last_diag,
		.detection_time = bfd_session_detection_time(&entry->session),
		.tx_interval = bfd_session_tx_interval(&entry->session),
		.counters = entry->counters,
	};
}

const char *bfd_drops_at(const struct bfd *b, size_t i, uint64_t *n)
{
	*n = i < BFD_DROPS_MAX ? b->engine.drops[i].n : 0;
	return i < BFD_DROPS_MAX ? b->engine.drops[i].reason : NULL;
}
