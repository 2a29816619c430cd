/* SPDX-License-Identifier: Apache-2.0 */
#include "metallb/base64.h"

#include <stdint.h>
#include <string.h>

static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

void base64_encode(struct buf *out, const void *data, size_t n)
{
	const unsigned char *in = data;

	for (size_t i = 0; i < n; i += 3) {
		unsigned bits = (unsigned)in[i] << 16 | (i + 1 < n ? (unsigned)in[i + 1] << 8 : 0) |
				(i + 2 < n ? in[i + 2] : 0);
		char group[4] = {digits[bits >> 18], digits[bits >> 12 & 63],
				 i + 1 < n ? digits[bits >> 6 & 63] : '=',
				 i + 2 < n ? digits[bits & 63] : '='};

		buf_add(out, group, sizeof(group));
	}
}

bool base64_decode(const char *text, const char *skip, void *out, size_t *len)
{
	size_t n = 0, padding = 0;
	uint32_t bits = 0;
	char *to = out;

	for (; *text; text++) {
		const char *digit = strchr(digits, *text);

		if (*text == '=') {
			padding++;
		} else if (digit && padding == 0) {
			bits = bits << 6 | (uint32_t)(digit - digits);
			if (n++ % 4 != 0)
				*to++ = (char)(bits >> (6 - 2 * ((n - 1) % 4)));
		} else if (!strchr(skip, *text)) {
			return false;
		}
	}
	*to = '\0';
	*len = (size_t)(to - (char *)out);
	return (n + padding) % 4 == 0 && padding <= 2;
}
