/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Computes the desired status of LoadBalancer Services: allocates IPs and returns them with the
 * pool annotation, conditions and Events. Level-triggered: reconciling the same object again yields
 * the same desired state.
 *
 * The rules are MetalLB's; "Allocation" in docs/compatibility.md lists the differences. No I/O.
 * `wall` parameters are wall-clock time.
 */
#ifndef OPERATOR_SERVICES_ASSIGNER_H
#define OPERATOR_SERVICES_ASSIGNER_H

#include "metallb/buf.h"
#include "metallb/clock.h"
#include "operator/ipam/allocator.h"

struct assigner;

#define ASSIGNER_EVENTS_MAX 8
#define ASSIGNER_WRITES_MAX 64u /* concurrent Service status writes of the operator */
/* Type of the Service condition that stores the allocation history; see ip_history.h. */
#define ASSIGNER_HISTORY "metallb.io/AllocationHistory"
/*
 * Type of the condition that lists the terms on which a Service with a sharing key may share its
 * IPs. A restarted operator compares it with the spec to find the Service whose edit caused a
 * conflict. Unlike an annotation, a condition cannot be forged by a tenant.
 */
#define ASSIGNER_SHAREABLE "metallb.io/Shareable"

/* Event and condition reasons. Users search for these strings, and most match MetalLB's. */
enum assigner_reason {
	ASSIGNER_NO_REASON,
	ASSIGNER_ALLOCATED,
	ASSIGNER_PARTIALLY_ALLOCATED,
	ASSIGNER_IP_ALLOCATED,
	ASSIGNER_ALLOCATION_FAILED,
	ASSIGNER_ADDITIONAL_FAILED,
	ASSIGNER_CLEARED,
	ASSIGNER_NODE_IP_ALLOCATED,
	ASSIGNER_NO_POOLS,
	ASSIGNER_NO_CLUSTER_IP,
	ASSIGNER_FEW_CLUSTER_IPS,
	ASSIGNER_FEW_CLUSTER_IPS_EVENT,
	ASSIGNER_INVALID_REQUEST,
	ASSIGNER_INVALID_REQUEST_EVENT,
	ASSIGNER_STATUS_FAMILY,
	ASSIGNER_SERVICE_FAMILY,
	ASSIGNER_DEPRECATED,
	ASSIGNER_DUPLICATE_ALLOCATION,
	ASSIGNER_NO_MATCHING_POOL,
	ASSIGNER_POOL_EXHAUSTED,
	ASSIGNER_EXTERNAL_IPS,
	ASSIGNER_SHARING_CONFLICT,
	ASSIGNER_IP_IN_USE,
	ASSIGNER_IP_DECLINED,
	ASSIGNER_REASON_COUNT
};
/* Returns the reason string for Events and conditions, or NULL for ASSIGNER_NO_REASON. */
const char *assigner_reason_text(enum assigner_reason reason);

/* An additional Event to emit on another Service, such as the other Service in an IP conflict. */
struct assigner_related {
	const char *key, *message;
	const struct assigner_related *next;
};

struct assigner_event {
	bool warning;
	bool duplicate; /* already emitted by an earlier reconcile */
	enum assigner_reason reason;
	const char *message;
	const struct assigner_related *related;
};

struct assigner_condition {
	bool wanted; /* false: the condition must be absent */
	bool status;
	enum assigner_reason reason;
	const char *message;
	usec_t since; /* when the Service got its IPs, stored as lastTransitionTime; 0 = not set */
};

/* The result of reconciling one Service. */
struct assigner_result {
	struct arena *arena; /* owns the strings */
	bool managed;        /* false: do not modify the Service */
	bool keep_ips;       /* leave the IPs and the annotations unchanged */
	struct alloc_ips ips;
	const char *pool;     /* value of the pool annotation; NULL = none */
	const char *last_ips; /* value of ANNOTATION_LAST_IPS; NULL = none */
	const char *history;  /* message of ASSIGNER_HISTORY; "" = none, NULL = unchanged */
	bool keep_condition;  /* leave all conditions but ASSIGNER_HISTORY unchanged */
	/* The messages of ASSIGNER_SHAREABLE and of the two conditions in api.h; NULL = none */
	const char *sharing, *provisional, *declined;
	struct assigner_condition condition;
	struct assigner_event events[ASSIGNER_EVENTS_MAX];
	size_t n_events;
	/* when to reconcile again although nothing changed (wall clock); 0 = never */
	usec_t expires;
	bool failed; /* The Service's request was not satisfied. */
};

/*
 * Creates the allocation state, initially without pools. `lb_class` is the borrowed
 * loadBalancerClass to serve; "" selects Services without a class.
 */
struct assigner *assigner_new(const char *lb_class);
struct assigner *assigner_free(struct assigner *as);
/* Returns the IP allocator, which s owns. */
struct allocator *assigner_allocator(struct assigner *as);
/*
 * Applies a configuration, which is borrowed until the next call. Services with an IP from an
 * invalid pool are not modified. The caller must then call assigner_resync().
 */
void assigner_set_config(struct assigner *as, const struct config *cfg);
/*
 * Sorts all Services in place, adopts the IPs in their status and observes them. The caller must
 * then reconcile every Service, in this order. Also reads from the Services' conditions how long
 * each has been pending.
 *
 * If two Services conflict, the first keeps the IP. The order is: IPs that we assigned; the same,
 * but the Service's sharing key, ports or traffic policy changed since its last reconcile; IPs from
 * MetalLB; IPs from another controller; no IPs. Ties are broken by allocation time, then by
 * creation time, then by namespace and name.
 */
void assigner_resync(struct assigner *as, const struct service **services, size_t n, usec_t wall);
/*
 * Claims the IPs that svc uses or is due to get back, regardless of its type and class. Call this
 * as soon as a Service changes, and reconcile the Service afterward.
 */
void assigner_observe(struct assigner *as, const struct service *svc, usec_t wall);
/* Sets the IPs that speakers have found usable, and takes over *ips. Their roles are ignored. */
void assigner_set_usable(struct assigner *as, struct network_ips *ips);
/*
 * Sets the IPs of the nodes' network, and takes over *ips; see allocator_set_network(). An IP that
 * is usable by then does not count as declined.
 */
void assigner_set_network(struct assigner *as, struct network_ips *ips);
/* Sets whether speakers can settle an IP. If so, a backup omits the provisional IPs. */
void assigner_expect_reports(struct assigner *as, bool expected);
/* Returns whether the network or the usable IPs affect a provisional or declined IP of svc. */
bool assigner_has_news(const struct assigner *as, const struct service *svc);
/* Reserves the VIPs that these Pods list; see control_plane_reserve(). */
void assigner_set_vip_pods(struct assigner *as, const struct pod *const *pods, size_t n);
/* Returns when the Service began to lack an IP, or 0 if its conditions show no such lack. */
usec_t assigner_pending_since(const struct service *svc);
/* Returns whether svc is a LoadBalancer of our class. */
bool assigner_manages(const struct assigner *as, const struct service *svc);
/* Reconciles one Service and updates its allocation. Free *out with assigner_result_fini(). */
void assigner_reconcile(struct assigner *as, const struct service *svc, usec_t wall,
			struct assigner_result *out);
void assigner_result_fini(struct assigner_result *r);
/* Releases the IPs and claims of a deleted Service. */
void assigner_release(struct assigner *as, const char *key);
/*
 * Returns whether an IP may have become available since the last call, in which case the caller
 * retries the pending Services.
 */
bool assigner_take_recheck(struct assigner *as);
/*
 * Iterates over the keys of Services whose request is not fully satisfied, longest pending first.
 * Set *pos to 0 first. Returns NULL at the end.
 */
const char *assigner_next_pending(const struct assigner *as, size_t *pos);
/* Returns whether applying r to svc changes one of our conditions. */
bool assigner_conditions_differ(const struct service *svc, const struct assigner_result *r);
/* Returns the write_request.state_hash of the patch that applies r to svc. */
uint64_t assigner_state_hash(const struct service *svc, const struct assigner_result *r);
/*
 * Appends the services/status merge patch that applies r to svc; `out` may be NULL. Returns false
 * if svc is up to date. Set `conditions` to false if the API server drops Service conditions.
 */
bool assigner_patch(const struct service *svc, const struct assigner_result *r, bool conditions,
		    usec_t wall, struct buf *out);
/*
 * Returns svc as the API server stores it after assigner_patch(), or NULL if svc is up to date. The
 * result is allocated in `a` and borrows from svc. If the IPs change, its ingress entries have no
 * other fields.
 */
const struct service *assigner_patched(const struct service *svc, const struct assigner_result *r,
				       usec_t wall, struct arena *a);
/*
 * Appends to `out` the services/status JSON patch (RFC 6902) that only removes the IPs that r takes
 * from svc, and lists those in `ips`. Returns false if there are none. The patch adds nothing to
 * the Service, and its only preconditions are the UID and those IPs.
 */
bool assigner_removal_patch(const struct service *svc, const struct assigner_result *r,
			    struct buf *ips, struct buf *out);

#endif
