/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sends gratuitous ARP and unsolicited neighbor advertisements: a burst of rounds when a VIP moves
 * to this node or to an interface, and a periodic round because MAC tables and neighbor caches
 * expire. On each interface, a round consists of an ARP request and an ARP reply (hosts differ in
 * which they accept), or of one advertisement to the all-nodes group.
 */
#include <assert.h>

#include "metallb/xalloc.h"
#include "speaker/layer2/arp.h"
#include "speaker/layer2/ndp.h"
#include "speaker/layer2/request.h"
#include "speaker/layer2/responder_impl.h"

void burst_start(struct responder *r, struct responder_vip *addr, usec_t at)
{
	addr->rounds_left = RESPONDER_ROUNDS;
	addr->is_contested = false;
	if (!addr->deadline.pos || addr->deadline.due > at)
		deadlines_set(&r->deadlines, &addr->deadline, at);
}

void burst_cancel(struct responder *r, struct responder_vip *addr)
{
	deadlines_set(&r->deadlines, &addr->deadline, USEC_NEVER);
	if (r->sending == addr)
		r->sending = NULL;
}

void burst_link(struct responder *r, const struct usable_link *link, usec_t now)
{
	table_for_each (&r->addresses, e) {
		struct responder_vip *addr = e->value;

		if (link_has_family(link, addr->ip.family) && address_allows(addr, link) &&
		    addr->announcing)
			burst_start(r, addr, now);
	}
}

void responder_burst_all(struct responder *r, usec_t now, usec_t jitter)
{
	assert(jitter >= 0 && jitter <= 60 * USEC_PER_SEC);
	table_for_each (&r->addresses, e) {
		usec_t wait = jitter ? random_below(r->opt.random, (uint32_t)jitter) : 0;

		if (((struct responder_vip *)e->value)->announcing)
			burst_start(r, e->value, now + wait);
	}
}

void responder_burst(struct responder *r, const struct ip *ip, usec_t now)
{
	struct responder_vip *addr = responder_find_address(r, ip);

	if (addr && addr->announcing)
		burst_start(r, addr, now);
}

/* Returns the claimed VIP's entry if it is time to defend the VIP, and otherwise NULL. */
static struct responder_vip *defense_begin(struct responder *r, const struct address_claim *claim)
{
	struct responder_vip *addr = responder_find_address(r, &claim->ip);

	if (!addr || !addr->announcing || addr->rounds_left > 0 || claim->when < addr->defend_from)
		return NULL; /* A burst in progress already defends the VIP. */
	addr->defend_from = claim->when + RESPONDER_DEFEND_INTERVAL;
	return addr;
}

void responder_defend(struct responder *r, const struct address_claim *claim)
{
	struct responder_vip *addr =
		probes_is_node_mac(r->probes, &claim->mac) ? NULL : defense_begin(r, claim);

	if (!addr)
		return;
	addr->rounds_left = 1;
	deadlines_set(&r->deadlines, &addr->deadline, claim->when);
}

void responder_defend_against_peer(struct responder *r, const struct address_claim *claim)
{
	struct responder_vip *addr = defense_begin(r, claim);

	if (!addr)
		return;
	burst_start(r, addr, claim->when + RESPONDER_PEER_DELAY);
	addr->is_contested = true;
	addr->contender = claim->mac;
}

usec_t responder_deadline(const struct responder *r)
{
	const struct deadline *d = deadlines_first(&r->deadlines);
	const usec_t times[] = {probes_deadline(r->probes), reception_deadline(r),
				inspection_deadline(r)};
	usec_t first = d && !r->held ? d->due : USEC_NEVER;

	if ((r->sending && !r->held) || r->n_requests > 0)
		return 0;
	for (size_t i = 0; i < ARRAY_SIZE(times); i++)
		if (times[i] < first)
			first = times[i];
	return first;
}

/*
 * Rounds the time down to batch the announcements of many VIPs, because each announcement wakes up
 * every node.
 */
static usec_t align_to_batch(usec_t at)
{
	return at - at % RESPONDER_BATCH;
}

/* Finishes a round and schedules the next. */
static void round_done(struct responder *r, struct responder_vip *addr, usec_t now)
{
	usec_t next = USEC_NEVER, interval = r->opt.refresh_interval;

	if (addr->rounds_left > 0)
		addr->rounds_left--;
	if (addr->rounds_left > 0)
		next = align_to_batch(now + RESPONDER_INTERVAL);
	/* The interval is an upper bound, because users derive it from a switch's aging time. */
	if (interval > 0 && next > now + interval) {
		usec_t jitter =
			random_below(r->opt.random, (uint32_t)(interval / 4 / USEC_PER_MSEC));

		next = align_to_batch(now + interval * 3 / 4 + jitter * USEC_PER_MSEC);
	}
	deadlines_set(&r->deadlines, &addr->deadline, next);
	r->sending = NULL;
}

static void arp_fill(const struct usable_link *link, const struct ip *ip, uint16_t op,
		     struct l2_frame *out)
{
	struct arp_packet a = {
		.eth_dst = mac_broadcast,
		.eth_src = link->mac,
		.op = op,
		.sender_mac = link->mac,
		.sender_ip = *ip,
		.target_mac = mac_broadcast,
		.target_ip = *ip,
	};

	out->ethertype = ETHERTYPE_ARP_VALUE;
	out->len = ARP_FRAME_LEN;
	arp_encode(&a, out->data);
}

static void ndp_fill(const struct usable_link *link, const struct ip *ip, struct l2_frame *out)
{
	struct ip all = ndp_all_nodes();
	struct ndp_packet a = {
		.eth_dst = ndp_group_mac(&all),
		.eth_src = link->mac,
		.src = link->link_local,
		.dst = all,
		.type = NDP_ADVERTISE,
		.flags = NDP_FLAG_OVERRIDE,
		.target = *ip,
		.has_lla = true,
		.lla = link->mac,
	};
	size_t n;

	ndp_encode(&a, out->data, &n);
	out->ethertype = ETHERTYPE_IPV6_VALUE;
	out->len = (uint16_t)n;
}

/* Builds the next frame of the current round. Returns false when the round is complete. */
static bool round_next(struct responder *r, struct l2_frame *out)
{
	struct responder_vip *addr = r->sending;
	bool v4 = addr->ip.family == IP_V4;

	for (; r->sending_link < r->n_links; r->sending_link++, r->sending_step = 0) {
		const struct usable_link *link = &r->links[r->sending_link];

		if (r->sending_step == (v4 ? 2 : 1) || !link_has_family(link, addr->ip.family) ||
		    !address_allows(addr, link) || responder_is_muted(r, link->ifindex))
			continue;
		if (v4)
			arp_fill(link, &addr->ip,
				 r->sending_step == 0 ? ARP_OP_REQUEST : ARP_OP_REPLY, out);
		else
			ndp_fill(link, &addr->ip, out);
		out->ifindex = link->ifindex;
		r->sending_step++;
		out->counter = &addr->counts.gratuitous;
		return true;
	}
	return false;
}

static bool request_next(struct responder *r, struct l2_frame *out)
{
	while (r->n_requests > 0) {
		const struct responder_request *q = &r->requests[--r->n_requests];
		const struct usable_link *link =
			l2_request_link(r->links, r->n_links, q->ifindex, &q->to);

		if (!link)
			continue;
		l2_request_build(link, &q->from, &q->to, NULL, out);
		return true;
	}
	return false;
}

/* A busy peer's claim may be on its way, and a defense would then take the VIP from its owner. */
static bool defense_postpone(struct responder *r, struct responder_vip *addr, usec_t now)
{
	addr->is_contested = addr->is_contested && r->peers.is_busy &&
			     r->peers.is_busy(r->peers.user, &addr->contender);
	if (addr->is_contested)
		deadlines_set(&r->deadlines, &addr->deadline, now + RESPONDER_PEER_DELAY);
	return addr->is_contested;
}

bool responder_output(struct responder *r, usec_t now, struct l2_frame *out)
{
	out->counter = NULL;
	r->held = responder_is_held(r, now);
	reception_tick(r, now);
	if (request_next(r, out) || inspection_output(r, now, out) ||
	    probes_output(r->probes, r->links, r->n_links, now, out))
		return true;
	if (r->held)
		return false;
	for (;;) {
		if (!r->sending) {
			struct deadline *d = deadlines_first(&r->deadlines);

			if (!d || d->due > now)
				return false;
			if (defense_postpone(r, (struct responder_vip *)d,
					     now)) /* its first member */
				continue;
			r->sending = (struct responder_vip *)d;
			r->sending_link = 0;
			r->sending_step = 0;
		}
		if (round_next(r, out))
			return true;
		round_done(r, r->sending, now);
	}
}
