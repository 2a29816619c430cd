/* SPDX-License-Identifier: Apache-2.0 */
/*
 * UDP sockets for BFD. Each VRF has one receive socket per family and port, and one send socket per
 * family. A packet's local address, interface and received TTL are passed as ancillary data.
 */
#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "metallb/sockaddr.h"
#include "metallb/xalloc.h"
#include "speaker/bfd/io.h"
#include "speaker/helper/client.h"
#include "speaker/helper/sockets.h"

#define SOURCE_PORT_MIN   49152 /* RFC 5881 section 4 */
#define SOURCE_PORTS      16384
#define SOURCE_PORT_TRIES 64
#define TOS_NETWORK       0xC0 /* DSCP CS6 (network control) */
#define CONTROL_MAX       128

static int address_bind(int fd, int family, uint16_t port)
{
	struct ip any = {.family = family == AF_INET6 ? IP_V6 : IP_V4};
	struct sockaddr_storage ss;
	socklen_t len = sockaddr_from_ip(&any, port, &ss);

	return bind(fd, (struct sockaddr *)&ss, len) < 0 ? -errno : 0;
}

static int ttl_set(int fd, int family)
{
	int r;

	if (family == AF_INET6) {
		r = socket_set_int(fd, IPPROTO_IPV6, IPV6_UNICAST_HOPS, BFD_TTL);
		return r < 0 ? r : socket_set_int(fd, IPPROTO_IPV6, IPV6_TCLASS, TOS_NETWORK);
	}
	r = socket_set_int(fd, IPPROTO_IP, IP_TTL, BFD_TTL);
	return r < 0 ? r : socket_set_int(fd, IPPROTO_IP, IP_TOS, TOS_NETWORK);
}

/* Sets SO_REUSEADDR on `fd` and on our sockets for the same family and port in other VRFs. */
static int port_share(const struct bfd_rx *rx, int fd, bool share)
{
	struct list *pos;
	int r = 0;

	list_for_each (pos, &rx->net->bfd->nets) {
		int other = container_of(pos, struct bfd_net, link)->rx[rx - rx->net->rx].fd;

		if (r == 0 && other >= 0)
			r = socket_set_int(other, SOL_SOCKET, SO_REUSEADDR, share);
		if (r == 0 && other >= 0)
			r = socket_set_int(fd, SOL_SOCKET, SO_REUSEADDR, share);
	}
	return r;
}

/*
 * Binds a receive socket to its BFD port. The default VRF's socket is bound to no device, so it
 * conflicts with the socket of any other VRF unless both allow reuse. Reuse is allowed only during
 * the bind: otherwise another process could bind the port as well and take our packets.
 */
static int rx_bind(const struct bfd_rx *rx, int fd, int family)
{
	int r = port_share(rx, fd, true), restored;

	if (r == 0)
		r = address_bind(fd, family, rx->port);
	restored = port_share(rx, fd, false);
	return r < 0 ? r : restored;
}

static int rx_prepare(const struct bfd_rx *rx, int fd, int family)
{
	int r;

	if (family == AF_INET6) {
		r = socket_set_int(fd, IPPROTO_IPV6, IPV6_RECVPKTINFO, 1);
		if (r == 0)
			r = socket_set_int(fd, IPPROTO_IPV6, IPV6_RECVHOPLIMIT, 1);
	} else {
		r = socket_set_int(fd, IPPROTO_IP, IP_PKTINFO, 1);
		if (r == 0)
			r = socket_set_int(fd, IPPROTO_IP, IP_RECVTTL, 1);
	}
	return r < 0 ? r : rx_bind(rx, fd, family);
}

static int tx_prepare(int fd, int family)
{
	int r = ttl_set(fd, family);

	for (int i = 0; r == 0 && i < SOURCE_PORT_TRIES; i++) {
		uint16_t port =
			(uint16_t)(SOURCE_PORT_MIN + random_below(&random_system, SOURCE_PORTS));

		r = address_bind(fd, family, port);
		if (r != -EADDRINUSE)
			return r;
		r = i + 1 < SOURCE_PORT_TRIES ? 0 : r;
	}
	return r;
}

/* ---- receiving ---- */

static void cmsg_parse(struct msghdr *m, struct bfd_datagram *d)
{
	for (struct cmsghdr *c = CMSG_FIRSTHDR(m); c; c = CMSG_NXTHDR(m, c)) {
		struct in_pktinfo v4;
		struct in6_pktinfo v6;

		if (c->cmsg_level == IPPROTO_IP && c->cmsg_type == IP_PKTINFO) {
			memcpy(&v4, CMSG_DATA(c), sizeof(v4));
			d->to = ip_from_v4(&v4.ipi_addr);
			d->ifindex = (unsigned)v4.ipi_ifindex;
		} else if (c->cmsg_level == IPPROTO_IPV6 && c->cmsg_type == IPV6_PKTINFO) {
			memcpy(&v6, CMSG_DATA(c), sizeof(v6));
			d->to = ip_from_v6(&v6.ipi6_addr);
			d->ifindex = v6.ipi6_ifindex;
		} else if ((c->cmsg_level == IPPROTO_IP && c->cmsg_type == IP_TTL) ||
			   (c->cmsg_level == IPPROTO_IPV6 && c->cmsg_type == IPV6_HOPLIMIT)) {
			memcpy(&d->ttl, CMSG_DATA(c), sizeof(d->ttl));
		}
	}
}

/* Reads and handles one packet. Returns false if none is queued. */
static bool packet_read(struct bfd_rx *rx, usec_t now)
{
	struct bfd *b = rx->net->bfd;
	uint8_t data[256];
	char control[CONTROL_MAX], text[IP_STR_MAX];
	struct sockaddr_storage from = {0};
	struct iovec iov = {data, sizeof(data)};
	struct msghdr m = {.msg_name = &from,
			   .msg_namelen = sizeof(from),
			   .msg_iov = &iov,
			   .msg_iovlen = 1,
			   .msg_control = control,
			   .msg_controllen = sizeof(control)};
	ssize_t n = recvmsg(rx->fd, &m, 0);
	unsigned suppressed;

	if (n < 0)
		return errno == EINTR;
	struct bfd_datagram d = {.data = data,
				 .len = (size_t)n,
				 .ttl = -1,
				 .multihop = rx->port == BFD_PORT_MULTIHOP,
				 .vrf = rx->net->vrf};

	d.from = sockaddr_to_ip(&from, NULL);
	cmsg_parse(&m, &d);
	struct bfd_entry *mismatch = bfd_engine_rpf_mismatch(&b->engine, &d, now);

	if (mismatch) /* The route to the peer may have changed, so repeat the lookup. */
		mismatch->cfg.rpf_ifindex = bfd_rpf_ifindex(&mismatch->cfg.path);
	const char *reason = bfd_engine_recv(&b->engine, &d, now);

	if (reason && log_limit_ok(&b->drop_log, now, 10 * USEC_PER_SEC, 3, &suppressed))
		log_debug("bfd: packet dropped", "from", ip_format(&d.from, text), "reason", reason,
			  "suppressed", log_int(suppressed), NULL);
	return true;
}

static void rx_read(struct bfd_rx *rx, usec_t now)
{
	for (int i = 0; rx->fd >= 0 && i < BFD_READ_BUDGET; i++)
		if (!packet_read(rx, now))
			return;
}

void bfd_net_read(struct bfd_net *n, usec_t now)
{
	for (size_t i = 0; i < BFD_RX_COUNT; i++)
		rx_read(&n->rx[i], now);
}

static void on_packets(struct ev_loop *loop, ev_io *w, int revents)
{
	struct bfd_rx *rx = container_of(w, struct bfd_rx, io);
	struct bfd *b = rx->net->bfd;

	(void)loop;
	(void)revents;
	rx_read(rx, clock_now());
	bfd_io_flush(b);
}

/* ---- opening ---- */

/* Returns a UDP socket in the net's VRF, or -errno. */
static int udp_open(const struct bfd_net *n, int family)
{
	int fd = helper_open_ip_socket(family, SOCK_DGRAM, n->vrf);

	if (fd < 0 || family != AF_INET6)
		return fd;
	return socket_set_int(fd, IPPROTO_IPV6, IPV6_V6ONLY, 1) < 0 ? socket_fail(fd) : fd;
}

/* Opens a receive socket unless it is open. Returns 0 or -errno. */
static int rx_open(struct bfd_net *n, struct bfd_rx *rx, int family)
{
	if (rx->fd >= 0)
		return 0;
	int fd = udp_open(n, family);

	if (fd < 0)
		return fd;
	int r = rx_prepare(rx, fd, family);

	if (r < 0) {
		close(fd);
		return r;
	}
	rx->fd = fd;
	ev_io_init(&rx->io, on_packets, fd, EV_READ);
	ev_set_priority(&rx->io, EV_MAXPRI);
	ev_io_start(n->bfd->loop, &rx->io);
	return 0;
}

/* Opens the send socket *tx unless it is open. Returns 0 or -errno. */
static int tx_open(const struct bfd_net *n, int *tx, int family)
{
	if (*tx >= 0)
		return 0;
	int fd = udp_open(n, family);

	if (fd < 0)
		return fd;
	int r = tx_prepare(fd, family);

	if (r < 0) {
		close(fd);
		return r;
	}
	*tx = fd;
	return 0;
}

/* Logs a failure to open a socket on the first attempt. Returns false if the caller must retry. */
static bool open_check(const struct bfd_net *n, int result, int family, unsigned port)
{
	if (result == 0 || result == -EAFNOSUPPORT) /* The family may be disabled on this node. */
		return true;
	if (!n->retrying)
		log_warn("bfd: cannot open a socket", "family",
			 family == AF_INET6 ? "IPv6" : "IPv4", "port", log_int(port), "vrf", n->vrf,
			 "error", strerror(-result), NULL);
	return false;
}

bool bfd_net_open(struct bfd_net *n)
{
	static const int family[BFD_RX_COUNT] = {AF_INET, AF_INET6, AF_INET, AF_INET6};
	bool complete = true;

	n->vrf_index = *n->vrf ? links_find_by_name(n->bfd->links, n->vrf) : 0;
	for (size_t i = 0; i < BFD_RX_COUNT; i++)
		complete &=
			open_check(n, rx_open(n, &n->rx[i], family[i]), family[i], n->rx[i].port);
	complete &= open_check(n, tx_open(n, &n->tx[0], AF_INET), AF_INET, 0);
	complete &= open_check(n, tx_open(n, &n->tx[1], AF_INET6), AF_INET6, 0);
	n->retrying = !complete;
	return complete;
}

bool bfd_net_is_stale(const struct bfd_net *n)
{
	return *n->vrf && links_find_by_name(n->bfd->links, n->vrf) != n->vrf_index;
}

struct bfd_net *bfd_net_new(struct bfd *b, const char *vrf)
{
	static const uint16_t ports[BFD_RX_COUNT] = {
		[BFD_RX_V4] = BFD_PORT,
		[BFD_RX_V6] = BFD_PORT,
		[BFD_RX_V4_MULTIHOP] = BFD_PORT_MULTIHOP,
		[BFD_RX_V6_MULTIHOP] = BFD_PORT_MULTIHOP,
	};
	struct bfd_net *n = xcalloc(1, sizeof(*n));

	n->bfd = b;
	snprintf(n->vrf, sizeof(n->vrf), "%s", vrf);
	n->tx[0] = n->tx[1] = -1;
	for (size_t i = 0; i < BFD_RX_COUNT; i++)
		n->rx[i] = (struct bfd_rx){.net = n, .fd = -1, .port = ports[i]};
	list_add_tail(&b->nets, &n->link);
	return n;
}

void bfd_net_free(struct bfd_net *n)
{
	for (size_t i = 0; i < BFD_RX_COUNT; i++) {
		if (n->rx[i].fd < 0)
			continue;
		ev_io_stop(n->bfd->loop, &n->rx[i].io);
		close(n->rx[i].fd);
	}
	for (size_t i = 0; i < ARRAY_SIZE(n->tx); i++)
		if (n->tx[i] >= 0)
			close(n->tx[i]);
	list_del(&n->link);
	free(n);
}

/* ---- sending ---- */

static void cmsg_add(struct msghdr *m, int level, int type, const void *data, size_t len)
{
	struct cmsghdr *c = m->msg_control;

	c->cmsg_level = level;
	c->cmsg_type = type;
	c->cmsg_len = CMSG_LEN(len);
	memcpy(CMSG_DATA(c), data, len);
	m->msg_controllen = CMSG_SPACE(len);
}

static void destination_set(struct msghdr *m, const struct bfd_path *p, uint16_t port,
			    struct sockaddr_storage *to)
{
	m->msg_namelen = sockaddr_from_ip(&p->remote, port, to);
	sockaddr_set_scope(to, p->ifindex);
	if (p->remote.family == IP_V6) {
		struct in6_pktinfo info = {.ipi6_ifindex = p->ifindex};

		if (p->local.family == IP_V6)
			memcpy(&info.ipi6_addr, p->local.b, 16);
		cmsg_add(m, IPPROTO_IPV6, IPV6_PKTINFO, &info, sizeof(info));
	} else {
		struct in_pktinfo info = {.ipi_ifindex = (int)p->ifindex};

		if (p->local.family == IP_V4)
			memcpy(&info.ipi_spec_dst, p->local.b, 4);
		cmsg_add(m, IPPROTO_IP, IP_PKTINFO, &info, sizeof(info));
	}
}

int bfd_net_send(const struct bfd_net *n, const struct bfd_send *out)
{
	int fd = n->tx[ip_family_index(out->path->remote.family)];
	uint8_t data[BFD_PACKET_LEN];
	alignas(struct cmsghdr) char control[CONTROL_MAX] = {0};
	struct sockaddr_storage to = {0};
	struct iovec iov = {data, sizeof(data)};
	struct msghdr m = {
		.msg_name = &to, .msg_iov = &iov, .msg_iovlen = 1, .msg_control = control};

	if (fd < 0)
		return -ENOTCONN;
	memcpy(data, out->data, sizeof(data));
	destination_set(&m, out->path, out->path->multihop ? BFD_PORT_MULTIHOP : BFD_PORT, &to);
	return sendmsg(fd, &m, MSG_DONTWAIT) < 0 ? -errno : 0;
}
