/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Allocates load balancer IPs from pools to Services. The rules are MetalLB's; "Allocation" in
 * docs/compatibility.md lists the differences.
 *
 * No I/O. Functions that take `err` return false on failure and leave allocations unchanged.
 */
#ifndef OPERATOR_ALLOCATOR_H
#define OPERATOR_ALLOCATOR_H

#include "metallb/buf.h"
#include "metallb/config.h"
#include "operator/ipam/pool.h"

#define ALLOC_IPS_MAX 2 /* IPs per Service: one per family */

struct allocator;
struct ip_history;

/* The requesting Service. All pointers are borrowed for the duration of the call. */
struct alloc_service {
	const char *key, *ns; /* key: "namespace/name" */
	const struct labels *labels;
	const char *sharing_key; /* the allow-shared-ip annotation; "" = no sharing */
	/* The pod selector as text if externalTrafficPolicy is Local; otherwise "". */
	const char *backend_key;
	const struct service_port *ports;
	size_t n_ports;
	bool local;   /* externalTrafficPolicy is Local */
	usec_t since; /* when the Service got its current IPs (wall clock); 0 = unknown */
	const struct ip_history *history; /* the Service's previous IPs; may be NULL */
};

enum alloc_policy { ALLOC_SINGLE, ALLOC_PREFER_DUAL, ALLOC_REQUIRE_DUAL };

/* The constraints of an automatic allocation. */
struct alloc_constraints {
	bool fam[FAM_COUNT];
	enum alloc_policy policy;
	bool v6_first;    /* prefer IPv6 when falling back to one family */
	const char *pool; /* the required pool; "" = any */
	/* If no pool has another IP, take a declined one (NETWORK_HOST). */
	bool takes_declined;
};

struct alloc_ips {
	struct ip ip[ALLOC_IPS_MAX];
	size_t n;
};

bool alloc_ips_contain(const struct alloc_ips *ips, const struct ip *ip);
/* Returns whether a and b contain the same IPs, in any order. */
bool alloc_ips_equal(const struct alloc_ips *a, const struct alloc_ips *b);
/* Appends the IPs to out, separated by ", ". */
void alloc_ips_format(const struct alloc_ips *ips, struct buf *out);

/* A read-only view of a Service's allocation. */
struct alloc_info {
	struct alloc_ips ips;
	const char *pool[ALLOC_IPS_MAX]; /* the pool name of each IP */
	usec_t since;                    /* see allocator_set_since(); 0 = unknown */
	/* A hash of the attributes that decide who can share the IPs; 0 if both keys are empty. */
	uint64_t sharing_hash;
};

/*
 * Appends the terms on which svc may share an IP: its ports, traffic policy, selector and sharing
 * key. The text is stored in Services and compared after a restart, so it must stay the same.
 */
void alloc_service_format_sharing(const struct alloc_service *svc, struct buf *out);

/* Where the IPs of an assignment come from; this decides which checks apply. */
enum alloc_source {
	ALLOC_ADOPTED,   /* from the Service's status, at startup or a configuration change */
	ALLOC_CURRENT,   /* from the Service's status, during a normal reconcile */
	ALLOC_RESTORED,  /* from the Service's allocation history */
	ALLOC_BACKUP,    /* from an unverified entry of that history; see ip_history.h */
	ALLOC_REQUESTED, /* new to the Service */
};

/*
 * An IP claim keeps an IP from being allocated to other Services. It never revokes an allocation.
 */
enum alloc_claim {
	CLAIM_STATUS,      /* in status.loadBalancer.ingress, whoever wrote it */
	CLAIM_UNCONFIRMED, /* in a status write that the watch has not confirmed yet */
	CLAIM_EXTERNAL,    /* in spec.externalIPs */
	CLAIM_RESERVED,    /* a previous IP that is to be restored */
	CLAIM_FORMER,      /* any other previous IP: still available, but allocated last */
	/* a VIP of the API server; see control_plane.h */
	CLAIM_CONTROL_PLANE,
	CLAIM_KIND_COUNT
};

struct alloc_counters {
	const char *pool;
	int64_t capacity[FAM_COUNT], in_use[FAM_COUNT], available[FAM_COUNT];
};

/* Creates an allocator without pools. Free it with allocator_free(). */
struct allocator *allocator_new(void);
struct allocator *allocator_free(struct allocator *a);

/*
 * Applies a configuration and releases the allocations that its pools no longer cover. cfg is
 * borrowed until the next call; NULL means no pools.
 */
void allocator_set_config(struct allocator *a, const struct config *cfg);
/*
 * Replaces the IPs of the nodes' network, and takes over *ips, which need not be sorted. Automatic
 * allocation skips them, except for an entry of spec.addresses that consists of node IPs. Existing
 * allocations stay. Returns whether the IPs have changed.
 */
bool allocator_set_network(struct allocator *a, struct network_ips *ips);
/* Returns the role of ip in the nodes' network, borrowed until that changes, or NULL. */
const struct network_ip *allocator_find_network_ip(const struct allocator *a, const struct ip *ip);
/* Returns the name of the node with this IP, or NULL. */
const char *allocator_node_of(const struct allocator *a, const struct ip *ip);

/* Allocates exactly these IPs to svc, replacing its previous allocation. */
bool allocator_assign(struct allocator *a, const struct alloc_service *svc,
		      const struct alloc_ips *ips, enum alloc_source source, struct err *err);
/* Like allocator_assign(), without checks: for IPs in a pool that svc had or may have. */
void allocator_commit(struct allocator *a, const struct alloc_service *svc,
		      const struct alloc_ips *ips);
/* Selects and allocates IPs for svc. *out lists IPv4 before IPv6. */
bool allocator_allocate(struct allocator *a, const struct alloc_service *svc,
			const struct alloc_constraints *constraints, struct alloc_ips *out,
			struct err *err);
/*
 * Gives a Service that has one IP a second IP, of the other IP family and from the same pool. With
 * ALLOC_REQUIRE_DUAL, falls back to the other eligible pools. *out receives both IPs.
 */
bool allocator_add_family(struct allocator *a, const struct alloc_service *svc,
			  const struct alloc_constraints *constraints, struct alloc_ips *out,
			  struct err *err);
/* Releases the Service's allocation, if any, but keeps the Service's claims. */
void allocator_release(struct allocator *a, const char *key);
/*
 * Replaces the Service's claims of one kind with a copy of ips; with n 0 only svc->key is read.
 * Claims survive configuration changes. Returns true if an IP may have become available.
 */
bool allocator_claim(struct allocator *a, const struct alloc_service *svc, enum alloc_claim kind,
		     const struct ip *ips, size_t n);
/* Reports whether a Service other than `key` has the IP in its status. Takes linear time. */
bool allocator_is_in_other_status(const struct allocator *a, const char *key, const struct ip *ip);
/*
 * Suspends or resumes a Service's claims, so that they do not block its own allocation. The calls
 * must be paired; claims, configuration and nodes must not change in between.
 */
void allocator_suspend_claims(struct allocator *a, const char *key, bool suspend);
/*
 * Records that the Service `key` has been reconciled and keeps the IPs in its status. This holds
 * until its CLAIM_STATUS is replaced. Returns true if another Service was waiting for that
 * decision.
 */
bool allocator_settle(struct allocator *a, const char *key);
/*
 * Returns whether a Service other than `key` may be about to give up ip: ip is in an unconfirmed
 * status write, or in the status of a Service that has not settled.
 */
bool allocator_is_unsettled(const struct allocator *a, const char *key, const struct ip *ip);
/*
 * Returns whether ip is a candidate for automatic allocation to svc, if the IP is available and has
 * no role in the nodes' network other than that of a node IP.
 */
bool allocator_may_choose(const struct allocator *a, const struct alloc_service *svc,
			  const struct alloc_constraints *constraints, const struct ip *ip);
/*
 * Iterates over the declined IPs that the pools and the other Services let svc have, in ascending
 * order. Set *pos to 0 first. Returns NULL at the end.
 */
const struct ip *allocator_next_declined(const struct allocator *a, const struct alloc_service *svc,
					 const struct alloc_constraints *constraints, size_t *pos);
/*
 * Returns whether the configuration lets svc keep ip, regardless of other Services. `pool` is the
 * required pool; "" = any.
 */
bool allocator_allows(const struct allocator *a, const struct alloc_service *svc, const char *pool,
		      const struct ip *ip);
/*
 * Returns whether ip is in a pool, and that pool or the Services that ip is allocated to do not let
 * svc keep it.
 */
bool allocator_denies(const struct allocator *a, const struct alloc_service *svc,
		      const struct ip *ip);
/* Returns the latest known time at which a Service other than `key` acquired ip, or 0. */
usec_t allocator_last_acquired(const struct allocator *a, const char *key, const struct ip *ip);
/* Records when the Service `key` got its IPs (wall clock). The Service must have an allocation. */
void allocator_set_since(struct allocator *a, const char *key, usec_t since);
/*
 * Returns the "namespace/name" (borrowed) of the Service that ip is allocated to, or NULL. If
 * several Services share ip, returns the first in alphabetical order.
 */
const char *allocator_owner_of(const struct allocator *a, const struct ip *ip);
/*
 * Looks up an allocation; false if there is none. Strings are valid until the allocation or the
 * configuration changes.
 */
bool allocator_find(const struct allocator *a, const char *key, struct alloc_info *out);
/* Returns the name (borrowed) of the pool that contains ip, or NULL. */
const char *allocator_pool_of(const struct allocator *a, const struct ip *ip);

size_t allocator_n_pools(const struct allocator *a);
/*
 * Gets the IP counts of a pool. `pool` is an index below allocator_n_pools(). A free IP that
 * automatic allocation skips counts neither as capacity nor as available.
 */
void allocator_counters(const struct allocator *a, size_t pool, struct alloc_counters *out);

/* Why a pool has no IP for a Service. A later value is closer to success. */
enum alloc_obstacle { ALLOC_UNSUITABLE, ALLOC_EXHAUSTED, ALLOC_EXTERNAL_IPS, ALLOC_NOT_SHAREABLE };

/*
 * Appends why allocation failed for each pool, sorted by name: "pool a: namespace not selected;
 * pool b: 16 of 16 IPv4 in use". Pools that do not fit into `max` bytes are only counted. `fam`
 * selects the missing families. Returns the highest obstacle of the listed pools.
 */
enum alloc_obstacle allocator_explain(struct allocator *a, const struct alloc_service *svc,
				      const struct alloc_constraints *constraints,
				      const bool fam[FAM_COUNT], size_t max, struct buf *out);

#endif
