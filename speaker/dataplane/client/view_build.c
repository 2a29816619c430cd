/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/dataplane/client/view_build.h"

#include "metallb/cache.h"
#include "metallb/config_state.h"
#include "metallb/xalloc.h"
#include "speaker/dataplane/client/members.h"
#include "speaker/dataplane/client/pod_ips.h"
#include "speaker/dataplane/protocol/protocol.h"
#include "speaker/dataplane/protocol/tunnel.h"
#include "speaker/helper/request.h"
#include "speaker/net/links.h"
#include "speaker/plan/layer2/forwarding.h"
#include "speaker/plan/state/decision.h"

#define PROXY_NAME_LABEL "service.kubernetes.io/service-proxy-name"

/* ---- nodes ---- */

struct node_ips {
	struct ip *items;
	size_t n;
};

/* Returns the IPs of the Node, followed by those of its speaker pod. */
static struct node_ips node_ips(const struct view_sources *from, const char *name, struct arena *a)
{
	const struct node *node = cache_find(from->cache, API_NODE, NULL, name);
	const struct node_pod_ips *pod = table_find(from->pod_ips, name);
	struct node_ips ips = {0};

	if (!node)
		return ips;
	ips.items = arena_calloc(a, node->addresses.n + ARRAY_SIZE(pod->items), sizeof(*ips.items));
	for (size_t i = 0; i < node->addresses.n; i++)
		ips.n += ip_parse(node->addresses.items[i], &ips.items[ips.n]);
	for (size_t i = 0; pod && i < ARRAY_SIZE(pod->items); i++)
		if (pod->items[i].family != IP_NONE)
			ips.items[ips.n++] = pod->items[i];
	return ips;
}

/*
 * Returns the first IP of `family`, or of any family for IP_NONE. If `links` is not NULL, only
 * on-link IPs count.
 */
static struct ip node_ip(struct node_ips node, uint8_t family, const struct links *links)
{
	for (size_t i = 0; i < node.n; i++)
		if ((family == IP_NONE || node.items[i].family == family) &&
		    (!links || links_find_by_subnet(links, &node.items[i])))
			return node.items[i];
	return (struct ip){0};
}

/* Uses the tunnel for each enabled family in which the peer has an IP, but none that is on-link. */
static void peer_add_tunnel(struct flow_peer *p, struct node_ips node, const struct ip *local,
			    bool has_ipv6, size_t number)
{
	struct ip remote = node_ip(node, local->family, NULL);
	bool routed4 = !p->ifindex4 && node_ip(node, IP_V4, NULL).family != IP_NONE;
	bool routed6 = has_ipv6 && !p->ifindex6 && node_ip(node, IP_V6, NULL).family != IP_NONE;

	if (local->family == IP_NONE || remote.family == IP_NONE || (!routed4 && !routed6))
		return;
	p->local = *local;
	p->remote = remote;
	p->macs[p->n_macs++] = tunnel_mac(p->name);
	if (routed4)
		p->v4 = tunnel_address(IP_V4, number);
	if (routed6)
		p->v6 = tunnel_address(IP_V6, number);
}

/* Returns the number of peers that are left out. */
static size_t add_peers(struct dataplane_view *v, const struct view_sources *from, struct arena *a)
{
	const struct links *links = from->links;
	struct flow_peer *peers = arena_calloc(a, from->members->n, sizeof(*peers));
	struct ip local = node_ip(node_ips(from, v->self, a), IP_NONE, links);
	bool has_ipv6 = links_have_ipv6(links);
	size_t skipped = 0;

	for (size_t i = 0; i < from->members->n; i++) {
		const struct member_info *m = &from->members->items[i];

		skipped += m->forwards_flows && v->n_peers == FLOW_PEERS_MAX;
		if (!m->forwards_flows || v->n_peers == FLOW_PEERS_MAX)
			continue;
		struct node_ips node = node_ips(from, m->name, a);
		struct flow_peer p = {m->name, node_ip(node, IP_V4, links),
				      node_ip(node, IP_V6, links),
				      .strict_rp_filter = m->strict_rp_filter};

		p.ifindex4 = p.v4.family == IP_NONE ? 0 : links_find_by_subnet(links, &p.v4);
		p.ifindex6 = p.v6.family == IP_NONE ? 0 : links_find_by_subnet(links, &p.v6);
		if (!v->on_demand)
			peer_add_tunnel(&p, node, &local, has_ipv6, v->n_peers);
		for (size_t k = 0; k < m->n_macs && p.n_macs < FLOW_MACS_MAX; k++)
			p.macs[p.n_macs++] = m->macs[k];
		if (p.v4.family != IP_NONE || p.v6.family != IP_NONE)
			peers[v->n_peers++] = p;
	}
	v->peers = peers;
	return skipped;
}

void view_add_interfaces(struct dataplane_view *v, const struct links *links, struct arena *a)
{
	struct usable_link link;
	const char **names;
	size_t n = 0;

	for (size_t pos = 0; links_usable_next(links, &pos, &link);)
		n++;
	names = arena_calloc(a, n, sizeof(*names));
	n = 0;
	for (size_t pos = 0; links_usable_next(links, &pos, &link);)
		names[n++] = arena_strdup(a, link.name);
	v->interfaces = (struct strs){names, n};
}

/* Returns the names of the nodes that are bypassed for `cause`, or for any cause if BYPASS_NONE. */
static struct strs bypassed_names(const struct member_list *members, enum bypass_cause cause,
				  struct arena *a)
{
	const char **names = arena_calloc(a, members->n, sizeof(*names));
	size_t n = 0;

	for (size_t i = 0; i < members->n; i++) {
		const struct member_info *m = &members->items[i];

		if (m->bypassed &&
		    (!cause || m->bypassed == cause || (cause == BYPASS_NO_SPEAKER && m->running)))
			names[n++] = m->name;
	}
	return (struct strs){names, n};
}

size_t view_add_nodes(struct dataplane_view *v, const struct view_sources *from, struct arena *a)
{
	const struct member_list *members = from->members;
	struct node_ips self = node_ips(from, v->self, a);

	v->dead = bypassed_names(members, BYPASS_NONE, a);
	v->shut_down = bypassed_names(members, BYPASS_SHUTDOWN, a);
	v->running = bypassed_names(members, BYPASS_NO_SPEAKER, a);
	v->peer_paused = members->paused_until != 0;
	v->down_links = members->down_links;
	v->faults = members->faults;
	v->self4 = node_ip(self, IP_V4, from->links);
	v->self6 = node_ip(self, IP_V6, from->links);
	return add_peers(v, from, a);
}

uint64_t view_hash_nodes(const struct dataplane_view *v)
{
	const struct strs lists[] = {v->interfaces, v->down_links, v->dead, v->shut_down,
				     v->running};
	_cleanup_(buf_fini) struct buf b = {0};

	buf_add(&b, &v->ipvs, sizeof(v->ipvs));
	buf_add(&b, &v->peer_paused, sizeof(v->peer_paused));
	buf_add(&b, &v->faults, sizeof(v->faults));
	buf_add(&b, &v->self4, sizeof(v->self4));
	buf_add(&b, &v->self6, sizeof(v->self6));
	for (size_t k = 0; k < ARRAY_SIZE(lists); k++)
		for (size_t i = 0; i < lists[k].n; i++)
			buf_printf(&b, "%zu %s\n", k, lists[k].items[i]);
	for (size_t i = 0; i < v->n_peers; i++) {
		const struct flow_peer *p = &v->peers[i];
		const struct ip ips[] = {p->v4, p->v6, p->local, p->remote};

		buf_printf(&b, "peer %s %u %u %d\n", p->name, p->ifindex4, p->ifindex6,
			   p->strict_rp_filter);
		buf_add(&b, ips, sizeof(ips));
		buf_add(&b, p->macs, p->n_macs * sizeof(*p->macs));
	}
	return table_hash(b.data, b.len) ^ view_hash_gateways(v);
}

/* ---- return gateways ---- */

/* Appends why this node can use none of the pool's gateways, of which `g` is the best. */
static void gateway_report(const struct return_gateway *g, enum gateway_state state,
			   size_t n_gateways, json_object *problems)
{
	_cleanup_(buf_fini) struct buf text = {0};
	char ip[IP_STR_MAX];

	buf_printf(&text, "%s of pool %s ", ip_format(&g->ip, ip), g->pool);
	if (state == GATEWAY_LINK_DOWN)
		buf_printf(&text, "is on interface %s, which is down or has no carrier",
			   g->interface);
	else if (state == GATEWAY_OWN_IP)
		buf_add_str(&text, "is an IP of this node");
	else
		buf_printf(&text, "is not on-link%s",
			   n_gateways > 1 ? ", nor are the other gateways" : "");
	json_append(problems, "{'feature':%s, 'pool':%s, 'ipFamily':%s, 'message':%s}",
		    dataplane_features[DATAPLANE_FEATURE_RETURN_GATEWAY].name, g->pool,
		    g->ip.family == IP_V4 ? "IPv4" : "IPv6", buf_str(&text));
}

static void gateway_add_subnets(struct return_gateway *g, const struct links *links,
				struct arena *a)
{
	_cleanup_(buf_fini) struct buf found = {0};
	struct prefix subnet;
	struct ip ip;

	for (size_t pos = 0; links_address_next(links, g->ifindex, &pos, &ip, &subnet);)
		if (ip.family == g->ip.family && subnet.len < IP_BITS(ip.family) &&
		    !prefix_contains(&subnet, &g->ip))
			buf_add(&found, &subnet, sizeof(subnet));
	g->n_subnets = found.len / sizeof(subnet);
	g->subnets = found.len ? arena_memdup(a, found.data, found.len) : NULL;
}

void view_add_gateways(struct dataplane_view *v, const struct config *config,
		       const struct links *links, struct arena *a, json_object *problems)
{
	size_t n = config ? 2 * config->n_pools : 0;
	struct return_gateway *gateways = NULL, g;

	for (size_t i = 0; i < n; i++) {
		const struct config_pool *pool = &config->pools[i / 2];
		const struct config_gateways *listed = &pool->return_gateways[i % 2];

		if (listed->n == 0)
			continue;
		enum gateway_state state = return_gateway_select(listed->ips, listed->n, links, &g);

		g.pool = pool->name;
		gateway_add_subnets(&g, links, a);
		if (!gateways)
			v->gateways = gateways = arena_calloc(a, n, sizeof(*gateways));
		/* The rules outlast a loss of carrier, so that a short one changes nothing. */
		if (g.ifindex)
			gateways[v->n_gateways++] = g;
		if (state != GATEWAY_USABLE && problems && config_pool_uses_node(pool, v->self))
			gateway_report(&g, state, listed->n, problems);
	}
	v->node_links[0] = links_find_by_subnet(links, &v->self4);
	v->node_links[1] = links_find_by_subnet(links, &v->self6);
}

/* ---- VIPs ---- */

/*
 * Reports whether kube-proxy handles the Service. kube-proxy ignores Services of another proxy, and
 * IPs with ipMode: Proxy.
 */
static bool uses_kube_proxy(const struct service *s)
{
	return !s->ingress_proxied && !labels_get(&s->obj.meta.labels, PROXY_NAME_LABEL);
}

static void collect_node_ips(const struct view_sources *from, struct table *out, struct arena *a)
{
	const struct node *node;

	for (size_t pos = 0;
	     (node = kube_store_next(cache_store(from->cache, API_NODE), &pos, NULL));) {
		struct node_ips ips = node_ips(from, node->obj.meta.name, a);

		for (size_t i = 0; i < ips.n; i++)
			table_set_n(out, &ips.items[i], sizeof(struct ip), out);
	}
}

/* Returns the gateway that view_add_gateways() has selected for the VIP, or IP_NONE. */
static struct ip gateway_of(const struct dataplane_view *v, const struct config *config,
			    const struct service *svc, const struct ip *vip)
{
	const struct config_pool *pool =
		v->n_gateways ? config_pool_of_vip(config, svc, vip) : NULL;

	for (size_t i = 0; pool && i < v->n_gateways; i++)
		if (v->gateways[i].ip.family == vip->family &&
		    strcmp(v->gateways[i].pool, pool->name) == 0)
			return v->gateways[i].ip;
	return (struct ip){0};
}

void view_add_vips(struct dataplane_view *v, const struct view_sources *from,
		   const struct table *decisions, const struct config *config, struct arena *a)
{
	_cleanup_(table_fini) struct table of_nodes = {0};
	const struct cache *cache = from->cache;
	struct dataplane_vip *vips;
	size_t max = 0;

	collect_node_ips(from, &of_nodes, a);
	table_for_each (decisions, e)
		max += ((const struct applied_decision *)e->value)->d.n_ips;
	v->vips = vips = arena_calloc(a, max, sizeof(*vips));
	table_for_each (decisions, e) {
		const struct announce_decision *d = &((const struct applied_decision *)e->value)->d;
		const struct service *s = kube_store_find(cache_store(cache, API_SERVICE), e->key);

		if (!s || d->gate != ANNOUNCE_YES || !uses_kube_proxy(s))
			continue;
		for (size_t i = 0; i < d->n_ips; i++) {
			if (!helper_accepts_vip(&d->ips[i])) /* It would reject the whole view. */
				continue;
			vips[v->n_vips++] = (struct dataplane_vip){
				.ip = d->ips[i],
				.service = s,
				.slices = cache_find_by_service(cache, API_ENDPOINTSLICE, e->key),
				.announced = announce_l2_responds(&d->l2.ips[i]) ||
					     d->bgp.reasons[i] == ANNOUNCE_YES,
				.is_node_ip =
					table_find_n(&of_nodes, &d->ips[i], sizeof(struct ip)),
				.shares = d->l2.ips[i].shares,
				.n_shares = d->l2.ips[i].n_shares,
				.gateway = gateway_of(v, config, s, &d->ips[i]),
				.undeliverable = member_list_lacks_path(from->members, &d->ips[i],
									&d->l2.ips[i].interfaces),
			};
		}
	}
}

void view_add_moved(struct dataplane_view *v, const struct table *vips, struct arena *a)
{
	struct ip *moved = arena_calloc(a, table_count(vips), sizeof(*moved));

	v->moved = moved;
	table_for_each (vips, e) {
		const struct ip *vip = (const void *)e->key;

		if (vip->family == v->self4.family || vip->family == v->self6.family)
			moved[v->n_moved++] = *vip;
	}
}

/* Appends the IPs of the VIP's pods on this node to `out`. Returns a hash of those on all nodes. */
static uint32_t pods_collect(const struct dataplane_vip *vip, const char *self, struct buf *out)
{
	uint64_t hash = 0;

	for (size_t i = 0; i < vip->slices.n; i++) {
		slice_for_each ((const struct endpointslice *)vip->slices.items[i], ep) {
			if (ep.address.family != vip->ip.family || !forwarding_may_serve(&ep))
				continue;
			hash += table_hash(&ep.address, sizeof(ep.address));
			if (strcmp(ep.node_name, self) == 0)
				buf_add(out, &ep.address, sizeof(ep.address));
		}
	}
	return (uint32_t)hash;
}

void view_add_pods(struct dataplane_view *v, const struct table *moved, struct arena *a)
{
	_cleanup_(buf_fini) struct buf pods = {0};

	for (const struct dataplane_vip *vip = v->vips; vip < v->vips + v->n_vips; vip++) {
		if (!service_is_local(vip->service))
			continue;
		uint32_t hash = pods_collect(vip, v->self, &pods);

		if (!v->on_demand || table_find_n(moved, &vip->ip, sizeof(vip->ip)))
			v->pods_hash += hash;
	}
	v->n_pods = pods.len / sizeof(*v->pods);
	v->pods = pods.len ? arena_memdup(a, pods.data, pods.len) : NULL;
}
