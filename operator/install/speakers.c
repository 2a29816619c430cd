/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The I/O layer of install_plan.c: watches the managed objects and requests the next step after
 * every change. Updates the status of MetalLB resources, including misnamed ones, at most once per
 * second, and emits an Event when the reason changes.
 */
#include "operator/install/speakers.h"

#include <json-c/json.h>
#include <string.h>

#include "metallb/kube_informer.h"
#include "metallb/log.h"
#include "metallb/version.h"
#include "metallb/xalloc.h"
#include "operator/install/crds.h"
#include "operator/install/install_plan.h"
#include "operator/install/settings.h"
#include "operator/secrets/passwords.h"

/* The queue keys of the plans. Other keys are MetalLB resource names, which have no spaces. */
#define INSTALL_KEY     "speaker installation"
#define CANARY_KEY      "canary installation"
#define DEBOUNCE_DELAY  (50 * USEC_PER_MSEC) /* batches pod updates */
#define STATUS_INTERVAL (1 * USEC_PER_SEC)
#define RETRY_MAX       (30 * USEC_PER_SEC)

/* A plan with its watches. Each part has its own queue key, and thus its own retry backoff. */
struct install_part {
	struct install_plan plan;
	struct kube_informer *informers[INSTALL_OBJECTS_MAX]; /* parallel to plan.objects */
	char *failure;  /* the error of the last step, or NULL */
	bool forbidden; /* The failure is a 403. */
};

struct speakers {
	struct speakers_spec spec;
	struct install_part main;      /* everything except the canary */
	struct install_part canary;    /* Its failures are only a note in the status. */
	struct kube_informer *pods;    /* stores struct speaker_pod */
	struct kube_informer *frr_crd; /* detects whether the frr-k8s CRD exists */
	struct writer *writer;         /* keys: those of the plans, and MetalLB resource names */
	usec_t progress_at;            /* when the rollout last made progress */
	struct rollout progress;       /* the rollout's state at that time */
	usec_t status_at;              /* earliest time of the next status write */
	char *last_event_reason;       /* the reason of the last event */
};

/* Decodes any object to a placeholder, for a watch that only checks whether the object exists. */
static void *decode_existence(struct json_object *o, struct err *err)
{
	(void)o;
	(void)err;
	return xstrdup("");
}

void speakers_enqueue(struct speakers *s)
{
	writer_enqueue(s->writer, INSTALL_KEY);
	writer_enqueue(s->writer, CANARY_KEY);
}

static void on_cache_event(void *user)
{
	speakers_enqueue(user);
}

/* ---- watches ---- */

static void watch(struct speakers *s, struct install_part *part,
		  const struct kube_resource *resource, const char *name)
{
	size_t i = part->plan.n_objects;
	struct kube_informer_spec spec = {
		.sources = {{resource, kube_decode_json}},
		.n_sources = 1,
		.ns = resource->namespaced ? s->spec.ns : NULL,
		.name = name,
		.free_value = kube_free_json,
		.on_any = on_cache_event,
		.user = s,
	};

	install_plan_add(&part->plan, resource, name);
	part->informers[i] = kube_informer_new(s->spec.client, &spec);
}

static void watch_all(struct speakers *s)
{
	const struct operator_options *o = s->spec.options;
	struct kube_informer_spec pods = {
		.sources = {{&kube_pods, speaker_pod_decode}},
		.n_sources = 1,
		.ns = s->spec.ns,
		.label_selector = RENDER_SELECTOR,
		.free_value = speaker_pod_free,
		.on_any = on_cache_event,
		.user = s,
	};
	struct kube_informer_spec frr = {
		.sources = {{&kube_crds, decode_existence}},
		.n_sources = 1,
		.name = "frrconfigurations.frrk8s.metallb.io",
		.free_value = free,
		.on_any = on_cache_event,
		.user = s,
	};

	watch(s, &s->main, &kube_deployments, o->deployment);
	watch(s, &s->main, &kube_daemonsets, RENDER_SPEAKER);
	watch(s, &s->main, &kube_configmaps, INSTALL_EXCLUDE);
	watch(s, &s->main, &kube_networkpolicies, INSTALL_POLICY);
	if (*o->webhook_deployment) {
		watch(s, &s->main, &kube_deployments, o->webhook_deployment);
		watch(s, &s->main, &kube_networkpolicies, INSTALL_WEBHOOK_POLICY);
	}
	watch(s, &s->main, &kube_serviceaccounts, o->speaker_service_account);
	watch(s, &s->main, &kube_clusterrolebindings, INSTALL_FRR);
	if (o->deploy_podmonitors) {
		watch(s, &s->main, &render_pod_monitors, "controller");
		watch(s, &s->main, &render_pod_monitors, RENDER_SPEAKER);
	}
	if (o->deploy_servicemonitors) {
		watch(s, &s->main, &kube_services, "controller-monitor-service");
		watch(s, &s->main, &kube_services, "speaker-monitor-service");
		if (*o->webhook_deployment)
			watch(s, &s->main, &kube_services, "webhook-monitor-service");
		watch(s, &s->main, &render_service_monitors, "controller-monitor");
		watch(s, &s->main, &render_service_monitors, "speaker-monitor");
	}
	watch(s, &s->canary, &kube_services, RENDER_CANARY);
	watch(s, &s->canary, &kube_daemonsets, RENDER_CANARY);
	watch(s, &s->canary, &kube_networkpolicies, RENDER_CANARY);
	s->pods = kube_informer_new(s->spec.client, &pods);
	s->frr_crd = kube_informer_new(s->spec.client, &frr);
}

/* Stores the error of a part, or clears the error if `text` is NULL. */
static void set_failure(struct install_part *part, const char *text)
{
	part->forbidden = false;
	free(part->failure);
	part->failure = text ? xstrdup(text) : NULL;
}

static void fail(struct speakers *s, const char *text, bool forbidden)
{
	if (!s->main.failure || strcmp(s->main.failure, text) != 0)
		log_error("failed to reconcile speakers", "error", text, NULL);
	set_failure(&s->main, text);
	s->main.forbidden = forbidden;
}

/* Reports whether the informer has synced. Stores the error of an unsynced informer, if any. */
static bool check_synced(struct speakers *s, const struct kube_informer *informer)
{
	const char *error = kube_informer_error(informer);

	if (kube_informer_is_synced(informer))
		return true;
	if (error)
		fail(s, error, kube_informer_is_forbidden(informer));
	return false;
}

/*
 * Returns whether the BGP passwords have been copied to the speakers' Secret. Speakers that start
 * without the passwords would drop their BGP sessions.
 */
static bool has_passwords(struct speakers *s)
{
	const char *problem = password_sync_error(s->spec.passwords);

	if (password_sync_is_done(s->spec.passwords))
		return true;
	if (*problem)
		fail(s, problem, password_sync_is_forbidden(s->spec.passwords));
	return false;
}

/* The PodMonitor and ServiceMonitor CRDs may be missing, which must not block other objects. */
static bool is_required(const struct install_object *o)
{
	return o->resource != &render_pod_monitors && o->resource != &render_service_monitors;
}

bool speakers_cannot_list(const struct speakers *s)
{
	for (size_t i = 0; i < s->main.plan.n_objects; i++)
		if (is_required(&s->main.plan.objects[i]) &&
		    kube_informer_cannot_sync(s->main.informers[i]))
			return true;
	return kube_informer_cannot_sync(s->pods) || settings_cannot_list(s->spec.settings) ||
	       password_sync_cannot_list(s->spec.passwords);
}

/* Returns whether the required informers have synced. */
static bool is_synced(struct speakers *s)
{
	const char *missing;

	for (size_t i = 0; i < s->main.plan.n_objects; i++)
		if (is_required(&s->main.plan.objects[i]) && !check_synced(s, s->main.informers[i]))
			return false;
	if (!check_synced(s, s->pods) || !has_passwords(s))
		return false;
	missing = install_missing_rbac(
		&s->main.plan); /* The manifests may be only partially applied. */
	if (missing)
		fail(s, missing, false);
	return !missing;
}

/* ---- planner inputs ---- */

static usec_t stall_time(const struct speakers *s)
{
	return s->progress_at + s->spec.options->progress_deadline_s * USEC_PER_SEC;
}

static void refresh_rollout(struct speakers *s, usec_t now)
{
	struct rollout r;

	rollout_read(install_live(&s->main.plan, &kube_daemonsets, RENDER_SPEAKER), &r);
	if (!s->progress_at || rollout_has_advanced(&s->progress, &r)) {
		s->progress_at = now;
		s->progress = r;
	}
	s->main.plan.rollout = r;
	s->main.plan.stalled = !rollout_is_done(&r) && now >= stall_time(s);
}

static void refresh_objects(struct speakers *s, struct install_part *part)
{
	const struct setting *set = settings_find(s->spec.settings);

	part->plan.crds_attempted = crds_were_attempted(s->spec.crds);
	part->plan.metallb = set ? set->metallb : NULL;
	for (size_t i = 0; i < part->plan.n_objects; i++) {
		struct install_object *o = &part->plan.objects[i];

		o->synced = kube_informer_is_synced(part->informers[i]);
		o->live = kube_store_find_ns(kube_informer_store(part->informers[i]),
					     o->resource->namespaced ? s->spec.ns : NULL, o->name);
	}
}

/* Refreshes the plan's inputs from the caches. The caller frees *pods after using the plan. */
static void refresh_inputs(struct speakers *s, const struct speaker_pod ***pods, usec_t now)
{
	const struct kube_store *store = kube_informer_store(s->pods);
	size_t pos = 0;

	refresh_objects(s, &s->main);
	refresh_rollout(s, now);
	s->main.plan.n_pods = kube_store_count(store);
	*pods = xcalloc(s->main.plan.n_pods + 1, sizeof(**pods));
	for (size_t i = 0; i < s->main.plan.n_pods; i++)
		(*pods)[i] = kube_store_next(store, &pos, NULL);
	s->main.plan.pods = *pods;
}

/* ---- status ---- */

static void emit_status_event(struct speakers *s, const struct metallb *m,
			      const struct install_status *st)
{
	struct kube_event_object object = {
		.resource = &kube_metallbs,
		.ns = m->obj.meta.namespace,
		.name = m->obj.meta.name,
		.uid = m->obj.meta.uid,
	};

	if (s->last_event_reason && strcmp(s->last_event_reason, st->reason) == 0)
		return;
	free(s->last_event_reason);
	s->last_event_reason = xstrdup(st->reason);
	kube_recorder_event(s->spec.recorder, &object,
			    st->state == INSTALL_DEGRADED ? "Warning" : "Normal", st->reason,
			    buf_str(&st->message));
}

/* Returns the reason why the canary cannot be installed (borrowed), or NULL. */
static const char *canary_error(const struct speakers *s)
{
	for (size_t i = 0; i < s->canary.plan.n_objects; i++)
		if (!kube_informer_is_synced(s->canary.informers[i]))
			return kube_informer_error(s->canary.informers[i]);
	return s->canary.failure;
}

/* Returns a problem that does not affect the speakers' availability, or "". The caller frees it. */
static char *note(const struct speakers *s, const struct setting *set)
{
	if (*crds_error(s->spec.crds))
		return xstrdup(crds_error(s->spec.crds));
	if (set->metallb->node_checks && canary_error(s))
		return xasprintf("failed to install the canary: %s", canary_error(s));
	return xstrdup(set->has_image ? "spec.image is ignored: speakers use the operator's image"
				      : "");
}

static bool lacks_frr(const struct speakers *s, const struct metallb *m)
{
	const char *backend = render_backend(m, s->spec.options->bgp_type);

	return strncmp(backend, "frr-k8s", strlen("frr-k8s")) == 0 &&
	       kube_informer_is_synced(s->frr_crd) &&
	       kube_store_count(kube_informer_store(s->frr_crd)) == 0;
}

static void evaluate_status(struct speakers *s, const struct setting *set,
			    struct install_status *st)
{
	struct install_plan *p = &s->main.plan;
	const char *failure = s->main.failure ? s->main.failure : "";
	_cleanup_free_ char *text = note(s, set);

	install_evaluate(
		&(struct install_observed){
			.invalid = p->invalid ? p->invalid : "",
			.failure = failure,
			.forbidden = s->main.forbidden,
			.rollout = p->rollout,
			.pods = p->pods,
			.n_pods = p->n_pods,
			.stalled = p->stalled,
			.image = install_image_of(install_live(p, &kube_daemonsets, RENDER_SPEAKER),
						  RENDER_SPEAKER),
			.frr_missing = lacks_frr(s, set->metallb),
			.note = text,
		},
		st);
	emit_status_event(s, set->metallb, st);
}

static const struct setting *setting_of(const struct speakers *s, const char *name)
{
	/* NOLINTNEXTLINE(clang-analyzer-core.NullDereference): `s` is never NULL */
	return kube_store_find_ns(settings_store(s->spec.settings), s->spec.ns, name);
}

static void next_status(struct speakers *s, const char *name, usec_t now,
			struct write_request *step)
{
	const struct setting *set = setting_of(s, name);
	struct install_extra_conditions extra_conditions = {0};
	struct install_status st;

	if (!set)
		return;
	if (set == settings_find(s->spec.settings)) {
		s->spec.extra_conditions(s->spec.user, &extra_conditions);
		evaluate_status(s, set, &st);
	} else {
		install_evaluate(&(struct install_observed){.wrong_name = set->name, .note = ""},
				 &st);
	}
	if (install_patch(set->metallb, &st, &extra_conditions, clock_wall(), &step->body)) {
		if (now < s->status_at) {
			step->requeue_at = s->status_at;
		} else {
			s->status_at = now + STATUS_INTERVAL;
			step->verb = WRITER_MERGE_PATCH;
			step->ref = (struct kube_ref){&kube_metallbs, s->spec.ns, name, "status"};
		}
	}
	buf_fini(&st.message);
}

/* ---- reconciliation ---- */

static void enqueue_statuses(struct speakers *s)
{
	const struct kube_store *store = settings_store(s->spec.settings);
	const struct setting *set;
	size_t pos = 0;

	while ((set = kube_store_next(store, &pos, NULL)))
		writer_enqueue(s->writer, set->name);
}

static void next_step(struct speakers *s, usec_t now, struct write_request *step)
{
	if (is_synced(s) && !install_plan_next(&s->main.plan, now, step))
		set_failure(&s->main, NULL);
	if (!rollout_is_done(&s->main.plan.rollout) && !s->main.plan.stalled &&
	    stall_time(s) < step->requeue_at)
		step->requeue_at = stall_time(s);
	enqueue_statuses(s);
}

static void next_canary_step(struct speakers *s, struct write_request *step)
{
	refresh_objects(s, &s->canary);
	if (!install_plan_next_canary(&s->canary.plan, step))
		set_failure(&s->canary, NULL);
	enqueue_statuses(s);
}

/* Returns the part that has this queue key, or NULL for the name of a MetalLB resource. */
static struct install_part *part_of(struct speakers *s, const char *key)
{
	if (strcmp(key, INSTALL_KEY) == 0)
		return &s->main;
	return strcmp(key, CANARY_KEY) == 0 ? &s->canary : NULL;
}

static void next_request(void *user, const char *key, usec_t now, struct write_request *step)
{
	struct speakers *s = user;
	_cleanup_free_ const struct speaker_pod **pods = NULL;

	if (!settings_are_synced(s->spec.settings))
		return; /* speakers_enqueue() is called once the settings have synced. */
	refresh_inputs(s, &pods, now);
	if (strcmp(key, INSTALL_KEY) == 0)
		next_step(s, now, step);
	else if (strcmp(key, CANARY_KEY) == 0)
		next_canary_step(s, step);
	else
		next_status(s, key, now, step);
}

static void done(void *user, const char *key, enum write_verb verb,
		 const struct kube_result *result)
{
	struct install_part *part = part_of(user, key);

	if (!part)
		return;
	install_plan_done(&part->plan, result, clock_now());
	if (!result->ok && result->status != 404 && result->status != 409 &&
	    !(result->status == 422 && verb == WRITER_JSON_PATCH)) {
		set_failure(part, result->message); /* already logged by the API writer */
		part->forbidden = result->status == 403;
	}
}

static const char *version(void *user, const char *key)
{
	struct speakers *s = user;
	struct install_part *part = part_of(s, key);
	const struct setting *set;

	if (part) {
		refresh_objects(s, part);
		return install_plan_version(&part->plan);
	}
	set = setting_of(s, key);
	return set ? set->metallb->obj.meta.resource_version : "";
}

struct speakers *speakers_new(const struct speakers_spec *spec)
{
	struct speakers *s = xcalloc(1, sizeof(*s));
	struct writer_spec writer_spec = {
		.failure_message = "request failed, retrying",
		.next = next_request,
		.done = done,
		.version = version,
		.user = s,
		.may_write = spec->may_write,
		.may_write_user = spec->user,
		.debounce = DEBOUNCE_DELAY,
		.retry_max = RETRY_MAX,
	};

	s->spec = *spec;
	s->main.plan = s->canary.plan = (struct install_plan){
		.ns = spec->ns,
		.version = metallb_version,
		.options = spec->options,
	};
	s->writer = writer_new(spec->client, &writer_spec);
	watch_all(s);
	return s;
}

static void part_fini(struct install_part *part)
{
	for (size_t i = 0; i < part->plan.n_objects; i++)
		kube_informer_free(part->informers[i]);
	install_plan_fini(&part->plan);
	free(part->failure);
}

struct speakers *speakers_free(struct speakers *s)
{
	if (!s)
		return NULL;
	writer_free(s->writer);
	part_fini(&s->main);
	part_fini(&s->canary);
	kube_informer_free(s->pods);
	kube_informer_free(s->frr_crd);
	free(s->last_event_reason);
	free(s);
	return NULL;
}
