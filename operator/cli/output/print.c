/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/cli/output/print.h"

#include <stdio.h>
#include <string.h>

#include "metallb/buf.h"
#include "metallb/json.h"
#include "metallb/xalloc.h"
#include "operator/cli/output/terminal.h"

/* Returns whether `s` is safe as a plain YAML scalar. Other strings use JSON quoting. */
static bool is_plain(const char *s)
{
	static const char *const words[] = {"true", "false", "null", "yes", "no",
					    "on",   "off",   "y",    "n"};

	if (!((*s >= 'a' && *s <= 'z') || (*s >= 'A' && *s <= 'Z')))
		return false;
	for (size_t i = 0; i < ARRAY_SIZE(words); i++)
		if (strcasecmp(words[i], s) == 0)
			return false;
	for (const char *p = s; *p; p++)
		if (!((*p >= 'a' && *p <= 'z') || (*p >= 'A' && *p <= 'Z') ||
		      (*p >= '0' && *p <= '9') || strchr("-_./", *p)))
			return false;
	return true;
}

static void print_scalar(json_object *v)
{
	const char *s = json_object_get_string(v);
	struct buf b = {0};

	if (!json_object_is_type(v, json_type_string) || is_plain(s)) {
		terminal_printf_verbatim(stdout, "%s", v ? s : "null");
		return;
	}
	json_write(&b, "%p", json_object_get(v));
	terminal_printf_verbatim(stdout, "%s", buf_str(&b));
	buf_fini(&b);
}

static bool is_empty(json_object *v)
{
	if (json_object_is_type(v, json_type_array))
		return json_object_array_length(v) == 0;
	return json_object_is_type(v, json_type_object) && json_object_object_length(v) == 0;
}

static bool is_block(json_object *v)
{
	return (json_object_is_type(v, json_type_array) ||
		json_object_is_type(v, json_type_object)) &&
	       !is_empty(v);
}

/* Prints `v` as YAML. The caller has already indented the first line. */
static void print_value(json_object *v, int indent)
{
	bool first = true;

	if (is_empty(v)) {
		terminal_printf_verbatim(stdout, "%s\n",
					 json_object_is_type(v, json_type_array) ? "[]" : "{}");
		return;
	}
	if (!is_block(v)) {
		print_scalar(v);
		terminal_printf_verbatim(stdout, "\n");
		return;
	}
	if (json_object_is_type(v, json_type_array)) {
		for (size_t i = 0; i < json_object_array_length(v); i++) {
			terminal_printf_verbatim(stdout, "%*s- ", i ? indent : 0, "");
			print_value(json_object_array_get_idx(v, i), indent + 2);
		}
		return;
	}
	json_object_object_foreach(v, key, item)
	{
		json_object *name = json_new("%s", key);

		terminal_printf_verbatim(stdout, "%*s", first ? 0 : indent, "");
		first = false;
		print_scalar(name);
		json_object_put(name);
		if (is_block(item)) {
			terminal_printf_verbatim(stdout, ":\n");
			terminal_printf_verbatim(stdout, "%*s", indent + 2, "");
		} else {
			terminal_printf_verbatim(stdout, ": ");
		}
		print_value(item, indent + 2);
	}
}

static void print_lines(const char *text)
{
	while (*text) {
		size_t len = strcspn(text, "\n");

		terminal_printf_verbatim(stdout, "%.*s\n", (int)len, text);
		text += len;
		if (*text == '\n')
			text++;
	}
}

void cli_print(json_object *v, enum output output)
{
	if (output == OUTPUT_JSON)
		print_lines(json_object_to_json_string_ext(
			v, JSON_C_TO_STRING_PRETTY | JSON_C_TO_STRING_SPACED |
				   JSON_C_TO_STRING_NOSLASHESCAPE));
	else
		print_value(v, 0);
}
