/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks the move from frr-k8s to the speakers' own BGP sessions, before and afterward. The chart
 * enforces the same preparation in templates/_guard.tpl. No I/O.
 */
#include <string.h>

#include "metallb/keys.h"
#include "metallb/xalloc.h"
#include "operator/cli/checks/checks_impl.h"
#include "operator/install/render.h"

#define GUIDE        "\"Move BGP from the bundled frr-k8s\" in the migration guide"
#define GITOPS_GUIDE "\"Protect frr-k8s from pruning\" in the migration guide"
#define FIX_KEEP     "follow \"Keep your own FRRConfigurations\" in the migration guide"

static json_object *routers_of(json_object *configuration)
{
	return kube_json_get(json_at(configuration, "spec", "bgp"), "routers");
}

/* Returns NODE if the object is named metallb-NODE and selects that node, and otherwise NULL. */
static const char *speaker_node(json_object *configuration)
{
	const char *node = json_str_at(json_at(configuration, "spec", "nodeSelector"),
				       "matchLabels", LABEL_HOSTNAME);
	_cleanup_free_ char *name = xasprintf("metallb-%s", node);

	return strcmp(kube_meta_str(configuration, "name"), name) == 0 ? node : NULL;
}

/* With the bundled frr-k8s, the speakers write only to their own namespace. */
static bool is_from_user(const struct facts *f, json_object *configuration)
{
	return !speaker_node(configuration) ||
	       strcmp(kube_meta_str(configuration, "namespace"), f->ns) != 0;
}

static bool has_user_configuration(const struct facts *f)
{
	json_for_each (f->results[FACT_FRR_CONFIGURATIONS].value, o)
		if (is_from_user(f, o))
			return true;
	return false;
}

static bool uses_bfd(const struct facts *f)
{
	json_for_each (f->results[FACT_PEERS].value, peer)
		if (*json_str_at(peer, "spec", "bfdProfile"))
			return true;
	return false;
}

/* ---- before the migration ---- */

/* Returns whether the object survives its removal from the chart. */
static bool is_kept(json_object *o)
{
	if (*render_annotation(o, "meta.helm.sh/release-name"))
		return strcmp(render_annotation(o, "helm.sh/resource-policy"), "keep") == 0;
	return strstr(render_annotation(o, "argocd.argoproj.io/sync-options"), "Prune=false");
}

/* Returns the name of a BGPPeer that is also a neighbor of the router, or NULL. */
static const char *shared_peer(const struct facts *f, json_object *router)
{
	json_for_each (f->results[FACT_PEERS].value, peer) {
		json_object *spec = kube_json_get(peer, "spec");

		json_for_each (kube_json_get(router, "neighbors"), neighbor)
			if (json_is(spec, "peerAddress", kube_json_str(neighbor, "address")) &&
			    json_is(spec, "interface", kube_json_str(neighbor, "interface")) &&
			    json_is(spec, "vrf", kube_json_str(router, "vrf")))
				return kube_meta_str(peer, "name");
	}
	return NULL;
}

static void report_user_configuration(struct checker *ck, json_object *o)
{
	const char *name = kube_meta_str(o, "name"), *ns = kube_meta_str(o, "namespace");

	json_for_each (routers_of(o), router) {
		const char *peer = shared_peer(ck->f, router);

		if (!peer)
			continue;
		check_report(ck, BAD, FIX_KEEP,
			     "FRRConfiguration %s/%s would keep the session of BGPPeer %s in "
			     "frr-k8s, which stops the rollout",
			     ns, name, peer);
		return;
	}
	check_report(ck, uses_bfd(ck->f) ? BAD : WARN, FIX_KEEP,
		     "FRRConfiguration %s/%s needs frr-k8s, which the new chart does not include",
		     ns, name);
}

void check_frr_k8s_preparation(struct checker *ck)
{
	const struct facts *f = ck->f;
	json_object *speaker = workload_find_metallb(f, FACT_DAEMONSETS);
	json_object *daemons = workload_find_bundled_frr_k8s(f, speaker);
	const char *fix = check_gitops_tool(speaker) ? "before you sync, follow " GITOPS_GUIDE
						     : "before you upgrade, follow " GUIDE;
	bool has_peers = json_count(f->results[FACT_PEERS].value) > 0;

	if (!daemons)
		return;
	if ((has_peers || has_user_configuration(f)) && !is_kept(daemons))
		check_report(ck, BAD, fix,
			     "the upgrade would delete DaemonSet %s, which closes the BGP sessions "
			     "of all nodes at once",
			     kube_meta_str(daemons, "name"));
	json_object *configurations = check_require(ck, FACT_FRR_CONFIGURATIONS);

	json_for_each (configurations, o)
		if (is_from_user(f, o))
			report_user_configuration(ck, o);
}

/* ---- after the migration ---- */

/* Returns whether the node's routes still depend on frr-k8s, as they do in a stalled rollout. */
static bool awaits_new_speaker(const struct facts *f, const char *node)
{
	json_object *pod = pod_find_on_node(f, node, WORKLOAD_OUR_SPEAKER);
	json_object *unavailable =
		json_at(workload_find_ours(f, FACT_DAEMONSETS), "status", "numberUnavailable");

	if (!pod)
		return pod_find_on_node(f, node, WORKLOAD_METALLB_SPEAKER) ||
		       json_object_get_int(unavailable) > 0;
	/* A new speaker deletes the object as soon as it runs, if it has the permission. */
	return !json_is(kube_json_get(pod, "status"), "phase", "Running") ||
	       pod_started_within(f, pod, POD_SETTLE_TIME) ||
	       strstr(workload_env(pod, "METALLB_BGP_TYPE"), "frr-k8s");
}

/* After a manual deletion, a speaker that has not seen the object would wait for frr-k8s. */
static void report_stale(struct checker *ck, json_object *o, const char *node)
{
	const char *name = kube_meta_str(o, "name"), *ns = kube_meta_str(o, "namespace");
	bool has_speaker = pod_find_on_node(ck->f, node, WORKLOAD_OUR_SPEAKER);

	check_report(ck, BAD,
		     has_speaker ? "mark the object, and then delete the node's speaker pod; with "
				   "Argo CD, the speakers also need the Helm value frrk8s.namespace"
				 : NULL,
		     "FRRConfiguration %s/%s is no longer updated, but frr-k8s keeps its sessions "
		     "and routes",
		     ns, name);
	if (has_speaker)
		check_suggest(ck,
			      "kubectl -n %s annotate frrconfiguration %s "
			      "--overwrite " FRR_WRITER_ANNOTATION "=" FRR_WRITER,
			      ns, name);
	else
		check_suggest(ck, "kubectl -n %s delete frrconfiguration %s", ns, name);
}

static void report_leftover(struct checker *ck, json_object *daemons)
{
	bool has_users = has_user_configuration(ck->f);

	if (uses_bfd(ck->f) || !has_users)
		check_report(ck, uses_bfd(ck->f) ? BAD : WARN,
			     has_users ? FIX_KEEP : "delete frr-k8s with the last step of " GUIDE,
			     "DaemonSet %s is left over from MetalLB's chart; it holds the BFD "
			     "ports, so the speakers' BFD sessions cannot come up",
			     kube_meta_str(daemons, "name"));
}

void check_frr_k8s(struct checker *ck)
{
	const struct facts *f = ck->f;
	const struct fact_result *found = &f->results[FACT_FRR_CONFIGURATIONS];
	json_object *speaker = workload_find_ours(f, FACT_DAEMONSETS);
	json_object *daemons = workload_find_bundled_frr_k8s(f, speaker);
	bool has_sessions = false;

	if (!speaker || ck->cluster->settings.backend == BACKEND_FRR_K8S || found->error)
		return;
	json_for_each (found->value, o) {
		const char *node = speaker_node(o);

		if (!node || (daemons && is_from_user(f, o)) || json_count(routers_of(o)) == 0 ||
		    !json_find_named(f->results[FACT_NODES].value, node))
			continue;
		has_sessions = true;
		if (awaits_new_speaker(f, node))
			check_report_on(ck, ABOUT(.label = node), WAIT, NULL,
					"frr-k8s has the BGP sessions on {} until a new speaker "
					"takes over");
		else
			report_stale(ck, o, node);
	}
	if (daemons && !has_sessions && f->results[FACT_NODES].value)
		report_leftover(ck, daemons);
}
