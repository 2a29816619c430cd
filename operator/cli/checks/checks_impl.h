/*
 * The individual checks, and the functions with which they report findings.
 */
#ifndef CLI_CHECKS_CHECKS_IMPL_H
#define CLI_CHECKS_CHECKS_IMPL_H

#include <json-c/json.h>
#include <stddef.h>

#include "metallb/buf.h"
#include "operator/cli/checks/checks.h"

/* Suggested fixes. They must work for users who have no source checkout. */
#define FIX_INSTALL "apply metallb-c.yaml from the release, or run helm upgrade --install"
#define FIX_CRDS    "apply metallb-c-crds.yaml from the release"
#define FIX_POOL    "create an IPAddressPool; see kubectl explain ipaddresspool.spec"
#define FIX_MIGRATE "finish the migration by deleting MetalLB's controller and speakers"

enum result { OK, BAD, WARN, NOTE, UNKNOWN };

struct checker {
	const struct facts *f;
	struct cluster *cluster;
	enum check_set set;
	json_object *findings;
	const char *check; /* name of the running check */
	size_t n_bad;
};

/* Adds a finding for the running check. `fix` is the suggested remedy, or NULL. */
void check_report(struct checker *d, enum result result, const char *fix, const char *fmt, ...)
	__attribute__((format(printf, 4, 5)));
/*
 * Returns the API object or list that `fact` identifies. If it is unavailable, adds an "unknown"
 * finding and returns NULL.
 */
json_object *check_require(struct checker *d, enum fact fact);

/* checks/installation.c */
void check_workloads(struct checker *d);
void check_rollout(struct checker *d);
void check_leader(struct checker *d);
void check_webhook(struct checker *d);
void check_rbac(struct checker *d);

/* checks/control_plane.c */
void check_control_plane(struct checker *d);

/* checks/crds.c */
void check_crds(struct checker *d);

/* checks/nodes.c */
void check_node_health(struct checker *d);
void check_ports(struct checker *d);
void check_rp_filter(struct checker *d);

/* checks/services.c */
void check_config(struct checker *d);
void check_sessions(struct checker *d);
void check_announced(struct checker *d);
void check_services(struct checker *d);

/* checks/environment.c */
void check_kube_proxy(struct checker *d);
void check_metallb(struct checker *d);
void check_other_controllers(struct checker *d);
void check_layer2_balance(struct checker *d);
void check_node_addresses(struct checker *d);
void check_clocks(struct checker *d);

#endif
