/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Determines which nodes really announce a Service, from status objects and node health. No I/O.
 */
#include <string.h>

#include "metallb/xalloc.h"
#include "operator/cli/model/cluster.h"

static bool is_layer2(const struct service_status *status)
{
	return status->obj.kind == API_SERVICEL2STATUS;
}

bool cluster_status_is_live(const struct cluster *cl, const struct service_status *status)
{
	const struct reported_health *rh = cluster_health_node(&cl->health, status->node);

	if (cluster_has_old_speaker(cl, status->node))
		return false;
	if (!rh->observed || rh->partitioned)
		return cluster_has_speaker(cl, status->node) || rh->starting;
	/* While the speaker restarts, a peer does proxy ARP for the speaker's VIPs. */
	if (rh->entry.state == NODE_RESTARTING)
		return is_layer2(status) || rh->replacing;
	return rh->entry.state != NODE_DOWN && rh->entry.state != NODE_STOPPED;
}

/* Returns whether the node of `status` could announce the Service's IP number i in the same way. */
static bool is_eligible(struct cluster *cl, const struct cluster_service *service, size_t i,
			const struct service_status *status)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct announce_election election;
	struct announce_decision d;

	cluster_elect(cl, service, false, a, &election);
	cluster_decide(cl, status->node, &election, a, &d);
	if (d.gate != ANNOUNCE_YES || i >= d.n_ips)
		return false;
	return is_layer2(status) ? d.l2.ips[i].is_candidate : d.bgp.reasons[i] == ANNOUNCE_YES;
}

/* A node without a speaker cannot delete the status of a Service that it has lost. */
static bool is_left_over(struct cluster *cl, const struct cluster_service *service,
			 const struct service_status *status)
{
	if (!cluster_health_node(&cl->health, status->node)->restarting ||
	    cluster_has_speaker(cl, status->node) || table_count(&cl->retained) > 0 ||
	    facts_unread(cl->f) & (FACT_BITS_CONFIG | FACT_BIT(FACT_SLICES)))
		return false;
	for (size_t i = 0; i < service->svc->ingress.n; i++)
		if (is_eligible(cl, service, i, status))
			return false;
	return true;
}

static bool is_superseded(const struct cluster *cl, const struct cluster_service *service,
			  const struct service_status *status)
{
	const struct reported_health *rh = cluster_health_node(&cl->health, status->node);

	if (!is_layer2(status) || !rh->outdated || rh->partitioned)
		return false;
	for (size_t i = 0; i < service->n_announcements; i++) {
		const struct service_status *other = service->announcements[i].status;

		if (other != status && is_layer2(other) &&
		    other->obj.meta.created >= status->obj.meta.created)
			return true;
	}
	return false;
}

void cluster_drop_superseded(struct cluster *cl, struct cluster_service *service)
{
	for (size_t i = service->n_announcements; i-- > 0;)
		if (is_superseded(cl, service, service->announcements[i].status) ||
		    is_left_over(cl, service, service->announcements[i].status))
			service->announcements[i] =
				service->announcements[--service->n_announcements];
}

/* ---- shared IPs ---- */

/* Returns whether a node announces the Service for its own sake, or does so in layer 2. */
static bool is_announced(const struct cluster_service *service, bool in_layer2)
{
	for (size_t i = 0; i < service->n_announcements; i++) {
		const struct announcement *a = &service->announcements[i];

		if (!a->down && !a->sharer && (!in_layer2 || is_layer2(a->status)))
			return true;
	}
	return false;
}

/*
 * Adds the announcements of `sharer`, which also has the Service's IP number i. Returns whether
 * there are any. An eligible node reports the Service itself, so its report is merely late.
 */
static bool add_shared(struct cluster *cl, struct cluster_service *service, size_t i,
		       const struct cluster_service *sharer)
{
	size_t before = service->n_announcements;
	bool has_owner = is_announced(service, true), is_served = is_announced(service, false);

	for (size_t k = 0; k < sharer->n_announcements; k++) {
		struct announcement a = sharer->announcements[k];

		if (a.down || a.sharer || (is_layer2(a.status) ? has_owner : is_served))
			continue;
		if (is_eligible(cl, service, i, a.status))
			break;
		a.sharer = sharer;
		a.shared_ip = service->svc->ingress.items[i];
		ARRAY_GROW(service->announcements, service->n_announcements,
			   service->cap_announcements);
		service->announcements[service->n_announcements++] = a;
	}
	return service->n_announcements > before;
}

void cluster_add_shared(struct cluster *cl)
{
	/* IP -> an announced Service, preferably in layer 2 */
	_cleanup_(table_fini) struct table announced = {0};
	struct cluster_service *end = cl->services + cl->n_services;

	for (struct cluster_service *s = cl->services; s < end; s++)
		for (size_t i = 0; i < s->svc->ingress.n; i++)
			if (is_announced(s,
					 table_find(&announced, s->svc->ingress.items[i]) != NULL))
				table_set(&announced, s->svc->ingress.items[i], s);
	for (struct cluster_service *s = cl->services; s < end; s++)
		for (size_t i = 0; i < s->svc->ingress.n; i++) {
			const struct cluster_service *sharer =
				table_find(&announced, s->svc->ingress.items[i]);

			if (sharer && sharer != s && cluster_has_endpoint(s, NULL) &&
			    add_shared(cl, s, i, sharer))
				break;
		}
}

/* ---- owners ---- */

bool cluster_has_duplicate_owner(const struct cluster *cl, const struct cluster_service *service,
				 struct buf *why)
{
	_cleanup_(table_fini) struct table owners = {0};
	const char *separator = "announced in layer 2 by ";

	for (size_t i = 0; i < service->n_announcements; i++) {
		const struct service_status *status = service->announcements[i].status;

		/*
		 * While a VIP moves, the old and new owners both have a ServiceL2Status, so skip
		 * recent objects. Partitioned nodes are reported separately.
		 */
		if (is_layer2(status) && !service->announcements[i].sharer &&
		    cl->f->now - status->obj.meta.created > MOVE_SLACK &&
		    !cluster_health_node(&cl->health, status->node)->partitioned)
			table_set(&owners, status->node, &owners);
	}
	if (table_count(&owners) <= service->svc->ingress.n)
		return false;
	/* Iterate over all nodes, so that owners are listed in the same order for every Service. */
	table_for_each (&cl->health.nodes, e) {
		if (!table_find(&owners, e->key))
			continue;
		buf_printf(why, "%s%s", separator, e->key);
		separator = " and ";
	}
	return true;
}
