/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Socket options for BGP: TCP MD5 (RFC 2385), TTL security (RFC 5082), and binding to an interface
 * or VRF. Also looks up local addresses.
 */
#include <errno.h>
#include <linux/tcp.h>

#include "speaker/bgp/io.h"
#include "speaker/helper/sockets.h"

#define TOS_NETWORK       0xC0 /* DSCP CS6 (network control) */
#define TTL_DEFAULT       (-1) /* selects the default of the route or the system */
#define SYN_HEADERS_MAX   512  /* bytes of IP and TCP headers, including options */
#define IPV4_TTL_AT       8    /* offsets in the IP header */
#define IPV6_HOP_LIMIT_AT 7
#define PROBE_INTERVAL_S  4
#define OPTION_RTO_MAX_MS 44 /* TCP_RTO_MAX_MS of Linux 6.15 */

int bgp_sockopt_set_md5(int fd, const struct ip *peer, const char *password)
{
	struct tcp_md5sig sig = {0};
	struct sockaddr_storage ss;
	size_t n = strlen(password);

	if (n > TCP_MD5SIG_MAXKEYLEN)
		return -EINVAL;
	sockaddr_from_ip(peer, 0, &ss);
	memcpy(&sig.tcpm_addr, &ss, sizeof(ss));
	sig.tcpm_keylen = (uint16_t)n;
	memcpy(sig.tcpm_key, password, n);
	return setsockopt(fd, IPPROTO_TCP, TCP_MD5SIG, &sig, sizeof(sig)) < 0 ? -errno : 0;
}

static int set_ttl(int fd, int family, int ttl)
{
	return family == AF_INET6 ? socket_set_int(fd, IPPROTO_IPV6, IPV6_UNICAST_HOPS, ttl)
				  : socket_set_int(fd, IPPROTO_IP, IP_TTL, ttl);
}

/*
 * Makes the kernel send a segment every few seconds, which a router that has rebooted resets.
 * Unanswered probes end no session before the hold timer, because TCP_USER_TIMEOUT overrides their
 * limit. While data is unacknowledged, its retransmissions take the place of the probes.
 */
static int set_probes(int fd)
{
	int r = socket_set_int(fd, IPPROTO_TCP, OPTION_RTO_MAX_MS, PROBE_INTERVAL_S * 1000);

	if (r == 0 || r == -ENOPROTOOPT)
		r = socket_set_int(fd, IPPROTO_TCP, TCP_KEEPIDLE, PROBE_INTERVAL_S);
	if (r == 0)
		r = socket_set_int(fd, IPPROTO_TCP, TCP_KEEPINTVL, PROBE_INTERVAL_S);
	return r < 0 ? r : socket_set_int(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
}

int bgp_sockopt_set(int fd, const struct bgp_peer_config *cfg, int family)
{
	int r = socket_set_int(fd, IPPROTO_TCP, TCP_NODELAY, 1);

	/*
	 * The kernel runs the send hold timer (RFC 9687): it closes a connection whose data stays
	 * unacknowledged, or behind a closed window, for twice the hold time.
	 */
	if (r == 0)
		r = socket_set_int(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, 2 * cfg->hold_s * 1000);
	if (r == 0 && cfg->hold_s > 0)
		r = set_probes(fd);
	if (r == 0)
		r = family == AF_INET6 ? socket_set_int(fd, IPPROTO_IPV6, IPV6_TCLASS, TOS_NETWORK)
				       : socket_set_int(fd, IPPROTO_IP, IP_TOS, TOS_NETWORK);
	/* An accepted socket has inherited the listener's TTL, so set the default explicitly. */
	if (r == 0)
		r = set_ttl(fd, family, cfg->ttl ? cfg->ttl : TTL_DEFAULT);
	if (r == 0 && cfg->min_ttl)
		r = family == AF_INET6
			    ? socket_set_int(fd, IPPROTO_IPV6, IPV6_MINHOPCOUNT, cfg->min_ttl)
			    : socket_set_int(fd, IPPROTO_IP, IP_MINTTL, cfg->min_ttl);
	return r;
}

int bgp_sockopt_set_listener(int fd, int family)
{
	int r = set_ttl(fd, family, BGP_TTL_MAX);

	return r < 0 ? r : socket_set_int(fd, IPPROTO_TCP, TCP_SAVE_SYN, 1);
}

/*
 * All peers share the listener, so it cannot have a minimum TTL. A distant host can therefore
 * complete the handshake and queue an OPEN before the accepted socket gets its limit.
 */
int bgp_sockopt_check_syn(int fd, int family, uint8_t min_ttl)
{
	size_t ttl_at = family == AF_INET6 ? IPV6_HOP_LIMIT_AT : IPV4_TTL_AT;
	uint8_t headers[SYN_HEADERS_MAX] = {0};
	socklen_t len = sizeof(headers);

	if (min_ttl == 0)
		return 0;
	/* With SYN cookies, the kernel saves nothing. The TTL then reads as 0 and is rejected. */
	if (getsockopt(fd, IPPROTO_TCP, TCP_SAVED_SYN, headers, &len) < 0)
		return -errno;
	return headers[ttl_at] < min_ttl ? -EPERM : 0;
}

void bgp_local_update(const struct links *links, const struct bgp_peer *p, struct bgp_local *local)
{
	const char *interface = p->cfg.interface;
	unsigned ifindex = *interface ? links_find_by_name(links, interface)
				      : links_find_by_address(links, &local->addr);

	if (!ifindex)
		return;
	local->v4 = links_best_address(links, ifindex, IP_V4);
	local->v6 = links_best_address(links, ifindex, IP_V6);
	if (local->v6.family == IP_NONE && p->remote.family == IP_V4 &&
	    links_is_on_link(links, ifindex, &p->remote))
		local->v6 = links_link_local(links, ifindex);
}

int bgp_sock_local(const struct links *links, int fd, const struct bgp_peer *p,
		   struct bgp_local *out)
{
	struct sockaddr_storage ss;
	socklen_t len = sizeof(ss);

	*out = (struct bgp_local){0};
	if (getsockname(fd, (struct sockaddr *)&ss, &len) < 0)
		return -errno;
	out->addr = sockaddr_to_ip(&ss, NULL);
	bgp_local_update(links, p, out);
	return 0;
}
