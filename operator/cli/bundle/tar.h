/*
 * Reads and writes POSIX ustar archives in memory. No I/O.
 */
#ifndef CLI_BUNDLE_TAR_H
#define CLI_BUNDLE_TAR_H

#include "metallb/buf.h"
#include "metallb/clock.h"

#define TAR_NAME_MAX 99

/* Appends a file with modification time `at`. Truncates `name` to TAR_NAME_MAX bytes. */
void tar_add(struct buf *out, const char *name, const void *data, size_t len, usec_t at);
/* Appends the end-of-archive marker: two zero blocks. */
void tar_end(struct buf *out);

struct tar_file {
	char name[TAR_NAME_MAX + 1];
	const char *data; /* points into the archive */
	size_t len;
};

/*
 * Iterates over regular files. Set *pos to 0 first. Returns 1 for a file, 0 at the end, and -1 if
 * the archive is malformed.
 */
int tar_next(const char *data, size_t len, size_t *pos, struct tar_file *out);

#endif
