/* SPDX-License-Identifier: Apache-2.0 */
/*
 * UTF-8 validation (RFC 3629). No I/O.
 */
#ifndef METALLB_UTF8_H
#define METALLB_UTF8_H

#include <stddef.h>
#include <stdint.h>

/*
 * Returns the length in bytes of the first character of `s` (n > 0 bytes), or 0 if it is invalid.
 */
size_t utf8_len(const uint8_t *s, size_t n);

#endif
