/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Netlink requests to nf_tables and conntrack. No call waits for a reply, because the kernel
 * processes requests synchronously. Unless noted, functions return 0 or -errno.
 */
#ifndef SPEAKER_DATAPLANE_KERNEL_NFNETLINK_H
#define SPEAKER_DATAPLANE_KERNEL_NFNETLINK_H

#include "metallb/buf.h"
#include "speaker/net/netlink_datagram.h"

/*
 * A netlink socket that opens on first use; zero-initialize the struct. Keep the socket open: after
 * a transaction that deleted rules, close() blocks for an RCU grace period.
 */
struct nfnetlink {
	struct mnl_socket *socket;
};
void nfnetlink_close(struct nfnetlink *nl);

/* Sends a transaction or independent requests, and returns the first error. */
int nfnetlink_send(struct nfnetlink *nl, const struct buf *requests);
/* Sends rtnetlink requests (links, routes and neighbors) on a temporary socket. */
int rtnetlink_send(const struct buf *requests);

/* Returns whether the chain exists, or the table if `chain` is NULL. False on errors. */
bool nfnetlink_exists(struct nfnetlink *nl, uint8_t family, const char *table, const char *chain);

/* The values of a table's named counters, summed over the families. */
struct nfnetlink_totals {
	const char *const *names;
	size_t n;
	uint64_t *packets; /* n results */
	size_t found;      /* counters of any name */
};
int nfnetlink_counters(struct nfnetlink *nl, const char *table, struct nfnetlink_totals *totals);

/* Passes each message of the dump of a set's elements to `each`. */
int nfnetlink_elements(struct nfnetlink *nl, uint8_t family, const char *table, const char *set,
		       netlink_message_fn *each, void *user);

/* Checks that the kernel has the conntrack netlink interface. */
int nfnetlink_check_conntrack(struct nfnetlink *nl);
/* Starts a dump for nfnetlink_receive(). Returns the file descriptor to poll, or -errno. */
int nfnetlink_dump_conntrack(struct nfnetlink *nl);

/*
 * Reads one datagram and passes its messages to `each`, which may be NULL. Returns 1 if more
 * datagrams follow, 0 at the end of a dump, or -errno (-ENODATA: nothing is queued).
 */
int nfnetlink_receive(struct nfnetlink *nl, netlink_message_fn *each, void *user);
/* A netlink_message_fn that adds a counter message to `user`, a struct nfnetlink_totals. */
int nfnetlink_add_counter(const struct nlmsghdr *head, void *user);

/* Sends one request on a temporary socket of any netlink bus, and passes the replies to `each`. */
int netlink_exchange(int bus, const struct nlmsghdr *request, netlink_message_fn *each, void *user);

#endif
