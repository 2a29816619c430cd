/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The names, leases and counters of the nftables tables, which both the speaker and its helper use.
 */
#ifndef SPEAKER_DATAPLANE_PROTOCOL_SPECS_H
#define SPEAKER_DATAPLANE_PROTOCOL_SPECS_H

#include <stddef.h>

#include "metallb/clock.h"

/* One per nftables table, in the order of updates: the most urgent comes first. */
enum feature_id {
	FEATURE_BYPASS,
	FEATURE_VIPS,
	FEATURE_FLOWS,
	FEATURE_SPREAD,
	FEATURE_RETURN,
	FEATURE_COUNT
};

enum feature_action { FEATURE_KEEP, FEATURE_UPDATE, FEATURE_REMOVE };

#define TABLE_COUNTERS_MAX 8

struct table_spec {
	const char *name;
	usec_t lease;                /* the rules stop matching this long after the last renewal */
	const char *const *counters; /* at least one */
	size_t n_counters;
	const char *metric, *help; /* exports the counters, with the label "result" */
};

extern const struct table_spec bypass_table, vips_table, flows_table, spread_table, return_table;
extern const struct table_spec *const feature_tables[FEATURE_COUNT];

/* Indexes of flows_table.counters. */
enum flow_counter {
	FLOW_FLOODED,      /* copied to all peers */
	FLOW_FORWARDED,    /* copied to the peer that tracks the connection */
	FLOW_ACCEPTED,     /* from a peer, tracked here */
	FLOW_UNKNOWN,      /* from a peer, not tracked here */
	FLOW_RESET,        /* no node claims the connection, so kube-proxy gets the segment */
	FLOW_RATE_LIMITED, /* not copied, because of the rate limit */
	FLOW_UNTRACKED,    /* exempt from conntrack, which rules out flow forwarding */
	FLOW_COUNTERS
};

enum vip_counter { VIP_PING, VIP_REJECTED, VIP_DROPPED, VIP_COUNTERS };
enum spread_counter { SPREAD_FORWARDED, SPREAD_LOCAL, SPREAD_COUNTERS };

extern const char *const bypass_counter_names[1], *const return_counter_names[1];
extern const char *const vip_counter_names[VIP_COUNTERS];
extern const char *const flow_counter_names[FLOW_COUNTERS];
extern const char *const spread_counter_names[SPREAD_COUNTERS];

#endif
