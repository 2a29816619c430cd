/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Confines the process at startup (docs/design/privilege-separation.md). Call before creating
 * threads. The process exits if it cannot drop its capabilities. Other failures are logged.
 */
#ifndef METALLB_SANDBOX_H
#define METALLB_SANDBOX_H

#include <stdint.h>

/*
 * Drops all capabilities. Denies core dumps, ptrace, executing programs, signals to other
 * processes, writing files, writable code, and new sockets other than TCP, UDP and rtnetlink.
 * First raises the soft limit of open files to the hard limit, which is not possible afterward.
 */
void sandbox_enter(void);

/*
 * Like sandbox_enter(), but keeps `capabilities`, a mask of 1 << CAP_*. Allows raw and netlink
 * sockets, and denies listen().
 */
void sandbox_enter_helper(uint32_t capabilities);

#endif
