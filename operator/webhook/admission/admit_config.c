/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Validates an object by building the configuration that would result from storing it. For an
 * IPAddressPool, the other pools are omitted: pools can conflict only by overlapping, which is
 * checked against the current configuration.
 *
 * The first build ignores references, because objects can be applied in any order. A second build
 * checks them: an invalid reference is an error, and a missing target is a warning. The new object
 * loses every conflict. An error in another object denies the request only if the error is new, so
 * an existing misconfiguration does not block unrelated changes.
 */
#include <string.h>

#include "metallb/xalloc.h"
#include "operator/webhook/admission/admit_impl.h"

static void report_freep(struct config_report **r)
{
	*r = config_report_free(*r);
}

/* The snapshot's objects with one object added or replaced. */
struct proposed_objects {
	struct objects objs;
	const void **items; /* the modified list; owned */
};

static void proposed_init(struct proposed_objects *proposed, const struct objects *current,
			  const struct api_object *object)
{
	proposed->objs = *current;
	struct objects_list list = objects_list_of(&proposed->objs, object->kind);
	size_t n = 0, n_now;

	n_now = object->kind == API_IPADDRESSPOOL ? 0 : *list.n;
	proposed->items = xmalloc((n_now + 1) * sizeof(*proposed->items));
	for (size_t i = 0; i < n_now; i++) {
		const struct api_object *o = (*list.items)[i];

		if (strcmp(o->meta.name, object->meta.name) != 0 ||
		    strcmp(o->meta.namespace, object->meta.namespace) != 0)
			proposed->items[n++] = o;
	}
	proposed->items[n++] = object;
	*list.items = proposed->items;
	*list.n = n;
}

static void proposed_fini(struct proposed_objects *proposed)
{
	free(proposed->items);
}

/*
 * Builds the configuration from `objs` and returns the validation report. Stores the configuration
 * in *cfg unless cfg is NULL.
 */
static struct config_report *build(const struct admit_snapshot *s, const struct objects *objs,
				   const struct api_object *newest, bool ignore_references,
				   struct config **cfg)
{
	struct config_options opt = {
		.backend = s->backend,
		.ignore_references = ignore_references,
		.secret_passthrough = true, /* the webhook pods cannot read password Secrets */
		.newest = newest,
	};
	_cleanup_(config_freep) struct config *unused = NULL;
	struct config_report *report;

	config_build(objs, &opt, cfg ? cfg : &unused, &report);
	return report;
}

void admit_snapshot_build(struct admit_snapshot *s)
{
	s->report = build(s, &s->objs, NULL, true, &s->current);
}

void admit_snapshot_fini(struct admit_snapshot *s)
{
	s->current = config_free(s->current);
	s->report = config_report_free(s->report);
}

static bool has_error(const struct config_report *r, const struct config_finding *f)
{
	for (size_t i = 0; i < r->n_findings; i++) {
		const struct config_finding *g = &r->findings[i];

		if (g->obj == f->obj && g->severity == FINDING_ERROR &&
		    strcmp(g->field, f->field) == 0)
			return true;
	}
	return false;
}

static void add_finding(struct admit_result *res, const char *prefix,
			const struct config_finding *f)
{
	admit_deny(res, 403, "%s%s %s/%s: %s%s%s", prefix, api_kind_info(f->obj->kind)->kind,
		   f->obj->meta.namespace, f->obj->meta.name, f->field, *f->field ? ": " : "",
		   f->message);
}

/* Reports whether the object is invalid regardless of other objects. */
static bool is_invalid_in_isolation(const struct admit_snapshot *s, const struct api_object *object)
{
	struct objects none = {.bgp_extras = ""};
	_cleanup_(proposed_fini) struct proposed_objects proposed = {0};

	proposed_init(&proposed, &none, object);
	_cleanup_(report_freep) struct config_report *report =
		build(s, &proposed.objs, object, true, NULL);

	return report->n_errors > 0;
}

/* Denies the request for errors in the object, and for new errors in other objects. */
static void check_errors(const struct admit_snapshot *s, const struct api_object *object,
			 const struct config_report *report, struct admit_result *res)
{
	for (size_t i = 0; i < report->n_findings; i++) {
		const struct config_finding *f = &report->findings[i];

		if (f->severity == FINDING_ERROR && (f->obj == object || !has_error(s->report, f)))
			add_finding(res, f->obj == object ? "" : "would break ", f);
	}
	res->conflict_only = !res->allowed && !is_invalid_in_isolation(s, object);
}

static void add_warnings(const struct api_object *object, const struct config_report *report,
			 struct admit_result *res)
{
	for (size_t i = 0; i < report->n_findings; i++) {
		const struct config_finding *f = &report->findings[i];

		if (f->obj == object && f->severity != FINDING_ERROR)
			admit_warn(res, "%s%s%s", f->field, *f->field ? ": " : "", f->message);
	}
}

static bool has_references(const struct api_object *o)
{
	const struct bgppeer *p = (const void *)o;

	if (o->kind == API_BGPPEER)
		return *p->bfd_profile || *p->password_secret_name || *p->password;
	return o->kind == API_BGPADVERTISEMENT &&
	       ((const struct bgpadvertisement *)(const void *)o)->communities.n > 0;
}

/* Checks the new pool, the only one in `cfg`, against the current pools. */
static void check_overlap(const struct admit_snapshot *s, const struct api_object *object,
			  const struct config *cfg, struct admit_result *res)
{
	const struct config_pool *pool = cfg->n_pools > 0 ? &cfg->pools[0] : NULL;

	for (size_t i = 0; pool && !pool->rejected && i < pool->n_ranges; i++) {
		const struct config_span *other =
			config_find_overlap(s->current, &pool->ranges[i].range, pool->name);

		if (!other)
			continue;
		res->conflict_only = true;
		admit_deny(res, 403,
			   "IPAddressPool %s/%s: spec.addresses[%zu]: \"%s\" overlaps \"%s\" of "
			   "IPAddressPool %s",
			   object->meta.namespace, pool->name, i, pool->ranges[i].text, other->text,
			   other->pool->name);
		return;
	}
}

static void check_references(const struct admit_snapshot *s, const struct objects *objs,
			     const struct api_object *object, struct admit_result *res)
{
	_cleanup_(report_freep) struct config_report *report = build(s, objs, object, false, NULL);

	for (size_t i = 0; i < report->n_findings; i++)
		if (report->findings[i].obj == object &&
		    report->findings[i].severity == FINDING_ERROR)
			add_finding(res, "", &report->findings[i]);
	if (res->allowed)
		add_warnings(object, report, res);
}

/*
 * Denies a pool with more than ADMIT_RANGES_MAX ranges. Only admission enforces this limit, so
 * larger pools that already exist keep working.
 */
static bool check_size(const struct api_object *object, struct admit_result *res)
{
	const struct ipaddresspool *p = (const void *)object;

	if (object->kind != API_IPADDRESSPOOL || p->addresses.n <= ADMIT_RANGES_MAX)
		return true;
	return admit_deny(res, 403,
			  "IPAddressPool %s/%s: spec.addresses: %zu entries exceed the limit "
			  "of %u: split it into several pools",
			  object->meta.namespace, object->meta.name, p->addresses.n,
			  ADMIT_RANGES_MAX);
}

void admit_check_config(const struct admit_snapshot *s, const struct api_object *object,
			struct admit_result *res)
{
	_cleanup_(report_freep) struct config_report *report = NULL;
	_cleanup_(config_freep) struct config *cfg = NULL;
	_cleanup_(proposed_fini) struct proposed_objects proposed = {0};

	if (!check_size(object, res) || s->skips_build)
		return;
	proposed_init(&proposed, &s->objs, object);
	report = build(s, &proposed.objs, object, true, &cfg);
	if (object->kind == API_IPADDRESSPOOL)
		check_overlap(s, object, cfg, res);
	if (res->allowed)
		check_errors(s, object, report, res);
	if (!res->allowed)
		return;
	admit_warn_network(s, object, cfg, res);
	if (has_references(object))
		check_references(s, &proposed.objs, object, res);
	else
		add_warnings(object, report, res);
}
