#include "speaker/health/syn_ack.h"

#include <ev.h>
#include <linux/if_packet.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "metallb/log.h"
#include "metallb/xalloc.h"
#include "speaker/helper/client.h"

/* Offsets of the source address in the IPv4 and IPv6 headers. */
enum { SOURCE_V4 = 12, SOURCE_V6 = 8 };

struct syn_ack {
	struct ev_loop *loop;
	const struct checks *checks;
	syn_ack_fn *on_seen;
	void *user;
	ev_io watchers[CHECKS_FAMILIES]; /* active while a socket is open */
};

static void on_readable(struct ev_loop *loop, ev_io *w, int revents)
{
	struct syn_ack *s = w->data;
	bool v4 = w == &s->watchers[CHECKS_V4];
	uint8_t header[SOURCE_V6 + sizeof(struct in6_addr)] = {0};
	struct sockaddr_ll link;

	(void)loop;
	(void)revents;
	/* One packet per wakeup, because the callback may close the socket. */
	if (recvfrom(w->fd, header, sizeof(header), 0, (struct sockaddr *)&link,
		     &(socklen_t){sizeof(link)}) < 0)
		return;
	struct ip source = v4 ? ip_from_v4(header + SOURCE_V4) : ip_from_v6(header + SOURCE_V6);

	s->on_seen(s->user, &source, (unsigned)link.sll_ifindex);
}

static void observe(struct syn_ack *s, size_t family, bool wanted)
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
		&(struct socket_spec){SOCKET_SYN_ACK, family == CHECKS_V4 ? IP_V4 : IP_V6});

	if (fd < 0) {
		log_limited(LOG_WARN, "failed to open packet socket for the health checks", "error",
			    strerror(-fd), NULL);
		return;
	}
	ev_io_init(w, on_readable, fd, EV_READ);
	w->data = s;
	ev_io_start(s->loop, w);
}

void syn_ack_flush(struct syn_ack *s)
{
	for (size_t f = 0; f < CHECKS_FAMILIES; f++)
		observe(s, f, checks_awaits_client(s->checks, f));
}

struct syn_ack *syn_ack_new(struct ev_loop *loop, const struct checks *checks, syn_ack_fn *on_seen,
			    void *user)
{
	struct syn_ack *s = xcalloc(1, sizeof(*s));

	*s = (struct syn_ack){.loop = loop, .checks = checks, .on_seen = on_seen, .user = user};
	return s;
}

struct syn_ack *syn_ack_free(struct syn_ack *s)
{
	for (size_t f = 0; s && f < CHECKS_FAMILIES; f++)
		observe(s, f, false);
	free(s);
	return NULL;
}
