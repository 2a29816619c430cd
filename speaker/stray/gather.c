#include "speaker/stray/gather.h"

#include <string.h>

#include "metallb/xalloc.h"
#include "speaker/health/link_state.h"
#include "speaker/plan/record.h"
#include "speaker/stray/tunnel.h"

/* Those of one Service; out may be NULL to count. */
static size_t ports_add(const struct record *r, const struct service *s, struct stray_port *out)
{
	size_t n = 0;

	for (size_t i = 0; i < r->d.n_ips; i++) {
		for (size_t k = 0; k < s->n_ports; k++) {
			if (s->ports[k].protocol != SVC_TCP)
				continue;
			if (out) {
				out[n].ip = r->d.ips[i];
				out[n].port = s->ports[k].port;
			}
			n++;
		}
	}
	return n;
}

struct stray_port *stray_gather_ports(const struct plan *plan, struct arena *a, size_t *n)
{
	const struct kube_store *store = world_store(plan_world(plan), API_SERVICE);
	struct stray_port *all = NULL;

	for (int pass = 0; pass < 2; pass++) {
		if (pass == 1)
			all = arena_calloc(a, *n, sizeof(*all));
		*n = 0;
		table_for_each (plan_records(plan), e) {
			const struct record *r = e->value;
			const struct service *s = kube_store_find(store, e->key);

			if (s && r->d.gate == ANNOUNCE_YES)
				*n += ports_add(r, s, all ? all + *n : NULL);
		}
	}
	return all;
}

struct stray_nodes {
	struct table names; /* -> struct entry */
	const char *self;
	struct ip local; /* the first of this node's addresses that it has itself, not a gateway */
};

struct entry {
	struct stray_peer peer; /* its addresses are those that need no router */
	struct ip first4, first6;
	usec_t heard;
};

static void address_take(struct ip *to, const struct ip *ip)
{
	if (to->family == IP_NONE)
		*to = *ip;
}

/* Of each family the first, and the first that can be reached without a router. */
static void addresses_find(struct entry *e, const struct node *node, const struct links *links)
{
	for (size_t i = 0; i < node->addresses.n; i++) {
		struct ip ip;

		if (!ip_parse(node->addresses.items[i], &ip))
			continue;
		address_take(ip.family == IP_V4 ? &e->first4 : &e->first6, &ip);
		if (links_way(links, &ip))
			address_take(ip.family == IP_V4 ? &e->peer.v4 : &e->peer.v6, &ip);
	}
}

static void local_find(struct stray_nodes *nodes, const struct node *own, const struct links *links)
{
	for (size_t i = 0; own && i < own->addresses.n; i++)
		if (ip_parse(own->addresses.items[i], &nodes->local) &&
		    links_way(links, &nodes->local))
			return;
	nodes->local = (struct ip){0};
}

static void entry_forget(struct stray_nodes *nodes, const char *name)
{
	free(table_del(&nodes->names, name));
}

static void entry_set(struct stray_nodes *nodes, const char *name, const struct node *node,
		      const struct health_node *peer, const struct links *links)
{
	struct entry *e = table_find(&nodes->names, name);

	if (!e) {
		e = xcalloc(1, sizeof(*e));
		table_set(&nodes->names, name, e);
	}
	memset(&e->peer, 0, sizeof(e->peer)); /* what is between its members is compared, too */
	e->first4 = e->first6 = (struct ip){0};
	addresses_find(e, node, links);
	struct link_state link;

	for (size_t pos = 0; e->peer.n_macs < STRAY_MACS_MAX && link_state_next(peer, &pos, &link);)
		if (link.flags & LINK_UP)
			e->peer.macs[e->peer.n_macs++] = link.mac;
}

void stray_nodes_update(struct stray_nodes *nodes, struct plan *plan, const struct links *links,
			usec_t now)
{
	const struct health_node *peer;

	local_find(nodes, world_find(plan_world(plan), API_NODE, NULL, nodes->self), links);
	for (size_t pos = 0; (peer = health_next_peer(plan_health(plan), &pos));) {
		const struct node *node = world_find(plan_world(plan), API_NODE, NULL, peer->name);

		if (!node || peer->state == NODE_DOWN ||
		    !(peer->status.flags & FLAG_FLOW_FORWARDING)) {
			entry_forget(nodes, peer->name);
		} else if (peer->state != NODE_STOPPED && peer->state != NODE_GOSSIP_ONLY) {
			entry_set(nodes, peer->name, node, peer, links);
			((struct entry *)table_find(&nodes->names, peer->name))->heard = now;
		}
	}
	table_for_each (&nodes->names, i)
		if (now - ((const struct entry *)i->value)->heard > STRAY_GONE)
			entry_forget(nodes, i->key);
}

/* Where no address of the family is near, but there is one. */
static void tunnel_through(struct stray_peer *p, const char *name, const struct entry *e,
			   const struct ip *local, size_t number)
{
	const struct ip *remote = local->family == IP_V4 ? &e->first4 : &e->first6;
	bool far4 = p->v4.family == IP_NONE && e->first4.family != IP_NONE;
	bool far6 = p->v6.family == IP_NONE && e->first6.family != IP_NONE;

	if (local->family == IP_NONE || remote->family == IP_NONE || (!far4 && !far6))
		return;
	p->local = *local;
	p->remote = *remote;
	memmove(p->macs + 1, p->macs, (STRAY_MACS_MAX - 1) * sizeof(*p->macs));
	p->macs[0] = tunnel_mac(name);
	p->n_macs += p->n_macs < STRAY_MACS_MAX;
	if (far4)
		p->v4 = tunnel_address(IP_V4, number);
	if (far6)
		p->v6 = tunnel_address(IP_V6, number);
}

struct stray_peer *stray_nodes_peers(const struct stray_nodes *nodes, struct arena *a, size_t *n)
{
	struct stray_peer *all = arena_calloc(a, STRAY_PEERS_MAX, sizeof(*all));

	*n = 0;
	table_for_each (&nodes->names, i) {
		struct stray_peer *p = &all[*n];

		if (*n == STRAY_PEERS_MAX)
			break;
		*p = ((const struct entry *)i->value)->peer;
		tunnel_through(p, i->key, i->value, &nodes->local, *n);
		if (p->v4.family != IP_NONE || p->v6.family != IP_NONE)
			++*n;
	}
	return all;
}

const struct stray_peer *stray_nodes_next(const struct stray_nodes *nodes, size_t *pos,
					  const char **name)
{
	const struct table_entry *e = table_next(&nodes->names, pos);

	if (!e)
		return NULL;
	*name = e->key;
	return &((const struct entry *)e->value)->peer;
}

struct stray_nodes *stray_nodes_new(const char *self)
{
	struct stray_nodes *nodes = xcalloc(1, sizeof(*nodes));

	nodes->self = self;
	table_init(&nodes->names);
	return nodes;
}

struct stray_nodes *stray_nodes_free(struct stray_nodes *nodes)
{
	if (!nodes)
		return NULL;
	table_for_each (&nodes->names, i)
		free(i->value);
	table_fini(&nodes->names);
	free(nodes);
	return NULL;
}
