/*
 * Registers the webhooks in stages so that they never break an installation: it waits until the
 * Service has a ready endpoint, uses failurePolicy Ignore while the endpoint propagates to the
 * nodes, and then switches to Fail. A registration that already uses Fail skips the stages. The
 * Namespace owns the ValidatingWebhookConfiguration, which is garbage collected with it.
 */
#include "operator/webhook/webhook_register.h"

#include <json-c/json.h>
#include <string.h>

#include "metallb/keep.h"
#include "metallb/kube_informer.h"
#include "metallb/log.h"
#include "metallb/xalloc.h"
#include "operator/webhook/covers.h"
#include "operator/webhook/webhook_rules.h"

#define LOOK       (1 * USEC_PER_SEC)
#define PROVE_TIME (5 * USEC_PER_SEC) /* time with failurePolicy Ignore before Fail */
/* How long the API server may keep using a replaced CA bundle. */
#define SETTLE_TIME (10 * USEC_PER_SEC)
/* Delay before unregistering after the webhook Deployment is deleted or scaled to 0. */
#define UNSERVED_TIME (5 * USEC_PER_SEC)
/* Delay before a deleted registration is restored. An uninstallation deletes it shortly before the
 * operator, and a restored one would be left behind. */
#define RESTORE_DELAY (10 * USEC_PER_SEC)
#define FIELD_MANAGER "metallb-operator"

enum { WATCH_CONFIGURATION, WATCH_CRD, WATCH_SERVER, WATCH_COUNT };

struct webhook_register {
	struct webhook_register_spec spec;
	struct kube_informer *informers[WATCH_COUNT]; /* store json_object; NULL if unused */
	char *server_selector;
	struct keeper *keeper; /* writes WEBHOOK_CONFIGURATION and WEBHOOK_CRD */
	bool leads;
	char *ns_uid;
	/* Desired state of both objects. If neither flag is set, the CRD is left unchanged. */
	bool removes, fails; /* fail_closed: served long enough for failurePolicy Fail */
	bool has_endpoint, relieved;
	usec_t ask_at;         /* time of the next Endpoints poll */
	usec_t unserved_since; /* when the webhook Deployment was deleted or scaled to 0; else 0 */
	usec_t restore_at;     /* earliest time to create a missing registration */
	usec_t fail_at;        /* when to switch from Ignore to Fail; 0 if not scheduled */
	char *candidate;       /* the CA bundle in both objects; trusted after SETTLE_TIME */
	usec_t candidate_since;
	char *trusted;
	const struct kube_resource *question; /* the resource of the last GET */
	/* Shutdown state: started, own Deployment fetched, found deleted or scaled to 0. */
	bool stopping, asked, abandoned;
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
 * Marks a CA bundle as trusted once admission and conversion have both used it for SETTLE_TIME. The
 * first bundle observed is trusted immediately.
 */
static void look_at_trust(struct webhook_register *r, usec_t now)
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
		r->candidate_since = first ? now - SETTLE_TIME : now;
	}
	if (now - r->candidate_since < SETTLE_TIME ||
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

/* MetalLB's configuration has the same name as ours, but no owner reference. */
static bool is_ours(struct json_object *configuration)
{
	struct json_object *owners =
		kube_json_get(kube_json_get(configuration, "metadata"), "ownerReferences");

	return !configuration || (json_object_is_type(owners, json_type_array) &&
				  json_object_array_length(owners) > 0);
}

/* Reports whether registration has reached the failurePolicy Fail stage. */
static bool wants_fail(struct webhook_register *r, usec_t now)
{
	if (strcmp(webhook_json_policy(live(r, WATCH_CONFIGURATION)), "Fail") == 0)
		return true;
	if (!r->has_endpoint || !live(r, WATCH_CONFIGURATION)) {
		r->fail_at = 0;
		return false;
	}
	if (!r->fail_at)
		r->fail_at = now + PROVE_TIME;
	return now >= r->fail_at;
}

static bool is_synced(const struct webhook_register *r)
{
	for (size_t i = 0; i < WATCH_COUNT; i++)
		if (r->informers[i] && !kube_informer_is_synced(r->informers[i]))
			return false;
	return true;
}

/* Reports whether the webhook Deployment has been absent or scaled to 0 for UNSERVED_TIME. */
static bool is_unserved(struct webhook_register *r, usec_t now)
{
	if (!r->informers[WATCH_SERVER] || number(kube_json_get(server(r), "spec"), "replicas") > 0)
		r->unserved_since = 0;
	else if (r->unserved_since == 0)
		r->unserved_since = now;
	return r->unserved_since > 0 && now - r->unserved_since >= UNSERVED_TIME;
}

static bool may_write(const struct webhook_register *r)
{
	const struct webhook_options *o = r->spec.options;

	return r->stopping || (r->leads && o->may_write(o->user));
}

/* ---- ValidatingWebhookConfiguration ---- */

static struct webhook_target target(const struct webhook_register *r)
{
	return (struct webhook_target){
		.ns = r->spec.options->ns,
		.ns_uid = r->ns_uid,
		.service = r->spec.options->service_name,
		.ca_bundle = r->spec.bundle(r->spec.user),
		.fail = r->fails && !r->spec.options->fail_open,
	};
}

static bool covers(struct json_object *have, const struct buf *want)
{
	struct json_object *w = json_tokener_parse(buf_str(want));
	bool ok;

	json_object_object_del(w, "apiVersion"); /* List items lack apiVersion and kind. */
	json_object_object_del(w, "kind");
	ok = json_covers(have, w);
	json_object_put(w);
	return ok;
}

static void ask(struct webhook_register *r, struct keep_step *step,
		const struct kube_resource *resource, const char *ns, const char *name)
{
	r->question = resource;
	step->verb = KEEP_GET;
	step->ref = (struct kube_ref){resource, ns, name, NULL};
}

/* Deletes the configuration so that an unreachable webhook does not block writes. */
static void unregister(struct webhook_register *r, struct keep_step *step)
{
	r->has_endpoint = false;
	r->restore_at = 0;
	if (!live(r, WATCH_CONFIGURATION))
		return;
	log_info("webhook: deleting ValidatingWebhookConfiguration", "reason",
		 r->stopping ? "this pod's Deployment was deleted or scaled to 0"
			     : "the webhook Deployment was deleted or scaled to 0",
		 NULL);
	step->verb = KEEP_DELETE;
}

static void write_configuration(struct webhook_register *r, struct keep_step *step)
{
	struct webhook_target t = target(r);

	if (!live(r, WATCH_CONFIGURATION) && !r->has_endpoint)
		return;
	webhook_rules_format(&t, &step->body);
	if (covers(live(r, WATCH_CONFIGURATION), &step->body))
		return;
	log_info("webhook: registering", "failurePolicy", t.fail ? "Fail" : "Ignore", NULL);
	step->verb = KEEP_APPLY;
	step->manager = FIELD_MANAGER;
	step->force = true;
}

static void next_configuration(struct webhook_register *r, usec_t now, struct keep_step *step)
{
	const struct webhook_options *o = r->spec.options;
	bool gone;

	r->removes = r->fails = false;
	if (!may_write(r))
		return;
	if (r->stopping && !r->asked) {
		ask(r, step, &kube_deployments, o->ns, o->deployment);
		return;
	}
	gone = r->stopping ? r->abandoned : is_unserved(r, now);
	r->removes = gone && is_ours(live(r, WATCH_CONFIGURATION));
	if (r->removes)
		unregister(r, step);
	if (gone || r->stopping || !r->spec.bundle(r->spec.user))
		return;
	if (live(r, WATCH_CONFIGURATION))
		r->restore_at = now + RESTORE_DELAY;
	else if (now < r->restore_at)
		return;
	if (!r->ns_uid) {
		ask(r, step, &kube_namespaces, NULL, o->ns);
		return;
	}
	r->fails = wants_fail(r, now);
	if (!r->fails && now >= r->ask_at) {
		r->ask_at = now + LOOK;
		ask(r, step, &kube_endpoints, o->ns, o->service_name);
	} else {
		write_configuration(r, step);
	}
}

/* ---- CRD conversion ---- */

static void next_crd(struct webhook_register *r, struct keep_step *step)
{
	struct json_object *crd = live(r, WATCH_CRD);
	struct json_object *conversion = kube_json_get(kube_json_get(crd, "spec"), "conversion");

	if (!crd || !may_write(r))
		return;
	if (r->removes && strcmp(kube_json_str(conversion, "strategy"), "Webhook") == 0) {
		step->verb = KEEP_MERGE;
		buf_add_str(&step->body, webhook_conversion_none);
	} else if (r->fails && r->spec.bundle(r->spec.user)) {
		struct webhook_target t = target(r);

		webhook_conversion_format(&t, &step->body);
		if (!covers(crd, &step->body)) {
			log_info("webhook: registering BGPPeer conversion", NULL);
			step->verb = KEEP_MERGE;
		}
	}
}

/* ---- reconcile loop ---- */

static void next(void *user, const char *key, usec_t now, struct keep_step *step)
{
	struct webhook_register *r = user;

	if (strcmp(key, WEBHOOK_CRD) == 0) {
		step->ref = (struct kube_ref){&kube_crds, NULL, key, NULL};
		next_crd(r, step);
		return;
	}
	step->again = now + LOOK;
	if (!is_synced(r))
		return;
	look_at_trust(r, now);
	r->relieved |= number(kube_json_get(server(r), "status"), "readyReplicas") > 0;
	step->ref = (struct kube_ref){&kube_validating_webhooks, NULL, key, NULL};
	next_configuration(r, now, step);
	keeper_touch(r->keeper, WEBHOOK_CRD);
}

/* Reports whether the Deployment is absent, terminating or scaled to 0, so no pod takes over. */
static bool is_abandoned(const struct kube_result *result)
{
	struct json_object *replicas =
		kube_json_get(kube_json_get(result->body, "spec"), "replicas");

	if (!result->ok)
		return result->status == 404;
	return *kube_meta_str(result->body, "deletionTimestamp") ||
	       (json_object_is_type(replicas, json_type_int) && json_object_get_int(replicas) == 0);
}

static void done(void *user, const char *key, enum keep_verb verb, const struct kube_result *result)
{
	struct webhook_register *r = user;

	(void)key;
	if (verb != KEEP_GET)
		return;
	if (r->question == &kube_endpoints) {
		r->has_endpoint = result->ok && has_ready_address(result->body);
	} else if (r->question == &kube_deployments) {
		r->asked = true;
		r->abandoned = is_abandoned(result);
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

void webhook_register_look(struct webhook_register *r)
{
	keeper_touch(r->keeper, WEBHOOK_CONFIGURATION);
}

static void on_any(void *user)
{
	webhook_register_look(user);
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
		.on_any = on_any,
		.user = r,
	};

	return kube_informer_new(r->spec.options->client, &spec);
}

struct webhook_register *webhook_register_new(const struct webhook_register_spec *spec)
{
	struct webhook_register *r = xcalloc(1, sizeof(*r));
	struct keep_spec keep = {
		.problem = "webhook: registration failed",
		.next = next,
		.done = done,
		.version = version,
		.user = r,
	};

	r->spec = *spec;
	r->keeper = keeper_new(spec->options->client, &keep);
	r->informers[WATCH_CONFIGURATION] =
		watch(r, &kube_validating_webhooks, "metadata.name=" WEBHOOK_CONFIGURATION);
	r->informers[WATCH_CRD] = watch(r, &kube_crds, "metadata.name=" WEBHOOK_CRD);
	if (*spec->options->server) {
		r->server_selector = xasprintf("metadata.name=%s", spec->options->server);
		r->informers[WATCH_SERVER] = watch(r, &kube_deployments, r->server_selector);
	}
	webhook_register_look(r);
	return r;
}

struct webhook_register *webhook_register_free(struct webhook_register *r)
{
	if (!r)
		return NULL;
	keeper_free(r->keeper);
	for (size_t i = 0; i < WATCH_COUNT; i++)
		kube_informer_free(r->informers[i]);
	free(r->server_selector);
	free(r->ns_uid);
	free(r->candidate);
	free(r->trusted);
	free(r);
	return NULL;
}

void webhook_register_set_leader(struct webhook_register *r, bool leads)
{
	r->leads = leads;
	webhook_register_look(r);
}

const char *webhook_register_trusted(const struct webhook_register *r)
{
	return r->trusted;
}

bool webhook_register_is_relieved(const struct webhook_register *r)
{
	return r->relieved;
}

void webhook_register_stop(struct webhook_register *r, void (*stopped)(void *user), void *user)
{
	r->stopping = true;
	if (*r->spec.options->deployment)
		webhook_register_look(r);
	else
		r->asked = true;
	keeper_flush(r->keeper, stopped, user);
}
