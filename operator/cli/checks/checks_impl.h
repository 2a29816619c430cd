/*
 * The individual checks, and the functions with which they report findings.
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

struct doctor {
	const struct doctor_facts *f;
	struct served *served;
	enum check_set set;
	json_object *findings;
	const char *check; /* name of the running check */
	size_t n_bad;
};

/* Adds a finding for the running check. `fix` is the suggested remedy, or NULL. */
void doctor_say(struct doctor *d, enum verdict verdict, const char *fix, const char *fmt, ...)
	__attribute__((format(printf, 4, 5)));
/* Returns the fact. If it is unavailable, adds an "unknown" finding and returns NULL. */
json_object *doctor_need(struct doctor *d, enum doctor_fact fact);

/* checks/installation.c */
void doctor_check_programs(struct doctor *d);
void doctor_check_rollout(struct doctor *d);
void doctor_check_leader(struct doctor *d);
void doctor_check_webhook(struct doctor *d);
void doctor_check_rights(struct doctor *d);
void doctor_check_config(struct doctor *d);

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
