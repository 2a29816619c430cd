/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the control plane VIP. Reports nothing if the cluster has no control plane VIP. */

#include "operator/cli/model/control_plane.h"
#include "metallb/strs.h"
#include "operator/cli/checks/checks_impl.h"
#include "operator/ipam/control_plane.h"

#define SHOW_LOGS "kubectl -n kube-system logs -l component=metallb-vip --prefix"

static bool is_reserved(const char *annotation, const char *text)
{
	struct ip wanted, vip;

	if (!ip_parse(text, &wanted))
		return false;
	while (control_plane_next_vip(&annotation, &vip))
		if (ip_eq(&vip, &wanted))
			return true;
	return false;
}

static bool is_ip(json_object *o, const char *key, const struct ip *ip)
{
	struct ip parsed;

	return ip_parse(kube_json_str(o, key), &parsed) && ip_eq(&parsed, ip);
}

/* A router accepts one session per source address, so two speakers would displace each other. */
static void check_bgp_session(struct checker *ck, const char *node, json_object *session)
{
	const struct config *config = ck->cluster->config;
	const char *source = kube_json_str(session, "source");

	for (size_t i = 0; config && i < config->n_peers; i++) {
		struct config_peer resolved, *peer = &resolved;

		if (!cluster_resolve_peer(ck->cluster, &config->peers[i], node, peer, NULL))
			continue;
		bool same_source = peer->source_address.family
					   ? is_ip(session, "source", &peer->source_address)
					   : json_is(session, "defaultSource", source);

		if (same_source && !*peer->vrf && is_ip(session, "address", &peer->address) &&
		    cluster_peer_runs(ck->cluster, peer->name, node))
			check_report_on(
				ck, ABOUT(.peer = peer->name, .node = node), BAD,
				"give the member a second address in bgpSourceAddress, or "
				"exclude the node with the BGPPeer's spec.nodeSelectors",
				"BGPPeer %s and the control plane VIP on %s both connect from "
				"%s to %s, so their sessions displace each other",
				peer->name, node, source, kube_json_str(session, "address"));
	}
}

static void check_pod(struct checker *ck, json_object *report)
{
	json_object *view = kube_json_get(report, "status");
	const char *node = kube_json_str(report, "node");

	if (!view)
		check_report_on(ck, ABOUT(.node = node), UNKNOWN, NULL, "no status from %s: %s",
				node, kube_json_str(report, "error"));
	json_for_each (kube_json_get(view, "problems"), problem) {
		check_report(ck, BAD, NULL, "control plane VIP on %s: %s: %s", node,
			     kube_json_str(problem, "type"), kube_json_str(problem, "message"));
		check_suggest(ck, SHOW_LOGS);
	}
	json_for_each (kube_json_get(view, "bgpPeers"), session)
		check_bgp_session(ck, node, session);
	json_for_each (kube_json_get(view, "vips"), vip) {
		if (!is_reserved(kube_json_str(report, "reserved"), kube_json_str(vip, "ip")))
			check_report(ck, WARN,
				     "regenerate the manifest with the plugin's vip command",
				     "the static Pod on %s does not reserve control plane VIP %s",
				     node, kube_json_str(vip, "ip"));
	}
}

static void check_vip(struct checker *ck, json_object *vip)
{
	json_object *owners = kube_json_get(vip, "owners");
	const char *ip = kube_json_str(vip, "ip");

	if (json_count(owners) == 0)
		check_report(ck, BAD, NULL, "control plane VIP %s has no owner", ip);
	else if (json_count(owners) > 1)
		check_report(ck, BAD, NULL,
			     "members disagree about the owner of control plane VIP %s", ip);
	else
		check_report(ck, OK, NULL, "%s is on %s", ip,
			     json_object_get_string(json_item(owners, 0)));
	if (json_count(owners) != 1)
		check_suggest(ck, SHOW_LOGS);
	for (size_t i = 0; i < ck->cluster->n_services; i++) {
		const struct cluster_service *service = &ck->cluster->services[i];

		if (strs_contains(&service->svc->ingress, ip))
			check_report_on(ck, ABOUT(.service = service->key), BAD,
					"remove the VIP from the IPAddressPool",
					"Service %s uses control plane VIP %s", service->key, ip);
	}
}

void check_control_plane(struct checker *ck)
{
	json_object *polled = ck->f->results[FACT_VIP].value,
		    *summary = control_plane_summary(ck->f);

	if (kube_json_get(polled, "error"))
		check_report(ck, UNKNOWN, NULL, "not checked: %s", kube_json_str(polled, "error"));
	json_for_each (kube_json_get(polled, "reports"), report)
		check_pod(ck, report);
	json_for_each (kube_json_get(summary, "vips"), vip)
		check_vip(ck, vip);
	json_for_each (kube_json_get(summary, "members"), member)
		if (health_entry_decode(member).state != NODE_UP ||
		    !json_is(member, "apiServer", "Ready"))
			check_report(ck, WARN, NULL,
				     "control plane member %s is %s, and its API server is %s",
				     kube_json_str(member, "name"), kube_json_str(member, "state"),
				     kube_json_str(member, "apiServer"));
	json_object_put(summary);
	if (ck->f->sets & FACTS_DOCTOR)
		check_static_pod_image(ck);
}
