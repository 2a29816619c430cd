/* SPDX-License-Identifier: Apache-2.0 */
/*
 * BGP session metrics, collected on each scrape. The names match MetalLB's FRR mode. MetalLB's
 * native mode exports four of these metrics, without the vrf label.
 */
#include <stddef.h>
#include <string.h>

#include "metallb/metrics.h"
#include "metallb/xalloc.h"
#include "speaker/status/speaker_metrics.h"

#define COUNT(field) offsetof(struct bgp_counters, field)

static const struct {
	const char *name, *help;
	size_t offset;
} counters[] = {
	{"metallb_bgp_updates_total", "UPDATE messages sent", COUNT(updates_sent)},
	{"metallb_bgp_updates_total_received", "UPDATE messages received", COUNT(updates_received)},
	{"metallb_bgp_opens_sent", "OPEN messages sent", COUNT(opens_sent)},
	{"metallb_bgp_opens_received", "OPEN messages received", COUNT(opens_received)},
	{"metallb_bgp_notifications_sent", "NOTIFICATION messages sent", COUNT(notifications_sent)},
	{"metallb_bgp_keepalives_sent", "KEEPALIVE messages sent", COUNT(keepalives_sent)},
	{"metallb_bgp_keepalives_received", "KEEPALIVE messages received",
	 COUNT(keepalives_received)},
	{"metallb_bgp_route_refresh_sent", "ROUTE-REFRESH messages sent", COUNT(refresh_sent)},
	{"metallb_bgp_total_sent", "Messages sent", COUNT(total_sent)},
	{"metallb_bgp_total_received", "Messages received", COUNT(total_received)},
};

static struct metric *session_up, *flapping, *announced, *pending, *families[ARRAY_SIZE(counters)];

static void families_init(void)
{
	static const char *const labels[] = {"peer", "vrf", NULL};

	if (session_up)
		return;
	session_up = metric_new(METRIC_GAUGE, "metallb_bgp_session_up",
				"BGP session state (1 is established, 0 is down)", labels, NULL, 0);
	flapping = metric_new(METRIC_GAUGE, "metallb_bgp_session_flapping",
			      "1 if the session has been lost four times in the last 15 minutes",
			      labels, NULL, 0);
	announced = metric_new(METRIC_GAUGE, "metallb_bgp_announced_prefixes_total",
			       "Prefixes advertised to the peer", labels, NULL, 0);
	pending = metric_new(METRIC_GAUGE, "metallb_bgp_pending_prefixes_total",
			     "Prefixes waiting to be advertised or withdrawn", labels, NULL, 0);
	for (size_t i = 0; i < ARRAY_SIZE(counters); i++)
		families[i] = metric_new(METRIC_COUNTER, counters[i].name, counters[i].help, labels,
					 NULL, 0);
}

static void peer_export(const struct bgp_peer_status *st)
{
	char address[IP_STR_MAX];
	const char *host = st->name;

	if (st->address.family != IP_NONE)
		host = ip_format(&st->address, address);
	else if (*st->interface)
		host = st->interface;
	_cleanup_free_ char *peer = xasprintf("%s:%u", host, st->port);
	const char *vrf = st->vrf && st->vrf[0] ? st->vrf : "default";
	const char *const labels[] = {peer, vrf, NULL};

	metric_set(session_up, labels, st->state == BGP_ST_ESTABLISHED);
	metric_set(flapping, labels, clock_now() < st->flapping_until);
	metric_set(announced, labels, (double)st->announced);
	metric_set(pending, labels, (double)st->pending);
	for (size_t i = 0; i < ARRAY_SIZE(counters); i++) {
		uint64_t v;

		memcpy(&v, (const char *)&st->counters + counters[i].offset, sizeof(v));
		metric_set(families[i], labels, (double)v);
	}
}

/* Clears all series, so that those of deleted sessions disappear. */
static void families_clear(void)
{
	metric_clear(session_up);
	metric_clear(flapping);
	metric_clear(announced);
	metric_clear(pending);
	for (size_t i = 0; i < ARRAY_SIZE(families); i++)
		metric_clear(families[i]);
}

void bgp_metrics_sync(const struct bgp_router *router)
{
	families_init();
	families_clear();
	for (size_t i = 0; router && i < router->n_peers; i++) {
		struct bgp_peer_status st;

		bgp_peer_get_status(router->peers[i], &st);
		peer_export(&st);
	}
}
