/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps the flow forwarding rules for port 80 of one VIP in the current network namespace. Each
 *line on stdin replaces the view:
 *
 *	{"vip": IP, "paused": BOOL, "down": INTERFACE, "peers": [{"ip": IP, "mac": MAC}...],
 *	 "onDemand": BOOL, "moved": BOOL}
 *
 * On demand, the table exists only while there is a peer or `paused` is set.
 */
#include "metallb/xalloc.h"
#include "speaker/dataplane/kernel/reconciler.h"
#include "speaker/dataplane/rules/tables.h"
#include "tests/support/probe/probe.h"

static bool peer_decode(json_object *o, struct flow_peer *p)
{
	uint8_t *b = p->macs[0].b;
	struct ip ip;

	*p = (struct flow_peer){str(o, "ip"), .n_macs = 1};
	if (!get_ip(o, "ip", &ip))
		return false;
	*(ip.family == IP_V4 ? &p->v4 : &p->v6) = ip;
	return sscanf(str(o, "mac"), "%hhx:%hhx:%hhx:%hhx:%hhx:%hhx", b, b + 1, b + 2, b + 3, b + 4,
		      b + 5) == MAC_LEN;
}

/* Returns an error message, or "". */
static const char *apply(struct reconciler *table, json_object *o)
{
	static const struct service_port port = {.protocol = SVC_TCP, .port = 80};
	static const struct service service = {
		.external_traffic_policy = "Cluster", .ports = &port, .n_ports = 1};
	json_object *list = json_object_object_get(o, "peers");
	_cleanup_free_ struct flow_peer *peers = xcalloc(json_length(list), sizeof(*peers));
	struct dataplane_vip vip = {.service = &service};
	struct dataplane_view v = {
		.peers = peers, .peer_paused = flag(o, "paused"), .vips = &vip, .n_vips = 1};
	const char *down = str(o, "down");

	v.down_links = (struct strs){&down, *down ? 1 : 0};
	json_for_each (list, peer)
		if (!peer_decode(peer, &peers[v.n_peers++]))
			return "invalid peer";
	if (!get_ip(o, "vip", &vip.ip))
		return "invalid VIP";
	v.on_demand = flag(o, "onDemand");
	v.moved = &vip.ip;
	v.n_moved = flag(o, "moved");
	bool needed = !v.on_demand || v.n_peers > 0 || v.peer_paused;
	int r = reconciler_apply(table, needed ? flows_build(&v) : NULL, 0);

	return r < 0 ? strerror(-r) : "";
}

int main(void)
{
	_cleanup_(buf_fini) struct buf in = {0};
	struct nfnetlink netlink = {0};
	struct reconciler table;
	json_object *o;

	reconciler_init(&table, &flows_table, &netlink);
	while (lines_read(&in))
		while (lines_next(&in, &o)) {
			if (!o)
				continue;
			const char *error = apply(&table, o);

			reply(str(o, "cmd"), !*error, error);
			json_object_put(o);
		}
	reconciler_fini(&table);
	nfnetlink_close(&netlink);
	return 0;
}
