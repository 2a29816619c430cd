/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Validates object metadata (name, namespace, labels, annotations) as apimachinery does.
 */
#include <ctype.h>
#include <string.h>

#include "lib/api/check.h"
#include "metallb/labels.h"

#define ANNOTATIONS_MAX ((size_t)256 << 10) /* bytes of all keys and values */

/* The fields of ObjectMeta. The functions below validate the first four. */
static const struct field fields[] = {
	{"name", FT_CUSTOM},
	{"namespace", FT_CUSTOM},
	{"labels", FT_CUSTOM},
	{"annotations", FT_CUSTOM},
	{"generateName", FT_STRING},
	{"selfLink", FT_STRING},
	{"uid", FT_STRING},
	{"resourceVersion", FT_STRING},
	{"generation", FT_INT},
	{"creationTimestamp", FT_TIME},
	{"deletionTimestamp", FT_TIME},
	{"deletionGracePeriodSeconds", FT_INT},
	{"finalizers", FT_STRINGS},
	{"ownerReferences", FT_CUSTOM},
	{"managedFields", FT_CUSTOM},
};
static const struct shape metadata_shape = SHAPE(fields, struct meta);

static bool is_string(json_object *v)
{
	return json_object_is_type(v, json_type_string);
}

/* Reports whether `s` is a valid DNS label (RFC 1123). */
static bool is_dns_label(const char *s)
{
	return strlen(s) <= LABEL_NAME_MAX && !strchr(s, '.') &&
	       label_check_subdomain(s, strlen(s));
}

static void check_name(struct check *c, json_object *meta, enum api_kind kind)
{
	json_object *name = kube_json_get(meta, "name");

	if (!name || (is_string(name) && !*json_object_get_string(name))) {
		if (!kube_json_get(meta, "generateName"))
			check_add_at(c, "name", SCHEMA_REQUIRED, "is required");
		return;
	}
	if (!is_string(name)) {
		check_add_at(c, "name", SCHEMA_TYPE, "must be a string");
		return;
	}
	const char *s = json_object_get_string(name);

	if (!label_check_subdomain(s, (size_t)json_object_get_string_len(name)))
		check_add_at(c, "name", SCHEMA_INVALID,
			     "\"%.300s\" is not a valid name: must be a lowercase RFC 1123 "
			     "subdomain of at most %u characters",
			     s, SUBDOMAIN_MAX);
	else if ((kind == API_SERVICE || kind == API_NAMESPACE) && !is_dns_label(s))
		check_add_at(
			c, "name", SCHEMA_INVALID,
			"\"%s\" is not a valid name: must have no dot and at most %u characters", s,
			LABEL_NAME_MAX);
}

static void check_namespace(struct check *c, json_object *meta, bool namespaced)
{
	json_object *ns = kube_json_get(meta, "namespace");

	if (!namespaced || !ns)
		return;
	if (!is_string(ns))
		check_add_at(c, "namespace", SCHEMA_TYPE, "must be a string");
	else if (*json_object_get_string(ns) && !is_dns_label(json_object_get_string(ns)))
		check_add_at(c, "namespace", SCHEMA_INVALID,
			     "\"%.100s\" is not a valid namespace name",
			     json_object_get_string(ns));
}

static void check_labels(struct check *c, json_object *labels)
{
	struct err err;

	json_object_object_foreach(labels, key, value)
	{
		if (value && !is_string(value))
			check_add(c, SCHEMA_TYPE,
				  "the value of %.100s must be a string: put it in quotes", key);
		else if (!label_check_key(key, &err) ||
			 !label_check_value(value ? json_object_get_string(value) : "", &err))
			check_add(c, SCHEMA_INVALID, "%s", err.msg);
	}
}

static void check_annotations(struct check *c, json_object *annotations)
{
	size_t size = 0;
	struct err err;

	json_object_object_foreach(annotations, key, value)
	{
		char lower[SUBDOMAIN_MAX + LABEL_NAME_MAX + 2] = "";
		size_t n = strlen(key);

		if (value && !is_string(value)) {
			check_add(c, SCHEMA_TYPE,
				  "the value of %.100s must be a string: put it in quotes", key);
			continue;
		}
		size += n + (value ? (size_t)json_object_get_string_len(value) : 0);
		/*
		 * The prefix of an annotation key may contain uppercase letters, unlike that of a
		 * label key.
		 */
		if (n < sizeof(lower)) {
			for (size_t i = 0; i < n; i++)
				lower[i] = (char)tolower((unsigned char)key[i]);
			if (label_check_key(lower, &err))
				continue;
		}
		check_add(c, SCHEMA_INVALID, "\"%.100s\" is not a valid annotation key", key);
	}
	if (size > ANNOTATIONS_MAX)
		check_add(c, SCHEMA_TOO_LONG, "%zu bytes exceed the limit of %zu", size,
			  ANNOTATIONS_MAX);
}

static void check_map_of(struct check *c, json_object *meta, const char *name,
			 void (*fn)(struct check *c, json_object *map))
{
	json_object *map = kube_json_get(meta, name);
	size_t mark;

	if (!map)
		return;
	mark = decode_enter(&c->path, name);
	if (json_object_is_type(map, json_type_object))
		fn(c, map);
	else
		check_add(c, SCHEMA_TYPE, "must be an object");
	decode_leave(&c->path, mark);
}

void check_metadata(struct check *c, json_object *json, enum api_kind kind)
{
	json_object *meta = kube_json_get(json, "metadata");
	size_t mark = decode_enter(&c->path, "metadata");

	if (meta && !json_object_is_type(meta, json_type_object)) {
		check_add(c, SCHEMA_TYPE, "must be an object");
	} else {
		check_name(c, meta, kind);
		check_namespace(c, meta, api_kind_info(kind)->namespaced);
		check_map_of(c, meta, "labels", check_labels);
		check_map_of(c, meta, "annotations", check_annotations);
		if (meta)
			check_shape(c, &metadata_shape, meta, false);
	}
	decode_leave(&c->path, mark);
}
