/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Parses YAML into JSON values as kubectl does (sigs.k8s.io/yaml): core scalars with YAML 1.1
 * booleans, exact 64-bit integers, quoted scalars as strings, and merge keys. Rejects duplicate
 * keys, non-scalar keys, alias bombs and excessive nesting. No I/O.
 */
#ifndef METALLB_YAML_H
#define METALLB_YAML_H

#include <stdbool.h>
#include <stddef.h>

#include "metallb/err.h"

struct json_object;

#define YAML_TEXT_MAX  ((size_t)64 << 20) /* bytes of one input */
#define YAML_DEPTH_MAX 100
#define YAML_NODES_MAX ((size_t)1000000) /* values of one document, aliases expanded */

/*
 * Parses a single document. The caller owns the result. Returns NULL and an error with the line
 * number if the input is invalid, empty or null, or has a second document.
 */
struct json_object *yaml_parse_one(const char *text, size_t len, struct err *err);

/*
 * Calls fn for each document with its borrowed value and 1-based starting line. Skips empty and
 * null documents. fn can abort by setting err and returning false. Returns false on any error.
 */
typedef bool (*yaml_document_fn)(void *user, struct json_object *value, size_t line,
				 struct err *err);
bool yaml_parse_stream(const char *text, size_t len, yaml_document_fn fn, void *user,
		       struct err *err);

/*
 * Like yaml_parse_stream(), but the last value of a duplicate key wins, as with `kubectl apply`.
 * on_duplicate gets each repeated key (borrowed) and its line before fn gets the document.
 */
typedef void (*yaml_duplicate_fn)(void *user, const char *key, size_t line);
bool yaml_parse_manifests(const char *text, size_t len, yaml_document_fn fn,
			  yaml_duplicate_fn on_duplicate, void *user, struct err *err);

/*
 * Like yaml_parse_one(), but keeps non-null scalars as literal strings, so 0123 does not become 83.
 * Sets *value to NULL (JSON null) for empty input.
 */
bool yaml_parse_text(const char *text, size_t len, struct json_object **value, struct err *err);

/*
 * Returns the 1-based line of a key ("peers[0].my-asn") or item ("peers[0]") in the first document.
 * Returns 0 if the path is absent or comes from an alias or merge key.
 */
size_t yaml_line_of(const char *text, size_t len, const char *path);

#endif
