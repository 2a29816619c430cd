/* SPDX-License-Identifier: Apache-2.0 */
#include "metallb/name.h"

#include <assert.h>
#include <inttypes.h>
#include <stdarg.h>
#include <string.h>

#include "metallb/hash.h"
#include "metallb/xalloc.h"

#define SUFFIX_LEN 17 /* a dash and 16 hex digits */

char *name_format(size_t max, const char *fmt, ...)
{
	va_list ap;

	assert(max > SUFFIX_LEN);
	va_start(ap, fmt);
	_cleanup_free_ char *name = xvasprintf(fmt, ap);

	va_end(ap);
	if (strlen(name) <= max)
		return xstrdup(name);
	size_t len = max - SUFFIX_LEN;

	if (name[len - 1] == '.') /* a DNS label cannot start with a dash */
		len--;
	return xasprintf("%.*s-%016" PRIx64, (int)len, name, hash_text(HASH_START, name));
}
