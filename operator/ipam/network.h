/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The IPs that already have a role in the nodes' network, and that automatic allocation therefore
 * skips. Node IPs come from the Nodes, and the others from the speakers' reports and the Services.
 * No I/O.
 */
#ifndef OPERATOR_IPAM_NETWORK_H
#define OPERATOR_IPAM_NETWORK_H

#include "metallb/api.h"
#include "metallb/buf.h"
#include "metallb/ip.h"

/* If an IP has several roles, the highest applies. */
enum network_role {
	NETWORK_HOST,    /* Declined: another host uses the IP, or did. */
	NETWORK_PROGRAM, /* Another program keeps the IP on a node. */
	NETWORK_ANYCAST, /* of an IPv6 subnet's routers (RFC 4291, section 2.6.1) */
	NETWORK_BROADCAST,
	NETWORK_GATEWAY,
	NETWORK_NODE,
};

/* Reports whether no VIP can work in this role. A host may be gone, and a subnet may lack routers.
 */
static inline bool network_role_cannot_work(enum network_role role)
{
	return role == NETWORK_BROADCAST || role == NETWORK_GATEWAY;
}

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
	return state->subnets.n || state->gateways.n || state->announced.n || state->declined.n ||
	       state->kept.n;
}

/* Appends an IP, and copies `node`, which may be NULL. */
void network_ips_add(struct network_ips *list, const struct ip *ip, enum network_role role,
		     const char *node);
/* Appends the IPs in the Node's status. */
void network_ips_add_node(struct network_ips *list, const struct node *node);
/*
 * Appends the default gateways, declined VIPs and kept IPs that a speaker reports, and the
 * broadcast or anycast address of each subnet. A /31 or /127 has none (RFC 3021, RFC 6164). Ignores
 * malformed entries.
 */
void network_ips_add_report(struct network_ips *list, const struct configuration_state *state);
/* Appends the IPs in the Service's SERVICE_CONDITION_DECLINED. */
void network_ips_add_declined(struct network_ips *list, const struct service *svc);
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

/* Returns the words that follow "is", such as "a default gateway". */
const char *network_role_text(enum network_role role);
/* Appends "IP is ROLE". */
void network_ip_describe(const struct network_ip *entry, struct buf *out);

#endif
