/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The LZW variant of memberlist's compress message (algorithm 0): LSB-first packing, 8-bit
 * literals, codes of up to 12 bits, clear code 256 and end code 257. No I/O.
 */
#ifndef GOSSIP_LZW_H
#define GOSSIP_LZW_H

#include <stddef.h>

#include "metallb/buf.h"

/* Appends the compressed data to `out`. */
void lzw_compress(const void *data, size_t len, struct buf *out);

/*
 * Appends the decompressed data to `out`. Returns NULL, or a static error message if the input is
 * truncated, has an invalid code, or expands to more than `max` bytes (a decompression bomb).
 */
const char *lzw_decompress(const void *data, size_t len, size_t max, struct buf *out);

#endif
