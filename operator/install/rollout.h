/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Evaluates the speaker DaemonSet, its pods and the operator's Deployments to determine whether a
 * rollout is complete, progressing or stalled, and why. Builds the conditions of the MetalLB
 * resource. No I/O.
 */
#ifndef OPERATOR_ROLLOUT_H
#define OPERATOR_ROLLOUT_H

#include "metallb/api.h"
#include "metallb/buf.h"
#include "metallb/kube.h"

/* The cached fields of a speaker pod. */
struct speaker_pod {
	char *node, *name;
	char *not_ready_reason; /* human-readable reason why the pod is not ready, or "" */
	bool ready;
	/*
	 * The pod runs MetalLB's speaker. The DaemonSet's status does not show that, because it
	 * counts the pod as updated while a migration holds the pod back.
	 */
	bool runs_metallb;
};

/*
 * Returns the pod's node (borrowed), or "". For a DaemonSet pod that is not scheduled yet, returns
 * the node in its node affinity.
 */
const char *pod_target_node(struct json_object *pod);
/*
 * Returns the status of the pod's first unready container, or else of its first container, or NULL.
 * An injected sidecar can precede our container.
 */
struct json_object *pod_unready_container(struct json_object *pod);
/* Returns why the pod is not ready, or "" if it is. The caller frees the text. */
char *pod_not_ready_reason(struct json_object *pod);

/* Decodes a pod for an informer. Never fails: a malformed pod counts as not ready. */
void *speaker_pod_decode(struct json_object *pod, struct err *err);
void speaker_pod_free(void *pod);

/* The DaemonSet's status. */
struct rollout {
	bool exists, observed; /* observed: status.observedGeneration is current */
	int64_t desired, updated, ready, available;
};

/* Reports whether the DaemonSet's speakers use frr-k8s as their BGP backend. */
bool daemonset_uses_frrk8s(struct json_object *daemonset);
/* Reads the status of a DaemonSet, which may be NULL. */
void rollout_read(struct json_object *daemonset, struct rollout *out);
/*
 * Reports whether a rollout has begun or advanced since `last`, its state at the last progress. A
 * pod that loses and regains its readiness is no progress.
 */
bool rollout_has_advanced(const struct rollout *last, const struct rollout *r);
/* Reports whether all desired pods are updated, ready and available. */
bool rollout_is_done(const struct rollout *r);

/* Returns whether the Deployment has pods of an earlier revision, or an unprocessed edit. */
bool deployment_is_outdated(struct json_object *deployment);
/* Returns whether all replicas of the Deployment are up to date and Ready. */
bool deployment_is_rolled_out(struct json_object *deployment);
/*
 * Returns whether the Deployment (may be NULL) has yet to complete its latest rollout. A replica
 * that becomes unready afterward, as in a drain, does not count.
 */
bool deployment_is_updating(struct json_object *deployment);
/* Returns whether spec.paused keeps the Deployment from replacing its old pods. */
bool deployment_is_paused(struct json_object *deployment);
/*
 * Returns the condition with which Kubernetes reports that an incomplete rollout cannot create pods
 * or has exceeded its progress deadline, or NULL.
 */
struct json_object *deployment_failure(struct json_object *deployment);

enum install_state { INSTALL_AVAILABLE, INSTALL_PROGRESSING, INSTALL_DEGRADED };

/* The reason of the Available condition if only the canary cannot be installed. */
#define INSTALL_CANARY_FAILED "FailedToSyncCanary"
/* The reason of the Degraded condition after a failed write that RBAC has permitted. */
#define INSTALL_SYNC_FAILED "FailedToSyncMetalLBResources"

struct install_observed {
	const char *wrong_name;     /* the resource's name if it is not "metallb", else NULL */
	const char *invalid;        /* the resource's validation error, or "" */
	const char *failure;        /* why a step cannot finish, or "" */
	bool forbidden;             /* The failed request lacked RBAC permissions. */
	const char *canary_failure; /* why the canary cannot be installed, or NULL */
	struct rollout rollout;
	struct json_object *deployments[2]; /* the operator and the webhook server, or NULL */
	const struct speaker_pod *const *pods;
	size_t n_pods;
	bool stalled;      /* The rollout made no progress within --progress-deadline-seconds. */
	const char *image; /* the deployed speaker image */
	bool frr_missing;  /* The backend is frr-k8s, which is not installed. */
	const char *note;  /* appended to the message without affecting the state, or "" */
};

struct install_status {
	enum install_state state;
	const char *reason; /* for the condition that is True */
	struct buf message;
};

/* Evaluates the state of the installation. The caller frees out->message with buf_fini(). */
void install_evaluate(const struct install_observed *obs, struct install_status *out);

/* Extra conditions that are present, and True, only while their cause persists. */
#define INSTALL_LAYER2_DEGRADED      "Layer2Degraded"
#define INSTALL_KEEP_UNAVAILABLE     "KeepConnectionsUnavailable"
#define INSTALL_SPREAD_UNAVAILABLE   "SpreadConnectionsUnavailable"
#define INSTALL_RETURN_UNAVAILABLE   "ReturnGatewayUnavailable"
#define INSTALL_NO_DATA_PLANE        "DataPlaneUnavailable"
#define INSTALL_EXTRA_CONDITIONS_MAX 5

struct install_extra_conditions {
	struct install_extra_condition {
		const char *type, *reason, *message;
	} items[INSTALL_EXTRA_CONDITIONS_MAX];
	size_t n;
};

/*
 * Appends a status merge patch with the Available, Upgradeable, Progressing and Degraded conditions
 * and the extra conditions. Returns false if the status is up to date. lastTransitionTime is set to
 * `wall` only when a condition's status changes.
 */
bool install_patch(const struct metallb *m, const struct install_status *st,
		   const struct install_extra_conditions *extra_conditions, usec_t wall,
		   struct buf *out);

#endif
