/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests write JSON with single quotes, which need no escaping in C. json_tokener_parse() accepts
 * them; these helpers are for strict parsers and for comparisons of text.
 */
#ifndef TESTS_UNIT_SUPPORT_QUOTES_H
#define TESTS_UNIT_SUPPORT_QUOTES_H

#include <string.h>

#include "metallb/xalloc.h"

/* Returns a copy of `text` with " in place of each '. The caller frees the result. */
static inline char *double_quoted(const char *text)
{
	char *copy = xstrdup(text);

	for (char *p = copy; (p = strchr(p, '\''));)
		*p = '"';
	return copy;
}

/* Fails the test unless `text` equals double_quoted(want). */
#define assert_json_text(text, want)                                                               \
	do {                                                                                       \
		_cleanup_free_ char *want_ = double_quoted(want);                                  \
                                                                                                   \
		assert_string_equal(text, want_);                                                  \
	} while (0)

#endif
