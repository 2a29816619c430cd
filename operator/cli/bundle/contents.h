/*
 * Converts between facts (raw API responses, see model/facts.h) and the files of a support bundle.
 * Includes only objects that affect MetalLB, and redacts passwords, keys and third-party
 * annotations. No I/O.
 */
#ifndef CLI_BUNDLE_CONTENTS_H
#define CLI_BUNDLE_CONTENTS_H

#include <stddef.h>

#include "metallb/err.h"
#include "operator/cli/model/facts.h"

/* Returns the path of the bundle file that stores `fact`. The caller frees the path. */
char *bundle_file(enum fact fact);
/*
 * Returns a redacted copy of the API object or list that `fact` identifies, or NULL if that data is
 * unavailable. The caller owns the copy.
 */
struct json_object *bundle_fact(const struct facts *f, enum fact fact);
/* Like bundle_read(), for a decompressed bundle in memory. `f` must be zero-initialized. */
bool bundle_parse(const char *data, size_t len, struct facts *f, struct err *err);

#endif
