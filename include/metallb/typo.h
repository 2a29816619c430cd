/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzy matching for "did you mean" suggestions. No I/O.
 */
#ifndef METALLB_TYPO_H
#define METALLB_TYPO_H

#include <stddef.h>

#define TYPO_LEN_MAX 48u /* longer words never match */

/* Reports whether the n bytes at `word` are within Levenshtein distance 2 of `name`. */
bool typo_of(const char *word, size_t n, const char *name);

#endif
