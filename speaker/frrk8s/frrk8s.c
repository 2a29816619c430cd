/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sends the API requests for the FRRConfiguration. speaker/frrk8s/sync.c selects the next request.
 */
#include "speaker/frrk8s/frrk8s.h"

#include <json-c/json.h>
#include <string.h>

#include "metallb/hash.h"
#include "metallb/json.h"
#include "metallb/kube_informer.h"
#include "metallb/log.h"
#include "metallb/writer.h"
#include "metallb/xalloc.h"
#include "speaker/frrk8s/sync.h"

#define DEBOUNCE        (100 * USEC_PER_MSEC) /* debounces writes */
#define KEY_OBJECT      "object"
#define KEY_OBSOLETE    "leftovers"
#define REASON_REJECTED "FRRConfigurationRejected"
#define CRD_MISSING_MESSAGE                                                                        \
	"no BGP session: the API server has no FRRConfiguration (frrk8s.metallb.io/v1beta1); "     \
	"install frr-k8s, or use the native or frr backend"

static const struct kube_resource resource = {
	.group = "frrk8s.metallb.io",
	.version = "v1beta1",
	.plural = "frrconfigurations",
	.kind = "FRRConfiguration",
	.namespaced = true,
};

struct frrk8s {
	struct frrk8s_options o;
	bool active; /* the backend is frr-k8s */
	const char *ns;
	char *name, *selector;
	struct frr_sync sync;
	struct kube_informer *informer; /* NULL when not active */
	struct writer *writer;  /* API writer for the FRRConfiguration and for obsolete ones */
	json_object *in_flight; /* the spec of the request in flight */
	json_object *obsolete;  /* the next obsolete object to delete, or NULL */
	const char *problem_reason;
	char *problem; /* the current write error, or NULL */
	bool isolated; /* Despite `problem`, the routes of the accepted sessions are written. */
	bool clean;    /* No objects remain from a previous backend or namespace. */
	bool found;    /* Such an object existed, even if no speaker wrote it. */
	bool takeover; /* Those objects may be deleted. */
};

/* ---- problems ---- */

static void problem_set(struct frrk8s *f, const char *reason, const char *text)
{
	if (text ? f->problem && strcmp(f->problem, text) == 0 : !f->problem)
		return;
	free(f->problem);
	f->problem = text ? xstrdup(text) : NULL;
	f->problem_reason = reason;
	f->isolated = false;
	if (text)
		log_error("failed to write FRRConfiguration", "name", f->name, "namespace", f->ns,
			  "error", text, NULL);
	f->o.on_problem(f->o.user, reason, text);
}

static void isolated_set(struct frrk8s *f, bool isolated)
{
	if (f->isolated == isolated)
		return;
	f->isolated = isolated;
	f->o.on_problem(f->o.user, f->problem_reason, f->problem);
}

static void on_state(void *user, const char *error)
{
	struct frrk8s *f = user;

	/* The informer logs all other errors, which are not specific to this resource. */
	if (error && kube_informer_is_not_served(f->informer))
		problem_set(f, "FRRConfigurationMissing", CRD_MISSING_MESSAGE);
	else if (!error && !frr_sync_has_rejected(&f->sync))
		problem_set(f, NULL, NULL);
}

/*
 * Reevaluates a rejection once nothing remains to write: either the rejected change was reverted,
 * or everything else has been written.
 */
static void rejection_update(struct frrk8s *f)
{
	if (!f->problem || strcmp(f->problem_reason, REASON_REJECTED) != 0 ||
	    frr_sync_next(&f->sync) != FRR_NOTHING)
		return;
	if (!frr_sync_has_rejected(&f->sync))
		problem_set(f, NULL, NULL);
	else
		isolated_set(f, f->sync.desired != NULL);
}

static const char *verb_name(enum write_verb verb)
{
	switch (verb) {
	case WRITER_CREATE:
		return "create";
	case WRITER_UPDATE:
		return "update";
	default:
		return "delete";
	}
}

/* ---- the FRRConfiguration ---- */

static void on_written(struct frrk8s *f, enum write_verb verb, const struct kube_result *result)
{
	bool deleted = verb == WRITER_DELETE && result->status == 404;
	_cleanup_(json_putp) json_object *in_flight = f->in_flight;

	f->in_flight = NULL;
	if (result->ok || deleted) {
		frr_sync_done(&f->sync, in_flight, verb == WRITER_DELETE ? NULL : result->body);
		log_info("FRRConfiguration written", "step", verb_name(verb), "name", f->name,
			 "namespace", f->ns, NULL);
		if (!frr_sync_has_rejected(&f->sync))
			problem_set(f, NULL, NULL);
	} else if (result->status == 409 || (verb == WRITER_UPDATE && result->status == 404)) {
		log_debug("FRRConfiguration was modified concurrently", "name", f->name, NULL);
	} else if (result->status >= 400 && result->status < 429) {
		if (in_flight)
			frr_sync_rejected(&f->sync, in_flight, clock_now());
		problem_set(f, REASON_REJECTED, result->message);
		isolated_set(f, f->isolated && frr_sync_has_rejected(&f->sync));
	} else {
		log_warn("failed to write FRRConfiguration, retrying", "name", f->name, "error",
			 result->message, NULL);
	}
}

static void spec_log(json_object *spec)
{
	_cleanup_(json_putp) json_object *masked = spec ? frr_configuration_redacted(spec) : NULL;

	log_debug("FRRConfiguration", "spec",
		  masked ? json_object_to_json_string_ext(masked, JSON_C_TO_STRING_PLAIN) : "",
		  NULL);
}

static void next_object(struct frrk8s *f, usec_t now, struct write_request *step)
{
	step->requeue_at = frr_sync_tick(&f->sync, now);
	enum frr_step desired = frr_sync_next(&f->sync);
	json_object *body;

	rejection_update(f);
	if (!f->informer || !kube_informer_is_synced(f->informer) || desired == FRR_NOTHING)
		return;
	step->ref = (struct kube_ref){&resource, f->ns, f->name, NULL};
	if (desired == FRR_DELETE) {
		step->verb = WRITER_DELETE;
		step->uid = kube_meta_str(f->sync.observed, "uid");
		return;
	}
	spec_log(f->sync.desired);
	step->verb = desired == FRR_CREATE ? WRITER_CREATE : WRITER_UPDATE;
	step->state_hash = hash_text(HASH_START, json_object_to_json_string(f->sync.desired));
	body = frr_sync_body(&f->sync, desired);
	buf_add_str(&step->body, json_object_to_json_string_ext(body, JSON_C_TO_STRING_PLAIN));
	json_object_put(body);
	f->in_flight = json_object_get(f->sync.desired);
}

void frrk8s_set(struct frrk8s *f, const struct node *node, const struct config *cfg,
		const struct config_peer *const *peers, size_t n_peers,
		const struct announce_route *const *routes, size_t n_routes)
{
	struct frr_input in = {
		.cfg = cfg,
		.peers = peers,
		.n_peers = n_peers,
		.routes = routes,
		.n_routes = n_routes,
		.node = f->o.opt->node_name,
		.node_labels = node ? &node->obj.meta.labels : NULL,
		.pass_secrets = f->o.opt->frrk8s_passthrough || strcmp(f->ns, f->o.opt->ns) == 0,
	};
	_cleanup_(json_putp) json_object *spec = frr_configuration_spec(&in);

	if (frr_sync_set_desired(&f->sync, spec))
		writer_enqueue(f->writer, KEY_OBJECT);
	rejection_update(f);
	if (f->problem && n_peers > 0)
		f->o.on_problem(f->o.user, f->problem_reason, f->problem);
}

const char *frrk8s_problem(const struct frrk8s *f)
{
	return f->problem;
}

bool frrk8s_is_blocked(const struct frrk8s *f)
{
	return f->problem && !f->isolated;
}

bool frrk8s_is_deleted(const struct frrk8s *f)
{
	return !f->sync.observed;
}

bool frrk8s_is_clean(const struct frrk8s *f)
{
	return f->clean;
}

/* ---- obsolete objects ---- */

/*
 * Reports whether an earlier speaker wrote the FRRConfiguration, and this one does not use it. An
 * object of MetalLB in another namespace may belong to another installation.
 */
static bool is_obsolete(const struct frrk8s *f, json_object *o)
{
	if (*kube_meta_str(o, "deletionTimestamp"))
		return false;
	if (strcmp(kube_meta_str(o, "namespace"), f->ns) != 0)
		return frr_object_is_ours(o);
	return !f->active && (frr_object_is_ours(o) || frr_object_is_from_speaker(o));
}

/* Sets f->obsolete and f->found from the response that lists the objects with this node's name. */
static void obsolete_find(struct frrk8s *f, const char *response)
{
	_cleanup_(json_putp) json_object *list = kube_json_parse_full(response);

	json_for_each (list, o) {
		if (!f->obsolete && is_obsolete(f, o))
			f->obsolete = json_object_get(o);
		f->found |= f->obsolete ||
			    (!f->active && strcmp(kube_meta_str(o, "namespace"), f->ns) == 0);
	}
}

bool frrk8s_awaits_takeover(const struct frrk8s *f)
{
	return f->found && !f->takeover;
}

void frrk8s_take_over(struct frrk8s *f)
{
	f->takeover = true;
	writer_enqueue(f->writer, KEY_OBSOLETE);
}

static void next_obsolete(const struct frrk8s *f, struct write_request *step)
{
	if (f->clean || frrk8s_awaits_takeover(f))
		return;
	step->verb = WRITER_LIST;
	step->ref = (struct kube_ref){&resource, NULL, f->name, NULL};
	if (!f->obsolete)
		return;
	step->verb = WRITER_DELETE;
	step->ref.ns = kube_meta_str(f->obsolete, "namespace");
	step->uid = kube_meta_str(f->obsolete, "uid");
	step->log_message = "deleting obsolete FRRConfiguration";
}

static void on_obsolete_done(struct frrk8s *f, enum write_verb verb,
			     const struct kube_result *result)
{
	/* 404: frr-k8s is not installed. 403: RBAC grants access only with the frr-k8s backend. */
	bool finished = result->ok || result->status == 404 || result->status == 403;

	json_object_put(f->obsolete);
	f->obsolete = NULL;
	if (!finished || (f->active && result->status == 403))
		log_warn("failed to delete obsolete FRRConfigurations", "error", result->message,
			 NULL);
	if (verb != WRITER_LIST)
		return; /* The next step lists the objects again. */
	if (result->ok)
		obsolete_find(f, result->text);
	f->clean = finished && !f->obsolete;
	f->o.on_change(f->o.user);
}

/* ---- lifecycle ---- */

static void next_request(void *user, const char *key, usec_t now, struct write_request *step)
{
	struct frrk8s *f = user;

	if (strcmp(key, KEY_OBSOLETE) == 0)
		next_obsolete(f, step);
	else
		next_object(f, now, step);
}

static void on_response(void *user, const char *key, enum write_verb verb,
			const struct kube_result *result)
{
	if (strcmp(key, KEY_OBSOLETE) == 0)
		on_obsolete_done(user, verb, result);
	else
		on_written(user, verb, result);
}

static const char *observed_version(void *user, const char *key)
{
	const struct frrk8s *f = user;

	return strcmp(key, KEY_OBJECT) == 0 ? kube_meta_str(f->sync.observed, "resourceVersion")
					    : NULL;
}

static void on_change(void *user, const char *key, void *before, void *after)
{
	struct frrk8s *f = user;

	(void)key;
	(void)before;
	frr_sync_set_observed(&f->sync, after);
	if (!after)
		f->o.on_change(f->o.user);
}

static void on_any(void *user)
{
	struct frrk8s *f = user;

	writer_enqueue(f->writer, KEY_OBJECT);
}

static void informer_start(struct frrk8s *f)
{
	struct kube_informer_spec spec = {
		.sources = {{&resource, kube_decode_json}},
		.n_sources = 1,
		.ns = f->ns,
		.field_selector = f->selector,
		.free_value = kube_free_json,
		.on_change = on_change,
		.on_state = on_state,
		.on_any = on_any,
		.user = f,
	};

	f->informer = kube_informer_new(f->o.client, &spec);
}

struct frrk8s *frrk8s_new(const struct frrk8s_options *options)
{
	const struct speaker_options *opt = options->opt;
	struct frrk8s *f = xcalloc(1, sizeof(*f));
	struct writer_spec writer_spec = {
		.next = next_request,
		.done = on_response,
		.version = observed_version,
		.user = f,
		.debounce = DEBOUNCE,
	};

	f->o = *options;
	f->active = opt->backend == BACKEND_FRR_K8S;
	f->ns = opt->frrk8s_namespace[0] ? opt->frrk8s_namespace : opt->ns;
	f->name = frr_configuration_name(opt->node_name);
	f->selector = xasprintf("metadata.name=%s", f->name);
	f->sync.ns = f->ns;
	f->sync.name = f->name;
	f->writer = writer_new(options->client, &writer_spec);
	if (f->active)
		informer_start(f);
	writer_enqueue(f->writer, KEY_OBSOLETE);
	return f;
}

struct frrk8s *frrk8s_free(struct frrk8s *f)
{
	if (!f)
		return NULL;
	writer_free(f->writer);
	kube_informer_free(f->informer);
	frr_sync_fini(&f->sync);
	json_object_put(f->in_flight);
	json_object_put(f->obsolete);
	free(f->problem);
	free(f->name);
	free(f->selector);
	free(f);
	return NULL;
}
