/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/gossip/peer_keys.h"

/*
 * Maximum number of packets sent to a peer with an older key between two attempts to use the
 * primary (newest) key. The attempts back off because a peer that lacks the primary key may log
 * every packet that it cannot decrypt.
 */
#define OFFER_WAIT_MAX 64

void gsp_peer_used(struct gsp_peer_keys *p, size_t key)
{
	p->used |= (uint16_t)(1u << key);
}

size_t gsp_peer_key(const struct gsp_peer_keys *p, const struct gsp_keyring *ring)
{
	for (size_t i = 0; i < ring->n; i++)
		if (p->used >> i & 1)
			return i;
	return 0;
}

size_t gsp_peer_next_keys(struct gsp_peer_keys *p, const struct gsp_keyring *ring,
			  const struct gsp_key *keys[GSP_KEYS_MAX])
{
	size_t best = gsp_peer_key(p, ring), n = 0;

	if (!p->used) {
		for (size_t i = 0; i < ring->n; i++)
			if (!ring->keys[i].dormant)
				keys[n++] = &ring->keys[i];
		return n;
	}
	keys[n++] = &ring->keys[best];
	if (best == 0 || (best == 1 && ring->keys[1].hashed)) /* The peer has the newest Secret. */
		return n;
	if (p->left > 0) {
		p->left--;
		return n;
	}
	if (p->wait == 0)
		p->wait = 1;
	else
		p->wait = p->wait < OFFER_WAIT_MAX ? 2 * p->wait : OFFER_WAIT_MAX;
	p->left = p->wait;
	keys[n++] = &ring->keys[0];
	return n;
}
