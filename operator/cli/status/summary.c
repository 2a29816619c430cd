#include "operator/cli/status/status.h"

#include <string.h>

#include "metallb/clock.h"
#include "metallb/kube.h"
#include "metallb/xalloc.h"
#include "operator/cli/status/history.h"
#include "operator/cli/status/status_impl.h"
#include "operator/install/render.h"

/* Ordered by impact, so that root causes appear before their symptoms. */
static const char *const checks[] = {
	"crds",         "metallb",       "node-health", "workloads",      "leader",
	"bgp-sessions", "announced",     "services",    "kube-proxy",     "speaker-ports",
	"rp-filter",    "configuration", "rollout",     "layer2-balance",
};

static void set(json_object *o, const char *key, json_object *value)
{
	json_object_object_add(o, key, value);
}

static json_object *text(const char *s)
{
	return json_object_new_string(s);
}

/* ---- findings ---- */

static void run_checks(struct doctor *d)
{
	for (size_t i = 0; i < ARRAY_SIZE(checks); i++) {
		const struct doctor_known *proxy = &d->f->known[FACT_KUBE_PROXY];

		/* Many CNI plugins replace kube-proxy, so skip its check if it is absent. */
		if (strcmp(checks[i], "kube-proxy") != 0 || proxy->value || proxy->problem)
			doctor_run(d, checks[i]);
	}
}

/* `check` selects the findings of one check; NULL selects all. */
static json_object *pick(json_object *findings, const char *verdict, const char *check)
{
	json_object *list = json_object_new_array();

	for (size_t i = 0; i < json_object_array_length(findings); i++) {
		json_object *from = json_object_array_get_idx(findings, i), *to;

		if (strcmp(kube_json_str(from, "result"), verdict) != 0 ||
		    (check && strcmp(kube_json_str(from, "check"), check) != 0))
			continue;
		to = json_object_new_object();
		set(to, "check", text(kube_json_str(from, "check")));
		set(to, "message", text(kube_json_str(from, "message")));
		if (*kube_json_str(from, "fix"))
			set(to, "fix", text(kube_json_str(from, "fix")));
		if (*kube_json_str(from, "since"))
			set(to, "since", text(kube_json_str(from, "since")));
		json_object_array_add(list, to);
	}
	return list;
}

static bool is_complete(const struct doctor_facts *f)
{
	static const enum doctor_fact needed[] = {FACT_SERVICES,    FACT_SLICES, FACT_L2STATUSES,
						  FACT_BGPSTATUSES, FACT_PODS,   FACT_STATES};

	for (size_t i = 0; i < ARRAY_SIZE(needed); i++)
		if (!f->known[needed[i]].value)
			return false;
	return true;
}

/* Returns the names of the facts that the user lacks RBAC permissions to read. */
static json_object *forbidden_json(const struct doctor_facts *f)
{
	json_object *list = json_object_new_array();

	for (size_t i = 0; i < FACT_COUNT; i++)
		if (f->known[i].problem && strstr(f->known[i].problem, "orbidden"))
			json_object_array_add(list, text(doctor_fact_names[i]));
	return list;
}

/* ---- workloads, pools and sessions ---- */

/* Returns {ready, total}, or NULL if the DaemonSet was not found. */
static json_object *speakers_json(const struct doctor *d)
{
	const char *image;
	json_object *set_of = doctor_find_ours(d, FACT_DAEMONSETS, &image);
	json_object *o;

	if (!set_of)
		return NULL;
	o = json_object_new_object();
	set(o, "ready", json_object_new_int64(doctor_int(set_of, "status", "numberReady")));
	set(o, "total",
	    json_object_new_int64(doctor_int(set_of, "status", "desiredNumberScheduled")));
	return o;
}

/* The operator records its version in an annotation on the DaemonSet. */
static const char *version_of(const struct doctor *d)
{
	const char *image;
	json_object *set_of = doctor_find_ours(d, FACT_DAEMONSETS, &image);

	return kube_json_str(kube_json_get(kube_json_get(set_of, "metadata"), "annotations"),
			     RENDER_VERSION);
}

static json_object *pools_json(const struct doctor *d)
{
	static const struct {
		const char *ours, *field;
	} counts[] = {{"freeIPv4", "availableIPv4"},
		      {"freeIPv6", "availableIPv6"},
		      {"usedIPv4", "assignedIPv4"},
		      {"usedIPv6", "assignedIPv6"}};
	json_object *from = d->f->known[FACT_POOLS].value, *list = json_object_new_array();

	for (size_t i = 0; i < doctor_count(from); i++) {
		json_object *pool = doctor_item(from, i), *o;

		if (!kube_json_get(pool, "status"))
			continue; /* the operator has not written the status yet */
		o = json_object_new_object();
		set(o, "name", text(kube_meta_str(pool, "name")));
		for (size_t k = 0; k < ARRAY_SIZE(counts); k++)
			set(o, counts[k].ours,
			    json_object_new_int64(doctor_int(pool, "status", counts[k].field)));
		json_object_array_add(list, o);
	}
	return list;
}

/* Lists the BGPSessions. The state is Unknown if the node has no Ready speaker to update it. */
static json_object *sessions_json(const struct doctor *d)
{
	static const char *const members[] = {"peer",  "node",  "address",  "vrf",
					      "state", "since", "lastError"};
	json_object *from = d->f->known[FACT_SESSIONS].value, *list = json_object_new_array();

	for (size_t i = 0; i < doctor_count(from); i++) {
		json_object *status = kube_json_get(doctor_item(from, i), "status");
		json_object *o = json_object_new_object();

		for (size_t k = 0; k < ARRAY_SIZE(members); k++)
			if (*kube_json_str(status, members[k]))
				set(o, members[k], text(kube_json_str(status, members[k])));
		if (!served_has_speaker(d->served, kube_json_str(status, "node")))
			set(o, "state", text("Unknown"));
		json_object_array_add(list, o);
	}
	return list;
}

/* ---- Services ---- */

static json_object *strs_json(const struct strs *s)
{
	json_object *list = json_object_new_array();

	for (size_t i = 0; i < s->n; i++)
		if (*s->items[i])
			json_object_array_add(list, text(s->items[i]));
	return list;
}

/* Lists the peers whose session is down, or else those that receive a route for the Service. */
static json_object *peers_json(const struct served *s, const struct service *svc,
			       const struct service_status *status, bool down)
{
	json_object *list = json_object_new_array();

	for (size_t i = 0; i < status->peers.n; i++)
		if (down ? served_find_session(s, status->peers.items[i], status->node) != NULL
			 : served_peer_carries(s, svc, status->peers.items[i], status->node))
			json_object_array_add(list, text(status->peers.items[i]));
	return list;
}

static json_object *by_json(const struct served *s, const struct served_service *service,
			    const struct service_status *status)
{
	const struct service *svc = service->svc;
	bool bgp = status->obj.kind == API_SERVICEBGPSTATUS;
	usec_t created = status->obj.meta.created;
	struct served_move move;
	json_object *o = json_object_new_object();
	char since[32];

	set(o, "node", text(status->node));
	set(o, "protocol", text(bgp ? "bgp" : "layer2"));
	set(o, "probe", text(probe_result_name(served_probe(s, service, status->node))));
	if (created)
		set(o, "since", text(clock_format_rfc3339(created, since)));
	if (bgp) {
		set(o, "peers", peers_json(s, svc, status, false));
		set(o, "peersDown", peers_json(s, svc, status, true));
	} else {
		set(o, "interfaces", strs_json(&status->interfaces));
		if (served_last_move(s, &svc->obj.meta, status->node, created, &move)) {
			set(o, "from", text(move.from));
			set(o, "why", text(move.why));
		}
	}
	return o;
}

static json_object *service_json(const struct served *s, const struct served_service *service)
{
	static const char *const states[] = {
		[SERVED_ANNOUNCED] = "announced",     [SERVED_PENDING] = "pending",
		[SERVED_UNANNOUNCED] = "unannounced", [SERVED_NO_ENDPOINT] = "noReadyPod",
		[SERVED_UNKNOWN] = "unknown",
	};
	json_object *o = json_object_new_object(), *by = json_object_new_array();

	set(o, "namespace", text(service->svc->obj.meta.namespace));
	set(o, "name", text(service->svc->obj.meta.name));
	set(o, "addresses", strs_json(&service->svc->ingress));
	set(o, "state", text(states[service->state]));
	if (service->claimants)
		set(o, "externalIPConflict", text(service->claimants));
	for (size_t i = 0; i < service->n_by; i++)
		json_object_array_add(by, by_json(s, service, service->by[i].status));
	set(o, "announcedBy", by);
	if (service->state == SERVED_ANNOUNCED && s->health.n_reports > 0)
		set(o, "probe", text(probe_result_name(served_probe(s, service, NULL))));
	return o;
}

/* ---- entry points ---- */

json_object *status_model(const struct doctor_facts *f, struct moves *moves)
{
	json_object *out = json_object_new_object(), *services = json_object_new_array();
	json_object *copy = NULL;
	struct doctor d = {.f = f, .findings = json_object_new_array()};
	_cleanup_free_ char *leader = doctor_leader(&d);

	d.served = served_new(&d);
	run_checks(&d);
	set(out, "complete", json_object_new_boolean(is_complete(f)));
	set(out, "problems", pick(d.findings, "bad", NULL));
	set(out, "warnings", pick(d.findings, "warning", NULL));
	set(out, "history", pick(d.findings, "note", "announced"));
	set(out, "notChecked", pick(d.findings, "unknown", NULL));
	set(out, "forbidden", forbidden_json(f));
	set(out, "speakers", speakers_json(&d));
	set(out, "leader", f->known[FACT_LEASE].problem ? NULL : text(leader));
	set(out, "version", text(version_of(&d)));
	set(out, "pools", pools_json(&d));
	set(out, "sessions", sessions_json(&d));
	for (size_t i = 0; i < d.served->n_services; i++)
		json_object_array_add(services, service_json(d.served, &d.served->services[i]));
	set(out, "services", services);
	set(out, "nodes", status_nodes(d.served));
	set(out, "probesTruncated", json_object_new_boolean(d.served->health.probes_truncated));
	set(out, "peers", status_peers(d.served));
	if (moves) {
		moves_look(moves, d.served);
		/* the original changes later */
		json_object_deep_copy(moves_list(moves), &copy, NULL);
		set(out, "moves", copy);
	}
	served_free(d.served);
	json_object_put(d.findings);
	return out;
}

json_object *status_service(const struct doctor_facts *f, json_object *planned)
{
	_cleanup_free_ char *key =
		kube_key(kube_json_str(planned, "namespace"), kube_json_str(planned, "name"));
	struct doctor d = {.f = f, .findings = json_object_new_array()};
	_cleanup_(buf_fini) struct buf why = {0}, fix = {0}, owners = {0};
	json_object *out = NULL;

	d.served = served_new(&d);
	const struct served_service *service = table_find(&d.served->by_key, key);

	if (service) {
		out = service_json(d.served, service);
		doctor_run(&d, "node-health");
		set(out, "nodeProblems", pick(d.findings, "bad", NULL));
		if (served_has_duplicate_owner(d.served, service, &owners))
			set(out, "duplicateOwners", text(buf_str(&owners)));
		served_confirm_owners(d.served, service, planned);
		served_confirm_routes(d.served, service, planned);
		if (service->state == SERVED_UNANNOUNCED)
			served_explain(d.served, service, &why, &fix);
		else
			served_unsent_ip(d.served, service, &why, &fix);
	}
	if (why.len > 0) {
		set(out, "why", text(buf_str(&why)));
		set(out, "fix", text(buf_str(&fix)));
	}
	served_free(d.served);
	json_object_put(d.findings);
	return out;
}

int status_exit(json_object *status)
{
	if (doctor_count(kube_json_get(status, "problems")) > 0)
		return 1;
	return json_object_get_boolean(kube_json_get(status, "complete")) ? 0 : 2;
}
