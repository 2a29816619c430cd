#include "speaker/plan/moves.h"

#include <string.h>

#include "speaker/plan/losses.h"

#define RECENT (10 * USEC_PER_SEC) /* a loss that can be the reason */

static const char *before_find(const struct parts *p, const struct move *m)
{
	const char *own = p->opt->node_name;

	for (size_t i = 0; m->old && i < m->old->l2.n_ips; i++) {
		const char *winner = m->old->l2.ips[i].winner;

		if (winner && strcmp(winner, own) != 0)
			return winner;
	}
	for (size_t i = 0; i < m->holders.n; i++)
		if (strcmp(m->holders.items[i], own) != 0)
			return m->holders.items[i];
	return NULL;
}

static bool serves(const struct parts *p, const char *service, const char *node)
{
	struct multimap_list slices = world_of_service(p->world, API_ENDPOINTSLICE, service);

	for (size_t i = 0; i < slices.n; i++) {
		const struct endpointslice *slice = slices.items[i];

		slice_for_each (slice, ep)
			if (strcmp(ep.node_name, node) == 0 && announce_endpoint_serves(&ep))
				return true;
	}
	return false;
}

/* What Kubernetes says of the node; NULL: nothing that keeps it from announcing. */
static const char *objection_find(const struct parts *p, const char *service, const char *name)
{
	const struct node *node = world_find(p->world, API_NODE, NULL, name);
	const struct service *svc = kube_store_find(world_store(p->world, API_SERVICE), service);

	if (!node)
		return "the node is gone";
	if (!p->opt->ignore_exclude_lb &&
	    labels_get(&node->obj.meta.labels, ANNOUNCE_EXCLUDE_LABEL))
		return "it has the label " ANNOUNCE_EXCLUDE_LABEL;
	if (node->network_unavailable)
		return "its network is unavailable";
	if (svc && strcmp(svc->external_traffic_policy, "Local") == 0 && !serves(p, service, name))
		return "no endpoint there can serve";
	return NULL;
}

void moves_explain(const struct parts *p, const struct move *move, usec_t now, struct buf *out)
{
	const char *from = before_find(p, move), *objection;

	if (!from)
		return;
	buf_printf(out, "; before on node \"%s\": ", from);
	objection = objection_find(p, move->service, from);
	if (objection)
		buf_add_str(out, objection);
	else if (!losses_explain(members_losses(p->members), from, now - RECENT, out))
		buf_add_str(out, "this node comes first in the election");
}

void moves_explain_return(const struct parts *p, const char *from, usec_t now, struct buf *out)
{
	buf_printf(out, "; back from node \"%s\": ", from);
	if (!losses_explain(members_losses(p->members), p->opt->node_name, now - RECENT, out))
		buf_add_str(out, "both announced it, and this node comes first in the election");
}
