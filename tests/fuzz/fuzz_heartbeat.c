/*
 * Fuzzes heartbeat handling. The input is the plaintext of a heartbeat. A heartbeat that decodes is
 * sent within an established session, and every consumer of heartbeat records reads the result. The
 * health engines must neither busy-loop nor flood the network.
 */
#include <stdlib.h>

#include "speaker/health/link_state.h"
#include "speaker/health/private.h"
#include "speaker/health/report.h"
#include "speaker/owner/owner.h"
#include "tests/sim/mesh.h"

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
	health_explain(h, peer, &text);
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

/* Sends the message from node 1 to node 0. */
static void inject(struct mesh *m, struct heartbeat *message)
{
	struct mesh_node *to = &m->nodes[0], *from = &m->nodes[1];
	uint8_t records[HEARTBEAT_MAX];
	struct buf sealed = {0};
	struct wire_record r;

	memcpy(message->from, from->name, sizeof(from->name));
	memcpy(message->to, to->name, sizeof(to->name));
	message->from_ip = from->addr;
	message->to_ip = to->addr;
	message->session = from->health->session;
	struct wr w = wr_init(records, heartbeat_capacity(message));

	while (heartbeat_next_record(&message->records, &r))
		heartbeat_put_record(&w, r.type, r.key, r.value);
	message->records = rd_init(records, wr_len(&w));
	if (!heartbeat_encode(message, from->keys.keys, &m->random, &sealed))
		abort();
	health_recv(to->health, sealed.data, sealed.len, &(struct health_source){m->nodes[1].addr},
		    m->now);
	buf_fini(&sealed);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	struct mesh *m = mesh_new(2, 2, 1);
	struct heartbeat message;

	health_recv(m->nodes[0].health, data, len, &(struct health_source){m->nodes[1].addr},
		    m->now);
	if (heartbeat_decode(data, len, &message)) {
		inject(m, &message);
		records_read(m->nodes[0].health, mesh_view(m, 0, 1), m->now);
		m->nodes[1].off = true;
		mesh_run(m, MESH_TIMEOUT + 10 * MS);
		if (mesh_view(m, 0, 1)->state != NODE_DOWN || m->nodes[0].sent > 100)
			abort();
	}
	mesh_free(m);
	return 0;
}
