/* SPDX-License-Identifier: Apache-2.0 */
/*
 * State shared by health.c (members and the ring), detect.c (failure detection), association.c (the
 * message exchange), resync.c (catching up with all peers) and records.c (record storage).
 */
#ifndef SPEAKER_HEALTH_PRIVATE_H
#define SPEAKER_HEALTH_PRIVATE_H

#include "metallb/deadlines.h"
#include "metallb/list.h"
#include "speaker/gossip/peer_keys.h"
#include "speaker/health/health.h"
#include "speaker/net/timers.h"

struct stored_record {
	/* entry in health.log, which lists this node's own records by sequence number */
	struct list in_log;
	uint64_t seq;
	const char *id; /* the type byte followed by the key; owned by the table */
	bool obsolete;  /* records_sweep() will delete the record unless it is stored again. */
	uint16_t len;   /* bytes in `value`; 0 marks a deleted record */
	uint8_t value[];
};

/*
 * The state of the message exchange with one peer. An association is one sequence of a speaker's
 * messages. It has a random ID, which changes when the speaker restarts or compacts its records.
 */
struct association {
	uint64_t id, counter; /* association ID and counter of the peer's last accepted message */
	/*
	 * Replay protection: a new association of the peer must echo `challenge`. This node echoes
	 * the peer's challenge as `response`.
	 */
	uint64_t challenge, response;
	uint64_t applied;     /* We have the peer's records up to this sequence number. */
	uint64_t acked;       /* The peer has our records up to this sequence number. */
	uint64_t sent;        /* Our last message carried the records up to this sequence number. */
	usec_t retransmit_at; /* when to repeat that message unless it is acknowledged */
	bool complete;        /* All records of this association have arrived at least once. */
	struct gsp_peer_keys keys;
	struct link_peer link;
	bool wants_fallback;
	size_t relay; /* position in health.watched of the next relay */
	/*
	 * Consecutive messages of the peer that came only over a fallback path. udp_missed counts
	 * relayed datagrams and Ethernet frames; ip_missed counts only the frames.
	 */
	unsigned udp_missed, ip_missed;
	/*
	 * Consecutive POLL_INTERVALs in which the peer's messages brought none of its outstanding
	 * records; see stall_track().
	 */
	unsigned stalled;
	usec_t stall_counts_at; /* the earliest time at which `stalled` can increase again */
};

/* A series of requests that ends with a reply or a timeout. */
struct poll {
	unsigned sent; /* number of requests sent; 0 if no poll is running */
	/*
	 * How long the peer has not replied. The value advances with each request sent, not with
	 * the clock, so that a stall of this process does not count against the peer.
	 */
	usec_t silence;
	usec_t sent_at;           /* when the last request was sent */
	unsigned without_contact; /* late requests since health.acked_at */
	bool kernel_replied, ping_pending;
};

/* Each election scans links and subnets, so they are stored apart from the many other records. */
enum record_table {
	RECORD_TABLE_LINKS,
	RECORD_TABLE_SUBNETS,
	RECORD_TABLE_OTHER,
	RECORD_TABLE_DELETED, /* the tombstones of all types; empty for peers */
	RECORD_TABLE_COUNT
};

struct peer {
	struct health_node node;
	struct table records[RECORD_TABLE_COUNT]; /* id -> struct stored_record */
	size_t record_bytes;                      /* counts against HEALTH_PEER_QUOTA */
	struct association association;
	struct poll poll;
	struct deadline timer;
	uint64_t ring_position;
	usec_t watched_since, gossip_since;
	/*
	 * The association ID of the peer's last ready speaker. It is 0 if no speaker has been
	 * ready, or if the last ready speaker announced its restart or shutdown. So if a silent
	 * peer has a nonzero value, its speaker has vanished without notice.
	 */
	uint64_t ready_association;
	/* when the first request after the peer's last heartbeat was sent, or 0 */
	usec_t unanswered_since;
	/*
	 * If the peer is Down and may be paused: its last association, and the time of its last
	 * reply.
	 */
	uint64_t paused_association;
	usec_t paused_at;
	usec_t unsteady_until;   /* PAUSE_SPACING after the end of the last pause */
	usec_t pause_expires_at; /* when node.longest_pause is cleared */
	/* how many more requests the resync sends without progress; 0 if it does not wait */
	unsigned resync_requests;
	/*
	 * The earliest time at which another request counts against resync_requests. A peer that
	 * replies gets a new request after each round trip, so without this limit, resync_requests
	 * would reach 0 within milliseconds.
	 */
	usec_t resync_counts_at;
	unsigned gossip_acks; /* gossip ping replies since the peer's last heartbeat */
	bool listed, no_heartbeats, gossip_tcp_only;
	struct ip gossip_addr;
};

struct health {
	struct health_config cfg;
	struct gsp_keyring keys;
	struct peer self;
	struct table peers; /* name -> struct peer */
	struct peer **ring, **watched;
	size_t n_ring, n_watched, n_in_state[NODE_STATE_COUNT];
	struct deadlines timers;
	bool ring_changed;
	health_admission_fn *admits;
	void *admits_user;

	uint64_t association, counter;
	struct list log;
	/*
	 * Sequence numbers of this node's newest record and of the newest record scheduled for
	 * sending.
	 */
	uint64_t head, announced;
	struct table counts; /* record id -> number of publishers */

	usec_t heartbeat_at;
	unsigned broadcasts; /* Ethernet broadcasts attempted in this heartbeat interval */
	unsigned intervals_without_ip;
	/*
	 * peer_has_ip: in this interval, a peer has reported that it reaches a third node over IP.
	 * isolated: see health_is_isolated().
	 */
	bool peer_has_ip, isolated;
	usec_t heard_at;     /* when any peer last replied */
	usec_t acked_at;     /* when a reply last proved that a peer receives this node's packets */
	usec_t resolved_at;  /* See health_link_returned(). */
	usec_t solicited_at; /* when contact_solicit() last requested replies from the neighbors */
	/* See health_is_cut_off() and health_is_unheard(). */
	bool cut_off, unheard;
	bool interrupted; /* See health_take_interruption(). */
	bool link_failed; /* See health_set_link_failed(). */
	bool busy;        /* See health_set_busy(). */

	uint64_t resync_seq; /* the sequence number that the peers must acknowledge */
	size_t n_resyncing;  /* peers for which the resync waits */

	struct health_output *outputs;
	size_t n_outputs, cap_outputs, next_output;
};

/* health.c */

/*
 * Queues an output and returns it for the caller to fill in. The pointer is valid until the next
 * call.
 */
struct health_output *output_add(struct health *h, enum health_output_type type);
/* Returns a random, nonzero 64-bit ID. */
uint64_t random_id(const struct health *h);
/*
 * Finds or adds a peer. Returns NULL for this node's own name or an overlong name, or if adding the
 * peer would exceed HEALTH_PEERS_MAX.
 */
struct peer *peer_get(struct health *h, const char *name, const struct ip *addr, usec_t now);

void peer_set_addr(struct health *h, struct peer *p, const struct ip *addr);

/* Sets a flag that describes connectivity, and notifies the observer if the flag changes. */
void connectivity_set(struct health *h, bool *flag, bool value);

/*
 * Notes a silence after which a neighbor may have declared this node down. Starts a resync, and
 * makes health_take_interruption() return true.
 */
void interruption_note(struct health *h);
/* Reports whether the periodic heartbeats are so late that this node must have been paused. */
bool heartbeats_are_overdue(const struct health *h, usec_t now);

/* detect.c */

/* Passes `event` to the peer's state machine, and notifies the observer if the state changes. */
void peer_event(struct health *h, struct peer *p, enum node_event event, usec_t now);
/*
 * Decodes the node's published status and passes the corresponding event to the node's state
 * machine.
 */
void peer_apply_status(struct health *h, struct peer *p, usec_t now);

/* Returns HEARTBEAT_UNHEARD if the replies of this peer, or of all peers, are late; otherwise 0. */
unsigned peer_unheard_flag(const struct health *h, const struct peer *p);

/* Records that a peer or its kernel has received a recent packet of this node. */
void contact_acknowledged(struct health *h, usec_t now);
/* Records a reply from the peer, ends the running poll and schedules the next poll. */
void peer_replied(struct health *h, struct peer *p, usec_t now);
/* Moves the next poll to the time at which the unacknowledged records are retransmitted. */
void peer_await_ack(struct health *h, struct peer *p);
/*
 * Polls the peer at the next tick. If `confirmed` is set, other nodes have reported the peer as
 * silent, and the poll times out sooner.
 */
void peer_verify(struct health *h, struct peer *p, bool confirmed);

/*
 * Advances the poll of a peer: raises any timeout event that is due, and sends the next request if
 * the poll continues.
 */
void peer_timer(struct health *h, struct peer *p, usec_t now);

/* Updates the peer's state after a change in its gossip membership, and schedules a poll. */
void peer_gossip_changed(struct health *h, struct peer *p, usec_t now);

/* Records that an IP packet arrived from the peer, which shows that this node is not isolated. */
void peer_reached_by_ip(struct health *h, struct peer *p);

/* Reports whether heartbeats are enabled on this node and the peer is presumed to send them too. */
bool peer_expects_heartbeats(const struct health *h, const struct peer *p);

/* association.c */

/*
 * Queues a heartbeat with the records that the peer has not acknowledged. `flags` are enum
 * heartbeat_flag bits. `broadcast` requests an additional, rate-limited Ethernet broadcast.
 */
void association_send(struct health *h, struct peer *p, unsigned flags, bool broadcast, usec_t now);

/* resync.c */

/*
 * Starts or restarts a resync. Peers that are Down take part only if `doubt_down` is set. Set it if
 * this node may have been unreachable itself, because those peers may then be alive.
 */
void resync_begin(struct health *h, bool doubt_down);
/*
 * Advances the resync after a message from the peer has been applied. `before` is the association
 * before that message, and `complete` is set if this node now has all of the peer's records.
 *
 * The wait is extended only if records were transferred, not for every message. A path with a wrong
 * MTU passes small acknowledgments but drops records, and would keep the resync waiting forever.
 */
void resync_peer_replied(struct health *h, struct peer *p, const struct association *before,
			 bool complete, usec_t now);
/* Counts a request to the peer, and stops waiting for the peer after too many without progress. */
void resync_peer_polled(struct health *h, struct peer *p, usec_t now);
/* Stops waiting for the peer. */
void resync_peer_done(struct health *h, struct peer *p);

/* records.c */

/*
 * Stores a record from a peer's message. Returns NULL, or a static string with the reason for
 * dropping the record.
 */
const char *records_accept(struct health *h, struct peer *p, const struct wire_record *r);
/* Marks the node's records of `type` (0: all types) as obsolete until they are stored again. */
void records_mark(struct peer *p, enum record_type type);
/* Deletes the node's records of `type` (0: all types) that are still marked as obsolete. */
void records_sweep(struct health *h, struct peer *p, enum record_type type);
/*
 * Reports all of a peer's records to the observer: as added if `visible` is set, and otherwise as
 * removed.
 */
void records_set_visible(struct health *h, struct peer *p, bool visible);
/*
 * Writes as many of this node's records with sequence numbers above `base` as fit into `w`. Returns
 * the highest sequence number covered.
 */
uint64_t records_write(const struct health *h, uint64_t base, struct wr *w);

/*
 * Frees the tombstones of this node's deleted records if too many have accumulated. Peers then
 * fetch all records again.
 */
void records_compact(struct health *h);

/* Frees all of a node's records without notifying the observer. */
void records_free(struct peer *p);

#endif
