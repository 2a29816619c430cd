/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Encodes and decodes BFD control packets (RFC 5880 section 4.1). No I/O. Authentication sections
 * are neither written nor parsed; only the A bit is decoded.
 */
#ifndef BFD_PACKET_H
#define BFD_PACKET_H

#include <stddef.h>
#include <stdint.h>

#define BFD_VERSION      1
#define BFD_PACKET_LEN   24
#define BFD_AUTH_LEN_MIN 2 /* minimum length of an authentication section */

enum bfd_state { BFD_ADMIN_DOWN, BFD_DOWN, BFD_INIT, BFD_UP, BFD_STATE_COUNT };

enum bfd_diag {
	BFD_DIAG_NONE,
	BFD_DIAG_EXPIRED,
	BFD_DIAG_ECHO_FAILED,
	BFD_DIAG_NEIGHBOR_DOWN,
	BFD_DIAG_FORWARDING_RESET,
	BFD_DIAG_PATH_DOWN,
	BFD_DIAG_CONCATENATED_DOWN,
	BFD_DIAG_ADMIN_DOWN,
	BFD_DIAG_REVERSE_DOWN,
	BFD_DIAG_COUNT
};

struct bfd_packet {
	uint8_t diag; /* 5 bits */
	enum bfd_state state;
	bool poll, final, independent, auth, demand;
	uint8_t mult;
	uint32_t my_discr, your_discr;
	uint32_t min_tx, min_rx, min_echo_rx; /* microseconds */
};

/*
 * Decodes a packet and runs the session-independent checks of RFC 5880 section 6.8.6. Returns NULL
 * or a static drop reason.
 */
[[nodiscard]] const char *bfd_packet_decode(const void *data, size_t len, struct bfd_packet *pkt);
/* Encodes a packet. pkt->auth must be false. */
void bfd_packet_encode(const struct bfd_packet *pkt, uint8_t out[BFD_PACKET_LEN]);

const char *bfd_state_format(enum bfd_state state); /* "admin-down" "down" "init" "up" */
/* Returns the name of a diagnostic code as a static string. Accepts unknown codes. */
const char *bfd_diag_format(uint8_t diag);

#endif
