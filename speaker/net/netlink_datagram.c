/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/net/netlink_datagram.h"

#include <errno.h>
#include <libmnl/libmnl.h>
#include <stdint.h>
#include <string.h>

/*
 * libmnl accepts message lengths above INT_MAX, and reads attributes up to the end of a message's
 * padding. The kernel pads every message, including the last.
 */
static bool lengths_fit(const uint8_t *p, size_t len)
{
	struct nlmsghdr head;

	for (size_t step; len >= sizeof(head); p += step, len -= step) {
		memcpy(&head, p, sizeof(head));
		if (head.nlmsg_len < sizeof(head) || head.nlmsg_len > len)
			return false;
		step = NLMSG_ALIGN(head.nlmsg_len);
		if (step > len)
			return false;
	}
	return true;
}

int netlink_datagram_parse(const void *data, size_t len, netlink_message_fn *each, void *user)
{
	if (!lengths_fit(data, len))
		return -EBADMSG;
	int r = mnl_cb_run(data, len, 0, 0, each, user);

	return r == MNL_CB_ERROR ? -errno : r;
}
