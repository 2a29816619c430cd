/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The node states and faults that speakers write to status.health of their ConfigurationStates, and
 * that the plugin reads. See docs/design/failover.md. No I/O.
 */
#ifndef METALLB_HEALTH_REPORT_H
#define METALLB_HEALTH_REPORT_H

struct json_object;

enum node_state {
	NODE_UNKNOWN,  /* Discovered, but not contacted yet. */
	NODE_STARTING, /* The speaker replies but is not ready. The node owns no VIP. */
	NODE_UP,
	NODE_DEGRADED, /* The speaker is ready, but the node has a fault. */
	NODE_SUSPECT,  /* Heartbeats are overdue. The node still takes part in elections. */
	/* No speaker is ready, but the node replies to pings and keeps its VIPs. */
	NODE_RESTARTING,
	NODE_STOPPED,     /* No speaker runs. The node replies to pings but owns no VIP. */
	NODE_DOWN,        /* The node replies to neither heartbeats nor pings. */
	NODE_GOSSIP_ONLY, /* A live speaker without heartbeats, such as MetalLB's. */
	NODE_STATE_COUNT,
	NODE_UNRECOGNIZED = NODE_STATE_COUNT, /* Only health_entry_decode() returns this value. */
};

/* The values are part of the heartbeat wire format. A peer may send further bits. */
enum node_fault {
	FAULT_NODE_IP = 1,
	FAULT_ISOLATED = 2,
	FAULT_LINK = 4,
	FAULT_API = 8,           /* The speaker's watches have been failing for FAULT_DELAY. */
	FAULT_NOT_VERIFIED = 16, /* The node has booted and has not passed a check yet. */
	FAULT_POD_NETWORK_V4 = 32,
	FAULT_POD_NETWORK_V6 = 64,
	FAULT_DATA_PATH_V4 = 128,
	FAULT_DATA_PATH_V6 = 256,

	FAULTS_CLUSTER_NETWORK = FAULT_NODE_IP | FAULT_ISOLATED,
	FAULTS_POD_NETWORK = FAULT_POD_NETWORK_V4 | FAULT_POD_NETWORK_V6,
	FAULTS_DATA_PATH = FAULT_DATA_PATH_V4 | FAULT_DATA_PATH_V6,
	FAULTS_CHECKS = FAULT_NOT_VERIFIED | FAULTS_POD_NETWORK | FAULTS_DATA_PATH,
	FAULTS_KNOWN = FAULTS_CLUSTER_NETWORK | FAULT_LINK | FAULT_API | FAULTS_CHECKS,
};

#define FAULTS_UNRECOGNIZED (~(unsigned)FAULTS_KNOWN)

/* Returns the name of a state below NODE_STATE_COUNT as a static string, such as "Up". */
const char *node_state_name(enum node_state state);
/*
 * Returns the type of a fault as a static string, such as "LinkDown". Both IP families share a
 * type. Returns "Unknown" for the bits of FAULTS_UNRECOGNIZED.
 */
const char *node_fault_name(unsigned fault);

/* What a report says about one node. */
struct health_entry {
	enum node_state state;
	unsigned faults; /* enum node_fault bits */
};

/*
 * Decodes status.health or one item of its "peers". Names from a later version become
 * NODE_UNRECOGNIZED and FAULTS_UNRECOGNIZED, which callers must not treat as healthy.
 */
struct health_entry health_entry_decode(struct json_object *entry);

/*
 * The interface to which kube-proxy binds every VIP in IPVS mode. A report lists it in
 * addressesInPools only if strictARP is not in effect on the node.
 */
#define IPVS_INTERFACE "kube-ipvs0"

#endif
