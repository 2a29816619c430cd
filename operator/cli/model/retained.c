/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the invalid objects whose previous versions the speakers report using. No I/O.
 */
#include <string.h>

#include "metallb/config_state.h"
#include "metallb/xalloc.h"
#include "operator/cli/model/cluster.h"

static bool is_rejected(const struct cluster *cl, const struct api_object *obj)
{
	for (size_t i = 0; i < cl->report->n_findings; i++)
		if (cl->report->findings[i].obj == obj &&
		    cl->report->findings[i].effect != EFFECT_NONE)
			return true;
	return false;
}

/* Reports whether a previewed manifest replaces the object with a valid version. */
static bool is_repaired(const struct cluster *cl, enum api_kind kind, const char *name)
{
	for (size_t i = cl->docs.n; i-- > 0 && !cl->docs.items[i].stored;) {
		const struct doc *doc = &cl->docs.items[i];

		if (doc->obj && doc->kind == kind && strcmp(doc->name, name) == 0)
			return !is_rejected(cl, doc->obj);
	}
	return false;
}

static void load_error(struct cluster *cl, json_object *error)
{
	const char *kind_name = kube_json_str(error, "kind"), *name = kube_json_str(error, "name");
	_cleanup_free_ char *key = xasprintf("%s %s", kind_name, name);
	enum api_kind kind;

	if (!json_flag(error, CONFIG_STATE_PREVIOUS) ||
	    !api_kind_find("metallb.io/v1beta1", kind_name, &kind) || kind >= CONFIG_KIND_COUNT ||
	    is_repaired(cl, kind, name))
		return;
	table_set(&cl->retained, key, error);
	cl->retains[kind] = true;
}

void cluster_load_retained(struct cluster *cl)
{
	json_for_each (cl->f->results[FACT_CONFIG_STATES].value, state)
		if (strcmp(kube_meta_str(state, "name"), "controller") != 0)
			json_for_each (json_at(state, "status", "errors"), error)
				load_error(cl, error);
}

bool cluster_is_retained(const struct cluster *cl, enum api_kind kind, const char *name)
{
	_cleanup_free_ char *key = xasprintf("%s %s", api_kind_info(kind)->kind, name);

	return table_find(&cl->retained, key);
}
