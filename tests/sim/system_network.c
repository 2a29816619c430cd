/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Ethernet segments, the replies of node kernels, and the client's view of a VIP.
 */
#include <assert.h>
#include <linux/if.h>
#include <linux/if_arp.h>
#include <linux/if_ether.h>
#include <stdio.h>

#include "speaker/layer2/arp.h"
#include "tests/sim/system.h"

#define CLIENT_HOST 250
/* Apart from its node IP, the addresses of node i have the last octet NODE_HOSTS + i. */
#define NODE_HOSTS 211
/* Plus spare_link.number: takes the place of the network in a spare link's ifindex and MAC. */
#define SPARE_NETWORKS NETWORKS_MAX
/* A neighbor entry that is being verified fails after three unanswered probes. */
#define NEIGHBOR_FAILS_AFTER (3 * NEIGHBOR_RETRY)

static void transmit(struct sim *s, unsigned from, unsigned network, const uint8_t *data,
		     size_t len);

/* ---- interfaces ---- */

struct ip network_ip(unsigned network, unsigned host)
{
	uint8_t b[4] = {network == 1 ? 192 : 10, 0, (uint8_t)(network == 1 ? 2 : network),
			(uint8_t)host};

	return ip_from_v4(b);
}

unsigned network_of(const struct sim *s, const struct ip *ip)
{
	unsigned network = ip->b[0] == 192 ? 1 : ip->b[2];

	return network < s->n_networks ? network : 0;
}

struct ip node_ip(unsigned i)
{
	return network_ip(0, i + 1);
}

static struct ip nic_ip(const struct sim *s, unsigned i, unsigned network)
{
	return network == 0 && !s->nodes[i].ip_lost ? node_ip(i)
						    : network_ip(network, NODE_HOSTS + i);
}

static struct mac nic_mac(unsigned i, unsigned network)
{
	return (struct mac){{2, 0, 0, 0, (uint8_t)network, (uint8_t)(i + 1)}};
}

static enum nic_state nic_state(const struct sim *s, unsigned i, unsigned network)
{
	const struct host *n = &s->nodes[i];

	return n->off || n->paused_until > s->now ? NIC_BLACK_HOLE : n->nics[network];
}

bool nic_works(const struct sim *s, unsigned i, unsigned network)
{
	return nic_state(s, i, network) == NIC_UP;
}

static bool nic_sends(const struct sim *s, unsigned i, unsigned network)
{
	return nic_works(s, i, network) || nic_state(s, i, network) == NIC_DEAF;
}

static bool nic_receives(const struct sim *s, unsigned i, unsigned network)
{
	return nic_works(s, i, network) || nic_state(s, i, network) == NIC_MUTE;
}

bool nic_has_carrier(enum nic_state state)
{
	return state != NIC_NO_CARRIER && state != NIC_ABSENT;
}

static struct nl_event link_event(unsigned i, unsigned network, bool carrier)
{
	struct mac mac = nic_mac(i, network);
	struct nl_event link = {
		.type = NL_LINK_NEW,
		.ifindex = FIRST_IFINDEX + network,
		.flags = IFF_UP | IFF_BROADCAST | (carrier ? IFF_LOWER_UP | IFF_RUNNING : 0),
		.link_type = ARPHRD_ETHER,
		.has_mac = true,
	};

	memcpy(link.mac, mac.b, MAC_LEN);
	return link;
}

void nic_describe(const struct sim *s, unsigned i, unsigned network, struct nl_event *link,
		  struct nl_event *address)
{
	*link = link_event(i, network, s->nodes[i].nics[network] != NIC_NO_CARRIER);
	snprintf(link->name, sizeof(link->name), network < 2 ? "eth%u" : "eth1.%u", network);
	*address = (struct nl_event){
		.type = NL_ADDR_NEW,
		.ifindex = link->ifindex,
		.ip = nic_ip(s, i, network),
		.prefix = network == 1 ? 23 : 24,
	};
	if (network > 0 && s->unnumbered >> i & 1)
		address->prefix = 32;
}

bool spare_link_describe(const struct sim *s, unsigned i, struct nl_event *link,
			 struct nl_event *address)
{
	const struct spare_link *spare = &s->nodes[i].spare;

	*link = link_event(i, SPARE_NETWORKS + spare->number, true);
	snprintf(link->name, sizeof(link->name), "spare%u", spare->number);
	*address = (struct nl_event){
		.type = NL_ADDR_NEW,
		.ifindex = link->ifindex,
		.ip = {IP_V4, {172, 16, (uint8_t)spare->subnet, (uint8_t)(NODE_HOSTS + i)}},
		.prefix = 24,
	};
	return spare->number > 0;
}

void spare_link_replace(struct sim *s, unsigned i)
{
	struct spare_link *spare = &s->nodes[i].spare;

	spare->number = rand_below(s, 4);
	spare->subnet = rand_below(s, 3) == 0;
	if (spare->number > 0)
		sim_log(s, "node%u: has the link spare%u in subnet %u", i, spare->number,
			spare->subnet);
	else
		sim_log(s, "node%u: has no spare link", i);
}

bool node_has_gateway(const struct sim *s, unsigned i)
{
	return s->nodes[i].spare.number > 0 && s->nodes[i].spare.subnet == 0;
}

bool neighbor_resolve(struct sim *s, unsigned from, unsigned to)
{
	usec_t *at = &s->nodes[from].resolves_at[to];

	if (*at == 0 || *at > s->now)
		return *at == 0;
	if (nodes_connected(s, from, to))
		*at = s->nodes[to].resolves_at[from] = 0;
	else
		*at = s->now + NEIGHBOR_RETRY;
	return *at == 0;
}

/*
 * Updates the neighbor caches before eth0 of node i enters `state`. A carrier loss flushes the
 * node's cache, and any long outage makes some entries fail on both sides.
 */
static void neighbors_update(struct sim *s, unsigned i, enum nic_state state)
{
	struct host *n = &s->nodes[i];

	if (n->nics[0] == NIC_UP)
		n->failed_at = s->now;
	bool expired = s->now - n->failed_at > NEIGHBOR_FAILS_AFTER;

	for (unsigned k = 0; k < s->n; k++) {
		if (!nic_has_carrier(state))
			n->resolves_at[k] = s->now;
		else if (expired && !n->resolves_at[k] && rand_below(s, 2))
			n->resolves_at[k] = s->now + rand_between(s, 0, NEIGHBOR_RETRY);
		if (expired && rand_below(s, 2))
			s->nodes[k].resolves_at[i] = s->now + rand_between(s, 0, NEIGHBOR_RETRY);
	}
}

static void port_forwards(struct sim *s, struct event *e)
{
	if (s->nodes[e->to].forwards_at[e->id] == s->now)
		(e->id == 0 ? cluster_nic_set : second_nic_set)(s, e->to, NIC_UP);
}

static void nics_set(struct sim *s, unsigned i, unsigned first, unsigned end, enum nic_state state)
{
	static const char *const text[] = {"is up",   "has no carrier", "is black-holed",
					   "is deaf", "is mute",        "is removed"};
	enum nic_state *nics = s->nodes[i].nics;

	if (first == end || nics[first] == state)
		return;
	s->nodes[i].forwards_at[first] = 0;
	if (state == NIC_UP && !nic_has_carrier(nics[first]) && s->forward_delay) {
		struct event *e = event_add(s, s->now + s->forward_delay, port_forwards);

		e->to = i;
		e->id = first;
		s->nodes[i].forwards_at[first] = e->at;
		state = NIC_BLACK_HOLE;
	}
	if (first == 0)
		neighbors_update(s, i, state);
	sim_log(s, "node%u: eth%u %s", i, first, text[state]);
	if (state == NIC_NO_CARRIER && s->nodes[i].speaker)
		packet_add(s, i, i, MS, node_carrier_lost)->id = first;
	else if (!nic_has_carrier(nics[first]) || !nic_has_carrier(state))
		packet_add(s, i, i, MS, node_links_changed);
	for (unsigned network = first; network < end; network++)
		nics[network] = state;
}

void cluster_nic_set(struct sim *s, unsigned i, enum nic_state state)
{
	nics_set(s, i, 0, 1, state);
	api_set_unreachable(s, i, s->nodes[i].nics[0] != NIC_UP);
}

void second_nic_set(struct sim *s, unsigned i, enum nic_state state)
{
	nics_set(s, i, 1, s->n_networks, state);
}

void node_set_ip_lost(struct sim *s, unsigned i, bool lost)
{
	if (s->nodes[i].ip_lost == lost)
		return;
	sim_log(s, "node%u: the node IP is %s", i, lost ? "replaced" : "restored");
	s->nodes[i].ip_lost = lost;
	packet_add(s, i, i, MS, node_links_changed);
}

static bool frames_pass(const struct sim *s, unsigned a, unsigned b, unsigned network)
{
	return nic_sends(s, a, network) && nic_receives(s, b, network) && !s->cut[a][b] &&
	       s->nodes[a].partition == s->nodes[b].partition;
}

bool packets_pass(const struct sim *s, unsigned from, unsigned to)
{
	return frames_pass(s, from, to, 0) && !s->nodes[from].ip_lost && !s->nodes[to].ip_lost;
}

bool nodes_connected(const struct sim *s, unsigned a, unsigned b)
{
	return packets_pass(s, a, b) && packets_pass(s, b, a);
}

/* Passes a frame to the speaker of node `to`, if that node has one. */
static void frame_deliver(struct sim *s, unsigned from, unsigned to, unsigned network,
			  const uint8_t *data, size_t len)
{
	struct event *e = packet_add(s, from, to, rand_between(s, 100, MS), node_frame_arrives);

	if (!e)
		return;
	e->ifindex = FIRST_IFINDEX + network;
	e->ethertype = (unsigned)data[ETH_HLEN - 2] << 8 | data[ETH_HLEN - 1];
	buf_add(&e->data, data, len);
}

static void reply_encode(const struct arp_packet *request, struct mac mac,
			 uint8_t frame[ARP_FRAME_LEN])
{
	struct arp_packet reply = {
		.eth_dst = request->sender_mac,
		.eth_src = mac,
		.op = ARP_OP_REPLY,
		.sender_mac = mac,
		.sender_ip = request->target_ip,
		.target_mac = request->sender_mac,
		.target_ip = request->sender_ip,
	};

	arp_encode(&reply, frame);
}

/* ---- replies from the nodes' kernels ---- */

/*
 * Linux replies to ARP requests for an address of any interface, unless arp_ignore is 1
 * (strictARP).
 */
static void kernel_recv_arp(struct sim *s, unsigned i, unsigned network,
			    const struct arp_packet *request)
{
	struct ip own = nic_ip(s, i, s->strict_arp ? network : network_of(s, &request->target_ip));
	uint8_t frame[ARP_FRAME_LEN];

	if (request->op != ARP_OP_REQUEST || !ip_eq(&request->target_ip, &own))
		return;
	reply_encode(request, nic_mac(i, network), frame);
	transmit(s, i, network, frame, sizeof(frame));
}

/* ---- the client ---- */

/* Dynamic ARP inspection drops a packet whose sender MAC address is not the frame's source. */
static bool passes_inspection(const struct sim *s, const struct arp_packet *arp)
{
	return !s->arp_inspection || mac_eq(&arp->eth_src, &arp->sender_mac);
}

static void request_encode(unsigned network, const struct ip *vip, uint8_t frame[ARP_FRAME_LEN])
{
	struct arp_packet request = {
		.eth_dst = mac_broadcast,
		.eth_src = nic_mac(CLIENT_HOST, network),
		.op = ARP_OP_REQUEST,
		.sender_mac = nic_mac(CLIENT_HOST, network),
		.sender_ip = network_ip(network, CLIENT_HOST),
		.target_ip = *vip,
	};

	arp_encode(&request, frame);
}

void client_broadcast(struct sim *s, const struct ip *vip)
{
	unsigned network = network_of(s, vip);
	uint8_t frame[ARP_FRAME_LEN];

	request_encode(network, vip, frame);
	for (unsigned i = 0; i < s->n; i++)
		if (s->nodes[i].partition == 0 && nic_receives(s, i, network))
			frame_deliver(s, i, i, network, frame, sizeof(frame));
}

unsigned vip_resolve(const struct sim *s, unsigned side, const struct ip *vip)
{
	unsigned network = network_of(s, vip), nodes = 0;
	struct arp_packet reply;
	uint8_t frame[ARP_FRAME_LEN];
	struct l2_frame out;

	request_encode(network, vip, frame);
	for (unsigned i = 0; i < s->n; i++)
		if (s->nodes[i].partition == side && node_is_running(s, i) &&
		    nic_works(s, i, network) &&
		    node_recv_arp(s, i, FIRST_IFINDEX + network, frame, sizeof(frame), &out) &&
		    !arp_decode(&reply, out.data, out.len) && passes_inspection(s, &reply) &&
		    reply.sender_mac.b[4] == network)
			nodes |= 1u << (reply.sender_mac.b[5] - 1);
	return nodes;
}

struct client_entry *client_entry(struct sim *s, const struct ip *vip)
{
	for (size_t k = 0; k < s->n_client; k++)
		if (ip_eq(&s->client[k].vip, vip))
			return &s->client[k];
	assert(s->n_client < VIPS_MAX);
	s->client[s->n_client] = (struct client_entry){.vip = *vip, .node = NODES_MAX};
	return &s->client[s->n_client++];
}

static void client_recv_arp(struct sim *s, unsigned network, const struct arp_packet *arp)
{
	unsigned sender = arp->sender_mac.b[5] - 1u;
	char text[IP_STR_MAX];

	if (s->on_announcement && ip_eq(&arp->sender_ip, &arp->target_ip) &&
	    network_of(s, &arp->sender_ip) == network)
		s->on_announcement(s, sender, &arp->sender_ip);
	for (size_t k = 0; k < s->n_client; k++) {
		struct client_entry *entry = &s->client[k];

		if (!ip_eq(&entry->vip, &arp->sender_ip) || network_of(s, &entry->vip) != network)
			continue;
		if (entry->node != sender && entry->node < NODES_MAX) {
			sim_log(s, "client: %s moves from node%u to node%u",
				ip_format(&entry->vip, text), entry->node, sender);
			entry->broken |= 1u << entry->node;
		}
		entry->node = sender;
		entry->history |= 1u << sender;
	}
}

/* A client on node i's side of a partition replies to a request for the client's IP. */
static void client_reply(struct sim *s, unsigned i, unsigned network,
			 const struct arp_packet *request)
{
	struct ip own = network_ip(network, CLIENT_HOST);
	uint8_t frame[ARP_FRAME_LEN];

	if (request->op != ARP_OP_REQUEST || !ip_eq(&request->target_ip, &own) ||
	    !nic_receives(s, i, network))
		return;
	reply_encode(request, nic_mac(CLIENT_HOST, network), frame);
	frame_deliver(s, i, i, network, frame, sizeof(frame));
}

unsigned vip_next_hops(const struct sim *s, const struct ip *vip)
{
	unsigned nodes = 0;

	for (unsigned i = 0; i < s->n; i++)
		if (s->nodes[i].speaker && nodes_connected(s, i, i) && node_has_route(s, i, vip))
			nodes |= 1u << i;
	return nodes;
}

/* ---- the switch ---- */

/* Like arp_decode(), but accepts a broadcast sender MAC address, as a kernel does. */
static const char *arp_decode_leniently(struct arp_packet *arp, const uint8_t *data, size_t len)
{
	enum { SENDER_MAC = 22 };
	uint8_t frame[ARP_FRAME_LEN];

	if (len != sizeof(frame))
		return "wrong length";
	memcpy(frame, data, len);
	memcpy(frame + SENDER_MAC, data + MAC_LEN, MAC_LEN);
	const char *error = arp_decode(arp, frame, len);

	memcpy(arp->sender_mac.b, data + SENDER_MAC, MAC_LEN);
	return error;
}

static void transmit(struct sim *s, unsigned from, unsigned network, const uint8_t *data,
		     size_t len)
{
	struct arp_packet arp;
	bool is_arp = !arp_decode_leniently(&arp, data, len), flooded = data[0] & 1;

	if (is_arp && !passes_inspection(s, &arp))
		return;
	if (is_arp && flooded && nic_sends(s, from, network) && rand_below(s, 100) >= s->loss) {
		if (s->nodes[from].partition == 0)
			client_recv_arp(s, network, &arp);
		client_reply(s, from, network, &arp);
	}
	for (unsigned to = 0; to < s->n; to++) {
		struct mac mac = nic_mac(to, network);

		if (to == from || (!flooded && memcmp(data, mac.b, MAC_LEN) != 0) ||
		    !frames_pass(s, from, to, network) || rand_below(s, 100) < s->loss)
			continue;
		if (is_arp)
			kernel_recv_arp(s, to, network, &arp);
		frame_deliver(s, from, to, network, data, len);
	}
}

void frame_send(struct sim *s, unsigned from, unsigned ifindex, const void *data, size_t len)
{
	unsigned network = ifindex - FIRST_IFINDEX, spare = s->nodes[from].spare.number;

	if (spare > 0 && network == SPARE_NETWORKS + spare)
		return;
	if (len < ETH_HLEN || len > ETH_FRAME_LEN || network >= s->n_networks)
		fail(s, "node%u sent a frame of %zu bytes on interface %u", from, len, ifindex);
	s->nodes[from].work.packets++;
	transmit(s, from, network, data, len);
}
