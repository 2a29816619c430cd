/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Turns the state of the installation's workloads into actionable status messages. No I/O.
 */
#include "operator/install/rollout.h"

#include <inttypes.h>
#include <string.h>

#include "metallb/json.h"
#include "metallb/xalloc.h"
#include "operator/coexist/workload.h"
#include "operator/install/render.h"

#define LISTED_NODES_MAX 3 /* maximum number of nodes listed in a message */

/* ---- pods ---- */

static char *describe_waiting(struct json_object *container_spec, struct json_object *waiting)
{
	const char *reason = kube_json_str(waiting, "reason"),
		   *message = kube_json_str(waiting, "message");
	struct json_object *last = json_at(container_spec, "lastState", "terminated");

	if (strstr(reason, "ImagePull") || strstr(reason, "InvalidImage") ||
	    strstr(reason, "ErrImage"))
		return xasprintf("image %s cannot be pulled (%s%s%s)",
				 kube_json_str(container_spec, "image"), reason,
				 *message ? ": " : "", message);
	if (strcmp(reason, "CrashLoopBackOff") == 0) {
		struct json_object *code = kube_json_get(last, "exitCode");

		if (code)
			return xasprintf("container is in CrashLoopBackOff with exit code %d",
					 json_object_get_int(code));
		return xstrdup("container is in CrashLoopBackOff");
	}
	if (str_ends_with(reason, "Error"))
		return xasprintf("container failed to start (%s%s%s)", reason, *message ? ": " : "",
				 message);
	return xstrdup("pod is starting");
}

struct json_object *pod_unready_container(struct json_object *pod)
{
	struct json_object *containers = json_at(pod, "status", "containerStatuses");

	json_for_each (containers, container)
		if (!json_flag(container, "ready"))
			return container;
	return json_item(containers, 0);
}

char *pod_not_ready_reason(struct json_object *pod)
{
	struct json_object *status = kube_json_get(pod, "status");
	struct json_object *container_spec = pod_unready_container(pod);
	struct json_object *state = kube_json_get(container_spec, "state");
	struct json_object *waiting = kube_json_get(state, "waiting");
	struct json_object *terminated = kube_json_get(state, "terminated");
	struct json_object *scheduled =
		json_find(kube_json_get(status, "conditions"), "type", "PodScheduled");

	if (*kube_meta_str(pod, "deletionTimestamp"))
		return xstrdup("previous pod is terminating");
	if (json_true_condition(pod, "Ready"))
		return xstrdup("");
	if (waiting)
		return describe_waiting(container_spec, waiting);
	if (terminated)
		return xasprintf("container terminated with exit code %d",
				 json_object_get_int(kube_json_get(terminated, "exitCode")));
	if (kube_json_get(state, "running"))
		return xasprintf("pod is running but not ready (see the log of %s)",
				 kube_meta_str(pod, "name"));
	if (scheduled && !json_is(scheduled, "status", "True"))
		return xasprintf("pod cannot be scheduled (%s)",
				 kube_json_str(scheduled, "message"));
	if (*kube_json_str(status, "message"))
		return xstrdup(kube_json_str(status, "message"));
	return xstrdup("pod is starting");
}

const char *pod_target_node(struct json_object *pod)
{
	struct json_object *spec = kube_json_get(pod, "spec");
	struct json_object *o = json_at(spec, "affinity", "nodeAffinity");

	if (*kube_json_str(spec, "nodeName"))
		return kube_json_str(spec, "nodeName");
	o = kube_json_get(o, "requiredDuringSchedulingIgnoredDuringExecution");
	o = json_item(kube_json_get(o, "nodeSelectorTerms"), 0);
	o = json_item(kube_json_get(o, "matchFields"), 0);
	o = json_item(kube_json_get(o, "values"), 0);
	return json_object_is_type(o, json_type_string) ? json_object_get_string(o) : "";
}

void *speaker_pod_decode(struct json_object *o, struct err *err)
{
	struct speaker_pod *p = xcalloc(1, sizeof(*p));

	(void)err;
	p->name = xstrdup(kube_meta_str(o, "name"));
	p->node = xstrdup(pod_target_node(o));
	p->not_ready_reason = pod_not_ready_reason(o);
	p->ready = !*p->not_ready_reason;
	p->runs_metallb = workload_kind_of(o) == WORKLOAD_METALLB_SPEAKER;
	return p;
}

void speaker_pod_free(void *pod)
{
	struct speaker_pod *p = pod;

	if (!p)
		return;
	free(p->node);
	free(p->name);
	free(p->not_ready_reason);
	free(p);
}

/* ---- the DaemonSet ---- */

static int64_t number(struct json_object *o, const char *name)
{
	struct json_object *v = kube_json_get(o, name);

	return json_object_is_type(v, json_type_int) ? json_object_get_int64(v) : 0;
}

bool daemonset_uses_frrk8s(struct json_object *daemonset)
{
	struct json_object *container_spec = json_find(
		kube_json_get(render_pod_spec(daemonset), "containers"), "name", RENDER_SPEAKER);
	json_object *var =
		json_find(kube_json_get(container_spec, "env"), "name", "METALLB_BGP_TYPE");

	return strncmp(kube_json_str(var, "value"), "frr-k8s", strlen("frr-k8s")) == 0;
}

void rollout_read(struct json_object *daemonset, struct rollout *out)
{
	struct json_object *status = kube_json_get(daemonset, "status");
	int64_t generation = number(kube_json_get(daemonset, "metadata"), "generation");

	*out = (struct rollout){
		.exists = daemonset != NULL,
		.observed = number(status, "observedGeneration") >= generation &&
			    kube_json_get(status, "observedGeneration"),
		.desired = number(status, "desiredNumberScheduled"),
		.updated = number(status, "updatedNumberScheduled"),
		.ready = number(status, "numberReady"),
		.available = number(status, "numberAvailable"),
	};
}

bool rollout_has_advanced(const struct rollout *last, const struct rollout *r)
{
	return rollout_is_done(last) || r->exists != last->exists ||
	       r->observed != last->observed || r->desired != last->desired ||
	       r->updated != last->updated || r->ready > last->ready ||
	       r->available > last->available;
}

bool rollout_is_done(const struct rollout *r)
{
	return r->exists && r->observed && r->updated >= r->desired && r->ready >= r->desired &&
	       r->available >= r->desired;
}

/* ---- the Deployments ---- */

static bool has_old_pods(struct json_object *deployment)
{
	return json_int_at(deployment, "status", "updatedReplicas") <
	       json_int_at(deployment, "status", "replicas");
}

bool deployment_is_outdated(struct json_object *deployment)
{
	return has_old_pods(deployment) ||
	       json_int_at(deployment, "status", "observedGeneration") <
		       json_int_at(deployment, "metadata", "generation");
}

bool deployment_is_rolled_out(struct json_object *deployment)
{
	return !deployment_is_outdated(deployment) &&
	       json_int_at(deployment, "status", "readyReplicas") >=
		       json_int_at(deployment, "spec", "replicas");
}

static struct json_object *condition_with_reason(struct json_object *deployment, const char *reason)
{
	return json_find(json_at(deployment, "status", "conditions"), "reason", reason);
}

/*
 * Kubernetes sets the reason NewReplicaSetAvailable when a rollout completes, and keeps it until
 * the next rollout begins. With that reason, an unready replica is therefore not part of a rollout.
 */
bool deployment_is_updating(struct json_object *deployment)
{
	return deployment_is_outdated(deployment) ||
	       (!deployment_is_rolled_out(deployment) &&
		!condition_with_reason(deployment, "NewReplicaSetAvailable"));
}

bool deployment_is_paused(struct json_object *deployment)
{
	return json_flag(kube_json_get(deployment, "spec"), "paused") && has_old_pods(deployment);
}

struct json_object *deployment_failure(struct json_object *deployment)
{
	if (deployment_is_rolled_out(deployment))
		return NULL;
	return json_true_condition(deployment, "ReplicaFailure")
		       ?: condition_with_reason(deployment, "ProgressDeadlineExceeded");
}

/* ---- installation state ---- */

static void add_pods(const struct install_observed *obs, struct buf *out)
{
	size_t n = 0;

	for (size_t i = 0; i < obs->n_pods; i++) {
		const struct speaker_pod *p = obs->pods[i];

		if (p->ready || n++ >= LISTED_NODES_MAX)
			continue;
		buf_printf(out, "; speaker not ready on %s: %s", *p->node ? p->node : p->name,
			   p->not_ready_reason);
	}
	if (n > LISTED_NODES_MAX)
		buf_printf(out, "; and on %zu more nodes", n - LISTED_NODES_MAX);
}

static void add_progress(const struct install_observed *obs, struct buf *out)
{
	const struct rollout *r = &obs->rollout;

	if (!r->exists)
		buf_add_str(out, "creating the speaker DaemonSet");
	else
		buf_printf(out,
			   "%" PRId64 " of %" PRId64 " nodes have speaker %s, %" PRId64
			   " of %" PRId64 " speakers are ready",
			   r->updated, r->desired, obs->image, r->ready, r->desired);
	add_pods(obs, out);
}

static void degrade(struct install_status *st, const char *reason)
{
	st->state = INSTALL_DEGRADED;
	st->reason = reason;
}

static void separate(struct buf *message)
{
	if (message->len > 0)
		buf_add_str(message, "; ");
}

static void add_held_speakers(const struct install_observed *obs, struct buf *out)
{
	size_t n = 0;

	for (size_t i = 0; i < obs->n_pods; i++)
		n += obs->pods[i]->runs_metallb;
	if (n == 0)
		return;
	separate(out);
	buf_printf(out, "MetalLB's speaker still runs on %zu node%s", n, n == 1 ? "" : "s");
}

/* Describes an incomplete rollout. Returns whether it has exceeded its progress deadline. */
static bool add_deployment(struct json_object *deployment, struct buf *out)
{
	struct json_object *failure = deployment_failure(deployment);

	if (!deployment_is_updating(deployment))
		return false;
	separate(out);
	buf_printf(out, "the rollout of Deployment %s is %s", kube_meta_str(deployment, "name"),
		   deployment_is_paused(deployment) ? "paused" : "incomplete");
	if (failure)
		buf_printf(out, ": %s", kube_json_str(failure, "message"));
	return failure && condition_with_reason(deployment, "ProgressDeadlineExceeded");
}

/* Describes all incomplete rollouts. Returns whether any of them has stalled. */
static bool add_rollouts(const struct install_observed *obs, struct buf *out)
{
	bool stalled = false;

	if (!rollout_is_done(&obs->rollout)) {
		add_progress(obs, out);
		stalled = obs->stalled;
	}
	if (stalled)
		buf_add_str(out, "; the rollout to the remaining nodes is blocked");
	add_held_speakers(obs, out);
	for (size_t i = 0; i < ARRAY_SIZE(obs->deployments); i++)
		stalled |= add_deployment(obs->deployments[i], out);
	return stalled;
}

static void evaluate_rollout(const struct install_observed *obs, struct install_status *st)
{
	if (add_rollouts(obs, &st->message)) {
		degrade(st, "RolloutStalled");
	} else if (st->message.len > 0) {
		st->state = INSTALL_PROGRESSING;
		st->reason = "Progressing";
	} else if (obs->frr_missing) {
		degrade(st, "FRRConfigurationMissing");
		buf_add_str(&st->message,
			    "BGP sessions cannot start: the cluster has no FRRConfiguration CRD "
			    "(frrk8s.metallb.io/v1beta1); install frr-k8s, or set spec.bgpBackend "
			    "to native or frr");
	} else {
		st->state = INSTALL_AVAILABLE;
		st->reason = obs->canary_failure ? INSTALL_CANARY_FAILED : "Available";
		buf_printf(&st->message, "speaker %s is ready on %" PRId64 " nodes", obs->image,
			   obs->rollout.desired);
	}
}

void install_evaluate(const struct install_observed *obs, struct install_status *st)
{
	*st = (struct install_status){0};
	if (obs->wrong_name) {
		degrade(st, "IncorrectMetalLBResourceName");
		buf_printf(&st->message,
			   "Incorrect MetalLB resource name: %s; the name must be metallb",
			   obs->wrong_name);
	} else if (*obs->invalid) {
		degrade(st, "InvalidSpec");
		buf_printf(&st->message, "%s; the running speakers are unchanged", obs->invalid);
	} else if (*obs->failure) {
		degrade(st, obs->forbidden ? "Forbidden" : INSTALL_SYNC_FAILED);
		buf_add_str(&st->message, obs->failure);
		if (obs->forbidden)
			buf_add_str(&st->message,
				    "; the operator's ServiceAccount needs this RBAC permission: "
				    "reapply metallb-c.yaml");
	} else {
		evaluate_rollout(obs, st);
	}
	if (obs->canary_failure)
		buf_printf(&st->message, "; failed to install the canary: %s", obs->canary_failure);
	if (*obs->note)
		buf_printf(&st->message, "; %s", obs->note);
}

/* ---- conditions ---- */

static const struct api_condition *old_condition(const struct metallb *m, const char *type)
{
	for (size_t i = 0; i < m->n_conditions; i++)
		if (strcmp(m->conditions[i].type, type) == 0)
			return &m->conditions[i];
	return NULL;
}

/* Appends one condition and returns whether it differs from the existing one. */
static bool add_condition(const struct metallb *m, struct api_condition *c, usec_t wall,
			  struct json_object *conditions)
{
	const struct api_condition *old = old_condition(m, c->type);
	bool same = old && strcmp(old->status, c->status) == 0;

	c->last_transition = same && old->last_transition ? old->last_transition : wall;
	c->observed_generation = m->obj.meta.generation;
	json_append(conditions, "%p", api_condition_json(c));
	return !same || strcmp(old->reason, c->reason) != 0 ||
	       strcmp(old->message, c->message) != 0 ||
	       old->observed_generation != m->obj.meta.generation;
}

static bool add_extra_conditions(const struct metallb *m,
				 const struct install_extra_conditions *extra_conditions,
				 usec_t wall, struct json_object *conditions)
{
	bool differs = false;

	for (size_t i = 0; i < extra_conditions->n; i++) {
		struct api_condition c = {
			.type = extra_conditions->items[i].type,
			.status = "True",
			.reason = extra_conditions->items[i].reason,
			.message = extra_conditions->items[i].message,
		};

		differs |= add_condition(m, &c, wall, conditions);
	}
	return differs;
}

bool install_patch(const struct metallb *m, const struct install_status *st,
		   const struct install_extra_conditions *extra_conditions, usec_t wall,
		   struct buf *out)
{
	const struct {
		const char *type;
		bool active, has_details;
		const char *default_message; /* Kubernetes 1.20 rejects an empty message. */
	} list[] = {
		{"Available", st->state == INSTALL_AVAILABLE, st->state == INSTALL_AVAILABLE,
		 "see the Progressing and Degraded conditions"},
		{"Upgradeable", st->state == INSTALL_AVAILABLE, st->state == INSTALL_DEGRADED,
		 st->state == INSTALL_AVAILABLE ? "ready to upgrade" : "a rollout is in progress"},
		{"Progressing", st->state == INSTALL_PROGRESSING, st->state == INSTALL_PROGRESSING,
		 "no rollout is progressing"},
		{"Degraded", st->state == INSTALL_DEGRADED, st->state == INSTALL_DEGRADED,
		 "no failures detected"},
	};
	bool differs = m->n_conditions != ARRAY_SIZE(list) + extra_conditions->n;
	struct json_object *conditions = json_new("[]");

	for (size_t i = 0; i < ARRAY_SIZE(list); i++) {
		struct api_condition c = {
			.type = list[i].type,
			.status = list[i].active ? "True" : "False",
			.reason = list[i].has_details ? st->reason : list[i].type,
			.message = list[i].has_details ? buf_str(&st->message)
						       : list[i].default_message,
		};

		differs |= add_condition(m, &c, wall, conditions);
	}
	differs |= add_extra_conditions(m, extra_conditions, wall, conditions);
	json_write(out, "{'status':{'conditions':%p}}", conditions);
	return differs;
}
