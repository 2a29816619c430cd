/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/cli/checks/checks.h"

#include <stdlib.h>

#include "metallb/xalloc.h"
#include "operator/cli/checks/checks_impl.h"
#include "operator/cli/model/control_plane.h"

/* Situations in which only some checks apply. */
enum {
	PREFLIGHT = 1 << 0,   /* doctor, while MetalLB runs without any of our programs */
	VIP_ONLY = 1 << 1,    /* only the control plane VIP is installed */
	NO_SPEAKERS = 1 << 2, /* cluster.settings.allocation_only */
	/* only MetalLB's workloads exist, with its image or ours, and PREFLIGHT does not apply */
	METALLB = 1 << 3,
	/*
	 * doctor, while the MetalLB Operator and our operator overwrite each other's workloads.
	 * Only that conflict is reported, because other findings would be its symptoms.
	 */
	TWO_OPERATORS = 1 << 4,
};

#define READS(name) FACT_BIT(FACT_##name)
#define WORKLOADS   (READS(DEPLOYMENTS) | READS(DAEMONSETS))
#define SETTINGS    (WORKLOADS | READS(METALLBS))        /* for cluster.settings */
#define CONFIG      FACT_BITS_CONFIG                     /* for cluster.config */
#define HEALTH      (READS(CONFIG_STATES) | READS(PODS)) /* for cluster.health */
/* For the states of cluster.services. */
#define ANNOUNCEMENTS (READS(SERVICES) | READS(SLICES) | READS(L2STATUSES) | READS(BGPSTATUSES))

/* All checks, ordered so that root causes are reported before their symptoms. */
static const struct check_spec {
	const char *name;
	void (*run)(struct checker *ck);
	uint64_t needs;  /* facts without which the check does not run */
	uint64_t uses;   /* further facts; after a read error, the check runs but cannot pass */
	unsigned sets;   /* enum fact_set: facts that not every command requests */
	unsigned during; /* the situations in which the check also applies */
} checks[] = {
	{"control-plane-vip", check_control_plane,
	 .uses = READS(VIP_PODS) | READS(SERVICES) | READS(PEERS),
	 .during = VIP_ONLY | PREFLIGHT | NO_SPEAKERS | METALLB},
	{"crds", check_crds, .uses = READS(CRDS), .during = NO_SPEAKERS},
	{"metallb", check_metallb, .needs = WORKLOADS, .uses = READS(PODS),
	 .during = NO_SPEAKERS | TWO_OPERATORS},
	{"node-health", check_node_health, .needs = HEALTH | READS(NODES)},
	{"workloads", check_workloads, .needs = WORKLOADS | READS(PODS),
	 .uses = HEALTH | READS(NODES), .during = NO_SPEAKERS | METALLB},
	{"speaker-only", check_speaker_only, .sets = FACTS_DOCTOR, .during = PREFLIGHT | METALLB},
	{"leader", check_leader, .uses = READS(LEASE), .during = NO_SPEAKERS},
	{"webhook", check_webhook,
	 .uses = READS(WEBHOOK) | READS(OLD_WEBHOOK) | READS(WEBHOOK_PROBE), .sets = FACTS_DOCTOR,
	 .during = NO_SPEAKERS},
	{"rbac", check_rbac, .uses = WORKLOADS, .sets = FACTS_DOCTOR, .during = NO_SPEAKERS},
	{"other-controllers", check_other_controllers,
	 .needs = WORKLOADS | READS(SERVICES) | READS(POOLS),
	 .uses = SETTINGS | READS(CONFIG_STATES), .during = NO_SPEAKERS | METALLB},
	{"bgp-sessions", check_sessions, .needs = READS(PEERS) | READS(SESSIONS),
	 .uses = CONFIG | HEALTH | READS(DAEMONSETS) | READS(FRR_PODS), .during = METALLB},
	{"announced", check_announced, .needs = ANNOUNCEMENTS,
	 .uses = CONFIG | HEALTH | SETTINGS | READS(SESSIONS) | READS(FRR_PODS), .during = METALLB},
	{"services", check_services, .needs = READS(SERVICES),
	 .uses = READS(SLICES) | READS(POOLS) | SETTINGS, .during = NO_SPEAKERS | METALLB},
	{"kube-proxy", check_kube_proxy,
	 .uses = READS(KUBE_PROXY) | HEALTH | ANNOUNCEMENTS | CONFIG | READS(DAEMONSETS),
	 .during = PREFLIGHT | METALLB},
	{"speaker-ports", check_ports, .needs = HEALTH},
	{"pauses", check_pauses, .needs = HEALTH},
	{"canary", check_canary, .needs = HEALTH, .uses = SETTINGS},
	{"rp-filter", check_rp_filter, .needs = HEALTH},
	{"configured-vips", check_configured_vips, .needs = HEALTH | ANNOUNCEMENTS | READS(NODES)},
	{"link-down-routes", check_link_down_routes, .needs = HEALTH, .uses = ANNOUNCEMENTS},
	{"data-plane", check_data_plane_features, .needs = READS(CONFIG_STATES),
	 .uses = ANNOUNCEMENTS | READS(POOLS)},
	{"node-addresses", check_node_addresses, .needs = READS(NODES),
	 .uses = CONFIG | HEALTH | READS(KUBE_PROXY) | READS(DAEMONSETS),
	 .during = PREFLIGHT | NO_SPEAKERS | METALLB},
	{"clocks", check_clocks, .needs = READS(NODE_LEASES), .uses = READS(LEASE) | READS(NODES),
	 .sets = FACTS_CLOCKS, .during = PREFLIGHT | NO_SPEAKERS | METALLB},
	{"configuration", check_config, .needs = READS(CONFIG_STATES), .uses = CONFIG,
	 .during = NO_SPEAKERS | METALLB},
	{"rollout", check_rollout, .needs = WORKLOADS, .uses = SETTINGS, .during = NO_SPEAKERS},
	{"pod-readiness", check_pod_readiness, .needs = WORKLOADS, .uses = SETTINGS | HEALTH,
	 .sets = FACTS_DOCTOR},
	{"layer2-balance", check_layer2_balance, .needs = HEALTH},
	{"frr-k8s", check_frr_k8s, .needs = WORKLOADS | READS(PODS),
	 .uses = READS(FRR_CONFIGURATIONS) | READS(NODES) | READS(PEERS), .sets = FACTS_DOCTOR},
	{"migration", check_migration, .needs = WORKLOADS, .sets = FACTS_DOCTOR,
	 .during = PREFLIGHT | NO_SPEAKERS | METALLB},
	{"probe", check_probe, .needs = 0, .during = NO_SPEAKERS | METALLB},
};

static bool applies(const struct check_spec *c, const struct facts *f, unsigned situation)
{
	return !(c->sets & ~f->sets) && !(situation & ~c->during);
}

/* Reports the facts in the mask `read` that the user may not read, in one finding. */
static void report_forbidden(struct checker *ck, uint64_t read)
{
	ck->check = "permissions";
	for (enum fact fact = 0; fact < FACT_COUNT; fact++) {
		if (!(read & FACT_BIT(fact)) || !ck->f->results[fact].forbidden)
			continue;
		check_report_on(ck, ABOUT(.label = fact_sources[fact].label), UNKNOWN,
				"ask an administrator for get, list and watch permissions, as in "
				"the ClusterRole metallb-system:viewer (Helm: RELEASE:viewer)",
				"no permission to read {}");
		ck->reported |= FACT_BIT(fact);
	}
}

static void run_check(struct checker *ck, const struct check_spec *c)
{
	bool can_run = true;

	ck->check = c->name;
	ck->topic = NULL;
	ck->n_problems = 0;
	ck->has_failed = ck->lacks_data = false;
	for (enum fact fact = 0; fact < FACT_COUNT; fact++) {
		const struct fact_result *res = &ck->f->results[fact];
		bool needed = c->needs & FACT_BIT(fact);

		if ((needed && !res->value) ||
		    ((c->needs | c->uses) & FACT_BIT(fact) && res->error))
			check_report_missing(ck, fact);
		if (needed && !res->value)
			can_run = false;
	}
	if (can_run && c->run)
		c->run(ck);
}

json_object *checks_run(struct cluster *cluster, const char *service)
{
	const struct facts *f = cluster->f;
	struct checker ck = {.f = f, .cluster = cluster};
	unsigned situation = control_plane_is_standalone(f) ? VIP_ONLY : 0;
	uint64_t read = 0;

	if (facts_have_only_metallb(f))
		situation = f->sets & FACTS_DOCTOR && !cluster->settings.speaker_only ? PREFLIGHT
										      : METALLB;
	if (cluster->settings.allocation_only)
		situation = NO_SPEAKERS;
	if (f->sets & FACTS_DOCTOR && check_has_two_operators(f))
		situation = TWO_OPERATORS;
	for (const struct check_spec *c = checks; c < checks + ARRAY_SIZE(checks); c++)
		if (applies(c, f, situation))
			read |= c->needs | c->uses;
	report_forbidden(&ck, read);
	/* These facts might have shown that more than the control plane VIP is installed. */
	if (situation == VIP_ONLY)
		run_check(&ck, &(struct check_spec){"workloads", .uses = WORKLOADS | READS(POOLS)});
	for (const struct check_spec *c = checks; c < checks + ARRAY_SIZE(checks); c++)
		if (applies(c, f, situation))
			run_check(&ck, c);
	findings_mark_services(&ck);
	json_object *selected = findings_select(&ck, service);

	free(ck.findings);
	return selected;
}

bool checks_passed(json_object *findings)
{
	return !json_find(findings, "severity", "bad");
}

bool checks_are_complete(json_object *findings)
{
	/* The probe is an addition to the checks, and can never test UDP. */
	json_for_each (findings, finding)
		if (json_is(finding, "severity", "unknown") && !json_is(finding, "check", "probe"))
			return false;
	return true;
}

int checks_exit(json_object *findings)
{
	if (!checks_passed(findings))
		return 1;
	return checks_are_complete(findings) ? 0 : 2;
}
