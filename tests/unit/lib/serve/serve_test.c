/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests the HTTP server, with and without TLS, from a raw socket client in a separate thread.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <ev.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/serve/https.h"
#include "metallb/serve.h"
#include "metallb/xalloc.h"

#define BIG   ((size_t)1 << 20)
#define SHORT (200 * USEC_PER_MSEC)

/* ---- server ---- */

static struct ev_loop *loop;
static struct ev_async client_done;
static struct ev_timer later;
static struct serve_request *waiting[512];
static size_t n_waiting;

static void on_echo(struct serve_request *r, void *user)
{
	struct buf body = {0};
	size_t len;
	const char *text = serve_request_body(r, &len);

	(void)user;
	buf_add(&body, text, len);
	serve_reply(r, 200, "application/json", &body);
}

static void on_authorization(struct serve_request *r, void *user)
{
	(void)user;
	serve_reply_text(r, 200, serve_request_authorization(r));
}

static void on_big(struct serve_request *r, void *user)
{
	struct buf body = {0};
	char line[1024];

	(void)user;
	memset(line, 'x', sizeof(line));
	for (size_t i = 0; i < BIG / sizeof(line); i++)
		buf_add(&body, line, sizeof(line));
	serve_reply(r, 200, "text/plain", &body);
}

static void on_later(struct serve_request *r, void *user)
{
	(void)user;
	assert_true(n_waiting < ARRAY_SIZE(waiting));
	waiting[n_waiting++] = r;
	ev_timer_again(loop, &later);
}

static void on_timer(struct ev_loop *l, struct ev_timer *t, int events)
{
	(void)events;
	ev_timer_stop(l, t);
	while (n_waiting > 0)
		serve_reply_text(waiting[--n_waiting], 200, "at last");
}

/* Defers the response for a minute, or until a client requests /wake. */
static void on_again(struct serve_request *r, void *user)
{
	(void)user;
	if (!serve_request_state(r)) {
		serve_request_set_state(r, xstrdup("kept"), free);
		serve_defer(r, 60 * USEC_PER_SEC);
		return;
	}
	serve_reply_text(r, 200, serve_request_state(r));
}

static struct serve *to_wake;

static void on_wake(struct serve_request *r, void *user)
{
	(void)user;
	serve_wake(to_wake);
	serve_reply_text(r, 200, "");
}

static void on_client_done(struct ev_loop *l, struct ev_async *a, int events)
{
	(void)a;
	(void)events;
	ev_break(l, EVBREAK_ALL);
}

static const struct serve_route routes[] = {
	{SERVE_POST, "/echo", "application/json", on_echo, NULL},
	{SERVE_POST, "/later", NULL, on_later, NULL},
	{SERVE_GET, "/later-get", NULL, on_later, NULL},
	{SERVE_GET, "/who", NULL, on_authorization, NULL},
	{SERVE_GET, "/big", NULL, on_big, NULL},
	{SERVE_GET, "/again", NULL, on_again, NULL},
	{SERVE_GET, "/wake", NULL, on_wake, NULL},
};

static char cert_pem[4096], key_pem[4096];

static void make_certificate(const char *name)
{
	EVP_PKEY *key = EVP_EC_gen("P-256");
	X509 *x = X509_new();
	BIO *out = BIO_new(BIO_s_mem());

	ASN1_INTEGER_set(X509_get_serialNumber(x), 1);
	X509_gmtime_adj(X509_getm_notBefore(x), 0);
	X509_gmtime_adj(X509_getm_notAfter(x), 3600);
	X509_set_pubkey(x, key);
	X509_NAME_add_entry_by_txt(X509_get_subject_name(x), "CN", MBSTRING_ASC,
				   (const unsigned char *)name, -1, -1, 0);
	X509_set_issuer_name(x, X509_get_subject_name(x));
	assert_true(X509_sign(x, key, EVP_sha256()) > 0);
	PEM_write_bio_X509(out, x);
	cert_pem[BIO_read(out, cert_pem, sizeof(cert_pem) - 1)] = '\0';
	PEM_write_bio_PrivateKey(out, key, NULL, NULL, 0, NULL, NULL);
	key_pem[BIO_read(out, key_pem, sizeof(key_pem) - 1)] = '\0';
	BIO_free(out);
	X509_free(x);
	EVP_PKEY_free(key);
}

static void set_certificate(struct serve *s, const char *name)
{
	struct err err;

	make_certificate(name);
	assert_true(serve_set_certificate(s, cert_pem, strlen(cert_pem), key_pem, strlen(key_pem),
					  &err));
}

static struct serve *start(const struct serve_options *extra, const char *tls_version)
{
	struct serve_options o = *extra;
	struct serve_tls tls = {0};
	struct serve *s;
	struct err err;

	o.name = "test";
	o.addresses = "127.0.0.1";
	o.routes = routes;
	o.n_routes = ARRAY_SIZE(routes);
	if (tls_version) {
		assert_true(serve_tls_parse(&tls, tls_version, NULL, NULL, &err));
		o.tls = &tls;
	}
	assert_int_equal(serve_new(loop, &o, &s), 0);
	serve_tls_fini(&tls);
	if (tls_version)
		set_certificate(s, "one");
	return s;
}

/* ---- client ---- */

struct client_conn {
	int fd;
	SSL_CTX *ctx;
	SSL *ssl; /* NULL without TLS */
};

/* Connects from the source address 127.0.0.`from`. */
static void conn_open_from(struct client_conn *l, uint8_t from, uint16_t port, bool tls)
{
	struct sockaddr_in local = {.sin_family = AF_INET};
	struct sockaddr_in a = {.sin_family = AF_INET, .sin_port = htons(port)};

	a.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
	local.sin_addr.s_addr = htonl(INADDR_LOOPBACK + from - 1);
	*l = (struct client_conn){.fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)};
	assert_int_equal(bind(l->fd, (struct sockaddr *)&local, sizeof(local)), 0);
	assert_int_equal(connect(l->fd, (struct sockaddr *)&a, sizeof(a)), 0);
	if (!tls)
		return;
	l->ctx = SSL_CTX_new(TLS_client_method());
	l->ssl = SSL_new(l->ctx);
	SSL_set_fd(l->ssl, l->fd);
}

static void conn_open(struct client_conn *l, uint16_t port, bool tls)
{
	conn_open_from(l, 1, port, tls);
}

static void conn_close(struct client_conn *l)
{
	SSL_free(l->ssl);
	SSL_CTX_free(l->ctx);
	close(l->fd);
}

static bool conn_connect(struct client_conn *l)
{
	bool ok = !l->ssl || SSL_connect(l->ssl) == 1;

	ERR_clear_error();
	return ok;
}

/* Returns false if the server closed the connection. */
static bool conn_send(struct client_conn *l, const void *data, size_t n)
{
	const char *p = data;

	while (n > 0) {
		ssize_t k = l->ssl ? SSL_write(l->ssl, p, (int)(n < 16384 ? n : 16384))
				   : send(l->fd, p, n, MSG_NOSIGNAL);

		if (k <= 0) {
			ERR_clear_error();
			return false;
		}
		p += k;
		n -= (size_t)k;
	}
	return true;
}

/* Reads one response into `in`. Returns the body length, or -1 if the connection closes first. */
static ssize_t conn_read_response(struct client_conn *l, struct buf *in)
{
	char chunk[16384];
	size_t head = 0, body = 0;

	buf_clear(in);
	for (;;) {
		ssize_t k;

		if (head == 0) {
			const char *end = strstr(buf_str(in), "\r\n\r\n");
			const char *length = strcasestr(buf_str(in), "content-length: ");

			if (end && length && length < end) {
				head = (size_t)(end + 4 - in->data);
				body = strtoul(length + 16, NULL, 10);
			}
		}
		if (head > 0 && in->len >= head + body)
			return (ssize_t)body;
		k = l->ssl ? SSL_read(l->ssl, chunk, sizeof(chunk))
			   : recv(l->fd, chunk, sizeof(chunk), 0);
		if (k <= 0) {
			ERR_clear_error();
			return -1;
		}
		buf_add(in, chunk, (size_t)k);
	}
}

static int response_status(const struct buf *in)
{
	int status = 0;

	(void)sscanf(buf_str(in), "HTTP/1.%*d %d", &status);
	return status;
}

struct client {
	struct serve *s;
	bool tls;
	void (*run)(struct client *c);
	/* The failed check, saved because cmocka assertions work only in the main thread. */
	const char *failed;
	int got, want;
	char text[256];
};

#define CHECK(c, cond)                                                                             \
	do {                                                                                       \
		if (!(cond) && !(c)->failed)                                                       \
			(c)->failed = #cond;                                                       \
	} while (0)

static void *client_main(void *user)
{
	struct client *c = user;

	c->run(c);
	ev_async_send(loop, &client_done);
	return NULL;
}

static void run(struct serve *s, bool tls, void (*f)(struct client *))
{
	struct client c = {.s = s, .tls = tls, .run = f};
	pthread_t thread;

	assert_int_equal(pthread_create(&thread, NULL, client_main, &c), 0);
	ev_run(loop, 0);
	pthread_join(thread, NULL);
	if (c.failed)
		fail_msg("%s (got %d, want %d: %s)", c.failed, c.got, c.want, c.text);
}

/* ---- cases ---- */

#define JSON "Content-Type: application/json\r\n"

static const struct {
	const char *request;
	int status;
	const char *body;
} requests[] = {
	{"POST /echo HTTP/1.1\r\nHost: a\r\n" JSON "Content-Length: 5\r\n\r\nhello", 200, "hello"},
	{"POST /echo?timeout=10s HTTP/1.1\r\nHost: a\r\n" JSON "Content-Length: 2\r\n\r\n{}", 200,
	 "{}"},
	{"POST /echo HTTP/1.1\r\nHost: a\r\nContent-Type: application/json; charset=utf-8\r\n"
	 "Content-Length: 2\r\n\r\n{}",
	 200, "{}"},
	{"POST /echo HTTP/1.1\r\nHost: a\r\n" JSON "Content-Length: 0\r\n\r\n", 200, ""},
	{"POST /later HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\n{}", 200, "at last"},
	{"GET /later-get HTTP/1.1\r\nHost: a\r\n\r\n", 200, "at last"},
	{"GET /who HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer abc\r\n\r\n", 200, "Bearer abc"},
	{"GET /who HTTP/1.0\r\n\r\n", 200, ""},
	{"GET /nothing HTTP/1.1\r\nHost: a\r\n\r\n", 404, "not found\n"},
	{"POST /nothing HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\n\r\nabc", 404, "not found\n"},
	{"GET /echo HTTP/1.1\r\nHost: a\r\n\r\n", 405, "method not allowed\n"},
	{"DELETE /echo HTTP/1.1\r\nHost: a\r\n\r\n", 405, "method not allowed\n"},
	{"PUT /echo HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n\r\nx", 405,
	 "method not allowed\n"},
	{"POST /who HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n\r\nx", 405,
	 "method not allowed\n"},
	{"POST /echo HTTP/1.1\r\nHost: a\r\nContent-Type: text/xml\r\nContent-Length: 2\r\n\r\n{}",
	 415, NULL},
	{"POST /echo HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\n{}", 415, NULL},
	{"POST /echo HTTP/1.1\r\nHost: a\r\n" JSON "\r\n", 411, NULL},
	{"POST /echo HTTP/1.1\r\nHost: a\r\n" JSON "Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
	 411, NULL},
	{"POST /echo HTTP/1.1\r\nHost: a\r\n" JSON
	 "Content-Length: 2\r\nTransfer-Encoding: chunked\r\n\r\n{}",
	 411, NULL},
	{"POST /echo HTTP/1.1\r\nHost: a\r\n" JSON "Content-Length: -1\r\n\r\n", 400, NULL},
	{"POST /echo HTTP/1.1\r\nHost: a\r\n" JSON "Content-Length: 2x\r\n\r\n{}", 400, NULL},
	{"POST /echo HTTP/1.1\r\nHost: a\r\n" JSON "Content-Length: 99999999999999999999\r\n\r\n",
	 400, NULL},
	{"POST /echo HTTP/1.1\r\nHost: a\r\n" JSON "Content-Length: 999999999999\r\n\r\n", 413,
	 NULL},
	/* Status 0 means that the connection is closed without a response. */
	{"\x16\x03\x01 garbage\r\n\r\n", 403, NULL},
	{"FOO / HTTP/1.1\r\n\r\n", 403, NULL},
	{"GET /who HTTP/1.1\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n", 0, NULL},
	{"CONNECT a:1 HTTP/1.1\r\n\r\n", 0, NULL},
};

/* Sends each request on a new connection. */
static void client_table(struct client *c)
{
	_cleanup_(buf_fini) struct buf in = {0};

	for (size_t i = 0; i < ARRAY_SIZE(requests) && !c->failed; i++) {
		struct client_conn l;
		ssize_t n;

		conn_open(&l, serve_port(c->s), c->tls);
		CHECK(c, conn_connect(&l));
		CHECK(c, conn_send(&l, requests[i].request, strlen(requests[i].request)));
		n = conn_read_response(&l, &in);
		c->got = response_status(&in);
		c->want = requests[i].status;
		snprintf(c->text, sizeof(c->text), "%s", requests[i].request);
		CHECK(c, c->got == c->want);
		if (requests[i].body)
			CHECK(c, n == (ssize_t)strlen(requests[i].body) &&
					 strcmp(in.data + in.len - n, requests[i].body) == 0);
		conn_close(&l);
	}
}

/* Reads until the connection is closed. */
static void conn_read_all(struct client_conn *l, char *all, size_t max)
{
	size_t n = 0;

	while (n < max - 1) {
		ssize_t k = l->ssl ? SSL_read(l->ssl, all + n, (int)(max - 1 - n))
				   : recv(l->fd, all + n, max - 1 - n, 0);

		if (k <= 0)
			break;
		n += (size_t)k;
	}
	ERR_clear_error();
	all[n] = '\0';
}

/* With pipelined requests, the server responds to the first and closes the connection. */
static void client_pipeline(struct client *c)
{
	static const size_t firsts[] = {0, 4, 5, 6}, seconds[] = {0, 4, 6, 9};

	for (size_t i = 0; i < ARRAY_SIZE(firsts) * ARRAY_SIZE(seconds) && !c->failed; i++) {
		char both[512], all[4096];
		struct client_conn l;

		snprintf(both, sizeof(both), "%s%s", requests[firsts[i / 4]].request,
			 requests[seconds[i % 4]].request);
		conn_open(&l, serve_port(c->s), c->tls);
		CHECK(c, conn_connect(&l));
		CHECK(c, conn_send(&l, both, strlen(both)));
		conn_read_all(&l, all, sizeof(all));
		snprintf(c->text, sizeof(c->text), "%.200s", all);
		char *first = strstr(all, "HTTP/1.1 200 OK");

		CHECK(c, first && strcasestr(first, "connection: close"));
		CHECK(c, first && !strstr(first + 1, "HTTP/1.1"));
		conn_close(&l);
	}
}

static void client_limits(struct client *c)
{
	static const struct {
		size_t length;
		int status;
	} sizes[] = {{SERVE_BODY_MAX, 200}, {SERVE_BODY_MAX + 1, 413}, {(size_t)12 << 20, 413}};
	_cleanup_free_ char *body = xmalloc((size_t)12 << 20);
	_cleanup_(buf_fini) struct buf in = {0};
	char head[256];

	memset(body, ' ', (size_t)12 << 20);
	for (size_t i = 0; i < ARRAY_SIZE(sizes); i++) {
		struct client_conn l;

		conn_open(&l, serve_port(c->s), c->tls);
		CHECK(c, conn_connect(&l));
		snprintf(head, sizeof(head),
			 "POST /echo HTTP/1.1\r\nHost: a\r\n" JSON "Content-Length: %zu\r\n\r\n",
			 sizes[i].length);
		CHECK(c, conn_send(&l, head, strlen(head)));
		CHECK(c, conn_send(&l, body, sizes[i].length));
		conn_read_response(&l, &in);
		c->got = response_status(&in);
		c->want = sizes[i].status;
		CHECK(c, c->got == c->want);
		conn_close(&l);
	}
}

static void client_big(struct client *c)
{
	static const char get[] = "GET /big HTTP/1.1\r\nHost: a\r\n\r\n";
	_cleanup_(buf_fini) struct buf in = {0};
	struct client_conn l;

	conn_open(&l, serve_port(c->s), c->tls);
	CHECK(c, conn_connect(&l));
	CHECK(c, conn_send(&l, get, strlen(get)));
	usleep(50000); /* let the server fill the socket and wait */
	CHECK(c, conn_read_response(&l, &in) == (ssize_t)BIG);
	conn_close(&l);
}

/* Reports whether the server closes the connection within two seconds. */
static bool conn_is_closed(struct client_conn *l)
{
	struct pollfd p = {.fd = l->fd, .events = POLLIN};
	char byte;

	while (poll(&p, 1, 2000) == 1)
		if (recv(l->fd, &byte, 1, 0) <= 0)
			return true;
	return false;
}

#define SLOW_HEAD "POST /echo HTTP/1.1\r\nHost: a\r\n" JSON "Content-Length: 99\r\n"

/* Slowloris attacks on the headers and the TLS ClientHello. */
static void client_slow_head(struct client *c)
{
	static const char head[] = SLOW_HEAD;
	struct client_conn l;

	conn_open(&l, serve_port(c->s), false);
	CHECK(c, conn_is_closed(&l));
	conn_close(&l);

	conn_open(&l, serve_port(c->s), false);
	for (size_t i = 0; i < strlen(head); i++) {
		if (!conn_send(&l, c->tls ? &"\x16\x03\x01\x01\x00\x01"[i % 6] : head + i, 1))
			break;
		usleep(10000);
	}
	CHECK(c, conn_is_closed(&l));
	conn_close(&l);
}

static void client_slow_body(struct client *c)
{
	static const char start[] = SLOW_HEAD "\r\n{";
	_cleanup_(buf_fini) struct buf in = {0};
	struct client_conn l;

	conn_open(&l, serve_port(c->s), c->tls);
	CHECK(c, conn_connect(&l));
	CHECK(c, conn_send(&l, start, strlen(start)));
	for (int i = 0; i < 40 && conn_send(&l, " ", 1); i++)
		usleep(10000);
	conn_read_response(&l, &in);
	c->got = response_status(&in);
	CHECK(c, c->got == 408);
	conn_close(&l);
}

/* A client that sends a request but never reads the response. */
static void client_no_read(struct client *c)
{
	static const char get[] = "GET /big HTTP/1.1\r\nHost: a\r\n\r\n";
	struct client_conn l;
	int small = 4096;

	conn_open(&l, serve_port(c->s), false);
	setsockopt(l.fd, SOL_SOCKET, SO_RCVBUF, &small, sizeof(small));
	for (int i = 0; i < 8; i++)
		conn_send(&l, get, strlen(get));
	for (int i = 0; i < 100 && c->s->n_conns > 0; i++)
		usleep(20000);
	CHECK(c, c->s->n_conns == 0);
	conn_close(&l);
}

/*
 * A client that never reads the response and keeps sending after the request, which keeps the
 * server's event loop awake.
 */
static void client_keeps_sending(struct client *c)
{
	_cleanup_free_ char *body = xcalloc(1, SERVE_BODY_MAX + 1);
	int small = 4096;
	char head[256];
	struct client_conn l;

	snprintf(head, sizeof(head),
		 "POST /echo HTTP/1.1\r\nHost: a\r\n" JSON "Content-Length: %zu\r\n\r\n",
		 SERVE_BODY_MAX);
	conn_open(&l, serve_port(c->s), false);
	setsockopt(l.fd, SOL_SOCKET, SO_RCVBUF, &small, sizeof(small));
	CHECK(c, conn_send(&l, head, strlen(head)) && conn_send(&l, body, SERVE_BODY_MAX + 1));
	for (int i = 0; i < 250 && c->s->n_conns > 0; i++) {
		conn_send(&l, "x", 1); /* Fails after the server has closed the connection. */
		usleep(20000);
	}
	CHECK(c, c->s->n_conns == 0);
	conn_close(&l);
}

/* Idle connections do not lock out new clients. */
static void client_flood(struct client *c)
{
	static const char get[] = "GET /who HTTP/1.1\r\nHost: a\r\n\r\n";
	_cleanup_(buf_fini) struct buf in = {0};
	struct client_conn held[40], l;

	for (size_t i = 0; i < ARRAY_SIZE(held); i++)
		conn_open(&held[i], serve_port(c->s), false);
	conn_open(&l, serve_port(c->s), c->tls);
	CHECK(c, conn_connect(&l));
	CHECK(c, conn_send(&l, get, strlen(get)));
	conn_read_response(&l, &in);
	CHECK(c, response_status(&in) == 200);
	CHECK(c, c->s->n_conns <= 8);
	conn_close(&l);
	for (size_t i = 0; i < ARRAY_SIZE(held); i++)
		conn_close(&held[i]);
}

/* The server still serves a valid request after receiving random bytes. */
static void client_garbage(struct client *c)
{
	static const char get[] = "GET /who HTTP/1.1\r\nHost: a\r\n\r\n";
	_cleanup_(buf_fini) struct buf in = {0};
	uint32_t state = 1;
	struct client_conn l;

	for (int i = 0; i < 100; i++) {
		char noise[600];

		for (size_t k = 0; k < sizeof(noise); k++)
			noise[k] = (char)((state = state * 1664525 + 1013904223) >> 24);
		/* With TLS, every other connection completes the handshake first. */
		conn_open(&l, serve_port(c->s), c->tls && i % 2);
		CHECK(c, conn_connect(&l));
		conn_send(&l, noise, sizeof(noise));
		if (i % 4 < 2)
			shutdown(l.fd, SHUT_WR);
		conn_close(&l);
	}
	conn_open(&l, serve_port(c->s), c->tls);
	CHECK(c, conn_connect(&l));
	CHECK(c, conn_send(&l, get, strlen(get)));
	conn_read_response(&l, &in);
	CHECK(c, response_status(&in) == 200);
	conn_close(&l);
	for (int i = 0; i < 100 && c->s->n_conns > 0; i++)
		usleep(20000);
	CHECK(c, c->s->n_conns == 0);
}

static bool conn_is_silent(struct client_conn *l)
{
	struct pollfd p = {.fd = l->fd, .events = POLLIN};

	return poll(&p, 1, 200) == 0;
}

/* One IP with requests pending on all connections does not lock out other IPs. */
static void client_busy(struct client *c)
{
	static const char again[] = "GET /again HTTP/1.1\r\nHost: a\r\n\r\n";
	static const char wake[] = "GET /wake HTTP/1.1\r\nHost: a\r\n\r\n";
	_cleanup_(buf_fini) struct buf in = {0};
	struct client_conn held[10], l;
	size_t answered = 0;

	for (size_t i = 0; i < ARRAY_SIZE(held); i++) {
		conn_open(&held[i], serve_port(c->s), c->tls);
		if (conn_connect(&held[i]))
			conn_send(&held[i], again, strlen(again));
	}
	while (c->s->n_requests < 8)
		usleep(1000);
	conn_open_from(&l, 2, serve_port(c->s), c->tls);
	CHECK(c, conn_connect(&l));
	CHECK(c, conn_send(&l, wake, strlen(wake)));
	conn_read_response(&l, &in);
	CHECK(c, response_status(&in) == 200);
	for (size_t i = 0; i < ARRAY_SIZE(held); i++) {
		if (conn_read_response(&held[i], &in) == 4 && strstr(buf_str(&in), "kept"))
			answered++;
		conn_close(&held[i]);
	}
	c->got = (int)answered;
	/* One of the 8 accepted connections was closed to make room for the other IP. */
	CHECK(c, answered == 7);
	conn_close(&l);
}

#define HALF (SERVE_BODY_SMALL)

/*
 * Each source IP may upload only one large body at a time. Small bodies and other IPs are
 * unaffected.
 */
static void client_large(struct client *c)
{
	_cleanup_free_ char *half = xmalloc(HALF);
	_cleanup_(buf_fini) struct buf in = {0};
	struct client_conn first, second, small, other;
	char head[256];

	memset(half, ' ', HALF);
	snprintf(head, sizeof(head),
		 "POST /echo HTTP/1.1\r\nHost: a\r\n" JSON "Content-Length: %zu\r\n\r\n", 2 * HALF);
	conn_open(&first, serve_port(c->s), c->tls);
	CHECK(c, conn_connect(&first) && conn_send(&first, head, strlen(head)) &&
			 conn_send(&first, half, HALF));
	usleep(20000);
	conn_open(&second, serve_port(c->s), c->tls);
	CHECK(c, conn_connect(&second) && conn_send(&second, head, strlen(head)) &&
			 conn_send(&second, half, HALF) && conn_send(&second, half, HALF));
	CHECK(c, conn_is_silent(&second));
	conn_open(&small, serve_port(c->s), c->tls);
	CHECK(c, conn_connect(&small) &&
			 conn_send(&small, requests[0].request, strlen(requests[0].request)));
	CHECK(c, conn_read_response(&small, &in) == 5);
	conn_open_from(&other, 3, serve_port(c->s), c->tls);
	CHECK(c, conn_connect(&other) && conn_send(&other, head, strlen(head)) &&
			 conn_send(&other, half, HALF) && conn_send(&other, half, HALF));
	CHECK(c, conn_read_response(&other, &in) == 2 * (ssize_t)HALF);
	CHECK(c, conn_is_silent(&second));
	CHECK(c, conn_send(&first, half, HALF));
	CHECK(c, conn_read_response(&first, &in) == 2 * (ssize_t)HALF);
	CHECK(c, conn_read_response(&second, &in) == 2 * (ssize_t)HALF);
	conn_close(&first);
	conn_close(&second);
	conn_close(&small);
	conn_close(&other);
	while (c->s->n_conns > 0)
		usleep(1000);
	/* After an aborted upload, the same IP can upload another large body. */
	conn_open(&first, serve_port(c->s), c->tls);
	CHECK(c, conn_connect(&first) && conn_send(&first, head, strlen(head)));
	while (c->s->n_requests == 0)
		usleep(1000);
	conn_open(&second, serve_port(c->s), c->tls);
	CHECK(c, conn_connect(&second) && conn_send(&second, head, strlen(head)) &&
			 conn_send(&second, half, HALF) && conn_send(&second, half, HALF));
	CHECK(c, conn_is_silent(&second));
	conn_close(&first);
	CHECK(c, conn_read_response(&second, &in) == 2 * (ssize_t)HALF);
	conn_close(&second);
}

/* A client that disconnects while the response is pending. */
static void client_disconnects(struct client *c)
{
	static const char post[] = "POST /later HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n\r\nx";

	for (int i = 0; i < 20; i++) {
		struct client_conn l;

		conn_open(&l, serve_port(c->s), c->tls);
		CHECK(c, conn_connect(&l));
		CHECK(c, conn_send(&l, post, strlen(post)));
		usleep(2000);
		conn_close(&l);
	}
	usleep(20000); /* Wait for the last connection to be accepted. */
	for (int i = 0; i < 100 && c->s->n_conns > 0; i++)
		usleep(10000);
	CHECK(c, c->s->n_conns == 0);
}

static void peer_name(struct client_conn *l, char name[64])
{
	X509 *x = SSL_get1_peer_certificate(l->ssl);

	name[0] = '\0';
	if (x)
		X509_NAME_get_text_by_NID(X509_get_subject_name(x), NID_commonName, name, 64);
	X509_free(x);
}

static struct client_conn old_conn;

static void client_before_reload(struct client *c)
{
	char name[64];

	conn_open(&old_conn, serve_port(c->s), true);
	CHECK(c, conn_connect(&old_conn));
	peer_name(&old_conn, name);
	CHECK(c, strcmp(name, "one") == 0);
}

static void client_after_reload(struct client *c)
{
	static const char get[] = "GET /who HTTP/1.1\r\nHost: a\r\n\r\n";
	_cleanup_(buf_fini) struct buf in = {0};
	char name[64];
	struct client_conn l;

	CHECK(c, conn_send(&old_conn, get, strlen(get)));
	conn_read_response(&old_conn, &in);
	CHECK(c, response_status(&in) == 200);
	conn_close(&old_conn);
	conn_open(&l, serve_port(c->s), true);
	CHECK(c, conn_connect(&l));
	peer_name(&l, name);
	CHECK(c, strcmp(name, "two") == 0);
	CHECK(c, SSL_version(l.ssl) == TLS1_3_VERSION);
	conn_close(&l);
}

static void client_old_tls(struct client *c)
{
	struct client_conn l;

	conn_open(&l, serve_port(c->s), true);
	SSL_set_max_proto_version(l.ssl, TLS1_2_VERSION);
	c->got = conn_connect(&l);
	conn_close(&l);
}

static const struct {
	const char *name;
	void (*run)(struct client *);
	struct serve_options options;
} scenarios[] = {
	{"table", client_table, {0}},
	{"pipeline", client_pipeline, {0}},
	{"limits", client_limits, {0}},
	{"big", client_big, {0}},
	{"slow head", client_slow_head, {.header_timeout = SHORT}},
	{"slow body", client_slow_body, {.body_timeout = SHORT}},
	{"flood", client_flood, {.max_connections = 8}},
	{"noise", client_garbage, {0}},
	{"impatient", client_disconnects, {0}},
	{"busy", client_busy, {.max_connections = 8}},
	{"large", client_large, {0}},
};

static void run_scenarios(const char *tls)
{
	for (size_t i = 0; i < ARRAY_SIZE(scenarios); i++) {
		struct serve *s = start(&scenarios[i].options, tls);

		to_wake = s;
		print_message("%s\n", scenarios[i].name);
		run(s, tls != NULL, scenarios[i].run);
		assert_int_equal(s->n_requests, 0);
		serve_free(s);
	}
}

static void test_plain(void **state)
{
	(void)state;
	run_scenarios(NULL);
}

static void test_tls(void **state)
{
	(void)state;
	run_scenarios("");
}

static void test_no_read(void **state)
{
	struct serve_options o = {.reply_timeout = SHORT};
	struct serve *s = start(&o, NULL);

	(void)state;
	run(s, false, client_no_read);
	serve_free(s);
	s = start(&(struct serve_options){0}, NULL);
	run(s, false, client_keeps_sending);
	serve_free(s);
}

static void test_reload(void **state)
{
	struct serve *s = start(&(struct serve_options){0}, "");
	struct err err;

	(void)state;
	run(s, true, client_before_reload);
	set_certificate(s, "two");
	run(s, true, client_after_reload);
	/* An invalid certificate or key leaves the current one in place. */
	assert_false(serve_set_certificate(s, cert_pem, strlen(cert_pem), "nonsense", 8, &err));
	assert_string_equal(err.msg, "the private key must be unencrypted and in PEM format");
	assert_false(serve_set_certificate(s, "x", 1, key_pem, strlen(key_pem), &err));
	assert_string_equal(err.msg, "the certificate is not PEM: no start line");
	assert_true(serve_has_certificate(s));
	serve_free(s);
}

static void run_old_tls(struct serve *s, bool want)
{
	struct client c = {.s = s, .run = client_old_tls};
	pthread_t thread;

	assert_int_equal(pthread_create(&thread, NULL, client_main, &c), 0);
	ev_run(loop, 0);
	pthread_join(thread, NULL);
	assert_int_equal(c.got, want);
}

static void test_tls_versions(void **state)
{
	struct serve *s = start(&(struct serve_options){0}, "");

	(void)state;
	run_old_tls(s, false);
	serve_free(s);
	s = start(&(struct serve_options){0}, "VersionTLS12");
	run_old_tls(s, true);
	serve_free(s);
}

static void client_h2c(struct client *c)
{
	static const char request[] = "GET /who HTTP/1.1\r\nConnection: Upgrade, HTTP2-Settings\r\n"
				      "Upgrade: h2c\r\nHTTP2-Settings: AAMAAABk\r\n\r\n";
	struct client_conn l;

	conn_open(&l, serve_port(c->s), true);
	CHECK(c, conn_connect(&l) && conn_send(&l, request, strlen(request)));
	CHECK(c, conn_is_closed(&l));
	conn_close(&l);
}

/* HTTP/2 is never negotiated; lib/serve/https.c says why. */
static void client_http2(struct client *c)
{
	static const unsigned char protocols[][13] = {"\x02h2\x08http/1.1", "\x02h2"};
	static const char preface[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
	const unsigned char *chosen;
	unsigned n;

	for (unsigned i = 0; i < 2; i++) {
		struct client_conn l;

		conn_open(&l, serve_port(c->s), true);
		SSL_set_alpn_protos(l.ssl, protocols[i], i ? 3 : 12);
		if (conn_connect(&l)) {
			SSL_get0_alpn_selected(l.ssl, &chosen, &n);
			CHECK(c, n != 2);
			CHECK(c, conn_send(&l, preface, strlen(preface)));
			CHECK(c, conn_is_closed(&l));
		}
		conn_close(&l);
	}
}

static void test_no_http2(void **state)
{
	struct serve *s = start(&(struct serve_options){0}, "");

	(void)state;
	run(s, true, client_http2);
	run(s, true, client_h2c);
	serve_free(s);
}

static void test_free_with_clients(void **state)
{
	struct serve *s = start(&(struct serve_options){0}, "");

	(void)state;
	run(s, true, client_before_reload); /* leaves a connection open */
	serve_free(s);
	conn_close(&old_conn);
}

/* The webhook server has two TLS listeners. LeakSanitizer checks that both are freed completely. */
static void test_two_tls_listeners(void **state)
{
	struct serve *first = start(&(struct serve_options){0}, "");
	struct serve *second = start(&(struct serve_options){0}, "");

	(void)state;
	run(first, true, client_http2);
	serve_free(first);
	run(second, true, client_http2);
	serve_free(second);
}

static void test_port_in_use(void **state)
{
	struct serve *s = start(&(struct serve_options){0}, NULL), *t;
	struct serve_options o = {.name = "test", .addresses = "127.0.0.1", .port = serve_port(s)};

	(void)state;
	assert_int_equal(serve_new(loop, &o, &t), -EADDRINUSE);
	o.addresses = "nowhere";
	assert_int_equal(serve_new(loop, &o, &t), -EINVAL);
	serve_free(s);
}

static bool accepts_connections(const char *address, uint16_t port)
{
	struct sockaddr_in a = {.sin_family = AF_INET, .sin_port = htons(port)};
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	bool ok;

	assert_int_equal(inet_pton(AF_INET, address, &a.sin_addr), 1);
	ok = connect(fd, (struct sockaddr *)&a, sizeof(a)) == 0;
	close(fd);
	return ok;
}

/* The server listens on exactly the configured IPs, including ones not yet assigned to the node. */
static void test_addresses(void **state)
{
	static const struct {
		const char *addresses;
		int error;
		bool others;
	} cases[] = {
		{NULL, 0, true},
		{"", 0, true},
		{"127.0.0.1", 0, false},
		{"192.0.2.7,2001:db8::7,127.0.0.1,127.0.0.1", 0, false},
		{"127.0.0.1,0.0.0.0", 0, true},
		{"::", 0, true},
		{"127.0.0.1,", 0, false},
		{"127.0.0.1,,", -EINVAL, false},
		{"127.0.0.1 ", -EINVAL, false},
		{"127.0.0.1,127.0.0.2,127.0.0.3,127.0.0.4,127.0.0.5", -EINVAL, false},
	};
	uint16_t port = 0; /* The first case gets a port that is free on all addresses. */

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct serve_options o = {
			.name = "test", .addresses = cases[i].addresses, .port = port};
		struct serve *s;

		assert_int_equal(serve_new(loop, &o, &s), cases[i].error);
		if (cases[i].error)
			continue;
		port = serve_port(s);
		assert_true(accepts_connections("127.0.0.1", port));
		assert_int_equal(accepts_connections("127.0.0.9", port), cases[i].others);
		serve_free(s);
	}
}

static void test_tls_parse(void **state)
{
	static const struct {
		const char *version, *ciphers, *curves, *want_ciphers, *want_groups, *error;
	} cases[] = {
		{"", "", "", NULL, NULL, NULL},
		{"VersionTLS13", NULL, "29,23", NULL, "X25519:P-256", NULL},
		{"VersionTLS12",
		 "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
		 "", "ECDHE-ECDSA-AES128-GCM-SHA256:ECDHE-RSA-AES256-GCM-SHA384", NULL, NULL},
		{"VersionTLS12", "TLS_AES_128_GCM_SHA256", "", NULL, NULL, NULL},
#if OPENSSL_VERSION_PREREQ(3, 5)
		{"", "", "4588,24", NULL, "X25519MLKEM768:P-384", NULL},
#else
		{"", "", "4588,24", NULL, "P-384", NULL},
		{"", "", "4588", NULL, NULL, NULL},
#endif
		{"VersionTLS10", "", "", NULL, NULL, NULL},
		{"VersionTLS11", "", "", NULL, NULL, NULL},
		{"", "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256", "", "ECDHE-ECDSA-AES128-GCM-SHA256",
		 NULL, NULL},
		{"", "TLS_NONE", "", NULL, NULL,
		 "--tls-cipher-suites: unknown cipher suite \"TLS_NONE\""},
		{"VersionTLS12",
		 "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305,TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305", "",
		 "ECDHE-RSA-CHACHA20-POLY1305:ECDHE-ECDSA-CHACHA20-POLY1305", NULL, NULL},
		{"VersionTLS12",
		 "TLS_RSA_WITH_RC4_128_SHA,TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA,"
		 "TLS_RSA_WITH_AES_128_CBC_SHA",
		 "", "AES128-SHA", NULL, NULL},
		{"VersionTLS12", "ECDHE-ECDSA-AES128-GCM-SHA256", "", NULL, NULL,
		 "--tls-cipher-suites: unknown cipher suite \"ECDHE-ECDSA-AES128-GCM-SHA256\""},
		{"", "", "23,23", NULL, NULL, "--tls-curve-preferences: 23 is listed twice"},
		{"", "", " 23 , 24 ", NULL, "P-256:P-384", NULL},
		{"", "", "23 24", NULL, NULL,
		 "--tls-curve-preferences: \"23 24\" is not a number; use an IANA group ID, such "
		 "as "
		 "29 for X25519"},
		{"VersionTLS1", "", "", NULL, NULL,
		 "--tls-min-version: \"VersionTLS1\" must be VersionTLS12 or VersionTLS13"},
		/* One OpenSSL name is a prefix of the other, and a repeated suite is dropped. */
		{"VersionTLS12",
		 "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256,TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA,"
		 "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA",
		 "", "ECDHE-RSA-AES128-SHA256:ECDHE-RSA-AES128-SHA", NULL, NULL},
		{"VersionTLS12", "TLS_NONE", "", NULL, NULL,
		 "--tls-cipher-suites: unknown cipher suite \"TLS_NONE\""},
		{"", "", "7", NULL, NULL, "--tls-curve-preferences: unknown curve 7"},
		{"", "", "X25519", NULL, NULL,
		 "--tls-curve-preferences: \"X25519\" is not a number; use an IANA group ID, such "
		 "as 29 for X25519"},
		{"", "", "23,", NULL, NULL,
		 "--tls-curve-preferences: \"\" is not a number; use an IANA group ID, such as 29 "
		 "for X25519"},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct serve_tls tls = {0};
		struct err err = {0};
		bool ok = serve_tls_parse(&tls, cases[i].version, cases[i].ciphers, cases[i].curves,
					  &err);

		if (cases[i].error) {
			assert_false(ok);
			assert_string_equal(err.msg, cases[i].error);
			continue;
		}
		assert_true(ok);
		bool only_13 = !*cases[i].version || strcmp(cases[i].version, "VersionTLS13") == 0;

		assert_int_equal(tls.min_version, only_13 ? TLS1_3_VERSION : TLS1_2_VERSION);
		assert_string_equal(tls.ciphers ? tls.ciphers : "",
				    cases[i].want_ciphers ? cases[i].want_ciphers : "");
		assert_string_equal(tls.groups ? tls.groups : "",
				    cases[i].want_groups ? cases[i].want_groups : "");
		serve_tls_fini(&tls);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_plain),
		cmocka_unit_test(test_tls),
		cmocka_unit_test(test_no_read),
		cmocka_unit_test(test_reload),
		cmocka_unit_test(test_tls_versions),
		cmocka_unit_test(test_no_http2),
		cmocka_unit_test(test_free_with_clients),
		cmocka_unit_test(test_two_tls_listeners),
		cmocka_unit_test(test_port_in_use),
		cmocka_unit_test(test_addresses),
		cmocka_unit_test(test_tls_parse),
	};
	int failed;

	loop = ev_loop_new(EVFLAG_AUTO);
	ev_async_init(&client_done, on_client_done);
	ev_async_start(loop, &client_done);
	ev_timer_init(&later, on_timer, 0., 0.02);
	failed = cmocka_run_group_tests(tests, NULL, NULL);
	ev_async_stop(loop, &client_done);
	ev_loop_destroy(loop);
	return failed;
}
