/*
 * System calls that the seccomp filter denies and allows.
 */
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/mount.h>
#include <sys/ptrace.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "metallb/sandbox.h"

static void *run(void *arg)
{
	*(int *)arg = 1;
	return NULL;
}

static int thread_runs(void)
{
	pthread_t thread;
	int ran = 0;

	return pthread_create(&thread, NULL, run, &ran) == 0 && pthread_join(thread, NULL) == 0 &&
	       ran;
}

static int denied(long result, int error)
{
	return result == -1 && errno == error;
}

/* Returns 0 or the number of the failed check. Call it in a child, as the filter is permanent. */
static int check_in_sandbox(void)
{
	char *const none[] = {NULL};

	if (sandbox_filter() != 0)
		return 1;
	if (!denied(execve("/proc/self/exe", none, none), EPERM))
		return 2;
	if (!denied(fork(), EPERM))
		return 3;
	if (!denied(unshare(CLONE_NEWUSER), EPERM))
		return 4;
	if (!denied(ptrace(PTRACE_TRACEME, 0, 0, 0), EPERM))
		return 5;
	if (!denied(mount("none", "/", "tmpfs", 0, NULL), EPERM))
		return 6;
	if (!denied(syscall(SYS_bpf, 0, NULL, 0), EPERM))
		return 7;
	if (!denied(syscall(SYS_keyctl, 0, 0), EPERM))
		return 8;
	if (!denied(socket(AF_ALG, SOCK_SEQPACKET, 0), EAFNOSUPPORT))
		return 9;
	if (socket(AF_INET6, SOCK_DGRAM, 0) < 0 || socket(AF_NETLINK, SOCK_RAW, 0) < 0)
		return 10;
	if (open("/dev/null", O_RDONLY) < 0)
		return 11;
	return thread_runs() ? 0 : 12;
}

static void test_filter(void **state)
{
	pid_t child = fork();
	int status;

	(void)state;
	assert_true(child >= 0);
	if (child == 0)
		_exit(check_in_sandbox());
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_true(WIFEXITED(status)); /* Denied calls do not kill the process. */
	assert_int_equal(WEXITSTATUS(status), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_filter),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
