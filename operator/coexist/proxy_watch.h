/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Warns when kube-proxy runs in IPVS mode without strictARP, which breaks layer 2 mode.
 */
#ifndef OPERATOR_PROXY_WATCH_H
#define OPERATOR_PROXY_WATCH_H

#include "metallb/kube_client.h"
#include "metallb/kube_event.h"

#define PROXY_WATCH_REASON "KubeProxyStrictARP"
extern const char proxy_watch_warning[]; /* the warning message, including the fix */

struct proxy_watch;

struct proxy_watch_spec {
	struct kube_client *client;
	struct kube_recorder *recorder;
	const char *ns, *pod_name;     /* the pod to emit Events on; "" = no Events */
	void (*on_change)(void *user); /* called when proxy_watch_has_conflict() changes */
	void *user;
};

/* Starts the watch. Everything that spec points to is borrowed. */
struct proxy_watch *proxy_watch_new(const struct proxy_watch_spec *spec);
/* Reports whether kube-proxy is configured for IPVS without strictARP. */
bool proxy_watch_has_conflict(const struct proxy_watch *w);
struct proxy_watch *proxy_watch_free(struct proxy_watch *w);

#endif
