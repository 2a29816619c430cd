/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Facts are the raw API responses from which the cluster model (model/cluster.h) is built. They
 * come from one fetch (model/fetch.h) or from watches (model/watch.h).
 */
#ifndef CLI_MODEL_FACTS_H
#define CLI_MODEL_FACTS_H

#include "metallb/api.h"
#include "metallb/json.h"
#include "metallb/kube.h"

/* Each fact is one object or a list, {"items": [...]}. */
enum fact {
	FACT_VERSION,     /* the API server's version */
	FACT_CRDS,        /* those of facts.crds that are installed */
	FACT_STATE_CRD,   /* the CRD of ConfigurationState */
	FACT_DEPLOYMENTS, /* in all namespaces */
	FACT_DAEMONSETS,  /* in all namespaces */
	FACT_PODS,        /* in our namespace */
	FACT_LEASE,       /* the operator's leader election Lease */
	FACT_NODE_LEASES,
	FACT_NODES,
	FACT_SERVICES,       /* in all namespaces */
	FACT_EVENTS,         /* in our namespace */
	FACT_SERVICE_EVENTS, /* in all namespaces; read them from cluster_service.events */
	FACT_POOLS,
	FACT_L2ADVS,
	FACT_BGPADVS,
	FACT_PEERS,
	FACT_L2STATUSES, /* ServiceL2Statuses */
	/*
	 * ServiceBGPStatuses. If there are too many, the list is a sample with the further members
	 * {"truncated": true, "completeFor": {"namespace/name" of a Service: true}}.
	 */
	FACT_BGPSTATUSES,
	FACT_SESSIONS, /* BGPSessions */
	FACT_SLICES,   /* EndpointSlices in all namespaces */
	FACT_METALLBS,
	FACT_CONFIG_STATES, /* ConfigurationStates */
	FACT_KUBE_PROXY,
	FACT_WEBHOOK,            /* the ValidatingWebhookConfiguration */
	FACT_OLD_WEBHOOK,        /* that of MetalLB v0.13.3, whose name other projects use too */
	FACT_WEBHOOK_PROBE,      /* {status, message} from a dry run that creates an invalid pool */
	FACT_VIP,                /* the control plane VIP; see vip/vip_poller.h */
	FACT_VIP_PODS,           /* the mirror Pods that reserve the control plane VIPs */
	FACT_DOWN_REPORT_POLICY, /* the ValidatingAdmissionPolicyBinding */
	FACT_NAMESPACES,
	FACT_BFDS,
	FACT_COMMUNITIES,
	FACT_CONFIGMAPS,
	FACT_LEGACY_CONFIG, /* the ConfigMap of MetalLB v0.9 to v0.12, under its default name */
	FACT_FRR_CONFIGURATIONS, /* in all namespaces */
	FACT_FRR_SESSIONS,       /* frr-k8s's BGPSessionStates, in all namespaces */
	FACT_FRR_PODS,           /* see facts_frr_k8s_pods() */
	FACT_PASSWORDS,          /* Secrets of type basic-auth */
	FACT_SECRETS,
	FACT_PROBE,     /* the connections of `why --probe`; see why/probe.h */
	FACT_ADMISSION, /* dry runs of the speaker with NET_ADMIN; see model/admission.h */
	FACT_COUNT
};

/* The bit of a fact in a uint64_t mask. */
#define FACT_BIT(fact) (UINT64_C(1) << (fact))
static_assert(FACT_COUNT <= 64, "the facts no longer fit into a mask");

/* The facts from which the configuration is built. */
#define FACT_BITS_CONFIG                                                                           \
	(FACT_BIT(FACT_POOLS) | FACT_BIT(FACT_L2ADVS) | FACT_BIT(FACT_BGPADVS) |                   \
	 FACT_BIT(FACT_PEERS) | FACT_BIT(FACT_BFDS) | FACT_BIT(FACT_COMMUNITIES) |                 \
	 FACT_BIT(FACT_NODES))

/* Selects the facts that a command needs. */
enum fact_set {
	FACTS_STATUS = 1 << 0,
	FACTS_PLAN = 1 << 1,
	FACTS_SECRETS = 1 << 2,
	FACTS_DOCTOR =
		1 << 3, /* includes FACT_WEBHOOK_PROBE, the access reviews and the embedded CRDs */
	FACTS_MIGRATION = 1 << 4,   /* implied by FACTS_DOCTOR if MetalLB is installed */
	FACTS_ALLOW_STALE = 1 << 5, /* list from the API server's watch cache instead of etcd */
	FACTS_FRR_K8S = 1 << 6,     /* implied by FACTS_DOCTOR if frr-k8s is installed */
	FACTS_SESSIONS = 1 << 7,
	FACTS_CLOCKS = 1 << 8,
};

struct facts;

/* Describes the API request that fetches a fact. */
struct fact_source {
	const char *label; /* names the fact in messages */
	unsigned sets;     /* the sets that include this fact (enum fact_set bits) */
	const struct kube_resource *resource;
	const char *ns;       /* NULL for all namespaces, "" for MetalLB's */
	const char *name;     /* name of the object to get; NULL to list objects */
	const char *selector; /* field selector, or NULL */
	const char *labels;   /* label selector, or NULL */
	/* Takes the namespace from other facts, if set. For NULL, the fact is not read. */
	const char *(*find_ns)(const struct facts *f);
};

extern const struct fact_source fact_sources[FACT_COUNT];
/* Returns the namespace to query: `ours` if source->ns is "", and otherwise source->ns. */
const char *fact_source_ns(const struct fact_source *source, const char *ours);

struct fact_result {
	struct json_object *value; /* NULL if unavailable */
	char *error;               /* the read error; NULL on success or a 404 */
	bool forbidden;            /* The error is a 403. */
	int64_t read_at;           /* like facts.now, for the reply or its first page */
};

struct facts {
	const char *ns;
	char *kubectl_flags; /* see cli_connect(); NULL without a cluster */
	unsigned sets;       /* the enum fact_set bits that were requested */
	/*
	 * API server time in microseconds since the epoch; 0 if unknown. For a fetch, it is the
	 * start, so that a slow connection does not make objects look older than they were.
	 */
	int64_t now;
	struct fact_result results[FACT_COUNT];
	/*
	 * Results of the RBAC access reviews: [{account, permission, allowed, problem}]. An entry
	 * without "account" applies to the current user. An entry with "ofMetalLB" applies to
	 * MetalLB's speakers that remain during a migration.
	 */
	struct json_object *permissions;
	struct json_object *crds; /* array of the CRDs embedded in this binary */
};

/* Returns the fact that has frr-k8s's pods: FACT_FRR_PODS only if they are in another namespace. */
enum fact facts_frr_k8s_pods(const struct facts *f);
/* Returns the API server's time when it sent the fact, or f->now if that is not recorded. */
int64_t facts_read_at(const struct facts *f, enum fact fact);
/* Converts the Date header of a reply to microseconds. Returns 0 if there was none. */
int64_t facts_reply_time(int64_t date);
/* Returns the mask of the facts with a read error. A 404 is an answer, not an error. */
uint64_t facts_unread(const struct facts *f);

void facts_fini(struct facts *f);

#endif
