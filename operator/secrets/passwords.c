/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Watches BGPPeers and Secrets and updates the speakers' password Secret without delay.
 */
#include "operator/secrets/passwords.h"

#include <string.h>

#include "metallb/config_state.h"
#include "metallb/json.h"
#include "metallb/kube_informer.h"
#include "metallb/passwords.h"
#include "metallb/strs.h"
#include "metallb/writer.h"
#include "metallb/xalloc.h"
#include "operator/secrets/secret_owner.h"

struct password_sync {
	struct password_sync_spec spec;
	struct kube_informer *peers, *secrets; /* `secrets` includes the speakers' Secret */
	struct writer *writer;
	struct secret_owner owner;
	char *error;    /* the last write error, or NULL */
	bool forbidden; /* The last request lacked an RBAC permission. */
	bool done;
	json_object *orphans; /* see password_sync_orphans() */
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

static void set_state(struct password_sync *ps, const char *error, bool done)
{
	bool changed = done != ps->done || !str_eq(error, ps->error);

	free(ps->error);
	ps->error = error ? xstrdup(error) : NULL;
	ps->done = done;
	if (changed)
		ps->spec.on_change(ps->spec.user);
}

static void orphans_update(struct password_sync *ps, const struct objects *objs,
			   const struct secret *copy)
{
	_cleanup_(json_putp) json_object *before = ps->orphans;

	ps->orphans = json_new("[]");
	for (size_t i = 0; i < objs->n_peers; i++) {
		const struct bgppeer *peer = objs->peers[i];

		if (passwords_is_orphan(objs, copy, peer->password_secret_name))
			config_state_add_error(
				ps->orphans, "Secret", peer->password_secret_name,
				"is missing or has no password, so BGPPeer %s depends on "
				"the speakers' copy: restore the Secret",
				peer->obj.meta.name);
	}
	if (json_length(before) + json_length(ps->orphans) > 0 &&
	    !json_object_equal(before, ps->orphans))
		ps->spec.on_change(ps->spec.user);
}

static bool make_patch(struct password_sync *ps, const struct secret *copy, struct buf *out)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct objects objs = {0};

	objs.peers = kube_store_list(kube_informer_store(ps->peers), a, &objs.n_peers);
	objs.secrets = kube_store_list(kube_informer_store(ps->secrets), a, &objs.n_secrets);
	orphans_update(ps, &objs, copy);
	return passwords_patch(&objs, copy, out);
}

static const struct secret *find_speaker_secret(const struct password_sync *ps)
{
	return kube_store_find_ns(kube_informer_store(ps->secrets), ps->spec.ns, PASSWORDS_SECRET);
}

static void next_request(void *user, const char *key, usec_t now, struct write_request *step)
{
	struct password_sync *ps = user;

	(void)now;
	if (!kube_informer_is_synced(ps->peers) || !kube_informer_is_synced(ps->secrets))
		return;
	if (!make_patch(ps, find_speaker_secret(ps), &step->body)) {
		set_state(ps, NULL, true);
		return;
	}
	if (!find_speaker_secret(ps) && secret_owner_fetch(&ps->owner, step))
		return;
	secret_owner_add(&ps->owner, &step->body);
	step->log_message = "syncing BGP passwords to the speakers' Secret";
	step->verb = find_speaker_secret(ps) ? WRITER_MERGE_PATCH : WRITER_CREATE_NAMED;
	step->ref = (struct kube_ref){&kube_secrets, ps->spec.ns, key, NULL};
}

static void done(void *user, const char *key, enum write_verb verb,
		 const struct kube_result *result)
{
	struct password_sync *ps = user;

	(void)key;
	if (verb == WRITER_GET)
		secret_owner_fetched(&ps->owner, result);
	ps->forbidden = kube_result_lacks_permission(result);
	if (!result->ok)
		set_state(ps, result->message, false);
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
	struct password_sync *ps = user;

	(void)error;
	ps->spec.on_change(ps->spec.user);
}

static struct kube_informer *watch(struct password_sync *ps, const struct kube_resource *resource,
				   kube_decode_fn decode)
{
	struct kube_informer_spec spec = {
		.sources = {{resource, decode}},
		.n_sources = 1,
		.ns = ps->spec.ns,
		.free_value = kube_free_object,
		.on_state = on_state,
		.on_any = on_cache_event,
		.user = ps,
	};

	return kube_informer_new(ps->spec.client, &spec);
}

struct password_sync *password_sync_new(const struct password_sync_spec *spec)
{
	struct password_sync *ps = xcalloc(1, sizeof(*ps));
	struct writer_spec writer_spec = {
		.failure_message = "failed to sync BGP passwords to the speakers' Secret",
		.next = next_request,
		.done = done,
		.version = version,
		.user = ps,
		.may_write = spec->may_write,
		.may_write_user = spec->user,
	};

	ps->spec = *spec;
	ps->owner.name = spec->owner;
	ps->writer = writer_new(spec->client, &writer_spec);
	ps->peers = watch(ps, &kube_bgppeers, decode_peer);
	ps->secrets = watch(ps, &kube_secrets, decode_secret);
	return ps;
}

struct password_sync *password_sync_free(struct password_sync *ps)
{
	if (!ps)
		return NULL;
	writer_free(ps->writer);
	kube_informer_free(ps->peers);
	kube_informer_free(ps->secrets);
	secret_owner_fini(&ps->owner);
	json_object_put(ps->orphans);
	free(ps->error);
	free(ps);
	return NULL;
}

bool password_sync_is_done(const struct password_sync *ps)
{
	return ps->done;
}

struct json_object *password_sync_orphans(const struct password_sync *ps)
{
	return ps->orphans;
}

bool password_sync_cannot_list(const struct password_sync *ps)
{
	return kube_informer_cannot_sync(ps->peers) || kube_informer_cannot_sync(ps->secrets);
}

bool password_sync_is_forbidden(const struct password_sync *ps)
{
	return ps->forbidden || kube_informer_is_forbidden(ps->peers) ||
	       kube_informer_is_forbidden(ps->secrets);
}

const char *password_sync_error(const struct password_sync *ps)
{
	const struct kube_informer *const informers[] = {ps->peers, ps->secrets};

	/* A watch also breaks whenever the API server restarts, which is no lasting fault. */
	for (size_t i = 0; i < ARRAY_SIZE(informers); i++)
		if (kube_informer_cannot_sync(informers[i]) ||
		    kube_informer_is_forbidden(informers[i]))
			return kube_informer_error(informers[i]);
	return ps->error ? ps->error : "";
}
