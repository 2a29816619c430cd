/* SPDX-License-Identifier: Apache-2.0 */
/*
 * BFD session metrics, collected on each scrape. The names match MetalLB's FRR mode, except for
 * three additions: the last diagnostic, the detection time and dropped packets.
 */

#include "metallb/metrics.h"
#include "metallb/xalloc.h"
#include "speaker/status/speaker_metrics.h"

enum {
	UP,
	PACKETS_IN,
	PACKETS_OUT,
	ECHO_IN,
	ECHO_OUT,
	UP_EVENTS,
	DOWN_EVENTS,
	NOTIFICATIONS,
	DIAGNOSTIC,
	DETECTION,
	N_FAMILIES
};

static const struct {
	enum metric_type type;
	const char *name, *help;
} defs[N_FAMILIES] = {
	[UP] = {METRIC_GAUGE, "metallb_bfd_session_up", "BFD session state (1 is up, 0 is down)"},
	[PACKETS_IN] = {METRIC_COUNTER, "metallb_bfd_control_packet_input",
			"Control packets received"},
	[PACKETS_OUT] = {METRIC_COUNTER, "metallb_bfd_control_packet_output",
			 "Control packets sent"},
	[ECHO_IN] = {METRIC_COUNTER, "metallb_bfd_echo_packet_input", "Echo packets received"},
	[ECHO_OUT] = {METRIC_COUNTER, "metallb_bfd_echo_packet_output", "Echo packets sent"},
	[UP_EVENTS] = {METRIC_COUNTER, "metallb_bfd_session_up_events",
		       "Number of BFD session up events"},
	[DOWN_EVENTS] = {METRIC_COUNTER, "metallb_bfd_session_down_events",
			 "Number of BFD session down events"},
	[NOTIFICATIONS] = {METRIC_COUNTER, "metallb_bfd_zebra_notifications",
			   "Number of BFD state changes reported to BGP"},
	[DIAGNOSTIC] = {METRIC_GAUGE, "metallb_bfd_last_diagnostic",
			"RFC 5880 diagnostic code of the last session down event, or 0"},
	[DETECTION] = {METRIC_GAUGE, "metallb_bfd_detection_seconds",
		       "Negotiated detection time, or 0 before the peer's first packet"},
};

static struct metric *families[N_FAMILIES], *dropped;

static void families_init(void)
{
	static const char *const labels[] = {"peer", "vrf", NULL};
	static const char *const reason[] = {"reason", NULL};

	if (dropped)
		return;
	for (size_t i = 0; i < N_FAMILIES; i++)
		families[i] = metric_new(defs[i].type, defs[i].name, defs[i].help, labels, NULL, 0);
	dropped = metric_new(METRIC_COUNTER, "metallb_bfd_dropped_total",
			     "BFD packets dropped, by reason", reason, NULL, 0);
}

static void session_export(const struct bfd_session_status *st, const struct links *links)
{
	const struct bfd_counters *c = &st->counters;
	const double values[N_FAMILIES] = {
		[UP] = st->state == BFD_UP,        [PACKETS_IN] = (double)c->received,
		[PACKETS_OUT] = (double)c->sent,   [ECHO_IN] = (double)c->echo_received,
		[ECHO_OUT] = (double)c->echo_sent, [UP_EVENTS] = (double)c->up,
		[DOWN_EVENTS] = (double)c->down,   [NOTIFICATIONS] = (double)(c->up + c->down),
		[DIAGNOSTIC] = st->last_diag,      [DETECTION] = (double)st->detection_time / 1e6,
	};
	char address[IP_STR_MAX];
	const char *name = links_name(links, st->path->ifindex);
	bool zone = ip_is_link_local(&st->path->remote) && *name;
	_cleanup_free_ char *peer = xasprintf("%s%s%s", ip_format(&st->path->remote, address),
					      zone ? "%" : "", zone ? name : "");
	const char *vrf = *st->path->vrf ? st->path->vrf : "default";

	for (size_t i = 0; i < N_FAMILIES; i++)
		metric_set(families[i], METRIC_VALUES(peer, vrf), values[i]);
}

void bfd_metrics_sync(const struct bfd *bfd, const struct links *links)
{
	const char *reason;
	uint64_t n;

	families_init();
	for (size_t i = 0; i < N_FAMILIES; i++)
		metric_clear(families[i]);
	for (size_t i = 0; i < bfd_session_count(bfd); i++) {
		struct bfd_session_status st;

		bfd_session_status_at(bfd, i, &st);
		session_export(&st, links);
	}
	for (size_t i = 0; (reason = bfd_drops_at(bfd, i, &n)); i++)
		metric_set(dropped, METRIC_VALUES(reason), (double)n);
}
