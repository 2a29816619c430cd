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

#define DEBOUNCE_DELAY  (50 * USEC_PER_MSEC) /* batches pod updates */
#define STATUS_INTERVAL (1 * USEC_PER_SEC)
#define RETRY_MAX       (30 * USEC_PER_SEC)

/* The queue keys of the tasks. Other keys are MetalLB resource names, which have no spaces. */
static const char *const task_keys[TASK_COUNT] = {
	[TASK_SPEAKERS] = "speaker installation",
	[TASK_POLICY] = "operator NetworkPolicy",
	[TASK_WEBHOOK_POLICY] = "webhook server NetworkPolicy",
	[TASK_MONITORS] = "Prometheus monitors",
	[TASK_OPERATOR] = "operator Deployment",
	[TASK_WEBHOOK_SERVER] = "webhook server Deployment",
	[TASK_CANARY] = "canary installation",
};

/* The last error of an unfinished task. */
struct failure {
	char *text;     /* NULL if there is none */
	bool forbidden; /* by RBAC */
	bool conflict;  /* normally ends with the next attempt */
};

struct speakers {
	struct speakers_spec spec;
	struct install_plan plan;
	struct kube_informer *informers[INSTALL_OBJECTS_MAX]; /* parallel to plan.objects */
	struct failure failures[TASK_COUNT];
	struct kube_informer *pods;    /* stores struct speaker_pod */
	struct kube_informer *frr_crd; /* detects whether the frr-k8s CRD exists */
	struct writer *writer;         /* keys: those of the tasks, and MetalLB resource names */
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
	for (size_t i = 0; i < TASK_COUNT; i++)
		writer_enqueue(s->writer, task_keys[i]);
}

static void on_cache_event(void *user)
{
	speakers_enqueue(user);
}

/* ---- watches ---- */

static void watch(struct speakers *s, const struct kube_resource *resource, const char *name)
{
	size_t i = s->plan.n_objects;
	struct kube_informer_spec spec = {
		.sources = {{resource, kube_decode_json}},
		.n_sources = 1,
		.ns = resource->namespaced ? s->spec.ns : NULL,
		.name = name,
		.free_value = kube_free_json,
		.on_any = on_cache_event,
		.user = s,
	};

	install_plan_add(&s->plan, resource, name);
	s->informers[i] = kube_informer_new(s->spec.client, &spec);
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

	watch(s, &kube_deployments, o->deployment);
	watch(s, &kube_daemonsets, RENDER_SPEAKER);
	watch(s, &kube_configmaps, INSTALL_EXCLUDE);
	watch(s, &kube_networkpolicies, INSTALL_POLICY);
	if (*o->webhook_deployment) {
		watch(s, &kube_deployments, o->webhook_deployment);
		watch(s, &kube_networkpolicies, INSTALL_WEBHOOK_POLICY);
	}
	watch(s, &kube_serviceaccounts, o->speaker_service_account);
	watch(s, &kube_clusterrolebindings, INSTALL_FRR);
	if (o->deploy_podmonitors) {
		watch(s, &render_pod_monitors, "controller");
		watch(s, &render_pod_monitors, RENDER_SPEAKER);
	}
	if (o->deploy_servicemonitors) {
		watch(s, &kube_services, "controller-monitor-service");
		watch(s, &kube_services, "speaker-monitor-service");
		if (*o->webhook_deployment)
			watch(s, &kube_services, "webhook-monitor-service");
		watch(s, &render_service_monitors, "controller-monitor");
		watch(s, &render_service_monitors, "speaker-monitor");
	}
	watch(s, &kube_services, RENDER_CANARY);
	watch(s, &kube_daemonsets, RENDER_CANARY);
	watch(s, &kube_networkpolicies, RENDER_CANARY);
	s->pods = kube_informer_new(s->spec.client, &pods);
	s->frr_crd = kube_informer_new(s->spec.client, &frr);
}

/* Stores the error of a task, or clears the error if `text` is NULL. */
static void set_failure(struct failure *f, const char *text, bool forbidden)
{
	free(f->text);
	*f = (struct failure){.text = text ? xstrdup(text) : NULL, .forbidden = forbidden};
}

static void fail(struct speakers *s, const char *text, bool forbidden)
{
	struct failure *f = &s->failures[TASK_SPEAKERS];

	if (!f->text || strcmp(f->text, text) != 0)
		log_error("failed to reconcile speakers", "error", text, NULL);
	set_failure(f, text, forbidden);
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

/* Neither the canary nor a missing PodMonitor or ServiceMonitor CRD may block other objects. */
static bool is_required(const struct install_object *o)
{
	return o->task != TASK_CANARY && o->resource != &render_pod_monitors &&
	       o->resource != &render_service_monitors;
}

bool speakers_cannot_list(const struct speakers *s)
{
	for (size_t i = 0; i < s->plan.n_objects; i++)
		if (is_required(&s->plan.objects[i]) && kube_informer_cannot_sync(s->informers[i]))
			return true;
	return kube_informer_cannot_sync(s->pods) || settings_cannot_list(s->spec.settings) ||
	       password_sync_cannot_list(s->spec.passwords);
}

/* Returns whether the required informers have synced, and the task's prerequisites exist. */
static bool can_run(struct speakers *s, enum install_task_id task)
{
	const char *missing;

	for (size_t i = 0; i < s->plan.n_objects; i++)
		if (is_required(&s->plan.objects[i]) && !check_synced(s, s->informers[i]))
			return false;
	if (task != TASK_SPEAKERS)
		return true;
	if (!check_synced(s, s->pods) || !has_passwords(s))
		return false;
	missing = install_missing_rbac(&s->plan); /* The manifests may be only partially applied. */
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

	rollout_read(install_live(&s->plan, &kube_daemonsets, RENDER_SPEAKER), &r);
	if (!s->progress_at || rollout_has_advanced(&s->progress, &r)) {
		s->progress_at = now;
		s->progress = r;
	}
	s->plan.rollout = r;
	s->plan.stalled = !rollout_is_done(&r) && now >= stall_time(s);
}

static void refresh_objects(struct speakers *s)
{
	s->plan.crds_attempted = crds_were_attempted(s->spec.crds);
	s->plan.metallb = settings_metallb(s->spec.settings);
	for (size_t i = 0; i < s->plan.n_objects; i++) {
		struct install_object *o = &s->plan.objects[i];

		o->synced = kube_informer_is_synced(s->informers[i]);
		o->live = kube_store_find_ns(kube_informer_store(s->informers[i]),
					     o->resource->namespaced ? s->spec.ns : NULL, o->name);
	}
}

/* Refreshes the plan's inputs from the caches. The list of pods is allocated in `a`. */
static void refresh_inputs(struct speakers *s, struct arena *a, usec_t now)
{
	refresh_objects(s);
	refresh_rollout(s, now);
	s->plan.pods = kube_store_list(kube_informer_store(s->pods), a, &s->plan.n_pods);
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

/* Returns why the task cannot finish, or NULL. The caller frees the text. */
static char *task_error(const struct speakers *s, enum install_task_id task, usec_t now)
{
	const struct install_task *t = &s->plan.tasks[task];
	const struct failure *f = &s->failures[task];
	bool overdue = t->deadline && now >= t->deadline;

	if (f->text && (overdue || !f->conflict))
		return xstrdup(f->text);
	if (!overdue)
		return NULL;
	return xasprintf("%s %s does not reach its desired state; check whether an admission "
			 "policy or another controller reverts the operator's changes",
			 t->resource->kind, t->name);
}

/* Returns why the canary cannot be installed, or NULL. The caller frees the text. */
static char *canary_error(const struct speakers *s, usec_t now)
{
	for (size_t i = 0; s->plan.metallb->node_checks && i < s->plan.n_objects; i++) {
		const struct install_object *o = &s->plan.objects[i];
		const char *error = kube_informer_error(s->informers[i]);

		if (o->task == TASK_CANARY && !o->synced && error)
			return xstrdup(error);
	}
	return task_error(s, TASK_CANARY, now);
}

/* Returns a problem that does not affect the speakers' availability (borrowed), or "". */
static const char *note(const struct speakers *s, const struct setting *set)
{
	if (*crds_error(s->spec.crds))
		return crds_error(s->spec.crds);
	return set->has_image ? "spec.image is ignored: speakers use the operator's image" : "";
}

static bool lacks_frr(const struct speakers *s, const struct metallb *m)
{
	const char *backend = render_backend(m, s->spec.options->bgp_type);

	return strncmp(backend, "frr-k8s", strlen("frr-k8s")) == 0 &&
	       kube_informer_is_synced(s->frr_crd) &&
	       kube_store_count(kube_informer_store(s->frr_crd)) == 0;
}

static bool has_synced(const struct speakers *s)
{
	for (size_t i = 0; i < s->plan.n_objects; i++)
		if (is_required(&s->plan.objects[i]) && !s->plan.objects[i].synced)
			return false;
	return kube_informer_is_synced(s->pods);
}

/*
 * Evaluates the installation. Returns false if the previous status must remain. That is the case
 * while a new leader has yet to list the workloads, unless the result is Degraded, and while the
 * workloads are available but a task has neither finished nor failed.
 */
static bool evaluate_status(struct speakers *s, const struct setting *set, usec_t now,
			    struct install_status *st)
{
	struct install_plan *p = &s->plan;
	_cleanup_free_ char *failure = NULL;
	_cleanup_free_ char *canary = canary_error(s, now);
	bool forbidden = false, finished = canary || install_task_is_finished(p, TASK_CANARY);

	for (enum install_task_id task = 0; task < TASK_CANARY && !failure; task++) {
		failure = task_error(s, task, now);
		forbidden = s->failures[task].forbidden;
		finished &= install_task_is_finished(p, task);
	}
	install_evaluate(
		&(struct install_observed){
			.invalid = p->invalid ? p->invalid : "",
			.failure = failure ? failure : "",
			.forbidden = forbidden,
			.canary_failure = canary,
			.rollout = p->rollout,
			.deployments = {install_live(p, &kube_deployments, p->options->deployment),
					install_live(p, &kube_deployments,
						     p->options->webhook_deployment)},
			.pods = p->pods,
			.n_pods = p->n_pods,
			.stalled = p->stalled,
			.image = install_image_of(install_live(p, &kube_daemonsets, RENDER_SPEAKER),
						  RENDER_SPEAKER),
			.frr_missing = lacks_frr(s, set->metallb),
			.note = note(s, set),
		},
		st);
	if ((st->state != INSTALL_DEGRADED && !has_synced(s)) ||
	    (st->state == INSTALL_AVAILABLE && !finished))
		return false;
	emit_status_event(s, set->metallb, st);
	return true;
}

/* Returns when the next task becomes overdue, or USEC_NEVER. */
static usec_t next_deadline(const struct install_plan *p, usec_t now)
{
	usec_t next = USEC_NEVER;

	for (size_t i = 0; i < TASK_COUNT; i++)
		if (p->tasks[i].deadline > now && p->tasks[i].deadline < next)
			next = p->tasks[i].deadline;
	return next;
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
	bool is_known = true;

	if (!set)
		return;
	if (set == settings_find(s->spec.settings)) {
		s->spec.extra_conditions(s->spec.user, &extra_conditions);
		is_known = evaluate_status(s, set, now, &st);
		step->requeue_at = next_deadline(&s->plan, now);
	} else {
		install_evaluate(&(struct install_observed){.wrong_name = name, .note = ""}, &st);
	}
	if (is_known &&
	    install_patch(set->metallb, &st, &extra_conditions, clock_wall(), &step->body)) {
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
		writer_enqueue(s->writer, set->metallb->obj.meta.name);
}

static void next_step(struct speakers *s, enum install_task_id task, usec_t now,
		      struct write_request *step)
{
	if (can_run(s, task) && !install_plan_next(&s->plan, task, now, step))
		set_failure(&s->failures[task], NULL, false);
	if (!rollout_is_done(&s->plan.rollout) && !s->plan.stalled &&
	    stall_time(s) < step->requeue_at)
		step->requeue_at = stall_time(s);
	enqueue_statuses(s);
}

/* Returns the task that has this queue key, or TASK_COUNT for the name of a MetalLB resource. */
static enum install_task_id task_of(const char *key)
{
	enum install_task_id task = 0;

	while (task < TASK_COUNT && strcmp(key, task_keys[task]) != 0)
		task++;
	return task;
}

static void next_request(void *user, const char *key, usec_t now, struct write_request *step)
{
	struct speakers *s = user;
	enum install_task_id task = task_of(key);
	_cleanup_(arena_freep) struct arena *a = arena_new();

	if (!settings_are_synced(s->spec.settings))
		return; /* speakers_enqueue() is called once the settings have synced. */
	refresh_inputs(s, a, now);
	if (task != TASK_COUNT)
		next_step(s, task, now, step);
	else
		next_status(s, key, now, step);
}

static void done(void *user, const char *key, enum write_verb verb,
		 const struct kube_result *result)
{
	struct speakers *s = user;
	enum install_task_id task = task_of(key);

	if (task == TASK_COUNT)
		return;
	install_plan_done(&s->plan, task, result, clock_now());
	if (result->ok)
		return;
	/* The API writer logs the error. */
	set_failure(&s->failures[task], result->message, kube_result_lacks_permission(result));
	s->failures[task].conflict = result->status == 404 || result->status == 409 ||
				     (result->status == 422 && verb == WRITER_JSON_PATCH);
}

static const char *version(void *user, const char *key)
{
	struct speakers *s = user;
	enum install_task_id task = task_of(key);
	const struct setting *set;

	if (task != TASK_COUNT) {
		refresh_objects(s);
		return install_plan_version(&s->plan, task);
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
		.may_discard = true,
		.debounce = DEBOUNCE_DELAY,
		.retry_max = RETRY_MAX,
	};

	s->spec = *spec;
	s->plan = (struct install_plan){
		.ns = spec->ns,
		.version = metallb_version,
		.options = spec->options,
	};
	s->writer = writer_new(spec->client, &writer_spec);
	watch_all(s);
	return s;
}

struct speakers *speakers_free(struct speakers *s)
{
	if (!s)
		return NULL;
	writer_free(s->writer);
	for (size_t i = 0; i < s->plan.n_objects; i++)
		kube_informer_free(s->informers[i]);
	for (size_t i = 0; i < TASK_COUNT; i++)
		free(s->failures[i].text);
	install_plan_fini(&s->plan);
	kube_informer_free(s->pods);
	kube_informer_free(s->frr_crd);
	free(s->last_event_reason);
	free(s);
	return NULL;
}
