/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Applies list items and watch events to the store and runs the callbacks. An object that fails to
 * decode is logged and keeps its cached value. No I/O.
 */
#include <string.h>

#include "lib/kube/cache/watch_impl.h"
#include "lib/kube/client/protobuf.h"
#include "lib/kube/client/status.h"
#include "metallb/api.h"
#include "metallb/json.h"
#include "metallb/xalloc.h"

#define NAME_MAX_LEN 253 /* the longest DNS subdomain name (RFC 1123) */

void *kube_decode_json(struct json_object *object, struct err *err)
{
	(void)err;
	return json_object_get(object);
}

void kube_free_object(void *value)
{
	api_object_free(value);
}

void kube_free_json(void *value)
{
	json_object_put(value);
}

void kube_watch_log(struct kube_watch *w, enum kube_watch_level level, const char *key,
		    const char *message)
{
	if (w->hooks.on_log)
		w->hooks.on_log(w->hooks.user, level, key, message);
}

static void notify(struct kube_watch *w, const char *key, void *before, void *after)
{
	if ((before || after) && w->spec.on_change)
		w->spec.on_change(w->spec.user, key, before, after);
	if ((before || after) && w->spec.on_any)
		w->spec.on_any(w->spec.user);
	kube_store_free_value(w->store, before);
}

/*
 * Returns the object's key, which the caller frees. Logs a warning and returns NULL if the object
 * has no valid name or namespace.
 */
static char *object_key(struct kube_watch *w, struct json_object *object)
{
	const struct kube_resource *r = w->spec.sources[w->source].resource;
	const char *ns = kube_meta_str(object, "namespace");
	const char *name = kube_meta_str(object, "name");
	const char *reason = NULL;

	if (!json_object_is_type(object, json_type_object))
		reason = "item is not an object";
	else if (!json_object_is_type(kube_json_get(object, "metadata"), json_type_object))
		reason = "object has no metadata";
	else if (!name[0])
		reason = "the object's metadata.name is missing or not a string";
	else if (strlen(name) > NAME_MAX_LEN || strlen(ns) > NAME_MAX_LEN)
		reason = "the object's metadata.name or metadata.namespace is too long";
	else if (strchr(name, '/') || strchr(ns, '/'))
		reason = "the object's metadata.name or metadata.namespace contains a slash";
	else if (r->namespaced && !ns[0])
		reason = "the object's metadata.namespace is missing or not a string";
	if (reason) {
		kube_watch_log(w, KUBE_WATCH_WARN, name, reason);
		return NULL;
	}
	return kube_key(r->namespaced ? ns : NULL, name);
}

static void put_object(struct kube_watch *w, struct json_object *object)
{
	const struct kube_source *source = &w->spec.sources[w->source];
	_cleanup_free_ char *key = object_key(w, object);
	uint64_t version;
	struct err err;
	void *value;

	if (!key)
		return;
	version = kube_store_version(kube_meta_str(object, "uid"),
				     kube_meta_str(object, "resourceVersion"));
	if (kube_store_mark_if_unchanged(w->store, key, version))
		return;
	err.msg[0] = '\0';
	value = source->decode(object, &err);
	if (value && source->merge_cached && kube_store_find(w->store, key))
		source->merge_cached(value, kube_store_find(w->store, key));
	if (value) {
		void *before = kube_store_put(w->store, w->spec.partition, key, value, version);

		if (before && w->distrusts_versions && w->spec.forget_generation)
			w->spec.forget_generation(before);
		notify(w, key, before, value);
	} else if (err.msg[0]) {
		kube_watch_log(w, KUBE_WATCH_WARN, key, err.msg);
		kube_store_mark(w->store, key);
	} else {
		notify(w, key, kube_store_take(w->store, key), NULL);
	}
}

/* Replaces the "cells" array of a Table row with an object keyed by column name. */
static void name_cells(struct json_object *row, struct json_object *columns)
{
	struct json_object *cells = kube_json_get(row, "cells"), *named;

	if (!columns || !json_object_is_type(cells, json_type_array))
		return;
	named = json_new("{}");
	for (size_t i = 0; i < json_object_array_length(cells); i++)
		json_set(named, "{%s:%p}",
			 kube_json_str(json_object_array_get_idx(columns, i), "name"),
			 json_object_get(json_object_array_get_idx(cells, i)));
	json_set(row, "{'cells':%p}", named);
}

/* Returns a new reference to the object that an item or Table row represents. */
static struct json_object *to_object(const struct kube_watch *w, struct json_object *item)
{
	const struct kube_source *source = &w->spec.sources[w->source];

	name_cells(item, w->page.columns);
	return source->to_object ? source->to_object(item) : json_object_get(item);
}

void kube_watch_apply_item(struct kube_watch *w, struct json_object *item)
{
	_cleanup_(json_putp) struct json_object *object = to_object(w, item);

	put_object(w, object);
}

static void del(struct kube_watch *w, struct json_object *item)
{
	_cleanup_(json_putp) struct json_object *object = to_object(w, item);
	_cleanup_free_ char *key = object_key(w, object);

	if (key)
		notify(w, key, kube_store_take(w->store, key), NULL);
}

void kube_watch_apply_list_end(struct kube_watch *w)
{
	size_t pos = 0;
	char *key;
	void *value;

	while ((value = kube_store_take_unseen(w->store, w->spec.partition, &pos, &key))) {
		notify(w, key, value, NULL);
		free(key);
	}
	if (w->synced)
		return;
	w->synced = true;
	if (w->spec.on_synced)
		w->spec.on_synced(w->spec.user);
	if (w->spec.on_any)
		w->spec.on_any(w->spec.user);
}

/*
 * Saves the object's resourceVersion as the point from which the watch resumes. Must be called only
 * after the watch event has been applied.
 */
static void set_resume_point(struct kube_watch *w, struct json_object *object)
{
	const char *version = kube_meta_str(object, "resourceVersion");

	if (!version[0])
		return;
	free(w->resource_version);
	w->resource_version = xstrdup(version);
	w->failures = 0;
}

bool kube_watch_is_expired(struct json_object *status)
{
	const char *reason = kube_json_str(status, "reason");

	/* A watch times out only if its resourceVersion is too large. */
	return json_object_get_int(kube_json_get(status, "code")) == 410 ||
	       strcmp(reason, "Expired") == 0 || strcmp(reason, "Gone") == 0 ||
	       strcmp(reason, "Timeout") == 0;
}

static bool apply_error(struct kube_watch *w, struct json_object *status, struct err *err)
{
	struct json_object *code = kube_json_get(status, "code");
	_cleanup_(buf_fini) struct buf text = {0};

	w->expired = kube_watch_is_expired(status);
	w->resumable = !w->expired;
	kube_failure_format(&(struct kube_failure){.verb = "error event",
						   .status = json_object_get_int(code),
						   .body = status},
			    &text);
	return err_set(err, "%s", buf_str(&text));
}

/* In Table format, a watch event carries a Table with a single row. */
static struct json_object *item_of(struct json_object *object)
{
	struct json_object *rows = kube_json_get(object, "rows");

	return json_length(rows) == 1 ? json_object_array_get_idx(rows, 0) : object;
}

static bool apply_event(struct kube_watch *w, struct json_object *event, struct err *err)
{
	const char *type = kube_json_str(event, "type");
	struct json_object *object = kube_json_get(event, "object");
	_cleanup_free_ char *message = NULL;

	if (strcmp(type, "ERROR") == 0)
		return apply_error(w, object, err);
	/* Only the first event of a watch defines the columns. */
	kube_page_set_columns(&w->page, kube_json_get(object, "columnDefinitions"));
	if (strcmp(type, "ADDED") == 0 || strcmp(type, "MODIFIED") == 0) {
		kube_watch_apply_item(w, item_of(object));
	} else if (strcmp(type, "DELETED") == 0) {
		del(w, item_of(object));
	} else if (strcmp(type, "BOOKMARK") != 0) {
		message = xasprintf("watch event has unknown type \"%.40s\"", type);
		kube_watch_log(w, KUBE_WATCH_WARN, kube_meta_str(object, "name"), message);
		return true;
	}
	set_resume_point(w, object);
	return true;
}

const struct pb_message *kube_watch_message(const struct kube_watch *w)
{
	const struct kube_source *source = &w->spec.sources[w->source];

	return source->protobuf ? pb_message_of(source->resource) : NULL;
}

/* Applies one protobuf watch event. Each event has a 4-byte big-endian length prefix. */
size_t kube_watch_consume_event(void *user, const uint8_t *data, size_t len, struct err *err)
{
	struct kube_watch *w = user;
	struct json_object *event;
	size_t size;
	bool ok;

	if (len < 4)
		return 0;
	size = (size_t)data[0] << 24 | (size_t)data[1] << 16 | (size_t)data[2] << 8 | data[3];
	if (size > w->frame.max) {
		err_set(err, "watch event exceeds %zu bytes", w->frame.max);
		return PB_BAD;
	}
	if (len < 4 + size)
		return 0;
	event = pb_event_parse(kube_watch_message(w), data + 4, size);
	ok = event ? apply_event(w, event, err) : err_set(err, "watch event is malformed protobuf");
	json_object_put(event);
	return ok ? 4 + size : PB_BAD;
}

bool kube_watch_apply_line(struct kube_watch *w, const char *line, size_t len, struct err *err)
{
	_cleanup_(json_putp) struct json_object *event =
		kube_json_parse_with(w->tokener, line, len);
	enum json_tokener_error e = json_tokener_get_error(w->tokener);

	if (e != json_tokener_success || !json_object_is_type(event, json_type_object))
		return err_set(err, "watch event is not JSON: %s",
			       e == json_tokener_success ? "not an object"
							 : json_tokener_error_desc(e));
	return apply_event(w, event, err);
}
