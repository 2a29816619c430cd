/*
 * Detects an active MetalLB controller in the operator's namespace. Two allocators would assign
 * duplicate IPs, so the operator then stays on standby: it allocates nothing and does not modify
 * webhooks, CRDs or the gossip Secret.
 */
#ifndef OPERATOR_STAND_BACK_H
#define OPERATOR_STAND_BACK_H

#include "metallb/kube_client.h"
#include "metallb/kube_event.h"

#define STAND_BACK_REASON "MetalLBControllerRunning"

struct stand_back;

struct stand_back_spec {
	struct kube_client *client;
	struct kube_recorder *recorder;
	const char *ns, *pod_name;     /* the pod to emit Events on; "" = no Events */
	void (*on_change)(void *user); /* called with the first result and on every change */
	void *user;
};

/* Polls immediately and then every few seconds. Everything that spec points to is borrowed. */
struct stand_back *stand_back_new(const struct stand_back_spec *spec);
struct stand_back *stand_back_free(struct stand_back *s);
/* Returns false before the first result and while MetalLB's controller is active. */
bool stand_back_may_work(const struct stand_back *s);
/* Returns the standby message (borrowed), which names the active controller, or "". */
const char *stand_back_message(const struct stand_back *s);

#endif
