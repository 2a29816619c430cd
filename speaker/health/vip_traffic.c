#include "speaker/health/vip_traffic.h"

#include <ev.h>
#include <linux/if_packet.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "metallb/log.h"
#include "metallb/xalloc.h"
#include "speaker/helper/client.h"

/* Offsets of the addresses in the IPv4 and IPv6 headers. */
enum { SOURCE_V4 = 12, DESTINATION_V4 = 16, SOURCE_V6 = 8, DESTINATION_V6 = 24 };

struct vip_traffic {
	struct ev_loop *loop;
	const struct checks *checks;
	vip_traffic_fn *on_seen;
	void *user;
	ev_io watchers[CHECKS_FAMILIES]; /* active while a socket is open */
};

static void on_readable(struct ev_loop *loop, ev_io *w, int revents)
{
	struct vip_traffic *s = w->data;
	bool v4 = w == &s->watchers[CHECKS_V4];
	uint8_t header[DESTINATION_V6 + sizeof(struct in6_addr)] = {0};
	struct sockaddr_ll link = {0};

	(void)loop;
	(void)revents;
	/* One packet per wakeup, because the callback may close the socket. */
	if (recvfrom(w->fd, header, sizeof(header), 0, (struct sockaddr *)&link,
		     &(socklen_t){sizeof(link)}) < 0)
		return;
	bool is_reply = link.sll_pkttype == PACKET_OUTGOING;
	struct ip ip = v4 ? ip_from_v4(header + (is_reply ? SOURCE_V4 : DESTINATION_V4))
			  : ip_from_v6(header + (is_reply ? SOURCE_V6 : DESTINATION_V6));

	s->on_seen(s->user, &ip, is_reply, (unsigned)link.sll_ifindex);
}

static void observe(struct vip_traffic *s, size_t family, bool wanted)
{
	ev_io *w = &s->watchers[family];

	if (wanted == ev_is_active(w))
		return;
	if (!wanted) {
		ev_io_stop(s->loop, w);
		close(w->fd);
		return;
	}
	int fd = helper_open_socket(
		&(struct socket_spec){SOCKET_VIP_TRAFFIC, family == CHECKS_V4 ? IP_V4 : IP_V6});

	if (fd < 0) {
		log_limited(LOG_WARN, "failed to open packet socket for the health checks", "error",
			    strerror(-fd), NULL);
		return;
	}
	ev_io_init(w, on_readable, fd, EV_READ);
	w->data = s;
	ev_io_start(s->loop, w);
}

void vip_traffic_flush(struct vip_traffic *s)
{
	for (size_t f = 0; f < CHECKS_FAMILIES; f++)
		observe(s, f, checks_awaits_client(s->checks, f));
}

struct vip_traffic *vip_traffic_new(struct ev_loop *loop, const struct checks *checks,
				    vip_traffic_fn *on_seen, void *user)
{
	struct vip_traffic *s = xcalloc(1, sizeof(*s));

	*s = (struct vip_traffic){.loop = loop, .checks = checks, .on_seen = on_seen, .user = user};
	return s;
}

struct vip_traffic *vip_traffic_free(struct vip_traffic *s)
{
	for (size_t f = 0; s && f < CHECKS_FAMILIES; f++)
		observe(s, f, false);
	free(s);
	return NULL;
}
