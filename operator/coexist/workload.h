/*
 * Distinguishes MetalLB's workloads from ours by container image and command, since names, labels
 * and environment can be identical. Used for the operator's standby mode and by `kubectl metallb
 * doctor`. No I/O.
 */
#ifndef OPERATOR_COEXIST_WORKLOAD_H
#define OPERATOR_COEXIST_WORKLOAD_H

#include <stdbool.h>

#include "metallb/clock.h"

struct json_object;

enum workload_kind {
	WORKLOAD_UNRELATED,          /* an unrelated workload */
	WORKLOAD_OUR_OPERATOR,       /* runs /operator with METALLB_* environment variables */
	WORKLOAD_OUR_SPEAKER,        /* runs /speaker with METALLB_NODE_NAME */
	WORKLOAD_METALLB_CONTROLLER, /* recognized by image or environment */
	WORKLOAD_METALLB_SPEAKER,
};

/* Classifies a Deployment, DaemonSet or Pod. *image is the matching image (borrowed), or "". */
enum workload_kind workload_classify(struct json_object *workload, const char **image);

/* Reports whether a PodList contains one of MetalLB's speakers. */
bool pods_include_metallb_speaker(struct json_object *pods);

#define FOREIGN_CONTROLLER_TIMEOUT (60 * USEC_PER_SEC)

/* State kept between polls. Initialize it to zero. */
struct foreign_controller {
	usec_t last_ready; /* when MetalLB's controller was last Ready, or the time of the first
			      poll */
};

/*
 * Returns the name of MetalLB's active controller Deployment, or NULL. A controller is active
 * unless it is scaled to zero or has not been Ready for FOREIGN_CONTROLLER_TIMEOUT. The name is
 * borrowed from `deployments`, the DeploymentList of one namespace.
 */
const char *foreign_controller_active(struct foreign_controller *w, struct json_object *deployments,
				      usec_t now);

#endif
