/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Plans the API requests ("steps") that install and update the speakers. The steps of a task run
 * one at a time in dependency order, each planned from the result of the previous step. Updates of
 * rendered objects use the cached resourceVersion as a precondition.
 */
#include "operator/install/install_plan.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "metallb/hash.h"
#include "metallb/json.h"
#include "metallb/keys.h"
#include "metallb/strs.h"
#include "metallb/xalloc.h"
#include "operator/webhook/admission/admit.h"

void install_plan_fini(struct install_plan *p)
{
	free(p->invalid);
	free(p->image);
	free(p->pull_secrets);
	free(p->own_image);
	free(p->uid);
}

/* ---- watched objects ---- */

static enum install_task_id task_of(const struct install_plan *p, const struct install_object *o)
{
	if (o->resource == &kube_deployments)
		return str_eq(o->name, p->options->deployment) ? TASK_OPERATOR
							       : TASK_WEBHOOK_SERVER;
	if (str_eq(o->name, RENDER_CANARY))
		return TASK_CANARY;
	if (o->resource == &kube_networkpolicies)
		return str_eq(o->name, INSTALL_POLICY) ? TASK_POLICY : TASK_WEBHOOK_POLICY;
	if (o->resource == &kube_services || o->resource == &render_pod_monitors ||
	    o->resource == &render_service_monitors)
		return TASK_MONITORS;
	return TASK_SPEAKERS;
}

struct install_object *install_plan_add(struct install_plan *p,
					const struct kube_resource *resource, const char *name)
{
	struct install_object *o = &p->objects[p->n_objects++];

	o->resource = resource;
	o->name = name;
	o->task = task_of(p, o);
	return o;
}

static struct install_object *find(struct install_plan *p, const struct kube_resource *resource,
				   const char *name)
{
	for (size_t i = 0; i < p->n_objects; i++)
		if (p->objects[i].resource == resource && strcmp(p->objects[i].name, name) == 0)
			return &p->objects[i];
	return NULL;
}

struct json_object *install_live(struct install_plan *p, const struct kube_resource *resource,
				 const char *name)
{
	struct install_object *o = find(p, resource, name);

	return o ? o->live : NULL;
}

/*
 * Reports whether the live INSTALL_POLICY (may be NULL) is the administrator's. MetalLB's optional
 * policy has the same name, and may be all that lets the operator reach the API server. The
 * operator's own version has no egress rules.
 */
static bool is_foreign_policy(struct json_object *live)
{
	return live &&
	       (!*render_annotation(live, RENDER_CHECKSUM) || json_at(live, "spec", "egress"));
}

bool install_is_unmanaged(const struct install_object *o)
{
	return render_is_unmanaged(o->live) ||
	       (o->task == TASK_POLICY && is_foreign_policy(o->live));
}

static const char *image_in(struct json_object *pod_spec, const char *container)
{
	json_object *list = kube_json_get(pod_spec, "containers");

	return kube_json_str(json_find(list, "name", container), "image");
}

const char *install_image_of(struct json_object *workload, const char *container)
{
	return image_in(render_pod_spec(workload), container);
}

/* ---- building API requests ---- */

bool install_step(struct install_plan *p, struct write_request *step, enum write_verb verb,
		  const struct kube_resource *resource, const char *name, const char *log_message)
{
	step->verb = verb;
	step->ref = (struct kube_ref){resource, resource->namespaced ? p->ns : NULL, name, NULL};
	step->manager = OPERATOR_MANAGER;
	step->force = true;
	step->log_message = log_message;
	p->task->resource = resource;
	p->task->name = name ? name : "";
	p->task->on_response = NULL;
	return true;
}

void install_plan_done(struct install_plan *p, enum install_task_id task,
		       const struct kube_result *result, usec_t now)
{
	p->task = &p->tasks[task];
	if (p->task->on_response)
		p->task->on_response(p, result, now);
}

const char *install_plan_version(struct install_plan *p, enum install_task_id task)
{
	const struct install_task *t = &p->tasks[task];
	struct install_object *o = find(p, t->resource, t->name);

	if (t->resource == &kube_metallbs)
		return p->metallb ? p->metallb->obj.meta.resource_version : "";
	return o ? kube_meta_str(o->live, "resourceVersion") : NULL;
}

bool install_annotate(struct install_plan *p, struct write_request *step,
		      const struct kube_resource *resource, const char *name, const char *key,
		      const char *value)
{
	struct json_object *live = install_live(p, resource, name);

	if (!live || str_eq(render_annotation(live, key), value))
		return false;
	json_write(&step->body, "{'metadata':{'annotations':{%s:%s}}}", key, value);
	return install_step(p, step, WRITER_MERGE_PATCH, resource, name, NULL);
}

/* ---- the operator's pod ---- */

static void on_pod(struct install_plan *p, const struct kube_result *result, usec_t now)
{
	struct json_object *spec = kube_json_get(result->body, "spec");
	struct json_object *secrets = kube_json_get(spec, "imagePullSecrets");

	(void)now;
	if (!result->ok || p->image) /* Another task may have been faster. */
		return;
	p->own_image = xstrdup(image_in(spec, RENDER_CONTAINER));
	p->image = xstrdup(*p->options->speaker_image ? p->options->speaker_image : p->own_image);
	p->pull_secrets = xstrdup(secrets ? render_text(secrets) : "");
}

static bool fetch_own_pod(struct install_plan *p, struct write_request *step)
{
	const struct operator_options *o = p->options;

	if (p->image)
		return false;
	if (!*o->pod_name && *o->speaker_image) {
		p->image = xstrdup(o->speaker_image);
		p->pull_secrets = xstrdup("");
		return false;
	}
	install_step(p, step, WRITER_GET, &kube_pods, o->pod_name, NULL);
	p->task->on_response = on_pod;
	return true;
}

/* ---- applying rendered objects ---- */

/* Identifies one revision of an object. Ignores the status if the kind has a generation. */
static uint64_t fingerprint(struct json_object *o)
{
	uint64_t generation = (uint64_t)json_int_at(o, "metadata", "generation");
	uint64_t hash = hash_text(HASH_START + generation, kube_meta_str(o, "uid"));

	return generation > 0 ? hash : hash_text(hash, kube_meta_str(o, "resourceVersion"));
}

static void record_write(struct install_plan *p, const struct kube_result *result, bool replaced)
{
	struct install_object *o = find(p, p->task->resource, p->task->name);

	if (!result->ok)
		return;
	o->written = fingerprint(result->body);
	o->was_replaced = replaced;
}

static void on_applied(struct install_plan *p, const struct kube_result *result, usec_t now)
{
	(void)now;
	record_write(p, result, false);
}

static void on_replaced(struct install_plan *p, const struct kube_result *result, usec_t now)
{
	(void)now;
	record_write(p, result, true);
}

static bool apply(struct install_plan *p, struct write_request *step,
		  const struct install_object *o, struct json_object *desired)
{
	struct json_object *meta = kube_json_get(desired, "metadata");
	const char *version = kube_meta_str(o->live, "resourceVersion");

	step->state_hash = hash_text(HASH_START, render_text(desired));
	if (*version)
		json_set(meta, "{'resourceVersion':%s}", version);
	buf_add_str(&step->body, render_text(desired));
	json_object_object_del(meta, "resourceVersion");
	install_step(p, step, WRITER_APPLY, o->resource, o->name,
		     o->live ? "updating" : "creating");
	p->task->on_response = on_applied;
	return true;
}

/*
 * Reports whether the object is what the API server returned for the desired state. Any difference
 * is then normalization, such as "0.5" to "500m", or the work of a mutating admission policy.
 */
static bool is_as_written(const struct install_object *o, const struct render_object *desired)
{
	return strcmp(render_annotation(o->live, RENDER_CHECKSUM), desired->checksum) == 0 &&
	       fingerprint(o->live) == o->written;
}

static bool needs_apply(const struct install_object *o, const struct render_object *desired)
{
	return !render_is_applied(desired, o->live) && !is_as_written(o, desired);
}

static bool reconcile_object(struct install_plan *p, struct write_request *step,
			     const struct render_object *desired)
{
	struct install_object *o = find(p, desired->resource, desired->name);

	if (!o || &p->tasks[o->task] != p->task || !o->synced || install_is_unmanaged(o))
		return false;
	if (needs_apply(o, desired))
		return apply(p, step, o, desired->json);
	if (!render_has_additions(desired, o->live) ||
	    (o->was_replaced && is_as_written(o, desired)))
		return false;
	render_replace(desired, o->live, &step->body);
	step->state_hash = hash_text(HASH_START, desired->checksum);
	install_step(p, step, WRITER_JSON_PATCH, o->resource, o->name,
		     "reverting manual additions");
	p->task->on_response = on_replaced;
	return true;
}

/*
 * MetalLB serves the webhooks in its controller, so a policy that was written for MetalLB does not
 * select the webhook server. Like those pods, their policy does not depend on the MetalLB resource.
 */
static bool reconcile_webhook_policy(struct install_plan *p, struct write_request *step)
{
	struct json_object *source = install_live(p, &kube_networkpolicies, INSTALL_POLICY);
	const struct install_object *o = find(p, &kube_networkpolicies, INSTALL_WEBHOOK_POLICY);
	_cleanup_(rendered_fini) struct rendered_objects r = {0};

	if (!o)
		return false;
	if (p->options->disable_network_policies || !is_foreign_policy(source))
		return install_delete(p, step, o);
	render_webhook_policy(source, p->ns, &r);
	return reconcile_object(p, step, &r.items[0]);
}

/* ---- the operator's Deployments ---- */

/*
 * Applying the overrides replaces the leader, so the Deployment itself records the write.
 * Otherwise, each new leader would repeat the write, and a policy that is not idempotent would turn
 * that into another rollout. Unlike in other kinds, a changed annotation always increments the
 * generation.
 */
static bool apply_overrides(struct install_plan *p, struct write_request *step,
			    struct install_object *o, const struct render_object *desired)
{
	int64_t generation = json_int_at(o->live, "metadata", "generation");
	_cleanup_free_ char *next = xasprintf("%" PRId64, generation + 1);

	if (strtoll(render_annotation(o->live, RENDER_GENERATION), NULL, 10) == generation)
		o->written = fingerprint(o->live);
	if (!needs_apply(o, desired))
		return false;
	json_set(json_at(desired->json, "metadata", "annotations"), "{%s:%s}", RENDER_GENERATION,
		 next);
	apply(p, step, o, desired->json);
	step->state_hash = hash_text(HASH_START, desired->checksum);
	return true;
}

static bool reconcile_deployment(struct install_plan *p, struct write_request *step,
				 const struct render_deployment *d)
{
	struct install_object *o = find(p, &kube_deployments, d->name);
	_cleanup_(json_putp) struct json_object *json = NULL;
	struct render_object desired;

	if (!o || !o->live || render_is_unmanaged(o->live))
		return false;
	json = render_deployment(p->metallb, d, o->live);
	if (!json)
		return false;
	if (render_restore_patch(p->metallb, d, o->live, &step->body)) {
		step->state_hash = hash_text(HASH_START, render_text(json));
		return install_step(p, step, WRITER_JSON_PATCH, o->resource, o->name,
				    "restoring overridden fields");
	}
	buf_clear(&step->body);
	desired = (struct render_object){.resource = o->resource, .name = d->name, .json = json};
	snprintf(desired.checksum, sizeof(desired.checksum), "%s",
		 render_annotation(json, RENDER_CHECKSUM));
	/* Extra list entries are not drift, because the administrator manages the Deployment. */
	return *desired.checksum ? apply_overrides(p, step, o, &desired) : apply(p, step, o, json);
}

/*
 * Reports whether this pod runs the image of its Deployment. If an admission policy rewrites the
 * images of pods, only the end of the rollout shows that.
 */
static bool runs_image_of(const struct install_plan *p, struct json_object *deployment)
{
	if (str_eq(p->own_image, install_image_of(deployment, RENDER_CONTAINER)))
		return true;
	return !deployment_is_outdated(deployment) &&
	       json_int_at(deployment, "status", "readyReplicas") > 0;
}

static void on_webhook_image(struct install_plan *p, const struct kube_result *result, usec_t now)
{
	(void)now;
	if (result->ok)
		p->webhook_images = hash_text(p->webhook_images,
					      install_image_of(result->body, RENDER_WEBHOOKS));
}

/*
 * Sets the webhook server's image to the operator's, for example after `kubectl set image`. Only an
 * operator pod that already runs the new image does this. The patch is sent only if the images
 * differ, because it makes the operator the field manager of the image, which can conflict with the
 * next server-side apply of the manifests.
 */
static bool reconcile_webhook_image(struct install_plan *p, struct write_request *step)
{
	const char *name = p->options->webhook_deployment;
	struct json_object *operator_deployment =
		install_live(p, &kube_deployments, p->options->deployment);
	struct json_object *live = install_live(p, &kube_deployments, name);
	const char *wanted = install_image_of(operator_deployment, RENDER_CONTAINER);
	const char *actual = install_image_of(live, RENDER_WEBHOOKS);
	uint64_t hash = hash_text(HASH_START, wanted);

	if (!*wanted || !*actual || strcmp(actual, wanted) == 0 || render_is_unmanaged(live) ||
	    !runs_image_of(p, operator_deployment) || p->webhook_images == hash_text(hash, actual))
		return false;
	render_image_patch(live, RENDER_WEBHOOKS, wanted, &step->body);
	step->state_hash = p->webhook_images = hash;
	install_step(p, step, WRITER_JSON_PATCH, &kube_deployments, name, "updating");
	p->task->on_response = on_webhook_image;
	return true;
}

static bool reconcile_operator(struct install_plan *p, struct write_request *step)
{
	struct render_deployment d = {p->ns, p->options->deployment, RENDER_CONTAINER, "", ""};

	return reconcile_deployment(p, step, &d);
}

static bool reconcile_webhook_server(struct install_plan *p, struct write_request *step)
{
	const struct operator_options *o = p->options;
	/* The operator's environment also applies to the webhook server. */
	struct render_deployment webhooks = {
		.ns = p->ns,
		.name = o->webhook_deployment,
		.container = RENDER_WEBHOOKS,
		.backend = o->bgp_type,
		.frrk8s_namespace = o->frrk8s_namespace,
	};

	return reconcile_deployment(p, step, &webhooks) || reconcile_webhook_image(p, step);
}

/* ---- RBAC ---- */

const char *install_missing_rbac(struct install_plan *p)
{
	if (!install_live(p, &kube_serviceaccounts, p->options->speaker_service_account))
		return "the speakers' ServiceAccount is missing: reapply metallb-c.yaml";
	if (!install_live(p, &kube_clusterrolebindings, INSTALL_FRR))
		return "the ClusterRoleBinding " INSTALL_FRR " is missing: reapply metallb-c.yaml";
	return NULL;
}

bool install_reconcile_frr(struct install_plan *p, struct write_request *step,
			   struct json_object *wanted)
{
	struct json_object *live = install_live(p, &kube_daemonsets, RENDER_SPEAKER);
	struct json_object *binding = install_live(p, &kube_clusterrolebindings, INSTALL_FRR);
	bool granted = json_length(kube_json_get(binding, "subjects")) > 0;
	/* After a backend change, each speaker deletes its FRRConfiguration before it is ready. */
	bool needed = daemonset_uses_frrk8s(wanted) || daemonset_uses_frrk8s(live) ||
		      (granted && live && !rollout_is_done(&p->rollout));

	if (!binding || needed == granted)
		return false;
	if (needed)
		json_write(&step->body,
			   "{'subjects':[{'kind':'ServiceAccount','name':%s,'namespace':%s}]}",
			   p->options->speaker_service_account, p->ns);
	else
		json_write(&step->body, "{'subjects':null}");
	return install_step(p, step, WRITER_MERGE_PATCH, &kube_clusterrolebindings, INSTALL_FRR,
			    needed ? "granting speakers access to FRRConfigurations"
				   : "revoking speakers' access to FRRConfigurations");
}

static enum render_monitors monitors_of(const struct operator_options *o)
{
	if (o->deploy_podmonitors)
		return MONITORS_POD;
	return o->deploy_servicemonitors ? MONITORS_SERVICE : MONITORS_NONE;
}

/* ---- the complete installation ---- */

static struct render_env environment(const struct install_plan *p)
{
	const struct operator_options *o = p->options;

	return (struct render_env){
		.ns = p->ns,
		.version = p->version,
		.image = p->image,
		.account = o->speaker_service_account,
		.pull_secrets = p->pull_secrets,
		.ml_secret = o->ml_secret_name,
		.log_level = o->log_level_text,
		.lb_class = o->lb_class,
		.backend = o->bgp_type,
		.frrk8s_namespace = o->frrk8s_namespace,
		.tls_min_version = o->tls_min_version,
		.tls_cipher_suites = o->tls_cipher_suites,
		.tls_curves = o->tls_curve_preferences,
		.metrics_port = o->speaker_metrics_port,
		.health_port = o->speaker_health_port,
		.ml_port = o->ml_bind_port,
		.network_policy = !o->disable_network_policies,
		.webhook_pods = *o->webhook_deployment,
		.monitors = monitors_of(o),
	};
}

/* Applies the task's rendered objects, and deletes its others. */
static bool reconcile_rendered(struct install_plan *p, enum install_task_id task,
			       struct write_request *step)
{
	struct render_env env = environment(p);
	_cleanup_(rendered_fini) struct rendered_objects r = {0};

	if (p->metallb && task == TASK_CANARY)
		render_canary(p->metallb, &env, &r);
	else if (p->metallb && (task != TASK_MONITORS || env.monitors != MONITORS_NONE))
		render_installation(p->metallb, &env, &r);
	for (size_t i = 0; i < r.n; i++) {
		if (task == TASK_SPEAKERS && r.items[i].resource == &kube_daemonsets &&
		    install_reconcile_frr(p, step, r.items[i].json))
			return true;
		if (reconcile_object(p, step, &r.items[i]))
			return true;
	}
	return install_prune(p, step, &r) ||
	       (task == TASK_MONITORS && install_prune_monitors(p, step));
}

char *install_validate(const struct metallb *m, const struct operator_options *options)
{
	struct admit_snapshot snapshot = {
		.ns = m->obj.meta.namespace,
		.frrk8s_namespace_known = *options->frrk8s_namespace,
	};
	struct admit_result res = {.allowed = true};
	char *errors;

	admit_check_metallb(&snapshot, m, false, &res);
	errors = res.allowed ? NULL : xstrdup(buf_str(&res.message));
	admit_result_fini(&res);
	return errors;
}

static void validate_resource(struct install_plan *p)
{
	free(p->invalid);
	p->invalid = p->metallb ? install_validate(p->metallb, p->options) : NULL;
}

/* Cancels the withdrawal if the resource is re-created before the speakers are deleted. */
static bool cancel_removal(struct install_plan *p, struct write_request *step)
{
	struct json_object *live = install_live(p, &kube_daemonsets, RENDER_SPEAKER);

	return strcmp(render_annotation(live, ANNOTATION_WITHDRAW), INSTALL_REMOVAL) == 0 &&
	       install_annotate(p, step, &kube_daemonsets, RENDER_SPEAKER, ANNOTATION_WITHDRAW,
				NULL);
}

/* The steps that do not depend on the spec of the MetalLB resource. */
static bool prepare_speakers(struct install_plan *p, struct write_request *step)
{
	p->withdraw_at = 0;
	return install_annotate(p, step, &kube_deployments, p->options->deployment,
				INSTALL_INITIALIZED, "created") ||
	       cancel_removal(p, step);
}

static bool next_step(struct install_plan *p, enum install_task_id task, usec_t now,
		      struct write_request *step)
{
	if (task == TASK_WEBHOOK_POLICY)
		return reconcile_webhook_policy(p, step);
	if (task == TASK_SPEAKERS && !p->metallb)
		return install_handle_missing_resource(p, now, step);
	if (task == TASK_SPEAKERS && prepare_speakers(p, step))
		return true;
	if (p->invalid || (!p->metallb && !install_is_removed(p)))
		return false;
	if (p->metallb && (!p->crds_attempted || fetch_own_pod(p, step)))
		return true;
	if (task == TASK_OPERATOR)
		return reconcile_operator(p, step);
	if (task == TASK_WEBHOOK_SERVER)
		return reconcile_webhook_server(p, step);
	return reconcile_rendered(p, task, step);
}

bool install_plan_next(struct install_plan *p, enum install_task_id task, usec_t now,
		       struct write_request *step)
{
	p->task = &p->tasks[task];
	validate_resource(p);
	bool busy = next_step(p, task, now, step);

	p->task->generation = !busy && p->metallb ? p->metallb->obj.meta.generation : 0;
	if (step->verb == WRITER_NONE || !p->metallb)
		p->task->deadline = 0;
	else if (!p->task->deadline)
		p->task->deadline = now + INSTALL_TASK_DEADLINE;
	return busy;
}

bool install_task_is_finished(const struct install_plan *p, enum install_task_id task)
{
	return p->tasks[task].generation == p->metallb->obj.meta.generation;
}
