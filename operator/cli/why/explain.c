#include "operator/cli/why/explain.h"

#include <string.h>

#include "metallb/xalloc.h"
#include "operator/cli/model/facts.h"
#include "operator/cli/plan/predict.h"
#include "operator/cli/plan/text.h"
#include "operator/cli/status/status.h"

#define EVENTS_MAX 8

static int latest_first(const void *a, const void *b)
{
	json_object *x = *(json_object *const *)a, *y = *(json_object *const *)b;

	return strcmp(kube_json_str(y, "at"), kube_json_str(x, "at"));
}

static json_object *events_of(const struct cluster_service *service)
{
	json_object *list = json_new("[]");

	json_for_each (service->events, e)
		json_append(list, "{'at':%s, 'type':%s, 'reason':%s, 'message':%s}",
			    kube_json_str(e, "lastTimestamp"), kube_json_str(e, "type"),
			    kube_json_str(e, "reason"), kube_json_str(e, "message"));
	json_object_array_sort(list, latest_first);
	if (json_count(list) > EVENTS_MAX)
		json_object_array_del_idx(list, EVENTS_MAX, json_count(list) - EVENTS_MAX);
	return list;
}

/* Returns [{node, interfaces or peers}] from the Service's status objects of this kind. */
static json_object *statuses(const struct docs *docs, json_object *planned, enum api_kind kind)
{
	json_object *list = json_new("[]");

	for (size_t i = 0; i < docs->n; i++) {
		const struct service_status *s = (const void *)docs->items[i].obj;
		bool l2 = kind == API_SERVICEL2STATUS;

		if (!s || s->obj.kind != kind ||
		    !json_is(planned, "namespace", s->service_namespace) ||
		    !json_is(planned, "name", s->service_name))
			continue;
		json_append(list, "{'node':%s, %s:%p}", s->node, l2 ? "interfaces" : "peers",
			    json_strings(l2 ? &s->interfaces : &s->peers));
	}
	return list;
}

/*
 * Removes the predicted IPs and announcements of a Service that is still pending, so that they are
 * not mistaken for a real allocation.
 */
static void mark_pending(json_object *planned)
{
	static const char *const predicted[] = {"addresses", "layer2", "bgp", "unannounced"};
	_cleanup_free_ char *ips = json_join(kube_json_get(planned, "addresses"));
	_cleanup_free_ char *reason = xasprintf("the operator has not allocated an IP, although %s "
						"is available; run kubectl metallb status",
						ips);

	if (!*ips)
		return; /* the prediction already explains why there is no IP */
	json_set(planned, "{'reason':%s}", reason);
	json_object_object_del(planned, "pool");
	for (size_t i = 0; i < ARRAY_SIZE(predicted); i++)
		json_set(planned, "{%s:[]}", predicted[i]);
}

static void add_reported(const struct facts *f, const char *key, json_object *planned)
{
	struct cluster *cluster = cluster_new(f);
	const struct cluster_service *service = table_find(&cluster->by_key, key);

	if (service) {
		if (service->state == SERVICE_STATE_PENDING)
			mark_pending(planned);
		cluster_confirm_owners(cluster, service, planned);
		cluster_confirm_routes(cluster, service, planned);
		json_set(planned, "{'reported':%p, 'events':%p}", status_service(cluster, service),
			 events_of(service));
	}
	cluster_free(cluster);
}

json_object *explain_service(const struct cli_options *opt, const struct facts *f,
			     const char *service)
{
	_cleanup_(docs_fini) struct docs docs = {0};
	struct cli_options own = *opt;

	own.only_service = service;
	if (!*own.lb_class)
		own.lb_class = facts_lb_class(f);
	docs_add_facts(&docs, f);
	json_object *plan = plan_build(&own, &docs, clock_wall());
	json_object *out = json_object_get(json_item(kube_json_get(plan, "services"), 0));

	if (out) {
		json_set(out, "{'layer2Status':%p}", statuses(&docs, out, API_SERVICEL2STATUS));
		json_set(out, "{'bgpStatus':%p, 'findings':%p}",
			 statuses(&docs, out, API_SERVICEBGPSTATUS),
			 json_object_get(kube_json_get(plan, "findings")));
		add_reported(f, service, out);
	}
	json_object_put(plan);
	return out;
}
