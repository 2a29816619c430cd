#include "operator/cli/checks/checks.h"

#include <stdarg.h>

#include "metallb/xalloc.h"
#include "operator/cli/checks/checks_impl.h"

/* Ordered by impact, so that root causes appear before their symptoms. */
static const struct {
	const char *name;
	void (*run)(struct doctor *d);
	unsigned sets; /* enum check_set, in addition to CHECKS_DOCTOR */
} checks[] = {
	{"crds", doctor_check_crds, CHECKS_STATUS},
	{"metallb", doctor_check_metallb, CHECKS_STATUS},
	{"node-health", doctor_check_node_health, CHECKS_STATUS | CHECKS_WHY},
	{"workloads", doctor_check_programs, CHECKS_STATUS},
	{"leader", doctor_check_leader, CHECKS_STATUS},
	{"webhook", doctor_check_webhook, 0},
	{"rbac", doctor_check_rights, 0},
	{"other-controllers", doctor_check_others, 0},
	{"bgp-sessions", doctor_check_sessions, CHECKS_STATUS},
	{"announced", doctor_check_announced, CHECKS_STATUS},
	{"services", doctor_check_services, CHECKS_STATUS},
	{"kube-proxy", doctor_check_kube_proxy, CHECKS_STATUS | CHECKS_PREFLIGHT},
	{"speaker-ports", doctor_check_ports, CHECKS_STATUS},
	{"rp-filter", doctor_check_rp_filter, CHECKS_STATUS},
	{"node-addresses", doctor_check_nodes, CHECKS_PREFLIGHT},
	{"clocks", doctor_check_clocks, CHECKS_PREFLIGHT},
	{"configuration", doctor_check_config, CHECKS_STATUS},
	{"rollout", doctor_check_rollout, CHECKS_STATUS},
	{"layer2-balance", doctor_check_shares, CHECKS_STATUS},
};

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
	json_set_str(o, "check", d->check);
	json_set_str(o, "result", names[verdict]);
	json_set_str(o, "message", message);
	json_set_str(o, "fix", fix ? fix : "");
	json_object_array_add(d->findings, o);
}

json_object *doctor_need(struct doctor *d, enum doctor_fact fact)
{
	const struct doctor_known *k = &d->f->known[fact];

	if (!k->value)
		doctor_say(d, UNKNOWN, NULL, "not checked: %s",
			   k->problem ? k->problem : "resource not found");
	return k->value;
}

json_object *checks_run(struct served *cluster, enum check_set set)
{
	const struct doctor_facts *f = cluster->f;
	struct doctor d = {
		.f = f, .served = cluster, .set = set, .findings = json_object_new_array()};

	if (set == CHECKS_DOCTOR && doctor_has_metallb(f) &&
	    !doctor_find_ours(f, FACT_DEPLOYMENTS) && !doctor_find_ours(f, FACT_DAEMONSETS))
		d.set = CHECKS_PREFLIGHT;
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
