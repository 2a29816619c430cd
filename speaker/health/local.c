#include "speaker/health/local.h"

#include "speaker/health/timers.h"

bool kube_proxy_awaits_sync(const char *metrics)
{
	static const char last_sync[] = "\nkubeproxy_sync_proxy_rules_last_timestamp_seconds";
	static const char any[] = "\nkubeproxy_sync_proxy_rules_";

	/* Before the first sync the gauge is 0, or absent if it has an ip_family label. */
	for (const char *p = metrics; (p = strstr(p, last_sync));) {
		p += 1 + strcspn(p + 1, " \n");
		if (*p == ' ' && p[1] >= '1' && p[1] <= '9')
			return false;
	}
	return strstr(metrics, any) != NULL;
}

void local_set_kube_proxy(struct local_health *l, enum kube_proxy_state state, usec_t now)
{
	if (l->proxy != state)
		l->proxy_since = now;
	l->proxy = state;
	l->proxy_was_healthy |= state == KUBE_PROXY_HEALTHY;
}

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

static bool any_peer_has_kube_proxy(const struct health *h)
{
	const struct health_node *peer;

	for (size_t pos = 0; (peer = health_next_peer(h, &pos));)
		if (node_is_active(peer->state) && peer->status.flags & FLAG_KUBE_PROXY)
			return true;
	return false;
}

static unsigned kube_proxy_fault(const struct local_health *l, const struct health *h, usec_t now)
{
	if (l->proxy == KUBE_PROXY_HEALTHY || !any_peer_has_kube_proxy(h))
		return 0;
	if (l->proxy_was_healthy)
		return now - l->proxy_since >= FAULT_DELAY ? FAULT_PROXY_DOWN : 0;
	/* A successful probe shows that the node forwards and merely has no health endpoint. */
	return health_count(h, RECORD_PATH_OK, health_self(h)->name) ? 0 : FAULT_PROXY_NOT_READY;
}

unsigned local_faults(const struct local_health *l, const struct health *h, usec_t now)
{
	return kube_proxy_fault(l, h, now) | (health_is_isolated(h) ? FAULT_ISOLATED : 0) |
	       (local_cache_lag(l, now) >= FAULT_DELAY ? FAULT_STALE_CACHE : 0);
}
