/*
 * Registers the webhooks in stages so that they never break an installation: it waits until the
 * Service has a ready endpoint, uses failurePolicy Ignore while the endpoint propagates to the
 * nodes, and then switches to Fail. A registration that already uses Fail skips the stages. The
 * Namespace owns the ValidatingWebhookConfiguration, which is garbage collected with it.
 */
#include "operator/webhook/webhook_register.h"

#include <json-c/json.h>
#include <string.h>

#include "metallb/kube_informer.h"
#include "metallb/log.h"
#include "metallb/writer.h"
#include "metallb/xalloc.h"
#include "operator/webhook/json_superset.h"
#include "operator/webhook/webhook_rules.h"

#define RESYNC_INTERVAL (1 * USEC_PER_SEC)
#define FAIL_OPEN_TIME  (5 * USEC_PER_SEC) /* time with failurePolicy Ignore before Fail */
/* How long the API server may keep using a replaced CA bundle. */
#define CA_PROPAGATION_TIME (10 * USEC_PER_SEC)
/* Delay before unregistering after the webhook Deployment is deleted or scaled to 0. */
#define UNREGISTER_DELAY (5 * USEC_PER_SEC)
/*
 * Delay before re-creating a deleted ValidatingWebhookConfiguration. Uninstalling deletes that
 * object shortly before it deletes the operator, so re-creating it at once would leave it behind.
 */
#define RESTORE_DELAY (10 * USEC_PER_SEC)
#define FIELD_MANAGER "metallb-operator"

enum { WATCH_CONFIGURATION, WATCH_CRD, WATCH_SERVER, WATCH_COUNT };

struct webhook_register {
	struct webhook_register_spec spec;
	struct kube_informer *informers[WATCH_COUNT]; /* store json_object; NULL if unused */
	char *server_selector;
	struct writer *writer; /* writes WEBHOOK_CONFIGURATION and WEBHOOK_CRD */
	bool is_leader;
	char *ns_uid;
	/*
	 * `unregistering` removes the webhooks and disables conversion in the BGPPeer CRD;
	 * `fail_closed` enables conversion. If neither flag is set, the CRD is left unchanged.
	 */
	bool unregistering,
		fail_closed; /* fail_closed: served long enough for failurePolicy Fail */
	bool has_endpoint, server_was_ready;
	usec_t poll_at;           /* time of the next Endpoints poll */
	usec_t scaled_down_since; /* when the webhook Deployment was deleted or scaled to 0; else 0
				   */
	usec_t restore_at;        /* earliest time to create a missing registration */
	usec_t fail_closed_at;    /* when to switch from Ignore to Fail; 0 if not scheduled */
	/*
	 * The CA bundle registered for both admission and conversion, which becomes `trusted` after
	 * CA_PROPAGATION_TIME.
	 */
	char *candidate;
	usec_t candidate_since;
	char *trusted;
	const struct kube_resource *last_fetched; /* the resource of the last GET */
	/*
	 * Shutdown progress: shutdown has begun; this pod's Deployment has been fetched; that
	 * Deployment is deleted or scaled to 0.
	 */
	bool stopping, deployment_fetched, uninstalling;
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

static int64_t number(struct json_object *o, const char *name)
{
	return json_object_get_int64(kube_json_get(o, name));
}

/* ---- trusted CA bundle ---- */

static void replace(char **text, const char *with)
{
	free(*text);
	*text = with ? xstrdup(with) : NULL;
}

/*
 * Marks a CA bundle as trusted once admission and conversion have both used it for
 * CA_PROPAGATION_TIME. The first bundle observed is trusted immediately.
 */
static void update_trusted_bundle(struct webhook_register *r, usec_t now)
{
	_cleanup_free_ char *a = webhook_json_bundle(live(r, WATCH_CONFIGURATION));
	_cleanup_free_ char *b = webhook_json_conversion_bundle(live(r, WATCH_CRD));

	if (!a || (b && strcmp(a, b) != 0)) {
		replace(&r->candidate, NULL);
		return;
	}
	if (!r->candidate || strcmp(r->candidate, a) != 0) {
		bool first = !r->trusted;

		replace(&r->candidate, a);
		r->candidate_since = first ? now - CA_PROPAGATION_TIME : now;
	}
	if (now - r->candidate_since < CA_PROPAGATION_TIME ||
	    (r->trusted && strcmp(r->trusted, r->candidate) == 0))
		return;
	replace(&r->trusted, r->candidate);
	r->spec.on_trusted(r->spec.user);
}

/* ---- desired state ---- */

static bool has_ready_address(struct json_object *endpoints)
{
	struct json_object *subsets = kube_json_get(endpoints, "subsets");

	if (!json_object_is_type(subsets, json_type_array))
		return false;
	for (size_t i = 0; i < json_object_array_length(subsets); i++) {
		struct json_object *list =
			kube_json_get(json_object_array_get_idx(subsets, i), "addresses");

		if (json_object_is_type(list, json_type_array) &&
		    json_object_array_length(list) > 0)
			return true;
	}
	return false;
}

/*
 * Returns whether the ValidatingWebhookConfiguration is ours or absent. MetalLB's has the same
 * name, but no owner reference.
 */
static bool is_ours(struct json_object *configuration)
{
	struct json_object *owners =
		kube_json_get(kube_json_get(configuration, "metadata"), "ownerReferences");

	return !configuration || (json_object_is_type(owners, json_type_array) &&
				  json_object_array_length(owners) > 0);
}

/* Reports whether registration has reached the failurePolicy Fail stage. */
static bool should_fail_closed(struct webhook_register *r, usec_t now)
{
	if (strcmp(webhook_json_policy(live(r, WATCH_CONFIGURATION)), "Fail") == 0)
		return true;
	if (!r->has_endpoint || !live(r, WATCH_CONFIGURATION)) {
		r->fail_closed_at = 0;
		return false;
	}
	if (!r->fail_closed_at)
		r->fail_closed_at = now + FAIL_OPEN_TIME;
	return now >= r->fail_closed_at;
}

static bool is_synced(const struct webhook_register *r)
{
	for (size_t i = 0; i < WATCH_COUNT; i++)
		if (r->informers[i] && !kube_informer_is_synced(r->informers[i]))
			return false;
	return true;
}

/* Reports whether the webhook Deployment has been absent or scaled to 0 for UNREGISTER_DELAY. */
static bool is_scaled_down(struct webhook_register *r, usec_t now)
{
	if (!r->informers[WATCH_SERVER] || number(kube_json_get(server(r), "spec"), "replicas") > 0)
		r->scaled_down_since = 0;
	else if (r->scaled_down_since == 0)
		r->scaled_down_since = now;
	return r->scaled_down_since > 0 && now - r->scaled_down_since >= UNREGISTER_DELAY;
}

static bool may_write(const struct webhook_register *r)
{
	const struct webhook_options *o = r->spec.options;

	return r->stopping || (r->is_leader && o->may_write(o->user));
}

/* ---- ValidatingWebhookConfiguration ---- */

static struct webhook_target target(const struct webhook_register *r)
{
	return (struct webhook_target){
		.ns = r->spec.options->ns,
		.ns_uid = r->ns_uid,
		.service = r->spec.options->service_name,
		.ca_bundle = r->spec.bundle(r->spec.user),
		.fail_closed = r->fail_closed && !r->spec.options->fail_open,
	};
}

static bool is_up_to_date(struct json_object *actual, const struct buf *desired)
{
	struct json_object *w = json_tokener_parse(buf_str(desired));
	bool ok;

	json_object_object_del(w, "apiVersion"); /* List items lack apiVersion and kind. */
	json_object_object_del(w, "kind");
	ok = json_is_superset(actual, w);
	json_object_put(w);
	return ok;
}

static void fetch(struct webhook_register *r, struct write_request *step,
		  const struct kube_resource *resource, const char *ns, const char *name)
{
	r->last_fetched = resource;
	step->verb = WRITER_GET;
	step->ref = (struct kube_ref){resource, ns, name, NULL};
}

/*
 * Deletes the ValidatingWebhookConfiguration so that an unreachable webhook does not block writes.
 */
static void unregister(struct webhook_register *r, struct write_request *step)
{
	r->has_endpoint = false;
	r->restore_at = 0;
	if (!live(r, WATCH_CONFIGURATION))
		return;
	log_info("webhook: deleting ValidatingWebhookConfiguration", "reason",
		 r->stopping ? "this pod's Deployment was deleted or scaled to 0"
			     : "the webhook Deployment was deleted or scaled to 0",
		 NULL);
	step->verb = WRITER_DELETE;
}

static void write_configuration(struct webhook_register *r, struct write_request *step)
{
	struct webhook_target t = target(r);

	if (!live(r, WATCH_CONFIGURATION) && !r->has_endpoint)
		return;
	webhook_rules_format(&t, &step->body);
	if (is_up_to_date(live(r, WATCH_CONFIGURATION), &step->body))
		return;
	log_info("webhook: registering", "failurePolicy", t.fail_closed ? "Fail" : "Ignore", NULL);
	step->verb = WRITER_APPLY;
	step->manager = FIELD_MANAGER;
	step->force = true;
}

static void next_configuration(struct webhook_register *r, usec_t now, struct write_request *step)
{
	const struct webhook_options *o = r->spec.options;
	bool no_server;

	r->unregistering = r->fail_closed = false;
	if (!may_write(r))
		return;
	if (r->stopping && !r->deployment_fetched) {
		fetch(r, step, &kube_deployments, o->ns, o->deployment);
		return;
	}
	no_server = r->stopping ? r->uninstalling : is_scaled_down(r, now);
	r->unregistering = no_server && is_ours(live(r, WATCH_CONFIGURATION));
	if (r->unregistering)
		unregister(r, step);
	if (no_server || r->stopping || !r->spec.bundle(r->spec.user))
		return;
	if (live(r, WATCH_CONFIGURATION))
		r->restore_at = now + RESTORE_DELAY;
	else if (now < r->restore_at)
		return;
	if (!r->ns_uid) {
		fetch(r, step, &kube_namespaces, NULL, o->ns);
		return;
	}
	r->fail_closed = should_fail_closed(r, now);
	if (!r->fail_closed && now >= r->poll_at) {
		r->poll_at = now + RESYNC_INTERVAL;
		fetch(r, step, &kube_endpoints, o->ns, o->service_name);
	} else {
		write_configuration(r, step);
	}
}

/* ---- CRD conversion ---- */

static void next_crd(struct webhook_register *r, struct write_request *step)
{
	struct json_object *crd = live(r, WATCH_CRD);
	struct json_object *conversion = kube_json_get(kube_json_get(crd, "spec"), "conversion");

	if (!crd || !may_write(r))
		return;
	if (r->unregistering && strcmp(kube_json_str(conversion, "strategy"), "Webhook") == 0) {
		step->verb = WRITER_MERGE_PATCH;
		buf_add_str(&step->body, webhook_conversion_none);
	} else if (r->fail_closed && r->spec.bundle(r->spec.user)) {
		struct webhook_target t = target(r);

		webhook_conversion_format(&t, &step->body);
		if (!is_up_to_date(crd, &step->body)) {
			log_info("webhook: registering BGPPeer conversion", NULL);
			step->verb = WRITER_MERGE_PATCH;
		}
	}
}

/* ---- reconcile loop ---- */

static void next_request(void *user, const char *key, usec_t now, struct write_request *step)
{
	struct webhook_register *r = user;

	if (strcmp(key, WEBHOOK_CRD) == 0) {
		step->ref = (struct kube_ref){&kube_crds, NULL, key, NULL};
		next_crd(r, step);
		return;
	}
	step->requeue_at = now + RESYNC_INTERVAL;
	if (!is_synced(r))
		return;
	update_trusted_bundle(r, now);
	r->server_was_ready |= number(kube_json_get(server(r), "status"), "readyReplicas") > 0;
	step->ref = (struct kube_ref){&kube_validating_webhooks, NULL, key, NULL};
	next_configuration(r, now, step);
	writer_enqueue(r->writer, WEBHOOK_CRD);
}

/* Reports whether the Deployment is absent, terminating or scaled to 0, so no pod takes over. */
static bool is_uninstalling(const struct kube_result *result)
{
	struct json_object *replicas =
		kube_json_get(kube_json_get(result->body, "spec"), "replicas");

	if (!result->ok)
		return result->status == 404;
	return *kube_meta_str(result->body, "deletionTimestamp") ||
	       (json_object_is_type(replicas, json_type_int) && json_object_get_int(replicas) == 0);
}

static void done(void *user, const char *key, enum write_verb verb,
		 const struct kube_result *result)
{
	struct webhook_register *r = user;

	(void)key;
	if (verb != WRITER_GET)
		return;
	if (r->last_fetched == &kube_endpoints) {
		r->has_endpoint = result->ok && has_ready_address(result->body);
	} else if (r->last_fetched == &kube_deployments) {
		r->deployment_fetched = true;
		r->uninstalling = is_uninstalling(result);
	} else if (result->ok) {
		replace(&r->ns_uid, kube_meta_str(result->body, "uid"));
	}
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
	free(r->ns_uid);
	free(r->candidate);
	free(r->trusted);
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
	return r->trusted;
}

bool webhook_register_server_was_ready(const struct webhook_register *r)
{
	return r->server_was_ready;
}

void webhook_register_stop(struct webhook_register *r, void (*stopped)(void *user), void *user)
{
	r->stopping = true;
	if (*r->spec.options->deployment)
		webhook_register_enqueue(r);
	else
		r->deployment_fetched = true;
	writer_flush(r->writer, stopped, user);
}
