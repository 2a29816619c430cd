#include "operator/cli/checks/checks.h"

#include <stdarg.h>

#include "metallb/xalloc.h"
#include "operator/cli/checks/checks_impl.h"
#include "operator/cli/model/control_plane.h"

/* All checks, ordered so that root causes are reported before their symptoms. */
static const struct {
	const char *name;
	void (*run)(struct checker *d);
	unsigned sets; /* enum check_set bits; CHECKS_DOCTOR always includes the check */
} checks[] = {
	{"control-plane-vip", check_control_plane,
	 CHECKS_STATUS | CHECKS_VIP_ONLY | CHECKS_PREFLIGHT},
	{"crds", check_crds, CHECKS_STATUS},
	{"metallb", check_metallb, CHECKS_STATUS},
	{"node-health", check_node_health, CHECKS_STATUS | CHECKS_WHY},
	{"workloads", check_workloads, CHECKS_STATUS},
	{"leader", check_leader, CHECKS_STATUS},
	{"webhook", check_webhook, 0},
	{"rbac", check_rbac, 0},
	{"other-controllers", check_other_controllers, 0},
	{"bgp-sessions", check_sessions, CHECKS_STATUS},
	{"announced", check_announced, CHECKS_STATUS},
	{"services", check_services, CHECKS_STATUS},
	{"kube-proxy", check_kube_proxy, CHECKS_STATUS | CHECKS_PREFLIGHT},
	{"speaker-ports", check_ports, CHECKS_STATUS},
	{"pauses", check_pauses, 0},
	{"canary", check_canary, 0},
	{"rp-filter", check_rp_filter, CHECKS_STATUS},
	{"node-addresses", check_node_addresses, CHECKS_PREFLIGHT},
	{"clocks", check_clocks, CHECKS_PREFLIGHT},
	{"configuration", check_config, CHECKS_STATUS},
	{"rollout", check_rollout, CHECKS_STATUS},
	{"pod-readiness", check_pod_readiness, 0},
	{"layer2-balance", check_layer2_balance, CHECKS_STATUS},
	{"frr-k8s", check_frr_k8s, 0},
	{"migration", check_migration, CHECKS_PREFLIGHT},
};

void check_report(struct checker *d, enum result result, const char *fix, const char *fmt, ...)
{
	static const char *const names[] = {[OK] = "ok",
					    [BAD] = "bad",
					    [WARN] = "warning",
					    [NOTE] = "note",
					    [UNKNOWN] = "unknown"};
	va_list ap;

	va_start(ap, fmt);
	_cleanup_free_ char *message = xvasprintf(fmt, ap);

	va_end(ap);
	d->n_bad += result == BAD;
	json_append(d->findings, "{'check':%s, 'result':%s, 'message':%s, 'fix':%s}", d->check,
		    names[result], message, fix ? fix : "");
}

json_object *check_require(struct checker *d, enum fact fact)
{
	const struct fact_result *k = &d->f->results[fact];

	/* The status lists the missing permissions separately. */
	if (!k->value && !(k->forbidden && d->set == CHECKS_STATUS))
		check_report(d, UNKNOWN, NULL, "not checked: %s%s",
			     k->error ? k->error : fact_sources[fact].label,
			     k->error ? "" : " not found");
	return k->value;
}

json_object *checks_run(struct cluster *cluster, enum check_set set)
{
	const struct facts *f = cluster->f;
	struct checker d = {.f = f, .cluster = cluster, .set = set, .findings = json_new("[]")};

	if (set == CHECKS_DOCTOR && facts_have_metallb(f) &&
	    !workload_find_ours(f, FACT_DEPLOYMENTS) && !workload_find_ours(f, FACT_DAEMONSETS))
		d.set = CHECKS_PREFLIGHT;
	else if (control_plane_is_standalone(f))
		d.set = CHECKS_VIP_ONLY;
	for (size_t i = 0; i < ARRAY_SIZE(checks); i++) {
		d.check = checks[i].name;
		if ((checks[i].sets | CHECKS_DOCTOR) & d.set)
			checks[i].run(&d);
	}
	return d.findings;
}

bool checks_passed(json_object *findings)
{
	json_for_each (findings, finding)
		if (json_is(finding, "result", "bad"))
			return false;
	return true;
}
