/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shared by services.c and service_reports.c. `key` is "namespace/name", `old` the applied decision
 * or NULL, and `d` the new decision.
 */
#ifndef SPEAKER_PLAN_SERVICES_IMPL_H
#define SPEAKER_PLAN_SERVICES_IMPL_H

#include "speaker/plan/rehash.h"
#include "speaker/plan/reports/unannounced.h"
#include "speaker/plan/services.h"
#include "speaker/plan/state/decision.h"

struct service_state {
	/*
	 * No node can serve both this Service and the older Services that share its VIP. Stored so
	 * that the warning is emitted only once.
	 */
	bool split;
	bool has_endpoints;        /* as of the last reconciliation */
	usec_t first_announcement; /* See struct vip_input. */
	struct ip last_vips[2];    /* by IP family; kept while the status lacks the VIP */
	/* By protocol, how many VIPs the log and the nodeAssigned Event have named as announced. */
	size_t n_reported[2];
	struct unannounced unannounced;
	struct rehash rehash;
};

struct services {
	struct plan_context *ctx;
	const struct announce_view *view;
	struct table states; /* Service key -> per-Service state */
	size_t n_acquired;
};

static inline struct service_state *state_of(struct services *s, const char *key)
{
	return table_ensure(&s->states, key, sizeof(struct service_state));
}

static inline void warn(const struct services *s, const char *key, const char *reason,
			const char *text)
{
	outbox_event(s->ctx->outbox, API_SERVICE, key, true, reason, text);
}

static inline bool announces(const struct announce_decision *d, enum announce_protocol protocol,
			     const struct ip *ip)
{
	size_t i;

	return decision_find_ip(d, ip, &i) && announce_reason_of(d, protocol, i) == ANNOUNCE_YES;
}

/* Emits the delayed nodeAssigned Event if it is due. */
void services_report_pending(const struct services *s, const char *key,
			     struct applied_decision *applied, usec_t now);
/*
 * Reports the VIPs that this node has gained, as soon as an interface or a BGP session carries
 * them. A link or session that flaps afterward is not reported for each Service again.
 */
void services_report_announced(struct services *s, const char *key,
			       struct applied_decision *applied, enum announce_protocol protocol,
			       usec_t now);
/* Logs the VIPs that this node stops announcing. Returns whether there are any. */
bool services_report_withdrawn(const struct services *s, const char *key,
			       const struct announce_decision *old,
			       const struct announce_decision *d, enum announce_protocol protocol);
/* Emits a warning Event if this node was elected but has none of the selected interfaces. */
void services_report_missing_interfaces(const struct services *s, const char *key,
					const struct announce_decision *old,
					const struct announce_decision *d);
/*
 * Emits a warning Event when a VIP turns out to be this node's default gateway. Only the first node
 * of the gateway's subnet does so.
 */
void services_report_gateways(const struct services *s, const char *key,
			      const struct announce_decision *old,
			      const struct announce_decision *d);
/* Logs an invalid or disallowed VIP once, when the error first occurs. */
void services_report_invalid_ips(const struct services *s, const char *key,
				 const struct announce_decision *old,
				 const struct announce_decision *d);

#endif
