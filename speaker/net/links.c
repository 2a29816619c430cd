/* SPDX-License-Identifier: Apache-2.0 */
/*
 * As in MetalLB, an interface is usable if it is up, not excluded by name, not NOARP, and not a
 * bridge port or bond member (the master is used instead). ARP requires a broadcast interface but
 * no IPv4 address, and NDP requires a link-local address.
 *
 * Unlike MetalLB, we also require Ethernet and carrier, so VIPs are reannounced when the carrier
 * returns. We also use VRF members, because a VRF is a routing domain and does not handle ARP or
 * NDP.
 */
#include "speaker/net/links.h"

#include <assert.h>
#include <linux/if.h>
#include <linux/if_addr.h>
#include <linux/if_arp.h>
#include <string.h>

#include "metallb/xalloc.h"
#include "speaker/net/links_impl.h"

#define LINKS_MAX          4096u /* per node */
#define LINK_ADDRESSES_MAX 4096u /* per interface */
/* IFA_F_SECONDARY of IPv4 and IFA_F_TEMPORARY of IPv6 are the same bit. */
#define RANKED_FLAGS (IFA_F_DEPRECATED | IFA_F_TEMPORARY)

struct links *links_new(links_excluded_fn excluded, void *user)
{
	struct links *l = xcalloc(1, sizeof(*l));

	l->excluded = excluded;
	l->user = user;
	return l;
}

struct links *links_free(struct links *l)
{
	if (!l)
		return NULL;
	for (size_t i = 0; i < l->n; i++)
		free(l->items[i].addrs);
	free(l->items);
	table_fini(&l->followed);
	free(l);
	return NULL;
}

static struct link_ *link_get(struct links *l, unsigned ifindex)
{
	struct link_ *link = link_find(l, ifindex);

	if (link || l->n >= LINKS_MAX)
		return link;
	ARRAY_GROW(l->items, l->n, l->cap);
	link = &l->items[l->n++];
	*link = (struct link_){.info.ifindex = ifindex};
	return link;
}

static void link_remove(struct links *l, struct link_ *link)
{
	free(link->addrs);
	*link = l->items[--l->n];
	l->items[l->n] = (struct link_){0};
}

static bool info_differs(const struct nl_event *a, const struct nl_event *b)
{
	return strcmp(a->name, b->name) != 0 || a->flags != b->flags || a->master != b->master ||
	       a->has_mac != b->has_mac || memcmp(a->mac, b->mac, sizeof(a->mac)) != 0 ||
	       a->link_type != b->link_type || a->parent != b->parent || a->in_vrf != b->in_vrf ||
	       a->shares_segment != b->shares_segment;
}

/* Records a failover on a link and on all links above it, such as a bridge on a VLAN on a bond. */
static void failover_record(struct links *l, struct link_ *origin)
{
	struct link_ **queue = xcalloc(l->n, sizeof(*queue));
	size_t n = 0;

	origin->failover = ++l->failovers;
	queue[n++] = origin;
	while (n > 0) {
		const struct nl_event *lower = &queue[--n]->info;

		for (struct link_ *link = l->items; link < l->items + l->n; link++) {
			bool above = link->info.parent == lower->ifindex ||
				     link->info.ifindex == lower->master;

			if (above && link->failover != l->failovers) {
				link->failover = l->failovers;
				queue[n++] = link;
			}
		}
	}
	free(queue);
}

static bool link_apply(struct links *l, const struct nl_event *e)
{
	struct link_ *link = link_get(l, e->ifindex);

	if (!link)
		return false;
	bool changed = !link->known || info_differs(&link->info, e);

	link->info = *e;
	link->known = link->seen = true;
	link->excluded = l->excluded && l->excluded(l->user, e->name);
	if (e->failover)
		failover_record(l, link);
	return changed || e->failover;
}

/*
 * Finds an address by IP and prefix length, because an interface can have the same IP with several
 * prefix lengths.
 */
static struct link_address *address_find(struct link_ *link, const struct nl_event *e)
{
	for (size_t i = 0; i < link->n_addrs; i++)
		if (ip_eq(&link->addrs[i].ip, &e->ip) && link->addrs[i].prefix == e->prefix)
			return &link->addrs[i];
	return NULL;
}

static bool address_apply(struct links *l, const struct nl_event *e)
{
	struct link_ *link = link_get(l, e->ifindex);
	bool usable = !(e->addr_flags & (IFA_F_TENTATIVE | IFA_F_DADFAILED)) ||
		      (e->addr_flags & IFA_F_OPTIMISTIC);

	if (!link)
		return false;
	struct link_address *addr = address_find(link, e);

	if (!addr) {
		if (link->n_addrs >= LINK_ADDRESSES_MAX)
			return false;
		ARRAY_GROW(link->addrs, link->n_addrs, link->cap_addrs);
		addr = &link->addrs[link->n_addrs++];
		*addr = (struct link_address){.ip = e->ip, .prefix = e->prefix, .usable = !usable};
	}
	bool changed = addr->usable != usable || (addr->flags ^ e->addr_flags) & RANKED_FLAGS;

	addr->peer = e->peer;
	addr->usable = usable;
	addr->flags = e->addr_flags;
	addr->seen = true;
	return changed;
}

/* Preserves the order, because links_best_address() prefers older addresses. */
static void address_delete(struct link_ *link, struct link_address *addr)
{
	link->n_addrs--;
	memmove(addr, addr + 1, (size_t)(link->addrs + link->n_addrs - addr) * sizeof(*addr));
}

static bool address_remove(struct links *l, const struct nl_event *e)
{
	struct link_ *link = link_find(l, e->ifindex);
	struct link_address *addr = link ? address_find(link, e) : NULL;

	if (!addr)
		return false;
	address_delete(link, addr);
	return true;
}

static bool event_apply(struct links *l, const struct nl_event *event)
{
	struct link_ *link;

	switch (event->type) {
	case NL_LINK_NEW:
		return link_apply(l, event);
	case NL_LINK_DEL:
		link = link_find(l, event->ifindex);
		if (link)
			link_remove(l, link);
		return link != NULL;
	case NL_ADDR_NEW:
		return address_apply(l, event);
	case NL_ADDR_DEL:
		return address_remove(l, event);
	case NL_ROUTE:
		links_route_apply(l, event);
		return false;
	case NL_ROUTE_DEL:
	case NL_DONE:
	case NL_ERROR:
	case NL_OTHER:
		return false;
	}
	assert(0 && "every netlink event is handled");
	return false;
}

static bool is_relevant(const struct links *l, unsigned ifindex)
{
	const struct link_ *link = link_find(l, ifindex);

	if (!link)
		return false;
	for (size_t i = 0; i < link->n_addrs; i++)
		if (!ip_is_link_local(&link->addrs[i].ip))
			return true;
	return !link->excluded || table_find(&l->followed, link->info.name) ||
	       links_has_default_route(l, ifindex);
}

bool links_apply(struct links *l, const struct nl_event *event)
{
	bool was_relevant = is_relevant(l, event->ifindex);

	/* A failover also affects the links above an excluded bond. */
	return event_apply(l, event) &&
	       (was_relevant || event->failover || is_relevant(l, event->ifindex));
}

void links_follow(struct links *l, const char *name)
{
	if (*name)
		table_set(&l->followed, name, l);
}

void links_dump_begin(struct links *l)
{
	for (size_t i = 0; i < l->n; i++) {
		l->items[i].seen = false;
		for (size_t j = 0; j < l->items[i].n_addrs; j++)
			l->items[i].addrs[j].seen = false;
	}
}

bool links_dump_end(struct links *l)
{
	bool changed = false;

	for (size_t i = 0; i < l->n;) {
		struct link_ *link = &l->items[i];

		if (!link->seen) {
			link_remove(l, link);
			changed = true;
			continue;
		}
		for (size_t j = 0; j < link->n_addrs;) {
			if (link->addrs[j].seen) {
				j++;
				continue;
			}
			address_delete(link, &link->addrs[j]);
			changed = true;
		}
		i++;
	}
	return changed;
}

struct strs links_names(const struct links *l, struct arena *a)
{
	const char **names = arena_calloc(a, l->n, sizeof(*names));
	size_t n = 0;

	for (size_t i = 0; i < l->n; i++)
		if (l->items[i].known && !l->items[i].excluded)
			names[n++] = arena_strdup(a, l->items[i].info.name);
	return (struct strs){names, n};
}

const char *links_name(const struct links *l, unsigned ifindex)
{
	const struct link_ *link = link_find(l, ifindex);

	return link ? link->info.name : "";
}

bool links_has_address(const struct links *l, unsigned ifindex, const struct ip *ip)
{
	struct link_ *link = link_find(l, ifindex);

	for (size_t i = 0; link && i < link->n_addrs; i++)
		if (ip_eq(&link->addrs[i].ip, ip))
			return true;
	return false;
}

unsigned links_find_by_name(const struct links *l, const char *name)
{
	for (size_t i = 0; i < l->n; i++)
		if (l->items[i].known && strcmp(l->items[i].info.name, name) == 0)
			return l->items[i].info.ifindex;
	return 0;
}

unsigned links_find_by_address(const struct links *l, const struct ip *ip)
{
	for (size_t i = 0; i < l->n; i++)
		for (size_t k = 0; k < l->items[i].n_addrs; k++)
			if (ip_eq(&l->items[i].addrs[k].ip, ip))
				return l->items[i].info.ifindex;
	return 0;
}

bool links_has_carrier(const struct links *l, unsigned ifindex)
{
	const struct link_ *link = link_find(l, ifindex);

	return link && link->info.flags & IFF_LOWER_UP;
}

bool links_has_ipv4(const struct links *l, unsigned ifindex)
{
	const struct link_ *link = link_find(l, ifindex);

	for (size_t i = 0; link && i < link->n_addrs; i++)
		if (link->addrs[i].ip.family == IP_V4)
			return true;
	return false;
}

bool links_have_ipv6(const struct links *l)
{
	for (size_t i = 0; i < l->n; i++)
		for (size_t k = 0; k < l->items[i].n_addrs; k++)
			if (l->items[i].addrs[k].ip.family == IP_V6)
				return true;
	return false;
}

bool links_is_vrf(const struct links *l, unsigned ifindex)
{
	for (size_t i = 0; i < l->n; i++)
		if (l->items[i].info.in_vrf && l->items[i].info.master == ifindex)
			return true;
	return false;
}

unsigned links_vrf(const struct links *l, unsigned ifindex)
{
	const struct link_ *link = link_find(l, ifindex);

	return link && link->info.in_vrf ? link->info.master : 0;
}

static bool is_in_subnet(const struct link_address *addr, const struct ip *ip)
{
	struct prefix subnet;

	if (addr->ip.family != ip->family || addr->prefix > IP_BITS(ip->family))
		return false;
	subnet = prefix_of(&addr->ip, addr->prefix);
	return prefix_contains(&subnet, ip);
}

bool links_is_on_link(const struct links *l, unsigned ifindex, const struct ip *ip)
{
	const struct link_ *link = link_find(l, ifindex);

	for (size_t i = 0; link && i < link->n_addrs; i++) {
		/* The prefix length of a point-to-point address applies to its peer. */
		struct link_address far_end = {.ip = link->addrs[i].peer,
					       .prefix = link->addrs[i].prefix};

		if (is_in_subnet(&far_end, ip))
			return true;
	}
	return false;
}

unsigned links_find_by_subnet(const struct links *l, const struct ip *ip)
{
	for (size_t i = 0; i < l->n; i++)
		for (size_t k = 0; !l->items[i].excluded && k < l->items[i].n_addrs; k++)
			if (is_in_subnet(&l->items[i].addrs[k], ip))
				return l->items[i].info.ifindex;
	return 0;
}

unsigned links_find_subnet(const struct links *l, const struct ip *ip, struct prefix *subnet)
{
	unsigned ifindex = 0;

	for (size_t i = 0; i < l->n; i++)
		for (size_t k = 0; k < l->items[i].n_addrs; k++) {
			const struct link_address *addr = &l->items[i].addrs[k];

			if (!is_in_subnet(addr, ip) || (ifindex && addr->prefix < subnet->len))
				continue;
			if (ifindex && addr->prefix == subnet->len && links_has_carrier(l, ifindex))
				continue;
			ifindex = l->items[i].info.ifindex;
			*subnet = prefix_of(ip, addr->prefix);
		}
	return ifindex;
}

/* ---- usable links ---- */

static struct ip link_local_of(const struct link_ *link)
{
	for (size_t i = 0; i < link->n_addrs; i++)
		if (link->addrs[i].ip.family == IP_V6 && link->addrs[i].usable &&
		    ip_is_link_local(&link->addrs[i].ip))
			return link->addrs[i].ip;
	return (struct ip){0};
}

/* Reports whether the link is usable once it is up. */
static bool link_is_eligible(const struct link_ *link)
{
	return link->known && !link->excluded && (link->info.master == 0 || link->info.in_vrf) &&
	       !(link->info.flags & IFF_NOARP) && link->info.has_mac &&
	       link->info.link_type == ARPHRD_ETHER;
}

static bool link_is_usable(const struct link_ *link)
{
	return link_is_eligible(link) && (link->info.flags & IFF_UP) &&
	       (link->info.flags & IFF_LOWER_UP);
}

static unsigned segment_of(const struct link_ *link)
{
	return link->info.shares_segment && link->info.parent ? link->info.parent
							      : link->info.ifindex;
}

/*
 * Ranks links that share a broadcast domain; the highest rank replies to ARP and NDP. A link with
 * addresses of more IP families ranks higher, because routes use that link. On a tie, the parent
 * outranks its macvlan and ipvlan devices.
 */
static int segment_rank(const struct link_ *link)
{
	bool v4 = false, v6 = false;

	for (size_t i = 0; i < link->n_addrs; i++) {
		const struct ip *ip = &link->addrs[i].ip;

		v4 |= ip->family == IP_V4;
		v6 |= ip->family == IP_V6 && !ip_is_link_local(ip);
	}
	int rank = link->info.shares_segment ? 0 : 1;

	if (v4)
		rank += 2;
	if (v6)
		rank += 2;
	return rank;
}

/*
 * Reports whether another link replies in place of this one. A link and its macvlan and ipvlan
 * devices receive the same requests, so only one may reply.
 */
static bool link_is_redundant(const struct links *l, const struct link_ *link)
{
	for (const struct link_ *other = l->items; other < l->items + l->n; other++) {
		if (other == link || segment_of(other) != segment_of(link) ||
		    !link_is_usable(other))
			continue;
		int rank_diff = segment_rank(other) - segment_rank(link);

		if (rank_diff > 0 || (rank_diff == 0 && other->info.ifindex < link->info.ifindex))
			return true;
	}
	return false;
}

static bool link_is_in_subnet(const struct link_ *link, const struct ip *ip)
{
	for (size_t i = 0; i < link->n_addrs; i++)
		if (link->addrs[i].prefix < IP_BITS(ip->family) &&
		    is_in_subnet(&link->addrs[i], ip))
			return true;
	return false;
}

static bool link_has_protocol(const struct link_ *link, enum ip_family family)
{
	return family == IP_V4 ? (link->info.flags & IFF_BROADCAST) != 0
			       : link_local_of(link).family == IP_V6;
}

const char *links_subnet_next(const struct links *l, const struct ip *vip, size_t *pos)
{
	while (*pos < l->n) {
		const struct link_ *link = &l->items[(*pos)++];

		if (link_is_usable(link) && link_is_in_subnet(link, vip) &&
		    link_has_protocol(link, vip->family) && !link_is_redundant(l, link))
			return link->info.name;
	}
	return NULL;
}

bool links_info_next(const struct links *l, size_t *pos, struct link_info *out)
{
	while (*pos < l->n) {
		const struct link_ *link = &l->items[(*pos)++];

		if (!link_is_eligible(link))
			continue;
		*out = (struct link_info){.ifindex = link->info.ifindex,
					  .name = link->info.name,
					  .up = link_is_usable(link),
					  .ndp = link_has_protocol(link, IP_V6)};
		memcpy(out->mac.b, link->info.mac, sizeof(out->mac.b));
		return true;
	}
	return false;
}

unsigned links_next(const struct links *l, size_t *pos)
{
	return *pos < l->n ? l->items[(*pos)++].info.ifindex : 0;
}

bool links_address_next(const struct links *l, unsigned ifindex, size_t *pos, struct ip *ip,
			struct prefix *subnet)
{
	const struct link_ *link = link_find(l, ifindex);

	while (link && *pos < link->n_addrs) {
		const struct link_address *addr = &link->addrs[(*pos)++];

		if (ip_is_link_local(&addr->ip) || addr->prefix > IP_BITS(addr->ip.family))
			continue;
		*ip = addr->ip;
		*subnet = prefix_of(ip, addr->prefix);
		return true;
	}
	return false;
}

static bool is_loopback(const struct ip *ip)
{
	return ip->family == IP_V4 ? ip->b[0] == 127 : ip_eq(ip, &(struct ip){IP_V6, {[15] = 1}});
}

/* Returns 0 for an address that neighbors cannot reach. A higher rank is likely to last longer. */
static int address_rank(const struct link_address *addr)
{
	if (!addr->usable || ip_is_link_local(&addr->ip) || is_loopback(&addr->ip))
		return 0;
	int rank = 1;

	if (!(addr->flags & IFA_F_DEPRECATED))
		rank += 4;
	if (!(addr->flags & IFA_F_TEMPORARY))
		rank += 2;
	/* An address without a subnet is often another program's VIP, which can move away. */
	if (addr->prefix < IP_BITS(addr->ip.family))
		rank++;
	return rank;
}

struct ip links_best_address(const struct links *l, unsigned ifindex, enum ip_family family)
{
	const struct link_ *link = link_find(l, ifindex);
	struct ip best = {0};
	int best_rank = 0;

	for (size_t i = 0; link && i < link->n_addrs; i++) {
		const struct link_address *addr = &link->addrs[i];

		if (addr->ip.family == family && address_rank(addr) > best_rank) {
			best = addr->ip;
			best_rank = address_rank(addr);
		}
	}
	return best;
}

struct ip links_other_end(const struct links *l, unsigned ifindex)
{
	const struct link_ *link = link_find(l, ifindex);

	for (size_t i = 0; link && i < link->n_addrs; i++) {
		struct ip ip = link->addrs[i].ip;
		unsigned prefix = link->addrs[i].prefix, host = ip.b[3] % 4u;

		if (ip.family != IP_V4 ||
		    (prefix != 31 && (prefix != 30 || host == 0 || host == 3)))
			continue;
		ip.b[3] ^= prefix == 31 ? 1 : 3;
		return ip;
	}
	return (struct ip){0};
}

struct ip links_link_local(const struct links *l, unsigned ifindex)
{
	const struct link_ *link = link_find(l, ifindex);

	return link ? link_local_of(link) : (struct ip){0};
}

bool links_address_is_up(const struct links *l, const struct ip *ip)
{
	for (size_t i = 0; i < l->n; i++)
		if (l->items[i].info.flags & IFF_LOWER_UP &&
		    links_has_address(l, l->items[i].info.ifindex, ip))
			return true;
	return false;
}

bool links_usable_next(const struct links *l, size_t *pos, struct usable_link *out)
{
	while (*pos < l->n) {
		const struct link_ *link = &l->items[(*pos)++];

		if (!link_is_usable(link))
			continue;
		*out = (struct usable_link){.ifindex = link->info.ifindex,
					    .arp = link->info.flags & IFF_BROADCAST,
					    .link_local = link_local_of(link),
					    .named_only = link_is_redundant(l, link),
					    .failover = link->failover};
		out->ndp = out->link_local.family == IP_V6;
		for (size_t i = 0; i < link->n_addrs && !out->ipv4.family; i++) {
			const struct link_address *addr = &link->addrs[i];

			if (addr->ip.family != IP_V4 || addr->prefix >= IP_BITS(IP_V4))
				continue;
			out->ipv4 = addr->ip;
			out->subnet = prefix_of(&addr->ip, addr->prefix);
		}
		memcpy(out->name, link->info.name, sizeof(out->name));
		memcpy(out->mac.b, link->info.mac, sizeof(out->mac.b));
		if (out->arp || out->ndp)
			return true;
	}
	return false;
}
