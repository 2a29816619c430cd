/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lists the RBAC permissions that config/rbac grants, for SubjectAccessReviews. No I/O.
 */
#ifndef CLI_MODEL_PERMISSIONS_H
#define CLI_MODEL_PERMISSIONS_H

#include "metallb/err.h"
#include "metallb/json.h"

/*
 * Maps object names in config/rbac to the installed names, which Helm may change:
 * {"secrets/memberlist": "metallb-memberlist", ...}. Takes the operator's Deployment and the
 * speaker DaemonSet, and returns NULL if the Deployment is NULL. The caller owns the result.
 */
struct json_object *permissions_name_map(struct json_object *deployment,
					 struct json_object *daemonset);
/*
 * Expands RBAC manifests into [{account, verb, group, resource, subresource, name, namespace}],
 * owned by the caller. An empty namespace means cluster-wide. `names` comes from
 * permissions_name_map(). Returns NULL and sets `err` if the YAML is invalid.
 */
struct json_object *permissions_from_rbac(const char *yaml, const char *ns,
					  struct json_object *names, struct err *err);
/*
 * Returns, in the same format and with "ofMetalLB": true, permissions without which MetalLB's
 * speakers in the PodList cannot finish starting. The caller owns the result.
 */
struct json_object *permissions_of_metallb_speakers(struct json_object *pods, const char *ns);

#endif
