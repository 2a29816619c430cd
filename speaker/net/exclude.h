/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Excludes interfaces from layer 2 by name, using the regular expressions listed under
 * announcedInterfacesToExclude in /etc/metallb/excludel2.yaml.
 */
#ifndef METALLB_SPEAKER_EXCLUDE_H
#define METALLB_SPEAKER_EXCLUDE_H

#include <stddef.h>

#include "metallb/err.h"

struct exclude;

#define EXCLUDE_FILE_MAX     ((size_t)1 << 20) /* the maximum size of a ConfigMap */
#define EXCLUDE_PATTERNS_MAX 1000u

/* Parses NUL-terminated YAML text. Returns NULL and sets `err` on failure. */
struct exclude *exclude_parse(const char *text, size_t len, struct err *err);
/* Like exclude_parse(), but reads a file. A missing file excludes nothing. */
struct exclude *exclude_load(const char *path, struct err *err);
struct exclude *exclude_free(struct exclude *x);
/* Reports whether any pattern matches the interface name. Patterns are not anchored. */
bool exclude_matches(const struct exclude *x, const char *name);

#endif
