/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/ports.h"

#include <errno.h>
#include <unistd.h>

#include "metallb/sockaddr.h"

static bool is_in_use(const struct ip *ip, uint16_t port, int type)
{
	struct sockaddr_storage ss;
	socklen_t len = sockaddr_from_ip(ip, port, &ss);
	int fd = socket(ss.ss_family, type | SOCK_CLOEXEC, 0), on = 1;

	if (fd < 0)
		return false;
	/* As for the real listeners, connections in TIME-WAIT must not count. */
	if (type == SOCK_STREAM)
		setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
	bool in_use = bind(fd, (struct sockaddr *)&ss, len) < 0 && errno == EADDRINUSE;

	close(fd);
	return in_use;
}

static long port_if_in_use(const char *address, long port, int type)
{
	struct ip ip;

	if (port < 1 || port > UINT16_MAX || !ip_parse(address, &ip))
		return 0;
	return is_in_use(&ip, (uint16_t)port, type) ? port : 0;
}

long ports_find_in_use(const struct speaker_options *opt)
{
	long port = port_if_in_use(opt->ml_bind_address, opt->gossip_port, SOCK_DGRAM);

	if (!port)
		port = port_if_in_use(opt->ml_bind_address, opt->gossip_port, SOCK_STREAM);
	if (!port)
		port = port_if_in_use("127.0.0.1", opt->health_port, SOCK_STREAM);
	/* The wildcard address conflicts with a listener on any of the node's IPs. */
	if (!port)
		port = port_if_in_use("0.0.0.0", opt->port, SOCK_STREAM);
	return port;
}
