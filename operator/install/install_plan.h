/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Plans the next API request that moves the speaker DaemonSet and related objects toward the state
 * specified by the MetalLB resource. The inputs are the cached objects, monotonic time and the
 * results of earlier steps. No I/O.
 */
#ifndef OPERATOR_INSTALL_PLAN_H
#define OPERATOR_INSTALL_PLAN_H

#include "metallb/keys.h"
#include "metallb/writer.h"
#include "operator/install/render.h"
#include "operator/install/rollout.h"
#include "operator/options/options.h"

#define INSTALL_OBJECTS_MAX 18
#define INSTALL_EXCLUDE     "metallb-excludel2"
#define INSTALL_FRR         "metallb-system:speaker-frr-k8s" /* ClusterRoleBinding */
/* NetworkPolicies */
#define INSTALL_POLICY         "controller"
#define INSTALL_WEBHOOK_POLICY "metallb-webhook-server"
/*
 * Annotation on the operator's Deployment that shows that a MetalLB resource has existed. If the
 * resource is missing and the annotation is set, the operator removes the speakers instead of
 * creating the default resource.
 */
#define INSTALL_INITIALIZED "metallb.io/default-resource"
/* The operator's value for ANNOTATION_WITHDRAW. Any other value comes from a user. */
#define INSTALL_REMOVAL       "operator"
#define INSTALL_WITHDRAW_TIME (20 * USEC_PER_SEC)

/* How long a task may keep sending requests before it is reported as failed. */
#define INSTALL_TASK_DEADLINE (20 * USEC_PER_SEC)

/* The tasks run independently, so that a step that cannot finish delays only its own task. */
enum install_task_id {
	TASK_SPEAKERS, /* the DaemonSet and everything that its pods need */
	TASK_POLICY,
	TASK_WEBHOOK_POLICY,
	TASK_MONITORS,
	TASK_OPERATOR,
	TASK_WEBHOOK_SERVER,
	TASK_CANARY,
	TASK_COUNT,
};

struct install_plan;

struct install_task {
	void (*on_response)(struct install_plan *p, const struct kube_result *result, usec_t now);
	const struct kube_resource *resource; /* with `name`, the target of the last step */
	const char *name;
	usec_t deadline;    /* when the task must have finished; 0 if it has no step to run */
	int64_t generation; /* of the MetalLB resource when the task finished; 0 if unfinished */
};

/* A watched object. */
struct install_object {
	const struct kube_resource *resource;
	const char *name;
	enum install_task_id task;
	bool synced;              /* The informer has synced. */
	struct json_object *live; /* NULL if the object does not exist */
	/*
	 * What the API server made of the last write; see fingerprint(). `was_replaced` means that
	 * the write also removed extra entries, so any that remain come from an admission policy.
	 */
	uint64_t written;
	bool was_replaced;
};

struct install_plan {
	/* Inputs, refreshed by the caller before each step. Borrowed. */
	const char *ns, *version; /* the operator's namespace and version */
	const struct operator_options *options;
	const struct metallb *metallb; /* NULL if the resource does not exist */
	struct install_object objects[INSTALL_OBJECTS_MAX];
	size_t n_objects;
	const struct speaker_pod *const *pods;
	size_t n_pods;
	struct rollout rollout;
	bool stalled; /* The rollout has exceeded its progress deadline. */
	/*
	 * The CRD installation has finished or failed. Rendered objects are applied only afterward.
	 */
	bool crds_attempted;

	/* Outputs for the resource's status. */
	char *invalid; /* the validation error, or NULL */
	char *image;   /* the desired speaker image; NULL until the operator's pod is fetched */

	/* State carried between steps. */
	char *pull_secrets;
	char *own_image;         /* image of the operator's pod; NULL if unknown */
	uint64_t webhook_images; /* a hash of the last requested and the resulting image */
	struct install_task tasks[TASK_COUNT];
	struct install_task *task; /* the task that is planning a step or handling a response */
	char *uid;                 /* UID of the obsolete monitor to delete, or NULL */
	size_t n_monitors_checked; /* number of `monitor_objects` entries processed */
	usec_t withdraw_at;        /* when speaker removal began, or 0 */
	usec_t poll_at;            /* when to poll again for remaining announcements */
	/* number of Service status kinds (L2, BGP) with no objects left */
	size_t n_kinds_withdrawn;
};

void install_plan_fini(struct install_plan *p);
/* Registers a watched object, up to INSTALL_OBJECTS_MAX. name is borrowed. */
struct install_object *install_plan_add(struct install_plan *p,
					const struct kube_resource *resource, const char *name);
/*
 * Stores the task's next API request in `step` and returns true. Also returns true, but stores no
 * request, if the task is waiting. Returns false if there is nothing to do.
 */
bool install_plan_next(struct install_plan *p, enum install_task_id task, usec_t now,
		       struct write_request *step);
/*
 * Repeats admission validation, because the resource may have been written without the webhook or
 * admitted by a later version. Returns the errors, which the caller frees, or NULL.
 */
char *install_validate(const struct metallb *m, const struct operator_options *options);
/* Handles the response to the last step. */
void install_plan_done(struct install_plan *p, enum install_task_id task,
		       const struct kube_result *result, usec_t now);
/* Returns the cached resourceVersion of the last step's target; see writer_spec.version. */
const char *install_plan_version(struct install_plan *p, enum install_task_id task);
/* Reports whether the task has applied the current spec of p->metallb, which must not be NULL. */
bool install_task_is_finished(const struct install_plan *p, enum install_task_id task);

/* Returns a static error message if an RBAC object that speakers need is missing, else NULL. */
const char *install_missing_rbac(struct install_plan *p);
/* Returns a cached object (borrowed), or NULL if it does not exist. */
struct json_object *install_live(struct install_plan *p, const struct kube_resource *resource,
				 const char *name);
/* Returns the image (borrowed) of a container in a workload's pod template, or "". */
const char *install_image_of(struct json_object *workload, const char *container);

/*
 * Internal to install_*.c. The functions that take `step` return true if they stored an API request
 * in `step` or if the installation must wait.
 */

/*
 * Sets the verb and target object of the API request `step` and returns true. `log_message`
 * describes the request in the log and may be NULL.
 */
bool install_step(struct install_plan *p, struct write_request *step, enum write_verb verb,
		  const struct kube_resource *resource, const char *name, const char *log_message);
/* Sets an annotation, or removes it if value is NULL. Skips a missing or up-to-date object. */
bool install_annotate(struct install_plan *p, struct write_request *step,
		      const struct kube_resource *resource, const char *name, const char *key,
		      const char *value);
/* Reports whether the object belongs to the administrator, and must not be changed or deleted. */
bool install_is_unmanaged(const struct install_object *o);
/* Deletes a watched object if the operator has created it. */
bool install_delete(struct install_plan *p, struct write_request *step,
		    const struct install_object *o);
/*
 * Grants or revokes the speakers' RBAC permission to write FRRConfigurations. `wanted` is the
 * desired DaemonSet or NULL.
 */
bool install_reconcile_frr(struct install_plan *p, struct write_request *step,
			   struct json_object *wanted);

/*
 * Handles a missing MetalLB resource: creates the default on first install, else removes speakers.
 */
bool install_handle_missing_resource(struct install_plan *p, usec_t now,
				     struct write_request *step);
/* Reports whether the missing MetalLB resource has existed, and its speakers have been deleted. */
bool install_is_removed(struct install_plan *p);
/* Deletes the current task's objects that the operator has created and that are not in `wanted`. */
bool install_prune(struct install_plan *p, struct write_request *step,
		   const struct rendered_objects *wanted);
/* Deletes Prometheus monitoring objects that the current settings no longer enable. */
bool install_prune_monitors(struct install_plan *p, struct write_request *step);

#endif
