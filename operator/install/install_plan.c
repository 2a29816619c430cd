/*
 * Steps run one at a time in dependency order, each planned from the result of the previous one.
 * Updates of rendered objects use the cached resourceVersion as a precondition.
 */
#include "operator/install/install_plan.h"

#include <json-c/json.h>
#include <stdio.h>
#include <string.h>

#include "metallb/xalloc.h"
#include "operator/webhook/admission/admit_impl.h"

void install_plan_fini(struct install_plan *p)
{
	free(p->invalid);
	free(p->blocked);
	free(p->image);
	free(p->pull_secrets);
	free(p->own_image);
	free(p->uid);
	free(p->undone);
}

/* ---- objects ---- */

struct install_object *install_plan_add(struct install_plan *p,
					const struct kube_resource *resource, const char *name)
{
	struct install_object *o = &p->objects[p->n_objects++];

	o->resource = resource;
	o->name = name;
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

static const char *image_in(struct json_object *pod_spec, const char *container)
{
	struct json_object *list = kube_json_get(pod_spec, "containers");

	for (size_t i = 0;
	     json_object_is_type(list, json_type_array) && i < json_object_array_length(list);
	     i++) {
		struct json_object *item = json_object_array_get_idx(list, i);

		if (strcmp(kube_json_str(item, "name"), container) == 0)
			return kube_json_str(item, "image");
	}
	return "";
}

const char *install_image_of(struct json_object *workload, const char *container)
{
	struct json_object *template = kube_json_get(kube_json_get(workload, "spec"), "template");

	return image_in(kube_json_get(template, "spec"), container);
}

/* ---- steps ---- */

bool install_step(struct install_plan *p, struct keep_step *step, enum keep_verb verb,
		  const struct kube_resource *resource, const char *name, const char *why)
{
	step->verb = verb;
	step->ref = (struct kube_ref){resource, resource->namespaced ? p->ns : NULL, name, NULL};
	step->manager = RENDER_MANAGER;
	step->force = true;
	step->why = why;
	p->resource = resource;
	p->name = name ? name : "";
	p->answer = NULL;
	return true;
}

void install_plan_done(struct install_plan *p, const struct kube_result *result, usec_t now)
{
	if (p->answer)
		p->answer(p, result, now);
}

const char *install_plan_version(struct install_plan *p)
{
	struct install_object *o = find(p, p->resource, p->name);

	if (p->resource == &kube_metallbs)
		return p->metallb ? p->metallb->obj.meta.resource_version : "";
	return o ? kube_meta_str(o->live, "resourceVersion") : NULL;
}

bool install_annotate(struct install_plan *p, struct keep_step *step,
		      const struct kube_resource *resource, const char *name, const char *key,
		      const char *value)
{
	struct json_object *live = install_live(p, resource, name);

	if (!live || strcmp(render_annotation(live, key), value ? value : "") == 0)
		return false;
	buf_json(&step->body, "{'metadata':{'annotations':{%s:%s}}}", key, value);
	return install_step(p, step, KEEP_MERGE, resource, name, NULL);
}

/* ---- the operator's pod ---- */

static void on_pod(struct install_plan *p, const struct kube_result *result, usec_t now)
{
	struct json_object *spec = kube_json_get(result->body, "spec");
	struct json_object *secrets = kube_json_get(spec, "imagePullSecrets");

	(void)now;
	if (!result->ok)
		return;
	p->own_image = xstrdup(image_in(spec, RENDER_CONTAINER));
	p->image = xstrdup(*p->options->speaker_image ? p->options->speaker_image : p->own_image);
	p->pull_secrets = xstrdup(secrets ? render_text(secrets) : "");
}

static bool ask_pod(struct install_plan *p, struct keep_step *step)
{
	const struct options *o = p->options;

	if (p->image)
		return false;
	if (!*o->pod_name && *o->speaker_image) {
		p->image = xstrdup(o->speaker_image);
		p->pull_secrets = xstrdup("");
		return false;
	}
	install_step(p, step, KEEP_GET, &kube_pods, o->pod_name, NULL);
	p->answer = on_pod;
	return true;
}

/* ---- applying ---- */

static void on_applied(struct install_plan *p, const struct kube_result *result, usec_t now)
{
	struct install_object *o = find(p, p->resource, p->name);

	(void)now;
	if (!result->ok)
		return;
	o->generation = json_object_get_int64(
		kube_json_get(kube_json_get(result->body, "metadata"), "generation"));
	snprintf(o->sum, sizeof(o->sum), "%s", render_annotation(result->body, RENDER_SUM));
	snprintf(o->version, sizeof(o->version), "%s",
		 kube_meta_str(result->body, "resourceVersion"));
}

static bool apply(struct install_plan *p, struct keep_step *step, const struct install_object *o,
		  struct json_object *want)
{
	struct json_object *meta = kube_json_get(want, "metadata");
	const char *version = kube_meta_str(o->live, "resourceVersion");

	if (*version)
		json_object_object_add(meta, "resourceVersion", json_object_new_string(version));
	buf_add_str(&step->body, render_text(want));
	json_object_object_del(meta, "resourceVersion");
	install_step(p, step, KEEP_APPLY, o->resource, o->name, o->live ? "updating" : "creating");
	p->answer = on_applied;
	return true;
}

/*
 * Reports whether the object is unchanged since the last apply. Any difference is then
 * normalization by the API server, such as "0.5" to "500m".
 */
static bool is_as_applied(const struct install_object *o, const char *sum)
{
	struct json_object *generation =
		kube_json_get(kube_json_get(o->live, "metadata"), "generation");

	if (strcmp(o->sum, sum) != 0 || strcmp(render_annotation(o->live, RENDER_SUM), sum) != 0)
		return false;
	return strcmp(o->version, kube_meta_str(o->live, "resourceVersion")) == 0 ||
	       (o->generation > 0 && json_object_get_int64(generation) == o->generation);
}

/* The object matched and we have not written it since: this is a manual change. */
static void note_change(struct install_plan *p, struct install_object *o,
			const struct render_object *want)
{
	struct buf text = {0};

	if (o->live && strcmp(o->in_order, want->sum) == 0) {
		install_undone_format(o->resource, o->live, want->json, &text);
		free(p->undone);
		p->undone = buf_steal(&text);
		p->undone_of = o;
	}
	o->in_order[0] = '\0';
}

static bool settle(struct install_plan *p, struct keep_step *step, const struct render_object *want)
{
	struct install_object *o = find(p, want->resource, want->name);
	enum render_drift drift;

	if (!o || !o->known || render_is_unmanaged(o->live))
		return false;
	drift = render_compare(want, o->live);
	if (drift == DRIFT_NONE || (drift == DRIFT_FIELDS && is_as_applied(o, want->sum))) {
		snprintf(o->in_order, sizeof(o->in_order), "%s", want->sum);
		return false;
	}
	note_change(p, o, want);
	if (drift == DRIFT_FIELDS)
		return apply(p, step, o, want->json);
	render_replace(want, o->live, &step->body);
	return install_step(p, step, KEEP_JSON_PATCH, o->resource, o->name,
			    "reverting manual additions");
}

/* ---- DaemonSet rollout and rollback ---- */

static struct history_question question(struct install_plan *p, const char *wanted)
{
	struct json_object *live = install_live(p, &kube_daemonsets, p->options->daemonset);
	const struct labels *a = &p->metallb->obj.meta.annotations;
	const char *asked = labels_get(a, HISTORY_ROLLBACK);
	const char *automatic = labels_get(a, HISTORY_AUTO_ROLLBACK);

	return (struct history_question){
		.wanted = wanted,
		.failed = render_annotation(live, HISTORY_FAILED),
		.asked = asked && strcmp(asked, "true") == 0,
		.automatic = automatic && strcmp(automatic, "true") == 0,
		.stalled = p->stalled && strcmp(render_annotation(live, RENDER_SUM), wanted) == 0,
	};
}

static bool keep_history(struct install_plan *p, struct keep_step *step,
			 const struct render_object *ds, const struct history *h)
{
	struct json_object *live = install_live(p, &kube_daemonsets, p->options->daemonset);

	if (!rollout_is_done(&p->rollout) ||
	    strcmp(render_annotation(live, RENDER_SUM), ds->sum) != 0 ||
	    !history_format(h, p->ns, ds->sum, ds->json, &step->body))
		return false;
	return install_step(p, step, KEEP_APPLY, &kube_configmaps, HISTORY_NAME, NULL);
}

static bool settle_daemonset(struct install_plan *p, struct keep_step *step,
			     const struct render_object *ds)
{
	struct history h;
	struct history_question q = question(p, ds->sum);

	history_read(install_live(p, &kube_configmaps, HISTORY_NAME), &h);
	const struct history_entry *e = history_choose(&h, &q);
	struct json_object *json = e ? json_tokener_parse(e->daemonset) : NULL;

	p->rollback_asked = e && q.asked;
	p->rolled_back = e && !q.asked;
	if (!json)
		return settle(p, step, ds) || keep_history(p, step, ds, &h);
	struct render_object old = {.resource = ds->resource, .name = ds->name, .json = json};

	snprintf(old.sum, sizeof(old.sum), "%s", e->sum);
	if (p->rolled_back)
		json_object_object_add(
			kube_json_get(kube_json_get(json, "metadata"), "annotations"),
			HISTORY_FAILED, json_object_new_string(ds->sum));
	bool busy = settle(p, step, &old);

	json_object_put(json);
	return busy;
}

/* ---- the operator's Deployments ---- */

static bool settle_deployment(struct install_plan *p, struct keep_step *step,
			      const struct render_deployment *d)
{
	struct install_object *o = find(p, &kube_deployments, d->name);
	struct json_object *json;
	struct render_object want;
	bool busy;

	if (!o || !o->live || render_is_unmanaged(o->live))
		return false;
	json = render_deployment(p->metallb, d, o->live);
	if (!json)
		return false;
	if (render_give_back(p->metallb, d, o->live, &step->body)) {
		json_object_put(json);
		return install_step(p, step, KEEP_JSON_PATCH, o->resource, o->name,
				    "restoring overridden fields");
	}
	buf_clear(&step->body);
	want = (struct render_object){.resource = o->resource, .name = d->name, .json = json};
	snprintf(want.sum, sizeof(want.sum), "%s", render_annotation(json, RENDER_SUM));
	/* Extra list entries are not drift, because the administrator manages the Deployment. */
	busy = (!*want.sum ||
		(render_compare(&want, o->live) == DRIFT_FIELDS && !is_as_applied(o, want.sum))) &&
	       apply(p, step, o, json);
	json_object_put(json);
	return busy;
}

/*
 * Upgrades the webhook server after `kubectl set image` on the operator. Only an upgraded operator
 * does so, and only if the image differs: owning the field would make the next server-side apply of
 * the manifests conflict.
 */
static bool settle_webhook_image(struct install_plan *p, struct keep_step *step)
{
	const char *name = p->options->webhook_deployment;
	struct json_object *own = install_live(p, &kube_deployments, p->options->deployment);
	struct json_object *live = install_live(p, &kube_deployments, name);
	const char *wanted = install_image_of(own, RENDER_CONTAINER);
	const char *actual = install_image_of(live, RENDER_WEBHOOKS);
	bool upgraded = *wanted && p->own_image && strcmp(p->own_image, wanted) == 0;

	if (!upgraded || !*actual || strcmp(actual, wanted) == 0 || render_is_unmanaged(live))
		return false;
	render_image_patch(live, RENDER_WEBHOOKS, wanted, &step->body);
	return install_step(p, step, KEEP_JSON_PATCH, &kube_deployments, name, "updating");
}

bool install_settle_deployments(struct install_plan *p, struct keep_step *step)
{
	const struct options *o = p->options;
	struct render_deployment controller = {p->ns, o->deployment, RENDER_CONTAINER, "", ""};
	/* The operator's environment also applies to the webhook server. */
	struct render_deployment webhooks = {
		.ns = p->ns,
		.name = o->webhook_deployment,
		.container = RENDER_WEBHOOKS,
		.backend = o->bgp_type,
		.frrk8s_namespace = o->frrk8s_namespace,
	};

	return settle_deployment(p, step, &controller) ||
	       (*o->webhook_deployment &&
		(settle_deployment(p, step, &webhooks) || settle_webhook_image(p, step)));
}

/* ---- RBAC ---- */

const char *install_lacks(struct install_plan *p)
{
	if (!install_live(p, &kube_serviceaccounts, p->options->speaker_account))
		return "the speakers' ServiceAccount is missing: reapply metallb-c.yaml or run "
		       "helm upgrade";
	if (!install_live(p, &kube_clusterrolebindings, INSTALL_FRR))
		return "the ClusterRoleBinding " INSTALL_FRR
		       " is missing: reapply metallb-c.yaml or run helm upgrade";
	return NULL;
}

bool install_settle_frr(struct install_plan *p, struct keep_step *step, struct json_object *wanted)
{
	struct json_object *live = install_live(p, &kube_daemonsets, p->options->daemonset);
	struct json_object *binding = install_live(p, &kube_clusterrolebindings, INSTALL_FRR);
	struct json_object *subjects = kube_json_get(binding, "subjects");
	bool granted = json_object_is_type(subjects, json_type_array) &&
		       json_object_array_length(subjects) > 0;
	/* After a backend change, each speaker deletes its FRRConfiguration before it is ready. */
	bool needed = daemonset_uses_frrk8s(wanted) || daemonset_uses_frrk8s(live) ||
		      (granted && live && !rollout_is_done(&p->rollout));

	if (!binding || needed == granted)
		return false;
	if (needed)
		buf_json(&step->body,
			 "{'subjects':[{'kind':'ServiceAccount','name':%s,'namespace':%s}]}",
			 p->options->speaker_account, p->ns);
	else
		buf_json(&step->body, "{'subjects':null}");
	return install_step(p, step, KEEP_MERGE, &kube_clusterrolebindings, INSTALL_FRR,
			    needed ? "granting speakers access to FRRConfigurations"
				   : "revoking speakers' access to FRRConfigurations");
}

/* ---- the complete installation ---- */

static struct render_env environment(const struct install_plan *p)
{
	const struct options *o = p->options;

	return (struct render_env){
		.ns = p->ns,
		.version = p->version,
		.image = p->image,
		.account = o->speaker_account,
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
		.monitors = o->deploy_podmonitors       ? MONITORS_POD
			    : o->deploy_servicemonitors ? MONITORS_SERVICE
							: MONITORS_NONE,
	};
}

/* Deletes the NetworkPolicy that was created before --disable-network-policies was set. */
static bool drop_policy(struct install_plan *p, struct keep_step *step)
{
	struct json_object *live = install_live(p, &kube_networkpolicies, RENDER_CONTAINER);

	return p->options->disable_network_policies && *render_annotation(live, RENDER_SUM) &&
	       !render_is_unmanaged(live) &&
	       install_step(p, step, KEEP_DELETE, &kube_networkpolicies, RENDER_CONTAINER,
			    "deleting");
}

static bool settle_all(struct install_plan *p, struct keep_step *step)
{
	struct render_env env = environment(p);
	struct rendered r;
	bool busy = false;

	env.chart = install_live(p, &kube_configmaps, RENDER_CHART);
	render_installation(p->metallb, &env, &r);
	for (size_t i = 0; i + 1 < r.n && !busy; i++)
		busy = settle(p, step, &r.items[i]);
	busy = busy || install_settle_frr(p, step, r.items[r.n - 1].json) ||
	       settle_daemonset(p, step, &r.items[r.n - 1]) || install_settle_owner(p, step) ||
	       drop_policy(p, step) || install_settle_deployments(p, step) ||
	       install_drop_leftovers(p, step);
	rendered_fini(&r);
	return busy;
}

/* Repeats admission validation, because the resource may have been written without the webhook. */
static void judge(struct install_plan *p)
{
	struct admit_snapshot snapshot = {
		.ns = p->ns,
		.frrk8s_namespace_known = *p->options->frrk8s_namespace,
	};
	struct admit_verdict v = {.allowed = true};

	free(p->invalid);
	p->invalid = NULL;
	if (!p->metallb)
		return;
	if (*p->problem) {
		p->invalid = xstrdup(p->problem);
		return;
	}
	admit_check_metallb(&snapshot, p->metallb, false, &v);
	if (!v.allowed)
		p->invalid = xstrdup(buf_str(&v.message));
	admit_verdict_fini(&v);
}

/* Cancels the withdrawal if the resource is re-created before the speakers are deleted. */
static bool end_removal(struct install_plan *p, struct keep_step *step)
{
	struct json_object *live = install_live(p, &kube_daemonsets, p->options->daemonset);

	return strcmp(render_annotation(live, INSTALL_WITHDRAW), INSTALL_REMOVAL) == 0 &&
	       install_annotate(p, step, &kube_daemonsets, p->options->daemonset, INSTALL_WITHDRAW,
				NULL);
}

/* Sets INSTALL_MARK unless it is present. With Helm, it holds a checksum that must be preserved. */
static bool mark(struct install_plan *p, struct keep_step *step)
{
	const char *name = p->options->deployment;

	return !*render_annotation(install_live(p, &kube_deployments, name), INSTALL_MARK) &&
	       install_annotate(p, step, &kube_deployments, name, INSTALL_MARK, "created");
}

bool install_plan_next(struct install_plan *p, usec_t now, struct keep_step *step)
{
	free(p->blocked);
	p->blocked = NULL;
	judge(p);
	if (install_settle_chart(p, step))
		return true;
	if (!p->metallb)
		return install_absent(p, now, step);
	p->withdraw_at = 0;
	if (mark(p, step) || end_removal(p, step) || ask_pod(p, step))
		return true;
	return !p->invalid && p->crds_settled && settle_all(p, step);
}
