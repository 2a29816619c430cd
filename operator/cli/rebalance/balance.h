/*
 * Selects the Services to re-elect in order to rebalance layer 2 VIPs across nodes. No I/O.
 */
#ifndef CLI_REBALANCE_BALANCE_H
#define CLI_REBALANCE_BALANCE_H

#include <stdbool.h>
#include <stddef.h>

#include "metallb/api.h"

/* A Service, its VIPs, and the node that owns them. */
struct owned_service {
	const char *ns, *name, *node;
	const struct ip *ips;
	size_t n;
	bool tried;
};

/*
 * Returns the next untried Service to re-elect, preferring the node with the most VIPs. Returns
 * NULL if no node exceeds its fair share or if no election would move a VIP off such a node.
 */
struct owned_service *rebalance_next(struct owned_service *all, size_t n, const struct strs *nodes);

#endif
