/* Connects the decisions in registration.c to the watches and the writer. */
#include "operator/webhook/webhook_register.h"

#include <string.h>

#include "metallb/kube_informer.h"
#include "metallb/xalloc.h"
#include "operator/webhook/registration.h"
#include "operator/webhook/webhook_rules.h"

#define SYNC_POLL_INTERVAL (1 * USEC_PER_SEC)

enum { WATCH_CONFIGURATION, WATCH_CRD, WATCH_SERVER, WATCH_COUNT };

struct webhook_register {
	struct webhook_register_spec spec;
	struct kube_informer *informers[WATCH_COUNT]; /* store json_object; NULL if unused */
	char *server_selector;
	struct writer *writer; /* writes WEBHOOK_CONFIGURATION and WEBHOOK_CRD */
	bool is_leader;
	struct registration state;
};

static struct json_object *live(const struct webhook_register *r, int which)
{
	return kube_store_find(kube_informer_store(r->informers[which]),
			       which == WATCH_CRD ? WEBHOOK_CRD : WEBHOOK_CONFIGURATION);
}

static struct json_object *server(const struct webhook_register *r)
{
	const struct webhook_options *o = r->spec.options;

	return r->informers[WATCH_SERVER]
		       ? kube_store_find_ns(kube_informer_store(r->informers[WATCH_SERVER]), o->ns,
					    o->server)
		       : NULL;
}

static bool is_synced(const struct webhook_register *r)
{
	for (size_t i = 0; i < WATCH_COUNT; i++)
		if (r->informers[i] && !kube_informer_is_synced(r->informers[i]))
			return false;
	return true;
}

static void next_request(void *user, const char *key, usec_t now, struct write_request *request)
{
	struct webhook_register *r = user;
	const struct webhook_options *o = r->spec.options;
	struct registration_input in = {
		.options = o,
		.configuration = live(r, WATCH_CONFIGURATION),
		.crd = live(r, WATCH_CRD),
		.server = server(r),
		.ca_bundle = r->spec.bundle(r->spec.user),
		.is_leader = r->is_leader && o->may_write(o->user),
		.now = now,
	};

	if (strcmp(key, WEBHOOK_CRD) == 0) {
		registration_next_crd(&r->state, &in, request);
		return;
	}
	if (!is_synced(r)) {
		request->requeue_at = now + SYNC_POLL_INTERVAL;
		return;
	}
	if (registration_observe(&r->state, &in))
		r->spec.on_trusted(r->spec.user);
	registration_next(&r->state, &in, request);
	writer_enqueue(r->writer, WEBHOOK_CRD);
}

static void done(void *user, const char *key, enum write_verb verb,
		 const struct kube_result *result)
{
	struct webhook_register *r = user;

	(void)key;
	if (verb == WRITER_GET)
		registration_fetched(&r->state, result);
	else if (verb == WRITER_JSON_PATCH)
		registration_patched(&r->state, result);
}

static const char *version(void *user, const char *key)
{
	return kube_meta_str(
		live(user, strcmp(key, WEBHOOK_CRD) == 0 ? WATCH_CRD : WATCH_CONFIGURATION),
		"resourceVersion");
}

void webhook_register_enqueue(struct webhook_register *r)
{
	writer_enqueue(r->writer, WEBHOOK_CONFIGURATION);
}

static void on_cache_event(void *user)
{
	webhook_register_enqueue(user);
}

static struct kube_informer *watch(struct webhook_register *r, const struct kube_resource *resource,
				   const char *selector)
{
	struct kube_informer_spec spec = {
		.sources = {{resource, kube_decode_json}},
		.n_sources = 1,
		.ns = resource->namespaced ? r->spec.options->ns : NULL,
		.field_selector = selector,
		.free_value = kube_free_json,
		.on_any = on_cache_event,
		.user = r,
	};

	return kube_informer_new(r->spec.options->client, &spec);
}

struct webhook_register *webhook_register_new(const struct webhook_register_spec *spec)
{
	struct webhook_register *r = xcalloc(1, sizeof(*r));
	struct writer_spec writer_spec = {
		.failure_message = "webhook: registration failed",
		.next = next_request,
		.done = done,
		.version = version,
		.user = r,
	};

	r->spec = *spec;
	r->writer = writer_new(spec->options->client, &writer_spec);
	r->informers[WATCH_CONFIGURATION] =
		watch(r, &kube_validating_webhooks, "metadata.name=" WEBHOOK_CONFIGURATION);
	r->informers[WATCH_CRD] = watch(r, &kube_crds, "metadata.name=" WEBHOOK_CRD);
	if (*spec->options->server) {
		r->server_selector = xasprintf("metadata.name=%s", spec->options->server);
		r->informers[WATCH_SERVER] = watch(r, &kube_deployments, r->server_selector);
	}
	webhook_register_enqueue(r);
	return r;
}

struct webhook_register *webhook_register_free(struct webhook_register *r)
{
	if (!r)
		return NULL;
	writer_free(r->writer);
	for (size_t i = 0; i < WATCH_COUNT; i++)
		kube_informer_free(r->informers[i]);
	free(r->server_selector);
	registration_fini(&r->state);
	free(r);
	return NULL;
}

void webhook_register_set_leader(struct webhook_register *r, bool is_leader)
{
	r->is_leader = is_leader;
	webhook_register_enqueue(r);
}

const char *webhook_register_trusted(const struct webhook_register *r)
{
	return r->state.trusted;
}

bool webhook_register_server_was_ready(const struct webhook_register *r)
{
	return r->state.server_was_ready;
}

void webhook_register_stop(struct webhook_register *r, void (*stopped)(void *user), void *user)
{
	r->state.stopping = true;
	if (*r->spec.options->deployment)
		webhook_register_enqueue(r);
	writer_flush(r->writer, stopped, user);
}
