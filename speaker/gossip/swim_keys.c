/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tracks the keys that each peer address uses, and encrypts packets accordingly. See peer_keys.h.
 */
#include <assert.h>

#include "metallb/xalloc.h"
#include "speaker/gossip/swim_private.h"

static struct gsp_peer_keys *peer_find(const struct swim *s, const struct ip *addr)
{
	return table_find_n(&s->peers, addr, sizeof(*addr));
}

static struct gsp_peer_keys *peer_add(struct swim *s, const struct ip *addr)
{
	struct gsp_peer_keys *p = xcalloc(1, sizeof(*p));

	if (table_count(&s->peers) >= SWIM_MEMBERS_MAX)
		swim_reset_all_keys(s); /* The keys of live peers are soon relearned. */
	table_set_n(&s->peers, addr, sizeof(*addr), p);
	return p;
}

const char *swim_open(struct swim *s, const void *blob, size_t len, const void *aad, size_t aad_len,
		      struct buf *plain, size_t *key)
{
	const char *reason = gsp_open(&s->cfg.keyring, blob, len, aad, aad_len, plain, key);

	if (!reason)
		s->cfg.keyring.keys[*key].dormant = false;
	return reason;
}

void swim_record_key(struct swim *s, const struct ip *from, size_t key)
{
	struct gsp_peer_keys *p;

	if (s->cfg.keyring.n < 2)
		return;
	p = peer_find(s, from);
	gsp_peer_used(p ? p : peer_add(s, from), key);
}

void swim_reset_keys(struct swim *s, const struct ip *peer)
{
	free(table_del_n(&s->peers, peer, sizeof(*peer)));
}

void swim_reset_all_keys(struct swim *s)
{
	table_for_each (&s->peers, e)
		free(e->value);
	table_fini(&s->peers);
}

void swim_set_keyring(struct swim *s, const struct gsp_keyring *ring)
{
	s->cfg.keyring = *ring;
	swim_reset_all_keys(s);
}

size_t swim_stream_key(const struct swim *s, const struct ip *to)
{
	const struct gsp_peer_keys *p = peer_find(s, to);

	return p ? gsp_peer_key(p, &s->cfg.keyring) : 0;
}

/* Queues a packet, unencrypted if `key` is NULL. */
static void packet_add(struct swim *s, const struct ip *to, uint16_t port,
		       const struct gsp_key *key, const struct buf *plain)
{
	struct swim_output *o = swim_add_output(s, SWIM_OUT_PACKET);

	o->addr = *to;
	o->port = port;
	if (key) {
		bool ok = gsp_seal(key, 1, s->random, plain->data, plain->len, NULL, 0, &o->data);
		assert(ok); /* keys were checked when they entered the ring */
	} else {
		buf_add(&o->data, plain->data, plain->len);
	}
}

void swim_seal_and_send(struct swim *s, const struct ip *to, uint16_t port, const struct buf *plain)
{
	struct gsp_peer_keys unknown_peer = {0}, *p = peer_find(s, to);
	const struct gsp_key *keys[GSP_KEYS_MAX];
	size_t n = gsp_peer_next_keys(p ? p : &unknown_peer, &s->cfg.keyring, keys);

	if (n == 0 || !s->cfg.verify_outgoing) {
		packet_add(s, to, port, NULL, plain);
		return;
	}
	for (size_t i = 0; i < n; i++)
		packet_add(s, to, port, keys[i], plain);
}
