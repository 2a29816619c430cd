#include "operator/cli/model/resources.h"

#include "metallb/xalloc.h"
#include "operator/coexist/kube_proxy.h"

#define OURS FACT_NS_OURS

const struct fact_source fact_sources[] = {
	{FACT_SERVICES, &kube_services, NULL, NULL, NULL, false},
	{FACT_SLICES, &kube_endpointslices, NULL, NULL, NULL, false},
	{FACT_L2STATUSES, &kube_servicel2statuses, OURS, NULL, NULL, false},
	{FACT_BGPSTATUSES, &kube_servicebgpstatuses, OURS, NULL, NULL, false},
	{FACT_SESSIONS, &kube_bgpsessions, OURS, NULL, NULL, false},
	{FACT_NODES, &kube_nodes, NULL, NULL, NULL, false},
	{FACT_DEPLOYMENTS, &kube_deployments, NULL, NULL, NULL, false},
	{FACT_DAEMONSETS, &kube_daemonsets, NULL, NULL, NULL, false},
	{FACT_PODS, &kube_pods, OURS, NULL, NULL, false},
	{FACT_LEASE, &kube_leases, OURS, "metallb-controller", NULL, false},
	{FACT_EVENTS, &kube_events, OURS, NULL, NULL, false},
	{FACT_REASONS, &kube_events, NULL, NULL, "involvedObject.kind=Service", false},
	{FACT_POOLS, &kube_ipaddresspools, OURS, NULL, NULL, false},
	{FACT_L2ADVS, &kube_l2advertisements, OURS, NULL, NULL, false},
	{FACT_BGPADVS, &kube_bgpadvertisements, OURS, NULL, NULL, false},
	{FACT_PEERS, &kube_bgppeers, OURS, NULL, NULL, false},
	{FACT_METALLBS, &kube_metallbs, OURS, NULL, NULL, false},
	{FACT_STATES, &kube_configurationstates, OURS, NULL, NULL, false},
	{FACT_KUBE_PROXY, &kube_configmaps, KUBE_PROXY_NS, KUBE_PROXY_CONFIG, NULL, false},
	{FACT_NAMESPACES, &kube_namespaces, NULL, NULL, NULL, true},
	{FACT_BFDS, &kube_bfdprofiles, OURS, NULL, NULL, true},
	{FACT_COMMUNITIES, &kube_communities, OURS, NULL, NULL, true},
};
const size_t fact_sources_n = ARRAY_SIZE(fact_sources);

const char *fact_source_ns(const struct fact_source *source, const char *ours)
{
	return source->ns && !*source->ns ? ours : source->ns;
}
