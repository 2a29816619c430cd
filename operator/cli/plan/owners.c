/*
 * Applies the current layer 2 owners to the prediction. Speakers do not preempt, so a VIP's owner
 * in a running cluster can differ from the election winner. The prediction keeps the owner from the
 * ServiceL2Status while that node is eligible.
 */
#include "metallb/xalloc.h"
#include "operator/cli/plan/plan_impl.h"

void plan_find_owners(struct planner *m)
{
	for (size_t i = 0; i < m->lists.n[API_SERVICEL2STATUS]; i++) {
		const struct service_status *status = m->lists.items[API_SERVICEL2STATUS][i];
		_cleanup_free_ char *key =
			kube_key(status->service_namespace, status->service_name);
		struct item *item = table_find(&m->by_key, key);

		if (!item)
			continue;
		struct reported_owner *owner = arena_alloc(m->arena, sizeof(*owner));
		struct reported_owner **at = &item->owners;

		while (*at && (*at)->status->obj.meta.created > status->obj.meta.created)
			at = &(*at)->next;
		owner->status = status;
		owner->next = *at;
		*at = owner;
	}
}

static bool is_candidate(const struct announce_l2_ip *ip, const char *node)
{
	for (size_t i = 0; i < ip->n_candidates; i++)
		if (strcmp(ip->candidates[i].node, node) == 0)
			return true;
	return false;
}

void plan_keep_owners(struct planner *m, const struct item *item, const char *node,
		      struct announce_decision *d)
{
	if (!item->owners || d->l2.n_ips == 0)
		return;
	struct announce_l2_ip *ips = arena_memdup(m->arena, d->l2.ips, d->l2.n_ips * sizeof(*ips));

	for (size_t i = 0; i < d->l2.n_ips; i++) {
		const struct reported_owner *owner = item->owners;

		while (owner && !is_candidate(&ips[i], owner->status->node))
			owner = owner->next;
		if (owner)
			announce_l2_set_winner(&ips[i], owner->status->node, node);
	}
	d->l2.ips = ips;
	d->l2.reason = announce_l2_combined_reason(&d->l2);
}
