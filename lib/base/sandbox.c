/* SPDX-License-Identifier: Apache-2.0 */
#include "metallb/sandbox.h"

#include <errno.h>
#include <linux/capability.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "lib/base/seccomp.h"
#include "metallb/asan.h"
#include "metallb/log.h"

/* From landlock(7) and prctl(2). Debian 12's kernel headers lack several of these. */
enum { CREATE_RULESET = 444, RESTRICT_SELF = 446, QUERY_ABI = 1 };
enum { FS_READ_FILE = 1 << 2, FS_READ_DIR = 1 << 3 };
enum { SCOPE_ABSTRACT_UNIX_SOCKET = 1, SCOPE_SIGNAL = 2, ABI_SCOPES = 6 };
enum { SET_MDWE = 65, MDWE_REFUSE_EXEC_GAIN = 1 };

/* Keeps only those capabilities of `keep` that the process has. Returns 0 or -errno. */
static int capabilities_limit(uint32_t keep)
{
	struct __user_cap_header_struct header = {_LINUX_CAPABILITY_VERSION_3};
	struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3] = {0};

	if (syscall(SYS_capget, &header, sets) < 0)
		return -errno;
	keep &= sets[0].permitted;
	memset(sets, 0, sizeof(sets)); /* An empty inheritable set also empties the ambient set. */
	sets[0].effective = sets[0].permitted = keep;
	return syscall(SYS_capset, &header, sets) < 0 ? -errno : 0;
}

/*
 * Denies every file system access except reading and, since Linux 6.12, signals and abstract Unix
 * sockets outside this process. Returns 0 or -errno.
 */
static int landlock_enter(void)
{
	long abi = syscall(CREATE_RULESET, NULL, (size_t)0, QUERY_ABI);

	if (abi < 0)
		return -errno;
	unsigned n_rights = abi < 3 ? 12 + (unsigned)abi : 15; /* ABI 2 and 3 each added a right. */
	const struct {
		uint64_t fs, net, scoped;
	} denied = {
		.fs = ((1u << n_rights) - 1) & ~(unsigned)(FS_READ_FILE | FS_READ_DIR),
		.scoped = abi >= ABI_SCOPES ? SCOPE_ABSTRACT_UNIX_SOCKET | SCOPE_SIGNAL : 0,
	};
	int fd = (int)syscall(CREATE_RULESET, &denied, sizeof(denied), 0);

	if (fd < 0)
		return -errno;
	int r = syscall(RESTRICT_SELF, fd, 0) < 0 ? -errno : 0;

	close(fd);
	return r;
}

static void warn_on_error(int result, const char *message)
{
	if (result < 0)
		log_warn(message, "error", strerror(errno), NULL);
}

/* The usual soft limit is 1,024, and a speaker needs two sockets for each interface. */
static int open_files_raise(void)
{
	struct rlimit limit;

	if (getrlimit(RLIMIT_NOFILE, &limit) < 0)
		return -1;
	limit.rlim_cur = limit.rlim_max;
	return setrlimit(RLIMIT_NOFILE, &limit);
}

static void confine(uint32_t capabilities, bool is_helper)
{
	static const struct rlimit no_core = {0, 0};
	int r = capabilities_limit(capabilities);

	if (r < 0) {
		log_error("sandbox: failed to drop capabilities", "error", strerror(-r), NULL);
		exit(1);
	}
	warn_on_error(open_files_raise(), "sandbox: failed to raise the limit of open files");
	/* LeakSanitizer traces the process from a child, so such builds only drop capabilities. */
	if (ASAN_ENABLED)
		return;
	warn_on_error(setrlimit(RLIMIT_CORE, &no_core), "sandbox: failed to disable core dumps");
	warn_on_error(prctl(PR_SET_DUMPABLE, 0L, 0L, 0L, 0L),
		      "sandbox: failed to disable ptrace access");
	warn_on_error(prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L),
		      "sandbox: failed to set no_new_privs");
	int landlock = landlock_enter();
	int mdwe = prctl(SET_MDWE, (long)MDWE_REFUSE_EXEC_GAIN, 0L, 0L, 0L) < 0 ? -errno : 0;

	/* A helper runs on the same kernel as its speaker, which logs this line. */
	if ((landlock < 0 || mdwe < 0) && !is_helper)
		log_info("sandbox: running without some kernel features", "landlock",
			 landlock < 0 ? strerror(-landlock) : "enabled", "mdwe",
			 mdwe < 0 ? strerror(-mdwe) : "enabled", NULL);
	r = seccomp_install(is_helper);
	if (r < 0)
		log_warn("sandbox: failed to install seccomp filter", "error", strerror(-r), NULL);
}

void sandbox_enter(void)
{
	confine(0, false);
}

void sandbox_enter_helper(uint32_t capabilities)
{
	confine(capabilities, true);
}
