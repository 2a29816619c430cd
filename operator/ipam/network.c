/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/ipam/network.h"

#include <string.h>
#include <sys/param.h>

#include "metallb/xalloc.h"

void network_ips_add(struct network_ips *list, const struct ip *ip, enum network_role role,
		     const char *node)
{
	ARRAY_GROW(list->items, list->n, list->cap);
	list->items[list->n++] = (struct network_ip){*ip, role, node ? xstrdup(node) : NULL};
}

static void add_texts(struct network_ips *list, const struct strs *texts, enum network_role role,
		      const char *node)
{
	struct ip ip;

	for (size_t i = 0; i < texts->n; i++)
		if (ip_parse(texts->items[i], &ip))
			network_ips_add(list, &ip, role, node);
}

void network_ips_add_node(struct network_ips *list, const struct node *node)
{
	add_texts(list, &node->addresses, NETWORK_NODE, node->obj.meta.name);
}

void network_ips_add_report(struct network_ips *list, const struct configuration_state *state)
{
	struct prefix subnet;

	add_texts(list, &state->gateways, NETWORK_GATEWAY, NULL);
	add_texts(list, &state->declined, NETWORK_HOST, NULL);
	add_texts(list, &state->kept, NETWORK_PROGRAM, NULL);
	for (size_t i = 0; i < state->subnets.n; i++) {
		if (!prefix_parse(state->subnets.items[i], &subnet) ||
		    subnet.len >= IP_BITS(subnet.ip.family) - 1)
			continue;
		bool v4 = subnet.ip.family == IP_V4;
		struct ip ip = v4 ? prefix_last(&subnet) : subnet.ip;

		network_ips_add(list, &ip, v4 ? NETWORK_BROADCAST : NETWORK_ANYCAST, NULL);
	}
}

void network_ips_add_declined(struct network_ips *list, const struct service *svc)
{
	const char *rest = service_condition_message(svc, SERVICE_CONDITION_DECLINED);

	for (struct ip ip; condition_next_ip(&rest, &ip);)
		network_ips_add(list, &ip, NETWORK_HOST, NULL);
}

/* Orders by IP, then by node name. Entries without a node come last. */
static int entry_cmp(const void *x, const void *y)
{
	const struct network_ip *a = x, *b = y;
	int c = ip_cmp(&a->ip, &b->ip);

	if (c != 0)
		return c;
	return a->node && b->node ? strcmp(a->node, b->node) : !a->node - !b->node;
}

void network_ips_sort(struct network_ips *list)
{
	size_t last = 0;

	if (list->n == 0)
		return;
	qsort(list->items, list->n, sizeof(*list->items), entry_cmp);
	for (size_t i = 1; i < list->n; i++) {
		if (!ip_eq(&list->items[last].ip, &list->items[i].ip)) {
			list->items[++last] = list->items[i];
			continue;
		}
		list->items[last].role = MAX(list->items[last].role, list->items[i].role);
		free(list->items[i].node);
	}
	list->n = last + 1;
}

void network_ips_fini(struct network_ips *list)
{
	for (size_t i = 0; i < list->n; i++)
		free(list->items[i].node);
	free(list->items);
	*list = (struct network_ips){0};
}

bool network_ips_equal(const struct network_ips *a, const struct network_ips *b)
{
	for (size_t i = 0; a->n == b->n && i < a->n; i++)
		if (entry_cmp(&a->items[i], &b->items[i]) != 0 ||
		    a->items[i].role != b->items[i].role)
			return false;
	return a->n == b->n;
}

size_t network_ips_within(const struct network_ips *list, const struct ip_range *range,
			  size_t *first)
{
	const size_t size = sizeof(*list->items), offset = offsetof(struct network_ip, ip);

	*first = ip_lower_bound(list->items, list->n, size, offset, &range->first);
	return ip_upper_bound(list->items, list->n, size, offset, &range->last) - *first;
}

const struct network_ip *network_ips_find(const struct network_ips *list, const struct ip *ip)
{
	size_t i;

	return network_ips_within(list, &(struct ip_range){*ip, *ip}, &i) ? &list->items[i] : NULL;
}

const char *network_role_text(enum network_role role)
{
	static const char *const text[] = {
		[NETWORK_HOST] = "in use by another host",
		[NETWORK_PROGRAM] = "in use by another program on a node",
		[NETWORK_ANYCAST] = "a subnet-router anycast address",
		[NETWORK_BROADCAST] = "a broadcast address",
		[NETWORK_GATEWAY] = "a default gateway",
		[NETWORK_NODE] = "a node IP",
	};

	return text[role];
}

void network_ip_describe(const struct network_ip *entry, struct buf *out)
{
	char text[IP_STR_MAX];

	buf_printf(out, "%s is %s", ip_format(&entry->ip, text), network_role_text(entry->role));
}
