/* SPDX-License-Identifier: Apache-2.0 */
/*
 * See review.h. Parsing uses json-c with a depth limit and UTF-8 validation. If a key is
 * duplicated, the last value wins, as in the API server.
 */
#include "operator/webhook/admission/review.h"

#include <string.h>

#include "metallb/json.h"
#include "metallb/xalloc.h"

#define GROUP "admission.k8s.io"
#define KIND  "AdmissionReview"

size_t review_cost(const char *body, size_t len)
{
	static const uint16_t penalty[256] = {['{'] = 600, ['['] = 150, [','] = 150, ['"'] = 60,
					      ['\\'] = 8,  [' '] = 1,   ['\n'] = 1};
	size_t cost = len;

	for (size_t i = 0; i < len; i++)
		cost += penalty[(uint8_t)body[i]];
	return cost;
}

/* Returns the offset of the ',' or closing bracket that follows the value at `i`, or `len`. */
static size_t review_skip(const char *s, size_t len, size_t i)
{
	size_t depth = 0;

	for (; i < len; i++) {
		switch (s[i]) {
		case '"':
			for (i++; i < len && s[i] != '"'; i++)
				if (s[i] == '\\')
					i++;
			break;
		case '{':
		case '[':
			depth++;
			break;
		case '}':
		case ']':
			if (depth-- == 0)
				return i;
			break;
		case ',':
			if (depth == 0)
				return i;
			break;
		default:
			break;
		}
	}
	return len;
}

/* Returns the offset after any whitespace at `i`. */
static size_t review_skip_space(const char *s, size_t len, size_t i)
{
	while (i < len && strchr(" \t\r\n", s[i]) && s[i])
		i++;
	return i;
}

/* Advances *at from an object to the value of its member `name`. Returns false if absent. */
static bool enter(const char *s, size_t len, size_t *at, const char *name)
{
	size_t i = review_skip_space(s, len, *at), n = strlen(name);

	if (i == len || s[i] != '{')
		return false;
	do {
		i = review_skip_space(s, len, i + 1);
		if (len - i > n + 2 && s[i] == '"' && memcmp(s + i + 1, name, n) == 0 &&
		    s[i + 1 + n] == '"') {
			i = review_skip_space(s, len, i + n + 2);
			*at = review_skip_space(s, len, i + 1); /* skip the ':' */
			return i < len;
		}
		i = review_skip(s, len, i);
	} while (i < len && s[i] == ',');
	return false;
}

bool review_find(const char *body, size_t len, const char *name, size_t *start, size_t *end)
{
	size_t at = 0;

	if (!enter(body, len, &at, "request") || !enter(body, len, &at, name))
		return false;
	*start = at;
	*end = review_skip(body, len, at);
	return *end > at;
}

static void tokener_freep(struct json_tokener **t)
{
	if (*t)
		json_tokener_free(*t);
}

/* Parses exactly one JSON value. The caller owns the reference. Returns NULL on error. */
static struct json_object *review_parse(const char *body, size_t len, struct err *err)
{
	_cleanup_(tokener_freep) struct json_tokener *t = json_tokener_new_ex(REVIEW_DEPTH_MAX);
	struct json_object *root;

	if (!t)
		abort();
	if (len == 0 || len > INT32_MAX) {
		err_set(err, "the body is %s", len ? "too large" : "empty");
		return NULL;
	}
	/* Not JSON_TOKENER_STRICT: json-c 0.18 would reject every non-ASCII character. */
	json_tokener_set_flags(t, JSON_TOKENER_VALIDATE_UTF8);
	root = json_tokener_parse_ex(t, body, (int)len);
	if (json_tokener_get_error(t) == json_tokener_success &&
	    json_tokener_get_parse_end(t) == len)
		return root;
	err_set(err, "the body is not JSON: %s at byte %zu",
		json_tokener_get_error(t) == json_tokener_success
			? "trailing data"
			: json_tokener_error_desc(json_tokener_get_error(t)),
		json_tokener_get_parse_end(t));
	json_object_put(root);
	return NULL;
}

struct json_object *review_get(struct json_object *o, const char *name, enum json_type type)
{
	struct json_object *v = kube_json_get(o, name);

	return json_object_is_type(v, type) ? v : NULL;
}

bool review_decode(struct review *r, const char *body, size_t len, struct err *err)
{
	struct review review = {.root = review_parse(body, len, err)};
	const char *reason = NULL;

	if (!review.root)
		return false;
	review.api_version = kube_json_str(review.root, "apiVersion");
	review.request = review_get(review.root, "request", json_type_object);
	review.uid = kube_json_str(review.request, "uid");
	if (strcmp(kube_json_str(review.root, "kind"), KIND) != 0 ||
	    (strcmp(review.api_version, GROUP "/v1") != 0 &&
	     strcmp(review.api_version, GROUP "/v1beta1") != 0))
		reason = "unexpected apiVersion or kind";
	else if (!review.request)
		reason = "request is missing";
	else if (!*review.uid)
		reason = "request.uid is missing";
	else if (strlen(review.uid) > REVIEW_UID_MAX)
		reason = "request.uid is too long";
	if (reason) {
		review_fini(&review);
		return err_set(err, "not a %s of %s: %s", KIND, GROUP, reason);
	}
	*r = review;
	return true;
}

void review_fini(struct review *r)
{
	json_object_put(r->root);
	*r = (struct review){0};
}

void review_format(const struct review *r, json_object *response, struct buf *out)
{
	json_write(out, "{'apiVersion':%s, 'kind':%s, 'response':%p}", r->api_version, KIND,
		   response);
}
