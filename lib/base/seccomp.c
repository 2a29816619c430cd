/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A seccomp filter on top of the container runtime's profile. A denylist is used because future
 * library versions may need new system calls.
 */
#include "lib/base/seccomp.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/netlink.h>
#include <linux/seccomp.h>
#include <netinet/in.h>
#include <sched.h>
#include <stddef.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "metallb/buf.h"
#include "metallb/xalloc.h"

#if defined(__x86_64__)
#define ARCH AUDIT_ARCH_X86_64
#elif defined(__aarch64__)
#define ARCH AUDIT_ARCH_AARCH64
#else
static_assert(0, "only amd64 and arm64 are supported");
#endif

#define X32_BIT 0x40000000u /* marks x32 ABI system calls, which would bypass the denylist */

#define LOAD(field)    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, field))
#define LOAD_ARG(i)    LOAD(args[i]) /* the low half, because both are little-endian */
#define RETURN(action) BPF_STMT(BPF_RET | BPF_K, (action))
#define FAIL(error)    RETURN(SECCOMP_RET_ERRNO | (error))
#define ALLOW          RETURN(SECCOMP_RET_ALLOW)
#define MASK(bits)     BPF_STMT(BPF_ALU | BPF_AND | BPF_K, (bits))
/* Each of these runs the next instruction only if the loaded value meets the condition. */
#define IF(value)     BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, (value), 0, 1)
#define IF_NOT(value) BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, (value), 1, 0)
#define IF_ANY(bits)  BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, (bits), 0, 1)

#define SOCKET_TYPE_BITS 0xf /* without SOCK_CLOEXEC and SOCK_NONBLOCK */
#define WRITE_FLAGS      (O_WRONLY | O_RDWR | O_CREAT | O_TRUNC)

static const unsigned denied_syscalls[] = {
	/* process creation */
	__NR_execve,
	__NR_execveat,
	/* process inspection */
	__NR_ptrace,
	__NR_process_vm_readv,
	__NR_process_vm_writev,
	__NR_kcmp,
	__NR_pidfd_getfd,
	/* signals to other processes; see also add_signal_rules() */
	__NR_kill,
	__NR_tkill,
	__NR_rt_sigqueueinfo,
	__NR_rt_tgsigqueueinfo,
	__NR_pidfd_send_signal,
	/* ways to executable memory other than mmap and mprotect */
	__NR_memfd_create,
	__NR_shmat,
	__NR_personality,
	__NR_pkey_mprotect,
	/* namespaces and file systems */
	__NR_openat2,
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
	__NR_open_tree,
	__NR_move_mount,
	__NR_fsopen,
	__NR_fsconfig,
	__NR_fsmount,
	__NR_fspick,
	__NR_mount_setattr,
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
	__NR_io_uring_setup,
	__NR_io_uring_enter,
	__NR_io_uring_register,
	/* keyrings */
	__NR_add_key,
	__NR_request_key,
	__NR_keyctl,
	/* clock and hostname */
	__NR_settimeofday,
	__NR_clock_settime,
	__NR_sethostname,
	__NR_setdomainname,
#ifdef __x86_64__ /* arm64 lacks these. */
	__NR_fork,
	__NR_vfork,
	__NR_creat,
	__NR_ioperm,
	__NR_iopl,
	__NR_modify_ldt,
#endif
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

/* Appends instructions that decide the system call `number`. Every path must end in a return. */
static void rule_add(struct buf *program, unsigned number, const struct sock_filter *code,
		     size_t size)
{
	const struct sock_filter test =
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, number, 0, (uint8_t)(size / sizeof(*code)));

	buf_add(program, &test, sizeof(test));
	buf_add(program, code, size);
}

#define RULE(program, number, ...)                                                                 \
	rule_add(program, number, (const struct sock_filter[]){__VA_ARGS__},                       \
		 sizeof((const struct sock_filter[]){__VA_ARGS__}))

static void add_process_rules(struct buf *p)
{
	/* seccomp cannot inspect clone3's flags. ENOSYS makes libc fall back to clone. */
	RULE(p, __NR_clone3, FAIL(ENOSYS));
	RULE(p, __NR_clone, LOAD_ARG(0), IF_ANY(CLONE_THREAD), ALLOW, FAIL(EPERM));
}

/* Denies the calls that make the kernel signal another process. */
static void add_signal_rules(struct buf *p)
{
	/* raise() and abort() */
	RULE(p, __NR_tgkill, LOAD_ARG(0), IF((unsigned)getpid()), ALLOW, FAIL(EPERM));
	/* Lowering RLIMIT_CPU kills a process of the same user, whatever its capabilities. */
	RULE(p, __NR_prlimit64, LOAD_ARG(0), IF(0), ALLOW, FAIL(EPERM));
	/* Signal-driven I/O sends any signal to a file's owner. */
	RULE(p, __NR_fcntl, LOAD_ARG(1), IF(F_SETOWN), FAIL(EPERM), IF(F_SETOWN_EX), FAIL(EPERM),
	     IF(F_SETSIG), FAIL(EPERM), IF_NOT(F_SETFL), ALLOW, LOAD_ARG(2), IF_ANY(O_ASYNC),
	     FAIL(EPERM), ALLOW);
	/*
	 * An allowlist, because sockets and terminals have many such requests: FIOSETOWN,
	 * SIOCSPGRP, FIOASYNC, TIOCSIG, TIOCSTI and others. libc's resolver needs the first two.
	 */
	RULE(p, __NR_ioctl, LOAD_ARG(1), IF(FIONREAD), ALLOW, IF(SIOCGIFINDEX), ALLOW, IF(FIONBIO),
	     ALLOW, FAIL(EPERM));
}

/* Code can come only from existing files, as with dlopen(). This includes /proc/self/mem. */
static void add_code_rules(struct buf *p)
{
	RULE(p, __NR_mmap, LOAD_ARG(2), MASK(PROT_WRITE | PROT_EXEC), IF(PROT_WRITE | PROT_EXEC),
	     FAIL(EACCES), ALLOW);
	RULE(p, __NR_mprotect, LOAD_ARG(2), IF_ANY(PROT_EXEC), FAIL(EACCES), ALLOW);
	RULE(p, __NR_openat, LOAD_ARG(2), IF_ANY(WRITE_FLAGS), FAIL(EACCES), ALLOW);
#ifdef __NR_open
	RULE(p, __NR_open, LOAD_ARG(1), IF_ANY(WRITE_FLAGS), FAIL(EACCES), ALLOW);
#endif
}

/* Allows TCP, UDP and rtnetlink, which is read-only without NET_ADMIN. */
static void add_socket_rules(struct buf *p)
{
	/* clang-format off */
	RULE(p, __NR_socket,
	     LOAD_ARG(0), BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, AF_NETLINK, 0, 4),
		LOAD_ARG(2), IF(NETLINK_ROUTE), ALLOW, FAIL(EPERM),
	     BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, AF_INET, 2, 0),
	     IF_NOT(AF_INET6), FAIL(EAFNOSUPPORT),
	     LOAD_ARG(1), MASK(SOCKET_TYPE_BITS),
	     BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SOCK_STREAM, 2, 0),
	     IF_NOT(SOCK_DGRAM), FAIL(EPERM),
	     LOAD_ARG(2), IF(0), ALLOW, IF(IPPROTO_TCP), ALLOW, IF(IPPROTO_UDP), ALLOW,
	     FAIL(EPERM));
	/* clang-format on */
	/* These options enable promiscuous mode and ring buffers on a socket from the helper. */
	RULE(p, __NR_setsockopt, LOAD_ARG(1), IF(SOL_PACKET), FAIL(EPERM), ALLOW);
}

static void add_helper_socket_rules(struct buf *p)
{
	RULE(p, __NR_socket, LOAD_ARG(0), IF(AF_INET), ALLOW, IF(AF_INET6), ALLOW, IF(AF_NETLINK),
	     ALLOW, IF(AF_PACKET), ALLOW, FAIL(EAFNOSUPPORT));
	RULE(p, __NR_listen, FAIL(EPERM));
}

int seccomp_install(bool is_helper)
{
	_cleanup_(buf_fini) struct buf p = {0};
	const struct sock_filter allow = ALLOW;

	buf_add(&p, prologue, sizeof(prologue));
	for (size_t i = 0; i < ARRAY_SIZE(denied_syscalls); i++)
		RULE(&p, denied_syscalls[i], FAIL(EPERM));
	add_process_rules(&p);
	add_signal_rules(&p);
	add_code_rules(&p);
	if (is_helper)
		add_helper_socket_rules(&p);
	else
		add_socket_rules(&p);
	/* libcurl needs a stream pair. A datagram pair could send to any Unix socket. */
	RULE(&p, __NR_socketpair, LOAD_ARG(0), IF_NOT(AF_UNIX), FAIL(EAFNOSUPPORT), LOAD_ARG(1),
	     MASK(SOCKET_TYPE_BITS), IF(SOCK_STREAM), ALLOW, FAIL(EPERM));
	buf_add(&p, &allow, sizeof(allow));
	const struct sock_fprog program = {(unsigned short)(p.len / sizeof(allow)), (void *)p.data};

	return prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) < 0 ? -errno : 0;
}
