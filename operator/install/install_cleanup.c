/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Handles a missing MetalLB resource. On first install, the default resource is created, so that
 * applying config/default is sufficient. Later, a missing resource means uninstall: the speakers
 * withdraw their announcements, and once they finish or time out, they and their related objects
 * are deleted. User-created objects and the CRDs remain.
 *
 * Also deletes monitors that the current settings no longer enable.
 */
#include <json-c/json.h>
#include <string.h>

#include "metallb/keys.h"
#include "metallb/xalloc.h"
#include "operator/install/install_plan.h"

#define POLL_INTERVAL (300 * USEC_PER_MSEC)

static const struct kube_resource *const statuses[] = {&kube_servicel2statuses,
						       &kube_servicebgpstatuses};

/* ---- speaker removal ---- */

static void on_status(struct install_plan *p, const struct kube_result *result, usec_t now)
{
	if (result->ok && !json_item(result->body, 0))
		p->n_kinds_withdrawn++;
	else
		p->poll_at = now + POLL_INTERVAL;
}

/* Polls until no ServiceL2Status or ServiceBGPStatus remains, or the withdrawal times out. */
static bool wait_for_withdrawal(struct install_plan *p, usec_t now, struct write_request *step)
{
	usec_t end = p->withdraw_at + INSTALL_WITHDRAW_TIME;

	if (p->n_kinds_withdrawn == ARRAY_SIZE(statuses) || now >= end)
		return false;
	step->requeue_at = now < p->poll_at && p->poll_at < end ? p->poll_at : end;
	if (now < p->poll_at)
		return true;
	install_step(p, step, WRITER_LIST, statuses[p->n_kinds_withdrawn], NULL, NULL);
	step->limit = 1;
	p->task->on_response = on_status;
	return true;
}

static bool remove_object(struct install_plan *p, struct write_request *step,
			  const struct kube_resource *resource, const char *name,
			  const char *log_message)
{
	struct json_object *live = install_live(p, resource, name);

	if (*kube_meta_str(live, "deletionTimestamp"))
		return false;
	step->uid = kube_meta_str(live, "uid");
	return install_step(p, step, WRITER_DELETE, resource, name, log_message);
}

static bool remove_daemonset(struct install_plan *p, usec_t now, struct write_request *step)
{
	if (!p->withdraw_at) {
		p->withdraw_at = now;
		p->n_kinds_withdrawn = 0;
	}
	return install_annotate(p, step, &kube_daemonsets, RENDER_SPEAKER, ANNOTATION_WITHDRAW,
				INSTALL_REMOVAL) ||
	       wait_for_withdrawal(p, now, step) ||
	       remove_object(
		       p, step, &kube_daemonsets, RENDER_SPEAKER,
		       p->n_kinds_withdrawn == ARRAY_SIZE(statuses)
			       ? "deleting"
			       : "timed out waiting for announcements to be withdrawn, deleting");
}

bool install_delete(struct install_plan *p, struct write_request *step,
		    const struct install_object *o)
{
	return o->resource != &kube_deployments && *render_annotation(o->live, RENDER_CHECKSUM) &&
	       !install_is_unmanaged(o) && remove_object(p, step, o->resource, o->name, "deleting");
}

static bool is_rendered(const struct install_object *o, const struct rendered_objects *r)
{
	for (size_t i = 0; i < r->n; i++)
		if (r->items[i].resource == o->resource && strcmp(r->items[i].name, o->name) == 0)
			return true;
	return false;
}

bool install_prune(struct install_plan *p, struct write_request *step,
		   const struct rendered_objects *wanted)
{
	for (size_t i = 0; i < p->n_objects; i++) {
		const struct install_object *o = &p->objects[i];

		if (&p->tasks[o->task] == p->task && !is_rendered(o, wanted) &&
		    install_delete(p, step, o))
			return true;
	}
	return false;
}

static bool has_speakers(struct install_plan *p)
{
	struct json_object *ds = install_live(p, &kube_daemonsets, RENDER_SPEAKER);

	return *render_annotation(ds, RENDER_CHECKSUM) && !render_is_unmanaged(ds);
}

static bool is_initialized(struct install_plan *p)
{
	return *render_annotation(install_live(p, &kube_deployments, p->options->deployment),
				  INSTALL_INITIALIZED);
}

bool install_is_removed(struct install_plan *p)
{
	return is_initialized(p) && !has_speakers(p);
}

bool install_handle_missing_resource(struct install_plan *p, usec_t now, struct write_request *step)
{
	if (!install_live(p, &kube_deployments, p->options->deployment))
		return false;
	if (!is_initialized(p)) {
		render_default(p->ns, &step->body);
		return install_step(p, step, WRITER_CREATE, &kube_metallbs, RENDER_NAME,
				    "creating the default resource");
	}
	if (has_speakers(p))
		return remove_daemonset(p, now, step);
	return install_prune(p, step, &(struct rendered_objects){0}) ||
	       install_reconcile_frr(p, step, NULL);
}

/* ---- deleting unused Prometheus monitoring objects, once after becoming leader ---- */

/* Prometheus monitoring objects that the operator may have created under earlier settings. */
static const struct monitor_object {
	const struct kube_resource *resource;
	const char *name;
} monitor_objects[] = {
	{&render_pod_monitors, "controller"},
	{&render_pod_monitors, RENDER_SPEAKER},
	{&render_service_monitors, "controller-monitor"},
	{&render_service_monitors, "speaker-monitor"},
	{&kube_services, "controller-monitor-service"},
	{&kube_services, "speaker-monitor-service"},
	{&kube_services, "webhook-monitor-service"},
};

static bool is_wanted(const struct install_plan *p, const struct monitor_object *obj)
{
	return obj->resource == &render_pod_monitors ? p->options->deploy_podmonitors
						     : p->options->deploy_servicemonitors;
}

static void on_found(struct install_plan *p, const struct kube_result *result, usec_t now)
{
	struct json_object *live = json_item(result->body, 0);

	(void)now;
	if (result->ok && *render_annotation(live, RENDER_CHECKSUM) && !render_is_unmanaged(live))
		p->uid = xstrdup(kube_meta_str(live, "uid"));
	else if (result->ok || result->status == 404)
		p->n_monitors_checked++;
}

static void on_removed(struct install_plan *p, const struct kube_result *result, usec_t now)
{
	(void)now;
	free(p->uid);
	p->uid = NULL;
	if (result->ok || result->status == 404)
		p->n_monitors_checked++;
}

bool install_prune_monitors(struct install_plan *p, struct write_request *step)
{
	const struct monitor_object *obj = &monitor_objects[p->n_monitors_checked];

	while (p->n_monitors_checked < ARRAY_SIZE(monitor_objects) && is_wanted(p, obj))
		obj = &monitor_objects[++p->n_monitors_checked];
	if (p->n_monitors_checked == ARRAY_SIZE(monitor_objects))
		return false;
	if (p->uid) {
		install_step(p, step, WRITER_DELETE, obj->resource, obj->name,
			     "deleting unused monitoring object");
		step->uid = p->uid;
		p->task->on_response = on_removed;
	} else {
		install_step(p, step, WRITER_LIST, obj->resource, obj->name, NULL);
		p->task->on_response = on_found;
	}
	return true;
}
