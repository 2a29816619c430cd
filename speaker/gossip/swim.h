/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Cluster membership and failure detection using SWIM with the Lifeguard extensions,
 * wire-compatible with hashicorp/memberlist.
 *
 * The engine does no I/O and has no event callbacks. After any input, drain swim_next_output(), and
 * call swim_tick() at swim_deadline(). Times are monotonic.
 *
 * Not implemented: local node metadata, user messages (received ones are reported as drops) and
 * protocol version 1.
 */
#ifndef GOSSIP_SWIM_H
#define GOSSIP_SWIM_H

#include <stddef.h>
#include <stdint.h>

#include "metallb/buf.h"
#include "metallb/clock.h"
#include "metallb/ip.h"
#include "metallb/speaker_settings.h"
#include "speaker/gossip/framing.h"
#include "speaker/gossip/message.h"
#include "speaker/gossip/seal.h"

#define SWIM_NAME_MAX     255   /* bytes of a member's name */
#define SWIM_META_MAX     512   /* bytes of a member's metadata */
#define SWIM_MEMBERS_MAX  20000 /* tracked members, including dead ones */
#define SWIM_RELAYS_MAX   1024  /* concurrent indirect pings on behalf of other members */
#define SWIM_PING_TIMEOUT (500 * USEC_PER_MSEC) /* TCP timeout of swim_ping() */
/* Push/pulls are rejected while this many replies are being written. */
#define SWIM_STREAMS_MAX 128

/* memberlist's settings under memberlist's names; times in microseconds. */
struct swim_config {
	char name[SWIM_NAME_MAX + 1];
	struct ip addr; /* bind and advertise address; swim_new() needs a specific one */
	uint16_t port;  /* bound and advertised */
	struct gsp_keyring keyring;
	uint8_t delegate_vsn[3]; /* delegate protocol version: min, max, current; normally all 0 */
	usec_t tcp_timeout, probe_interval, probe_timeout, gossip_interval, push_pull_interval,
		gossip_to_the_dead;
	unsigned indirect_checks, retransmit_mult, suspicion_mult, suspicion_max_mult,
		awareness_max, gossip_nodes;
	size_t udp_buffer; /* maximum packet size in bytes */
	bool compression, verify_incoming, verify_outgoing, tcp_pings;
};

/* Returns memberlist's LAN defaults. The caller must set the name and address. */
struct swim_config swim_config_lan(void);
/* Returns memberlist's WAN defaults. The caller must set the name and address. */
struct swim_config swim_config_wan(void);

struct swim;

/* Creates an engine with this node as its only member. Copies `cfg` and borrows `random`. */
struct swim *swim_new(const struct swim_config *cfg, const struct random_source *random,
		      usec_t now);
/* Frees the engine `s`, which may be NULL. Returns NULL. */
struct swim *swim_free(struct swim *s);

/* ---- inputs ---- */

/* Handles a UDP datagram. `from` and `port` are its source. */
void swim_recv_packet(struct swim *s, usec_t now, const struct ip *from, uint16_t port,
		      const void *data, size_t len);
/*
 * Reports a UDP send error. If the member at `to` is being probed, the probe proceeds to indirect
 * pings immediately.
 */
void swim_send_failed(struct swim *s, usec_t now, const struct ip *to, uint16_t port);
/* Runs expired timers. A call before swim_deadline() is harmless. */
void swim_tick(struct swim *s, usec_t now);
/* Returns the time at which swim_tick() must next be called. */
usec_t swim_deadline(const struct swim *s);
/*
 * Joins a peer's cluster with a push/pull (an exchange of member lists over TCP). The result is
 * reported as SWIM_OUT_JOINED.
 */
void swim_join(struct swim *s, usec_t now, const struct ip *addr, uint16_t port);
/*
 * Pings a speaker, which need not be a member. With `indirect`, also pings through other members
 * and over TCP. Replies are reported as SWIM_OUT_PINGED; a timeout is not reported.
 */
void swim_ping(struct swim *s, usec_t now, const char *name, const struct ip *addr, uint16_t port,
	       bool indirect);
/* Marks a member as suspect and gossips the suspicion, which the member can refute. */
void swim_suspect(struct swim *s, usec_t now, const char *name);
/* Starts a graceful leave by gossiping that this node is leaving the cluster. */
void swim_leave(struct swim *s, usec_t now);
/* Reports whether the leave message was fully retransmitted, or no live member remains. */
bool swim_has_left(const struct swim *s);
/* Replaces the key ring with a copy of `ring`, for key rotation. */
void swim_set_keyring(struct swim *s, const struct gsp_keyring *ring);

/* ---- streams ---- */

enum swim_stream_action {
	SWIM_STREAM_MORE,  /* incomplete: keep reading */
	SWIM_STREAM_REPLY, /* complete: write `reply` (maybe empty) and close */
	SWIM_STREAM_CLOSE, /* close, after writing the error message in `reply`, if any */
};

/*
 * Handles an incoming connection; `data` holds all bytes received so far. `framing` is the
 * connection's zero-initialized parser state. `busy` is the number of replies being written.
 */
enum swim_stream_action swim_stream_accepted(struct swim *s, usec_t now,
					     struct gsp_framing *framing, const void *data,
					     size_t len, unsigned busy, struct buf *reply);
/*
 * Handles the response to SWIM_OUT_DIAL `id`; `data` holds all bytes received so far. Set `eof` if
 * the connection failed, timed out or closed. Returns SWIM_STREAM_MORE to keep the connection open.
 */
enum swim_stream_action swim_stream_response(struct swim *s, usec_t now, uint32_t id,
					     const void *data, size_t len, bool eof);

/* ---- outputs ---- */

enum swim_output_type {
	SWIM_OUT_PACKET,   /* Send `data` to `addr` and `port` over UDP. */
	SWIM_OUT_DIAL,     /* Send `data` over TCP; pass the response to swim_stream_response(). */
	SWIM_OUT_JOIN,     /* A member joined or rejoined. */
	SWIM_OUT_LEAVE,    /* A member is dead or has left. */
	SWIM_OUT_UPDATE,   /* A member's suspect state, metadata or udp_blocked changed. */
	SWIM_OUT_CONFLICT, /* Another address claims the member's name. */
	SWIM_OUT_JOINED,   /* swim_join() finished; `reason` is NULL or the error. */
	SWIM_OUT_PINGED,   /* `name` acknowledged a swim_ping(). */
	SWIM_OUT_DROP,     /* A message was dropped; `reason` is a stable reason string. */
};

struct swim_output {
	enum swim_output_type type;
	struct ip addr;
	uint16_t port;
	uint32_t id;
	usec_t deadline;              /* for SWIM_OUT_DIAL */
	struct buf data;              /* The caller frees it with buf_fini(). */
	char name[SWIM_NAME_MAX + 1]; /* the member that an event refers to */
	const char *reason;           /* static text */
};

/* Dequeues the next output. Returns false if there is none. */
bool swim_next_output(struct swim *s, struct swim_output *out);

/* ---- state ---- */

struct swim_member {
	const char *name;
	struct ip addr;
	uint16_t port;
	enum gsp_state state;
	uint32_t incarnation;
	bool udp_blocked; /* The member replies to pings only over TCP. */
};

/*
 * Stores the member at index `i` in *out; the order is arbitrary. Returns false if `i` is out of
 * range. out->name is valid until the next input to the engine.
 */
bool swim_member_at(const struct swim *s, size_t i, struct swim_member *out);
/* Gets a member by name. Returns false if no member has that name. */
bool swim_member_find(const struct swim *s, const char *name, struct swim_member *out);
/* Reports whether a member is alive or suspect. MetalLB treats both as usable. */
bool swim_member_is_usable(const struct swim *s, const char *name);
/*
 * Returns this node's health score (memberlist's "awareness"). 0 is healthy. The score rises when
 * this node seems to be missing messages, which gives probes more time to complete.
 */
unsigned swim_health_score(const struct swim *s);

/*
 * Returns the minimum time before a suspect member is declared dead in a cluster of `n` members.
 * `interval` is the probe interval.
 */
usec_t swim_suspicion_min(unsigned mult, size_t n, usec_t interval);
/*
 * Returns the time before a suspect member is declared dead. The time falls from `max` to `min` as
 * the number of confirmations from other members approaches `k`.
 */
usec_t swim_suspicion_timeout(usec_t min, usec_t max, unsigned confirmations, unsigned k);
/* Returns how many times each broadcast is transmitted in a cluster of `n` members. */
unsigned swim_retransmit_limit(unsigned mult, size_t n);
/* Returns the multiplier for push_pull_interval in a cluster of `n` members. */
unsigned swim_push_pull_scale(size_t n);

#endif
