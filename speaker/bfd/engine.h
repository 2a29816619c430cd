/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Manages all BFD sessions of this node: demultiplexes packets (RFC 5880 section 6.8.6, RFC 5881
 * sections 3 to 5, RFC 5883), schedules transmission, reports state changes, and takes removed
 * sessions administratively down (RFC 5880 section 6.8.16).
 *
 * No I/O. After any input, drain bfd_engine_output() and the event queue.
 */
#ifndef BFD_ENGINE_H
#define BFD_ENGINE_H

#include "metallb/deadlines.h"
#include "metallb/list.h"
#include "metallb/table.h"
#include "speaker/bfd/bfd.h"
#include "speaker/bfd/echo.h"

#define BFD_TTL          255                 /* always sent; required on single-hop packets */
#define BFD_LINGER       (3 * USEC_PER_SEC)  /* how long a removed session sends AdminDown */
#define BFD_START_GAP    (5 * USEC_PER_MSEC) /* between the first packets of new sessions */
#define BFD_DROPS_MAX    24
#define BFD_RPF_INTERVAL (100 * USEC_PER_MSEC) /* minimum time between route lookups */

/* A received control packet with its socket metadata. */
struct bfd_datagram {
	const uint8_t *data;
	size_t len;
	struct ip from, to;
	unsigned ifindex;
	int ttl; /* -1: unknown */
	bool multihop;
	const char *vrf;
};

struct bfd_entry {
	struct list ready; /* in bfd_engine.ready while a packet may be pending */
	struct deadline deadline;
	struct bfd_entry *next_by_remote; /* next entry with the same by_remote key */
	struct bfd_session_config cfg;
	struct bfd_session session;
	struct bfd_echo echo;
	struct ip seen_local;  /* destination address of the peer's last packet */
	unsigned seen_ifindex; /* ingress interface of the peer's last packet */
	struct bfd_counters counters;
	/*
	 * `since` is the time of the last state change. `linger_until` is when a removed session
	 * stops sending AdminDown, or USEC_NEVER while the session is configured.
	 */
	usec_t since, linger_until;
	usec_t rpf_checked_at; /* time of the last route lookup */
	enum bfd_state previous_state;
	uint8_t last_diag;
	bool marked;
};

struct bfd_engine {
	const struct random_source *random;
	struct bfd_entry **desired, **lingering;
	size_t n_desired, n_lingering, cap_lingering;
	struct table by_discr, by_remote;
	struct deadlines deadlines;
	struct list ready;
	struct bfd_event *events;
	size_t n_events, cap_events;
	usec_t next_start;
	struct {
		const char *reason;
		uint64_t n;
	} drops[BFD_DROPS_MAX];
};

/* A packet to be sent. */
struct bfd_send {
	const struct bfd_path *path; /* valid until the next call into the BFD engine */
	bool echo; /* `data` is an IP packet to send to the peer's MAC address on `ifindex`. */
	unsigned ifindex;
	uint8_t data[BFD_ECHO_MAX];
	size_t len;
};

/* Initializes an engine without sessions. `random` must outlive the engine. */
void bfd_engine_init(struct bfd_engine *e, const struct random_source *random);
/* Frees all sessions without notifying the peers. */
void bfd_engine_fini(struct bfd_engine *e);
/* Replaces the set of sessions; see bfd_set_sessions(). Ignores any beyond BFD_SESSIONS_MAX. */
void bfd_engine_set(struct bfd_engine *e, const struct bfd_session_config *cfgs, size_t n,
		    usec_t now);
/*
 * Returns the session for which this packet would fail the reverse path check, or NULL. The route
 * may have changed, so the caller should refresh cfg.rpf_ifindex before calling bfd_engine_recv().
 * A session is returned at most once per BFD_RPF_INTERVAL.
 */
struct bfd_entry *bfd_engine_rpf_mismatch(struct bfd_engine *e, const struct bfd_datagram *d,
					  usec_t now);
/* Handles a control packet. Returns NULL or a static drop reason. Drops are counted. */
const char *bfd_engine_recv(struct bfd_engine *e, const struct bfd_datagram *d, usec_t now);
/* Like bfd_engine_recv(), for an echo packet including its IP header. */
const char *bfd_engine_recv_echo(struct bfd_engine *e, const void *data, size_t len, usec_t now);
/* Runs expired timers. Call it at bfd_engine_deadline(). */
void bfd_engine_tick(struct bfd_engine *e, usec_t now);
/* Returns when the next timer expires, or USEC_NEVER if no timer is running. */
usec_t bfd_engine_deadline(const struct bfd_engine *e);
/* Gets the next packet to send. Returns false if there is none. */
bool bfd_engine_output(struct bfd_engine *e, usec_t now, struct bfd_send *out);

#endif
