/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Selects the encryption key for each peer during key rotation. No I/O.
 *
 * An updated Secret reaches the nodes minutes apart, and MetalLB speakers load their key only at
 * startup. Messages therefore use the newest key that the peer has used. Occasionally, a copy is
 * also sent with the primary key; a peer that has that key replies with it, and both sides switch.
 * Until a peer's first message arrives, every packet to that peer is sent once per key that is not
 * dormant.
 */
#ifndef GOSSIP_PEER_KEYS_H
#define GOSSIP_PEER_KEYS_H

#include "speaker/gossip/seal.h"

/*
 * Tracks which keys one peer has used. Must be zeroed initially and whenever the key ring changes.
 */
struct gsp_peer_keys {
	uint16_t used; /* Bit i is set if the peer has sent a message encrypted with keys[i]. */
	uint8_t wait, left; /* messages between attempts with the primary key, and until the next */
};
static_assert(GSP_KEYS_MAX <= UINT16_WIDTH);

/* Records that a message from the peer was decrypted with the key at this index. */
void gsp_peer_used(struct gsp_peer_keys *p, size_t key);
/* Returns the index of the newest key that the peer has used, or 0 if it has used none. */
size_t gsp_peer_key(const struct gsp_peer_keys *p, const struct gsp_keyring *ring);
/*
 * Fills `keys` with the encryption keys for the next packet to the peer; the caller sends one copy
 * of the packet per key. Returns the number of keys, or 0 if the key ring is empty.
 */
size_t gsp_peer_next_keys(struct gsp_peer_keys *p, const struct gsp_keyring *ring,
			  const struct gsp_key *keys[GSP_KEYS_MAX]);

#endif
