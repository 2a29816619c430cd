/*
 * What the installation needs next: the one request that brings the speakers, and all that belongs
 * to them, nearer to what the MetalLB resource says, and why. Goes by the objects as the watches
 * show them, the time, and what was done before. Pure.
 */
#ifndef OPERATOR_INSTALL_PLAN_H
#define OPERATOR_INSTALL_PLAN_H

#include "metallb/keep.h"
#include "operator/install/render.h"
#include "operator/install/rollout.h"
#include "operator/options.h"

#define INSTALL_OBJECTS_MAX 16
#define INSTALL_EXCLUDE     "metallb-excludel2"
#define INSTALL_FRR         "metallb-system:speaker-frr-k8s" /* ClusterRoleBinding */
/* On our Deployment: the default resource has been made, or was not needed. Its absence means from
 * then on that the speakers are to go. */
#define INSTALL_MARK "metallb.io/default-resource"
/* On the DaemonSet: take all announcements back. Ours says "operator", a person something else. */
#define INSTALL_WITHDRAW      "metallb.io/withdraw"
#define INSTALL_REMOVAL       "operator"
#define INSTALL_WITHDRAW_TIME (20 * USEC_PER_SEC)

/* One object that is looked after. */
struct install_object {
	const struct kube_resource *resource;
	const char *name;
	bool known;               /* its watch has begun */
	struct json_object *live; /* NULL: it is not there */
	/* Of our last apply, to tell a server's way of writing a value from another value. */
	int64_t generation;
	char sum[24], version[32];
	char in_order[24]; /* the sum of what was wanted when it was last so */
};

struct install_plan {
	/* The world, brought up to date by the caller before each look. Borrowed. */
	const char *ns, *version; /* of this program */
	const struct options *options;
	const struct metallb *metallb; /* NULL: there is no such resource */
	const char *problem;           /* why it cannot be read, or "" */
	struct install_object objects[INSTALL_OBJECTS_MAX];
	size_t n_objects;
	const struct speaker_pod *const *pods;
	size_t n_pods;
	struct rollout rollout;
	bool stalled;      /* the rollout, for too long */
	bool crds_settled; /* nothing is applied before */

	/* For the status of the resource. */
	char *invalid; /* what is wrong with it; NULL: nothing */
	char *blocked; /* why there is no next step, though not all is well; NULL: it is not so */
	char *image;   /* of the speakers that are wanted; NULL until our own pod is known */
	bool rolled_back, rollback_asked;

	/* A change by a person that the step undoes, to be told: NULL: there is none. */
	char *undone;
	const struct install_object *undone_of;

	/* What was done before. */
	char *pull_secrets;
	char *own_image; /* of the operator's pod; NULL if unknown */
	void (*answer)(struct install_plan *p, const struct kube_result *result, usec_t now);
	const struct kube_resource *resource; /* and name: what the last step was about */
	const char *name;
	char *uid;          /* of a leftover that is to be removed; NULL: none was found */
	size_t n_leftovers; /* those that are dealt with */
	usec_t withdraw_at; /* the removal began; 0: it has not */
	usec_t look_at;     /* whether something is still announced */
	size_t n_silent;    /* kinds of status that are all gone */
};

void install_plan_fini(struct install_plan *p);
/* Add an object to look after; name is borrowed. */
struct install_object *install_plan_add(struct install_plan *p,
					const struct kube_resource *resource, const char *name);
/* The next step; false: all is as it should be. true without a request: it has to wait. */
bool install_plan_next(struct install_plan *p, usec_t now, struct keep_step *step);
/* Its answer. */
void install_plan_done(struct install_plan *p, const struct kube_result *result, usec_t now);
/* The version of what the last step was about (keep.h). */
const char *install_plan_version(struct install_plan *p);

/* What has to be applied by a person before speakers can be made; NULL: nothing. */
const char *install_lacks(struct install_plan *p);
/* The object that is there; NULL when there is none. */
struct json_object *install_live(struct install_plan *p, const struct kube_resource *resource,
				 const char *name);
/* The image of a container in a workload's pods; "" when there is none. */
const char *install_image_of(struct json_object *workload, const char *container);

/* ---- between the files install_*.c: begin a step, and return true ---- */

bool install_step(struct install_plan *p, struct keep_step *step, enum keep_verb verb,
		  const struct kube_resource *resource, const char *name, const char *why);
/* Set an annotation of an object that is there, or take it away (NULL); false: it is so. */
bool install_annotate(struct install_plan *p, struct keep_step *step,
		      const struct kube_resource *resource, const char *name, const char *key,
		      const char *value);
/* What the resource (or NULL) says of our own Deployments. */
bool install_settle_deployments(struct install_plan *p, struct keep_step *step);
/* May the speakers write FRRConfigurations? wanted: the DaemonSet that is to be, or NULL. */
bool install_settle_frr(struct install_plan *p, struct keep_step *step, struct json_object *wanted);

/* install_undone.c: what has been changed by hand, and the field of the resource for it. */
void install_undone_format(const struct kube_resource *resource, struct json_object *live,
			   struct json_object *want, struct buf *out);

/* install_chart.c: the MetalLB resource as a Helm chart wants it, and who owns the speakers then.
 */
bool install_settle_chart(struct install_plan *p, struct keep_step *step);
bool install_settle_owner(struct install_plan *p, struct keep_step *step);

/* install_cleanup.c: the resource is not there. */
bool install_absent(struct install_plan *p, usec_t now, struct keep_step *step);
/* Deletes monitors that the current settings no longer ask for. */
bool install_drop_leftovers(struct install_plan *p, struct keep_step *step);

#endif
