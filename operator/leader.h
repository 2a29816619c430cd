/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Leader election: acquires the Lease and runs the leader-only controllers while holding it.
 */
#ifndef OPERATOR_LEADER_H
#define OPERATOR_LEADER_H

#include "operator/options/options.h"

struct leader;
struct kube_client;
struct settings;

/* Everything is borrowed. */
struct leader_spec {
	struct kube_client *client;
	const struct operator_options *options;
	const char *ns;
	const struct settings *settings;
	/* Called when this replica becomes the active leader or stops being it. */
	void (*on_active)(void *user, bool active);
	void *user;
};

/* Joins the election, or leads immediately if it is disabled. Returns NULL with err on failure. */
struct leader *leader_new(const struct leader_spec *spec, struct err *err);
struct leader *leader_free(struct leader *l);
/*
 * Applies a change of the MetalLB resource. Restarts the Service reconciler if the load balancer
 * class or BGP backend changed.
 */
void leader_settings_changed(struct leader *l);
/* Steps down: flushes pending writes, releases the Lease and calls done(). */
void leader_stop(struct leader *l, void (*done)(void *user), void *user);
/* Updates the allocation metrics before a scrape. */
void leader_sync_metrics(const struct leader *l);
/* See ipam_controller_list_error(). Returns NULL for a standby. */
const char *leader_list_error(const struct leader *l);
/* See speakers_cannot_list(). Returns false for a standby, and if Helm manages the speakers. */
bool leader_cannot_install(const struct leader *l);
/* Reports whether this replica is the leader and its Lease has not expired. */
bool leader_may_write(const struct leader *l);

#endif
