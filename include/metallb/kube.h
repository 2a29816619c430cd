/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Resource definitions and object references for the Kubernetes API client. See also:
 *
 *   kube_config.h    server address and credentials
 *   kube_client.h    get, list, create, update, patch, delete
 *   kube_informer.h  lists and watches one kind into a store (kube_store.h)
 *   kube_queue.h     work queue
 *   writer.h         API writer that reconciles objects
 *   kube_event.h     Event recorder
 *   kube_lease.h     leader election
 */
#ifndef METALLB_KUBE_H
#define METALLB_KUBE_H

#include <stddef.h>

#include "metallb/buf.h"
#include "metallb/json.h"

struct kube_resource {
	const char *group; /* "" for the core group */
	const char *version;
	const char *plural; /* "services" */
	const char *kind;   /* "Service" */
	bool namespaced;
};

extern const struct kube_resource kube_namespaces, kube_nodes, kube_pods, kube_services,
	kube_secrets, kube_configmaps, kube_serviceaccounts, kube_events, kube_endpointslices,
	kube_endpointslices_v1beta1, kube_leases, kube_deployments, kube_daemonsets, kube_crds,
	kube_networkpolicies, kube_validating_webhooks, kube_clusterroles, kube_clusterrolebindings,
	kube_admission_policy_bindings;
extern const struct kube_resource kube_ipaddresspools, kube_l2advertisements,
	kube_bgpadvertisements, kube_bgppeers, kube_bfdprofiles, kube_communities,
	kube_servicel2statuses, kube_servicebgpstatuses, kube_configurationstates, kube_bgpsessions,
	kube_metallbs;

/* Names one object (or, with name NULL, a collection). Strings are borrowed. */
struct kube_ref {
	const struct kube_resource *resource;
	const char *ns; /* NULL: cluster-scoped, or all namespaces */
	const char *name;
	const char *subresource; /* "status" or NULL */
};

/* Appends the apiVersion, such as "v1" or "metallb.io/v1beta1". */
void kube_api_version(const struct kube_resource *resource, struct buf *out);
/* Appends the percent-encoded path, such as "/api/v1/namespaces/NS/services/NAME/status". */
void kube_path(const struct kube_ref *ref, struct buf *out);
/* Appends a percent-encoded query parameter, preceded by '?' or '&' as needed. */
void kube_path_query(struct buf *out, const char *name, const char *value);

/*
 * Returns an object's cache key: "namespace/name", or "name" for a cluster-scoped object. The
 * caller frees the key.
 */
char *kube_key(const char *ns, const char *name);
/* Splits a key in place. *ns is "" if the key has no namespace. */
void kube_key_split(char *key, const char **ns, const char **name);

/* Sets the ownerReferences in `metadata` to one object. */
void kube_set_owner(struct json_object *metadata, const struct kube_resource *resource,
		    const char *name, const char *uid);

#endif
