/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds free IPs in a pool. IPs in use are stored as runs of consecutive addresses (runs.h), and
 * each run is extended over any excluded IPs that follow it (x.y.z.0, x.y.z.255, avoidAddresses,
 * network.h). The search thus skips an exhausted block in one step, and an unused pool needs no
 * runs.
 */
#include "operator/ipam/pool.h"

#include <assert.h>

#include "metallb/xalloc.h"

#define CAPACITY_BITS_MAX 62u /* A prefix with this many host bits counts as unlimited. */

static int range_cmp(const void *x, const void *y)
{
	const struct ip_range *a = x, *b = y;

	return ip_cmp(&a->first, &b->first);
}

/* Copy, sort and merge spec.avoidAddresses. */
static void load_avoid(struct pool *p)
{
	const struct config_pool *cfg = p->cfg;
	size_t n = 0;

	if (cfg->n_avoid == 0)
		return;
	p->avoid = xreallocarray(NULL, cfg->n_avoid, sizeof(*p->avoid));
	memcpy(p->avoid, cfg->avoid, cfg->n_avoid * sizeof(*p->avoid));
	qsort(p->avoid, cfg->n_avoid, sizeof(*p->avoid), range_cmp);
	for (size_t i = 1; i < cfg->n_avoid; i++) {
		struct ip_range *last = &p->avoid[n];

		if (last->last.family != p->avoid[i].first.family ||
		    ip_cmp(&last->last, &p->avoid[i].first) < 0)
			p->avoid[++n] = p->avoid[i];
		else if (ip_cmp(&last->last, &p->avoid[i].last) < 0)
			last->last = p->avoid[i].last;
	}
	p->n_avoid = n + 1;
}

/* Returns the index of the first avoided range that ends at or after ip, or n_avoid. */
static size_t avoid_from(const struct pool *p, const struct ip *ip)
{
	return ip_lower_bound(p->avoid, p->n_avoid, sizeof(*p->avoid),
			      offsetof(struct ip_range, last), ip);
}

/* ---- counting ---- */

static int64_t sat_add(int64_t a, int64_t b)
{
	return a > INT64_MAX - b ? INT64_MAX : a + b;
}

/* Returns the number of IPs in a range, or INT64_MAX if it exceeds 2^62. */
static int64_t range_size(const struct ip_range *r)
{
	uint64_t d = ip_distance(&r->first, &r->last);

	return d >= (uint64_t)1 << CAPACITY_BITS_MAX ? INT64_MAX : (int64_t)d + 1;
}

static uint32_t v4_num(const struct ip *ip)
{
	return (uint32_t)ip->b[0] << 24 | (uint32_t)ip->b[1] << 16 | (uint32_t)ip->b[2] << 8 |
	       ip->b[3];
}

/* Counts the IPs that end in .0 or .255 among the first n IPv4 addresses. */
static int64_t buggy_below(uint64_t n)
{
	uint64_t rest = n % 256;

	return (int64_t)(n / 256 * 2 + (rest > 0 ? 1 : 0));
}

/* Counts the allocatable IPs in a range, ignoring avoidAddresses. */
static int64_t count_usable(const struct pool *p, const struct ip_range *r)
{
	int64_t n = range_size(r);

	if (p->cfg->avoid_buggy_ips && r->first.family == IP_V4)
		n -= buggy_below((uint64_t)v4_num(&r->last) + 1) - buggy_below(v4_num(&r->first));
	return n;
}

static int64_t count_range(const struct pool *p, const struct ip_range *r)
{
	int64_t n = count_usable(p, r);

	if (n == INT64_MAX)
		return n;
	for (size_t i = avoid_from(p, &r->first); i < p->n_avoid; i++) {
		struct ip_range cut = p->avoid[i];

		if (ip_cmp(&cut.first, &r->last) > 0)
			break;
		if (ip_cmp(&cut.first, &r->first) < 0)
			cut.first = r->first;
		if (ip_cmp(&cut.last, &r->last) > 0)
			cut.last = r->last;
		n -= count_usable(p, &cut);
	}
	return n;
}

static bool is_huge(const struct ip_range *r)
{
	return IP_BITS(r->first.family) - range_min_prefix_len(r) >= CAPACITY_BITS_MAX;
}

void pool_init(struct pool *p, const struct config_pool *cfg, const struct network_ips *skipped)
{
	*p = (struct pool){.cfg = cfg, .skipped = skipped};
	load_avoid(p);
	for (size_t i = 0; i < cfg->n_ranges; i++) {
		const struct config_range *r = &cfg->ranges[i];
		unsigned fam = fam_of(&r->range.first);

		p->has_family[fam] = true;
		p->capacity[fam] = is_huge(&r->range)
					   ? INT64_MAX
					   : sat_add(p->capacity[fam], count_range(p, &r->range));
	}
}

void pool_fini(struct pool *p)
{
	runs_fini(&p->used);
	free(p->avoid);
	*p = (struct pool){0};
}

int64_t pool_available(const struct pool *p, unsigned fam)
{
	return p->capacity[fam] > p->in_use[fam] ? p->capacity[fam] - p->in_use[fam] : 0;
}

/* ---- exclusions ---- */

bool pool_is_buggy(const struct pool *p, const struct ip *ip)
{
	return p->cfg->avoid_buggy_ips && config_ip_is_buggy(ip);
}

bool pool_is_avoided(const struct pool *p, const struct ip *ip)
{
	size_t i = avoid_from(p, ip);

	return i < p->n_avoid && ip_cmp(&p->avoid[i].first, ip) <= 0;
}

/* Reports whether ip is excluded. If so, *last is the end of the excluded segment. */
static bool excluded_until(const struct pool *p, const struct ip *ip, struct ip *last)
{
	size_t i = avoid_from(p, ip);

	if (i < p->n_avoid && ip_cmp(&p->avoid[i].first, ip) <= 0) {
		*last = p->avoid[i].last;
		return true;
	}
	*last = *ip;
	return pool_is_buggy(p, ip) || network_ips_find(p->skipped, ip);
}

/* Reports whether every IP in the range is excluded. */
static bool all_excluded(const struct pool *p, const struct ip_range *r)
{
	struct ip at = r->first, last;

	while (excluded_until(p, &at, &last)) {
		if (ip_cmp(&last, &r->last) >= 0 || !ip_add(&last, 1, &at))
			return true;
	}
	return false;
}

/* ---- allocation and release ---- */

void pool_mark_used(struct pool *p, const struct ip *ip)
{
	struct ip_range r = {*ip, *ip};
	struct ip next, last;

	runs_add(&p->used, &r);
	p->in_use[fam_of(ip)]++;
	/* Extend the run over the excluded segments that follow it. */
	while (runs_find(&p->used, ip, &r) && ip_add(&r.last, 1, &next) &&
	       excluded_until(p, &next, &last))
		runs_add(&p->used, &(struct ip_range){next, last});
}

void pool_release(struct pool *p, const struct ip *ip, size_t range)
{
	unsigned fam = fam_of(ip);
	struct ip_range run, side;

	assert(p->in_use[fam] > 0);
	p->in_use[fam]--;
	if (range < p->first_free_range[fam])
		p->first_free_range[fam] = range;
	/*
	 * An excluded IP that a Service requested explicitly may be missing from p->used, because
	 * the code below removes runs of only excluded IPs.
	 */
	if (!runs_find(&p->used, ip, &run))
		return;
	runs_del(&p->used, ip);
	/* Removing ip split the run. Drop each remaining part that contains only excluded IPs. */
	side = (struct ip_range){.first = run.first};
	if (!ip_eq(&run.first, ip) && ip_sub(ip, 1, &side.last) && all_excluded(p, &side))
		runs_del_run(&p->used, &side.first);
	side = (struct ip_range){.last = run.last};
	if (!ip_eq(&run.last, ip) && ip_add(ip, 1, &side.first) && all_excluded(p, &side))
		runs_del_run(&p->used, &side.first);
}

/* ---- searching ---- */

bool pool_lowest_in_range(const struct pool *p, size_t range, struct ip *out)
{
	const struct ip_range *r = &p->cfg->ranges[range].range;
	struct ip at = r->first, last;
	struct ip_range run;

	for (;;) {
		if (runs_find(&p->used, &at, &run))
			last = run.last;
		else if (!excluded_until(p, &at, &last))
			break;
		if (ip_cmp(&last, &r->last) >= 0 || !ip_add(&last, 1, &at))
			return false;
	}
	*out = at;
	return true;
}

bool pool_lowest(struct pool *p, unsigned fam, struct ip *out)
{
	for (size_t i = p->first_free_range[fam]; i < p->cfg->n_ranges; i++) {
		if (fam_of(&p->cfg->ranges[i].range.first) == fam &&
		    pool_lowest_in_range(p, i, out)) {
			p->first_free_range[fam] = i;
			return true;
		}
	}
	p->first_free_range[fam] = p->cfg->n_ranges;
	return false;
}
