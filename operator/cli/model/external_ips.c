/*
 * Finds load balancer IPs that other Services list in spec.externalIPs. No I/O.
 */
#include "metallb/xalloc.h"
#include "operator/cli/model/cluster.h"
#include "operator/ipam/request.h"

#define MAX_NAMES 3 /* conflicting Services to list by name, per Service */

struct claimant {
	const struct service *svc;
	const struct claimant *next;
};

static bool has_ingress(const struct service *svc, const struct ip *ip)
{
	struct ip own;

	for (size_t i = 0; i < svc->ingress.n; i++)
		if (request_parse_legacy_ip(svc->ingress.items[i], &own) && ip_eq(&own, ip))
			return true;
	return false;
}

static void add_claims(struct arena *arena, struct table *by_ip, const struct service *svc)
{
	struct ip ip;

	for (size_t i = 0; i < svc->external_ips.n; i++) {
		if (!request_parse_legacy_ip(svc->external_ips.items[i], &ip) ||
		    has_ingress(svc, &ip))
			continue;
		struct claimant *c = arena_alloc(arena, sizeof(*c));

		c->svc = svc;
		c->next = table_set_n(by_ip, &ip, sizeof(ip), c);
	}
}

static const char *name_claimants(struct arena *arena, const struct table *by_ip,
				  const struct service *owner)
{
	_cleanup_(buf_fini) struct buf names = {0};
	_cleanup_(table_fini) struct table seen = {0};
	struct ip ip;

	for (size_t i = 0; i < owner->ingress.n; i++) {
		if (!request_parse_legacy_ip(owner->ingress.items[i], &ip))
			continue;
		for (const struct claimant *c = table_find_n(by_ip, &ip, sizeof(ip)); c;
		     c = c->next) {
			const struct meta *meta = &c->svc->obj.meta;
			_cleanup_free_ char *key = kube_key(meta->namespace, meta->name);

			if (!table_set(&seen, key, &seen) && table_count(&seen) <= MAX_NAMES)
				buf_printf(&names, "%s%s", names.len ? ", " : "", key);
		}
	}
	if (table_count(&seen) > MAX_NAMES)
		buf_printf(&names, " and %zu more", table_count(&seen) - MAX_NAMES);
	return names.len ? arena_strdup(arena, buf_str(&names)) : NULL;
}

void cluster_find_claimants(struct cluster *s, const struct service *const *all, size_t n)
{
	_cleanup_(table_fini) struct table by_ip = {0};

	for (size_t i = n; i-- > 0;)
		add_claims(s->arena, &by_ip, all[i]);
	for (size_t i = 0; i < s->n_services; i++)
		s->services[i].claimants = name_claimants(s->arena, &by_ip, s->services[i].svc);
}
