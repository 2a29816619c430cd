#include "operator/cli/status/status.h"

#include <string.h>

#include "metallb/clock.h"
#include "metallb/xalloc.h"
#include "operator/cli/checks/checks.h"
#include "operator/cli/model/control_plane.h"
#include "operator/cli/status/history.h"
#include "operator/install/render.h"

/* ---- findings ---- */

/*
 * Returns the findings whose result is `wanted_result`. `check` selects the findings of one check;
 * NULL selects all.
 */
static json_object *filter_findings(json_object *findings, const char *wanted_result,
				    const char *check)
{
	json_object *list = json_object_new_array();

	json_for_each (findings, from) {
		json_object *to;

		if (!json_is(from, "result", wanted_result) ||
		    (check && !json_is(from, "check", check)))
			continue;
		to = json_object_new_object();
		json_set_str(to, "check", kube_json_str(from, "check"));
		json_set_str(to, "message", kube_json_str(from, "message"));
		if (*kube_json_str(from, "fix"))
			json_set_str(to, "fix", kube_json_str(from, "fix"));
		if (*kube_json_str(from, "since"))
			json_set_str(to, "since", kube_json_str(from, "since"));
		json_object_array_add(list, to);
	}
	return list;
}

static bool is_complete(const struct facts *f)
{
	static const enum fact needed[] = {FACT_SERVICES,    FACT_SLICES, FACT_L2STATUSES,
					   FACT_BGPSTATUSES, FACT_PODS,   FACT_CONFIG_STATES};

	for (size_t i = 0; i < ARRAY_SIZE(needed); i++)
		if (!f->results[needed[i]].value)
			return false;
	return true;
}

/* Returns the names of the resources that the user lacks RBAC permissions to read. */
static json_object *forbidden_json(const struct facts *f)
{
	json_object *list = json_object_new_array();

	for (size_t i = 0; i < FACT_COUNT; i++)
		if (f->results[i].error && strstr(f->results[i].error, "orbidden"))
			json_append_str(list, fact_sources[i].label);
	return list;
}

/* ---- workloads, pools and sessions ---- */

/* Returns {ready, total}, or NULL if the DaemonSet was not found. */
static json_object *speakers_json(const struct cluster *s)
{
	json_object *daemonset = workload_find_ours(s->f, FACT_DAEMONSETS);
	json_object *o;

	if (!daemonset)
		return NULL;
	o = json_object_new_object();
	json_set_int(o, "ready", json_int_at(daemonset, "status", "numberReady"));
	json_set_int(o, "total", json_int_at(daemonset, "status", "desiredNumberScheduled"));
	return o;
}

/* Returns the operator's version, from an annotation on the speaker DaemonSet. */
static const char *version_of(const struct cluster *s)
{
	json_object *daemonset = workload_find_ours(s->f, FACT_DAEMONSETS);

	return kube_json_str(json_at(daemonset, "metadata", "annotations"), RENDER_VERSION);
}

static json_object *pools_json(const struct cluster *s)
{
	static const struct {
		const char *key, *field;
	} counts[] = {{"freeIPv4", "availableIPv4"},
		      {"freeIPv6", "availableIPv6"},
		      {"usedIPv4", "assignedIPv4"},
		      {"usedIPv6", "assignedIPv6"}};
	json_object *from = s->f->results[FACT_POOLS].value, *list = json_object_new_array();

	json_for_each (from, pool) {
		json_object *o;

		if (!kube_json_get(pool, "status"))
			continue; /* the operator has not written the status yet */
		o = json_object_new_object();
		json_set_str(o, "name", kube_meta_str(pool, "name"));
		for (size_t k = 0; k < ARRAY_SIZE(counts); k++)
			json_set_int(o, counts[k].key,
				     json_int_at(pool, "status", counts[k].field));
		json_object_array_add(list, o);
	}
	return list;
}

/* Lists the BGPSessions. The state is Unknown if the node has no Ready speaker to update it. */
static json_object *sessions_json(const struct cluster *s)
{
	static const char *const members[] = {
		"peer", "node", "address", "vrf", "state", "lastTransitionTime", "lastError"};
	json_object *from = s->f->results[FACT_SESSIONS].value, *list = json_object_new_array();

	json_for_each (from, item) {
		json_object *status = kube_json_get(item, "status");
		json_object *o = json_object_new_object();

		for (size_t k = 0; k < ARRAY_SIZE(members); k++)
			if (*kube_json_str(status, members[k]))
				json_set_str(o, members[k], kube_json_str(status, members[k]));
		if (!cluster_reports_sessions(s, kube_json_str(status, "node")))
			json_set_str(o, "state", "Unknown");
		json_object_array_add(list, o);
	}
	return list;
}

/* ---- nodes and BGP peers ---- */

static json_object *health_json(const struct node_health *n)
{
	json_object *o = json_object_new_object();
	_cleanup_(buf_fini) struct buf cause = {0};

	if (n->failed || !node_health_is(n, "Up"))
		node_health_cause(n, &cause);
	json_set_str(o, "state", kube_json_str(n->observed, "state"));
	json_set_str(o, "since", kube_json_str(n->observed, "lastTransitionTime"));
	json_set_str(o, "cause", buf_str(&cause));
	json_set_bool(o, "failed", n->failed);
	return o;
}

static json_object *nodes_json(const struct cluster *s)
{
	json_object *from = s->f->results[FACT_NODES].value, *list = json_object_new_array();

	json_for_each (from, node) {
		json_object *o = json_object_new_object();
		const char *name = kube_meta_str(node, "name");
		const struct node_health *health = cluster_health_node(&s->health, name);

		json_set_str(o, "name", name);
		json_set_bool(o, "ready", json_true_condition(node, "Ready"));
		json_set_bool(o, "speaker", cluster_has_speaker(s, name));
		if (health->observed)
			json_object_object_add(o, "health", health_json(health));
		json_object_array_add(list, o);
	}
	return list;
}

/* Returns [{node, up, error}] for the nodes that should have a session with the peer. */
static json_object *peer_sessions_json(const struct cluster *s, const struct config_peer *peer)
{
	json_object *list = json_object_new_array();

	for (size_t i = 0; i < s->n_nodes; i++) {
		const struct meta *node = &s->nodes[i]->obj.meta;
		const struct down_session *down;

		if (!cluster_reports_sessions(s, node->name) ||
		    !announce_peer_selects_node(peer, &node->labels))
			continue;
		json_object *o = json_object_new_object();

		down = cluster_find_down_session(s, peer->name, node->name);
		json_set_str(o, "node", node->name);
		json_set_bool(o, "up", !down);
		if (down)
			json_set_str(o, "error", down->error);
		json_object_array_add(list, o);
	}
	return list;
}

static json_object *bgp_peers_json(const struct cluster *s)
{
	json_object *from = s->f->results[FACT_PEERS].value, *list = json_object_new_array();

	json_for_each (from, peer) {
		json_object *o;
		const char *name = kube_meta_str(peer, "name");
		const struct config_peer *valid = config_find_peer(s->config, name);

		if (!valid)
			continue; /* the configuration check reports invalid peers */
		o = json_object_new_object();
		json_set_str(o, "name", name);
		json_set_str(o, "address", json_str_at(peer, "spec", "peerAddress"));
		json_set_int(o, "asn", json_int_at(peer, "spec", "peerASN"));
		json_object_object_add(o, "sessions", peer_sessions_json(s, valid));
		json_object_array_add(list, o);
	}
	return list;
}

/* ---- Services ---- */

/*
 * Lists the peers whose session is down if `down` is set. Otherwise, lists the peers that receive a
 * route for the Service.
 */
static json_object *peers_json(const struct cluster *s, const struct service *svc,
			       const struct service_status *status, bool down)
{
	json_object *list = json_object_new_array();

	for (size_t i = 0; i < status->peers.n; i++)
		if (down ? cluster_find_down_session(s, status->peers.items[i], status->node) !=
				    NULL
			 : cluster_peer_carries(s, svc, status->peers.items[i], status->node))
			json_append_str(list, status->peers.items[i]);
	return list;
}

static json_object *announcement_json(const struct cluster *s,
				      const struct cluster_service *service,
				      const struct service_status *status)
{
	const struct service *svc = service->svc;
	bool bgp = status->obj.kind == API_SERVICEBGPSTATUS;
	usec_t created = status->obj.meta.created;
	struct owner_change move;
	json_object *o = json_object_new_object();
	char since[32];

	json_set_str(o, "node", status->node);
	json_set_str(o, "protocol", bgp ? "bgp" : "layer2");
	json_set_str(o, "probe", probe_result_name(cluster_probe(s, service, status->node)));
	if (created)
		json_set_str(o, "since", clock_format_rfc3339(created, since));
	if (bgp) {
		json_object_object_add(o, "peers", peers_json(s, svc, status, false));
		json_object_object_add(o, "peersDown", peers_json(s, svc, status, true));
	} else {
		json_object_object_add(o, "interfaces", json_from_strs(&status->interfaces));
		if (cluster_last_move(service, status->node, created, &move)) {
			json_set_str(o, "from", move.from);
			json_set_str(o, "why", move.why);
		}
	}
	return o;
}

static json_object *service_json(const struct cluster *s, const struct cluster_service *service)
{
	static const char *const states[] = {
		[SERVICE_STATE_ANNOUNCED] = "announced",
		[SERVICE_STATE_PENDING] = "pending",
		[SERVICE_STATE_UNANNOUNCED] = "unannounced",
		[SERVICE_STATE_NO_ENDPOINT] = "noReadyPod",
		[SERVICE_STATE_UNKNOWN] = "unknown",
	};
	json_object *o = json_object_new_object(), *by = json_object_new_array();

	json_set_str(o, "namespace", service->svc->obj.meta.namespace);
	json_set_str(o, "name", service->svc->obj.meta.name);
	json_object_object_add(o, "addresses", json_from_strs(&service->svc->ingress));
	json_set_str(o, "state", states[service->state]);
	if (service->claimants)
		json_set_str(o, "externalIPConflict", service->claimants);
	for (size_t i = 0; i < service->n_announcements; i++)
		json_object_array_add(
			by, announcement_json(s, service, service->announcements[i].status));
	json_object_object_add(o, "announcedBy", by);
	if (service->state == SERVICE_STATE_ANNOUNCED && s->health.n_reports > 0)
		json_set_str(o, "probe", probe_result_name(cluster_probe(s, service, NULL)));
	return o;
}

/* ---- entry points ---- */

json_object *status_build(const struct facts *f, struct move_history *moves)
{
	json_object *out = json_object_new_object(), *services = json_object_new_array();
	struct cluster *s = cluster_new(f);
	json_object *findings = checks_run(s, CHECKS_STATUS), *copy = NULL;
	json_object *control_plane = control_plane_summary(f);
	_cleanup_free_ char *leader = facts_leader(f);

	json_set_bool(out, "complete", is_complete(f));
	json_object_object_add(out, "problems", filter_findings(findings, "bad", NULL));
	json_object_object_add(out, "warnings", filter_findings(findings, "warning", NULL));
	json_object_object_add(out, "history", filter_findings(findings, "note", "announced"));
	json_object_object_add(out, "notChecked", filter_findings(findings, "unknown", NULL));
	json_object_object_add(out, "forbidden", forbidden_json(f));
	json_object_object_add(out, "speakers", speakers_json(s));
	json_object_object_add(out, "leader",
			       f->results[FACT_LEASE].error ? NULL
							    : json_object_new_string(leader));
	json_set_str(out, "version", version_of(s));
	json_object_object_add(out, "pools", pools_json(s));
	json_object_object_add(out, "sessions", sessions_json(s));
	for (size_t i = 0; i < s->n_services; i++)
		json_object_array_add(services, service_json(s, &s->services[i]));
	json_object_object_add(out, "services", services);
	json_object_object_add(out, "nodes", nodes_json(s));
	json_set_bool(out, "probesTruncated", s->health.probes_truncated);
	json_object_object_add(out, "peers", bgp_peers_json(s));
	if (control_plane)
		json_object_object_add(out, "controlPlane", control_plane);
	if (moves) {
		move_history_update(moves, s);
		/* Copy the history, because later updates modify it. */
		json_object_deep_copy(move_history_list(moves), &copy, NULL);
		json_object_object_add(out, "moves", copy);
	}
	cluster_free(s);
	json_object_put(findings);
	return out;
}

json_object *status_service(struct cluster *s, const struct cluster_service *service)
{
	_cleanup_(buf_fini) struct buf why = {0}, fix = {0}, owners = {0};
	json_object *out = service_json(s, service), *findings = checks_run(s, CHECKS_WHY);

	json_object_object_add(out, "nodeProblems", filter_findings(findings, "bad", NULL));
	json_object_put(findings);
	if (cluster_has_duplicate_owner(s, service, &owners))
		json_set_str(out, "duplicateOwners", buf_str(&owners));
	if (service->state == SERVICE_STATE_UNANNOUNCED)
		cluster_explain_unannounced(s, service, &why, &fix);
	else
		cluster_unsent_ip(s, service, &why, &fix);
	if (why.len > 0) {
		json_set_str(out, "why", buf_str(&why));
		json_set_str(out, "fix", buf_str(&fix));
	}
	return out;
}

int status_exit(json_object *status)
{
	if (json_count(kube_json_get(status, "problems")) > 0)
		return 1;
	return json_flag(status, "complete") ? 0 : 2;
}
