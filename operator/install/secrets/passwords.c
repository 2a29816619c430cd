/*
 * Watches BGPPeers and Secrets and updates the speakers' password Secret without delay.
 */
#include "operator/install/secrets/passwords.h"

#include <string.h>

#include "metallb/keep.h"
#include "metallb/kube_informer.h"
#include "metallb/log.h"
#include "metallb/passwords.h"
#include "metallb/xalloc.h"

struct password_keeper {
	struct password_keeper_spec spec;
	struct kube_informer *peers, *secrets; /* `secrets` includes the speakers' Secret */
	struct keeper *keeper;
	char *problem; /* the last error, or NULL */
	bool done;
};

static void *decode_peer(struct json_object *o, struct err *err)
{
	return api_decode(API_BGPPEER, o, err);
}

/* Wipes all data except the passwords in PASSWORDS_TYPE Secrets and in the speakers' Secret. */
static void *decode_secret(struct json_object *o, struct err *err)
{
	struct secret *s = (struct secret *)(void *)api_decode(API_SECRET, o, err);
	size_t n = 0;

	if (!s || strcmp(s->obj.meta.name, PASSWORDS_SECRET) == 0)
		return s;
	bool is_login = strcmp(s->type, PASSWORDS_TYPE) == 0;
	struct secret_item *items = (struct secret_item *)(uintptr_t)s->items;

	for (size_t i = 0; i < s->n_items; i++) {
		if (is_login && strcmp(items[i].key, PASSWORDS_KEY) == 0)
			items[n++] = items[i];
		else if (items[i].len > 0)
			explicit_bzero((void *)(uintptr_t)items[i].value, items[i].len);
	}
	s->n_items = n;
	return s;
}

static void free_value(void *value)
{
	api_object_free(value);
}

static void set_state(struct password_keeper *k, const char *problem, bool done)
{
	bool changed = done != k->done || !problem != !k->problem;

	free(k->problem);
	k->problem = problem ? xstrdup(problem) : NULL;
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

static bool make_patch(const struct password_keeper *k, const struct secret *copy, struct buf *out)
{
	struct objects objs = {0};
	_cleanup_free_ const void **peers = list_of(k->peers, &objs.n_peers);
	_cleanup_free_ const void **secrets = list_of(k->secrets, &objs.n_secrets);

	objs.peers = (const void *)peers;
	objs.secrets = (const void *)secrets;
	return passwords_patch(&objs, copy, out);
}

static const struct secret *copy_of(const struct password_keeper *k)
{
	return kube_store_find_ns(kube_informer_store(k->secrets), k->spec.ns, PASSWORDS_SECRET);
}

static void next(void *user, const char *key, usec_t now, struct keep_step *step)
{
	struct password_keeper *k = user;

	(void)now;
	if (!kube_informer_is_synced(k->peers) || !kube_informer_is_synced(k->secrets))
		return;
	if (!make_patch(k, copy_of(k), &step->body)) {
		set_state(k, NULL, true);
		return;
	}
	step->why = "syncing BGP passwords to the speakers' Secret";
	step->verb = copy_of(k) ? KEEP_MERGE : KEEP_CREATE_NAMED;
	step->ref = (struct kube_ref){&kube_secrets, k->spec.ns, key, NULL};
}

static void done(void *user, const char *key, enum keep_verb verb, const struct kube_result *result)
{
	(void)key;
	(void)verb;
	if (!result->ok)
		set_state(user, result->message, false);
}

static const char *version(void *user, const char *key)
{
	const struct secret *copy = copy_of(user);

	(void)key;
	return copy ? copy->obj.meta.resource_version : "";
}

static void on_any(void *user)
{
	keeper_touch(((struct password_keeper *)user)->keeper, PASSWORDS_SECRET);
}

static void on_state(void *user, const char *error)
{
	struct password_keeper *k = user;

	if (error)
		set_state(k, error, k->done);
}

static struct kube_informer *watch(struct password_keeper *k, const struct kube_resource *resource,
				   kube_decode_fn decode)
{
	struct kube_informer_spec spec = {
		.sources = {{resource, decode}},
		.n_sources = 1,
		.ns = k->spec.ns,
		.free_value = free_value,
		.on_state = on_state,
		.on_any = on_any,
		.user = k,
	};

	return kube_informer_new(k->spec.client, &spec);
}

struct password_keeper *password_keeper_new(const struct password_keeper_spec *spec)
{
	struct password_keeper *k = xcalloc(1, sizeof(*k));
	struct keep_spec keep = {
		.problem = "failed to sync BGP passwords to the speakers' Secret",
		.next = next,
		.done = done,
		.version = version,
		.user = k,
		.may_write = spec->may_write,
		.may_write_user = spec->user,
	};

	k->spec = *spec;
	k->keeper = keeper_new(spec->client, &keep);
	k->peers = watch(k, &kube_bgppeers, decode_peer);
	k->secrets = watch(k, &kube_secrets, decode_secret);
	return k;
}

struct password_keeper *password_keeper_free(struct password_keeper *k)
{
	if (!k)
		return NULL;
	keeper_free(k->keeper);
	kube_informer_free(k->peers);
	kube_informer_free(k->secrets);
	free(k->problem);
	free(k);
	return NULL;
}

bool password_keeper_is_done(const struct password_keeper *k)
{
	return k->done;
}

const char *password_keeper_problem(const struct password_keeper *k)
{
	return k->problem ? k->problem : "";
}
