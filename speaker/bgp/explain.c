/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Queues session events, and explains why a connection failed, with troubleshooting hints. No I/O.
 */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "metallb/xalloc.h"
#include "speaker/bgp/peer.h"

static void event_add(struct bgp_events *q, enum bgp_event_type type, const char *peer,
		      bool stopped, const char *fmt, va_list ap)
{
	if (q->n == BGP_EVENTS_MAX)
		return;
	ARRAY_GROW(q->items, q->n, q->cap);
	struct bgp_event *ev = &q->items[q->n++];

	ev->type = type;
	ev->stopped = stopped;
	snprintf(ev->peer, sizeof(ev->peer), "%s", peer);
	vsnprintf(ev->text, sizeof(ev->text), fmt, ap);
}

void bgp_event_add(struct bgp_events *q, enum bgp_event_type type, const char *peer,
		   const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	event_add(q, type, peer, false, fmt, ap);
	va_end(ap);
}

void bgp_peer_event(struct bgp_peer *p, enum bgp_event_type type, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	event_add(&p->shared->events, type, p->cfg.name, !p->enabled, fmt, ap);
	va_end(ap);
}

/* A router that has evaluated an OPEN with these settings is in reach, and knows this node. */
static bool has_replied(const struct bgp_peer *p)
{
	return *p->down_reason;
}

static const char *ttl_hint(const struct bgp_peer *p)
{
	return p->cfg.ttl == 1 && !*p->cfg.interface && !has_replied(p)
		       ? "; the TTL is 1, so a peer behind a router needs spec.ebgpMultiHop"
		       : "";
}

/* TTL security drops packets silently, so a mismatch looks like a timeout during session setup. */
static const char *ttl_security_hint(const struct bgp_peer *p)
{
	if (has_replied(p))
		return "";
	if (p->cfg.min_ttl)
		return "; the peer must enable TTL security and be within spec.ttlSecurityHops";
	return p->cfg.ttl == BGP_TTL_MAX ? ""
					 : "; a peer with TTL security needs spec.ttlSecurityHops";
}

static const char *password_hint(const struct bgp_peer *p)
{
	const char *password = p->cfg.password;

	/* The router's password changes in every rotation, and nothing but silence shows that. */
	if (has_replied(p))
		return *password ? ", or its MD5 password has changed" : "";
	if (!*password)
		return ", or the peer requires an MD5 password";
	if (strpbrk(password, "\r\n"))
		return ", or an MD5 mismatch: the configured password contains a newline";
	return ", or an MD5 password mismatch";
}

/* A router also rejects a configured neighbor that is shut down, or has caused an error. */
static const char *neighbor_hint(const struct bgp_peer *p, enum bgp_state st)
{
	return st == BGP_ST_OPENSENT && !has_replied(p)
		       ? ": this node may not be configured as its neighbor"
		       : "";
}

void bgp_explain_error(const struct bgp_peer *p, const struct bgp_conn *c, int error,
		       char out[BGP_TEXT_MAX])
{
	char a[IP_STR_MAX], s[IP_STR_MAX];
	enum bgp_state st = c->fsm.state;

	ip_format(&p->remote, a);
	switch (error) {
	case ECONNREFUSED:
		snprintf(out, BGP_TEXT_MAX,
			 "connection refused by %s port %u: BGP is not listening, or a firewall "
			 "rejects it",
			 a, p->cfg.port);
		return;
	case EHOSTUNREACH: /* also the result of ICMP Time Exceeded */
		snprintf(out, BGP_TEXT_MAX,
			 "%s is unreachable (no ARP or NDP reply, or an ICMP error)%s", a,
			 ttl_hint(p));
		return;
	case ENETUNREACH:
		snprintf(out, BGP_TEXT_MAX, "no route to %s: %s%s", a, strerror(error),
			 has_replied(p) ? "" : "; check spec.peerAddress");
		return;
	case EADDRNOTAVAIL:
		if (p->cfg.source.family == IP_NONE) /* as during duplicate address detection */
			snprintf(out, BGP_TEXT_MAX, "this node has no usable source address for %s",
				 a);
		else
			snprintf(out, BGP_TEXT_MAX, "source address %s is not on this node",
				 ip_format(&p->cfg.source, s));
		return;
	case ENODEV:
		snprintf(out, BGP_TEXT_MAX, "interface %s is not on this node",
			 *p->cfg.interface ? p->cfg.interface : p->cfg.vrf);
		return;
	case ETIMEDOUT:
		if (st == BGP_ST_ESTABLISHED) {
			snprintf(out, BGP_TEXT_MAX,
				 "send hold timer expired: %s accepted no data for %d s", a,
				 2 * p->cfg.hold_s);
			return;
		}
		snprintf(out, BGP_TEXT_MAX, "no reply from %s port %u: down, filtered%s%s%s", a,
			 p->cfg.port, password_hint(p), ttl_hint(p), ttl_security_hint(p));
		return;
	case 0:
	case ECONNRESET:
		snprintf(out, BGP_TEXT_MAX, "%s closed the connection in state %s%s", a,
			 bgp_state_format(st), neighbor_hint(p, st));
		return;
	default:
		snprintf(out, BGP_TEXT_MAX, "connection to %s failed: %s", a, strerror(error));
	}
}

const char *bgp_explain_timer(const struct bgp_peer *p, const struct bgp_conn *c,
			      enum bgp_fsm_event ev, char out[BGP_TEXT_MAX])
{
	if (ev == BGP_EV_HOLD_EXPIRES && c->fsm.state == BGP_ST_OPENSENT)
		snprintf(out, BGP_TEXT_MAX, "the peer sent no OPEN within %d s%s",
			 (int)(BGP_OPEN_TIMEOUT / USEC_PER_SEC), ttl_security_hint(p));
	else if (ev == BGP_EV_HOLD_EXPIRES && c->fsm.state == BGP_ST_OPENCONFIRM)
		snprintf(out, BGP_TEXT_MAX, "the peer did not confirm the OPEN within %u s%s",
			 c->fsm.hold_s, ttl_security_hint(p));
	else if (ev == BGP_EV_HOLD_EXPIRES)
		snprintf(out, BGP_TEXT_MAX, "hold timer expired: no message from the peer for %u s",
			 c->fsm.hold_s);
	else if (ev == BGP_EV_CONNECT_RETRY_EXPIRES)
		bgp_explain_error(p, c, ETIMEDOUT, out);
	else
		return NULL;
	return out;
}
