#include "operator/cli/dashboard/page_server.h"

#include <errno.h>
#include <ev.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "metallb/clock.h"
#include "metallb/list.h"
#include "metallb/xalloc.h"
#include "operator/cli/dashboard/page_request.h"

#define CLIENTS_MAX 32
#define WAITING_MAX ((size_t)256 << 20) /* unsent bytes per event stream */
#define IDLE_MAX    20.                 /* seconds for a request and its response */
#define SECRET_SIZE 16                  /* bytes */

struct page_client {
	struct list in_server;
	struct page_server *server;
	ev_io read, write;
	ev_timer idle;
	struct buf in, out;
	bool streams, answered;
};

struct page_server {
	struct page_server_spec spec;
	struct ev_loop *loop;
	ev_io accept;
	struct list clients;
	size_t n_clients;
	char secret[2 * SECRET_SIZE + 1];
	char *url;
};

static void client_free(struct page_client *c)
{
	struct ev_loop *loop = c->server->loop;

	ev_io_stop(loop, &c->read);
	ev_io_stop(loop, &c->write);
	ev_timer_stop(loop, &c->idle);
	close(c->read.fd);
	buf_fini(&c->in);
	buf_fini(&c->out);
	list_del(&c->in_server);
	c->server->n_clients--;
	free(c);
}

/* ---- responses ---- */

/* The policy allows only same-origin scripts and styles, and forbids framing. */
static const char head_format[] =
	"HTTP/1.1 %d %s\r\nContent-Type: %s\r\nCache-Control: no-store\r\n"
	"Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; "
	"connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; "
	"frame-ancestors 'none'\r\nX-Content-Type-Options: nosniff\r\n"
	"Referrer-Policy: no-referrer\r\nCross-Origin-Resource-Policy: same-origin\r\n"
	"Connection: close\r\n";

static void client_write(struct page_client *c)
{
	ev_io_start(c->server->loop, &c->write);
}

void page_reply(struct page_client *c, int status, const char *type, const char *body, size_t len)
{
	c->answered = true;
	buf_printf(&c->out, head_format, status, status == 200 ? "OK" : "Error", type);
	buf_printf(&c->out, "Content-Length: %zu\r\n\r\n", len);
	buf_add(&c->out, body, len);
	client_write(c);
}

static void refuse(struct page_client *c, int status)
{
	static const char text[] =
		"This is the dashboard of kubectl metallb. Open it by the address that the command "
		"printed.\n";

	page_reply(c, status, "text/plain; charset=utf-8", text, sizeof(text) - 1);
}

static void send_event(struct page_client *c, const char *data)
{
	buf_printf(&c->out, "data: %s\n\n", data);
	client_write(c);
}

void page_stream(struct page_client *c, const char *data)
{
	c->answered = c->streams = true;
	ev_timer_stop(c->server->loop, &c->idle);
	buf_printf(&c->out, head_format, 200, "OK", "text/event-stream");
	buf_add_str(&c->out, "\r\nretry: 500\n\n");
	send_event(c, data);
}

void page_send(struct page_server *s, const char *data)
{
	struct list *pos, *tmp;

	list_for_each_safe (pos, tmp, &s->clients) {
		struct page_client *c = container_of(pos, struct page_client, in_server);

		if (c->streams && c->out.len > WAITING_MAX)
			client_free(c); /* the browser reconnects */
		else if (c->streams)
			send_event(c, data);
	}
}

/* ---- connections ---- */

static void take_request(struct page_client *c)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct page_server *s = c->server;
	struct page_request r;
	int status = page_request_parse(buf_str(&c->in), c->in.len, s->secret, a, &r);

	if (status == 200)
		s->spec.on_request(s->spec.user, c, r.path, r.query);
	else if (status != 0)
		refuse(c, status);
}

static void on_readable(struct ev_loop *loop, ev_io *io, int events)
{
	struct page_client *c = io->data;
	char part[4096];
	ssize_t n = recv(io->fd, part, sizeof(part), 0);

	(void)loop;
	(void)events;
	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (n <= 0) {
		client_free(c);
		return;
	}
	if (c->answered)
		return; /* one request per connection */
	buf_add(&c->in, part, (size_t)n);
	take_request(c);
}

static void on_writable(struct ev_loop *loop, ev_io *io, int events)
{
	struct page_client *c = io->data;
	ssize_t n = send(io->fd, buf_str(&c->out), c->out.len, MSG_NOSIGNAL);

	(void)events;
	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (n < 0) {
		client_free(c);
		return;
	}
	buf_consume(&c->out, (size_t)n);
	if (c->out.len > 0)
		return;
	ev_io_stop(loop, io);
	if (!c->streams)
		shutdown(io->fd, SHUT_WR); /* freed on EOF or by the idle timer */
}

static void on_idle(struct ev_loop *loop, ev_timer *t, int events)
{
	(void)loop;
	(void)events;
	client_free(t->data);
}

static void client_new(struct page_server *s, int fd)
{
	struct page_client *c = xcalloc(1, sizeof(*c));

	c->server = s;
	ev_io_init(&c->read, on_readable, fd, EV_READ);
	ev_io_init(&c->write, on_writable, fd, EV_WRITE);
	ev_timer_init(&c->idle, on_idle, IDLE_MAX, 0.);
	c->read.data = c->write.data = c->idle.data = c;
	list_add_tail(&s->clients, &c->in_server);
	s->n_clients++;
	ev_io_start(s->loop, &c->read);
	ev_timer_start(s->loop, &c->idle);
}

static void on_accept(struct ev_loop *loop, ev_io *io, int events)
{
	struct page_server *s = io->data;
	int fd = accept4(io->fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);

	(void)loop;
	(void)events;
	if (fd >= 0 && s->n_clients >= CLIENTS_MAX)
		close(fd);
	else if (fd >= 0)
		client_new(s, fd);
}

/* ---- the server ---- */

static void make_secret(char out[2 * SECRET_SIZE + 1])
{
	static const char digits[] = "0123456789abcdef";
	unsigned char bytes[SECRET_SIZE];

	random_system.fill(random_system.user, bytes, sizeof(bytes));
	for (size_t i = 0; i < SECRET_SIZE; i++) {
		out[2 * i] = digits[bytes[i] >> 4];
		out[2 * i + 1] = digits[bytes[i] & 15];
	}
	out[2 * SECRET_SIZE] = '\0';
}

/* Returns the listening socket, or -errno. Sets *port to the bound port. */
static int listen_on(uint16_t *port)
{
	struct sockaddr_in a = {.sin_family = AF_INET, .sin_port = htons(*port)};
	socklen_t len = sizeof(a);
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0), on = 1;

	a.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
	if (fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) == 0 &&
	    bind(fd, (struct sockaddr *)&a, sizeof(a)) == 0 && listen(fd, CLIENTS_MAX) == 0 &&
	    getsockname(fd, (struct sockaddr *)&a, &len) == 0) {
		*port = ntohs(a.sin_port);
		return fd;
	}
	int e = errno;

	if (fd >= 0)
		close(fd);
	return -e;
}

struct page_server *page_server_new(struct ev_loop *loop, const struct page_server_spec *spec,
				    struct err *err)
{
	uint16_t port = spec->port;
	int fd = listen_on(&port);

	if (fd < 0) {
		err_set(err, "cannot listen on 127.0.0.1 port %u: %s", port, strerror(-fd));
		return NULL;
	}
	struct page_server *s = xcalloc(1, sizeof(*s));

	s->spec = *spec;
	s->loop = loop;
	list_init(&s->clients);
	make_secret(s->secret);
	s->url = xasprintf("http://127.0.0.1:%u/%s/", port, s->secret);
	ev_io_init(&s->accept, on_accept, fd, EV_READ);
	s->accept.data = s;
	ev_io_start(loop, &s->accept);
	return s;
}

struct page_server *page_server_free(struct page_server *s)
{
	struct list *pos, *tmp;

	if (!s)
		return NULL;
	list_for_each_safe (pos, tmp, &s->clients)
		client_free(container_of(pos, struct page_client, in_server));
	ev_io_stop(s->loop, &s->accept);
	close(s->accept.fd);
	free(s->url);
	free(s);
	return NULL;
}

const char *page_server_url(const struct page_server *s)
{
	return s->url;
}
