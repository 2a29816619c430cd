/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Delays admission requests while the cache catches up. See review_wait.h.
 */
#include "operator/webhook/admission/review_wait.h"

#include <string.h>
#include <sys/param.h>

void review_cache_changed(struct review_cache_state *cs)
{
	cs->n_changes++;
	memset(cs->writes, 0, sizeof(cs->writes));
}

void review_cache_expect(struct review_cache_state *cs, const struct ip *source, usec_t now)
{
	struct review_write *at = &cs->writes[0];

	for (size_t i = 0; i < REVIEW_WRITES_MAX && !ip_eq(&at->source, source); i++)
		if (ip_eq(&cs->writes[i].source, source) ||
		    cs->writes[i].expected_until < at->expected_until)
			at = &cs->writes[i];
	*at = (struct review_write){*source, now + REVIEW_CACHE_LAG_MAX};
}

static usec_t expected_until(const struct review_cache_state *cs, const struct ip *source)
{
	for (size_t i = 0; i < REVIEW_WRITES_MAX; i++)
		if (ip_eq(&cs->writes[i].source, source))
			return cs->writes[i].expected_until;
	return 0;
}

static bool can_await_watches(const struct review_wait *r, const struct review_cache_state *cs,
			      usec_t now)
{
	return cs->watching_since > now - REVIEW_CATCH_UP_TIME &&
	       now < r->arrived + REVIEW_OUTAGE_WAIT_MAX;
}

static enum review_next wait_until(usec_t until, usec_t now, usec_t *delay)
{
	*delay = until - now;
	return REVIEW_WAIT;
}

enum review_next review_wait_next(const struct review_wait *r, const struct review_cache_state *cs,
				  const struct ip *source, usec_t now, usec_t *delay)
{
	usec_t deadline = expected_until(cs, source), latest = r->arrived + REVIEW_CACHE_LAG_MAX;

	if (r->awaits_watches && can_await_watches(r, cs, now))
		return wait_until(now + REVIEW_RETRY_INTERVAL, now, delay);
	if (!r->denied_at) {
		deadline = MIN(deadline, latest);
		return deadline > now ? wait_until(deadline, now, delay) : REVIEW_EVALUATE;
	}
	if (r->n_changes != cs->n_changes)
		return now < r->evaluated_at + REVIEW_RETRY_INTERVAL
			       ? wait_until(r->evaluated_at + REVIEW_RETRY_INTERVAL, now, delay)
			       : REVIEW_EVALUATE;
	return now < r->denied_at + REVIEW_DENIAL_DELAY
		       ? wait_until(r->denied_at + REVIEW_DENIAL_DELAY, now, delay)
		       : REVIEW_DENY;
}

bool review_wait_denied(struct review_wait *r, const struct review_cache_state *cs, usec_t now)
{
	if (!r->denied_at)
		r->denied_at = now;
	r->evaluated_at = now;
	r->n_changes = cs->n_changes;
	return now < r->denied_at + REVIEW_DENIAL_DELAY;
}

bool review_wait_stale(struct review_wait *r, const struct review_cache_state *cs, usec_t now)
{
	r->awaits_watches = can_await_watches(r, cs, now);
	return r->awaits_watches;
}
