/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Text that consists of words or names. No I/O.
 */
#ifndef CLI_OUTPUT_WORDS_H
#define CLI_OUTPUT_WORDS_H

#include "metallb/buf.h"

bool words_contain(const char *words, const char *word);
/* Appends lines of at most 80 columns. The cursor must already be at column `indent`. */
void words_wrap(const char *text, size_t indent, struct buf *out);
/* Like words_wrap(), but the first line starts at `column`. */
void words_wrap_hanging(const char *text, size_t column, size_t indent, struct buf *out);

/* Appends the names, separated by ", ". */
void words_add(struct buf *out, const char *const *names, size_t n);
/* Returns the names, separated by ", ". The caller frees the result. */
char *words_join(const char *const *names, size_t n);

#endif
