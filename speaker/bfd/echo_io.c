/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Packet sockets for the echo function. UDP sockets do not work here: the kernel would deliver
 * self-addressed packets locally and drop the returning ones. A BPF filter passes only echo
 * packets.
 */
#include <errno.h>
#include <linux/if_packet.h>
#include <net/ethernet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include "metallb/xalloc.h"
#include "speaker/bfd/io.h"
#include "speaker/helper/client.h"

static void socket_read(struct bfd_echo_socket *s, usec_t now)
{
	uint8_t data[256];

	for (int i = 0; s->fd >= 0 && i < BFD_READ_BUDGET; i++) {
		ssize_t n = recv(s->fd, data, sizeof(data), 0);

		if (n < 0)
			return;
		/* The engine counts drops. */
		(void)bfd_engine_recv_echo(&s->bfd->engine, data, (size_t)n, now);
	}
}

void bfd_echo_read(struct bfd *b, usec_t now)
{
	for (size_t i = 0; i < ARRAY_SIZE(b->echo); i++)
		socket_read(&b->echo[i], now);
}

static void on_echo(struct ev_loop *loop, ev_io *w, int revents)
{
	struct bfd_echo_socket *s = container_of(w, struct bfd_echo_socket, io);

	(void)loop;
	(void)revents;
	socket_read(s, clock_now());
	bfd_io_flush(s->bfd);
}

static struct bfd_echo_socket *socket_of(struct bfd *b, enum ip_family family)
{
	return &b->echo[ip_family_index(family)];
}

int bfd_echo_open(struct bfd *b, enum ip_family family)
{
	struct bfd_echo_socket *s = socket_of(b, family);

	if (s->fd >= 0)
		return 0;
	int fd = helper_open_socket(&(struct socket_spec){SOCKET_BFD_ECHO, family});

	if (fd < 0) {
		log_warn("bfd: failed to open echo socket", "error", strerror(-fd), NULL);
		return fd;
	}
	s->bfd = b;
	s->fd = fd;
	ev_io_init(&s->io, on_echo, fd, EV_READ);
	ev_set_priority(&s->io, EV_MAXPRI);
	ev_io_start(b->loop, &s->io);
	return 0;
}

void bfd_echo_close(struct bfd *b, enum ip_family family)
{
	struct bfd_echo_socket *s = socket_of(b, family);

	if (s->fd < 0)
		return;
	ev_io_stop(b->loop, &s->io);
	close(s->fd);
	s->fd = -1;
	bfd_neighbors_close(b);
}

int bfd_echo_send(struct bfd *b, const struct bfd_send *out)
{
	bool v6 = out->path->remote.family == IP_V6;
	struct sockaddr_ll to = {.sll_family = AF_PACKET,
				 .sll_protocol = htons(v6 ? ETH_P_IPV6 : ETH_P_IP),
				 .sll_ifindex = (int)out->ifindex,
				 .sll_halen = ETHER_ADDR_LEN};
	int fd = b->echo[v6].fd;
	/* Control packets keep the peer's MAC address in the neighbor table. */
	int r = fd < 0 ? -ENOTCONN : bfd_neighbor(b, &out->path->remote, out->ifindex, to.sll_addr);

	if (r < 0)
		return r;
	return sendto(fd, out->data, out->len, MSG_DONTWAIT, (struct sockaddr *)&to, sizeof(to)) < 0
		       ? -errno
		       : 0;
}
