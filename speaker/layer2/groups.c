/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tracks the solicited-node multicast groups (RFC 4291, section 2.7.1) to join: one for each IPv6
 * VIP on each interface that announces it. The set is recomputed when VIPs or interfaces change,
 * and the difference is output as joins and leaves.
 */
#include "metallb/xalloc.h"
#include "speaker/layer2/ndp.h"
#include "speaker/layer2/responder_impl.h"

void groups_fini(struct responder *r)
{
	table_for_each (&r->groups, e)
		free(e->value);
	table_fini(&r->groups);
	free(r->group_ops);
}

static void op_add(struct responder *r, const struct group_member *m, bool join)
{
	ARRAY_GROW(r->group_ops, r->n_group_ops, r->cap_group_ops);
	r->group_ops[r->n_group_ops++] = (struct responder_group){m->ifindex, m->group, join};
}

/* Marks a membership as needed. The key is the ifindex and the group's low 24 bits. */
static void member_mark(struct responder *r, unsigned ifindex, const struct ip *ip)
{
	struct ip group = ndp_solicited_node(ip);
	uint8_t key[sizeof(ifindex) + 3];

	memcpy(key, &ifindex, sizeof(ifindex));
	memcpy(key + sizeof(ifindex), &group.b[13], 3);
	struct group_member *m = table_find_n(&r->groups, key, sizeof(key));

	if (!m) {
		m = xcalloc(1, sizeof(*m));
		m->ifindex = ifindex;
		m->group = group;
		table_set_n(&r->groups, key, sizeof(key), m);
		op_add(r, m, true);
	}
	m->desired = true;
}

static void groups_update(struct responder *r)
{
	table_for_each (&r->groups, e)
		((struct group_member *)e->value)->desired = false;
	table_for_each (&r->addresses, e) {
		const struct responder_vip *addr = e->value;

		if (addr->ip.family != IP_V6)
			continue;
		for (size_t i = 0; i < r->n_links; i++)
			if (r->links[i].ndp && address_allows(addr, &r->links[i]))
				member_mark(r, r->links[i].ifindex, &addr->ip);
	}
	table_for_each (&r->groups, e) {
		struct group_member *m = e->value;

		if (m->desired)
			continue;
		op_add(r, m, false);
		table_del_n(&r->groups, e->key, e->key_len);
		free(m);
	}
	r->groups_dirty = false;
}

bool responder_group_next(struct responder *r, struct responder_group *out)
{
	if (r->next_group_op == r->n_group_ops) {
		r->next_group_op = r->n_group_ops = 0;
		if (r->groups_dirty)
			groups_update(r);
		if (r->n_group_ops == 0)
			return false;
	}
	*out = r->group_ops[r->next_group_op++];
	return true;
}
