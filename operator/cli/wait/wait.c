/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `kubectl metallb wait`: waits until every workload has completed its rollout and an operator can
 * allocate IPs, and prints what it is waiting for.
 */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "metallb/xalloc.h"
#include "operator/cli/client/request.h"
#include "operator/cli/model/rollouts.h"
#include "operator/cli/model/workloads.h"
#include "operator/cli/output/terminal.h"
#include "operator/coexist/workload.h"
#include "operator/install/render.h"
#include "operator/install/rollout.h"

#define PROGRESS_DEADLINE (300 * USEC_PER_SEC)

#define CANARY_SELECTOR "app=metallb,component=canary"

static const struct kube_list_options speakers = {.label_selector = RENDER_SELECTOR};

/* The objects of one poll. */
struct snapshot {
	json_object *deployments, *pods;          /* lists; the pods are those of the Deployments */
	json_object *speakers, *canary, *metallb; /* NULL if absent */
};

static void snapshot_fini(struct snapshot *s)
{
	json_object_put(s->deployments);
	json_object_put(s->pods);
	json_object_put(s->speakers);
	json_object_put(s->canary);
	json_object_put(s->metallb);
}

/* Returns false if an API request fails. */
static bool snapshot_read(struct snapshot *s, struct api_client *c, const char *ns)
{
	const struct {
		json_object **out;
		const struct kube_resource *resource;
		struct kube_list_options options;
		bool is_list;
	} reads[] = {
		{&s->metallb, &kube_metallbs, {.field_selector = "metadata.name=" RENDER_NAME}},
		{&s->deployments, &kube_deployments, {0}, true},
		{&s->pods,
		 &kube_pods,
		 {.label_selector = "component in (controller,webhook-server)"},
		 true},
		{&s->speakers, &kube_daemonsets, speakers},
		{&s->canary, &kube_daemonsets, {.label_selector = CANARY_SELECTOR}},
	};

	for (size_t i = 0; i < ARRAY_SIZE(reads); i++) {
		if (!api_client_list(c, reads[i].resource, ns, &reads[i].options))
			return false;
		*reads[i].out = json_object_get(reads[i].is_list ? c->body : json_item(c->body, 0));
	}
	return true;
}

/* Returns a number that changes when a rollout makes progress. */
static uint64_t count_updated(const struct snapshot *s)
{
	uint64_t n = (uint64_t)json_int_at(s->speakers, "status", "updatedNumberScheduled") +
		     (uint64_t)json_int_at(s->canary, "status", "updatedNumberScheduled");

	json_for_each (s->deployments, deployment)
		n += (uint64_t)json_int_at(deployment, "status", "updatedReplicas");
	return n;
}

/* ---- the Deployments ---- */

static bool is_installation(json_object *deployment)
{
	return workload_kind_of(deployment) != WORKLOAD_UNRELATED ||
	       strcmp(workload_component(deployment), "webhook-server") == 0;
}

static bool is_usable(json_object *deployment)
{
	return !deployment_is_updating(deployment) &&
	       json_int_at(deployment, "spec", "replicas") > 0 &&
	       json_int_at(deployment, "status", "readyReplicas") > 0;
}

static void add_unready_pods(const struct snapshot *s, const char *component, struct buf *state)
{
	json_for_each (s->pods, pod) {
		_cleanup_free_ char *reason = pod_not_ready_reason(pod);

		if (*reason && strcmp(workload_component(pod), component) == 0)
			buf_printf(state, "; %s: %s", kube_meta_str(pod, "name"), reason);
	}
}

/* Appends the first Deployment with an incomplete rollout or no ready pod, and the causes. */
static void add_deployments(const struct snapshot *s, struct buf *state)
{
	json_for_each (s->deployments, o) {
		json_object *failure = deployment_failure(o);

		if (!is_installation(o) || is_usable(o))
			continue;
		buf_printf(state, "waiting for Deployment %s", kube_meta_str(o, "name"));
		if (json_int_at(o, "spec", "replicas") == 0)
			buf_add_str(state, "; it has spec.replicas: 0");
		if (deployment_is_paused(o))
			buf_add_str(state, "; its rollout is paused");
		if (failure)
			buf_printf(state, "; %s", kube_json_str(failure, "message"));
		add_unready_pods(s, workload_component(o), state);
		return;
	}
}

/* ---- the DaemonSets ---- */

/* Appends the latest reason why the DaemonSet could not create a pod, such as Pod Security. */
static bool add_create_failure(struct api_client *c, const char *ns, const char *uid,
			       struct buf *out)
{
	_cleanup_free_ char *selector = xasprintf("reason=FailedCreate,involvedObject.uid=%s", uid);
	struct json_object *event, *latest = NULL;

	if (!api_client_list(c, &kube_events, ns,
			     &(struct kube_list_options){.field_selector = selector}))
		return false;
	for (size_t i = 0; (event = json_item(c->body, i)); i++)
		latest = event;
	if (latest)
		buf_printf(out, "; last FailedCreate event: %s", kube_json_str(latest, "message"));
	return true;
}

/* Appends the messages of the true conditions of the MetalLB resource, if there is one. */
static void add_conditions(const struct snapshot *s, struct buf *out)
{
	json_for_each (json_at(s->metallb, "status", "conditions"), condition)
		if (json_is(condition, "status", "True"))
			buf_printf(out, "; %s", kube_json_str(condition, "message"));
}

static bool is_rolled_out(json_object *daemonset)
{
	struct rollout r;

	rollout_read(daemonset, &r);
	return rollout_is_done(&r);
}

/* Returns whether no pod is missing, so that any FailedCreate Event is about an earlier fault. */
static bool has_all_pods(json_object *daemonset)
{
	int64_t desired = json_int_at(daemonset, "status", "desiredNumberScheduled");

	return desired > 0 && json_int_at(daemonset, "status", "currentNumberScheduled") >= desired;
}

/*
 * Appends the first DaemonSet whose rollout is incomplete. Returns false if an API request fails.
 */
static bool add_daemonsets(struct api_client *c, const char *ns, const struct snapshot *s,
			   struct buf *state)
{
	json_object *pending = NULL;

	if (daemonset_selects_no_node(s->speakers)) {
		buf_add_str(state, "waiting for the speakers; they are not scheduled on any node");
	} else if (!is_rolled_out(s->speakers)) {
		pending = s->speakers;
		buf_add_str(state, pending ? "waiting for the speakers"
					   : "waiting for the DaemonSet to be created");
		add_conditions(s, state);
	} else if (s->canary && !is_rolled_out(s->canary)) {
		pending = s->canary;
		buf_add_str(state, "waiting for the canary");
	}
	return !pending || has_all_pods(pending) ||
	       add_create_failure(c, ns, kube_meta_str(pending, "uid"), state);
}

/* Returns whether the speakers are missing on purpose. Returns false if an API request fails. */
static bool is_allocation_only(struct api_client *c, const char *ns)
{
	if (!api_client_list(c, &kube_daemonsets, ns, &speakers) || json_count(c->body) > 0 ||
	    !api_client_list(c, &kube_deployments, ns, &(struct kube_list_options){0}))
		return false;
	json_for_each (c->body, deployment)
		if (workload_is_allocation_only(deployment))
			return true;
	return false;
}

/*
 * Appends the number of pods that still run MetalLB's speaker, if any. The DaemonSet's status does
 * not show them, because it counts them as up to date while a migration holds them back. Returns
 * false if the API request fails.
 */
static bool add_held_speakers(struct api_client *c, const char *ns, struct buf *state)
{
	size_t n = 0;

	if (!api_client_list(c, &kube_pods, ns, &speakers))
		return false;
	json_for_each (c->body, pod)
		n += workload_kind_of(pod) == WORKLOAD_METALLB_SPEAKER;
	if (n > 0)
		buf_printf(state,
			   "waiting for the held speakers to be released; MetalLB's speaker still "
			   "runs on %zu node%s",
			   n, n == 1 ? "" : "s");
	return true;
}

/* ---- the operator ---- */

/*
 * Returns the name of the leader's pod if it has renewed the Lease since the first call, and
 * otherwise "". Returns NULL if the API request fails. The caller frees the result and *renew_time,
 * which starts as NULL. An unexpired Lease would not suffice, because it outlasts its holder.
 */
static char *poll_leader(struct api_client *c, const char *ns, char **renew_time)
{
	if (!api_client_get(c, &kube_leases, ns, fact_sources[FACT_LEASE].name) && !c->ok)
		return NULL;
	const char *current = json_str_at(c->body, "spec", "renewTime");

	if (!*renew_time)
		*renew_time = xstrdup(current);
	return strcmp(*renew_time, current) != 0 ? lease_holder_pod(c->body) : xstrdup("");
}

/* Returns the ready operator pod that is named `leader` or needs no Lease, or NULL. */
static json_object *find_active_operator(const struct snapshot *s, const char *leader)
{
	json_for_each (s->pods, pod)
		if (workload_kind_of(pod) == WORKLOAD_OUR_OPERATOR &&
		    json_true_condition(pod, "Ready") &&
		    !*kube_meta_str(pod, "deletionTimestamp") &&
		    (strcmp(kube_meta_str(pod, "name"), leader) == 0 ||
		     !workload_flag(pod, "leader-elect", true)))
			return pod;
	return NULL;
}

/*
 * Appends to `state` unless an operator can allocate IPs and has no rollout left to start. Returns
 * false if an API request fails.
 */
static bool poll_operator(struct api_client *c, const char *ns, const struct snapshot *s,
			  char **renew_time, struct buf *state)
{
	_cleanup_free_ char *leader = poll_leader(c, ns, renew_time);

	if (!leader)
		return false;
	json_object *pod = find_active_operator(s, leader);

	if (!pod) {
		buf_add_str(state, "waiting for a ready operator pod to renew the leader Lease");
	} else if (daemonset_awaits_operator(s->speakers, s->metallb, pod) ||
		   daemonset_awaits_operator(s->canary, s->metallb, pod)) {
		buf_add_str(state, "waiting for the operator to apply its image and settings");
		add_conditions(s, state);
	}
	return true;
}

/* ---- the command ---- */

/*
 * Waits for the rollouts of the Deployments and DaemonSets, and then for the operator. Returns
 * false after PROGRESS_DEADLINE without progress. Failed API requests are printed and retried,
 * because the API server may be restarting.
 */
static bool wait_ready(struct api_client *c, const char *ns, bool has_speakers)
{
	usec_t deadline = clock_now() + PROGRESS_DEADLINE;
	_cleanup_free_ char *printed = xstrdup("");
	_cleanup_free_ char *renew_time = NULL;
	uint64_t updated = 0;

	for (; clock_now() < deadline; sleep(1)) {
		_cleanup_(buf_fini) struct buf state = {0};
		_cleanup_(snapshot_fini) struct snapshot s = {0};
		bool ok = snapshot_read(&s, c, ns);

		if (ok && count_updated(&s) != updated) {
			deadline = clock_now() + PROGRESS_DEADLINE;
			updated = count_updated(&s);
		}
		add_deployments(&s, &state);
		if (ok && state.len == 0 && has_speakers)
			ok = add_daemonsets(c, ns, &s, &state);
		if (ok && state.len == 0 && has_speakers)
			ok = add_held_speakers(c, ns, &state);
		if (ok && state.len == 0) {
			ok = poll_operator(c, ns, &s, &renew_time, &state);
		} else { /* Only a renewal after the rollout counts. */
			free(renew_time);
			renew_time = NULL;
		}
		if (!ok)
			buf_printf(&state, "%s%s", state.len ? "; " : "", c->err.msg);
		else if (state.len == 0)
			return true;
		if (strcmp(printed, buf_str(&state)) != 0)
			terminal_printf(stderr, "%s\n", buf_str(&state));
		free(printed);
		printed = buf_steal(&state);
	}
	return err_set(&c->err, "no progress for 5 minutes; kubectl metallb doctor may show why");
}

int cli_wait(const struct cli_options *opt)
{
	_cleanup_(api_client_fini) struct api_client c = {0};

	if (!api_client_init(&c, opt))
		return terminal_fail(c.err.msg);
	bool has_speakers = !is_allocation_only(&c, opt->ns);

	if (!wait_ready(&c, opt->ns, has_speakers)) {
		terminal_fail(c.err.msg);
		return 1;
	}
	if (!has_speakers)
		terminal_printf(stdout, "the speakers are disabled in %s\n", opt->ns);
	else
		terminal_printf(stdout, "all speakers in %s are up to date and ready\n", opt->ns);
	return 0;
}
