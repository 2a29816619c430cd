/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/bgp/conflict.h"

#include <stdio.h>

#include "speaker/bgp/peer.h"

bool bgp_peer_has_conflict(const struct bgp_peer *p)
{
	return *p->duplicate_of || p->foreign.state != BGP_FOREIGN_NONE;
}

bool bgp_peer_has_daemon(const struct bgp_peer *p)
{
	return p->foreign.state == BGP_FOREIGN_CONNECTED || p->foreign.state == BGP_FOREIGN_WAITING;
}

bool bgp_peer_is_taking_over(const struct bgp_peer *p)
{
	return p->foreign.takeover && p->foreign.had_session;
}

static void foreign_update(struct bgp_peer *p, const struct bgp_foreign_connection *c, usec_t now)
{
	struct bgp_foreign *f = &p->foreign;
	bool daemon = f->checked ? bgp_peer_has_daemon(p) : p->cfg.expect_daemon;

	f->had_session |= c && c->is_session;
	if (daemon && c && c->is_session) {
		f->state = BGP_FOREIGN_CONNECTED;
		return;
	}
	if (daemon && f->state != BGP_FOREIGN_WAITING) {
		f->state = BGP_FOREIGN_WAITING;
		f->since = now;
	}
	if (daemon && !f->takeover && now - f->since < BGP_FOREIGN_WAIT)
		return;
	if (!c) {
		f->state = BGP_FOREIGN_NONE;
	} else if (f->state != BGP_FOREIGN_UNCONFIRMED || f->cookie != c->cookie) {
		f->state = BGP_FOREIGN_UNCONFIRMED;
		f->since = f->checked ? now : p->shared->started_at;
		f->cookie = c->cookie;
	} else if (c->is_session && now - f->since >= BGP_FOREIGN_CONFIRM) {
		f->state = BGP_FOREIGN_CONNECTED;
	}
}

/* The text does not name the local address, so that all nodes report the same error. */
static void conflict_explain(const struct bgp_peer *p, char out[BGP_TEXT_MAX])
{
	static const char *const states[] = {
		[BGP_FOREIGN_UNCONFIRMED] = "has a connection to",
		[BGP_FOREIGN_CONNECTED] = "has a BGP session with",
		[BGP_FOREIGN_WAITING] = "may be restarting, and recently had a BGP session with",
	};
	char remote[IP_STR_MAX];

	if (*p->duplicate_of)
		snprintf(out, BGP_TEXT_MAX, "the older BGPPeer %.253s defines the same session",
			 p->duplicate_of);
	else
		snprintf(out, BGP_TEXT_MAX,
			 "another process on the node %s %s from the same source IP",
			 states[p->foreign.state], ip_format(&p->remote, remote));
}

void bgp_peer_checked(struct bgp_peer *p, const char *duplicate_of,
		      const struct bgp_foreign_connection *foreign, usec_t now)
{
	bool had_daemon = bgp_peer_has_daemon(p);
	char reason[BGP_TEXT_MAX];

	snprintf(p->duplicate_of, sizeof(p->duplicate_of), "%s", duplicate_of);
	if (!p->up)
		foreign_update(p, foreign, now);
	p->foreign.checked = true;
	bool conflict = bgp_peer_has_conflict(p);

	p->check_at = conflict ? now + BGP_CONFLICT_RECHECK : USEC_NEVER;
	if (conflict) {
		conflict_explain(p, reason);
		bgp_peer_close_gracefully(p, BGP_CEASE_RESET, reason, now);
		bgp_peer_attempt_failed(p, reason, now);
	}
	if (conflict == p->conflict_reported && had_daemon == bgp_peer_has_daemon(p))
		return;
	p->conflict_reported = conflict;
	if (!conflict) {
		p->last_error[0] = p->down_reason[0] = '\0';
		p->prefix_limit = false;
	}
	bgp_peer_event(p, BGP_EVENT_NEIGHBOR, "%s", conflict ? reason : "the session is free");
	bgp_peer_flush(p, now);
}
