/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The individual checks. A finding must name its objects (struct finding_subject), or `why` cannot
 * select it. The table in checks/checks.c must list the facts that each check reads.
 */
#ifndef CLI_CHECKS_CHECKS_IMPL_H
#define CLI_CHECKS_CHECKS_IMPL_H

#include "metallb/config_state.h"
#include "operator/cli/checks/findings.h"

/* Suggested fixes, which must work for users who have no source checkout. */
#define FIX_INSTALL                                                                                \
	"apply metallb-c.yaml from the release, or upgrade the Helm release with your values"
#define FIX_CRDS        "apply metallb-c-crds.yaml from the release"
#define FIX_MIGRATE     "finish the migration by deleting MetalLB's controller and speakers"
#define FIX_UNSUPPORTED "remove the field, or use a built-in BGP backend"
#define FIX_MARK_PODS                                                                              \
	"apply " MARK_PODS_MANIFEST " from the release and set spec.markPodsNotReady in "          \
	"the MetalLB resource (Helm value: markPodsNotReady)"
#define MARK_PODS_MANIFEST "metallb-c-mark-pods-not-ready.yaml"
#define FIX_OFF_LINK                                                                               \
	"use a pool in the nodes' subnet; if the clients or their router have an on-link route "   \
	"to "                                                                                      \
	"the VIP, name the nodes' interface on that network in the L2Advertisement's "             \
	"spec.interfaces"

/*
 * Suggested commands. Both take the namespace; the second also the name, and the namespace again.
 */
#define SHOW_OPERATOR_LOGS "kubectl -n %s logs -l component=controller --prefix --tail=100"
#define CONVERT_CONFIGMAP  "kubectl -n %s get configmap %s -o yaml | kubectl metallb convert -n %s -"

/* ---- checks/installation.c ---- */

/* Checks that the installation's pods are Ready, and that no rollout is stalled. */
void check_workloads(struct checker *ck);
/* Reports the pods of a Deployment or DaemonSet that have failed to start, each with its fix. */
void check_report_failed_pods(struct checker *ck, json_object *workload);

/* Reports the rollout conditions of the MetalLB resource. */
void check_rollout(struct checker *ck);

/* Checks that an operator pod holds an unexpired leader election Lease. */
void check_leader(struct checker *ck);

/* Checks that the admission webhook is registered and rejects an invalid pool. */
void check_webhook(struct checker *ck);

/* Reports RBAC permissions that the service accounts or the current user lack. */
void check_rbac(struct checker *ck);

/* ---- checks/admission.c ---- */

/*
 * Reports an admission policy that would deny NET_ADMIN to the successor of `speaker`, MetalLB's
 * DaemonSet (may be NULL). Part of check_migration().
 */
void check_migration_admission(struct checker *ck, json_object *speaker);

/* ---- checks/control_plane.c ---- */

/* Checks that each control plane VIP has one owner and that the control plane nodes are healthy. */
void check_control_plane(struct checker *ck);

/* ---- checks/static_pod_image.c ---- */

/* Reports static Pods whose image the kubelet may not start again. Part of check_control_plane().
 */
void check_static_pod_image(struct checker *ck);

/* ---- checks/crds.c ---- */

/* Checks that the CRDs are installed and have every field that this release defines. */
void check_crds(struct checker *ck);

/* ---- checks/data_plane.c ---- */

/* Reports a disabled data plane, unavailable features, and VIPs that lack their return gateway. */
void check_data_plane_features(struct checker *ck);

/* Returns whether any speaker reports the feature as unavailable. */
bool check_lacks_feature(const struct facts *f, enum dataplane_feature feature);

/* ---- checks/hosts.c ---- */

/* Reports layer 2 VIPs that are configured on an interface of a node other than their owner. */
void check_configured_vips(struct checker *ck);

/* Reports routes that use a link without carrier although another link leads there. */
void check_link_down_routes(struct checker *ck);

/* ---- checks/split_brain.c ---- */

/* Reports the Ready speakers of MetalLB that one of our speakers cannot hear. */
void check_split_brain(struct checker *ck);
/* Returns whether check_split_brain() has anything to report. */
bool check_has_split_brain(const struct checker *ck);

/* ---- checks/nodes.c ---- */

/* Reports the nodes that the speakers consider failed. */
void check_node_health(struct checker *ck);

/* Reports the nodes that their peers cannot check against the canary, and why. */
void check_canary(struct checker *ck);

/* Reports pairs of nodes between which the heartbeat or gossip port is blocked. */
void check_ports(struct checker *ck);

/* Reports nodes that lost their VIPs in a short pause, and the settings that prevent the harm. */
void check_pauses(struct checker *ck);

/* Reports interfaces whose rp_filter sysctl drops traffic to VIPs. */
void check_rp_filter(struct checker *ck);

/* ---- checks/pod_range.c ---- */

/*
 * Reports pools and node IPs that overlap the cluster's pod range. Part of check_node_addresses().
 */
void check_pod_range(struct checker *ck);

/* ---- checks/pod_readiness.c ---- */

/* Checks the prerequisites of markPodsNotReady, or recommends it if the data plane cannot work. */
void check_pod_readiness(struct checker *ck);

/* Returns why the data plane cannot work in this cluster, or NULL. */
const char *check_data_plane_obstacle(const struct facts *f);

/* Reports whether markPodsNotReady is enabled or recommended instead of the data plane. */
bool check_prefers_pod_readiness(const struct checker *ck);

/* ---- checks/services.c ---- */

/* Reports the configuration errors listed in ConfigurationState objects. */
void check_config(struct checker *ck);

/* Reports BGP sessions that are down, and BGPPeers without graceful restart. */
void check_sessions(struct checker *ck);

/* Reports Services that lack an IP or endpoints, are unmanaged, or misuse spec.externalIPs. */
void check_services(struct checker *ck);

/* ---- checks/revisions.c ---- */

/* Reports leftover resources and partly applied Helm values. Part of check_config(). */
void check_helm_revisions(struct checker *ck);

/* ---- checks/announced.c ---- */

/* Reports VIPs that are unannounced, have duplicate owners or conflict with another host. */
void check_announced(struct checker *ck);
void check_aggregates(struct checker *ck); /* part of check_announced() */
/* Returns the objects of a finding whose message starts with "namespace/name (VIP)". */
struct finding_subject check_about_vip(struct checker *ck, const struct cluster_service *service,
				       const char *vip);

/* ---- checks/probe.c ---- */

/* Reports the results of `why --probe`, if there are any. */
void check_probe(struct checker *ck);

/* Returns whether the probe has connected to the VIP from outside the cluster. */
bool check_probe_reached(const struct checker *ck, const char *vip);

/* ---- checks/environment.c ---- */

/* Checks that IPVS mode does not make the nodes reply to ARP requests for layer 2 VIPs. */
void check_kube_proxy(struct checker *ck);

/* Reports any controller or speaker of upstream MetalLB that is still installed. */
void check_metallb(struct checker *ck);

/* Reports other load balancer controllers that manage the same Services as metallb-c. */
void check_other_controllers(struct checker *ck);

/* Reports nodes that own more than twice their share of the layer 2 VIPs. */
void check_layer2_balance(struct checker *ck);

/* Reports pools that overlap a node IP or a pod CIDR. */
void check_node_addresses(struct checker *ck);

/* Reports clock skew between the API server and the nodes or the operator. */
void check_clocks(struct checker *ck);

/* ---- checks/speaker_only.c ---- */

/*
 * Reports whether our speaker can run in MetalLB's DaemonSet. If it already runs there, checks the
 * requirements of that installation.
 */
void check_speaker_only(struct checker *ck);

/* ---- checks/migration.c ---- */

/*
 * If upstream MetalLB is installed, reports each Service and BGPPeer that would behave differently
 * after a migration.
 */
void check_migration(struct checker *ck);
/*
 * Reports what would behave differently if only the image of `speaker`, MetalLB's DaemonSet, were
 * replaced. Part of check_speaker_only(); check_migration() omits these findings.
 */
void check_new_speakers(struct checker *ck, json_object *speaker);
/* Reports the MetalLB Operator. Returns whether the other checks can still predict a migration. */
bool check_metallb_operator(struct checker *ck);
/* Returns whether metallb-c was installed beside a running MetalLB Operator. */
bool check_has_two_operators(const struct facts *f);

/* ---- checks/frr_k8s.c ---- */

/* Reports what a migration from the bundled frr-k8s still needs. Part of check_migration(). */
void check_frr_k8s_preparation(struct checker *ck);

/* Reports the FRRConfigurations and the bundled frr-k8s that our speakers no longer use. */
void check_frr_k8s(struct checker *ck);

/* ---- checks/migration_settings.c ---- */

/*
 * Reports each setting of MetalLB's manifests that metallb-c.yaml and the MetalLB resource lack.
 * Part of check_migration().
 */
void check_lost_settings(struct checker *ck);
/* Returns whether Helm manages the workload, which may be NULL. */
bool check_is_from_chart(json_object *workload);
/* Returns the name of the GitOps tool that manages the workload (may be NULL), or NULL. */
const char *check_gitops_tool(json_object *workload);

#endif
