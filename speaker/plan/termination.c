#include "speaker/plan/termination.h"

/*
 * Reports whether this speaker's pod is being deleted. A force-deleted pod disappears immediately,
 * so a missing pod counts as deleted if its Node is still Ready.
 */
static bool pod_is_deleted(const struct plan_context *p)
{
	const struct options *opt = p->opt;
	const struct pod *pod = cache_find(p->cache, API_POD, opt->ns, opt->pod_name);
	const struct node *node = cache_find(p->cache, API_NODE, NULL, opt->node_name);

	return pod ? pod->obj.meta.deleting : node && node->ready;
}

enum termination termination_classify(const struct plan_context *p, bool timed_out)
{
	if (pod_is_deleted(p))
		return TERMINATION_RESTART;
	return timed_out ? TERMINATION_SHUTDOWN : TERMINATION_UNKNOWN;
}
