/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The second half of reconciling a Service: allocates IPs and reports the result in Events and in
 * the Allocated condition.
 */
#include <assert.h>
#include <stdarg.h>

#include "metallb/buf.h"
#include "metallb/hash.h"
#include "metallb/utf8.h"
#include "metallb/xalloc.h"
#include "operator/ipam/request.h"
#include "operator/services/assigner_impl.h"

#define EVENT_TEXT_MAX     900u /* below KUBE_EVENT_MESSAGE_MAX */
#define CONDITION_TEXT_MAX 16384u

const char *assigner_reason_text(enum assigner_reason reason)
{
	static const char *const text[ASSIGNER_REASON_COUNT] = {
		[ASSIGNER_ALLOCATED] = "Allocated",
		[ASSIGNER_PARTIALLY_ALLOCATED] = "PartiallyAllocated",
		[ASSIGNER_IP_ALLOCATED] = "IPAllocated",
		[ASSIGNER_ALLOCATION_FAILED] = "AllocationFailed",
		[ASSIGNER_ADDITIONAL_FAILED] = "AdditionalAssignFailed",
		[ASSIGNER_CLEARED] = "ClearAssignment",
		[ASSIGNER_NODE_IP_ALLOCATED] = "NodeIPAllocated",
		[ASSIGNER_NO_POOLS] = "NoPools",
		[ASSIGNER_NO_CLUSTER_IP] = "NoClusterIP",
		[ASSIGNER_FEW_CLUSTER_IPS] = "NotEnoughClusterIPs",
		[ASSIGNER_FEW_CLUSTER_IPS_EVENT] = "not enough clusterips",
		[ASSIGNER_INVALID_REQUEST] = "InvalidRequest",
		[ASSIGNER_INVALID_REQUEST_EVENT] = "LoadBalancerFailed",
		[ASSIGNER_STATUS_FAMILY] = "nolbIPsIPFamily",
		[ASSIGNER_SERVICE_FAMILY] = "noclusterIPsIPFamily",
		[ASSIGNER_DEPRECATED] = "deprecatedAnnotation",
		[ASSIGNER_DUPLICATE_ALLOCATION] = "DuplicateAllocation",
		[ASSIGNER_NO_MATCHING_POOL] = "NoMatchingPool",
		[ASSIGNER_POOL_EXHAUSTED] = "PoolExhausted",
		[ASSIGNER_EXTERNAL_IPS] = "BlockedByExternalIPs",
		[ASSIGNER_SHARING_CONFLICT] = "SharingConflict",
		[ASSIGNER_IP_IN_USE] = "IPInUse",
		[ASSIGNER_IP_DECLINED] = "IPDeclined",
	};

	return text[reason];
}

/* Returns a message for the result, in which a tenant's invisible characters are escaped. */
static const char *visible(const struct assigner_pass *p, const char *text)
{
	_cleanup_(buf_fini) struct buf escaped = {0};

	utf8_escape(text, strlen(text), &escaped);
	return arena_strdup(p->out->arena, buf_str(&escaped));
}

void pass_event(struct assigner_pass *p, bool warning, enum assigner_reason reason, const char *fmt,
		...)
{
	_cleanup_free_ char *message = NULL;
	va_list ap;

	assert(p->out->n_events < ASSIGNER_EVENTS_MAX);
	va_start(ap, fmt);
	message = xvasprintf(fmt, ap);
	va_end(ap);
	p->out->events[p->out->n_events++] = (struct assigner_event){
		.warning = warning,
		.reason = reason,
		.message = visible(p, message),
	};
}

/* The hash is never 0, because 0 marks an unused slot in struct pending_events. */
uint64_t pass_event_hash(const struct assigner_event *e)
{
	uint64_t h = hash_text(hash_text(HASH_START, assigner_reason_text(e->reason)), e->message);

	for (const struct assigner_related *r = e->related; r; r = r->next)
		h = hash_text(h, r->message);
	return h ? h : 1;
}

void pass_event_allocated(struct assigner_pass *p)
{
	_cleanup_(buf_fini) struct buf text = {0};
	char ip[IP_STR_MAX];

	for (size_t i = 0; i < p->current.n; i++)
		buf_printf(&text, "%s\"%s\"", i ? " " : "", ip_format(&p->current.ip[i], ip));
	pass_event(p, false, ASSIGNER_IP_ALLOCATED, "Assigned IP [%s]", buf_str(&text));
	for (size_t i = 0; i < p->current.n; i++) {
		const char *node = allocator_node_of(p->as->alloc, &p->current.ip[i]);

		if (node)
			pass_event(p, true, ASSIGNER_NODE_IP_ALLOCATED,
				   "%s is an IP of node %s: it cannot fail over, and the Service's "
				   "ports take precedence over the node's",
				   ip_format(&p->current.ip[i], ip), node);
	}
}

/* Reports whether the IP belongs to its pool only by the rule for overlaps. */
static bool is_held_by_overlap(const struct assigner_pass *p, const struct ip *ip)
{
	const struct config_pool *own = config_pool_of_vip(p->as->cfg, p->svc, ip);

	return own && own != config_pool_of(p->as->cfg, ip);
}

bool pass_has_invalid_pool(const struct assigner_pass *p)
{
	const char *pools = labels_get(&p->svc->obj.meta.annotations, ANNOTATION_FROM_POOL);
	bool found = false;

	for (size_t i = 0; p->as->cfg && i < p->status.n; i++) {
		const struct ip *ip = &p->status.ip[i];

		if (is_held_by_overlap(p, ip) ||
		    (pools && config_is_from_invalid_pool(p->as->cfg, ip, pools)))
			found = true;
		else if (allocator_denies(p->as->alloc, &p->requester, ip))
			return false;
	}
	return found && !pass_edits_shared_ip(p);
}

void pass_sort_as_text(struct alloc_ips *ips)
{
	char a[IP_STR_MAX], b[IP_STR_MAX];

	if (strcmp(ip_format(&ips->ip[0], a), ip_format(&ips->ip[1], b)) > 0) {
		struct ip first = ips->ip[0];

		ips->ip[0] = ips->ip[1];
		ips->ip[1] = first;
	}
}

/* ---- allocation ---- */

static bool assign_requested(struct assigner_pass *p, struct err *err)
{
	bool fam[FAM_COUNT];

	(void)request_families_of(&p->request, fam, NULL); /* validated by request_ips() */
	if (!pass_fits_families(p, &p->request))
		return err_set(err, "the requested IPs are %s, but the Service is %s",
			       p->request.n == 2 ? "IPv4 and IPv6" : fam_name(fam[FAM_V6]),
			       p->constraints.fam[FAM_V4] && p->constraints.fam[FAM_V6]
				       ? "IPv4 and IPv6"
				       : fam_name(p->constraints.fam[FAM_V6]));
	for (size_t i = 0; i < p->request.n && p->constraints.pool[0]; i++) {
		const char *pool = allocator_pool_of(p->as->alloc, &p->request.ip[i]);

		if (pool && strcmp(pool, p->constraints.pool) != 0)
			return err_set(err,
				       "the requested IP is in pool %s, but annotation %s requests "
				       "pool %s",
				       pool, ANNOTATION_POOL, p->constraints.pool);
	}
	if (!allocator_assign(p->as->alloc, &p->requester, &p->request, ALLOC_REQUESTED, err))
		return false;
	p->current = p->request;
	return true;
}

bool pass_assign_ips(struct assigner_pass *p, struct err *err)
{
	if (!p->request_ok)
		return err_set(err, "%s", p->request_error.msg);
	if (!p->families_known)
		return err_set(err, "%s", p->families_error.msg);
	if (p->request.n > 0) {
		if (!assign_requested(p, err))
			return false;
		pass_event_allocated(p);
		return true;
	}
	p->pools_searched = !(p->constraints.fam[FAM_V4] && p->constraints.fam[FAM_V6] &&
			      p->constraints.policy == ALLOC_SINGLE);
	if (!allocator_allocate(p->as->alloc, &p->requester, &p->constraints, &p->current, err))
		return false;
	pass_event_allocated(p);
	return true;
}

/* ---- Event and condition messages ---- */

/* Appends ": " and why allocation failed in each pool, in at most `max` bytes. */
static enum assigner_reason explain_pools(struct assigner_pass *p, size_t max, struct buf *out)
{
	static const enum assigner_reason reasons[] = {
		[ALLOC_UNSUITABLE] = ASSIGNER_NO_MATCHING_POOL,
		[ALLOC_EXHAUSTED] = ASSIGNER_POOL_EXHAUSTED,
		[ALLOC_EXTERNAL_IPS] = ASSIGNER_EXTERNAL_IPS,
		[ALLOC_NOT_SHAREABLE] = ASSIGNER_SHARING_CONFLICT,
	};
	_cleanup_(buf_fini) struct buf pools = {0};
	enum alloc_obstacle obstacle =
		allocator_explain(p->as->alloc, &p->requester, &p->constraints, p->constraints.fam,
				  max > 2 ? max - 2 : 0, &pools);

	buf_add_str(out, pools.len > 0 ? ": " : "");
	buf_add(out, pools.data, pools.len);
	return reasons[obstacle];
}

void pass_explain_failure(struct assigner_pass *p, const struct err *err)
{
	_cleanup_(buf_fini) struct buf event = {0}, condition = {0};
	enum assigner_reason reason = ASSIGNER_INVALID_REQUEST;

	for (size_t i = 0; i < p->request.n; i++)
		if (allocator_owner_of(p->as->alloc, &p->request.ip[i]))
			reason = p->requester.sharing_key[0] ? ASSIGNER_SHARING_CONFLICT
							     : ASSIGNER_IP_IN_USE;
	buf_printf(&condition, "%.*s", (int)EVENT_TEXT_MAX / 2, visible(p, err->msg));
	buf_printf(&event, "Failed to allocate IP for \"%s\": %s", p->requester.key,
		   buf_str(&condition));
	if (p->pools_searched) {
		explain_pools(p, event.len < EVENT_TEXT_MAX ? EVENT_TEXT_MAX - event.len : 0,
			      &event);
		reason = explain_pools(p, CONDITION_TEXT_MAX, &condition);
	}
	pass_event(p, true, ASSIGNER_ALLOCATION_FAILED, "%s", buf_str(&event));
	p->out->condition = (struct assigner_condition){
		.wanted = true,
		.reason = reason,
		.message = arena_strdup(p->out->arena, buf_str(&condition)),
	};
}

/*
 * The message of a true Allocated condition starts with "IP from pool NAME, IP from pool NAME". A
 * semicolon introduces any further text, which may quote a tenant's input. Earlier and later
 * versions read the IPs back, so each item must keep starting with its IP.
 */
static void format_allocation(const struct alloc_info *b, struct buf *out)
{
	char ip[IP_STR_MAX];

	for (size_t i = 0; i < b->ips.n; i++)
		buf_printf(out, "%s%s from pool %s", i ? ", " : "", ip_format(&b->ips.ip[i], ip),
			   b->pool[i]);
}

struct alloc_ips assigner_allocated_ips(const char *message)
{
	struct alloc_ips ips = {0};

	while (ips.n < ALLOC_IPS_MAX && condition_next_ip(&message, &ips.ip[ips.n]))
		ips.n++;
	return ips;
}

void pass_explain_invalid_request(struct assigner_pass *p)
{
	_cleanup_(buf_fini) struct buf text = {0};
	struct alloc_info b;

	if (!allocator_find(p->as->alloc, p->requester.key, &b))
		assert(0 && "a Service with IPs must have an allocation");
	format_allocation(&b, &text);
	buf_printf(&text, "; keeping the current IPs because the new request is invalid: %s",
		   visible(p, p->request_error.msg));
	p->out->condition = (struct assigner_condition){
		.wanted = true,
		.status = true,
		.reason = ASSIGNER_INVALID_REQUEST,
		.message = arena_strdup(p->out->arena, buf_str(&text)),
	};
}

void pass_explain_allocated(struct assigner_pass *p, const struct alloc_info *b)
{
	_cleanup_(buf_fini) struct buf text = {0};

	format_allocation(b, &text);
	if (p->partial) {
		unsigned missing = 1 - fam_of(&b->ips.ip[0]);
		bool fam[FAM_COUNT] = {missing == FAM_V4, missing == FAM_V6};

		buf_printf(&text, "; no %s address: ", fam_name(missing));
		allocator_explain(p->as->alloc, &p->requester, &p->constraints, fam,
				  CONDITION_TEXT_MAX, &text);
	}
	p->out->condition = (struct assigner_condition){
		.wanted = true,
		.status = true,
		.reason = p->partial ? ASSIGNER_PARTIALLY_ALLOCATED : ASSIGNER_ALLOCATED,
		.message = arena_strdup(p->out->arena, buf_str(&text)),
	};
}
