/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzes heartbeat handling. The input is a sequence of steps: a flags byte, a delay byte, a 16-bit
 * length and the plaintext of a heartbeat. A heartbeat that decodes is encrypted and sent to a
 * node, and every consumer of heartbeat records reads the result. The health engines must neither
 * busy-loop nor flood the network, and must detect the sender's failure afterward.
 */
#include <stdlib.h>

#include "speaker/health/link_state.h"
#include "speaker/health/private.h"
#include "speaker/health/report.h"
#include "speaker/owner/owner.h"
#include "tests/sim/mesh.h"

#define STEPS_MAX 16

enum step_flag {
	STEP_NEW_ASSOCIATION =
		1, /* Keep the message's association, and answer the challenge for it. */
	STEP_OWN_COUNTERS = 2, /* Keep the message's counter and record positions. */
	STEP_ETHERNET = 4,
	STEP_ECHO_REPLY = 8,
	STEP_RELAY = 16, /* Address the message to node 2. */
};

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static struct fitness assess(void *user, const char *name)
{
	return (struct fitness){health_find(user, name) ? PRESENCE_ACTIVE : PRESENCE_NONE};
}

static void records_read(struct health *h, const struct health_node *peer, usec_t now)
{
	struct candidate nodes[] = {{health_self(h)->name}, {peer->name}};
	struct vip_input in = {.self = nodes[0].node, .election = {nodes, 2, NULL, assess, h}};
	struct vip vip = {.ip = {IP_V4, {192, 0, 2, 1}}};
	uint8_t claim[VIP_CLAIM_MAX];
	struct buf text = {0};
	struct mac mac = {0};
	const char *link;
	struct rd value;

	link_state_for_vip(h, peer, &vip.ip, NULL, &link);
	link_state_peer_mac(h, peer, "eth0", &mac);
	link_state_find_mac(h, &mac);
	health_explain(peer, &text);
	buf_fini(&text);
	for (size_t pos = 0; health_next_record(peer, RECORD_CLAIM, &pos, &value); now += SEC) {
		vip_set_claim(&vip, peer->name, value);
		vip_update(&vip, &in, now);
		vip_encode_claim(&vip, claim);
		if (vip.deadline <= now)
			abort();
	}
	vip_fini(&vip);
}

/* Fills in the fields that the fuzzer cannot guess. */
static void address(struct mesh *m, struct heartbeat *message, uint8_t flags)
{
	const struct mesh_node *to = &m->nodes[flags & STEP_RELAY ? 2 : 0], *from = &m->nodes[1];
	const struct peer *peer = table_find(&m->nodes[0].health->peers, from->name);

	memcpy(message->from, from->name, sizeof(from->name));
	memcpy(message->to, to->name, sizeof(to->name));
	message->from_ip = from->addr;
	message->to_ip = to->addr;
	if (flags & STEP_NEW_ASSOCIATION)
		message->response = peer->association.challenge;
	else
		message->association = peer->association.id;
	if (flags & STEP_OWN_COUNTERS)
		return;
	message->counter = peer->association.counter + 1;
	message->base = 0;
	message->last = message->head = peer->association.applied + 1;
}

/* Delivers the message from node 1 to node 0. */
static void inject(struct mesh *m, struct heartbeat *message, uint8_t flags)
{
	struct health_source source = {m->nodes[1].addr};
	uint8_t records[HEARTBEAT_MAX];
	struct buf sealed = {0};
	struct wire_record r;

	address(m, message, flags);
	struct wr w = wr_init(records, heartbeat_capacity(message));

	while (heartbeat_next_record(&message->records, &r))
		heartbeat_put_record(&w, r.type, r.key, r.value);
	message->records = rd_init(records, wr_len(&w));
	if (flags & STEP_ETHERNET)
		source = (struct health_source){.link = {.ifindex = 1}};
	if (!heartbeat_encode(message, m->nodes[1].keys.keys, &m->random, &sealed) ||
	    !health_recv(m->nodes[0].health, sealed.data, sealed.len, &source, m->now))
		abort();
	buf_fini(&sealed);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	struct mesh *m = mesh_new(3, 3, 1);
	struct health *h = m->nodes[0].health;
	struct rd input = rd_init(data, len);
	struct heartbeat message;

	health_recv(h, data, len, &(struct health_source){m->nodes[1].addr}, m->now);
	m->nodes[1].off = true;
	for (int i = 0; i < STEPS_MAX; i++) {
		uint8_t flags = rd_u8(&input), delay = rd_u8(&input);
		struct rd plain = rd_sub(&input, rd_u16(&input));

		if (input.bad)
			break;
		if (heartbeat_decode(plain.p, rd_left(&plain), &message))
			inject(m, &message, flags);
		if (flags & STEP_ECHO_REPLY)
			health_echo_reply(h, &m->nodes[1].addr, m->now);
		records_read(h, mesh_view(m, 0, 1), m->now);
		mesh_run(m, delay * 2 * MS);
	}
	mesh_run(m, MESH_TIMEOUT); /* An echo reply counts until the current poll ends. */
	mesh_reset_counters(m);
	mesh_run(m, MESH_TIMEOUT + 10 * MS);
	if (mesh_view(m, 0, 1)->state != NODE_DOWN || m->nodes[0].sent > 100)
		abort();
	mesh_free(m);
	return 0;
}
