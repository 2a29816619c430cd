/*
 * Internal helpers for the checks in doctor_*.c. Returned strings and JSON values are borrowed from
 * the facts unless noted otherwise.
 */
#ifndef CLI_CHECKS_CHECKS_IMPL_H
#define CLI_CHECKS_CHECKS_IMPL_H

#include <json-c/json.h>
#include <stddef.h>

#include "metallb/buf.h"
#include "operator/cli/checks/checks.h"

/* Advice must work without a source checkout. */
#define FIX_INSTALL "apply metallb-c.yaml from the release, or run helm upgrade --install"
#define FIX_CRDS    "apply metallb-c-crds.yaml from the release"
#define FIX_POOL    "create an IPAddressPool; see kubectl explain ipaddresspool.spec"
#define FIX_MIGRATE "finish the migration by deleting MetalLB's controller and speakers"

enum verdict { OK, BAD, WARN, NOTE, UNKNOWN };

struct served;

struct doctor {
	const struct doctor_facts *f;
	struct served *served; /* the Services and how they are announced */
	json_object *findings;
	const char *check; /* name of the running check */
	size_t n_bad;
};

/* Adds a finding for the running check. `fix` is the suggested remedy, or NULL. */
void doctor_say(struct doctor *d, enum verdict verdict, const char *fix, const char *fmt, ...)
	__attribute__((format(printf, 4, 5)));
/* Returns the fact. If it is unavailable, adds an "unknown" finding and returns NULL. */
json_object *doctor_need(struct doctor *d, enum doctor_fact fact);

/* List accessors. `list` is a JSON array or an object with "items". */
size_t doctor_count(json_object *list);
json_object *doctor_item(json_object *list, size_t i);
json_object *doctor_find(json_object *list, const char *name); /* NULL if absent */
/* Return o.outer.inner, or "" and 0 if it is absent: doctor_text(o, "status", "phase"). */
const char *doctor_text(json_object *o, const char *outer, const char *inner);
int64_t doctor_int(json_object *o, const char *outer, const char *inner);
/* Returns whether a status condition of the object, such as "Ready", is True. */
bool doctor_is_true(json_object *o, const char *condition);
bool doctor_node_is_ready(json_object *nodes, const char *name);
/*
 * Returns our operator (FACT_DEPLOYMENTS) or speaker (FACT_DAEMONSETS) workload and sets *image.
 * Returns NULL if not found.
 */
json_object *doctor_find_ours(const struct doctor *d, enum doctor_fact fact, const char **image);
/* Returns whether `o` is the standalone webhook server's Deployment or one of its pods. */
bool doctor_is_webhook_server(const struct doctor_facts *f, json_object *o);
/* Returns the component label of a pod or of a workload's pod template, or "". */
const char *doctor_component(json_object *o);
bool doctor_is_speaker(json_object *pod);
/* Returns the name of the pod that holds the operator's Lease, or "". The caller frees it. */
char *doctor_leader(const struct doctor *d);
/*
 * Returns a flag of our operator (FACT_DEPLOYMENTS) or speaker (FACT_DAEMONSETS): VALUE for
 * --NAME=VALUE, "true" for --NAME, and "" if absent. Before a migration, uses MetalLB's workload.
 */
const char *doctor_arg(const struct doctor *d, enum doctor_fact fact, const char *name);
/* Like doctor_arg(), for any Deployment or DaemonSet, which may be NULL. */
const char *doctor_workload_arg(json_object *o, const char *name);
/* Returns MetalLB's controller (FACT_DEPLOYMENTS) or speaker (FACT_DAEMONSETS) in our namespace, or
 * NULL. */
json_object *doctor_find_metallb(const struct doctor *d, enum doctor_fact fact);
bool doctor_has_metallb(const struct doctor *d);
/* Returns the loadBalancerClass that we serve; "" means Services without a class. */
const char *doctor_class(const struct doctor *d);

/*
 * Returns why the API server rejects the pods of a workload (borrowed) and appends advice to `fix`.
 * Returns NULL if the workload is NULL or has no FailedCreate event since its newest pod.
 */
const char *doctor_create_failure(const struct doctor *d, json_object *workload, struct buf *fix);

/* Runs one check of doctor_check() by name. Requires d->served. */
void doctor_run(struct doctor *d, const char *check);

/* checks/crds.c */
void doctor_check_crds(struct doctor *d);

/* checks/nodes.c */
void doctor_check_node_health(struct doctor *d);
void doctor_check_ports(struct doctor *d);
void doctor_check_rp_filter(struct doctor *d);

/* checks/services.c */
void doctor_check_sessions(struct doctor *d);
void doctor_check_announced(struct doctor *d);
void doctor_check_services(struct doctor *d);

/* checks/environment.c */
void doctor_check_kube_proxy(struct doctor *d);
void doctor_check_metallb(struct doctor *d);
void doctor_check_others(struct doctor *d);
void doctor_check_shares(struct doctor *d);
void doctor_check_nodes(struct doctor *d);
void doctor_check_clocks(struct doctor *d);

#endif
