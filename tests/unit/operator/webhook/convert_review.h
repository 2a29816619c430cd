/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs the conversion webhook without an event loop.
 */
#ifndef TESTS_UNIT_OPERATOR_WEBHOOK_CONVERT_REVIEW_H
#define TESTS_UNIT_OPERATOR_WEBHOOK_CONVERT_REVIEW_H

#include "operator/webhook/convert.h"

/* Converts a whole review. Returns the HTTP status of the response in `out`. */
static inline int convert_review(const char *body, size_t len, struct buf *out)
{
	struct conversion c;
	int status = conversion_init(&c, body, len, out);

	while (!status)
		status = conversion_step(&c, out);
	conversion_fini(&c);
	return status;
}

#endif
