/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Internals of the membership engine, shared only by swim*.c.
 *
 *   swim.c        lifecycle, timers, outputs, packet handling
 *   swim_keys.c   per-peer key selection
 *   swim_state.c  member list, state transitions, refutation, suspicion timers
 *   swim_probe.c  failure detection: direct, indirect and TCP pings
 *   swim_queue.c  the broadcast queue and gossip
 *   swim_stream.c push/pull and other TCP messages
 */
#ifndef GOSSIP_SWIM_PRIVATE_H
#define GOSSIP_SWIM_PRIVATE_H

#include "metallb/list.h"
#include "metallb/table.h"
#include "speaker/gossip/peer_keys.h"
#include "speaker/gossip/swim.h"

#define SUSPICION_CONFIRM_MAX 8 /* cap on the confirmations counted for a suspicion */

struct member {
	/* Fields read for every message, grouped for cache locality. */
	uint32_t incarnation;
	enum gsp_state state;
	uint16_t port, meta_len;
	uint8_t addr_len;
	uint8_t tcp_only; /* consecutive probes that succeeded only over TCP */
	uint8_t addr[16]; /* in wire format */
	uint8_t vsn[GSP_VSN_LEN];
	uint8_t *meta;  /* NULL is encoded as nil, which differs from empty */
	usec_t changed; /* when the state last changed */
	/* The suspicion timer, used only while the member is suspect. */
	struct list suspects; /* in swim.suspects */
	usec_t suspect_since, suspect_min, suspect_max, suspect_deadline;
	unsigned suspect_k;
	/* accusers[0] is the member that raised the suspicion; the others confirmed it. */
	char *accusers[SUSPICION_CONFIRM_MAX + 1];
	unsigned n_accusers;
	char name[];
};

struct broadcast {
	unsigned transmits;
	uint64_t id;
	struct buf msg;
	char name[];
};

struct relay {
	uint32_t seq_no, req_seq_no;
	struct ip addr;
	uint16_t port;
	bool nack;
	usec_t deadline;
};

struct probe {
	bool active, indirect;
	char target[SWIM_NAME_MAX + 1];
	uint32_t seq_no, incarnation, tcp_id; /* tcp_id is 0 if no TCP ping was started */
	usec_t started, timeout_at, ends_at;
	unsigned nacks_expected, nacks;
	bool send_failed, tcp_ok;
};

/* A pending swim_ping(). */
struct ping {
	uint32_t seq_no;
	char *name; /* NULL: the slot is free */
};

struct dial {
	uint32_t id;
	bool ping, join;
	uint32_t seq_no;
	size_t key, tries; /* current key index and attempt count; `msg` is kept for retries */
	struct buf msg;
	struct gsp_framing framing; /* parser state of the response */
	struct ip addr;
	uint16_t port;
	usec_t deadline;
};

#define DIALS_MAX    64
#define PINGS_MAX    256 /* pending swim_ping() calls */
#define TCP_ONLY_MAX 3   /* consecutive TCP-only probes after which UDP counts as blocked */

struct swim {
	struct swim_config cfg;
	const struct random_source *random;
	struct table by_name;    /* struct member */
	struct member **members; /* the probe list, in random order, self included */
	size_t n_members, cap_members, probe_at;
	struct list suspects;
	usec_t suspects_due; /* lower bound on the next suspicion timeout */
	struct member *self;
	uint32_t incarnation, seq_no, next_dial;
	unsigned awareness;
	bool leaving;
	struct table peers; /* struct gsp_peer_keys by address, while there is more than one key */

	struct broadcast **queue; /* sorted by transmit priority */
	size_t n_queue, cap_queue;
	struct table queued_by_name; /* the queued broadcasts by member name */
	uint64_t next_broadcast;

	usec_t next_gossip, next_probe, next_push_pull;
	struct probe probe;
	struct relay *relays;
	size_t n_relays, cap_relays;
	struct ping pings[PINGS_MAX]; /* ring buffer */
	size_t next_ping;
	struct dial dials[DIALS_MAX];
	size_t n_dials;

	struct swim_output *out; /* FIFO with head out_at and tail n_out */
	size_t n_out, cap_out, out_at;
	struct swim_output overflow; /* absorbs outputs when the queue is full */
};

/* swim.c */
/* Queues an output for the caller to fill in. Never returns NULL, even if the queue is full. */
struct swim_output *swim_add_output(struct swim *s, enum swim_output_type type);
/* Queues an event about the member `name`. */
void swim_event(struct swim *s, enum swim_output_type type, const char *name);
/* Queues a SWIM_OUT_DROP event. `reason` must be a static string. */
void swim_drop(struct swim *s, const char *reason);
/*
 * Compresses, encrypts and queues a packet. Adds a CRC if the recipient `to` is not NULL
 * and supports CRCs.
 */
void swim_send(struct swim *s, const struct ip *addr, uint16_t port, const struct member *to,
	       const struct buf *msg);
/* Like swim_send(), but piggybacks as many broadcasts as fit. Adds no CRC, as in memberlist. */
void swim_send_with_gossip(struct swim *s, const struct ip *addr, uint16_t port, struct buf *msg);
/* Returns a byte string that points to the C string `s`. */
struct gsp_bytes swim_text(const char *s);
/* Converts a wire-format address. Returns false unless the address has 4 or 16 bytes. */
bool swim_addr(const uint8_t *p, size_t n, struct ip *ip);
/* Returns the member's IP address. */
struct ip swim_member_addr(const struct member *m);
/* Returns the highest protocol version that the member supports. */
unsigned swim_pmax(const struct member *m);
/* Returns a new sequence number for a ping. */
uint32_t swim_next_seq(struct swim *s);
/* Returns the bytes that encryption adds to a packet. */
size_t swim_seal_overhead(const struct swim *s);

/* swim_keys.c */
/* Like gsp_open() with the engine's key ring. The matching key is no longer dormant afterward. */
const char *swim_open(struct swim *s, const void *blob, size_t len, const void *aad, size_t aad_len,
		      struct buf *plain, size_t *key);
/* Records that a message from this address was decrypted with the key at this index. */
void swim_record_key(struct swim *s, const struct ip *from, size_t key);
/* Resets a peer's key state, because the peer may have restarted with different keys. */
void swim_reset_keys(struct swim *s, const struct ip *peer);
/* Clears the record of which encryption keys each peer has used. */
void swim_reset_all_keys(struct swim *s);
/* Returns the index of the key to use for a TCP connection to this address. */
size_t swim_stream_key(const struct swim *s, const struct ip *to);
/* Queues one copy of the packet for each key that gsp_peer_next_keys() selects. */
void swim_seal_and_send(struct swim *s, const struct ip *to, uint16_t port,
			const struct buf *plain);

/* swim_state.c */
bool swim_is_self(const struct swim *s, struct gsp_bytes name);
/* Applies an alive message to the member list. `own` marks this node's initial announcement. */
void swim_apply_alive(struct swim *s, usec_t now, const struct gsp_msg *m, bool own);
/* Applies a message in which the member `from` suspects that `node` has failed. */
void swim_apply_suspect(struct swim *s, usec_t now, struct gsp_bytes node, uint32_t incarnation,
			struct gsp_bytes from);
/*
 * Applies a message in which the member `from` declares `node` dead. If both names are equal,
 * `node` has left gracefully.
 */
void swim_apply_dead(struct swim *s, usec_t now, struct gsp_bytes node, uint32_t incarnation,
		     struct gsp_bytes from);
/* Adds this node to the member list and broadcasts its first alive message. */
void swim_announce_self(struct swim *s, usec_t now);
/* Declares dead every suspect member whose suspicion timer has expired. */
void swim_check_suspects(struct swim *s, usec_t now);
/* Removes expired dead and departed members, and shuffles the probe list. */
void swim_reap(struct swim *s, usec_t now);
/* Frees a member. The caller must remove the member from s->members. */
void swim_member_free(struct swim *s, struct member *m);
/*
 * Fills *out with the member's fields, for an alive message or a state sync. The byte strings in
 * *out point into `m`.
 */
void swim_describe(const struct member *m, struct gsp_msg *out);

/* swim_probe.c */
/* Starts probing the next member, unless a probe is in progress. */
void swim_probe_start(struct swim *s, usec_t now);
/* Handles timeouts of the current probe and of pings relayed for other members. */
void swim_probe_tick(struct swim *s, usec_t now);
/* Returns the time at which swim_probe_tick() is next due, or USEC_NEVER. */
usec_t swim_probe_deadline(const struct swim *s);
/* Replies to a UDP ping with an ack, unless the ping names another node. */
void swim_on_ping(struct swim *s, const struct ip *from, uint16_t port, const struct gsp_msg *m);
/* Pings the target named in `m` on behalf of the member that sent `m`. */
void swim_on_indirect_ping(struct swim *s, usec_t now, const struct ip *from, uint16_t port,
			   const struct gsp_msg *m);
/* Completes the relayed ping, probe or swim_ping() whose sequence number is `seq_no`. */
void swim_on_ack(struct swim *s, usec_t now, uint32_t seq_no);
/* Counts a nack: a relaying member's report that the probe target did not reply. */
void swim_on_nack(struct swim *s, uint32_t seq_no);
/* Records the result of a TCP ping. `ok` means that the target replied with an ack. */
void swim_probe_tcp_done(struct swim *s, const struct dial *d, bool ok);
/* Frees the state of all pending swim_ping() calls. */
void swim_pings_free(struct swim *s);

/* swim_queue.c */
/* Queues a message about a member, replacing any queued message about the same member. */
void swim_broadcast(struct swim *s, const char *name, enum gsp_type type, const struct gsp_msg *m);
/*
 * Selects up to `max` broadcasts that fit in `budget` bytes, at `overhead` extra bytes each, and
 * counts them as transmitted. Returns the number selected. `parts` point into `mem`.
 */
size_t swim_take_broadcasts(struct swim *s, size_t budget, size_t overhead, struct gsp_bytes *parts,
			    size_t max, struct buf *mem);
/* Sends queued broadcasts to up to cfg.gossip_nodes random members. */
void swim_gossip(struct swim *s, usec_t now);
/* Frees the broadcast queue and its messages. */
void swim_queue_free(struct swim *s);
/* Reports whether a broadcast about the member `name` is queued. */
bool swim_is_queued(const struct swim *s, const char *name);
typedef bool (*swim_filter)(const struct swim *s, const struct member *m, const void *arg);
/* Picks up to `k` distinct random members that pass the filter. Returns the number picked. */
size_t swim_pick(struct swim *s, size_t k, swim_filter ok, const void *arg, struct member **out);

/* swim_stream.c */
/* Starts an exchange of member lists over TCP with one random live member. */
void swim_push_pull(struct swim *s, usec_t now);
/*
 * Requests a TCP exchange for the plaintext `msg`. Returns the ID of the exchange, or 0 if too many
 * exchanges are pending.
 */
uint32_t swim_dial(struct swim *s, const struct ip *addr, uint16_t port, usec_t deadline,
		   const struct dial *kind, const struct buf *msg);

#endif
