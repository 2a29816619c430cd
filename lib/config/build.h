/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Internals of config_build(): the working state that its steps share, and one function per step.
 */
#ifndef METALLB_CONFIG_BUILD_H
#define METALLB_CONFIG_BUILD_H

#include "metallb/config.h"
#include "metallb/table.h"

/* The nodes that a selector list matches, sorted by name. Equal sets have the same `id`. */
struct node_set {
	struct strs names; /* in the configuration's arena */
	uint64_t *bits;    /* bitmap by node index, in the scratch arena */
	size_t id;
	bool all;
};

/* An inverted index from labels to objects. */
struct label_index {
	const struct labels *const *labels; /* by object index */
	size_t n, n_words;
	struct table keys; /* label key -> struct label_key; filled on first use */
	bool filled;
};

struct node_cache {
	size_t n_nodes, n_sets;
	const char **names;       /* sorted; in the configuration's arena */
	const struct meta *local; /* of opt->node, or NULL */
	struct label_index labels;
	struct table by_selectors; /* selectors_key() -> struct node_set */
	struct table by_bits;      /* bitmap -> struct node_set */
};

/* Build state of a BGPAdvertisement, including the values that the conflict checks compare. */
struct bgpadv_build {
	const struct bgpadvertisement *in;
	struct config_bgpadv *out;
	const struct node_set *nodes;
	struct strs peers; /* sorted, unique; empty: all */
	/* Equal for advertisements that the localPref conflict check treats alike; starts at 1. */
	size_t class;
	bool rejected;
};

struct pool_build {
	const struct ipaddresspool *in;
	struct config_pool *out;
	bool has_v4, has_v6;
	/*
	 * The minimum aggregation length per IP family, and the spec.addresses entry that imposes
	 * it. Each entry requires at least the length of its widest prefix.
	 */
	unsigned min_len_v4, min_len_v6;
	const char *min_len_v4_entry, *min_len_v6_entry;
	const struct config_l2adv **l2advs;
	size_t n_l2advs, cap_l2advs;
	struct bgpadv_build **bgpadvs;
	size_t n_bgpadvs, cap_bgpadvs;
};

struct peer_build {
	const struct bgppeer *in;
	const struct node_set *nodes;
	struct config_peer *out;
	bool rejected;
};

/*
 * The state that outlasts the rounds of one config_build(). Each round runs all steps. If it
 * rejects an object that has a previous version, another round runs with that version.
 */
struct rounds {
	struct arena *arena;      /* freed after the last round */
	struct objects objs;      /* the input of the next round */
	struct table retained;    /* the set of previous versions in `objs`, by pointer */
	struct table overlapping; /* the set of names for config.overlapping_pools */
	struct config_report *report;
	struct config_finding *findings;
	size_t n_findings, cap_findings;
	size_t n_final; /* The first findings, about replaced objects, are from earlier rounds. */
};

/* The state of one round. */
struct build {
	struct rounds *rounds;
	const struct objects *objs;
	const struct config_options *opt;
	struct config *cfg;
	struct arena *arena;   /* owned by the resulting configuration */
	struct arena *scratch; /* freed at the end of the build */
	struct config_versions applied[CONFIG_KIND_COUNT];
	const struct api_object *warned;
	size_t n_warnings; /* consecutive warnings about `warned` */
	struct node_cache nodes;
	struct config_bfd *bfds; /* cfg->bfds, with room for one bfds_retain() per peer */
	struct table aliases;    /* community name -> struct community_value */
	struct table pool_names, peer_names, bfd_names;
	struct table known_peers; /* names of all peers, even rejected ones */
	struct label_index pool_labels, namespace_labels;
	struct table namespace_sets; /* matched and named namespaces -> struct strs */
	struct pool_build *pools;    /* sorted by name after build_pools() */
	size_t n_pools;
	struct peer_build *peers;
	size_t n_peers;
	struct bgpadv_build *advs; /* in order of precedence */
	size_t n_advs, n_classes;
};

/* ---- findings (report.c) ---- */

/* Records an error that MetalLB's validation also reports. Returns false. */
bool build_reject(struct build *b, const struct api_object *obj, const char *field, const char *fmt,
		  ...) __attribute__((format(printf, 4, 5)));
/* Records an error from a check that MetalLB does not have. Returns false. */
bool build_reject_strict(struct build *b, const struct api_object *obj, const char *field,
			 const char *fmt, ...) __attribute__((format(printf, 4, 5)));
/* Records a reference to a missing object that may be created later. Returns false. */
bool build_reject_transient(struct build *b, const struct api_object *obj, const char *field,
			    const char *fmt, ...) __attribute__((format(printf, 4, 5)));
/* Records a warning that the frr-k8s backends ignore the field. */
void build_warn_unsupported(struct build *b, const struct api_object *obj, const char *field);
/* Replaces EFFECT_SKIPPED in the error that was recorded last. */
void build_set_effect(struct build *b, enum finding_effect effect);
/* Records a warning. The object remains in the configuration. */
void build_warn(struct build *b, const struct api_object *obj, const char *field, const char *fmt,
		...) __attribute__((format(printf, 4, 5)));

/* Completes rounds->report after the last round. */
void report_finish(struct rounds *rounds);

/* ---- previous versions (history.c) ---- */

/* How an object compares with the history. In a conflict, the higher value loses. */
enum object_change { OBJECT_UNCHANGED, OBJECT_EDITED, OBJECT_NEW };
enum object_change build_change_of(const struct build *b, const struct api_object *obj);
/* Reports whether the last build used a previous version of the object. */
bool build_was_rejected(const struct build *b, const struct api_object *obj);
/*
 * Reports whether the object is a previous version that replaces a rejected one. If one of its
 * references fails to resolve, the value from opt->history->cfg applies. It also stays despite
 * a conflict with an object of another kind: the operator, which does not read the BGP kinds,
 * allocates from an edited pool in any case.
 */
bool rounds_is_retained(const struct rounds *rounds, const struct api_object *obj);
/* Returns the peer as it was last applied, or NULL. */
const struct config_peer *build_previous_peer(const struct build *b, const struct bgppeer *peer);
/* Records that the configuration includes the object. */
void build_accept(struct build *b, const struct api_object *obj);
/* Replaces rejected objects with previous versions. Returns true if another round must run. */
bool history_fall_back(struct build *b);
/* Stores the result of the last round in opt->history. */
void history_update(struct build *b);

/* ---- sorting and copying (copy.c) ---- */

/* Compares two objects by creation time, then name. */
int object_age_cmp(const struct api_object *a, const struct api_object *b);
/*
 * Sorts n object pointers so that the winner of a conflict comes first: by enum object_change, then
 * by age, with opt->newest last. Among edited objects, those that were already rejected come last.
 * Returns a new array in the scratch arena.
 */
const struct api_object **build_sort_by_precedence(struct build *b, const void *list, size_t n);

/* Returns a copy of `s` allocated in `a`, or a static "" if `s` is empty. */
const char *copy_str(struct arena *a, const char *s);
/* Returns a deep copy of the selectors, allocated in `a`. */
struct selectors copy_selectors(struct arena *a, const struct selectors *s);

/* ---- selectors (selectors.c) ---- */

/*
 * Validates a field's selectors and, like MetalLB, rejects duplicate values, expressions and
 * selectors. Records an error and returns false on failure.
 */
bool check_selectors(struct build *b, const struct api_object *obj, const char *field,
		     const struct selectors *s);
/* Records an error and returns false if the list contains a duplicate. */
bool check_duplicates(struct build *b, const struct api_object *obj, const char *field,
		      const struct strs *s);
/*
 * Records an error and returns false if the name of an interface or namespace is longer than any
 * that can exist. Such names are copied into status objects and FRRConfigurations, whose size limit
 * all objects share.
 */
bool check_name_length(struct build *b, const struct api_object *obj, const char *field,
		       const char *name);
/* Returns a lookup key for a selector list, allocated in `a`. Equal lists have equal keys. */
const char *selectors_key(const struct selectors *s, struct arena *a);

/*
 * Returns a class number, starting at 1, that is shared by all advertisements with the same `key`
 * (serialized settings) and `list` (peer or interface names). Records new classes in `classes`.
 * Frees `key`.
 */
size_t class_find(struct table *classes, struct buf *key, const struct strs *list);

/* ---- labels (label_index.c) ---- */

/* Initializes an index over n objects. `labels` is borrowed until label_index_fini(). */
void label_index_init(struct label_index *idx, const struct labels *const *labels, size_t n);
/* Frees the memory that the label index owns. */
void label_index_fini(struct label_index *idx);
/* Sets the bit of each object that matches any selector. An empty list matches all objects. */
void label_index_match(struct build *b, struct label_index *idx, const struct selectors *s,
		       uint64_t *bits);

/* ---- nodes (nodes.c) ---- */

/* Sorts and indexes the Nodes for nodes_select(). */
void nodes_init(struct build *b);
/* Frees the node index that nodes_init() built. */
void nodes_fini(struct build *b);
/*
 * Returns the nodes that match any selector, or all nodes for an empty list. The selectors must be
 * valid. The build owns the result.
 */
const struct node_set *nodes_select(struct build *b, const struct selectors *s);
/*
 * Reports whether the selectors match the local node, opt->node. Also returns true if opt->node is
 * empty, or if a selector is invalid so that the caller's validation reports the error.
 */
bool nodes_select_local(struct build *b, const struct selectors *s);
/*
 * Reports whether to validate a peer or BGPAdvertisement with these node selectors. An edit that
 * deselects the local node must also be valid to take effect.
 */
bool nodes_must_validate(struct build *b, const struct api_object *obj, const struct selectors *s);
/* Reports whether two node sets intersect. */
bool node_sets_intersect(const struct build *b, const struct node_set *x, const struct node_set *y);

/* ---- steps: each records its errors and omits the rejected objects ---- */

/* Reports unsupported values, and leaves only usable objects in b->objs (unsupported.c). */
void resolve_unsupported(struct build *b);
/* Validates the BFDProfiles and stores the valid profiles in b->cfg (bfds.c). */
void build_bfds(struct build *b);
/* Copies a profile that no longer exists from the history to b->cfg, for a retained peer. */
void bfds_retain(struct build *b, const char *name);
/* Validates the Community objects and fills b->aliases (communities.c). */
void build_communities(struct build *b);
/* Resolves an advertisement's communities and aliases into `out`. Returns false on error. */
bool build_communities_of(struct build *b, const struct bgpadvertisement *in,
			  struct config_bgpadv *out);
/* Validates the BGPPeers and fills b->peers (peers.c). */
void build_peers(struct build *b);
/* Validates the fields that take a value from the node, and copies them to `out`. */
bool build_peer_sources(struct build *b, const struct bgppeer *p, struct config_peer *out);
/* Fills in the values from opt->node. Returns false if the peer is rejected (peer_node.c). */
bool build_peer_values(struct build *b, const struct bgppeer *p, struct config_peer *out);
/* Rejects peers that conflict with a preceding peer (peer_pairs.c). */
void check_peer_pairs(struct build *b);
/* Validates the IPAddressPools and fills b->pools (pools.c). */
void build_pools(struct build *b);
/* Parses a pool's address lists. Returns false if the pool is rejected (ranges.c). */
bool build_ranges(struct build *b, struct pool_build *p);
/* Marks the pools that overlap themselves or a preceding pool as rejected (overlap.c). */
void check_overlaps(struct build *b);
/* Validates the L2Advertisements and attaches each to the pools it selects (l2advs.c). */
void build_l2advs(struct build *b);
/*
 * Calls `fn` once for each pool that is named or selected, or for all pools if both lists are
 * empty. Unknown names produce warnings on `obj`.
 */
void pools_select(struct build *b, const struct api_object *obj, const struct strs *names,
		  const struct selectors *selectors,
		  void (*fn)(struct build *b, struct pool_build *p, void *user), void *user);
/* Validates the BGPAdvertisements and attaches each to the pools it selects (bgpadvs.c). */
void build_bgpadvs(struct build *b);
/* Rejects BGPAdvertisements whose localPref conflicts with a preceding one (localpref.c). */
void check_local_prefs(struct build *b);
/* Rejects peers that use BFD echo mode and would receive IPv6 routes (bfds.c). */
void check_echo_mode(struct build *b);
/* Builds the sorted list of all pools' address ranges, for lookups by IP (lookup.c). */
void build_spans(struct build *b);

#endif
