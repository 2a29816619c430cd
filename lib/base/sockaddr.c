/* SPDX-License-Identifier: Apache-2.0 */
#include "metallb/sockaddr.h"

#include <netinet/in.h>
#include <string.h>

socklen_t sockaddr_from_ip(const struct ip *ip, uint16_t port, struct sockaddr_storage *out)
{
	struct sockaddr_in *v4 = (struct sockaddr_in *)out;
	struct sockaddr_in6 *v6 = (struct sockaddr_in6 *)out;

	memset(out, 0, sizeof(*out));
	if (ip->family == IP_V4) {
		v4->sin_family = AF_INET;
		v4->sin_port = htons(port);
		memcpy(&v4->sin_addr, ip->b, 4);
		return sizeof(*v4);
	}
	v6->sin6_family = AF_INET6;
	v6->sin6_port = htons(port);
	memcpy(&v6->sin6_addr, ip->b, 16);
	return sizeof(*v6);
}

void sockaddr_set_scope(struct sockaddr_storage *ss, unsigned ifindex)
{
	struct sockaddr_in6 *v6 = (struct sockaddr_in6 *)ss;

	if (ss->ss_family == AF_INET6 &&
	    (IN6_IS_ADDR_LINKLOCAL(&v6->sin6_addr) || IN6_IS_ADDR_MC_LINKLOCAL(&v6->sin6_addr)))
		v6->sin6_scope_id = ifindex;
}

struct ip sockaddr_to_ip(const void *sockaddr, uint16_t *port)
{
	const struct sockaddr_in *v4 = sockaddr;
	const struct sockaddr_in6 *v6 = sockaddr;

	if (!v4 || (v4->sin_family != AF_INET && v4->sin_family != AF_INET6))
		return (struct ip){0};
	if (port)
		*port = ntohs(v4->sin_port); /* same offset as sin6_port */
	return v4->sin_family == AF_INET ? ip_from_v4(&v4->sin_addr) : ip_from_v6(&v6->sin6_addr);
}
