/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The BGP path attributes of a route. A BGPAdvertisement defines them, and every layer up to the
 * UPDATE encoder passes this struct on without looking inside. No I/O.
 */
#ifndef METALLB_ROUTE_ATTRS_H
#define METALLB_ROUTE_ATTRS_H

#include <stddef.h>
#include <stdint.h>

#include "metallb/arena.h"

#define BGP_COMMUNITIES_MAX 256 /* per route, standard plus large; fits in one UPDATE */

struct json_object;

/* A standard (RFC 1997) or large (RFC 8092) community. */
struct community_value {
	bool large;
	uint32_t v[3]; /* A standard community has 16 bits in v[0] and v[1], and 0 in v[2]. */
};

#define COMMUNITY_STR_MAX 48

/* Formats a community as "65000:1" or "large:1:2:3". Returns `buf`. */
char *community_format(const struct community_value *c, char buf[COMMUNITY_STR_MAX]);
/* Sorts by value, standard communities first, and removes duplicates. Returns the new count. */
size_t communities_sort_unique(struct community_value *list, size_t n);

/* A zeroed struct is a route with default attributes. */
struct route_attrs {
	const struct community_value *communities; /* sorted, unique; borrowed */
	size_t n_communities;
	uint32_t local_pref; /* LOCAL_PREF for iBGP peers; 0: the session's default */
	/*
	 * Link bandwidth in bytes per second, which the speaker derives from pod counts; 0: none.
	 */
	uint32_t bandwidth;
	uint8_t as_path_prepend; /* additional copies of the local ASN for eBGP peers */
};

/* Compares like strcmp(). Routes can share an UPDATE if the result is 0. */
int route_attrs_cmp(const struct route_attrs *a, const struct route_attrs *b);
/* Returns a deep copy, allocated in `arena`. */
struct route_attrs route_attrs_copy(const struct route_attrs *attrs, struct arena *arena);
/*
 * Returns the attributes of a prefix that has `n` routes, where n > 0: all communities, and the
 * highest value of each number. The result borrows from the inputs and from `arena`.
 */
struct route_attrs route_attrs_merge(const struct route_attrs *const *list, size_t n,
				     struct arena *arena);
/* Adds the configured attributes to a JSON object, named as in a BGPAdvertisement. */
void route_attrs_add_json(const struct route_attrs *attrs, struct json_object *object);

#endif
