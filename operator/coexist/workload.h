/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Distinguishes MetalLB's workloads from ours by their containers, since names and labels can be
 * identical. No I/O.
 */
#ifndef OPERATOR_COEXIST_WORKLOAD_H
#define OPERATOR_COEXIST_WORKLOAD_H

struct json_object;

enum workload_kind {
	WORKLOAD_UNRELATED,          /* an unrelated workload */
	WORKLOAD_OUR_OPERATOR,       /* runs /operator with METALLB_* environment variables */
	WORKLOAD_OUR_SPEAKER,        /* runs /speaker with ENV_PASSWORDS_SECRET */
	WORKLOAD_METALLB_CONTROLLER, /* recognized by image or environment */
	WORKLOAD_METALLB_SPEAKER,
};

/* Classifies a Deployment, DaemonSet or Pod. *image is the matching image (borrowed), or "". */
enum workload_kind workload_classify(struct json_object *workload, const char **image);

/* Reports whether a PodList contains one of MetalLB's speakers. */
bool pods_include_metallb_speaker(struct json_object *pods);

/* Like workload_classify(), without the image. */
enum workload_kind workload_kind_of(struct json_object *workload);

#endif
