/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The health engine tracks the state of every node and replicates each speaker's records (status,
 * links, VIP claims, check results) to its peers. Nodes form a ring, ordered by the hash of their
 * names, and each node monitors its neighbors in the ring. See docs/design/failover.md.
 *
 * The engine does no I/O. After any input, drain health_next_output(), and call health_tick() at
 * health_deadline(). Times are monotonic.
 */
#ifndef SPEAKER_HEALTH_HEALTH_H
#define SPEAKER_HEALTH_HEALTH_H

#include "metallb/clock.h"
#include "metallb/table.h"
#include "speaker/health/fsm.h"
#include "speaker/health/wire.h"
#include "speaker/net/frame.h"
#include "speaker/net/timers.h"

/* number of live peers that a node monitors on each side of its position in the ring */
#define HEALTH_NEIGHBORS 2
#define HEALTH_PEERS_MAX 20000 /* equal to the limit on gossip members */
/* memory for one peer's records, in bytes; enough for the claims of about 50,000 VIPs */
#define HEALTH_PEER_QUOTA ((size_t)8 << 20)

/* The next two enums are part of the wire format. A later version may send other values. */
enum node_phase {
	PHASE_NOT_READY = 0,
	PHASE_READY = 1,
	PHASE_SHUTDOWN = 2,
};

enum node_flag {
	/*
	 * The node has a peer that runs MetalLB's speaker or has heartbeats turned off, so all
	 * nodes must use MetalLB's hash election.
	 */
	FLAG_HASH_ELECTION = 1,
	FLAG_NO_NETWORK = 2, /* The Node has the NetworkUnavailable condition. */
	FLAG_FLOW_FORWARDING = 4,
	/*
	 * The speaker got a termination signal that no deletion of its pod explains, so the node's
	 * other pods are probably stopping too.
	 */
	FLAG_NODE_STOPPING = 8,
	FLAG_FORWARDS_ON_DEMAND =
		16, /* The node installs flow forwarding rules when a peer asks for them. */
	FLAG_STRICT_RP_FILTER = 32, /* The interface with the node IP has rp_filter=1. */
};

/* The status that a speaker publishes about its own node, in a RECORD_STATUS record. */
struct node_status {
	enum node_phase phase;
	unsigned faults, flags;
};

enum gossip_state { GOSSIP_NONE, GOSSIP_ALIVE, GOSSIP_SUSPECT, GOSSIP_DEAD, GOSSIP_LEFT };

/*
 * The health of a peer or of this node. Read-only for callers, and valid until the next
 * health_set_members().
 */
struct health_node {
	char *name;
	struct ip addr;
	enum node_state state;
	enum node_event reason; /* the event that caused the last transition */
	usec_t since;           /* the time of the last transition */
	usec_t joined_at;       /* when the node was first seen ready and verified, or 0 */
	usec_t last_reply;
	struct node_status status;
	bool returning; /* The node was Down, and has not been Up or lost its speaker since. */
	bool verified;  /* The node had none of FAULTS_CHECKS when its speaker was last ready. */
	/*
	 * As of its last message, the peer had a backlog of elections, or had records that this
	 * node had not received yet. More claims may therefore follow.
	 */
	bool busy;
	enum gossip_state gossip;
	usec_t left_at;   /* when `gossip` last became GOSSIP_LEFT, or 0 */
	bool watched;     /* The local speaker monitors the node directly, as a ring neighbor. */
	bool udp_blocked; /* The node's heartbeats do not arrive over UDP. */
	bool gossip_blocked;
	/*
	 * The longest time for which the node was unreachable and Down before its speaker returned
	 * without a restart, or 0. Counts only pauses that dropped connections: the node claimed
	 * VIPs, and did not forward flows or outlasted PAUSE_GRACE. For a ring neighbor, the value
	 * is cleared PAUSE_TTL after the last pause.
	 */
	usec_t longest_pause;
	/*
	 * When the node returned from being Down, if that was a pause within PAUSE_GRACE, and the
	 * first for PAUSE_SPACING. Otherwise 0.
	 */
	usec_t resumed_at;
};

/* Reports whether the node's last speaker gave up its VIPs because the node is shutting down. */
static inline bool node_announced_shutdown(const struct health_node *node)
{
	return node->status.phase == PHASE_SHUTDOWN && node->status.flags & FLAG_NODE_STOPPING;
}

/* Returns until when a Down node may only be paused, or 0 if the node is not Down or shut down. */
static inline usec_t node_paused_until(const struct health_node *node)
{
	bool silent = node->state == NODE_DOWN && !node_announced_shutdown(node);

	return silent ? node->since + PAUSE_GRACE : 0;
}

/*
 * Callbacks from the health engine, which may query the engine but must not pass input to it.
 * on_connectivity may be NULL.
 */
struct health_observer {
	void (*on_transition)(void *user, const struct health_node *node, enum node_state from,
			      usec_t now);
	/*
	 * Called when a record of this node or of an active peer changes. An empty value means that
	 * the record was deleted or that the peer is no longer active. Also called for the status,
	 * links, subnets and gateways of a restarting peer, because that peer may still own VIPs.
	 */
	void (*on_record)(void *user, const struct health_node *node, enum record_type type,
			  const char *key, struct rd value);
	/*
	 * Called when the set of monitored peers, their blocked ports or pauses, or the result of
	 * health_is_isolated(), health_is_cut_off() or health_is_resyncing() may have changed.
	 */
	void (*on_connectivity)(void *user);
	void *user;
};

struct health_config {
	const char *name;     /* copied; at most NODE_NAME_MAX bytes */
	usec_t timeout;       /* how long a peer may be silent before it counts as failed */
	usec_t restart_grace; /* how long a peer may stay in NODE_RESTARTING */
	const struct random_source *random;
	struct health_observer observer;
	/*
	 * How long a peer in NODE_RESTARTING may send no heartbeat, if its last ready speaker did
	 * not announce the restart. 0 leaves restart_grace as the only limit.
	 */
	usec_t crash_grace;
};

struct health;

/* Creates a health engine without peers. Copies `cfg`, but borrows cfg->random. */
struct health *health_new(const struct health_config *cfg);
struct health *health_free(struct health *h); /* Accepts and returns NULL. */

/* ---- inputs ---- */

/*
 * Starts monitoring peers from `addr`, this node's IP. Heartbeats are sent only if `keys` is not
 * empty. Call again when the keys change. Before the first call, node states depend only on
 * health_set_members().
 */
void health_start(struct health *h, const struct ip *addr, const struct gsp_keyring *keys,
		  usec_t now);

struct health_member {
	const char *name;
	struct ip addr;
	enum gossip_state gossip;
	bool gossip_tcp_only;
	bool no_heartbeats;    /* The speaker is known not to send heartbeats. */
	struct ip gossip_addr; /* the IP of the gossip member with this name, or IP_NONE */
};

/* Sets the expected peers. An unlisted peer is removed once it is Stopped or Down. */
void health_set_members(struct health *h, const struct health_member *members, size_t n,
			usec_t now);

/* Reports whether a speaker may run on the node `name` at the IP `addr`. */
typedef bool health_admission_fn(void *user, const char *name, const struct ip *addr);

/*
 * Also admits the senders that `admits` accepts; see health_admits(). Removes the current peers
 * that it does not accept, with their records.
 */
void health_set_admission(struct health *h, health_admission_fn *admits, void *user, usec_t now);

/* Where a heartbeat message came from. Exactly one member is set. */
struct health_source {
	struct ip addr;        /* the source of a UDP datagram */
	struct link_peer link; /* the source of an Ethernet frame */
};

/*
 * Handles a received heartbeat message, or relays it if it is addressed to another peer. Returns
 * false if the message could not be authenticated.
 */
bool health_recv(struct health *h, const void *data, size_t len, const struct health_source *from,
		 usec_t now);
/* Handles an ICMP echo reply, which shows that a peer's kernel is alive. */
void health_echo_reply(struct health *h, const struct ip *from, usec_t now);
/* Handles a peer's reply to a gossip ping. */
void health_gossip_ack(struct health *h, const char *name, usec_t now);
/*
 * Polls the peer `name` at the next tick, unless the peer has just replied. Use when
 * unauthenticated traffic, such as ARP, suggests that the peer's state has changed.
 */
void health_poll(struct health *h, const char *name, usec_t now);
/*
 * Notes that the link with the node IP works again. The kernel must now resolve each peer's MAC
 * address again, and can take NEIGHBOR_RETRY to do so. A peer's silence means nothing during that
 * time, so no poll times out and no resync skips a peer.
 */
void health_link_returned(struct health *h, usec_t now);

/* Publishes this node's phase, faults and flags, and updates this node's state accordingly. */
void health_set_status(struct health *h, struct node_status status, usec_t now);
/*
 * Sets whether this node's own link is down or muted. While it is, a peer that returns was probably
 * running all along, and only this node was unreachable. The peer's absence then does not count
 * toward health_node.longest_pause.
 */
void health_set_link_failed(struct health *h, bool failed);
/*
 * Sets whether this node has a backlog of elections. The flag travels with the next messages; a
 * change does not cause a message of its own.
 */
void health_set_busy(struct health *h, bool busy);
/*
 * Starts a resync: an exchange with every peer, in which the peer acknowledges the records that
 * this node has published so far, and this node receives all of the peer's records. The resync
 * stops waiting for a peer after a timeout's worth of requests without progress. The engine also
 * starts a resync by itself whenever the peers may have declared this node down.
 */
void health_resync(struct health *h);
/* Publishes a record, or deletes it if `len` is 0. Key and value total at most RECORD_MAX bytes. */
void health_publish(struct health *h, enum record_type type, const char *key, const void *value,
		    size_t len);
/* Publishes a record that consists only of its key, or deletes the record if `present` is false. */
void health_publish_key(struct health *h, enum record_type type, const char *key, bool present);
/*
 * Starts replacing all of this node's records of one type. Publish the records to keep, then call
 * health_replace_end().
 */
void health_replace_begin(struct health *h, enum record_type type);
/*
 * Deletes this node's records of `type` that have not been published since health_replace_begin().
 */
void health_replace_end(struct health *h, enum record_type type);

/* Queues the heartbeats and polls that are due, and handles peer timeouts. */
void health_tick(struct health *h, usec_t now);

/* Returns when to call health_tick(): 0 if work is pending, or USEC_NEVER if no timer is set. */
usec_t health_deadline(const struct health *h);

/* ---- outputs ---- */

enum health_output_type {
	HEALTH_OUT_UDP,   /* Send `data` to `addr`. */
	HEALTH_OUT_FRAME, /* Send `data` to `link`; with ifindex 0, broadcast it on all links. */
	HEALTH_OUT_ECHO,  /* Send an ICMP echo request to `addr`. */
	HEALTH_OUT_PING,  /* Send a gossip ping to the node that `data` names, at `addr`. */
	HEALTH_OUT_DROP,  /* A message was dropped for `reason`. */
};

struct health_output {
	enum health_output_type type;
	struct ip addr;
	struct link_peer link;
	struct buf data; /* The caller frees the buffer. */
	/*
	 * For HEALTH_OUT_PING: also ping through other gossip members and over TCP. For
	 * HEALTH_OUT_UDP: `addr` is a relay, not the recipient.
	 */
	bool indirect;
	const char *reason;
};

/* Moves the oldest queued output to `out`. Returns false if the queue is empty. */
bool health_next_output(struct health *h, struct health_output *out);

/* ---- queries ---- */

/* Returns the health of this node (borrowed). */
const struct health_node *health_self(const struct health *h);
/* Returns the node called `name`, which may be this node, or NULL if the name is unknown. */
const struct health_node *health_find(const struct health *h, const char *name);
/* Iterates over the peers in ring order, starting after this node. Set *pos to 0 first. */
const struct health_node *health_next_peer(const struct health *h, size_t *pos);

/*
 * Reports whether messages from this node name and IP are accepted. Knowing the encryption key is
 * not enough. The sender must also be a known peer with this IP, pass the function given to
 * health_set_admission(), or be listed by an active peer among its ring neighbors. The last case
 * admits a new node while this node's member list is outdated.
 */
bool health_admits(const struct health *h, const char *name, const struct ip *addr);

/* Returns the number of known peers in any state, excluding this node. */
size_t health_peer_count(const struct health *h);

/* Returns the number of peers in `state`, excluding this node. */
size_t health_state_count(const struct health *h, enum node_state state);

/* Returns the last known value of a record, borrowed until the next input; empty if absent. */
struct rd health_record(const struct health_node *node, enum record_type type, const char *key);
/* Iterates over a node's records of one type. Returns the key, or NULL at the end. */
const char *health_next_record(const struct health_node *node, enum record_type type, size_t *pos,
			       struct rd *value);
/*
 * Returns how many active nodes publish a record with this type and key. `type` must be RECORD_BGP
 * or a later member of enum record_type.
 */
size_t health_count(const struct health *h, enum record_type type, const char *key);

enum quorum { QUORUM_MINORITY, QUORUM_HALF, QUORUM_MAJORITY };

/*
 * Returns whether this node currently reaches a minority, exactly half or a majority of all nodes,
 * counting itself.
 */
enum quorum health_quorum(const struct health *h);
/* Reports whether this node has lost the API server while a peer has not. */
bool health_is_outdated(const struct health *h);
/* Reports whether this node reaches no peer over IP although its peers reach each other. */
bool health_is_isolated(const struct health *h);
/*
 * Reports whether this node has exactly one live peer, and neither gossip nor heartbeats pass both
 * ways over IP between the two.
 */
bool health_is_split_pair(const struct health *h);
/*
 * Reports whether all peers have stopped replying on every path. Becomes true before or when the
 * first peer is declared Down, so that this node can mute its links before it takes a VIP.
 */
bool health_is_cut_off(const struct health *h);
/*
 * Reports whether a neighbor may have declared this node down since the previous call: contact with
 * the neighbor has resumed after a long silence, or this process has been paused for that long.
 * Clears the flag.
 */
bool health_take_interruption(struct health *h);
/*
 * Reports whether a resync is running or about to start. Until it ends, this node may still
 * consider itself the owner of VIPs that a peer has taken over.
 */
bool health_is_resyncing(const struct health *h, usec_t now);
/*
 * Reports whether a resync still waits for a peer that is Down. That peer may have been alive all
 * along, while this node was unreachable.
 */
bool health_is_rejoining(const struct health *h);
/*
 * Reports whether a peer has sent HEARTBEAT_UNHEARD, and no peer has acknowledged a packet of this
 * node since. This node can then receive, but may be unable to send.
 */
bool health_is_unheard(const struct health *h);
/* Returns the failure detection timeout. */
usec_t health_timeout(const struct health *h);

/* Reports whether heartbeats are enabled, which requires a key from health_start(). */
bool health_sends_heartbeats(const struct health *h);
/* Reports whether every responsive peer has acknowledged all of this node's records. */
bool health_is_flushed(const struct health *h);

#endif
