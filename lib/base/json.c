/* SPDX-License-Identifier: Apache-2.0 */
#include "metallb/json.h"

#include <assert.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "metallb/base64.h"
#include "metallb/xalloc.h"

/* ---- templates ---- */

struct parser {
	const char *at; /* the text that has not been parsed yet */
	va_list args;
};

/* Skips spaces, and then `token` if it comes next. Returns whether it did. */
static bool take(struct parser *t, const char *token)
{
	t->at += strspn(t->at, " ");
	if (strncmp(t->at, token, strlen(token)) != 0)
		return false;
	t->at += strlen(token);
	return true;
}

static void expect(struct parser *t, const char *token)
{
	bool found = take(t, token);

	assert(found);
}

/* Parses a quoted string, which the caller frees. */
static char *parse_quoted(struct parser *t)
{
	expect(t, "'");
	size_t len = strcspn(t->at, "'%");
	char *text = xstrndup(t->at, len);

	t->at += len;
	expect(t, "'");
	return text;
}

/* Parses a placeholder after its '%', and consumes its argument. */
static json_object *parse_placeholder(struct parser *t)
{
	if (take(t, "s")) {
		const char *text = va_arg(t->args, const char *);

		return text ? json_object_new_string(text) : NULL;
	}
	if (take(t, "d"))
		return json_object_new_int64(va_arg(t->args, int));
	if (take(t, "u"))
		return json_object_new_int64(va_arg(t->args, unsigned));
	if (take(t, "jd"))
		return json_object_new_int64(va_arg(t->args, intmax_t));
	if (take(t, "ju"))
		return json_object_new_uint64(va_arg(t->args, uintmax_t));
	if (take(t, "zu"))
		return json_object_new_uint64(va_arg(t->args, size_t));
	if (take(t, "f"))
		return json_object_new_double(va_arg(t->args, double));
	expect(t, "p");
	return va_arg(t->args, json_object *);
}

static json_object *parse_value(struct parser *t);

static bool is_blank(json_object *value)
{
	return !value || (json_object_is_type(value, json_type_string) &&
			  json_object_get_string_len(value) == 0);
}

static void parse_member(struct parser *t, json_object *object)
{
	_cleanup_free_ char *key =
		take(t, "%s") ? xstrdup(va_arg(t->args, const char *)) : parse_quoted(t);
	bool optional = take(t, "?");

	expect(t, ":");
	json_object *value = parse_value(t);

	if (optional && is_blank(value))
		json_object_put(value);
	else
		json_object_object_add(object, key, value);
}

/* Parses an object after its '{', and adds the members to `object`, which it returns. */
static json_object *parse_object(struct parser *t, json_object *object)
{
	if (take(t, "}"))
		return object;
	do
		parse_member(t, object);
	while (take(t, ","));
	expect(t, "}");
	return object;
}

/* Parses an array after its '['. */
static json_object *parse_array(struct parser *t)
{
	json_object *array = json_object_new_array();

	if (take(t, "]"))
		return array;
	do
		json_object_array_add(array, parse_value(t));
	while (take(t, ","));
	expect(t, "]");
	return array;
}

static json_object *parse_value(struct parser *t)
{
	char *end;

	if (take(t, "%"))
		return parse_placeholder(t);
	if (take(t, "{"))
		return parse_object(t, json_object_new_object());
	if (take(t, "["))
		return parse_array(t);
	if (take(t, "null"))
		return NULL;
	if (take(t, "true"))
		return json_boolean(true);
	if (take(t, "false"))
		return json_boolean(false);
	if (*t->at == '\'') {
		_cleanup_free_ char *text = parse_quoted(t);

		return json_object_new_string(text);
	}
	long long number = strtoll(t->at, &end, 10);

	assert(end > t->at);
	t->at = end;
	return json_object_new_int64(number);
}

static json_object *parse_template(struct parser *t)
{
	json_object *value = parse_value(t);

	assert(*t->at == '\0');
	return value;
}

json_object *json_new(const char *fmt, ...)
{
	struct parser t = {.at = fmt};

	va_start(t.args, fmt);
	json_object *value = parse_template(&t);

	va_end(t.args);
	return value;
}

void json_set(json_object *object, const char *fmt, ...)
{
	struct parser t = {.at = fmt};

	va_start(t.args, fmt);
	expect(&t, "{");
	parse_object(&t, object);
	assert(*t.at == '\0');
	va_end(t.args);
}

json_object *json_append(json_object *array, const char *fmt, ...)
{
	struct parser t = {.at = fmt};

	va_start(t.args, fmt);
	json_object *value = parse_template(&t);

	va_end(t.args);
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

static void format_value(struct buf *out, json_object *value)
{
	const char *separator = "";

	if (json_object_is_type(value, json_type_string)) {
		buf_add_json_str(out, json_object_get_string(value),
				 (size_t)json_object_get_string_len(value));
	} else if (json_object_is_type(value, json_type_array)) {
		buf_add_char(out, '[');
		for (size_t i = 0; i < json_object_array_length(value); i++, separator = ",") {
			buf_add_str(out, separator);
			format_value(out, json_object_array_get_idx(value, i));
		}
		buf_add_char(out, ']');
	} else if (json_object_is_type(value, json_type_object)) {
		buf_add_char(out, '{');
		json_object_object_foreach(value, key, member)
		{
			buf_add_str(out, separator);
			buf_add_json_str(out, key, strlen(key));
			buf_add_char(out, ':');
			format_value(out, member);
			separator = ",";
		}
		buf_add_char(out, '}');
	} else if (json_object_is_type(value, json_type_double) &&
		   json_object_get_userdata(value)) {
		buf_add_str(out, json_object_get_userdata(value)); /* the original text */
	} else {
		buf_add_str(out, json_object_to_json_string(value));
	}
}

void json_write(struct buf *out, const char *fmt, ...)
{
	struct parser t = {.at = fmt};

	va_start(t.args, fmt);
	json_object *value = parse_template(&t);

	va_end(t.args);
	format_value(out, value);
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

json_object *json_base64(const void *data, size_t len)
{
	_cleanup_(buf_fini) struct buf text = {0};

	base64_encode(&text, data, len);
	json_object *string = json_secret(buf_str(&text));

	if (text.data)
		explicit_bzero(text.data, text.len);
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
