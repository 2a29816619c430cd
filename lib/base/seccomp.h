/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The seccomp filter of the sandbox.
 */
#ifndef LIB_BASE_SECCOMP_H
#define LIB_BASE_SECCOMP_H

/*
 * Installs the filter, which requires PR_SET_NO_NEW_PRIVS. `is_helper` allows raw and netlink
 * sockets, and denies listen(). Denied system calls fail with an error instead of killing the
 * process. Returns 0 or -errno.
 */
int seccomp_install(bool is_helper);

#endif
