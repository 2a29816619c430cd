/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/support/wire.h"

#include <arpa/inet.h>
#include <linux/if_packet.h>
#include <net/ethernet.h>
#include <net/if.h>
#include <poll.h>
#include <sched.h>
#include <string.h>
#include <unistd.h>

#include "metallb/xalloc.h"
#include "tests/unit/support/helpers.h"

#define FRAME_MAX  512
#define TIMEOUT_MS 10000

static const struct {
	const char *name, *addresses[2];
	uint8_t mac; /* the last byte */
} hosts[HOSTS] = {
	[ROUTER] = {"router", {"10.0.0.254", "fd00::fe"}, 0xfe},
	[NODE] = {"node", {"10.0.0.1", "fd00::1"}, 1},
	[PEER1] = {"peer1", {"10.0.0.2", "fd00::2"}, 2},
	[PEER2] = {"peer2", {"10.0.0.3", "fd00::3"}, 3},
	[CLIENT] = {"client", {"198.51.100.7", "2001:db8:1::7"}},
	[OUTSIDER] = {"outsider", {"198.51.100.8", "2001:db8:1::8"}},
	[VIP] = {"vip", {"192.0.2.1", "2001:db8::1"}},
	[POD1] = {"pod1", {"10.1.0.1", "fd01::1"}},
	[POD2] = {"pod2", {"10.1.0.2", "fd01::2"}},
};

static const struct {
	const char *name;
	uint8_t protocol, tcp_flags, icmp_types[2], icmp_codes[2];
} kinds[] = {
	[SYN] = {"SYN", IPPROTO_TCP, 0x02},
	[SYN_ACK] = {"SYN-ACK", IPPROTO_TCP, 0x12},
	[ACK] = {"ACK", IPPROTO_TCP, 0x10},
	[RST] = {"RST", IPPROTO_TCP, 0x04},
	[UDP] = {"UDP", IPPROTO_UDP},
	[PING] = {"ping", .icmp_types = {8, 128}},
	[TOO_BIG] = {"too-big", .icmp_types = {3, 2}, .icmp_codes = {4, 0}},
	[UNREACHABLE] = {"unreachable", .icmp_types = {3, 1}},
	[FRAGMENT] = {"fragment", IPPROTO_UDP},
};

static int fd = -1;
static bool v6;

const char *wire_address(enum host host)
{
	return hosts[host].addresses[v6];
}

/* ---- encoding ---- */

static void put16(uint8_t *p, size_t value)
{
	p[0] = (uint8_t)(value >> 8);
	p[1] = (uint8_t)value;
}

static size_t get16(const uint8_t *p)
{
	return (size_t)p[0] << 8 | p[1];
}

/* Returns the one's complement sum of RFC 1071. `len` is even. */
static size_t sum(size_t total, const uint8_t *p, size_t len)
{
	for (size_t i = 0; i < len; i += 2)
		total += get16(p + i);
	while (total > 0xffff)
		total = (total & 0xffff) + (total >> 16);
	return total;
}

static size_t encode(const struct packet *p, uint8_t *out);

/* Writes the transport header without a checksum. Returns its length. */
static size_t encode_transport(const struct packet *p, uint8_t *out)
{
	if (!kinds[p->kind].protocol) {
		out[0] = kinds[p->kind].icmp_types[v6];
		out[1] = kinds[p->kind].icmp_codes[v6];
		put16(out + 4, p->kind == PING ? p->from_port : p->urgent);
		return 8 + (p->inner ? encode(p->inner, out + 8) : 0);
	}
	put16(out, p->from_port);
	put16(out + 2, p->to_port);
	if (kinds[p->kind].protocol == IPPROTO_UDP) {
		put16(out + 4, 8);
		return 8;
	}
	/* Both sides start at sequence number 1000 and send no data. */
	put16(out + 6, p->kind == SYN || p->kind == SYN_ACK ? 1000 : 1001);
	put16(out + 10, p->kind == SYN ? 0 : 1001);
	out[12] = 5 << 4;
	out[13] = kinds[p->kind].tcp_flags;
	put16(out + 14, 10000);
	put16(out + 18, p->urgent);
	return 20;
}

/* Writes an IP packet to zeroed memory, and returns its length. */
static size_t encode(const struct packet *p, uint8_t *out)
{
	uint8_t icmp = v6 ? IPPROTO_ICMPV6 : IPPROTO_ICMP;
	uint8_t protocol = kinds[p->kind].protocol ? kinds[p->kind].protocol : icmp;
	size_t width = v6 ? 16 : 4, header = v6 ? 40 : 20;
	uint8_t *addresses = out + header - 2 * width;

	header += v6 && p->kind == FRAGMENT ? 8 : 0;
	size_t len = encode_transport(p, out + header);

	memcpy(addresses, ip_of(wire_address(p->from)).b, width);
	memcpy(addresses + width, ip_of(wire_address(p->to)).b, width);
	size_t pseudo = protocol == IPPROTO_ICMP ? 0 : sum(protocol + len, addresses, 2 * width);
	size_t checksum_at = protocol == IPPROTO_TCP ? 16 : protocol == IPPROTO_UDP ? 6 : 2;

	put16(out + header + checksum_at, ~sum(pseudo, out + header, len));
	if (v6) {
		memcpy(out, (uint8_t[]){0x60, [6] = protocol, 64}, 8);
		put16(out + 4, header - 40 + len);
		if (p->kind == FRAGMENT) {
			out[6] = IPPROTO_FRAGMENT;
			memcpy(out + 40, (uint8_t[]){protocol, 0, 0, 1}, 4);
		}
	} else {
		memcpy(out,
		       (uint8_t[]){0x45, [6] = p->kind == FRAGMENT ? 0x20 : 0, [8] = 64, protocol},
		       10);
		put16(out + 2, header + len);
		put16(out + 10, ~sum(0, out, header));
	}
	return header + len;
}

static void transmit(const struct packet *p)
{
	uint8_t frame[FRAME_MAX] = {2, [5] = hosts[NODE].mac, 2, [11] = hosts[p->via].mac};
	size_t len = ETHER_HDR_LEN + encode(p, frame + ETHER_HDR_LEN);

	put16(frame + 12, v6 ? ETHERTYPE_IPV6 : ETHERTYPE_IP);
	assert_int_equal(send(fd, frame, len, 0), len);
}

/* ---- decoding ---- */

static const char *name_of_address(const uint8_t *address)
{
	for (enum host h = 0; h < HOSTS; h++)
		if (memcmp(address, ip_of(wire_address(h)).b, v6 ? 16 : 4) == 0)
			return hosts[h].name;
	return "?";
}

static const char *name_of_mac(const uint8_t *mac)
{
	for (enum host h = 0; h < HOSTS; h++)
		if (hosts[h].mac == mac[5])
			return hosts[h].name;
	return "?";
}

static const char *name_of_kind(const uint8_t *packet, uint8_t protocol, const uint8_t *transport)
{
	if (v6 ? protocol == IPPROTO_FRAGMENT : get16(packet + 6) & 0x3fff)
		return kinds[FRAGMENT].name;
	if (protocol == IPPROTO_UDP)
		return kinds[UDP].name;
	if (protocol == IPPROTO_TCP && transport[13] & kinds[RST].tcp_flags)
		return kinds[RST].name;
	if (protocol == IPPROTO_ICMP && transport[0] == 3 &&
	    transport[1] != kinds[TOO_BIG].icmp_codes[0])
		return kinds[UNREACHABLE].name;
	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
		if (protocol == IPPROTO_TCP
			    ? kinds[i].tcp_flags == transport[13]
			    : transport[0] && kinds[i].icmp_types[v6] == transport[0])
			return kinds[i].name;
	return protocol != IPPROTO_TCP && transport[0] == (v6 ? 129 : 0) ? "pong" : "?";
}

static void describe(const uint8_t *frame, char *out, size_t size)
{
	const uint8_t *packet = frame + ETHER_HDR_LEN, *transport = packet + (v6 ? 40 : 20);
	uint8_t protocol = packet[v6 ? 6 : 9];
	const char *kind = name_of_kind(packet, protocol, transport);
	const char *from = name_of_address(packet + (v6 ? 8 : 12));
	char from_port[24] = "", to_port[24] = "", urgent[32] = "";

	if ((protocol == IPPROTO_TCP || protocol == IPPROTO_UDP) && kind != kinds[FRAGMENT].name) {
		snprintf(from_port, sizeof(from_port), ":%zu", get16(transport));
		snprintf(to_port, sizeof(to_port), ":%zu", get16(transport + 2));
		if (from == hosts[NODE].name)
			strcpy(from_port, ":*");
	}
	if (protocol == IPPROTO_TCP && get16(transport + 18))
		snprintf(urgent, sizeof(urgent), " urgent %#zx", get16(transport + 18));
	if (kind == kinds[TOO_BIG].name && get16(transport + 4))
		strcpy(urgent, " marked");
	snprintf(out, size, "%s %s%s > %s%s%s via %s", kind, from, from_port,
		 name_of_address(packet + (v6 ? 24 : 16)), to_port, urgent, name_of_mac(frame));
}

/* Describes the node's next unicast packet. Returns false after a timeout. */
static bool receive(char *out, size_t size, int timeout_ms)
{
	while (poll(&(struct pollfd){fd, POLLIN}, 1, timeout_ms) > 0) {
		uint8_t frame[FRAME_MAX] = {0};

		assert_true(recv(fd, frame, sizeof(frame), 0) > 0);
		if (frame[0] & 1)
			continue;
		describe(frame, out, size);
		return true;
	}
	return false;
}

/* ---- exchanges ---- */

/*
 * One CPU processes packets in order, so the reply to this ping marks the end of the node's output
 * for all earlier packets.
 */
static const struct packet barrier = {PING, ROUTER, 1, NODE};
#define BARRIER_REPLY "pong node > router via router"

const char *wire_send(struct packet packet)
{
	static char output[1024];
	char text[200];

	*output = '\0';
	transmit(&packet);
	transmit(&barrier);
	while (receive(text, sizeof(text), TIMEOUT_MS)) {
		size_t len = strlen(output);

		if (strcmp(text, BARRIER_REPLY) == 0)
			return output;
		snprintf(output + len, sizeof(output) - len, "%s%s", len ? "; " : "", text);
	}
	fail_msg("the node does not reply to ping");
	return output;
}

void wire_open(bool ipv6)
{
	const struct sockaddr_ll address = {AF_PACKET, htons(ipv6 ? ETHERTYPE_IPV6 : ETHERTYPE_IP),
					    (int)if_nametoindex("wire")};
	cpu_set_t cpus;
	char text[200];

	CPU_ZERO(&cpus);
	CPU_SET((size_t)sched_getcpu(), &cpus);
	assert_int_equal(sched_setaffinity(0, sizeof(cpus), &cpus), 0);
	v6 = ipv6;
	fd = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, 0);
	assert_int_equal(bind(fd, (const struct sockaddr *)&address, sizeof(address)), 0);

	/* The kernel activates a new link asynchronously, and drops packets until then. */
	int waited_ms = 0;

	do {
		assert_true(waited_ms < TIMEOUT_MS);
		waited_ms += 20;
		transmit(&barrier);
	} while (!receive(text, sizeof(text), 20));
	/* Discard the late replies, which precede the reply to a different ping. */
	transmit(&(struct packet){PING, CLIENT, 1, NODE});
	do
		assert_true(receive(text, sizeof(text), TIMEOUT_MS));
	while (strcmp(text, BARRIER_REPLY) == 0);
}

void wire_close(void)
{
	close(fd);
}
