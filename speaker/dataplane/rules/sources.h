/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Restricts a table's rules to the clients in loadBalancerSourceRanges. The ranges are set members,
 * so that a Service cannot cause the table to be replaced. No I/O.
 */
#ifndef SPEAKER_DATAPLANE_RULES_SOURCES_H
#define SPEAKER_DATAPLANE_RULES_SOURCES_H

#include "speaker/dataplane/protocol/view.h"
#include "speaker/dataplane/rules/ruleset.h"

/* A Service with more ranges is treated as if it had none, to limit the size of a transaction. */
#define SOURCE_RANGES_MAX 256

/*
 * Appends a rule to `chain` that accepts a packet, and so ends its processing in the base chain, if
 * no Service on its VIP admits its source IP. Call it once per table and family.
 */
void sources_add_rules(struct nft *n, const struct nft_family *f, const char *chain);
/* Adds the source ranges of the VIPs in family `f`, which must be the ruleset's current one. */
void sources_add_members(struct ruleset *rules, const struct nft_family *f,
			 const struct dataplane_view *v);

/* Parses an entry of loadBalancerSourceRanges. Returns false unless it is a CIDR of `family`. */
bool source_range_parse(const char *text, uint8_t family, struct prefix *range);

#endif
