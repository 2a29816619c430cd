/* SPDX-License-Identifier: Apache-2.0 */
/*
 * net.core.optmem_max limits the memberships per socket, so they are divided among several sockets.
 */
#include "speaker/layer2/memberships.h"

#include <assert.h>
#include <errno.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "metallb/table.h"
#include "metallb/xalloc.h"

#define PER_SOCKET  100u
#define SOCKETS_MAX 1024u

struct sock {
	int fd;
	unsigned n;
};

struct member {
	struct ipv6_mreq req;
	struct sock *sock; /* NULL while the join is pending */
};

struct memberships {
	struct table members; /* struct ipv6_mreq -> struct member */
	struct sock *socks[SOCKETS_MAX];
	size_t n_socks;
};

struct memberships *memberships_new(void)
{
	return xcalloc(1, sizeof(struct memberships));
}

struct memberships *memberships_free(struct memberships *m)
{
	if (!m)
		return NULL;
	for (size_t i = 0; i < m->n_socks; i++) {
		close(m->socks[i]->fd);
		free(m->socks[i]);
	}
	table_for_each (&m->members, e)
		free(e->value);
	table_fini(&m->members);
	free(m);
	return NULL;
}

static int sock_get(struct memberships *m, struct sock **out)
{
	for (size_t i = 0; i < m->n_socks; i++) {
		if (m->socks[i]->n < PER_SOCKET) {
			*out = m->socks[i];
			return 0;
		}
	}
	if (m->n_socks == SOCKETS_MAX)
		return -ENOBUFS;
	int fd = socket(AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return -errno;
	struct sock *sock = xcalloc(1, sizeof(*sock));

	sock->fd = fd;
	m->socks[m->n_socks++] = sock;
	*out = sock;
	return 0;
}

static struct ipv6_mreq request_of(unsigned ifindex, const struct ip *group)
{
	struct ipv6_mreq req = {.ipv6mr_interface = ifindex};

	memcpy(&req.ipv6mr_multiaddr, group->b, sizeof(req.ipv6mr_multiaddr));
	return req;
}

static int member_join(struct memberships *m, struct member *member)
{
	struct sock *sock = NULL;
	int r;

	if (member->sock)
		return 0;
	r = sock_get(m, &sock);
	if (r < 0)
		return r;
	assert(sock);
	if (setsockopt(sock->fd, IPPROTO_IPV6, IPV6_JOIN_GROUP, &member->req, sizeof(member->req)) <
	    0)
		return -errno;
	member->sock = sock;
	sock->n++;
	return 0;
}

int memberships_join(struct memberships *m, unsigned ifindex, const struct ip *group)
{
	struct ipv6_mreq req = request_of(ifindex, group);
	struct member *member = table_find_n(&m->members, &req, sizeof(req));

	if (!member) {
		member = xcalloc(1, sizeof(*member));
		member->req = req;
		table_set_n(&m->members, &req, sizeof(req), member);
	}
	return member_join(m, member);
}

size_t memberships_retry(struct memberships *m)
{
	size_t pending = 0;

	table_for_each (&m->members, e)
		if (member_join(m, e->value) < 0)
			pending++;
	return pending;
}

void memberships_leave(struct memberships *m, unsigned ifindex, const struct ip *group)
{
	struct ipv6_mreq req = request_of(ifindex, group);
	_cleanup_free_ struct member *member = table_del_n(&m->members, &req, sizeof(req));

	if (!member || !member->sock)
		return;
	/*
	 * Leave even if the interface was deleted, because the socket still holds the membership.
	 */
	setsockopt(member->sock->fd, IPPROTO_IPV6, IPV6_LEAVE_GROUP, &req, sizeof(req));
	member->sock->n--;
}
