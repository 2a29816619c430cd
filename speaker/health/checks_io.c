/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/health/checks_io.h"

#include <errno.h>
#include <ev.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include "metallb/list.h"
#include "metallb/log.h"
#include "metallb/sockaddr.h"
#include "metallb/xalloc.h"
#include "speaker/canary/protocol.h"
#include "speaker/helper/sockets.h"
#include "speaker/net/timers.h"

struct connection {
	struct list in_io;
	struct checks *checks;
	struct check_request request;
	ev_io watcher;
	usec_t started;
	size_t awaited; /* bytes that were sent and have not come back; 0 while connecting */
	char node[CANARY_NAME_SIZE + 1];
	size_t node_len;
};

struct checks_io {
	struct ev_loop *loop;
	struct checks *checks;
	struct list connections; /* oldest first */
};

static void connection_close(struct ev_loop *loop, struct connection *c)
{
	ev_io_stop(loop, &c->watcher);
	close(c->watcher.fd);
	list_del(&c->in_io);
	free(c);
}

/* Sends two full-sized segments. Returns false if the connection has failed. */
static bool payload_send(struct ev_loop *loop, struct connection *c)
{
	static const uint8_t payload[CANARY_ECHO_MAX];
	socklen_t len = sizeof(int);
	int mss;

	if (getsockopt(c->watcher.fd, IPPROTO_TCP, TCP_MAXSEG, &mss, &len) < 0)
		return false;
	ssize_t n =
		send(c->watcher.fd, payload,
		     mss < CANARY_ECHO_MAX / 2 ? 2 * (size_t)mss : CANARY_ECHO_MAX, MSG_NOSIGNAL);

	if (n <= 0)
		return false;
	c->awaited = (size_t)n;
	ev_io_stop(loop, &c->watcher);
	ev_io_set(&c->watcher, c->watcher.fd, EV_READ);
	ev_io_start(loop, &c->watcher);
	return true;
}

/*
 * Reads the canary's node name, and then discards the echoed bytes. Returns false when the
 * connection is finished or has failed.
 */
static bool reply_read(struct connection *c)
{
	char data[CANARY_ECHO_MAX];
	size_t missing = CANARY_NAME_SIZE - c->node_len;
	ssize_t n = missing ? recv(c->watcher.fd, c->node + c->node_len, missing, 0)
			    : recv(c->watcher.fd, data, c->awaited, 0);

	if (n <= 0)
		return n < 0 && (errno == EAGAIN || errno == EINTR);
	if (missing)
		c->node_len += (size_t)n;
	else
		c->awaited -= (size_t)n;
	if (c->awaited == 0)
		checks_replied(c->checks, &c->request, c->node);
	return c->awaited > 0;
}

static void on_ready(struct ev_loop *loop, ev_io *w, int revents)
{
	struct connection *c = container_of(w, struct connection, watcher);

	(void)revents;
	if (!(c->awaited ? reply_read(c) : payload_send(loop, c)))
		connection_close(loop, c);
}

/* Returns a nonblocking TCP socket, or -errno. */
static int socket_open(int family)
{
	/* Close with RST, which leaves no TIME_WAIT socket and no long-lived conntrack entry. */
	const struct linger reset = {.l_onoff = 1};
	int fd = socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return -errno;
	if (setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof(reset)) == 0)
		return fd;
	return socket_fail(fd);
}

static void connection_open(struct checks_io *io, const struct check_request *request, usec_t now)
{
	struct sockaddr_storage ss;
	socklen_t len = sockaddr_from_ip(&request->ip, request->port, &ss);
	int fd = socket_open(ss.ss_family);

	if (fd < 0) {
		/* Do not log that the kernel lacks IPv6; the node's status shows the effect. */
		if (fd != -EAFNOSUPPORT)
			log_limited(LOG_WARN, "failed to open socket for a health check", "error",
				    strerror(-fd), NULL);
		return;
	}
	/* An immediate error, such as a missing route, is a failed check like any other. */
	if (connect(fd, (struct sockaddr *)&ss, len) < 0 && errno != EINPROGRESS) {
		close(fd);
		return;
	}
	struct connection *c = xcalloc(1, sizeof(*c));

	*c = (struct connection){.checks = io->checks, .request = *request, .started = now};
	list_add_tail(&io->connections, &c->in_io);
	ev_io_init(&c->watcher, on_ready, fd, EV_WRITE);
	ev_io_start(io->loop, &c->watcher);
}

/* Closes the connections that were started before `limit`. */
static void connections_expire(struct checks_io *io, usec_t limit)
{
	for (struct list *item = io->connections.next, *next; item != &io->connections;
	     item = next) {
		struct connection *c = container_of(item, struct connection, in_io);

		if (c->started >= limit)
			return;
		next = item->next;
		connection_close(io->loop, c);
	}
}

void checks_io_flush(struct checks_io *io, usec_t now)
{
	struct check_request request;

	connections_expire(io, now - CHECK_MISSES * CHECK_ROUND);
	while (checks_next_request(io->checks, &request))
		connection_open(io, &request, now);
}

struct checks_io *checks_io_new(struct ev_loop *loop, struct checks *checks)
{
	struct checks_io *io = xcalloc(1, sizeof(*io));

	io->loop = loop;
	io->checks = checks;
	list_init(&io->connections);
	return io;
}

struct checks_io *checks_io_free(struct checks_io *io)
{
	if (!io)
		return NULL;
	connections_expire(io, USEC_NEVER);
	free(io);
	return NULL;
}
