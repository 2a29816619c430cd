/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Chooses the address of a peer that names only an interface. No I/O.
 *
 * On a /30 or /31 subnet, FRR peers with the other IPv4 address, and on other links with the
 * link-local address. Other routers may expect the link-local address on any link. So IPv4 comes
 * first, each attempt that gets no OPEN is followed by one at the alternate address, and the
 * address that sends an OPEN comes first from then on.
 */
#include <assert.h>

#include "speaker/bgp/peer.h"

bool bgp_peer_discovered(struct bgp_peer *p, const struct bgp_discovered *found, usec_t now)
{
	bool has_ipv4 = found->ipv4.family != IP_NONE && p->cfg.source.family != IP_V6;
	struct ip first = has_ipv4 ? found->ipv4 : found->link_local;
	struct ip second = has_ipv4 ? found->link_local : (struct ip){0};
	bool same_link = p->ifindex == found->ifindex;
	char text[IP_STR_MAX];

	assert(p->cfg.address.family == IP_NONE);
	if (same_link && second.family != IP_NONE && ip_eq(&p->remote, &second)) {
		second = first;
		first = p->remote;
	}
	bool changed = !ip_eq(&p->alternate, &second);

	p->alternate = second;
	p->ifindex = found->ifindex;
	if (ip_eq(&p->remote, &first) && (same_link || first.family == IP_NONE)) {
		p->is_fallback &= second.family != IP_NONE;
		return changed;
	}
	if (p->remote.family != IP_NONE) {
		bgp_peer_cease(p, BGP_CEASE_CONFIG, "the neighbor on the interface changed", now);
		p->foreign = (struct bgp_foreign){.checked = true};
	}
	p->check_at = now;
	p->remote = first;
	p->is_fallback = false;
	bgp_peer_event(p, BGP_EVENT_NEIGHBOR, "%s", ip_format(&first, text));
	bgp_peer_flush(p, now);
	return true;
}

void bgp_peer_try_alternate(struct bgp_peer *p, usec_t now)
{
	struct bgp_fsm *out = &p->conn[0].fsm;
	struct ip failed = p->remote;

	if (p->alternate.family == IP_NONE || bgp_peer_has_conflict(p))
		return;
	for (size_t i = 1; i < BGP_CONNS; i++)
		if (p->conn[i].fsm.state != BGP_ST_IDLE)
			return;
	p->remote = p->alternate;
	p->alternate = failed;
	p->is_fallback = !p->is_fallback;
	/* The backoff applies to each pair of attempts. */
	if (p->is_fallback && out->state == BGP_ST_IDLE)
		bgp_fsm_retry_now(out, now);
}

void bgp_peer_confirm_address(struct bgp_peer *p)
{
	char text[IP_STR_MAX];

	p->is_fallback = false;
	if (p->alternate.family != IP_NONE)
		bgp_peer_event(p, BGP_EVENT_NEIGHBOR, "%s", ip_format(&p->remote, text));
}
