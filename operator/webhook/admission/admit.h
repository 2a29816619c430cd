/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Admission control: decides whether an object may be created, updated or deleted, given the other
 * objects in the cluster. The configuration rules come from config_build(). No I/O.
 */
#ifndef OPERATOR_ADMIT_H
#define OPERATOR_ADMIT_H

#include <stddef.h>

#include "metallb/buf.h"
#include "metallb/config.h"

#define ADMIT_WARNINGS_MAX 16
#define ADMIT_NAMES_MAX    10    /* maximum objects named in one message */
#define ADMIT_FINDINGS_MAX 10    /* maximum reasons per denial */
#define ADMIT_REASON_MAX   4096  /* maximum bytes per reason or warning */
#define ADMIT_RANGES_MAX   4096u /* maximum ranges per IPAddressPool */

/* The fields that admission needs of a Service to which the operator has allocated IPs. */
struct admit_service {
	const char *namespace, *name;
	const struct ip *ips;
	size_t n_ips;
	struct labels labels;
	const char *requested_pool; /* the address-pool annotation, or "" */
	const char *allocated_from; /* the ip-allocated-from-pool annotation */
};

/* The current cluster state. All fields except `current` and `report` are borrowed. */
struct admit_snapshot {
	const char *ns; /* the namespace that objects must be in */
	enum bgp_backend backend;
	struct objects objs;
	/* The output of config_build() for `objs`; see admit_snapshot_build(). */
	struct config *current;
	struct config_report *report;
	const struct admit_service *const *services;
	size_t n_services;
	const struct configuration_state *const *states; /* with the nodes' subnets and gateways */
	size_t n_states;
	bool frrk8s_namespace_known; /* the environment names the external frr-k8s namespace */
	bool ignores_metallb;        /* the operator runs with --manage-speakers=false */
	bool skips_build;  /* the caller runs config_build() itself, for many objects at once */
	bool may_be_stale; /* a watch is interrupted; adds a warning to affected responses */
};

/* Builds `current` and `report` from `objs`. */
void admit_snapshot_build(struct admit_snapshot *s);
void admit_snapshot_fini(struct admit_snapshot *s); /* Frees only `current` and `report`. */

enum admit_operation { ADMIT_CREATE, ADMIT_UPDATE, ADMIT_DELETE };

struct admit_result {
	bool allowed;
	bool conflict_only; /* denied only because of a conflict with other objects */
	int code;           /* HTTP status of a denial: 400 or 403 */
	struct buf message; /* the reasons for a denial */
	size_t n_reasons;   /* number of reasons in `message` */
	char *warnings[ADMIT_WARNINGS_MAX];
	size_t n_warnings;
};

void admit_result_fini(struct admit_result *res);

/*
 * Validates an operation on decoded objects. `object` is NULL for a deletion, and `old` is NULL for
 * a creation. Initializes `res`; release it with admit_result_fini().
 */
void admit_object(const struct admit_snapshot *s, enum admit_operation op,
		  const struct api_object *object, const struct api_object *old,
		  struct admit_result *res);

/* Validates the MetalLB resource beyond its CRD schema, and adds the result to `res`. */
void admit_check_metallb(const struct admit_snapshot *s, const struct metallb *m, bool create,
			 struct admit_result *res);

struct admit_outcome {
	bool allowed;
	bool conflict_only; /* denied only because of a conflict with other objects */
	bool changes;       /* allowed, not a dry run, and changes the configuration */
	/*
	 * The request is a CREATE or UPDATE whose result depends on other objects. A DELETE is
	 * excluded, because the API server would admit it unchecked after a short wait.
	 */
	bool needs_current_cache;
};

/*
 * Handles an AdmissionReview (admission.k8s.io v1 or v1beta1) for `kind` and appends the response
 * body to `out`. Returns the HTTP status: 200 with *outcome set, or 400 or 413 with a plain text
 * error.
 */
int admit_review(const struct admit_snapshot *s, enum api_kind kind, const char *body, size_t len,
		 struct buf *out, struct admit_outcome *outcome);

#endif
