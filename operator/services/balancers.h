/*
 * What the status of each Service of type LoadBalancer should be: takes the Service as it is, books
 * addresses with the allocator, and yields the wanted addresses, annotation, condition and events.
 * Level-based: called again with the same object it wants the same.
 *
 * Pure: no clock, no API server. The rules are MetalLB's, with the additions that
 * balancers_options switches.
 */
#ifndef OPERATOR_BALANCERS_H
#define OPERATOR_BALANCERS_H

#include "metallb/buf.h"
#include "metallb/clock.h"
#include "operator/ipam/allocator.h"

struct balancers;

struct balancers_options {
	struct allocator_options alloc;
	bool remember; /* a Service made again within a day gets its old addresses */
	bool explain;  /* the condition, and the reason of every pool in the event */
	/* Honor claims, restore IPs and preserve foreign status. False gives MetalLB's behavior,
	 * for comparison with its recorded results. */
	bool protect;
	const char *lb_class; /* "" = Services without a class; borrowed */
};

#define BALANCERS_EVENTS_MAX 8
#define BALANCERS_CONDITION  "metallb.io/Allocated"
#define BALANCERS_HISTORY    "metallb.io/AllocationHistory" /* condition; see ip_history.h */

/* Of Events and of the condition; users search for these words, and most are MetalLB's. */
enum balancers_reason {
	BALANCERS_NO_REASON,
	BALANCERS_ALLOCATED,
	BALANCERS_PARTIALLY_ALLOCATED,
	BALANCERS_IP_ALLOCATED,
	BALANCERS_ALLOCATION_FAILED,
	BALANCERS_ADDITIONAL_FAILED,
	BALANCERS_CLEARED,
	BALANCERS_NODE_ADDRESS,
	BALANCERS_NO_POOLS,
	BALANCERS_NO_CLUSTER_IP,
	BALANCERS_FEW_CLUSTER_IPS,
	BALANCERS_FEW_CLUSTER_IPS_EVENT,
	BALANCERS_INVALID_REQUEST,
	BALANCERS_INVALID_REQUEST_EVENT,
	BALANCERS_STATUS_FAMILY,
	BALANCERS_SERVICE_FAMILY,
	BALANCERS_DEPRECATED,
	BALANCERS_IP_CONFLICT,
	BALANCERS_REASON_COUNT
};
const char *balancers_reason_text(enum balancers_reason reason); /* NULL: none */

/* An Event with the same reason on another Service. */
struct balancers_related {
	const char *key, *message;
	const struct balancers_related *next;
};

struct balancers_event {
	bool warning;
	bool again; /* said before, when this Service was last looked at */
	enum balancers_reason reason;
	const char *message;
	const struct balancers_related *related;
};

struct balancers_condition {
	bool wanted; /* false: there should be none */
	bool status;
	enum balancers_reason reason;
	const char *message;
	usec_t since; /* when the Service got its IPs, stored as lastTransitionTime; 0 = not set */
};

/* The outcome for one Service. */
struct balancers_result {
	struct arena *arena; /* owns the texts */
	bool ours;           /* false: leave it alone */
	bool keep;           /* leave the addresses and the annotation as they are */
	struct alloc_ips ips;
	const char *pool;         /* for the annotation; NULL = none */
	const char *history;      /* message of BALANCERS_HISTORY; "" = none, NULL = unchanged */
	bool keep_ingress_fields; /* hostname, ports and ipMode of IPs that stay */
	bool keep_condition;
	struct balancers_condition condition;
	struct balancers_event events[BALANCERS_EVENTS_MAX];
	size_t n_events;
	bool failed; /* it has not got what it asks for */
};

struct balancers *balancers_new(const struct balancers_options *opt);
struct balancers *balancers_free(struct balancers *s);
struct allocator *balancers_allocator(struct balancers *s);
struct memory *balancers_memory(struct balancers *s);
/*
 * A new configuration (borrowed until the next). broken: names of pools that exist but are not in
 * it because they are invalid; Services that have an address from one are left as they are. Look at
 * every Service afterwards.
 */
void balancers_set_config(struct balancers *s, const struct config *cfg, const struct strs *broken);
/*
 * Book what svc has in its status, if nothing is booked for it and it may keep that. At the start
 * and after each new configuration, for every Service, before balancers_converge() of any: else one
 * that lacks an address could get what another one holds.
 */
void balancers_adopt(struct balancers *s, const struct service *svc);
/*
 * Returns the rank of svc in the order of adoption, which decides between duplicates; lower goes
 * first. The order is: IPs that we assigned, earliest first; IPs from MetalLB; IPs from another
 * controller; no IPs. Within a rank, the older Service goes first.
 */
int64_t balancers_precedence(const struct service *svc);
/*
 * Claims the IPs that svc uses or is to get back, whatever its type and class. Call this as soon as
 * a Service changes, and for all Services after a new configuration. wall is the time of day.
 */
void balancers_observe(struct balancers *s, const struct service *svc, usec_t wall);
/* The addresses that nodes have, see allocator_set_nodes(). */
void balancers_set_nodes(struct balancers *s, const struct ip *ips, const char *const *names,
			 size_t n);
/* wall: the time of day. */
void balancers_converge(struct balancers *s, const struct service *svc, usec_t wall,
			struct balancers_result *out);
void balancers_result_fini(struct balancers_result *r);
/* The Service was deleted. */
void balancers_forget(struct balancers *s, const char *key, usec_t wall);
/* True once after something happened that may help waiting Services; look at all of them then. */
bool balancers_take_recheck(struct balancers *s);
/* Services that have not got all that they ask for, longest waiting first. Start with *pos = 0. */
const char *balancers_next_waiting(const struct balancers *s, size_t *pos);
size_t balancers_n_waiting(const struct balancers *s);
/* Does the class filter leave this one to us? */
bool balancers_has_class(const struct balancers *s, const struct service *svc);
/*
 * Write the merge patch of services/status that makes svc what r wants; false when it is that
 * already. conditions false: the server does not keep them, leave them out.
 */
bool balancers_patch(const struct service *svc, const struct balancers_result *r, bool conditions,
		     usec_t wall, struct buf *out);

#endif
