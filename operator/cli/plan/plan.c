/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `kubectl metallb plan`: prints the predicted IP allocations and announcements. With --before DIR,
 * prints how they differ from the prediction for the manifests in DIR.
 */
#include <stdio.h>
#include <string.h>

#include "metallb/buf.h"
#include "metallb/xalloc.h"
#include "operator/cli/input/load.h"
#include "operator/cli/output/terminal.h"
#include "operator/cli/output/words.h"
#include "operator/cli/plan/predict.h"
#include "operator/cli/plan/text.h"

static void print_service(const struct prediction *p)
{
	_cleanup_free_ char *addresses = words_join(p->addresses.items, p->addresses.n);
	_cleanup_free_ char *layer2 = plan_layer2_text(p);

	terminal_printf_verbatim(stdout, "%-40s %-40s %s\n", p->service->key,
				 *addresses ? addresses : "<none>", *p->pool ? p->pool : "-");
	if (p->reason)
		terminal_printf(stdout, "    pending: %s\n", p->reason);
	if (!*addresses)
		return;
	if (*layer2)
		terminal_printf(stdout, "    layer 2: %s\n", layer2);
	plan_print_routes(p);
	plan_print_group(p);
	plan_print_return_paths(p);
	plan_print_partial(p);
	if (p->n_owners == 0 || prediction_is_partial(p))
		plan_print_reasons("no layer 2", &p->layer2_reasons);
	if (p->n_routes == 0 || prediction_is_partial(p))
		plan_print_reasons("no bgp", &p->bgp_reasons);
}

static void show_plan(struct cluster *cl, struct prediction *list, enum output output)
{
	_cleanup_(json_putp) json_object *report =
		json_new("{'services':[], 'findings':%p}", json_object_get(cl->docs.findings));

	if (output == OUTPUT_TEXT) {
		plan_print_findings(stdout, cl->docs.findings, true);
		terminal_printf_verbatim(stdout, "%-40s %-40s %s\n", "SERVICE", "ADDRESSES",
					 "POOL");
	}
	for (size_t i = 0; i < cl->n_services; i++) {
		prediction_announce(&list[i], cl,
				    output == OUTPUT_TEXT ? PREDICT_BRIEFLY : PREDICT_ALL_REASONS);
		if (output == OUTPUT_TEXT)
			print_service(&list[i]);
		else
			json_append(kube_json_get(report, "services"), "%p",
				    prediction_json(&list[i]));
		prediction_fini(&list[i]);
	}
	if (output != OUTPUT_TEXT)
		cli_print(report, output);
}

/* ---- comparing two predictions (--before) ---- */

enum side { BEFORE, AFTER };
static const char *const aspects[] = {"addresses", "layer2", "bgp"};

/* One Service in both predictions. A text is NULL if the Service is absent from that side. */
struct difference {
	char *texts[2][ARRAY_SIZE(aspects)];
};

/* Describes the Services in `differences`, which maps "namespace/name" to struct difference. */
static void describe_side(struct table *differences, struct cluster *cl, struct prediction *list,
			  enum side side)
{
	for (size_t i = 0; i < cl->n_services; i++) {
		struct prediction *p = &list[i];
		struct difference *d = table_ensure(differences, p->service->key, sizeof(*d));
		struct buf bgp = {0};

		prediction_announce(p, cl, PREDICT_BRIEFLY);
		for (size_t k = 0; k < p->n_routes; k++) {
			_cleanup_free_ char *route = plan_route_text(&p->routes[k]);

			buf_printf(&bgp, "%s%s", k ? "; " : "", route);
		}
		d->texts[side][0] = words_join(p->addresses.items, p->addresses.n);
		d->texts[side][1] = plan_layer2_text(p);
		d->texts[side][2] = buf_steal(&bgp);
		prediction_fini(p);
	}
}

static void differences_fini(struct table *differences)
{
	table_for_each (differences, e)
		for (size_t i = 0; i < ARRAY_SIZE(aspects); i++) {
			free(((struct difference *)e->value)->texts[BEFORE][i]);
			free(((struct difference *)e->value)->texts[AFTER][i]);
		}
	table_fini(differences);
}

/* Prints the changes, and returns whether there are any. */
static bool show_changes(const struct table *differences, enum output output)
{
	_cleanup_(json_putp) json_object *list = json_new("[]");

	table_for_each (differences, e) {
		const struct difference *d = e->value;
		_cleanup_free_ char *key = xstrdup(e->key);
		const char *ns, *name;

		kube_key_split(key, &ns, &name);
		for (size_t i = 0; i < ARRAY_SIZE(aspects); i++) {
			const char *before = d->texts[BEFORE][i] ?: "";
			const char *after = d->texts[AFTER][i] ?: "";

			if (strcmp(before, after) == 0)
				continue;
			json_append(
				list,
				"{'namespace':%s, 'name':%s, 'what':%s, 'before':%s, 'after':%s}",
				ns, name, aspects[i], before, after);
			if (output == OUTPUT_TEXT)
				terminal_printf(stdout, "%s: %s: %s -> %s\n", e->key, aspects[i],
						*before ? before : "none", *after ? after : "none");
		}
	}
	if (output != OUTPUT_TEXT)
		cli_print(list, output);
	else if (json_count(list) == 0)
		terminal_printf(stdout, "no change\n");
	return json_count(list) > 0;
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

/* What a run keeps from the prediction for --before. */
struct comparison {
	struct config_history history;
	struct table differences; /* see describe_side() */
};

/* Shows the prediction, or its changes, and returns the exit status. */
static int show(const struct cli_options *opt, struct cluster *cl, struct comparison *c)
{
	struct prediction *list = plan_predict(cl, clock_wall());
	bool has_changes = false;

	if (opt->before) {
		describe_side(&c->differences, cl, list, AFTER);
		plan_print_findings(opt->output == OUTPUT_TEXT ? stdout : stderr, cl->docs.findings,
				    false);
		has_changes = show_changes(&c->differences, opt->output);
	} else {
		show_plan(cl, list, opt->output);
	}
	return has_changes || plan_has_errors(cl->docs.findings);
}

/* Loads and predicts one side, and shows the result if it is `current`. Returns the exit status. */
static int run(const struct cli_options *opt, char *const *paths, size_t n, bool current,
	       struct comparison *c)
{
	struct config_history *history = &c->history;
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
	if (!ok || !docs_load_and_apply(&docs, f, opt, paths, n, &err))
		return terminal_fail(err.msg);
	if (current && opt->cluster)
		history_load(f, opt, history);
	docs.history = history;
	struct cluster *cl = cluster_build(f, &docs, opt);
	int rc = 0;

	if (current)
		rc = show(opt, cl, c);
	else
		describe_side(&c->differences, cl, plan_predict(cl, clock_wall()), BEFORE);
	cluster_free(cl);
	return rc;
}

int cli_plan(const struct cli_options *opt)
{
	struct comparison c = {0};
	char *before = (char *)(uintptr_t)opt->before;
	int rc = before ? run(opt, &before, 1, false, &c) : 0;

	/* Objects in files override the cluster's objects, to preview the effect of applying them.
	 */
	if (rc == 0)
		rc = run(opt, opt->paths, opt->n_paths, true, &c);
	differences_fini(&c.differences);
	config_history_fini(&c.history);
	return rc;
}
