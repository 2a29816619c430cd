/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Splits a netlink datagram into messages for libmnl's parsers. Use this instead of mnl_cb_run(),
 * which trusts the lengths in the datagram.
 */
#ifndef SPEAKER_NET_NETLINK_DATAGRAM_H
#define SPEAKER_NET_NETLINK_DATAGRAM_H

#include <stddef.h>

struct nlmsghdr;

/* Handles one message. Returns MNL_CB_OK, MNL_CB_STOP, or MNL_CB_ERROR after setting errno. */
typedef int netlink_message_fn(const struct nlmsghdr *message, void *user);

/*
 * Passes each message in `data`, which is aligned as an nlmsghdr, to `each`, which may be NULL.
 * Returns 1 if more datagrams follow, 0 at the end of a dump or after MNL_CB_STOP, or -errno. If a
 * message or its padding exceeds `len`, it passes no message and returns -EBADMSG.
 */
int netlink_datagram_parse(const void *data, size_t len, netlink_message_fn *each, void *user);

#endif
