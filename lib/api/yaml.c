/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Parses YAML into JSON values with libyaml's event parser; yaml_scalar.c resolves the scalars.
 * Aliases expand to copies that count against the memory limit (yaml_impl.h).
 */
#include "metallb/yaml.h"

#include <json-c/json.h>
#include <string.h>
#include <yaml.h>

#include "lib/api/yaml_impl.h"
#include "lib/api/yaml_scalar.h"
#include "metallb/buf.h"
#include "metallb/table.h"
#include "metallb/xalloc.h"

#define MEMORY_BASE     ((size_t)512 << 20)
#define MEMORY_PER_BYTE 16
#define ALIAS_WEIGHT    4 /* Aliases cost no text, so they get only part of the limit. */

struct anchor {
	struct json_object *value; /* NULL for JSON null */
	size_t cost;               /* the estimated bytes of a copy */
	bool open;                 /* still being parsed, so an alias would be circular */
	struct anchor *older;
};

struct reader {
	yaml_parser_t parser;
	yaml_event_t event; /* the current event */
	bool has_event;
	struct table anchors;  /* name -> the latest struct anchor of that name */
	struct anchor *latest; /* this document's anchors, newest first */
	size_t cost;           /* the estimated bytes of all values so far */
	struct yaml_input *in;
	const char *text;
	size_t lines_before; /* the lines of the file that precede `text` */
	struct err *err;
	bool lenient;       /* the last value of a key wins, and only one document is read */
	size_t unread_line; /* where text follows that document, or 0 */
	bool text_only;     /* return non-null scalars as strings */
	const char *wanted; /* the path that yaml_line_of() searches for, or NULL */
	struct buf path;    /* the current path; tracked only if `wanted` is set */
	size_t line;        /* the line of `wanted`, or 0 until it is found */
};

static bool read_node(struct reader *r, unsigned depth, struct json_object **out);

size_t yaml_count_lines(const char *text, size_t len)
{
	size_t n = 0;

	for (size_t i = 0; i < len; i++)
		n += text[i] == '\n';
	return n;
}

bool yaml_check_memory(const struct yaml_input *in, size_t more, size_t line, struct err *err)
{
	if (in->value_bytes + more <= MEMORY_BASE + MEMORY_PER_BYTE * in->text_bytes)
		return true;
	return err_set(err, "line %zu: %zu bytes of input expand to too much data", line,
		       in->text_bytes);
}

static size_t line_at(const struct reader *r, yaml_mark_t mark)
{
	return r->lines_before + mark.line + 1;
}

static bool reject(struct reader *r, const char *reason)
{
	return err_set(r->err, "line %zu: %s", line_at(r, r->event.start_mark), reason);
}

static bool reject_syntax(struct reader *r)
{
	const yaml_parser_t *p = &r->parser;

	if (!p->problem)
		return err_set(r->err, "line %zu: out of memory", line_at(r, p->mark));
	/* An invalid character has only an offset. */
	if (p->error == YAML_READER_ERROR)
		return err_set(r->err, "line %zu: %s",
			       r->lines_before + yaml_count_lines(r->text, p->problem_offset) + 1,
			       p->problem);
	if (p->context && p->context_mark.line != p->problem_mark.line)
		return err_set(r->err, "line %zu: %s %s from line %zu", line_at(r, p->problem_mark),
			       p->problem, p->context, line_at(r, p->context_mark));
	return err_set(r->err, "line %zu: %s", line_at(r, p->problem_mark), p->problem);
}

/* Advances to the next libyaml parser event. Returns false and sets r->err on a syntax error. */
static bool next(struct reader *r)
{
	if (r->has_event)
		yaml_event_delete(&r->event);
	r->has_event = yaml_parser_parse(&r->parser, &r->event) == 1;
	if (r->has_event)
		return true;
	r->event = (yaml_event_t){.start_mark = r->parser.problem_mark};
	return reject_syntax(r);
}

static void anchors_clear(struct reader *r)
{
	while (r->latest) {
		struct anchor *a = r->latest;

		r->latest = a->older;
		json_object_put(a->value);
		free(a);
	}
	table_fini(&r->anchors);
}

/* Registers an anchor, shadowing any earlier anchor with the same name. */
static struct anchor *anchor_open(struct reader *r, const yaml_char_t *name)
{
	struct anchor *a = xcalloc(1, sizeof(*a));

	a->open = true;
	a->older = r->latest;
	r->latest = a;
	table_set(&r->anchors, (const char *)name, a);
	return a;
}

static bool charge(struct reader *r, size_t cost, size_t weight)
{
	r->cost += cost;
	r->in->value_bytes += cost * weight;
	return yaml_check_memory(r->in, 0, line_at(r, r->event.start_mark), r->err);
}

static bool read_alias(struct reader *r, struct json_object **out)
{
	struct anchor *a = table_find(&r->anchors, (const char *)r->event.data.alias.anchor);

	if (!a)
		return reject(r, "alias of an unknown anchor");
	if (a->open)
		return reject(r, "anchored value contains itself");
	if (!charge(r, a->cost, ALIAS_WEIGHT))
		return reject(r, "aliases expand to too much data");
	*out = NULL;
	if (a->value && json_object_deep_copy(a->value, out, NULL) != 0)
		return reject(r, "cannot copy an anchored value");
	return true;
}

static struct yaml_scalar event_scalar(const yaml_event_t *e)
{
	return (struct yaml_scalar){
		.text = (const char *)e->data.scalar.value,
		.len = e->data.scalar.length,
		.tag = (const char *)e->data.scalar.tag,
		.plain = e->data.scalar.style == YAML_PLAIN_SCALAR_STYLE,
	};
}

static bool read_scalar(struct reader *r, struct json_object **out)
{
	struct yaml_scalar s = event_scalar(&r->event);
	struct err reason = {0};

	if (!charge(r, YAML_COST_SCALAR + s.len, 1))
		return false;
	if (!yaml_scalar_decode(&s, out, &reason))
		return reject(r, reason.msg);
	if (r->text_only && *out && !json_object_is_type(*out, json_type_string)) {
		json_object_put(*out);
		*out = json_object_new_string_len(s.text, (int)s.len);
	}
	return true;
}

/* Appends "[n]" or ".key" to the path, and records the line of the last match of r->wanted. */
static size_t path_enter(struct reader *r, const char *key, size_t n)
{
	size_t before = r->path.len;

	if (!r->wanted)
		return before;
	if (key)
		buf_printf(&r->path, "%s%s", before ? "." : "", key);
	else
		buf_printf(&r->path, "[%zu]", n);
	if (strncmp(r->wanted, buf_str(&r->path), r->path.len) != 0)
		return before;
	if (r->wanted[r->path.len] == '\0')
		r->line = line_at(r, r->event.start_mark);
	else if (strchr(".[", r->wanted[r->path.len]))
		r->line = 0; /* A repeated parent replaces the earlier match. */
	return before;
}

static void path_leave(struct reader *r, size_t before)
{
	buf_truncate(&r->path, before);
}

static bool read_sequence(struct reader *r, unsigned depth, struct json_object **out)
{
	struct json_object *array = json_object_new_array();
	bool ok = array ? charge(r, YAML_COST_LIST, 1) : reject(r, "out of memory");

	while (ok && (ok = next(r)) && r->event.type != YAML_SEQUENCE_END_EVENT) {
		struct json_object *item = NULL;
		size_t path = path_enter(r, NULL, json_object_array_length(array));

		ok = read_node(r, depth + 1, &item);
		path_leave(r, path);
		if (ok && json_object_array_add(array, item) != 0) {
			json_object_put(item);
			ok = reject(r, "out of memory");
		}
	}
	if (ok)
		*out = array;
	else
		json_object_put(array);
	return ok;
}

/* Reads the current event as a key, converted to a string as in kubectl. The caller frees *key. */
static bool read_key(struct reader *r, char **key, bool *merge)
{
	struct json_object *value = NULL;
	struct yaml_scalar s;

	*merge = false;
	if (r->event.type == YAML_SCALAR_EVENT) {
		s = event_scalar(&r->event);
		*merge = yaml_scalar_is_merge(&s);
	} else if (r->event.type != YAML_ALIAS_EVENT) {
		return reject(r, "a key must be a scalar");
	}
	if (!read_node(r, 0, &value))
		return false;
	if (!value || json_object_is_type(value, json_type_object) ||
	    json_object_is_type(value, json_type_array)) {
		json_object_put(value);
		return reject(r, "a key must be a scalar other than null");
	}
	const char *text = json_object_get_string(value);
	bool has_nul = json_object_is_type(value, json_type_string) &&
		       strlen(text) != (size_t)json_object_get_string_len(value);

	*key = has_nul ? NULL : xstrdup(text);
	json_object_put(value);
	return *key || reject(r, "a key contains a NUL character");
}

struct mapping {
	struct json_object *map;
	struct table merged; /* the set of keys that only a merge key has set */
};

/* Sets a key that is written at `line`, or is merged there. Borrows `value`. */
static bool set_key(struct reader *r, struct mapping *m, const char *key, struct json_object *value,
		    size_t line, bool merge)
{
	bool written = json_object_object_get_ex(m->map, key, NULL) && !table_find(&m->merged, key);

	if (written && !r->lenient)
		return merge ||
		       err_set(r->err, "line %zu: key \"%.100s\" is already set in this map", line,
			       key);
	if (written && r->in->on_duplicate)
		r->in->on_duplicate(r->in->user, key, line);
	if (merge)
		table_set(&m->merged, key, m);
	else
		table_del(&m->merged, key);
	if (json_object_object_add(m->map, key, value) != 0)
		return reject(r, "out of memory");
	json_object_get(value);
	return true;
}

static bool merge_map(struct reader *r, struct mapping *m, struct json_object *from, size_t line)
{
	if (!json_object_is_type(from, json_type_object))
		return err_set(r->err, "line %zu: a merge key needs a map or a list of maps", line);
	json_object_object_foreach(from, key, value)
	{
		if (!set_key(r, m, key, value, line, true))
			return false;
	}
	return true;
}

static bool merge_value(struct reader *r, struct mapping *m, struct json_object *from, size_t line)
{
	if (!json_object_is_type(from, json_type_array))
		return merge_map(r, m, from, line);
	/* The first map of a list wins. */
	for (size_t i = json_object_array_length(from); i-- > 0;)
		if (!merge_map(r, m, json_object_array_get_idx(from, i), line))
			return false;
	return true;
}

/* Reads the key-value pair that starts at the current event. */
static bool read_pair(struct reader *r, unsigned depth, struct mapping *m)
{
	_cleanup_free_ char *key = NULL;
	struct json_object *value = NULL;
	size_t line = line_at(r, r->event.start_mark);
	bool merge;

	if (!read_key(r, &key, &merge))
		return false;
	size_t path = path_enter(r, key, 0);

	if (!next(r) || !read_node(r, depth + 1, &value))
		return false;
	path_leave(r, path);
	bool ok = merge ? merge_value(r, m, value, line) : set_key(r, m, key, value, line, false);

	json_object_put(value);
	return ok;
}

static bool read_mapping(struct reader *r, unsigned depth, struct json_object **out)
{
	struct mapping m = {.map = json_object_new_object()};
	bool ok = m.map ? charge(r, YAML_COST_MAP, 1) : reject(r, "out of memory");

	while (ok && (ok = next(r)) && r->event.type != YAML_MAPPING_END_EVENT)
		ok = read_pair(r, depth, &m);
	table_fini(&m.merged);
	if (ok)
		*out = m.map;
	else
		json_object_put(m.map);
	return ok;
}

static const yaml_char_t *event_anchor(const yaml_event_t *e)
{
	switch (e->type) {
	case YAML_SCALAR_EVENT:
		return e->data.scalar.anchor;
	case YAML_SEQUENCE_START_EVENT:
		return e->data.sequence_start.anchor;
	case YAML_MAPPING_START_EVENT:
		return e->data.mapping_start.anchor;
	default:
		return NULL;
	}
}

/* Reads the value that starts at the current event, and stops on the value's last event. */
static bool read_node(struct reader *r, unsigned depth, struct json_object **out)
{
	const yaml_char_t *name = event_anchor(&r->event);
	size_t before = r->cost;
	struct anchor *anchor = NULL;
	bool ok;

	if (depth > YAML_DEPTH_MAX)
		return reject(r, "nested too deeply");
	if (r->event.type == YAML_ALIAS_EVENT)
		return read_alias(r, out);
	if (name)
		anchor = anchor_open(r, name);
	if (r->event.type == YAML_SCALAR_EVENT)
		ok = read_scalar(r, out);
	else if (r->event.type == YAML_SEQUENCE_START_EVENT)
		ok = read_sequence(r, depth, out);
	else if (r->event.type == YAML_MAPPING_START_EVENT)
		ok = read_mapping(r, depth, out);
	else
		ok = reject(r, "a value is missing");
	if (!ok || !anchor)
		return ok;
	anchor->value = json_object_get(*out);
	anchor->cost = r->cost - before;
	anchor->open = false;
	return true;
}

/* Reads the document that starts at the current event. */
static bool read_document(struct reader *r, struct json_object **value, size_t *line)
{
	if (!next(r))
		return false;
	*line = line_at(r, r->event.start_mark);
	if (!read_node(r, 0, value))
		return false;
	/* Anchors are scoped to one document. */
	anchors_clear(r);
	if (next(r))
		return true;
	json_object_put(*value);
	return false;
}

static bool read_stream(struct reader *r)
{
	if (!next(r))
		return false;
	while (next(r) && r->event.type == YAML_DOCUMENT_START_EVENT) {
		struct json_object *value = NULL;
		size_t line;
		bool more;

		if (!read_document(r, &value, &line))
			return false;
		more = !value || r->in->on_document(r->in->user, value, line, r->err);
		json_object_put(value);
		if (!more)
			return false;
		if (r->lenient) {
			/* Kubernetes' programs parse one document, whatever follows it. */
			if (!next(r) || r->event.type != YAML_STREAM_END_EVENT)
				r->unread_line = line_at(r, r->event.start_mark);
			return true;
		}
	}
	return r->event.type == YAML_STREAM_END_EVENT;
}

static bool read_text(struct reader *r, const char *text, size_t len)
{
	bool ok;

	if (len > YAML_TEXT_MAX)
		return err_set(r->err, "larger than %zu bytes", YAML_TEXT_MAX);
	if (!yaml_parser_initialize(&r->parser))
		return err_set(r->err, "failed to initialize the YAML parser");
	r->text = text;
	yaml_parser_set_input_string(&r->parser, (const unsigned char *)text, len);
	ok = read_stream(r);
	if (r->has_event)
		yaml_event_delete(&r->event);
	anchors_clear(r);
	yaml_parser_delete(&r->parser);
	return ok;
}

bool yaml_parse_stream(const char *text, size_t len, yaml_document_fn fn, void *user,
		       struct err *err)
{
	struct yaml_input in = {.on_document = fn, .user = user, .text_bytes = len};

	return read_text(&(struct reader){.in = &in, .err = err}, text, len);
}

bool yaml_parse_part(struct yaml_input *in, const char *text, size_t len, size_t line,
		     struct err *err)
{
	struct reader r = {.in = in, .lines_before = line - 1, .err = err, .lenient = true};

	if (!read_text(&r, text, len))
		return false;
	return !r.unread_line ||
	       err_set(err, "line %zu: kubectl would skip this text; put a line with --- before it",
		       r.unread_line);
}

static bool store_single_document(void *user, struct json_object *value, size_t line,
				  struct err *err)
{
	struct json_object **only = user;

	if (*only)
		return err_set(err, "line %zu: more than one document", line);
	*only = json_object_get(value);
	return true;
}

/* Sets *value to the document, or to NULL if the text is empty or invalid. */
static bool read_one(struct reader *r, const char *text, size_t len, struct json_object **value)
{
	struct yaml_input in = {
		.on_document = store_single_document, .user = value, .text_bytes = len};

	*value = NULL;
	r->in = &in;
	bool ok = read_text(r, text, len);

	r->in = NULL;
	if (!ok) {
		json_object_put(*value);
		*value = NULL;
	}
	return ok;
}

static struct json_object *read_required(struct reader *r, const char *text, size_t len)
{
	struct json_object *value;

	if (read_one(r, text, len, &value) && !value)
		(void)err_set(r->err, "contains no YAML document");
	return value;
}

struct json_object *yaml_parse_one(const char *text, size_t len, struct err *err)
{
	return read_required(&(struct reader){.err = err}, text, len);
}

struct json_object *yaml_parse_lenient(const char *text, size_t len, struct err *err)
{
	return read_required(&(struct reader){.err = err, .lenient = true}, text, len);
}

bool yaml_parse_text(const char *text, size_t len, struct json_object **value, struct err *err)
{
	return read_one(&(struct reader){.err = err, .text_only = true}, text, len, value);
}

size_t yaml_line_of(const char *text, size_t len, const char *path)
{
	struct reader r = {.lenient = true, .wanted = path};
	struct json_object *value;

	/* Ignore errors: the path may have been found before parsing stopped. */
	(void)read_one(&r, text, len, &value);
	json_object_put(value);
	buf_fini(&r.path);
	return r.line;
}
