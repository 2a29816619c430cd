/*
 * A seccomp filter on top of the container runtime's profile. The filter denies exec, process
 * inspection, namespaces, mounts, kernel modules, keyrings and bpf(). A denylist is used because
 * future library versions may need new system calls.
 */
#include "metallb/sandbox.h"

#include <errno.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <stddef.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/syscall.h>

#include "metallb/log.h"
#include "metallb/xalloc.h"

#if defined(__x86_64__)
#define ARCH AUDIT_ARCH_X86_64
#elif defined(__aarch64__)
#define ARCH AUDIT_ARCH_AARCH64
#elif defined(__powerpc64__) && defined(__LITTLE_ENDIAN__)
#define ARCH AUDIT_ARCH_PPC64LE
#elif defined(__s390x__)
#define ARCH AUDIT_ARCH_S390X
#elif defined(__riscv) && __riscv_xlen == 64
#define ARCH AUDIT_ARCH_RISCV64
#endif

#ifdef ARCH

#define X32_BIT 0x40000000u /* marks x32 ABI system calls, which would bypass the denylist */

#ifdef __s390x__
#define CLONE_FLAGS 1 /* index of clone()'s flags argument */
#else
#define CLONE_FLAGS 0
#endif
#if __BYTE_ORDER__ == __ORDER_BIG_ENDIAN__
#define LOW_HALF 4
#else
#define LOW_HALF 0
#endif

#define LOAD(field) BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, field))
#define LOAD_ARG(i)                                                                                \
	BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args[i]) + LOW_HALF)
#define RETURN(action) BPF_STMT(BPF_RET | BPF_K, (action))
#define FAIL(error)    RETURN(SECCOMP_RET_ERRNO | (error))
/* Skip the next instruction unless the loaded value is `value`. */
#define IF(value) BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, (value), 0, 1)

/* System calls that old kernel headers do not define are left to the runtime's profile. */
static const unsigned denied_syscalls[] = {
	/* process creation */
	__NR_execve,
	__NR_execveat,
#ifdef __NR_fork
	__NR_fork,
	__NR_vfork,
#endif
	/* process inspection */
	__NR_ptrace,
	__NR_process_vm_readv,
	__NR_process_vm_writev,
	__NR_kcmp,
#ifdef __NR_pidfd_getfd
	__NR_pidfd_getfd,
#endif
	/* namespaces and file systems */
	__NR_unshare,
	__NR_setns,
	__NR_mount,
	__NR_umount2,
	__NR_pivot_root,
	__NR_chroot,
	__NR_swapon,
	__NR_swapoff,
	__NR_quotactl,
	__NR_open_by_handle_at,
#ifdef __NR_fsopen
	__NR_open_tree,
	__NR_move_mount,
	__NR_fsopen,
	__NR_fsconfig,
	__NR_fsmount,
	__NR_fspick,
#endif
#ifdef __NR_mount_setattr
	__NR_mount_setattr,
#endif
	/* kernel administration, and subsystems with a large attack surface */
	__NR_init_module,
	__NR_finit_module,
	__NR_delete_module,
	__NR_kexec_load,
	__NR_reboot,
	__NR_syslog,
	__NR_acct,
	__NR_bpf,
	__NR_perf_event_open,
	__NR_userfaultfd,
#ifdef __NR_io_uring_setup
	__NR_io_uring_setup,
	__NR_io_uring_enter,
	__NR_io_uring_register,
#endif
#ifdef __NR_ioperm
	__NR_ioperm,
	__NR_iopl,
	__NR_modify_ldt,
#endif
	/* keyrings */
	__NR_add_key,
	__NR_request_key,
	__NR_keyctl,
	/* clock and hostname */
	__NR_settimeofday,
	__NR_clock_settime,
	__NR_sethostname,
	__NR_setdomainname,
};

static const struct sock_filter prologue[] = {
	LOAD(arch),
	BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ARCH, 1, 0),
	FAIL(ENOSYS),
	LOAD(nr),
#ifdef __x86_64__
	BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, X32_BIT, 0, 1),
	FAIL(ENOSYS),
#endif
};

static const struct sock_filter epilogue[] = {
#ifdef __NR_clone3
	/* seccomp cannot inspect clone3's flags. ENOSYS makes libc fall back to clone. */
	IF(__NR_clone3),
	FAIL(ENOSYS),
#endif
	/* Allow clone for threads only. */
	BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, __NR_clone, 0, 4),
	LOAD_ARG(CLONE_FLAGS),
	BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, CLONE_THREAD, 1, 0),
	FAIL(EPERM),
	RETURN(SECCOMP_RET_ALLOW),
	/*
	 * Allow only the socket families in use. Rare families have a history of vulnerabilities.
	 */
	BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, __NR_socket, 1, 0),
	RETURN(SECCOMP_RET_ALLOW),
	LOAD_ARG(0),
	IF(AF_UNIX),
	RETURN(SECCOMP_RET_ALLOW),
	IF(AF_INET),
	RETURN(SECCOMP_RET_ALLOW),
	IF(AF_INET6),
	RETURN(SECCOMP_RET_ALLOW),
	IF(AF_NETLINK),
	RETURN(SECCOMP_RET_ALLOW),
	IF(AF_PACKET),
	RETURN(SECCOMP_RET_ALLOW),
	FAIL(EAFNOSUPPORT),
};

int sandbox_filter(void)
{
	struct sock_filter items[ARRAY_SIZE(prologue) + 2 * ARRAY_SIZE(denied_syscalls) +
				 ARRAY_SIZE(epilogue)];
	struct sock_fprog program = {ARRAY_SIZE(items), items};
	size_t n = ARRAY_SIZE(prologue);

	memcpy(items, prologue, sizeof(prologue));
	for (size_t i = 0; i < ARRAY_SIZE(denied_syscalls); i++) {
		items[n++] = (struct sock_filter)IF(denied_syscalls[i]);
		items[n++] = (struct sock_filter)FAIL(EPERM);
	}
	memcpy(items + n, epilogue, sizeof(epilogue));
	if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0 ||
	    prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) < 0)
		return -errno;
	return 0;
}

#else

int sandbox_filter(void)
{
	return -EOPNOTSUPP;
}

#endif

/* LeakSanitizer traces the process from a child, which the sandbox would prevent. */
#if defined(__SANITIZE_ADDRESS__)
#define SANITIZED 1
#elif defined(__has_feature)
#if __has_feature(address_sanitizer)
#define SANITIZED 1
#endif
#endif

void sandbox_enter(void)
{
#ifndef SANITIZED
	static const struct rlimit no_core = {0, 0};
	int r;

	if (setrlimit(RLIMIT_CORE, &no_core) < 0)
		log_warn("sandbox: failed to disable core dumps", "error", strerror(errno), NULL);
	if (prctl(PR_SET_DUMPABLE, 0, 0, 0, 0) < 0)
		log_warn("sandbox: failed to disable ptrace access", "error", strerror(errno),
			 NULL);
	r = sandbox_filter();
	if (r < 0)
		log_warn("sandbox: failed to install seccomp filter", "error", strerror(-r), NULL);
#endif
}
