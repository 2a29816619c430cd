/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The state machine of one BFD session in asynchronous mode (RFC 5880 section 6.8). No I/O. After
 * any input, drain bfd_session_output(), and call bfd_session_tick() at bfd_session_deadline().
 *
 * Not implemented: authentication and requesting demand mode. Echo packets are handled in echo.h;
 * this module only advertises the echo receive interval and reacts to echo failures.
 */
#ifndef BFD_SESSION_H
#define BFD_SESSION_H

#include "metallb/clock.h"
#include "speaker/bfd/packet.h"

#define BFD_SLOW_TX    1000000u /* minimum transmit interval while not Up, in microseconds */
#define BFD_URGENT_MAX 4        /* maximum triggered (nonperiodic) packets per second */

struct bfd_params {
	uint32_t min_tx, min_rx; /* microseconds, not 0 */
	uint8_t mult;            /* not 0 */
	bool passive;
	uint32_t echo;    /* microseconds between echo packets; 0: none */
	uint32_t echo_rx; /* Required Min Echo RX Interval in microseconds; 0: echo unsupported */
};

enum bfd_reason {
	BFD_REASON_NONE,
	BFD_REASON_EXPIRED,             /* The detection time expired. */
	BFD_REASON_NEIGHBOR_DOWN,       /* The peer signaled Down. */
	BFD_REASON_NEIGHBOR_ADMIN_DOWN, /* The peer signaled AdminDown; not a path failure. */
	BFD_REASON_ADMIN_DOWN,          /* The session was disabled locally. */
	BFD_REASON_ECHO_FAILED,         /* Echo packets were lost. */
	BFD_REASON_COUNT
};
/* Returns a static description of the reason for a state change. */
const char *bfd_reason_format(enum bfd_reason reason);

/* Session state, named after RFC 5880 section 6.8.1 where possible. Read-only for callers. */
struct bfd_session {
	struct bfd_params params;
	enum bfd_state state, remote_state;
	enum bfd_reason reason; /* cause of the last state change */
	uint32_t local_discr, remote_discr;
	uint8_t local_diag, remote_diag, remote_mult;
	bool remote_demand;
	uint32_t remote_min_tx, remote_min_rx, remote_min_echo_rx;

	uint32_t advertised_tx, advertised_rx; /* advertised intervals */
	/*
	 * Intervals in use. During a Poll Sequence, the old values may apply until the peer replies
	 * with the Final bit.
	 */
	uint32_t active_tx, active_rx;
	bool polling; /* Set the Poll bit until a Final arrives. */
	bool gap;     /* Send one packet without Poll before the next Poll Sequence. */

	usec_t last_rx; /* time of the last valid packet; USEC_NEVER if none or expired */
	usec_t tx_at;   /* time of the next periodic packet */
	bool send, send_final;
	usec_t urgent_since;
	unsigned n_urgent;
};

/* Initializes a session in state Down. `discr` is the nonzero local discriminator. */
void bfd_session_init(struct bfd_session *s, const struct bfd_params *params, uint32_t discr,
		      usec_t now);
/* Changes parameters without a session reset. While Up, new intervals start a Poll Sequence. */
void bfd_session_set_params(struct bfd_session *s, const struct bfd_params *params, usec_t now);
/* Enters or leaves AdminDown (RFC 5880 section 6.8.16). */
void bfd_session_set_admin(struct bfd_session *s, bool down, usec_t now);
/* Takes the session down with the diagnostic Echo Function Failed. The session must be Up. */
void bfd_session_echo_failed(struct bfd_session *s, usec_t now);
/* Handles a control packet (RFC 5880 section 6.8.6). Returns NULL or a static drop reason. */
[[nodiscard]] const char *bfd_session_recv(struct bfd_session *s, const struct bfd_packet *pkt,
					   usec_t now, const struct random_source *rnd);
/* Runs the detection and transmit timers. */
void bfd_session_tick(struct bfd_session *s, usec_t now, const struct random_source *rnd);
/* Returns the time of the next tick, or USEC_NEVER if no timer is running. */
usec_t bfd_session_deadline(const struct bfd_session *s);
/* Gets the next packet to send. Returns false if there is none. */
bool bfd_session_output(struct bfd_session *s, usec_t now, struct bfd_packet *pkt);

/* Returns the detection time (RFC 5880 section 6.8.4), or 0 before the peer's first packet. */
usec_t bfd_session_detection_time(const struct bfd_session *s);
/* Returns the negotiated transmit interval, before jitter is subtracted. */
usec_t bfd_session_tx_interval(const struct bfd_session *s);

#endif
