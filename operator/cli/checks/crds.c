/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks that the installed CRDs have every field that this release of metallb-c defines. No I/O.
 */

#include "metallb/version.h"
#include "metallb/xalloc.h"
#include "operator/cli/checks/checks_impl.h"

static json_object *properties(json_object *version)
{
	return json_at(version, "schema", "openAPIV3Schema");
}

/*
 * Returns whether the `installed` schema lacks a field of the `expected` schema. Appends the path
 * of the first missing field to `path`.
 */
static bool find_missing(json_object *expected, json_object *installed, struct buf *path)
{
	json_object *fields = kube_json_get(expected, "properties");
	json_object *items = kube_json_get(expected, "items");
	size_t before = path->len;

	if (items)
		return find_missing(items, kube_json_get(installed, "items"), path);
	if (!json_object_is_type(fields, json_type_object))
		return false;
	json_object_object_foreach(fields, name, field)
	{
		json_object *other = json_at(installed, "properties", name);

		buf_printf(path, "%s%s", before ? "." : "", name);
		if (!other || find_missing(field, other, path))
			return true;
		buf_truncate(path, before);
	}
	return false;
}

/* Appends the first problem with the installed CRD (`installed`), if any, to `why`. */
static void validate_crd(json_object *expected, json_object *installed, struct buf *why)
{
	json_object *versions = json_at(expected, "spec", "versions");
	_cleanup_(buf_fini) struct buf path = {0};

	if (!installed)
		buf_add_str(why, "is not installed");
	else if (!json_true_condition(installed, "Established"))
		buf_add_str(why, "is not Established yet");
	for (size_t i = 0; i < json_count(versions) && why->len == 0; i++) {
		json_object *version = json_item(versions, i);
		const char *v = kube_json_str(version, "name");
		json_object *other = json_find(json_at(installed, "spec", "versions"), "name", v);

		buf_clear(&path);
		if (!json_flag(other, "served"))
			buf_printf(why, "does not serve %s", v);
		else if (find_missing(properties(version), properties(other), &path))
			buf_printf(why, "lacks field %s of %s", buf_str(&path), v);
	}
}

/* If the CRDs were not fetched, infers missing CRDs from list requests that returned 404. */
static void check_kinds(struct checker *ck)
{
	static const enum fact kinds[] = {FACT_POOLS, FACT_L2ADVS, FACT_BGPADVS, FACT_PEERS};

	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
		if (!ck->f->results[kinds[i]].value && !ck->f->results[kinds[i]].error)
			check_report_on(ck, ABOUT(.label = fact_sources[kinds[i]].resource->plural),
					BAD, FIX_CRDS, "missing CRDs: {}");
}

void check_crds(struct checker *ck)
{
	const struct fact_result *known = &ck->f->results[FACT_CRDS];
	size_t n = json_count(ck->f->crds);

	if (!known->value && !known->error) {
		check_kinds(ck);
		return;
	}
	json_object *installed = check_require(ck, FACT_CRDS);

	if (!installed)
		return;
	json_for_each (ck->f->crds, expected) {
		const char *name = kube_meta_str(expected, "name");
		_cleanup_(buf_fini) struct buf why = {0};

		validate_crd(expected, json_find_named(installed, name), &why);
		if (why.len > 0)
			check_report(ck, BAD, FIX_CRDS, "%s %s", name, buf_str(&why));
	}
	check_pass(ck, "all %zu CRDs match version %s", n, metallb_version);
}
