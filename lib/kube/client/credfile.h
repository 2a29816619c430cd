/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Detects rotation of token and certificate files. Private to lib/kube.
 */
#ifndef LIB_KUBE_CLIENT_CREDFILE_H
#define LIB_KUBE_CLIENT_CREDFILE_H

#include <stdint.h>
#include <sys/types.h>
#include <time.h>

#include "metallb/buf.h"
#include "metallb/clock.h"

#define CREDFILE_MAX     ((size_t)1 << 20)
#define CREDFILE_RECHECK (3 * USEC_PER_SEC)

struct credfile {
	char *path; /* NULL: no file, never changes */
	struct timespec mtime;
	off_t size;
	ino_t inode;
	uint64_t hash; /* of the content */
	usec_t checked;
	bool known; /* mtime, size, inode and hash are valid */
};

/* Initializes `f` with a copy of `path`, which may be NULL. */
void credfile_init(struct credfile *f, const char *path);
void credfile_fini(struct credfile *f);
/*
 * Reports whether the file's content has changed or is seen for the first time. Checks a known file
 * at most once per CREDFILE_RECHECK unless `force` is set.
 */
bool credfile_changed(struct credfile *f, usec_t now, bool force);

#endif
