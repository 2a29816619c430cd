/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Helpers for tests that run an event loop with real sockets.
 */
#ifndef TESTS_UNIT_SUPPORT_IO_HELPERS_H
#define TESTS_UNIT_SUPPORT_IO_HELPERS_H

#include <ev.h>
#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include "metallb/sockaddr.h"
#include "tests/unit/support/helpers.h"

#define FD_SCAN_MAX 256

/* The limit only keeps a broken test from hanging. */
static inline void loop_step(struct ev_loop *loop, int iteration, const char *awaited)
{
	if (iteration > 60000)
		fail_msg("never true: %s", awaited);
	poll(NULL, 0, 1);
	ev_run(loop, EVRUN_NOWAIT);
}

/* Runs the event loop until `condition` holds. */
#define run_until(loop, condition)                                                                 \
	for (int iteration_ = 0;; loop_step(loop, ++iteration_, #condition)) {                     \
		if (condition)                                                                     \
			break;                                                                     \
	}

static inline bool is_readable(int fd, int timeout_ms)
{
	return poll(&(struct pollfd){fd, POLLIN}, 1, timeout_ms) == 1;
}

/* Waits for input without running the event loop. */
static inline void wait_readable(int fd)
{
	assert_true(is_readable(fd, 60000));
}

/* Returns an integer socket option, or -1 if `fd` is not a socket with that option. */
static inline int socket_option(int fd, int level, int name)
{
	socklen_t len = sizeof(int);
	int value;

	return getsockopt(fd, level, name, &value, &len) == 0 ? value : -1;
}

/* Returns the number of this process's IP and packet sockets. */
static inline int sockets_count(void)
{
	int n = 0;

	for (int fd = 0; fd < FD_SCAN_MAX; fd++)
		n += socket_option(fd, SOL_SOCKET, SO_DOMAIN) > AF_UNIX;
	return n;
}

/*
 * Returns a socket of the code under test, or -1. Those sockets are nonblocking and close-on-exec,
 * and the tests' own sockets are neither.
 */
static inline int socket_find(int domain, int type)
{
	for (int fd = 0; fd < FD_SCAN_MAX; fd++)
		if (socket_option(fd, SOL_SOCKET, SO_DOMAIN) == domain &&
		    socket_option(fd, SOL_SOCKET, SO_TYPE) == type &&
		    fcntl(fd, F_GETFL) & O_NONBLOCK && fcntl(fd, F_GETFD) & FD_CLOEXEC)
			return fd;
	return -1;
}

/* Returns a blocking socket that is bound to the IP and port. */
static inline int socket_bound(int type, const struct ip *ip, uint16_t port)
{
	struct sockaddr_storage ss;
	socklen_t len = sockaddr_from_ip(ip, port, &ss);
	int fd = socket(ss.ss_family, type, 0);

	assert_true(fd >= 0);
	assert_int_equal(bind(fd, (struct sockaddr *)&ss, len), 0);
	return fd;
}

#endif
