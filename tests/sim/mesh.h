/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Health engines on a simulated network with a latency of 1 ms. Nodes are numbered by their
 * position in the heartbeat ring. Inject a fault by setting a field. Gossip reports every node as
 * alive throughout.
 */
#ifndef TESTS_SIM_MESH_H
#define TESTS_SIM_MESH_H

#include "speaker/health/health.h"

#define MS           USEC_PER_MSEC
#define SEC          USEC_PER_SEC
#define MESH_TIMEOUT (600 * MS)
#define MESH_GRACE   (10 * SEC)

struct mesh_node {
	struct mesh *mesh;
	struct health *health;
	char name[NODE_NAME_MAX + 1];
	struct ip addr;
	struct gsp_keyring keys;

	bool off;     /* no power */
	bool stalled; /* The speaker does not run, but the kernel does. */
	bool udp_closed, gossip_closed, no_ip, no_ethernet;
	bool deaf, mute; /* The node receives nothing, or its packets are lost. */
	unsigned partition;
	/* All direct traffic to and from the node `cut_from` is lost. */
	const struct mesh_node *cut_from;

	size_t sent, broadcasts, dropped;
	bool timed;
	double cpu_seconds; /* CPU time spent in the engine while `timed` is set */
};

struct mesh_packets {
	struct mesh_packet *items;
	size_t n, cap;
};

struct mesh {
	struct mesh_node *nodes;
	struct health_member *members;
	size_t n, n_active;
	usec_t now;
	bool no_relays; /* Heartbeats that are sent to a relay are lost. */
	unsigned loss_percent, reorder_percent;
	/*
	 * With `record`, an attacker captures heartbeats. With `replay`, the attacker resends one
	 * captured heartbeat every 10 ms.
	 */
	bool record, replay;
	/* How often a peer entered each state, summed over all observing nodes. */
	size_t entered[NODE_STATE_COUNT];
	struct random_source random;
	uint64_t seed;
	struct mesh_packets in_flight, recorded;
};

/*
 * Returns a mesh of `n` nodes in which all nodes are Up and the counters are zero. Nodes with an
 * index of `n_active` or higher only reply to packets, which keeps large clusters fast to simulate.
 * Node names are `name_len` bytes long.
 */
struct mesh *mesh_new(size_t n, size_t n_active, int name_len);
void mesh_free(struct mesh *m);
/* Replaces a node's speaker with a new, ready process. */
void mesh_restart(struct mesh *m, size_t node);
/*
 * Advances the clock by `duration` microseconds. Aborts if a health engine busy-loops or sends an
 * oversized message.
 */
void mesh_run(struct mesh *m, usec_t duration);
/* Resets the state transition counts and each node's packet and CPU counters. */
void mesh_reset_counters(struct mesh *m);
/*
 * Returns the health state that `observer` has for `node`, or NULL if `node` is unknown to
 * `observer`.
 */
const struct health_node *mesh_view(const struct mesh *m, size_t observer, size_t node);

#endif
