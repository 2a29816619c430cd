/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Corrects a prediction with the speakers' reports. No I/O.
 */
#include <string.h>

#include "metallb/xalloc.h"
#include "operator/cli/plan/prediction.h"

/* ---- previous versions ---- */

static bool add_owner(struct prediction *p, const char *address,
		      const struct service_status *status)
{
	for (size_t i = 0; i < p->n_owners; i++)
		if (strcmp(p->owners[i].address, address) == 0)
			return false;
	prediction_add_owner(p, (struct predicted_owner){address, status->node, status->interfaces,
							 .is_previous = true});
	return true;
}

/* The prefixes and attributes are unknown, so there is one route for each peer. */
static bool add_route(struct prediction *p, const char *peer, const char *node)
{
	struct predicted_route *entry = NULL;

	for (size_t i = 0; i < p->n_routes; i++) {
		struct predicted_route *r = &p->routes[i];

		if (strcmp(r->peer, peer) != 0)
			continue;
		if (strs_contains(&(struct strs){r->nodes.items, r->nodes.n}, node))
			return false;
		if (r->is_previous)
			entry = r;
	}
	if (!entry)
		entry = prediction_add_route(p,
					     (struct predicted_route){peer, .is_previous = true});
	name_list_add(&entry->nodes, node);
	return true;
}

static bool has_retained_pool(const struct cluster *cl, const struct service *svc)
{
	const char *pools = labels_get(&svc->obj.meta.annotations, ANNOTATION_FROM_POOL);
	_cleanup_free_ char *copy = xstrdup(pools ? pools : "");

	for (char *rest = copy; rest;)
		if (cluster_is_retained(cl, API_IPADDRESSPOOL, strsep(&rest, ",")))
			return true;
	return false;
}

bool prediction_add_previous(struct prediction *p, const struct cluster *cl)
{
	const struct cluster_service *service = p->service;
	bool pool = has_retained_pool(cl, service->svc), l2 = false, bgp = false;
	bool any_owner = pool || cl->retains[API_L2ADVERTISEMENT];
	bool any_peer = pool || cl->retains[API_BGPADVERTISEMENT] || cl->retains[API_BFDPROFILE] ||
			cl->retains[API_COMMUNITY];

	for (size_t i = 0; i < service->n_announcements; i++) {
		const struct service_status *status = service->announcements[i].status;

		for (size_t k = 0; k < p->addresses.n; k++)
			if (any_owner && status->obj.kind == API_SERVICEL2STATUS)
				l2 |= add_owner(p, p->addresses.items[k], status);
		for (size_t k = 0; k < status->peers.n; k++) {
			const char *peer = status->peers.items[k];

			if ((any_peer || cluster_is_retained(cl, API_BGPPEER, peer)) &&
			    cluster_peer_carries(cl, service->svc, peer, status->node))
				bgp |= add_route(p, peer, status->node);
		}
	}
	/* The predicted reasons assume that the invalid objects are skipped. */
	if (l2)
		prediction_clear_reasons(&p->layer2_reasons);
	if (bgp) {
		prediction_clear_reasons(&p->bgp_reasons);
		prediction_clear_reasons(&p->peer_errors);
	}
	return l2 || bgp;
}

/* ---- confirming ---- */

/* Returns whether the node reports a route to `peer` or, for NULL, that it owns a VIP. */
static bool is_reported(const struct multimap *statuses, const char *node, const char *peer)
{
	struct multimap_list list = multimap_find(statuses, node);

	for (size_t i = 0; i < list.n; i++) {
		const struct service_status *status = list.items[i];

		if (peer ? strs_contains(&status->peers, peer)
			 : status->obj.kind == API_SERVICEL2STATUS)
			return true;
	}
	return false;
}

static void confirm_owners(struct prediction *p, const struct multimap *statuses)
{
	size_t n = 0;

	for (size_t i = 0; i < p->n_owners; i++)
		if (is_reported(statuses, p->owners[i].node, NULL))
			p->owners[n++] = p->owners[i];
	/* The reasons of the other nodes assume the predicted owner. */
	if (n < p->n_owners)
		prediction_clear_reasons(&p->layer2_reasons);
	p->n_owners = n;
}

static void confirm_route(struct prediction *p, const struct cluster *cl,
			  const struct multimap *statuses, struct predicted_route *r)
{
	char prefix[PREFIX_STR_MAX];
	size_t n = 0;

	for (size_t i = 0; i < r->nodes.n; i++) {
		const char *node = r->nodes.items[i];
		const char *why = cluster_route_blocker(cl, r->peer, node, &r->prefix.ip);

		if (!why && cluster_has_bgp_statuses(cl, p->service) &&
		    !is_reported(statuses, node, r->peer))
			why = "the speaker does not report the route";
		if (!why) {
			r->nodes.items[n++] = node;
			continue;
		}
		_cleanup_free_ char *reason =
			xasprintf("%s is not sent to %s: %s", prefix_format(&r->prefix, prefix),
				  r->peer, why);

		prediction_add_reason(&p->bgp_reasons, reason, node);
	}
	r->nodes.n = n;
}

void prediction_confirm(struct prediction *p, const struct cluster *cl)
{
	_cleanup_(multimap_fini) struct multimap statuses = {0}; /* by node name */
	size_t n = 0;

	for (size_t i = 0; i < p->service->n_announcements; i++)
		multimap_add(&statuses, p->service->announcements[i].status->node,
			     p->service->announcements[i].status);
	if (cluster_has_full_list(cl, FACT_L2STATUSES))
		confirm_owners(p, &statuses);
	for (size_t i = 0; i < p->n_routes; i++) {
		if (!p->routes[i].is_previous)
			confirm_route(p, cl, &statuses, &p->routes[i]);
		if (p->routes[i].nodes.n > 0)
			p->routes[n++] = p->routes[i];
		else
			free(p->routes[i].nodes.items);
	}
	p->n_routes = n;
}
