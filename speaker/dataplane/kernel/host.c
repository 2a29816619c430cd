/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/dataplane/kernel/host.h"

#include <errno.h>
#include <libmnl/libmnl.h>
#include <linux/rtnetlink.h>

#include "speaker/dataplane/kernel/proxy.h"
#include "speaker/net/netlink_request.h"

#define DUMPS_MAX 5

struct dump {
	struct table *addresses;
	unsigned ipvs; /* see proxy_ipvs_ifindex() */
	bool incomplete;
};

static int on_address(const struct nlmsghdr *head, void *user)
{
	const uint8_t *data = (const void *)head;
	struct dump *dump = user;
	struct nl_event event;
	const char *reason;

	if (!netlink_parse(&data, &(size_t){head->nlmsg_len}, &event, &reason) || event.interrupted)
		dump->incomplete = true;
	else if (event.type == NL_ADDR_NEW && event.ifindex != dump->ipvs)
		table_set_n(dump->addresses, &event.ip, sizeof(event.ip), dump->addresses);
	return MNL_CB_OK;
}

int host_addresses_read(struct table *out)
{
	const struct {
		struct nlmsghdr head;
		struct ifaddrmsg all_families;
	} request = {{sizeof(request), RTM_GETADDR, NLM_F_REQUEST | NLM_F_DUMP}};

	/* A pod that starts or stops during a dump can make it skip entries (netlink(7)). */
	for (int i = 0; i < DUMPS_MAX; i++) {
		struct dump dump = {out, proxy_ipvs_ifindex()};
		int r = netlink_request(&request.head, on_address, &dump);

		if (r != -EINTR && (r < 0 || !dump.incomplete))
			return r;
	}
	return -EAGAIN;
}

void host_remove_vips(struct dataplane_view *v, const struct table *addresses, struct arena *a)
{
	struct dataplane_vip *vips = arena_calloc(a, v->n_vips, sizeof(*vips));
	size_t n = 0;

	for (size_t i = 0; i < v->n_vips; i++)
		if (!table_find_n(addresses, &v->vips[i].ip, sizeof(struct ip)))
			vips[n++] = v->vips[i];
	v->vips = vips;
	v->n_vips = n;
}
