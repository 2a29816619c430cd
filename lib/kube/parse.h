/*
 * The API server's JSON as objects. Private to lib/kube.
 */
#ifndef LIB_KUBE_PARSE_H
#define LIB_KUBE_PARSE_H

#include <stdbool.h>
#include <stddef.h>

struct json_object;
struct json_tokener;

#define KUBE_JSON_DEPTH_MAX 64

/* Looks for the end of an object or array in text that comes in pieces. Begins as {0}. */
struct kube_json_scan {
	size_t depth; /* of brackets */
	bool in_string, escaped;
};
/* So many bytes belong to it; *ends: these are the last. */
size_t kube_json_scan(struct kube_json_scan *s, const char *text, size_t len, bool *ends);

/*
 * JSON text as an object; NULL when it is not exactly one value. All managedFields come empty: they
 * are half of what the server sends, and no program of ours reads them.
 */
struct json_object *kube_json_parse(const char *text, size_t len);
/*
 * Like kube_json_parse(), with the caller's tokener, which reports syntax errors. Trailing data
 * gives NULL without a tokener error. Do not set JSON_TOKENER_STRICT: with that flag, json-c 0.18
 * rejects every non-ASCII character.
 */
struct json_object *kube_json_parse_with(struct json_tokener *t, const char *text, size_t len);

#endif
