/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Explains why no node announces a VIP by replaying each speaker's decision. No I/O.
 */

#include "metallb/causes.h"
#include "metallb/config_state.h"
#include "metallb/xalloc.h"
#include "operator/cli/model/cluster.h"

static const struct remedy {
	const char *fix;
	unsigned invalid; /* the kinds of invalid objects that can be the cause */
} remedies[CAUSE_NONE] = {
	[CAUSE_NOT_SELECTED] =
		{"check nodeSelectors and serviceSelectors of the advertisements of its pool",
		 INVALID_ADV},
	[CAUSE_NO_LOCAL_ENDPOINT] = {"run a pod on such a node, check the selectors of the "
				     "advertisements, or set externalTrafficPolicy: Cluster",
				     INVALID_ADV},
	[CAUSE_EXCLUDED] = {""},
	[CAUSE_NO_NETWORK] = {"check the network plugin"},
	[CAUSE_NODE_IP] = {"request another address, and remove the node IPs from the pool or add "
			   "them to spec.avoidAddresses"},
	[CAUSE_CONFLICTING] = {"give them the same spec.localPref"},
	[CAUSE_NO_POOL] = {"add the address to an IPAddressPool, or recreate the Service",
			   INVALID_POOL},
	[CAUSE_WITHDRAWN] = {"remove the annotation, unless the speakers are being uninstalled"},
};

struct evaluation {
	struct strs vips; /* the Service's IPs that are evaluated */
	enum cause cause; /* that of `node`; CAUSE_NONE until one is found */
	const char *node, *pool;
	const char *gateway; /* an IP of the Service that is a node's default gateway */
	bool l2, bgp;        /* some node should announce with this protocol */
	bool has_peer;       /* some node has a BGPPeer for one of the routes */
	bool unselected;     /* no advertisement selects the pool */
	bool is_possible;    /* nothing that is known keeps some node from announcing */
	bool is_cut_off;     /* such a node knows the VIP, but cannot reach the API server */
};

static void record_reason(struct evaluation *eval, enum announce_reason reason, const char *node)
{
	enum cause cause = cause_of_reason(reason);

	if (cause == CAUSE_NONE || (eval->cause != CAUSE_NONE && cause <= eval->cause))
		return;
	eval->cause = cause;
	eval->node = node;
}

/* Sets eval->has_peer. Returns whether a session of the node may carry one of the routes. */
static bool evaluate_sessions(const struct cluster *cl, const struct service *svc,
			      const struct announce_bgp *bgp, const char *node,
			      struct evaluation *eval)
{
	struct multimap_list sessions = multimap_find(&cl->sessions_by_node, node);
	bool may_carry = false;

	for (size_t i = 0; i < bgp->n_routes; i++)
		for (size_t k = 0; k < sessions.n; k++) {
			const struct cluster_session *s = sessions.items[k];

			if (!s->config || s->rejection || !strs_bsearch(&cl->members, node) ||
			    !announce_route_is_for(&bgp->routes[i], s->peer))
				continue;
			eval->has_peer = true;
			may_carry |=
				s->is_restarting || (s->state != SESSION_UNREPORTED &&
						     cluster_peer_carries(cl, svc, s->peer, node));
		}
	return may_carry;
}

static bool is_dead(const struct cluster *cl, const char *node)
{
	return reported_health_is_silent(cluster_health_node(&cl->health, node));
}

static bool has_live_candidate(const struct cluster *cl, const struct announce_l2_ip *ip)
{
	for (size_t i = 0; i < ip->n_candidates; i++)
		if (!is_dead(cl, ip->candidates[i].node))
			return true;
	return false;
}

static void evaluate_speaker(struct cluster *cl, const char *node,
			     const struct cluster_service *service,
			     const struct announce_election *election, struct evaluation *eval)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct announce_decision d;

	cluster_decide(cl, node, election, a, &d);
	if (d.gate != ANNOUNCE_YES) {
		record_reason(eval, d.gate, node);
		return;
	}
	const struct reported_health *rh = cluster_health_node(&cl->health, node);
	bool is_possible = evaluate_sessions(cl, service->svc, &d.bgp, node, eval);

	for (size_t i = 0; i < d.n_ips; i++) {
		const struct announce_l2_ip *l2 = &d.l2.ips[i];

		if (!strs_contains(&eval->vips, service->svc->ingress.items[i]))
			continue;
		if (d.pools[i] && !*eval->pool) {
			eval->pool = d.pools[i]->name;
			eval->unselected = d.pools[i]->n_l2advs + d.pools[i]->n_bgpadvs == 0;
		}
		if (l2->reason == ANNOUNCE_DEFAULT_GATEWAY ||
		    d.bgp.reasons[i] == ANNOUNCE_DEFAULT_GATEWAY)
			eval->gateway = service->svc->ingress.items[i];
		eval->l2 = eval->l2 || l2->is_candidate || has_live_candidate(cl, l2);
		eval->bgp |= d.bgp.reasons[i] == ANNOUNCE_YES;
		is_possible |= l2->is_candidate;
		record_reason(eval,
			      l2->detail == ANNOUNCE_DETAIL_NO_CANDIDATES ? l2->ineligible_reason
									  : l2->reason,
			      node);
		record_reason(eval, d.bgp.reasons[i], node);
	}
	eval->is_possible |= is_possible;
	eval->is_cut_off |= is_possible && rh->entry.faults & FAULT_API &&
			    announce_assigned_at(service->svc) < rh->since;
}

static bool all_nodes_are_excluded(const struct cluster *cl)
{
	for (size_t i = 0; i < cl->n_nodes; i++)
		if (!labels_get(&cl->nodes[i]->obj.meta.labels, ANNOUNCE_EXCLUDE_LABEL))
			return false;
	return true;
}

static void explain_unselected(const struct cluster *cl, const char *pool, struct buf *why,
			       struct fix *fix)
{
	buf_printf(why, "no L2Advertisement or BGPAdvertisement selects pool %s", pool);
	cluster_explain_invalid(cl, INVALID_ADV, pool, why, fix);
	buf_printf(&fix->text,
		   "create an L2Advertisement with spec.ipAddressPools: [%s], or correct that "
		   "field in an existing advertisement",
		   pool);
}

static void explain_reason(const struct cluster *cl, const struct evaluation *eval, struct buf *why,
			   struct fix *fix)
{
	const struct remedy *r = &remedies[eval->cause];
	const char *flags = cl->f->kubectl_flags, *node = eval->node;

	buf_add_str(why, cause_texts[eval->cause]);
	cluster_explain_invalid(cl, r->invalid, eval->pool, why, fix);
	buf_add_str(&fix->text, r->fix);
	if (eval->cause == CAUSE_NO_NETWORK)
		fix_suggest(fix, flags, "kubectl describe node %s", node);
	if (eval->cause != CAUSE_EXCLUDED)
		return;
	fix_suggest(fix, flags, "kubectl label node %s " ANNOUNCE_EXCLUDE_LABEL "-", node);
	/* Some distributions, such as Talos, restore the label. */
	if (all_nodes_are_excluded(cl))
		buf_add_str(&fix->text,
			    "set speaker.ignoreExcludeLB (Helm) or speakerConfig.ignoreExcludeLB "
			    "(MetalLB resource) to true, or remove the label");
}

bool cluster_explain_vip_fault(const struct cluster *cl, const struct strs *vips, struct buf *why,
			       struct fix *fix)
{
	json_object *in_use =
		cluster_health_vip_fault(&cl->health, vips, VIP_REASON_ADDRESS_IN_USE);
	json_object *missing = cluster_health_vip_fault(&cl->health, vips, VIP_REASON_NO_INTERFACE);

	if (in_use) {
		buf_printf(why, "address in use: %s", kube_json_str(in_use, "message"));
		buf_add_str(&fix->text, VIP_FIX_ADDRESS_IN_USE);
	} else if (missing) {
		buf_add_str(why, kube_json_str(missing, "message"));
		buf_add_str(&fix->text, "correct spec.interfaces of the L2Advertisement");
	}
	return in_use || missing;
}

static void explain_gateway(const char *vip, struct buf *why, struct fix *fix)
{
	buf_printf(why, "%s is the nodes' default gateway", vip);
	buf_add_str(&fix->text, "remove the IP from the pool or add it to spec.avoidAddresses, and "
				"recreate the Service");
}

/* Evaluates the Service's IP number i on the nodes that report announcing the Service. */
static struct evaluation evaluate_vip(struct cluster *cl, const struct cluster_service *service,
				      const struct announce_election *election, size_t i)
{
	struct evaluation eval = {
		.vips = {&service->svc->ingress.items[i], 1}, .cause = CAUSE_NONE, .pool = ""};

	for (size_t k = 0; k < service->n_announcements && !eval.bgp; k++) {
		const struct announcement *a = &service->announcements[k];

		evaluate_speaker(cl, a->status->node, service, election, &eval);
		if (!a->sharer || !strs_contains(&a->sharer->svc->ingress, eval.vips.items[0]))
			continue;
		eval.l2 |= a->status->obj.kind == API_SERVICEL2STATUS;
		eval.bgp |= a->status->obj.kind == API_SERVICEBGPSTATUS;
	}
	return eval;
}

/* Explains why one VIP is not announced, although `other` is. Returns false if no cause is known.
 */
static bool explain_partial(const struct cluster *cl, const struct evaluation *eval,
			    const struct evaluation *other, struct buf *why, struct fix *fix)
{
	/* If neither VIP can be announced, the report only lags behind the cluster's state. */
	if (eval->bgp || !(other->l2 || other->bgp))
		return false;
	if (eval->l2)
		return cluster_explain_vip_fault(cl, &eval->vips, why, fix);
	if (eval->unselected)
		explain_unselected(cl, eval->pool, why, fix);
	else if (eval->gateway)
		explain_gateway(eval->gateway, why, fix);
	else if (eval->cause != CAUSE_NONE)
		explain_reason(cl, eval, why, fix);
	return why->len > 0;
}

const char *cluster_unannounced_ip(struct cluster *cl, const struct cluster_service *service,
				   struct buf *why, struct fix *fix)
{
	const struct strs *ips = &service->svc->ingress;
	bool known = cluster_has_full_list(cl, FACT_L2ADVS) &&
		     cluster_has_full_list(cl, FACT_BGPADVS) && table_count(&cl->retained) == 0;

	if (known && ips->n == 2) {
		_cleanup_(arena_freep) struct arena *a = arena_new();
		struct announce_election election;

		cluster_elect(cl, service, false, a, &election);
		struct evaluation evals[] = {evaluate_vip(cl, service, &election, 0),
					     evaluate_vip(cl, service, &election, 1)};

		for (size_t i = 0; i < 2; i++)
			if (explain_partial(cl, &evals[i], &evals[1 - i], why, fix))
				return ips->items[i];
	}
	return cluster_unsent_ip(cl, service, why, fix);
}

/* Explains a Service that should be announced but that no speaker reports as announced. */
static bool explain_unreported(const struct cluster *cl, const struct cluster_service *service,
			       const struct evaluation *eval, struct buf *why, struct fix *fix)
{
	if (eval->gateway) {
		explain_gateway(eval->gateway, why, fix);
	} else if (cluster_explain_vip_fault(cl, &eval->vips, why, fix)) {
		return true;
	} else if (service->n_announcements > 0) {
		if (cluster_unsent_ip(cl, service, why, fix))
			return true;
		buf_add_str(why, "only BGPAdvertisements select it, and all sessions are down");
		cluster_explain_invalid(cl, INVALID_L2ADV, eval->pool, why, fix);
		buf_add_str(&fix->text, "bring up the BGP sessions");
	} else if (!eval->l2 && cl->config->n_peers == 0) {
		buf_add_str(why, cause_texts[CAUSE_NO_PEER]);
		cluster_explain_invalid(cl, INVALID_PEER | INVALID_ADV, eval->pool, why, fix);
		buf_add_str(&fix->text, "create a BGPPeer, or an L2Advertisement");
	} else if (!eval->l2 && eval->bgp && !eval->has_peer) {
		buf_add_str(why, "its BGPAdvertisements select no BGPPeer that runs on its nodes");
		cluster_explain_invalid(cl, INVALID_PEER | INVALID_ADV, eval->pool, why, fix);
		buf_add_str(&fix->text,
			    "check spec.peers of the BGPAdvertisement and spec.nodeSelectors "
			    "of the BGPPeer");
	} else if (cl->health.omits_vip_faults) {
		buf_add_str(why, "its owner has more VIPs with faults than it can list");
		buf_add_str(&fix->text, "correct the faults that are reported for the other VIPs");
	} else if (service->is_new) {
		buf_add_str(why, "the speakers wait for the service proxy to install its rules");
		return false;
	} else {
		buf_add_str(why, "eligible speakers exist, but none reports announcing it");
		fix_suggest(fix, cl->f->kubectl_flags,
			    "kubectl -n %s logs -l '%s' --prefix --tail=100", cl->f->ns,
			    facts_speaker_selector(cl->f));
	}
	return true;
}

/*
 * Returns whether a speaker is starting or being replaced on a node with one of the Service's pods.
 */
static bool awaits_speaker(const struct cluster *cl, const struct cluster_service *service)
{
	table_for_each (&cl->health.nodes, e) {
		const struct reported_health *rh = e->value;

		if ((rh->starting || rh->replacing) && cluster_has_endpoint(service, rh->name))
			return true;
	}
	return false;
}

/* Returns a live node that has one of the Service's pods but no Ready speaker, or NULL. */
static const char *node_without_speaker(const struct cluster *cl,
					const struct cluster_service *service)
{
	for (size_t i = 0; i < service->n_slices; i++)
		slice_for_each (service->slices[i], ep)
			if (announce_endpoint_is_serving(&ep) &&
			    table_find(&cl->node_by_name, ep.node_name) &&
			    !strs_bsearch(&cl->members, ep.node_name) && !is_dead(cl, ep.node_name))
				return ep.node_name;
	return NULL;
}

static void evaluate_speakers(struct cluster *cl, const struct cluster_service *service,
			      struct evaluation *eval)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct announce_election election;

	cluster_elect(cl, service, false, a, &election);
	for (size_t i = 0; i < cl->members.n; i++) {
		const char *node = cl->members.items[i];
		const struct announce_counts *counts = election.common.counts;

		/* Do not blame a node that could not serve the Service anyway. */
		if (!is_dead(cl, node) && (!service_is_local(service->svc) || !counts ||
					   announce_host_of(counts, node)->n_serving > 0))
			evaluate_speaker(cl, node, service, &election, eval);
	}
}

bool cluster_awaits_report(struct cluster *cl, const struct cluster_service *service)
{
	struct evaluation eval = {.vips = service->svc->ingress, .cause = CAUSE_NONE, .pool = ""};
	_cleanup_(buf_fini) struct buf why = {0};
	_cleanup_(fix_fini) struct fix fix = {0};

	if (cluster_is_recent(cl, announce_assigned_at(service->svc)) ||
	    cl->health.omits_vip_faults || cluster_explain_vip_fault(cl, &eval.vips, &why, &fix))
		return false;
	if (facts_unread(cl->f) & FACT_BITS_CONFIG)
		return cl->reports_lag;
	evaluate_speakers(cl, service, &eval);
	return eval.is_possible && !eval.gateway && (cl->reports_lag || eval.is_cut_off);
}

bool cluster_explain_unannounced(struct cluster *cl, const struct cluster_service *service,
				 struct buf *why, struct fix *fix)
{
	struct evaluation eval = {.vips = service->svc->ingress, .cause = CAUSE_NONE, .pool = ""};
	bool local = service_is_local(service->svc);

	if (cl->docs.has_pod_list && cl->members.n == 0) {
		json_object *speakers = workload_find_ours(cl->f, FACT_DAEMONSETS);
		const char *failure = workload_create_failure(cl->f, speakers, fix);

		buf_add_str(why, "no speaker is Ready");
		if (failure)
			buf_printf(why, ": %s", failure);
		else
			fix_suggest(fix, cl->f->kubectl_flags, "kubectl -n %s get pods -l '%s'",
				    cl->f->ns, facts_speaker_selector(cl->f));
		return true;
	}
	if (facts_unread(cl->f) & FACT_BITS_CONFIG) {
		buf_add_str(why,
			    "the cause is unknown, because the configuration could not be read");
		return !service->is_new;
	}
	evaluate_speakers(cl, service, &eval);
	if (local && !*eval.pool && awaits_speaker(cl, service)) {
		buf_add_str(why, "the speaker on the node of its pods is starting");
		return false;
	}
	if (local)
		record_reason(&eval, ANNOUNCE_NO_LOCAL_ENDPOINTS, NULL);
	const char *uncovered = node_without_speaker(cl, service);

	if (eval.unselected && service->n_announcements == 0) {
		explain_unselected(cl, eval.pool, why, fix);
	} else if (eval.l2 || eval.bgp || eval.gateway || service->n_announcements > 0 ||
		   eval.cause == CAUSE_NONE) {
		return explain_unreported(cl, service, &eval, why, fix);
	} else if (eval.cause == CAUSE_NO_LOCAL_ENDPOINT && uncovered) {
		buf_printf(why, CAUSE_POD_WITHOUT_SPEAKER, uncovered);
		buf_add_str(&fix->text, "run a pod on a node with a speaker, or check the "
					"speakers' pods, node selector and tolerations");
	} else {
		explain_reason(cl, &eval, why, fix);
	}
	return true;
}
