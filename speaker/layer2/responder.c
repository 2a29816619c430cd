/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The table of VIPs that this node replies for, and its links.
 */
#include "speaker/layer2/responder.h"

#include <string.h>

#include "metallb/xalloc.h"
#include "speaker/layer2/responder_impl.h"

struct responder *responder_new(const struct responder_options *opt)
{
	struct responder *r = xcalloc(1, sizeof(*r));

	r->opt = *opt;
	r->probes = probes_new(opt->random);
	return r;
}

static void address_free(struct responder_vip *addr)
{
	arena_free(addr->arena);
	free(addr);
}

struct responder *responder_free(struct responder *r)
{
	if (!r)
		return NULL;
	table_for_each (&r->addresses, a)
		address_free(a->value);
	groups_fini(r);
	probes_free(r->probes);
	reception_fini(&r->reception);
	table_fini(&r->addresses);
	deadlines_fini(&r->deadlines);
	free(r->links);
	free(r);
	return NULL;
}

struct responder_vip *responder_find_address(const struct responder *r, const struct ip *ip)
{
	return table_find_n(&r->addresses, ip, sizeof(*ip));
}

/* ---- interfaces ---- */

const struct usable_link *responder_find_link(const struct responder *r, unsigned ifindex)
{
	for (size_t i = 0; i < r->n_links; i++)
		if (r->links[i].ifindex == ifindex)
			return &r->links[i];
	return NULL;
}

bool link_has_family(const struct usable_link *link, enum ip_family family)
{
	return family == IP_V4 ? link->arp : link->ndp;
}

static bool names_allow(bool all, const struct strs *names, const struct usable_link *link)
{
	return strs_contains(names, link->name) || (all && !link->named_only);
}

bool address_allows(const struct responder_vip *addr, const struct usable_link *link)
{
	return names_allow(addr->entry.all_interfaces, &addr->entry.interfaces, link);
}

bool responder_announces_on(const struct responder *r, const struct usable_link *link,
			    enum ip_family family)
{
	table_for_each (&r->addresses, e) {
		const struct responder_vip *addr = e->value;

		if (addr->ip.family == family && address_allows(addr, link))
			return true;
	}
	return false;
}

/* Reports whether neighbors may have missing or stale entries after the link change. */
static bool link_needs_burst(const struct usable_link *old, const struct usable_link *new)
{
	return !mac_eq(&old->mac, &new->mac) || strcmp(old->name, new->name) != 0 ||
	       old->arp != new->arp || old->ndp != new->ndp || old->named_only != new->named_only ||
	       old->failover != new->failover;
}

void responder_link_set(struct responder *r, const struct usable_link *link, usec_t now)
{
	struct usable_link *old = NULL;

	for (size_t i = 0; i < r->n_links; i++)
		if (r->links[i].ifindex == link->ifindex)
			old = &r->links[i];
	bool burst = !old || link_needs_burst(old, link);

	if (old && burst)
		burst_link(r, old, now);
	if (!old) {
		ARRAY_GROW(r->links, r->n_links, r->cap_links);
		old = &r->links[r->n_links++];
		old->ifindex = link->ifindex;
		reception_link_added(r, link, now);
	}
	*old = *link;
	r->groups_dirty = true;
	if (burst)
		burst_link(r, link, now);
}

void responder_link_del(struct responder *r, unsigned ifindex)
{
	for (size_t i = 0; i < r->n_links; i++) {
		if (r->links[i].ifindex != ifindex)
			continue;
		burst_link(r, &r->links[i], 0);
		r->links[i] = r->links[--r->n_links];
		r->groups_dirty = true;
		return;
	}
}

/* ---- VIPs ---- */

const struct responder_counts *responder_counts_next(const struct responder *r, size_t *pos)
{
	struct table_entry *e = table_next(&r->addresses, pos);

	return e ? &((const struct responder_vip *)e->value)->counts : NULL;
}

static struct responder_vip *address_get(struct responder *r, const struct ip *ip)
{
	struct responder_vip *addr = responder_find_address(r, ip);

	if (!addr) {
		addr = xcalloc(1, sizeof(*addr));
		addr->ip = addr->counts.ip = *ip;
		table_set_n(&r->addresses, ip, sizeof(*ip), addr);
	}
	return addr;
}

void responder_set(struct responder *r, const struct responder_entry *entry, usec_t now)
{
	struct responder_vip *addr = address_get(r, &entry->ip), old = *addr;
	struct arena *a = arena_new_sized(entry->interfaces.n * 2 * LINK_NAME_MAX + 1);
	bool changed = false;

	addr->arena = a;
	addr->entry = *entry;
	addr->entry.interfaces = strs_copy(a, &entry->interfaces);
	addr->entry.proxy_macs =
		arena_memdup(a, entry->proxy_macs, entry->n_proxy_macs * sizeof(struct link_peer));
	addr->announcing = !entry->proxy;
	for (size_t i = 0; i < r->n_links; i++) {
		bool before = address_allows(&old, &r->links[i]);
		bool after = address_allows(addr, &r->links[i]);

		r->groups_dirty |= before != after && addr->ip.family == IP_V6;
		changed |= before != after && link_has_family(&r->links[i], addr->ip.family);
	}
	arena_free(old.arena);
	if (!addr->announcing)
		burst_cancel(r, addr);
	else if (changed || !old.announcing)
		burst_start(r, addr, now);
}

void responder_stop_announcing(struct responder *r, const struct ip *ip)
{
	struct responder_vip *addr = responder_find_address(r, ip);

	if (!addr)
		return;
	addr->announcing = false;
	burst_cancel(r, addr);
}

void responder_remove(struct responder *r, const struct ip *ip)
{
	struct responder_vip *addr = table_del_n(&r->addresses, ip, sizeof(*ip));

	if (!addr)
		return;
	burst_cancel(r, addr);
	probes_cancel_recheck(r->probes, ip);
	r->groups_dirty |= addr->ip.family == IP_V6;
	address_free(addr);
}

/* ---- probes and requests ---- */

void responder_probe(struct responder *r, const struct responder_entry *entry, usec_t now)
{
	unsigned *ifindexes = xcalloc(r->n_links, sizeof(*ifindexes));
	size_t n = 0;

	for (size_t i = 0; i < r->n_links; i++)
		if (link_has_family(&r->links[i], entry->ip.family) &&
		    names_allow(entry->all_interfaces, &entry->interfaces, &r->links[i]))
			ifindexes[n++] = r->links[i].ifindex;
	probes_start(r->probes, entry, ifindexes, n, now);
	free(ifindexes);
}

void responder_recheck(struct responder *r, const struct ip *ip, usec_t at)
{
	const struct responder_vip *addr = responder_find_address(r, ip);
	_cleanup_free_ unsigned *ifindexes = xcalloc(r->n_links, sizeof(*ifindexes));
	size_t n = 0;

	if (!addr)
		return;
	for (size_t i = 0; i < r->n_links; i++)
		if (link_has_family(&r->links[i], ip->family) && address_allows(addr, &r->links[i]))
			ifindexes[n++] = r->links[i].ifindex;
	probes_recheck(r->probes, &addr->entry, ifindexes, n, at);
}

void responder_send_request(struct responder *r, const struct responder_request *q)
{
	if (r->n_requests < RESPONDER_REQUESTS_MAX)
		r->requests[r->n_requests++] = *q;
}

void responder_set_nodes(struct responder *r, const struct ip *nodes, size_t n)
{
	probes_set_nodes(r->probes, nodes, n);
}

bool responder_is_node_mac(const struct responder *r, const struct mac *mac)
{
	return probes_is_node_mac(r->probes, mac);
}

void responder_set_peers(struct responder *r, const struct responder_peers *peers, usec_t now)
{
	bool changed = peers->lost != r->peers.lost;

	r->peers = *peers;
	if (changed)
		reception_peers_changed(r, now);
}

bool responder_is_held(const struct responder *r, usec_t now)
{
	return r->peers.is_resyncing && r->peers.is_resyncing(r->peers.user, now);
}

bool responder_probe_next(struct responder *r, struct responder_probe *out)
{
	return probes_next(r->probes, out);
}
