/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds out since when a node announces a Service, and which move brought the VIP there. A status
 * object's age does not show that: it is recreated with its pod, written late after an API outage,
 * and left behind by a dead node. So only nodeAssigned Events and BGPSessions give exact times.
 */
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "metallb/clock.h"
#include "metallb/outbox.h"
#include "operator/cli/model/cluster.h"

/* Returns the time of a nodeAssigned Event of this protocol, or 0 for any other Event. */
static usec_t assigned_at(const struct cluster *cl, json_object *event, bool layer2)
{
	json_object *annotations = json_at(event, "metadata", "annotations");
	bool is_layer2 = kube_json_get(annotations, EVENT_PREVIOUS_NODE) != NULL;
	usec_t at;

	if (!json_is(event, "reason", "nodeAssigned") || is_layer2 != layer2 ||
	    !clock_parse_rfc3339(kube_json_str(event, "lastTimestamp"), &at))
		return 0;
	/* A tenant's Events from the future would displace all others for good. */
	return at <= cl->f->now + MOVE_SLACK ? at : 0;
}

struct owner_change cluster_event_move(const struct cluster *cl, json_object *event)
{
	json_object *annotations = json_at(event, "metadata", "annotations");
	const char *from = kube_json_str(annotations, EVENT_PREVIOUS_NODE);

	return (struct owner_change){from, kube_json_str(annotations, EVENT_CAUSE),
				     *from ? assigned_at(cl, event, true) : 0};
}

/* Returns when a node that no longer announces the Service in layer 2 last started to, or 0. */
static usec_t former_owner_at(const struct cluster *cl, const struct cluster_service *service)
{
	usec_t latest = 0;

	json_for_each (service->events, event) {
		usec_t at = assigned_at(cl, event, true);

		for (size_t i = 0; i < service->n_announcements; i++) {
			const struct service_status *status = service->announcements[i].status;

			if (status->obj.kind == API_SERVICEL2STATUS &&
			    json_is(kube_json_get(event, "source"), "host", status->node))
				at = 0;
		}
		latest = MAX(at, latest);
	}
	return latest;
}

/* Returns when the oldest of the sessions that carry the routes was established, or 0. */
static usec_t sessions_since(const struct cluster *cl, const struct service *svc,
			     const struct service_status *status)
{
	usec_t oldest = USEC_NEVER;

	for (size_t i = 0; i < status->peers.n; i++) {
		const char *peer = status->peers.items[i];
		const struct cluster_session *s = cluster_session(cl, peer, status->node);

		if (s->state == SESSION_UP && cluster_peer_carries(cl, svc, peer, status->node))
			oldest = MIN(s->status->since, oldest);
	}
	return oldest == USEC_NEVER ? 0 : oldest;
}

/* Returns whether the time may only be that at which a new pod has resumed the announcement. */
static bool is_restart(const struct cluster *cl, const struct service *svc, const char *node,
		       usec_t at)
{
	json_object *pod = cluster_health_node(&cl->health, node)->pod;
	usec_t created;

	return clock_parse_rfc3339(kube_meta_str(pod, "creationTimestamp"), &created) &&
	       created > svc->obj.meta.created && llabs(at - created) < POD_START_TIME;
}

struct announcement_start cluster_announcement_start(const struct cluster *cl,
						     const struct cluster_service *service,
						     const struct service_status *status)
{
	bool layer2 = status->obj.kind == API_SERVICEL2STATUS;
	usec_t created = status->obj.meta.created;
	usec_t not_before = layer2 ? former_owner_at(cl, service) : 0;
	struct announcement_start start = {sessions_since(cl, service->svc, status),
					   .move = {"", ""}};

	json_for_each (service->events, event) {
		struct owner_change move = cluster_event_move(cl, event);
		usec_t at = assigned_at(cl, event, layer2);

		if (at == 0 || at < not_before ||
		    !json_is(kube_json_get(event, "source"), "host", status->node))
			continue;
		start.at = MAX(at, start.at);
		if (move.at == at && at >= start.move.at)
			start.move = move;
	}
	/*
	 * The Event of a new status object may be late or rate-limited. A move's Event is never
	 * limited, and an API outage delays the object instead.
	 */
	bool is_move = start.move.at && start.move.at == start.at;

	if (start.at <= created - MOVE_SLACK && (!is_move || cluster_is_recent(cl, created)))
		start.at = created;
	else
		start.is_exact = is_move || !is_restart(cl, service->svc, status->node, start.at);
	return start;
}
