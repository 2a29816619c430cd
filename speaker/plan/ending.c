#include "speaker/plan/ending.h"

/* A force-deleted pod disappears immediately, while its Node stays Ready. */
static bool pod_is_deleted(const struct parts *p)
{
	const struct options *opt = p->opt;
	const struct pod *pod = world_find(p->world, API_POD, opt->ns, opt->pod_name);
	const struct node *node = world_find(p->world, API_NODE, NULL, opt->node_name);

	return pod ? pod->obj.meta.deleting : node && node->ready;
}

enum ending ending_find(const struct parts *p, bool late)
{
	if (pod_is_deleted(p))
		return ENDING_RESTART;
	return late ? ENDING_SHUTDOWN : ENDING_UNKNOWN;
}
