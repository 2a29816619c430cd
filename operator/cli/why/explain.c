#include "operator/cli/why/explain.h"

#include <string.h>

#include "metallb/kube.h"
#include "metallb/xalloc.h"
#include "operator/cli/checks/checks_impl.h"
#include "operator/cli/model/resources.h"
#include "operator/cli/plan/predict.h"
#include "operator/cli/status/status.h"

#define EVENTS_MAX 8

static void set(json_object *o, const char *key, const char *value)
{
	json_object_object_add(o, key, json_object_new_string(value));
}

/* ---- facts as documents ---- */

/*
 * The items are shared with the facts, not copied. Missing fields such as "kind" are set in place.
 */
static void add_fact(struct docs *docs, const struct fact_source *source, json_object *value)
{
	json_object *list = json_object_new_object(), *items = json_object_new_array();
	_cleanup_free_ char *kind = xasprintf("%sList", source->resource->kind);
	_cleanup_(buf_fini) struct buf version = {0};

	for (size_t i = 0; i < doctor_count(value); i++)
		if (source->fact != FACT_PODS || doctor_is_speaker(doctor_item(value, i)))
			json_object_array_add(items, json_object_get(doctor_item(value, i)));
	kube_api_version(source->resource, &version);
	set(list, "kind", kind);
	set(list, "apiVersion", buf_str(&version));
	json_object_object_add(list, "items", items);
	docs_add(docs, list, "cluster", 0);
}

void explain_add_facts(struct docs *docs, const struct doctor_facts *f)
{
	const struct fact_source passwords = {.fact = FACT_PASSWORDS, .resource = &kube_secrets};

	docs->stored = true;
	docs->lacks_secrets = !f->known[FACT_PASSWORDS].value;
	add_fact(docs, &passwords, f->known[FACT_PASSWORDS].value);
	docs->knows_speakers = f->known[FACT_PODS].value != NULL;
	for (size_t i = 0; i < fact_sources_n; i++)
		if (!fact_sources[i].name && f->known[fact_sources[i].fact].value)
			add_fact(docs, &fact_sources[i], f->known[fact_sources[i].fact].value);
	docs->stored = false;
}

/* ---- one Service ---- */

static int latest_first(const void *a, const void *b)
{
	json_object *x = *(json_object *const *)a, *y = *(json_object *const *)b;

	return strcmp(kube_json_str(y, "at"), kube_json_str(x, "at"));
}

static json_object *events_of(const struct doctor_facts *f, const char *service)
{
	json_object *from = f->known[FACT_REASONS].value, *list = json_object_new_array();

	for (size_t i = 0; i < doctor_count(from); i++) {
		json_object *e = doctor_item(from, i), *o;
		_cleanup_free_ char *about = kube_key(doctor_text(e, "involvedObject", "namespace"),
						      doctor_text(e, "involvedObject", "name"));

		if (strcmp(about, service) != 0)
			continue;
		o = json_object_new_object();
		set(o, "at", kube_json_str(e, "lastTimestamp"));
		set(o, "type", kube_json_str(e, "type"));
		set(o, "reason", kube_json_str(e, "reason"));
		set(o, "message", kube_json_str(e, "message"));
		json_object_array_add(list, o);
	}
	json_object_array_sort(list, latest_first);
	if (json_object_array_length(list) > EVENTS_MAX)
		json_object_array_del_idx(list, EVENTS_MAX,
					  json_object_array_length(list) - EVENTS_MAX);
	return list;
}

json_object *explain_service(const struct cli_options *opt, const struct doctor_facts *f,
			     const char *service)
{
	const struct doctor d = {.f = f};
	struct cli_options own = *opt;
	struct docs docs;

	own.only = service;
	own.lb_class = doctor_class(&d);
	docs_init(&docs, f->ns);
	explain_add_facts(&docs, f);
	json_object *plan = plan_model(&own, &docs);
	json_object *out = json_object_get(doctor_item(kube_json_get(plan, "services"), 0));

	if (out) {
		json_object_object_add(out, "reported", status_service(f, out));
		json_object_object_add(out, "events", events_of(f, service));
	}
	json_object_put(plan);
	docs_fini(&docs);
	return out;
}
