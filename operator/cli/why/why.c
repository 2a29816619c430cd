/*
 * `kubectl metallb why`: explains one Service by showing its plan next to the state that the
 * speakers report.
 */
#include <stdio.h>
#include <string.h>

#include "metallb/xalloc.h"
#include "operator/cli/checks/checks_impl.h"
#include "operator/cli/model/fetch.h"
#include "operator/cli/output/terminal.h"
#include "operator/cli/plan/predict.h"
#include "operator/cli/plan/text.h"
#include "operator/cli/status/status.h"

struct target {
	const char *ns, *name;
	char *copy; /* storage for `name`, and for `ns` if the operand includes it */
	char *context_ns;
};

static bool target_find(const struct cli_options *opt, struct target *t, struct err *err)
{
	char *slash;

	*t = (struct target){.copy = xstrdup(opt->paths[0])};
	t->name = t->copy;
	slash = strchr(t->copy, '/');
	if (slash) {
		*slash = '\0';
		t->ns = t->copy;
		t->name = slash + 1;
		return true;
	}
	t->ns = opt->given_ns;
	if (!t->ns)
		t->ns = t->context_ns = docs_context_namespace(opt->kubeconfig, opt->context, err);
	return t->ns != NULL;
}

static void target_fini(struct target *t)
{
	free(t->copy);
	free(t->context_ns);
}

static const struct service *service_find(const struct docs *docs, const struct target *t)
{
	for (size_t i = 0; i < docs->n; i++) {
		const struct api_object *o = docs->items[i].obj;

		if (o && o->kind == API_SERVICE && strcmp(o->meta.namespace, t->ns) == 0 &&
		    strcmp(o->meta.name, t->name) == 0)
			return (const void *)o;
	}
	return NULL;
}

static json_object *planned_find(json_object *plan, const struct target *t)
{
	json_object *list = plan_member(plan, "services");

	for (size_t i = 0; i < json_object_array_length(list); i++) {
		json_object *svc = json_object_array_get_idx(list, i);

		if (strcmp(plan_str(svc, "namespace"), t->ns) == 0 &&
		    strcmp(plan_str(svc, "name"), t->name) == 0)
			return svc;
	}
	return NULL;
}

/* ---- reported state ---- */

static json_object *strs_json(const struct strs *s)
{
	json_object *list = json_object_new_array();

	for (size_t i = 0; i < s->n; i++)
		json_object_array_add(list, json_object_new_string(s->items[i]));
	return list;
}

/* Returns [{node, interfaces or peers}] from the Service's status objects of this kind. */
static json_object *statuses(const struct docs *docs, const struct target *t, enum api_kind kind)
{
	json_object *list = json_object_new_array();

	for (size_t i = 0; i < docs->n; i++) {
		const struct service_status *s = (const void *)docs->items[i].obj;
		bool l2 = kind == API_SERVICEL2STATUS;

		if (!s || s->obj.kind != kind || strcmp(s->service_namespace, t->ns) != 0 ||
		    strcmp(s->service_name, t->name) != 0)
			continue;
		json_object *o = json_object_new_object();

		json_object_object_add(o, "node", json_object_new_string(s->node));
		json_object_object_add(o, l2 ? "interfaces" : "peers",
				       strs_json(l2 ? &s->interfaces : &s->peers));
		json_object_array_add(list, o);
	}
	return list;
}

static void print_statuses(const char *what, json_object *list, const char *of)
{
	for (size_t i = 0; list && i < json_object_array_length(list); i++) {
		json_object *o = json_object_array_get_idx(list, i);

		if (!plan_member(o, of) ||
		    (strcmp(of, "peers") == 0 && doctor_count(plan_member(o, of)) == 0))
			continue;
		_cleanup_free_ char *names = plan_join(plan_member(o, of));

		terminal_printf(stdout, "    %s: node %s says that it announces%s%s\n", what,
				plan_str(o, "node"),
				*names ? (strcmp(of, "peers") == 0 ? " to " : " on ") : "", names);
	}
}

/* Returns the Service's reported state (see status_service()), or NULL if it is unavailable. */
static json_object *state_find(const struct cli_options *opt, json_object *planned)
{
	struct doctor_facts facts = {0};
	struct err err;
	json_object *state =
		doctor_ask_served(opt, &facts, &err) ? status_service(&facts, planned) : NULL;

	doctor_facts_fini(&facts);
	return state;
}

static bool is_announced(json_object *svc, json_object *state)
{
	const char *s = state ? kube_json_str(state, "state") : "unknown";

	if (strcmp(s, "unknown") == 0) /* fall back to the plan */
		return json_object_array_length(plan_member(svc, "addresses")) > 0 &&
		       json_object_array_length(plan_member(svc, "unannounced")) == 0;
	return strcmp(s, "announced") == 0 && !*kube_json_str(state, "why") &&
	       !kube_json_get(state, "duplicateOwners") &&
	       strcmp(kube_json_str(state, "probe"), "unreachable") != 0;
}

/* ---- output ---- */

static bool is_empty(json_object *list)
{
	return json_object_array_length(list) == 0;
}

static void print_health(json_object *state)
{
	static const struct {
		const char *result, *text;
	} probes[] = {
		{"reachable", "reachable from another node"},
		{"unreachable", "UNREACHABLE through a node that announces it"},
		{"inconclusive", "no reply through any node; the application is down or filtered"},
		{"notProbed", "no result; announced, but not known to be reachable"},
	};
	json_object *problems = kube_json_get(state, "nodeProblems");

	for (size_t i = 0; i < ARRAY_SIZE(probes); i++)
		if (strcmp(kube_json_str(state, "probe"), probes[i].result) == 0)
			terminal_printf(stdout, "    probe: %s\n", probes[i].text);
	if (kube_json_get(state, "duplicateOwners"))
		terminal_printf(stdout, "    SPLIT BRAIN: %s\n",
				kube_json_str(state, "duplicateOwners"));
	for (size_t i = 0; i < doctor_count(problems); i++)
		terminal_printf(stdout, "    health: %s\n",
				kube_json_str(doctor_item(problems, i), "message"));
}

static void print_answer(json_object *svc, json_object *state, const struct target *t)
{
	_cleanup_free_ char *addresses = plan_join(plan_member(svc, "addresses"));
	_cleanup_free_ char *layer2 = plan_layer2_text(svc);
	json_object *routes = plan_member(svc, "bgp");
	const char *pool = plan_str(svc, "pool");

	terminal_printf(stdout, "%s/%s\n", t->ns, t->name);
	terminal_printf(stdout, "    address: %s%s%s\n", *addresses ? addresses : "none",
			*pool ? " from pool " : "", pool);
	if (plan_member(svc, "externalIPs")) {
		_cleanup_free_ char *external = plan_join(plan_member(svc, "externalIPs"));

		terminal_printf(
			stdout,
			"    spec.externalIPs: %s (not announced; request a load balancer IP with "
			"metallb.io/loadBalancerIPs)\n",
			external);
	}
	if (*plan_str(svc, "reason"))
		terminal_printf(stdout, "    pending: %s\n", plan_str(svc, "reason"));
	if (!*addresses)
		return;
	if (state && *kube_json_str(state, "why")) {
		terminal_printf(stdout, "    NOT announced: %s\n", kube_json_str(state, "why"));
		terminal_printf(stdout, "        %s\n", kube_json_str(state, "fix"));
	}
	if (state && *kube_json_str(state, "externalIPConflict"))
		terminal_printf(stdout, "    IP conflict: also in spec.externalIPs of %s\n",
				kube_json_str(state, "externalIPConflict"));
	plan_print_partial(svc);
	if (*layer2)
		terminal_printf(stdout, "    layer 2: %s\n", layer2);
	plan_print_group(svc);
	print_statuses("layer 2", plan_member(state, "announcedBy"), "interfaces");
	plan_print_reasons(*layer2 ? "not by layer 2 elsewhere" : "no layer 2",
			   plan_member(svc, "layer2Reasons"));
	for (size_t i = 0; i < json_object_array_length(routes); i++) {
		_cleanup_free_ char *route = plan_route_text(json_object_array_get_idx(routes, i));

		terminal_printf(stdout, "    bgp: %s\n", route);
	}
	print_statuses("bgp", plan_member(state, "announcedBy"), "peers");
	plan_print_reasons(is_empty(routes) ? "no bgp" : "not by bgp elsewhere",
			   plan_member(svc, "bgpReasons"));
	print_health(state);
}

/* Prints why the Service is not in the plan, and returns the exit status. */
static int not_ours(const struct cli_options *opt, const struct docs *docs, const struct target *t)
{
	const struct service *svc = service_find(docs, t);
	const char *class = svc && svc->load_balancer_class ? svc->load_balancer_class : "";

	if (!svc) {
		terminal_printf(stderr, "kubectl-metallb: there is no Service %s/%s\n", t->ns,
				t->name);
		return 2;
	}
	if (strcmp(svc->type, "LoadBalancer") != 0)
		terminal_printf(
			stdout,
			"%s/%s is of type %s: only Services of type LoadBalancer get an address\n",
			t->ns, t->name, svc->type);
	else
		terminal_printf(
			stdout,
			"%s/%s has the loadBalancerClass \"%s\", the class served here is \"%s\" "
			"(--lb-class)\n",
			t->ns, t->name, class, opt->lb_class);
	return 1;
}

static int answer(const struct cli_options *opt, struct docs *docs, const struct target *t)
{
	_cleanup_free_ char *key = kube_key(t->ns, t->name);
	struct cli_options own = *opt;

	own.only = key;
	if (!*own.lb_class)
		own.lb_class = docs_class(docs);
	json_object *plan = plan_model(&own, docs), *svc = planned_find(plan, t);
	int rc;

	if (!svc) {
		rc = not_ours(&own, docs, t);
	} else {
		json_object_object_add(svc, "layer2Status", statuses(docs, t, API_SERVICEL2STATUS));
		json_object_object_add(svc, "bgpStatus", statuses(docs, t, API_SERVICEBGPSTATUS));
		json_object *state = state_find(opt, svc);

		rc = !is_announced(svc, state);
		if (state)
			json_object_object_add(svc, "reported", json_object_get(state));
		if (opt->output == OUTPUT_TEXT) {
			plan_print_findings(plan_member(plan, "findings"), false);
			print_answer(svc, state, t);
		} else {
			cli_print(svc, opt->output);
		}
		json_object_put(state);
	}
	json_object_put(plan);
	return rc;
}

int cli_why(const struct cli_options *opt)
{
	struct target t;
	struct docs docs;
	struct err err = {0};
	int rc = 2;

	docs_init(&docs, opt->ns);
	if (target_find(opt, &t, &err) &&
	    docs_load_cluster(&docs, opt->kubeconfig, opt->context, &err))
		rc = answer(opt, &docs, &t);
	else
		terminal_printf(stderr, "kubectl-metallb: %s\n", err.msg);
	target_fini(&t);
	docs_fini(&docs);
	return rc;
}
