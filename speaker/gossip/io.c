/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sockets and timers of the gossip engine: one UDP socket, one TCP listener, and the incoming and
 * outgoing connections. Every input is followed by gossip_flush().
 */
#include <errno.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "metallb/list.h"
#include "metallb/log.h"
#include "metallb/loop.h"
#include "metallb/sockaddr.h"
#include "metallb/xalloc.h"
#include "speaker/gossip/gossip.h"

#define PACKETS_PER_WAKE 64         /* datagrams read per loop iteration */
#define ACCEPTED_MAX     128        /* incoming connections; the engine limits outgoing ones */
#define ACCEPT_PAUSE     0.1        /* seconds to back off after accept() fails */
#define STREAM_BYTES_MAX (40 << 20) /* buffered input across all connections */
#define READ_MAX         65536
#define UDP_BUFFER       (2 << 20) /* SO_RCVBUF of the UDP socket, in bytes */

struct stream {
	struct list link;
	struct gossip *g;
	int fd;
	ev_io io;
	ev_timer timer;
	bool outgoing, writing;
	uint32_t id; /* dial ID of an outgoing connection */
	struct gsp_framing framing;
	struct buf in, out;
	size_t written;
};

struct gossip {
	struct ev_loop *loop;
	struct swim *swim;
	gossip_output_fn on_output;
	void *user;
	usec_t tcp_timeout;
	struct ip addr; /* bind address */
	int udp, tcp;
	ev_io udp_io, tcp_io;
	ev_timer timer, accept_pause;
	struct list streams; /* the oldest first */
	unsigned n_accepted;
	size_t stream_bytes;
};

static void report_drop(const struct gossip *g, const char *reason)
{
	g->on_output(g->user, &(struct swim_output){.type = SWIM_OUT_DROP, .reason = reason});
}

/* ---- streams ---- */

static void stream_close(struct stream *st)
{
	struct gossip *g = st->g;

	ev_io_stop(g->loop, &st->io);
	ev_timer_stop(g->loop, &st->timer);
	list_del(&st->link);
	if (!st->outgoing)
		g->n_accepted--;
	g->stream_bytes -= st->in.len;
	close(st->fd);
	buf_fini(&st->in);
	buf_fini(&st->out);
	free(st);
}

/* Closes a failed connection. For an outgoing connection, reports EOF to the engine. */
static void stream_fail(struct stream *st)
{
	struct gossip *g = st->g;

	if (st->outgoing)
		swim_stream_response(g->swim, clock_now(), st->id, st->in.data, st->in.len, true);
	stream_close(st);
}

static void stream_wait(struct stream *st, int events)
{
	ev_io_stop(st->g->loop, &st->io);
	ev_io_set(&st->io, st->fd, events);
	ev_io_start(st->g->loop, &st->io);
}

/* Writes pending output. Returns false if the stream was closed and freed. */
static bool stream_write(struct stream *st)
{
	while (st->written < st->out.len) {
		ssize_t n = send(st->fd, st->out.data + st->written, st->out.len - st->written,
				 MSG_NOSIGNAL);

		if (n < 0 && (errno == EAGAIN || errno == EINTR))
			return true;
		if (n < 0) {
			stream_fail(st);
			return false;
		}
		st->written += (size_t)n;
	}
	st->writing = false;
	if (!st->outgoing) { /* The reply is complete. */
		shutdown(st->fd, SHUT_WR);
		stream_close(st);
		return false;
	}
	stream_wait(st, EV_READ);
	return true;
}

/* Returns the number of incoming connections that are writing a reply. */
static unsigned count_replying(const struct gossip *g)
{
	const struct list *pos;
	unsigned n = 0;

	list_for_each (pos, &g->streams) {
		const struct stream *st = container_of(pos, struct stream, link);

		if (!st->outgoing && st->writing)
			n++;
	}
	return n;
}

/* Passes the buffered input to the engine, then replies, closes or keeps reading. */
static void stream_process(struct stream *st, bool eof)
{
	struct gossip *g = st->g;
	enum swim_stream_action v;

	if (st->outgoing) {
		v = swim_stream_response(g->swim, clock_now(), st->id, st->in.data, st->in.len,
					 eof);
		if (v != SWIM_STREAM_MORE || eof)
			stream_close(st);
		return;
	}
	v = swim_stream_accepted(g->swim, clock_now(), &st->framing, st->in.data, st->in.len,
				 count_replying(g), &st->out);
	if (v == SWIM_STREAM_MORE && !eof)
		return;
	if (st->out.len == 0) {
		stream_close(st);
		return;
	}
	st->writing = true;
	stream_wait(st, EV_WRITE);
	stream_write(st);
}

/* Returns the incoming connection with the most buffered input, which may be unauthenticated. */
static struct stream *stream_find_largest(const struct gossip *g)
{
	struct stream *largest = NULL;
	struct list *pos;

	list_for_each (pos, &g->streams) {
		struct stream *st = container_of(pos, struct stream, link);

		if (!st->outgoing && (!largest || st->in.len > largest->in.len))
			largest = st;
	}
	return largest;
}

/*
 * Makes room for `n` more bytes by evicting the largest incoming connection if necessary. Returns
 * false if the largest connection is `st` itself or too little memory was freed.
 */
static bool stream_reserve(struct stream *st, size_t n)
{
	struct gossip *g = st->g;
	struct stream *largest;

	if (g->stream_bytes + n <= STREAM_BYTES_MAX)
		return true;
	report_drop(g, "stream buffer limit exceeded");
	largest = stream_find_largest(g);
	if (!largest || largest == st)
		return false;
	stream_close(largest);
	return g->stream_bytes + n <= STREAM_BYTES_MAX;
}

static void stream_read(struct stream *st)
{
	static char chunk[READ_MAX];
	ssize_t n = recv(st->fd, chunk, sizeof(chunk), 0);

	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (n < 0 || !stream_reserve(st, (size_t)n)) {
		stream_fail(st);
		return;
	}
	st->g->stream_bytes += (size_t)n;
	buf_add(&st->in, chunk, (size_t)n);
	stream_process(st, n == 0);
}

static void on_stream(struct ev_loop *loop, ev_io *io, int events)
{
	struct stream *st = io->data;
	struct gossip *g = st->g;

	(void)loop;
	if (events & EV_WRITE)
		stream_write(st);
	else
		stream_read(st);
	gossip_flush(g);
}

static void on_stream_timeout(struct ev_loop *loop, ev_timer *timer, int events)
{
	struct stream *st = timer->data;
	struct gossip *g = st->g;

	(void)loop;
	(void)events;
	stream_fail(st);
	gossip_flush(g);
}

static struct stream *stream_new(struct gossip *g, int fd, bool outgoing, usec_t timeout)
{
	struct stream *st = xcalloc(1, sizeof(*st));

	st->g = g;
	st->fd = fd;
	st->outgoing = outgoing;
	st->writing = outgoing;
	ev_io_init(&st->io, on_stream, fd, outgoing ? EV_WRITE : EV_READ);
	ev_timer_init(&st->timer, on_stream_timeout, (double)timeout / 1e6, 0.);
	st->io.data = st->timer.data = st;
	ev_io_start(g->loop, &st->io);
	ev_timer_start(g->loop, &st->timer);
	list_add_tail(&g->streams, &st->link);
	if (!outgoing)
		g->n_accepted++;
	return st;
}

/* Picks the incoming connection to evict: the oldest that has sent nothing, or else the oldest. */
static struct stream *stream_to_evict(const struct gossip *g)
{
	struct stream *oldest = NULL;
	struct list *pos;

	list_for_each (pos, &g->streams) {
		struct stream *st = container_of(pos, struct stream, link);

		if (!st->outgoing && st->in.len == 0)
			return st;
		if (!st->outgoing && !oldest)
			oldest = st;
	}
	return oldest;
}

/* Pauses the listener after an error such as EMFILE; its backlog would cause a busy loop. */
static void accept_failed(struct gossip *g, int error)
{
	if (error == EAGAIN || error == EINTR || error == ECONNABORTED)
		return;
	log_limited(LOG_WARN, "gossip: cannot accept connections", "error", strerror(error), NULL);
	ev_io_stop(g->loop, &g->tcp_io);
	ev_timer_set(&g->accept_pause, ACCEPT_PAUSE, 0.);
	ev_timer_start(g->loop, &g->accept_pause);
}

static void on_accept_resume(struct ev_loop *loop, ev_timer *timer, int events)
{
	struct gossip *g = timer->data;

	(void)events;
	ev_io_start(loop, &g->tcp_io);
}

static void on_accept(struct ev_loop *loop, ev_io *io, int events)
{
	struct gossip *g = io->data;

	(void)loop;
	(void)events;
	for (int i = 0; i < 16; i++) {
		int fd = accept4(g->tcp, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);

		if (fd < 0) {
			accept_failed(g, errno);
			return;
		}
		if (g->n_accepted >= ACCEPTED_MAX) {
			report_drop(g, "too many connections");
			stream_close(stream_to_evict(g));
		}
		stream_new(g, fd, false, g->tcp_timeout);
	}
}

static void dial(struct gossip *g, struct swim_output *o)
{
	struct sockaddr_storage ss, local;
	socklen_t len = sockaddr_from_ip(&o->addr, o->port, &ss);
	int fd = socket(ss.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	usec_t now = clock_now();
	socklen_t local_len = sockaddr_from_ip(&g->addr, 0, &local);

	/* Use the bind address as the source, so that the peer sees the advertised node IP. */
	if (fd >= 0 && g->addr.family == o->addr.family && !ip_is_unspecified(&g->addr) &&
	    bind(fd, (struct sockaddr *)&local, local_len) < 0) {
		close(fd);
		fd = -1;
	}
	if (fd < 0 || (connect(fd, (struct sockaddr *)&ss, len) < 0 && errno != EINPROGRESS)) {
		if (fd >= 0)
			close(fd);
		swim_stream_response(g->swim, now, o->id, NULL, 0, true);
		return;
	}
	struct stream *st = stream_new(g, fd, true, o->deadline > now ? o->deadline - now : 1000);

	st->id = o->id;
	st->out = o->data;
	o->data = (struct buf){0};
}

/* ---- datagrams ---- */

static void send_packet(struct gossip *g, const struct swim_output *o)
{
	struct sockaddr_storage ss;
	socklen_t len = sockaddr_from_ip(&o->addr, o->port, &ss);

	if (sendto(g->udp, o->data.data, o->data.len, 0, (struct sockaddr *)&ss, len) >= 0)
		return;
	if (errno == EAGAIN || errno == ENOBUFS)
		report_drop(g, "send buffer is full");
	else
		swim_send_failed(g->swim, clock_now(), &o->addr, o->port);
}

static void on_udp(struct ev_loop *loop, ev_io *io, int events)
{
	static uint8_t packet[READ_MAX];
	struct gossip *g = io->data;

	(void)loop;
	(void)events;
	for (int i = 0; i < PACKETS_PER_WAKE; i++) {
		struct sockaddr_storage ss;
		socklen_t len = sizeof(ss);
		uint16_t port;
		struct ip from;
		ssize_t n =
			recvfrom(g->udp, packet, sizeof(packet), 0, (struct sockaddr *)&ss, &len);

		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			break;
		from = sockaddr_to_ip(&ss, &port);
		if (from.family != IP_NONE)
			swim_recv_packet(g->swim, clock_now(), &from, port, packet, (size_t)n);
	}
	gossip_flush(g);
}

/* ---- engine outputs ---- */

void gossip_flush(struct gossip *g)
{
	struct swim_output o;

	while (swim_next_output(g->swim, &o)) {
		if (o.type == SWIM_OUT_PACKET)
			send_packet(g, &o);
		else if (o.type == SWIM_OUT_DIAL)
			dial(g, &o);
		else
			g->on_output(g->user, &o);
		buf_fini(&o.data);
	}
	loop_timer_at(g->loop, &g->timer, swim_deadline(g->swim));
}

static void on_timer(struct ev_loop *loop, ev_timer *timer, int events)
{
	struct gossip *g = timer->data;

	(void)loop;
	(void)events;
	swim_tick(g->swim, clock_now());
	gossip_flush(g);
}

/* ---- lifecycle ---- */

static int bind_socket(const struct swim_config *cfg, int type, int *out)
{
	struct sockaddr_storage ss;
	socklen_t len = sockaddr_from_ip(&cfg->addr, cfg->port, &ss);
	int fd = socket(ss.ss_family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0), one = 1;
	int size = UDP_BUFFER;

	if (fd < 0)
		return -errno;
	if (type == SOCK_STREAM)
		setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(one));
	else
		setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &size, sizeof(size));
	if (bind(fd, (struct sockaddr *)&ss, len) < 0 || (type == SOCK_STREAM && listen(fd, 64))) {
		int r = -errno;

		close(fd);
		return r;
	}
	*out = fd;
	return 0;
}

/*
 * Finds the address to advertise for a wildcard bind: the source address of the default route.
 * Connecting a UDP socket sends no packet.
 */
static int advertise_address(const struct ip *bound, struct ip *out)
{
	struct ip off_link;
	struct sockaddr_storage ss;
	socklen_t len = sizeof(ss);
	int r = 0;

	ip_parse(bound->family == IP_V4 ? "192.0.2.1" : "2001:db8::1", &off_link);
	int fd = socket(bound->family == IP_V4 ? AF_INET : AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return -errno;
	len = sockaddr_from_ip(&off_link, 9, &ss);
	if (connect(fd, (struct sockaddr *)&ss, len) < 0)
		r = -errno;
	len = sizeof(ss);
	if (r == 0 && getsockname(fd, (struct sockaddr *)&ss, &len) < 0)
		r = -errno;
	close(fd);
	*out = sockaddr_to_ip(&ss, NULL);
	return r;
}

int gossip_new(struct ev_loop *loop, const struct swim_config *cfg, gossip_output_fn on_output,
	       void *user, struct gossip **out, struct err *err)
{
	struct gossip *g = xcalloc(1, sizeof(*g));
	char addr[IP_STR_MAX];
	int r;

	g->loop = loop;
	g->on_output = on_output;
	g->user = user;
	g->tcp_timeout = cfg->tcp_timeout;
	g->addr = cfg->addr;
	g->udp = g->tcp = -1;
	list_init(&g->streams);
	ev_init(&g->timer, on_timer);
	ev_init(&g->accept_pause, on_accept_resume);
	r = bind_socket(cfg, SOCK_DGRAM, &g->udp);
	if (r == 0)
		r = bind_socket(cfg, SOCK_STREAM, &g->tcp);
	if (r < 0) {
		err_set(err, "gossip: cannot bind %s port %u: %s", ip_format(&cfg->addr, addr),
			cfg->port, strerror(-r));
		gossip_free(g);
		return r;
	}
	struct swim_config own = *cfg;

	r = ip_is_unspecified(&cfg->addr) ? advertise_address(&cfg->addr, &own.addr) : 0;
	if (r < 0) {
		err_set(err, "gossip: no address to advertise for %s: %s",
			ip_format(&cfg->addr, addr), strerror(-r));
		gossip_free(g);
		return r;
	}
	g->swim = swim_new(&own, &random_system, clock_now());
	ev_io_init(&g->udp_io, on_udp, g->udp, EV_READ);
	ev_io_init(&g->tcp_io, on_accept, g->tcp, EV_READ);
	g->udp_io.data = g->tcp_io.data = g->timer.data = g->accept_pause.data = g;
	ev_io_start(loop, &g->udp_io);
	ev_io_start(loop, &g->tcp_io);
	*out = g;
	return 0;
}

struct gossip *gossip_free(struct gossip *g)
{
	struct list *pos, *tmp;

	if (!g)
		return NULL;
	if (g->swim) {
		ev_io_stop(g->loop, &g->udp_io);
		ev_io_stop(g->loop, &g->tcp_io);
		ev_timer_stop(g->loop, &g->timer);
		ev_timer_stop(g->loop, &g->accept_pause);
	}
	list_for_each_safe (pos, tmp, &g->streams) {
		stream_close(container_of(pos, struct stream, link));
	}
	if (g->udp >= 0)
		close(g->udp);
	if (g->tcp >= 0)
		close(g->tcp);
	swim_free(g->swim);
	free(g);
	return NULL;
}

struct swim *gossip_swim(const struct gossip *g)
{
	return g->swim;
}
