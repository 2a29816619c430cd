/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Formats the response to GET /status: what this node announces and why, for troubleshooting.
 */
#ifndef SPEAKER_STATUS_REPORT_H
#define SPEAKER_STATUS_REPORT_H

#include "speaker/bfd/bfd.h"
#include "speaker/bgp/router.h"
#include "speaker/plan/plan.h"

struct report {
	const struct speaker_options *opt;
	const struct plan *plan;
	const struct links *links;
	const struct bgp_router *router; /* or NULL */
	const struct bfd *bfd;           /* or NULL */
};

/* Appends the report to `out` as indented JSON. */
void report_format(const struct report *r, usec_t now, struct buf *out);

#endif
