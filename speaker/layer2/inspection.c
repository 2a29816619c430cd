/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/layer2/inspection.h"

#include "speaker/layer2/responder_impl.h"
#include "speaker/net/timers.h"

static bool is_for(const struct inspection_test *t, unsigned ifindex, const struct mac *owner)
{
	return t->owner.ifindex == ifindex && mac_eq(&t->owner.mac, owner);
}

void inspection_start(struct responder *r, const struct link_peer *owner, usec_t now)
{
	struct inspection_test *t, *unused = NULL;
	struct ip ip;

	for (t = r->tests; t < r->tests + INSPECTION_TESTS_MAX; t++) {
		if (!t->running && t->due <= now)
			unused = t;
		else if (is_for(t, owner->ifindex, &owner->mac))
			return;
	}
	if (!unused || !r->peers.find_ipv4)
		return;
	*unused = (struct inspection_test){.owner = *owner, .due = now + INSPECTION_TTL};
	if (r->peers.find_ipv4(r->peers.user, &owner->mac, &ip))
		*unused = (struct inspection_test){*owner, ip, .running = true, .due = now};
}

void inspection_observe(struct responder *r, unsigned ifindex, const struct arp_packet *arp,
			usec_t now)
{
	struct inspection_test *t;

	if (arp->op != ARP_OP_REPLY || !ip_is_unspecified(&arp->target_ip))
		return;
	for (t = r->tests; t < r->tests + INSPECTION_TESTS_MAX; t++) {
		if (!t->running || !is_for(t, ifindex, &arp->sender_mac))
			continue;
		if (mac_is_broadcast(&arp->target_mac))
			*t = (struct inspection_test){.owner = t->owner,
						      .due = now + INSPECTION_TTL};
		else
			t->control_replies++;
	}
}

static void probe_build(const struct inspection_test *t, const struct usable_link *link,
			bool control, struct l2_frame *out)
{
	struct arp_packet probe = {
		.eth_dst = t->owner.mac,
		.eth_src = link->mac,
		.op = ARP_OP_REQUEST,
		.sender_mac = control ? link->mac : mac_broadcast,
		.sender_ip = {IP_V4},
		.target_ip = t->ip,
	};

	*out = (struct l2_frame){link->ifindex, ETHERTYPE_ARP_VALUE, ARP_FRAME_LEN};
	arp_encode(&probe, out->data);
}

bool inspection_output(struct responder *r, usec_t now, struct l2_frame *out)
{
	struct inspection_test *t;

	for (t = r->tests; t < r->tests + INSPECTION_TESTS_MAX; t++) {
		if (!t->running || t->due > now)
			continue;
		const struct usable_link *link = responder_find_link(r, t->owner.ifindex);

		if (!link || !link->arp || t->sent == 2 * INSPECTION_ROUNDS) {
			t->running = false;
			t->blocked = t->control_replies >= INSPECTION_REPLIES_MIN;
			t->due = now + (t->blocked ? INSPECTION_TTL : PROBE_RETRY);
			continue;
		}
		probe_build(t, link, t->sent % 2 == 0, out);
		if (++t->sent % 2 == 0)
			t->due = now + INSPECTION_INTERVAL;
		return true;
	}
	return false;
}

usec_t inspection_deadline(const struct responder *r)
{
	const struct inspection_test *t;
	usec_t first = USEC_NEVER;

	for (t = r->tests; t < r->tests + INSPECTION_TESTS_MAX; t++)
		if (t->running && t->due < first)
			first = t->due;
	return first;
}

const struct link_peer *responder_blocked_next(const struct responder *r, size_t *pos, usec_t now)
{
	while (*pos < INSPECTION_TESTS_MAX) {
		const struct inspection_test *t = &r->tests[(*pos)++];

		if (t->blocked && now < t->due)
			return &t->owner;
	}
	return NULL;
}
