/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/dataplane/protocol/specs.h"

#include "metallb/xalloc.h"

/*
 * How long rules keep working without renewal if they must survive a speaker replacement, including
 * an image pull.
 */
#define RESTART_LEASE (300 * USEC_PER_SEC)

const char *const bypass_counter_names[1] = {"redirected"};

const struct table_spec bypass_table = {
	.name = "metallb-bypass",
	.lease = 10 * USEC_PER_SEC, /* short, because endpoints and source ranges get out of date */
	.counters = bypass_counter_names,
	.n_counters = ARRAY_SIZE(bypass_counter_names),
	.metric = "metallb_data_plane_bypass_connections_total",
	.help = "New connections that bypassed the endpoints on dead nodes",
};

const char *const vip_counter_names[VIP_COUNTERS] = {"ping", "rejected", "dropped"};

const struct table_spec vips_table = {
	.name = "metallb-vips",
	.lease = RESTART_LEASE,
	.counters = vip_counter_names,
	.n_counters = VIP_COUNTERS,
	.metric = "metallb_data_plane_vip_packets_total",
	.help = "Packets to VIPs that kube-proxy did not handle, by result",
};

const char *const flow_counter_names[FLOW_COUNTERS] = {
	[FLOW_FLOODED] = "flooded",     [FLOW_FORWARDED] = "forwarded",
	[FLOW_ACCEPTED] = "accepted",   [FLOW_UNKNOWN] = "unknown",
	[FLOW_RESET] = "reset",         [FLOW_RATE_LIMITED] = "ratelimited",
	[FLOW_UNTRACKED] = "untracked",
};

const struct table_spec flows_table = {
	.name = "metallb-flows",
	.lease = RESTART_LEASE,
	.counters = flow_counter_names,
	.n_counters = FLOW_COUNTERS,
	.metric = "metallb_data_plane_flow_forwarding_packets_total",
	.help = "Packets of connections that entered through another node, by result",
};

const char *const spread_counter_names[SPREAD_COUNTERS] = {
	[SPREAD_FORWARDED] = "forwarded",
	[SPREAD_LOCAL] = "local",
};

const struct table_spec spread_table = {
	.name = "metallb-spread",
	.lease = RESTART_LEASE,
	.counters = spread_counter_names,
	.n_counters = SPREAD_COUNTERS,
	.metric = "metallb_data_plane_spread_packets_total",
	.help = "Packets to Services whose connections are spread over nodes, by destination",
};

const char *const return_counter_names[1] = {"marked"};

const struct table_spec return_table = {
	.name = "metallb-return",
	.lease = RESTART_LEASE,
	.counters = return_counter_names,
	.n_counters = ARRAY_SIZE(return_counter_names),
	.metric = "metallb_data_plane_return_connections_total",
	.help = "Connections whose replies use the routing table of a return gateway",
};

const struct table_spec *const feature_tables[FEATURE_COUNT] = {
	[FEATURE_BYPASS] = &bypass_table, [FEATURE_VIPS] = &vips_table,
	[FEATURE_FLOWS] = &flows_table,   [FEATURE_SPREAD] = &spread_table,
	[FEATURE_RETURN] = &return_table,
};
