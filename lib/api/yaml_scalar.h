/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Resolves YAML scalars to JSON values. Private to lib/api/yaml.c and its test.
 */
#ifndef LIB_API_YAML_SCALAR_H
#define LIB_API_YAML_SCALAR_H

#include <stddef.h>

#include "metallb/err.h"

struct json_object;

struct yaml_scalar {
	const char *text; /* NUL-terminated; may contain embedded NULs */
	size_t len;
	const char *tag; /* explicit tag, or NULL */
	bool plain;      /* not quoted, not a block scalar */
};

/*
 * Converts a scalar to JSON. The caller owns *out, which is NULL for JSON null. Returns false and
 * sets `err` if the value does not match its tag or has no JSON representation.
 */
bool yaml_scalar_decode(const struct yaml_scalar *s, struct json_object **out, struct err *err);
/* Reports whether the scalar is the merge key "<<". */
bool yaml_scalar_is_merge(const struct yaml_scalar *s);

#endif
