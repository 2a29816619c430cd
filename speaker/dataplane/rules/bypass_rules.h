/* SPDX-License-Identifier: Apache-2.0 */
/* The nftables rules for the ports and endpoints that bypass.c has selected. No I/O. */
#ifndef SPEAKER_DATAPLANE_RULES_BYPASS_RULES_H
#define SPEAKER_DATAPLANE_RULES_BYPASS_RULES_H

#include "speaker/dataplane/rules/bypass.h"

/* A bypassed Service port. `vip` is valid only during bypass_build(). */
struct bypass_port {
	const struct dataplane_vip *vip;
	struct set_key key;
	struct set_key *targets; /* IP . port */
	uint32_t n_targets;
	usec_t until; /* USEC_NEVER while a dead endpoint is listed as ready */
};

/* Returns a ruleset that the caller owns, or NULL if `b` has no ports. */
struct ruleset *bypass_rules_build(const struct bypass *b, bool ipvs);

/* Returns a ruleset that needs the same kernel features, for the self-test. */
struct ruleset *bypass_sample(bool ipvs);

#endif
