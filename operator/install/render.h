/*
 * The MetalLB resource and the operator's environment to the objects that run the system. Pure.
 */
#ifndef OPERATOR_RENDER_H
#define OPERATOR_RENDER_H

#include "metallb/api.h"
#include "metallb/buf.h"
#include "metallb/kube.h"

#define RENDER_OBJECTS_MAX 8
#define RENDER_NAME        "metallb"          /* of the one MetalLB resource that counts */
#define RENDER_SPEAKER     "speaker"          /* the DaemonSet and its container */
#define RENDER_CONTAINER   "controller"       /* of the operator's own pods */
#define RENDER_WEBHOOKS    "webhook-server"   /* and of those that serve webhooks alone */
#define RENDER_MANAGER     "metallb-operator" /* field manager of server-side apply */

#define RENDER_SELECTOR "app=metallb,component=speaker" /* the DaemonSet and its pods */

/* On what we apply: the sum of what was asked for, so that a field that is not asked for any more
 * is seen to be a difference. */
#define RENDER_SUM "metallb.io/applied"
/* On any object of ours, set by a person: "true" = leave it alone. */
#define RENDER_UNMANAGED "metallb.io/unmanaged"
/* On the speakers' pods: another one when they are to read another list of interfaces. */
#define RENDER_EXCLUDE "metallb.io/exclude-interfaces"
/* On the speakers' DaemonSet: as spec.dataPlane.enabled. */
#define RENDER_DATA_PLANE "metallb.io/data-plane"
#define RENDER_VERSION    "metallb.io/version"
/* On our own Deployments: JSON of what the MetalLB resource's overrides have replaced. */
#define RENDER_REPLACED "metallb.io/replaced"

extern const struct kube_resource render_pod_monitors, render_service_monitors;

enum render_monitors { MONITORS_NONE, MONITORS_POD, MONITORS_SERVICE };

/* What the resource does not say. Everything is borrowed; texts are never NULL. */
struct render_env {
	const char *ns, *version;
	const char *image;        /* of the speaker */
	const char *account;      /* that it runs under */
	const char *pull_secrets; /* JSON list, or "" */
	const char *ml_secret;    /* with the gossip key; "" = no gossip key */
	/* Our own flags, which hold where the resource is silent. */
	const char *log_level, *lb_class, *backend, *frrk8s_namespace;
	const char *tls_min_version, *tls_cipher_suites, *tls_curves;
	int64_t metrics_port, health_port, ml_port;
	bool network_policy;
	bool webhook_pods; /* webhooks have pods of their own */
	enum render_monitors monitors;
	/* The Helm chart's ConfigMap, if render_chart() accepted it; otherwise NULL. */
	struct json_object *chart;
};

struct render_object {
	const struct kube_resource *resource;
	const char *name; /* borrowed from json */
	struct json_object *json;
	char sum[24];
};

struct rendered {
	struct render_object items[RENDER_OBJECTS_MAX]; /* in the order of their making */
	size_t n;
};

/* The effective texts: the resource's, else the environment's. m may be NULL. */
const char *render_log_level(const struct metallb *m, const char *own);
const char *render_lb_class(const struct metallb *m, const char *own);
const char *render_backend(const struct metallb *m, const char *own);

/* The DaemonSet is the last. */
void render_installation(const struct metallb *m, const struct render_env *env,
			 struct rendered *out);
void rendered_fini(struct rendered *r);
const struct render_object *rendered_find(const struct rendered *r,
					  const struct kube_resource *resource, const char *name);

/* One of the operator's own Deployments. */
struct render_deployment {
	const char *ns, *name, *container;
	/* What admission has to know of the operator's environment. "": not set. */
	const char *backend, *frrk8s_namespace;
};

/*
 * What the resource (or NULL) says of its pods, for server-side apply. NULL: nothing, and nothing
 * of ours is in `live` that would have to go.
 */
struct json_object *render_deployment(const struct metallb *m, const struct render_deployment *d,
				      struct json_object *live);
/* A JSON patch that undoes overrides which the resource has no more; false: there are none. */
bool render_give_back(const struct metallb *m, const struct render_deployment *d,
		      struct json_object *live, struct buf *out);
/* Appends a JSON patch that sets the image of a container. `live` must have that container. */
void render_image_patch(struct json_object *live, const char *container, const char *image,
			struct buf *out);

/* The ConfigMap in which a Helm chart hands over the spec of the MetalLB resource, as JSON. */
#define RENDER_CHART     "metallb-settings"
#define RENDER_CHART_KEY "metallb.json"
/* Optional key: a DaemonSet that replaces the built-in one as the base for the resource's fields.
 */
#define RENDER_CHART_SPEAKER "speaker.json"
/* Annotation on the ConfigMap and on that DaemonSet: a checksum of both keys. */
#define RENDER_CHART_SUM "metallb.io/chart-checksum"
/* Returns the resource, owned by the caller, and its sum; NULL if either key is malformed. */
struct json_object *render_chart(struct json_object *map, char sum[24], struct err *err);
/* A merge patch that makes it the owner of a live object; false: it is already. */
bool render_chart_owner(struct json_object *map, struct json_object *live, struct buf *patch);

/* The resource that is made when there is none. */
void render_default(const char *ns, struct buf *out);

/* As text for the API server, which may read it as YAML: "/" stands for itself. Borrowed from o. */
const char *render_text(struct json_object *o);

/* How an object that is there differs from what is wanted. */
enum render_drift {
	DRIFT_NONE,
	DRIFT_FIELDS, /* to be applied */
	DRIFT_MORE,   /* our lists have further entries, which applying does not remove */
};
enum render_drift render_compare(const struct render_object *want, struct json_object *live);
/* A JSON patch that puts the DaemonSet's pods back to what is wanted, whatever was added. */
void render_replace(const struct render_object *want, struct json_object *live, struct buf *out);
/* Is this object to be left alone? */
bool render_is_unmanaged(struct json_object *live);
/* metadata.annotations[key]; "" when absent. */
const char *render_annotation(struct json_object *o, const char *key);

#endif
