/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Replies to ARP requests (RFC 826) and neighbor solicitations (RFC 4861, sections 7.2.3 and 7.2.4)
 * without allocating memory. A frame in which another host claims one of this node's VIPs gets no
 * reply and is queued for responder_next_address_claim().
 */
#include "speaker/layer2/responder.h"

#include <assert.h>

#include "speaker/layer2/arp.h"
#include "speaker/layer2/ndp.h"
#include "speaker/layer2/responder_impl.h"

const char *responder_result_text(enum responder_result v)
{
	static const char *const text[RESPONDER_RESULT_COUNT] = {
		[RESPONDER_REPLY] = "",
		[RESPONDER_MALFORMED] = "malformed",
		[RESPONDER_NOT_A_REQUEST] = "notARequest",
		[RESPONDER_OTHER_DESTINATION] = "otherDestination",
		[RESPONDER_OTHER_IP] = "otherIP",
		[RESPONDER_OTHER_INTERFACE] = "otherInterface",
		[RESPONDER_NO_SENDER] = "noSender",
		[RESPONDER_OWN] = "own",
		[RESPONDER_CLAIM] = "claim",
		[RESPONDER_MUTED] = "muted",
	};

	assert(v < RESPONDER_RESULT_COUNT);
	return text[v];
}

uint64_t responder_result_count(const struct responder *r, enum responder_result v)
{
	assert(v < RESPONDER_RESULT_COUNT);
	return r->results[v];
}

static bool mac_is_ours(const struct responder *r, const struct mac *mac)
{
	for (size_t i = 0; i < r->n_links; i++)
		if (mac_eq(&r->links[i].mac, mac))
			return true;
	return false;
}

static enum responder_result claim_add(struct responder *r, struct responder_vip *addr,
				       const struct mac *mac, unsigned ifindex, bool is_reply,
				       usec_t now)
{
	/* No client sees the reply to a recheck, so there is nothing to defend against. */
	if (is_reply && probes_is_rechecking(r->probes, &addr->ip))
		return RESPONDER_CLAIM;
	if (r->n_claims < RESPONDER_CLAIMS_MAX)
		r->claims[r->n_claims++] = (struct address_claim){addr->ip, *mac, ifindex, now};
	return RESPONDER_CLAIM;
}

bool responder_next_address_claim(struct responder *r, struct address_claim *out)
{
	if (r->n_claims == 0)
		return false;
	*out = r->claims[0];
	memmove(&r->claims[0], &r->claims[1], --r->n_claims * sizeof(r->claims[0]));
	return true;
}

/* Returns the MAC address to reply with on the link, or NULL. */
static const struct mac *address_mac(const struct responder_vip *addr,
				     const struct usable_link *link)
{
	if (!address_allows(addr, link))
		return NULL;
	for (size_t i = 0; i < addr->entry.n_proxy_macs; i++)
		if (addr->entry.proxy_macs[i].ifindex == link->ifindex)
			return &addr->entry.proxy_macs[i].mac;
	return addr->entry.proxy ? NULL : &link->mac;
}

/* Accounts for a reply with this link and MAC address. */
static void reply_note(struct responder *r, struct responder_vip *addr,
		       const struct link_peer *target, usec_t now, struct l2_frame *reply)
{
	addr->counts.requests++;
	reply->counter = &addr->counts.responses;
	if (addr->entry.proxy)
		inspection_start(r, target, now);
}

/* ---- ARP ---- */

static void arp_reply(const struct usable_link *link, const struct arp_packet *q,
		      const struct mac *mac, struct l2_frame *reply)
{
	struct arp_packet a = {
		.eth_dst = q->sender_mac,
		/*
		 * Use this node's MAC address even as a proxy, because switches learn the source
		 * MAC address.
		 */
		.eth_src = link->mac,
		.op = ARP_OP_REPLY,
		.sender_mac = *mac,
		.sender_ip = q->target_ip,
		.target_mac = q->sender_mac,
		.target_ip = q->sender_ip,
	};

	reply->ifindex = link->ifindex;
	reply->ethertype = ETHERTYPE_ARP_VALUE;
	reply->len = ARP_FRAME_LEN;
	arp_encode(&a, reply->data);
}

static enum probe_frame arp_frame_of(const struct arp_packet *q, bool is_reply)
{
	if (q->op == ARP_OP_REQUEST || ip_eq(&q->sender_ip, &q->target_ip))
		return PROBE_UNPROMPTED;
	/* A host may broadcast its replies (RFC 5227, section 2.6). */
	return is_reply || mac_is_broadcast(&q->eth_dst) ? PROBE_REPLY : PROBE_OVERHEARD;
}

static enum responder_result arp_handle(struct responder *r, const struct usable_link *link,
					const struct arp_packet *q, usec_t now,
					struct l2_frame *reply)
{
	bool is_reply = q->op == ARP_OP_REPLY && mac_eq(&q->eth_dst, &link->mac);
	struct responder_vip *addr;

	if (mac_is_ours(r, &q->sender_mac))
		return RESPONDER_OWN;
	probes_observe(r->probes, &q->sender_ip, &q->sender_mac, link->ifindex,
		       arp_frame_of(q, is_reply), now);
	inspection_observe(r, link->ifindex, q, now);
	addr = responder_find_address(r, &q->sender_ip);
	/* The sender of a gratuitous ARP may be a VIP, which is no witness. */
	reception_observe(r, &(struct link_peer){link->ifindex, q->sender_mac},
			  addr || ip_eq(&q->sender_ip, &q->target_ip) ? NULL : &q->sender_ip,
			  is_reply, now);
	if (addr && address_allows(addr, link))
		return claim_add(r, addr, &q->sender_mac, link->ifindex, is_reply, now);
	if (q->op != ARP_OP_REQUEST)
		return RESPONDER_NOT_A_REQUEST;
	if (!mac_is_broadcast(&q->eth_dst) && !mac_eq(&q->eth_dst, &link->mac))
		return RESPONDER_OTHER_DESTINATION;
	addr = responder_find_address(r, &q->target_ip);
	if (!addr)
		return RESPONDER_OTHER_IP;
	const struct mac *mac = address_mac(addr, link);

	if (!mac)
		return RESPONDER_OTHER_INTERFACE;
	if (responder_is_muted(r, link->ifindex))
		return RESPONDER_MUTED;
	reply_note(r, addr, &(struct link_peer){link->ifindex, *mac}, now, reply);
	arp_reply(link, q, mac, reply);
	return RESPONDER_REPLY;
}

enum responder_result responder_recv_arp(struct responder *r, unsigned ifindex, const void *frame,
					 size_t len, usec_t now, struct l2_frame *reply)
{
	const struct usable_link *link = responder_find_link(r, ifindex);
	struct arp_packet q;
	enum responder_result v;

	if (!link || !link->arp)
		v = RESPONDER_OTHER_INTERFACE;
	else if (arp_decode(&q, frame, len))
		v = RESPONDER_MALFORMED;
	else
		v = arp_handle(r, link, &q, now, reply);
	r->results[v]++;
	return v;
}

/* ---- NDP ---- */

/*
 * Builds the neighbor advertisement that replies to a solicitation. The reply to a duplicate
 * address detection probe (source ::) goes to the all-nodes group. Other replies use the VIP as
 * their source, as a host would, because tools such as ndisc6 ignore a reply for a global address
 * that comes from a link-local one.
 */
static void ndp_reply(const struct usable_link *link, const struct ndp_packet *q,
		      const struct mac *mac, struct l2_frame *reply)
{
	bool probe = ip_is_unspecified(&q->src);
	struct ip all = ndp_all_nodes();
	struct ndp_packet a = {
		.eth_dst = probe ? ndp_group_mac(&all) : q->lla,
		.eth_src = link->mac,
		.src = probe ? link->link_local : q->target,
		.dst = probe ? all : q->src,
		.type = NDP_ADVERTISE,
		.flags = probe ? NDP_FLAG_OVERRIDE : NDP_FLAG_SOLICITED,
		.target = q->target,
		.has_lla = true,
		.lla = *mac,
	};
	size_t n;

	ndp_encode(&a, reply->data, &n);
	reply->ifindex = link->ifindex;
	reply->ethertype = ETHERTYPE_IPV6_VALUE;
	reply->len = (uint16_t)n;
}

static enum responder_result ndp_handle(struct responder *r, const struct usable_link *link,
					const struct ndp_packet *q, usec_t now,
					struct l2_frame *reply)
{
	struct responder_vip *addr = responder_find_address(r, &q->target);
	bool on_this_link = addr && address_allows(addr, link);
	bool is_reply = q->type == NDP_ADVERTISE && q->flags & NDP_FLAG_SOLICITED;
	const struct ip *sender = q->type == NDP_SOLICIT ? &q->src : &q->target;

	if (mac_is_ours(r, q->has_lla ? &q->lla : &q->eth_src))
		return RESPONDER_OWN;
	probes_observe(r->probes, sender, q->has_lla ? &q->lla : &q->eth_src, link->ifindex,
		       q->type == NDP_SOLICIT ? PROBE_UNPROMPTED
		       : is_reply             ? PROBE_REPLY
					      : PROBE_OVERHEARD,
		       now);
	/* A host sets Override in its reply to a probe, and a proxy does not (RFC 4861,
	 * section 7.2.4). */
	if (q->type == NDP_ADVERTISE && q->has_lla &&
	    !(q->flags & (NDP_FLAG_SOLICITED | NDP_FLAG_OVERRIDE)))
		probes_observe_proxy(r->probes, &q->lla, link->ifindex);
	reception_observe(r, &(struct link_peer){link->ifindex, q->eth_src},
			  q->type == NDP_SOLICIT || is_reply ? sender : NULL, is_reply, now);
	if (q->type != NDP_SOLICIT) {
		if (on_this_link && q->has_lla)
			return claim_add(r, addr, &q->lla, link->ifindex, is_reply, now);
		return RESPONDER_NOT_A_REQUEST;
	}
	if (!addr)
		return RESPONDER_OTHER_IP;
	const struct mac *mac = address_mac(addr, link);

	if (!mac)
		return RESPONDER_OTHER_INTERFACE;
	if (!q->has_lla && !ip_is_unspecified(&q->src))
		return RESPONDER_NO_SENDER;
	if (responder_is_muted(r, link->ifindex))
		return RESPONDER_MUTED;
	reply_note(r, addr, &(struct link_peer){link->ifindex, *mac}, now, reply);
	ndp_reply(link, q, mac, reply);
	return RESPONDER_REPLY;
}

enum responder_result responder_recv_ndp(struct responder *r, unsigned ifindex, const void *frame,
					 size_t len, usec_t now, struct l2_frame *reply)
{
	const struct usable_link *link = responder_find_link(r, ifindex);
	struct ndp_packet q;
	enum responder_result v;

	if (!link || !link->ndp)
		v = RESPONDER_OTHER_INTERFACE;
	else if (ndp_decode(&q, frame, len))
		v = RESPONDER_MALFORMED;
	else
		v = ndp_handle(r, link, &q, now, reply);
	r->results[v]++;
	return v;
}
