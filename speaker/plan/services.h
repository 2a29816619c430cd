/*
 * One Service at a time: what this node announces of it, with the reason for each address. The
 * difference to what was in force goes to the responder, the BGP sessions, the status objects, the
 * log and the Service's Events. Pure.
 */
#ifndef SPEAKER_PLAN_SERVICES_H
#define SPEAKER_PLAN_SERVICES_H

#include "speaker/plan/sessions.h"
#include "speaker/plan/statuses.h"
#include "speaker/plan/uplink.h"

struct services;

/* The rules that a decision passes, or that hear of it. All are borrowed. */
struct services_rules {
	struct sessions *sessions;
	struct statuses *statuses;
	const struct uplink *uplink;
};

/* Writes p->records. */
struct services *services_new(struct parts *p, const struct services_rules *rules);
struct services *services_free(struct services *s); /* returns NULL; NULL is fine */
/* What is decided from, until the next call. */
void services_set_view(struct services *s, const struct announce_view *view);
/* Plan the Service again, or forget it when it is gone. */
void services_plan(struct services *s, const char *key, usec_t now);
/* All are to be planned again. */
void services_touch_all(struct services *s);
/* The other node says that it announces the Service in layer 2, since just now, or no more. */
void services_rival(struct services *s, const char *key, const char *node);
void services_rival_gone(struct services *s, const char *key, const char *node, usec_t now);
/* Services whose addresses this node began to answer for since the last call. */
size_t services_take_won(struct services *s);
/* Notes that the Service or its endpoints changed, and enqueues it. */
void services_changed(struct services *s, const char *key, usec_t now);
/* Handles an updated Service: a new value of metallb.io/elect-again re-elects its VIPs. */
void services_updated(struct services *s, const char *key, const struct service *before,
		      const struct service *after, usec_t now);
/* Prepares a graceful restart: emits the pending Events and stops all elections. */
void services_freeze(struct services *s);

#endif
