/*
 * Socket options for BGP: TCP MD5 (RFC 2385), TTL, and binding to an interface or VRF. Also looks
 * up local addresses.
 */
#include <errno.h>
#include <ifaddrs.h>
#include <linux/tcp.h>
#include <net/if.h>

#include "speaker/bgp/io.h"

#define TOS_NETWORK 0xC0 /* DSCP CS6 (network control) */

int bgp_sockopt_set_md5(int fd, const struct ip *peer, const char *password)
{
	struct tcp_md5sig sig = {0};
	struct sockaddr_storage ss;
	size_t n = password ? strlen(password) : 0;

	if (n > TCP_MD5SIG_MAXKEYLEN)
		return -EINVAL;
	sockaddr_from_ip(peer, 0, &ss);
	memcpy(&sig.tcpm_addr, &ss, sizeof(ss));
	sig.tcpm_keylen = (uint16_t)n;
	if (n)
		memcpy(sig.tcpm_key, password, n);
	return setsockopt(fd, IPPROTO_TCP, TCP_MD5SIG, &sig, sizeof(sig)) < 0 ? -errno : 0;
}

int bgp_sockopt_bind_device(int fd, const char *name)
{
	socklen_t n = (socklen_t)strlen(name);

	return setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, name, n) < 0 ? -errno : 0;
}

static int set_int(int fd, int level, int option, int value)
{
	return setsockopt(fd, level, option, &value, sizeof(value)) < 0 ? -errno : 0;
}

int bgp_sockopt_set(int fd, const struct bgp_peer_config *cfg, int family)
{
	int r = set_int(fd, IPPROTO_TCP, TCP_NODELAY, 1);

	if (r == 0)
		r = family == AF_INET6 ? set_int(fd, IPPROTO_IPV6, IPV6_TCLASS, TOS_NETWORK)
				       : set_int(fd, IPPROTO_IP, IP_TOS, TOS_NETWORK);
	if (r == 0 && cfg->ttl)
		r = family == AF_INET6 ? set_int(fd, IPPROTO_IPV6, IPV6_UNICAST_HOPS, cfg->ttl)
				       : set_int(fd, IPPROTO_IP, IP_TTL, cfg->ttl);
	return r;
}

/* Stores the interface's first usable address of each IP family in `out`. */
static void add_interface(const struct ifaddrs *list, const char *name, struct bgp_local *out)
{
	for (const struct ifaddrs *i = list; i; i = i->ifa_next) {
		struct ip ip = sockaddr_to_ip(i->ifa_addr, NULL);

		if (strcmp(i->ifa_name, name) != 0)
			continue;
		if (ip.family == IP_V4 && out->v4.family == IP_NONE)
			out->v4 = ip;
		if (ip.family == IP_V6 && out->v6.family == IP_NONE && !ip_is_link_local(&ip))
			out->v6 = ip;
	}
}

static const char *find_interface(const struct ifaddrs *list, const struct ip *addr)
{
	for (const struct ifaddrs *i = list; i; i = i->ifa_next) {
		struct ip ip = sockaddr_to_ip(i->ifa_addr, NULL);

		if (ip.family != IP_NONE && ip_eq(&ip, addr))
			return i->ifa_name;
	}
	return NULL;
}

int bgp_sock_local(int fd, const char *interface, struct bgp_local *out)
{
	struct sockaddr_storage ss;
	socklen_t len = sizeof(ss);
	struct ifaddrs *list;

	*out = (struct bgp_local){0};
	if (getsockname(fd, (struct sockaddr *)&ss, &len) < 0)
		return -errno;
	out->addr = sockaddr_to_ip(&ss, NULL);
	if (getifaddrs(&list) < 0)
		return -errno;
	const char *name = *interface ? interface : find_interface(list, &out->addr);

	if (name)
		add_interface(list, name, out);
	freeifaddrs(list);
	return 0;
}
