/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Listeners, connections and timeouts, with libwebsockets running on our event loop. request.c
 * handles requests.
 *
 * This file accepts connections and schedules their adoption by libwebsockets, so that it controls
 * limits, descriptor exhaustion and listen addresses. Each listener has its own libwebsockets
 * context, because a shared context would select the virtual host by the client-supplied name.
 * Deadlines are checked here at least once per second: on libev, a libwebsockets timer armed
 * outside its callbacks may never fire.
 *
 * Workarounds for libwebsockets 4.1.6, here and in request.c:
 *  - A pipelined request body makes lws_http_action() loop forever, so each connection serves
 *    only one request.
 *  - While a response is pending, extra input repeats the completion callback and a disconnect
 *    makes the loop spin, so reading is paused until the response is ready.
 *  - Pausing reads also blocks writes, so reading resumes before the response is sent.
 *  - A POST without Content-Length is assumed to be 100 MiB long, so it is rejected.
 *  - Closing waits indefinitely for unsent data, so the socket is shut down first.
 *  - The library leaks the TLS client context that it creates for a listener once a second TLS
 *    listener exists, so each gets one that we own.
 *
 * HTTP/2 is never negotiated. Its header decoder writes past the header buffer (CVE-2026-19773) in
 * 4.1.6, in 4.3.5, and presumably in every version before upstream's commit 82415186 of July 2026.
 * Debian has the fix in 4.1.6-3+deb12u1 and in 4.3.5-1+deb13u3, which the image uses. In
 * tests/unit/lib/serve/serve_test.c, test_no_http2() shows that neither ALPN nor an upgrade to h2c
 * reaches that decoder.
 */
#include "lib/serve/https.h"

#include <assert.h>
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#include "metallb/ip.h"
#include "metallb/log.h"
#include "metallb/loop.h"
#include "metallb/sockaddr.h"
#include "metallb/xalloc.h"

#define SWEEP_MAX_S    1.0 /* maximum seconds between deadline checks */
#define ACCEPT_BATCH   32  /* connections accepted per wakeup */
#define ACCEPT_PAUSE   0.1 /* seconds to pause when out of file descriptors */
#define LISTEN_BACKLOG 512
#define FDS_SPARE      16    /* descriptors reserved for libwebsockets */
#define READ_MAX       16384 /* bytes per read: one TLS record */
/*
 * libwebsockets' own timeout in seconds. This timeout is only a fallback, because this file
 * enforces shorter deadlines.
 */
#define LWS_TIMEOUT_S 300
/* The time allowed for the response if the client sent data beyond its request. */
#define PIPELINED_TIMEOUT (1 * USEC_PER_SEC)
/* The estimated CPU time of a TLS handshake, charged to the client's source IP in advance. */
#define HANDSHAKE_TIME ((usec_t)500)

static struct log_limit lws_limit;

static void on_lws_log(int level, const char *line)
{
	unsigned suppressed;
	_cleanup_free_ char *text = NULL;

	(void)level;
	if (!log_limit_ok(&lws_limit, clock_now(), USEC_PER_SEC, 10, &suppressed))
		return;
	text = xstrndup(line, strcspn(line, "\n"));
	log_debug("serve: libwebsockets", "line", text, "suppressed", log_int(suppressed), NULL);
}

static void conn_free(struct conn *c)
{
	struct serve *s = c->serve;

	if (c->request)
		request_detach(c->request);
	if (s->adopting == c)
		s->adopting = NULL;
	ev_io_stop(s->loop, &c->io);
	if (c->fd >= 0)
		close(c->fd);
	scheduler_del(&c->task);
	scheduler_source_put(c->source);
	list_del(&c->link);
	s->n_conns--;
	free(c);
	if (s->n_conns == 0)
		ev_timer_stop(s->loop, &s->sweep);
}

void conn_kill(struct conn *c)
{
	if (!c->wsi) {
		conn_free(c);
		return;
	}
	c->killed = true;
	shutdown(lws_get_socket_fd(c->wsi), SHUT_RDWR);
	lws_set_timeout(c->wsi, PENDING_TIMEOUT_USER_OK, LWS_TO_KILL_SYNC); /* may free c */
}

static int on_http(struct lws *wsi, struct conn *c, const char *path, size_t len)
{
	if (!c || c->killed || c->used)
		return -1;
	c->wsi = wsi; /* conn_adopt() may not have returned yet */
	request_start(request_new(c, path, len));
	return 0;
}

static int on_writable(struct serve_request *r)
{
	if (!r || r->stage != STAGE_REPLY || request_write(r) == 0)
		return 0;
	request_detach(r);
	return -1;
}

/*
 * Handles the end of a request body. If the client sends data beyond its request, libwebsockets
 * calls this function in a busy loop, so the connection is closed after PIPELINED_TIMEOUT.
 */
static int on_body_end(struct serve_request *r)
{
	if (r && r->stage == STAGE_REPLY)
		return clock_now() < r->deadline - r->serve->reply_timeout + PIPELINED_TIMEOUT ? 0
											       : -1;
	if (r)
		request_body_end(r);
	return 0;
}

static int on_lws(struct lws *wsi, enum lws_callback_reasons reason, void *user, void *in,
		  size_t len)
{
	struct conn *c = wsi ? lws_get_opaque_user_data(wsi) : NULL;
	struct serve_request *r = c ? c->request : NULL;

	switch (reason) {
	case LWS_CALLBACK_OPENSSL_LOAD_EXTRA_SERVER_VERIFY_CERTS: {
		struct serve *s = lws_context_user(lws_get_context(wsi));

		/* For this callback, `user` is the SSL_CTX. */
		return tls_setup(user, &s->tls, &s->identity) ? 0 : -1;
	}
	case LWS_CALLBACK_HTTP:
		return on_http(wsi, c, in, len);
	case LWS_CALLBACK_HTTP_BODY:
		return r && request_body(r, in, len) ? on_body_end(r) : 0;
	case LWS_CALLBACK_HTTP_BODY_COMPLETION:
		return on_body_end(r);
	case LWS_CALLBACK_HTTP_WRITEABLE:
		return on_writable(r);
	case LWS_CALLBACK_HTTP_DROP_PROTOCOL:
	case LWS_CALLBACK_CLOSED_HTTP:
		if (r)
			request_detach(r);
		return 0;
	case LWS_CALLBACK_HTTP_CONFIRM_UPGRADE: /* reject WebSocket and h2c */
	case LWS_CALLBACK_RAW_ADOPT:            /* reject CONNECT tunnels */
		return -1;
	case LWS_CALLBACK_WSI_DESTROY:
		if (c)
			conn_free(c);
		return 0;
	default:
		return 0;
	}
}

static const struct lws_protocols protocols[] = {
	{.name = "http", .callback = on_lws},
	{0},
};

/*
 * Picks a connection to evict from the source IP with the most connections. Prefers the oldest
 * unused connection, then the one that has been idle longest. If all are busy, returns the newest
 * connection, or NULL if that source IP is `requester`.
 */
static struct conn *conn_find_victim(struct serve *s, struct task_source *requester)
{
	const struct task_source *from = scheduler_busiest_source(&s->scheduler, requester);
	struct conn *idle = NULL, *last = NULL;
	struct list *pos;

	list_for_each (pos, &s->conns) {
		struct conn *c = container_of(pos, struct conn, link);

		if (c->killed || c->source != from)
			continue;
		last = c;
		if (c->request)
			continue;
		if (!c->used)
			return c;
		if (!idle || c->deadline < idle->deadline)
			idle = c;
	}
	return idle || from == requester ? idle : last;
}

/* Hands the connection to libwebsockets. */
static usec_t conn_adopt(struct task *task)
{
	struct conn *c = container_of(task, struct conn, task);
	struct serve *s = c->serve;
	lws_adopt_desc_t adopt = {
		.vh = s->vhost,
		.type = LWS_ADOPT_SOCKET | LWS_ADOPT_HTTP | LWS_ADOPT_ALLOW_SSL,
		.fd.sockfd = c->fd,
		.opaque = c,
	};

	c->fd = -1;
	s->adopting = c;
	struct lws *wsi = lws_adopt_descriptor_vhost_via_info(&adopt);
	/* `adopting` is NULL if a libwebsockets callback has already freed c. */
	if (s->adopting && wsi)
		c->wsi = wsi;
	else if (s->adopting)
		conn_free(c);
	s->adopting = NULL;
	return s->is_tls ? HANDSHAKE_TIME : 0;
}

static void conn_new(struct serve *s, int fd, struct task_source *source)
{
	struct conn *c = xcalloc(1, sizeof(*c));
	int on = 1;

	/* Disable Nagle's algorithm so that small responses are sent immediately. */
	if (setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)) < 0)
		log_debug("serve: failed to set TCP_NODELAY", "error", strerror(errno), NULL);
	c->serve = s;
	c->source = source;
	c->fd = fd;
	c->task.run = conn_adopt;
	c->deadline = clock_now() + s->header_timeout;
	list_add_tail(&s->conns, &c->link);
	if (s->n_conns++ == 0)
		ev_timer_again(s->loop, &s->sweep);
	scheduler_add(&s->scheduler, &c->task, source, 0);
}

void serve_schedule(struct serve *s)
{
	loop_timer_at(s->loop, &s->task_timer, scheduler_deadline(&s->scheduler));
}

static void on_task_timer(struct ev_loop *loop, struct ev_timer *t, int events)
{
	struct serve *s = t->data;
	usec_t now = clock_now();
	struct task *task;

	(void)loop;
	(void)events;
	while ((task = scheduler_next(&s->scheduler, now))) {
		struct task_source *source = task->source;
		usec_t since = now, more = task->run(task);

		now = clock_now();
		scheduler_charge(&s->scheduler, source, now, now - since + more);
	}
	serve_schedule(s);
}

static void accept_pause(struct serve *s)
{
	for (size_t i = 0; i < s->n_accept; i++)
		ev_io_stop(s->loop, &s->accept[i]);
	ev_timer_again(s->loop, &s->retry);
}

static void on_retry(struct ev_loop *loop, struct ev_timer *t, int events)
{
	struct serve *s = t->data;

	(void)events;
	ev_timer_stop(loop, t);
	for (size_t i = 0; i < s->n_accept; i++)
		ev_io_start(loop, &s->accept[i]);
}

static void serve_accept(struct serve *s, int fd, const struct ip *from)
{
	struct task_source *source = scheduler_source_get(&s->scheduler, from, clock_now());
	struct conn *victim;

	if (s->n_conns >= s->max_connections) {
		victim = conn_find_victim(s, source);
		if (!victim) {
			scheduler_source_put(source);
			close(fd);
			return;
		}
		conn_kill(victim); /* closed before the new connection is adopted */
	}
	conn_new(s, fd, source);
}

static void on_accept(struct ev_loop *loop, struct ev_io *io, int events)
{
	struct serve *s = io->data;

	(void)loop;
	(void)events;
	for (int i = 0; i < ACCEPT_BATCH; i++) {
		struct sockaddr_storage a = {0};
		socklen_t len = sizeof(a);
		int fd = accept4(io->fd, (struct sockaddr *)&a, &len, SOCK_NONBLOCK | SOCK_CLOEXEC);
		struct ip from = sockaddr_to_ip(&a, NULL);

		if (fd < 0) {
			if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS ||
			    errno == ENOMEM) {
				log_limited(LOG_WARN, "serve: failed to accept connection",
					    "listener", s->name, "error", strerror(errno), NULL);
				accept_pause(s);
			}
			break;
		}
		serve_accept(s, fd, &from);
	}
	serve_schedule(s);
}

/* Returns a connection that has timed out or whose request has timed out, or NULL. */
static struct conn *conn_find_expired(struct serve *s, usec_t now)
{
	struct list *pos;

	list_for_each (pos, &s->conns) {
		struct conn *c = container_of(pos, struct conn, link);
		/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): conn_free() unlinks what it frees */
		const struct serve_request *r = c->request;

		if (!c->killed &&
		    (r ? r->stage != STAGE_BODY && r->deadline <= now : c->deadline <= now))
			return c;
	}
	return NULL;
}

static void on_sweep(struct ev_loop *loop, struct ev_timer *t, int events)
{
	struct serve *s = t->data;
	usec_t now = clock_now();
	struct conn *expired;
	struct list *pos;

	(void)loop;
	(void)events;
	list_for_each (pos, &s->conns) {
		struct serve_request *r = container_of(pos, struct conn, link)->request;

		if (r && r->stage == STAGE_BODY && r->deadline <= now)
			request_reject(r, 408);
	}
	while ((expired = conn_find_expired(s, now)))
		conn_kill(expired);
}

/*
 * Returns a listening socket, dual-stack if `dual_stack`, or -errno. IP_FREEBIND allows an address
 * that is not currently assigned to the node.
 */
static int listen_socket(const struct ip *ip, uint16_t port, bool dual_stack)
{
	struct sockaddr_storage a;
	socklen_t len = sockaddr_from_ip(ip, port, &a);
	bool v6 = ip->family == IP_V6;
	int fd, on = 1, only = !dual_stack, e;

	fd = socket(v6 ? AF_INET6 : AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return -errno;
	if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) == 0 &&
	    setsockopt(fd, SOL_IP, IP_FREEBIND, &on, sizeof(on)) == 0 &&
	    (!v6 || setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &only, sizeof(only)) == 0) &&
	    bind(fd, (struct sockaddr *)&a, len) == 0 && listen(fd, LISTEN_BACKLOG) == 0)
		return fd;
	e = errno;
	close(fd);
	return -e;
}

static uint16_t socket_port(int fd)
{
	struct sockaddr_storage a;
	socklen_t len = sizeof(a);
	uint16_t port = 0;

	if (getsockname(fd, (struct sockaddr *)&a, &len) == 0)
		(void)sockaddr_to_ip(&a, &port);
	return port;
}

static int serve_listen_on(struct serve *s, const struct ip *ip, uint16_t port, bool dual_stack)
{
	struct ev_io *io = &s->accept[s->n_accept];
	int fd = listen_socket(ip, port, dual_stack);

	if (fd < 0)
		return fd;
	s->port = socket_port(fd);
	ev_io_init(io, on_accept, fd, EV_READ);
	io->data = s;
	ev_io_start(s->loop, io);
	s->n_accept++;
	return 0;
}

/* Listens on a dual-stack socket, or on IPv4 only if the kernel lacks IPv6. */
static int serve_listen_all(struct serve *s, uint16_t port)
{
	struct ip any6 = {.family = IP_V6}, any4 = {.family = IP_V4};
	int r = serve_listen_on(s, &any6, port, true);

	return r == -EAFNOSUPPORT || r == -EADDRNOTAVAIL ? serve_listen_on(s, &any4, port, false)
							 : r;
}

/* Parses and deduplicates comma-separated IPs. Sets *n to 0 if any is a wildcard address. */
static bool parse_addresses(const char *text, struct ip ips[SERVE_ADDRESSES_MAX], size_t *n)
{
	bool all = false;

	*n = 0;
	while (*text) {
		size_t len = strcspn(text, ",");
		struct ip ip;
		size_t i = 0;

		if (!ip_parse_n(text, len, &ip))
			return false;
		all |= ip_is_unspecified(&ip);
		while (i < *n && !ip_eq(&ips[i], &ip))
			i++;
		if (i == SERVE_ADDRESSES_MAX)
			return false;
		ips[i] = ip;
		if (i == *n)
			(*n)++;
		text += len;
		if (*text == ',')
			text++;
	}
	if (all)
		*n = 0;
	return true;
}

static int serve_listen(struct serve *s, const struct serve_options *o)
{
	struct ip ips[SERVE_ADDRESSES_MAX];
	size_t n;
	int r = 0;

	if (!parse_addresses(o->addresses ? o->addresses : "", ips, &n))
		return -EINVAL;
	if (n == 0)
		return serve_listen_all(s, o->port);
	for (size_t i = 0; i < n && r == 0; i++)
		r = serve_listen_on(s, &ips[i], i > 0 ? s->port : o->port, false);
	return r;
}

static int serve_start_lws(struct serve *s, const struct serve_options *o)
{
	void *loops[] = {s->loop};
	struct lws_context_creation_info info = {
		.port = CONTEXT_PORT_NO_LISTEN_SERVER,
		.protocols = protocols,
		.options = (o->no_plugin ? 0 : LWS_SERVER_OPTION_LIBEV) |
			   LWS_SERVER_OPTION_EXPLICIT_VHOSTS |
			   LWS_SERVER_OPTION_DISABLE_OS_CA_CERTS |
			   (s->is_tls ? LWS_SERVER_OPTION_DO_SSL_GLOBAL_INIT |
						LWS_SERVER_OPTION_CREATE_VHOST_SSL_CTX
				      : 0),
		.foreign_loops = o->no_plugin ? NULL : loops,
		.fd_limit_per_thread = s->max_connections + FDS_SPARE,
		.pt_serv_buf_size = READ_MAX,
		.max_http_header_data = o->max_header ? o->max_header : SERVE_HEADER_MAX,
		.max_http_header_pool = (unsigned short)s->max_connections,
		.timeout_secs = LWS_TIMEOUT_S,
		.timeout_secs_ah_idle = LWS_TIMEOUT_S,
		.alpn = "http/1.1",
		.provided_client_ssl_ctx = s->unused_client_ctx,
		.vhost_name = s->name,
		/* Keep the UID and GID. The field types differ between library versions. */
		.gid = (typeof(info.gid))-1,
		.uid = (typeof(info.uid))-1,
		.user = s,
	};

	ev_prepare_init(&s->prepare, serve_poll_prepare);
	if (o->no_plugin)
		ev_prepare_start(s->loop, &s->prepare);
	lws_set_log_level(LLL_ERR | LLL_WARN, on_lws_log);
	s->lws = lws_create_context(&info);
	if (!s->lws && !o->no_plugin)
		log_error("serve: failed to start libwebsockets; check that its libev plugin is "
			  "installed",
			  "plugin", "libwebsockets-evlib_ev.so", NULL);
	if (!s->lws)
		return -EIO;
	s->vhost = lws_create_vhost(s->lws, &info);
	return s->vhost ? 0 : -EIO;
}

static void serve_init_tls(struct serve *s, const struct serve_tls *tls)
{
	if (!tls)
		return;
	s->is_tls = true;
	s->unused_client_ctx = SSL_CTX_new(TLS_client_method());
	s->tls = *tls;
	s->tls.ciphers = tls->ciphers ? xstrdup(tls->ciphers) : NULL;
	s->tls.groups = tls->groups ? xstrdup(tls->groups) : NULL;
}

/*
 * Returns the interval between deadline checks in seconds: a quarter of the shortest timeout, but
 * at most SWEEP_MAX_S.
 */
static double sweep_interval(const struct serve *s)
{
	usec_t t = MIN(s->header_timeout, MIN(s->body_timeout, s->reply_timeout));
	double seconds = (double)t / 4 / (double)USEC_PER_SEC;

	return MIN(seconds, SWEEP_MAX_S);
}

static void serve_freep(struct serve **s)
{
	*s = serve_free(*s);
}

int serve_new(struct ev_loop *loop, const struct serve_options *o, struct serve **out)
{
	_cleanup_(serve_freep) struct serve *s = xcalloc(1, sizeof(*s));
	int r;

	s->loop = loop;
	s->name = xstrdup(o->name);
	s->routes = o->routes;
	s->n_routes = o->n_routes;
	s->headers = o->headers;
	s->max_connections = o->max_connections ? o->max_connections : SERVE_CONNECTIONS_MAX;
	s->max_body = o->max_body ? o->max_body : SERVE_BODY_MAX;
	s->header_timeout = o->header_timeout ? o->header_timeout : SERVE_HEADER_TIMEOUT;
	s->body_timeout = o->body_timeout ? o->body_timeout : SERVE_BODY_TIMEOUT;
	s->reply_timeout = o->reply_timeout ? o->reply_timeout : SERVE_REPLY_TIMEOUT;
	serve_init_tls(s, o->tls);
	list_init(&s->conns);
	scheduler_init(&s->scheduler);
	ev_timer_init(&s->sweep, on_sweep, 0., sweep_interval(s));
	ev_timer_init(&s->retry, on_retry, 0., ACCEPT_PAUSE);
	ev_timer_init(&s->task_timer, on_task_timer, 0., 0.);
	s->sweep.data = s->retry.data = s->task_timer.data = s;
	r = serve_start_lws(s, o);
	if (r == 0)
		r = serve_listen(s, o);
	if (r < 0)
		return r;
	*out = s;
	s = NULL; /* The caller now owns the server, so skip the cleanup. */
	return 0;
}

struct serve *serve_free(struct serve *s)
{
	struct list *pos, *tmp;

	if (!s)
		return NULL;
	ev_timer_stop(s->loop, &s->retry);
	for (size_t i = 0; i < s->n_accept; i++) {
		ev_io_stop(s->loop, &s->accept[i]);
		close(s->accept[i].fd);
	}
	ev_prepare_stop(s->loop, &s->prepare);
	s->closing = true;
	list_for_each_safe (pos, tmp, &s->conns) {
		struct conn *c = container_of(pos, struct conn, link);

		if (!c->wsi)
			conn_free(c);
	}
	if (s->lws)
		lws_context_destroy(s->lws);
	ev_timer_stop(s->loop, &s->sweep);
	ev_timer_stop(s->loop, &s->task_timer);
	assert(s->n_conns == 0 && s->n_requests == 0 && s->n_large == 0);
	scheduler_fini(&s->scheduler);
	SSL_CTX_free(s->unused_client_ctx);
	tls_identity_free(s->identity);
	serve_tls_fini(&s->tls);
	free(s->name);
	free(s);
	return NULL;
}

uint16_t serve_port(const struct serve *s)
{
	return s->port;
}

bool serve_set_certificate(struct serve *s, const char *cert_pem, size_t cert_len,
			   const char *key_pem, size_t key_len, struct err *err)
{
	struct tls_identity *id = tls_identity_new(cert_pem, cert_len, key_pem, key_len, err);

	if (!id)
		return false;
	tls_identity_free(s->identity);
	s->identity = id;
	return true;
}

bool serve_has_certificate(const struct serve *s)
{
	return s->identity != NULL;
}
