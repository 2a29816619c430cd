/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/dataplane/rules/routes.h"

#include <libmnl/libmnl.h>
#include <linux/fib_rules.h>
#include <linux/rtnetlink.h>

#include "metallb/xalloc.h"

#define MESSAGE_MAX 256

void routes_fini(struct routes *r)
{
	free(r->entries);
	*r = (struct routes){0};
}

static void entry_add(struct routes *r, struct route_entry e)
{
	ARRAY_GROW(r->entries, r->n, r->cap);
	r->entries[r->n++] = e;
}

bool routes_contain(const struct routes *r, const struct route_entry *e)
{
	for (const struct route_entry *x = r->entries; x && x < r->entries + r->n; x++)
		if (x->is_rule == e->is_rule && x->table == e->table &&
		    x->priority == e->priority && x->mark == e->mark && x->mask == e->mask &&
		    x->ifindex == e->ifindex && prefix_cmp(&x->to, &e->to) == 0 &&
		    ip_eq(&x->via, &e->via) && strcmp(x->iif, e->iif) == 0)
			return true;
	return false;
}

/* ---- messages: struct fib_rule_hdr has the layout of struct rtmsg ---- */

/* Indexes the attributes by type. FRA_PROTOCOL is the highest type that is needed. */
static int on_attribute(const struct nlattr *a, void *index)
{
	if (mnl_attr_get_type(a) <= FRA_PROTOCOL)
		((const struct nlattr **)index)[mnl_attr_get_type(a)] = a;
	return MNL_CB_OK;
}

/* Copies the payload of an attribute to `out`, if the attribute exists and fits. */
static bool attribute_get(const struct nlattr *a, void *out, size_t size)
{
	if (!a || mnl_attr_get_payload_len(a) > size)
		return false;
	memcpy(out, mnl_attr_get_payload(a), mnl_attr_get_payload_len(a));
	return true;
}

int routes_add_dumped(const struct nlmsghdr *head, void *dump)
{
	const struct rtmsg *rt = mnl_nlmsg_get_payload(head);
	const struct nlattr *attrs[FRA_PROTOCOL + 1] = {0};
	struct routes *r = dump;

	if (mnl_nlmsg_get_payload_len(head) < sizeof(*rt) || rt->rtm_flags & RTM_F_CLONED ||
	    (rt->rtm_family != AF_INET && rt->rtm_family != AF_INET6))
		return MNL_CB_OK;
	uint8_t family = rt->rtm_family == AF_INET ? IP_V4 : IP_V6, protocol = rt->rtm_protocol;
	struct route_entry e = {.is_rule = head->nlmsg_type == RTM_NEWRULE,
				.to = {{family}, rt->rtm_dst_len}};

	mnl_attr_parse(head, sizeof(*rt), on_attribute, attrs);
	attribute_get(attrs[e.is_rule ? FRA_TABLE : RTA_TABLE], &e.table, sizeof(e.table));
	if (e.is_rule) {
		attribute_get(attrs[FRA_PROTOCOL], &protocol, sizeof(protocol));
		attribute_get(attrs[FRA_PRIORITY], &e.priority, sizeof(e.priority));
		attribute_get(attrs[FRA_FWMARK], &e.mark, sizeof(e.mark));
		attribute_get(attrs[FRA_FWMASK], &e.mask, sizeof(e.mask));
		attribute_get(attrs[FRA_IIFNAME], e.iif, sizeof(e.iif));
		e.iif[sizeof(e.iif) - 1] = '\0';
	} else {
		attribute_get(attrs[RTA_OIF], &e.ifindex, sizeof(e.ifindex));
		attribute_get(attrs[RTA_DST], e.to.ip.b, IP_BITS(family) / 8);
		if (attribute_get(attrs[RTA_GATEWAY], e.via.b, IP_BITS(family) / 8))
			e.via.family = family;
	}
	if (protocol == RETURN_PROTOCOL)
		entry_add(r, e);
	else if (e.table >= RETURN_TABLE && e.table - RETURN_TABLE < RETURN_SLOTS)
		r->foreign_slots |= 1u << (e.table - RETURN_TABLE);
	return MNL_CB_OK;
}

static void put_rule(struct nlmsghdr *head, const struct route_entry *e)
{
	mnl_attr_put_u32(head, FRA_TABLE, e->table);
	mnl_attr_put_u8(head, FRA_PROTOCOL, RETURN_PROTOCOL);
	mnl_attr_put_u32(head, FRA_PRIORITY, e->priority);
	mnl_attr_put_u32(head, FRA_FWMARK, e->mark);
	mnl_attr_put_u32(head, FRA_FWMASK, e->mask);
	if (!*e->iif)
		return;
	mnl_attr_put_strz(head, FRA_IIFNAME, e->iif);
	mnl_attr_put_u32(head, FRA_SUPPRESS_PREFIXLEN, 0);
}

static void put_route(struct nlmsghdr *head, struct rtmsg *rt, const struct route_entry *e)
{
	size_t len = IP_BITS(e->to.ip.family) / 8;

	rt->rtm_protocol = RETURN_PROTOCOL;
	rt->rtm_dst_len = e->to.len;
	mnl_attr_put_u32(head, RTA_TABLE, e->table);
	mnl_attr_put_u32(head, RTA_OIF, e->ifindex);
	mnl_attr_put(head, RTA_DST, len, e->to.ip.b);
	if (e->via.family == IP_NONE)
		rt->rtm_scope = RT_SCOPE_LINK;
	else
		mnl_attr_put(head, RTA_GATEWAY, len, e->via.b);
}

void routes_encode(const struct route_entry *e, bool add, struct buf *out)
{
	static const uint16_t types[2][2] = {{RTM_DELROUTE, RTM_NEWROUTE},
					     {RTM_DELRULE, RTM_NEWRULE}};
	alignas(struct nlmsghdr) uint8_t message[MESSAGE_MAX] = {0};
	struct nlmsghdr *head = mnl_nlmsg_put_header(message);
	struct rtmsg *rt = mnl_nlmsg_put_extra_header(head, sizeof(*rt));

	head->nlmsg_type = types[e->is_rule][add];
	head->nlmsg_flags = add ? NLM_F_REQUEST | NLM_F_CREATE | NLM_F_EXCL : NLM_F_REQUEST;
	rt->rtm_family = e->to.ip.family == IP_V4 ? AF_INET : AF_INET6;
	rt->rtm_type = e->is_rule ? FR_ACT_TO_TBL : RTN_UNICAST;
	if (e->is_rule)
		put_rule(head, e);
	else
		put_route(head, rt, e);
	buf_add(out, message, head->nlmsg_len);
}

/* ---- plans ---- */

/* Returns the gateway's slot in a plan, or -1. */
static int routes_find_slot(const struct routes *plan, const struct ip *gateway)
{
	for (int slot = 0; gateway->family != IP_NONE && slot < RETURN_SLOTS; slot++)
		if (ip_eq(&plan->slots[ip_family_index(gateway->family)][slot], gateway))
			return slot;
	return -1;
}

static void slot_assign(struct routes *plan, const struct dataplane_view *v,
			const struct return_gateway *g, uint32_t slot)
{
	const struct prefix any = {{g->ip.family}};
	struct ip *owner = &plan->slots[ip_family_index(g->ip.family)][slot];
	struct route_entry rule = {RETURN_TABLE + slot, RETURN_PRIORITY + 1, RETURN_MARK + slot,
				   RETURN_MARK_MASK,    .is_rule = true,     .to = any};

	if (owner->family != IP_NONE || routes_find_slot(plan, &g->ip) >= 0)
		return;
	*owner = g->ip;
	entry_add(plan, (struct route_entry){rule.table, .ifindex = g->ifindex,
					     .to = prefix_of(&g->ip, g->prefix_len)});
	for (size_t i = 0; i < g->n_subnets; i++)
		entry_add(plan, (struct route_entry){rule.table, .ifindex = g->ifindex,
						     .to = g->subnets[i]});
	entry_add(plan,
		  (struct route_entry){rule.table, .ifindex = g->ifindex, .to = any, .via = g->ip});
	entry_add(plan, rule);
	if (g->ip.family != IP_V4 || g->ifindex == v->node_links[0])
		return;
	/*
	 * With src_valid_mark=1, rp_filter looks up the route to a reply's source with the reply's
	 * mark, as if it came from the gateway's interface. That lookup must find the pod.
	 */
	rule.table = RT_TABLE_MAIN;
	rule.priority--;
	memcpy(rule.iif, g->interface, sizeof(rule.iif));
	entry_add(plan, rule);
}

struct routes routes_plan(const struct dataplane_view *v, const struct routes *dump)
{
	struct routes plan = {0};

	for (size_t k = 0; k < dump->n; k++) {
		uint32_t slot = dump->entries[k].table - RETURN_TABLE;

		for (size_t i = 0; slot < RETURN_SLOTS && i < v->n_gateways; i++)
			if (ip_eq(&dump->entries[k].via, &v->gateways[i].ip))
				slot_assign(&plan, v, &v->gateways[i], slot);
	}
	for (size_t i = 0; i < v->n_gateways; i++) {
		for (uint32_t slot = 0; slot < RETURN_SLOTS; slot++)
			if (!(dump->foreign_slots >> slot & 1))
				slot_assign(&plan, v, &v->gateways[i], slot);
		if (routes_find_slot(&plan, &v->gateways[i].ip) < 0)
			plan.unassigned = v->gateways[i].ip;
	}
	return plan;
}
