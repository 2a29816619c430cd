/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads whole files with a size limit.
 */
#ifndef METALLB_FILE_H
#define METALLB_FILE_H

#include "metallb/buf.h"

/* Replaces `out` with the file's content. Returns 0 or -errno; -EFBIG if it exceeds max bytes. */
[[nodiscard]] int file_read(const char *path, size_t max, struct buf *out);

#endif
