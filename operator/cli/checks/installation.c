/*
 * Checks the installation itself: workloads, leader election,
 * webhooks, RBAC permissions and configuration. No I/O.
 */
#include <stdarg.h>
#include <string.h>

#include "metallb/buf.h"
#include "metallb/clock.h"
#include "metallb/xalloc.h"
#include "operator/cli/checks/checks_impl.h"
#include "operator/coexist/rival.h"

#define NAMED 5 /* maximum number of items listed by name */

/* Clamps an int32 API field to 0..INT32_MAX, because a bundle is untrusted input. */
static int64_t small_int(json_object *o, const char *outer, const char *inner)
{
	int64_t v = doctor_int(o, outer, inner);

	return v < 0 ? 0 : v > INT32_MAX ? INT32_MAX : v;
}

/* ---- workloads ---- */

/* Returns a container's waiting reason, such as "ErrImagePull", or else the pod's phase. */
static const char *waiting_reason(json_object *pod, const char **message)
{
	json_for_each (json_at(pod, "status", "containerStatuses"), item) {
		json_object *state = kube_json_get(item, "state");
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
		return xasprintf(
			"check the image name and the pull secret: kubectl -n %s describe pod %s",
			d->f->ns, name);
	if (strcmp(reason, "CrashLoopBackOff") == 0)
		return xasprintf("kubectl -n %s logs %s --previous", d->f->ns, name);
	if (strcmp(reason, "Running") != 0)
		return xasprintf("kubectl -n %s describe pod %s", d->f->ns, name);
	return xasprintf("kubectl -n %s logs %s", d->f->ns, name);
}

static const struct node_health *health_of(const struct doctor *d, json_object *pod)
{
	return cluster_health_node(&d->served->health, doctor_text(pod, "spec", "nodeName"));
}

/* Returns whether neither the pod nor its node is Ready. The phase may still be Running. */
static bool has_no_node(const struct doctor *d, json_object *pod)
{
	json_object *node = health_of(d, pod)->node;

	return node && !doctor_is_true(node, "Ready") && !doctor_is_true(pod, "Ready");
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

	json_for_each (nodes, entry) {
		const char *node = kube_meta_str(entry, "name");
		_cleanup_free_ char *fix = xasprintf("kubectl describe node %s", node);
		_cleanup_(buf_fini) struct buf names = {0};

		if (doctor_is_true(entry, "Ready") ||
		    node_health_has_finding(cluster_health_node(&d->served->health, node)))
			continue;
		json_for_each (pods, pod) {
			if (strcmp(doctor_text(pod, "spec", "nodeName"), node) == 0 &&
			    has_no_node(d, pod) && rival_of(pod, &image) != RIVAL_NONE)
				buf_printf(&names, "%s%s", names.len ? ", " : "",
					   kube_meta_str(pod, "name"));
		}
		if (names.len > 0)
			doctor_say(d, BAD, fix, "node %s is not Ready; affected pods: %s", node,
				   buf_str(&names));
	}
}

/* Reports the workload's pods that are not Ready, and returns their number. */
static int64_t say_pods(struct doctor *d, json_object *workload, enum rival_kind kind)
{
	const char *image, *message;
	int64_t n = 0, named = 0;

	json_for_each (d->f->known[FACT_PODS].value, pod) {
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
	const char *failure = doctor_create_failure(d->f, o, &fix);

	if (failure && (have < want || (want == 0 && set_of_nodes)))
		doctor_say(d, BAD, buf_str(&fix), "%s pods cannot be created: %s", what, failure);
	else if (want == 0 && set_of_nodes)
		doctor_say(d, BAD, "correct spec.nodeSelector of the MetalLB resource",
			   "the %s is not scheduled on any node", what);
	else if (want == 0)
		doctor_say(d, BAD, scale, "the %s has spec.replicas: 0", what);
	else if (have < want)
		doctor_say(d, say_pods(d, o, kind) + replacing < want - have ? BAD : NOTE, NULL,
			   "%lld of %lld %s pods are Ready", (long long)have, (long long)want,
			   what);
	else
		doctor_say(d, OK, NULL, "%s: %lld of %lld pods are Ready", what, (long long)have,
			   (long long)want);
}

/* Never advises a second installation when the wrong namespace was given. */
static char *missing_program_fix(const struct doctor *d)
{
	const char *image;

	if (doctor_find_ours(d->f, FACT_DEPLOYMENTS))
		return xasprintf("kubectl -n %s describe metallb", d->f->ns);
	json_for_each (d->f->known[FACT_DEPLOYMENTS].value, item)
		if (rival_of(item, &image) == RIVAL_OUR_OPERATOR)
			return xasprintf("kubectl metallb status -n %s",
					 kube_meta_str(item, "namespace"));
	return xstrdup(FIX_INSTALL);
}

static void check_program(struct doctor *d, enum doctor_fact fact, enum rival_kind kind,
			  const char *what)
{
	if (!doctor_need(d, fact))
		return;
	json_object *o = doctor_find_ours(d->f, fact);
	_cleanup_free_ char *fix = missing_program_fix(d);

	if (o)
		check_workload(d, o, kind, what);
	else
		doctor_say(d, BAD, fix, "the %s is not installed in namespace %s", what, d->f->ns);
}

/* The Deployment is absent if the webhooks are disabled or served by the operator. */
static void check_webhook_server(struct doctor *d)
{
	json_for_each (d->f->known[FACT_DEPLOYMENTS].value, item)
		if (doctor_is_webhook_server(d->f, item))
			check_workload(d, item, RIVAL_NONE, "webhook server");
}

void doctor_check_programs(struct doctor *d)
{
	say_nodes(d);
	check_program(d, FACT_DEPLOYMENTS, RIVAL_OUR_OPERATOR, "operator");
	check_webhook_server(d);
	check_program(d, FACT_DAEMONSETS, RIVAL_OUR_SPEAKER, "speaker");
}

static void check_data_plane(struct doctor *d, json_object *metallb)
{
	json_object *settings = json_at(metallb, "spec", "dataPlane");
	json_object *unavailable = doctor_is_true(metallb, "DataPlaneUnavailable");
	_cleanup_free_ char *fix = xasprintf("kubectl -n %s patch metallb metallb --type=merge -p "
					     "'{\"spec\":{\"dataPlane\":{\"enabled\":true}}}' "
					     "(Helm value: speaker.dataPlane.enabled)",
					     d->f->ns);

	if (unavailable)
		doctor_say(d, WARN, NULL, "%s", kube_json_str(unavailable, "message"));
	else if (!json_flag(settings, "enabled"))
		doctor_say(d, NOTE, fix,
			   "the data plane is disabled: requests go to the pods of a dead node for "
			   "about 50 s, and VIPs do not reply to ping");
}

/* Checks the speaker rollout, using the conditions of the MetalLB resource. */
void doctor_check_rollout(struct doctor *d)
{
	json_object *list = doctor_need(d, FACT_METALLBS), *c;

	if (!list)
		return;
	if (doctor_count(list) == 0)
		doctor_say(d, NOTE,
			   "create a MetalLB resource (metallb.io/v1beta1) named metallb in the "
			   "operator's namespace",
			   "there is no MetalLB resource: the operator does not deploy speakers");
	json_for_each (list, o) {
		const char *name = kube_meta_str(o, "name");

		if ((c = doctor_is_true(o, "Degraded")))
			doctor_say(d, BAD, NULL, "MetalLB %s is Degraded: %s", name,
				   kube_json_str(c, "message"));
		else if ((c = doctor_is_true(o, "Progressing")))
			doctor_say(d, NOTE, NULL, "MetalLB %s is Progressing: %s", name,
				   kube_json_str(c, "message"));
		else
			doctor_say(d, OK, NULL, "MetalLB %s is healthy", name);
		check_data_plane(d, o);
	}
}

static char *operator_logs_command(const struct doctor *d)
{
	return xasprintf("kubectl -n %s logs -l component=controller --prefix --tail=100",
			 d->f->ns);
}

void doctor_check_leader(struct doctor *d)
{
	_cleanup_free_ char *logs = operator_logs_command(d);
	json_object *lease = doctor_need(d, FACT_LEASE);
	int64_t duration = small_int(lease, "spec", "leaseDurationSeconds") * USEC_PER_SEC;
	_cleanup_free_ char *pod = doctor_leader(d->f);
	usec_t renewed;

	if (!lease)
		return;
	if (!*pod) {
		_cleanup_free_ char *fix = xasprintf("kubectl -n %s get pods", d->f->ns);

		doctor_say(d, BAD, fix, "the operator has no leader: IPs are not being allocated");
		return;
	}
	if (!clock_parse_rfc3339(doctor_text(lease, "spec", "renewTime"), &renewed) ||
	    d->f->now == 0)
		doctor_say(d, UNKNOWN, NULL, "not checked: the age of the Lease is unknown");
	else if (d->f->now - renewed > duration + USEC_PER_SEC)
		doctor_say(d, BAD, logs,
			   "the Lease of %s expired %lld s ago: IPs are not being allocated", pod,
			   (long long)((d->f->now - renewed - duration) / USEC_PER_SEC));
	else
		doctor_say(d, OK, NULL, "%s is the leader", pod);
}

/* ---- webhooks ---- */

/* Returns the name of a failed node whose webhook pod still gets requests, or NULL. */
static const char *failed_webhook_node(const struct doctor *d)
{
	json_for_each (d->f->known[FACT_PODS].value, pod) {
		if (doctor_is_webhook_server(d->f, pod) && doctor_is_true(pod, "Ready") &&
		    health_of(d, pod)->failed)
			return health_of(d, pod)->name;
	}
	return NULL;
}

void doctor_check_webhook(struct doctor *d)
{
	_cleanup_free_ char *logs = operator_logs_command(d);
	const struct doctor_known *config = &d->f->known[FACT_WEBHOOK];
	json_object *probe = d->f->known[FACT_PROBE].value;
	const char *message = kube_json_str(probe, "message");
	int64_t status = json_object_get_int64(kube_json_get(probe, "status"));

	if (!config->value && !config->problem) {
		doctor_say(d, BAD, logs, "no webhook is registered: resources are not validated");
		return;
	}
	if (!probe)
		(void)doctor_need(d, FACT_PROBE);
	else if (strstr(message, "denied the request"))
		doctor_say(d, OK, NULL, "an invalid test pool is rejected");
	else if (status >= 200 && status < 300)
		doctor_say(d, BAD, NULL,
			   "an invalid test pool was accepted: the API server does not call the "
			   "webhook");
	else if (strstr(message, "failed calling webhook") && failed_webhook_node(d))
		doctor_say(d, NOTE, NULL, "a request failed; one replica is on the failed node %s",
			   failed_webhook_node(d));
	else if (strstr(message, "failed calling webhook"))
		doctor_say(d, BAD,
			   "let the API server reach the webhook-server pods on TCP port 9443, or "
			   "run the operator with --webhook-failure-policy=Ignore",
			   "the API server cannot reach the webhook: %s", message);
	else
		doctor_say(d, UNKNOWN, NULL, "not checked: %s", message);
}

/* ---- RBAC permissions ---- */

void doctor_check_rights(struct doctor *d)
{
	_cleanup_(buf_fini) struct buf missing = {0}, own = {0};
	size_t n_missing = 0, n_own = 0, n_asked = 0;
	const char *problem = "";

	json_for_each (d->f->rights, r) {
		const char *account = kube_json_str(r, "account");

		if (*kube_json_str(r, "problem")) {
			problem = kube_json_str(r, "problem");
			continue;
		}
		n_asked += *account != '\0';
		if (json_flag(r, "allowed"))
			continue;
		if (!*account && n_own++ < NAMED)
			buf_printf(&own, "%s%s", own.len ? ", " : "",
				   kube_json_str(r, "permission"));
		if (*account && n_missing++ < NAMED)
			buf_printf(&missing, "%s%s cannot %s", missing.len ? ", " : "", account,
				   kube_json_str(r, "permission"));
	}
	if (n_missing > 0)
		doctor_say(d, BAD, FIX_INSTALL, "%s%s", buf_str(&missing),
			   n_missing > NAMED ? " and more" : "");
	else if (n_asked > 0)
		doctor_say(d, OK, NULL, "the service accounts have all %zu required permissions",
			   n_asked);
	if (n_own > 0)
		doctor_say(d, NOTE, NULL, "the current user cannot %s", buf_str(&own));
	if (*problem)
		doctor_say(d, UNKNOWN, NULL, "not checked: %s", problem);
}

/* ---- configuration ---- */

void doctor_check_config(struct doctor *d)
{
	json_object *states = doctor_need(d, FACT_STATES);
	size_t bad = 0;

	json_for_each (states, o) {
		if (strcmp(doctor_text(o, "status", "result"), "Invalid") != 0)
			continue;
		bad++;
		doctor_say(d, BAD, NULL, "%s: %s", kube_meta_str(o, "name"),
			   doctor_text(o, "status", "errorSummary"));
	}
	if (states && bad == 0)
		doctor_say(d, OK, NULL, "no configuration errors are reported");
	if (d->f->known[FACT_POOLS].value && doctor_count(d->f->known[FACT_POOLS].value) == 0)
		doctor_say(d, NOTE, FIX_POOL, "there is no IPAddressPool: no IPs can be allocated");
}
