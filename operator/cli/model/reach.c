/*
 * Compares announced VIPs with the subnets that the speakers report. No I/O.
 */
#include "operator/cli/model/cluster.h"

/* The result of searching a node's subnets for an IP, from worst to best. */
enum match { MATCH_NO_FAMILY, MATCH_OTHER_SUBNETS, MATCH_SUBNET };

static enum match match_subnets(const struct node_health *n, const struct ip *ip)
{
	enum match best = MATCH_NO_FAMILY;
	struct prefix subnet;

	json_for_each (kube_json_get(n->report, "subnets"), item) {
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
static const char *find_neighbor(const struct cluster *s, const struct ip *ip)
{
	struct prefix subnet;

	table_for_each (&s->health.subnets, e)
		if (prefix_parse(e->key, &subnet) && prefix_contains(&subnet, ip))
			return ((const struct node_health *)e->value)->name;
	return NULL;
}

static enum reach check_ip(const struct cluster *s, const struct cluster_service *service,
			   const struct ip *ip, struct buf *why, struct buf *fix)
{
	const struct config_pool *pool = config_pool_of(s->config, ip);
	const struct service_status *owner = NULL;
	const char *neighbor = find_neighbor(s, ip);
	enum match match = MATCH_NO_FAMILY;
	bool routed = false;

	for (size_t i = 0; pool && neighbor && i < service->n_announcements; i++) {
		const struct service_status *status = service->announcements[i].status;
		const struct node_health *n = cluster_health_node(&s->health, status->node);

		routed |= status->peers.n > 0 && !service->announcements[i].down;
		if (status->obj.kind != API_SERVICEL2STATUS || pool->n_l2advs == 0)
			continue;
		owner = status;
		match = n->report ? match_subnets(n, ip) : MATCH_SUBNET;
		if (match == MATCH_SUBNET)
			return REACH_NO_DOUBT;
	}
	if (owner) {
		buf_printf(why, "its owner %s has no IP in the VIP's subnet, but %s has one",
			   owner->node, neighbor);
		buf_add_str(fix, "make a node of that subnet eligible (with externalTrafficPolicy "
				 "Local, run a pod there); if the owner has an interface on that "
				 "network, name it in the L2Advertisement's spec.interfaces");
		/* An interface can be on the VIP's network without having an IP there. */
		return routed || match == MATCH_NO_FAMILY || owner->interfaces.n > 0
			       ? REACH_DOUBTFUL
			       : REACH_NONE;
	}
	/* While a speaker is replaced, the owner's status may merely be missing. */
	if (!routed || (pool->n_l2advs > 0 && s->health.n_replacing > 0))
		return REACH_NO_DOUBT;
	buf_printf(why,
		   "only BGP announces it, but it is in a subnet of node %s, whose hosts "
		   "expect an ARP or NDP reply",
		   neighbor);
	buf_add_str(fix, "add an L2Advertisement, or use a pool outside the nodes' subnets");
	return REACH_DOUBTFUL;
}

enum reach cluster_check_reach(const struct cluster *s, const struct cluster_service *service,
			       const char **vip, struct buf *why, struct buf *fix)
{
	const struct strs *ips = &service->svc->ingress;
	enum reach reach = REACH_NO_DOUBT;
	struct ip ip;

	for (size_t i = 0; i < ips->n && reach == REACH_NO_DOUBT; i++)
		if (ip_parse(*vip = ips->items[i], &ip))
			reach = check_ip(s, service, &ip, why, fix);
	return reach;
}
