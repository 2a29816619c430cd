/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/dataplane/kernel/routing.h"

#include <errno.h>
#include <linux/rtnetlink.h>
#include <stdio.h>

#include "metallb/xalloc.h"
#include "speaker/dataplane/kernel/nfnetlink.h"
#include "speaker/dataplane/protocol/protocol.h"

static int entry_send(const struct route_entry *e, bool add)
{
	_cleanup_(buf_fini) struct buf request = {0};

	routes_encode(e, add, &request);
	int r = rtnetlink_send(&request);

	if (add)
		return r == -EEXIST ? 0 : r;
	return r == -ENOENT || r == -ESRCH ? 0 : r;
}

static int dump_read(uint16_t type, struct routes *dump)
{
	const struct {
		struct nlmsghdr head;
		struct rtmsg all_families;
	} request = {{sizeof(request), type, NLM_F_REQUEST | NLM_F_DUMP}};

	return netlink_exchange(NETLINK_ROUTE, &request.head, routes_add_dumped, dump);
}

void routing_repair(struct routing *r)
{
	char ip[IP_STR_MAX];

	*r->problem = '\0';
	if (r->plan.unassigned.family != IP_NONE)
		snprintf(r->problem, sizeof(r->problem),
			 "none of the %d routing tables is free for %s", RETURN_SLOTS,
			 ip_format(&r->plan.unassigned, ip));
	for (size_t i = 0; i < r->plan.n; i++) {
		const struct route_entry *e = &r->plan.entries[i];
		int result = entry_send(e, true);

		const char *route = e->to.len ? "route" : "route via ";

		if (result < 0)
			snprintf(r->problem, sizeof(r->problem), "failed to add a %s%s: %s",
				 e->is_rule ? "routing rule" : route, ip_format(&e->via, ip),
				 strerror(-result));
	}
}

int routing_apply(struct routing *r, const struct dataplane_view *v)
{
	_cleanup_(routes_fini) struct routes dump = {0};
	uint64_t hash = view_hash_gateways(v);

	if (hash == r->view_hash)
		return 0;
	int result = dump_read(RTM_GETRULE, &dump);

	/* A node can have a million routes, so list them only if the feature is or was in use. */
	if (result == 0 && dump.n + r->plan.n + v->n_gateways > 0)
		result = dump_read(RTM_GETROUTE, &dump);
	if (result < 0)
		return result;
	routes_fini(&r->plan);
	r->plan = routes_plan(v, &dump);
	for (size_t i = 0; result == 0 && i < dump.n; i++)
		if (!routes_contain(&r->plan, &dump.entries[i]))
			result = entry_send(&dump.entries[i], false);
	routing_repair(r);
	r->view_hash = result == 0 ? hash : 0;
	return result;
}
