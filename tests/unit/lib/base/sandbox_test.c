/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The seccomp filter and the lack of capabilities must stop every attack by themselves, as on a
 * kernel without Landlock and PR_SET_MDWE. tests/e2e/security/test_sandbox.py covers the real
 * programs.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <linux/netlink.h>
#include <net/if.h>
#include <netinet/in.h>
#include <pthread.h>
#include <sched.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/base/seccomp.h"
#include "speaker/helper/sockets.h"
#include "tests/support/sandbox/attacks.h"

enum { SUCCEEDED, FAILED, BROKEN }; /* exit statuses */

static bool privileged; /* The test runs as root, in namespaces of its own. */

static void confine(bool is_helper)
{
	struct __user_cap_header_struct header = {_LINUX_CAPABILITY_VERSION_3};
	struct __user_cap_data_struct none[_LINUX_CAPABILITY_U32S_3] = {0};

	if ((!is_helper && syscall(SYS_capset, &header, none) < 0) ||
	    prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L) < 0 || seccomp_install(is_helper) < 0)
		_exit(BROKEN);
}

/* Denied calls must not kill the process. */
static int exit_status(pid_t child)
{
	int status;

	assert_true(child > 0);
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_true(WIFEXITED(status));
	return WEXITSTATUS(status);
}

static int try_attack(const struct attack *a, bool confined)
{
	pid_t child = fork();

	if (child != 0)
		return exit_status(child);
	if (a->needs_packet_socket &&
	    (confined ? sockets_open(&(struct socket_spec){SOCKET_ARP, .ifindex = 1})
		      : socket(AF_PACKET, SOCK_RAW, 0)) < 0)
		_exit(BROKEN);
	if (confined)
		confine(false);
	_exit(a->succeeds() ? SUCCEEDED : FAILED);
}

static void test_attacks(void **state)
{
	(void)state;
	if (!privileged)
		skip();
	for (const struct attack *a = attacks; a < attacks + n_attacks; a++) {
		if (try_attack(a, false) != SUCCEEDED)
			fail_msg("\"%s\" fails even without the sandbox", a->name);
		if (try_attack(a, true) != FAILED)
			fail_msg("the sandbox does not stop \"%s\"", a->name);
	}
}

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
static int check_in_sandbox(bool is_helper)
{
	char *const none[] = {NULL};
	int pair[2];

	confine(is_helper);
	if (!denied(execve("/proc/self/exe", none, none), EPERM) || !denied(fork(), EPERM))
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
	if (!denied(socket(AF_ALG, SOCK_SEQPACKET, 0), EAFNOSUPPORT) ||
	    !denied(socket(AF_UNIX, SOCK_STREAM, 0), EAFNOSUPPORT))
		return 9;
	if (socket(AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC, IPPROTO_UDP) < 0 ||
	    socket(AF_NETLINK, SOCK_RAW, NETLINK_ROUTE) < 0 ||
	    socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) < 0)
		return 10;
	if (open("/dev/null", O_RDONLY) < 0 || raise(SIGWINCH) != 0)
		return 11;
	if (is_helper && !denied(listen(socket(AF_INET, SOCK_STREAM, 0), 1), EPERM))
		return 12;
	if (!is_helper && !denied(socket(AF_INET, SOCK_STREAM, IPPROTO_SCTP), EPERM))
		return 13;
	if (fcntl(pair[0], F_SETFL, O_NONBLOCK) < 0 || fcntl(pair[0], F_SETFD, FD_CLOEXEC) < 0 ||
	    ioctl(pair[0], FIONBIO, &(int){1}) < 0 || ioctl(pair[0], FIONREAD, &(int){0}) < 0 ||
	    if_nametoindex("lo") == 0 || getrlimit(RLIMIT_NOFILE, &(struct rlimit){0}) < 0)
		return 14;
	return thread_runs() ? 0 : 15;
}

static void test_filters(void **state)
{
	(void)state;
	for (int is_helper = 0; is_helper <= 1; is_helper++) {
		pid_t child = fork();

		if (child == 0)
			_exit(check_in_sandbox(is_helper));
		assert_int_equal(exit_status(child), 0);
	}
}

static void frame_send(int fd, uint16_t ethertype)
{
	const struct sockaddr_ll to = {AF_PACKET, htons(ethertype), 1};
	const uint8_t frame[ETH_ZLEN] = {[12] = (uint8_t)(ethertype >> 8), (uint8_t)ethertype};

	assert_int_equal(
		sendto(fd, frame, sizeof(frame), 0, (const struct sockaddr *)&to, sizeof(to)),
		sizeof(frame));
}

/* bind() needs no capability, so only the locked filter keeps the speaker from capturing. */
static void test_rebound_socket_captures_nothing_else(void **state)
{
	const struct sockaddr_ll everything = {AF_PACKET, htons(ETH_P_ALL)};
	struct ifreq loopback = {.ifr_name = "lo", .ifr_flags = IFF_UP};
	struct ethhdr received;

	(void)state;
	if (!privileged)
		skip();
	int fd = sockets_open(&(struct socket_spec){SOCKET_ARP, .ifindex = 1});

	assert_int_equal(ioctl(fd, SIOCSIFFLAGS, &loopback), 0);
	assert_int_equal(bind(fd, (const struct sockaddr *)&everything, sizeof(everything)), 0);
	assert_int_equal(getsockopt(fd, SOL_SOCKET, SO_ERROR, &(int){0}, &(socklen_t){sizeof(int)}),
			 0);
	assert_int_equal(fcntl(fd, F_SETFL, 0), 0);
	frame_send(fd, ETH_P_IP);
	frame_send(fd, ETH_P_ARP);
	assert_int_equal(recv(fd, &received, sizeof(received), 0), sizeof(received));
	assert_int_equal(ntohs(received.h_proto), ETH_P_ARP);
	close(fd);
}

/* Continues in a child. The parent exits with the child's status. */
static void continue_in_child(void)
{
	pid_t child = fork();

	if (child != 0)
		_exit(exit_status(child));
}

/*
 * Hides the host's processes, as a container does: without Landlock, root can read the memory of
 * any root process that has no capabilities either. Returns false and sets errno on failure.
 */
static bool enter_namespaces(void)
{
	if (unshare(CLONE_NEWNET | CLONE_NEWNS | CLONE_NEWPID) < 0)
		return false;
	continue_in_child();
	continue_in_child(); /* kill(-1) skips PID 1, so the attacks need another target. */
	return mount(NULL, "/proc", NULL, MS_PRIVATE | MS_REC, NULL) == 0 &&
	       mount("proc", "/proc", "proc", 0, NULL) == 0;
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_attacks),
		cmocka_unit_test(test_filters),
		cmocka_unit_test(test_rebound_socket_captures_nothing_else),
	};

	(void)argv;
	if (argc > 1) /* run by the attack "execute a program" */
		return SUCCEEDED;
	privileged = enter_namespaces();
	if (!privileged)
		printf("not run: sandbox_test: the attacks need namespaces: %s\n", strerror(errno));
	return cmocka_run_group_tests(tests, NULL, NULL);
}
