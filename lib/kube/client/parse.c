/* SPDX-License-Identifier: Apache-2.0 */
#include "lib/kube/client/parse.h"

#include <json-c/json.h>
#include <limits.h>
#include <string.h>

/*
 * The text that starts a managedFields array. This text cannot occur inside a JSON string, where
 * the quotes would be escaped.
 */
#define MANAGED_FIELDS "\"managedFields\":["

size_t kube_json_scan(struct kube_json_scan *s, const char *text, size_t len, bool *ends)
{
	*ends = false;
	for (size_t i = 0; i < len; i++) {
		char c = text[i];

		if (s->escaped) {
			s->escaped = false;
		} else if (s->in_string) {
			s->escaped = c == '\\';
			s->in_string = c != '"';
		} else if (c == '"') {
			s->in_string = true;
		} else if (c == '{' || c == '[') {
			s->depth++;
		} else if ((c == '}' || c == ']') && --s->depth == 0) {
			*ends = true;
			return i + 1;
		}
	}
	return len;
}

struct json_object *kube_json_parse_with(struct json_tokener *t, const char *text, size_t len)
{
	const char *end = text + len, *managed, *parsed;
	struct json_object *value;

	json_tokener_reset(t);
	do {
		struct kube_json_scan scan = {.depth = 1};
		size_t n = (size_t)(end - text);
		bool ends = false;

		managed = memmem(text, n, MANAGED_FIELDS, strlen(MANAGED_FIELDS));
		if (managed)
			n = (size_t)(managed - text) + strlen(MANAGED_FIELDS);
		value = json_tokener_parse_ex(t, text, (int)n);
		parsed = text + json_tokener_get_parse_end(t);
		text += n;
		if (managed)
			text += kube_json_scan(&scan, text, (size_t)(end - text), &ends);
		if (ends)
			text--; /* leave the closing bracket for the tokener */
	} while (managed && json_tokener_get_error(t) == json_tokener_continue);
	if (parsed != end) {
		json_object_put(value);
		return NULL;
	}
	return value;
}

struct json_object *kube_json_parse(const char *text, size_t len)
{
	struct json_tokener *tokener;
	struct json_object *value;

	if (len >= INT_MAX)
		return NULL;
	tokener = json_tokener_new_ex(KUBE_JSON_DEPTH_MAX);
	if (!tokener)
		return NULL;
	value = kube_json_parse_with(tokener, text, len);
	/* A top-level number needs a terminator. */
	if (json_tokener_get_error(tokener) == json_tokener_continue)
		value = json_tokener_parse_ex(tokener, "", 1);
	if (json_tokener_get_error(tokener) != json_tokener_success) {
		json_object_put(value);
		value = NULL;
	}
	json_tokener_free(tokener);
	return value;
}
