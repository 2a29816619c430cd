/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The I/O around certs.c: watches the Secret, loads its certificate into the server and, on the
 * leader, writes the next rotation step. Deleting or corrupting the Secret does not affect clients:
 * replicas keep serving their current certificate, and the leader restores it.
 */
#include "operator/webhook/webhook_certs.h"

#include <stdio.h>
#include <string.h>

#include "metallb/http.h"
#include "metallb/json.h"
#include "metallb/kube_informer.h"
#include "metallb/log.h"
#include "metallb/serve_metrics.h"
#include "metallb/writer.h"
#include "metallb/xalloc.h"
#include "operator/secrets/secret_owner.h"
#include "operator/webhook/certs.h"

#define RESYNC_INTERVAL (60 * USEC_PER_SEC) /* interval between expiry checks */

/* The cached Secret. */
struct cached_secret {
	struct certs certs;
	char version[32];
};

struct webhook_certs {
	struct webhook_certs_spec spec;
	char *names[3];
	struct kube_informer *informer; /* stores struct cached_secret */
	struct serve_certdir *certdir;  /* replaces the informer with --disable-cert-rotation */
	struct certs current;           /* the certificates being served */
	char *ca_key; /* PEM private key of the last CA that this process created, or NULL */
	char *admin_ca;
	struct writer *writer;
	struct secret_owner owner;
	bool is_leader;
};

static struct certs certs_copy(const struct certs *c)
{
	return (struct certs){
		.ca_crt = xstrdup(c->ca_crt ? c->ca_crt : ""),
		.ca_key_exposed = c->ca_key_exposed,
		.tls_crt = xstrdup(c->tls_crt ? c->tls_crt : ""),
		.tls_key = xstrdup(c->tls_key ? c->tls_key : ""),
	};
}

static void *decode(struct json_object *o, struct err *err)
{
	struct secret *s = (struct secret *)(void *)api_decode(API_SECRET, o, err);
	struct cached_secret *cached_secret;

	if (!s)
		return NULL;
	cached_secret = xcalloc(1, sizeof(*cached_secret));
	snprintf(cached_secret->version, sizeof(cached_secret->version), "%s",
		 s->obj.meta.resource_version);
	for (size_t i = 0; i < s->n_items; i++) {
		const struct secret_item *item = &s->items[i];
		struct certs *c = &cached_secret->certs;
		char **to = NULL;

		if (strcmp(item->key, "ca.crt") == 0)
			to = &c->ca_crt;
		else if (strcmp(item->key, "tls.crt") == 0)
			to = &c->tls_crt;
		else if (strcmp(item->key, "tls.key") == 0)
			to = &c->tls_key;

		c->ca_key_exposed |= strcmp(item->key, "ca.key") == 0 && item->len > 0;
		if (to && !*to && item->len <= CERTS_PEM_MAX)
			*to = xstrndup((const char *)item->value, item->len);
	}
	api_object_free(&s->obj);
	return cached_secret;
}

static void free_value(void *value)
{
	certs_fini(&((struct cached_secret *)value)->certs);
	free(value);
}

static const struct cached_secret *find(const struct webhook_certs *c)
{
	const struct webhook_options *o = c->spec.options;

	return kube_store_find_ns(kube_informer_store(c->informer), o->ns, o->secret_name);
}

static struct certs_spec spec_now(const struct webhook_certs *c)
{
	int64_t server_s = http_server_time(kube_client_http(c->spec.options->client));
	struct certs_spec spec = {
		.n_names = ARRAY_SIZE(c->names),
		.now_s = certs_now(clock_wall() / USEC_PER_SEC, server_s),
	};

	for (size_t i = 0; i < ARRAY_SIZE(c->names); i++)
		spec.names[i] = c->names[i];
	return spec;
}

static void write_secret(const struct webhook_certs *c, const struct certs *certs,
			 struct write_request *step)
{
	const struct webhook_options *o = c->spec.options;
	json_object *data = certs_secret_data(certs);

	step->verb = find(c) ? WRITER_MERGE_PATCH : WRITER_CREATE_NAMED;
	step->ref = (struct kube_ref){&kube_secrets, o->ns, o->secret_name, NULL};
	step->state_hash = WRITER_FIXED_STATE; /* Any valid certificate is the desired state. */
	if (step->verb == WRITER_MERGE_PATCH) {
		json_set(data, "{'ca.key':null}");
		json_write(&step->body, "{'data':%p}", data);
		return;
	}
	json_write(&step->body,
		   "{'apiVersion':'v1', 'kind':'Secret', 'type':'Opaque', "
		   "'metadata':{'name':%s, 'namespace':%s, 'labels':{'app':'metallb'}}, 'data':%p}",
		   o->secret_name, o->ns, data);
}

/* Loads the certificates if they have changed and are valid. */
static void load_certs(struct webhook_certs *c, const struct certs *actual,
		       const struct certs_spec *spec)
{
	bool new_bundle;
	struct err err;

	if (!actual->tls_crt || certs_equal(actual, &c->current))
		return;
	if (!certs_check_serving(actual, spec, &err) ||
	    (c->spec.serve &&
	     !serve_set_certificate(c->spec.serve, actual->tls_crt, strlen(actual->tls_crt),
				    actual->tls_key, strlen(actual->tls_key), &err))) {
		log_warn("webhook: the Secret's certificate is not usable", "secret",
			 c->spec.options->secret_name, "error", err.msg, NULL);
		return;
	}
	new_bundle = !c->current.ca_crt || strcmp(c->current.ca_crt, actual->ca_crt) != 0;
	certs_fini(&c->current);
	c->current = certs_copy(actual);
	log_info("webhook: certificate loaded", "secret", c->spec.options->secret_name, NULL);
	if (new_bundle)
		c->spec.on_bundle(c->spec.user);
}

/*
 * Updates the certificate Secret if needed: writes the next rotation step, or restores the
 * certificates being served if the Secret was deleted or corrupted. Runs only in the leader.
 */
static void repair(struct webhook_certs *c, const struct certs *actual,
		   const struct certs_spec *spec, struct write_request *step)
{
	const char *trusted = c->spec.trusted(c->spec.user);
	_cleanup_(certs_fini) struct certs new = {0};
	_cleanup_(certs_fini) struct certs other = {0};
	struct certs with_key = *actual;
	struct err reason, unused;

	with_key.ca_key = c->ca_key;
	if (!certs_next(&with_key, trusted, spec, &new, &reason))
		return;
	if (c->current.tls_crt && !certs_equal(&c->current, actual) &&
	    !certs_next(&c->current, trusted, spec, &other, &unused)) {
		log_warn("webhook: restoring certificates", "secret", c->spec.options->secret_name,
			 "reason", reason.msg, NULL);
		write_secret(c, &c->current, step);
		return;
	}
	log_info("webhook: updating certificates", "secret", c->spec.options->secret_name, "reason",
		 reason.msg, NULL);
	write_secret(c, &new, step);
	free(c->ca_key);
	c->ca_key = new.ca_key;
	new.ca_key = NULL;
}

static void next_request(void *user, const char *key, usec_t now, struct write_request *step)
{
	static const struct certs none;
	struct webhook_certs *c = user;
	const struct webhook_options *o = c->spec.options;
	struct certs_spec spec = spec_now(c);
	const struct certs *actual;

	(void)key;
	if (!c->informer || !kube_informer_is_synced(c->informer))
		return;
	step->requeue_at = now + RESYNC_INTERVAL;
	actual = find(c) ? &find(c)->certs : &none;
	load_certs(c, actual, &spec);
	if (!c->is_leader || !o->may_write(o->user) ||
	    (!find(c) && secret_owner_fetch(&c->owner, step)))
		return;
	repair(c, actual, &spec, step);
	if (step->verb == WRITER_CREATE_NAMED)
		secret_owner_add(&c->owner, &step->body);
}

static void done(void *user, const char *key, enum write_verb verb,
		 const struct kube_result *result)
{
	struct webhook_certs *c = user;

	(void)key;
	if (verb == WRITER_GET)
		secret_owner_fetched(&c->owner, result);
}

static const char *version(void *user, const char *key)
{
	const struct cached_secret *cached_secret = find(user);

	(void)key;
	return cached_secret ? cached_secret->version : "";
}

void webhook_certs_enqueue(struct webhook_certs *c)
{
	writer_enqueue(c->writer, c->spec.options->secret_name);
}

static void on_cache_event(void *user)
{
	webhook_certs_enqueue(user);
}

static void on_admin_ca(void *user, const char *pem)
{
	struct webhook_certs *c = user;

	free(c->admin_ca);
	c->admin_ca = xstrdup(pem);
	c->spec.on_bundle(c->spec.user);
}

static void watch_secret(struct webhook_certs *c)
{
	const struct webhook_options *o = c->spec.options;
	struct kube_informer_spec spec = {
		.sources = {{&kube_secrets, decode}},
		.n_sources = 1,
		.ns = o->ns,
		.name = o->secret_name,
		.free_value = free_value,
		.on_any = on_cache_event,
		.user = c,
	};

	c->informer = kube_informer_new(o->client, &spec);
}

struct webhook_certs *webhook_certs_new(struct ev_loop *loop, const struct webhook_certs_spec *spec)
{
	struct webhook_certs *c = xcalloc(1, sizeof(*c));
	const struct webhook_options *o = spec->options;
	struct writer_spec writer_spec = {
		.failure_message = "webhook: failed to store certificates",
		.next = next_request,
		.done = done,
		.version = version,
		.user = c,
	};

	c->spec = *spec;
	c->owner.name = o->owner;
	c->writer = writer_new(o->client, &writer_spec);
	c->names[0] = xasprintf("%s.%s.svc", o->service_name, o->ns);
	c->names[1] = xasprintf("%s.%s.svc.cluster.local", o->service_name, o->ns);
	c->names[2] = xasprintf("%s.%s", o->service_name, o->ns);
	if (o->disable_cert_rotation)
		c->certdir = serve_certdir_new(loop, spec->serve, o->cert_dir, on_admin_ca, c);
	else
		watch_secret(c);
	return c;
}

struct webhook_certs *webhook_certs_free(struct webhook_certs *c)
{
	if (!c)
		return NULL;
	writer_free(c->writer);
	kube_informer_free(c->informer);
	serve_certdir_free(c->certdir);
	certs_fini(&c->current);
	for (size_t i = 0; i < ARRAY_SIZE(c->names); i++)
		free(c->names[i]);
	secret_owner_fini(&c->owner);
	free(c->ca_key);
	free(c->admin_ca);
	free(c);
	return NULL;
}

void webhook_certs_set_leader(struct webhook_certs *c, bool is_leader)
{
	c->is_leader = is_leader;
	webhook_certs_enqueue(c);
}

bool webhook_certs_are_loaded(const struct webhook_certs *c)
{
	return c->certdir || c->current.tls_crt;
}

bool webhook_certs_are_missing(const struct webhook_certs *c)
{
	return !webhook_certs_are_loaded(c) && kube_informer_is_synced(c->informer);
}

const char *webhook_certs_bundle(const struct webhook_certs *c)
{
	const char *text = c->certdir ? c->admin_ca : c->current.ca_crt;

	return text ? text : "";
}
