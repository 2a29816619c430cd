/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzes the ARP responder. A reply must be unicast and map the announced IP to the node's MAC
 * address.
 */
#include <stdlib.h>

#include "speaker/layer2/arp.h"
#include "speaker/layer2/responder.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	static const struct usable_link link = {
		.ifindex = 2, .name = "eth0", .mac = {{2, 0, 0, 0, 0, 1}}, .arp = true};
	static struct responder *r;
	static struct ip ip;
	struct l2_frame reply;
	struct arp_packet a;

	if (!r) {
		struct responder_options opt = {0};
		struct responder_entry entry = {.all_interfaces = true};

		if (!ip_parse("192.0.2.9", &entry.ip))
			abort();
		ip = entry.ip;
		r = responder_new(&opt);
		responder_link_set(r, &link, 0);
		responder_set(r, &entry, 0);
	}
	if (responder_recv_arp(r, 2, data, len, 0, &reply) != RESPONDER_REPLY)
		return 0;
	if (arp_decode(&a, reply.data, reply.len) || a.op != ARP_OP_REPLY ||
	    !ip_eq(&a.sender_ip, &ip) || !mac_eq(&a.sender_mac, &link.mac) ||
	    !mac_is_unicast(&a.eth_dst))
		abort();
	return 0;
}
