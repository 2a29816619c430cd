/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Connects the decisions in registration.c to the watches, the writer and certificate rotation. The
 * leader reconciles the ValidatingWebhookConfiguration, which publishes the CA bundle. Rotation
 * switches to a new CA only after the API server trusts it.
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

static struct json_object *live(const struct webhook_manager *mgr, int which)
{
	return kube_store_find(kube_informer_store(mgr->informers[which]),
			       which == WATCH_CRD ? WEBHOOK_CRD : WEBHOOK_CONFIGURATION);
}

static struct json_object *server(const struct webhook_manager *mgr)
{
	const struct webhook_options *o = mgr->spec.options;

	return mgr->informers[WATCH_SERVER]
		       ? kube_store_find_ns(kube_informer_store(mgr->informers[WATCH_SERVER]),
					    o->ns, o->server)
		       : NULL;
}

static bool has_ready_endpoint(const struct webhook_manager *mgr)
{
	const struct kube_store *store = kube_informer_store(mgr->slices);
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

static bool is_synced(const struct webhook_manager *mgr)
{
	for (size_t i = 0; i < WATCH_COUNT; i++)
		if (mgr->informers[i] && !kube_informer_is_synced(mgr->informers[i]))
			return false;
	return true;
}

/* Returns the PEM CA bundle, "" if it is injected externally, or NULL if not ready. */
static const char *get_bundle(const struct webhook_manager *mgr)
{
	bool ready = mgr->spec.serve ? mgr->spec.is_ready(mgr->spec.user)
				     : webhook_certs_are_loaded(mgr->certs);

	return ready ? webhook_certs_bundle(mgr->certs) : NULL;
}

static void next_request(void *user, const char *key, usec_t now, struct write_request *request)
{
	struct webhook_manager *mgr = user;
	const struct webhook_options *o = mgr->spec.options;
	struct registration_input in = {
		.options = o,
		.configuration = live(mgr, WATCH_CONFIGURATION),
		.crd = live(mgr, WATCH_CRD),
		.server = server(mgr),
		.ca_bundle = get_bundle(mgr),
		.has_endpoint = has_ready_endpoint(mgr),
		.lacks_certificate = webhook_certs_are_missing(mgr->certs),
		.is_leader = mgr->is_leader && o->may_write(o->user),
		.now = now,
	};

	if (strcmp(key, WEBHOOK_CRD) == 0) {
		registration_next_crd(&in, request);
		return;
	}
	if (!is_synced(mgr))
		return; /* Each informer enqueues the key when it has synced. */
	if (registration_observe(&mgr->state, &in))
		webhook_certs_enqueue(mgr->certs);
	registration_next(&mgr->state, &in, request);
	writer_enqueue(mgr->writer, WEBHOOK_CRD);
}

static void done(void *user, const char *key, enum write_verb verb,
		 const struct kube_result *result)
{
	struct webhook_manager *mgr = user;

	(void)key;
	if (verb == WRITER_GET)
		registration_fetched(&mgr->state, result);
	else if (verb == WRITER_JSON_PATCH)
		registration_patched(&mgr->state, result);
}

static const char *version(void *user, const char *key)
{
	return kube_meta_str(
		live(user, strcmp(key, WEBHOOK_CRD) == 0 ? WATCH_CRD : WATCH_CONFIGURATION),
		"resourceVersion");
}

static void enqueue(void *user)
{
	struct webhook_manager *mgr = user;

	if (mgr->writer)
		writer_enqueue(mgr->writer, WEBHOOK_CONFIGURATION);
}

static const char *get_trusted(void *user)
{
	const struct webhook_manager *mgr = user;

	return mgr->state.trusted;
}

static struct kube_informer *watch(struct webhook_manager *mgr,
				   const struct kube_resource *resource, const char *name)
{
	struct kube_informer_spec spec = {
		.sources = {{resource, kube_decode_json}},
		.n_sources = 1,
		.ns = resource->namespaced ? mgr->spec.options->ns : NULL,
		.name = name,
		.free_value = kube_free_json,
		.on_any = enqueue,
		.user = mgr,
	};

	return kube_informer_new(mgr->spec.options->client, &spec);
}

static struct kube_informer *watch_slices(struct webhook_manager *mgr)
{
	const struct webhook_options *o = mgr->spec.options;
	struct kube_informer_spec spec = {
		.sources = {{&kube_endpointslices, kube_decode_json},
			    {&kube_endpointslices_v1beta1, kube_decode_json}},
		.n_sources = 2,
		.ns = o->ns,
		.label_selector = mgr->slice_selector,
		.free_value = kube_free_json,
		.on_any = enqueue,
		.user = mgr,
	};

	return kube_informer_new(o->client, &spec);
}

struct webhook_manager *webhook_manager_new(struct ev_loop *loop,
					    const struct webhook_manager_spec *spec)
{
	struct webhook_manager *mgr = xcalloc(1, sizeof(*mgr));
	struct writer_spec writer_spec = {
		.failure_message = "webhook: registration failed",
		.next = next_request,
		.done = done,
		.version = version,
		.user = mgr,
	};
	struct webhook_certs_spec certs = {
		.options = spec->options,
		.serve = spec->serve,
		.on_bundle = enqueue,
		.trusted = get_trusted,
		.user = mgr,
	};

	mgr->spec = *spec;
	mgr->certs = webhook_certs_new(loop, &certs);
	if (spec->options->serve_only)
		return mgr;
	mgr->writer = writer_new(spec->options->client, &writer_spec);
	mgr->informers[WATCH_CONFIGURATION] =
		watch(mgr, &kube_validating_webhooks, WEBHOOK_CONFIGURATION);
	mgr->informers[WATCH_CRD] = watch(mgr, &kube_crds, WEBHOOK_CRD);
	if (*spec->options->server)
		mgr->informers[WATCH_SERVER] = watch(mgr, &kube_deployments, spec->options->server);
	mgr->slice_selector =
		xasprintf("kubernetes.io/service-name=%s", spec->options->service_name);
	mgr->slices = watch_slices(mgr);
	enqueue(mgr);
	return mgr;
}

struct webhook_manager *webhook_manager_free(struct webhook_manager *mgr)
{
	if (!mgr)
		return NULL;
	writer_free(mgr->writer);
	for (size_t i = 0; i < WATCH_COUNT; i++)
		kube_informer_free(mgr->informers[i]);
	kube_informer_free(mgr->slices);
	free(mgr->slice_selector);
	registration_fini(&mgr->state);
	webhook_certs_free(mgr->certs);
	free(mgr);
	return NULL;
}

void webhook_manager_set_leader(struct webhook_manager *mgr, bool is_leader)
{
	webhook_certs_set_leader(mgr->certs, is_leader);
	mgr->is_leader = is_leader;
	enqueue(mgr);
}

bool webhook_manager_server_was_ready(const struct webhook_manager *mgr)
{
	return mgr->state.server_was_ready;
}

bool webhook_manager_lacks_issuer(const struct webhook_manager *mgr)
{
	return mgr->state.lacks_issuer;
}

void webhook_manager_stop(struct webhook_manager *mgr, void (*stopped)(void *user), void *user)
{
	if (!mgr->writer) {
		stopped(user);
		return;
	}
	mgr->state.stopping = true;
	if (*mgr->spec.options->deployment)
		enqueue(mgr);
	writer_flush(mgr->writer, stopped, user);
}
