/*
 * The checks of `kubectl metallb doctor`. Their inputs are "facts": API responses that
 * model/fetch.c collects. The checks do no I/O; doctor/doctor.c prints their findings.
 */
#ifndef CLI_CHECKS_CHECKS_H
#define CLI_CHECKS_CHECKS_H

#include <stdbool.h>
#include <stdint.h>

#include "metallb/err.h"

struct json_object;

/* Each fact is one object or a list, {"items": [...]}. */
enum doctor_fact {
	FACT_VERSION,     /* of the API server */
	FACT_CRDS,        /* cluster-wide */
	FACT_DEPLOYMENTS, /* in all namespaces */
	FACT_DAEMONSETS,  /* in all namespaces */
	FACT_PODS,        /* in our namespace */
	FACT_LEASE,       /* the operator's leader election Lease */
	FACT_NODE_LEASES,
	FACT_NODES,
	FACT_SERVICES, /* in all namespaces */
	FACT_EVENTS,   /* in our namespace */
	FACT_REASONS,  /* Events about Services, in all namespaces */
	FACT_POOLS,
	FACT_L2ADVS,
	FACT_BGPADVS,
	FACT_PEERS,
	FACT_L2STATUSES,  /* ServiceL2Statuses */
	FACT_BGPSTATUSES, /* ServiceBGPStatuses; {"truncated": true} when there are too many */
	FACT_SESSIONS,    /* BGPSessions */
	FACT_SLICES,      /* EndpointSlices in all namespaces */
	FACT_METALLBS,
	FACT_STATES, /* ConfigurationStates */
	FACT_KUBE_PROXY,
	FACT_WEBHOOK, /* the ValidatingWebhookConfiguration */
	FACT_PROBE,   /* {status, message} from a dry run that creates an invalid pool */
	/* only for computing a plan */
	FACT_NAMESPACES,
	FACT_BFDS,
	FACT_COMMUNITIES,
	/* only for the migration check; never part of a bundle */
	FACT_CONFIGMAPS,
	FACT_PASSWORDS, /* Secrets of type basic-auth */
	FACT_COUNT
};

extern const char *const doctor_fact_names[FACT_COUNT];

struct doctor_known {
	struct json_object *value; /* NULL if unavailable */
	char *problem;             /* the read error; NULL on success or a 404 */
};

struct doctor_facts {
	const char *ns;
	char *own_ns; /* storage for `ns`; NULL if `ns` is borrowed */
	bool plans;   /* also gather the facts that only a plan needs */
	int64_t now;  /* API server time in microseconds since the epoch; 0 if unknown */
	struct doctor_known known[FACT_COUNT];
	/*
	 * Access reviews: [{account, right, allowed, problem}]. No account means the current user.
	 */
	struct json_object *rights;
	struct json_object *crds; /* array of the CRDs embedded in this binary */
};

/*
 * Runs the checks and appends their findings as {check, verdict, message, fix}. The verdict is
 * "ok", "bad", "warning" (needs attention, but is not an outage), "note" (informational) or
 * "unknown" (could not be checked). Returns false if any finding is "bad".
 */
bool doctor_check(const struct doctor_facts *f, struct json_object *findings);
void doctor_facts_fini(struct doctor_facts *f);

/* ---- model/permissions.c: the RBAC permissions that config/rbac grants ---- */

/*
 * Maps object names in config/rbac to the installed names, which Helm may change:
 * {"secrets/memberlist": "metallb-memberlist", ...}. Takes the operator's Deployment, and returns
 * NULL if that is NULL. The caller owns the result.
 */
struct json_object *rights_names(struct json_object *deployment);
/*
 * Expands RBAC manifests into [{account, verb, group, resource, subresource, name, namespace}],
 * owned by the caller. An empty namespace means cluster-wide. `names` comes from rights_names().
 * Returns NULL and sets `err` if the YAML is invalid.
 */
struct json_object *rights_of(const char *yaml, const char *ns, struct json_object *names,
			      struct err *err);

#endif
