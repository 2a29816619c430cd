#include "lib/kube/write/reverts.h"

#include <string.h>

#include "metallb/hash.h"
#include "metallb/json.h"
#include "metallb/xalloc.h"

#define TARGETS_MAX  8u /* per key */
#define MANAGERS_MAX 4u /* named in a message */

/* The writes of one key since its desired state last changed. */
struct recent {
	usec_t expires;
	bool deletes;
	size_t n;
	struct written {
		uint64_t target, state, uid, version;
		unsigned repetitions;
	} items[];
};

/*
 * Hashes JSON text without the strings that look like a resourceVersion or a time, which differ
 * between repetitions of a write.
 */
static uint64_t hash_body(const char *text)
{
	uint64_t hash = HASH_START;

	while (*text) {
		size_t n = strcspn(text, "\"");

		if (strspn(text, "0123456789-:TZ") < n)
			hash = hash * 31 + table_hash(text, n);
		text += n + (text[n] != '\0');
	}
	return hash;
}

struct write_id write_id_of(const struct write_request *request, const char *base_version)
{
	_cleanup_(buf_fini) struct buf path = {0};

	kube_path(&request->ref, &path);
	return (struct write_id){
		.target = hash_text(HASH_START + request->verb, buf_str(&path)),
		.state = request->state_hash ? request->state_hash
					     : hash_body(buf_str(&request->body)),
		.base_version = base_version ? hash_text(HASH_START, base_version) : 0,
		.verb = request->verb,
	};
}

static void sweep(struct reverts *r, usec_t now)
{
	r->sweep_at = now + REVERTS_WINDOW;
	table_for_each (&r->keys, e)
		if (now >= ((struct recent *)e->value)->expires)
			free(table_del(&r->keys, e->key));
}

void reverts_fini(struct reverts *r)
{
	sweep(r, USEC_NEVER - REVERTS_WINDOW);
	table_fini(&r->keys);
}

/* Returns the key's record of this write. A different desired state starts a new count. */
static struct written *find_or_add(struct reverts *r, const char *key, const struct write_id *id,
				   usec_t now)
{
	struct recent *k = table_find(&r->keys, key);
	bool deletes = id->verb == WRITER_DELETE;
	size_t n = k && now < k->expires && k->deletes == deletes ? k->n : 0;

	for (size_t i = 0; i < n; i++) {
		if (k->items[i].target == id->target && k->items[i].state == id->state)
			return &k->items[i];
		if (k->items[i].target == id->target || i + 1 == TARGETS_MAX)
			n = 0;
	}
	k = xreallocarray(k, 1, sizeof(*k) + (n + 1) * sizeof(*k->items));
	table_set(&r->keys, key, k);
	k->deletes = deletes;
	k->n = n + 1;
	k->items[n] = (struct written){id->target, id->state};
	return &k->items[n];
}

usec_t reverts_record(struct reverts *r, const char *key, const struct write_id *id,
		      struct json_object *object, usec_t now)
{
	bool modifies = id->verb == WRITER_UPDATE || id->verb == WRITER_MERGE_PATCH ||
			id->verb == WRITER_JSON_PATCH;
	const char *text = kube_meta_str(object, "resourceVersion");
	uint64_t uid = hash_text(HASH_START, modifies ? kube_meta_str(object, "uid") : "");
	uint64_t version = hash_text(HASH_START, text);
	usec_t backoff = 0;

	if (now >= r->sweep_at)
		sweep(r, now);
	struct written *w = find_or_add(r, key, id, now);
	/* No other client has changed the object since this write was last made. */
	bool untouched = *text && (w->version == version || w->version == id->base_version);

	w->repetitions = w->uid == uid && !untouched ? w->repetitions + 1 : 0;
	w->uid = uid;
	w->version = version;
	for (unsigned i = REVERTS_TOLERATED; i < w->repetitions && backoff < REVERTS_BACKOFF_MAX;
	     i++)
		backoff = backoff ? 2 * backoff : REVERTS_BACKOFF;
	backoff = backoff < REVERTS_BACKOFF_MAX ? backoff : REVERTS_BACKOFF_MAX;
	((struct recent *)table_find(&r->keys, key))->expires = now + backoff + REVERTS_WINDOW;
	return backoff;
}

static int latest_first(const void *a, const void *b)
{
	return strcmp(kube_json_str(*(json_object *const *)b, "time"),
		      kube_json_str(*(json_object *const *)a, "time"));
}

void reverts_format_managers(const char *list, const char *program, struct buf *out)
{
	/* The client's parser skips managedFields. */
	_cleanup_(json_putp) json_object *parsed = json_tokener_parse(list ? list : "");
	_cleanup_(table_fini) struct table seen = {0};
	json_object *entries = NULL;

	if (!parsed || json_pointer_get(parsed, "/items/0/metadata/managedFields", &entries) < 0 ||
	    !json_object_is_type(entries, json_type_array))
		return;
	json_object_array_sort(entries, latest_first);
	for (size_t i = 0; i < json_object_array_length(entries); i++) {
		const char *name = kube_json_str(json_object_array_get_idx(entries, i), "manager");

		if (*name && strcmp(name, program) != 0 &&
		    strncmp(name, "metallb-", strlen("metallb-")) != 0 &&
		    table_count(&seen) < MANAGERS_MAX && !table_set(&seen, name, out))
			buf_printf(out, "%s%.128s", table_count(&seen) > 1 ? ", " : "", name);
	}
}
