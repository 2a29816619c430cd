/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks for pools, BFD profiles and community aliases that are in use.
 *
 * As in MetalLB, a pool that is in use can be shrunk or deleted. A warning names the Services that
 * lose their IPs. Any client that reaches the port can send a review, so the names are disclosed
 * only if the request contains the pool's UID.
 */
#include <string.h>

#include "metallb/revision.h"
#include "metallb/table.h"
#include "metallb/xalloc.h"
#include "operator/webhook/admission/admit_impl.h"

static bool may_revoke(const struct ipaddresspool *object, const struct ipaddresspool *old)
{
	return !object || !strs_equal(&object->addresses, &old->addresses) ||
	       object->has_allocation || (object->avoid_buggy_ips && !old->avoid_buggy_ips);
}

/* Builds all pools, with `old` replaced by `object`, or removed if `object` is NULL. */
static struct config *build_updated_pools(const struct admit_snapshot *s,
					  const struct ipaddresspool *object,
					  const struct ipaddresspool *old)
{
	_cleanup_free_ const struct ipaddresspool **pools =
		xmalloc((s->objs.n_pools + 1) * sizeof(struct ipaddresspool *));
	size_t n = 0;

	for (size_t i = 0; i < s->objs.n_pools; i++)
		if (strcmp(s->objs.pools[i]->obj.meta.name, old->obj.meta.name) != 0)
			pools[n++] = s->objs.pools[i];
	if (object)
		pools[n++] = object;
	struct objects objs = {.pools = pools,
			       .n_pools = n,
			       .namespaces = s->objs.namespaces,
			       .n_namespaces = s->objs.n_namespaces};
	struct config_report *report;
	struct config *cfg;

	config_build(&objs, &(struct config_options){.ignore_references = true}, &cfg, &report);
	config_report_free(report);
	return cfg;
}

static bool is_stored(const struct admit_snapshot *s, const struct meta *old)
{
	for (size_t i = 0; i < s->objs.n_pools; i++) {
		const struct meta *m = &s->objs.pools[i]->obj.meta;

		if (strcmp(m->name, old->name) == 0)
			return strcmp(m->uid, old->uid) == 0;
	}
	return false;
}

/* Reports whether the allocator lets the Service keep one of its IPs under `cfg`. */
static bool keeps(const struct config *cfg, const struct admit_service *svc, const struct ip *ip)
{
	const struct config_pool *pool = config_pool_of(cfg, ip);

	for (size_t i = 0; i < svc->n_ips; i++)
		if (config_is_from_invalid_pool(cfg, &svc->ips[i], svc->allocated_from))
			return true;
	return pool &&
	       config_pool_allows(pool, ip, svc->namespace, &svc->labels, svc->requested_pool);
}

static bool loses_ip(const struct admit_service *svc, const struct config *before,
		     const struct config *after)
{
	for (size_t i = 0; i < svc->n_ips; i++)
		if (keeps(before, svc, &svc->ips[i]) && !keeps(after, svc, &svc->ips[i]))
			return true;
	return false;
}

void admit_warn_pool_use(const struct admit_snapshot *s, const struct ipaddresspool *object,
			 const struct ipaddresspool *old, struct admit_result *res)
{
	_cleanup_(config_freep) struct config *after = NULL;
	_cleanup_(buf_fini) struct buf names = {0};
	size_t n = 0;

	if (!old || s->n_services == 0 || !may_revoke(object, old) || !is_stored(s, &old->obj.meta))
		return;
	after = build_updated_pools(s, object, old);
	for (size_t i = 0; i < s->n_services; i++) {
		const struct admit_service *svc = s->services[i];

		if (!loses_ip(svc, s->current, after))
			continue;
		if (n++ < ADMIT_NAMES_MAX)
			buf_printf(&names, "%s%s/%s", n > 1 ? ", " : "", svc->namespace, svc->name);
	}
	if (n > 0)
		admit_warn(res, "IPAddressPool %s: %zu Service%s lose%s %s address%s: %s%s",
			   old->obj.meta.name, n, n > 1 ? "s" : "", n > 1 ? "" : "s",
			   n > 1 ? "their" : "its", n > 1 ? "es" : "", buf_str(&names),
			   n > ADMIT_NAMES_MAX ? ", ..." : "");
}

bool admit_check_revision(const struct admit_snapshot *s, const struct api_object *object,
			  const struct api_object *old, struct admit_result *res)
{
	const char *pools = labels_get(&object->meta.annotations, ANNOTATION_REVISION_POOLS);
	const char *revision = revision_of(object);

	/* In a manual edit, the annotation can be out of date. */
	if (!pools || !*revision || strcmp(revision, revision_of(old)) == 0)
		return true;
	_cleanup_free_ char *copy = xstrdup(pools);

	for (char *rest = copy; rest;) {
		char *text = strsep(&rest, " ");
		const char *name = strsep(&text, "=");
		struct ip_range range;

		/* An invalid range is denied with its pool. */
		if (!text || !config_parse_range(text, &range, NULL))
			continue;
		const struct config_span *other = config_find_overlap(s->current, &range, name);

		if (!other)
			continue;
		res->conflict_only = true;
		return admit_deny(
			res, 403,
			"%s %s/%s: in its Helm values, \"%s\" of IPAddressPool %s overlaps "
			"\"%s\" of IPAddressPool %s in the cluster; to move addresses to "
			"another pool, follow the steps in docs/how-to/pools.md",
			api_kind_info(object->kind)->kind, object->meta.namespace,
			object->meta.name, text, name, other->text, other->pool->name);
	}
	return true;
}

/* The objects of one kind that refer to something that a request removes. */
struct users {
	struct buf names;
	size_t n;
	bool other_revision; /* One is not of the removed object's Helm revision. */
};

static void users_add(struct users *u, const struct api_object *user, const struct api_object *old)
{
	if (user->meta.deleting)
		return;
	u->other_revision |= !*revision_of(old) || strcmp(revision_of(old), revision_of(user)) != 0;
	if (u->n++ < ADMIT_NAMES_MAX)
		buf_printf(&u->names, "%s%s", u->n > 1 ? ", " : "", user->meta.name);
}

/*
 * Denies the request if there are users, and frees them. Helm can delete an object before its users
 * of the same revision, so those only cause a warning. A user that outlives an upgrade has a new
 * revision by then.
 */
static void users_report(struct users *u, const char *kind, const struct api_object *old,
			 const char *subject, struct admit_result *res)
{
	if (u->n == 0)
		return;
	_cleanup_free_ char *message =
		xasprintf("%s %s/%s: %sused by %s%s %s%s", api_kind_info(old->kind)->kind,
			  old->meta.namespace, old->meta.name, subject, kind, u->n > 1 ? "s" : "",
			  buf_str(&u->names), u->n > ADMIT_NAMES_MAX ? ", ..." : "");

	buf_fini(&u->names);
	res->conflict_only |= u->other_revision;
	if (u->other_revision)
		admit_deny(res, 403, "%s", message);
	else
		admit_warn(res, "%s", message);
}

void admit_check_bfd_use(const struct admit_snapshot *s, const struct bfdprofile *old,
			 struct admit_result *res)
{
	struct users users = {};

	for (size_t i = 0; i < s->objs.n_peers; i++)
		if (strcmp(s->objs.peers[i]->bfd_profile, old->obj.meta.name) == 0)
			users_add(&users, &s->objs.peers[i]->obj, &old->obj);
	users_report(&users, "BGPPeer", &old->obj, "", res);
}

/* Sets each alias of `c` in `names` to `value`, or removes them if it is NULL. */
static void aliases_set(struct table *names, const struct community *c, void *value)
{
	for (size_t i = 0; c && i < c->n_aliases; i++)
		if (value)
			table_set(names, c->aliases[i].name, value);
		else
			table_del(names, c->aliases[i].name);
}

void admit_check_alias_use(const struct admit_snapshot *s, const struct community *object,
			   const struct community *old, struct admit_result *res)
{
	struct table removed = {}, used = {};

	aliases_set(&removed, old, res);
	aliases_set(&removed, object, NULL);
	for (size_t i = 0; i < s->objs.n_communities; i++)
		if (strcmp(s->objs.communities[i]->obj.meta.name, old->obj.meta.name) != 0)
			aliases_set(&removed, s->objs.communities[i], NULL);
	for (size_t i = 0; i < s->objs.n_bgpadvs; i++) {
		const struct bgpadvertisement *adv = s->objs.bgpadvs[i];

		for (size_t j = 0; j < adv->communities.n; j++)
			if (table_find(&removed, adv->communities.items[j]))
				users_add(table_ensure(&used, adv->communities.items[j],
						       sizeof(struct users)),
					  &adv->obj, &old->obj);
	}
	table_for_each (&used, e) {
		_cleanup_free_ char *subject = xasprintf("the alias \"%s\" is ", e->key);

		users_report(e->value, "BGPAdvertisement", &old->obj, subject, res);
	}
	table_fini(&used);
	table_fini(&removed);
}
