/*
 * Stores the last two fully rolled out DaemonSet revisions in a ConfigMap, as rollback targets. The
 * choice of revision depends only on cluster state, so a new leader makes the same choice. No I/O.
 */
#include <json-c/json.h>
#include <string.h>

#include "metallb/xalloc.h"
#include "operator/install/render.h"
#include "operator/install/rollout.h"

void history_read(struct json_object *configmap, struct history *out)
{
	struct json_object *data = kube_json_get(configmap, "data");

	*out = (struct history){
		.current = {kube_json_str(data, "current-checksum"),
			    kube_json_str(data, "current")},
		.previous = {kube_json_str(data, "previous-checksum"),
			     kube_json_str(data, "previous")},
	};
}

static const struct history_entry *usable(const struct history_entry *e, const char *wanted)
{
	return *e->checksum && *e->daemonset && strcmp(e->checksum, wanted) != 0 ? e : NULL;
}

/*
 * The rollback target does not change during a rollback, because the history records only completed
 * rollouts of the desired revision.
 */
const struct history_entry *history_rollback_target(const struct history *h,
						    const struct rollback_inputs *q)
{
	const struct history_entry *last = usable(&h->current, q->wanted);

	if (q->requested)
		return last ? last : usable(&h->previous, q->wanted);
	if (q->automatic && (q->stalled || strcmp(q->failed, q->wanted) == 0))
		return last;
	return NULL;
}

bool history_format(const struct history *h, const char *ns, const char *checksum,
		    struct json_object *daemonset, struct buf *out)
{
	if (strcmp(h->current.checksum, checksum) == 0)
		return false;
	buf_json(out,
		 "{'apiVersion':'v1','kind':'ConfigMap','metadata':{'name':%s,'namespace':%s,"
		 "'labels':{'app':'metallb'}},'data':{'current-checksum':%s,'current':%s",
		 HISTORY_NAME, ns, checksum, render_text(daemonset));
	if (*h->current.checksum)
		buf_json(out, ",'previous-checksum':%s,'previous':%s", h->current.checksum,
			 h->current.daemonset);
	buf_add_str(out, "}}");
	return true;
}
