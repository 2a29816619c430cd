/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Determines which routes reach a router. A ServiceBGPStatus lists the peers that the
 * advertisements select; the session must also be established and carry the address family. No I/O.
 */
#include "metallb/causes.h"
#include "operator/cli/model/cluster.h"

struct blocker {
	const char *why; /* why the route is not sent; NULL if it is sent */
	const char *fix; /* the remedy; NULL for a down session, which check_sessions() reports */
	bool lacks_peer; /* Another BGPPeer would have to carry the route. */
};

static struct blocker find_blocker(const struct cluster *cl, const char *peer, const char *node,
				   const struct ip *ip)
{
	const struct cluster_session *s = cluster_session(cl, peer, node);
	const struct config_peer *config = config_find_peer(cl->config, peer);
	/* With frr-k8s, a speaker reports a failed write for each peer. */
	bool unwritten = s->rejection && cl->settings.backend == BACKEND_FRR_K8S;
	struct cause_session state = {.error = s->state == SESSION_DOWN ? s->error : NULL};
	struct config_peer resolved;
	struct blocker b = {0};

	if (s->state == SESSION_UP)
		state = (struct cause_session){NULL, NULL, s->status->ipv4_error,
					       s->status->ipv6_error};
	if (unwritten)
		state.error = s->rejection;
	if (config && cluster_resolve_peer(cl, config, node, &resolved, NULL))
		state.peer = &resolved;
	enum route_blocker kind = cause_of_unsent(&state, ip, &b.why);

	b.lacks_peer = kind == BLOCKER_PEER_FAMILY;
	if (b.lacks_peer)
		b.fix = "set spec.dualStackAddressFamily: true in the BGPPeer, or add a BGPPeer of "
			"the other family";
	else if (kind == BLOCKER_FAMILY)
		b.fix = "enable the address family on the router and on the nodes' interfaces";
	else if (unwritten)
		b.fix = "correct that error; until then, frr-k8s has only its earlier routes";
	return b;
}

const char *cluster_route_blocker(const struct cluster *cl, const char *peer, const char *node,
				  const struct ip *ip)
{
	return find_blocker(cl, peer, node, ip).why;
}

bool cluster_peer_carries(const struct cluster *cl, const struct service *svc, const char *peer,
			  const char *node)
{
	struct ip ip;

	for (size_t i = 0; i < svc->ingress.n; i++)
		if (ip_parse(svc->ingress.items[i], &ip) && !find_blocker(cl, peer, node, &ip).why)
			return true;
	return false;
}

static bool explain_unsent(const struct cluster *cl, const struct cluster_service *service,
			   const struct ip *ip, struct buf *why, struct fix *fix)
{
	const struct config_pool *pool = config_pool_of_vip(cl->config, service->svc, ip);
	struct blocker found = {0};
	const char *peer = NULL;

	for (size_t i = 0; pool && i < service->n_announcements; i++) {
		const struct service_status *status = service->announcements[i].status;

		if (status->obj.kind == API_SERVICEL2STATUS &&
		    (pool->n_l2advs > 0 || cl->retains[API_L2ADVERTISEMENT]))
			return false;
		for (size_t k = 0; k < status->peers.n; k++) {
			struct blocker b =
				find_blocker(cl, status->peers.items[k], status->node, ip);

			if (!b.why || cluster_session(cl, status->peers.items[k], status->node)
					      ->is_restarting)
				return false;
			if (peer && !found.fix) /* A down session is the likelier cause. */
				continue;
			found = b;
			peer = status->peers.items[k];
		}
	}
	/* If no IP is sent because of down sessions, the caller has a shorter explanation. */
	if (!peer || (!found.fix && service->state != SERVICE_STATE_ANNOUNCED))
		return false;
	buf_printf(why, "no %s route is sent to BGPPeer %s: %s",
		   ip->family == IP_V6 ? "IPv6" : "IPv4", peer, found.why);
	if (found.lacks_peer)
		cluster_explain_invalid(cl, INVALID_PEER, pool->name, why, fix);
	buf_add_str(&fix->text, found.fix ? found.fix : "bring up the BGP sessions");
	return true;
}

const char *cluster_unsent_ip(const struct cluster *cl, const struct cluster_service *service,
			      struct buf *why, struct fix *fix)
{
	const struct strs *ips = &service->svc->ingress;
	struct ip ip;

	for (size_t i = 0; i < ips->n; i++)
		if (ip_parse(ips->items[i], &ip) && explain_unsent(cl, service, &ip, why, fix))
			return ips->items[i];
	return NULL;
}
