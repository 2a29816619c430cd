/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The startup self-test of the data plane.
 *
 * First, the kernel checks the VIP, bypass and flow rules for kube-proxy's mode without installing
 * them. That reveals missing support, and loads the modules, before a node fails.
 *
 * Flow forwarding also requires that the kernel can mark, copy and unmark a TCP segment. Loading
 * the rules does not prove that, because a kernel may accept an expression and skip it at run time.
 *
 * For each IP family that has a loopback address, a socket sends a SYN to its own port. A temporary
 * nftables table copies that segment to the loopback address with the expressions of mark.h, and
 * counts the copy if it arrives marked. Nothing leaves the node. Needs only CAP_NET_ADMIN.
 */
#ifndef SPEAKER_DATAPLANE_KERNEL_SELFTEST_H
#define SPEAKER_DATAPLANE_KERNEL_SELFTEST_H

#include <stdint.h>

#include "metallb/clock.h"

struct nfnetlink;
struct selftest;

/* 0 for a pass, -EINPROGRESS before the first result, or another -errno from the kernel. */
struct selftest_result {
	int base;
	int flows; /* -ENOMSG: no marked copy arrived */
};

/* Starts the test, which borrows `netlink`. If `flows` is set, flow forwarding is tested too. */
struct selftest *selftest_new(struct nfnetlink *netlink, bool flows, usec_t now);

/* Closes the sockets and deletes the table. Returns NULL. */
struct selftest *selftest_free(struct selftest *t);

/*
 * Advances the test without waiting; call it about once per second. A failed test is repeated every
 * five seconds, and a pass is final. Returns the latest result.
 */
struct selftest_result selftest_poll(struct selftest *t, usec_t now);

/* Returns the mask of the optional_expressions (expressions.h) that the kernel lacks. */
uint32_t selftest_missing_expressions(struct nfnetlink *netlink);

#endif
