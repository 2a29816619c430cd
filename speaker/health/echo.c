#include "speaker/health/echo.h"

#include <errno.h>
#include <ev.h>
#include <linux/icmp.h>
#include <netinet/icmp6.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "metallb/clock.h"
#include "metallb/sockaddr.h"
#include "metallb/xalloc.h"
#include "speaker/health/icmp.h"
#include "speaker/helper/client.h"

#define PACKETS_PER_WAKE 64

struct echo {
	struct ev_loop *loop;
	int fd;
	uint8_t family;
	uint64_t cookie;
	void (*on_reply)(void *user, const struct ip *from);
	void *user;
	ev_io io;
};

static void on_readable(struct ev_loop *loop, ev_io *w, int revents)
{
	struct echo *e = w->data;

	(void)loop;
	(void)revents;
	for (int i = 0; i < PACKETS_PER_WAKE; i++) {
		struct sockaddr_storage ss;
		socklen_t ss_len = sizeof(ss);
		uint8_t packet[128];
		ssize_t n = recvfrom(e->fd, packet, sizeof(packet), MSG_DONTWAIT,
				     (struct sockaddr *)&ss, &ss_len);

		if (n < 0 && errno != EINTR)
			return;
		if (n < 0 || !icmp_echo_is_reply(e->family, e->cookie, packet, (size_t)n))
			continue;
		struct ip from = sockaddr_to_ip(&ss, NULL);

		e->on_reply(e->user, &from);
	}
}

/* Accepts only echo replies. The kernel otherwise copies every ICMP packet to each raw socket. */
static int filter_set(int fd, uint8_t family)
{
	struct icmp_filter v4 = {~(1u << ICMP_ECHOREPLY)};
	struct icmp6_filter v6;

	if (family == IP_V4)
		return setsockopt(fd, SOL_RAW, ICMP_FILTER, &v4, sizeof(v4));
	ICMP6_FILTER_SETBLOCKALL(&v6);
	ICMP6_FILTER_SETPASS(ICMP6_ECHO_REPLY, &v6);
	return setsockopt(fd, IPPROTO_ICMPV6, ICMP6_FILTER, &v6, sizeof(v6));
}

int echo_new(struct ev_loop *loop, const struct ip *own,
	     void (*on_reply)(void *user, const struct ip *from), void *user, struct echo **out,
	     struct err *err)
{
	struct sockaddr_storage ss;
	socklen_t len = sockaddr_from_ip(own, 0, &ss);
	int fd = helper_open_socket(&(struct socket_spec){SOCKET_ICMP, own->family});

	if (fd < 0 || filter_set(fd, own->family) < 0 ||
	    bind(fd, (struct sockaddr *)&ss, len) < 0) {
		int r = fd < 0 ? fd : -errno;

		if (fd >= 0)
			close(fd);
		err_set(err, "failed to open the ICMP socket: %s", strerror(-r));
		return r;
	}
	struct echo *e = xcalloc(1, sizeof(*e));

	*e = (struct echo){
		.loop = loop, .fd = fd, .family = own->family, .on_reply = on_reply, .user = user};
	random_system.fill(random_system.user, &e->cookie, sizeof(e->cookie));
	ev_io_init(&e->io, on_readable, fd, EV_READ);
	e->io.data = e;
	ev_io_start(loop, &e->io);
	*out = e;
	return 0;
}

struct echo *echo_free(struct echo *e)
{
	if (!e)
		return NULL;
	ev_io_stop(e->loop, &e->io);
	close(e->fd);
	free(e);
	return NULL;
}

void echo_send(struct echo *e, const struct ip *to)
{
	struct sockaddr_storage ss;
	socklen_t len = sockaddr_from_ip(to, 0, &ss);
	uint8_t packet[ICMP_ECHO_LEN];

	icmp_echo_request(e->family, e->cookie, packet);
	if (sendto(e->fd, packet, sizeof(packet), MSG_DONTWAIT, (struct sockaddr *)&ss, len) < 0)
		return;
}
