/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzes lib/serve and libwebsockets' HTTP parser through a loopback connection. The byte 0xfe
 * splits the input into separate writes. Handlers must get only requests within the limits, and no
 * connection may outlive its client. The sanitizers do not instrument libwebsockets itself.
 */
#include <errno.h>
#include <ev.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/serve/https.h"
#include "metallb/log.h"
#include "metallb/serve.h"
#include "metallb/xalloc.h"

#define BODY_MAX   1024
#define WRITES_MAX 8

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static void require(bool condition)
{
	if (!condition)
		abort();
}

static void on_request(struct serve_request *r, void *user)
{
	size_t len;
	const char *body = serve_request_body(r, &len);
	_cleanup_free_ char *host = serve_request_header(r, "host:"),
			    *query = serve_request_header(r, SERVE_QUERY);

	(void)user;
	require(len <= BODY_MAX && body[len] == '\0');
	require(strlen(serve_request_authorization(r)) <= SERVE_AUTH_MAX);
	require(strlen(host) + strlen(query) <= SERVE_HEADER_MAX);
	if (strcmp(serve_request_path(r), "/events") == 0)
		serve_reply_stream(r, "first");
	else
		serve_reply_text(r, 200, body);
}

/* Returns the server that all inputs share, because starting libwebsockets takes milliseconds. */
static struct serve *server_get(void)
{
	static const struct serve_route routes[] = {
		{SERVE_GET, "/status", NULL, on_request},
		{SERVE_GET, "/events", NULL, on_request},
		{SERVE_POST, "/validate", "application/json", on_request},
	};
	static const struct serve_options options = {.name = "fuzz",
						     .addresses = "127.0.0.1",
						     .routes = routes,
						     .n_routes = ARRAY_SIZE(routes),
						     .max_connections = 16,
						     .max_body = BODY_MAX};
	static struct serve *server;

	if (!server) {
		signal(SIGPIPE, SIG_IGN);
		log_set_level(LOG_ERROR);
		require(serve_new(EV_DEFAULT, &options, &server) == 0);
	}
	return server;
}

/* Closing the socket sends a reset, so that no port stays in TIME_WAIT. */
static int client_connect(const struct serve *server)
{
	struct sockaddr_in to = {AF_INET, htons(serve_port(server)), {htonl(INADDR_LOOPBACK)}};
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);

	require(setsockopt(fd, SOL_SOCKET, SO_LINGER, &(struct linger){1, 0},
			   sizeof(struct linger)) == 0);
	require(setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int)) == 0);
	require(connect(fd, (struct sockaddr *)&to, sizeof(to)) == 0 || errno == EINPROGRESS);
	return fd;
}

static void exchange(int fd)
{
	char reply[4096];

	for (int i = 0; i < 4; i++) {
		ev_run(EV_DEFAULT, EVRUN_NOWAIT);
		while (recv(fd, reply, sizeof(reply), 0) > 0)
			;
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	struct serve *server = server_get();
	int fd = client_connect(server);

	exchange(fd);
	for (int writes = 1; len > 0; writes++) {
		const uint8_t *cut = writes < WRITES_MAX ? memchr(data, 0xfe, len) : NULL;
		size_t n = cut ? (size_t)(cut - data) : len;

		if (send(fd, data, n, 0) < 0)
			break; /* The server has closed the connection. */
		data += n + (cut != NULL);
		len -= n + (cut != NULL);
		exchange(fd);
	}
	serve_broadcast(server, "second");
	close(fd);
	while (server->n_conns > 0) /* A leaked connection makes the fuzzer time out. */
		ev_run(EV_DEFAULT, EVRUN_ONCE);
	return 0;
}
