/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests the log writer thread in child processes: stalled readers on each type of stdout, and
 * flushing on exit or crash.
 */
#include <fcntl.h>
#include <fnmatch.h>
#include <json-c/json.h>
#include <poll.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <termios.h>
#include <unistd.h>

#include <cmocka.h>

#include "metallb/buf.h"
#include "metallb/log.h"
#include "metallb/xalloc.h"

#define LINES 5000 /* enough to overflow all buffers */

static char padding[201];

/* Each open_*() function returns the read and write ends of one type of stdout. */
static void open_pipe(int fds[2])
{
	assert_int_equal(pipe(fds), 0);
}

static void open_socket(int fds[2])
{
	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, fds), 0);
}

static void open_terminal(int fds[2])
{
	struct termios raw;

	fds[0] = posix_openpt(O_RDWR | O_NOCTTY);
	assert_true(fds[0] >= 0);
	assert_int_equal(grantpt(fds[0]) + unlockpt(fds[0]), 0);
	fds[1] = open(ptsname(fds[0]), O_RDWR | O_NOCTTY);
	assert_true(fds[1] >= 0);
	assert_int_equal(tcgetattr(fds[1], &raw), 0);
	cfmakeraw(&raw);
	assert_int_equal(tcsetattr(fds[1], TCSANOW, &raw), 0);
}

/* Some log collectors set O_NONBLOCK on both ends. */
static void open_nonblocking(int fds[2])
{
	open_pipe(fds);
	assert_int_equal(fcntl(fds[1], F_SETFL, O_NONBLOCK), 0);
}

/*
 * Runs `program` in a child process with fds[1] as stdout, and returns the child's PID. The parent
 * can read from `*result_fd` whatever `program` writes to `report_fd`.
 */
static pid_t run(void (*program)(int report_fd), const int fds[2], int *result_fd)
{
	int result_pipe[2];

	fflush(NULL);
	assert_int_equal(pipe(result_pipe), 0);
	pid_t pid = fork();

	if (pid == 0) {
		alarm(20);
		signal(SIGILL, SIG_DFL); /* Remove cmocka's handler. */
		dup2(fds[1], STDOUT_FILENO);
		close(fds[0]);
		close(fds[1]);
		close(result_pipe[0]);
		log_writer_start();
		program(result_pipe[1]);
		exit(0);
	}
	assert_true(pid > 0);
	close(fds[1]);
	close(result_pipe[1]);
	*result_fd = result_pipe[0];
	return pid;
}

static int status_of(pid_t pid)
{
	int status;

	assert_int_equal(waitpid(pid, &status, 0), pid);
	return status;
}

/* Reads until EOF, or until EIO on a terminal. */
static void read_all(int fd, struct buf *out)
{
	char chunk[65536];
	ssize_t n;

	while ((n = read(fd, chunk, sizeof(chunk))) > 0)
		buf_add(out, chunk, (size_t)n);
	close(fd);
}

static int64_t number(struct json_object *line, const char *key)
{
	struct json_object *v;

	return json_object_object_get_ex(line, key, &v) ? json_object_get_int64(v) : -1;
}

/* Expects complete lines numbered from 0, then the count of dropped lines, then "after". */
static void check_lines(const struct buf *log, uint64_t dropped)
{
	int64_t n = 0, missing = -1, after = 0;

	for (const char *p = buf_str(log), *end; *p; p = end + 1) {
		end = strchr(p, '\n');
		assert_non_null(end);
		_cleanup_free_ char *text = xstrndup(p, (size_t)(end - p));
		struct json_object *line = json_tokener_parse(text);

		if (!line)
			fail_msg("not JSON: %s", text);
		if (number(line, "number") >= 0) {
			assert_int_equal(number(line, "number"), n++);
			assert_int_equal(missing, -1);
		} else if (number(line, "lines") >= 0) {
			assert_int_equal(missing, -1);
			missing = number(line, "lines");
		} else {
			assert_non_null(strstr(text, "after"));
			assert_true(missing > 0);
			after++;
		}
		json_object_put(line);
	}
	assert_int_equal(after, 1);
	assert_int_equal(n + missing, LINES);
	assert_int_equal(missing, dropped);
}

static void log_flood(int report_fd)
{
	uint64_t dropped;
	char go;

	for (int i = 0; i < LINES; i++)
		log_info("x", "number", log_int(i), "padding", padding, NULL);
	dropped = log_dropped();
	if (write(report_fd, &dropped, sizeof(dropped)) != sizeof(dropped))
		_exit(98);
	/*
	 * Wait for the parent, so that the drop count must be logged without another message to
	 * trigger it.
	 */
	if (read(STDIN_FILENO, &go, 1) != 1)
		_exit(97);
	log_info("after", NULL);
}

static void test_stalled_reader(void **state)
{
	static void (*const kinds[])(int fds[2]) = {open_pipe, open_socket, open_terminal,
						    open_nonblocking};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
		struct buf log = {0};
		int fds[2], go[2], result_fd, saved_stdin = dup(STDIN_FILENO);
		uint64_t dropped = 0;
		char chunk[4096];

		kinds[i](fds);
		open_pipe(go);
		dup2(go[0], STDIN_FILENO);
		pid_t pid = run(log_flood, fds, &result_fd);
		struct pollfd done = {.fd = result_fd, .events = POLLIN};

		/* The child finishes logging although nothing reads its stdout. */
		assert_int_equal(poll(&done, 1, 15000), 1);
		assert_int_equal(read(result_fd, &dropped, sizeof(dropped)), sizeof(dropped));
		assert_true(dropped > 0);
		while (!log.data || !strstr(log.data, "\"lines\":")) {
			ssize_t n = read(fds[0], chunk, sizeof(chunk));

			assert_true(n > 0);
			buf_add(&log, chunk, (size_t)n);
		}
		assert_int_equal(write(go[1], "g", 1), 1);
		read_all(fds[0], &log);
		assert_int_equal(status_of(pid), 0);
		check_lines(&log, dropped);
		buf_fini(&log);
		dup2(saved_stdin, STDIN_FILENO);
		close(saved_stdin);
		close(go[0]);
		close(go[1]);
		close(result_fd);
	}
}

static void log_and_exit(int report_fd)
{
	(void)report_fd;
	for (int i = 0; i < 500; i++)
		log_info("x", "number", log_int(i), "padding", padding, NULL);
	log_error("the last", NULL);
}

static void log_and_abort(int report_fd)
{
	log_and_exit(report_fd);
	abort();
}

/* Uses SIGILL because the sanitizers do not intercept it. */
static void log_and_crash(int report_fd)
{
	log_and_exit(report_fd);
	raise(SIGILL);
}

static void test_flush_on_exit_and_crash(void **state)
{
	static const struct {
		void (*program)(int report_fd);
		int signal;
	} cases[] = {{log_and_exit, 0}, {log_and_abort, SIGABRT}, {log_and_crash, SIGILL}};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct buf log = {0};
		int fds[2], result_fd, status;

		open_pipe(fds);
		pid_t pid = run(cases[i].program, fds, &result_fd);

		read_all(fds[0], &log);
		assert_non_null(strstr(buf_str(&log), "\"number\":\"499\""));
		assert_non_null(strstr(buf_str(&log), "the last"));
		status = status_of(pid);
		assert_int_equal(WIFSIGNALED(status) ? WTERMSIG(status) : 0, cases[i].signal);
		buf_fini(&log);
		close(result_fd);
	}
}

static void test_timestamps_have_milliseconds(void **state)
{
	struct buf log = {0};
	int fds[2], result_fd;

	(void)state;
	open_pipe(fds);
	pid_t pid = run(log_and_exit, fds, &result_fd);

	read_all(fds[0], &log);
	assert_int_equal(status_of(pid), 0);
	assert_int_equal(fnmatch("{\"ts\":\"??????????T??:??:??.???Z\",*", buf_str(&log), 0), 0);
	buf_fini(&log);
	close(result_fd);
}

/* A stalled reader must not prevent the process from exiting. */
static void test_exit_with_stalled_reader(void **state)
{
	int fds[2], result_fd;

	(void)state;
	open_pipe(fds);
	pid_t pid = run(log_and_exit, fds, &result_fd);
	usec_t start_time = clock_now();

	assert_int_equal(status_of(pid), 0);
	assert_true(clock_now() - start_time < 5 * USEC_PER_SEC);
	close(fds[0]);
	close(result_fd);
}

static void log_some(int report_fd)
{
	uint64_t dropped;

	for (int i = 0; i < 10; i++)
		log_info("x", NULL);
	for (int ms = 0; ms < 5000 && log_dropped() < 10; ms++)
		usleep(1000);
	dropped = log_dropped();
	if (write(report_fd, &dropped, sizeof(dropped)) != sizeof(dropped))
		_exit(98);
}

static void log_limited_lines(int report_fd)
{
	struct log_limit l = {0};

	(void)report_fd;
	for (int i = 0; i < 100; i++)
		log_write_limited(&l, LOG_WARN, "f", 1, "flood", "number", log_int(i), NULL);
	l.next = 0; /* End the rate limit interval. */
	log_write_limited(&l, LOG_WARN, "f", 1, "flood", "number", "100", NULL);
	for (int i = 0; i < 100; i++)
		log_limited(LOG_WARN, "here", NULL);
}

/* Rate limiting for messages that packets can trigger. */
static void test_rate_limit(void **state)
{
	struct buf log = {0};
	int fds[2], result_fd, here = 0;

	(void)state;
	open_pipe(fds);
	pid_t pid = run(log_limited_lines, fds, &result_fd);

	read_all(fds[0], &log);
	assert_non_null(strstr(buf_str(&log), "\"number\":\"19\"}"));
	assert_null(strstr(buf_str(&log), "\"number\":\"20\""));
	assert_non_null(strstr(buf_str(&log), "\"number\":\"100\",\"suppressed\":\"80\"}"));
	for (const char *p = buf_str(&log); (p = strstr(p, "here")); p++)
		here++;
	assert_int_equal(here, 20);
	assert_int_equal(status_of(pid), 0);
	buf_fini(&log);
	close(result_fd);
}

static void test_full_disk(void **state)
{
	int fds[2] = {open("/dev/null", O_RDONLY), open("/dev/full", O_WRONLY)}, result_fd;
	uint64_t dropped = 0;

	(void)state;
	assert_true(fds[1] >= 0);
	pid_t pid = run(log_some, fds, &result_fd);

	assert_int_equal(read(result_fd, &dropped, sizeof(dropped)), sizeof(dropped));
	/*
	 * A failure to write the notice about dropped lines does not count as another dropped line.
	 */
	assert_int_equal(dropped, 10);
	assert_int_equal(status_of(pid), 0);
	close(fds[0]);
	close(result_fd);
}

static void log_odd_text(int report_fd)
{
	(void)report_fd;
	log_info("text", "value", "a\"b\\c\n\x01\x7f\xc3\xa9 \xc3 \xed\xa0\x80", NULL);
}

static void test_values_are_quoted(void **state)
{
	_cleanup_(buf_fini) struct buf out = {0};
	int fds[2], result_fd;

	(void)state;
	open_pipe(fds);
	pid_t pid = run(log_odd_text, fds, &result_fd);

	read_all(fds[0], &out);
	assert_int_equal(status_of(pid), 0);
	assert_non_null(strstr(buf_str(&out), "\"value\":\"a\\\"b\\\\c\\n\\u0001\\u007f\xc3\xa9 "
					      "\\ufffd \\ufffd\\ufffd\\ufffd\"}"));
	close(fds[0]);
	close(result_fd);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_stalled_reader),
		cmocka_unit_test(test_flush_on_exit_and_crash),
		cmocka_unit_test(test_timestamps_have_milliseconds),
		cmocka_unit_test(test_exit_with_stalled_reader),
		cmocka_unit_test(test_full_disk),
		cmocka_unit_test(test_rate_limit),
		cmocka_unit_test(test_values_are_quoted),
	};

	memset(padding, 'p', sizeof(padding) - 1);
	signal(SIGPIPE, SIG_IGN);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
