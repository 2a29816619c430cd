/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Streaming parser for JSON and protobuf lists. Each item is parsed, delivered and freed before the
 * next, so a list of any length needs memory for only one object. A small state machine handles the
 * envelope, and json-c's incremental tokener handles keys and values. JSON items that fail the
 * substring prefilter, as most Services do, are not parsed. No I/O.
 */
#include "lib/kube/client/page.h"

#include <json-c/json.h>
#include <string.h>
#include <sys/param.h>

#include "lib/kube/client/protobuf.h"
#include "metallb/json.h"
#include "metallb/xalloc.h"

/* The comments give the input that the parser expects next. */
enum state {
	ST_START,      /* '{' */
	ST_FIRST_KEY,  /* '"' or '}' */
	ST_KEY,        /* '"' */
	ST_IN_KEY,     /* inside a key */
	ST_COLON,      /* ':' */
	ST_VALUE,      /* the first byte of a value */
	ST_IN_VALUE,   /* inside a value */
	ST_COMMA,      /* ',' or '}' */
	ST_FIRST_ITEM, /* an item or ']' */
	ST_ITEM,       /* an item */
	ST_IN_ITEM,    /* inside an item */
	ST_ITEM_COMMA, /* ',' or ']' */
	ST_END,        /* nothing more */
	ST_PB_HEAD,    /* protobuf: before the list */
	ST_PB_LIST,    /* protobuf: the list's metadata and items */
	ST_PB_TAIL,    /* protobuf: after the list */
};

void kube_page_init(struct kube_page *p)
{
	*p = (struct kube_page){.tokener = json_tokener_new_ex(KUBE_JSON_DEPTH_MAX)};
	if (!p->tokener)
		abort();
}

void kube_page_fini(struct kube_page *p)
{
	json_tokener_free(p->tokener);
	json_object_put(p->columns);
	buf_fini(&p->key);
	buf_fini(&p->item);
	free(p->continue_token);
	free(p->resource_version);
	*p = (struct kube_page){0};
}

void kube_page_reset(struct kube_page *p)
{
	json_tokener_reset(p->tokener);
	free(p->continue_token);
	free(p->resource_version);
	p->continue_token = p->resource_version = NULL;
	p->state = ST_START;
	p->n_items = 0;
	buf_fini(&p->item);
	p->scan = (struct kube_json_scan){0};
	p->has_items = false;
}

static bool reject(const struct kube_page *p, const char *message, struct err *err)
{
	if (p->state >= ST_FIRST_ITEM && p->state <= ST_ITEM_COMMA)
		return err_set(err, "item %zu of the list: %s", p->n_items, message);
	return err_set(err, "list field \"%.60s\": %s", buf_str(&p->key), message);
}

static void save_list_meta(struct kube_page *p, struct json_object *meta)
{
	free(p->continue_token);
	free(p->resource_version);
	p->continue_token = xstrdup(kube_json_str(meta, "continue"));
	p->resource_version = xstrdup(kube_json_str(meta, "resourceVersion"));
}

void kube_page_set_columns(struct kube_page *p, struct json_object *columns)
{
	if (json_length(columns) == 0)
		return;
	json_object_put(p->columns);
	p->columns = json_object_get(columns);
}

/* A Table has "rows" instead of "items". */
static bool is_items_key(const struct kube_page *p)
{
	return strcmp(buf_str(&p->key), "items") == 0 || strcmp(buf_str(&p->key), "rows") == 0;
}

/* Handles a complete key, value or item. */
static bool finish(struct kube_page *p, struct json_object *value, kube_item_fn on_item, void *user,
		   struct err *err)
{
	switch (p->state) {
	case ST_IN_KEY:
		buf_clear(&p->key);
		buf_add_str(&p->key, json_object_get_string(value));
		p->state = ST_COLON;
		return true;
	case ST_IN_VALUE:
		p->state = ST_COMMA;
		if (strcmp(buf_str(&p->key), "metadata") == 0)
			save_list_meta(p, value);
		else if (strcmp(buf_str(&p->key), "columnDefinitions") == 0)
			kube_page_set_columns(p, value);
		else if (is_items_key(p) && value)
			return reject(p, "not an array", err);
		else if (is_items_key(p))
			p->has_items = true; /* Go encodes a nil slice as null */
		return true;
	default:
		p->n_items++;
		p->state = ST_ITEM_COMMA;
		on_item(user, value);
		return true;
	}
}

/* Handles the tokener's value or error, then resets the tokener. */
static bool parsed(struct kube_page *p, struct json_object *value, kube_item_fn on_item, void *user,
		   struct err *err)
{
	enum json_tokener_error e = json_tokener_get_error(p->tokener);
	bool ok = e == json_tokener_success ? finish(p, value, on_item, user, err)
					    : reject(p, json_tokener_error_desc(e), err);

	json_object_put(value);
	json_tokener_reset(p->tokener);
	p->value_len = 0;
	return ok;
}

/* Feeds the tokener. Returns the bytes consumed, SIZE_MAX if none were, or 0 on error. */
static size_t recv_value(struct kube_page *p, const char *data, size_t len, kube_item_fn on_item,
			 void *user, struct err *err)
{
	size_t max = p->state == ST_IN_ITEM ? KUBE_OBJECT_MAX : KUBE_LIST_META_MAX;
	size_t n = MIN(len, max), consumed;
	struct json_object *value = json_tokener_parse_ex(p->tokener, data, (int)n);

	if (json_tokener_get_error(p->tokener) == json_tokener_continue) {
		p->value_len += n;
		if (p->value_len <= max)
			return n;
		(void)reject(p, "too large", err);
		return 0;
	}
	consumed = json_tokener_get_parse_end(p->tokener);
	if (!parsed(p, value, on_item, user, err))
		return 0;
	/* A number is terminated by the following byte, so it can end without consuming input. */
	return consumed ? consumed : SIZE_MAX;
}

static bool passes_prefilter(const struct kube_page *p, const char *text, size_t len)
{
	for (const char *const *m = p->prefilter; m && *m; m++)
		if (memmem(text, len, *m, strlen(*m)))
			return true;
	return !p->prefilter;
}

/* Like recv_value(), but buffers a whole object and parses it only if it passes the prefilter. */
static size_t recv_object(struct kube_page *p, const char *data, size_t len, kube_item_fn on_item,
			  void *user, struct err *err)
{
	bool ends, ok = true;
	size_t n = kube_json_scan(&p->scan, data, len, &ends);

	if (!ends || p->item.len > 0)
		buf_add(&p->item, data, n);
	if (p->item.len > KUBE_OBJECT_MAX) {
		(void)reject(p, "too large", err);
		return 0;
	}
	if (!ends)
		return n;
	const char *text = p->item.len > 0 ? buf_str(&p->item) : data;
	size_t size = p->item.len > 0 ? p->item.len : n;

	if (passes_prefilter(p, text, size)) {
		ok = parsed(p, kube_json_parse_with(p->tokener, text, size), on_item, user, err);
	} else {
		p->n_items++;
		p->state = ST_ITEM_COMMA;
	}
	buf_fini(&p->item);
	return ok ? n : 0;
}

struct rule {
	char byte; /* '\0': any byte, not consumed */
	int next;
};

/* State transitions between values. */
static const struct rule rules[][2] = {
	[ST_START] = {{'{', ST_FIRST_KEY}},
	[ST_FIRST_KEY] = {{'}', ST_END}, {'\0', ST_KEY}},
	[ST_KEY] = {{'\0', ST_IN_KEY}},
	[ST_COLON] = {{':', ST_VALUE}},
	[ST_VALUE] = {{'\0', ST_IN_VALUE}},
	[ST_COMMA] = {{',', ST_KEY}, {'}', ST_END}},
	[ST_FIRST_ITEM] = {{']', ST_COMMA}, {'\0', ST_ITEM}},
	[ST_ITEM] = {{'\0', ST_IN_ITEM}},
	[ST_ITEM_COMMA] = {{',', ST_ITEM}, {']', ST_COMMA}},
	[ST_END] = {{0}},
};

/* Handles one byte between values and reports whether it was consumed in *consumed. */
static bool step(struct kube_page *p, char c, bool *consumed, struct err *err)
{
	bool is_items = p->state == ST_VALUE && is_items_key(p);

	*consumed = true;
	if (c == ' ' || c == '\t' || c == '\r' || c == '\n')
		return true;
	if (is_items && c == '[') {
		p->state = ST_FIRST_ITEM;
		p->has_items = true;
		return true;
	}
	if (p->state == ST_KEY && c != '"')
		return reject(p, "expected an object key", err);
	for (size_t i = 0; i < 2; i++) {
		const struct rule *r = &rules[p->state][i];

		if (r->next == 0 || (r->byte != '\0' && r->byte != c))
			continue;
		*consumed = r->byte != '\0';
		p->state = r->next;
		return true;
	}
	return reject(p, "invalid JSON syntax", err);
}

/* ---- protobuf ---- */

struct consume_context {
	struct kube_page *page;
	kube_item_fn on_item;
	void *user;
};

/*
 * Handles one complete field of a protobuf list. Field 1 is the metadata, and field 2 is an item.
 */
static bool consume_field(const struct consume_context *ctx, const struct pb_field *f)
{
	struct kube_page *p = ctx->page;
	struct json_object *value;

	if (f->number > 2)
		return true;
	if (!f->is_bytes)
		return false;
	value = pb_message_parse(f->number == 1 ? &pb_list_meta : p->message, f->body, f->value);
	if (!value)
		return false;
	if (f->number == 1) {
		save_list_meta(p, value);
	} else {
		p->n_items++;
		ctx->on_item(ctx->user, value);
	}
	json_object_put(value);
	return true;
}

static size_t malformed(const struct kube_page *p, const char *message, struct err *err)
{
	err_set(err, "item %zu of the list: %s", p->n_items, message);
	return PB_BAD;
}

static size_t consume(void *user, const uint8_t *data, size_t len, struct err *err)
{
	const struct consume_context *ctx = user;
	struct kube_page *p = ctx->page;
	struct pb_field f;
	size_t head;

	if (p->state == ST_START) {
		if (!pb_is_object(data, len))
			return malformed(p, "neither JSON nor protobuf", err);
		p->state = len < PB_MAGIC_LEN ? ST_START : ST_PB_HEAD;
		return len < PB_MAGIC_LEN ? 0 : PB_MAGIC_LEN;
	}
	head = pb_field_head(data, len, &f);
	if (head == 0)
		return 0;
	if (head == PB_BAD || (p->state == ST_PB_LIST && f.size > p->left))
		return malformed(p, "malformed protobuf", err);
	if (p->state == ST_PB_HEAD && f.number == 2 && f.is_bytes) {
		p->state = f.value > 0 ? ST_PB_LIST : ST_PB_TAIL;
		p->left = f.value;
		p->has_items = true;
		return head;
	}
	if (f.size > KUBE_OBJECT_MAX)
		return malformed(p, "too large", err);
	if (f.size > len)
		return 0;
	if (p->state == ST_PB_LIST) {
		if (!consume_field(ctx, &f))
			return malformed(p, "malformed protobuf", err);
		p->left -= f.size;
		p->state = p->left > 0 ? ST_PB_LIST : ST_PB_TAIL;
	}
	return (size_t)f.size;
}

static bool is_protobuf(const struct kube_page *p, const void *data, size_t len)
{
	if (p->state != ST_START)
		return p->state >= ST_PB_HEAD;
	return p->message && (p->item.len > 0 || pb_is_object(data, len));
}

/* ---- entry points ---- */

static bool is_in_value(const struct kube_page *p)
{
	return p->state == ST_IN_KEY || p->state == ST_IN_VALUE || p->state == ST_IN_ITEM;
}

bool kube_page_recv(struct kube_page *p, const void *data, size_t len, kube_item_fn on_item,
		    void *user, struct err *err)
{
	struct consume_context consume_context = {p, on_item, user};
	const char *d = data;
	size_t at = 0;

	if (is_protobuf(p, data, len))
		return pb_recv(&p->item, data, len, consume, &consume_context, err);
	while (at < len) {
		bool consumed;

		if (is_in_value(p)) {
			bool object = p->state == ST_IN_ITEM && p->value_len == 0 &&
				      (p->scan.depth > 0 || d[at] == '{');
			size_t n = (object ? recv_object : recv_value)(p, d + at, len - at, on_item,
								       user, err);

			if (n == 0)
				return false;
			at += n == SIZE_MAX ? 0 : n;
			continue;
		}
		if (!step(p, d[at], &consumed, err))
			return false;
		if (consumed)
			at++;
	}
	return true;
}

bool kube_page_end(const struct kube_page *p, struct err *err)
{
	if (p->state != ST_END && (p->state != ST_PB_TAIL || p->item.len > 0))
		return err_set(err, "the list is truncated after %zu items", p->n_items);
	if (!p->has_items)
		return err_set(err, "the response is not a list: no items field");
	if (!p->resource_version || !p->resource_version[0])
		return err_set(err, "the list has no metadata.resourceVersion");
	return true;
}
