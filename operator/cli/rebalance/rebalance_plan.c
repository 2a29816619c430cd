/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/cli/rebalance/rebalance_plan.h"

#include <string.h>

#include "metallb/xalloc.h"

#define EPSILON 1e-6 /* tolerates rounding errors in sums of fractions */

static void add_service(struct rebalance_plan *b, struct cluster *s,
			const struct cluster_service *service, const char *owner)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct owned_service *h = &b->services[b->n++];
	struct announce_decision d;

	*h = (struct owned_service){service, owner, 0, false};
	cluster_elect(s, owner, service, a, &d);
	for (size_t i = 0; i < d.l2.n_ips; i++) {
		const struct announce_l2_ip *ip = &d.l2.ips[i];

		if (ip->winner)
			h->n_vips++;
		h->movable |= ip->winner && strcmp(ip->winner, owner) != 0;
		for (size_t k = 0; k < ip->n_candidates; k++)
			*(double *)table_ensure(&b->shares, ip->candidates[k].node,
						sizeof(double)) += 1. / (double)ip->n_candidates;
	}
}

void rebalance_plan_init(struct rebalance_plan *b, struct cluster *s)
{
	*b = (struct rebalance_plan){
		.services = arena_calloc(s->arena, s->n_services, sizeof(*b->services))};
	for (size_t i = 0; i < s->n_services; i++)
		for (size_t k = 0; k < s->services[i].n_announcements; k++) {
			const struct service_status *status =
				s->services[i].announcements[k].status;

			if (status->obj.kind != API_SERVICEL2STATUS)
				continue;
			add_service(b, s, &s->services[i], status->node);
			break;
		}
}

struct owned_service *rebalance_plan_next(const struct rebalance_plan *b)
{
	_cleanup_(table_fini) struct table counts = {0};
	struct owned_service *next = NULL;
	size_t most = 0;

	for (const struct owned_service *h = b->services; h < b->services + b->n; h++)
		*(size_t *)table_ensure(&counts, h->node, sizeof(size_t)) += h->n_vips;
	for (struct owned_service *h = b->services; h < b->services + b->n; h++) {
		const double *share = table_find(&b->shares, h->node);
		size_t count = *(size_t *)table_find(&counts, h->node);

		if (!h->movable || count <= most || (share && (double)count - 1 < *share - EPSILON))
			continue;
		most = count;
		next = h;
	}
	return next;
}
