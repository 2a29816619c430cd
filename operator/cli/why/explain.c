/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/cli/why/explain.h"

#include <string.h>

#include "metallb/xalloc.h"
#include "operator/cli/checks/checks.h"
#include "operator/cli/output/words.h"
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

/* Runs the allocator to find out why the Service is pending. */
static struct prediction predict(struct cluster *cl, const struct cluster_service *service)
{
	struct prediction p = plan_predict(cl, clock_wall())[service - cl->services];
	_cleanup_free_ char *ips = words_join(p.addresses.items, p.addresses.n);

	if (!*ips) {
		prediction_announce(&p, cl, PREDICT_ALL_REASONS);
		return p;
	}
	/* The predicted IPs must not be mistaken for a real allocation. */
	return (struct prediction){
		service, .has_announcements = true,
		.reason = arena_printf(
			cl->arena, "the operator has not allocated an IP, although %s is available",
			ips)};
}

/* Describes the Service's actual allocation, and the announcements that follow from it. */
static struct prediction describe(struct cluster *cl, const struct cluster_service *service)
{
	const struct service *svc = service->svc;
	struct api_condition allocated = cluster_allocated_condition(svc);
	const char *pool = request_annotation(svc, ANNOTATION_FROM_POOL);
	struct prediction p = {service, svc->ingress, svc->ingress.n > 0 && *pool ? pool : NULL};

	p.reason_is_reported = *allocated.reason && svc->ingress.n == 0;
	if (p.reason_is_reported && *allocated.message)
		p.reason = allocated.message;
	if (!cl->settings.allocation_only &&
	    !(facts_unread(cl->f) & (FACT_BITS_CONFIG | FACT_BIT(FACT_SLICES))))
		prediction_announce(&p, cl, PREDICT_ALL_REASONS);
	return p;
}

void explanation_init(struct explanation *out, struct cluster *cl,
		      const struct cluster_service *service)
{
	bool can_predict = cl->f->results[FACT_NAMESPACES].value &&
			   !(facts_unread(cl->f) & (FACT_BITS_CONFIG | FACT_BIT(FACT_SERVICES)));
	bool is_unexplained = service->state == SERVICE_STATE_PENDING &&
			      !*cluster_allocated_condition(service->svc).reason;

	out->findings = checks_run(cl, service->key);
	out->reported = status_service(cl, service);
	out->events = events_of(service);
	out->planned = is_unexplained && can_predict ? predict(cl, service) : describe(cl, service);
	prediction_confirm(&out->planned, cl);
}

void explanation_fini(struct explanation *e)
{
	prediction_fini(&e->planned);
	json_object_put(e->findings);
	json_object_put(e->reported);
	json_object_put(e->events);
}

json_object *explanation_json(const struct explanation *e)
{
	json_object *o = prediction_json(&e->planned);

	json_set(o, "{'findings':%p, 'reported':%p, 'events':%p}", json_object_get(e->findings),
		 json_object_get(e->reported), json_object_get(e->events));
	return o;
}

json_object *explain_service(struct cluster *cl, const char *key)
{
	const struct cluster_service *service = table_find(&cl->by_key, key);
	_cleanup_(explanation_fini) struct explanation e = {0};

	if (!service)
		return NULL;
	explanation_init(&e, cl, service);
	return explanation_json(&e);
}
