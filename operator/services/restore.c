/*
 * Gives a Service back the IPs that it lost when a pool or the Service was edited. The allocation
 * history is stored in a status condition. One write both removes an IP and records it, so a crash
 * cannot lose the record. Unlike an annotation, the condition cannot be forged by a tenant.
 */
#include "metallb/xalloc.h"
#include "operator/ipam/request.h"
#include "operator/services/balancers_impl.h"

/*
 * Once a Service has had a replacement IP for this long, DNS probably points to it. The Service
 * then keeps that IP for as long as the pools allow it.
 */
#define REPLACEMENT_FINAL_AFTER (24 * 3600 * USEC_PER_SEC)

static bool is_allowed(const struct pass *p, const struct ip *ip)
{
	return allocator_allows(p->s->alloc, &p->requester, ip) &&
	       (!p->constraints.pool[0] ||
		strcmp(allocator_pool_of(p->s->alloc, ip), p->constraints.pool) == 0);
}

bool pass_allows(const struct pass *p, const struct alloc_ips *ips)
{
	for (size_t i = 0; i < ips->n; i++)
		if (!is_allowed(p, &ips->ip[i]))
			return false;
	return true;
}

static bool matches_spec(const struct pass *p, const struct alloc_ips *ips)
{
	return pass_fits_families(p, ips) &&
	       (p->request.n == 0 || alloc_ips_equal(ips, &p->request));
}

/*
 * Returns whether the address-pool annotation names a different pool than the
 * ip-allocated-from-pool annotation. A tenant can edit both annotations, so the result must affect
 * only the order of this Service's own allocation history.
 */
static bool requests_other_pool(const struct pass *p)
{
	const char *current = request_annotation(p->svc, ANNOTATION_FROM_POOL);

	return p->constraints.pool[0] && current[0] && strcmp(current, p->constraints.pool) != 0;
}

/* Returns the wall-clock time rounded down to a whole second, the precision of stored times. */
static usec_t current_second(const struct pass *p)
{
	return p->wall - p->wall % USEC_PER_SEC;
}

static void record_status(struct pass *p)
{
	usec_t now = current_second(p);

	ip_history_set(&p->history, &p->status,
		       (struct ip_tenure){p->requester.since ? p->requester.since : now, now});
}

void pass_load_history(struct pass *p)
{
	const struct api_condition *c = balancers_find_condition(p->svc, BALANCERS_HISTORY);
	struct ip_history *h = &p->history;

	if (!balancers_manages(p->s, p->svc) || !p->families_known)
		return;
	if (c && ip_history_parse(c->message, h) &&
	    p->wall - c->last_transition >= REPLACEMENT_FINAL_AFTER)
		ip_history_promote(h, ip_history_find(h, &p->status), 0);
	if (!pass_allows(p, &p->status) || !matches_spec(p, &p->status) ||
	    ip_history_find(h, &p->status) < h->n)
		record_status(p);
	else if (p->status.n > 0)
		/* The history is obsolete: another controller assigned the current IPs. */
		h->n = 0;
}

bool pass_claim_history(struct pass *p, const struct alloc_ips *current)
{
	const struct ip_history *h = &p->history;
	struct ip reserved[IP_HISTORY_MAX * ALLOC_IPS_MAX], former[ARRAY_SIZE(reserved)];
	size_t n_preferred = pass_allows(p, current) ? ip_history_find(h, current) : h->n;
	size_t n_reserved = 0, n_former = 0;

	for (size_t i = 0; i < h->n; i++) {
		for (size_t j = 0; j < h->entries[i].n; j++) {
			const struct ip *ip = &h->entries[i].ip[j];

			if (i < n_preferred && matches_spec(p, &h->entries[i]) && is_allowed(p, ip))
				reserved[n_reserved++] = *ip;
			else
				former[n_former++] = *ip;
		}
	}
	pass_claim(p, CLAIM_RESERVED, reserved, n_reserved);
	pass_claim(p, CLAIM_FORMER, former, n_former);
	return n_reserved > 0;
}

static bool try_restore(struct pass *p, const struct alloc_ips *ips)
{
	if (!matches_spec(p, ips) || !pass_allows(p, ips) ||
	    !allocator_assign(p->s->alloc, &p->requester, ips, ALLOC_RESTORED, NULL))
		return false;
	p->current = *ips;
	pass_event_allocated(p);
	return true;
}

bool pass_restore(struct pass *p)
{
	const struct ip_history *h = &p->history;
	size_t n_preferred = ip_history_find(h, &p->current);

	for (size_t i = 0; i < n_preferred; i++)
		if (try_restore(p, &h->entries[i]))
			return true;
	/* A PreferDualStack Service that loses one family keeps the IP of the other. */
	for (size_t i = 0; p->current.n == 0 && i < h->n; i++)
		for (size_t j = 0; j < h->entries[i].n; j++)
			if (try_restore(p, &(struct alloc_ips){{h->entries[i].ip[j]}, 1}))
				return true;
	return false;
}

/*
 * Returns when the Service acquired ip. A restored IP keeps its original time, unless another
 * Service acquired the IP in between.
 */
static usec_t acquired_at(const struct pass *p, const struct ip *ip)
{
	if (p->requester.since && alloc_ips_contain(&p->status, ip))
		return p->requester.since;
	struct ip_tenure previous = ip_history_tenure(&p->history, ip);
	usec_t other = allocator_last_acquired(p->s->alloc, p->requester.key, ip);
	usec_t now = current_second(p);

	if (other < previous.until)
		return previous.since;
	/*
	 * If another Service acquired the IP in the same second, add a second so that this Service
	 * ranks behind it.
	 */
	return other >= now ? now + USEC_PER_SEC : now;
}

void pass_store_since(struct pass *p)
{
	struct balancers_result *out = p->out;

	for (size_t i = 0; i < out->ips.n; i++) {
		usec_t since = acquired_at(p, &out->ips.ip[i]);

		if (since > out->condition.since)
			out->condition.since = since;
	}
	if (out->ips.n > 0)
		allocator_set_since(p->s->alloc, p->requester.key, out->condition.since);
}

void pass_store_history(struct pass *p)
{
	_cleanup_(buf_fini) struct buf text = {0};
	const struct alloc_ips *ips = &p->out->ips;
	struct ip_history *h = &p->history;

	/*
	 * Drop history entries that no longer match the Service's request, but only once the
	 * Service has IPs.
	 */
	for (size_t i = h->n; ips->n > 0 && i-- > 0;)
		if (!matches_spec(p, &h->entries[i]))
			ip_history_remove(h, i);
	ip_history_set(h, ips, (struct ip_tenure){0});
	if (requests_other_pool(p))
		ip_history_promote(h, ip_history_find(h, ips), 0);
	/*
	 * The Service gained a second IP family. Rank the new pair of IPs ahead of the single IP,
	 * but keep the single IP in the history in case the change is reverted.
	 */
	if (p->status.n == 1 && ips->n == 2 && matches_spec(p, &p->status) &&
	    alloc_ips_contain(ips, &p->status.ip[0])) {
		record_status(p);
		ip_history_promote(h, ip_history_find(h, ips), ip_history_find(h, &p->status));
	}
	if (h->n == 1 && ips->n > 0)
		h->n = 0;
	ip_history_format(h, &text);
	p->out->history = arena_strdup(p->out->arena, buf_str(&text));
}
