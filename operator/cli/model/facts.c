/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/cli/model/facts.h"

#include <string.h>

#include "metallb/clock.h"
#include "metallb/down_report.h"
#include "metallb/passwords.h"
#include "operator/cli/model/workloads.h"
#include "operator/coexist/kube_proxy.h"
#include "operator/ipam/control_plane.h"
#include "operator/webhook/webhook_rules.h"

#define OURS   ""
#define COMMON (FACTS_STATUS | FACTS_PLAN)

static const struct kube_resource frr_configurations = {
	"frrk8s.metallb.io", "v1beta1", "frrconfigurations", "FRRConfiguration", true};
static const struct kube_resource frr_sessions = {"frrk8s.metallb.io", "v1beta1",
						  "bgpsessionstates", "BGPSessionState", true};

static const char *other_frr_k8s_ns(const struct facts *f)
{
	const char *ns = workload_frr_k8s_namespace(f, workload_find_speakers(f));

	return ns && strcmp(ns, f->ns) != 0 ? ns : NULL;
}

enum fact facts_frr_k8s_pods(const struct facts *f)
{
	return other_frr_k8s_ns(f) ? FACT_FRR_PODS : FACT_PODS;
}

const struct fact_source fact_sources[FACT_COUNT] = {
	[FACT_VERSION] = {"version"},
	[FACT_CRDS] = {"crds", .resource = &kube_crds},
	[FACT_STATE_CRD] = {"configurationstate-crd", FACTS_STATUS, &kube_crds, NULL,
			    "configurationstates.metallb.io"},
	[FACT_DEPLOYMENTS] = {"deployments", COMMON, &kube_deployments},
	[FACT_DAEMONSETS] = {"daemonsets", COMMON, &kube_daemonsets},
	[FACT_PODS] = {"pods", COMMON, &kube_pods, OURS},
	[FACT_LEASE] = {"lease", FACTS_STATUS, &kube_leases, OURS, "metallb-controller"},
	[FACT_NODE_LEASES] = {"node-leases", FACTS_CLOCKS, &kube_leases, "kube-node-lease"},
	[FACT_NODES] = {"nodes", COMMON, &kube_nodes},
	[FACT_SERVICES] = {"services", COMMON, &kube_services},
	[FACT_EVENTS] = {"events", FACTS_STATUS, &kube_events, OURS},
	[FACT_SERVICE_EVENTS] = {"service-events", FACTS_STATUS, &kube_events, NULL, NULL,
				 "involvedObject.kind=Service"},
	[FACT_POOLS] = {"pools", COMMON, &kube_ipaddresspools, OURS},
	[FACT_L2ADVS] = {"l2advertisements", COMMON, &kube_l2advertisements, OURS},
	[FACT_BGPADVS] = {"bgpadvertisements", COMMON, &kube_bgpadvertisements, OURS},
	[FACT_PEERS] = {"bgppeers", COMMON, &kube_bgppeers, OURS},
	[FACT_L2STATUSES] = {"servicel2statuses", COMMON, &kube_servicel2statuses, OURS},
	[FACT_BGPSTATUSES] = {"servicebgpstatuses", COMMON, &kube_servicebgpstatuses, OURS},
	[FACT_SESSIONS] = {"bgpsessions", FACTS_STATUS | FACTS_SESSIONS, &kube_bgpsessions, OURS},
	[FACT_SLICES] = {"endpointslices", COMMON, &kube_endpointslices},
	[FACT_METALLBS] = {"metallbs", COMMON, &kube_metallbs, OURS},
	[FACT_CONFIG_STATES] = {"configurationstates", COMMON, &kube_configurationstates, OURS},
	[FACT_KUBE_PROXY] = {"kube-proxy", FACTS_STATUS, &kube_configmaps, KUBE_PROXY_NS,
			     KUBE_PROXY_CONFIG},
	[FACT_WEBHOOK] = {"webhook", FACTS_DOCTOR, &kube_validating_webhooks, NULL,
			  WEBHOOK_CONFIGURATION},
	[FACT_OLD_WEBHOOK] = {"old-webhook", FACTS_DOCTOR, &kube_validating_webhooks, NULL,
			      "validating-webhook-configuration"},
	[FACT_WEBHOOK_PROBE] = {"probe"},
	[FACT_PROBE] = {"connections"},
	[FACT_ADMISSION] = {"admission"},
	[FACT_VIP] = {"control-plane-vip"},
	[FACT_VIP_PODS] = {"control-plane-vip-pods", COMMON, &kube_pods, CONTROL_PLANE_NAMESPACE,
			   .labels = CONTROL_PLANE_SELECTOR},
	[FACT_DOWN_REPORT_POLICY] = {"admission-policy", FACTS_DOCTOR,
				     &kube_admission_policy_bindings, NULL, DOWN_REPORT_POLICY},
	[FACT_NAMESPACES] = {"namespaces", FACTS_PLAN, &kube_namespaces},
	[FACT_BFDS] = {"bfdprofiles", COMMON, &kube_bfdprofiles, OURS},
	[FACT_COMMUNITIES] = {"communities", COMMON, &kube_communities, OURS},
	[FACT_CONFIGMAPS] = {"configmaps", FACTS_MIGRATION, &kube_configmaps, OURS},
	[FACT_LEGACY_CONFIG] = {"legacy-config", FACTS_STATUS, &kube_configmaps, OURS, "config"},
	[FACT_FRR_CONFIGURATIONS] = {"frrconfigurations", FACTS_FRR_K8S, &frr_configurations},
	[FACT_FRR_SESSIONS] = {"bgpsessionstates", FACTS_STATUS, &frr_sessions},
	[FACT_FRR_PODS] = {"frr-k8s-pods", FACTS_STATUS, &kube_pods, .find_ns = other_frr_k8s_ns},
	[FACT_PASSWORDS] = {"passwords", FACTS_MIGRATION, &kube_secrets, OURS, NULL,
			    "type=" PASSWORDS_TYPE},
	[FACT_SECRETS] = {"secrets", FACTS_SECRETS, &kube_secrets, OURS},
};

const char *fact_source_ns(const struct fact_source *source, const char *ours)
{
	return source->ns && !*source->ns ? ours : source->ns;
}

int64_t facts_read_at(const struct facts *f, enum fact fact)
{
	return f->results[fact].read_at ? f->results[fact].read_at : f->now;
}

int64_t facts_reply_time(int64_t date)
{
	/* The header has whole seconds, so assume the middle of that second. */
	return date > 0 ? date * USEC_PER_SEC + USEC_PER_SEC / 2 : 0;
}

uint64_t facts_unread(const struct facts *f)
{
	uint64_t mask = 0;

	for (enum fact fact = 0; fact < FACT_COUNT; fact++)
		if (f->results[fact].error)
			mask |= FACT_BIT(fact);
	return mask;
}

void facts_fini(struct facts *f)
{
	for (size_t i = 0; i < FACT_COUNT; i++) {
		json_object_put(f->results[i].value);
		free(f->results[i].error);
	}
	free(f->kubectl_flags);
	json_object_put(f->permissions);
	json_object_put(f->crds);
	*f = (struct facts){0};
}
