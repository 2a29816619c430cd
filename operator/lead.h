/*
 * Leader election: acquires the Lease and runs the leader-only controllers while holding it.
 */
#ifndef OPERATOR_LEAD_H
#define OPERATOR_LEAD_H

#include "operator/options.h"

struct lead;
struct kube_client;
struct settings;

/* Everything is borrowed. */
struct lead_spec {
	struct kube_client *client;
	const struct options *options;
	const char *ns;
	const struct settings *settings;
	/* Called when this replica becomes the active leader or stops being it. */
	void (*on_works)(void *user, bool works);
	void *user;
};

/* Joins the election, or leads immediately if it is disabled. Returns NULL with err on failure. */
struct lead *lead_new(const struct lead_spec *spec, struct err *err);
struct lead *lead_free(struct lead *l);
/* Call this when the MetalLB resource changes. */
void lead_touch(struct lead *l);
/* Steps down: flushes pending writes, releases the Lease and calls done(). */
void lead_stop(struct lead *l, void (*done)(void *user), void *user);
/* Updates the allocation metrics before a scrape. */
void lead_sync_metrics(const struct lead *l);
/* Reports whether this replica is the leader and is not on standby for MetalLB's controller. */
bool lead_may_write(const struct lead *l);

#endif
