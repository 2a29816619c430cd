/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Base64 with padding (RFC 4648, section 4). The decoder is ours, because OpenSSL's accepts other
 * input than Go's, which decides what a Secret or a kubeconfig contains. No I/O.
 */
#ifndef METALLB_BASE64_H
#define METALLB_BASE64_H

#include <stddef.h>

#include "metallb/buf.h"

/* The buffer size needed to decode n characters, including the terminating NUL. */
#define BASE64_DECODED_SIZE(n) ((n) / 4 * 3 + 4)

/* Appends the base64 encoding of the n bytes at `data` to `out`. */
void base64_encode(struct buf *out, const void *data, size_t n);
/*
 * Decodes `text`, ignoring the characters in `skip`, and NUL-terminates the result. `out` must hold
 * BASE64_DECODED_SIZE(strlen(text)) bytes. Returns false on invalid input.
 */
[[nodiscard]] bool base64_decode(const char *text, const char *skip, void *out, size_t *len);

#endif
