/*
 * Checks that the running kernel can mark, copy and unmark a TCP segment. Loading the rules does
 * not prove that, because a kernel may accept an expression and skip it at run time.
 *
 * For each IP family that has a loopback address, a socket sends a SYN to its own port. A temporary
 * nftables table copies that segment to the loopback address with the expressions of mark.h, and
 * counts the copy if it arrives marked. Nothing leaves the node. Needs only CAP_NET_ADMIN.
 */
#ifndef SPEAKER_STRAY_SELFTEST_H
#define SPEAKER_STRAY_SELFTEST_H

#include "metallb/clock.h"

struct selftest;

/* Starts the test. The caller owns the result. */
struct selftest *selftest_new(usec_t now);

/* Closes the sockets and deletes the table. Returns NULL. */
struct selftest *selftest_free(struct selftest *t);

/*
 * Advances the test without waiting; call it about once per second. A failed test is repeated every
 * five seconds, and a pass is final. Returns the latest result: 0 for a pass, -EINPROGRESS before
 * the first result, -ENOMSG if no marked copy arrived, or another -errno from the kernel.
 */
int selftest_poll(struct selftest *t, usec_t now);

#endif
