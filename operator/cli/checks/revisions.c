/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds what a Helm upgrade leaves behind if it fails or is not pruned. No I/O.
 *
 * Revisions have no order, so the current one is inferred: it has all of its objects.
 */
#include <stdlib.h>

#include "metallb/revision.h"
#include "metallb/xalloc.h"
#include "operator/cli/checks/checks_impl.h"

struct revision {
	unsigned long found, expected; /* numbers of objects */
	usec_t created;                /* of the newest object */
	bool prunable;                 /* Some object is not kept. */
};

/* Helm never deletes such an object. An adopted one outlives a rollback by design. */
static bool is_kept(const struct api_object *o)
{
	return str_eq(labels_get(&o->meta.annotations, "helm.sh/resource-policy"), "keep");
}

/* Returns the *n objects that the chart rendered, in the cluster's arena. */
static const struct api_object **list_rendered(struct cluster *cl, size_t *n)
{
	size_t max = 0;

	for (enum api_kind kind = API_IPADDRESSPOOL; kind <= API_COMMUNITY; kind++)
		max += cl->lists.n[kind];
	const struct api_object **objects = arena_calloc(cl->arena, max, sizeof(*objects));

	*n = 0;
	for (enum api_kind kind = API_IPADDRESSPOOL; kind <= API_COMMUNITY; kind++)
		for (size_t i = 0; i < cl->lists.n[kind]; i++)
			if (*revision_of(cl->lists.items[kind][i]))
				objects[(*n)++] = cl->lists.items[kind][i];
	return objects;
}

static void add_object(struct table *revisions, const struct api_object *o)
{
	struct revision *r = table_ensure(revisions, revision_of(o), sizeof(*r));
	const char *count = labels_get(&o->meta.annotations, ANNOTATION_REVISION_COUNT);

	r->found++;
	r->prunable |= !is_kept(o);
	if (count)
		r->expected = strtoul(count, NULL, 10);
	if (o->meta.created > r->created)
		r->created = o->meta.created;
}

/* Decides between two complete revisions, which have no object name in common. */
static bool supersedes(const struct revision *a, const struct revision *b)
{
	return a->prunable == b->prunable ? a->created > b->created : a->prunable;
}

static void report_leftover(struct checker *ck, const struct api_object *o)
{
	const struct api_kind_info *info = api_kind_info(o->kind);

	check_report(ck, WARN, NULL,
		     "%s %s is left over from other Helm values, and still applies; delete it if "
		     "your values do not have it",
		     info->kind, o->meta.name);
	check_suggest(ck, "kubectl -n %s delete %s.%s %s", o->meta.namespace, info->plural,
		      info->group, o->meta.name);
}

void check_helm_revisions(struct checker *ck)
{
	_cleanup_(table_fini) struct table revisions = {0};
	const struct revision *current = NULL;
	size_t n, n_prunable = 0;
	const struct api_object **objects = list_rendered(ck->cluster, &n);

	for (size_t i = 0; i < n; i++)
		add_object(&revisions, objects[i]);
	table_for_each (&revisions, e) {
		const struct revision *r = e->value;

		if (r->prunable)
			n_prunable++;
		if (r->found >= r->expected && (!current || supersedes(r, current)))
			current = r;
	}
	if (!current && n_prunable > 1)
		check_report(ck, WARN, "complete the upgrade, or roll back the Helm release",
			     "the Helm values are only partly applied");
	for (size_t i = 0; current && i < n; i++)
		if (table_find(&revisions, revision_of(objects[i])) != current &&
		    !is_kept(objects[i]))
			report_leftover(ck, objects[i]);
}
