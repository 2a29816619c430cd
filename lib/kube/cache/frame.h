/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Splits a watch stream into lines. Private to lib/kube.
 */
#ifndef LIB_KUBE_CACHE_FRAME_H
#define LIB_KUBE_CACHE_FRAME_H

#include <stddef.h>

#include "metallb/buf.h"
#include "metallb/err.h"

#define KUBE_LINE_MAX ((size_t)64 << 20)

struct kube_frame {
	struct buf rest; /* the buffered partial line */
	size_t max;      /* KUBE_LINE_MAX, or less in tests */
};

void kube_frame_init(struct kube_frame *f);
void kube_frame_fini(struct kube_frame *f);
/* Discards the buffered partial line. */
void kube_frame_clear(struct kube_frame *f);
/*
 * Consumes a chunk and calls on_line for each non-blank line, without the newline. Returns false if
 * on_line returns false. Returns false and sets err if a line exceeds f->max bytes.
 */
typedef bool (*kube_line_fn)(void *user, const char *line, size_t len, struct err *err);
bool kube_frame_recv(struct kube_frame *f, const void *data, size_t len, kube_line_fn on_line,
		     void *user, struct err *err);

#endif
