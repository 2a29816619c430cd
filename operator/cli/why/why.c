/*
 * `kubectl metallb why`: explains one Service by showing its predicted IPs and announcements next
 * to the state that the speakers report.
 */
#include <stdio.h>
#include <string.h>

#include "metallb/config_state.h"
#include "metallb/table.h"
#include "metallb/xalloc.h"
#include "operator/cli/checks/checks.h"
#include "operator/cli/client/credentials.h"
#include "operator/cli/input/load.h"
#include "operator/cli/output/terminal.h"
#include "operator/cli/plan/text.h"
#include "operator/cli/why/explain.h"

/* ---- reported state ---- */

static void print_statuses(const char *protocol, json_object *list, const char *field)
{
	json_for_each (list, o) {
		if (!kube_json_get(o, field) ||
		    (strcmp(field, "peers") == 0 && json_count(kube_json_get(o, field)) == 0))
			continue;
		_cleanup_free_ char *names = json_join(kube_json_get(o, field));

		terminal_printf(stdout, "    %s: node %s reports announcing%s%s\n", protocol,
				kube_json_str(o, "node"),
				*names ? (strcmp(field, "peers") == 0 ? " to " : " on ") : "",
				names);
	}
}

static bool is_announced(json_object *svc, json_object *state)
{
	const char *s = kube_json_str(state, "state");

	if (strcmp(s, "unknown") == 0) /* no reported state, so use the prediction */
		return json_count(kube_json_get(svc, "addresses")) > 0 &&
		       json_count(kube_json_get(svc, "unannounced")) == 0;
	return strcmp(s, "announced") == 0 && !*kube_json_str(state, "why") &&
	       !kube_json_get(state, "duplicateOwners") && !json_flag(state, "dataPathFailed") &&
	       !json_flag(kube_json_get(state, "subnetProblem"), "unreachable");
}

/* ---- output ---- */

/* Prints what the node checks show about the announcing nodes, and what they do not test. */
static void print_checks(json_object *state)
{
	_cleanup_free_ char *ports = json_join(kube_json_get(state, "targetPorts"));
	_cleanup_(table_fini) struct table nodes = {0};
	size_t passing = 0, failing = 0;

	json_for_each (kube_json_get(state, "announcedBy"), by) {
		if (table_set(&nodes, kube_json_str(by, "node"), by))
			continue;
		passing += json_is(by, "checks", "passing");
		failing += json_is(by, "checks", "failing");
	}
	if (table_count(&nodes) == 0)
		return;
	terminal_printf(
		stdout,
		"    announcing nodes: %zu passing their checks, %zu failing, %zu not checked\n",
		passing, failing, table_count(&nodes) - passing - failing);
	terminal_printf(
		stdout,
		"    not tested: the path from clients to the VIP, and the application%s%s\n",
		*ports ? " on target port " : "", ports);
}

static void print_health(json_object *state)
{
	json_object *subnet = kube_json_get(state, "subnetProblem");

	if (subnet) {
		terminal_printf(stdout, "    %s: %s\n", kube_json_str(subnet, "address"),
				kube_json_str(subnet, "why"));
		terminal_printf(stdout, "        Fix: %s\n", kube_json_str(subnet, "fix"));
	}
	print_checks(state);
	if (kube_json_get(state, "duplicateOwners"))
		terminal_printf(stdout, "    SPLIT BRAIN: %s\n",
				kube_json_str(state, "duplicateOwners"));
	json_for_each (kube_json_get(state, "nodeProblems"), problem)
		terminal_printf(stdout, "    health: %s\n", kube_json_str(problem, "message"));
}

/* Prints the return paths, and the speakers' reports of return gateways that are not in effect. */
static void print_return_paths(const struct facts *f, json_object *svc)
{
	const struct dataplane_feature_info *feature =
		&dataplane_features[DATAPLANE_FEATURE_RETURN_GATEWAY];

	if (json_count(kube_json_get(svc, "returnPaths")) == 0)
		return;
	plan_print_return_paths(svc);
	json_for_each (f->results[FACT_CONFIG_STATES].value, o)
		json_for_each (json_at(o, "status", "unavailableFeatures"), item)
			if (json_is(item, "feature", feature->name))
				terminal_printf(stdout, "        %s: %s: %s\n",
						kube_meta_str(o, "name"), feature->effect,
						kube_json_str(item, "message"));
}

static const char *summary(json_object *svc, json_object *state)
{
	if (json_count(kube_json_get(svc, "addresses")) == 0)
		return "has no external IP";
	if (json_is(state, "state", "unknown"))
		return is_announced(svc, state)
			       ? "should be announced; the speakers' reports are unavailable"
			       : "is not announced";
	if (is_announced(svc, state))
		return "is announced";
	return json_is(state, "state", "announced") ? "is announced, but has a problem"
						    : "is not announced";
}

/* Prints why nodes do not use a protocol, unless the Service works and the cluster does not use it.
 */
static void print_reasons(const char *what, json_object *reasons, bool works,
			  json_object *advertisements)
{
	if (!works || json_count(advertisements) > 0)
		plan_print_reasons(what, reasons);
}

static void print_explanation(const struct facts *f, json_object *svc, json_object *state,
			      const char *key)
{
	_cleanup_free_ char *addresses = json_join(kube_json_get(svc, "addresses"));
	_cleanup_free_ char *layer2 = plan_layer2_text(svc);
	json_object *routes = kube_json_get(svc, "bgp");
	const char *pool = kube_json_str(svc, "pool"), *reason = kube_json_str(svc, "reason");
	const char *fix = checks_pending_fix(f, kube_json_str(svc, "conditionReason"));

	terminal_printf(stdout, "%s %s\n", key, summary(svc, state));
	terminal_printf(stdout, "    address: %s%s%s\n", *addresses ? addresses : "none",
			*pool ? " from pool " : "", pool);
	if (kube_json_get(svc, "externalIPs")) {
		_cleanup_free_ char *external = json_join(kube_json_get(svc, "externalIPs"));

		terminal_printf(
			stdout,
			"    spec.externalIPs: %s (not announced; request a load balancer IP with "
			"metallb.io/loadBalancerIPs)\n",
			external);
	}
	if (*kube_json_str(state, "reverted"))
		terminal_printf(stdout, "    write conflict: %s\n",
				kube_json_str(state, "reverted"));
	if (*reason)
		terminal_printf(stdout, "    pending: %s\n", reason);
	if (*fix)
		terminal_printf(stdout, "        Fix: %s\n", fix);
	if (!*addresses)
		return;
	if (*kube_json_str(state, "why")) {
		terminal_printf(stdout, "    NOT announced: %s\n", kube_json_str(state, "why"));
		terminal_printf(stdout, "        Fix: %s\n", kube_json_str(state, "fix"));
	}
	if (*kube_json_str(state, "externalIPConflict"))
		terminal_printf(stdout, "    IP conflict: also in spec.externalIPs of %s\n",
				kube_json_str(state, "externalIPConflict"));
	plan_print_partial(svc);
	if (*layer2)
		terminal_printf(stdout, "    layer 2: %s\n", layer2);
	plan_print_group(svc);
	print_statuses("layer 2", kube_json_get(state, "announcedBy"), "interfaces");
	print_reasons(*layer2 ? "no layer 2 on other nodes" : "no layer 2",
		      kube_json_get(svc, "layer2Reasons"), is_announced(svc, state),
		      f->results[FACT_L2ADVS].value);
	json_for_each (routes, entry) {
		_cleanup_free_ char *route = plan_route_text(entry);

		terminal_printf(stdout, "    bgp: %s\n", route);
	}
	plan_print_peer_errors(svc);
	print_statuses("bgp", kube_json_get(state, "announcedBy"), "peers");
	print_reasons(json_count(routes) == 0 ? "no bgp" : "no bgp on other nodes",
		      kube_json_get(svc, "bgpReasons"), is_announced(svc, state),
		      f->results[FACT_BGPADVS].value);
	print_return_paths(f, svc);
	print_health(state);
}

/* Prints why this installation does not manage the Service, and returns the exit status. */
static int explain_unmanaged(const struct facts *f, const char *class, const char *key)
{
	json_for_each (f->results[FACT_SERVICES].value, svc) {
		_cleanup_free_ char *other =
			kube_key(kube_meta_str(svc, "namespace"), kube_meta_str(svc, "name"));
		const char *type = json_str_at(svc, "spec", "type");

		if (strcmp(other, key) != 0)
			continue;
		if (strcmp(type, "LoadBalancer") != 0)
			terminal_printf(stdout,
					"%s is of type %s: only Services of type LoadBalancer get "
					"an external IP\n",
					key, type);
		else
			terminal_printf(
				stdout,
				"%s is ignored: this installation manages only Services %s%s\n",
				key,
				*class ? "with loadBalancerClass " : "without a loadBalancerClass",
				class);
		return 1;
	}
	terminal_printf(stderr, "kubectl-metallb: Service %s not found\n", key);
	return 2;
}

/* Returns "namespace/name" for the operand, which the caller frees, or NULL with `err` set. */
static char *service_key(const struct cli_options *opt, struct err *err)
{
	if (strchr(opt->paths[0], '/'))
		return xstrdup(opt->paths[0]);
	_cleanup_free_ char *ns = opt->namespace_flag ? xstrdup(opt->namespace_flag)
						      : cli_context_namespace(opt, err);

	return ns ? kube_key(ns, opt->paths[0]) : NULL;
}

int cli_why(const struct cli_options *opt)
{
	_cleanup_(facts_fini) struct facts facts = {0};
	struct docs docs;
	struct err err;
	_cleanup_free_ char *key = service_key(opt, &err);

	if (!key || !facts_load_for_plan(opt, FACTS_STATUS | FACTS_SECRETS, &facts, &err))
		return terminal_fail(err.msg);
	docs_init(&docs, &facts);
	struct cluster *s = cluster_build(&facts, &docs, opt);
	const char *class = s->settings.lb_class;
	json_object *svc = explain_service(s, key), *state = kube_json_get(svc, "reported");

	cluster_free(s);
	if (!svc)
		return explain_unmanaged(&facts, class, key);
	bool ok = is_announced(svc, state) && !plan_has_errors(kube_json_get(svc, "findings"));

	if (opt->output == OUTPUT_TEXT) {
		print_explanation(&facts, svc, state, key);
		plan_print_findings(stdout, kube_json_get(svc, "findings"), false);
	} else {
		cli_print(svc, opt->output);
	}
	json_object_put(svc);
	return !ok;
}
