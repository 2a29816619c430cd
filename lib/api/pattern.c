/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Regular expressions, using PCRE2. Only built-in schema patterns are matched against input;
 * user-supplied patterns are only checked for syntax.
 */
#define PCRE2_CODE_UNIT_WIDTH 8
#include <assert.h>
#include <pcre2.h>

#include "lib/api/check.h"

bool api_pattern_check(const char *pattern, struct err *err)
{
	PCRE2_SIZE at;
	int code;
	pcre2_code *p = pcre2_compile((PCRE2_SPTR)pattern, PCRE2_ZERO_TERMINATED, PCRE2_UTF, &code,
				      &at, NULL);
	char reason[128] = "";

	pcre2_code_free(p);
	if (p)
		return true;
	pcre2_get_error_message(code, (PCRE2_UCHAR *)reason, sizeof(reason));
	return err_set(err, "\"%.100s\" is not a regular expression: %s at byte offset %zu",
		       pattern, reason, at);
}

bool pattern_matches(const char *pattern, const char *text)
{
	int error;
	PCRE2_SIZE at;
	pcre2_code *code = pcre2_compile((PCRE2_SPTR)pattern, PCRE2_ZERO_TERMINATED,
					 PCRE2_DOLLAR_ENDONLY, &error, &at, NULL);

	assert(code);
	pcre2_match_data *match = pcre2_match_data_create_from_pattern(code, NULL);

	assert(match);
	int n = pcre2_match(code, (PCRE2_SPTR)text, PCRE2_ZERO_TERMINATED, 0, 0, match, NULL);

	pcre2_match_data_free(match);
	pcre2_code_free(code);
	return n > 0;
}
