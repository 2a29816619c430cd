/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads /status from each static speaker, through the API server's proxy to its mirror Pod:
 *
 *   {error, reports: [{node, reserved, status | error}]}
 *
 * "reserved" is the Pod's CONTROL_PLANE_ANNOTATION. The outer "error" means that listing the Pods
 * failed. A user who may not list Pods in kube-system gets neither reports nor an error, because
 * most clusters have no control plane VIP.
 */
#ifndef CLI_VIP_POLLER_H
#define CLI_VIP_POLLER_H

#include "metallb/kube_client.h"

struct vip_poller;

/*
 * Polls the control plane VIP Pods in the background. Replaces *result, which the caller owns,
 * after each polling round. Stops polling if the first successful list request finds no such Pods.
 * Free the poller before the client.
 */
struct vip_poller *vip_poller_new(struct kube_client *client, struct json_object **result);

/* Cancels pending requests and frees the poller, which may be NULL. Returns NULL. */
struct vip_poller *vip_poller_free(struct vip_poller *p);
/* Polls each control plane VIP Pod once, blocking until done. The caller owns the result. */
struct json_object *vip_poll_once(struct kube_client *client);

#endif
