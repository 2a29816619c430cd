/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/cli/status/status.h"

#include <string.h>
#include <sys/param.h>

#include "metallb/clock.h"
#include "metallb/xalloc.h"
#include "operator/cli/checks/checks.h"
#include "operator/cli/model/control_plane.h"
#include "operator/cli/status/history.h"
#include "operator/coexist/workload.h"
#include "operator/install/render.h"
#include "operator/install/rollout.h"

/* ---- workloads, pools and sessions ---- */

/*
 * Returns {ready, total}, or NULL if the DaemonSet was not found. A dead speaker does not count as
 * ready, even before Kubernetes notices.
 */
static json_object *speakers_json(const struct cluster *cl)
{
	json_object *daemonset = workload_find_speakers(cl->f);
	int64_t ready = json_int_at(daemonset, "status", "numberReady");
	int64_t desired = json_int_at(daemonset, "status", "desiredNumberScheduled"), total = 0;

	if (!daemonset)
		return NULL;
	/* The DaemonSet's status lags behind the pods, and omits a node once it is tainted. */
	if (cl->docs.has_pod_list)
		ready = 0;
	json_for_each (cl->f->results[FACT_PODS].value, pod) {
		enum workload_kind kind = workload_kind_of(pod);

		if ((kind != WORKLOAD_OUR_SPEAKER && kind != WORKLOAD_METALLB_SPEAKER) ||
		    *kube_meta_str(pod, "deletionTimestamp"))
			continue;
		total++;
		if (json_true_condition(pod, "Ready") &&
		    !reported_health_is_silent(
			    cluster_health_node(&cl->health, pod_target_node(pod))))
			ready++;
	}
	return json_new("{'ready':%jd, 'total':%jd}", ready, MAX(total, desired));
}

/* Returns the operator's version, from an annotation on the speaker DaemonSet. */
static const char *version_of(const struct cluster *cl)
{
	json_object *daemonset = workload_find_ours(cl->f, FACT_DAEMONSETS);

	return render_annotation(daemonset, RENDER_VERSION);
}

static void add_declined(const struct cluster *cl, json_object *pool)
{
	char ip[IP_STR_MAX];

	for (size_t i = 0; i < cl->network.n; i++) {
		const struct network_ip *e = &cl->network.items[i];
		const struct config_pool *of = e->role == NETWORK_HOST || e->role == NETWORK_PROGRAM
						       ? config_pool_of(cl->config, &e->ip)
						       : NULL;

		if (of && json_is(pool, "name", of->name))
			json_append(json_child(pool, "declined", "[]"), "%s",
				    ip_format(&e->ip, ip));
	}
}

static json_object *pools_json(const struct cluster *cl)
{
	static const struct {
		const char *key, *field;
	} counts[] = {{"freeIPv4", "availableIPv4"},
		      {"freeIPv6", "availableIPv6"},
		      {"usedIPv4", "assignedIPv4"},
		      {"usedIPv6", "assignedIPv6"}};
	json_object *from = cl->f->results[FACT_POOLS].value, *list = json_new("[]");

	json_for_each (from, pool) {
		if (!kube_json_get(pool, "status"))
			continue; /* the operator has not written the status yet */
		json_object *o = json_append(list, "{'name':%s}", kube_meta_str(pool, "name"));

		for (size_t k = 0; k < ARRAY_SIZE(counts); k++)
			json_set(o, "{%s:%jd}", counts[k].key,
				 json_int_at(pool, "status", counts[k].field));
		add_declined(cl, o);
	}
	return list;
}

/* Lists the BGP sessions. The state is Unknown if the node has no Ready speaker to update it. */
static json_object *sessions_json(const struct cluster *cl)
{
	json_object *list = json_new("[]");
	char since[32];

	for (size_t i = 0; i < cl->n_sessions; i++) {
		const struct bgp_session_status *s = cl->sessions[i]->status;

		/* A speaker can write any text as the name, which starts a line of the output. */
		if (!s || !config_find_peer(cl->config, s->peer))
			continue;
		json_append(list,
			    "{'peer':%s, 'node'?:%s, 'address'?:%s, 'vrf'?:%s, 'state'?:%s, "
			    "'lastTransitionTime'?:%s, 'lastError'?:%s}",
			    s->peer, s->node, s->address, s->vrf,
			    cluster_reports_sessions(cl, s->node) ? s->state : BGP_SESSION_UNKNOWN,
			    s->since ? clock_format_rfc3339(s->since, since) : "", s->last_error);
	}
	return list;
}

/* ---- nodes and BGP peers ---- */

static json_object *health_json(const struct reported_health *rh)
{
	const char *message = kube_json_str(reported_health_get(rh, "checks"), "message");
	_cleanup_(buf_fini) struct buf cause = {0};

	if (rh->failed || rh->entry.state != NODE_UP)
		reported_health_cause(rh, &cause);
	return json_new("{'state':%s, 'since':%s, 'cause':%s, 'failed':%p, 'checks'?:%s,"
			" 'checksMessage'?:%s}",
			kube_json_str(rh->observed, "state"),
			kube_json_str(rh->observed, "lastTransitionTime"), buf_str(&cause),
			json_boolean(rh->failed), reported_health_checks(rh), message);
}

static json_object *nodes_json(const struct cluster *cl)
{
	json_object *from = cl->f->results[FACT_NODES].value, *list = json_new("[]");

	json_for_each (from, node) {
		const char *name = kube_meta_str(node, "name");
		const struct reported_health *health = cluster_health_node(&cl->health, name);

		json_append(list, "{'name':%s, 'ready':%p, 'speaker':%p, 'health'?:%p}", name,
			    json_boolean(json_true_condition(node, "Ready")),
			    json_boolean(cluster_has_speaker(cl, name)),
			    health->observed ? health_json(health) : NULL);
	}
	return list;
}

/* Appends {node, up, error}. "up" is null if nothing reports the session's state. */
static void add_peer_session(const struct cluster *cl, const struct cluster_session *s,
			     json_object *list)
{
	const struct reported_health *health = cluster_health_node(&cl->health, s->node);
	bool is_down = s->state == SESSION_DOWN;

	if (cluster_reports_sessions(cl, s->node))
		json_append(list, "{'node':%s, 'up':%p, 'error'?:%s}", s->node,
			    is_down || s->state == SESSION_UP ? json_boolean(!is_down) : NULL,
			    is_down ? s->error : NULL);
	else if (health->pod && reported_health_is_silent(health))
		json_append(list, "{'node':%s, 'up':%p, 'error':%s}", s->node, json_boolean(false),
			    "the speaker does not reply");
}

static json_object *bgp_peers_json(const struct cluster *cl)
{
	json_object *from = cl->f->results[FACT_PEERS].value, *list = json_new("[]");
	_cleanup_(table_fini) struct table sessions = {0}; /* BGPPeer name -> its array */

	json_for_each (from, peer) {
		const char *name = kube_meta_str(peer, "name");

		if (!config_find_peer(cl->config, name))
			continue; /* the configuration check reports invalid peers */
		table_set(&sessions, name, json_new("[]"));
		json_append(list, "{'name':%s, 'address':%s, 'asn':%jd, 'sessions':%p}", name,
			    json_str_at(peer, "spec", "peerAddress"),
			    json_int_at(peer, "spec", "peerASN"), table_find(&sessions, name));
	}
	for (size_t i = 0; i < cl->n_sessions; i++) {
		const struct cluster_session *s = cl->sessions[i];

		if (s->config && table_find(&cl->node_by_name, s->node))
			add_peer_session(cl, s, table_find(&sessions, s->peer));
	}
	return list;
}

/* ---- Services ---- */

/*
 * Lists the peers whose session is down if `down` is set. Otherwise, lists the peers that receive a
 * route for the Service.
 */
static json_object *peers_json(const struct cluster *cl, const struct service *svc,
			       const struct service_status *status, bool down)
{
	json_object *list = json_new("[]");

	for (size_t i = 0; i < status->peers.n; i++)
		if (down ? cluster_session(cl, status->peers.items[i], status->node)->state ==
				    SESSION_DOWN
			 : cluster_peer_carries(cl, svc, status->peers.items[i], status->node))
			json_append(list, "%s", status->peers.items[i]);
	return list;
}

static json_object *announcement_json(const struct cluster *cl,
				      const struct cluster_service *service,
				      const struct service_status *status)
{
	const struct service *svc = service->svc;
	bool bgp = status->obj.kind == API_SERVICEBGPSTATUS;
	struct announcement_start start = cluster_announcement_start(cl, service, status);
	json_object *o = json_new("{}");
	char since[32];

	json_set(o, "{'node':%s, 'protocol':%s, 'checks'?:%s}", status->node,
		 bgp ? "bgp" : "layer2",
		 reported_health_checks(cluster_health_node(&cl->health, status->node)));
	if (start.at)
		json_set(o, "{'since':%s}", clock_format_rfc3339(start.at, since));
	if (start.at && !start.is_exact)
		json_set(o, "{'sinceOrEarlier':true}");
	if (bgp)
		json_set(o, "{'peers':%p, 'peersDown':%p}", peers_json(cl, svc, status, false),
			 peers_json(cl, svc, status, true));
	else
		json_set(o, "{'interfaces':%p}", json_strings(&status->interfaces));
	if (start.move.at)
		json_set(o, "{'from':%s, 'why':%s, 'movedAt':%s}", start.move.from, start.move.why,
			 clock_format_rfc3339(start.move.at, since));
	return o;
}

json_object *status_service(const struct cluster *cl, const struct cluster_service *service)
{
	static const char *const states[] = {
		[SERVICE_STATE_ANNOUNCED] = "announced",
		[SERVICE_STATE_PENDING] = "pending",
		[SERVICE_STATE_UNANNOUNCED] = "unannounced",
		[SERVICE_STATE_NO_ENDPOINT] = "noReadyPod",
		[SERVICE_STATE_ALLOCATED] = "allocated",
		[SERVICE_STATE_UNKNOWN] = "unknown",
	};
	json_object *o = json_new("{}"), *by = json_new("[]");

	json_set(o, "{'namespace':%s, 'name':%s, 'addresses':%p, 'state':%s}",
		 service->svc->obj.meta.namespace, service->svc->obj.meta.name,
		 json_strings(&service->svc->ingress), states[service->state]);
	for (size_t i = 0; i < service->n_announcements; i++)
		json_append(by, "%p",
			    announcement_json(cl, service, service->announcements[i].status));
	json_set(o, "{'announcedBy':%p}", by);
	if (service->has_problem)
		json_set(o, "{'hasProblem':true}");
	if (service->has_warning)
		json_set(o, "{'hasWarning':true}");
	return o;
}

/* ---- entry points ---- */

json_object *status_build(const struct facts *f, json_object *moves)
{
	json_object *out = json_new("{}"), *services = json_new("[]");
	struct cluster *cl = cluster_new(f);
	json_object *findings = checks_run(cl, NULL);
	json_object *control_plane = control_plane_summary(f);
	_cleanup_free_ char *leader = lease_holder_pod(f->results[FACT_LEASE].value);

	json_set(out, "{'complete':%p, 'findings':%p, 'speakers':%p, 'leader':%p}",
		 json_boolean(checks_are_complete(findings)), findings, speakers_json(cl),
		 f->results[FACT_LEASE].error ? NULL : json_new("%s", leader));
	json_set(out, "{'version':%s, 'pools':%p, 'sessions':%p}", version_of(cl), pools_json(cl),
		 sessions_json(cl));
	for (size_t i = 0; i < cl->n_services; i++)
		json_append(services, "%p", status_service(cl, &cl->services[i]));
	json_set(out, "{'services':%p, 'nodes':%p, 'peers':%p}", services, nodes_json(cl),
		 bgp_peers_json(cl));
	if (cl->settings.allocation_only)
		json_set(out, "{'allocationOnly':true}");
	if (facts_have_only_metallb(f))
		json_set(out, "{'replacedSpeakers':%jd}",
			 (intmax_t)facts_count_replaced_speakers(f));
	if (control_plane_is_standalone(f))
		json_set(out, "{'controlPlaneOnly':true}");
	if (control_plane)
		json_set(out, "{'controlPlane':%p}", control_plane);
	if (moves)
		json_set(out, "{'moves':%p}", move_history_merge(moves, cl));
	cluster_free(cl);
	return out;
}
