/* SPDX-License-Identifier: Apache-2.0 */
/*
 * IP claims: IPs that a Service uses or has used without having them allocated. Claims are stored
 * per Service and kind. Only claims inside a pool are indexed by IP.
 */
#include "metallb/xalloc.h"
#include "operator/ipam/allocator_impl.h"

struct ip_claim {
	struct ip ip;
	struct list link; /* in claimed_ip.claims while indexed */
	const struct ip_claim_set *set;
	struct ip_tenure tenure;
};

struct ip_claim_set {
	char *key, *sharing_key;
	/*
	 * A copy of the claiming Service for checking the IP sharing rules; set only for
	 * CLAIM_RESERVED.
	 */
	struct allocation *claimant;
	enum alloc_claim kind;
	bool settled; /* see allocator_settle(); set only for CLAIM_STATUS */
	size_t n;
	struct ip_claim items[]; /* ascending, unique */
};

struct claimed_ip {
	struct list claims;
	size_t n_blocking; /* claims other than CLAIM_FORMER */
};

static struct claimed_ip *claimed_find(const struct allocator *a, const struct ip *ip)
{
	return table_find_n(&a->claimed, ip, sizeof(*ip));
}

enum ip_usage allocator_usage(const struct allocator *a, const struct ip *ip)
{
	const struct claimed_ip *c = claimed_find(a, ip);

	if ((c && c->n_blocking > 0) || table_find_n(&a->addresses, ip, sizeof(*ip)))
		return USAGE_IN_USE;
	return c ? USAGE_LAST_RESORT : USAGE_FREE;
}

static void pool_update(struct pool *p, const struct ip *ip, size_t range, bool was_used,
			bool is_used)
{
	if (is_used && !was_used)
		pool_mark_used(p, ip);
	else if (was_used && !is_used)
		pool_release(p, ip, range);
}

void allocator_usage_changed(struct allocator *a, const struct ip *ip, enum ip_usage before)
{
	const struct range_entry *range_entry = allocator_find_range(a, ip);
	enum ip_usage after = allocator_usage(a, ip);

	pool_update(range_entry->pool, ip, range_entry->index, before == USAGE_IN_USE,
		    after == USAGE_IN_USE);
	pool_update(&a->unclaimed[range_entry->pool - a->pools], ip, range_entry->index,
		    before != USAGE_FREE, after != USAGE_FREE);
}

static void index_add(struct allocator *a, struct ip_claim *claim)
{
	struct claimed_ip *c = claimed_find(a, &claim->ip);

	if (!c) {
		c = xcalloc(1, sizeof(*c));
		list_init(&c->claims);
		table_set_n(&a->claimed, &claim->ip, sizeof(claim->ip), c);
	}
	list_add_tail(&c->claims, &claim->link);
	if (claim->set->kind != CLAIM_FORMER)
		c->n_blocking++;
}

static void index_del(struct allocator *a, struct ip_claim *claim)
{
	struct claimed_ip *c = claimed_find(a, &claim->ip);

	list_del(&claim->link);
	if (claim->set->kind != CLAIM_FORMER)
		c->n_blocking--;
	if (list_is_empty(&c->claims))
		free(table_del_n(&a->claimed, &claim->ip, sizeof(claim->ip)));
}

static void set_index(struct allocator *a, struct ip_claim_set *set, bool add)
{
	for (size_t i = 0; set && i < set->n; i++) {
		struct ip_claim *claim = &set->items[i];

		if (!allocator_find_range(a, &claim->ip))
			continue;
		enum ip_usage before = allocator_usage(a, &claim->ip);

		if (add)
			index_add(a, claim);
		else
			index_del(a, claim);
		allocator_usage_changed(a, &claim->ip, before);
	}
}

static int claim_cmp(const void *x, const void *y)
{
	const struct ip_claim *a = x, *b = y;

	return ip_cmp(&a->ip, &b->ip);
}

static struct ip_claim_set *set_new(const struct alloc_service *svc, enum alloc_claim kind,
				    const struct ip *ips, size_t n)
{
	struct ip_claim_set *set = xcalloc(1, sizeof(*set) + n * sizeof(*set->items));

	set->key = xstrdup(svc->key);
	set->kind = kind;
	if (kind == CLAIM_EXTERNAL && svc->sharing_key[0])
		set->sharing_key = xstrdup(svc->sharing_key);
	if (kind == CLAIM_RESERVED)
		set->claimant = allocation_new(svc);
	for (size_t i = 0; i < n; i++)
		set->items[i] =
			(struct ip_claim){.ip = ips[i],
					  .set = set,
					  .tenure = ip_history_tenure(svc->history, &ips[i])};
	qsort(set->items, n, sizeof(*set->items), claim_cmp);
	for (size_t i = 0; i < n; i++)
		if (i == 0 || !ip_eq(&set->items[i].ip, &set->items[set->n - 1].ip))
			set->items[set->n++] = set->items[i];
	return set;
}

static void set_free(struct ip_claim_set *set)
{
	if (!set)
		return;
	free(set->key);
	free(set->sharing_key);
	allocation_free(set->claimant);
	free(set);
}

static bool is_allocated_to(const struct allocator *a, const char *key, const struct ip *ip)
{
	struct alloc_info b;

	return allocator_find(a, key, &b) && alloc_ips_contain(&b.ips, ip);
}

bool allocator_claim(struct allocator *a, const struct alloc_service *svc, enum alloc_claim kind,
		     const struct ip *ips, size_t n)
{
	struct ip_claim_set *set = n > 0 ? set_new(svc, kind, ips, n) : NULL;
	struct ip_claim_set *old = set ? table_set(&a->claims[kind], svc->key, set)
				       : table_del(&a->claims[kind], svc->key);
	bool released = false;

	set_index(a, set, true);
	set_index(a, old, false);
	for (size_t i = 0; old && i < old->n && !released; i++) {
		const struct ip *ip = &old->items[i].ip;

		released = !is_allocated_to(a, svc->key, ip) &&
			   !(set && bsearch(&old->items[i], set->items, set->n, sizeof(*set->items),
					    claim_cmp));
	}
	set_free(old);
	return released;
}

void allocator_suspend_claims(struct allocator *a, const char *key, bool suspend)
{
	for (size_t kind = 0; kind < CLAIM_KIND_COUNT; kind++)
		set_index(a, table_find(&a->claims[kind], key), !suspend);
}

/* Returns whether a Service other than `key` has a claim of this kind on ip that is not settled. */
static bool has_open_claim(const struct allocator *a, const char *key, const struct ip *ip,
			   enum alloc_claim kind)
{
	const struct claimed_ip *c = claimed_find(a, ip);
	struct list *l;

	if (!c)
		return false;
	list_for_each (l, &c->claims) {
		const struct ip_claim_set *set = container_of(l, struct ip_claim, link)->set;

		if (set->kind == kind && !set->settled && strcmp(set->key, key) != 0)
			return true;
	}
	return false;
}

bool allocator_settle(struct allocator *a, const char *key)
{
	struct ip_claim_set *set = table_find(&a->claims[CLAIM_STATUS], key);

	if (!set || set->settled)
		return false;
	set->settled = true;
	for (size_t i = 0; i < set->n; i++)
		if (has_open_claim(a, key, &set->items[i].ip, CLAIM_RESERVED))
			return true;
	return false;
}

bool allocator_is_unsettled(const struct allocator *a, const char *key, const struct ip *ip)
{
	return has_open_claim(a, key, ip, CLAIM_STATUS) ||
	       has_open_claim(a, key, ip, CLAIM_UNCONFIRMED);
}

usec_t allocator_last_acquired(const struct allocator *a, const char *key, const struct ip *ip)
{
	const struct allocated_ip *addr = table_find_n(&a->addresses, ip, sizeof(*ip));
	const struct claimed_ip *c = claimed_find(a, ip);
	usec_t last = 0;
	struct list *l;

	if (addr) {
		list_for_each (l, &addr->refs) {
			const struct allocation *b =
				container_of(l, struct ip_ref, link)->allocation;

			if (b->since > last && strcmp(b->key, key) != 0)
				last = b->since;
		}
	}
	if (c) {
		list_for_each (l, &c->claims) {
			const struct ip_claim *claim = container_of(l, struct ip_claim, link);

			if (claim->tenure.since > last && strcmp(claim->set->key, key) != 0)
				last = claim->tenure.since;
		}
	}
	return last;
}

static bool is_successor(struct ip_tenure later, struct ip_tenure earlier)
{
	return later.since >= earlier.until && later.until > earlier.until;
}

/*
 * Returns whether `claim` takes precedence when its Service and svc both want the same previous IP
 * back. The more recent owner wins. If the Services shared the IP but no longer can, the first to
 * acquire it wins.
 */
static bool outranks(const struct allocator *a, const struct ip_claim *claim,
		     const struct alloc_service *svc)
{
	struct ip_tenure own = ip_history_tenure(svc->history, &claim->ip);

	if (is_allocated_to(a, svc->key, &claim->ip) || is_successor(own, claim->tenure))
		return false;
	return is_successor(claim->tenure, own) ||
	       (claim->tenure.since < own.since &&
		!allocator_check_pair(a, svc, claim->set->claimant, &claim->ip, ALLOC_RESTORED,
				      NULL));
}

static bool blocks(const struct allocator *a, const struct ip_claim *claim,
		   const struct alloc_service *svc, enum alloc_source source)
{
	const struct ip_claim_set *set = claim->set;

	/* If the IP is allocated to the claimant, the sharing rules decide. */
	if (is_allocated_to(a, set->key, &claim->ip))
		return false;
	if (set->kind == CLAIM_RESERVED && source == ALLOC_RESTORED)
		return outranks(a, claim, svc);
	if (set->kind == CLAIM_STATUS || set->kind == CLAIM_UNCONFIRMED ||
	    set->kind == CLAIM_CONTROL_PLANE)
		return true;
	/* An annotation does not outweigh another Service's verified history. */
	if (set->kind == CLAIM_FORMER)
		return source == ALLOC_BACKUP && ip_tenure_is_known(claim->tenure);
	/*
	 * Any tenant can set spec.externalIPs, so that field must not keep a Service from getting
	 * its previous IP back.
	 */
	if (source == ALLOC_RESTORED)
		return false;
	if (set->kind == CLAIM_EXTERNAL && source == ALLOC_REQUESTED &&
	    alloc_same_namespace(svc, set->key))
		return false;
	return !set->sharing_key || strcmp(set->sharing_key, svc->sharing_key) != 0;
}

/* Orders claims for messages. The index has no stable order: reconciling a Service changes it. */
static bool is_named_before(const struct ip_claim_set *a, const struct ip_claim_set *b)
{
	return a->kind != b->kind ? a->kind < b->kind : strcmp(a->key, b->key) < 0;
}

bool allocator_check_claims(const struct allocator *a, const struct alloc_service *svc,
			    const struct ip *ip, enum alloc_source source, struct err *err)
{
	static const char *const relation[CLAIM_KIND_COUNT] = {
		[CLAIM_STATUS] = "in status.loadBalancer.ingress of",
		[CLAIM_UNCONFIRMED] = "being assigned to",
		[CLAIM_EXTERNAL] = "in spec.externalIPs of",
		[CLAIM_RESERVED] = "reserved for its previous owner",
		[CLAIM_CONTROL_PLANE] = "a VIP of",
	};
	const struct claimed_ip *c = claimed_find(a, ip);
	const struct ip_claim_set *first = NULL;
	char text[IP_STR_MAX];
	struct list *l;

	if (!c || alloc_is_from_status(source))
		return true;
	list_for_each (l, &c->claims) {
		const struct ip_claim *claim = container_of(l, struct ip_claim, link);

		if ((!first || is_named_before(claim->set, first)) && blocks(a, claim, svc, source))
			first = claim->set;
	}
	if (!first)
		return true;
	return err_set(err, "%s is %s %s", ip_format(ip, text), relation[first->kind], first->key);
}

/* Counts the IPs of the set that are in the range and are not allocated. */
static size_t count_unallocated(const struct allocator *a, const struct ip_claim_set *set,
				const struct ip_range *range)
{
	size_t lo = ip_lower_bound(set->items, set->n, sizeof(*set->items),
				   offsetof(struct ip_claim, ip), &range->first),
	       n = 0;

	for (; lo < set->n && ip_cmp(&set->items[lo].ip, &range->last) <= 0; lo++)
		if (!table_find_n(&a->addresses, &set->items[lo].ip, sizeof(struct ip)))
			n++;
	return n;
}

bool allocator_explain_claims(const struct allocator *a, const struct pool *p,
			      const struct alloc_service *svc, unsigned fam, struct buf *out)
{
	const char *top = "";
	size_t most = 0, claimants = 0;

	table_for_each (&a->claims[CLAIM_EXTERNAL], e) {
		const struct ip_claim_set *set = e->value;
		size_t n = 0;

		for (size_t i = 0; i < p->cfg->n_ranges; i++)
			if (fam_of(&p->cfg->ranges[i].range.first) == fam)
				n += count_unallocated(a, set, &p->cfg->ranges[i].range);
		if (n == 0 || strcmp(set->key, svc->key) == 0)
			continue;
		claimants++;
		if (n > most || (n == most && strcmp(set->key, top) < 0)) {
			most = n;
			top = set->key;
		}
	}
	if (claimants == 1)
		buf_printf(out, " (%zu in spec.externalIPs of %s)", most, top);
	else if (claimants > 1)
		buf_printf(out, " (%zu in spec.externalIPs of %s, one of %zu such Services)", most,
			   top, claimants);
	return claimants > 0;
}

void allocator_rebuild_usage(struct allocator *a)
{
	table_for_each (&a->claimed, e)
		free(e->value);
	table_fini(&a->claimed);
	table_for_each (&a->addresses, e)
		allocator_usage_changed(a, &((const struct allocated_ip *)e->value)->ip,
					USAGE_FREE);
	for (size_t kind = 0; kind < CLAIM_KIND_COUNT; kind++)
		table_for_each (&a->claims[kind], e)
			set_index(a, e->value, true);
}

void allocator_free_claims(struct allocator *a)
{
	for (size_t kind = 0; kind < CLAIM_KIND_COUNT; kind++) {
		table_for_each (&a->claims[kind], e)
			set_free(e->value);
		table_fini(&a->claims[kind]);
	}
	table_fini(&a->claimed);
}

bool allocator_is_in_other_status(const struct allocator *a, const char *key, const struct ip *ip)
{
	table_for_each (&a->claims[CLAIM_STATUS], e) {
		const struct ip_claim_set *set = e->value;

		for (size_t i = 0; i < set->n; i++)
			if (ip_eq(&set->items[i].ip, ip) && strcmp(set->key, key) != 0)
				return true;
	}
	return false;
}
