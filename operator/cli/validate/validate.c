/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `kubectl metallb validate`: runs CRD schema validation and the admission webhook's checks
 * offline, on each object in the order in which kubectl would apply it. Also reports references
 * that the input does not resolve.
 */
#include <stdio.h>
#include <string.h>

#include "metallb/schema.h"
#include "metallb/table.h"
#include "metallb/xalloc.h"
#include "operator/cli/command/cli.h"
#include "operator/cli/input/load.h"
#include "operator/cli/output/terminal.h"
#include "operator/cli/plan/notes.h"
#include "operator/cli/plan/text.h"
#include "operator/webhook/admission/admit.h"

struct validate {
	const struct cli_options *opt;
	struct docs docs;
	enum bgp_backend backend;
	bool batch; /* validate all objects in one config_build() */
};

#define BATCH_THRESHOLD 300 /* document count above which `batch` may be used */

/* Returns the earlier, admitted document that `doc` would update, or NULL. */
static const struct doc *find_old(const struct validate *v, const struct doc *doc)
{
	for (const struct doc *d = doc; d-- > v->docs.items;)
		if (d->obj && d->kind == doc->kind && strcmp(d->name, doc->name) == 0 &&
		    strcmp(d->ns, doc->ns) == 0)
			return d;
	return NULL;
}

static bool check_schema(struct validate *v, const struct doc *doc, const struct doc *old)
{
	struct schema_report report;

	api_schema_check(doc->kind, doc->json, old ? old->json : NULL, &report);
	for (size_t i = 0; i < report.n_issues; i++)
		doc_report(&v->docs, doc, "error", report.issues[i].field, "%s",
			   report.issues[i].detail);
	for (size_t i = 0; i < report.unknown.n; i++)
		doc_report(&v->docs, doc, "error", report.unknown.items[i], "unknown field%s%s%s",
			   *report.suggestions.items[i] ? ": did you mean " : "",
			   report.suggestions.items[i], *report.suggestions.items[i] ? "?" : "");
	bool ok = report.n_issues == 0;

	schema_report_fini(&report);
	return ok;
}

/* Adds a finding for each configuration error in the object. Returns the number of errors. */
static size_t add_findings(struct validate *v, const struct doc *doc, const struct doc_lists *lists,
			   bool ignore_references)
{
	struct config_options opt = {
		.backend = v->backend,
		.ignore_references = ignore_references,
		.newest = doc->obj,
	};
	struct config *cfg;
	struct config_report *report;
	size_t n = 0;

	config_build(&lists->objs, &opt, &cfg, &report);
	for (size_t i = 0; i < report->n_findings; i++) {
		const struct config_finding *f = &report->findings[i];

		if (f->obj != doc->obj || f->severity != FINDING_ERROR)
			continue;
		doc_report(&v->docs, doc, "error", f->field, "%s", f->message);
		n++;
	}
	config_report_free(report);
	config_free(cfg);
	return n;
}

/* Returns whether the decoded `doc` would be admitted after the documents that precede it. */
static bool check_admission(struct validate *v, const struct doc *doc, const struct doc *old)
{
	size_t position = (size_t)(doc - v->docs.items);
	struct doc_lists before, now;
	struct admit_result result;

	doc_lists_init(&before, &v->docs, position);
	struct admit_snapshot s = {.ns = v->opt->ns, .backend = v->backend};

	s.objs = before.objs;
	admit_snapshot_build(&s);
	admit_object(&s, old ? ADMIT_UPDATE : ADMIT_CREATE, doc->obj, old ? old->obj : NULL,
		     &result);
	if (!result.allowed) {
		size_t n = 0;

		if (strcmp(doc->ns, v->opt->ns) == 0) {
			doc_lists_init(&now, &v->docs, position + 1);
			n = add_findings(v, doc, &now, true);
			if (n == 0)
				n = add_findings(v, doc, &now, false);
			doc_lists_fini(&now);
		}
		if (n == 0)
			doc_report_message(&v->docs, doc, "error", buf_str(&result.message));
	}
	bool ok = result.allowed;

	admit_snapshot_fini(&s);
	admit_result_fini(&result);
	doc_lists_fini(&before);
	return ok;
}

static void check_doc(struct validate *v, struct doc *doc)
{
	const struct doc *old = v->batch ? NULL : find_old(v, doc);
	struct err err;

	doc->checked = doc->known;
	if (doc->duplicate_keys)
		doc_report(&v->docs, doc, "warning", "", "duplicate key %s: the last value is used",
			   doc->duplicate_keys);
	if (!doc->known)
		return;
	bool ours = doc->kind <= API_METALLB;

	if (ours && doc->ns_is_assumed)
		doc_report(&v->docs, doc, "warning", "metadata.namespace",
			   "is missing: apply it with -n %s; other namespaces are rejected",
			   v->opt->ns);
	if (ours && !check_schema(v, doc, old))
		return;
	doc->obj = api_decode(doc->kind, doc->json, &err);
	if (!doc->obj) {
		doc_report_message(&v->docs, doc, ours ? "error" : "warning", err.msg);
		return;
	}
	bool has_webhook = doc->kind <= API_COMMUNITY || doc->kind == API_METALLB;

	/* The older object wins a conflict, so use document order as the creation time. */
	doc->obj->meta.created = doc - v->docs.items + 1;
	if (has_webhook && !v->batch && !check_admission(v, doc, old))
		doc->obj = api_object_free(doc->obj);
	else if (has_webhook && v->batch && strcmp(doc->ns, v->opt->ns) != 0)
		doc_report(&v->docs, doc, "error", "metadata.namespace",
			   "must be created in the namespace %s", v->opt->ns);
}

/*
 * Returns whether to validate all objects in a single config_build() call. The admission check
 * rebuilds the configuration for every object, which is too slow for large inputs. A single build
 * gives the same result unless an object appears twice.
 */
static bool can_batch(const struct validate *v)
{
	_cleanup_(table_fini) struct table seen = {0};
	bool duplicate = false;

	if (v->docs.n <= BATCH_THRESHOLD)
		return false;
	for (size_t i = 0; i < v->docs.n && !duplicate; i++) {
		const struct doc *doc = &v->docs.items[i];
		_cleanup_free_ char *key =
			xasprintf("%s/%s/%s", doc->kind_name, doc->ns, doc->name);

		duplicate = table_set(&seen, key, (void *)(uintptr_t)doc);
	}
	return !duplicate;
}

int cli_validate(const struct cli_options *opt)
{
	const struct facts none = {.ns = opt->ns};
	struct validate v = {.opt = opt};
	struct err err;

	docs_init(&v.docs, &none);
	if (!docs_load(&v.docs, opt->paths, opt->n_paths, &err)) {
		docs_fini(&v.docs);
		return terminal_fail(err.msg);
	}
	v.backend = cluster_settings_read(&none, &v.docs, opt).backend;
	v.batch = can_batch(&v);
	for (size_t i = 0; i < v.docs.n; i++)
		check_doc(&v, &v.docs.items[i]);
	/* Check the complete input for unresolved references, warnings and notes. */
	struct cluster *cl = cluster_build(&none, &v.docs, opt);

	notes_find(cl);
	if (opt->output == OUTPUT_TEXT)
		plan_print_findings(stdout, cl->docs.findings, true);
	else
		cli_print(cl->docs.findings, opt->output);
	bool failed = plan_has_errors(cl->docs.findings);

	cluster_free(cl);
	return failed;
}
