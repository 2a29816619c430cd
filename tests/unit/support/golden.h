/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Compares heartbeat records with golden bytes. Other versions send and expect these bytes, so a
 * change that needs different ones is incompatible. See docs/design/heartbeats.md.
 */
#ifndef TESTS_UNIT_SUPPORT_GOLDEN_H
#define TESTS_UNIT_SUPPORT_GOLDEN_H

#include "metallb/xalloc.h"
#include "speaker/health/health.h"
#include "tests/unit/support/helpers.h"

/* Fails unless `bytes` equal `hex`, in which spaces may separate the fields. */
static inline void expect_golden(struct rd bytes, const char *hex)
{
	_cleanup_(buf_fini) struct buf found = {0}, expected = {0};

	while (rd_left(&bytes) > 0)
		buf_printf(&found, "%02x", rd_u8(&bytes));
	for (const char *c = hex; *c; c++)
		if (*c != ' ')
			buf_add_char(&expected, *c);
	assert_string_equal(buf_str(&found), buf_str(&expected));
}

/* Fails unless the node has a record with this key, the type `number` and the value `hex`. */
static inline void expect_golden_record(const struct health_node *node, enum record_type type,
					const char *key, unsigned number, const char *hex)
{
	assert_int_equal(type, number);
	expect_golden(health_record(node, type, key), hex);
}

#endif
