/* SPDX-License-Identifier: Apache-2.0 */
#include "metallb/base64.h"

#include <openssl/evp.h>
#include <stdint.h>
#include <string.h>

#include "metallb/json.h"
#include "metallb/xalloc.h"

static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

void base64_encode(struct buf *out, const void *data, size_t n)
{
	buf_reserve(out, (n + 2) / 3 * 4);
	out->len += (size_t)EVP_EncodeBlock((unsigned char *)out->data + out->len, data, (int)n);
}

/* Defined here, so that programs can use JSON without loading OpenSSL. */
json_object *json_base64(const void *data, size_t len)
{
	_cleanup_(buf_fini_secret) struct buf text = {0};

	base64_encode(&text, data, len);
	return json_secret(buf_str(&text));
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
