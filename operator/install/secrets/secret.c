/*
 * The gossip Secret is owned by the operator's Deployment. Its only entry, secretkey, holds 16
 * random bytes as unpadded base64. The key ring Secret has no owner, because it must survive when
 * the Deployment, and with it the gossip Secret, is deleted and re-created.
 */
#include "operator/install/secrets/secret.h"

#include <stdio.h>
#include <string.h>

#include "metallb/base64.h"
#include "metallb/keep.h"
#include "metallb/kube_informer.h"
#include "metallb/log.h"
#include "metallb/xalloc.h"
#include "operator/coexist/rival.h"
#include "operator/install/secrets/gossip_keys.h"

#define KEY_BYTES  16
#define KEY_TEXT   22                    /* length of the key in unpadded base64 */
#define MAKE_AGAIN (10 * USEC_PER_SEC)   /* grace period for replacing a deleted Secret */
#define KEEP       (3600 * USEC_PER_SEC) /* minimum retention of previous keys */
#define LOOK       (300 * USEC_PER_SEC)  /* interval for checking whether they are in use */

/* A cached Secret. */
struct seen {
	struct gossip_keys keys;
	char version[32];
};

struct secret_maker {
	struct secret_maker_spec spec;
	char *keys_name, *selectors[2];
	struct kube_informer *gossip, *keys; /* store struct cached_secret */
	struct keeper *keeper;               /* keyed by Secret name */
	char *owner;      /* the Deployment's UID; "" = not found, NULL = not fetched yet */
	usec_t make_at;   /* earliest time to create a missing gossip Secret */
	usec_t forget_at; /* when to check whether previous keys are in use; 0 = unscheduled */
	bool unused;      /* No speaker uses the previous keys. */
};

static const struct seen *find(const struct secret_maker *m, const char *name)
{
	const struct kube_informer *informer =
		strcmp(name, m->keys_name) == 0 ? m->keys : m->gossip;

	return kube_store_find_ns(kube_informer_store(informer), m->spec.ns, name);
}

/* ---- the gossip Secret ---- */

static void create(struct secret_maker *m, struct keep_step *step)
{
	_cleanup_(buf_fini) struct buf text = {0}, data = {0};
	uint8_t key[KEY_BYTES];

	random_system.fill(random_system.user, key, sizeof(key));
	base64_encode(&text, key, sizeof(key));
	base64_encode(&data, text.data, KEY_TEXT);
	step->verb = KEEP_CREATE_NAMED;
	buf_json(&step->body, "{'apiVersion':'v1','kind':'Secret','metadata':{'name':%s",
		 m->spec.name);
	if (m->owner && *m->owner)
		buf_json(&step->body,
			 ",'ownerReferences':[{'apiVersion':'apps/v1','kind':'Deployment',"
			 "'name':%s,'uid':%s}]",
			 m->spec.deployment, m->owner);
	buf_json(&step->body, "},'data':{'secretkey':%s}}", buf_str(&data));
	explicit_bzero(key, sizeof(key));
	explicit_bzero(text.data, text.len);
	explicit_bzero(data.data, data.len);
}

static void next_gossip(struct secret_maker *m, usec_t now, struct keep_step *step)
{
	if (find(m, m->spec.name)) {
		m->make_at = now + MAKE_AGAIN;
	} else if (now < m->make_at) {
		step->again = m->make_at;
	} else if (!m->spec.may_create(m->spec.user)) {
		return; /* secret_maker_look() is called when this changes. */
	} else if (*m->spec.deployment && !m->owner) {
		step->verb = KEEP_GET;
		step->ref.resource = &kube_deployments;
		step->ref.name = m->spec.deployment;
	} else {
		create(m, step);
	}
}

/* ---- the key ring Secret ---- */

static void next_keys(struct secret_maker *m, usec_t now, struct keep_step *step)
{
	static const struct gossip_keys none;
	const struct seen *present = find(m, m->spec.name), *kept = find(m, m->keys_name);
	_cleanup_(buf_fini) struct buf data = {0};
	bool forget = m->unused;

	m->unused = false;
	if (!present)
		return;
	if (gossip_keys_patch(kept ? &kept->keys : &none, &present->keys, forget, &data)) {
		step->why = "updating gossip key ring";
		step->verb = kept ? KEEP_MERGE : KEEP_APPLY;
		step->manager = "metallb-operator";
		step->force = true;
		buf_json(&step->body,
			 "{'apiVersion':'v1','kind':'Secret','metadata':{'name':%s},'data':",
			 m->keys_name);
		buf_add(&step->body, data.data, data.len);
		buf_add_char(&step->body, '}');
		explicit_bzero(data.data, data.len);
		m->forget_at = 0;
	} else if (!kept || kept->keys.n < 2) {
		m->forget_at = 0;
	} else if (m->forget_at > 0 && now >= m->forget_at) {
		step->verb = KEEP_LIST;
		step->ref = (struct kube_ref){.resource = &kube_pods, .ns = m->spec.ns};
		m->forget_at = now + LOOK;
	} else {
		if (m->forget_at == 0)
			m->forget_at = now + KEEP;
		step->again = m->forget_at;
	}
}

/* ---- reconciliation ---- */

static void next(void *user, const char *key, usec_t now, struct keep_step *step)
{
	struct secret_maker *m = user;

	if (!kube_informer_is_synced(m->gossip) || !kube_informer_is_synced(m->keys))
		return;
	step->ref = (struct kube_ref){&kube_secrets, m->spec.ns, key, NULL};
	if (strcmp(key, m->keys_name) == 0)
		next_keys(m, now, step);
	else
		next_gossip(m, now, step);
}

static void done(void *user, const char *key, enum keep_verb verb, const struct kube_result *result)
{
	struct secret_maker *m = user;

	if (verb == KEEP_LIST) {
		/* MetalLB's speakers use the key that they started with for as long as they run. */
		m->unused = result->ok && !rival_has_speaker(result->body);
	} else if (verb == KEEP_GET) {
		if (result->ok || result->status == 404)
			m->owner = xstrdup(result->ok ? kube_meta_str(result->body, "uid") : "");
	} else if (verb == KEEP_CREATE_NAMED) {
		if (result->ok)
			log_info("gossip Secret created", "secret", key, NULL);
		free(m->owner); /* The Deployment may be re-created with a new UID. */
		m->owner = NULL;
	}
}

static const char *version(void *user, const char *key)
{
	const struct seen *seen = find(user, key);

	return seen ? seen->version : "";
}

void secret_maker_look(struct secret_maker *m)
{
	keeper_touch(m->keeper, m->spec.name);
	keeper_touch(m->keeper, m->keys_name);
}

static void on_any(void *user)
{
	secret_maker_look(user);
}

static void *seen_new(struct json_object *o, struct gossip_keys keys)
{
	struct seen *s = xcalloc(1, sizeof(*s));

	s->keys = keys;
	snprintf(s->version, sizeof(s->version), "%s", kube_meta_str(o, "resourceVersion"));
	return s;
}

static void *decode_present(struct json_object *o, struct err *err)
{
	(void)err;
	return seen_new(o, gossip_keys_present(o));
}

static void *decode_kept(struct json_object *o, struct err *err)
{
	(void)err;
	return seen_new(o, gossip_keys_kept(o));
}

static struct kube_informer *watch(struct secret_maker *m, const char *selector,
				   kube_decode_fn decode)
{
	struct kube_informer_spec spec = {
		.sources = {{&kube_secrets, decode}},
		.n_sources = 1,
		.ns = m->spec.ns,
		.field_selector = selector,
		.free_value = free,
		.on_any = on_any,
		.user = m,
	};

	return kube_informer_new(m->spec.client, &spec);
}

struct secret_maker *secret_maker_new(const struct secret_maker_spec *spec)
{
	struct secret_maker *m = xcalloc(1, sizeof(*m));
	struct keep_spec keep = {
		.problem = "failed to reconcile gossip Secrets",
		.next = next,
		.done = done,
		.version = version,
		.user = m,
		.may_write = spec->may_write,
		.may_write_user = spec->user,
	};

	m->spec = *spec;
	m->keys_name = xasprintf("%s" GOSSIP_KEYS_SUFFIX, spec->name);
	m->selectors[0] = xasprintf("metadata.name=%s", spec->name);
	m->selectors[1] = xasprintf("metadata.name=%s", m->keys_name);
	m->keeper = keeper_new(spec->client, &keep);
	m->gossip = watch(m, m->selectors[0], decode_present);
	m->keys = watch(m, m->selectors[1], decode_kept);
	return m;
}

struct secret_maker *secret_maker_free(struct secret_maker *m)
{
	if (!m)
		return NULL;
	keeper_free(m->keeper);
	kube_informer_free(m->gossip);
	kube_informer_free(m->keys);
	free(m->keys_name);
	free(m->selectors[0]);
	free(m->selectors[1]);
	free(m->owner);
	free(m);
	return NULL;
}
