/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Renders the speaker DaemonSet and related objects from the MetalLB resource and the operator's
 * options, and compares them with the live objects. No I/O.
 */
#ifndef OPERATOR_RENDER_H
#define OPERATOR_RENDER_H

#include "metallb/api.h"
#include "metallb/buf.h"
#include "metallb/keys.h"
#include "metallb/kube.h"

#define RENDER_OBJECTS_MAX 8
#define RENDER_NAME        "metallb"        /* the required name of the MetalLB resource */
#define RENDER_SPEAKER     "speaker"        /* name of the speaker DaemonSet and its container */
#define RENDER_CANARY      "canary"         /* name of the canary's objects and container */
#define RENDER_CONTAINER   "controller"     /* the operator's container */
#define RENDER_WEBHOOKS    "webhook-server" /* the container of dedicated webhook pods */

/* Label selector for the speaker DaemonSet and its pods. */
#define RENDER_SELECTOR "app=metallb,component=speaker"

/*
 * Annotation on applied objects: a checksum of the desired state, so that the removal of a field is
 * also detected as a change.
 */
#define RENDER_CHECKSUM "metallb.io/applied-checksum"
/* Annotation set by users: "true" stops the operator from modifying the object. */
#define RENDER_UNMANAGED "metallb.io/unmanaged"
/*
 * Annotation on speaker pods: a checksum of the list of excluded interfaces, so that changing the
 * list restarts the pods.
 */
#define RENDER_EXCLUDE "metallb.io/exclude-interfaces"
#define RENDER_VERSION "metallb.io/version"
/* Annotation on the DaemonSets: the requested image, which an admission policy may rewrite. */
#define RENDER_IMAGE "metallb.io/applied-image"
/* Annotation on the operator's Deployments: the original values of overridden fields, as JSON. */
#define RENDER_ORIGINAL_VALUES "metallb.io/original-values"
/* Annotation on the operator's Deployments: the generation that resulted from the last apply. */
#define RENDER_GENERATION "metallb.io/applied-generation"

extern const struct kube_resource render_pod_monitors, render_service_monitors;

enum render_monitors { MONITORS_NONE, MONITORS_POD, MONITORS_SERVICE };

/* Inputs other than the MetalLB resource. Everything is borrowed; strings are never NULL. */
struct render_env {
	const char *ns, *version;
	const char *image;        /* the speaker image */
	const char *account;      /* the speakers' ServiceAccount */
	const char *pull_secrets; /* JSON list, or "" */
	const char *ml_secret;    /* name of the gossip Secret; "" = the manifest's default */
	/* The operator's flags, used as defaults for fields that the resource does not set. */
	const char *log_level, *lb_class, *backend, *frrk8s_namespace;
	const char *tls_min_version, *tls_cipher_suites, *tls_curves;
	int64_t metrics_port, health_port, ml_port;
	bool network_policy;
	bool webhook_pods; /* Webhooks run in a separate Deployment. */
	enum render_monitors monitors;
};

struct render_object {
	const struct kube_resource *resource;
	const char *name; /* borrowed from json */
	struct json_object *json;
	char checksum[24];
};

struct rendered_objects {
	struct render_object items[RENDER_OBJECTS_MAX]; /* in creation order */
	size_t n;
};

/* Returns spec.logLevel, or `fallback` if the field is unset or m is NULL. */
const char *render_log_level(const struct metallb *m, const char *fallback);
/* Returns spec.loadBalancerClass, or `fallback` if the field is unset or m is NULL. */
const char *render_lb_class(const struct metallb *m, const char *fallback);
/* Returns spec.bgpBackend, or `fallback` if the field is unset or m is NULL. */
const char *render_backend(const struct metallb *m, const char *fallback);

/* Renders all objects but the canary's, with the DaemonSet last. Free with rendered_fini(). */
void render_installation(const struct metallb *m, const struct render_env *env,
			 struct rendered_objects *out);
/* Renders the canary's objects, or none if nodeChecks is disabled. Free with rendered_fini(). */
void render_canary(const struct metallb *m, const struct render_env *env,
		   struct rendered_objects *out);
/*
 * Renders the webhook server's NetworkPolicy with the egress rules of the live policy `source`
 * (borrowed), which also becomes its owner. Free with rendered_fini().
 */
void render_webhook_policy(struct json_object *source, const char *ns,
			   struct rendered_objects *out);
void rendered_fini(struct rendered_objects *r);

/* One of the operator's own Deployments. */
struct render_deployment {
	const char *ns, *name, *container;
	/* Operator settings that the admission webhook needs; "" if unset. */
	const char *backend, *frrk8s_namespace;
};

/*
 * Returns the Deployment's overrides for server-side apply, owned by the caller. m may be NULL.
 * Returns NULL if there are no overrides to apply and none to remove from `live`.
 */
struct json_object *render_deployment(const struct metallb *m, const struct render_deployment *d,
				      struct json_object *live);
/*
 * Appends a JSON patch that restores the fields that m no longer overrides. Returns false if there
 * are none; the appended text must then be discarded.
 */
bool render_restore_patch(const struct metallb *m, const struct render_deployment *d,
			  struct json_object *live, struct buf *out);
/* Appends a JSON patch that sets the image of a container. `live` must have that container. */
void render_image_patch(struct json_object *live, const char *container, const char *image,
			struct buf *out);

/*
 * Parses a file of operator/install/manifests. The caller owns the result; NULL if there is none.
 */
struct json_object *render_manifest(const char *file);

/* Appends the default MetalLB resource, which has an empty spec. */
void render_default(const char *ns, struct buf *out);

/*
 * Serializes o without escaping "/", because the API server may parse the text as YAML. The result
 * is borrowed from o.
 */
const char *render_text(struct json_object *o);

/* Reports whether `live`, which may be NULL, has every field of the desired object. */
bool render_is_applied(const struct render_object *desired, struct json_object *live);
/* Reports whether `live` has extra entries, which server-side apply does not remove. */
bool render_has_additions(const struct render_object *desired, struct json_object *live);
/* Appends a JSON patch that reverts additions by replacing the pod spec, or a Service's ports. */
void render_replace(const struct render_object *desired, struct json_object *live, struct buf *out);
/* Reports whether the RENDER_UNMANAGED annotation is "true". */
bool render_is_unmanaged(struct json_object *live);
/* Returns metadata.annotations[key] (borrowed), or "" if it is absent. */
const char *render_annotation(struct json_object *o, const char *key);
/* Returns the borrowed spec.template.spec of a Deployment or DaemonSet, or NULL. */
struct json_object *render_pod_spec(struct json_object *workload);

#endif
