/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The webhook builds the configuration for each object, which takes quadratic time for a whole
 * input. New objects therefore wait in a batch, and one build checks them all: as in admission, the
 * later object loses a conflict. A document that changes an object would hide the conflicts of the
 * earlier version, so it ends the batch, and gets the webhook's own review.
 */
#include "operator/cli/input/apply.h"

#include <string.h>

#include "metallb/schema.h"
#include "metallb/table.h"
#include "metallb/typo.h"
#include "metallb/xalloc.h"
#include "operator/cli/model/settings.h"
#include "operator/cli/model/workloads.h"
#include "operator/webhook/admission/admit.h"
#include "operator/webhook/json_superset.h"

/* Plus a document's position, the creation time of a new object: later than any stored object's. */
#define CREATED_BASE (USEC_NEVER / 2)

#define FINDINGS_MAX 100000 /* A finding can take much more memory than its cause. */

struct apply {
	struct docs *docs;
	struct table latest;            /* doc_key() -> the last document of that object */
	struct doc *batch;              /* the first document that no build has checked */
	struct doc_lists lists;         /* of `snapshot` */
	struct admit_snapshot snapshot; /* the objects before the last review of a single object */
};

static size_t position(const struct apply *a, const struct doc *doc)
{
	return (size_t)(doc - a->docs->items);
}

static void reject(struct doc *doc)
{
	doc->obj = api_object_free(doc->obj);
	doc->checked = doc->rejected = true;
}

/* ---- kubectl and the API server ---- */

/* Reports whether the document's API group is, or was meant to be, that of the kind. */
static bool means_group(const struct doc *doc, const struct api_kind_info *info)
{
	size_t len = strcspn(doc->api_version, "/");
	_cleanup_free_ char *group = xstrndup(doc->api_version, len);
	bool ours = strcmp(info->group, "metallb.io") == 0;

	/* Another project's group has a dot. */
	return !strchr(group, '.') || typo_of(group, len, info->group) ||
	       (ours && strcasestr(group, "metallb"));
}

static void report_unknown(struct docs *d, const struct doc *doc)
{
	bool misspelled = strncmp(doc->api_version, "metallb.io/", strlen("metallb.io/")) == 0;

	if (!*doc->kind_name || !*doc->api_version) {
		doc_report(d, doc, "error", "", "not a Kubernetes object: no %s",
			   *doc->kind_name ? "apiVersion" : "kind");
		return;
	}
	if (strcmp(doc->kind_name, "List") == 0 ||
	    json_object_object_get_ex(doc->json, "items", NULL)) {
		doc_report(d, doc, "error", "items", "must be a list of single objects, in a List");
		return;
	}
	for (enum api_kind k = 0; k < API_KIND_COUNT; k++) {
		const struct api_kind_info *info = api_kind_info(k);

		if (!means_group(doc, info))
			continue;
		if (strcmp(doc->kind_name, info->kind) == 0) {
			doc_report(d, doc, "error", "",
				   "there is no kind %s in %s: use apiVersion: %s%s%s", info->kind,
				   doc->api_version, info->group, *info->group ? "/" : "",
				   info->version);
			return;
		}
		/* Job is close to Pod. */
		misspelled |= strcasecmp(doc->kind_name, info->kind) == 0 ||
			      (k != API_POD &&
			       typo_of(doc->kind_name, strlen(doc->kind_name), info->kind));
	}
	if (misspelled)
		doc_report(d, doc, "error", "", "there is no kind %s in %s", doc->kind_name,
			   doc->api_version);
}

static bool has_webhook(const struct doc *doc)
{
	return doc->kind < CONFIG_KIND_COUNT || doc->kind == API_METALLB;
}

/*
 * kubectl asks the API server to reject unknown fields. The server then drops the status of a
 * custom resource, and validates the rest.
 */
static bool check_schema(struct docs *d, const struct doc *doc)
{
	json_object *old = doc->replaces ? doc->replaces->json : NULL;
	struct schema_report report;

	api_schema_check(doc->kind, doc->json, old, &report);
	for (size_t i = 0; i < report.unknown.n; i++)
		doc_report(d, doc, "error", report.unknown.items[i], "unknown field%s%s%s",
			   *report.suggestions.items[i] ? ": did you mean " : "",
			   report.suggestions.items[i], *report.suggestions.items[i] ? "?" : "");
	bool ok = report.unknown.n == 0;

	if (has_webhook(doc) && kube_json_get(doc->json, "status")) {
		json_object_object_del(doc->json, "status");
		schema_report_fini(&report);
		api_schema_check(doc->kind, doc->json, old, &report);
	}
	for (size_t i = 0; i < report.n_issues; i++)
		doc_report(d, doc, "error", report.issues[i].field, "%s", report.issues[i].detail);
	ok = ok && report.n_issues == 0;
	schema_report_fini(&report);
	return ok;
}

/*
 * An existing Service keeps its status and creation time. A Service without cluster IPs gets
 * placeholders, as in a dual-stack cluster, because the allocator takes the families from them.
 */
static void complete_service(const struct doc *doc)
{
	json_object *old = doc->replaces ? doc->replaces->json : NULL;
	json_object *spec = kube_json_get(doc->json, "spec");
	const char *first = json_object_get_string(json_item(kube_json_get(spec, "ipFamilies"), 0));
	bool v6 = first && strcmp(first, "IPv6") == 0;

	if (old && (doc->replaces->stored || !kube_json_get(doc->json, "status"))) {
		json_set(doc->json, "{'status':%p}", json_object_get(kube_json_get(old, "status")));
		json_set(kube_json_get(doc->json, "metadata"), "{'creationTimestamp':%p}",
			 json_object_get(json_at(old, "metadata", "creationTimestamp")));
	}
	if (!spec || kube_json_get(spec, "clusterIP") || kube_json_get(spec, "clusterIPs"))
		return;
	json_set(spec, "{'clusterIPs':[%s]}", v6 ? "::" : "0.0.0.0");
	if (strstr(kube_json_str(spec, "ipFamilyPolicy"), "DualStack"))
		json_append(kube_json_get(spec, "clusterIPs"), "%s", v6 ? "0.0.0.0" : "::");
}

/* ---- the webhook ---- */

static void snapshot_before(struct apply *a, const struct doc *doc)
{
	admit_snapshot_fini(&a->snapshot);
	doc_lists_fini(&a->lists);
	doc_lists_init(&a->lists, a->docs, position(a, doc));
	a->snapshot.objs = a->lists.objs;
	admit_snapshot_build(&a->snapshot);
}

/* Runs the webhook. For a document in the batch, leaves out the checks of config_build(). */
static void review(struct apply *a, struct doc *doc, bool in_batch)
{
	const struct api_object *old = doc->replaces ? doc->replaces->obj : NULL;
	struct admit_result result;

	if (!in_batch)
		snapshot_before(a, doc);
	a->snapshot.skips_build = in_batch;
	admit_object(&a->snapshot, old ? ADMIT_UPDATE : ADMIT_CREATE, doc->obj, old, &result);
	if (!result.allowed) {
		doc_report_message(a->docs, doc, "error", buf_str(&result.message));
		reject(doc);
	}
	admit_result_fini(&result);
}

/*
 * Rejects the invalid documents of the batch. Does nothing and returns false if the batch breaks an
 * earlier object, because the build does not say which document is the cause.
 */
static bool build_batch(struct apply *a, struct doc *end, bool ignore_references)
{
	const struct config_options opt = {.backend = a->snapshot.backend,
					   .ignore_references = ignore_references,
					   .secret_passthrough = true,
					   .admitting_since = CREATED_BASE};
	_cleanup_(table_fini) struct table by_object = {0};
	struct config_report *report;
	struct config *cfg;
	struct doc_lists lists;
	size_t n_earlier = 0;

	for (struct doc *doc = a->batch; doc < end; doc++)
		if (doc->obj)
			table_set_n(&by_object, &doc->obj, sizeof(void *), doc);
	if (table_count(&by_object) == 0)
		return true;
	doc_lists_init(&lists, a->docs, position(a, end));
	config_build(&lists.objs, &opt, &cfg, &report);
	for (size_t i = 0; i < report->n_findings; i++)
		n_earlier += report->findings[i].severity == FINDING_ERROR &&
			     !table_find_n(&by_object, &report->findings[i].obj, sizeof(void *));
	bool ok = n_earlier <= a->snapshot.report->n_errors;

	for (size_t i = 0; ok && i < report->n_findings; i++) {
		const struct config_finding *f = &report->findings[i];
		struct doc *doc = table_find_n(&by_object, &f->obj, sizeof(void *));

		if (!doc || f->severity != FINDING_ERROR)
			continue;
		doc_report(a->docs, doc, "error", f->field, "%s", f->message);
		reject(doc);
	}
	config_report_free(report);
	config_free(cfg);
	doc_lists_fini(&lists);
	return ok;
}

/* Like the webhook, builds without references first, because a missing target hides other errors.
 */
static void end_batch(struct apply *a, struct doc *end)
{
	if (!build_batch(a, end, true) || !build_batch(a, end, false))
		for (struct doc *doc = a->batch; doc < end; doc++)
			if (doc->obj && has_webhook(doc))
				review(a, doc, false);
	a->batch = end;
}

static bool changes_object(const struct doc *doc, const struct doc *old)
{
	json_object *spec = kube_json_get(doc->json, "spec");

	/* The API server adds defaults to the spec, and other tools add labels. */
	if (old->stored)
		return spec && !json_is_superset(kube_json_get(old->json, "spec"), spec);
	return !json_object_equal(kube_json_get(old->json, "spec"), spec) ||
	       !json_object_equal(json_at(old->json, "metadata", "labels"),
				  json_at(doc->json, "metadata", "labels"));
}

/* ---- the sequence of documents ---- */

static const struct doc *last_accepted(const struct doc *doc)
{
	while (doc && doc->rejected)
		doc = doc->replaces;
	return doc;
}

/* Returns false if the document only repeats an earlier one, which then stands for both. */
static bool apply_resource(struct apply *a, struct doc *doc)
{
	const struct doc *old = doc->replaces;

	if (old && changes_object(doc, old)) {
		end_batch(a, doc);
		a->batch++;
		doc->replaces = last_accepted(old);
		doc->obj->meta.created = CREATED_BASE + (usec_t)position(a, doc);
		review(a, doc, false);
	} else if (old && !old->stored) {
		doc->obj = api_object_free(doc->obj);
		return false;
	} else {
		doc->obj->meta.created = old && old->obj ? old->obj->meta.created
							 : CREATED_BASE + (usec_t)position(a, doc);
		review(a, doc, true);
	}
	return true;
}

/* The other kinds are decoded afterward, so that they add no cost to each build. */
static bool is_needed_now(const struct doc *doc)
{
	return has_webhook(doc) || doc->kind == API_NODE;
}

static void apply_doc(struct apply *a, struct doc *doc)
{
	_cleanup_free_ char *key = doc_key(doc);
	struct docs *d = a->docs;

	doc->replaces = last_accepted(table_find(&a->latest, key));
	if (doc->kind <= API_METALLB && doc->ns_is_assumed)
		doc_report(d, doc, "warning", "metadata.namespace",
			   "is missing: apply it with -n %s; other namespaces are rejected", d->ns);
	if (!check_schema(d, doc) || (is_needed_now(doc) && !doc_decode(d, doc))) {
		reject(doc);
		return;
	}
	if (doc->kind == API_NAMESPACE)
		api_label_namespace(doc->json);
	if (doc->kind == API_SERVICE)
		complete_service(doc);
	if (!has_webhook(doc) || apply_resource(a, doc))
		table_set(&a->latest, key, doc);
}

static bool operator_knows_frr_k8s_namespace(const struct facts *f)
{
	json_object *deployment = workload_find_ours(f, FACT_DEPLOYMENTS);

	return *workload_arg(deployment, "frrk8s-namespace") ||
	       *workload_env(deployment, "FRRK8S_EXTERNAL_NAMESPACE");
}

void docs_apply(struct docs *d, const struct facts *f, const struct cli_options *opt)
{
	struct doc *doc = d->items, *end = d->items + d->n;
	struct apply a = {
		.docs = d,
		.snapshot = {.ns = d->ns,
			     .backend = cluster_settings_read(f, d, opt).backend,
			     .frrk8s_namespace_known = operator_knows_frr_k8s_namespace(f)},
	};

	for (; doc < end && doc->stored; doc++) {
		_cleanup_free_ char *key = doc_key(doc);

		table_set(&a.latest, key, doc);
		if (is_needed_now(doc))
			doc_decode(d, doc);
	}
	snapshot_before(&a, doc);
	for (a.batch = doc; doc < end && json_count(d->findings) < FINDINGS_MAX; doc++) {
		if (doc->duplicate_keys)
			doc_report(d, doc, "warning", "",
				   "duplicate key %s: the last value is used", doc->duplicate_keys);
		if (doc->known)
			apply_doc(&a, doc);
		else
			report_unknown(d, doc);
	}
	end_batch(&a, doc);
	if (doc < end)
		doc_report(d, doc, "error", "", "too many findings; the rest is not checked");
	for (; doc < end; doc++)
		reject(doc);
	admit_snapshot_fini(&a.snapshot);
	doc_lists_fini(&a.lists);
	table_fini(&a.latest);
}
