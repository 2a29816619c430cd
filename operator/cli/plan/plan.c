/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `kubectl metallb plan`: prints the predicted IP allocations and announcements. With --before DIR,
 * prints how they differ from the prediction for the manifests in DIR.
 */
#include <stdio.h>

#include "metallb/buf.h"
#include "metallb/xalloc.h"
#include "operator/cli/input/load.h"
#include "operator/cli/output/terminal.h"
#include "operator/cli/plan/predict.h"
#include "operator/cli/plan/text.h"

static void print_service(json_object *svc)
{
	_cleanup_free_ char *addresses = json_join(kube_json_get(svc, "addresses"));
	json_object *routes = kube_json_get(svc, "bgp"), *l2 = kube_json_get(svc, "layer2");
	_cleanup_free_ char *layer2 = plan_layer2_text(svc);
	_cleanup_free_ char *name =
		kube_key(kube_json_str(svc, "namespace"), kube_json_str(svc, "name"));

	terminal_printf_verbatim(stdout, "%-40s %-40s %s\n", name,
				 *addresses ? addresses : "<none>",
				 *kube_json_str(svc, "pool") ? kube_json_str(svc, "pool") : "-");
	if (*kube_json_str(svc, "reason"))
		terminal_printf(stdout, "    pending: %s\n", kube_json_str(svc, "reason"));
	if (!*addresses)
		return;
	if (*layer2)
		terminal_printf(stdout, "    layer 2: %s\n", layer2);
	json_for_each (routes, entry) {
		_cleanup_free_ char *route = plan_route_text(entry);

		terminal_printf(stdout, "    bgp: %s\n", route);
	}
	plan_print_peer_errors(svc);
	plan_print_group(svc);
	plan_print_return_paths(svc);
	plan_print_partial(svc);
	if (json_count(l2) == 0 || plan_is_partial(svc))
		plan_print_reasons("no layer 2", kube_json_get(svc, "layer2Reasons"));
	if (json_count(routes) == 0 || plan_is_partial(svc))
		plan_print_reasons("no bgp", kube_json_get(svc, "bgpReasons"));
}

static void print_plan(json_object *plan)
{
	plan_print_findings(stdout, kube_json_get(plan, "findings"), true);
	terminal_printf_verbatim(stdout, "%-40s %-40s %s\n", "SERVICE", "ADDRESSES", "POOL");
	json_for_each (kube_json_get(plan, "services"), service)
		print_service(service);
}

/* ---- comparing two predictions (--before) ---- */

/* Records the Service's IPs and announcements as the `side` ("before" or "after") of changes. */
static void add_side(json_object *changes, json_object *svc, const char *side)
{
	static const char *const names[] = {"addresses", "layer2", "bgp"};
	const char *ns = kube_json_str(svc, "namespace"), *name = kube_json_str(svc, "name");
	struct buf bgp = {0};

	json_for_each (kube_json_get(svc, "bgp"), entry) {
		_cleanup_free_ char *route = plan_route_text(entry);

		buf_printf(&bgp, "%s%s", bgp.len ? "; " : "", route);
	}
	char *texts[] = {json_join(kube_json_get(svc, "addresses")), plan_layer2_text(svc),
			 buf_steal(&bgp)};

	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		_cleanup_free_ char *key = xasprintf("%s/%s/%s", ns, name, names[i]);

		if (!kube_json_get(changes, key))
			json_set(changes,
				 "{%s:{'namespace':%s, 'name':%s, 'what':%s, 'before':'', "
				 "'after':''}}",
				 key, ns, name, names[i]);
		json_set(kube_json_get(changes, key), "{%s:%s}", side, texts[i]);
		free(texts[i]);
	}
}

static json_object *changes_of(json_object *before, json_object *after)
{
	_cleanup_(json_putp) json_object *all = json_new("{}");
	json_object *list = json_new("[]");

	json_for_each (kube_json_get(after, "services"), svc)
		add_side(all, svc, "after");
	json_for_each (kube_json_get(before, "services"), svc)
		add_side(all, svc, "before");
	json_object_object_foreach(all, key, change)
	{
		(void)key;
		if (!json_is(change, "before", kube_json_str(change, "after")))
			json_append(list, "%p", json_object_get(change));
	}
	return list;
}

static void print_changes(json_object *list)
{
	if (json_count(list) == 0)
		terminal_printf(stdout, "no change\n");
	json_for_each (list, c) {
		const char *before = kube_json_str(c, "before"), *after = kube_json_str(c, "after");

		terminal_printf(stdout, "%s/%s: %s: %s -> %s\n", kube_json_str(c, "namespace"),
				kube_json_str(c, "name"), kube_json_str(c, "what"),
				*before ? before : "none", *after ? after : "none");
	}
}

/* ---- the command ---- */

/* Replaces the history with the configuration that is stored in the cluster. */
static void history_load(const struct facts *f, const struct cli_options *opt,
			 struct config_history *history)
{
	struct docs docs;

	config_history_fini(history);
	docs_init(&docs, f);
	docs.history = history;
	cluster_free(cluster_build(f, &docs, opt));
}

static json_object *load(const struct cli_options *opt, char *const *paths, size_t n, bool current,
			 struct config_history *history)
{
	_cleanup_(facts_fini) struct facts facts = {.ns = opt->ns};
	_cleanup_(docs_fini) struct docs docs = {0};
	struct err err;
	bool ok = !opt->cluster ||
		  facts_load_for_plan(opt, FACTS_SECRETS | FACTS_SESSIONS, &facts, &err);

	/* The manifests of --before take only the installation's settings from the cluster. */
	struct facts installation = {.ns = opt->ns};
	const struct facts *f = current ? &facts : &installation;

	installation.results[FACT_DEPLOYMENTS] = facts.results[FACT_DEPLOYMENTS];
	installation.results[FACT_DAEMONSETS] = facts.results[FACT_DAEMONSETS];
	installation.results[FACT_METALLBS] = facts.results[FACT_METALLBS];
	docs_init(&docs, f);
	if (!ok || !docs_load(&docs, paths, n, &err)) {
		terminal_fail(err.msg);
		return NULL;
	}
	if (current && opt->cluster)
		history_load(f, opt, history);
	docs.history = history;
	struct cluster *cl = cluster_build(f, &docs, opt);
	json_object *plan = plan_build(cl, NULL, clock_wall());

	cluster_free(cl);
	return plan;
}

static int show_changes(const struct cli_options *opt, json_object *before, json_object *plan)
{
	json_object *changes = changes_of(before, plan);
	bool any = json_count(changes) > 0;

	if (opt->output == OUTPUT_TEXT) {
		plan_print_findings(stdout, kube_json_get(plan, "findings"), false);
		print_changes(changes);
	} else {
		plan_print_findings(stderr, kube_json_get(plan, "findings"), false);
		cli_print(changes, opt->output);
	}
	json_object_put(changes);
	return any;
}

int cli_plan(const struct cli_options *opt)
{
	_cleanup_(config_history_fini) struct config_history history = {0};
	char *before_path = (char *)(uintptr_t)opt->before;
	_cleanup_(json_putp) json_object *before =
		before_path ? load(opt, &before_path, 1, false, &history) : NULL;

	if (before_path && !before)
		return 2;
	/*
	 * Objects in files override the cluster's objects, to preview the effect of applying the
	 * files.
	 */
	json_object *plan = load(opt, opt->paths, opt->n_paths, true, &history);
	int rc = 0;

	if (!plan)
		return 2;
	if (opt->before)
		rc = show_changes(opt, before, plan);
	else if (opt->output == OUTPUT_TEXT)
		print_plan(plan);
	else
		cli_print(plan, opt->output);
	if (rc == 0 && plan_has_errors(kube_json_get(plan, "findings")))
		rc = 1;
	json_object_put(plan);
	return rc;
}
