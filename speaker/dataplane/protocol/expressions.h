/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The nftables expressions that a kernel can be built without. No I/O.
 */
#ifndef SPEAKER_DATAPLANE_PROTOCOL_EXPRESSIONS_H
#define SPEAKER_DATAPLANE_PROTOCOL_EXPRESSIONS_H

#include <stdint.h>

#include "speaker/dataplane/protocol/specs.h"

struct optional_expression {
	const char *name;        /* as in the kernel and libnftnl; NULL ends the list */
	uint8_t family;          /* NFPROTO_* */
	enum feature_id feature; /* that needs it; FEATURE_VIPS stands for all features */
	const char *problem;     /* names the kernel option */
};

/* At most 32 entries, because masks of missing expressions have the bit 1 << index. */
extern const struct optional_expression optional_expressions[];

/* Returns the `problem` of the first expression in the mask that the feature needs, or NULL. */
const char *expressions_explain(uint32_t missing, enum feature_id id);

#endif
