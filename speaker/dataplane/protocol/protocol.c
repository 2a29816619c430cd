/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/dataplane/protocol/protocol.h"

#include <limits.h>

#include "metallb/xalloc.h"
#include "speaker/dataplane/protocol/tunnel.h"
#include "speaker/helper/request.h"

#define ANY_LENGTH SIZE_MAX

bool dataplane_request_has_view(const struct dataplane_request *request)
{
	for (enum feature_id id = 0; id < FEATURE_COUNT; id++)
		if (request->actions[id] == FEATURE_UPDATE)
			return true;
	return false;
}

/* ---- encoding ---- */

static void put_strings(struct buf *out, const struct strs *list)
{
	field_put_u32(out, list->n);
	for (size_t i = 0; i < list->n; i++)
		field_put_string(out, list->items[i]);
}

static void put_ips(struct buf *out, const struct ip *ips, size_t n)
{
	field_put_u32(out, n);
	for (size_t i = 0; i < n; i++)
		field_put_ip(out, &ips[i]);
}

static void put_ports(struct buf *out, const struct service_port *ports, size_t n)
{
	field_put_u32(out, n);
	for (size_t i = 0; i < n; i++) {
		field_put_string(out, ports[i].name);
		field_put_u8(out, ports[i].protocol);
		field_put_u32(out, ports[i].port);
	}
}

/* Names only the dead nodes, because a tenant can give each endpoint a name of 253 bytes. */
static void put_slice(struct buf *out, const struct endpointslice *slice, const struct strs *dead)
{
	field_put_string(out, slice->address_type);
	put_ports(out, slice->ports, slice->n_ports);
	field_put_u32(out, slice->n_endpoints);
	slice_for_each (slice, ep) {
		field_put_string(out, strs_bsearch(dead, ep.node_name) ? ep.node_name : "");
		field_put_u8(out, ep.ready);
		field_put_ip(out, &ep.address);
	}
}

/* Omits the EndpointSlices if `dead` is NULL. */
static void put_vip(struct buf *out, const struct dataplane_vip *vip, const struct strs *dead)
{
	const struct service *s = vip->service;
	size_t n_slices = dead ? vip->slices.n : 0;

	field_put_ip(out, &vip->ip);
	field_put_u8(out, vip->announced);
	field_put_u8(out, vip->is_node_ip);
	field_put_u8(out, vip->undeliverable);
	field_put_ip(out, &vip->gateway);
	field_put_string(out, s->session_affinity);
	field_put_string(out, s->external_traffic_policy);
	put_strings(out, &s->source_ranges);
	put_ports(out, s->ports, s->n_ports);
	field_put_u32(out, vip->n_shares);
	for (size_t i = 0; i < vip->n_shares; i++) {
		field_put_string(out, vip->shares[i].node);
		field_put_u32(out, vip->shares[i].pods);
	}
	field_put_u32(out, n_slices);
	for (size_t i = 0; i < n_slices; i++)
		put_slice(out, vip->slices.items[i], dead);
}

static void put_peer(struct buf *out, const struct flow_peer *p)
{
	field_put_string(out, p->name);
	field_put_ip(out, &p->v4);
	field_put_ip(out, &p->v6);
	field_put_u32(out, p->ifindex4);
	field_put_u32(out, p->ifindex6);
	field_put_ip(out, &p->local);
	field_put_ip(out, &p->remote);
	field_put_u32(out, p->n_macs);
	buf_add(out, p->macs, p->n_macs * sizeof(*p->macs));
	field_put_u8(out, p->strict_rp_filter);
}

static void put_gateways(struct buf *out, const struct dataplane_view *v)
{
	field_put_u32(out, v->n_gateways);
	if (v->n_gateways == 0)
		return;
	field_put_u32(out, v->node_links[0]);
	field_put_u32(out, v->node_links[1]);
	for (const struct return_gateway *g = v->gateways; g < v->gateways + v->n_gateways; g++) {
		field_put_ip(out, &g->ip);
		field_put_u8(out, g->prefix_len);
		field_put_u32(out, g->ifindex);
		field_put_string(out, g->interface);
		field_put_string(out, g->pool);
		field_put_u32(out, g->n_subnets);
		for (size_t i = 0; i < g->n_subnets; i++) {
			field_put_ip(out, &g->subnets[i].ip);
			field_put_u8(out, g->subnets[i].len);
		}
	}
}

uint64_t view_hash_gateways(const struct dataplane_view *v)
{
	_cleanup_(buf_fini) struct buf b = {0};

	put_gateways(&b, v);
	return table_hash(b.data, b.len);
}

void dataplane_request_encode(const struct dataplane_request *request, struct buf *out)
{
	const struct dataplane_view *v = &request->view;
	bool with_slices = request->actions[FEATURE_BYPASS] == FEATURE_UPDATE && v->dead.n > 0;

	field_put_u8(out, request->op);
	field_put_u8(out, request->test_flows);
	for (enum feature_id id = 0; id < FEATURE_COUNT; id++)
		field_put_u8(out, request->actions[id]);
	if (!dataplane_request_has_view(request))
		return;
	field_put_string(out, v->self);
	field_put_u8(out, v->ipvs);
	field_put_u8(out, v->peer_paused);
	field_put_u32(out, (size_t)(v->heartbeat_timeout / USEC_PER_MSEC));
	field_put_ip(out, &v->self4);
	field_put_ip(out, &v->self6);
	put_strings(out, &v->interfaces);
	put_strings(out, &v->down_links);
	put_strings(out, &v->dead);
	field_put_u32(out, v->n_peers);
	for (size_t i = 0; i < v->n_peers; i++)
		put_peer(out, &v->peers[i]);
	field_put_u32(out, v->n_vips);
	for (size_t i = 0; i < v->n_vips; i++)
		put_vip(out, &v->vips[i], with_slices ? &v->dead : NULL);
	put_gateways(out, v);
	put_strings(out, &v->shut_down);
	put_strings(out, &v->running);
	field_put_u8(out, v->on_demand);
	put_ips(out, v->moved, v->n_moved);
	put_ips(out, v->pods, v->n_pods);
	field_put_u32(out, v->pods_hash);
}

/* ---- decoding ---- */

static void require(struct rd *r, bool condition)
{
	r->bad |= !condition;
}

/*
 * Takes the length of a list whose items have at least `min_size` bytes each, so that the memory
 * for a request is proportional to its size.
 */
static size_t take_count(struct rd *r, size_t min_size)
{
	return field_take_u32(r, rd_left(r) / min_size);
}

static struct ip take_optional_ip(struct rd *r, enum ip_family family)
{
	struct ip ip = field_take_ip(r);

	require(r, ip.family == IP_NONE || ip.family == family);
	return ip;
}

static struct strs take_strings(struct rd *r, size_t max_len, struct arena *a)
{
	size_t n = take_count(r, 1);
	const char **items = arena_calloc(a, n, sizeof(*items));

	for (size_t i = 0; i < n; i++)
		items[i] = field_take_string(r, max_len);
	return (struct strs){items, n};
}

static struct strs take_nodes(struct rd *r, struct arena *a)
{
	struct strs names = take_strings(r, ANY_LENGTH, a);

	return strs_sorted(a, &names);
}

static const struct service_port *take_ports(struct rd *r, struct arena *a, size_t *n)
{
	*n = take_count(r, 6);
	struct service_port *ports = arena_calloc(a, *n, sizeof(*ports));

	for (size_t i = 0; i < *n; i++) {
		ports[i].name = field_take_string(r, ANY_LENGTH);
		ports[i].protocol = field_take_u8(r, SVC_SCTP);
		ports[i].port = (uint16_t)field_take_u32(r, UINT16_MAX);
	}
	return ports;
}

static const struct endpointslice *take_slice(struct rd *r, struct arena *a)
{
	struct endpointslice *slice = arena_alloc(a, sizeof(*slice));
	_cleanup_(buf_fini) struct buf packed = {0};

	slice->address_type = field_take_string(r, ANY_LENGTH);
	slice->ports = take_ports(r, a, &slice->n_ports);
	slice->n_endpoints = take_count(r, 3);
	for (size_t i = 0; i < slice->n_endpoints; i++) {
		struct endpoint ep = {.node_name = field_take_string(r, ANY_LENGTH)};

		ep.ready = field_take_u8(r, TRI_TRUE);
		ep.address = field_take_ip(r);
		slice_pack(&packed, &ep);
	}
	slice_pack_end(&packed);
	slice->endpoints = arena_memdup(a, packed.data, packed.len);
	return slice;
}

static void take_vip(struct rd *r, struct arena *a, struct dataplane_vip *vip)
{
	struct service *s = arena_alloc(a, sizeof(*s));

	vip->ip = field_take_ip(r);
	require(r, helper_accepts_vip(&vip->ip));
	vip->announced = field_take_u8(r, true);
	vip->is_node_ip = field_take_u8(r, true);
	vip->undeliverable = field_take_u8(r, true);
	vip->gateway = take_optional_ip(r, vip->ip.family);
	s->session_affinity = field_take_string(r, ANY_LENGTH);
	s->external_traffic_policy = field_take_string(r, ANY_LENGTH);
	s->source_ranges = take_strings(r, ANY_LENGTH, a);
	s->ports = take_ports(r, a, &s->n_ports);
	vip->service = s;

	vip->n_shares = take_count(r, 5);
	struct announce_share *shares = arena_calloc(a, vip->n_shares, sizeof(*shares));

	for (size_t i = 0; i < vip->n_shares; i++) {
		shares[i].node = field_take_string(r, ANY_LENGTH);
		shares[i].pods = rd_u32(r);
		require(r, shares[i].pods > 0);
	}
	vip->shares = shares;

	size_t n_slices = take_count(r, 9);
	const void **slices = arena_calloc(a, n_slices, sizeof(*slices));

	for (size_t i = 0; i < n_slices && !r->bad; i++)
		slices[i] = take_slice(r, a);
	vip->slices = (struct multimap_list){slices, n_slices};
}

static void take_peer(struct rd *r, struct flow_peer *p)
{
	p->name = field_take_string(r, ANY_LENGTH);
	p->v4 = take_optional_ip(r, IP_V4);
	p->v6 = take_optional_ip(r, IP_V6);
	p->ifindex4 = field_take_u32(r, p->v4.family == IP_NONE ? 0 : INT_MAX);
	p->ifindex6 = field_take_u32(r, p->v6.family == IP_NONE ? 0 : INT_MAX);
	p->local = field_take_ip(r);
	p->remote = field_take_ip(r);
	p->n_macs = field_take_u32(r, FLOW_MACS_MAX);
	rd_copy(r, p->macs, p->n_macs * sizeof(*p->macs));
	p->strict_rp_filter = field_take_u8(r, true);
	require(r, p->local.family == p->remote.family);
	require(r, p->remote.family == IP_NONE || p->n_macs > 0);
}

static void take_subnets(struct rd *r, struct arena *a, struct return_gateway *g)
{
	g->n_subnets = take_count(r, 6);
	struct prefix *subnets = arena_calloc(a, g->n_subnets, sizeof(*subnets));

	for (size_t i = 0; i < g->n_subnets; i++) {
		subnets[i].ip = field_take_ip(r);
		subnets[i].len = field_take_u8(r, IP_BITS(g->ip.family));
		require(r, subnets[i].ip.family == g->ip.family && subnets[i].len > 0);
	}
	g->subnets = subnets;
}

static void take_gateways(struct rd *r, struct arena *a, struct dataplane_view *v)
{
	v->n_gateways = take_count(r, 12);
	if (v->n_gateways == 0)
		return;
	struct return_gateway *gateways = arena_calloc(a, v->n_gateways, sizeof(*gateways));

	v->gateways = gateways;
	v->node_links[0] = field_take_u32(r, INT_MAX);
	v->node_links[1] = field_take_u32(r, INT_MAX);
	for (struct return_gateway *g = gateways; g < gateways + v->n_gateways; g++) {
		g->ip = field_take_ip(r);
		g->prefix_len = field_take_u8(r, IP_BITS(g->ip.family));
		g->ifindex = field_take_u32(r, INT_MAX);
		const char *interface = field_take_string(r, sizeof(g->interface) - 1);

		memcpy(g->interface, interface, strlen(interface));
		g->pool = field_take_string(r, ANY_LENGTH);
		take_subnets(r, a, g);
		require(r, ip_is_global_unicast(&g->ip) && g->prefix_len > 0 && g->ifindex > 0 &&
				   *interface);
	}
}

static const struct ip *take_ips(struct rd *r, struct arena *a, size_t *n)
{
	*n = take_count(r, 1);
	struct ip *ips = arena_calloc(a, *n, sizeof(*ips));

	for (size_t i = 0; i < *n; i++)
		ips[i] = field_take_ip(r);
	return ips;
}

static void take_view(struct rd *r, struct arena *a, struct dataplane_view *v)
{
	v->self = field_take_string(r, ANY_LENGTH);
	v->ipvs = field_take_u8(r, true);
	v->peer_paused = field_take_u8(r, true);
	v->heartbeat_timeout = rd_u32(r) * USEC_PER_MSEC;
	v->self4 = take_optional_ip(r, IP_V4);
	v->self6 = take_optional_ip(r, IP_V6);
	v->interfaces = take_strings(r, DEVICE_NAME_MAX, a);
	v->down_links = take_strings(r, DEVICE_NAME_MAX, a);
	v->dead = take_nodes(r, a);

	v->n_peers = field_take_u32(r, FLOW_PEERS_MAX);
	struct flow_peer *peers = arena_calloc(a, v->n_peers, sizeof(*peers));

	for (size_t i = 0; i < v->n_peers; i++)
		take_peer(r, &peers[i]);
	v->peers = peers;

	v->n_vips = take_count(r, 25);
	struct dataplane_vip *vips = arena_calloc(a, v->n_vips, sizeof(*vips));

	for (size_t i = 0; i < v->n_vips && !r->bad; i++)
		take_vip(r, a, &vips[i]);
	v->vips = vips;
	take_gateways(r, a, v);
	v->shut_down = take_nodes(r, a);
	v->running = take_nodes(r, a);
	v->on_demand = field_take_u8(r, true);
	require(r, !v->on_demand || !tunnel_local(v->peers, v->n_peers));
	v->moved = take_ips(r, a, &v->n_moved);
	v->pods = take_ips(r, a, &v->n_pods);
	v->pods_hash = rd_u32(r);
}

bool dataplane_request_decode(const void *data, size_t len, struct arena *a,
			      struct dataplane_request *out)
{
	struct rd r = rd_init(data, len);

	*out = (struct dataplane_request){field_take_u8(&r, DATAPLANE_APPLY)};
	out->test_flows = field_take_u8(&r, true);
	for (enum feature_id id = 0; id < FEATURE_COUNT; id++)
		out->actions[id] = field_take_u8(&r, out->op == DATAPLANE_APPLY ? FEATURE_REMOVE
										: FEATURE_KEEP);
	if (dataplane_request_has_view(out))
		take_view(&r, a, &out->view);
	return !r.bad && rd_left(&r) == 0;
}
