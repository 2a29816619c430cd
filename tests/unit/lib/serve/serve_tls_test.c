/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Each TLS setting reaches the handshake, and each file of a certificate directory is reloaded when
 * it changes.
 */
#include <ev.h>
#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <signal.h>
#include <unistd.h>

#include "metallb/serve_metrics.h"
#include "metallb/sockaddr.h"
#include "metallb/x509.h"
#include "metallb/xalloc.h"
#include "tests/unit/support/fields.h"
#include "tests/unit/support/helpers.h"

#define CIPHER "ECDHE-ECDSA-AES128-GCM-SHA256"

static struct identity {
	X509 *x509;
	char *cert, *key;
} identities[2];

static ev_timer *last_timer;

/* Records the most recently started timer, so that a test can fire it without waiting. */
void __real_ev_timer_start(struct ev_loop *loop, ev_timer *timer);
void __wrap_ev_timer_start(struct ev_loop *loop, ev_timer *timer);
void __wrap_ev_timer_start(struct ev_loop *loop, ev_timer *timer)
{
	last_timer = timer;
	__real_ev_timer_start(loop, timer);
}

/* Starts a server, and then destroys the settings that it was given. */
static struct serve *start(const struct serve_tls *settings)
{
	struct serve_tls tls = {settings->min_version, xstrdup(settings->ciphers),
				xstrdup(settings->groups)};
	struct serve_options options = {.name = "test", .addresses = "127.0.0.1", .tls = &tls};
	struct serve *s;

	assert_int_equal(serve_new(EV_DEFAULT, &options, &s), 0);
	serve_tls_fini(&tls);
	return s;
}

/*
 * Connects with TLS 1.2, CIPHER and P-256. Returns the server's identity, or NULL if the handshake
 * fails.
 */
static const struct identity *handshake(const struct serve *s)
{
	struct sockaddr_storage a;
	socklen_t len = sockaddr_from_ip(&(struct ip){IP_V4, {127, 0, 0, 1}}, serve_port(s), &a);
	int fd = socket(AF_INET, SOCK_STREAM, 0), r;
	SSL_CTX *ctx = SSL_CTX_new(TLS_client_method());
	SSL *ssl = SSL_new(ctx);
	const struct identity *found = NULL;

	assert_true(SSL_set_max_proto_version(ssl, TLS1_2_VERSION) &&
		    SSL_set_cipher_list(ssl, CIPHER) && SSL_set1_groups_list(ssl, "P-256"));
	assert_int_equal(connect(fd, (struct sockaddr *)&a, len), 0);
	assert_int_equal(fcntl(fd, F_SETFL, O_NONBLOCK), 0);
	SSL_set_fd(ssl, fd);
	while ((r = SSL_connect(ssl)) != 1 && SSL_get_error(ssl, r) == SSL_ERROR_WANT_READ)
		ev_run(EV_DEFAULT, EVRUN_NOWAIT);
	for (size_t i = 0; r == 1 && i < ARRAY_SIZE(identities); i++)
		if (X509_cmp(SSL_get0_peer_certificate(ssl), identities[i].x509) == 0)
			found = &identities[i];
	SSL_free(ssl);
	SSL_CTX_free(ctx);
	ERR_clear_error();
	close(fd);
	return found;
}

static bool accepts_the_client(const struct serve_tls *tls)
{
	const struct identity *id = &identities[0];
	struct serve *s = start(tls);

	assert_true(serve_set_certificate(s, id->cert, strlen(id->cert), id->key, strlen(id->key),
					  &(struct err){0}));
	bool accepted = handshake(s) == id;

	serve_free(s);
	return accepted;
}

static struct serve_tls matching = {TLS1_2_VERSION, (char[]){CIPHER}, (char[]){"P-256"}};

static void test_settings(void **state)
{
	const struct field fields[] = {
		FIELD_TO(struct serve_tls, min_version, TLS1_3_VERSION),
		FIELD_TO(struct serve_tls, ciphers, (char[]){"ECDHE-ECDSA-AES256-GCM-SHA384"}),
		FIELD_TO(struct serve_tls, groups, (char[]){"P-384"}),
	};

	(void)state;
	FIELDS_CHECK(&matching, fields, accepts_the_client(&matching));
}

/* ---- certificate directories ---- */

/* Writes a file, or deletes it if `text` is NULL. */
static void put_file(const char *dir, const char *name, const char *text)
{
	_cleanup_free_ char *path = xasprintf("%s/%s", dir, name);

	if (!text) {
		assert_int_equal(unlink(path), 0);
		return;
	}
	FILE *f = fopen(path, "w");

	assert_non_null(f);
	fputs(text, f);
	assert_int_equal(fclose(f), 0);
}

static void on_ca(void *user, const char *pem)
{
	buf_printf(user, "[%s]", pem);
}

static void test_key_pair_changes(void **state)
{
	const struct identity *a = &identities[0], *b = &identities[1];
	const struct {
		const char *file, *text;
		const struct identity *served;
	} steps[] = {
		{"tls.crt", a->cert, NULL},
		{"tls.key", a->key, a},
		/* The files are replaced one at a time, in either order. */
		{"tls.crt", b->cert, a},
		{"tls.key", b->key, b},
		{"tls.key", a->key, b},
		{"tls.crt", a->cert, a},
		{"tls.crt", "", a},
		{"tls.crt", NULL, a},
		{"tls.key", NULL, a},
	};
	char dir[] = "/tmp/serve_tls_test.XXXXXX";
	struct serve *s = start(&matching);

	(void)state;
	assert_non_null(mkdtemp(dir));
	struct serve_certdir *d = serve_certdir_new(EV_DEFAULT, s, dir, NULL, NULL);
	ev_timer *poll = last_timer;

	for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
		put_file(dir, steps[i].file, steps[i].text);
		ev_invoke(EV_DEFAULT, poll, EV_TIMER);
		if (handshake(s) != steps[i].served)
			fail_msg("step %zu", i);
	}
	serve_certdir_free(d);
	serve_free(s);
	assert_int_equal(rmdir(dir), 0);
}

static void test_ca_changes(void **state)
{
	static const char *const contents[] = {"", "ab", "ab", "ac", "bc", "bcd", "bc", NULL};
	_cleanup_(buf_fini) struct buf seen = {0};
	char dir[] = "/tmp/serve_tls_test.XXXXXX";

	(void)state;
	assert_non_null(mkdtemp(dir));
	struct serve_certdir *d = serve_certdir_new(EV_DEFAULT, NULL, dir, on_ca, &seen);

	for (size_t i = 0; i < ARRAY_SIZE(contents); i++) {
		put_file(dir, "ca.crt", contents[i]);
		ev_invoke(EV_DEFAULT, last_timer, EV_TIMER);
	}
	assert_string_equal(buf_str(&seen), "[][ab][ac][bc][bcd][bc][]");
	serve_certdir_free(d);
	assert_int_equal(rmdir(dir), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_settings),
		cmocka_unit_test(test_key_pair_changes),
		cmocka_unit_test(test_ca_changes),
	};

	alarm(60);
	signal(SIGPIPE, SIG_IGN);
	for (size_t i = 0; i < ARRAY_SIZE(identities); i++) {
		EVP_PKEY *key = x509_generate_key();
		X509 *x = x509_generate_serving(key, (const char *[]){"a"}, 1, NULL, NULL, 0, 1);

		identities[i] = (struct identity){x, x509_write(&x, 1), x509_write_key(key)};
		EVP_PKEY_free(key);
	}
	int failed = cmocka_run_group_tests(tests, NULL, NULL);

	for (size_t i = 0; i < ARRAY_SIZE(identities); i++) {
		X509_free(identities[i].x509);
		free(identities[i].cert);
		free(identities[i].key);
	}
	ev_loop_destroy(EV_DEFAULT);
	return failed;
}
