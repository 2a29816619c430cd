/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `kubectl metallb wait`: waits until every speaker is up to date and ready and an operator can
 * allocate IPs, and prints what it is waiting for.
 */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "metallb/xalloc.h"
#include "operator/cli/client/request.h"
#include "operator/cli/model/workloads.h"
#include "operator/cli/output/terminal.h"
#include "operator/coexist/workload.h"
#include "operator/install/render.h"
#include "operator/install/rollout.h"

#define PROGRESS_DEADLINE (300 * USEC_PER_SEC)

static const struct kube_list_options speakers = {.label_selector = RENDER_SELECTOR};

/* ---- the speakers ---- */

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
static bool add_conditions(struct api_client *c, const char *ns, struct buf *out)
{
	static const struct kube_list_options named = {.field_selector =
							       "metadata.name=" RENDER_NAME};
	struct json_object *list;

	if (!api_client_list(c, &kube_metallbs, ns, &named))
		return false;
	list = json_at(json_item(c->body, 0), "status", "conditions");
	json_for_each (list, condition) {
		if (json_is(condition, "status", "True"))
			buf_printf(out, "; %s", kube_json_str(condition, "message"));
	}
	return true;
}

/*
 * Reads into `r` the progress of the speaker rollout. If
 * the rollout is incomplete, appends what it is waiting for to `state`. Returns false if an API
 * request fails.
 */
static bool poll_rollout(struct api_client *c, const char *ns, struct rollout *r, struct buf *state)
{
	if (!api_client_list(c, &kube_daemonsets, ns, &speakers))
		return false;
	struct json_object *live = json_item(c->body, 0);
	_cleanup_free_ char *uid = xstrdup(kube_meta_str(live, "uid"));

	rollout_read(live, r);
	if (rollout_is_done(r))
		return true;
	buf_add_str(state, r->exists ? "waiting for the speakers"
				     : "waiting for the DaemonSet to be created");
	return add_conditions(c, ns, state) &&
	       (!r->exists || add_create_failure(c, ns, uid, state));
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

/* ---- the operator ---- */

/*
 * Returns the name of the leader's pod if it has renewed the Lease since the previous call, and
 * otherwise "". Returns NULL if the API request fails. The caller frees the result and *renew_time,
 * which starts as NULL. An unexpired Lease would not suffice, because it outlasts its holder.
 */
static char *poll_leader(struct api_client *c, const char *ns, char **renew_time)
{
	if (!api_client_get(c, &kube_leases, ns, fact_sources[FACT_LEASE].name) && !c->ok)
		return NULL;
	_cleanup_free_ char *previous = *renew_time;

	*renew_time = xstrdup(json_str_at(c->body, "spec", "renewTime"));
	return previous && strcmp(previous, *renew_time) != 0 ? lease_holder_pod(c->body)
							      : xstrdup("");
}

/* Returns whether the Deployment runs a ready operator that needs no Lease. */
static bool allocates_without_lease(json_object *deployment)
{
	const char *image;

	return workload_classify(deployment, &image) == WORKLOAD_OUR_OPERATOR &&
	       !workload_flag(deployment, "leader-elect", true) &&
	       json_int_at(deployment, "status", "readyReplicas") > 0;
}

/* Appends to `state` unless an operator can allocate IPs. Returns false if an API request fails. */
static bool poll_operator(struct api_client *c, const char *ns, char **renew_time,
			  struct buf *state)
{
	if (!api_client_list(c, &kube_deployments, ns, &(struct kube_list_options){0}))
		return false;
	json_for_each (c->body, deployment)
		if (allocates_without_lease(deployment))
			return true;
	_cleanup_free_ char *leader = poll_leader(c, ns, renew_time);

	if (!leader || (*leader && !api_client_get(c, &kube_pods, ns, leader)))
		return false;
	if (!*leader || !json_true_condition(c->body, "Ready"))
		buf_add_str(state, "waiting for a ready operator pod to renew the leader Lease");
	return true;
}

/* ---- the command ---- */

/*
 * Waits for the speaker rollout, if there are speakers, and then for the operator. Returns false
 * after PROGRESS_DEADLINE without progress. Failed API requests are printed and retried, because
 * the API server may be restarting.
 */
static bool wait_ready(struct api_client *c, const char *ns, bool has_speakers)
{
	usec_t deadline = clock_now() + PROGRESS_DEADLINE;
	_cleanup_free_ char *printed = xstrdup("");
	_cleanup_free_ char *renew_time = NULL;
	int64_t updated = 0;

	for (; clock_now() < deadline; sleep(1)) {
		_cleanup_(buf_fini) struct buf state = {0};
		struct rollout r = {.updated = updated};
		bool ok = !has_speakers || poll_rollout(c, ns, &r, &state);

		if (ok && state.len == 0) {
			ok = poll_operator(c, ns, &renew_time, &state);
		} else { /* Only a renewal after the rollout counts. */
			free(renew_time);
			renew_time = NULL;
		}
		if (!ok)
			buf_printf(&state, "%s%s", state.len ? "; " : "", c->err.msg);
		else if (state.len == 0)
			return true;
		if (r.updated != updated)
			deadline = clock_now() + PROGRESS_DEADLINE;
		updated = r.updated;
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
	if (has_speakers)
		terminal_printf(stdout, "all speakers in %s are up to date and ready\n", opt->ns);
	else
		terminal_printf(stdout, "the speakers are disabled in %s\n", opt->ns);
	return 0;
}
