/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Public interface of the BFD engine: takes the paths to monitor and reports their state.
 *
 * Implements asynchronous mode (RFC 5880), single-hop (RFC 5881) and multihop (RFC 5883), over IPv4
 * and IPv6. The echo function is limited to single-hop sessions in the default VRF that do not use
 * link-local addresses. Not implemented: authentication and requesting demand mode.
 *
 * A `struct bfd` belongs to one libev loop. The sessions in a VRF share sockets and therefore a
 * source port, although RFC 5881 section 4 recommends unique ports. Events are delivered from the
 * loop, never from inside a call. Times are monotonic.
 */
#ifndef BFD_BFD_H
#define BFD_BFD_H

#include <limits.h>

#include "metallb/config.h"
#include "metallb/ip.h"
#include "speaker/bfd/session.h"

#define BFD_SESSIONS_MAX 1024
#define BFD_VRF_MAX      16 /* IFNAMSIZ */

/* The monitored path, which uniquely identifies a session. */
struct bfd_path {
	struct ip remote;
	struct ip local;       /* IP_NONE: chosen by the kernel */
	unsigned ifindex;      /* 0: use the routing table; required for link-local addresses */
	char vrf[BFD_VRF_MAX]; /* "": the default VRF */
	bool multihop;
};
/* Reports whether two paths are equal in every field. */
bool bfd_path_eq(const struct bfd_path *a, const struct bfd_path *b);

/* Reports whether two sets of parameters are equal in every field. */
bool bfd_params_eq(const struct bfd_params *a, const struct bfd_params *b);

struct bfd_session_config {
	struct bfd_path path;
	struct bfd_params params;
	uint8_t min_ttl; /* multihop only: packets with a lower TTL are dropped */
	/*
	 * Reverse path check for single-hop sessions: packets must arrive on this ifindex. 0
	 * accepts any interface; BFD_NO_ROUTE means no route to the peer. Set by
	 * bfd_set_sessions().
	 */
	unsigned rpf_ifindex;
};
#define BFD_NO_ROUTE UINT_MAX

/* How this node reaches a peer. */
struct bfd_route {
	struct ip remote; /* the peer's configured or discovered address */
	unsigned ifindex; /* index of the BGPPeer's spec.interface, or 0 */
	bool connected;   /* `remote` is in a directly connected subnet. */
	bool forwarding; /* IP forwarding is enabled, so the peer's echo packets are looped back. */
};

/* Converts a BGPPeer and its BFDProfile to a session configuration, applying FRR's defaults. */
void bfd_session_config_build(const struct config_peer *peer, const struct config_bfd *profile,
			      const struct bfd_route *route, struct bfd_session_config *out);

struct bfd_counters {
	uint64_t received, sent; /* control packets */
	uint64_t echo_received, echo_sent;
	uint64_t up, down; /* transitions to and from Up */
};

struct bfd_session_status {
	const struct bfd_path *path; /* valid until the next call into the BFD engine */
	enum bfd_state state, remote_state;
	usec_t since; /* time of the last state change */
	/* local or remote diagnostic code from when the session last went down */
	uint8_t last_diag;
	usec_t detection_time, tx_interval;
	struct bfd_counters counters;
};

struct bfd_event {
	struct bfd_path path;
	bool up;
	enum bfd_reason reason; /* why the session went down; set only in down events */
	uint8_t diag;
};

typedef void bfd_event_fn(void *user, const struct bfd_event *ev);

struct bfd;
struct ev_loop;
struct links;

/*
 * Creates an engine without sessions. `on_event` is called when a session enters or leaves Up.
 * `links` must outlive the engine.
 */
struct bfd *bfd_new(struct ev_loop *loop, const struct links *links, bfd_event_fn *on_event,
		    void *user);
/* Sends AdminDown to the peers and frees the engine. Accepts and returns NULL. */
struct bfd *bfd_free(struct bfd *b);

/*
 * Replaces the set of sessions; `cfgs` is copied. If a path occurs more than once, the first entry
 * wins. Existing sessions stay up and negotiate new parameters with a Poll Sequence. Removed
 * sessions send AdminDown for a few seconds so that the peer does not detect a path failure.
 */
void bfd_set_sessions(struct bfd *b, const struct bfd_session_config *cfgs, size_t n);
/* Reopens missing or stale sockets. Call it when an interface or address changes. */
void bfd_links_changed(struct bfd *b);
/* Reports whether the IP forwarding sysctl is enabled for the family. */
bool bfd_is_forwarding(enum ip_family family);

/* Returns the number of configured sessions. */
size_t bfd_session_count(const struct bfd *b);
/* Gets the status of session `i`, in configuration order. Requires i < bfd_session_count(). */
void bfd_session_status_at(const struct bfd *b, size_t i, struct bfd_session_status *out);
/* Returns the i-th packet drop reason and stores its count in *n. Returns NULL past the end. */
const char *bfd_drops_at(const struct bfd *b, size_t i, uint64_t *n);

#endif
