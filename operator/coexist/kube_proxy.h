/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks and edits kube-proxy's strictARP setting. In IPVS mode, every node binds every VIP to an
 * interface and, without strictARP, replies to ARP requests for it, which breaks layer 2 mode. The
 * operator reports this in an Event, and `kubectl metallb doctor` can fix it. No I/O.
 */
#ifndef OPERATOR_KUBE_PROXY_H
#define OPERATOR_KUBE_PROXY_H

#include "metallb/buf.h"
#include "metallb/err.h"

struct json_object;

#define KUBE_PROXY_NS     "kube-system"
#define KUBE_PROXY_CONFIG "kube-proxy" /* the ConfigMap that kubeadm creates */

#define KUBE_PROXY_RESTART "kubectl -n kube-system rollout restart daemonset kube-proxy"

enum kube_proxy_arp {
	KUBE_PROXY_OK,            /* not IPVS, or strictARP is set */
	KUBE_PROXY_NO_STRICT_ARP, /* IPVS without strictARP */
	KUBE_PROXY_UNKNOWN        /* no parsable KubeProxyConfiguration */
};

/*
 * Checks the ConfigMap and appends the configured mode to `mode`. An empty mode selects the default
 * of kube-proxy's version, which is never IPVS.
 */
enum kube_proxy_arp kube_proxy_check(struct json_object *configmap, struct buf *mode);
/* Appends the ConfigMap's clusterCIDR, a comma-separated list of the cluster's pod ranges. */
void kube_proxy_cluster_cidr(struct json_object *configmap, struct buf *out);
/*
 * Sets `text` to kube-proxy's configuration with strictARP enabled, preserving formatting and
 * comments. Sets *key (borrowed) to the ConfigMap key that holds the configuration. Returns false
 * with err if the configuration is missing or cannot be edited safely.
 */
bool kube_proxy_set_strict_arp(struct json_object *configmap, const char **key, struct buf *text,
			       struct err *err);

#endif
