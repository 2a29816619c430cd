/* SPDX-License-Identifier: Apache-2.0 */
#include "metallb/json.h"

#include <assert.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "metallb/utf8.h"
#include "metallb/xalloc.h"

/* ---- templates ---- */

struct parser {
	const char *at; /* the text that has not been parsed yet */
	va_list args;
};

/* Skips spaces, and then `token` if it comes next. Returns whether it did. */
static bool take(struct parser *ps, const char *token)
{
	ps->at += strspn(ps->at, " ");
	if (strncmp(ps->at, token, strlen(token)) != 0)
		return false;
	ps->at += strlen(token);
	return true;
}

static void expect(struct parser *ps, const char *token)
{
	bool found = take(ps, token);

	assert(found);
}

/* Parses a quoted string, which the caller frees. */
static char *parse_quoted(struct parser *ps)
{
	expect(ps, "'");
	size_t len = strcspn(ps->at, "'%");
	char *text = xstrndup(ps->at, len);

	ps->at += len;
	expect(ps, "'");
	return text;
}

/* Parses a placeholder after its '%', and consumes its argument. */
static json_object *parse_placeholder(struct parser *ps)
{
	if (take(ps, "s")) {
		const char *text = va_arg(ps->args, const char *);

		return text ? json_object_new_string(text) : NULL;
	}
	if (take(ps, "d"))
		return json_object_new_int64(va_arg(ps->args, int));
	if (take(ps, "u"))
		return json_object_new_int64(va_arg(ps->args, unsigned));
	if (take(ps, "jd"))
		return json_object_new_int64(va_arg(ps->args, intmax_t));
	if (take(ps, "ju"))
		return json_object_new_uint64(va_arg(ps->args, uintmax_t));
	if (take(ps, "zu"))
		return json_object_new_uint64(va_arg(ps->args, size_t));
	if (take(ps, "f"))
		return json_object_new_double(va_arg(ps->args, double));
	expect(ps, "p");
	return va_arg(ps->args, json_object *);
}

static json_object *parse_value(struct parser *ps);

static bool is_blank(json_object *value)
{
	return !value || (json_object_is_type(value, json_type_string) &&
			  json_object_get_string_len(value) == 0);
}

static void parse_member(struct parser *ps, json_object *object)
{
	_cleanup_free_ char *key =
		take(ps, "%s") ? xstrdup(va_arg(ps->args, const char *)) : parse_quoted(ps);
	bool optional = take(ps, "?");

	expect(ps, ":");
	json_object *value = parse_value(ps);

	if (optional && is_blank(value))
		json_object_put(value);
	else
		json_object_object_add(object, key, value);
}

/* Parses an object after its '{', and adds the members to `object`, which it returns. */
static json_object *parse_object(struct parser *ps, json_object *object)
{
	if (take(ps, "}"))
		return object;
	do
		parse_member(ps, object);
	while (take(ps, ","));
	expect(ps, "}");
	return object;
}

/* Parses an array after its '['. */
static json_object *parse_array(struct parser *ps)
{
	json_object *array = json_object_new_array();

	if (take(ps, "]"))
		return array;
	do
		json_object_array_add(array, parse_value(ps));
	while (take(ps, ","));
	expect(ps, "]");
	return array;
}

static json_object *parse_value(struct parser *ps)
{
	char *end;

	if (take(ps, "%"))
		return parse_placeholder(ps);
	if (take(ps, "{"))
		return parse_object(ps, json_object_new_object());
	if (take(ps, "["))
		return parse_array(ps);
	if (take(ps, "null"))
		return NULL;
	if (take(ps, "true"))
		return json_boolean(true);
	if (take(ps, "false"))
		return json_boolean(false);
	if (*ps->at == '\'') {
		_cleanup_free_ char *text = parse_quoted(ps);

		return json_object_new_string(text);
	}
	long long number = strtoll(ps->at, &end, 10);

	assert(end > ps->at);
	ps->at = end;
	return json_object_new_int64(number);
}

static json_object *parse_template(struct parser *ps)
{
	json_object *value = parse_value(ps);

	assert(*ps->at == '\0');
	return value;
}

json_object *json_new(const char *fmt, ...)
{
	struct parser ps = {.at = fmt};

	va_start(ps.args, fmt);
	json_object *value = parse_template(&ps);

	va_end(ps.args);
	return value;
}

void json_set(json_object *object, const char *fmt, ...)
{
	struct parser ps = {.at = fmt};

	va_start(ps.args, fmt);
	expect(&ps, "{");
	parse_object(&ps, object);
	assert(*ps.at == '\0');
	va_end(ps.args);
}

json_object *json_append(json_object *array, const char *fmt, ...)
{
	struct parser ps = {.at = fmt};

	va_start(ps.args, fmt);
	json_object *value = parse_template(&ps);

	va_end(ps.args);
	json_object_array_add(array, value);
	return value;
}

json_object *json_child(json_object *object, const char *key, const char *empty)
{
	json_object *child = json_object_object_get(object, key);
	bool is_array = strcmp(empty, "[]") == 0;

	assert(is_array || strcmp(empty, "{}") == 0);
	if (json_object_is_type(child, is_array ? json_type_array : json_type_object))
		return child;
	child = is_array ? json_object_new_array() : json_object_new_object();
	json_object_object_add(object, key, child);
	return child;
}

/* ---- text ---- */

void json_write(struct buf *out, const char *fmt, ...)
{
	struct parser ps = {.at = fmt};

	va_start(ps.args, fmt);
	json_object *value = parse_template(&ps);

	va_end(ps.args);
	size_t len;
	const char *text = json_object_to_json_string_length(
		value, JSON_C_TO_STRING_PLAIN | JSON_C_TO_STRING_NOSLASHESCAPE, &len);

	if (!text)
		abort();
	utf8_repair(text, len, out);
	/* The text may contain a json_secret(). It belongs to `value`, or is the constant "null".
	 */
	if (value)
		explicit_bzero((void *)(uintptr_t)text, len);
	json_object_put(value);
}

/* ---- values ---- */

json_object *json_boolean(bool value)
{
	return json_object_new_boolean(value);
}

json_object *json_strings(const struct strs *list)
{
	json_object *array = json_new("[]");

	for (size_t i = 0; i < list->n; i++)
		if (*list->items[i])
			json_append(array, "%s", list->items[i]);
	return array;
}

static void wipe(json_object *string, void *unused)
{
	(void)unused;
	explicit_bzero((void *)(uintptr_t)json_object_get_string(string),
		       (size_t)json_object_get_string_len(string));
}

json_object *json_secret(const char *text)
{
	json_object *string = json_object_new_string(text);

	json_object_set_userdata(string, NULL, wipe);
	return string;
}

json_object *json_verbatim(const char *text)
{
	return json_object_new_double_s(0, text); /* json-c keeps the text of such a number. */
}

void json_putp(json_object **value)
{
	json_object_put(*value);
}

/* ---- parsing ---- */

json_object *kube_json_parse_full(const char *text)
{
	json_tokener *tokener = json_tokener_new_ex(KUBE_JSON_DEPTH_MAX);

	if (!tokener)
		abort();
	json_object *value = json_tokener_parse_ex(tokener, text ? text : "", -1);

	json_tokener_free(tokener);
	return value;
}

/* ---- reading ---- */

json_object *kube_json_get(json_object *o, const char *name)
{
	json_object *value = NULL;

	if (json_object_is_type(o, json_type_object))
		json_object_object_get_ex(o, name, &value);
	return value;
}

const char *kube_json_str(json_object *o, const char *name)
{
	json_object *value = kube_json_get(o, name);

	return json_object_is_type(value, json_type_string) ? json_object_get_string(value) : "";
}

const char *kube_meta_str(json_object *o, const char *name)
{
	return kube_json_str(kube_json_get(o, "metadata"), name);
}

size_t json_length(json_object *array)
{
	return json_object_is_type(array, json_type_array) ? json_object_array_length(array) : 0;
}

static json_object *items_of(json_object *list)
{
	return json_object_is_type(list, json_type_object) ? kube_json_get(list, "items") : list;
}

size_t json_count(json_object *list)
{
	return json_length(items_of(list));
}

json_object *json_item(json_object *list, size_t i)
{
	return i < json_count(list) ? json_object_array_get_idx(items_of(list), i) : NULL;
}

bool json_next(json_object *list, size_t *i, json_object **item)
{
	*item = json_item(list, (*i)++);
	return *item || *i <= json_count(list); /* an item may be null */
}

json_object *json_at(json_object *o, const char *outer, const char *inner)
{
	return kube_json_get(kube_json_get(o, outer), inner);
}

const char *json_str_at(json_object *o, const char *outer, const char *inner)
{
	return kube_json_str(kube_json_get(o, outer), inner);
}

int64_t json_int_at(json_object *o, const char *outer, const char *inner)
{
	return json_object_get_int64(kube_json_get(kube_json_get(o, outer), inner));
}

json_object *json_find(json_object *list, const char *key, const char *value)
{
	json_for_each (list, item)
		if (json_is(item, key, value))
			return item;
	return NULL;
}

json_object *json_find_named(json_object *list, const char *name)
{
	for (size_t i = 0; i < json_count(list); i++)
		if (strcmp(kube_meta_str(json_item(list, i), "name"), name) == 0)
			return json_item(list, i);
	return NULL;
}

bool json_is(json_object *o, const char *key, const char *value)
{
	return strcmp(kube_json_str(o, key), value) == 0;
}

bool json_flag(json_object *o, const char *key)
{
	return json_object_get_boolean(kube_json_get(o, key));
}

json_object *json_true_condition(json_object *o, const char *type)
{
	json_object *condition = json_find(json_at(o, "status", "conditions"), "type", type);

	return json_is(condition, "status", "True") ? condition : NULL;
}

char *json_join(json_object *list)
{
	struct buf b = {0};

	for (size_t i = 0; i < json_count(list); i++)
		buf_printf(&b, "%s%s", i ? ", " : "", json_object_get_string(json_item(list, i)));
	return buf_steal(&b);
}
