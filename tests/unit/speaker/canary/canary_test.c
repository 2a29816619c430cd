/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The canary's echo server, on the loopback interface.
 */
#include <errno.h>
#include <netinet/in.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "speaker/canary/server.h"

#define NEVER (3600 * USEC_PER_SEC)

static struct ev_loop *loop;
static struct canary_server *server;
static struct sockaddr_in address;

static void start(usec_t timeout)
{
	int fd = canary_listen(0);
	struct sockaddr_in6 bound = {0}; /* The port has the same offset in both families. */

	assert_true(fd >= 0);
	assert_int_equal(getsockname(fd, (struct sockaddr *)&bound, &(socklen_t){sizeof(bound)}),
			 0);
	address = (struct sockaddr_in){AF_INET, bound.sin6_port, {htonl(INADDR_LOOPBACK)}};
	loop = ev_loop_new(0);
	server = canary_server_new(loop, fd, "node1", timeout);
}

static int teardown(void **state)
{
	(void)state;
	server = canary_server_free(server);
	ev_loop_destroy(loop);
	return 0;
}

/* Runs the server until the client can read. Returns the number of bytes, or -errno. */
static ssize_t receive(int fd, void *data, size_t size)
{
	ssize_t n;

	while ((n = recv(fd, data, size, MSG_DONTWAIT)) < 0 && errno == EAGAIN)
		ev_run(loop, EVRUN_NOWAIT);
	return n < 0 ? -errno : n;
}

/* Connects and reads the node's name. */
static int dial(void)
{
	const char expected[CANARY_NAME_SIZE] = "node1";
	char name[CANARY_NAME_SIZE];
	int fd = socket(AF_INET, SOCK_STREAM, 0);

	assert_int_equal(connect(fd, (struct sockaddr *)&address, sizeof(address)), 0);
	assert_int_equal(receive(fd, name, sizeof(name)), sizeof(name));
	assert_memory_equal(name, expected, sizeof(name));
	return fd;
}

static void expect_echo(int fd, size_t size)
{
	uint8_t sent[CANARY_ECHO_MAX] = {0}, received[CANARY_ECHO_MAX];

	for (size_t i = 0; i < size; i++)
		sent[i] = (uint8_t)(i % 251);
	assert_int_equal(send(fd, sent, size, 0), size);
	for (size_t at = 0; at < size;) {
		ssize_t n = receive(fd, received + at, size - at);

		assert_true(n > 0);
		at += (size_t)n;
	}
	assert_memory_equal(sent, received, size);
}

static void expect_reset(int fd)
{
	assert_int_equal(receive(fd, &(char){0}, 1), -ECONNRESET);
	close(fd);
}

static void test_echoes_up_to_the_limit(void **state)
{
	int fd;

	(void)state;
	start(NEVER);
	fd = dial();
	expect_echo(fd, 1);
	expect_echo(fd, CANARY_ECHO_MAX - 1);
	assert_int_equal(send(fd, "x", 1, 0), 1);
	expect_reset(fd);
}

static void test_closes_after_the_client(void **state)
{
	int fd;

	(void)state;
	start(NEVER);
	fd = dial();
	expect_echo(fd, CANARY_ECHO_MAX);
	assert_int_equal(shutdown(fd, SHUT_WR), 0);
	assert_int_equal(receive(fd, &(char){0}, 1), 0);
	close(fd);
}

static void test_resets_an_idle_connection(void **state)
{
	(void)state;
	start(USEC_PER_MSEC);
	expect_reset(dial());
}

static void test_evicts_the_oldest_connection(void **state)
{
	int fds[CANARY_CONNECTIONS_MAX + 1];
	struct rlimit files;

	(void)state;
	assert_int_equal(getrlimit(RLIMIT_NOFILE, &files), 0);
	files.rlim_cur = files.rlim_max; /* This process has both ends of each connection. */
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &files), 0);
	start(NEVER);
	for (size_t i = 0; i <= CANARY_CONNECTIONS_MAX; i++) {
		fds[i] = dial();
		expect_echo(fds[i], 1);
	}
	expect_reset(fds[0]);
	for (size_t i = 1; i <= CANARY_CONNECTIONS_MAX; i++) {
		expect_echo(fds[i], 1);
		close(fds[i]);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_teardown(test_echoes_up_to_the_limit, teardown),
		cmocka_unit_test_teardown(test_closes_after_the_client, teardown),
		cmocka_unit_test_teardown(test_resets_an_idle_connection, teardown),
		cmocka_unit_test_teardown(test_evicts_the_oldest_connection, teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
