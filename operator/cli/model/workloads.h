/*
 * Looks up our workloads and MetalLB's, their flags, and their pod creation failures. Results are
 * borrowed from the facts unless noted otherwise. No I/O.
 */
#ifndef CLI_MODEL_WORKLOADS_H
#define CLI_MODEL_WORKLOADS_H

#include "operator/cli/model/facts.h"

/*
 * Returns our operator (FACT_DEPLOYMENTS) or speaker (FACT_DAEMONSETS) workload, or NULL.
 */
json_object *doctor_find_ours(const struct doctor_facts *f, enum doctor_fact fact);
/* Returns whether `o` is the standalone webhook server's Deployment or one of its pods. */
bool doctor_is_webhook_server(const struct doctor_facts *f, json_object *o);
/* Returns the component label of a pod or of a workload's pod template, or "". */
const char *doctor_component(json_object *o);
bool doctor_is_speaker(json_object *pod);
/* Returns the name of the pod that holds the operator's Lease, or "". The caller frees it. */
char *doctor_leader(const struct doctor_facts *f);
/*
 * Returns a flag of our operator (FACT_DEPLOYMENTS) or speaker (FACT_DAEMONSETS): VALUE for
 * --NAME=VALUE, "true" for --NAME, and "" if absent. Before a migration, uses MetalLB's workload.
 */
const char *doctor_arg(const struct doctor_facts *f, enum doctor_fact fact, const char *name);
/* Like doctor_arg(), for any Deployment or DaemonSet, which may be NULL. */
const char *doctor_workload_arg(json_object *o, const char *name);
/* Returns MetalLB's controller (FACT_DEPLOYMENTS) or speaker (FACT_DAEMONSETS) in our namespace, or
 * NULL. */
json_object *doctor_find_metallb(const struct doctor_facts *f, enum doctor_fact fact);
bool doctor_has_metallb(const struct doctor_facts *f);
/* Returns the loadBalancerClass that we serve; "" means Services without a class. */
const char *doctor_class(const struct doctor_facts *f);

/*
 * Returns why the API server rejects the pods of a workload (borrowed) and appends advice to `fix`.
 * Returns NULL if the workload is NULL or has no FailedCreate event since its newest pod.
 */
const char *doctor_create_failure(const struct doctor_facts *f, json_object *workload,
				  struct buf *fix);

/* Returns the containers of a Deployment or DaemonSet, or NULL. */
json_object *workload_containers(json_object *workload);

#endif
