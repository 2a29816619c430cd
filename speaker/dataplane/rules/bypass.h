/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Steers new connections around endpoints on dead nodes, by DNAT ahead of kube-proxy. No I/O.
 *
 * A Service port is bypassed if it has ready endpoints both on a dead node and elsewhere. Services
 * with session affinity or externalTrafficPolicy: Local are left to kube-proxy.
 */
#ifndef SPEAKER_DATAPLANE_RULES_BYPASS_H
#define SPEAKER_DATAPLANE_RULES_BYPASS_H

#include "speaker/dataplane/protocol/view.h"
#include "speaker/dataplane/rules/ruleset.h"

/* Time for kube-proxy to apply the EndpointSlice update that ends a bypass. */
#define BYPASS_LINGER (10 * USEC_PER_SEC)

/* Limits on ports * (endpoints + source ranges + slice ports / 256), to keep an update short. */
#define BYPASS_VIP_COST_MAX   10000
#define BYPASS_TOTAL_COST_MAX 50000

/* The result of the last bypass_build(). Zero-initialize it before the first call. */
struct bypass {
	struct arena *arena;
	struct table ports; /* of struct bypass_port, by its key */
	/*
	 * Maps VIP . protocol . port . dead endpoint IP, as struct set_key, to a usec_t: the time
	 * at which UDP flows leave the endpoint, or USEC_NEVER.
	 */
	struct table stale;
	bool stale_changed; /* The last build calls for another sweep of the conntrack table. */
	size_t n_bypassed;  /* number of bypassed ports */
	size_t n_skipped;   /* VIPs beyond the limits; the most expensive are skipped first */
	usec_t deadline;    /* time of the next build; USEC_NEVER if none is due */
};

/* Returns a ruleset that the caller owns, or NULL if no port is bypassed. */
struct ruleset *bypass_build(struct bypass *b, const struct dataplane_view *v, usec_t now);
void bypass_fini(struct bypass *b);

#endif
