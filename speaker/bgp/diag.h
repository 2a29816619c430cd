/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads the node's TCP connections with sock_diag(7), which needs no capability. Unlike
 * /proc/net/tcp, it filters in the kernel, names the bound device, and counts the data.
 */
#ifndef BGP_DIAG_H
#define BGP_DIAG_H

#include <stddef.h>
#include <stdint.h>

#include "metallb/ip.h"

struct diag_connection {
	uint64_t cookie; /* identifies the socket; see SO_COOKIE */
	struct ip local, remote;
	uint16_t local_port, remote_port;
	unsigned ifindex; /* the bound interface or VRF, or 0 */
	/*
	 * Both ends have sent data more than once. A router does so on a connection that stays open
	 * only if it has accepted an OPEN.
	 */
	bool is_session;
};

struct diag_list {
	struct diag_connection *items; /* the caller frees the array */
	size_t n, cap;
};

/*
 * Appends the connections in netlink messages to `out`. Omits those that have carried less than an
 * OPEN and a KEEPALIVE in either direction, such as port probes. Returns 1 if more messages follow,
 * 0 at the end of a dump, or -errno. No I/O.
 */
int diag_parse(const void *data, size_t len, struct diag_list *out);

/* Appends the established connections that have `port` at either end. Returns 0 or -errno. */
int diag_list_established(uint16_t port, struct diag_list *out);

#endif
