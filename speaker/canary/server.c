/* SPDX-License-Identifier: Apache-2.0 */
/*
 * See server.h. Connections have no buffers in user space: the send buffer holds a complete echo.
 */
#include "speaker/canary/server.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "metallb/list.h"
#include "metallb/xalloc.h"

/* Connections accepted per loop iteration, so that a flood cannot starve the open connections. */
#define ACCEPT_BATCH 16

struct connection {
	struct canary_server *server;
	struct list link;
	ev_io readable;
	ev_timer expiry;
	size_t n_echoed;
};

struct canary_server {
	struct ev_loop *loop;
	ev_io listener;
	char node[CANARY_NAME_SIZE];
	usec_t timeout;
	struct list connections; /* oldest first */
	size_t n_connections;
};

static void connection_close(struct connection *c)
{
	ev_io_stop(c->server->loop, &c->readable);
	ev_timer_stop(c->server->loop, &c->expiry);
	close(c->readable.fd);
	list_del(&c->link);
	c->server->n_connections--;
	free(c);
}

/* Closes with a TCP reset, which leaves no state in the kernel. */
static void connection_reset(struct connection *c)
{
	static const struct linger discard = {.l_onoff = 1};

	setsockopt(c->readable.fd, SOL_SOCKET, SO_LINGER, &discard, sizeof(discard));
	connection_close(c);
}

static void evict_oldest(struct canary_server *s)
{
	if (!list_is_empty(&s->connections))
		connection_reset(container_of(s->connections.next, struct connection, link));
}

static void on_readable(struct ev_loop *loop, ev_io *w, int events)
{
	struct connection *c = w->data;
	char data[CANARY_ECHO_MAX];
	ssize_t n = recv(w->fd, data, sizeof(data), 0);

	(void)loop;
	(void)events;
	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (n == 0)
		connection_close(c);
	else if (n < 0 || (size_t)n > CANARY_ECHO_MAX - c->n_echoed ||
		 send(w->fd, data, (size_t)n, MSG_NOSIGNAL) != n)
		connection_reset(c);
	else
		c->n_echoed += (size_t)n;
}

static void on_expiry(struct ev_loop *loop, ev_timer *w, int events)
{
	(void)loop;
	(void)events;
	connection_reset(w->data);
}

static void connection_open(struct canary_server *s, int fd)
{
	struct connection *c = xcalloc(1, sizeof(*c));

	if (s->n_connections == CANARY_CONNECTIONS_MAX)
		evict_oldest(s);
	c->server = s;
	ev_io_init(&c->readable, on_readable, fd, EV_READ);
	ev_timer_init(&c->expiry, on_expiry, (double)s->timeout / USEC_PER_SEC, 0.);
	c->readable.data = c->expiry.data = c;
	ev_io_start(s->loop, &c->readable);
	ev_timer_start(s->loop, &c->expiry);
	list_add_tail(&s->connections, &c->link);
	s->n_connections++;
	if (send(fd, s->node, sizeof(s->node), MSG_NOSIGNAL) != (ssize_t)sizeof(s->node))
		connection_reset(c);
}

static void on_listener(struct ev_loop *loop, ev_io *w, int events)
{
	struct canary_server *s = w->data;

	(void)loop;
	(void)events;
	for (int i = 0; i < ACCEPT_BATCH; i++) {
		int fd = accept4(w->fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);

		if (fd < 0) {
			/* Other errors concern only the connection that was being accepted. */
			if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS ||
			    errno == ENOMEM)
				evict_oldest(s);
			return;
		}
		connection_open(s, fd);
	}
}

static bool set_option(int fd, int level, int name, int value)
{
	return setsockopt(fd, level, name, &value, sizeof(value)) == 0;
}

/* Accepted sockets inherit these options. The user timeout also applies after close(). */
static bool configure(int fd)
{
	return set_option(fd, SOL_SOCKET, SO_REUSEADDR, 1) &&
	       set_option(fd, SOL_SOCKET, SO_RCVBUF, CANARY_ECHO_MAX) &&
	       set_option(fd, SOL_SOCKET, SO_SNDBUF, 2 * CANARY_ECHO_MAX) &&
	       set_option(fd, IPPROTO_TCP, TCP_NODELAY, 1) &&
	       set_option(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, CANARY_TIMEOUT / USEC_PER_MSEC);
}

static bool bind_any(int fd, int family, uint16_t port)
{
	struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_port = htons(port)};
	struct sockaddr_in6 v6 = {.sin6_family = AF_INET6, .sin6_port = htons(port)};

	if (family == AF_INET)
		return bind(fd, (struct sockaddr *)&v4, sizeof(v4)) == 0;
	return set_option(fd, IPPROTO_IPV6, IPV6_V6ONLY, 0) &&
	       bind(fd, (struct sockaddr *)&v6, sizeof(v6)) == 0;
}

static int listen_on(int family, uint16_t port)
{
	int error, fd = socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return -errno;
	if (configure(fd) && bind_any(fd, family, port) && listen(fd, CANARY_CONNECTIONS_MAX) == 0)
		return fd;
	error = errno;
	close(fd);
	return -error;
}

int canary_listen(uint16_t port)
{
	int fd = listen_on(AF_INET6, port);

	return fd == -EAFNOSUPPORT ? listen_on(AF_INET, port) : fd;
}

struct canary_server *canary_server_new(struct ev_loop *loop, int listener, const char *node,
					usec_t timeout)
{
	struct canary_server *s = xcalloc(1, sizeof(*s));

	s->loop = loop;
	snprintf(s->node, sizeof(s->node), "%s", node);
	s->timeout = timeout;
	list_init(&s->connections);
	ev_io_init(&s->listener, on_listener, listener, EV_READ);
	s->listener.data = s;
	ev_io_start(loop, &s->listener);
	return s;
}

struct canary_server *canary_server_free(struct canary_server *s)
{
	struct list *pos, *tmp;

	if (!s)
		return NULL;
	list_for_each_safe (pos, tmp, &s->connections)
		connection_reset(container_of(pos, struct connection, link));
	ev_io_stop(s->loop, &s->listener);
	close(s->listener.fd);
	free(s);
	return NULL;
}
