/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Connects the decisions in registration.c to the watches, the writer and certificate rotation. The
 * leader reconciles the ValidatingWebhookConfiguration and the BGPPeer CRD's conversion settings.
 * They publish the CA bundle, and rotation switches to a new CA only after the API server trusts
 * it.
 */
#include "operator/webhook/webhook_manager.h"

#include <string.h>

#include "metallb/kube_informer.h"
#include "metallb/xalloc.h"
#include "operator/webhook/registration.h"
#include "operator/webhook/webhook_certs.h"
#include "operator/webhook/webhook_rules.h"

enum { WATCH_CONFIGURATION, WATCH_CRD, WATCH_SERVER, WATCH_COUNT };

struct webhook_manager {
	struct webhook_manager_spec spec;
	struct webhook_certs *certs;
	struct kube_informer *informers[WATCH_COUNT]; /* store json_object; NULL if unused */
	/* The webhook Service's EndpointSlices. Nothing waits for this informer to sync. */
	struct kube_informer *slices;
	char *slice_selector;
	/* Writes WEBHOOK_CONFIGURATION and WEBHOOK_CRD. NULL with options->serve_only. */
	struct writer *writer;
	bool is_leader;
	struct registration state;
};

static struct json_object *live(const struct webhook_manager *k, int which)
{
	return kube_store_find(kube_informer_store(k->informers[which]),
			       which == WATCH_CRD ? WEBHOOK_CRD : WEBHOOK_CONFIGURATION);
}

static struct json_object *server(const struct webhook_manager *k)
{
	const struct webhook_options *o = k->spec.options;

	return k->informers[WATCH_SERVER]
		       ? kube_store_find_ns(kube_informer_store(k->informers[WATCH_SERVER]), o->ns,
					    o->server)
		       : NULL;
}

static bool has_ready_endpoint(const struct webhook_manager *k)
{
	const struct kube_store *store = kube_informer_store(k->slices);
	struct json_object *slice;

	for (size_t pos = 0; (slice = kube_store_next(store, &pos, NULL));) {
		json_for_each (kube_json_get(slice, "endpoints"), endpoint) {
			struct json_object *ready = json_at(endpoint, "conditions", "ready");

			if (!ready || json_object_get_boolean(ready)) /* Unset means ready. */
				return true;
		}
	}
	return false;
}

static bool is_synced(const struct webhook_manager *k)
{
	for (size_t i = 0; i < WATCH_COUNT; i++)
		if (k->informers[i] && !kube_informer_is_synced(k->informers[i]))
			return false;
	return true;
}

/* Returns the PEM CA bundle, "" if it is injected externally, or NULL if not ready. */
static const char *get_bundle(const struct webhook_manager *k)
{
	bool ready =
		k->spec.serve ? k->spec.is_ready(k->spec.user) : webhook_certs_are_loaded(k->certs);

	return ready ? webhook_certs_bundle(k->certs) : NULL;
}

static void next_request(void *user, const char *key, usec_t now, struct write_request *request)
{
	struct webhook_manager *k = user;
	const struct webhook_options *o = k->spec.options;
	struct registration_input in = {
		.options = o,
		.configuration = live(k, WATCH_CONFIGURATION),
		.crd = live(k, WATCH_CRD),
		.server = server(k),
		.ca_bundle = get_bundle(k),
		.has_endpoint = has_ready_endpoint(k),
		.is_leader = k->is_leader && o->may_write(o->user),
		.now = now,
	};

	if (strcmp(key, WEBHOOK_CRD) == 0) {
		registration_next_crd(&k->state, &in, request);
		return;
	}
	if (!is_synced(k))
		return; /* Each informer enqueues the key when it has synced. */
	if (registration_observe(&k->state, &in))
		webhook_certs_enqueue(k->certs);
	registration_next(&k->state, &in, request);
	writer_enqueue(k->writer, WEBHOOK_CRD);
}

static void done(void *user, const char *key, enum write_verb verb,
		 const struct kube_result *result)
{
	struct webhook_manager *k = user;

	(void)key;
	if (verb == WRITER_GET)
		registration_fetched(&k->state, result);
	else if (verb == WRITER_JSON_PATCH)
		registration_patched(&k->state, result);
}

static const char *version(void *user, const char *key)
{
	return kube_meta_str(
		live(user, strcmp(key, WEBHOOK_CRD) == 0 ? WATCH_CRD : WATCH_CONFIGURATION),
		"resourceVersion");
}

static void enqueue(void *user)
{
	struct webhook_manager *k = user;

	if (k->writer)
		writer_enqueue(k->writer, WEBHOOK_CONFIGURATION);
}

static const char *get_trusted(void *user)
{
	const struct webhook_manager *k = user;

	return k->state.trusted;
}

static struct kube_informer *watch(struct webhook_manager *k, const struct kube_resource *resource,
				   const char *name)
{
	struct kube_informer_spec spec = {
		.sources = {{resource, kube_decode_json}},
		.n_sources = 1,
		.ns = resource->namespaced ? k->spec.options->ns : NULL,
		.name = name,
		.free_value = kube_free_json,
		.on_any = enqueue,
		.user = k,
	};

	return kube_informer_new(k->spec.options->client, &spec);
}

static struct kube_informer *watch_slices(struct webhook_manager *k)
{
	const struct webhook_options *o = k->spec.options;
	struct kube_informer_spec spec = {
		.sources = {{&kube_endpointslices, kube_decode_json},
			    {&kube_endpointslices_v1beta1, kube_decode_json}},
		.n_sources = 2,
		.ns = o->ns,
		.label_selector = k->slice_selector,
		.free_value = kube_free_json,
		.on_any = enqueue,
		.user = k,
	};

	return kube_informer_new(o->client, &spec);
}

struct webhook_manager *webhook_manager_new(struct ev_loop *loop,
					    const struct webhook_manager_spec *spec)
{
	struct webhook_manager *k = xcalloc(1, sizeof(*k));
	struct writer_spec writer_spec = {
		.failure_message = "webhook: registration failed",
		.next = next_request,
		.done = done,
		.version = version,
		.user = k,
	};
	struct webhook_certs_spec certs = {
		.options = spec->options,
		.serve = spec->serve,
		.on_bundle = enqueue,
		.trusted = get_trusted,
		.user = k,
	};

	k->spec = *spec;
	k->certs = webhook_certs_new(loop, &certs);
	if (spec->options->serve_only)
		return k;
	k->writer = writer_new(spec->options->client, &writer_spec);
	k->informers[WATCH_CONFIGURATION] =
		watch(k, &kube_validating_webhooks, WEBHOOK_CONFIGURATION);
	k->informers[WATCH_CRD] = watch(k, &kube_crds, WEBHOOK_CRD);
	if (*spec->options->server)
		k->informers[WATCH_SERVER] = watch(k, &kube_deployments, spec->options->server);
	k->slice_selector = xasprintf("kubernetes.io/service-name=%s", spec->options->service_name);
	k->slices = watch_slices(k);
	enqueue(k);
	return k;
}

struct webhook_manager *webhook_manager_free(struct webhook_manager *k)
{
	if (!k)
		return NULL;
	writer_free(k->writer);
	for (size_t i = 0; i < WATCH_COUNT; i++)
		kube_informer_free(k->informers[i]);
	kube_informer_free(k->slices);
	free(k->slice_selector);
	registration_fini(&k->state);
	webhook_certs_free(k->certs);
	free(k);
	return NULL;
}

void webhook_manager_set_leader(struct webhook_manager *k, bool is_leader)
{
	webhook_certs_set_leader(k->certs, is_leader);
	k->is_leader = is_leader;
	enqueue(k);
}

bool webhook_manager_server_was_ready(const struct webhook_manager *k)
{
	return k->state.server_was_ready;
}

void webhook_manager_stop(struct webhook_manager *k, void (*stopped)(void *user), void *user)
{
	if (!k->writer) {
		stopped(user);
		return;
	}
	k->state.stopping = true;
	if (*k->spec.options->deployment)
		enqueue(k);
	writer_flush(k->writer, stopped, user);
}
