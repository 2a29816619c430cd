/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/cli/output/print.h"

#include <stdio.h>
#include <string.h>
#include <yaml.h>

#include "metallb/json.h"
#include "metallb/utf8.h"
#include "metallb/xalloc.h"
#include "operator/cli/output/terminal.h"

#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

/* Returns whether every YAML reader takes `s` for a string. libyaml leaves that to its caller. */
static bool is_plain(const char *s, size_t len)
{
	static const char *const words[] = {"true", "false", "null", "yes", "no",
					    "on",   "off",   "y",    "n"};

	for (size_t i = 0; i < ARRAY_SIZE(words); i++)
		if (strcasecmp(words[i], s) == 0)
			return false;
	return strspn(s, LETTERS) > 0 && strspn(s, LETTERS "0123456789-_./") == len;
}

/* Returns the result of a libyaml call that fails only if memory runs out. */
static int checked(int result)
{
	if (!result)
		abort();
	return result;
}

static int scalar_add(yaml_document_t *doc, const char *s, size_t len, bool is_string)
{
	_cleanup_(buf_fini) struct buf text = {0};

	utf8_repair(s, len, &text);
	return checked(yaml_document_add_scalar(doc, NULL, (yaml_char_t *)text.data, (int)text.len,
						!is_string || is_plain(s, len)
							? YAML_PLAIN_SCALAR_STYLE
							: YAML_DOUBLE_QUOTED_SCALAR_STYLE));
}

/* Adds `v` to the document, and returns the ID of its node. */
static int node_add(yaml_document_t *doc, json_object *v)
{
	int id;

	if (json_object_is_type(v, json_type_array)) {
		id = checked(yaml_document_add_sequence(doc, NULL, YAML_BLOCK_SEQUENCE_STYLE));
		json_for_each (v, item)
			checked(yaml_document_append_sequence_item(doc, id, node_add(doc, item)));
	} else if (json_object_is_type(v, json_type_object)) {
		id = checked(yaml_document_add_mapping(doc, NULL, YAML_BLOCK_MAPPING_STYLE));
		json_object_object_foreach(v, key, item)
		{
			checked(yaml_document_append_mapping_pair(
				doc, id, scalar_add(doc, key, strlen(key), true),
				node_add(doc, item)));
		}
	} else {
		const char *s = v ? json_object_get_string(v) : "null";
		bool is_string = json_object_is_type(v, json_type_string);

		id = scalar_add(doc, s,
				is_string ? (size_t)json_object_get_string_len(v) : strlen(s),
				is_string);
	}
	return id;
}

static int on_output(void *text, unsigned char *data, size_t len)
{
	buf_add(text, data, len);
	return 1;
}

static const char *yaml_format(json_object *v, struct buf *text)
{
	yaml_emitter_t emitter;
	yaml_document_t doc;

	checked(yaml_emitter_initialize(&emitter));
	checked(yaml_document_initialize(&doc, NULL, NULL, NULL, 1, 1));
	yaml_emitter_set_output(&emitter, on_output, text);
	yaml_emitter_set_width(&emitter, -1);
	yaml_emitter_set_unicode(&emitter, 1);
	node_add(&doc, v);
	checked(yaml_emitter_dump(&emitter, &doc)); /* frees the document */
	yaml_emitter_delete(&emitter);
	return buf_str(text);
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
	_cleanup_(buf_fini) struct buf text = {0};

	if (output == OUTPUT_JSON)
		print_lines(json_object_to_json_string_ext(
			v, JSON_C_TO_STRING_PRETTY | JSON_C_TO_STRING_SPACED |
				   JSON_C_TO_STRING_NOSLASHESCAPE));
	else
		print_lines(yaml_format(v, &text));
}
