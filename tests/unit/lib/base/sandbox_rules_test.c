/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Every rule of the seccomp filter, and every layer of the sandbox by itself. An attack, as in
 * sandbox_test.c, fails as long as any one layer stops it.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <linux/filter.h>
#include <linux/netlink.h>
#include <linux/seccomp.h>
#include <netinet/in.h>
#include <sched.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/seccomp.h"
#include "metallb/sandbox.h"
#include "metallb/xalloc.h"
#include "tests/unit/support/helpers.h"

#define MARK    0x5eccu /* in the last argument of a system call that must not be executed */
#define ALLOWED 1000    /* the errno of such a call if the filter under test allows it */

/* For child processes, where cmocka's assertions do not work. */
#define CHECK(condition)                                                                           \
	do {                                                                                       \
		if (!(condition)) {                                                                \
			dprintf(STDERR_FILENO, "line %d: %s\n", __LINE__, #condition);             \
			_exit(1);                                                                  \
		}                                                                                  \
	} while (0)

static int child_status(void (*check)(bool is_helper), bool is_helper)
{
	pid_t child = fork();
	int status;

	if (child == 0) {
		check(is_helper);
		_exit(0);
	}
	assert_int_equal(waitpid(child, &status, 0), child);
	return status;
}

static void check_both_roles(void (*check)(bool is_helper))
{
	assert_int_equal(child_status(check, false), 0);
	assert_int_equal(child_status(check, true), 0);
}

/* ---- the seccomp filter ---- */

/* Of two filters that fail a call, the later one determines errno; see seccomp(2). */
static void filters_install(bool is_helper)
{
	const unsigned low_half = __BYTE_ORDER__ == __ORDER_BIG_ENDIAN__ ? 4 : 0;
	struct sock_filter code[] = {
		BPF_STMT(BPF_LD | BPF_W | BPF_ABS,
			 (unsigned)offsetof(struct seccomp_data, args[5]) + low_half),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, MARK, 0, 1),
		BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | ALLOWED),
		BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
	};

	CHECK(prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L) == 0);
	CHECK(prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER,
		    &(struct sock_fprog){ARRAY_SIZE(code), code}) == 0);
	CHECK(seccomp_install(is_helper) == 0);
}

/* Returns the filter's decision, without executing the call. */
static int decision(long number, long a, long b, long c)
{
	CHECK(syscall(number, a, b, c, 0L, 0L, (long)MARK) == -1);
	int error = errno;

	syscall(SYS_getpid, 0L, 0L, 0L, 0L, 0L, 0L); /* clears MARK from its register */
	return error;
}

/* clang-format off */
#define CALL(name) {#name, __NR_##name}
static const struct {
	const char *name;
	long number;
} denied[] = {
	CALL(execve), CALL(execveat),
#ifdef __NR_fork
	CALL(fork), CALL(vfork),
#endif
	CALL(ptrace), CALL(process_vm_readv), CALL(process_vm_writev), CALL(kcmp),
#ifdef __NR_pidfd_getfd
	CALL(pidfd_getfd),
#endif
	CALL(kill), CALL(tkill), CALL(rt_sigqueueinfo), CALL(rt_tgsigqueueinfo),
#ifdef __NR_pidfd_send_signal
	CALL(pidfd_send_signal),
#endif
	CALL(memfd_create), CALL(shmat), CALL(personality),
#ifdef __NR_pkey_mprotect
	CALL(pkey_mprotect),
#endif
#ifdef __NR_creat
	CALL(creat),
#endif
#ifdef __NR_openat2
	CALL(openat2),
#endif
	CALL(unshare), CALL(setns), CALL(mount), CALL(umount2), CALL(pivot_root), CALL(chroot),
	CALL(swapon), CALL(swapoff), CALL(quotactl), CALL(open_by_handle_at),
#ifdef __NR_fsopen
	CALL(open_tree), CALL(move_mount), CALL(fsopen), CALL(fsconfig), CALL(fsmount),
	CALL(fspick),
#endif
#ifdef __NR_mount_setattr
	CALL(mount_setattr),
#endif
	CALL(init_module), CALL(finit_module), CALL(delete_module), CALL(kexec_load),
	CALL(reboot), CALL(syslog), CALL(acct), CALL(bpf), CALL(perf_event_open),
	CALL(userfaultfd),
#ifdef __NR_io_uring_setup
	CALL(io_uring_setup), CALL(io_uring_enter), CALL(io_uring_register),
#endif
#ifdef __NR_ioperm
	CALL(ioperm), CALL(iopl), CALL(modify_ldt),
#endif
#ifdef __NR_socketcall
	CALL(socketcall), CALL(ipc),
#endif
	CALL(add_key), CALL(request_key), CALL(keyctl), CALL(settimeofday), CALL(clock_settime),
	CALL(sethostname), CALL(setdomainname),
};
/* clang-format on */

static void check_denied_calls(bool is_helper)
{
	filters_install(is_helper);
	CHECK(decision(SYS_getpid, 0, 0, 0) == ALLOWED);
	for (size_t i = 0; i < ARRAY_SIZE(denied); i++)
		if (decision(denied[i].number, 0, 0, 0) != EPERM) {
			dprintf(STDERR_FILENO, "%s is not denied\n", denied[i].name);
			_exit(1);
		}
#ifdef __NR_clone3
	CHECK(decision(__NR_clone3, 0, 0, 0) == ENOSYS);
#endif
#ifdef __x86_64__
	CHECK(decision(__X32_SYSCALL_BIT, 0, 0, 0) == ENOSYS);
	CHECK(decision(__X32_SYSCALL_BIT | SYS_getpid, 0, 0, 0) == ENOSYS);
#endif
}

static void check_arguments(bool is_helper)
{
	static const long write_flags[] = {O_WRONLY, O_RDWR, O_CREAT, O_TRUNC};

	filters_install(is_helper);
	CHECK(decision(SYS_clone, CLONE_THREAD, CLONE_THREAD, 0) == ALLOWED);
	CHECK(decision(SYS_clone, ~CLONE_THREAD, ~CLONE_THREAD, -1) == EPERM);
	CHECK(decision(SYS_tgkill, getpid(), 1, SIGABRT) == ALLOWED);
	CHECK(decision(SYS_tgkill, getppid(), getpid(), SIGABRT) == EPERM);
	for (long prot = 0; prot <= (PROT_READ | PROT_WRITE | PROT_EXEC); prot++) {
		bool writes = prot & PROT_WRITE, executes = prot & PROT_EXEC;

		CHECK(decision(SYS_mmap, 0, 0, prot) == (writes && executes ? EACCES : ALLOWED));
		CHECK(decision(SYS_mprotect, 0, 0, prot) == (executes ? EACCES : ALLOWED));
	}
	CHECK(decision(SYS_openat, 0, 0, O_RDONLY | O_CLOEXEC) == ALLOWED);
	for (size_t i = 0; i < ARRAY_SIZE(write_flags); i++) {
		CHECK(decision(SYS_openat, 0, 0, write_flags[i] | O_CLOEXEC) == EACCES);
#ifdef __NR_open
		CHECK(decision(__NR_open, 0, write_flags[i] | O_CLOEXEC, 0) == EACCES);
#endif
	}
	CHECK(decision(SYS_listen, 0, 0, 0) == (is_helper ? EPERM : ALLOWED));
	CHECK(decision(SYS_setsockopt, 0, SOL_PACKET, 0) == (is_helper ? ALLOWED : EPERM));
	CHECK(decision(SYS_setsockopt, 0, SOL_SOCKET, 0) == ALLOWED);
}

static bool may_open_socket(bool is_helper, long family, long type, long protocol)
{
	bool is_ip = family == AF_INET || family == AF_INET6;

	if (is_helper)
		return is_ip || family == AF_NETLINK || family == AF_PACKET;
	if (family == AF_NETLINK)
		return protocol == NETLINK_ROUTE;
	return is_ip && (type == SOCK_STREAM || type == SOCK_DGRAM) &&
	       (protocol == 0 || protocol == IPPROTO_TCP || protocol == IPPROTO_UDP);
}

static void check_sockets(bool is_helper)
{
	filters_install(is_helper);
	for (long family = 0; family <= AF_MAX; family++)
		for (long type = 0; type <= SOCK_PACKET; type++) {
			long flags = type | SOCK_CLOEXEC | SOCK_NONBLOCK;

			CHECK((decision(SYS_socketpair, family, flags, 0) == ALLOWED) ==
			      (family == AF_UNIX && type == SOCK_STREAM));
			for (long protocol = 0; protocol <= IPPROTO_MAX; protocol++)
				CHECK((decision(SYS_socket, family, flags, protocol) == ALLOWED) ==
				      may_open_socket(is_helper, family, type, protocol));
		}
}

static void test_filter(void **state)
{
	(void)state;
	check_both_roles(check_denied_calls);
	check_both_roles(check_arguments);
	check_both_roles(check_sockets);
}

#ifdef __x86_64__
static void check_i386_call(bool is_helper)
{
	int result = 20; /* getpid */

	signal(SIGSEGV, SIG_DFL);
	filters_install(is_helper);
	__asm__ volatile("int $0x80" : "+a"(result) : : "r8", "r9", "r10", "r11", "memory");
	CHECK(result == -ENOSYS);
}

/* The i386 ABI has other system call numbers. A kernel without that ABI sends SIGSEGV. */
static void test_other_abi(void **state)
{
	int status = child_status(check_i386_call, false);

	(void)state;
	assert_true(status == 0 || (WIFSIGNALED(status) && WTERMSIG(status) == SIGSEGV));
}
#endif

/* ---- the other layers ---- */

enum { GET_MDWE = 66, LANDLOCK_CREATE_RULESET = 444 };

static void sandbox_enter_as(bool is_helper)
{
	if (is_helper)
		sandbox_enter_helper(1u << CAP_NET_RAW);
	else
		sandbox_enter();
}

static void check_process(bool is_helper)
{
	struct __user_cap_header_struct header = {_LINUX_CAPABILITY_VERSION_3};
	struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3] = {0};
	struct rlimit core;

	CHECK(syscall(SYS_capget, &header, sets) == 0);
	uint32_t kept = is_helper ? sets[0].permitted & 1u << CAP_NET_RAW : 0;

	sets[0].inheritable = sets[0].permitted;
	CHECK(syscall(SYS_capset, &header, sets) == 0);
	sandbox_enter_as(is_helper);
	CHECK(syscall(SYS_capget, &header, sets) == 0);
	CHECK(sets[0].permitted == kept && sets[0].effective == kept && !sets[0].inheritable);
	CHECK(!sets[1].permitted && !sets[1].effective && !sets[1].inheritable);
	CHECK(getrlimit(RLIMIT_CORE, &core) == 0 && core.rlim_max == 0);
	CHECK(prctl(PR_GET_DUMPABLE, 0L, 0L, 0L, 0L) == 0);
	CHECK(prctl(PR_GET_NO_NEW_PRIVS, 0L, 0L, 0L, 0L) == 1);
	CHECK(prctl(GET_MDWE, 0L, 0L, 0L, 0L) != 0); /* fails before Linux 6.3 */
	CHECK(listen(-1, 0) < 0 && errno == (is_helper ? EPERM : EBADF));
}

static void test_process(void **state)
{
	(void)state;
	check_both_roles(check_process);
}

static char directory[] = "/tmp/sandbox_rules_test.XXXXXX";

/* The seccomp filter allows all of these calls. */
static void check_files(bool is_helper)
{
	CHECK(chdir(directory) == 0);
	sandbox_enter_as(is_helper);
	CHECK(open("file", O_RDONLY) >= 0 && open(".", O_RDONLY | O_DIRECTORY) >= 0);
	CHECK(mkdir("new", 0700) < 0 && errno == EACCES);
	CHECK(symlink("file", "new") < 0 && errno == EACCES);
	CHECK(mknod("new", S_IFREG, 0) < 0 && errno == EACCES);
	CHECK(mknod("new", S_IFIFO, 0) < 0 && errno == EACCES);
	CHECK(mknod("new", S_IFSOCK, 0) < 0 && errno == EACCES);
	CHECK(rmdir(directory) < 0 && errno == EACCES);
	CHECK(unlink("file") < 0 && errno == EACCES);
	long abi = syscall(LANDLOCK_CREATE_RULESET, NULL, 0L, 1L);

	CHECK(abi < 3 || (truncate("file", 0) < 0 && errno == EACCES));
}

static void test_landlock(void **state)
{
	(void)state;
	if (syscall(LANDLOCK_CREATE_RULESET, NULL, 0L, 1L) < 0) {
		puts("not run: test_landlock: the kernel lacks Landlock");
		skip();
	}
	assert_non_null(mkdtemp(directory));
	_cleanup_free_ char *file = xasprintf("%s/file", directory);

	assert_int_equal(mknod(file, S_IFREG | 0600, 0), 0);
	check_both_roles(check_files);
	assert_int_equal(unlink(file), 0);
	assert_int_equal(rmdir(directory), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_filter),
#ifdef __x86_64__
		cmocka_unit_test(test_other_abi),
#endif
		cmocka_unit_test(test_process),
		cmocka_unit_test(test_landlock),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
