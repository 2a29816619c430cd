/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Gives a Service back the IPs that it lost when a pool or the Service was edited. The allocation
 * history is stored in a status condition. One write both removes an IP and adds it to the history,
 * so a crash cannot lose the IP; see add_removed_to_history() for the exception. Unlike an
 * annotation, the condition cannot be forged by a tenant.
 *
 * An edit of the Service or of a pool is the only reason for a return to earlier IPs. To guarantee
 * this, the history forgets each preferred entry that is allowed but taken. The remaining entries
 * can become available only through another edit.
 *
 * A pool with autoAssign: false that takes over a freed range is no undo. A Service that has an IP
 * returns to such a pool only on request, or if an edit of that same pool took the IP away.
 *
 * Backups omit the status, so an annotation repeats the settled IPs. The annotation starts the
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

static bool has_request(const struct assigner_pass *p)
{
	return p->request.n > 0 || p->constraints.pool[0];
}

/*
 * If the Service lost `ips` from a pool with autoAssign: false that it does not request, records
 * that pool. By forging the annotation, a tenant can get back only its own previous IPs.
 */
static void record_pool(struct assigner_pass *p, const struct alloc_ips *ips)
{
	_cleanup_free_ char *names = xstrdup(request_annotation(p->svc, ANNOTATION_FROM_POOL));

	for (char *rest = names; rest && p->as->cfg && !has_request(p);) {
		const struct config_pool *pool = config_find_pool(p->as->cfg, strsep(&rest, ","));

		if (pool && !pool->auto_assign)
			ip_history_set_pool(&p->history, ips, pool->name, strlen(pool->name));
	}
}

static void add_status_to_history(struct assigner_pass *p)
{
	usec_t now = current_second(p);

	ip_history_set(&p->history, &p->status,
		       (struct ip_tenure){p->requester.since ? p->requester.since : now, now});
	record_pool(p, &p->status);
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
	record_pool(p, &assigned);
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

/* Returns whether the pools offer ip, of a history entry, to the Service while it has `current`. */
static bool is_offered(const struct assigner_pass *p, size_t entry, const struct ip *ip,
		       const struct alloc_ips *current)
{
	if (!is_allowed(p, ip))
		return false;
	const struct config_pool *pool = config_pool_of(p->as->cfg, ip);

	return pool->auto_assign || has_request(p) || current->n == 0 ||
	       alloc_ips_contain(current, ip) || strcmp(pool->name, p->history.pools[entry]) == 0;
}

/* Like is_offered(), for `ips`, which are all or part of the entry. */
static bool are_offered(const struct assigner_pass *p, size_t entry, const struct alloc_ips *ips,
			const struct alloc_ips *current)
{
	for (size_t i = 0; i < ips->n; i++)
		if (!is_offered(p, entry, &ips->ip[i], current))
			return false;
	return true;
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
			    matches_spec(p, &h->entries[i]) && is_offered(p, i, ip, current))
				reserved[n_reserved++] = *ip;
			else
				former[n_former++] = *ip;
		}
	}
	pass_claim(p, CLAIM_RESERVED, reserved, n_reserved);
	pass_claim(p, CLAIM_FORMER, former, n_former);
	return n_reserved > 0;
}

/* Returns whether the Service may get `ips`, all or part of an entry, if they are available. */
static bool may_restore(const struct assigner_pass *p, size_t entry, const struct alloc_ips *ips)
{
	const struct allocator *a = p->as->alloc;

	for (const struct ip *ip = ips->ip; ip < ips->ip + ips->n; ip++) {
		const struct network_ip *known = allocator_find_network_ip(a, ip);

		if (!is_verified(p, entry) &&
		    !allocator_may_choose(a, &p->requester, &p->constraints, ip))
			return false;
		if (known && network_role_cannot_work(known->role) && p->request.n == 0 &&
		    !alloc_ips_contain(&p->status, ip))
			return false;
	}
	return are_offered(p, entry, ips, &p->status);
}

static enum alloc_source source_of(const struct assigner_pass *p, size_t entry)
{
	return is_verified(p, entry) ? ALLOC_RESTORED : ALLOC_BACKUP;
}

/* Allocates the IPs of a history entry. */
static bool restore_entry(struct assigner_pass *p, size_t entry)
{
	const struct alloc_ips *ips = &p->history.entries[entry];

	if (!matches_spec(p, ips) || !may_restore(p, entry, ips) ||
	    !allocator_assign(p->as->alloc, &p->requester, ips, source_of(p, entry), NULL))
		return false;
	p->current = *ips;
	return true;
}

/*
 * Allocates one IP of a dual-stack entry, and a new IP of the other family if the Service wants
 * one. Fails if the Service requires that family and cannot get it.
 */
static bool restore_one(struct assigner_pass *p, size_t entry, const struct ip *ip,
			enum alloc_source source)
{
	const struct alloc_constraints *c = &p->constraints;
	bool wants_other =
		c->fam[FAM_V4] && c->fam[FAM_V6] && c->policy != ALLOC_SINGLE && p->request.n == 0;
	struct alloc_ips ips = {{*ip}, 1};
	struct allocator *a = p->as->alloc;

	if ((!wants_other && !matches_spec(p, &ips)) || !may_restore(p, entry, &ips) ||
	    !allocator_assign(a, &p->requester, &ips, source, NULL))
		return false;
	if (wants_other && !allocator_add_family(a, &p->requester, c, &ips, NULL) &&
	    !matches_spec(p, &ips)) {
		allocator_release(a, p->requester.key);
		return false;
	}
	p->current = ips;
	return true;
}

/*
 * Calls restore_one() for each IP of a dual-stack entry until it succeeds. A backup has only one of
 * the IPs if the other was provisional.
 */
static bool restore_part(struct assigner_pass *p, size_t entry, enum alloc_source source)
{
	const struct alloc_ips *ips = &p->history.entries[entry];

	if (ips->n == 1)
		return source == ALLOC_BACKUP && restore_one(p, entry, &ips->ip[0], source);
	return restore_one(p, entry, &ips->ip[0], source) ||
	       restore_one(p, entry, &ips->ip[1], source);
}

static bool overlaps_status(const struct assigner_pass *p, const struct alloc_ips *ips)
{
	for (size_t i = 0; i < ips->n; i++)
		if (alloc_ips_contain(&p->status, &ips->ip[i]))
			return true;
	return false;
}

/* Finds IPs for a Service that cannot keep its status as it is. */
static bool replace_status(struct assigner_pass *p)
{
	const struct ip_history *h = &p->history;
	size_t own = ip_history_find(h, &p->status);

	/* Only an undo, which makes a preferred entry available, takes a working IP away. */
	for (size_t i = 0; i < h->n; i++)
		if ((i <= own || overlaps_status(p, &h->entries[i])) && restore_entry(p, i))
			return true;
	/* ALLOC_CURRENT, because the claims of Services that share the IP must not block it. */
	if (own < h->n && restore_part(p, own, ALLOC_CURRENT))
		return true;
	for (size_t i = own + 1; i < h->n; i++)
		if (restore_entry(p, i))
			return true;
	for (size_t i = 0; i < h->n; i++)
		if (restore_part(p, i, source_of(p, i)))
			return true;
	return false;
}

static bool restore_preferred(struct assigner_pass *p)
{
	size_t n_preferred = ip_history_find(&p->history, &p->current);

	for (size_t i = 0; i < n_preferred; i++)
		if (restore_entry(p, i))
			return true;
	return false;
}

bool pass_restore(struct assigner_pass *p)
{
	return p->current.n > 0 ? restore_preferred(p) : replace_status(p);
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
	bool was_tried = p->out->ips.n > 0 && are_offered(p, entry, ips, &p->out->ips);

	if (is_verified(p, entry))
		return was_tried && !may_be_vacated(p, ips);
	return was_tried || is_taken(p, ips);
}

/* Returns those of `ips` that a backup may have. A restored IP is announced despite a host. */
static struct alloc_ips settled_of(const struct assigner_pass *p, const struct alloc_ips *ips)
{
	const char *unproven = p->as->expects_reports ? p->out->provisional : NULL;
	struct alloc_ips settled = {};

	for (size_t i = 0; i < ips->n; i++)
		if (!unproven || !condition_lists_ip(unproven, &ips->ip[i]))
			settled.ip[settled.n++] = ips->ip[i];
	return settled;
}

/* A Service without a settled IP records its first history entry that no other Service has. */
void pass_store_backup(struct assigner_pass *p)
{
	_cleanup_(buf_fini) struct buf text = {0};
	struct alloc_ips ips = settled_of(p, &p->out->ips);

	if (p->out->keep_ips)
		return;
	for (size_t i = 0; ips.n == 0 && i < p->history.n; i++)
		if (!is_taken(p, &p->history.entries[i]))
			ips = settled_of(p, &p->history.entries[i]);
	alloc_ips_format(&ips, &text);
	p->out->last_ips = ips.n > 0 ? arena_strdup(p->out->arena, buf_str(&text)) : NULL;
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
	ip_history_promote(h, ip_history_find(h, ips), ip_history_find(h, &p->extended));
	for (size_t i = ip_history_find(h, ips); i-- > 0;)
		if (is_forfeited(p, i))
			ip_history_remove(h, i);
	if (h->n == 1 && ips->n > 0)
		h->n = 0;
	ip_history_format(h, &text);
	p->out->history = arena_strdup(p->out->arena, buf_str(&text));
}
