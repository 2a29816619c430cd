/*
 * Delays admission requests while the cache catches up. See review_wait.h.
 */
#include "operator/webhook/admission/review_wait.h"

#include <string.h>

void review_world_changed(struct review_world *w)
{
	w->n_changes++;
	memset(w->writes, 0, sizeof(w->writes));
}

void review_world_expect(struct review_world *w, const struct ip *source, usec_t now)
{
	struct review_write *at = &w->writes[0];

	for (size_t i = 0; i < REVIEW_WRITES_MAX && !ip_eq(&at->source, source); i++)
		if (ip_eq(&w->writes[i].source, source) ||
		    w->writes[i].expected_until < at->expected_until)
			at = &w->writes[i];
	*at = (struct review_write){*source, now + REVIEW_SEEN_TIME};
}

static usec_t expected_until(const struct review_world *w, const struct ip *source)
{
	for (size_t i = 0; i < REVIEW_WRITES_MAX; i++)
		if (ip_eq(&w->writes[i].source, source))
			return w->writes[i].expected_until;
	return 0;
}

static enum review_next wait_until(usec_t until, usec_t now, usec_t *delay)
{
	*delay = until - now;
	return REVIEW_WAIT;
}

enum review_next review_wait_next(const struct review_wait *r, const struct review_world *w,
				  const struct ip *source, usec_t now, usec_t *delay)
{
	usec_t seen = expected_until(w, source), latest = r->arrived + REVIEW_SEEN_TIME;

	if (!r->refused) {
		seen = seen < latest ? seen : latest;
		return seen > now ? wait_until(seen, now, delay) : REVIEW_JUDGE;
	}
	if (r->n_changes != w->n_changes)
		return now < r->judged + REVIEW_DOUBT_STEP
			       ? wait_until(r->judged + REVIEW_DOUBT_STEP, now, delay)
			       : REVIEW_JUDGE;
	return now < r->refused + REVIEW_DOUBT_TIME
		       ? wait_until(r->refused + REVIEW_DOUBT_TIME, now, delay)
		       : REVIEW_REFUSE;
}

bool review_wait_refused(struct review_wait *r, const struct review_world *w, usec_t now)
{
	if (!r->refused)
		r->refused = now;
	r->judged = now;
	r->n_changes = w->n_changes;
	return now < r->refused + REVIEW_DOUBT_TIME;
}
