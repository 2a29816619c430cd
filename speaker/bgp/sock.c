/* SPDX-License-Identifier: Apache-2.0 */
/*
 * TCP sockets for BGP: connect, listen, read, write, and a lingering close that lets the final
 * NOTIFICATION arrive. Contains no protocol logic.
 */
#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

#include "metallb/xalloc.h"
#include "speaker/bgp/io.h"
#include "speaker/helper/client.h"
#include "speaker/helper/sockets.h"

static void on_sock(struct ev_loop *loop, ev_io *w, int revents);

static struct bgp_sock *sock_new(struct bgp *b, struct bgp_peer *p, size_t conn, int fd,
				 bool connecting)
{
	struct bgp_sock *s = xcalloc(1, sizeof(*s));

	s->bgp = b;
	s->peer = p;
	s->conn = conn;
	s->fd = fd;
	/* This fails only before Linux 4.12. */
	(void)getsockopt(fd, SOL_SOCKET, SO_COOKIE, &s->cookie, &(socklen_t){sizeof(s->cookie)});
	s->connecting = connecting;
	list_init(&s->link);
	ev_init(&s->timer, NULL);
	ev_io_init(&s->io, on_sock, fd, connecting ? EV_WRITE : EV_READ);
	ev_io_start(b->loop, &s->io);
	p->conn[conn].io = s;
	p->conn[conn].is_open = true;
	return s;
}

void bgp_sock_destroy(struct bgp_sock *s)
{
	if (s->peer) {
		s->peer->conn[s->conn].io = NULL;
		bgp_peer_closed(s->peer, s->conn);
	} else {
		s->bgp->n_lingering--;
	}
	list_del(&s->link);
	ev_timer_stop(s->bgp->loop, &s->timer);
	ev_io_stop(s->bgp->loop, &s->io);
	close(s->fd);
	buf_fini(&s->unsent);
	free(s);
}

static void want_events(struct bgp_sock *s, int events)
{
	if ((s->io.events & (EV_READ | EV_WRITE)) == events)
		return;
	ev_io_stop(s->bgp->loop, &s->io);
	ev_io_set(&s->io, s->fd, events);
	ev_io_start(s->bgp->loop, &s->io);
}

void bgp_sock_flush(struct bgp_sock *s)
{
	struct buf *tx = &s->peer->conn[s->conn].tx;
	size_t budget = BGP_WRITE_BUDGET;

	if (s->connecting)
		return;
	while (tx->len > 0 && budget > 0) {
		ssize_t n = send(s->fd, tx->data, tx->len, MSG_NOSIGNAL);

		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0) /* Fatal errors are detected by the next read. */
			break;
		budget -= MIN((size_t)n, budget);
		bgp_peer_sent(s->peer, s->conn, (size_t)n, clock_now());
	}
	want_events(s, tx->len > 0 ? EV_READ | EV_WRITE : EV_READ);
}

/* ---- closing ---- */

static void on_linger_timeout(struct ev_loop *loop, ev_timer *w, int revents)
{
	(void)loop;
	(void)revents;
	bgp_sock_destroy(container_of(w, struct bgp_sock, timer));
}

static void on_linger(struct ev_loop *loop, ev_io *w, int revents)
{
	struct bgp_sock *s = container_of(w, struct bgp_sock, io);
	char buf[4096];
	ssize_t n;

	(void)loop;
	if (revents & EV_WRITE) {
		n = send(s->fd, s->unsent.data, s->unsent.len, MSG_NOSIGNAL);
		if (n > 0) /* Fatal errors are detected by the read. */
			buf_consume(&s->unsent, (size_t)n);
		want_events(s, s->unsent.len > 0 ? EV_READ | EV_WRITE : EV_READ);
	}
	n = recv(s->fd, buf, sizeof(buf), 0);
	if (n == 0 || (n < 0 && errno != EAGAIN && errno != EINTR))
		bgp_sock_destroy(s);
}

/*
 * Closes a connection gracefully, by waiting briefly for the peer's FIN. Closing a socket with
 * unread input would send an RST, which can make the peer miss our last messages. After a
 * NOTIFICATION, the peer must even close first: on a FIN, FRR discards its unprocessed messages.
 */
void bgp_sock_close(struct bgp_sock *s)
{
	struct bgp *b = s->bgp;
	struct bgp_conn *c = &s->peer->conn[s->conn];

	bgp_sock_flush(s);
	if (s->connecting || b->n_lingering >= BGP_LINGER_MAX ||
	    (!c->notified && (c->tx.len > 0 || shutdown(s->fd, SHUT_WR) < 0))) {
		bgp_sock_destroy(s);
		return;
	}
	s->unsent = c->tx;
	c->tx = (struct buf){0};
	c->io = NULL;
	bgp_peer_closed(s->peer, s->conn);
	s->peer = NULL;
	b->n_lingering++;
	list_add_tail(&b->lingering, &s->link);
	ev_io_stop(b->loop, &s->io);
	ev_io_init(&s->io, on_linger, s->fd, s->unsent.len > 0 ? EV_READ | EV_WRITE : EV_READ);
	ev_io_start(b->loop, &s->io);
	ev_timer_init(&s->timer, on_linger_timeout, BGP_LINGER_TIME, 0.);
	ev_timer_start(b->loop, &s->timer);
}

/* Reports a lost connection to the FSM and destroys the socket. */
static void sock_lost(struct bgp_sock *s, int error)
{
	struct bgp_peer *p = s->peer;
	size_t conn = s->conn;

	/* Report first: destroying the socket clears the want_close flag that the FSM sets. */
	bgp_peer_disconnected(p, conn, error, clock_now());
	bgp_sock_destroy(s);
}

/* ---- an open connection ---- */

static void sock_connected(struct bgp_sock *s)
{
	struct bgp_local local;
	int error = 0;
	socklen_t len = sizeof(error);

	if (getsockopt(s->fd, SOL_SOCKET, SO_ERROR, &error, &len) < 0)
		error = errno;
	if (error == 0)
		error = -bgp_sock_local(s->bgp->links, s->fd, s->peer, &local);
	if (error) {
		sock_lost(s, error);
		return;
	}
	s->connecting = false;
	want_events(s, EV_READ);
	bgp_peer_connected(s->peer, s->conn, &local, clock_now());
}

static void sock_read(struct bgp_sock *s)
{
	uint8_t buf[BGP_READ_BUDGET];
	ssize_t n = recv(s->fd, buf, sizeof(buf), 0);

	if (n > 0)
		bgp_peer_recv(s->peer, s->conn, buf, (size_t)n, clock_now());
	else if (n == 0)
		sock_lost(s, 0);
	else if (errno != EAGAIN && errno != EINTR)
		sock_lost(s, errno);
}

static void on_sock(struct ev_loop *loop, ev_io *w, int revents)
{
	struct bgp_sock *s = container_of(w, struct bgp_sock, io);
	struct bgp *b = s->bgp;

	(void)loop;
	if (s->connecting)
		sock_connected(s);
	else if (revents & EV_READ)
		sock_read(s);
	/* A writable socket needs no handling here: bgp_io_sync() sends pending data. */
	bgp_io_sync(b);
}

/* ---- connecting ---- */

static int prepare(int fd, const struct bgp_peer *p, int family)
{
	const struct bgp_peer_config *cfg = &p->cfg;
	struct sockaddr_storage ss = {0};
	int r = bgp_sockopt_set(fd, cfg, family);

	if (r == 0 && *cfg->password)
		r = bgp_sockopt_set_md5(fd, &p->remote, cfg->password);
	if (r == 0 && cfg->source.family == p->remote.family) {
		socklen_t len = sockaddr_from_ip(&cfg->source, 0, &ss);

		sockaddr_set_scope(&ss, p->ifindex);
		if (bind(fd, (struct sockaddr *)&ss, len) < 0)
			r = -errno;
	}
	return r;
}

static int start_connect(struct bgp *b, struct bgp_peer *p, size_t conn)
{
	int family = p->remote.family == IP_V6 ? AF_INET6 : AF_INET;
	const char *device = *p->cfg.interface ? p->cfg.interface : p->cfg.vrf;
	int fd = helper_open_ip_socket(family, SOCK_STREAM, device);
	struct sockaddr_storage ss;
	unsigned scope = p->ifindex;

	if (fd < 0)
		return fd;
	if (!scope && *p->cfg.interface)
		scope = links_find_by_name(b->links, p->cfg.interface);
	int r = prepare(fd, p, family);
	socklen_t len = sockaddr_from_ip(&p->remote, p->cfg.port, &ss);

	sockaddr_set_scope(&ss, scope);
	if (r == 0 && connect(fd, (struct sockaddr *)&ss, len) < 0 && errno != EINPROGRESS)
		r = -errno;
	if (r == 0) /* The kernel forgets the source address if the attempt fails. */
		r = bgp_sock_local(b->links, fd, p, &p->conn[conn].local);
	if (r < 0) {
		close(fd);
		return r;
	}
	sock_new(b, p, conn, fd, true);
	return 0;
}

void bgp_sock_connect(struct bgp *b, struct bgp_peer *p, size_t conn)
{
	p->conn[conn].local = (struct bgp_local){0};
	int r = start_connect(b, p, conn);

	p->conn[conn].want_connect = false;
	if (r < 0)
		bgp_peer_disconnected(p, conn, -r, clock_now());
}

/* ---- listening ---- */

/* Passes an accepted connection to its peer. Returns NULL, or why the connection is rejected. */
static const char *accept_peer(struct bgp_listener *l, int fd, const struct sockaddr_storage *from)
{
	struct bgp *b = l->bgp;
	struct ip addr = sockaddr_to_ip(from, NULL);
	const char *ifname = "";
	struct bgp_local local;

	if (from->ss_family == AF_INET6) {
		unsigned scope = ((const struct sockaddr_in6 *)(const void *)from)->sin6_scope_id;

		ifname = links_name(b->links, scope);
		if (scope && !*ifname)
			return strerror(ENODEV);
	}
	struct bgp_peer *p = bgp_router_match(&b->router, &addr, ifname, l->vrf);

	if (!p)
		return "no BGPPeer has this address";
	if (bgp_sockopt_check_syn(fd, l->family, p->cfg.min_ttl) < 0) {
		p->counters.rejected++;
		return "the TTL is too low for spec.ttlSecurityHops";
	}
	int r = bgp_sockopt_set(fd, &p->cfg, l->family);

	if (r == 0)
		r = bgp_sock_local(b->links, fd, p, &local);
	if (r < 0)
		return strerror(-r);
	int conn = bgp_peer_accept(p, &local, clock_now());

	if (conn < 0)
		return "the peer is shut down, has a conflict or opens too many connections";
	sock_new(b, p, (size_t)conn, fd, false);
	return NULL;
}

/*
 * Pauses the listener after an accept() error such as EMFILE. Otherwise, the pending connections
 * would keep the socket readable and cause a busy loop.
 */
static void accept_failed(struct bgp_listener *l, int error)
{
	struct bgp *b = l->bgp;
	unsigned suppressed;

	if (error == EAGAIN || error == EINTR || error == ECONNABORTED)
		return;
	if (log_limit_ok(&b->accept_log, clock_now(), 10 * USEC_PER_SEC, 3, &suppressed))
		log_warn("bgp: cannot accept connections", "error", strerror(error), "suppressed",
			 log_int(suppressed), NULL);
	ev_io_stop(b->loop, &l->io);
	ev_timer_set(&l->pause, BGP_ACCEPT_PAUSE, 0.);
	ev_timer_start(b->loop, &l->pause);
}

static void on_accept_resume(struct ev_loop *loop, ev_timer *w, int revents)
{
	(void)revents;
	ev_io_start(loop, &container_of(w, struct bgp_listener, pause)->io);
}

static void on_listener(struct ev_loop *loop, ev_io *w, int revents)
{
	struct bgp_listener *l = container_of(w, struct bgp_listener, io);
	struct bgp *b = l->bgp;

	(void)loop;
	(void)revents;
	for (int i = 0; i < BGP_ACCEPTS; i++) {
		struct sockaddr_storage from = {0};
		socklen_t len = sizeof(from);
		int fd = accept4(l->fd, (struct sockaddr *)&from, &len,
				 SOCK_NONBLOCK | SOCK_CLOEXEC);
		unsigned suppressed;
		char buf[IP_STR_MAX];

		if (fd < 0) {
			accept_failed(l, errno);
			break;
		}
		const char *reason = accept_peer(l, fd, &from);

		if (!reason)
			continue;
		struct ip ip = sockaddr_to_ip(&from, NULL);

		if (log_limit_ok(&b->rejected_log, clock_now(), 10 * USEC_PER_SEC, 3, &suppressed))
			log_info("bgp: rejected incoming connection", "from", ip_format(&ip, buf),
				 "reason", reason, "suppressed", log_int(suppressed), NULL);
		close(fd);
	}
	bgp_io_sync(b);
}

static const struct bgp_listener *listener_find(const struct bgp *b, int family, const char *vrf)
{
	struct list *pos;

	list_for_each (pos, &b->listeners) {
		const struct bgp_listener *l = container_of(pos, struct bgp_listener, link);

		if (l->family == family && strcmp(l->vrf, vrf) == 0)
			return l;
	}
	return NULL;
}

/*
 * The listener of the default VRF is bound to no device, so it reserves the port in all VRFs. It
 * gets SO_REUSEPORT only when another VRF needs the port, so that its bind() detects other daemons.
 */
static int listener_open(const struct bgp *b, int family, const char *vrf)
{
	const struct bgp_listener *unbound = listener_find(b, family, "");

	if (unbound && socket_set_int(unbound->fd, SOL_SOCKET, SO_REUSEPORT, 1) < 0)
		return -errno;
	int fd = helper_open_socket(&(struct socket_spec){SOCKET_BGP_LISTENER,
							  family == AF_INET6 ? IP_V6 : IP_V4,
							  .device = vrf, .port = b->listen_port});

	if (fd < 0)
		return fd;
	int r = bgp_sockopt_set_listener(fd, family);

	if (r == 0 && listen(fd, BGP_BACKLOG) < 0)
		r = -errno;
	if (r == 0)
		return fd;
	close(fd);
	return r;
}

static void listener_free(struct bgp_listener *l)
{
	list_del(&l->link);
	ev_io_stop(l->bgp->loop, &l->io);
	ev_timer_stop(l->bgp->loop, &l->pause);
	close(l->fd);
	table_fini(&l->keys);
	free(l->vrf);
	free(l);
}

void bgp_listeners_free(struct bgp *b)
{
	struct list *pos, *tmp;

	list_for_each_safe (pos, tmp, &b->listeners)
		listener_free(container_of(pos, struct bgp_listener, link));
}

bool bgp_listeners_close_stale(struct bgp *b)
{
	struct list *pos, *tmp;
	bool closed = false;

	list_for_each_safe (pos, tmp, &b->listeners) {
		struct bgp_listener *l = container_of(pos, struct bgp_listener, link);

		if (*l->vrf && links_find_by_name(b->links, l->vrf) != l->vrf_index) {
			listener_free(l);
			closed = true;
		}
	}
	return closed;
}

static void listener_add(struct bgp *b, int family, const char *vrf)
{
	/* The default VRF must come first; see listener_open(). */
	if (listener_find(b, family, vrf) || (*vrf && !listener_find(b, family, "")))
		return;
	int fd = listener_open(b, family, vrf);

	if (fd < 0) {
		if (fd != -EAFNOSUPPORT) /* IPv6 may be disabled. */
			(void)err_set(&b->listen_error, "cannot listen on TCP port %u%s%s: %s",
				      b->listen_port, *vrf ? " in VRF " : "", vrf, strerror(-fd));
		return;
	}
	struct bgp_listener *l = xcalloc(1, sizeof(*l));

	*l = (struct bgp_listener){.bgp = b, .family = family, .fd = fd, .vrf = xstrdup(vrf)};
	l->vrf_index = *vrf ? links_find_by_name(b->links, vrf) : 0;
	list_add_tail(&b->listeners, &l->link);
	ev_timer_init(&l->pause, on_accept_resume, 0., 0.);
	ev_io_init(&l->io, on_listener, fd, EV_READ);
	ev_io_start(b->loop, &l->io);
}

static void listener_key_failed(const struct ip *peer, int error)
{
	char buf[IP_STR_MAX];

	log_warn("bgp: cannot set the MD5 key of a peer", "peer", ip_format(peer, buf), "error",
		 strerror(error), NULL);
}

/*
 * Installs the peers' MD5 keys on the listener, because the kernel verifies signatures before
 * accept(). Deletes obsolete keys, which would make the kernel silently drop unsigned connections.
 */
static void listener_set_keys(struct bgp *b, struct bgp_listener *l)
{
	struct table old = l->keys;

	table_init(&l->keys);
	for (size_t i = 0; i < b->router.n_peers; i++) {
		const struct bgp_peer *p = b->router.peers[i];
		enum ip_family family = l->family == AF_INET6 ? IP_V6 : IP_V4;
		/* An unnumbered peer can switch to its alternate address at any time. */
		const struct ip *ip = p->remote.family == family ? &p->remote : &p->alternate;

		if (ip->family != family || !*p->cfg.password || strcmp(p->cfg.vrf, l->vrf) != 0)
			continue;
		int r = bgp_sockopt_set_md5(l->fd, ip, p->cfg.password);

		if (r < 0) {
			listener_key_failed(ip, -r);
			continue;
		}
		table_set_n(&l->keys, ip, sizeof(*ip), l);
		table_del_n(&old, ip, sizeof(*ip));
	}
	table_for_each (&old, e) {
		struct ip obsolete;

		memcpy(&obsolete, e->key, sizeof(obsolete));
		int r = bgp_sockopt_set_md5(l->fd, &obsolete, "");

		if (r < 0 && r != -ENOENT)
			listener_key_failed(&obsolete, -r);
	}
	table_fini(&old);
}

void bgp_listeners_update(struct bgp *b)
{
	struct list *pos;

	if (!b->listen_port)
		return;
	b->listen_error.msg[0] = '\0';
	b->listen_retry_at = clock_now() + BGP_LISTEN_RETRY;
	listener_add(b, AF_INET, "");
	listener_add(b, AF_INET6, "");
	for (size_t i = 0; i < b->router.n_peers; i++) {
		listener_add(b, AF_INET, b->router.peers[i]->cfg.vrf);
		listener_add(b, AF_INET6, b->router.peers[i]->cfg.vrf);
	}
	list_for_each (pos, &b->listeners)
		listener_set_keys(b, container_of(pos, struct bgp_listener, link));
}
