/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Leader election with a coordination.k8s.io/v1 Lease, compatible with client-go.
 *
 * Leadership expires by the local monotonic clock: kube_lease_is_held() returns false as soon as
 * the renew deadline passes without a renewal. Call kube_lease_is_held() immediately before each
 * leader-only write.
 */
#ifndef METALLB_KUBE_LEASE_H
#define METALLB_KUBE_LEASE_H

#include "metallb/kube_client.h"

struct kube_lease;

#define KUBE_LEASE_DURATION (15 * USEC_PER_SEC)
#define KUBE_LEASE_RENEW    (10 * USEC_PER_SEC)
#define KUBE_LEASE_RETRY    (2 * USEC_PER_SEC)

struct kube_lease_spec {
	const char *ns, *name;
	const char *identity; /* unique to this process: "hostname_uuid" */
	/*
	 * The prefix of the holder identities that earlier instances of this process used. Those
	 * instances have exited, so a Lease that one of them holds is taken over without waiting
	 * for expiry. NULL or "" if unknown.
	 */
	const char *predecessor_prefix;
	/*
	 * A ClusterRole that owns the Lease if this process creates it, or NULL. Without its
	 * permissions, a leader can no longer release the Lease, which would delay its successor.
	 * The Lease is not created while the ClusterRole cannot be read.
	 */
	const char *owner;
	/*
	 * The lease duration, renew deadline and retry period; 0 selects the default. Requires
	 * duration > renew > 1.2 * retry, with duration in whole seconds.
	 */
	usec_t duration, renew, retry;
	bool watch; /* Watch the Lease instead of polling it, and acquire it once it is released. */
	void (*on_started)(void *user); /* leadership acquired */
	void (*on_stopped)(void *user); /* leadership lost; the election continues */
	void (*on_leader)(void *user, const char *identity); /* holder changed; may be NULL */
	void *user;
};

/*
 * Joins the election. Strings are copied. Returns NULL and sets err if the durations or the
 * identity are invalid.
 */
struct kube_lease *kube_lease_new(struct kube_client *c, const struct kube_lease_spec *spec,
				  struct err *err);
/*
 * Leaves the election and clears holderIdentity so that another candidate can take over
 * immediately. A leader gets on_stopped first. `done`, which may be NULL, runs when the release
 * succeeds or fails, or immediately if the Lease is not held. Call kube_lease_free() afterward.
 */
void kube_lease_release(struct kube_lease *l, void (*done)(void *user), void *user);
/* Stops the election and frees `l` without releasing the Lease. Returns NULL. */
struct kube_lease *kube_lease_free(struct kube_lease *l);
/* Reports whether this process is the leader at the monotonic time `now`. */
bool kube_lease_is_held(const struct kube_lease *l, usec_t now);

#endif
