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
 * Polls in the background and replaces *result, which the caller owns, after each round. Stops if
 * the first successful list has no Pods. Free the poller before the client.
 */
struct vip_poller *vip_poller_new(struct kube_client *client, struct json_object **result);
struct vip_poller *vip_poller_free(struct vip_poller *p); /* Accepts and returns NULL. */
/* Runs the event loop for one round and returns the result, owned by the caller. */
struct json_object *vip_poll_once(struct kube_client *client);

#endif
