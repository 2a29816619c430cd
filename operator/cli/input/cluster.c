/*
 * Converts the API objects from a cluster or support bundle (model/facts.h) to the documents from
 * which plan/predict.h predicts IP allocations and announcements.
 */
#include <string.h>

#include "metallb/xalloc.h"
#include "operator/cli/input/input.h"
#include "operator/cli/model/fetch.h"
#include "operator/cli/model/workloads.h"
#include "operator/cli/output/terminal.h"

void docs_add_facts(struct docs *d, const struct facts *f)
{
	d->ns = f->ns;
	d->lacks_secrets = !f->results[FACT_PASSWORDS].value && !f->results[FACT_SECRETS].value;
	d->has_pod_list = f->results[FACT_PODS].value != NULL;
	d->stored = true;
	for (enum fact fact = 0; fact < FACT_COUNT; fact++) {
		const struct kube_resource *resource = fact_sources[fact].resource;
		_cleanup_(buf_fini) struct buf version = {0};

		if (!(fact_sources[fact].sets & FACTS_PLAN) && resource != &kube_secrets)
			continue;
		kube_api_version(resource, &version);
		json_for_each (f->results[fact].value, item) {
			if (json_object_is_type(item, json_type_object) &&
			    json_is(item, "kind", "")) {
				json_set_str(item, "kind", resource->kind);
				json_set_str(item, "apiVersion", buf_str(&version));
			}
			if (fact != FACT_PODS || pod_is_speaker(item))
				docs_add(d, json_object_get(item), "cluster", 0);
		}
	}
	d->stored = false;
}

bool facts_load_for_plan(const struct cli_options *opt, unsigned sets, struct facts *f,
			 struct err *err)
{
	const unsigned needed = FACTS_PLAN | FACTS_SECRETS;

	if (!facts_load(opt, sets | needed, f, err))
		return false;
	for (size_t i = 0; i < FACT_COUNT && !opt->bundle; i++) {
		const struct fact_source *source = &fact_sources[i];
		const char *error = f->results[i].error;

		if (!(source->sets & needed) || f->results[i].value)
			continue;
		if (error && (!source->ns || !strstr(error, "orbidden")))
			return err_set(err, "%s", error);
		terminal_printf(stderr, "kubectl-metallb: skipping %s: %s\n",
				source->resource->plural,
				error ? error : "the CRD is not installed");
	}
	return true;
}
