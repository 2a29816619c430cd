/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/ports.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "metallb/sockaddr.h"
#include "metallb/xalloc.h"
#include "speaker/gossip/swim.h"

#define POLL_INTERVAL (20 * USEC_PER_MSEC)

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

static void port_wait(const char *address, long port, int type, usec_t deadline)
{
	struct ip ip;

	if (port < 1 || port > UINT16_MAX || !ip_parse(address, &ip) ||
	    !is_in_use(&ip, (uint16_t)port, type))
		return;
	_cleanup_free_ char *text = xasprintf("%ld", port);

	log_info("waiting for a port that is in use", "port", text, NULL);
	while (clock_now() < deadline && is_in_use(&ip, (uint16_t)port, type))
		usleep(POLL_INTERVAL);
}

void ports_wait(const struct speaker_options *opt, usec_t timeout)
{
	long gossip = *opt->ml_bind_port ? strtol(opt->ml_bind_port, NULL, 10) : SWIM_PORT_DEFAULT;
	usec_t deadline = clock_now() + timeout;

	port_wait(opt->ml_bind_address, gossip, SOCK_DGRAM, deadline);
	port_wait(opt->ml_bind_address, gossip, SOCK_STREAM, deadline);
	port_wait("127.0.0.1", opt->health_port, SOCK_STREAM, deadline);
	/* The wildcard address conflicts with a listener on any of the node's IPs. */
	port_wait("0.0.0.0", opt->port, SOCK_STREAM, deadline);
}
