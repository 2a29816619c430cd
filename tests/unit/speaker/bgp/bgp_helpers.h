/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Helpers for the BGP unit tests: hexadecimal messages and a random source without jitter.
 */
#ifndef TESTS_UNIT_SPEAKER_BGP_BGP_HELPERS_H
#define TESTS_UNIT_SPEAKER_BGP_BGP_HELPERS_H

#include <string.h>

#include "metallb/xalloc.h"
#include "speaker/bgp/router.h"
#include "tests/unit/support/helpers.h"

#define HEX_MAX       512
#define MARKER        "ffffffffffffffffffffffffffffffff "
#define BOTH_FAMILIES (BGP_FAMILY_V4 | BGP_FAMILY_V6)

/* Decodes hex digit pairs, ignoring spaces. Returns the number of bytes. */
static inline size_t hex_decode(const char *hex, uint8_t out[HEX_MAX])
{
	size_t n = 0;
	int used;
	unsigned v;

	for (; sscanf(hex, " %2x%n", &v, &used) == 1; hex += used) {
		assert_true(n < HEX_MAX);
		out[n++] = (uint8_t)v;
	}
	return n;
}

static inline void assert_hex(const void *data, size_t len, const char *hex)
{
	uint8_t want[HEX_MAX];
	size_t n = hex_decode(hex, want);

	if (len != n || memcmp(data, want, n) != 0) {
		for (size_t i = 0; i < len; i++)
			print_error("%02x", ((const uint8_t *)data)[i]);
		fail_msg(" instead of %s", hex);
	}
}

static inline struct prefix prefix_from(const char *text)
{
	struct prefix p = {0};

	assert_true(prefix_parse(text, &p));
	return p;
}

static inline void fill_zero(void *user, void *buf, size_t n)
{
	(void)user;
	memset(buf, 0, n);
}

static const struct random_source no_random __attribute__((unused)) = {fill_zero, NULL};

#endif
