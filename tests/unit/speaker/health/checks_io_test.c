/* SPDX-License-Identifier: Apache-2.0 */
/*
 * speaker/health/checks_io.c: the TCP connections of the node checks, on the loopback interface.
 * The test queues the requests and plays the canary.
 */
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/resource.h>

#include "metallb/xalloc.h"
#include "speaker/canary/protocol.h"
#include "speaker/health/checks_io.h"
#include "speaker/net/timers.h"
#include "tests/unit/support/io_helpers.h"

#define TIMEOUT (CHECK_MISSES * CHECK_ROUND)
#define START   (100 * USEC_PER_SEC)

static struct rig {
	struct ev_loop *loop;
	struct checks_io *io;
	int listener, idle_sockets;
	struct check_request canary, queue[2];
	size_t n_queued;
	unsigned passed;
} rig;

bool __wrap_checks_next_request(struct checks *c, struct check_request *out);
void __wrap_checks_replied(struct checks *c, const struct check_request *request, const char *node);

bool __wrap_checks_next_request(struct checks *c, struct check_request *out)
{
	(void)c;
	if (rig.n_queued == 0)
		return false;
	*out = rig.queue[--rig.n_queued];
	return true;
}

void __wrap_checks_replied(struct checks *c, const struct check_request *request, const char *node)
{
	(void)c;
	assert_true(ip_eq(&request->ip, &rig.canary.ip) && request->port == rig.canary.port);
	assert_int_equal(strlen(node), CANARY_NAME_SIZE);
	assert_int_equal(strspn(node, "n"), CANARY_NAME_SIZE);
	rig.passed++;
}

static int setup(void **state)
{
	struct sockaddr_storage ss;

	(void)state;
	rig = (struct rig){.loop = ev_loop_new(0), .canary.ip = ip_of("127.0.0.1")};
	rig.io = checks_io_new(rig.loop, NULL);
	rig.listener = socket_bound(SOCK_STREAM, &rig.canary.ip, 0);
	assert_int_equal(
		getsockname(rig.listener, (struct sockaddr *)&ss, &(socklen_t){sizeof(ss)}), 0);
	sockaddr_to_ip(&ss, &rig.canary.port);
	rig.idle_sockets = sockets_count();
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	checks_io_free(rig.io);
	ev_loop_destroy(rig.loop);
	close(rig.listener);
	return 0;
}

static void check_start(usec_t now)
{
	rig.queue[rig.n_queued++] = rig.canary;
	checks_io_flush(rig.io, now);
}

/* Starts a check and returns the canary's end of the connection, once data has arrived there. */
static int check_accept(usec_t now)
{
	assert_int_equal(listen(rig.listener, 8), 0);
	check_start(now);
	wait_readable(rig.listener);
	int fd = accept(rig.listener, NULL, NULL);

	char name[CANARY_NAME_SIZE];

	assert_true(fd >= 0);
	/* The name lacks its terminator, and arrives in two pieces. */
	memset(name, 'n', sizeof(name));
	assert_int_equal(send(fd, name, 1, 0), 1);
	run_until(rig.loop, is_readable(fd, 0));
	ev_run(rig.loop, EVRUN_NOWAIT);
	assert_int_equal(send(fd, name, sizeof(name) - 1, 0), sizeof(name) - 1);
	ev_run(rig.loop, EVRUN_NOWAIT);
	return fd;
}

static void echo(int fd, size_t len)
{
	uint8_t data[CANARY_ECHO_MAX];

	assert_int_equal(recv(fd, data, len, MSG_WAITALL), len);
	assert_int_equal(send(fd, data, len, MSG_NOSIGNAL), len);
}

/* Asserts that the checker sends nothing more and closes with RST, which leaves no TIME_WAIT. */
static void expect_reset(int fd)
{
	wait_readable(fd);
	assert_int_equal(recv(fd, &(char){0}, 1, 0), -1);
	assert_int_equal(errno, ECONNRESET);
	close(fd);
}

static void test_check_passes_when_two_full_segments_return(void **state)
{
	const int mtu_limited = 1400;

	(void)state;
	assert_int_equal(setsockopt(rig.listener, IPPROTO_TCP, TCP_MAXSEG, &mtu_limited,
				    sizeof(mtu_limited)),
			 0);
	int canary = check_accept(START), checker = socket_find(AF_INET, SOCK_STREAM);
	int mss = socket_option(checker, IPPROTO_TCP, TCP_MAXSEG);

	assert_in_range(mss, 1300, mtu_limited);
	assert_int_equal(setsockopt(canary, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int)), 0);
	/* The echo arrives in pieces, and only the last byte completes the check. */
	const size_t pieces[] = {1, 2 * (size_t)mss - 2, 1};

	for (size_t i = 0; i < ARRAY_SIZE(pieces); i++) {
		assert_int_equal(rig.passed, 0);
		echo(canary, pieces[i]);
		wait_readable(checker);
		ev_run(rig.loop, EVRUN_NOWAIT);
	}
	run_until(rig.loop, rig.passed == 1);
	expect_reset(canary);
	assert_int_equal(sockets_count(), rig.idle_sockets);
}

/* Two segments of the loopback interface are more than a canary would echo. */
static void test_payload_is_limited_on_a_large_mtu(void **state)
{
	int canary = check_accept(START);

	(void)state;
	echo(canary, CANARY_ECHO_MAX);
	run_until(rig.loop, rig.passed == 1);
	expect_reset(canary);
}

static void test_connection_that_ends_early_fails(void **state)
{
	(void)state;
	for (int reset = 0; reset <= 1; reset++) {
		int canary = check_accept(START);

		echo(canary, 100);
		/* Closing a socket with unread data sends RST. */
		assert_int_equal(reset ? close(canary) : shutdown(canary, SHUT_WR), 0);
		run_until(rig.loop, socket_find(AF_INET, SOCK_STREAM) < 0);
		assert_int_equal(rig.passed, 0);
		if (!reset)
			close(canary);
	}
}

static void test_refused_connection_fails(void **state)
{
	(void)state;
	check_start(START);
	run_until(rig.loop, sockets_count() == rig.idle_sockets);
	assert_int_equal(rig.passed, 0);
}

/* The kernel rejects a TCP connection to a multicast address without sending a packet. */
static void test_immediate_error_does_not_affect_the_next_request(void **state)
{
	(void)state;
	assert_int_equal(listen(rig.listener, 8), 0);
	rig.queue[rig.n_queued++] = rig.canary;
	rig.queue[rig.n_queued++] = (struct check_request){ip_of("224.0.0.1"), 80};
	checks_io_flush(rig.io, START);
	assert_int_equal(sockets_count(), rig.idle_sockets + 1);
	wait_readable(rig.listener);
}

static void test_lack_of_file_descriptors_fails_the_check(void **state)
{
	struct rlimit limit;

	(void)state;
	assert_int_equal(getrlimit(RLIMIT_NOFILE, &limit), 0);
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){0, limit.rlim_max}), 0);
	check_start(START);
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &limit), 0);
	assert_true(rig.n_queued == 0 && rig.passed == 0);
	assert_int_equal(sockets_count(), rig.idle_sockets);
}

static void test_each_connection_has_its_own_timeout(void **state)
{
	int older = check_accept(START), newer = check_accept(START + 1);
	int open = sockets_count();

	(void)state;
	checks_io_flush(rig.io, START + TIMEOUT);
	assert_int_equal(sockets_count(), open);
	checks_io_flush(rig.io, START + TIMEOUT + 1);
	assert_int_equal(sockets_count(), open - 1);
	echo(newer, CANARY_ECHO_MAX);
	run_until(rig.loop, rig.passed == 1);
	close(older);
	close(newer);
}

static void test_free_closes_all_connections(void **state)
{
	(void)state;
	assert_int_equal(listen(rig.listener, 8), 0);
	check_start(START);
	check_start(START);
	assert_int_equal(sockets_count(), rig.idle_sockets + 2);
	rig.io = checks_io_free(rig.io);
	assert_int_equal(sockets_count(), rig.idle_sockets);
	assert_false(ev_run(rig.loop, EVRUN_NOWAIT)); /* No watcher is left. */
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_check_passes_when_two_full_segments_return),
		TEST(test_payload_is_limited_on_a_large_mtu),
		TEST(test_connection_that_ends_early_fails),
		TEST(test_refused_connection_fails),
		TEST(test_immediate_error_does_not_affect_the_next_request),
		TEST(test_lack_of_file_descriptors_fails_the_check),
		TEST(test_each_connection_has_its_own_timeout),
		TEST(test_free_closes_all_connections),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
