/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Internals shared by assigner.c and its helpers. A pass is one reconciliation of one Service.
 */
#ifndef OPERATOR_SERVICES_ASSIGNER_IMPL_H
#define OPERATOR_SERVICES_ASSIGNER_IMPL_H

#include "metallb/table.h"
#include "operator/ipam/ip_history.h"
#include "operator/services/assigner.h"

struct assigner {
	const char *lb_class;
	struct allocator *alloc;
	struct table pending;      /* key -> struct pending_events */
	const struct config *cfg;  /* borrowed; may be NULL */
	struct network_ips usable; /* sorted; see assigner_set_usable() */
	bool expects_reports;      /* see assigner_expect_reports() */
	bool recheck;
	bool seen_pool; /* some configuration so far had a valid pool */
};

/* Hashes of a pending Service's most recent Events, used to suppress duplicates. */
struct pending_events {
	uint64_t emitted[ASSIGNER_EVENTS_MAX];
	bool is_unranked; /* see assigner_recall_pending() */
};

struct assigner_pass {
	struct assigner *as;
	const struct service *svc;
	struct assigner_result *out;
	usec_t wall;
	struct alloc_service requester;
	struct alloc_constraints constraints;
	struct alloc_ips current;  /* the Service's IPs at this stage of the pass */
	struct alloc_ips extended; /* the single IP to which this pass has added a family, if any */
	struct alloc_ips chosen;   /* the IPs that automatic allocation has added in this pass */
	struct alloc_ips request;
	struct alloc_ips status; /* empty unless status_ok */
	struct ip_history history;
	usec_t final_at;   /* when the current IPs become the preferred history entry; 0 = never */
	size_t n_declined; /* IPs in out->declined */
	bool status_ok;
	bool duplicate; /* an IP in the status is valid, but another Service owns it */
	bool request_ok, families_known, partial;
	bool replaced;           /* This pass has given up a provisional IP. */
	bool awaits_replacement; /* It would have, but no other IP is free. */
	bool pools_searched;     /* The pools were consulted, so a failure is explained per pool. */
	struct err request_error, families_error, status_error;
};

/* Adds an Event to the result, which holds at most ASSIGNER_EVENTS_MAX. */
void pass_event(struct assigner_pass *p, bool warning, enum assigner_reason reason, const char *fmt,
		...) __attribute__((format(printf, 4, 5)));
/* Hashes an Event's reason and messages for deduplication. */
uint64_t pass_event_hash(const struct assigner_event *e);
/* Adds the IPAllocated Event for p->current, and a warning for each node IP. */
void pass_event_allocated(struct assigner_pass *p);
/*
 * Reports whether the Service keeps its status as it is, because an IP came from a pool that is now
 * invalid or part of an overlap, and no valid pool denies the other IP.
 */
bool pass_has_invalid_pool(const struct assigner_pass *p);
/* Sorts a pair of IPs as strings, the order in which the status lists requested IPs. */
void pass_sort_as_text(struct alloc_ips *ips);
/* Allocates the requested IPs, or any if none are requested. Sets p->current, or err on failure. */
bool pass_assign_ips(struct assigner_pass *p, struct err *err);
/* Adds the AllocationFailed Event and condition to the result. */
void pass_explain_failure(struct assigner_pass *p, const struct err *err);
/* Sets the condition that lists each IP with its pool and explains a missing IP family. */
void pass_explain_allocated(struct assigner_pass *p, const struct alloc_info *b);
/* Sets the condition of a Service that keeps its IPs because its new request is invalid. */
void pass_explain_invalid_request(struct assigner_pass *p);
/* Returns the IPs that the message of a true Allocated condition lists. */
struct alloc_ips assigner_allocated_ips(const char *message);
/* Returns whether ips suit the Service's IP families and policy. */
bool pass_fits_families(const struct assigner_pass *p, const struct alloc_ips *ips);
/* Describes svc to the allocator, without its history. Strings are borrowed or allocated in `a`. */
struct alloc_service assigner_requester(const struct service *svc, struct arena *a);
/*
 * Returns whether two condition messages differ. Compares as JSON: a message may quote invalid or
 * truncated UTF-8, which is stored as U+FFFD.
 */
bool assigner_message_differs(const char *stored, const char *wanted);

/* ---- IP ownership (ownership.c) ---- */

/*
 * Reports whether the Service shares an IP, and has changed its ports or other terms since they
 * were last checked. Without a valid pool they cannot be checked, and might take another tenant's
 * port.
 */
bool pass_edits_shared_ip(const struct assigner_pass *p);
/* Returns when we assigned the IPs in the status (wall clock), or 0 if that is unknown. */
usec_t assigner_assigned_at(const struct service *svc);
/* Sets p->out->sharing if the Service has a sharing key, and has or keeps IPs that we assigned. */
void pass_store_sharing(struct assigner_pass *p);
/* Sorts Services in the order that assigner_resync() describes. */
void assigner_sort(const struct service **services, size_t n);
/*
 * Orders as->pending by the times in the Services' conditions, so that the order does not depend on
 * how long this process has been running. A Service without such a time is unranked: it counts as
 * newly pending at its next reconciliation.
 */
void assigner_recall_pending(struct assigner *as, const struct service *const *services, size_t n);
/* Calls allocator_claim() and wakes waiting Services if that released an IP. */
void pass_claim(struct assigner_pass *p, enum alloc_claim kind, const struct ip *ips, size_t n);
/* Claims the IPs in the status and in spec.externalIPs. */
void pass_claim_fields(struct assigner_pass *p);
/*
 * Keeps the Service's status IPs if another controller wrote them and the result would erase them.
 * `before` is the Service's allocation before this reconcile.
 */
void pass_keep_foreign_status(struct assigner_pass *p, const struct alloc_info *before);
/*
 * If p->svc lists an IP that is allocated to another Service, emits a DuplicateAllocation Event on
 * both Services. `allocated` holds the IPs allocated to p->svc before this reconcile.
 */
void pass_report_conflicts(struct assigner_pass *p, const struct alloc_ips *allocated);

/* ---- provisional.c ---- */

/* Carries the Declined condition over to the result, without the expired or usable IPs. */
void pass_load_declined(struct assigner_pass *p);
/*
 * Takes one provisional IP that has turned out to be unusable out of p->current. Returns true if
 * the Service got another IP for it.
 */
bool pass_decline(struct assigner_pass *p);
/* Sets p->chosen. Call this before pass_store_history(). */
void pass_note_chosen(struct assigner_pass *p);
/* Sets p->out->provisional. Call this after pass_store_history(). */
void pass_store_provisional(struct assigner_pass *p);

/* ---- restore.c ---- */

/* Returns whether the pools, and the pool annotation, allow the Service all of these IPs. */
bool pass_allows(const struct assigner_pass *p, const struct alloc_ips *ips);
/*
 * Returns whether allocator_denies() one of these IPs. Speakers announce such an IP, so it must
 * leave the status even where the status is otherwise left unchanged.
 */
bool pass_denies(const struct assigner_pass *p, const struct alloc_ips *ips);
/*
 * Loads the Service's allocation history into p->history. Adds the IPs in the status if the pools
 * or the Service's spec no longer allow them. Without IPs or a history, uses ANNOTATION_LAST_IPS.
 */
void pass_load_history(struct assigner_pass *p);
/*
 * Claims the IPs in the Service's allocation history. Returns true if the history has allowed IPs
 * that the Service prefers over `current`.
 */
bool pass_claim_history(struct assigner_pass *p, const struct alloc_ips *current);
/*
 * Allocates the first available IPs in the allocation history that are preferred over p->current.
 * A dual-stack Service that has lost one family keeps the IP of the other. Returns false if the
 * history has no IP for the Service.
 */
bool pass_restore(struct assigner_pass *p);
/*
 * Sets p->out->condition.since to when the Service acquired its IPs. Call this before
 * pass_store_history().
 */
void pass_store_since(struct assigner_pass *p);
/* Adds the resulting IPs to the history and sets p->out->history. */
void pass_store_history(struct assigner_pass *p);
/* Sets p->out->last_ips. Call this after pass_store_provisional(). */
void pass_store_backup(struct assigner_pass *p);

#endif
