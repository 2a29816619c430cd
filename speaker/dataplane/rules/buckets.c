/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Weighted rendezvous hashing: for each bucket, every node draws a number between 0 and 1, and the
 * smallest -ln(number) / pods wins. A node's numbers are a permutation of evenly spaced values,
 * which balances better than independent draws.
 */
#include "speaker/dataplane/rules/buckets.h"

#include <math.h>

#include "metallb/hash.h"

/* splitmix64 */
static uint64_t next(uint64_t *state)
{
	uint64_t z = *state += 0x9e3779b97f4a7c15u;

	z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9u;
	z = (z ^ z >> 27) * 0x94d049bb133111ebu;
	return z ^ z >> 31;
}

static void order_shuffle(uint64_t *state, uint16_t order[SPREAD_BUCKETS])
{
	for (size_t i = 0; i < SPREAD_BUCKETS; i++)
		order[i] = (uint16_t)i;
	for (size_t i = SPREAD_BUCKETS - 1; i > 0; i--) {
		size_t k = (size_t)(next(state) % (i + 1));
		uint16_t bucket = order[i];

		order[i] = order[k];
		order[k] = bucket;
	}
}

void spread_buckets_build(const struct announce_share *shares, size_t n,
			  size_t buckets[SPREAD_BUCKETS])
{
	double best[SPREAD_BUCKETS];

	for (size_t i = 0; i < n; i++) {
		uint64_t state = hash_text(HASH_START, shares[i].node);
		uint16_t order[SPREAD_BUCKETS];

		order_shuffle(&state, order);
		for (size_t bucket = 0; bucket < SPREAD_BUCKETS; bucket++) {
			double within = ((double)(next(&state) >> 32) + 0.5) / 4294967296.;
			double cost =
				-log((order[bucket] + within) / SPREAD_BUCKETS) / shares[i].pods;

			if (i > 0 && cost >= best[bucket])
				continue;
			best[bucket] = cost;
			buckets[bucket] = i;
		}
	}
}
