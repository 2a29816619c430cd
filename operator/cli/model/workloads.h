/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Looks up our workloads and MetalLB's, their flags, and their pod creation failures. Results are
 * borrowed from the facts unless noted otherwise. No I/O.
 */
#ifndef CLI_MODEL_WORKLOADS_H
#define CLI_MODEL_WORKLOADS_H

#include "operator/cli/model/facts.h"
#include "operator/cli/output/fix.h"
#include "operator/coexist/workload.h"

/*
 * The administrator sets this annotation of the operator's Deployment to "true" to declare that no
 * speakers run on purpose. Without it, missing speakers are a failure.
 */
#define ANNOTATION_ALLOCATION_ONLY "metallb.io/allocation-only"

/* The longest expected time until a new pod is Ready and has written its status objects. */
#define POD_START_TIME (120 * USEC_PER_SEC)
/* The longest expected time until the node checks pass with a pod that has become Ready. */
#define POD_SETTLE_TIME (30 * USEC_PER_SEC)

/*
 * Returns our operator (FACT_DEPLOYMENTS) or speaker (FACT_DAEMONSETS) workload, or NULL.
 */
json_object *workload_find_ours(const struct facts *f, enum fact fact);
/* Returns whether `o` is the standalone webhook server's Deployment or one of its pods. */
bool workload_is_webhook_server(const struct facts *f, json_object *o);
/* Returns whether `o` is the canary's DaemonSet, or one of its pods. */
bool workload_is_canary(const struct facts *f, json_object *o);
/* Returns whether the Deployment (may be NULL) has ANNOTATION_ALLOCATION_ONLY. */
bool workload_is_allocation_only(json_object *o);
/* Returns the component label of a pod or of a workload's pod template, or "". */
const char *workload_component(json_object *o);

/* Returns whether the container of the pod (may be NULL) runs, but fails its readiness probe. */
bool pod_runs_unready(json_object *pod);
/* Returns whether the pod's container runs, and has done so for less than `time`. */
bool pod_started_within(const struct facts *f, json_object *pod, usec_t time);
/*
 * Returns whether the pod has recently started to run and has not passed its readiness probe yet.
 */
bool pod_is_starting(const struct facts *f, json_object *pod);
/* Returns whether the pod is younger than POD_START_TIME, and its status shows no failure. */
bool pod_starts_normally(const struct facts *f, json_object *pod);
/* Returns whether the pod stops or starts normally, or has done so within POD_SETTLE_TIME. */
bool pod_is_in_transition(const struct facts *f, json_object *pod);
/* Returns whether the pod has the label component=speaker. */
bool pod_is_speaker(json_object *pod);
/*
 * Returns the name of the pod that holds the operator's Lease (may be NULL), or "" if no pod does.
 * The caller frees the string.
 */
char *lease_holder_pod(json_object *lease);
/*
 * Iterates over the flags in a container's "args" or "command". Returns "NAME" or "NAME=VALUE", or
 * NULL at the end. Sets *value to VALUE for --NAME=VALUE and --NAME VALUE, and otherwise to "true".
 */
const char *args_next(json_object *args, size_t *pos, const char **value);
/* Returns the last value of a flag of a workload (may be NULL), or "". */
const char *workload_arg(json_object *o, const char *name);
/* Returns a boolean flag of a workload, or `fallback` if the flag is absent. */
bool workload_flag(json_object *o, const char *name, bool fallback);
/* Returns the literal value of an environment variable of a workload (may be NULL), or "". */
const char *workload_env(json_object *o, const char *name);
/*
 * Returns MetalLB's controller (FACT_DEPLOYMENTS) or speaker (FACT_DAEMONSETS) in our namespace, or
 * NULL.
 */
json_object *workload_find_metallb(const struct facts *f, enum fact fact);

/* Returns the Deployment of the MetalLB Operator in our namespace, or NULL. */
json_object *workload_find_metallb_operator(const struct facts *f);
/* Returns whether the MetalLB Operator has created the workload `o`, which may be NULL. */
bool workload_is_from_operator(json_object *o);

/* Returns our speaker DaemonSet, or else MetalLB's, or NULL. */
json_object *workload_find_speakers(const struct facts *f);
/* Returns the namespace of the frr-k8s that the speakers (may be NULL) use, or NULL if none. */
const char *workload_frr_k8s_namespace(const struct facts *f, json_object *speakers);
/* Returns whether the pod or DaemonSet is frr-k8s. MetalLB's speaker with an FRR sidecar is not. */
bool workload_runs_frr_k8s(json_object *o);
/* Returns the DaemonSet of frr-k8s in any namespace, or NULL. */
json_object *workload_find_frr_k8s(const struct facts *f);
/* Returns the DaemonSet of frr-k8s from the Helm release of `speaker` (may be NULL), or NULL. */
json_object *workload_find_bundled_frr_k8s(const struct facts *f, json_object *speaker);
/* Returns a pod of this kind that runs on the node or is meant for it, or NULL. */
json_object *pod_find_on_node(const struct facts *f, const char *node, enum workload_kind kind);

/* Returns whether upstream MetalLB's controller or speaker is installed in our namespace. */
bool facts_have_metallb(const struct facts *f);
/* Returns whether MetalLB is installed, and neither our operator nor our DaemonSet is. */
bool facts_have_only_metallb(const struct facts *f);
/* Returns the number of MetalLB's speaker pods that run our image. */
size_t facts_count_replaced_speakers(const struct facts *f);
/* Returns the label selector for the speaker pods, which differs in MetalLB's chart. */
const char *facts_speaker_selector(const struct facts *f);

/* Returns whether the object is a DaemonSet whose controller has found no node for it. */
bool daemonset_selects_no_node(json_object *o);

/*
 * Returns why the API server rejects the pods of a workload (borrowed) and appends advice to `fix`.
 * Returns NULL if the workload is NULL or needs no pod, or if neither a dry run nor a FailedCreate
 * event since its newest pod gives a cause. There may be advice even then.
 */
const char *workload_create_failure(const struct facts *f, json_object *workload, struct fix *fix);

/*
 * Returns the newest Warning Event about a pod in the state ContainerCreating, or NULL. The kubelet
 * reports a failure to mount a volume or to create the sandbox only as an Event.
 */
json_object *pod_creation_warning(const struct facts *f, json_object *pod);
/* Returns the pod's PodScheduled condition if the scheduler has found no node for it, or NULL. */
json_object *pod_scheduling_failure(json_object *pod);

/* Returns the containers of a Deployment, DaemonSet or Pod, or NULL. */
json_object *workload_containers(json_object *workload);
/* Returns false if the operator runs with --manage-speakers=false, as it does with Helm. */
bool facts_operator_manages_speakers(const struct facts *f);

#endif
