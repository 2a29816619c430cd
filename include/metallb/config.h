/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Validates the configuration resources and compiles them into one immutable structure and a list
 * of findings. Shared by the operator, the speaker, the webhook and the CLI. No I/O.
 *
 * A struct config holds copies of all its data in one arena, so it can outlive its input objects.
 *
 * With a struct config_history, an object that becomes invalid keeps working as it last did. An
 * object without a valid version in the history is skipped.
 */
#ifndef METALLB_CONFIG_H
#define METALLB_CONFIG_H

#include <stddef.h>
#include <stdint.h>

#include "metallb/api.h"
#include "metallb/route_attrs.h"
#include "metallb/table.h"

/* The MetalLB backend whose limits and defaults apply (METALLB_BGP_TYPE or spec.bgpBackend). */
enum bgp_backend { BACKEND_NATIVE, BACKEND_FRR, BACKEND_FRR_K8S };
#define CONFIG_BACKENDS "native, frr, frr-k8s, frr-k8s-external" /* listed in error messages */
/* Parses a backend name; "" selects the default. Returns false if the name is unknown. */
[[nodiscard]] bool config_parse_backend(const char *text, enum bgp_backend *out);

struct config_l2adv {
	const char *name;
	bool all_interfaces;
	struct strs interfaces;
	struct strs nodes;                  /* sorted names of the selected nodes */
	struct selectors service_selectors; /* empty: all services */
	/*
	 * The nodes that preferredNodeSelectors give a score above 0. scores[i] is the score of
	 * node i.
	 */
	struct strs scored_nodes;
	const int64_t *scores;
	bool yield_on_conflict;  /* conflictPolicy: Yield */
	bool warn_on_conflict;   /* conflictPolicy: Warn. If it is unset, only new VIPs yield. */
	bool spread_connections; /* spreadConnections */
};

struct config_bgpadv {
	const char *name;
	unsigned aggregation_length, aggregation_length_v6;
	struct route_attrs attrs;
	bool link_bandwidth; /* linkBandwidth: ReadyPods */
	struct strs nodes;   /* sorted names of the selected nodes */
	struct strs peers;   /* BGPPeer names; empty: all */
	struct selectors service_selectors;
};

/* One entry of spec.addresses. */
struct config_range {
	const char *text; /* the original spec.addresses entry */
	struct ip_range range;
};

/* A pool's return gateways of one IP family, in the order of spec.returnGateways. */
struct config_gateways {
	const struct ip *ips;
	size_t n;
};

struct config_pool {
	const char *name;
	struct labels labels;
	const struct config_range *ranges; /* in the order of spec.addresses */
	size_t n_ranges;
	const struct ip_range *avoid; /* spec.avoidAddresses */
	size_t n_avoid;
	struct config_gateways return_gateways[2]; /* IPv4, IPv6 */
	bool auto_assign, avoid_buggy_ips;
	/* The pool has lost an overlap. It allocates nothing, but its VIPs stay announced. */
	bool rejected;
	/* serviceAllocation */
	bool has_allocation;
	int64_t priority;
	bool restricts_namespaces; /* namespaces are named or selected, even if none exists */
	/*
	 * The namespaces that are listed by name or match a selector, sorted and without
	 * duplicates. Pools can share the array.
	 */
	struct strs namespaces;
	/*
	 * Has a match-all selector if serviceAllocation restricts neither namespaces nor Services.
	 */
	struct selectors service_selectors;
	/* The advertisements that select this pool, sorted by name. */
	const struct config_l2adv *const *l2advs;
	size_t n_l2advs;
	const struct config_bgpadv *const *bgpadvs;
	size_t n_bgpadvs;
};

struct config_bfd {
	const char *name;
	int64_t receive_interval, transmit_interval, detect_multiplier, echo_interval, minimum_ttl;
	bool echo_mode, passive_mode;
};

/* The key of a Node label or annotation. */
struct config_node_key {
	const char *key; /* NULL when unset */
	bool annotation;
};

struct config_peer {
	const char *name;
	uint32_t my_asn, peer_asn, local_asn;
	const char *dynamic_asn; /* "", "internal", "external" */
	struct ip address;       /* IP_NONE for an unnumbered peer */
	const char *interface;
	struct ip source_address, router_id; /* IP_NONE when unset */
	uint16_t port;
	uint8_t ttl_security_hops; /* the maximum distance to the peer (RFC 5082); 0: any */
	/*
	 * BGP timers in nanoseconds, derived from the BGPPeer by MetalLB's rules; DURATION_UNSET if
	 * unset.
	 */
	int64_t hold_ns, keepalive_ns, connect_ns;
	struct selectors node_selectors; /* empty: all nodes */
	const char *password;            /* from the peer or its secret */
	const char *secret_name, *secret_namespace;
	bool password_from_secret;
	const char *bfd_profile, *vrf; /* "" when unset */
	bool graceful_restart, ebgp_multihop, disable_mp, dual_stack;
	bool brief_restart; /* Neither enableGracefulRestart nor bfdProfile is set. */
	/* The sources of per-node values, which are 0 or IP_NONE until config_peer_resolve(). */
	struct config_node_key from[PEER_VALUE_COUNT];
	bool resolved; /* config_build() has filled in the values of config_options.node. */
	/* The peer is the node's default gateway of this family, which only the speaker knows. */
	enum ip_family gateway_family;
	size_t age_rank; /* the position among the valid peers; 0 is the oldest */
};

#define CONFIG_PASSWORD_MAX 80 /* TCP_MD5SIG_MAXKEYLEN */

/* A configuration error that prevents a BGP session. */
struct config_peer_error {
	const char *field; /* the BGPPeer field, such as "spec.holdTime" */
	char message[256];
	bool metallb; /* true if MetalLB's validation also reports this error */
};

/* Validates a peer's session parameters. Returns false with the first error in *fault. */
[[nodiscard]] bool config_peer_check(const struct config_peer *p, struct config_peer_error *fault);

/* Reports whether the peer takes any value from the node. */
bool config_peer_is_per_node(const struct config_peer *p);
/*
 * Copies the peer to *out, with the values from the labels and annotations of `node`, which may be
 * NULL. If a value is missing or invalid, fills in none, and returns false with the field and the
 * key in `err`.
 */
[[nodiscard]] bool config_peer_resolve(const struct config_peer *p, const struct meta *node,
				       struct config_peer *out, struct err *err);

/* Returns whether the peer has the ASN that this node presents to it (iBGP). */
bool config_peer_is_internal(const struct config_peer *p);
/* Returns whether the peer is configured to receive routes of the address family of `ip`. */
bool config_peer_has_family(const struct config_peer *p, const struct ip *ip);

struct config {
	struct arena *arena;
	enum bgp_backend backend;
	const struct config_pool *pools; /* sorted by name */
	size_t n_pools;
	struct strs invalid_pools;     /* sorted names of the pools that are skipped or rejected */
	struct strs overlapping_pools; /* sorted names of the pools on either side of an overlap */
	const struct config_peer *peers; /* sorted by name */
	size_t n_peers;
	const struct config_bfd *bfds; /* sorted by name */
	size_t n_bfds;
	/* All valid advertisements, sorted by name, including those that select no pool. */
	const struct config_l2adv *const *l2advs;
	size_t n_l2advs;
	const struct config_bgpadv *const *bgpadvs;
	size_t n_bgpadvs;
	const char *bgp_extras;
	/* The ranges of the pools that are not rejected, sorted by first address. */
	const struct config_span {
		struct ip_range range;
		const struct config_pool *pool;
		const char *text; /* the original spec.addresses entry */
	} * spans;
	size_t n_spans;
};

/* FINDING_TRANSIENT is a reference to an object that may be created later. */
enum finding_severity { FINDING_ERROR, FINDING_TRANSIENT, FINDING_WARNING };

/* What the configuration has in place of the object of a finding. */
enum finding_effect {
	EFFECT_NONE,     /* the object itself: a warning, or an unsupported value with a fallback */
	EFFECT_SKIPPED,  /* nothing */
	EFFECT_PREVIOUS, /* the previous version from the history */
	EFFECT_OVERLAP,  /* the pool, with config_pool.rejected */
};

/* A validation error or warning for one object. */
struct config_finding {
	const struct api_object *obj; /* borrowed from the input */
	const char *field;            /* "spec.addresses[1]", or "" */
	const char *message;
	enum finding_severity severity;
	enum finding_effect effect;
	/*
	 * True if MetalLB's validation also reports this finding, false for our stricter checks.
	 * The distinction matters for conformance tests and mixed clusters.
	 */
	bool metallb;
	bool is_unsupported; /* a warning that the BGP backend ignores the field */
};

struct config_report {
	struct arena *arena;
	const struct config_finding *findings; /* in the order of the checks */
	size_t n_findings, n_errors;
	size_t n_skipped; /* findings with EFFECT_SKIPPED */
};

/* The input objects, borrowed and in any order. */
struct objects {
	const struct ipaddresspool *const *pools;
	size_t n_pools;
	const struct l2advertisement *const *l2advs;
	size_t n_l2advs;
	const struct bgpadvertisement *const *bgpadvs;
	size_t n_bgpadvs;
	const struct bgppeer *const *peers;
	size_t n_peers;
	const struct bfdprofile *const *bfds;
	size_t n_bfds;
	const struct community *const *communities;
	size_t n_communities;
	const struct node *const *nodes;
	size_t n_nodes;
	const struct namespace_ *const *namespaces;
	size_t n_namespaces;
	const struct secret *const *secrets;
	size_t n_secrets;
	const char *bgp_extras; /* content of the bgpextras ConfigMap, "" when none */
};

#define CONFIG_KIND_COUNT (API_COMMUNITY + 1) /* the configuration resources come first */

/* Points to one kind's list in struct objects. */
struct objects_list {
	const void *const **items;
	size_t *n;
};
/* Returns the list of a kind below CONFIG_KIND_COUNT. */
struct objects_list objects_list_of(struct objects *objs, enum api_kind kind);

/*
 * The result of the last config_build(), and the versions of the objects that it applied. Holds a
 * reference to the arena of each. A zeroed struct is empty.
 */
struct config_history {
	struct config *cfg;
	struct config_versions {
		const struct api_object **items; /* sorted by name */
		size_t n, cap;
	} applied[CONFIG_KIND_COUNT];
	struct table retained; /* the set of those that replaced an invalid version, by pointer */
};
void config_history_fini(struct config_history *history);

struct config_options {
	enum bgp_backend backend;
	/*
	 * Do not check references to BFDProfiles, community aliases, Secrets, pools and peers. Used
	 * at admission, when the referenced objects may not exist yet.
	 */
	bool ignore_references;
	/* Omit peers and BGP advertisements that do not select this node. "" keeps all. */
	const char *node;
	bool secret_passthrough; /* frr-k8s: do not resolve password secrets */
	/*
	 * An object to treat as the newest regardless of its creation time, so that it is the one
	 * rejected in any conflict. May be NULL.
	 */
	const struct api_object *newest;
	/* Objects created at or after this time are being admitted, like `newest`. 0: none. */
	usec_t admitting_since;
	struct config_history *history; /* read and then updated; may be NULL */
};

/*
 * Builds a configuration from the valid objects and reports the invalid ones. Never fails. If
 * objects conflict (overlapping pools, a duplicate alias), an object that is unchanged since the
 * history wins, followed by one that is edited, one that was already invalid, and a new one.
 * Otherwise, the oldest by creation time, then name, wins. The caller frees *out and *report.
 */
void config_build(const struct objects *objs, const struct config_options *opt, struct config **out,
		  struct config_report **report);
struct config *config_free(struct config *cfg);                         /* returns NULL */
struct config_report *config_report_free(struct config_report *report); /* returns NULL */

/* Reports whether two configurations have the same content. */
bool config_equal(const struct config *a, const struct config *b);

/* Returns the pool with this name, borrowed from `cfg`, or NULL. */
const struct config_pool *config_find_pool(const struct config *cfg, const char *name);
/* Returns the BGP peer with this name, borrowed from `cfg`, or NULL. */
const struct config_peer *config_find_peer(const struct config *cfg, const char *name);
/* Returns the BFD profile with this name, borrowed from `cfg`, or NULL. */
const struct config_bfd *config_find_bfd(const struct config *cfg, const char *name);
/*
 * Returns the valid pool that contains `ip`, or NULL. Ignores avoidBuggyIPs and avoidAddresses.
 * Unlike a rejected peer, which is dropped, a pool with config_pool.rejected is still announced.
 * This function omits such pools, so use it to allocate, and config_pool_of_vip() to announce.
 */
const struct config_pool *config_pool_of(const struct config *cfg, const struct ip *ip);
/*
 * Like config_pool_of(), for an IP in the status of a Service. While the pool that allocated the IP
 * is part of an overlap, the IP stays with that pool, even if the faulty edit has removed its
 * range.
 */
const struct config_pool *config_pool_of_vip(const struct config *cfg, const struct service *svc,
					     const struct ip *ip);
/*
 * Returns the length of the widest aggregate that the pool allows for a VIP. An advertisement can
 * ask for a wider one only while the configuration has an error.
 */
unsigned config_min_prefix_len(const struct config_pool *pool, const struct ip *ip);
/* Reports whether a valid pool contains `ip`, and does not avoid it. */
bool config_can_allocate(const struct config *cfg, const struct ip *ip);
/*
 * Returns the index of the pool's first range that overlaps none of the subnets, which are the
 * table's keys in CIDR notation. Returns -1 if there is no such range, or no valid subnet.
 */
int config_pool_off_link(const struct config_pool *pool, const struct table *subnets);
/* Returns the return gateways of a VIP's pool and IP family; none if no pool contains the VIP. */
struct config_gateways config_return_gateways(const struct config *cfg, const struct ip *vip);
/* Reports whether an advertisement of the pool selects the node. */
bool config_pool_uses_node(const struct config_pool *pool, const char *node);
/* Reports whether an L2Advertisement lists the interface in spec.interfaces. */
bool config_names_interface(const struct config *cfg, const char *name);
/* Returns whether the pool's serviceAllocation selects a Service in ns with these labels. */
bool config_pool_selects(const struct config_pool *pool, const char *ns,
			 const struct labels *labels);
/*
 * Returns whether a Service may keep `ip`, an address of the pool. `requested` is the name of the
 * pool that the Service requests, or "". spec.avoidAddresses does not revoke an IP.
 */
bool config_pool_allows(const struct config_pool *pool, const struct ip *ip, const char *ns,
			const struct labels *labels, const char *requested);
/*
 * Returns whether `ip` is in no valid pool and was allocated from a pool that is now invalid. Its
 * Service keeps all its IPs until that pool is corrected or deleted. `allocated_from` is the
 * Service's ip-allocated-from-pool annotation: one pool name, or two separated by a comma.
 */
bool config_is_from_invalid_pool(const struct config *cfg, const struct ip *ip,
				 const char *allocated_from);
/* Returns a range that overlaps `r` in any pool other than `except`, or NULL. */
const struct config_span *config_find_overlap(const struct config *cfg, const struct ip_range *r,
					      const char *except);
/*
 * Reports whether a VIP can be in the range. During an overlap, any IP can; see
 * config_pool_of_vip().
 */
bool config_may_have_vip(const struct config *cfg, const struct ip_range *r);
/* Reports whether `ip` is an IPv4 address that ends in .0 or .255. */
bool config_ip_is_buggy(const struct ip *ip);
/* Parses an entry of spec.addresses. Returns false with the reason in `err`, which may be NULL. */
bool config_parse_range(const char *text, struct ip_range *r, struct err *err);
/* Parses a community such as "65000:1" or "large:1:2:3". Returns false if invalid. */
bool config_parse_community(const char *s, struct community_value *out);

#endif
