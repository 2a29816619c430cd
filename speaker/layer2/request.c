/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/layer2/request.h"

#include "speaker/layer2/arp.h"
#include "speaker/layer2/ndp.h"
#include "speaker/layer2/responder_impl.h"

const struct usable_link *l2_request_link(const struct usable_link *links, size_t n,
					  unsigned ifindex, const struct ip *to)
{
	for (size_t i = 0; i < n; i++)
		if (links[i].ifindex == ifindex)
			return link_has_family(&links[i], to->family) ? &links[i] : NULL;
	return NULL;
}

static void arp_fill(const struct usable_link *link, const struct ip *from, const struct ip *to,
		     const struct mac *owner, struct l2_frame *out)
{
	struct arp_packet q = {
		.eth_dst = owner ? *owner : mac_broadcast,
		.eth_src = link->mac,
		.op = ARP_OP_REQUEST,
		.sender_mac = link->mac,
		.sender_ip = *from,
		.target_ip = *to,
	};

	arp_encode(&q, out->data);
	out->ethertype = ETHERTYPE_ARP_VALUE;
	out->len = ARP_FRAME_LEN;
}

static void ndp_fill(const struct usable_link *link, const struct ip *from, const struct ip *to,
		     const struct mac *owner, struct l2_frame *out)
{
	struct ip group = ndp_solicited_node(to);
	struct ndp_packet q = {
		.eth_dst = owner ? *owner : ndp_group_mac(&group),
		.eth_src = link->mac,
		.src = *from,
		.dst = owner ? *to : group,
		.type = NDP_SOLICIT,
		.target = *to,
		.has_lla = !ip_is_unspecified(from),
		.lla = link->mac,
	};
	size_t n;

	ndp_encode(&q, out->data, &n);
	out->ethertype = ETHERTYPE_IPV6_VALUE;
	out->len = (uint16_t)n;
}

void l2_request_build(const struct usable_link *link, const struct ip *from, const struct ip *to,
		      const struct mac *owner, struct l2_frame *out)
{
	out->ifindex = link->ifindex;
	if (to->family == IP_V4)
		arp_fill(link, from, to, owner, out);
	else
		ndp_fill(link, from, to, owner, out);
}
