/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The metrics endpoint renews its self-signed certificate at runtime.
 */
#include <arpa/inet.h>
#include <ev.h>
#include <openssl/ssl.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "metallb/serve_metrics.h"
#include "metallb/x509.h"

#define RENEW (100 * USEC_PER_MSEC)

static struct ev_loop *loop;
static struct ev_async client_done;

struct client {
	uint16_t port;
	X509 *first, *second;
};

/* Connects and returns the server's certificate, or NULL. */
static X509 *fetch_certificate(uint16_t port)
{
	struct sockaddr_in a = {.sin_family = AF_INET, .sin_port = htons(port)};
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	SSL_CTX *ctx = SSL_CTX_new(TLS_client_method());
	SSL *ssl = SSL_new(ctx);
	X509 *found = NULL;

	a.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
	SSL_set_fd(ssl, fd);
	if (connect(fd, (struct sockaddr *)&a, sizeof(a)) == 0 && SSL_connect(ssl) == 1)
		found = SSL_get1_peer_certificate(ssl);
	SSL_free(ssl);
	SSL_CTX_free(ctx);
	close(fd);
	return found;
}

static void *client_main(void *user)
{
	struct client *c = user;

	c->first = fetch_certificate(c->port);
	for (int i = 0; i < 100 && !c->second; i++) {
		usleep(RENEW / 2);
		c->second = fetch_certificate(c->port);
		if (c->first && c->second && X509_cmp(c->first, c->second) == 0) {
			X509_free(c->second);
			c->second = NULL;
		}
	}
	ev_async_send(loop, &client_done);
	return NULL;
}

static void on_client_done(struct ev_loop *l, struct ev_async *a, int events)
{
	(void)a;
	(void)events;
	ev_break(l, EVBREAK_ALL);
}

/* Returns the port of this process's only listening socket. */
static uint16_t listening_port(void)
{
	for (int fd = 0; fd < FD_SETSIZE; fd++) {
		struct sockaddr_in addr = {0};
		int listens = 0;

		if (getsockopt(fd, SOL_SOCKET, SO_ACCEPTCONN, &listens,
			       &(socklen_t){sizeof(listens)}) < 0 ||
		    !listens)
			continue;
		assert_int_equal(
			getsockname(fd, (struct sockaddr *)&addr, &(socklen_t){sizeof(addr)}), 0);
		return ntohs(addr.sin_port);
	}
	fail_msg("no socket listens");
	return 0;
}

static void test_certificate_is_renewed(void **state)
{
	struct serve_tls tls = {0};
	struct err err;
	struct serve_metrics *m;
	struct client c = {0};
	pthread_t thread;

	(void)state;
	assert_true(serve_tls_parse(&tls, NULL, NULL, NULL, &err));
	struct serve_metrics_options options = {
		.addresses = "127.0.0.1", .tls = &tls, .renew = RENEW};

	assert_true(serve_metrics_new(loop, &options, &m, &err));
	c.port = listening_port();
	assert_int_equal(pthread_create(&thread, NULL, client_main, &c), 0);
	ev_run(loop, 0);
	pthread_join(thread, NULL);
	assert_non_null(c.first);
	assert_non_null(c.second);
	X509_free(c.first);
	X509_free(c.second);
	serve_metrics_free(m);
	serve_tls_fini(&tls);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_certificate_is_renewed),
	};
	int failed;

	loop = ev_default_loop(0);
	ev_async_init(&client_done, on_client_done);
	ev_async_start(loop, &client_done);
	failed = cmocka_run_group_tests(tests, NULL, NULL);
	ev_async_stop(loop, &client_done);
	ev_loop_destroy(loop);
	return failed;
}
