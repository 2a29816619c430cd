/*
 * The list of checks, and the checks of the installation itself: workloads, leader election,
 * webhooks, RBAC permissions and configuration. No I/O.
 */
#include <stdarg.h>
#include <string.h>

#include "metallb/buf.h"
#include "metallb/clock.h"
#include "metallb/kube.h"
#include "metallb/xalloc.h"
#include "operator/cli/model/services.h"
#include "operator/coexist/rival.h"

#define NAMED 5 /* maximum number of items listed by name */

const char *const doctor_fact_names[FACT_COUNT] = {
	[FACT_VERSION] = "version",
	[FACT_CRDS] = "crds",
	[FACT_DEPLOYMENTS] = "deployments",
	[FACT_DAEMONSETS] = "daemonsets",
	[FACT_PODS] = "pods",
	[FACT_LEASE] = "lease",
	[FACT_NODE_LEASES] = "node-leases",
	[FACT_NODES] = "nodes",
	[FACT_SERVICES] = "services",
	[FACT_EVENTS] = "events",
	[FACT_REASONS] = "reasons",
	[FACT_POOLS] = "pools",
	[FACT_L2ADVS] = "l2advertisements",
	[FACT_BGPADVS] = "bgpadvertisements",
	[FACT_PEERS] = "bgppeers",
	[FACT_L2STATUSES] = "servicel2statuses",
	[FACT_BGPSTATUSES] = "servicebgpstatuses",
	[FACT_SESSIONS] = "bgpsessions",
	[FACT_SLICES] = "endpointslices",
	[FACT_METALLBS] = "metallbs",
	[FACT_STATES] = "states",
	[FACT_KUBE_PROXY] = "kube-proxy",
	[FACT_WEBHOOK] = "webhook",
	[FACT_PROBE] = "probe",
	[FACT_NAMESPACES] = "namespaces",
	[FACT_BFDS] = "bfdprofiles",
	[FACT_COMMUNITIES] = "communities",
	[FACT_CONFIGMAPS] = "configmaps",
	[FACT_PASSWORDS] = "passwords",
};

/* ---- helpers ---- */

static void set(json_object *o, const char *key, const char *value)
{
	json_object_object_add(o, key, json_object_new_string(value));
}

void doctor_say(struct doctor *d, enum verdict verdict, const char *fix, const char *fmt, ...)
{
	static const char *const names[] = {[OK] = "ok",
					    [BAD] = "bad",
					    [WARN] = "warning",
					    [NOTE] = "note",
					    [UNKNOWN] = "unknown"};
	json_object *o = json_object_new_object();
	va_list ap;

	va_start(ap, fmt);
	_cleanup_free_ char *message = xvasprintf(fmt, ap);

	va_end(ap);
	d->n_bad += verdict == BAD;
	set(o, "check", d->check);
	set(o, "result", names[verdict]);
	set(o, "message", message);
	set(o, "fix", fix ? fix : "");
	json_object_array_add(d->findings, o);
}

json_object *doctor_need(struct doctor *d, enum doctor_fact fact)
{
	const struct doctor_known *k = &d->f->known[fact];

	if (!k->value)
		doctor_say(d, UNKNOWN, NULL, "not checked: %s",
			   k->problem ? k->problem : "the server does not have it");
	return k->value;
}

size_t doctor_count(json_object *list)
{
	if (json_object_is_type(list, json_type_object))
		list = kube_json_get(list, "items");
	return json_object_is_type(list, json_type_array) ? json_object_array_length(list) : 0;
}

json_object *doctor_item(json_object *list, size_t i)
{
	if (json_object_is_type(list, json_type_object))
		list = kube_json_get(list, "items");
	return json_object_array_get_idx(list, i);
}

const char *doctor_text(json_object *o, const char *outer, const char *inner)
{
	return kube_json_str(kube_json_get(o, outer), inner);
}

int64_t doctor_int(json_object *o, const char *outer, const char *inner)
{
	return json_object_get_int64(kube_json_get(kube_json_get(o, outer), inner));
}

/* Clamps an int32 API field to 0..INT32_MAX, because a bundle is untrusted input. */
static int64_t small_int(json_object *o, const char *outer, const char *inner)
{
	int64_t v = doctor_int(o, outer, inner);

	return v < 0 ? 0 : v > INT32_MAX ? INT32_MAX : v;
}

json_object *doctor_find(json_object *list, const char *name)
{
	for (size_t i = 0; i < doctor_count(list); i++)
		if (strcmp(kube_meta_str(doctor_item(list, i), "name"), name) == 0)
			return doctor_item(list, i);
	return NULL;
}

bool doctor_is_speaker(json_object *pod)
{
	json_object *labels = kube_json_get(kube_json_get(pod, "metadata"), "labels");

	return strcmp(kube_json_str(labels, "component"), "speaker") == 0;
}

/* Returns the condition if it is True, or NULL. */
static json_object *true_condition(json_object *o, const char *type)
{
	json_object *list = kube_json_get(kube_json_get(o, "status"), "conditions");

	for (size_t i = 0; i < doctor_count(list); i++) {
		json_object *c = doctor_item(list, i);

		if (strcmp(kube_json_str(c, "type"), type) == 0)
			return strcmp(kube_json_str(c, "status"), "True") == 0 ? c : NULL;
	}
	return NULL;
}

bool doctor_is_true(json_object *o, const char *type)
{
	return true_condition(o, type) != NULL;
}

/* ---- workloads ---- */

/* Returns a container's waiting reason, such as "ErrImagePull", or else the pod's phase. */
static const char *waiting_reason(json_object *pod, const char **message)
{
	json_object *list = kube_json_get(kube_json_get(pod, "status"), "containerStatuses");

	for (size_t i = 0; i < doctor_count(list); i++) {
		json_object *state = kube_json_get(doctor_item(list, i), "state");
		const char *reason = doctor_text(state, "waiting", "reason");

		*message = doctor_text(state, "waiting", "message");
		if (*reason)
			return reason;
	}
	*message = "";
	return kube_json_str(kube_json_get(pod, "status"), "phase");
}

/* Returns the next troubleshooting step for the pod. The caller frees it. */
static char *pod_fix(const struct doctor *d, json_object *pod, const char *reason)
{
	const char *name = kube_meta_str(pod, "name");

	if (strstr(reason, "Image"))
		return xasprintf("correct the image's name or its pull secret: kubectl -n %s "
				 "describe pod %s",
				 d->f->ns, name);
	if (strcmp(reason, "CrashLoopBackOff") == 0)
		return xasprintf("kubectl -n %s logs %s --previous", d->f->ns, name);
	if (strcmp(reason, "Running") != 0)
		return xasprintf("kubectl -n %s describe pod %s", d->f->ns, name);
	return xasprintf("kubectl -n %s logs %s", d->f->ns, name);
}

/* Returns whether neither the pod nor its node is Ready. The phase may still be Running. */
static bool has_no_node(const struct doctor *d, json_object *pod)
{
	json_object *node =
		doctor_find(d->f->known[FACT_NODES].value, doctor_text(pod, "spec", "nodeName"));

	return node && !doctor_is_true(node, "Ready") && !doctor_is_true(pod, "Ready");
}

static const struct node_health *health_of(const struct doctor *d, json_object *pod)
{
	return cluster_health_node(&d->served->health, doctor_text(pod, "spec", "nodeName"));
}

/* Returns whether a failed node or a rolling restart explains why the pod is not Ready. */
static bool is_explained(const struct doctor *d, json_object *pod)
{
	const struct node_health *n = health_of(d, pod);

	if (!*doctor_text(pod, "spec", "nodeName"))
		return doctor_is_speaker(pod) && d->served->health.n_replacing > 0;
	return has_no_node(d, pod) ||
	       (pod == n->pod && (n->replacing || node_health_has_finding(n)));
}

/* Reports each NotReady node once, instead of each of our pods on it. */
static void say_nodes(struct doctor *d)
{
	json_object *nodes = d->f->known[FACT_NODES].value, *pods = d->f->known[FACT_PODS].value;
	const char *image;

	for (size_t i = 0; i < doctor_count(nodes); i++) {
		const char *node = kube_meta_str(doctor_item(nodes, i), "name");
		_cleanup_free_ char *fix = xasprintf("kubectl describe node %s", node);
		_cleanup_(buf_fini) struct buf names = {0};

		if (doctor_is_true(doctor_item(nodes, i), "Ready") ||
		    node_health_has_finding(cluster_health_node(&d->served->health, node)))
			continue;
		for (size_t k = 0; k < doctor_count(pods); k++) {
			json_object *pod = doctor_item(pods, k);

			if (strcmp(doctor_text(pod, "spec", "nodeName"), node) == 0 &&
			    has_no_node(d, pod) && rival_of(pod, &image) != RIVAL_NONE)
				buf_printf(&names, "%s%s", names.len ? ", " : "",
					   kube_meta_str(pod, "name"));
		}
		if (names.len > 0)
			doctor_say(d, BAD, fix, "node %s is not Ready, and with it %s", node,
				   buf_str(&names));
	}
}

/* Reports the workload's pods that are not Ready, and returns their number. */
static int64_t say_pods(struct doctor *d, json_object *workload, enum rival_kind kind)
{
	json_object *pods = d->f->known[FACT_PODS].value;
	const char *image, *message;
	int64_t n = 0, named = 0;

	for (size_t i = 0; i < doctor_count(pods); i++) {
		json_object *pod = doctor_item(pods, i);

		if (rival_of(pod, &image) != kind || doctor_is_true(pod, "Ready") ||
		    strcmp(doctor_component(pod), doctor_component(workload)) != 0)
			continue;
		n++;
		if (is_explained(d, pod) || ++named > NAMED)
			continue;
		const char *reason = waiting_reason(pod, &message);
		_cleanup_free_ char *fix = pod_fix(d, pod, reason);

		doctor_say(d, BAD, fix, "pod %s on node %s is not Ready: %s%s%s",
			   kube_meta_str(pod, "name"), doctor_text(pod, "spec", "nodeName"), reason,
			   *message ? ": " : "", message);
	}
	return n;
}

static void check_workload(struct doctor *d, json_object *o, enum rival_kind kind, const char *what)
{
	bool set_of_nodes = kind == RIVAL_OUR_SPEAKER;
	int64_t want = set_of_nodes ? small_int(o, "status", "desiredNumberScheduled")
				    : small_int(o, "spec", "replicas");
	int64_t have = small_int(o, "status", set_of_nodes ? "numberReady" : "readyReplicas");
	int64_t replacing = set_of_nodes ? (int64_t)d->served->health.n_replacing : 0;
	_cleanup_free_ char *scale = xasprintf("kubectl -n %s scale deployment %s --replicas=2",
					       d->f->ns, kube_meta_str(o, "name"));
	_cleanup_(buf_fini) struct buf fix = {0};
	const char *failure = doctor_create_failure(d, o, &fix);

	if (failure && (have < want || (want == 0 && set_of_nodes)))
		doctor_say(d, BAD, buf_str(&fix), "%s pods cannot be created: %s", what, failure);
	else if (want == 0 && set_of_nodes)
		doctor_say(d, BAD, "correct spec.nodeSelector of the MetalLB resource",
			   "the %s is wanted on no node", what);
	else if (want == 0)
		doctor_say(d, BAD, scale, "the %s has spec.replicas: 0", what);
	else if (have < want)
		doctor_say(d, say_pods(d, o, kind) + replacing < want - have ? BAD : NOTE, NULL,
			   "%lld of %lld pods of the %s are Ready", (long long)have,
			   (long long)want, what);
	else
		doctor_say(d, OK, NULL, "%s: %lld of %lld pods are Ready", what, (long long)have,
			   (long long)want);
}

/* Never advises a second installation when the wrong namespace was given. */
static char *missing_program_fix(const struct doctor *d)
{
	json_object *list = d->f->known[FACT_DEPLOYMENTS].value;
	const char *image;

	if (doctor_find_ours(d, FACT_DEPLOYMENTS, &image))
		return xasprintf("kubectl -n %s describe metallb", d->f->ns);
	for (size_t i = 0; i < doctor_count(list); i++)
		if (rival_of(doctor_item(list, i), &image) == RIVAL_OUR_OPERATOR)
			return xasprintf("kubectl metallb status -n %s",
					 kube_meta_str(doctor_item(list, i), "namespace"));
	return xstrdup(FIX_INSTALL);
}

static void check_program(struct doctor *d, enum doctor_fact fact, enum rival_kind kind,
			  const char *what)
{
	const char *image;

	if (!doctor_need(d, fact))
		return;
	json_object *o = doctor_find_ours(d, fact, &image);
	_cleanup_free_ char *fix = missing_program_fix(d);

	if (o)
		check_workload(d, o, kind, what);
	else
		doctor_say(d, BAD, fix, "there is no %s of ours in namespace %s", what, d->f->ns);
}

bool doctor_is_webhook_server(const struct doctor_facts *f, json_object *o)
{
	return strcmp(kube_meta_str(o, "namespace"), f->ns) == 0 &&
	       strcmp(doctor_component(o), "webhook-server") == 0;
}

/* The Deployment is absent if the webhooks are disabled or served by the operator. */
static void check_webhook_server(struct doctor *d)
{
	json_object *list = d->f->known[FACT_DEPLOYMENTS].value;

	for (size_t i = 0; i < doctor_count(list); i++)
		if (doctor_is_webhook_server(d->f, doctor_item(list, i)))
			check_workload(d, doctor_item(list, i), RIVAL_NONE, "webhook server");
}

static void check_programs(struct doctor *d)
{
	say_nodes(d);
	check_program(d, FACT_DEPLOYMENTS, RIVAL_OUR_OPERATOR, "operator");
	check_webhook_server(d);
	check_program(d, FACT_DAEMONSETS, RIVAL_OUR_SPEAKER, "speaker");
}

static void check_data_plane(struct doctor *d, json_object *metallb)
{
	json_object *settings = kube_json_get(kube_json_get(metallb, "spec"), "dataPlane");
	json_object *unavailable = true_condition(metallb, "DataPlaneUnavailable");
	_cleanup_free_ char *fix = xasprintf("kubectl -n %s patch metallb metallb --type=merge -p "
					     "'{\"spec\":{\"dataPlane\":{\"enabled\":true}}}' "
					     "(Helm value: speaker.dataPlane.enabled)",
					     d->f->ns);

	if (unavailable)
		doctor_say(d, WARN, NULL, "%s", kube_json_str(unavailable, "message"));
	else if (!json_object_get_boolean(kube_json_get(settings, "enabled")))
		doctor_say(d, NOTE, fix,
			   "the data plane is disabled: requests go to the pods of a dead node for "
			   "about 50 s, and VIPs do not reply to ping");
}

/* Checks the speaker rollout, using the conditions of the MetalLB resource. */
static void check_rollout(struct doctor *d)
{
	json_object *list = doctor_need(d, FACT_METALLBS), *c;

	if (!list)
		return;
	if (doctor_count(list) == 0)
		doctor_say(d, NOTE,
			   "create a MetalLB resource (metallb.io/v1beta1) named metallb in the "
			   "operator's namespace",
			   "there is no MetalLB resource: the operator keeps no speakers");
	for (size_t i = 0; i < doctor_count(list); i++) {
		json_object *o = doctor_item(list, i);
		const char *name = kube_meta_str(o, "name");

		if ((c = true_condition(o, "Degraded")))
			doctor_say(d, BAD, NULL, "MetalLB %s is Degraded: %s", name,
				   kube_json_str(c, "message"));
		else if ((c = true_condition(o, "Progressing")))
			doctor_say(d, NOTE, NULL, "MetalLB %s is Progressing: %s", name,
				   kube_json_str(c, "message"));
		else
			doctor_say(d, OK, NULL, "MetalLB %s is as it should be", name);
		check_data_plane(d, o);
	}
}

char *doctor_leader(const struct doctor *d)
{
	const char *holder = doctor_text(d->f->known[FACT_LEASE].value, "spec", "holderIdentity");

	return xstrndup(holder, strcspn(holder, "_")); /* POD_UID_RANDOM */
}

static char *operator_logs_command(const struct doctor *d)
{
	return xasprintf("kubectl -n %s logs -l component=controller --prefix --tail=100",
			 d->f->ns);
}

static void check_leader(struct doctor *d)
{
	_cleanup_free_ char *logs = operator_logs_command(d);
	json_object *lease = doctor_need(d, FACT_LEASE);
	int64_t duration = small_int(lease, "spec", "leaseDurationSeconds") * USEC_PER_SEC;
	_cleanup_free_ char *pod = doctor_leader(d);
	usec_t renewed;

	if (!lease)
		return;
	if (!*pod) {
		_cleanup_free_ char *fix = xasprintf("kubectl -n %s get pods", d->f->ns);

		doctor_say(d, BAD, fix,
			   "no replica of the operator leads: no Service gets an address");
		return;
	}
	if (!clock_parse_rfc3339(doctor_text(lease, "spec", "renewTime"), &renewed) ||
	    d->f->now == 0)
		doctor_say(d, UNKNOWN, NULL, "not checked: the time of the renewal is not known");
	else if (d->f->now - renewed > duration + USEC_PER_SEC)
		doctor_say(d, BAD, logs,
			   "the Lease of %s ran out %lld s ago: no Service gets an address", pod,
			   (long long)((d->f->now - renewed - duration) / USEC_PER_SEC));
	else
		doctor_say(d, OK, NULL, "%s leads", pod);
}

/* ---- webhooks ---- */

/* Returns the name of a failed node whose webhook pod still gets requests, or NULL. */
static const char *failed_webhook_node(const struct doctor *d)
{
	json_object *pods = d->f->known[FACT_PODS].value;

	for (size_t i = 0; i < doctor_count(pods); i++) {
		json_object *pod = doctor_item(pods, i);

		if (doctor_is_webhook_server(d->f, pod) && doctor_is_true(pod, "Ready") &&
		    health_of(d, pod)->failed)
			return health_of(d, pod)->name;
	}
	return NULL;
}

static void check_webhook(struct doctor *d)
{
	_cleanup_free_ char *logs = operator_logs_command(d);
	const struct doctor_known *config = &d->f->known[FACT_WEBHOOK];
	json_object *probe = d->f->known[FACT_PROBE].value;
	const char *message = kube_json_str(probe, "message");
	int64_t status = json_object_get_int64(kube_json_get(probe, "status"));

	if (!config->value && !config->problem) {
		doctor_say(d, BAD, logs,
			   "no webhook is registered: nothing checks what is applied");
		return;
	}
	if (!probe)
		(void)doctor_need(d, FACT_PROBE);
	else if (strstr(message, "denied the request"))
		doctor_say(d, OK, NULL, "a pool that is no pool is refused");
	else if (status >= 200 && status < 300)
		doctor_say(d, BAD, NULL,
			   "a pool that is no pool was accepted: the webhook is not asked");
	else if (strstr(message, "failed calling webhook") && failed_webhook_node(d))
		doctor_say(d, NOTE, NULL, "a request failed; one replica is on the failed node %s",
			   failed_webhook_node(d));
	else if (strstr(message, "failed calling webhook"))
		doctor_say(d, BAD,
			   "let the API server reach the webhook-server pods on TCP port 9443, or "
			   "run the operator with --webhook-failure-policy=Ignore",
			   "the API server cannot reach it: %s", message);
	else
		doctor_say(d, UNKNOWN, NULL, "not checked: %s", message);
}

/* ---- RBAC permissions ---- */

static void check_rights(struct doctor *d)
{
	_cleanup_(buf_fini) struct buf missing = {0}, own = {0};
	size_t n_missing = 0, n_own = 0, n_asked = 0;
	const char *problem = "";

	for (size_t i = 0; i < doctor_count(d->f->rights); i++) {
		json_object *r = doctor_item(d->f->rights, i);
		const char *account = kube_json_str(r, "account");

		if (*kube_json_str(r, "problem")) {
			problem = kube_json_str(r, "problem");
			continue;
		}
		n_asked += *account != '\0';
		if (json_object_get_boolean(kube_json_get(r, "allowed")))
			continue;
		if (!*account && n_own++ < NAMED)
			buf_printf(&own, "%s%s", own.len ? ", " : "", kube_json_str(r, "right"));
		if (*account && n_missing++ < NAMED)
			buf_printf(&missing, "%s%s may not %s", missing.len ? ", " : "", account,
				   kube_json_str(r, "right"));
	}
	if (n_missing > 0)
		doctor_say(d, BAD, FIX_INSTALL, "%s%s", buf_str(&missing),
			   n_missing > NAMED ? " and more" : "");
	else if (n_asked > 0)
		doctor_say(d, OK, NULL, "%zu rights looked at, the service accounts have theirs",
			   n_asked);
	if (n_own > 0)
		doctor_say(d, NOTE, NULL, "you yourself may not %s", buf_str(&own));
	if (*problem)
		doctor_say(d, UNKNOWN, NULL, "not checked: %s", problem);
}

/* ---- configuration ---- */

static void check_config(struct doctor *d)
{
	json_object *states = doctor_need(d, FACT_STATES);
	size_t bad = 0;

	for (size_t i = 0; i < doctor_count(states); i++) {
		json_object *o = doctor_item(states, i);

		if (strcmp(doctor_text(o, "status", "result"), "Invalid") != 0)
			continue;
		bad++;
		doctor_say(d, BAD, NULL, "%s: %s", kube_meta_str(o, "name"),
			   doctor_text(o, "status", "errorSummary"));
	}
	if (states && bad == 0)
		doctor_say(d, OK, NULL, "no program reports a mistake in it");
	if (d->f->known[FACT_POOLS].value && doctor_count(d->f->known[FACT_POOLS].value) == 0)
		doctor_say(d, NOTE, FIX_POOL,
			   "there is no IPAddressPool: no Service can get an address");
}

/* ---- running the checks ---- */

static const struct {
	const char *name;
	void (*check)(struct doctor *d);
	bool preflight; /* also applies while only MetalLB is installed */
} checks[] = {
	{"crds", doctor_check_crds, false},
	{"node-health", doctor_check_node_health, false},
	{"workloads", check_programs, false},
	{"rollout", check_rollout, false},
	{"leader", check_leader, false},
	{"webhook", check_webhook, false},
	{"rbac", check_rights, false},
	{"kube-proxy", doctor_check_kube_proxy, true},
	{"metallb", doctor_check_metallb, false},
	{"other-controllers", doctor_check_others, false},
	{"speaker-ports", doctor_check_ports, false},
	{"rp-filter", doctor_check_rp_filter, false},
	{"layer2-balance", doctor_check_shares, false},
	{"node-addresses", doctor_check_nodes, true},
	{"clocks", doctor_check_clocks, true},
	{"configuration", check_config, false},
	{"services", doctor_check_services, false},
	{"announced", doctor_check_announced, false},
	{"bgp-sessions", doctor_check_sessions, false},
};

void doctor_run(struct doctor *d, const char *check)
{
	for (size_t i = 0; i < ARRAY_SIZE(checks); i++) {
		if (strcmp(checks[i].name, check) != 0)
			continue;
		d->check = check;
		checks[i].check(d);
	}
}

bool doctor_check(const struct doctor_facts *f, struct json_object *findings)
{
	struct doctor d = {.f = f, .findings = findings};
	const char *image;
	bool only_metallb = doctor_has_metallb(&d) &&
			    !doctor_find_ours(&d, FACT_DEPLOYMENTS, &image) &&
			    !doctor_find_ours(&d, FACT_DAEMONSETS, &image);

	d.served = served_new(&d);
	for (size_t i = 0; i < ARRAY_SIZE(checks); i++)
		if (checks[i].preflight || !only_metallb)
			doctor_run(&d, checks[i].name);
	served_free(d.served);
	return d.n_bad == 0;
}

void doctor_facts_fini(struct doctor_facts *f)
{
	for (size_t i = 0; i < FACT_COUNT; i++) {
		json_object_put(f->known[i].value);
		free(f->known[i].problem);
	}
	free(f->own_ns);
	json_object_put(f->rights);
	json_object_put(f->crds);
	*f = (struct doctor_facts){0};
}
