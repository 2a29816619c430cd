/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests the dashboard's access control and event stream over loopback connections.
 */
#include <errno.h>
#include <ev.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/serve/https.h"
#include "metallb/sockaddr.h"
#include "metallb/xalloc.h"
#include "operator/cli/dashboard/access.h"

#define TOKEN "0123456789abcdef"
#define HOST  "Host: 127.0.0.1:8080\r\n"
#define GET   "GET /" TOKEN "/ HTTP/1.1\r\n"

static struct serve *server;
static struct buf response;

static void on_request(struct serve_request *r, void *user)
{
	_cleanup_free_ char *query = serve_request_header(r, SERVE_QUERY);
	const char *path = dashboard_authorize(r, TOKEN);

	(void)user;
	if (!path)
		return;
	_cleanup_free_ char *echo = xasprintf("[%s|%s]", path, query);

	if (strcmp(path, "events") == 0)
		serve_reply_stream(r, "first");
	else
		serve_reply_text(r, 200, echo);
}

static int send_request(const char *text)
{
	struct sockaddr_storage a;
	socklen_t len =
		sockaddr_from_ip(&(struct ip){IP_V4, {127, 0, 0, 1}}, serve_port(server), &a);
	int fd = socket(AF_INET, SOCK_STREAM, 0);

	assert_int_equal(connect(fd, (struct sockaddr *)&a, len), 0);
	assert_int_equal(write(fd, text, strlen(text)), strlen(text));
	return fd;
}

/* Runs the server until the response ends with `end` or, for NULL, the connection closes. */
static void receive(int fd, const char *end)
{
	char chunk[65536];

	buf_clear(&response);
	while (!end || response.len < strlen(end) ||
	       strcmp(buf_str(&response) + response.len - strlen(end), end) != 0) {
		ssize_t n = recv(fd, chunk, sizeof(chunk), MSG_DONTWAIT);

		if (n > 0)
			buf_add(&response, chunk, (size_t)n);
		else if (n < 0 && errno == EAGAIN)
			ev_run(EV_DEFAULT, EVRUN_ONCE);
		else
			break;
	}
}

/* Returns the HTTP status, or 0 if the server closes the connection without a response. */
static long fetch(const char *text)
{
	int fd = send_request(text);

	receive(fd, NULL);
	close(fd);
	return response.len > 9 ? strtol(response.data + 9, NULL, 10) : 0;
}

static void accepts_same_origin_requests(void **state)
{
	_cleanup_free_ char *cookies = xasprintf(GET HOST "Cookie: %012000d\r\n\r\n", 0);
	const struct {
		const char *text, *echo;
	} cases[] = {
		{GET HOST "\r\n", "[|]"},
		{"GET /" TOKEN "/page.css HTTP/1.0\r\nhost:localhost\r\n\r\n", "[page.css|]"},
		{"GET /" TOKEN "/why?a%2Fb%3C HTTP/1.1\r\n" HOST "\r\n", "[why|a/b<]"},
		{GET HOST "Origin: http://127.0.0.1:8080\r\nSec-Fetch-Site: same-origin\r\n\r\n",
		 "[|]"},
		{GET "Host: [::1]:9\r\nSec-Fetch-Site: none\r\n\r\n", "[|]"},
		{cookies, "[|]"},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		assert_int_equal(fetch(cases[i].text), 200);
		assert_non_null(strstr(response.data, cases[i].echo));
		assert_non_null(
			strstr(response.data, "content-security-policy: default-src 'none'"));
	}
}

static void rejects_other_requests(void **state)
{
	_cleanup_free_ char *oversized = xasprintf(GET HOST "Cookie: %020000d\r\n\r\n", 0);
	const struct {
		const char *text;
		int status;
	} cases[] = {
		{"GET / HTTP/1.1\r\n" HOST "\r\n", 403},
		{"GET /" TOKEN " HTTP/1.1\r\n" HOST "\r\n", 403},
		{"GET /" TOKEN "0/ HTTP/1.1\r\n" HOST "\r\n", 403},
		{"GET /0123456789abcde/ HTTP/1.1\r\n" HOST "\r\n", 403},
		{"GET // HTTP/1.1\r\n" HOST "\r\n", 403},
		{"GET /1123456789abcdef/ HTTP/1.1\r\n" HOST "\r\n", 403},
		{"GET /0123456789ABCDEF/ HTTP/1.1\r\n" HOST "\r\n", 403},
		{"GET /0123456789abcdeg/ HTTP/1.1\r\n" HOST "\r\n", 403},
		{"GET http://127.0.0.1/" TOKEN "/ HTTP/1.1\r\n" HOST "\r\n", 403},
		{GET "\r\n", 403},
		{GET "Host: example.org\r\n\r\n", 403},
		{GET "Host: localhost.example.org\r\n\r\n", 403},
		{GET "Host: 127.0.0.1.example.org:80\r\n\r\n", 403},
		{GET "Host: localhos\r\n\r\n", 403},
		{GET "Host: xlocalhost\r\n\r\n", 403},
		{GET "Host: 127.0.0.10\r\n\r\n", 403},
		{GET "Host: [::11]\r\n\r\n", 403},
		{GET "Host: localhost:x\r\n\r\n", 403},
		{GET "Host: localhost:80@example.org\r\n\r\n", 403},
		{GET HOST HOST "\r\n", 403},
		{GET HOST "Origin: http://127.0.0.1:80800\r\n\r\n", 403},
		{GET HOST "Origin: http://localhost:8080\r\n\r\n", 403},
		{GET HOST "Origin: http://127.0.0.1:8080\r\nOrigin: http://example.org\r\n\r\n",
		 403},
		{GET HOST "Origin: http://127.0.0.1:8080\r\nSec-Fetch-Site: cross-site\r\n\r\n",
		 403},
		{GET HOST "Origin: http://example.org\r\nSec-Fetch-Site: same-origin\r\n\r\n", 403},
		{GET "Host: example.org\r\nOrigin: http://example.org\r\n\r\n", 403},
		{GET HOST "Sec-Fetch-Site: same\r\n\r\n", 403},
		{GET HOST "Sec-Fetch-Site: same-origin2\r\n\r\n", 403},
		{GET HOST "Sec-Fetch-Site: none2\r\n\r\n", 403},
		{GET HOST "Origin: http://example.org\r\n\r\n", 403},
		{GET HOST "Origin: null\r\n\r\n", 403},
		{GET HOST "Origin: https://127.0.0.1:8080\r\n\r\n", 403},
		{GET HOST "Origin: http://127.0.0.1:80\r\n\r\n", 403},
		{GET HOST "sec-fetch-site: same-site\r\n\r\n", 403},
		{"POST /" TOKEN "/ HTTP/1.1\r\n" HOST "Content-Length: 0\r\n\r\n", 405},
		{GET HOST
		 "sec-ch-ua: x\r\nAccept: */*\r\nSec-Fetch-Site: cross-site\r\nDNT: 1\r\n\r\n",
		 403},
		{"GET /" TOKEN "/why?%0 HTTP/1.1\r\n" HOST "\r\n", 403},
		{oversized, 0},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		if (fetch(cases[i].text) != cases[i].status)
			fail_msg("%.200s: got %s", cases[i].text, buf_str(&response));
}

static void streams_events_until_disconnect(void **state)
{
	_cleanup_free_ char *large = xasprintf("%08000000d", 0);
	int fd = send_request("GET /" TOKEN "/events HTTP/1.1\r\n" HOST "\r\n");

	(void)state;
	receive(fd, "data: first\n\n");
	assert_non_null(strstr(buf_str(&response), "text/event-stream"));
	serve_broadcast(server, large);
	for (int i = 0; i < 1000; i++) /* Fill the socket buffers. */
		ev_run(EV_DEFAULT, EVRUN_NOWAIT);
	serve_broadcast(server, "last");
	receive(fd, "data: last\n\n");
	assert_int_equal(response.len, strlen(large) + strlen("data: \n\ndata: last\n\n"));
	close(fd);
	while (server->n_conns > 0)
		ev_run(EV_DEFAULT, EVRUN_ONCE);
}

/* Every digit of the token is random. */
static void generates_random_tokens(void **state)
{
	char first[DASHBOARD_TOKEN_LEN + 1], token[DASHBOARD_TOKEN_LEN + 1];
	bool varies[DASHBOARD_TOKEN_LEN] = {0};

	(void)state;
	dashboard_generate_token(first);
	for (int round = 0; round < 32; round++) {
		dashboard_generate_token(token);
		assert_int_equal(strspn(token, "0123456789abcdef"), DASHBOARD_TOKEN_LEN);
		for (size_t i = 0; i < DASHBOARD_TOKEN_LEN; i++)
			varies[i] |= token[i] != first[i];
	}
	for (size_t i = 0; i < DASHBOARD_TOKEN_LEN; i++)
		assert_true(varies[i]);
}

int main(void)
{
	static const struct serve_route route = {.method = SERVE_GET, .handle = on_request};
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(accepts_same_origin_requests),
		cmocka_unit_test(rejects_other_requests),
		cmocka_unit_test(streams_events_until_disconnect),
		cmocka_unit_test(generates_random_tokens),
	};

	alarm(60);
	server = dashboard_listen(EV_DEFAULT, 0, &route, NULL);
	assert_non_null(server);
	int failed = cmocka_run_group_tests(tests, NULL, NULL);

	serve_free(server);
	buf_fini(&response);
	return failed;
}
