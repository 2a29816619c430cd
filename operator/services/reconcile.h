/*
 * Which address each Service gets, why, and what has to be written for it: the operator's plan.
 * Objects come in by key; objects as they should be, Events, log lines and figures come out. Lives
 * while this process leads. Pure.
 *
 * Nothing is decided before all that is needed has been listed; then all that Services have is
 * booked before anything is given out. One changed Service costs one Service.
 */
#ifndef OPERATOR_RECONCILE_H
#define OPERATOR_RECONCILE_H

#include "metallb/keep.h"
#include "metallb/news.h"
#include "metallb/world.h"
#include "operator/services/balancers.h"

struct reconcile;

#define RECONCILE_MEMORY_NAME "metallb-address-memory"
#define RECONCILE_WANTS_MAX   6

/* What it keeps, each by a keeper of its own. */
enum reconcile_kept {
	RECONCILE_SERVICES, /* their status */
	RECONCILE_POOLS,    /* their status */
	RECONCILE_MEMORY,   /* the ConfigMap with the addresses of deleted Services */
	RECONCILE_STATE,    /* the ConfigurationState */
	RECONCILE_KEPT_COUNT
};

/* Strings are borrowed. */
struct reconcile_spec {
	const char *ns;
	enum bgp_backend backend;
	const char *pod_name; /* owner of the ConfigurationState, or "" */
	struct balancers_options services;
	/* This key is to be looked at by that keeper. */
	void (*touch)(void *user, enum reconcile_kept what, const char *key);
	void *user;
};

struct reconcile *reconcile_new(const struct reconcile_spec *spec);
struct reconcile *reconcile_free(struct reconcile *r); /* returns NULL; NULL is fine */

/* ---- inputs; wall: the time of day ---- */

/* The kinds that the world should have; how many. */
size_t reconcile_wants(const struct reconcile *r, struct world_want out[RECONCILE_WANTS_MAX]);
void reconcile_set_world(struct reconcile *r, const struct world *world);
void reconcile_changed(struct reconcile *r, enum api_kind kind, const char *key, const void *before,
		       const void *after, usec_t now, usec_t wall);
void reconcile_synced(struct reconcile *r, usec_t now, usec_t wall);
/* The ConfigMap RECONCILE_MEMORY_NAME, or that there is none. Not needed without
 * services.remember. */
void reconcile_remembered(struct reconcile *r, const struct kube_result *answer, usec_t now,
			  usec_t wall);
/* Give out nothing more: another will lead. What is under way may end, what is remembered be
 * written. */
void reconcile_leave(struct reconcile *r);

/* ---- outputs ---- */

struct keep_spec reconcile_keep_spec(struct reconcile *r, enum reconcile_kept what);
struct news reconcile_take_news(struct reconcile *r);

struct reconcile_figures {
	uint64_t updates, errors; /* changes that were worked on; that came to nothing */
	bool loaded;              /* there is a configuration */
	bool faulty;              /* ... and something in it is refused */
};
struct reconcile_figures reconcile_figures(const struct reconcile *r);
/* For the counters of its pools. */
const struct allocator *reconcile_allocator(const struct reconcile *r);

#endif
