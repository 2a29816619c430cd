/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Opens two packet sockets per interface, for ARP and for NDP. Unlike an ICMPv6 socket, a packet
 * socket also receives solicitations that are unicast to the VIP. Replies are sent immediately on
 * the receiving interface. A failure to open a socket is retried every RETRY_S.
 */
#include "speaker/layer2/io.h"

#include <errno.h>
#include <ev.h>
#include <linux/if_packet.h>
#include <net/ethernet.h>
#include <netinet/in.h>
#include <stdint.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "metallb/buf.h"
#include "metallb/log.h"
#include "metallb/loop.h"
#include "metallb/xalloc.h"
#include "speaker/helper/client.h"
#include "speaker/helper/sockets.h"
#include "speaker/layer2/memberships.h"

#define FRAMES_PER_WAKE 64   /* frames received before yielding to the event loop */
#define FRAME_MAX       2048 /* receive buffer size in bytes */
#define RETRY_S         5.
/* A failure to send is reported once it has lasted this long, and until a frame is sent. */
#define FAILURE_MIN (3 * USEC_PER_SEC)
/* The report also ends if there has been nothing to send for this long. */
#define FAILURE_EXPIRY   (60 * USEC_PER_SEC)
#define CLOSE_INTERVAL_S 0.1
#define CLOSING_MAX      1024
#define SEND_PRIORITY    6 /* TC_PRIO_INTERACTIVE */

struct port;

struct port_socket {
	struct port *port;
	ev_io io;
	int fd;
	int error; /* the errno of the last attempt to open or to send, or 0 */
	usec_t first_failure, last_failure;
	enum responder_result (*recv)(struct responder *r, unsigned ifindex, const void *frame,
				      size_t len, usec_t now, struct l2_frame *reply);
};

/* The ARP and NDP sockets of one interface. */
struct port {
	struct l2_io *io;
	struct usable_link link;
	struct port_socket arp, ndp;
	bool seen;
};

struct l2_io {
	struct ev_loop *loop;
	struct responder *responder;
	struct l2_callbacks cb;
	struct port **ports;
	size_t n_ports, cap_ports;
	struct memberships *memberships;
	int closing[CLOSING_MAX]; /* unused sockets; see on_close() */
	size_t n_closing;
	ev_timer timer, retry, closer;
	uint64_t overruns;
	struct log_limit limit;
	struct buf failures; /* see l2_io_error() */
};

/* ---- sending ---- */

static struct port *port_find(const struct l2_io *io, unsigned ifindex)
{
	for (size_t i = 0; i < io->n_ports; i++)
		if (io->ports[i]->link.ifindex == ifindex)
			return io->ports[i];
	return NULL;
}

static void socket_failed(struct port_socket *s, int error)
{
	struct l2_io *io = s->port->io;

	s->last_failure = clock_now();
	if (!s->error)
		s->first_failure = s->last_failure;
	s->error = error;
	if (!ev_is_active(&io->retry))
		ev_timer_again(io->loop, &io->retry);
}

static void frame_send(struct l2_io *io, const struct l2_frame *f)
{
	struct port *port = port_find(io, f->ifindex);
	unsigned suppressed;

	if (!port)
		return;
	struct port_socket *s = f->ethertype == ETHERTYPE_ARP_VALUE ? &port->arp : &port->ndp;

	if (s->fd < 0)
		return;
	if (send(s->fd, f->data, f->len, MSG_DONTWAIT) >= 0) {
		s->error = 0;
		if (f->counter)
			(*f->counter)++;
		return;
	}
	socket_failed(s, errno);
	if (log_limit_ok(&io->limit, clock_now(), 10 * USEC_PER_SEC, 5, &suppressed))
		log_warn("layer2: failed to send frame", "interface", port->link.name, "error",
			 strerror(s->error), "suppressed", log_int(suppressed), NULL);
}

static void groups_flush(struct l2_io *io)
{
	struct responder_group g;

	while (responder_group_next(io->responder, &g)) {
		if (!g.join) {
			memberships_leave(io->memberships, g.ifindex, &g.group);
			continue;
		}
		int r = memberships_join(io->memberships, g.ifindex, &g.group);

		if (r == 0)
			continue;
		log_limited(LOG_WARN, "layer2: failed to join multicast group, retrying", "ifindex",
			    log_int(g.ifindex), "error", strerror(-r), NULL);
		ev_timer_again(io->loop, &io->retry);
	}
}

void l2_io_flush(struct l2_io *io)
{
	struct l2_frame frame;
	struct responder_probe result;
	usec_t now = clock_now();

	groups_flush(io);
	for (int i = 0; i < L2_FRAMES_PER_FLUSH && responder_output(io->responder, now, &frame);
	     i++)
		frame_send(io, &frame);
	while (responder_probe_next(io->responder, &result))
		io->cb.on_probe(io->cb.user, &result);
	loop_timer_at(io->loop, &io->timer, responder_deadline(io->responder));
}

static void on_timer(struct ev_loop *loop, ev_timer *w, int revents)
{
	(void)loop;
	(void)revents;
	l2_io_flush(w->data);
}

/* ---- receiving ---- */

static void claims_deliver(struct l2_io *io)
{
	struct address_claim claim;

	while (responder_next_address_claim(io->responder, &claim))
		io->cb.on_address_claim(io->cb.user, &claim);
}

/* Handles one frame. Returns false if none is pending. */
static bool receive_one(struct port_socket *s, usec_t now)
{
	struct l2_io *io = s->port->io;
	struct l2_frame reply;
	uint8_t buf[FRAME_MAX];
	ssize_t n = recv(s->fd, buf, sizeof(buf), MSG_DONTWAIT);

	if (n < 0)
		return errno == EINTR || errno == ENETDOWN; /* ENETDOWN is reported only once. */
	switch (s->recv(io->responder, s->port->link.ifindex, buf, (size_t)n, now, &reply)) {
	case RESPONDER_REPLY:
		frame_send(io, &reply);
		break;
	case RESPONDER_CLAIM:
		claims_deliver(io);
		break;
	default:
		break; /* counted by the responder */
	}
	return true;
}

static void on_frames(struct ev_loop *loop, ev_io *w, int revents)
{
	struct port_socket *s = w->data;
	struct l2_io *io = s->port->io;
	usec_t now = clock_now();

	(void)revents;
	for (int i = 0; i < FRAMES_PER_WAKE; i++)
		if (!receive_one(s, now))
			break;
	/* A received frame, such as a probe reply, can make the responder's output due now. */
	if (responder_deadline(io->responder) <= now)
		loop_timer_at(loop, &io->timer, now);
}

/* ---- interfaces ---- */

static void socket_open(struct port_socket *s, uint16_t ethertype)
{
	struct port *port = s->port;
	int fd = helper_open_socket(
		&(struct socket_spec){ethertype == ETHERTYPE_ARP_VALUE ? SOCKET_ARP : SOCKET_NDP,
				      .ifindex = port->link.ifindex});
	int r = fd < 0 ? fd : socket_set_int(fd, SOL_SOCKET, SO_PRIORITY, SEND_PRIORITY);

	if (r < 0) {
		log_error("layer2: failed to open packet socket, retrying", "interface",
			  port->link.name, "protocol",
			  ethertype == ETHERTYPE_ARP_VALUE ? "ARP" : "NDP", "error", strerror(-r),
			  NULL);
		if (fd >= 0)
			close(fd);
		socket_failed(s, -r);
		return;
	}
	s->fd = fd;
	s->error = 0;
	ev_io_init(&s->io, on_frames, fd, EV_READ);
	s->io.data = s;
	ev_io_start(port->io->loop, &s->io);
}

static void socket_overruns_add(struct port_socket *s)
{
	struct tpacket_stats stats;
	socklen_t len = sizeof(stats);

	if (s->fd >= 0 && getsockopt(s->fd, SOL_PACKET, PACKET_STATISTICS, &stats, &len) == 0)
		s->port->io->overruns += stats.tp_drops;
}

/*
 * Closes one unused socket per timer tick. Closing a packet socket blocks for an RCU grace period,
 * about 15 ms. When a trunk with many VLANs loses carrier, closing all their sockets at once would
 * delay the failover by seconds.
 */
static void on_close(struct ev_loop *loop, ev_timer *w, int revents)
{
	struct l2_io *io = w->data;

	(void)revents;
	close(io->closing[--io->n_closing]);
	if (io->n_closing == 0)
		ev_timer_stop(loop, w);
}

static void socket_close(struct port_socket *s)
{
	struct l2_io *io = s->port->io;

	if (s->fd < 0)
		return;
	socket_overruns_add(s);
	ev_io_stop(io->loop, &s->io);
	if (io->n_closing == 0)
		ev_timer_again(io->loop, &io->closer);
	if (io->n_closing < CLOSING_MAX)
		io->closing[io->n_closing++] = s->fd;
	else
		close(s->fd);
	s->fd = -1;
}

/* Opens or closes sockets to match the protocols that the interface supports. */
static void port_sync(struct port *port)
{
	if (port->link.arp && port->arp.fd < 0)
		socket_open(&port->arp, ETHERTYPE_ARP_VALUE);
	else if (!port->link.arp)
		socket_close(&port->arp);
	if (port->link.ndp && port->ndp.fd < 0)
		socket_open(&port->ndp, ETHERTYPE_IPV6_VALUE);
	else if (!port->link.ndp)
		socket_close(&port->ndp);
}

static struct port *port_new(struct l2_io *io, const struct usable_link *link)
{
	struct port *port = xcalloc(1, sizeof(*port));

	port->io = io;
	port->link = *link;
	port->arp = (struct port_socket){.port = port, .fd = -1, .recv = responder_recv_arp};
	port->ndp = (struct port_socket){.port = port, .fd = -1, .recv = responder_recv_ndp};
	ARRAY_GROW(io->ports, io->n_ports, io->cap_ports);
	io->ports[io->n_ports++] = port;
	log_info("layer2: using interface", "interface", link->name, "arp",
		 link->arp ? "true" : "false", "ndp", link->ndp ? "true" : "false", NULL);
	return port;
}

static void port_free(struct port *port)
{
	socket_close(&port->arp);
	socket_close(&port->ndp);
	free(port);
}

void l2_io_set_links(struct l2_io *io, const struct links *links)
{
	struct usable_link link;
	usec_t now = clock_now();

	for (size_t i = 0; i < io->n_ports; i++)
		io->ports[i]->seen = false;
	for (size_t pos = 0; links_usable_next(links, &pos, &link);) {
		struct port *port = port_find(io, link.ifindex);

		if (!port)
			port = port_new(io, &link);
		port->link = link;
		port->seen = true;
		port_sync(port);
		responder_link_set(io->responder, &link, now);
	}
	for (size_t i = 0; i < io->n_ports;) {
		struct port *port = io->ports[i];

		if (port->seen) {
			i++;
			continue;
		}
		log_info("layer2: interface is no longer usable", "interface", port->link.name,
			 NULL);
		responder_link_del(io->responder, port->link.ifindex);
		port_free(port);
		io->ports[i] = io->ports[--io->n_ports];
	}
	l2_io_flush(io);
}

/*
 * Appends the socket's failure to `out` if it is a lasting one. Without a VIP, the failure harms no
 * client, and no later frame would show that it has ended.
 */
static void failure_add(struct port_socket *s, enum ip_family family, struct buf *out)
{
	struct l2_io *io = s->port->io;

	if (!s->error || clock_now() - s->last_failure > FAILURE_EXPIRY ||
	    !responder_announces_on(io->responder, &s->port->link, family)) {
		s->error = 0;
		return;
	}
	ev_timer_again(io->loop, &io->retry);
	if (s->last_failure - s->first_failure >= FAILURE_MIN)
		buf_printf(out, "%scannot send %s on interface %s: %s", out->len ? "; " : "",
			   family == IP_V4 ? "ARP" : "NDP", s->port->link.name, strerror(s->error));
}

static void failures_update(struct l2_io *io)
{
	_cleanup_(buf_fini) struct buf old = io->failures;

	io->failures = (struct buf){0};
	for (size_t i = 0; i < io->n_ports; i++) {
		failure_add(&io->ports[i]->arp, IP_V4, &io->failures);
		failure_add(&io->ports[i]->ndp, IP_V6, &io->failures);
	}
	if (io->cb.on_error_change && strcmp(buf_str(&old), buf_str(&io->failures)) != 0)
		io->cb.on_error_change(io->cb.user);
}

static void on_retry(struct ev_loop *loop, ev_timer *w, int revents)
{
	struct l2_io *io = w->data;

	(void)revents;
	ev_timer_stop(loop, w);
	for (size_t i = 0; i < io->n_ports; i++)
		port_sync(io->ports[i]);
	if (memberships_retry(io->memberships) > 0)
		ev_timer_again(loop, w);
	failures_update(io);
}

const char *l2_io_error(const struct l2_io *io)
{
	return buf_str(&io->failures);
}

/* ---- lifecycle ---- */

struct l2_io *l2_io_new(struct ev_loop *loop, struct responder *responder,
			const struct l2_callbacks *cb)
{
	struct l2_io *io = xcalloc(1, sizeof(*io));

	io->loop = loop;
	io->responder = responder;
	io->cb = *cb;
	io->memberships = memberships_new();
	ev_timer_init(&io->timer, on_timer, 0., 0.);
	io->timer.data = io;
	ev_timer_init(&io->retry, on_retry, 0., RETRY_S);
	io->retry.data = io;
	ev_timer_init(&io->closer, on_close, 0., CLOSE_INTERVAL_S);
	io->closer.data = io;
	return io;
}

struct l2_io *l2_io_free(struct l2_io *io)
{
	if (!io)
		return NULL;
	ev_timer_stop(io->loop, &io->timer);
	ev_timer_stop(io->loop, &io->retry);
	for (size_t i = 0; i < io->n_ports; i++)
		port_free(io->ports[i]);
	ev_timer_stop(io->loop, &io->closer);
	while (io->n_closing > 0)
		close(io->closing[--io->n_closing]);
	free(io->ports);
	memberships_free(io->memberships);
	buf_fini(&io->failures);
	free(io);
	return NULL;
}

uint64_t l2_io_overruns(struct l2_io *io)
{
	for (size_t i = 0; i < io->n_ports; i++) {
		socket_overruns_add(&io->ports[i]->arp);
		socket_overruns_add(&io->ports[i]->ndp);
	}
	return io->overruns;
}
