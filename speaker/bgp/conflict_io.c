/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the other users of each peer's session: older peers, and other processes. See
 * conflict.h. If the kernel cannot list its connections, the peers connect as if there were none.
 */
#include <stdlib.h>
#include <unistd.h>

#include "speaker/bgp/diag.h"
#include "speaker/bgp/io.h"
#include "speaker/helper/client.h"

static void diag_failed(struct bgp *b, int error)
{
	unsigned suppressed;

	if (log_limit_ok(&b->diag_log, clock_now(), 3600 * USEC_PER_SEC, 1, &suppressed))
		log_warn("bgp: cannot detect the sessions of other processes", "error",
			 strerror(error), "requires", "CONFIG_INET_DIAG", NULL);
}

/* ---- the identity of a session ---- */

/* Returns the source IP that a new connection would have, or IP_NONE if there is no route. */
static struct ip source_of(const struct bgp *b, const struct bgp_peer *p)
{
	struct sockaddr_storage ss;
	socklen_t len = sockaddr_from_ip(&p->remote, p->cfg.port, &ss);
	struct ip source = {0};

	if (p->cfg.source.family == p->remote.family)
		return p->cfg.source;
	if (p->up)
		return p->up->local.addr;
	/* Connecting a UDP socket sends nothing. */
	int fd = helper_open_ip_socket(ss.ss_family, SOCK_DGRAM,
				       *p->cfg.interface ? p->cfg.interface : p->cfg.vrf);

	if (fd < 0)
		return source;
	sockaddr_set_scope(&ss, links_find_by_name(b->links, p->cfg.interface));
	if (connect(fd, (struct sockaddr *)&ss, len) == 0 &&
	    getsockname(fd, (struct sockaddr *)&ss, &len) == 0)
		source = sockaddr_to_ip(&ss, NULL);
	close(fd);
	return source;
}

static unsigned device_of(const struct bgp *b, const struct bgp_peer *p)
{
	return links_find_by_name(b->links, *p->cfg.interface ? p->cfg.interface : p->cfg.vrf);
}

/*
 * Returns the scope in which `remote` is unique, for a socket that is bound to `device` or to 0:
 * the link of a link-local address, and otherwise the VRF or 0.
 */
static unsigned scope_of(const struct bgp *b, const struct ip *remote, unsigned device)
{
	if ((remote->family == IP_V6 && ip_is_link_local(remote)) || links_is_vrf(b->links, device))
		return device;
	return links_vrf(b->links, device);
}

static bool is_in_scope(const struct bgp *b, const struct bgp_peer *p, unsigned device)
{
	return scope_of(b, &p->remote, device) == scope_of(b, &p->remote, device_of(b, p));
}

/* ---- older peers ---- */

static bool is_same_session(const struct bgp *b, const struct bgp_peer *p, const struct bgp_peer *q)
{
	if (!ip_eq(&p->remote, &q->remote) || p->cfg.port != q->cfg.port ||
	    strcmp(p->cfg.vrf, q->cfg.vrf) != 0 || !is_in_scope(b, p, device_of(b, q)))
		return false;
	struct ip a = source_of(b, p), c = source_of(b, q);

	return ip_eq(&a, &c);
}

/* Returns the name of the oldest peer with p's session if that is not p, or else "". */
static const char *duplicate_find(const struct bgp *b, const struct bgp_peer *p, usec_t now)
{
	const struct bgp_peer *oldest = p;

	for (size_t i = 0; i < b->router.n_peers; i++) {
		struct bgp_peer *q = b->router.peers[i];

		if (q == p || !is_same_session(b, p, q))
			continue;
		if (q->cfg.age_rank < oldest->cfg.age_rank)
			oldest = q;
		else if (q->cfg.age_rank > p->cfg.age_rank && !*q->duplicate_of)
			q->check_at = now; /* A route or discovery has only now made them equal. */
	}
	return oldest == p ? "" : oldest->cfg.name;
}

/* ---- other processes ---- */

static bool has_cookie(const struct bgp_peer *p, uint64_t cookie)
{
	for (size_t i = 0; i < BGP_CONNS; i++) {
		const struct bgp_sock *s = p->conn[i].io;

		if (s && s->cookie == cookie)
			return true;
	}
	return false;
}

static bool is_own(const struct bgp *b, uint64_t cookie)
{
	struct list *pos;

	list_for_each (pos, &b->lingering)
		if (container_of(pos, struct bgp_sock, link)->cookie == cookie)
			return true;
	for (size_t i = 0; i < b->router.n_peers; i++)
		if (has_cookie(b->router.peers[i], cookie))
			return true;
	for (size_t i = 0; i < b->router.n_closing; i++)
		if (has_cookie(b->router.closing[i], cookie))
			return true;
	return false;
}

static bool is_foreign(const struct bgp *b, const struct bgp_peer *p,
		       const struct diag_connection *c)
{
	if (!ip_eq(&c->remote, &p->remote) ||
	    (c->remote_port != p->cfg.port && c->local_port != p->cfg.port))
		return false;
	/* If the peer runs on this node, the other end of our connection has the same addresses. */
	if (ip_eq(&c->local, &c->remote))
		return false;
	if (!is_in_scope(b, p, c->ifindex) || is_own(b, c->cookie))
		return false;
	struct ip source = source_of(b, p);

	return ip_eq(&c->local, &source);
}

/* The established connections of one port, shared by the peers that are checked together. */
struct snapshot {
	uint16_t port; /* 0 until the list is read */
	struct diag_list list;
};

/* Stores another process's connection in `out`, preferring a session. Returns false if none. */
static bool foreign_find(struct bgp *b, const struct bgp_peer *p, struct snapshot *s,
			 struct bgp_foreign_connection *out)
{
	bool found = false;

	if (s->port != p->cfg.port) {
		s->port = p->cfg.port;
		s->list.n = 0;
		int r = diag_list_established(s->port, &s->list);

		if (r < 0)
			diag_failed(b, -r);
	}
	for (size_t i = 0; i < s->list.n; i++) {
		const struct diag_connection *c = &s->list.items[i];

		if (!is_foreign(b, p, c))
			continue;
		*out = (struct bgp_foreign_connection){c->cookie, c->is_session};
		found = true;
		if (c->is_session)
			break;
	}
	return found;
}

/* ---- checks ---- */

usec_t bgp_conflicts_check(struct bgp *b)
{
	struct snapshot snapshot = {0};
	usec_t now = clock_now(), next = USEC_NEVER;

	for (size_t i = 0; i < b->router.n_peers; i++) {
		struct bgp_peer *p = b->router.peers[i];

		if (p->check_at > now && !p->conn[0].want_connect)
			continue;
		if (p->remote.family == IP_NONE) {
			p->check_at = USEC_NEVER;
			continue;
		}
		const char *older = duplicate_find(b, p, now);
		struct bgp_foreign_connection foreign;
		bool found = !p->up && !*older && foreign_find(b, p, &snapshot, &foreign);

		bgp_peer_checked(p, older, found ? &foreign : NULL, now);
	}
	free(snapshot.list.items);
	for (size_t i = 0; i < b->router.n_peers; i++)
		if (b->router.peers[i]->check_at < next)
			next = b->router.peers[i]->check_at;
	return next;
}
