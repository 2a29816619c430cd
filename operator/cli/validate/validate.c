/*
 * `kubectl metallb validate`: runs CRD schema validation and the admission webhook's checks
 * offline, on each object in the order in which kubectl would apply it. Also reports references
 * that the input does not resolve.
 */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "metallb/schema.h"
#include "metallb/table.h"
#include "metallb/xalloc.h"
#include "operator/cli/cli.h"
#include "operator/cli/input/load.h"
#include "operator/cli/output/terminal.h"
#include "operator/cli/validate/notes.h"
#include "operator/webhook/admission/admit.h"

struct validate {
	const struct cli_options *opt;
	struct docs docs;
	json_object *findings; /* JSON array of errors, warnings and notes */
	size_t n_errors;
	bool batch; /* validate all objects in one config_build() */
};

#define BATCH_THRESHOLD 300 /* document count above which `batch` may be used */

enum severity { NOTE, WARNING, ERROR };
static const char *const severities[] = {"note", "warning", "error"};

static void add(struct validate *v, const struct doc *doc, enum severity severity,
		const char *field, const char *fmt, ...) __attribute__((format(printf, 5, 6)));

static void add(struct validate *v, const struct doc *doc, enum severity severity,
		const char *field, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	_cleanup_free_ char *reason = xvasprintf(fmt, ap);

	va_end(ap);
	v->n_errors += severity == ERROR;
	json_append(v->findings,
		    "{'file':%s, 'line':%zu, 'severity':%s, 'kind':%s, 'namespace':%s, 'name':%s, "
		    "'field':%s, 'reason':%s}",
		    doc->file, doc->line, severities[severity], doc->kind_name, doc->ns, doc->name,
		    field, reason);
}

/*
 * Adds a finding from a "Kind namespace/name: field: reason" message, without the redundant prefix.
 */
static void add_reason(struct validate *v, const struct doc *doc, enum severity severity,
		       const char *reason)
{
	reason = doc_strip_name(doc, reason);
	size_t n = strcspn(reason, ": ");

	if (reason[n] != ':' || reason[n + 1] != ' ') {
		add(v, doc, severity, "", "%s", reason);
		return;
	}
	_cleanup_free_ char *field = xstrndup(reason, n);

	add(v, doc, severity, field, "%s", reason + n + 2);
}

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
		add(v, doc, ERROR, report.issues[i].field, "%s", report.issues[i].detail);
	for (size_t i = 0; i < report.unknown.n; i++)
		add(v, doc, ERROR, report.unknown.items[i], "unknown field%s%s%s",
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
		.backend = v->opt->backend,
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
		add(v, doc, ERROR, f->field, "%s", f->message);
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

	doc_lists_init(&before, &v->docs, position, NULL);
	struct admit_snapshot s = {.ns = v->opt->ns, .backend = v->opt->backend};

	s.objs = before.objs;
	admit_snapshot_build(&s);
	admit_object(&s, old ? ADMIT_UPDATE : ADMIT_CREATE, doc->obj, old ? old->obj : NULL,
		     &result);
	if (!result.allowed) {
		size_t n = 0;

		if (strcmp(doc->ns, v->opt->ns) == 0) {
			doc_lists_init(&now, &v->docs, position + 1, NULL);
			n = add_findings(v, doc, &now, true);
			if (n == 0)
				n = add_findings(v, doc, &now, false);
			doc_lists_fini(&now);
		}
		if (n == 0)
			add_reason(v, doc, ERROR, buf_str(&result.message));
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

	_cleanup_(buf_fini) struct buf why = {0};

	if (doc->duplicate_keys)
		add(v, doc, WARNING, "", "duplicate key %s: the last value is used",
		    doc->duplicate_keys);
	if (doc_explain_unknown(doc, &why))
		add(v, doc, ERROR, "", "%s", buf_str(&why));
	if (!doc->known)
		return;
	bool ours = doc->kind <= API_METALLB;

	if (ours && doc->ns_is_assumed)
		add(v, doc, WARNING, "metadata.namespace",
		    "is missing: apply it with -n %s; other namespaces are rejected", v->opt->ns);
	if (ours && !check_schema(v, doc, old))
		return;
	doc->obj = api_decode(doc->kind, doc->json, &err);
	if (!doc->obj) {
		add_reason(v, doc, ours ? ERROR : WARNING, err.msg);
		return;
	}
	bool has_webhook = doc->kind <= API_COMMUNITY || doc->kind == API_METALLB;

	/* The older object wins a conflict, so use document order as the creation time. */
	doc->obj->meta.created = doc - v->docs.items + 1;
	if (has_webhook && !v->batch && !check_admission(v, doc, old))
		doc->obj = api_object_free(doc->obj);
	else if (has_webhook && v->batch && strcmp(doc->ns, v->opt->ns) != 0)
		add(v, doc, ERROR, "metadata.namespace", "must be created in the namespace %s",
		    v->opt->ns);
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

static const struct doc *doc_of(const struct validate *v, const struct api_object *obj)
{
	return &v->docs.items[obj->meta.created - 1];
}

static void add_note(void *user, const struct doc *doc, const char *field, const char *text)
{
	add(user, doc, NOTE, field, "%s", text);
}

/* Checks the complete input for unresolved references, warnings and notes. */
static void check_all(struct validate *v)
{
	struct config_options opt = {.backend = v->opt->backend};
	struct doc_lists lists;
	struct config *cfg;
	struct config_report *report;

	doc_lists_init(&lists, &v->docs, v->docs.n, NULL);
	config_build(&lists.objs, &opt, &cfg, &report);
	for (size_t i = 0; i < report->n_findings; i++) {
		const struct config_finding *f = &report->findings[i];

		add(v, doc_of(v, f->obj), f->severity == FINDING_ERROR ? ERROR : WARNING, f->field,
		    "%s", f->message);
	}
	notes_find(&v->docs, cfg, add_note, v);
	config_report_free(report);
	config_free(cfg);
	doc_lists_fini(&lists);
}

static void print_text(const struct validate *v)
{
	json_for_each (v->findings, f) {
		const char *ns = kube_json_str(f, "namespace");
		const char *field = kube_json_str(f, "field");
		const char *kind = kube_json_str(f, "kind"), *name = kube_json_str(f, "name");

		terminal_printf(stdout, "%s:%lld: %s: %s%s%s%s%s: %s%s%s\n",
				kube_json_str(f, "file"),
				(long long)json_object_get_int64(json_object_object_get(f, "line")),
				kube_json_str(f, "severity"), *kind ? kind : "document",
				*ns || *name ? " " : "", ns, *ns ? "/" : "", name, field,
				*field ? ": " : "", kube_json_str(f, "reason"));
	}
}

int cli_validate(const struct cli_options *opt)
{
	struct validate v = {.opt = opt, .findings = json_new("[]")};
	struct err err;
	bool ok = true;

	docs_init(&v.docs, opt->ns);
	for (size_t i = 0; i < opt->n_paths && ok; i++)
		ok = docs_load(&v.docs, opt->paths[i], &err);
	if (ok) {
		v.batch = can_batch(&v);
		for (size_t i = 0; i < v.docs.n; i++)
			check_doc(&v, &v.docs.items[i]);
		check_all(&v);
		if (opt->output == OUTPUT_TEXT)
			print_text(&v);
		else
			cli_print(v.findings, opt->output);
	} else {
		terminal_fail(err.msg);
	}
	docs_fini(&v.docs);
	json_object_put(v.findings);
	return !ok ? 2 : v.n_errors > 0;
}
