/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Copies the BGP passwords into the single Secret that speakers read. Each entry is named after its
 * source Secret and contains that Secret's type, then a newline and the password if there is one.
 * This lets a speaker report why a Secret is invalid. An empty entry means that the Secret does not
 * exist.
 */
#include "metallb/passwords.h"

#include <string.h>
#include <sys/param.h>

#include "metallb/arena.h"
#include "metallb/json.h"
#include "metallb/keys.h"
#include "metallb/labels.h"

/*
 * Copied values are truncated to this many bytes. The limit is above TCP MD5's maximum of 80 bytes,
 * so an overlong password is still rejected after truncation.
 */
#define LEN_MAX 128

static const struct secret_item *find_item(const struct secret *s, const char *key)
{
	for (size_t i = 0; s && i < s->n_items; i++)
		if (strcmp(s->items[i].key, key) == 0)
			return &s->items[i];
	return NULL;
}

const struct secret *passwords_find_secret(const struct objects *objs, const char *name)
{
	for (size_t i = 0; i < objs->n_secrets; i++)
		if (strcmp(objs->secrets[i]->obj.meta.name, name) == 0)
			return objs->secrets[i];
	return NULL;
}

bool passwords_is_secret_name(const char *name)
{
	return label_check_subdomain(name, strlen(name));
}

/* Reports whether any of the first n peers references the Secret. */
static bool is_referenced(const struct objects *objs, size_t n, const char *secret)
{
	for (size_t i = 0; i < n; i++)
		if (strcmp(objs->peers[i]->password_secret_name, secret) == 0)
			return true;
	return false;
}

static const struct secret_item *find_password(const struct secret *s)
{
	return s && strcmp(s->type, PASSWORDS_TYPE) == 0 ? find_item(s, PASSWORDS_KEY) : NULL;
}

bool passwords_is_orphan(const struct objects *objs, const struct secret *copy, const char *name)
{
	const struct secret_item *entry = find_item(copy, name);

	return entry && entry->len > 0 && memchr(entry->value, '\n', entry->len) &&
	       !find_password(passwords_find_secret(objs, name));
}

static void pack(const struct secret *s, struct buf *value)
{
	const struct secret_item *password = find_password(s);

	buf_clear(value);
	if (s) /* The API server accepts any text as a type. */
		buf_add(value, s->type, MIN(strcspn(s->type, "\n"), LEN_MAX));
	if (!password)
		return;
	buf_add_char(value, '\n');
	buf_add(value, password->value, MIN(password->len, LEN_MAX));
}

bool passwords_patch(const struct objects *objs, const struct secret *copy, struct buf *out)
{
	struct buf value = {0};
	json_object *data = json_new("{}");

	for (size_t i = 0; i < objs->n_peers; i++) {
		const char *name = objs->peers[i]->password_secret_name;
		const struct secret_item *existing = find_item(copy, name);

		if (!passwords_is_secret_name(name) || is_referenced(objs, i, name) ||
		    passwords_is_orphan(objs, copy, name))
			continue;
		pack(passwords_find_secret(objs, name), &value);
		if (existing && existing->len == value.len &&
		    (value.len == 0 || memcmp(existing->value, value.data, value.len) == 0))
			continue;
		json_set(data, "{%s:%p}", name, json_base64(value.data, value.len));
	}
	for (size_t i = 0; copy && i < copy->n_items; i++)
		if (!is_referenced(objs, objs->n_peers, copy->items[i].key))
			json_set(data, "{%s:null}", copy->items[i].key);
	bool changed = json_object_object_length(data) > 0;

	json_write(out,
		   "{'apiVersion':'v1', 'kind':'Secret', "
		   "'metadata':{'name':%s, 'labels':{'app':'metallb', %s:%s}}, 'data':%p}",
		   PASSWORDS_SECRET, LABEL_MANAGED_BY, MANAGED_BY_US, data);
	buf_fini_secret(&value);
	return changed;
}

bool passwords_are_copied(const struct objects *objs, const struct secret *copy)
{
	for (size_t i = 0; i < objs->n_peers; i++) {
		const char *name = objs->peers[i]->password_secret_name;

		if (passwords_is_secret_name(name) && !find_item(copy, name))
			return false;
	}
	return true;
}

void passwords_unpack(const struct secret *copy, struct arena *a, struct objects *objs)
{
	size_t n = copy ? copy->n_items : 0;
	const struct secret **list = arena_calloc(a, n, sizeof(*list));
	struct secret *secrets = arena_calloc(a, n, sizeof(*secrets));
	struct secret_item *passwords = arena_calloc(a, n, sizeof(*passwords));

	objs->n_secrets = 0;
	for (size_t i = 0; i < n; i++) {
		const struct secret_item *item = &copy->items[i];
		const char *text = (const char *)item->value;
		const char *end = memchr(text, '\n', item->len);
		size_t type_len = end ? (size_t)(end - text) : item->len;

		if (item->len == 0)
			continue;
		secrets[i] = (struct secret){
			.obj = {.kind = API_SECRET, .meta = copy->obj.meta},
			.type = arena_strndup(a, text, type_len),
			.items = &passwords[i],
			.n_items = end != NULL,
		};
		secrets[i].obj.meta.name = item->key;
		if (end)
			passwords[i] = (struct secret_item){PASSWORDS_KEY, (const uint8_t *)end + 1,
							    item->len - type_len - 1};
		list[objs->n_secrets++] = &secrets[i];
	}
	objs->secrets = list;
}
