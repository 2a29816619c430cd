/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Determines which nodes really announce a Service, from status objects and node health. No I/O.
 */
#include <stdlib.h>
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

bool cluster_status_may_be_recreated(const struct cluster *cl,
				     const struct cluster_service *service,
				     const struct service_status *status)
{
	/* Any node's pod counts, because a proxy writes objects on behalf of a restarting owner. */
	for (size_t i = 0; i < cl->n_speaker_starts; i++)
		if (cl->speaker_starts[i] > service->svc->obj.meta.created &&
		    llabs(cl->speaker_starts[i] - status->obj.meta.created) < POD_START_TIME)
			return true;
	return false;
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

void cluster_drop_superseded(const struct cluster *cl, struct cluster_service *service)
{
	for (size_t i = service->n_announcements; i-- > 0;)
		if (is_superseded(cl, service, service->announcements[i].status))
			service->announcements[i] =
				service->announcements[--service->n_announcements];
}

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
		if (is_layer2(status) && cl->f->now - status->obj.meta.created > MOVE_SLACK &&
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

static bool is_owner(const struct cluster_service *service, const char *node)
{
	for (size_t i = 0; i < service->n_announcements; i++)
		if (is_layer2(service->announcements[i].status) &&
		    strcmp(service->announcements[i].status->node, node) == 0)
			return true;
	return false;
}

void cluster_confirm_owners(const struct cluster *cl, const struct cluster_service *service,
			    json_object *planned)
{
	json_object *list = kube_json_get(planned, "layer2");

	if (!cluster_has_full_list(cl, FACT_L2STATUSES))
		return;
	for (size_t i = json_count(list); i-- > 0;) {
		if (is_owner(service, kube_json_str(json_item(list, i), "node")))
			continue;
		json_object_array_del_idx(list, i, 1);
		/*
		 * Clear the reasons why other nodes do not announce, because they assume the
		 * predicted owner.
		 */
		json_set(planned, "{'layer2Reasons':{}}");
	}
}
