/*
 * Reads and writes gzip files. This is the only module that uses zlib.
 */
#ifndef CLI_BUNDLE_GZIP_H
#define CLI_BUNDLE_GZIP_H

#include "metallb/buf.h"
#include "metallb/err.h"

#define GZIP_MAX ((size_t)512 << 20) /* maximum decompressed file size in bytes */

/*
 * Creates a gzip file with mode 0600. Fails if the file exists, and removes a partly written file.
 */
bool gzip_write(const char *path, const void *data, size_t len, struct err *err);
/* Appends the decompressed file to `out`. Fails if the contents exceed GZIP_MAX bytes. */
bool gzip_read(const char *path, struct buf *out, struct err *err);

#endif
