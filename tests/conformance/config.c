/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The "config" part. Applies a case's objects one by one through schema validation and admission,
 * then builds the whole configuration.
 *
 * A case passes if both MetalLB and we reject it, at any stage. That includes MetalLB rejecting the
 * whole set when we have already rejected one of its objects.
 */
#include <stdarg.h>
#include <string.h>

#include "metallb/schema.h"
#include "metallb/xalloc.h"
#include "operator/webhook/admission/admit.h"
#include "tests/conformance/config_json.h"
#include "tests/conformance/conformance.h"
#include "tests/support/findings.h"

struct run {
	json_object *test;
	struct conf_result *r;
	struct conf_store *applied; /* admitted objects */
	struct conf_store *all;     /* the latest version of every object */
	const char *ns, *reason;    /* the case's namespace and expected rejection reason */
	struct buf why;             /* the message of our first rejection */
	bool diverged;              /* We rejected an object that MetalLB accepted. */
};

static void record_rejection(struct run *run, const char *fmt, ...)
	__attribute__((format(printf, 2, 3)));

static void record_rejection(struct run *run, const char *fmt, ...)
{
	va_list ap;

	if (run->why.len > 0)
		return;
	va_start(ap, fmt);
	buf_vprintf(&run->why, fmt, ap);
	va_end(ap);
}

/* Validates the object against its schema and collects unknown fields. */
static bool schema_ok(struct run *run, enum api_kind kind, json_object *obj, json_object *unknown)
{
	json_object *old = conf_store_find(run->applied, conf_text(obj, "kind"),
					   conf_text(obj, "metadata.namespace"),
					   conf_text(obj, "metadata.name"));
	struct schema_report report;

	api_schema_check(kind, obj, old, &report);
	for (size_t i = 0; i < report.unknown.n; i++)
		json_object_array_add(unknown, json_object_new_string(report.unknown.items[i]));
	if (report.n_issues > 0)
		record_rejection(run, "%s: %s", report.issues[0].field, report.issues[0].detail);
	bool ok = report.n_issues == 0;

	schema_report_fini(&report);
	return ok;
}

static bool admitted(struct run *run, enum api_kind kind, json_object *obj)
{
	bool update = conf_store_find(run->applied, conf_text(obj, "kind"),
				      conf_text(obj, "metadata.namespace"),
				      conf_text(obj, "metadata.name"));
	struct admit_snapshot s = {.ns = run->ns, .backend = conf_backend(run->test)};
	struct conf_objects objs;
	struct admit_result res;
	struct err err;
	struct api_object *decoded = api_decode(kind, obj, &err);

	if (!decoded) {
		record_rejection(run, "%s", err.msg);
		return false;
	}
	conf_objects_load(run->applied, &objs);
	s.objs = objs.list;
	admit_snapshot_build(&s);
	/*
	 * An update passes the new object as the old one too. The old object only affects warnings
	 * about Services, and this snapshot has no Services.
	 */
	admit_object(&s, update ? ADMIT_UPDATE : ADMIT_CREATE, decoded, update ? decoded : NULL,
		     &res);
	bool ok = res.allowed;

	if (!ok)
		record_rejection(run, "%s", buf_str(&res.message));
	admit_result_fini(&res);
	admit_snapshot_fini(&s);
	conf_objects_free(&objs);
	api_object_free(decoded);
	return ok;
}

static bool has_webhook(enum api_kind kind)
{
	return kind <= API_COMMUNITY;
}

/* Applies a custom resource and compares the result with the recorded one. */
static void apply(struct run *run, enum api_kind kind, json_object *obj, json_object *want)
{
	json_object *unknown = json_object_new_array();
	json_object *want_unknown = conf_get(want, "unknownFields");
	const char *message = conf_message(want, "message");
	bool want_schema = strcmp(conf_text(want, "schema"), "ok") == 0;
	bool want_ok = want_schema && strcmp(conf_text(want, "admission"), "denied") != 0;
	bool schema = schema_ok(run, kind, obj, unknown);
	bool ok = schema && (!has_webhook(kind) || admitted(run, kind, obj));
	/*
	 * MetalLB may admit the object and reject it later, when parsing the whole configuration.
	 */
	bool later = want_ok && strcmp(conf_text(run->test, "expected.stage"), "parse") == 0;

	if (ok && !want_schema)
		conf_mismatch(run->r, "schema", run->reason, "%s: want reject, got ok",
			      conf_text(want, "ref"));
	else if (ok && !want_ok && !run->diverged)
		conf_mismatch(run->r, "admission", *message ? message : run->reason,
			      "%s: want denied (%s), got allowed", conf_text(want, "ref"), message);
	else if (!ok && want_ok && !later)
		conf_mismatch(run->r, schema ? "admission" : "schema", run->reason,
			      "%s: want allowed, got %s", conf_text(want, "ref"),
			      buf_str(&run->why));
	run->diverged |= !ok && want_ok;
	if (want_unknown || json_object_array_length(unknown) > 0) {
		json_object *none = json_object_new_array();

		conf_compare(run->r, "unknown-fields", conf_text(want, "ref"),
			     want_unknown ? want_unknown : none, unknown);
		json_object_put(none);
	}
	json_object_put(unknown);
	/*
	 * Do not store an object that MetalLB denied: MetalLB validated later objects without it.
	 */
	if (ok && want_ok)
		conf_store_put(run->applied, obj);
}

/*
 * Rejects an object whose kind or version is not served. Returns true if `want` is the recorded
 * result for this object.
 */
static bool reject_unserved(struct run *run, json_object *obj, json_object *want)
{
	_cleanup_free_ char *ref =
		xasprintf("%s/%s/%s", conf_text(obj, "kind"), conf_text(obj, "metadata.namespace"),
			  conf_text(obj, "metadata.name"));

	record_rejection(run, "%s: there is no such kind in %s", ref, conf_text(obj, "apiVersion"));
	if (strcmp(conf_text(want, "ref"), ref) != 0)
		return false;
	if (strcmp(conf_text(want, "schema"), "ok") == 0)
		conf_mismatch(run->r, "schema", run->reason, "%s: want ok, got %s", ref,
			      buf_str(&run->why));
	return true;
}

static bool apply_all(struct run *run)
{
	json_object *objects = conf_get(run->test, "input.objects");
	json_object *expected = conf_get(run->test, "expected.objects");
	size_t next = 0;

	if (!json_object_is_type(objects, json_type_array) ||
	    !json_object_is_type(expected, json_type_array))
		return false;
	for (size_t i = 0; i < json_object_array_length(objects); i++) {
		json_object *obj = json_object_array_get_idx(objects, i);
		json_object *want = json_object_array_get_idx(expected, next);
		enum api_kind kind;

		if (!conf_served(obj)) {
			next += reject_unserved(run, obj, want);
			continue;
		}
		conf_store_put(run->all, obj);
		if (!api_kind_find(conf_text(obj, "apiVersion"), conf_text(obj, "kind"), &kind))
			continue; /* this kind is irrelevant to a load balancer */
		if (kind >= API_SERVICE) {
			conf_store_put(run->applied, obj);
			continue;
		}
		apply(run, kind, obj, want);
		next++;
	}
	return next == json_object_array_length(expected);
}

/* Returns the objects that MetalLB's controller sees. */
static struct objects controller_view(const struct objects *all)
{
	return (struct objects){
		.pools = all->pools,
		.n_pools = all->n_pools,
		.communities = all->communities,
		.n_communities = all->n_communities,
		.namespaces = all->namespaces,
		.n_namespaces = all->n_namespaces,
	};
}

/* Builds the whole configuration or the controller's subset, and records the first error. */
static struct config *build(struct run *run, const char *node, bool controller, bool *errors)
{
	struct config_options opt = {.backend = conf_backend(run->test), .node = node};
	struct conf_objects objs;
	struct config *cfg;
	struct config_report *report;

	conf_objects_load(run->all, &objs);
	struct objects seen = controller ? controller_view(&objs.list) : objs.list;

	config_build(&seen, &opt, &cfg, &report);
	*errors = findings_count_errors(report) > 0;
	for (size_t i = 0; *errors && i < report->n_findings; i++) {
		const struct config_finding *f = &report->findings[i];

		if (f->severity != FINDING_WARNING)
			record_rejection(run, "%s %s: %s: %s", api_kind_info(f->obj->kind)->kind,
					 f->obj->meta.name, f->field, f->message);
	}
	config_report_free(report);
	conf_objects_free(&objs);
	return cfg;
}

static void compare_verdict(struct run *run, const char *aspect, const char *what,
			    json_object *want, bool rejected)
{
	const char *verdict = conf_text(want, "verdict");
	json_object *parse = conf_get(want, "parse"); /* MetalLB's result for all objects */
	_cleanup_free_ char *reason =
		xasprintf("%s: %s", run->reason, conf_message(parse ? parse : want, "error"));

	if ((strcmp(verdict, "reject") == 0) != rejected)
		conf_mismatch(run->r, aspect, reason, "%s: want %s (%s), got %s (%s)", what,
			      verdict, reason, rejected ? "reject" : "accept",
			      rejected ? buf_str(&run->why) : "");
}

/* Checks that the controller and each speaker accept or reject the configuration as in MetalLB. */
static void compare_programs(struct run *run)
{
	json_object *speakers = conf_get(run->test, "expected.speakers");
	bool rejected;

	buf_clear(&run->why);
	config_free(build(run, "", true, &rejected));
	compare_verdict(run, "controller", "controller", conf_get(run->test, "expected.controller"),
			rejected);
	if (!speakers)
		return;
	json_object_object_foreach(speakers, node, want)
	{
		bool errors;

		buf_clear(&run->why);
		config_free(build(run, node, false, &errors));
		compare_verdict(run, "speaker", node, want, errors);
	}
}

int conformance_config(json_object *test, struct conf_result *r)
{
	struct run run = {
		.test = test,
		.r = r,
		.ns = conf_text(test, "input.namespace"),
		.reason = conf_text(test, "expected.reason"),
	};
	json_object *want = conf_get(test, "expected.config");
	bool errors = false;

	run.applied = conf_store_new(run.ns);
	run.all = conf_store_new(run.ns);
	bool ok = apply_all(&run);
	struct config *cfg = build(&run, "", false, &errors);

	if (ok) {
		compare_verdict(&run, "verdict", "verdict", conf_get(test, "expected"),
				run.why.len > 0);
		if (want && run.why.len == 0) {
			json_object *got = config_to_json(cfg);

			conf_compare(r, "config", "configuration", want, got);
			json_object_put(got);
		}
		if (strcmp(conf_text(test, "expected.stage"), "schema") != 0)
			compare_programs(&run);
	}
	config_free(cfg);
	conf_store_free(run.applied);
	conf_store_free(run.all);
	buf_fini(&run.why);
	return ok ? 0 : -1;
}
