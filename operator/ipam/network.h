/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The IPs that already have a role in the nodes' network, and that automatic allocation therefore
 * skips. Node IPs come from the Nodes, and the others from the speakers' reports. No I/O.
 */
#ifndef OPERATOR_IPAM_NETWORK_H
#define OPERATOR_IPAM_NETWORK_H

#include "metallb/api.h"
#include "metallb/buf.h"
#include "metallb/ip.h"

/* If an IP has several roles, the highest applies. A VIP can work only with NETWORK_NODE. */
enum network_role { NETWORK_NODE, NETWORK_BROADCAST, NETWORK_GATEWAY };

struct network_ip {
	struct ip ip;
	enum network_role role;
	char *node; /* the name of the node that has this IP (owned), or NULL */
};

/* A list of IPs. The zero value is empty. */
struct network_ips {
	struct network_ip *items;
	size_t n, cap;
};

/* Returns whether the object describes a node's network. A new speaker's object may not yet. */
static inline bool network_is_reported(const struct configuration_state *state)
{
	return state->subnets.n > 0 || state->gateways.n > 0;
}

/* Appends an IP, and copies `node`, which may be NULL. */
void network_ips_add(struct network_ips *list, const struct ip *ip, enum network_role role,
		     const char *node);
/* Appends the IPs in the Node's status. */
void network_ips_add_node(struct network_ips *list, const struct node *node);
/*
 * Appends the default gateways that a speaker reports, and the broadcast addresses of its IPv4
 * subnets. A /31 has none (RFC 3021). Ignores malformed entries.
 */
void network_ips_add_report(struct network_ips *list, const struct configuration_state *state);
/* Appends the gateways and broadcast addresses that network_ip_describe() has named in `text`. */
void network_ips_add_described(struct network_ips *list, const char *text);
/* Sorts the list and merges the entries of each IP. */
void network_ips_sort(struct network_ips *list);
void network_ips_fini(struct network_ips *list);

/* The following three functions require sorted lists. */

bool network_ips_equal(const struct network_ips *a, const struct network_ips *b);
/* Returns the entry (borrowed) for ip, or NULL. */
const struct network_ip *network_ips_find(const struct network_ips *list, const struct ip *ip);
/* Returns the number of entries in the range, and sets *first to the index of the first. */
size_t network_ips_within(const struct network_ips *list, const struct ip_range *range,
			  size_t *first);

/* Returns the role as a noun with an article, such as "a default gateway". */
const char *network_role_text(enum network_role role);
/* Appends "IP is ROLE". This is a stored format; see docs/reference/events.md. */
void network_ip_describe(const struct network_ip *entry, struct buf *out);

#endif
