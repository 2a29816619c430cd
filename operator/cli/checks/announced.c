/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks that each VIP is announced, by one owner, and on the right subnet. No I/O.
 */
#include "metallb/config_state.h"
#include "metallb/xalloc.h"
#include "operator/cli/checks/checks_impl.h"

#define HEALTH_FACTS   (FACT_BIT(FACT_CONFIG_STATES) | FACT_BIT(FACT_PODS))
#define WORKLOAD_FACTS (FACT_BIT(FACT_DEPLOYMENTS) | FACT_BIT(FACT_DAEMONSETS))

struct finding_subject check_about_vip(struct checker *ck, const struct cluster_service *service,
				       const char *vip)
{
	return ABOUT(.service = service->key,
		     .label = arena_printf(ck->cluster->arena, "%s (%s)", service->key, vip));
}

/* The result of searching a node's subnets for an IP, from worst to best. */
enum match { MATCH_NO_FAMILY, MATCH_OTHER_SUBNETS, MATCH_SUBNET };

static enum match match_subnets(const struct reported_health *rh, const struct ip *ip)
{
	enum match best = MATCH_NO_FAMILY;
	struct prefix subnet;

	json_for_each (kube_json_get(rh->report, "subnets"), item) {
		if (!item || !prefix_parse(json_object_get_string(item), &subnet) ||
		    subnet.ip.family != ip->family)
			continue;
		if (prefix_contains(&subnet, ip))
			return MATCH_SUBNET;
		best = MATCH_OTHER_SUBNETS;
	}
	return best;
}

/* Returns a node that has the IP in one of its subnets, or NULL. */
static const char *find_neighbor(const struct cluster *cl, const struct ip *ip)
{
	struct prefix subnet;

	table_for_each (&cl->health.subnets, e)
		if (prefix_parse(e->key, &subnet) && prefix_contains(&subnet, ip))
			return ((const struct reported_health *)e->value)->name;
	return NULL;
}

/*
 * Reports a layer 2 VIP that is in no node's subnet. It works only if clients have an on-link route
 * to it, which a named interface suggests and a probe can confirm.
 */
static void check_off_link(struct checker *ck, const struct cluster_service *service,
			   const char *vip)
{
	struct finding_subject about = check_about_vip(ck, service, vip);

	for (size_t i = 0; i < service->n_announcements; i++) {
		const struct service_status *status = service->announcements[i].status;

		if (service->announcements[i].down)
			continue;
		if (status->obj.kind != API_SERVICEL2STATUS || status->interfaces.n > 0)
			return;
	}
	if (service->state != SERVICE_STATE_ANNOUNCED ||
	    table_count(&ck->cluster->health.subnets) == 0 || check_probe_reached(ck, vip))
		return;
	about.outage = true;
	check_report_on(ck, about, WARN, FIX_OFF_LINK,
			"{} is in no node's subnet, so probably no client can reach it");
}

static void check_subnet(struct checker *ck, const struct cluster_service *service, const char *vip,
			 const struct ip *ip)
{
	const struct cluster *cl = ck->cluster;
	const struct config_pool *pool = config_pool_of_vip(cl->config, service->svc, ip);
	const struct service_status *owner = NULL;
	const char *neighbor = find_neighbor(cl, ip);
	enum match match = MATCH_NO_FAMILY;
	bool routed = false;

	if (!neighbor) {
		check_off_link(ck, service, vip);
		return;
	}
	for (size_t i = 0; pool && i < service->n_announcements; i++) {
		const struct service_status *status = service->announcements[i].status;
		const struct reported_health *rh = cluster_health_node(&cl->health, status->node);

		routed |= status->peers.n > 0 && !service->announcements[i].down;
		if (status->obj.kind != API_SERVICEL2STATUS ||
		    (pool->n_l2advs == 0 && !cl->retains[API_L2ADVERTISEMENT]))
			continue;
		owner = status;
		match = rh->report ? match_subnets(rh, ip) : MATCH_SUBNET;
		if (match == MATCH_SUBNET)
			return;
	}
	if (owner) {
		/* An interface can be on the VIP's network without having an IP there. */
		bool certain = !routed && match != MATCH_NO_FAMILY && owner->interfaces.n == 0;

		check_report_on(ck, check_about_vip(ck, service, vip), certain ? BAD : WARN,
				"make a node of that subnet eligible (with externalTrafficPolicy "
				"Local, run a pod there); if the owner has an interface on that "
				"network, name it in the L2Advertisement's spec.interfaces",
				"{} %s: its owner %s has no IP in the VIP's subnet, but %s has one",
				certain ? "is announced on another subnet"
					: "may be unreachable from its subnet",
				owner->node, neighbor);
	} else if (routed) {
		_cleanup_(buf_fini) struct buf fault = {0}, invalid = {0};
		_cleanup_(fix_fini) struct fix fix = {0};

		if (!cluster_explain_vip_fault(cl, &(struct strs){&vip, 1}, &fault, &fix)) {
			if (pool->n_l2advs > 0 && (cl->reports_lag || service->is_new))
				return; /* The owner's status may merely be missing. */
			cluster_explain_invalid(cl, INVALID_L2ADV, pool->name, &invalid, &fix);
			buf_add_str(
				&fix.text,
				"add an L2Advertisement, or use a pool outside the nodes' subnets");
		}
		check_report_on(ck, check_about_vip(ck, service, vip), WARN, buf_str(&fix.text),
				"{} may be unreachable from its subnet: only BGP announces it, but "
				"it is in a subnet of node %s, whose hosts "
				"expect an ARP or NDP reply%s%s%s",
				neighbor, fault.len ? "; " : "", buf_str(&fault),
				buf_str(&invalid));
	}
}

/* Returns whether a program that reports nothing may announce the VIP, and if so reports that. */
static bool report_foreign(struct checker *ck, const struct cluster_service *service,
			   const char *vip)
{
	const struct table_entry *foreign = cluster_foreign_announcer(ck->cluster, service);

	if (foreign)
		check_report_on(ck, check_about_vip(ck, service, vip), UNKNOWN,
				"send a request to the VIP, or finish the speakers' rollout",
				"{} may be announced by %s on %s, which reports no status",
				(const char *)foreign->value, foreign->key);
	return foreign;
}

static void check_owners(struct checker *ck, const struct cluster_service *service)
{
	_cleanup_(buf_fini) struct buf why = {0};
	_cleanup_(fix_fini) struct fix fix = {0};
	struct cluster *cl = ck->cluster;
	const char *unsent = service->state == SERVICE_STATE_ANNOUNCED
				     ? cluster_unannounced_ip(cl, service, &why, &fix)
				     : NULL;
	struct finding_subject about =
		check_about_vip(ck, service, unsent ? unsent : service->svc->ingress.items[0]);
	json_object *conflict = cluster_health_vip_fault(&cl->health, &service->svc->ingress,
							 VIP_REASON_ADDRESS_CONFLICT);

	if (unsent && report_foreign(ck, service, unsent))
		return;
	if (unsent || service->state == SERVICE_STATE_UNANNOUNCED) {
		bool failure = unsent || cluster_explain_unannounced(cl, service, &why, &fix);
		enum severity severity = failure ? BAD : WAIT;

		/* Without these facts, a speaker that is being replaced looks like an outage. */
		if (failure && facts_unread(cl->f) & (FACT_BITS_CONFIG | HEALTH_FACTS))
			severity = UNKNOWN;
		/* Only the workloads show whether the speakers are missing on purpose. */
		if (failure && cl->speakers.n == 0 && facts_unread(cl->f) & WORKLOAD_FACTS)
			severity = UNKNOWN;
		check_report_on(ck, about, severity, NULL, "{} is not announced%s: %s",
				failure ? "" : " yet", buf_str(&why));
		check_set_fix(ck, &fix);
	} else if (!(facts_unread(cl->f) & HEALTH_FACTS) &&
		   cluster_has_duplicate_owner(cl, service, &why)) {
		/* Only the nodes' health shows whether a ServiceL2Status is out of date. */
		check_report_on(ck, about, BAD,
				"check that these nodes reach each other and the API server",
				"{} has duplicate owners: %s", buf_str(&why));
	} else if (conflict) {
		check_report_on(ck, check_about_vip(ck, service, kube_json_str(conflict, "ip")),
				BAD,
				"remove the IP from the conflicting host or from the pool's "
				"spec.addresses",
				"{} has an address conflict: another host, %s on interface %s",
				kube_json_str(conflict, "macAddress"),
				kube_json_str(conflict, "interface"));
	}
}

/* Reports a Service whose traffic goes to a node that announces the IP only for a sharer. */
static void check_shared(struct checker *ck, const struct cluster_service *service)
{
	const struct announcement *found = NULL;
	bool drops = false;

	for (size_t i = 0; i < service->n_announcements && !drops; i++) {
		if (!service->announcements[i].sharer)
			continue;
		found = &service->announcements[i];
		drops = service_is_local(service->svc) &&
			!cluster_has_endpoint(service, found->status->node);
	}
	/* While pods start or move, the speakers' reports lag behind. */
	if (!found || service->is_new)
		return;
	check_report_on(ck, check_about_vip(ck, service, found->shared_ip), drops ? BAD : WARN,
			"make a common node eligible for both Services, or give them separate IPs",
			"{} is announced by node %s only because it shares the IP of another "
			"Service (%s): %s",
			found->status->node, found->sharer->key,
			drops ? "externalTrafficPolicy is Local, and the node has no ready pod"
			      : "the node is not eligible for it");
}

/*
 * Reports a Service whose only ready pods are on nodes that are Down. The finding stays when
 * Kubernetes marks those pods as not ready, because the Service is still down.
 */
static void check_live_endpoint(struct checker *ck, const struct cluster_service *service)
{
	bool has_none = service->state == SERVICE_STATE_NO_ENDPOINT;
	const char *dead = NULL;

	for (size_t i = 0; i < service->n_slices; i++)
		slice_for_each (service->slices[i], ep) {
			const struct reported_health *rh =
				cluster_health_node(&ck->cluster->health, ep.node_name);
			bool is_dead =
				rh->failed && rh->entry.state == NODE_DOWN && !rh->partitioned;
			bool is_serving = announce_endpoint_is_serving(&ep);

			if (is_serving && !is_dead)
				return;
			if (is_dead && (is_serving || has_none))
				dead = rh->name;
		}
	/* A Local Service had a finding of its own before, so it does not merge with the others. */
	if (dead)
		check_report_on(ck, ABOUT(.service = service->key, .label = service->key), BAD,
				"restore the node, or start a pod on another node",
				"{} has no ready pod on a live node: %s is Down%s", dead,
				has_none && service_is_local(service->svc)
					? ", and externalTrafficPolicy is Local"
					: "");
}

/*
 * Reports the VIPs that no announcement can make work, and returns whether there are any. The probe
 * overrules this, because the reported subnet can be that of a bridge which no client uses.
 */
static bool report_unusable(struct checker *ck, const struct cluster_service *service)
{
	bool found = false;

	for (size_t i = 0; i < service->svc->ingress.n; i++) {
		const char *vip = service->svc->ingress.items[i];
		const struct network_ip *unusable = cluster_unusable_vip(ck->cluster, vip);
		struct finding_subject about;

		/* For a Service with ready pods, check_owners() evaluates a gateway per node. */
		if (!unusable || check_probe_reached(ck, vip) ||
		    (unusable->role == NETWORK_GATEWAY &&
		     service->state != SERVICE_STATE_NO_ENDPOINT))
			continue;
		about = check_about_vip(ck, service, vip);
		about.outage = found = true;
		check_report_on(ck, about, BAD,
				"request another IP, or recreate the Service without a request",
				"{} cannot work: its VIP is %s", network_role_text(unusable->role));
	}
	return found;
}

void check_announced(struct checker *ck)
{
	size_t n = 0;
	struct ip ip;

	for (size_t i = 0; i < ck->cluster->n_services; i++) {
		const struct cluster_service *service = &ck->cluster->services[i];
		const struct strs *vips = &service->svc->ingress;

		/* The speakers' reports come and go with the IP; see check_other_controllers(). */
		if (service->has_write_conflict || report_unusable(ck, service))
			continue;
		if (service->state == SERVICE_STATE_UNKNOWN &&
		    report_foreign(ck, service, vips->items[0]))
			continue;
		if (cluster_lacks_statuses(ck->cluster, service)) {
			check_report_on(ck, ABOUT(.service = service->key, .label = service->key),
					UNKNOWN, "use the why command for each of these Services",
					"not checked: there are too many ServiceBGPStatuses to "
					"read those of {}");
			continue;
		}
		if (service->is_unreported)
			check_report_on(ck, ABOUT(.service = service->key, .label = service->key),
					WAIT, NULL,
					"{} has no current report: a speaker is restarting or "
					"catching up");
		if (service->state == SERVICE_STATE_NO_ENDPOINT || service->is_unreported)
			check_live_endpoint(ck, service);
		if (service->state != SERVICE_STATE_UNANNOUNCED &&
		    service->state != SERVICE_STATE_ANNOUNCED)
			continue;
		check_owners(ck, service);
		check_shared(ck, service);
		for (size_t k = 0; k < vips->n; k++)
			if (ip_parse(vips->items[k], &ip))
				check_subnet(ck, service, vips->items[k], &ip);
		if (service->state != SERVICE_STATE_ANNOUNCED)
			continue;
		check_live_endpoint(ck, service);
		n++;
	}
	check_aggregates(ck);
	check_pass(ck, "%zu %s announced", n, n == 1 ? "Service is" : "Services are");
}
