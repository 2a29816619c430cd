/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Down reports, with which speakers notify the operator of dead nodes if markPodsNotReady is set.
 * See docs/design/pod-readiness.md.
 */
#ifndef METALLB_DOWN_REPORT_H
#define METALLB_DOWN_REPORT_H

#include <stddef.h>
#include <sys/param.h>

/*
 * On the ConfigurationState "speaker-NODE": a JSON object that maps node names to the RFC 3339 time
 * at which NODE declared them Down. An admission policy lets only NODE's pods set the annotation.
 */
#define DOWN_REPORT_ANNOTATION   "metallb.io/nodes-down"
#define DOWN_REPORT_STATE_PREFIX "speaker-"
/* The name of that ValidatingAdmissionPolicy and of its binding. */
#define DOWN_REPORT_POLICY "metallb-down-reports"
/* The maximum number of speakers that report one node, which bounds the API writes per failure. */
#define DOWN_REPORTERS_MAX 15u

/* Returns how many of `n` speaker nodes may be down at once for pods to be marked. */
static inline size_t down_nodes_max(size_t n)
{
	return MAX(n / 10, 1);
}

#endif
