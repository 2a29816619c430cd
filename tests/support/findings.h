/* SPDX-License-Identifier: Apache-2.0 */
#ifndef TESTS_SUPPORT_FINDINGS_H
#define TESTS_SUPPORT_FINDINGS_H

#include "metallb/config.h"

/* Counts the errors, including references to missing objects, as MetalLB does. */
static inline size_t findings_count_errors(const struct config_report *report)
{
	size_t n = 0;

	for (size_t i = 0; i < report->n_findings; i++)
		n += report->findings[i].severity != FINDING_WARNING;
	return n;
}

#endif
