/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Which frames the helper's ARP and NDP sockets receive from the real kernel. tests/kernel covers
 * VLAN interfaces, which not every kernel has.
 */
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <net/if.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "metallb/xalloc.h"
#include "speaker/helper/sockets.h"
#include "speaker/layer2/ndp.h"
#include "tests/unit/support/helpers.h"
#include "tests/unit/support/netns.h"

enum { UNTAGGED = -1, PAYLOAD = 64, NEXT_HEADER = 6, ICMP_TYPE = 40, NUMBER = PAYLOAD - 1 };

static const uint8_t broadcast[] = {255, 255, 255, 255, 255, 255}, own[] = {2, 0, 0, 0, 0, 1},
		     upper[] = {2, 0, 0, 0, 0, 7}, other[] = {2, 0, 0, 0, 0, 9};

static const struct {
	const uint8_t *to;
	int tag;
	bool is_received;
} frames[] = {
	{broadcast, UNTAGGED, true}, {own, UNTAGGED, true},    {other, UNTAGGED, false},
	{broadcast, 100, false},                               /* a VLAN without an interface */
	{own, 100, false},           {upper, UNTAGGED, false}, /* for an interface on top of this
								  one, as with a VLAN */
	{broadcast, 0xe000, true},                             /* only a priority */
};

static void frame_send(int fd, uint16_t ethertype, size_t number)
{
	const struct sockaddr_ll wire = {AF_PACKET, 0, (int)if_nametoindex("wire")};
	const uint8_t source[] = {2, 0, 0, 0, 0, 2};
	const uint8_t payload[PAYLOAD] = {[NEXT_HEADER] = IPPROTO_ICMPV6,
					  [ICMP_TYPE] = NDP_SOLICIT,
					  [NUMBER] = (uint8_t)number};
	const uint16_t tag[] = {htons(ETH_P_8021Q), htons((uint16_t)frames[number].tag)};
	_cleanup_(buf_fini) struct buf b = {0};

	buf_add(&b, frames[number].to, ETH_ALEN);
	buf_add(&b, source, ETH_ALEN);
	if (frames[number].tag != UNTAGGED)
		buf_add(&b, tag, sizeof(tag));
	buf_add(&b, &(uint16_t){htons(ethertype)}, sizeof(ethertype));
	buf_add(&b, payload, sizeof(payload));
	assert_int_equal(sendto(fd, b.data, b.len, 0, (const void *)&wire, sizeof(wire)), b.len);
}

static void expect_frames(enum socket_kind kind, uint16_t ethertype)
{
	int fd = sockets_open(&(struct socket_spec){kind, .ifindex = if_nametoindex("eth0")});
	int sender = socket(AF_PACKET, SOCK_RAW, 0);
	uint8_t data[ETH_HLEN + PAYLOAD];

	assert_true(fd >= 0 && sender >= 0);
	shell("ip link add upper link eth0 address 02:00:00:00:00:07 type macvlan mode bridge; "
	      "ip link set upper addrgenmode none up");
	for (size_t i = 0; i < ARRAY_SIZE(frames); i++) {
		frame_send(sender, ethertype, i);
		if (!frames[i].is_received)
			continue;
		assert_int_equal(poll(&(struct pollfd){fd, POLLIN}, 1, 15000), 1);
		assert_int_equal(recv(fd, data, sizeof(data), 0), sizeof(data));
		assert_int_equal(data[ETH_HLEN + NUMBER], i);
	}
	close(sender);
	close(fd);
}

static void test_arp(void **state)
{
	(void)state;
	expect_frames(SOCKET_ARP, ETH_P_ARP);
}

static void test_ndp(void **state)
{
	(void)state;
	expect_frames(SOCKET_NDP, ETH_P_IPV6);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(test_arp, netns_setup),
		cmocka_unit_test_setup(test_ndp, netns_setup),
	};

	netns_require();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
