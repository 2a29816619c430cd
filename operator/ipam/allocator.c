/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Stores allocations, indexed by Service, by IP and by sharing key, and enforces the sharing rules.
 * Pool selection is in choose.c and failure messages are in explain.c.
 *
 * The allocator copies everything that it stores except the configuration, which is borrowed.
 */
#include "operator/ipam/allocator.h"

#include <assert.h>
#include <inttypes.h>
#include <sys/param.h>

#include "metallb/buf.h"
#include "metallb/hash.h"
#include "metallb/xalloc.h"
#include "operator/ipam/allocator_impl.h"

void alloc_ips_format(const struct alloc_ips *ips, struct buf *out)
{
	char text[IP_STR_MAX];

	for (size_t i = 0; i < ips->n; i++) {
		buf_add_str(out, i ? ", " : "");
		buf_add_str(out, ip_format(&ips->ip[i], text));
	}
}

bool alloc_ips_contain(const struct alloc_ips *ips, const struct ip *ip)
{
	for (size_t i = 0; i < ips->n; i++)
		if (ip_eq(&ips->ip[i], ip))
			return true;
	return false;
}

bool alloc_ips_equal(const struct alloc_ips *a, const struct alloc_ips *b)
{
	for (size_t i = 0; i < a->n; i++)
		if (!alloc_ips_contain(b, &a->ip[i]))
			return false;
	return a->n == b->n;
}

static struct allocated_ip *find_address(const struct allocator *a, const struct ip *ip)
{
	return table_find_n(&a->addresses, ip, sizeof(*ip));
}

struct allocation *allocator_lookup(const struct allocator *a, const char *key)
{
	return table_find(&a->allocations, key);
}

/* ---- addresses by sharing key ---- */

static void sharing_group_add(struct allocator *a, const char *key, const struct ip *ip)
{
	struct sharing_group *s = table_ensure(&a->sharing_groups, key, sizeof(*s));
	size_t at = ip_lower_bound(s->items, s->n, sizeof(*s->items), 0, ip);

	ARRAY_GROW(s->items, s->n, s->cap);
	memmove(&s->items[at + 1], &s->items[at], (s->n - at) * sizeof(*s->items));
	s->items[at] = *ip;
	s->n++;
}

static void sharing_group_del(struct allocator *a, const char *key, const struct ip *ip)
{
	struct sharing_group *s = table_find(&a->sharing_groups, key);
	size_t at = ip_lower_bound(s->items, s->n, sizeof(*s->items), 0, ip);

	assert(at < s->n && ip_eq(&s->items[at], ip));
	s->n--;
	memmove(&s->items[at], &s->items[at + 1], (s->n - at) * sizeof(*s->items));
	if (s->n == 0) {
		free(s->items);
		table_del(&a->sharing_groups, key);
	}
}

/* ---- allocations ---- */

static void ip_ref_add(struct allocator *a, struct allocation *b, struct ip_ref *ref,
		       const struct ip *ip)
{
	struct allocated_ip *addr = find_address(a, ip);

	if (!addr) {
		const struct range_entry *range_entry = allocator_find_range(a, ip);
		enum ip_usage before = allocator_usage(a, ip);

		assert(range_entry);
		addr = xcalloc(1, sizeof(*addr));
		addr->ip = *ip;
		addr->pool = range_entry->pool;
		list_init(&addr->refs);
		table_set_n(&a->addresses, ip, sizeof(*ip), addr);
		allocator_usage_changed(a, ip, before);
		if (b->sharing_key[0])
			sharing_group_add(a, b->sharing_key, ip);
	}
	ref->allocation = b;
	ref->address = addr;
	list_add_tail(&addr->refs, &ref->link);
}

/*
 * Removes an allocation's reference to an IP, and frees the IP if no other Service shares it. While
 * a new configuration is being applied, addr->pool is NULL and pool usage is not updated.
 */
static void ip_ref_del(struct allocator *a, struct ip_ref *ref)
{
	struct allocated_ip *addr = ref->address;

	list_del(&ref->link);
	if (!list_is_empty(&addr->refs))
		return;
	if (ref->allocation->sharing_key[0])
		sharing_group_del(a, ref->allocation->sharing_key, &addr->ip);
	table_del_n(&a->addresses, &addr->ip, sizeof(addr->ip));
	if (addr->pool)
		allocator_usage_changed(a, &addr->ip, USAGE_IN_USE);
	free(addr);
}

/* Most Services have no sharing key or backend key, so empty keys share this string. */
static char no_key[] = "";

static char *key_dup(const char *key)
{
	return key[0] ? xstrdup(key) : no_key;
}

static void key_free(char *key)
{
	if (key != no_key)
		free(key);
}

void allocation_free(struct allocation *b)
{
	if (!b)
		return;
	free(b->key);
	key_free(b->sharing_key);
	key_free(b->backend_key);
	free(b->ports);
	free(b);
}

void allocator_release(struct allocator *a, const char *key)
{
	struct allocation *b = table_del(&a->allocations, key);

	if (!b)
		return;
	for (size_t i = 0; i < b->n; i++)
		ip_ref_del(a, &b->refs[i]);
	allocation_free(b);
}

static int port_cmp(const void *a, const void *b)
{
	uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;

	if (x == y)
		return 0;
	return x < y ? -1 : 1;
}

static uint64_t sharing_hash(const struct allocation *b)
{
	_cleanup_(buf_fini) struct buf text = {0};

	if (!b->sharing_key[0] && !b->backend_key[0])
		return 0;
	buf_printf(&text, "%s\n%s\n%d", b->sharing_key, b->backend_key, b->local);
	for (size_t i = 0; i < b->n_ports; i++)
		buf_printf(&text, " %" PRIu32, b->ports[i]);
	return hash_text(HASH_START, buf_str(&text));
}

struct allocation *allocation_new(const struct alloc_service *svc)
{
	struct allocation *b = xcalloc(1, sizeof(*b));

	b->key = xstrdup(svc->key);
	b->sharing_key = key_dup(svc->sharing_key);
	b->backend_key = key_dup(svc->backend_key);
	b->n_ports = svc->n_ports;
	b->ports = xreallocarray(NULL, svc->n_ports ? svc->n_ports : 1, sizeof(*b->ports));
	for (size_t i = 0; i < svc->n_ports; i++)
		b->ports[i] = (uint32_t)svc->ports[i].protocol << 16 | svc->ports[i].port;
	qsort(b->ports, b->n_ports, sizeof(*b->ports), port_cmp);
	b->local = svc->local;
	b->since = svc->since;
	b->sharing_hash = sharing_hash(b);
	return b;
}

static const char *protocol_name(enum svc_protocol p)
{
	switch (p) {
	case SVC_TCP:
		return "TCP";
	case SVC_UDP:
		return "UDP";
	default:
		return "SCTP";
	}
}

/* Appends the sorted ports, with consecutive ports as a range: "TCP/80, UDP/5000-5009". */
static void format_ports(const struct allocation *b, struct buf *out)
{
	for (size_t i = 0; i < b->n_ports; i++) {
		uint32_t first = b->ports[i];

		buf_printf(out, "%s%s/%" PRIu32, i ? ", " : "",
			   protocol_name((enum svc_protocol)(first >> 16)), first & UINT16_MAX);
		while (i + 1 < b->n_ports && b->ports[i + 1] == b->ports[i] + 1)
			i++;
		if (b->ports[i] != first)
			buf_printf(out, "-%" PRIu32, b->ports[i] & UINT16_MAX);
	}
}

void alloc_service_format_sharing(const struct alloc_service *svc, struct buf *out)
{
	struct allocation *b = allocation_new(svc);

	buf_add_str(out, "uses ");
	format_ports(b, out);
	buf_printf(out, " with externalTrafficPolicy %s", b->local ? "Local" : "Cluster");
	if (b->backend_key[0])
		buf_printf(out, ", selector %s", b->backend_key);
	/* The key is arbitrary text. In the last position, it cannot imitate the other terms. */
	buf_printf(out, " and sharing key \"%s\"", b->sharing_key);
	allocation_free(b);
}

void allocator_commit(struct allocator *a, const struct alloc_service *svc,
		      const struct alloc_ips *ips)
{
	struct allocation *b = allocation_new(svc);

	allocator_release(a, svc->key);
	for (; b->n < ips->n; b->n++)
		ip_ref_add(a, b, &b->refs[b->n], &ips->ip[b->n]);
	table_set(&a->allocations, b->key, b);
}

void allocator_set_since(struct allocator *a, const char *key, usec_t since)
{
	allocator_lookup(a, key)->since = since;
}

const char *allocator_owner_of(const struct allocator *a, const struct ip *ip)
{
	const struct allocated_ip *addr = find_address(a, ip);
	const char *owner = NULL;
	struct list *l;

	if (!addr)
		return NULL;
	list_for_each (l, &addr->refs) {
		const char *key = container_of(l, struct ip_ref, link)->allocation->key;

		if (!owner || strcmp(key, owner) < 0)
			owner = key;
	}
	return owner;
}

bool allocator_find(const struct allocator *a, const char *key, struct alloc_info *out)
{
	const struct allocation *b = allocator_lookup(a, key);

	if (!b)
		return false;
	*out = (struct alloc_info){.since = b->since, .sharing_hash = b->sharing_hash};
	out->ips.n = b->n;
	for (size_t i = 0; i < b->n; i++) {
		out->ips.ip[i] = b->refs[i].address->ip;
		out->pool[i] = b->refs[i].address->pool->cfg->name;
	}
	return true;
}

/* ---- validation ---- */

bool allocator_pool_selects(const struct pool *p, const struct alloc_service *svc)
{
	return config_pool_selects(p->cfg, svc->ns, svc->labels);
}

bool allocator_allows(const struct allocator *a, const struct alloc_service *svc, const char *pool,
		      const struct ip *ip)
{
	const struct range_entry *range_entry = allocator_find_range(a, ip);

	return range_entry &&
	       config_pool_allows(range_entry->pool->cfg, ip, svc->ns, svc->labels, pool);
}

static bool check_ports(const struct alloc_service *svc, const struct allocation *other,
			const struct ip *ip, struct err *err)
{
	char text[IP_STR_MAX];

	for (size_t i = 0; i < svc->n_ports; i++) {
		const struct service_port *p = &svc->ports[i];
		uint32_t id = (uint32_t)p->protocol << 16 | p->port;

		if (bsearch(&id, other->ports, other->n_ports, sizeof(id), port_cmp))
			return err_set(err, "port %s/%u of %s is already in use by %s",
				       protocol_name(p->protocol), p->port, ip_format(ip, text),
				       other->key);
	}
	return true;
}

bool alloc_same_namespace(const struct alloc_service *svc, const char *key)
{
	return strncmp(svc->key, key, strlen(svc->ns) + 1) == 0;
}

/*
 * Returns whether sharing an IP could send another tenant's traffic to nodes without its pods. With
 * externalTrafficPolicy Local, all traffic for the IP goes to the nodes of one Service's endpoints,
 * and equal selectors in different namespaces select different pods.
 */
static bool may_divert_traffic(const struct alloc_service *svc, const struct allocation *other)
{
	return (svc->local || other->local) && !alloc_same_namespace(svc, other->key);
}

/*
 * Returns whether svc would newly share ip with `other`. Services that already share an IP, for
 * example after a migration, continue to do so.
 */
static bool is_joining(const struct allocator *a, const struct alloc_service *svc,
		       const struct allocation *other, const struct ip *ip,
		       enum alloc_source source)
{
	const struct allocation *own = allocator_lookup(a, svc->key);

	if (source == ALLOC_RESTORED)
		return svc->local != other->local ||
		       other->since >= ip_history_tenure(svc->history, ip).until;
	if (source == ALLOC_CURRENT)
		return !own || (svc->local && !own->local);
	return source != ALLOC_ADOPTED;
}

bool allocator_check_pair(const struct allocator *a, const struct alloc_service *svc,
			  const struct allocation *o, const struct ip *ip, enum alloc_source source,
			  struct err *err)
{
	char text[IP_STR_MAX];

	if (!svc->sharing_key[0] || strcmp(o->sharing_key, svc->sharing_key) != 0)
		return err_set(err, "%s is in use by %s%s", ip_format(ip, text), o->key,
			       svc->sharing_key[0] || o->sharing_key[0]
				       ? " with a different sharing key"
				       : "");
	if (strcmp(o->backend_key, svc->backend_key) != 0)
		return err_set(err,
			       "%s is in use by %s, which has the same sharing key but a different "
			       "externalTrafficPolicy or, with policy Local, a different selector",
			       ip_format(ip, text), o->key);
	if (may_divert_traffic(svc, o) && is_joining(a, svc, o, ip, source))
		return err_set(err,
			       "%s is in use by %s; with externalTrafficPolicy Local, "
			       "sharing requires the same namespace",
			       ip_format(ip, text), o->key);
	return check_ports(svc, o, ip, err);
}

bool allocator_check_sharing(const struct allocator *a, const struct alloc_service *svc,
			     const struct ip *ip, enum alloc_source source, struct err *err)
{
	const struct allocated_ip *addr = find_address(a, ip);
	const struct allocation *first = NULL;
	struct list *l;

	if (!addr)
		return allocator_check_claims(a, svc, ip, source, err);
	/* The error names the conflict with the lowest key, because the list's order changes. */
	list_for_each (l, &addr->refs) {
		const struct allocation *o = container_of(l, struct ip_ref, link)->allocation;

		if (strcmp(o->key, svc->key) != 0 && (!first || strcmp(o->key, first->key) < 0) &&
		    !allocator_check_pair(a, svc, o, ip, source, NULL))
			first = o;
	}
	if (first)
		return allocator_check_pair(a, svc, first, ip, source, err);
	return allocator_check_claims(a, svc, ip, source, err);
}

/* Returns false, with the reason in err, if svc may not use ip. */
static bool check_address(const struct allocator *a, const struct alloc_service *svc,
			  const struct ip *ip, enum alloc_source source, struct err *err)
{
	const struct range_entry *range_entry = allocator_find_range(a, ip);
	char text[IP_STR_MAX];

	ip_format(ip, text);
	if (!range_entry)
		return err_set(err, "%s is not in any pool", text);
	const char *pool = range_entry->pool->cfg->name;

	if (pool_is_buggy(range_entry->pool, ip))
		return err_set(err, "%s is excluded by avoidBuggyIPs of pool %s", text, pool);
	if (!alloc_is_from_status(source) && pool_is_avoided(range_entry->pool, ip))
		return err_set(err, "%s is in avoidAddresses of pool %s", text, pool);
	if (!allocator_pool_selects(range_entry->pool, svc))
		return err_set(
			err,
			"%s is in pool %s, whose serviceAllocation does not select the Service",
			text, pool);
	return allocator_check_sharing(a, svc, ip, source, err);
}

bool allocator_denies(const struct allocator *a, const struct alloc_service *svc,
		      const struct ip *ip)
{
	return allocator_find_range(a, ip) && !check_address(a, svc, ip, ALLOC_ADOPTED, NULL);
}

bool allocator_assign(struct allocator *a, const struct alloc_service *svc,
		      const struct alloc_ips *ips, enum alloc_source source, struct err *err)
{
	assert(ips->n > 0 && ips->n <= ALLOC_IPS_MAX);
	if (ips->n == 2 && ips->ip[0].family == ips->ip[1].family)
		return err_set(err, "both IPs have the same IP family");
	for (size_t i = 0; i < ips->n; i++)
		if (!check_address(a, svc, &ips->ip[i], source, err))
			return false;
	allocator_commit(a, svc, ips);
	return true;
}

const char *allocator_pool_of(const struct allocator *a, const struct ip *ip)
{
	const struct range_entry *range_entry = allocator_find_range(a, ip);

	return range_entry ? range_entry->pool->cfg->name : NULL;
}

const char *allocator_node_of(const struct allocator *a, const struct ip *ip)
{
	const struct network_ip *entry = network_ips_find(&a->network, ip);

	return entry ? entry->node : NULL;
}

const struct network_ip *allocator_find_network_ip(const struct allocator *a, const struct ip *ip)
{
	return network_ips_find(&a->network, ip);
}

/* ---- counters ---- */

size_t allocator_n_pools(const struct allocator *a)
{
	return a->n_pools;
}

void allocator_list_unusable(const struct allocator *a, const struct pool *p, unsigned fam,
			     struct network_ips *out)
{
	for (size_t i = 0; i < p->cfg->n_ranges; i++) {
		size_t first,
			n = network_ips_within(&a->unusable, &p->cfg->ranges[i].range, &first);

		for (size_t k = first; k < first + n; k++) {
			const struct network_ip *e = &a->unusable.items[k];

			if (fam_of(&e->ip) == fam && !pool_is_buggy(p, &e->ip) &&
			    !pool_is_avoided(p, &e->ip) &&
			    allocator_usage(a, &e->ip) != USAGE_IN_USE)
				network_ips_add(out, &e->ip, e->role, NULL);
		}
	}
}

void allocator_counters(const struct allocator *a, size_t pool, struct alloc_counters *out)
{
	const struct pool *p = &a->pools[pool];

	out->pool = p->cfg->name;
	for (unsigned f = 0; f < FAM_COUNT; f++) {
		_cleanup_(network_ips_fini) struct network_ips unusable = {0};

		if (p->capacity[f] != INT64_MAX)
			allocator_list_unusable(a, p, f, &unusable);
		out->capacity[f] = p->capacity[f] - (int64_t)unusable.n;
		out->in_use[f] = p->in_use[f];
		out->available[f] = MAX(pool_available(p, f) - (int64_t)unusable.n, 0);
	}
}

/* ---- lifecycle ---- */

struct allocator *allocator_new(void)
{
	return xcalloc(1, sizeof(struct allocator));
}

struct allocator *allocator_free(struct allocator *a)
{
	if (!a)
		return NULL;
	allocator_set_config(a, NULL); /* releases all allocations */
	network_ips_fini(&a->network);
	assert(table_count(&a->allocations) == 0 && table_count(&a->addresses) == 0);
	assert(table_count(&a->sharing_groups) == 0);
	allocator_free_pools(a);
	allocator_free_claims(a);
	table_fini(&a->allocations);
	table_fini(&a->addresses);
	table_fini(&a->sharing_groups);
	free(a);
	return NULL;
}
