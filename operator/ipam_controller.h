/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The I/O layer of the Service reconciler (services/reconcile.h): runs its watches, sends its
 * writes and emits its Events and logs. Runs only in the leader. BGP peer status
 * (peers/peer_status.h) shares the cache to avoid duplicate watches.
 */
#ifndef OPERATOR_IPAM_CONTROLLER_H
#define OPERATOR_IPAM_CONTROLLER_H

#include "operator/services/reconcile.h"

/* Seconds that a terminating operator has to write its allocations and release the Lease. */
#define IPAM_DRAIN_S 4

struct ipam_controller;
struct kube_recorder;

/* Strings are borrowed. */
struct ipam_controller_spec {
	struct kube_client *client;
	struct kube_recorder *recorder;
	const char *ns;
	enum bgp_backend backend;
	const char *pod_name;          /* owner of the ConfigurationState, or "" */
	const char *lb_class;          /* "" = Services without a class */
	bool (*may_write)(void *user); /* checked before each write */
	void *user;
};

/* Starts the watches. Allocation begins once they have synced. */
struct ipam_controller *ipam_controller_new(const struct ipam_controller_spec *spec);
/* Frees the controller and cancels in-flight requests, which the API server may still apply. */
struct ipam_controller *
ipam_controller_free(struct ipam_controller *ctl); /* Accepts and returns NULL. */
/*
 * Stops allocating and flushes Service status. Calls done() once, possibly synchronously, when
 * those writes have completed. Hold the Lease until then, or the next leader could allocate an IP
 * that an in-flight write assigns.
 */
void ipam_controller_drain(struct ipam_controller *ctl, void (*done)(void *user), void *user);
/* See reconcile_set_extra_errors(). */
void ipam_controller_set_extra_errors(struct ipam_controller *ctl, struct json_object *errors);
/* Returns the error of a list that keeps the allocation from starting (borrowed), or NULL. */
const char *ipam_controller_list_error(const struct ipam_controller *ctl);
/* Updates the reconciler and pool metrics. */
void ipam_controller_sync_metrics(struct ipam_controller *ctl);

#endif
