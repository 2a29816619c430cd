/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Handles the IPs listed in a Service, regardless of who wrote them: claims them, reports
 * conflicts, and decides whether this operator may remove them.
 */
#include <string.h>

#include "metallb/xalloc.h"
#include "operator/ipam/request.h"
#include "operator/services/assigner_impl.h"

void pass_claim(struct assigner_pass *p, enum alloc_claim kind, const struct ip *ips, size_t n)
{
	p->as->recheck |= allocator_claim(p->as->alloc, &p->requester, kind, ips, n);
}

static void claim_field(struct assigner_pass *p, enum alloc_claim kind, const struct strs *field)
{
	_cleanup_free_ struct ip *ips = xcalloc(field->n + 1, sizeof(*ips));
	size_t n = 0;

	for (size_t i = 0; i < field->n; i++)
		if (request_parse_legacy_ip(field->items[i], &ips[n]))
			n++;
	pass_claim(p, kind, ips, n);
}

void pass_claim_fields(struct assigner_pass *p)
{
	claim_field(p, CLAIM_STATUS, &p->svc->ingress);
	claim_field(p, CLAIM_EXTERNAL, &p->svc->external_ips);
}

/* ---- status ownership ---- */

/* A longer message of ASSIGNER_SHAREABLE is truncated. The API server's limit is 32,768 bytes. */
#define SHARING_TEXT_MAX 16384

/* Returns the terms on which the Service may share IPs, or NULL if it has no sharing key. */
static const char *sharing_terms(const struct alloc_service *requester, struct arena *a)
{
	_cleanup_(buf_fini) struct buf text = {0};

	if (!requester->sharing_key[0])
		return NULL;
	alloc_service_format_sharing(requester, &text);
	return arena_printf(a, "%.*s", SHARING_TEXT_MAX, buf_str(&text));
}

void pass_store_sharing(struct assigner_pass *p)
{
	if (p->out->condition.status)
		p->out->sharing = sharing_terms(&p->requester, p->out->arena);
}

/* Returns whether the status lists some or all of these IPs, and no other IP. */
static bool status_is_among(const struct service *svc, const struct alloc_ips *ips)
{
	struct alloc_ips status = {0};
	struct ip ip;

	for (size_t i = 0; i < svc->ingress.n; i++) {
		if (!ip_parse(svc->ingress.items[i], &ip))
			continue;
		if (!alloc_ips_contain(ips, &ip) || alloc_ips_contain(&status, &ip))
			return false;
		status.ip[status.n++] = ip;
	}
	return status.n > 0;
}

/*
 * Returns whether this operator or MetalLB assigned the IPs in the Service's status. Uses the
 * Allocated condition, which a tenant cannot forge. If the condition is absent, or a later version
 * worded it differently, uses the pool annotation that both write.
 */
static bool status_is_ours(const struct service *svc)
{
	const struct api_condition *c = service_find_condition(svc, SERVICE_CONDITION_ALLOCATED);

	if (c && strcmp(c->status, "True") != 0)
		return false;
	struct alloc_ips assigned = assigner_allocated_ips(c ? c->message : "");

	if (assigned.n > 0)
		return status_is_among(svc, &assigned);
	return request_annotation(svc, ANNOTATION_FROM_POOL)[0] != '\0';
}

usec_t assigner_assigned_at(const struct service *svc)
{
	const struct api_condition *c = service_find_condition(svc, SERVICE_CONDITION_ALLOCATED);

	return c && svc->ingress.n > 0 && status_is_ours(svc) ? c->last_transition : 0;
}

/* Returns whether the Service may have been edited since it last could share its IPs. */
static bool sharing_changed(const struct service *svc)
{
	const struct api_condition *c = service_find_condition(svc, ASSIGNER_SHAREABLE);

	if (!c)
		return false;
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct alloc_service requester = assigner_requester(svc, a);
	const char *terms = sharing_terms(&requester, a);

	/* Truncation could hide an edit. */
	return !terms || strlen(terms) == SHARING_TEXT_MAX ||
	       assigner_message_differs(c->message, terms);
}

bool pass_edits_shared_ip(const struct assigner_pass *p)
{
	for (size_t i = 0; i < p->status.n && sharing_changed(p->svc); i++)
		if (allocator_is_in_other_status(p->as->alloc, p->requester.key, &p->status.ip[i]))
			return true;
	return false;
}

/* In a conflict, the Service with the lower rank keeps the IP. */
enum rank { RANK_ASSIGNED, RANK_EDITED, RANK_METALLB, RANK_FOREIGN, RANK_NO_IPS };

static enum rank rank_of(const struct service *svc)
{
	if (assigner_assigned_at(svc))
		return sharing_changed(svc) ? RANK_EDITED : RANK_ASSIGNED;
	if (svc->ingress.n == 0)
		return RANK_NO_IPS;
	return status_is_ours(svc) ? RANK_METALLB : RANK_FOREIGN;
}

struct ranked_service {
	const struct service *svc;
	enum rank rank;
	usec_t since;
};

static int ranked_service_cmp(const void *a, const void *b)
{
	const struct ranked_service *x = a, *y = b;
	const struct meta *mx = &x->svc->obj.meta, *my = &y->svc->obj.meta;

	if (x->rank != y->rank)
		return x->rank < y->rank ? -1 : 1;
	if (x->since != y->since)
		return x->since < y->since ? -1 : 1;
	if (mx->created != my->created)
		return mx->created < my->created ? -1 : 1;
	int c = strcmp(mx->namespace, my->namespace);

	return c ? c : strcmp(mx->name, my->name);
}

void assigner_sort(const struct service **services, size_t n)
{
	_cleanup_free_ struct ranked_service *ranked = xcalloc(n + 1, sizeof(*ranked));

	for (size_t i = 0; i < n; i++)
		ranked[i] = (struct ranked_service){services[i], rank_of(services[i]),
						    assigner_assigned_at(services[i])};
	qsort(ranked, n, sizeof(*ranked), ranked_service_cmp);
	for (size_t i = 0; i < n; i++)
		services[i] = ranked[i].svc;
}

usec_t assigner_pending_since(const struct service *svc)
{
	const struct api_condition *c = service_find_condition(svc, SERVICE_CONDITION_ALLOCATED);
	const struct api_condition *history = service_find_condition(svc, ASSIGNER_HISTORY);

	if (c && strcmp(c->reason, assigner_reason_text(ASSIGNER_PARTIALLY_ALLOCATED)) == 0)
		return history ? history->last_transition : c->last_transition;
	return c && strcmp(c->status, "False") == 0 ? c->last_transition : 0;
}

void assigner_recall_pending(struct assigner *as, const struct service *const *services, size_t n)
{
	_cleanup_free_ struct ranked_service *ranked = xcalloc(n + 1, sizeof(*ranked));
	_cleanup_(table_fini) struct table old = as->pending;
	size_t n_pending = 0;

	for (size_t i = 0; i < n; i++) {
		usec_t since = assigner_pending_since(services[i]);

		if (since && assigner_manages(as, services[i]))
			ranked[n_pending++] = (struct ranked_service){services[i], .since = since};
	}
	qsort(ranked, n_pending, sizeof(*ranked), ranked_service_cmp);
	table_init(&as->pending);
	for (size_t i = 0; i < n_pending; i++) {
		const struct meta *meta = &ranked[i].svc->obj.meta;
		_cleanup_free_ char *key = xasprintf("%s/%s", meta->namespace, meta->name);
		struct pending_events *events = table_del(&old, key);

		if (!events)
			events = xcalloc(1, sizeof(*events));
		events->is_unranked = false;
		table_set(&as->pending, key, events);
	}
	table_for_each (&old, e) {
		((struct pending_events *)e->value)->is_unranked = true;
		table_set(&as->pending, e->key, e->value);
	}
}

void pass_keep_foreign_status(struct assigner_pass *p, const struct alloc_info *before)
{
	struct assigner_result *out = p->out;
	/* An allocation without a time was only adopted, which does not make the status ours. */
	bool was_served = before->since && alloc_ips_equal(&before->ips, &p->status);
	size_t n = 0;

	if (out->keep_ips || out->ips.n > 0 || p->svc->ingress.n == 0 || p->duplicate ||
	    !assigner_manages(p->as, p->svc) || status_is_ours(p->svc) || was_served ||
	    pass_denies(p, &p->status))
		return;
	out->keep_ips = true;
	for (size_t i = 0; i < out->n_events; i++)
		if (out->events[i].reason != ASSIGNER_CLEARED &&
		    out->events[i].reason != ASSIGNER_STATUS_FAMILY)
			out->events[n++] = out->events[i];
	out->n_events = n;
}

/* ---- conflicts ---- */

/*
 * Reports the IPs in `field` that are allocated to other Services. Emits one Event per IP on the
 * Service that owns it, and one summary Event on the Service that lists the IPs.
 */
static void report_field(struct assigner_pass *p, const char *name, const struct strs *field,
			 const struct alloc_ips *allocated)
{
	struct arena *arena = p->out->arena;
	const struct assigner_related *first = NULL;
	struct table seen = {0};

	for (size_t i = field->n; i-- > 0;) {
		char text[IP_STR_MAX];
		struct ip ip;

		if (!request_parse_legacy_ip(field->items[i], &ip) ||
		    alloc_ips_contain(allocated, &ip) || alloc_ips_contain(&p->current, &ip))
			continue;
		const char *owner = allocator_owner_of(p->as->alloc, &ip);

		if (!owner || table_set(&seen, ip_format(&ip, text), p))
			continue;
		struct assigner_related *r = arena_alloc(arena, sizeof(*r));

		r->key = arena_strdup(arena, owner);
		r->message = arena_printf(
			arena,
			"%s is in %s of Service %s but is allocated to Service %s, which keeps it",
			text, name, p->requester.key, owner);
		r->next = first;
		first = r;
	}
	size_t n = table_count(&seen);

	table_fini(&seen);
	if (!first)
		return;
	pass_event(p, true, ASSIGNER_DUPLICATE_ALLOCATION, "%s%s", first->message,
		   n > 1 ? arena_printf(arena, " (and %zu more in this field)", n - 1) : "");
	p->out->events[p->out->n_events - 1].related = first;
}

void pass_report_conflicts(struct assigner_pass *p, const struct alloc_ips *allocated)
{
	report_field(p, "status.loadBalancer.ingress", &p->svc->ingress, allocated);
	report_field(p, "spec.externalIPs", &p->svc->external_ips, allocated);
}
