/*
 * Applies the MetalLB resource from the Helm chart's ConfigMap, initially and whenever the chart's
 * spec changes. In between, users may edit or delete the resource. The ConfigMap owns the resource
 * and the speaker DaemonSet, so uninstalling the chart deletes both even if no operator is running.
 */
#include <json-c/json.h>
#include <string.h>

#include "metallb/xalloc.h"
#include "operator/install/install_plan.h"

static bool is_applied(const struct install_plan *p, const char *sum)
{
	const char *have =
		p->metallb ? labels_get(&p->metallb->obj.meta.annotations, RENDER_SUM) : NULL;

	return have && strcmp(have, sum) == 0;
}

bool install_settle_chart(struct install_plan *p, struct keep_step *step)
{
	const char *deployment = p->options->deployment;
	struct json_object *map = install_live(p, &kube_configmaps, RENDER_CHART), *want;
	struct json_object *own = install_live(p, &kube_deployments, deployment);
	struct err err;
	char sum[24];
	bool busy = true;

	if (!map || !own)
		return false;
	want = render_chart(map, sum, &err);
	if (!want) {
		p->blocked = xstrdup(err.msg);
		return true; /* Block all changes until the ConfigMap is valid. */
	}
	if (strcmp(render_annotation(own, INSTALL_MARK), sum) == 0) {
		busy = false;
	} else if (is_applied(p, sum)) {
		busy = install_annotate(p, step, &kube_deployments, deployment, INSTALL_MARK, sum);
	} else {
		buf_add_str(&step->body, render_text(want));
		install_step(p, step, KEEP_APPLY, &kube_metallbs, RENDER_NAME,
			     "updating the resource from the Helm chart");
	}
	json_object_put(want);
	return busy;
}

bool install_settle_owner(struct install_plan *p, struct keep_step *step)
{
	struct json_object *map = install_live(p, &kube_configmaps, RENDER_CHART);
	struct json_object *live = install_live(p, &kube_daemonsets, p->options->daemonset);

	return map && live && !render_is_unmanaged(live) &&
	       render_chart_owner(map, live, &step->body) &&
	       install_step(p, step, KEEP_MERGE, &kube_daemonsets, p->options->daemonset, NULL);
}
