/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/helper/sockets.h"

#include <errno.h>
#include <linux/filter.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <linux/netlink.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include "metallb/sockaddr.h"
#include "metallb/xalloc.h"
#include "speaker/net/protocols.h"

#define FLAGS (SOCK_NONBLOCK | SOCK_CLOEXEC)

/* ---- filters ---- */

/* Offsets into the IPv4, IPv6 and UDP headers. */
enum { FRAGMENT = 6, PROTOCOL = 9 };
enum { NEXT_HEADER = 6, IPV6_HEADER = 40 };
enum { DESTINATION_PORT = 2 };

#define LOAD(size, offset) BPF_STMT(BPF_LD | (size) | BPF_ABS, (offset))
#define LOAD_META(field)   LOAD(BPF_W, (unsigned)SKF_AD_OFF + (field))
#define ACCEPT             BPF_STMT(BPF_RET | BPF_K, 0xffff)
#define DROP               BPF_STMT(BPF_RET | BPF_K, 0)
#define REQUIRE(value)     BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, (value), 1, 0), DROP
#define DROP_IF(test, k)   BPF_JUMP(BPF_JMP | (test) | BPF_K, (k), 0, 1), DROP

/*
 * Drops outgoing frames and frames for other hosts, which include those of a VLAN that has no
 * interface. SKF_AD_VLAN_TAG is useless here: Linux 5.0 to 6.1 leave a stale value in it.
 */
#define OWN_FRAMES_ONLY LOAD_META(SKF_AD_PKTTYPE), DROP_IF(BPF_JGE, PACKET_OTHERHOST)

/* clang-format off */
static const struct sock_filter arp[] = {OWN_FRAMES_ONLY, ACCEPT};

/* A neighbor solicitation or advertisement directly after the IPv6 header. */
static const struct sock_filter ndp[] = {
	OWN_FRAMES_ONLY,
	LOAD(BPF_B, ETH_HLEN + NEXT_HEADER), REQUIRE(IPPROTO_ICMPV6),
	LOAD(BPF_B, ETH_HLEN + IPV6_HEADER),
	BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, NDP_SOLICIT, 2, 0), REQUIRE(NDP_ADVERTISE),
	ACCEPT,
};

static const struct sock_filter heartbeat[] = {LOAD(BPF_W, 0), REQUIRE(HEARTBEAT_MAGIC), ACCEPT};

static const struct sock_filter bfd_echo_v4[] = {
	LOAD_META(SKF_AD_PKTTYPE), REQUIRE(PACKET_HOST),
	LOAD(BPF_B, PROTOCOL), REQUIRE(IPPROTO_UDP),
	LOAD(BPF_H, FRAGMENT), DROP_IF(BPF_JSET, 0x1fff),
	BPF_STMT(BPF_LDX | BPF_B | BPF_MSH, 0),
	BPF_STMT(BPF_LD | BPF_H | BPF_IND, DESTINATION_PORT), REQUIRE(BFD_ECHO_PORT),
	ACCEPT,
};

static const struct sock_filter bfd_echo_v6[] = {
	LOAD_META(SKF_AD_PKTTYPE), REQUIRE(PACKET_HOST),
	LOAD(BPF_B, NEXT_HEADER), REQUIRE(IPPROTO_UDP),
	LOAD(BPF_H, IPV6_HEADER + DESTINATION_PORT), REQUIRE(BFD_ECHO_PORT),
	ACCEPT,
};
/* clang-format on */

/* ---- sockets ---- */

int socket_fail(int fd)
{
	int r = -errno;

	close(fd);
	return r;
}

int socket_set_int(int fd, int level, int option, int value)
{
	return setsockopt(fd, level, option, &value, sizeof(value)) < 0 ? -errno : 0;
}

static int packet_open(int type, uint16_t ethertype, unsigned ifindex,
		       const struct sock_filter *code, size_t size)
{
	const struct sock_filter prologue[] = {LOAD_META(SKF_AD_PROTOCOL), REQUIRE(ethertype)};
	/* A socket on a NIC also gets the frames that the kernel has passed to a VLAN interface. */
	const struct sock_filter interface[] = {LOAD_META(SKF_AD_IFINDEX), REQUIRE(ifindex)};
	const struct sockaddr_ll address = {AF_PACKET, htons(ethertype), (int)ifindex};
	_cleanup_(buf_fini) struct buf all = {0};
	int on = 1;

	buf_add(&all, prologue, sizeof(prologue));
	if (ifindex)
		buf_add(&all, interface, sizeof(interface));
	buf_add(&all, code, size);
	const struct sock_fprog filter = {(unsigned short)(all.len / sizeof(*code)),
					  (void *)all.data};
	/* With protocol 0, no frames arrive until bind(), when the filter is already attached. */
	int fd = socket(AF_PACKET, type | FLAGS, 0);

	if (fd < 0)
		return -errno;
	if (setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof(filter)) < 0 ||
	    setsockopt(fd, SOL_SOCKET, SO_LOCK_FILTER, &on, sizeof(on)) < 0 ||
	    bind(fd, (const struct sockaddr *)&address, sizeof(address)) < 0)
		return socket_fail(fd);
	return fd;
}

/* Before Linux 5.7, binding any socket to a device needs NET_RAW. */
static int ip_open(const struct socket_spec *s, int type, int protocol)
{
	int fd = socket(s->family == IP_V4 ? AF_INET : AF_INET6, type | FLAGS, protocol);

	if (fd < 0)
		return -errno;
	if (s->device && *s->device &&
	    setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, s->device, (socklen_t)strlen(s->device)) <
		    0)
		return socket_fail(fd);
	return fd;
}

static int listener_open(const struct socket_spec *s)
{
	struct sockaddr_storage address;
	socklen_t len = sockaddr_from_ip(&(struct ip){(uint8_t)s->family}, s->port, &address);
	int fd = ip_open(s, SOCK_STREAM, 0), on = 1;

	if (fd < 0)
		return fd;
	/* The listener of a VRF shares its port with that of the default VRF. */
	if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) < 0 ||
	    (s->device && *s->device &&
	     setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &on, sizeof(on)) < 0) ||
	    (s->family == IP_V6 &&
	     setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof(on)) < 0) ||
	    bind(fd, (const struct sockaddr *)&address, len) < 0)
		return socket_fail(fd);
	return fd;
}

/*
 * The speaker can only read with this socket: closing a connection needs NET_ADMIN in the sender.
 */
static int diag_open(void)
{
	int fd = socket(AF_NETLINK, SOCK_RAW | FLAGS, NETLINK_SOCK_DIAG);

	return fd < 0 ? -errno : fd;
}

int sockets_open(const struct socket_spec *s)
{
	switch (s->kind) {
	case SOCKET_ARP:
		return packet_open(SOCK_RAW, ETH_P_ARP, s->ifindex, arp, sizeof(arp));
	case SOCKET_NDP:
		return packet_open(SOCK_RAW, ETH_P_IPV6, s->ifindex, ndp, sizeof(ndp));
	case SOCKET_HEARTBEAT:
		return packet_open(SOCK_DGRAM, HEARTBEAT_ETHERTYPE, 0, heartbeat,
				   sizeof(heartbeat));
	case SOCKET_STATIC_HEARTBEAT:
		return packet_open(SOCK_DGRAM, STATIC_ETHERTYPE, 0, heartbeat, sizeof(heartbeat));
	case SOCKET_BFD_ECHO:
		if (s->family == IP_V4)
			return packet_open(SOCK_DGRAM, ETH_P_IP, 0, bfd_echo_v4,
					   sizeof(bfd_echo_v4));
		return packet_open(SOCK_DGRAM, ETH_P_IPV6, 0, bfd_echo_v6, sizeof(bfd_echo_v6));
	case SOCKET_ICMP:
		return ip_open(s, SOCK_RAW, s->family == IP_V4 ? IPPROTO_ICMP : IPPROTO_ICMPV6);
	case SOCKET_TCP:
		return ip_open(s, SOCK_STREAM, 0);
	case SOCKET_UDP:
		return ip_open(s, SOCK_DGRAM, 0);
	case SOCKET_BGP_LISTENER:
		return listener_open(s);
	case SOCKET_DIAG:
		return diag_open();
	case SOCKET_KINDS:
		break;
	}
	return -EINVAL;
}
