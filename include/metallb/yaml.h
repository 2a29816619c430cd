/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Parses YAML into JSON values as kubectl does (sigs.k8s.io/yaml): core scalars with YAML 1.1
 * booleans, exact 64-bit integers, quoted scalars as strings, and merge keys. Rejects non-scalar
 * keys, alias bombs and excessive nesting. No I/O.
 *
 * The strict functions reject a duplicate key, and a merge key never overrides another key. In the
 * lenient functions, the last value wins in both cases, as in Kubernetes' programs.
 */
#ifndef METALLB_YAML_H
#define METALLB_YAML_H

#include <stddef.h>

#include "metallb/err.h"

struct buf;
struct json_object;

#define YAML_TEXT_MAX  ((size_t)256 << 20) /* bytes of one text */
#define YAML_DEPTH_MAX 100

/*
 * Parses a single document strictly. The caller owns the result. Returns NULL and an error with the
 * line number if the input is invalid, empty or null, or has a second document.
 */
struct json_object *yaml_parse_one(const char *text, size_t len, struct err *err);
/* Like yaml_parse_one(), but lenient, and ignores the text after the first document. */
struct json_object *yaml_parse_lenient(const char *text, size_t len, struct err *err);

/*
 * Calls fn for each document with its borrowed value and 1-based starting line. Skips empty and
 * null documents. fn can abort by setting err and returning false. Returns false on any error.
 */
typedef bool (*yaml_document_fn)(void *user, struct json_object *value, size_t line,
				 struct err *err);
bool yaml_parse_stream(const char *text, size_t len, yaml_document_fn fn, void *user,
		       struct err *err);

/* One input of manifests, which can consist of several files. */
struct yaml_input {
	yaml_document_fn on_document;
	/* Optional. Gets each overridden YAML key (borrowed) and a line, before on_document. */
	void (*on_duplicate)(void *user, const char *key, size_t line);
	void *user;
	size_t text_bytes, value_bytes; /* totals for the memory limit; initially 0 */
};

/*
 * Reads one file leniently, as `kubectl apply` does: UTF-8 or UTF-16 with a sequence of JSON
 * values, or with YAML documents between "---" lines. Converts `text` to UTF-8 in place. Returns
 * false with the cause and the line if kubectl would reject the file, or silently skip part of it.
 */
bool yaml_parse_manifests(struct yaml_input *in, struct buf *text, struct err *err);

/*
 * Like yaml_parse_one(), but keeps non-null scalars as literal strings, so 0123 does not become 83.
 * Sets *value to NULL (JSON null) for empty input.
 */
bool yaml_parse_text(const char *text, size_t len, struct json_object **value, struct err *err);

/*
 * Returns the 1-based line of a key ("peers[0].my-asn") or item ("peers[0]") in the first document.
 * The last of duplicate keys counts. Returns 0 if the path is absent or comes from an alias or
 * merge key.
 */
size_t yaml_line_of(const char *text, size_t len, const char *path);

#endif
