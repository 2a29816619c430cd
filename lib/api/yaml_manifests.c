/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Splits a file into documents as kubectl does (k8s.io/apimachinery, YAMLOrJSONDecoder). A file
 * that starts with "{" is a sequence of JSON values. If its first or second value is not JSON, the
 * rest is YAML, which is cut at each line that starts with "---" before it is parsed.
 */
#include <json-c/json.h>
#include <string.h>

#include "lib/api/yaml_impl.h"
#include "metallb/buf.h"
#include "metallb/utf8.h"

#define SPACE     " \t\r\n"
#define SEPARATOR "---"
#define BOM       "\xef\xbb\xbf"

/* The unread text, which ends with a line feed and a NUL. */
struct cursor {
	const char *at, *end;
	size_t line;
};

static void advance(struct cursor *c, size_t n)
{
	c->line += yaml_count_lines(c->at, n);
	c->at += n;
}

static bool starts_with(const struct cursor *c, const char *prefix)
{
	return strncmp(c->at, prefix, strlen(prefix)) == 0;
}

/* ---- YAML ---- */

static bool check_separator(const struct cursor *c, size_t line_len, struct err *err)
{
	const char *rest = c->at + strlen(SEPARATOR);

	if (utf8_trim(&rest, line_len - strlen(SEPARATOR)) == 0 || *rest == '#')
		return true;
	return err_set(err, "line %zu: only a comment can follow the document separator ---",
		       c->line);
}

/* Reads up to and including the next separator. One in the first line is part of the document. */
static bool read_yaml(struct yaml_input *in, struct cursor *c, struct err *err)
{
	const struct cursor start = *c;
	bool separated = false;
	size_t len = 0;

	while (c->at < c->end && !separated) {
		const char *feed = memchr(c->at, '\n', (size_t)(c->end - c->at));
		size_t line_len = (size_t)(feed - c->at) + 1;

		if (len > 0 && starts_with(c, BOM))
			return err_set(err, "line %zu: kubectl cannot read a byte order mark here",
				       c->line);
		if (starts_with(c, SEPARATOR) && !check_separator(c, line_len, err))
			return false;
		separated = len > 0 && starts_with(c, SEPARATOR);
		len += separated ? 0 : line_len;
		advance(c, line_len);
	}
	return yaml_parse_part(in, start.at, len, start.line, err);
}

/* ---- JSON ---- */

/*
 * Returns the length of the next value, and adds its estimated memory to *cost. json-c has no limit
 * of its own. The syntax is not checked.
 */
static size_t measure_json(const struct cursor *c, size_t *cost)
{
	const char *s = c->at;
	bool quoted = false;
	long depth = 0;

	while (s < c->end) {
		char ch = *s++;

		if (quoted) {
			s += ch == '\\'; /* The last character is a line feed. */
			quoted = ch != '"';
		} else if (ch == '"') {
			quoted = true;
		} else if (ch == '{' || ch == '[') {
			*cost += ch == '{' ? YAML_COST_MAP : YAML_COST_LIST;
			depth++;
		} else if (ch == ',' || ch == ':') {
			*cost += YAML_COST_SCALAR;
		} else if (ch == '}' || ch == ']' ? --depth <= 0 : depth == 0 && ch <= ' ') {
			break;
		}
	}
	return (size_t)(s - c->at);
}

/* Parses the value at the cursor, and advances past it. The caller owns *value. */
static bool parse_json(struct yaml_input *in, struct cursor *c, json_object **value,
		       struct err *err)
{
	size_t cost = 0, len = measure_json(c, &cost);

	if (!yaml_check_memory(in, cost + len, c->line, err))
		return false;
	json_tokener *tokener = json_tokener_new_ex(YAML_DEPTH_MAX + 1);

	if (!tokener)
		return err_set(err, "line %zu: out of memory", c->line);
	json_tokener_set_flags(tokener, JSON_TOKENER_STRICT | JSON_TOKENER_ALLOW_TRAILING_CHARS);
	*value = json_tokener_parse_ex(tokener, c->at, (int)len);
	enum json_tokener_error e = json_tokener_get_error(tokener);
	size_t parsed = json_tokener_get_parse_end(tokener), first_line = c->line;
	bool is_null = starts_with(c, "null");

	json_tokener_free(tokener);
	if (e == json_tokener_continue)
		return err_set(err, "line %zu: this JSON value is incomplete", first_line);
	advance(c, parsed);
	if (e != json_tokener_success)
		return err_set(err, "line %zu: invalid JSON: %s", c->line,
			       json_tokener_error_desc(e));
	in->value_bytes += cost + len;
	return *value || is_null || err_set(err, "line %zu: out of memory", c->line);
}

/* Reads the JSON values. Leaves the cursor at the end, or where YAML follows. */
static bool read_json(struct yaml_input *in, struct cursor *c, struct err *err)
{
	for (size_t count = 0;; count++) {
		struct cursor next = *c;
		json_object *value = NULL;
		struct err json_err;

		advance(&next, strspn(next.at, SPACE));
		size_t line = next.line;
		bool is_object = starts_with(&next, "{");

		if (next.at == next.end)
			*c = next;
		if (next.at == next.end || (count == 0 && !is_object))
			return true;
		if (!parse_json(in, &next, &value, &json_err)) {
			if (count > 1)
				return err_set(err, "%s", json_err.msg);
			/* The input may be meant as JSON or as YAML, so report both errors. */
			return !is_object || read_yaml(in, c, err) ||
			       err_wrap(err, "%s; as YAML", json_err.msg);
		}
		bool ok = !value || in->on_document(in->user, value, line, err);

		json_object_put(value);
		if (!ok)
			return false;
		*c = next;
	}
}

bool yaml_parse_manifests(struct yaml_input *in, struct buf *text, struct err *err)
{
	if (text->len > YAML_TEXT_MAX)
		return err_set(err, "larger than %zu bytes", YAML_TEXT_MAX);
	in->text_bytes += text->len;
	utf8_transcode(text);
	if (text->len == 0 || text->data[text->len - 1] != '\n')
		buf_add_char(text, '\n');
	struct cursor c = {text->data, text->data + text->len, 1};
	bool ok = read_json(in, &c, err);

	while (ok && c.at < c.end)
		ok = read_yaml(in, &c, err);
	return ok;
}
