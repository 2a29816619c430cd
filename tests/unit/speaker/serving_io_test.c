/* SPDX-License-Identifier: Apache-2.0 */
/*
 * speaker/serving_io.c: polls of a healthCheckNodePort on the loopback interface. The test plays
 * the service proxy, or whatever else listens on that port.
 */
#include "speaker/serving_io.h"

#include "metallb/xalloc.h"
#include "tests/unit/support/io_helpers.h"

#define PENDING (-1)

static struct rig {
	struct ev_loop *loop;
	struct serving_io *io;
	int listener, idle_sockets;
	struct serving_poll poll;
	bool queued;
	int status;
} rig;

/* These two functions replace speaker/plan/delivery/serving.c. */
bool serving_next_poll(struct serving *serving, usec_t now, struct serving_poll *out)
{
	bool queued = rig.queued;

	(void)serving;
	(void)now;
	*out = rig.poll;
	rig.queued = false;
	return queued;
}

void serving_poll_finished(struct serving *serving, const char *key, int status, usec_t now)
{
	(void)serving;
	(void)now;
	assert_ptr_equal(key, rig.poll.key);
	assert_int_equal(rig.status, PENDING);
	rig.status = status;
}

static void on_result(void *user)
{
	(void)user;
}

static int setup(void **state)
{
	struct sockaddr_storage ss;
	struct err err;

	(void)state;
	rig = (struct rig){.loop = ev_loop_new(0), .poll = {"d/web", ip_of("127.0.0.1")}};
	rig.io = serving_io_new(rig.loop, NULL, on_result, NULL, &err);
	assert_non_null(rig.io);
	rig.listener = socket_bound(SOCK_STREAM, &rig.poll.ip, 0);
	assert_int_equal(
		getsockname(rig.listener, (struct sockaddr *)&ss, &(socklen_t){sizeof(ss)}), 0);
	sockaddr_to_ip(&ss, &rig.poll.port);
	rig.idle_sockets = sockets_count();
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	serving_io_free(rig.io);
	ev_loop_destroy(rig.loop);
	close(rig.listener);
	return 0;
}

static void poll_start(void)
{
	rig.status = PENDING;
	rig.queued = true;
	serving_io_flush(rig.io, 0);
}

/* Starts a poll and returns the server's end of the connection, after reading the request. */
static int poll_accept(void)
{
	char request[512] = "";

	assert_int_equal(listen(rig.listener, 8), 0);
	poll_start();
	run_until(rig.loop, is_readable(rig.listener, 0));
	int fd = accept(rig.listener, NULL, NULL);

	run_until(rig.loop, is_readable(fd, 0));
	assert_true(recv(fd, request, sizeof(request) - 1, 0) > 0);
	assert_non_null(strstr(request, "GET /healthz HTTP/1.1\r\n"));
	return fd;
}

/* The server keeps each connection open, so only the client can end the request. */
static void test_replies(void **state)
{
	static const struct {
		const char *reply;
		int status;
	} cases[] = {
		{"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}", 200},
		{"HTTP/1.1 503 Service Unavailable\r\nContent-Length: 2\r\n\r\n{}", 503},
		{"HTTP/1.1 200 OK\r\nContent-Length: 99999999999\r\n\r\nendless", 200},
		{"HTTP/1.1 302 Found\r\nLocation: /other\r\nContent-Length: 1\r\n\r\nx", 302},
		{"HTTP/1.1 200 OK\r\nThe-Header: never ends", 0},
		{"SSH-2.0-OpenSSH 200\r\n", 0},
		{"", 0},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		int fd = poll_accept();
		size_t len = strlen(cases[i].reply);

		assert_int_equal(send(fd, cases[i].reply, len, MSG_NOSIGNAL), len);
		run_until(rig.loop, rig.status != PENDING);
		assert_int_equal(rig.status, cases[i].status);
		close(fd);
		assert_int_equal(sockets_count(), rig.idle_sockets);
	}
}

static void test_closed_port(void **state)
{
	(void)state;
	poll_start();
	run_until(rig.loop, rig.status != PENDING);
	assert_int_equal(rig.status, 0);
}

static void test_exit_during_a_poll(void **state)
{
	(void)state;
	close(poll_accept());
	rig.io = serving_io_free(rig.io);
	assert_int_equal(rig.status, PENDING);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_replies, setup, teardown),
		cmocka_unit_test_setup_teardown(test_closed_port, setup, teardown),
		cmocka_unit_test_setup_teardown(test_exit_during_a_poll, setup, teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
