/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Watches BGPPeers and Secrets and updates the speakers' password Secret without delay.
 */
#include "operator/secrets/passwords.h"

#include <string.h>

#include "metallb/kube_informer.h"
#include "metallb/passwords.h"
#include "metallb/writer.h"
#include "metallb/xalloc.h"
#include "operator/secrets/secret_owner.h"

struct password_sync {
	struct password_sync_spec spec;
	struct kube_informer *peers, *secrets; /* `secrets` includes the speakers' Secret */
	struct writer *writer;
	struct secret_owner owner;
	char *error;    /* the last error, or NULL */
	bool forbidden; /* The last request failed with a 403. */
	bool done;
};

static void *decode_peer(struct json_object *o, struct err *err)
{
	return api_decode_stored(API_BGPPEER, o, err);
}

/* Wipes all data except the passwords in PASSWORDS_TYPE Secrets and in the speakers' Secret. */
static void *decode_secret(struct json_object *o, struct err *err)
{
	struct secret *s = (struct secret *)(void *)api_decode(API_SECRET, o, err);
	size_t n = 0;

	if (!s || strcmp(s->obj.meta.name, PASSWORDS_SECRET) == 0)
		return s;
	bool is_basic_auth = strcmp(s->type, PASSWORDS_TYPE) == 0;
	struct secret_item *items = (struct secret_item *)(uintptr_t)s->items;

	for (size_t i = 0; i < s->n_items; i++) {
		if (is_basic_auth && strcmp(items[i].key, PASSWORDS_KEY) == 0)
			items[n++] = items[i];
		else if (items[i].len > 0)
			explicit_bzero((void *)(uintptr_t)items[i].value, items[i].len);
	}
	s->n_items = n;
	return s;
}

static void set_state(struct password_sync *k, const char *error, bool done)
{
	bool changed = done != k->done || !error != !k->error;

	free(k->error);
	k->error = error ? xstrdup(error) : NULL;
	k->done = done;
	if (changed)
		k->spec.on_change(k->spec.user);
}

static const void **list_of(const struct kube_informer *informer, size_t *n)
{
	const struct kube_store *store = kube_informer_store(informer);
	const void **list = xcalloc(kube_store_count(store) + 1, sizeof(*list));
	size_t pos = 0;

	*n = 0;
	for (const void *o; (o = kube_store_next(store, &pos, NULL));)
		list[(*n)++] = o;
	return list;
}

static bool make_patch(const struct password_sync *k, const struct secret *copy, struct buf *out)
{
	struct objects objs = {0};
	_cleanup_free_ const void **peers = list_of(k->peers, &objs.n_peers);
	_cleanup_free_ const void **secrets = list_of(k->secrets, &objs.n_secrets);

	objs.peers = (const void *)peers;
	objs.secrets = (const void *)secrets;
	return passwords_patch(&objs, copy, out);
}

static const struct secret *find_speaker_secret(const struct password_sync *k)
{
	return kube_store_find_ns(kube_informer_store(k->secrets), k->spec.ns, PASSWORDS_SECRET);
}

static void next_request(void *user, const char *key, usec_t now, struct write_request *step)
{
	struct password_sync *k = user;

	(void)now;
	if (!kube_informer_is_synced(k->peers) || !kube_informer_is_synced(k->secrets))
		return;
	if (!make_patch(k, find_speaker_secret(k), &step->body)) {
		set_state(k, NULL, true);
		return;
	}
	if (!find_speaker_secret(k) && secret_owner_fetch(&k->owner, step))
		return;
	secret_owner_add(&k->owner, &step->body);
	step->log_message = "syncing BGP passwords to the speakers' Secret";
	step->verb = find_speaker_secret(k) ? WRITER_MERGE_PATCH : WRITER_CREATE_NAMED;
	step->ref = (struct kube_ref){&kube_secrets, k->spec.ns, key, NULL};
}

static void done(void *user, const char *key, enum write_verb verb,
		 const struct kube_result *result)
{
	struct password_sync *k = user;

	(void)key;
	if (verb == WRITER_GET)
		secret_owner_fetched(&k->owner, result);
	k->forbidden = result->status == 403;
	if (!result->ok)
		set_state(k, result->message, false);
}

static const char *version(void *user, const char *key)
{
	const struct secret *copy = find_speaker_secret(user);

	(void)key;
	return copy ? copy->obj.meta.resource_version : "";
}

static void on_cache_event(void *user)
{
	writer_enqueue(((struct password_sync *)user)->writer, PASSWORDS_SECRET);
}

static void on_state(void *user, const char *error)
{
	struct password_sync *k = user;

	if (error)
		set_state(k, error, k->done);
}

static struct kube_informer *watch(struct password_sync *k, const struct kube_resource *resource,
				   kube_decode_fn decode)
{
	struct kube_informer_spec spec = {
		.sources = {{resource, decode}},
		.n_sources = 1,
		.ns = k->spec.ns,
		.free_value = kube_free_object,
		.on_state = on_state,
		.on_any = on_cache_event,
		.user = k,
	};

	return kube_informer_new(k->spec.client, &spec);
}

struct password_sync *password_sync_new(const struct password_sync_spec *spec)
{
	struct password_sync *k = xcalloc(1, sizeof(*k));
	struct writer_spec writer_spec = {
		.failure_message = "failed to sync BGP passwords to the speakers' Secret",
		.next = next_request,
		.done = done,
		.version = version,
		.user = k,
		.may_write = spec->may_write,
		.may_write_user = spec->user,
	};

	k->spec = *spec;
	k->owner.name = spec->owner;
	k->writer = writer_new(spec->client, &writer_spec);
	k->peers = watch(k, &kube_bgppeers, decode_peer);
	k->secrets = watch(k, &kube_secrets, decode_secret);
	return k;
}

struct password_sync *password_sync_free(struct password_sync *k)
{
	if (!k)
		return NULL;
	writer_free(k->writer);
	kube_informer_free(k->peers);
	kube_informer_free(k->secrets);
	secret_owner_fini(&k->owner);
	free(k->error);
	free(k);
	return NULL;
}

bool password_sync_is_done(const struct password_sync *k)
{
	return k->done;
}

bool password_sync_cannot_list(const struct password_sync *k)
{
	return kube_informer_cannot_sync(k->peers) || kube_informer_cannot_sync(k->secrets);
}

bool password_sync_is_forbidden(const struct password_sync *k)
{
	return k->forbidden || kube_informer_is_forbidden(k->peers) ||
	       kube_informer_is_forbidden(k->secrets);
}

const char *password_sync_error(const struct password_sync *k)
{
	return k->error ? k->error : "";
}
