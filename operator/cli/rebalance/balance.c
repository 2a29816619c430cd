#include "operator/cli/rebalance/balance.h"

#include <string.h>

#include "metallb/announce.h"

static size_t count_vips(const struct owned_service *all, size_t n, const char *node)
{
	size_t sum = 0;

	for (size_t i = 0; i < n; i++)
		sum += strcmp(all[i].node, node) == 0 ? all[i].n : 0;
	return sum;
}

/* Returns whether `node` wins the hash election for the IP among `nodes`. */
static bool wins_election(const char *node, const struct ip *ip, const struct strs *nodes)
{
	uint8_t hash[ANNOUNCE_HASH_SIZE], other[ANNOUNCE_HASH_SIZE];

	announce_elect_hash(node, ip, hash);
	for (size_t i = 0; i < nodes->n; i++) {
		announce_elect_hash(nodes->items[i], ip, other);
		if (memcmp(other, hash, sizeof(hash)) < 0)
			return false;
	}
	return true;
}

static bool may_move(const struct owned_service *h, const struct strs *nodes)
{
	for (size_t i = 0; i < h->n && !h->tried; i++)
		if (!wins_election(h->node, &h->ips[i], nodes))
			return true;
	return false;
}

static struct owned_service *movable_from(struct owned_service *all, size_t n, const char *node,
					  const struct strs *nodes)
{
	for (size_t i = 0; i < n; i++)
		if (strcmp(all[i].node, node) == 0 && may_move(&all[i], nodes))
			return &all[i];
	return NULL;
}

struct owned_service *rebalance_next(struct owned_service *all, size_t n, const struct strs *nodes)
{
	size_t sum = 0, most = 0, share;
	struct owned_service *next = NULL;

	for (size_t i = 0; i < nodes->n; i++)
		sum += count_vips(all, n, nodes->items[i]);
	share = nodes->n ? (sum + nodes->n - 1) / nodes->n : 0;
	for (size_t i = 0; i < nodes->n; i++) {
		size_t count = count_vips(all, n, nodes->items[i]);
		struct owned_service *first;

		if (count <= share || count <= most ||
		    !(first = movable_from(all, n, nodes->items[i], nodes)))
			continue;
		most = count;
		next = first;
	}
	return next;
}
