/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Unkeyed 64-bit FNV-1a, stable across processes. Collisions are easy to construct, so use the
 * keyed hash in table.h for untrusted input. No I/O.
 */
#ifndef METALLB_HASH_H
#define METALLB_HASH_H

#include <stdint.h>

#define HASH_START 0xcbf29ce484222325u

/* Returns `hash` updated with `text`. Start with HASH_START. */
uint64_t hash_text(uint64_t hash, const char *text);

#endif
