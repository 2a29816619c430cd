/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/cli/rebalance/rebalance_plan.h"

#include <string.h>

#include "metallb/xalloc.h"

#define EPSILON 1e-6 /* tolerates rounding errors in sums of fractions */

static void add_service(struct rebalance_plan *plan, const struct cluster_service *service,
			const char *owner)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct owned_service *owned = &plan->services[plan->n++];
	struct announce_election election;
	struct announce_decision d;

	*owned = (struct owned_service){service, owner, 0, true};
	cluster_elect(plan->cl, service, false, a, &election);
	cluster_decide(plan->cl, owner, &election, a, &d);
	for (size_t i = 0; i < d.l2.n_ips; i++) {
		const struct announce_l2_ip *ip = &d.l2.ips[i];

		owned->n_vips += ip->n_candidates > 0;
		for (size_t k = 0; k < ip->n_candidates; k++)
			*(double *)table_ensure(&plan->shares, ip->candidates[k].node,
						sizeof(double)) += 1. / (double)ip->n_candidates;
	}
}

/* Returns whether a re-election would choose another node. */
static bool would_move(struct cluster *cl, const struct owned_service *owned)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct announce_election election;
	struct announce_decision d;

	cluster_elect(cl, owned->service, true, a, &election);
	cluster_decide(cl, owned->node, &election, a, &d);
	for (size_t i = 0; i < d.l2.n_ips; i++) {
		const struct shared_owner *shared =
			cluster_shared_owner(cl, owned->service->svc->ingress.items[i]);
		const char *winner = shared ? shared->winner : d.l2.ips[i].winner;

		if (d.l2.ips[i].winner && winner && strcmp(winner, owned->node) != 0)
			return true;
	}
	return false;
}

void rebalance_plan_init(struct rebalance_plan *plan, struct cluster *cl)
{
	*plan = (struct rebalance_plan){
		.cl = cl,
		.services = arena_calloc(cl->arena, cl->n_services, sizeof(*plan->services))};
	for (size_t i = 0; i < cl->n_services; i++)
		for (size_t k = 0; k < cl->services[i].n_announcements; k++) {
			const struct service_status *status =
				cl->services[i].announcements[k].status;

			if (status->obj.kind != API_SERVICEL2STATUS ||
			    cl->services[i].announcements[k].sharer)
				continue;
			add_service(plan, &cl->services[i], status->node);
			break;
		}
}

struct owned_service *rebalance_plan_next(const struct rebalance_plan *plan)
{
	_cleanup_(table_fini) struct table counts = {0};
	struct owned_service *next = NULL;
	size_t most = 0;

	for (const struct owned_service *owned = plan->services; owned < plan->services + plan->n;
	     owned++)
		*(size_t *)table_ensure(&counts, owned->node, sizeof(size_t)) += owned->n_vips;
	for (struct owned_service *owned = plan->services; owned < plan->services + plan->n;
	     owned++) {
		const double *share = table_find(&plan->shares, owned->node);
		size_t count = *(size_t *)table_find(&counts, owned->node);

		if (!owned->movable || count <= most ||
		    (share && (double)count - 1 < *share - EPSILON))
			continue;
		/* Only the Services of overloaded nodes are worth ranking. */
		owned->movable = would_move(plan->cl, owned);
		if (!owned->movable)
			continue;
		most = count;
		next = owned;
	}
	return next;
}
