/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/cli/why/explain.h"

#include <string.h>

#include "metallb/xalloc.h"
#include "operator/cli/checks/checks.h"
#include "operator/cli/plan/predict.h"
#include "operator/cli/status/status.h"
#include "operator/ipam/request.h"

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

/*
 * Removes the predicted IPs and announcements of a Service that is still pending, so that they are
 * not mistaken for a real allocation.
 */
static void mark_pending(json_object *planned)
{
	static const char *const predicted[] = {"addresses", "layer2", "bgp", "unannounced",
						"returnPaths"};
	_cleanup_free_ char *ips = json_join(kube_json_get(planned, "addresses"));
	_cleanup_free_ char *reason = xasprintf("the operator has not allocated an IP, although %s "
						"is available",
						ips);

	if (!*ips)
		return; /* the prediction already explains why there is no IP */
	json_set(planned, "{'reason':%s}", reason);
	json_object_object_del(planned, "pool");
	for (size_t i = 0; i < ARRAY_SIZE(predicted); i++)
		json_set(planned, "{%s:[]}", predicted[i]);
}

/* Runs the allocator to find out why the Service is pending. */
static json_object *predict(struct cluster *cl, const struct cluster_service *service)
{
	_cleanup_(json_putp) json_object *plan = plan_build(cl, service, clock_wall());
	json_object *out = json_object_get(json_item(kube_json_get(plan, "services"), 0));

	mark_pending(out);
	return out;
}

/* Describes the Service's actual allocation, and the announcements that follow from it. */
static json_object *describe(struct cluster *cl, const struct cluster_service *service)
{
	const struct service *svc = service->svc;
	struct api_condition allocated = cluster_allocated_condition(svc);
	json_object *out =
		json_new("{'namespace':%s, 'name':%s, 'addresses':%p, 'pool'?:%s}",
			 svc->obj.meta.namespace, svc->obj.meta.name, json_strings(&svc->ingress),
			 svc->ingress.n > 0 ? request_annotation(svc, ANNOTATION_FROM_POOL) : NULL);

	if (svc->external_ips.n > 0)
		json_set(out, "{'externalIPs':%p}", json_strings(&svc->external_ips));
	if (*allocated.reason && svc->ingress.n == 0)
		json_set(out, "{'reason'?:%s, 'reasonIsReported':true}", allocated.message);
	if (cl->settings.allocation_only ||
	    facts_unread(cl->f) & (FACT_BITS_CONFIG | FACT_BIT(FACT_SLICES)))
		json_set(out, "{'layer2':[], 'layer2Reasons':{}, 'bgp':[], 'bgpReasons':{}}");
	else
		plan_announce(cl, service, out);
	return out;
}

json_object *explain_service(struct cluster *cl, const char *key)
{
	const struct cluster_service *service = table_find(&cl->by_key, key);

	if (!service)
		return NULL;
	json_object *findings = checks_run(cl, key), *reported = status_service(cl, service);
	bool can_predict = cl->f->results[FACT_NAMESPACES].value &&
			   !(facts_unread(cl->f) & (FACT_BITS_CONFIG | FACT_BIT(FACT_SERVICES)));
	bool is_unexplained = service->state == SERVICE_STATE_PENDING &&
			      !*cluster_allocated_condition(service->svc).reason;
	json_object *out =
		is_unexplained && can_predict ? predict(cl, service) : describe(cl, service);

	cluster_confirm_owners(cl, service, out);
	cluster_confirm_routes(cl, service, out);
	json_set(out, "{'findings':%p, 'reported':%p, 'events':%p}", findings, reported,
		 events_of(service));
	return out;
}
