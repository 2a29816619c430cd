#include "operator/cli/validate/notes.h"

#include <stdio.h>
#include <string.h>

#include "metallb/buf.h"
#include "metallb/typo.h"
#include "metallb/xalloc.h"

struct notes {
	const struct docs *docs;
	const struct config *cfg;
	note_fn *add;
	void *user;
};

static bool is_unadvertised(const struct notes *n, const struct doc *doc)
{
	const struct config_pool *pool = NULL;

	if (doc->obj && doc->kind == API_IPADDRESSPOOL && strcmp(doc->ns, n->docs->ns) == 0)
		pool = config_find_pool(n->cfg, doc->name);
	return pool && pool->n_l2advs + pool->n_bgpadvs == 0;
}

/*
 * Adds a single note for all unadvertised pools, because the advertisements may just be in another
 * file.
 */
static void note_pools(const struct notes *n)
{
	const struct doc *first = NULL;
	_cleanup_(buf_fini) struct buf text = {0};
	size_t more = 0;

	for (size_t i = 0; i < n->docs->n; i++) {
		const struct doc *doc = &n->docs->items[i];

		if (!is_unadvertised(n, doc))
			continue;
		more += first != NULL;
		first = first ? first : doc;
	}
	if (!first)
		return;
	buf_add_str(&text, "no L2Advertisement or BGPAdvertisement in the input selects this pool");
	if (more > 0)
		buf_printf(&text, " and %zu other pool%s", more, more == 1 ? "" : "s");
	buf_add_str(&text, ": its IPs will not be announced");
	n->add(n->user, first, "", buf_str(&text));
}

static bool is_avoided(const struct config_pool *pool, const struct ip *ip)
{
	const struct ip_range one = {*ip, *ip};

	for (size_t i = 0; i < pool->n_avoid; i++)
		if (ranges_overlap(&pool->avoid[i], &one))
			return true;
	return false;
}

static void note_node(const struct notes *n, const struct doc *doc)
{
	const struct node *node = (const void *)doc->obj;

	for (size_t i = 0; i < node->addresses.n; i++) {
		_cleanup_(buf_fini) struct buf text = {0};
		const struct config_pool *pool;
		struct ip ip;

		if (!ip_parse(node->addresses.items[i], &ip) ||
		    !(pool = config_pool_of(n->cfg, &ip)) || is_avoided(pool, &ip))
			continue;
		buf_printf(&text,
			   "%s is in IPAddressPool %s: remove the IP from the pool, or add it to "
			   "spec.avoidAddresses",
			   node->addresses.items[i], pool->name);
		n->add(n->user, doc, "status.addresses", buf_str(&text));
	}
}

static void note_annotation(const struct notes *n, const struct doc *doc, const char *key)
{
	static const char *const known[] = {"address-pool",       "loadBalancerIPs",
					    "allow-shared-ip",    "ip-allocated-from-pool",
					    "last-allocated-ips", "re-elect"};
	static const char *const groups[] = {"metallb.io/", "metallb.universe.tf/"};
	_cleanup_(buf_fini) struct buf text = {0};
	const char *name = NULL, *suggestion = NULL;

	for (size_t i = 0; i < ARRAY_SIZE(groups); i++)
		if (strncmp(key, groups[i], strlen(groups[i])) == 0)
			name = key + strlen(groups[i]);
	for (size_t i = 0; i < ARRAY_SIZE(known) && name; i++) {
		if (strcmp(name, known[i]) == 0)
			return;
		if (typo_of(name, strlen(name), known[i]))
			suggestion = known[i];
	}
	if (!name)
		return;
	buf_printf(&text, "unknown annotation %s", key);
	if (suggestion)
		buf_printf(&text, ": did you mean metallb.io/%s?", suggestion);
	n->add(n->user, doc, "metadata.annotations", buf_str(&text));
}

void notes_find(const struct docs *docs, const struct config *cfg, note_fn *add, void *user)
{
	const struct notes n = {docs, cfg, add, user};

	note_pools(&n);
	for (size_t i = 0; i < docs->n; i++) {
		const struct doc *doc = &docs->items[i];

		if (!doc->obj)
			continue;
		if (doc->kind == API_NODE)
			note_node(&n, doc);
		for (size_t k = 0; doc->kind == API_SERVICE && k < doc->obj->meta.annotations.n;
		     k++)
			note_annotation(&n, doc, doc->obj->meta.annotations.items[k].key);
	}
}
