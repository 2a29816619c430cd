/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Gives a Service back the IPs that it lost when a pool or the Service was edited. The allocation
 * history is stored in a status condition. One write both removes an IP and adds it to the history,
 * so a crash cannot lose the IP; see add_removed_to_history() for the exception. Unlike an
 * annotation, the condition cannot be forged by a tenant.
 *
 * A Service that has an IP changes it only because the Service or a pool was edited. To guarantee
 * this, the history forgets each preferred entry that is allowed but taken. The remaining entries
 * can become available only through another edit.
 *
 * Backups omit the status, so an annotation repeats the Service's IPs. The annotation starts the
 * history of a restored Service with an unverified entry, which can yield only IPs that automatic
 * allocation could have chosen.
 */
#include "metallb/xalloc.h"
#include "operator/ipam/request.h"
#include "operator/services/assigner_impl.h"

/*
 * Once a Service has had a replacement IP for this long, DNS probably points to it. The Service
 * then keeps that IP for as long as the pools allow it.
 */
#define REPLACEMENT_FINAL_AFTER (24 * 3600 * USEC_PER_SEC)

static bool is_allowed(const struct assigner_pass *p, const struct ip *ip)
{
	return allocator_allows(p->as->alloc, &p->requester, p->constraints.pool, ip);
}

bool pass_allows(const struct assigner_pass *p, const struct alloc_ips *ips)
{
	for (size_t i = 0; i < ips->n; i++)
		if (!is_allowed(p, &ips->ip[i]))
			return false;
	return true;
}

bool pass_denies(const struct assigner_pass *p, const struct alloc_ips *ips)
{
	for (size_t i = 0; i < ips->n; i++)
		if (allocator_denies(p->as->alloc, &p->requester, &ips->ip[i]))
			return true;
	return false;
}

static bool matches_spec(const struct assigner_pass *p, const struct alloc_ips *ips)
{
	return pass_fits_families(p, ips) &&
	       (p->request.n == 0 || alloc_ips_equal(ips, &p->request));
}

/*
 * Returns whether the address-pool annotation names a different pool than the
 * ip-allocated-from-pool annotation. A tenant can edit both annotations, so the result must affect
 * only the order of this Service's own allocation history.
 */
static bool requests_other_pool(const struct assigner_pass *p)
{
	const char *current = request_annotation(p->svc, ANNOTATION_FROM_POOL);

	return p->constraints.pool[0] && current[0] && strcmp(current, p->constraints.pool) != 0;
}

/* Returns the wall-clock time rounded down to a whole second, the precision of stored times. */
static usec_t current_second(const struct assigner_pass *p)
{
	return p->wall - p->wall % USEC_PER_SEC;
}

static void add_status_to_history(struct assigner_pass *p)
{
	usec_t now = current_second(p);

	ip_history_set(&p->history, &p->status,
		       (struct ip_tenure){p->requester.since ? p->requester.since : now, now});
}

/*
 * Adds the IPs that assigner_removal_patch() has taken from the status, and that the Allocated
 * condition still lists. Their tenure ends at once: a Service must not rank higher because its
 * history could not be written.
 */
static void add_removed_to_history(struct assigner_pass *p)
{
	const struct api_condition *c = service_find_condition(p->svc, SERVICE_CONDITION_ALLOCATED);

	if (!c || strcmp(c->status, "True") != 0)
		return;
	struct alloc_ips assigned = assigner_allocated_ips(c->message);

	if (p->status.n >= assigned.n ||
	    (p->status.n > 0 && !alloc_ips_contain(&assigned, &p->status.ip[0])))
		return;
	/* IPs that were lost in a conflict with another Service do not enter the history. */
	if (pass_allows(p, &assigned) && pass_denies(p, &assigned))
		return;
	ip_history_set(&p->history, &assigned,
		       (struct ip_tenure){c->last_transition, c->last_transition});
	add_status_to_history(p);
}

void pass_load_history(struct assigner_pass *p)
{
	const struct api_condition *c = service_find_condition(p->svc, ASSIGNER_HISTORY);
	struct ip_history *h = &p->history;

	if (!assigner_manages(p->as, p->svc) || !p->families_known)
		return;
	if (c && ip_history_parse(c->message, h) && p->status.n > 0)
		p->final_at = c->last_transition + REPLACEMENT_FINAL_AFTER;
	if (p->final_at && p->wall >= p->final_at)
		ip_history_promote(h, ip_history_find(h, &p->status), 0);
	add_removed_to_history(p);
	if (!pass_allows(p, &p->status) || !matches_spec(p, &p->status) ||
	    ip_history_find(h, &p->status) < h->n)
		add_status_to_history(p);
	else if (p->status.n > 0)
		/* The history is obsolete: another controller assigned the current IPs. */
		h->n = 0;
	if (h->n == 0 && p->svc->ingress.n == 0) {
		struct alloc_ips backup = request_last_ips(p->svc);

		ip_history_set(h, &backup, (struct ip_tenure){0});
	}
}

static bool is_verified(const struct assigner_pass *p, size_t entry)
{
	return ip_tenure_is_known(p->history.tenures[entry]);
}

bool pass_claim_history(struct assigner_pass *p, const struct alloc_ips *current)
{
	const struct ip_history *h = &p->history;
	struct ip reserved[IP_HISTORY_MAX * ALLOC_IPS_MAX], former[ARRAY_SIZE(reserved)];
	size_t n_preferred = pass_allows(p, current) ? ip_history_find(h, current) : h->n;
	size_t n_reserved = 0, n_former = 0;

	for (size_t i = 0; i < h->n; i++) {
		for (size_t j = 0; j < h->entries[i].n; j++) {
			const struct ip *ip = &h->entries[i].ip[j];

			if (i < n_preferred && is_verified(p, i) &&
			    matches_spec(p, &h->entries[i]) && is_allowed(p, ip))
				reserved[n_reserved++] = *ip;
			else
				former[n_former++] = *ip;
		}
	}
	pass_claim(p, CLAIM_RESERVED, reserved, n_reserved);
	pass_claim(p, CLAIM_FORMER, former, n_former);
	return n_reserved > 0;
}

/* Allocates `ips`, which are all or part of a history entry. */
static bool try_restore(struct assigner_pass *p, const struct alloc_ips *ips, bool verified)
{
	struct allocator *a = p->as->alloc;

	for (size_t i = 0; !verified && i < ips->n; i++)
		if (!allocator_may_choose(a, &p->requester, &p->constraints, &ips->ip[i]))
			return false;
	if (!matches_spec(p, ips) || !pass_allows(p, ips) ||
	    !allocator_assign(a, &p->requester, ips, verified ? ALLOC_RESTORED : ALLOC_BACKUP,
			      NULL))
		return false;
	p->current = *ips;
	pass_event_allocated(p);
	return true;
}

bool pass_restore(struct assigner_pass *p)
{
	const struct ip_history *h = &p->history;
	size_t n_preferred = ip_history_find(h, &p->current);

	for (size_t i = 0; i < n_preferred; i++)
		if (try_restore(p, &h->entries[i], is_verified(p, i)))
			return true;
	/* A PreferDualStack Service that loses one family keeps the IP of the other. */
	for (size_t i = 0; p->current.n == 0 && i < h->n; i++)
		for (size_t j = 0; j < h->entries[i].n; j++)
			if (try_restore(p, &(struct alloc_ips){{h->entries[i].ip[j]}, 1},
					is_verified(p, i)))
				return true;
	return false;
}

/*
 * Returns when the Service acquired ip. A restored IP keeps its original time, unless another
 * Service acquired the IP in between.
 */
static usec_t acquired_at(const struct assigner_pass *p, const struct ip *ip)
{
	if (p->requester.since && alloc_ips_contain(&p->status, ip))
		return p->requester.since;
	struct ip_tenure previous = ip_history_tenure(&p->history, ip);
	usec_t other = allocator_last_acquired(p->as->alloc, p->requester.key, ip);
	usec_t now = current_second(p);

	if (other < previous.until)
		return previous.since;
	/*
	 * If another Service acquired the IP in the same second, add a second so that this Service
	 * ranks behind it.
	 */
	return other >= now ? now + USEC_PER_SEC : now;
}

void pass_store_since(struct assigner_pass *p)
{
	struct assigner_result *out = p->out;

	for (size_t i = 0; i < out->ips.n; i++) {
		usec_t since = acquired_at(p, &out->ips.ip[i]);

		if (since > out->condition.since)
			out->condition.since = since;
	}
	if (out->ips.n > 0)
		allocator_set_since(p->as->alloc, p->requester.key, out->condition.since);
}

/* Returns whether one of these IPs is allocated to another Service and not shared with this one. */
static bool is_taken(const struct assigner_pass *p, const struct alloc_ips *ips)
{
	for (size_t i = 0; i < ips->n; i++)
		if (allocator_owner_of(p->as->alloc, &ips->ip[i]) &&
		    !alloc_ips_contain(&p->out->ips, &ips->ip[i]))
			return true;
	return false;
}

/* Returns whether the edit that allows these IPs again may also be moving their current owner. */
static bool may_be_vacated(const struct assigner_pass *p, const struct alloc_ips *ips)
{
	for (size_t i = 0; i < ips->n; i++)
		if (allocator_is_unsettled(p->as->alloc, p->requester.key, &ips->ip[i]))
			return true;
	return false;
}

/* Returns whether the Service has lost a preferred history entry for good. */
static bool is_forfeited(const struct assigner_pass *p, size_t entry)
{
	const struct alloc_ips *ips = &p->history.entries[entry];
	bool was_tried = p->out->ips.n > 0 && pass_allows(p, ips);

	if (is_verified(p, entry))
		return was_tried && !may_be_vacated(p, ips);
	return was_tried || is_taken(p, ips);
}

/*
 * Returns the IPs to restore from a backup, or NULL: the Service's IPs or, if it has none, its
 * first history entry that no other Service has.
 */
static const char *backup_text(const struct assigner_pass *p)
{
	_cleanup_(buf_fini) struct buf text = {0};

	alloc_ips_format(&p->out->ips, &text);
	for (size_t i = 0; text.len == 0 && i < p->history.n; i++)
		if (!is_taken(p, &p->history.entries[i]))
			alloc_ips_format(&p->history.entries[i], &text);
	return text.len > 0 ? arena_strdup(p->out->arena, buf_str(&text)) : NULL;
}

void pass_store_history(struct assigner_pass *p)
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
		add_status_to_history(p);
		ip_history_promote(h, ip_history_find(h, ips), ip_history_find(h, &p->status));
	}
	for (size_t i = ip_history_find(h, ips); i-- > 0;)
		if (is_forfeited(p, i))
			ip_history_remove(h, i);
	if (h->n == 1 && ips->n > 0)
		h->n = 0;
	ip_history_format(h, &text);
	p->out->history = arena_strdup(p->out->arena, buf_str(&text));
	p->out->last_ips = backup_text(p);
}
