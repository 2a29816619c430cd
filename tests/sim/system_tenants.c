/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Random pool edits and hostile Services while the operators crash and hand over. Invariants:
 * 1. No Service is assigned an IP that another Service has, unless the two may share it.
 * 2. Undoing a configuration change restores the allocation.
 * 3. Hostile Services do not change the IPs of other Services.
 */
#include <stdio.h>
#include <stdlib.h>

#include "metallb/xalloc.h"
#include "operator/ipam/request.h"
#include "tests/sim/system.h"

/* Number of non-hostile Services. s0 and s1 share an IP under policy Local; s2 is dual-stack. */
#define REGULAR  6
#define SERVICES (REGULAR + 4)
#define POOL_IPS 16
#define EDITS    3
/* Time to converge, allowing for Lease expiry, delayed writes and lost responses. */
#define SETTLE (35 * S)

#define SHARES "'" ANNOTATION_SHARING "':'key'"
#define LOCAL  ",'externalTrafficPolicy':'Local','selector':{'app':'web'}"
#define DUAL   ",'clusterIPs':['10.9.0.1','fd00::1'],'ipFamilyPolicy':'PreferDualStack'"

struct pool_config {
	bool exists, renamed, ipv6;
	bool hostile_only;    /* The pool's serviceAllocation selects only the hostile namespace */
	unsigned first, last; /* last octets of the range's first and last IP */
};

struct scenario {
	struct sim s;
	bool pool_is_stable;
	uint64_t external; /* IPs in spec.externalIPs that no Service has ever been assigned */
};

static const char *namespace_of(unsigned k)
{
	return k < REGULAR ? "default" : "hostile";
}

static struct json_object *service_get(const struct sim *s, unsigned k)
{
	_cleanup_free_ char *key = xasprintf("%s/s%u", namespace_of(k), k);

	return api_get(s, API_SERVICE, key);
}

/* Returns the status IPs as a bit set: IPv4 in the low half, IPv6 in the high half. */
static uint64_t ips_of(struct json_object *service)
{
	struct json_object *list = kube_json_get(
		kube_json_get(kube_json_get(service, "status"), "loadBalancer"), "ingress");
	uint64_t set = 0;
	struct ip ip;

	for (size_t i = 0; list && i < json_object_array_length(list); i++)
		if (ip_parse(kube_json_str(json_object_array_get_idx(list, i), "ip"), &ip))
			set |= UINT64_C(1) << (ip.family == IP_V4 ? ip.b[3] : 32 + ip.b[15]);
	return set;
}

static void check_write(struct sim *s, enum api_kind kind, struct json_object *old,
			struct json_object *now)
{
	const struct scenario *t = container_of(s, struct scenario, s);
	uint64_t gained = ips_of(now) & ~ips_of(old);

	if (kind != API_SERVICE || !old || !now || ips_of(old) == ips_of(now))
		return;
	unsigned k = (unsigned)atoi(kube_meta_str(now, "name") + 1);

	sim_log(s, "s%u: %s", k, json_object_to_json_string(kube_json_get(now, "status")));
	if (k < REGULAR && t->pool_is_stable)
		fail(s, "the IPs of s%u changed without a configuration change", k);
	if (gained & t->external)
		fail(s, "s%u was assigned an IP that is in spec.externalIPs", k);
	for (unsigned other = 0; other < SERVICES; other++)
		if (gained & ips_of(service_get(s, other)) && (k > 1 || other > 1))
			fail(s, "s%u was assigned an IP of s%u", k, other);
}

static void service_put(struct sim *s, unsigned k, const char *annotations, const char *spec)
{
	sim_log(s, "s%u is created: %s %s", k, annotations, spec);
	api_putf(s, API_SERVICE,
		 "{'metadata':{'namespace':'%s','name':'s%u','annotations':{%s}},'spec':{"
		 "'type':'LoadBalancer','clusterIP':'10.9.0.1','ports':[{'port':%u}]%s}}",
		 namespace_of(k), k, annotations, 80 + k, spec);
}

/*
 * Makes a random change to a hostile Service. `may_request` allows requests for specific IPs; it is
 * false while the pool is dedicated to the hostile namespace.
 */
static void attack(struct sim *s, bool may_request)
{
	unsigned k = REGULAR + rand_below(s, SERVICES - REGULAR),
		 target = 1 + rand_below(s, POOL_IPS);
	_cleanup_free_ char *key = xasprintf("hostile/s%u", k);
	/* A forged record of the Service's last IP is harmless even where a request is not. */
	_cleanup_free_ char *request = xasprintf(
		"'%s':'192.0.2.%u'",
		may_request && rand_below(s, 2) ? ANNOTATION_IPS : ANNOTATION_LAST_IPS, target);

	if (!service_get(s, k)) {
		if (k == REGULAR)
			service_put(s, k, SHARES, LOCAL);
		else
			service_put(s, k, rand_below(s, 3) ? request : "", "");
	} else if (rand_below(s, 2)) {
		sim_log(s, "s%u gets unusual annotations", k);
		api_mergef(s, API_SERVICE, key,
			   "{'metadata':{'annotations':{'note':'a\\u0000b','" ANNOTATION_FROM_POOL
			   "':null}}}");
	} else {
		sim_log(s, "s%u lists 192.0.2.%u in spec.externalIPs", k, target);
		api_mergef(s, API_SERVICE, key, "{'spec':{'externalIPs':['192.0.2.%u']}}", target);
	}
}

static void pool_apply(struct sim *s, const struct pool_config *c)
{
	sim_log(s, "pool: exists %d, renamed %d, IPv6 %d, hostile only %d, range %u-%u", c->exists,
		c->renamed, c->ipv6, c->hostile_only, c->first, c->last);
	if (!c->exists || c->renamed)
		api_del(s, API_IPADDRESSPOOL, NS "/pool");
	if (!c->exists || !c->renamed)
		api_del(s, API_IPADDRESSPOOL, NS "/renamed");
	if (c->exists)
		api_putf(s, API_IPADDRESSPOOL,
			 "{'metadata':{'namespace':'" NS "','name':'%s'},"
			 "'spec':{'addresses':['192.0.2.%u-192.0.2.%u'%s]%s}}",
			 c->renamed ? "renamed" : "pool", c->first, c->last,
			 c->ipv6 ? ",'2001:db8::/125'" : "",
			 c->hostile_only ? ",'serviceAllocation':{'namespaces':['hostile']}" : "");
}

static struct pool_config pool_random(struct sim *s, bool may_dedicate)
{
	struct pool_config c = {.exists = rand_below(s, 5) > 0};

	c.renamed = rand_below(s, 2);
	c.ipv6 = rand_below(s, 2);
	c.hostile_only = may_dedicate && rand_below(s, 2);
	c.first = c.hostile_only ? 1 : 1 + rand_below(s, POOL_IPS);
	c.last = c.hostile_only ? 31 : c.first + rand_below(s, POOL_IPS);
	return c;
}

static void disturb_leader(struct sim *s)
{
	sim_run(s, rand_between(s, 0, rand_below(s, 2) ? 50 * MS : 2 * S));
	for (unsigned i = NODES_MAX; i < HOSTS; i++) {
		if (!operator_is_leader(s, i) || rand_below(s, 2))
			continue;
		if (rand_below(s, 2))
			operator_crash(s, i);
		else
			operator_terminate(s, i);
	}
}

/* Creates the Services so that allocating from scratch would give them different IPs. */
static void populate(struct scenario *t)
{
	struct sim *s = &t->s;
	unsigned external = 1 + rand_below(s, REGULAR);

	t->external = UINT64_C(1) << external;
	api_putf(s, API_SERVICE,
		 "{'metadata':{'namespace':'edge','name':'gateway'},"
		 "'spec':{'externalIPs':['192.0.2.%03u']}}",
		 external);
	api_putf(s, API_SERVICE,
		 "{'metadata':{'namespace':'hostile','name':'s%u'},"
		 "'spec':{'type':'LoadBalancer','loadBalancerClass':'other'},"
		 "'status':{'loadBalancer':{'ingress':[{'ip':'192.0.2.%u'}]}}}",
		 SERVICES - 1, external + 2);
	for (unsigned i = NODES_MAX; i < HOSTS; i++)
		operator_start(s, i);
	for (unsigned k = REGULAR; k-- > 0;) {
		sim_run(s, S);
		service_put(s, k, k < 2 ? SHARES : "", k < 2 ? LOCAL : k == 2 ? DUAL : "");
	}
	sim_run(s, SETTLE);
}

void tenants_run(unsigned seed, bool trace)
{
	const struct pool_config original = {
		.exists = true, .ipv6 = seed & 1, .first = 1, .last = POOL_IPS};
	struct scenario *t = xcalloc(1, sizeof(*t));
	struct sim *s = &t->s;
	bool may_dedicate = seed % 3 == 0;
	uint64_t before[REGULAR];

	sim_init(s, seed, 0);
	s->trace = trace;
	s->on_object_change = check_write;
	pool_apply(s, &original);
	populate(t);
	for (unsigned k = 0; k < REGULAR; k++)
		before[k] = ips_of(service_get(s, k));
	t->pool_is_stable = true;
	for (unsigned i = 0; i < EDITS; i++) {
		attack(s, !may_dedicate);
		disturb_leader(s);
	}
	t->pool_is_stable = false;
	for (unsigned i = 1 + rand_below(s, EDITS); i > 0; i--) {
		struct pool_config edit = pool_random(s, may_dedicate);

		pool_apply(s, &edit);
		attack(s, !may_dedicate);
		disturb_leader(s);
		sim_run(s, rand_below(s, 2) ? 0 : rand_between(s, 0, 20 * S));
	}
	pool_apply(s, &original);
	disturb_leader(s);
	sim_run(s, SETTLE);
	for (unsigned k = 0; k < REGULAR; k++)
		if (!before[k] || ips_of(service_get(s, k)) != before[k])
			fail(s, "undoing the pool edits did not restore the IPs of s%u", k);
	sim_fini(s);
	free(t);
}
