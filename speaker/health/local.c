#include "speaker/health/local.h"

#include "speaker/health/timers.h"

static bool is_behind(const struct cache_lag *lag, usec_t now)
{
	return lag->target && now - lag->confirmed < FAULT_DELAY;
}

void local_compare_cache(struct local_health *l, const struct cache_version own[CACHE_KINDS],
			 const struct cache_version peer[CACHE_KINDS], usec_t now)
{
	for (size_t i = 0; i < CACHE_KINDS; i++) {
		struct cache_lag *lag = &l->lag[i];
		bool same = own[i].digest == peer[i].digest;

		if (own[i].position >= lag->target || (same && peer[i].position >= lag->target))
			lag->target = 0;
		if (same || peer[i].position <= own[i].position)
			continue;
		if (!is_behind(lag, now))
			*lag = (struct cache_lag){.target = peer[i].position, .since = now};
		lag->confirmed = now;
	}
}

usec_t local_cache_lag(const struct local_health *l, usec_t now)
{
	usec_t longest = 0;

	for (const struct cache_lag *lag = l->lag; lag < l->lag + CACHE_KINDS; lag++)
		if (is_behind(lag, now) && lag->confirmed - lag->since > longest)
			longest = lag->confirmed - lag->since;
	return longest;
}

unsigned local_faults(const struct local_health *l, const struct health *h, usec_t now)
{
	return (health_is_isolated(h) ? FAULT_ISOLATED : 0) |
	       (local_cache_lag(l, now) >= FAULT_DELAY ? FAULT_STALE_CACHE : 0);
}
