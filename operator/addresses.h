/*
 * The I/O layer of the Service reconciler (services/reconcile.h): runs its watches, sends its
 * writes and emits its Events and logs. Runs only in the leader. BGP peer status
 * (peers/peer_status.h) shares the cache to avoid duplicate watches.
 */
#ifndef OPERATOR_ADDRESSES_H
#define OPERATOR_ADDRESSES_H

#include "operator/services/reconcile.h"

struct addresses;
struct kube_recorder;

/* Strings are borrowed. */
struct addresses_spec {
	struct kube_client *client;
	struct kube_recorder *recorder;
	const char *ns;
	enum bgp_backend backend;
	const char *pod_name; /* owner of the ConfigurationState, or "" */
	struct balancers_options services;
	bool (*may_write)(void *user); /* checked before each write */
	void *user;
};

/* Starts the watches. Allocation begins once they have synced. */
struct addresses *addresses_new(const struct addresses_spec *spec);
/* Cancels in-flight requests; the API server may still apply them. */
struct addresses *addresses_free(struct addresses *a); /* Accepts and returns NULL. */
/*
 * Stops allocating and flushes Service status and the IPs of deleted Services. Calls done() once,
 * possibly synchronously, when those writes have completed.
 */
void addresses_leave(struct addresses *a, void (*done)(void *user), void *user);
/*
 * After addresses_leave(), reports whether all Service writes have completed. Hold the Lease until
 * then, or the next leader could allocate an IP that an in-flight write assigns.
 */
bool addresses_have_left(const struct addresses *a);
/* Updates the reconciler and pool metrics. */
void addresses_sync_metrics(struct addresses *a);

#endif
