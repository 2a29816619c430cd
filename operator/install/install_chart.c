/*
 * Applies the MetalLB resource from the Helm chart's ConfigMap, initially and whenever the chart's
 * spec changes. In between, users may edit or delete the resource. The ConfigMap owns the resource
 * and the speaker DaemonSet, so uninstalling the chart deletes both even if no operator is running.
 */
#include <json-c/json.h>
#include <string.h>

#include "metallb/xalloc.h"
#include "operator/install/install_plan.h"

static bool is_applied(const struct install_plan *p, const char *checksum)
{
	const char *have =
		p->metallb ? labels_get(&p->metallb->obj.meta.annotations, RENDER_CHECKSUM) : NULL;

	return have && strcmp(have, checksum) == 0;
}

bool install_reconcile_chart(struct install_plan *p, struct write_request *step)
{
	const char *deployment = p->options->deployment;
	struct json_object *map = install_live(p, &kube_configmaps, RENDER_CHART), *desired;
	struct json_object *operator_deployment = install_live(p, &kube_deployments, deployment);
	struct err err;
	char checksum[24];
	bool planned = true;

	if (!map || !operator_deployment)
		return false;
	desired = render_chart(map, checksum, &err);
	if (!desired) {
		p->blocked = xstrdup(err.msg);
		return true; /* Block all changes until the ConfigMap is valid. */
	}
	if (strcmp(render_annotation(operator_deployment, INSTALL_INITIALIZED), checksum) == 0) {
		planned = false;
	} else if (is_applied(p, checksum)) {
		planned = install_annotate(p, step, &kube_deployments, deployment,
					   INSTALL_INITIALIZED, checksum);
	} else {
		buf_add_str(&step->body, render_text(desired));
		install_step(p, step, WRITER_APPLY, &kube_metallbs, RENDER_NAME,
			     "updating the resource from the Helm chart");
	}
	json_object_put(desired);
	return planned;
}

bool install_reconcile_owner(struct install_plan *p, struct write_request *step)
{
	struct json_object *map = install_live(p, &kube_configmaps, RENDER_CHART);
	struct json_object *live = install_live(p, &kube_daemonsets, p->options->daemonset);

	return map && live && !render_is_unmanaged(live) &&
	       render_chart_owner(map, live, &step->body) &&
	       install_step(p, step, WRITER_MERGE_PATCH, &kube_daemonsets, p->options->daemonset,
			    NULL);
}
