/*
 * Distinguishes MetalLB's workloads from ours by container image and command, since names, labels
 * and environment can be identical. Used for the operator's standby mode and by `kubectl metallb
 * doctor`. No I/O.
 */
#ifndef OPERATOR_RIVAL_H
#define OPERATOR_RIVAL_H

#include <stdbool.h>

#include "metallb/clock.h"

struct json_object;

enum rival_kind {
	RIVAL_NONE,               /* an unrelated workload */
	RIVAL_OUR_OPERATOR,       /* runs /operator with METALLB_* environment variables */
	RIVAL_OUR_SPEAKER,        /* runs /speaker with METALLB_NODE_NAME */
	RIVAL_METALLB_CONTROLLER, /* recognized by image or environment */
	RIVAL_METALLB_SPEAKER,
};

/* Classifies a Deployment, DaemonSet or Pod. *image is the matching image (borrowed), or "". */
enum rival_kind rival_of(struct json_object *workload, const char **image);

/* Reports whether a PodList contains one of MetalLB's speakers. */
bool rival_has_speaker(struct json_object *pods);

#define RIVAL_PATIENCE (60 * USEC_PER_SEC)

/* State kept between polls. Initialize it to zero. */
struct rival_watch {
	usec_t seen; /* when MetalLB's controller was last Ready, or the time of the first poll */
};

/*
 * Returns the name of MetalLB's active controller Deployment, or NULL. A controller is active
 * unless it is scaled to zero or has not been Ready for RIVAL_PATIENCE. The name is borrowed from
 * `deployments`, the DeploymentList of one namespace.
 */
const char *rival_in_charge(struct rival_watch *w, struct json_object *deployments, usec_t now);

#endif
