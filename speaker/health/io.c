/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/health/io.h"

#include <errno.h>
#include <ev.h>
#include <linux/filter.h>
#include <linux/icmp.h>
#include <linux/if_packet.h>
#include <netinet/icmp6.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include "metallb/log.h"
#include "metallb/loop.h"
#include "metallb/sockaddr.h"
#include "metallb/xalloc.h"
#include "speaker/health/icmp.h"
#include "speaker/helper/client.h"
#include "speaker/helper/sockets.h"

#define PACKETS_PER_WAKE 256
#define ECHOES_PER_WAKE  64
#define SEND_PRIORITY    6 /* TC_PRIO_INTERACTIVE */
#define RECEIVE_BUFFER   (2 << 20)

struct health_io {
	struct ev_loop *loop;
	struct health_io_config cfg;
	uint64_t cookie; /* sent in each echo request, and expected in each reply */
	uint16_t port;
	ev_io udp, ethernet, icmp; /* inactive while closed */
	ev_timer timer;
};

/* Configures `fd` and starts the watcher `w`. On failure, closes `fd` and returns -errno. */
static int socket_watch(struct health_io *io, ev_io *w, int fd)
{
	if (socket_set_int(fd, SOL_SOCKET, SO_PRIORITY, SEND_PRIORITY) < 0 ||
	    socket_set_int(fd, SOL_SOCKET, SO_RCVBUF, RECEIVE_BUFFER) < 0)
		return socket_fail(fd);
	ev_io_set(w, fd, EV_READ);
	w->data = io;
	ev_io_start(io->loop, w);
	return 0;
}

static void socket_stop(struct health_io *io, ev_io *w)
{
	if (!ev_is_active(w))
		return;
	ev_io_stop(io->loop, w);
	close(w->fd);
}

static struct sockaddr_ll packet_address(unsigned ifindex, uint16_t ethertype)
{
	return (struct sockaddr_ll){.sll_family = AF_PACKET,
				    .sll_protocol = htons(ethertype),
				    .sll_ifindex = (int)ifindex,
				    .sll_halen = MAC_LEN};
}

/* ---- pings ---- */

static void on_icmp(struct ev_loop *loop, ev_io *w, int revents)
{
	struct health_io *io = w->data;

	(void)loop;
	(void)revents;
	for (int i = 0; i < ECHOES_PER_WAKE; i++) {
		struct sockaddr_storage ss;
		socklen_t ss_len = sizeof(ss);
		uint8_t packet[128];
		ssize_t n = recvfrom(w->fd, packet, sizeof(packet), MSG_DONTWAIT,
				     (struct sockaddr *)&ss, &ss_len);

		if (n < 0 && errno != EINTR)
			return;
		if (n < 0 ||
		    !icmp_echo_is_reply(io->cfg.addr.family, io->cookie, packet, (size_t)n))
			continue;
		struct ip from = sockaddr_to_ip(&ss, NULL);

		health_echo_reply(io->cfg.health, &from, clock_now());
		io->cfg.on_input(io->cfg.user);
	}
}

/* Accepts only echo replies. The kernel otherwise copies every ICMP packet to each raw socket. */
static int icmp_filter_set(int fd, uint8_t family)
{
	struct icmp_filter v4 = {~(1u << ICMP_ECHOREPLY)};
	struct icmp6_filter v6;

	if (family == IP_V4)
		return setsockopt(fd, SOL_RAW, ICMP_FILTER, &v4, sizeof(v4));
	ICMP6_FILTER_SETBLOCKALL(&v6);
	ICMP6_FILTER_SETPASS(ICMP6_ECHO_REPLY, &v6);
	return setsockopt(fd, IPPROTO_ICMPV6, ICMP6_FILTER, &v6, sizeof(v6));
}

/* Opens a raw ICMP or ICMPv6 socket with this node's IP as the source. Returns 0 or -errno. */
static int icmp_open(struct health_io *io)
{
	struct sockaddr_storage ss;
	socklen_t len = sockaddr_from_ip(&io->cfg.addr, 0, &ss);
	int fd = helper_open_socket(&(struct socket_spec){SOCKET_ICMP, io->cfg.addr.family});

	if (fd < 0)
		return fd;
	if (icmp_filter_set(fd, io->cfg.addr.family) < 0 ||
	    bind(fd, (struct sockaddr *)&ss, len) < 0)
		return socket_fail(fd);
	random_system.fill(random_system.user, &io->cookie, sizeof(io->cookie));
	ev_io_init(&io->icmp, on_icmp, fd, EV_READ);
	io->icmp.data = io;
	ev_io_start(io->loop, &io->icmp);
	return 0;
}

/* Sends one echo request. A send error is treated as packet loss. */
static void echo_send(const struct health_io *io, const struct ip *to)
{
	struct sockaddr_storage ss;
	socklen_t len = sockaddr_from_ip(to, 0, &ss);
	uint8_t packet[ICMP_ECHO_LEN];

	icmp_echo_request(io->cfg.addr.family, io->cookie, packet);
	(void)sendto(io->icmp.fd, packet, sizeof(packet), MSG_DONTWAIT, (struct sockaddr *)&ss,
		     len);
}

/* ---- heartbeats ---- */

static void datagram_recv(struct health_io *io, const void *data, size_t len, struct ip from)
{
	struct health_source source = {.addr = from};

	if (!health_recv(io->cfg.health, data, len, &source, clock_now()) && io->cfg.on_bad_key)
		io->cfg.on_bad_key(io->cfg.user, &from);
}

static void heartbeats_read(struct health_io *io, const ev_io *w)
{
	uint8_t data[HEARTBEAT_MAX + 1];

	for (int i = 0; ev_is_active(w) && i < PACKETS_PER_WAKE; i++) {
		union {
			struct sockaddr_storage ip;
			struct sockaddr_ll link;
		} from = {0};
		socklen_t len = sizeof(from);
		ssize_t n = recvfrom(w->fd, data, sizeof(data), 0, (struct sockaddr *)&from, &len);
		struct health_source frame = {.link.ifindex = (unsigned)from.link.sll_ifindex};

		if (n < 0)
			return;
		memcpy(frame.link.mac.b, from.link.sll_addr, MAC_LEN);
		if (w == &io->udp)
			datagram_recv(io, data, (size_t)n, sockaddr_to_ip(&from.ip, NULL));
		else if (from.link.sll_pkttype < PACKET_OTHERHOST)
			health_recv(io->cfg.health, data, (size_t)n, &frame, clock_now());
	}
}

/* Drains the sockets before running timers, so that queued replies cause no false timeout. */
static void engine_run(struct health_io *io, bool ethernet)
{
	heartbeats_read(io, &io->udp);
	if (ethernet)
		heartbeats_read(io, &io->ethernet);
	health_tick(io->cfg.health, clock_now());
	io->cfg.on_input(io->cfg.user);
}

static void on_heartbeat(struct ev_loop *loop, ev_io *w, int revents)
{
	struct health_io *io = w->data;

	(void)loop;
	(void)revents;
	engine_run(io, w == &io->ethernet);
}

static void on_timer(struct ev_loop *loop, ev_timer *w, int revents)
{
	(void)loop;
	(void)revents;
	engine_run(w->data, true);
}

static int udp_open(struct health_io *io, const struct sockaddr_storage *addr, socklen_t len)
{
	struct sock_filter code[] = {
		BPF_STMT(BPF_LD | BPF_W | BPF_ABS, 8), /* after the UDP header */
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, HEARTBEAT_MAGIC, 0, 1),
		BPF_STMT(BPF_RET | BPF_K, UINT32_MAX),
		BPF_STMT(BPF_RET | BPF_K, 0),
	};
	const struct sock_fprog filter = {ARRAY_SIZE(code), code};
	int fd = socket(addr->ss_family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return -errno;
	if (setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof(filter)) < 0 ||
	    bind(fd, (const struct sockaddr *)addr, len) < 0)
		return socket_fail(fd);
	ev_init(&io->udp, on_heartbeat);
	return socket_watch(io, &io->udp, fd);
}

static int ethernet_open(struct health_io *io)
{
	int fd = helper_open_socket(&(struct socket_spec){io->cfg.ethertype == STATIC_ETHERTYPE
								  ? SOCKET_STATIC_HEARTBEAT
								  : SOCKET_HEARTBEAT});

	ev_init(&io->ethernet, on_heartbeat);
	return fd < 0 ? fd : socket_watch(io, &io->ethernet, fd);
}

bool health_io_listen(struct health_io *io, uint16_t port, struct err *err)
{
	struct sockaddr_storage ss;
	socklen_t len = sockaddr_from_ip(&io->cfg.addr, port, &ss);
	char text[IP_STR_MAX];
	int r;

	if (ev_is_active(&io->udp))
		return true;
	r = udp_open(io, &ss, len);
	if (r < 0)
		return err_set(err, "cannot bind %s port %u: %s", ip_format(&io->cfg.addr, text),
			       port, strerror(-r));
	io->port = port;
	r = ethernet_open(io);
	if (r < 0)
		log_error("failed to open packet socket, sending heartbeats over UDP only", "error",
			  strerror(-r), NULL);
	return true;
}

static void heartbeat_send(struct health_io *io, const ev_io *w, const struct buf *data,
			   const void *addr, socklen_t len)
{
	if (ev_is_active(w) && sendto(w->fd, data->data, data->len, 0, addr, len) < 0)
		io->cfg.on_output(io->cfg.user, &(struct health_output){.type = HEALTH_OUT_DROP,
									.reason = "send failed"});
}

static void frame_send(struct health_io *io, const struct health_output *o)
{
	struct sockaddr_ll to = packet_address(o->link.ifindex, io->cfg.ethertype);
	struct usable_link link;

	if (o->link.ifindex) {
		memcpy(to.sll_addr, o->link.mac.b, MAC_LEN);
		heartbeat_send(io, &io->ethernet, &o->data, &to, sizeof(to));
		return;
	}
	memset(to.sll_addr, 0xff, MAC_LEN);
	for (size_t pos = 0; links_usable_next(io->cfg.links, &pos, &link);) {
		to.sll_ifindex = (int)link.ifindex;
		heartbeat_send(io, &io->ethernet, &o->data, &to, sizeof(to));
	}
}

void health_io_flush(struct health_io *io)
{
	struct sockaddr_storage ss;
	struct health_output o;

	while (health_next_output(io->cfg.health, &o)) {
		if (o.type == HEALTH_OUT_UDP)
			heartbeat_send(io, &io->udp, &o.data, &ss,
				       sockaddr_from_ip(&o.addr, io->port, &ss));
		else if (o.type == HEALTH_OUT_FRAME)
			frame_send(io, &o);
		else if (o.type != HEALTH_OUT_ECHO)
			io->cfg.on_output(io->cfg.user, &o);
		else if (ev_is_active(&io->icmp))
			echo_send(io, &o.addr);
		buf_fini(&o.data);
	}
	loop_timer_at(io->loop, &io->timer, health_deadline(io->cfg.health));
}

struct health_io *health_io_new(struct ev_loop *loop, const struct health_io_config *cfg)
{
	struct health_io *io = xcalloc(1, sizeof(*io));

	io->loop = loop;
	io->cfg = *cfg;
	io->cfg.ethertype = cfg->ethertype ? cfg->ethertype : HEARTBEAT_ETHERTYPE;
	int r = icmp_open(io);

	if (r < 0)
		log_error("failed to open ICMP socket, treating restarting peers as down", "error",
			  strerror(-r), NULL);
	ev_timer_init(&io->timer, on_timer, 0., 0.);
	io->timer.data = io;
	return io;
}

struct health_io *health_io_free(struct health_io *io)
{
	if (!io)
		return NULL;
	ev_timer_stop(io->loop, &io->timer);
	socket_stop(io, &io->udp);
	socket_stop(io, &io->ethernet);
	socket_stop(io, &io->icmp);
	free(io);
	return NULL;
}
