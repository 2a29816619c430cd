/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Splits IP ranges into CIDR prefixes, which is how MetalLB represents them.
 */
#ifndef TESTS_UNIT_SUPPORT_PREFIX_SUMMARIZE_H
#define TESTS_UNIT_SUPPORT_PREFIX_SUMMARIZE_H

#include "metallb/ip.h"

#define PREFIXES_PER_RANGE 256

/*
 * Splits a range into the fewest prefixes, in ascending order, and returns their count. `out` must
 * hold PREFIXES_PER_RANGE entries.
 */
static inline size_t prefix_summarize(const struct ip_range *range, struct prefix *out)
{
	struct ip first = range->first, last;
	size_t n = 0;

	do {
		unsigned len = 0;

		do {
			out[n] = prefix_of(&first, len++);
			last = prefix_last(&out[n]);
		} while (!ip_eq(&out[n].ip, &first) || ip_cmp(&last, &range->last) > 0);
		n++;
	} while (!ip_eq(&last, &range->last) && ip_add(&last, 1, &first));
	return n;
}

#endif
