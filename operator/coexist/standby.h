/*
 * Detects an active MetalLB controller in the operator's namespace. Two allocators would assign
 * duplicate IPs, so the operator then stays on standby: it allocates nothing and does not modify
 * webhooks, CRDs or the gossip Secret.
 */
#ifndef OPERATOR_COEXIST_STANDBY_H
#define OPERATOR_COEXIST_STANDBY_H

#include "metallb/kube_client.h"
#include "metallb/kube_event.h"

#define STANDBY_REASON "MetalLBControllerRunning"

struct standby;

struct standby_spec {
	struct kube_client *client;
	struct kube_recorder *recorder;
	const char *ns, *pod_name; /* the pod to emit Events on; "" = no Events */
	/* called after the first poll and whenever the standby state changes */
	void (*on_change)(void *user);
	void *user;
};

/*
 * Starts polling for MetalLB's controller, immediately and then every few seconds. Everything that
 * spec points to is borrowed.
 */
struct standby *standby_new(const struct standby_spec *spec);
struct standby *standby_free(struct standby *s);
/*
 * Returns whether the operator may reconcile: false until the first poll has completed, and while
 * MetalLB's controller is active.
 */
bool standby_may_reconcile(const struct standby *s);
/* Returns the standby message (borrowed), which names the active controller, or "". */
const char *standby_message(const struct standby *s);

#endif
