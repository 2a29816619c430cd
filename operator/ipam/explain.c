/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Explains why a Service is pending, with one reason per pool, sorted by pool name.
 */
#include <inttypes.h>
#include <sys/param.h>

#include "metallb/xalloc.h"
#include "operator/ipam/allocator_impl.h"
#include "operator/ipam/choose.h"

#define SUFFIX_MAX         40 /* bytes reserved for the suffix "; and N more pools" */
#define UNUSABLE_NAMED_MAX 6  /* per pool and family, so that a pool fits into an Event */

static void explain_selection(const struct pool *p, const struct alloc_service *svc,
			      struct buf *out)
{
	if (p->cfg->namespaces.n > 0 && !strs_bsearch(&p->cfg->namespaces, svc->ns))
		buf_add_str(out, "namespace not selected");
	else if (p->cfg->service_selectors.n > 0)
		buf_add_str(out, "labels not selected");
	else
		buf_add_str(out, "no namespace selected");
}

/* Appends why svc cannot share the pool's first IP that has its sharing key. False if none has. */
static bool explain_sharing(const struct allocator *a, const struct pool *p,
			    const struct alloc_service *svc, unsigned fam, struct buf *out)
{
	const struct sharing_group *s = table_find(&a->sharing_groups, svc->sharing_key);
	struct err err;

	for (size_t i = 0; s && i < s->n; i++) {
		const struct ip *ip = &s->items[i];

		if (fam_of(ip) == fam && allocator_find_range(a, ip)->pool == p &&
		    !allocator_check_sharing(a, svc, ip, ALLOC_REQUESTED, &err)) {
			buf_printf(out, " (cannot share: %s)", err.msg);
			return true;
		}
	}
	return false;
}

/* Appends the free IPs that automatic allocation skips. Of the node IPs, it names only one. */
static void explain_unusable(const struct allocator *a, const struct pool *p, unsigned fam,
			     struct buf *out)
{
	_cleanup_(network_ips_fini) struct network_ips unusable = {0};
	size_t n_named = 0, n_nodes = 0;

	allocator_list_unusable(a, p, fam, &unusable);
	for (size_t i = 0; i < unusable.n && n_named < UNUSABLE_NAMED_MAX; i++) {
		if (unusable.items[i].role == NETWORK_NODE && n_nodes++ > 0)
			continue;
		buf_add_str(out, n_named++ ? ", " : " (skipped: ");
		network_ip_describe(&unusable.items[i], out);
	}
	if (n_named < unusable.n)
		buf_printf(out, ", and %zu more", unusable.n - n_named);
	if (n_named > 0)
		buf_add_str(out, ")");
}

static enum alloc_obstacle explain_family(struct allocator *a, struct pool *p,
					  const struct alloc_service *svc, unsigned fam,
					  struct buf *out)
{
	struct ip ip;

	if (!p->has_family[fam] || allocator_next_available(a, p, svc, fam, &ip)) {
		buf_printf(out, "%s %s addresses", p->has_family[fam] ? "has free" : "no",
			   fam_name(fam));
		return ALLOC_UNSUITABLE;
	}
	buf_printf(out, "%" PRId64 " of %" PRId64 " %s in use", p->in_use[fam], p->capacity[fam],
		   fam_name(fam));
	explain_unusable(a, p, fam, out);
	if (explain_sharing(a, p, svc, fam, out))
		return ALLOC_NOT_SHAREABLE;
	return allocator_explain_claims(a, p, svc, fam, out) ? ALLOC_EXTERNAL_IPS : ALLOC_EXHAUSTED;
}

/* Appends why the pool has no IP for svc, and raises *highest to that obstacle. */
static void explain_pool(struct allocator *a, struct pool *p, const struct alloc_service *svc,
			 bool by_name, const bool fam[FAM_COUNT], enum alloc_obstacle *highest,
			 struct buf *out)
{
	const char *sep = "";

	if (!by_name && !p->cfg->auto_assign) {
		buf_add_str(out, "autoAssign is false");
		return;
	}
	if (!allocator_pool_selects(p, svc)) {
		explain_selection(p, svc, out);
		return;
	}
	for (unsigned f = 0; f < FAM_COUNT; f++) {
		if (!fam[f])
			continue;
		buf_add_str(out, sep);
		enum alloc_obstacle obstacle = explain_family(a, p, svc, f, out);

		*highest = MAX(obstacle, *highest);
		sep = ", ";
	}
}

enum alloc_obstacle allocator_explain(struct allocator *a, const struct alloc_service *svc,
				      const struct alloc_constraints *constraints,
				      const bool fam[FAM_COUNT], size_t max, struct buf *out)
{
	_cleanup_(buf_fini) struct buf part = {0};
	enum alloc_obstacle highest = ALLOC_UNSUITABLE;
	size_t start = out->len;
	bool by_name = constraints->pool[0];

	if (a->n_pools == 0)
		buf_add_str(out, "there is no pool");
	for (size_t i = 0; i < a->n_pools; i++) {
		struct pool *p = &a->pools[i];

		if (by_name && strcmp(constraints->pool, p->cfg->name) != 0)
			continue;
		buf_clear(&part);
		buf_add_str(&part, out->len > start ? "; pool " : "pool ");
		buf_add_str(&part, p->cfg->name);
		buf_add_str(&part, ": ");
		explain_pool(a, p, svc, by_name, fam, &highest, &part);
		if (out->len - start + part.len + SUFFIX_MAX > max) {
			if (!by_name)
				buf_printf(out, "%s%zu more pools", i ? "; and " : "none of ",
					   a->n_pools - i);
			break;
		}
		buf_add(out, part.data, part.len);
	}
	return highest;
}
