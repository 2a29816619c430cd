/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The gossip Secret is owned by the operator's Deployment. Its only entry, secretkey, holds 16
 * random bytes as unpadded base64. The Deployment does not own the key ring Secret, which must
 * survive when the Deployment, and with it the gossip Secret, is deleted and re-created.
 */
#include "operator/secrets/gossip_secret.h"

#include <stdio.h>
#include <string.h>

#include "metallb/base64.h"
#include "metallb/json.h"
#include "metallb/keys.h"
#include "metallb/kube_informer.h"
#include "metallb/log.h"
#include "metallb/writer.h"
#include "metallb/xalloc.h"
#include "operator/coexist/workload.h"
#include "operator/secrets/gossip_keys.h"
#include "operator/secrets/secret_owner.h"

#define KEY_BYTES      16
#define KEY_TEXT       22                    /* length of the key in unpadded base64 */
#define RECREATE_DELAY (10 * USEC_PER_SEC)   /* grace period for replacing a deleted Secret */
#define KEY_RETENTION  (3600 * USEC_PER_SEC) /* minimum retention of previous keys */
/* Interval between checks for previous keys that no speaker uses anymore. */
#define PRUNE_INTERVAL (300 * USEC_PER_SEC)

/* A cached Secret. */
struct cached_secret {
	struct gossip_keys keys;
	char version[32];
};

struct gossip_secret {
	struct gossip_secret_spec spec;
	char *keys_name;
	struct kube_informer *gossip, *keys; /* store struct cached_secret */
	struct writer *writer;               /* keyed by Secret name */
	struct secret_owner keys_owner;
	char *owner;      /* the Deployment's UID, or NULL if not fetched yet */
	usec_t create_at; /* when to create the gossip Secret; USEC_NEVER while it exists */
	usec_t prune_at;  /* when to check whether previous keys are in use; 0 = unscheduled */
	bool unused;      /* No speaker uses the previous keys. */
};

static const struct cached_secret *find(const struct gossip_secret *gs, const char *name)
{
	const struct kube_informer *informer =
		strcmp(name, gs->keys_name) == 0 ? gs->keys : gs->gossip;

	return kube_store_find_ns(kube_informer_store(informer), gs->spec.ns, name);
}

/* ---- the gossip Secret ---- */

static void create(struct gossip_secret *gs, struct write_request *step)
{
	_cleanup_(buf_fini) struct buf text = {0};
	struct json_object *owners = NULL;
	uint8_t key[KEY_BYTES];

	random_system.fill(random_system.user, key, sizeof(key));
	base64_encode(&text, key, sizeof(key));
	step->verb = WRITER_CREATE_NAMED;
	if (gs->owner)
		owners = json_new(
			"[{'apiVersion':'apps/v1', 'kind':'Deployment', 'name':%s, 'uid':%s}]",
			gs->spec.deployment, gs->owner);
	json_write(&step->body,
		   "{'apiVersion':'v1', 'kind':'Secret',"
		   " 'metadata':{'name':%s, 'ownerReferences'?:%p}, 'data':{'secretkey':%p}}",
		   gs->spec.name, owners, json_base64(text.data, KEY_TEXT));
	explicit_bzero(key, sizeof(key));
	explicit_bzero(text.data, text.len);
}

static void next_gossip(struct gossip_secret *gs, usec_t now, struct write_request *step)
{
	if (find(gs, gs->spec.name)) {
		gs->create_at = USEC_NEVER;
		return;
	}
	if (gs->create_at == USEC_NEVER)
		gs->create_at = now + RECREATE_DELAY;
	if (now < gs->create_at) {
		step->requeue_at = gs->create_at;
	} else if (*gs->spec.deployment && !gs->owner) {
		step->verb = WRITER_GET;
		step->ref.resource = &kube_deployments;
		step->ref.name = gs->spec.deployment;
	} else {
		create(gs, step);
	}
}

/* ---- the key ring Secret ---- */

static void next_keys(struct gossip_secret *gs, usec_t now, struct write_request *step)
{
	static const struct gossip_keys none;
	const struct cached_secret *current = find(gs, gs->spec.name),
				   *ring = find(gs, gs->keys_name);
	struct json_object *data;
	bool prune = gs->unused;

	gs->unused = false;
	if (!current || (!ring && secret_owner_fetch(&gs->keys_owner, step)))
		return;
	data = gossip_keys_patch(ring ? &ring->keys : &none, &current->keys, prune);
	if (data) {
		step->log_message = "updating gossip key ring";
		step->verb = ring ? WRITER_MERGE_PATCH : WRITER_APPLY;
		step->manager = OPERATOR_MANAGER;
		step->force = true;
		json_write(&step->body,
			   "{'apiVersion':'v1', 'kind':'Secret',"
			   " 'metadata':{'name':%s, 'labels':{%s:%s}}, 'data':%p}",
			   gs->keys_name, LABEL_MANAGED_BY, MANAGED_BY_US, data);
		secret_owner_add(&gs->keys_owner, &step->body);
		gs->prune_at = 0;
	} else if (!ring || ring->keys.n < 2) {
		gs->prune_at = 0;
	} else if (gs->prune_at > 0 && now >= gs->prune_at) {
		step->verb = WRITER_LIST;
		step->ref = (struct kube_ref){.resource = &kube_pods, .ns = gs->spec.ns};
		gs->prune_at = now + PRUNE_INTERVAL;
	} else {
		if (gs->prune_at == 0)
			gs->prune_at = now + KEY_RETENTION;
		step->requeue_at = gs->prune_at;
	}
}

/* ---- reconciliation ---- */

static void next_request(void *user, const char *key, usec_t now, struct write_request *step)
{
	struct gossip_secret *gs = user;

	if (!kube_informer_is_synced(gs->gossip) || !kube_informer_is_synced(gs->keys))
		return;
	step->ref = (struct kube_ref){&kube_secrets, gs->spec.ns, key, NULL};
	if (strcmp(key, gs->keys_name) == 0)
		next_keys(gs, now, step);
	else
		next_gossip(gs, now, step);
}

static void done(void *user, const char *key, enum write_verb verb,
		 const struct kube_result *result)
{
	struct gossip_secret *gs = user;

	if (verb == WRITER_LIST) {
		/* MetalLB's speakers use the key that they started with for as long as they run. */
		gs->unused = result->ok && !pods_include_metallb_speaker(result->body);
	} else if (verb == WRITER_GET && strcmp(key, gs->keys_name) == 0) {
		secret_owner_fetched(&gs->keys_owner, result);
	} else if (verb == WRITER_GET) {
		/* Without its Deployment, the operator is being uninstalled. */
		if (result->ok)
			gs->owner = xstrdup(kube_meta_str(result->body, "uid"));
	} else if (verb == WRITER_CREATE_NAMED) {
		if (result->ok)
			log_info("gossip Secret created", "secret", key, NULL);
		free(gs->owner); /* The Deployment may be re-created with a new UID. */
		gs->owner = NULL;
	}
}

static const char *version(void *user, const char *key)
{
	const struct cached_secret *cached_secret = find(user, key);

	return cached_secret ? cached_secret->version : "";
}

static void on_cache_event(void *user)
{
	struct gossip_secret *gs = user;

	writer_enqueue(gs->writer, gs->spec.name);
	writer_enqueue(gs->writer, gs->keys_name);
}

static void *cached_secret_new(struct json_object *o, struct gossip_keys keys)
{
	struct cached_secret *s = xcalloc(1, sizeof(*s));

	s->keys = keys;
	snprintf(s->version, sizeof(s->version), "%s", kube_meta_str(o, "resourceVersion"));
	return s;
}

static void cached_secret_free(void *value)
{
	gossip_keys_fini(&((struct cached_secret *)value)->keys);
	free(value);
}

static void *decode_current(struct json_object *o, struct err *err)
{
	(void)err;
	return cached_secret_new(o, gossip_keys_current(o));
}

static void *decode_ring(struct json_object *o, struct err *err)
{
	(void)err;
	return cached_secret_new(o, gossip_keys_ring(o));
}

static struct kube_informer *watch(struct gossip_secret *gs, const char *name,
				   kube_decode_fn decode)
{
	struct kube_informer_spec spec = {
		.sources = {{&kube_secrets, decode}},
		.n_sources = 1,
		.ns = gs->spec.ns,
		.name = name,
		.free_value = cached_secret_free,
		.on_any = on_cache_event,
		.user = gs,
	};

	return kube_informer_new(gs->spec.client, &spec);
}

struct gossip_secret *gossip_secret_new(const struct gossip_secret_spec *spec)
{
	struct gossip_secret *gs = xcalloc(1, sizeof(*gs));
	struct writer_spec writer_spec = {
		.failure_message = "failed to reconcile gossip Secrets",
		.next = next_request,
		.done = done,
		.version = version,
		.user = gs,
		.may_write = spec->may_write,
		.may_write_user = spec->user,
	};

	gs->spec = *spec;
	gs->keys_owner.name = spec->keys_owner;
	gs->keys_name = xasprintf("%s" GOSSIP_KEYS_SUFFIX, spec->name);
	gs->writer = writer_new(spec->client, &writer_spec);
	gs->gossip = watch(gs, spec->name, decode_current);
	gs->keys = watch(gs, gs->keys_name, decode_ring);
	return gs;
}

struct gossip_secret *gossip_secret_free(struct gossip_secret *gs)
{
	if (!gs)
		return NULL;
	writer_free(gs->writer);
	kube_informer_free(gs->gossip);
	kube_informer_free(gs->keys);
	free(gs->keys_name);
	secret_owner_fini(&gs->keys_owner);
	free(gs->owner);
	free(gs);
	return NULL;
}
