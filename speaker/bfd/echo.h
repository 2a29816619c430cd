/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The echo function of one session (RFC 5880 sections 6.4, 6.8.8 and 6.8.9; RFC 5881 section 4).
 * This node sends self-addressed packets for UDP port 3785 to the peer, whose forwarding plane
 * loops them back. That requires a single hop and addresses that are not link-local. No I/O.
 *
 * Detection counts lost packets instead of elapsed time, so a stalled process causes no false
 * failure. Detection starts once the peer has looped back a packet, and stays enabled across
 * session flaps.
 */
#ifndef BFD_ECHO_H
#define BFD_ECHO_H

#include "metallb/ip.h"
#include "speaker/bfd/session.h"
#include "speaker/net/protocols.h"

#define BFD_ECHO_MAX 72 /* IPv6 and UDP headers plus a 24-byte private payload */

struct bfd_echo {
	bool active, send, ever_received;
	uint32_t sent, received; /* last sequence numbers sent and received */
	uint8_t nonce[8];        /* prevents off-path spoofing */
	usec_t tx_at;            /* USEC_NEVER: not active */
};

/* Initializes an inactive echo function with a random nonce. */
void bfd_echo_init(struct bfd_echo *e, const struct random_source *rnd);
/*
 * Starts or stops echoes based on the session state and the peer's Required Min Echo RX Interval.
 */
void bfd_echo_sync(struct bfd_echo *e, const struct bfd_session *s, usec_t now);
/* Runs the transmit timer. Returns true if Detect Mult consecutive packets were lost. */
[[nodiscard]] bool bfd_echo_tick(struct bfd_echo *e, const struct bfd_session *s, usec_t now,
				 const struct random_source *rnd);
/*
 * Writes an echo packet, including the IP header, to `out`. Returns the packet length in bytes, or
 * 0 if no packet is due.
 */
size_t bfd_echo_output(struct bfd_echo *e, const struct bfd_session *s, const struct ip *local,
		       uint8_t out[BFD_ECHO_MAX]);

/* A decoded echo packet. */
struct bfd_echo_packet {
	struct ip from, to;
	uint32_t discr, seq;
	uint8_t nonce[8];
};
/* Decodes an echo packet, starting at its IP header. Returns NULL or a static drop reason. */
[[nodiscard]] const char *bfd_echo_decode(const void *data, size_t len,
					  struct bfd_echo_packet *pkt);
/*
 * Handles an echo packet that the peer looped back. Returns NULL on success, or a drop reason if
 * the packet has the wrong nonce or an unexpected sequence number.
 */
[[nodiscard]] const char *bfd_echo_recv(struct bfd_echo *e, const struct bfd_echo_packet *pkt);

#endif
