/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/cli/plan/notes.h"

#include <string.h>

#include "metallb/typo.h"
#include "metallb/xalloc.h"
#include "operator/install/render.h"
#include "operator/ipam/request.h"

static void report_config(struct cluster *cl)
{
	_cleanup_(table_fini) struct table by_object = {0};

	for (size_t i = 0; i < cl->docs.n; i++)
		table_set_n(&by_object, &cl->docs.items[i].obj, sizeof(void *), &cl->docs.items[i]);
	for (size_t i = 0; i < cl->report->n_findings; i++) {
		const struct config_finding *f = &cl->report->findings[i];

		doc_report(
			&cl->docs, table_find_n(&by_object, &f->obj, sizeof(void *)),
			f->severity == FINDING_ERROR ? "error" : "warning", f->field, "%s%s",
			f->message,
			f->effect == EFFECT_PREVIOUS
				? "; the speakers would use the previous version until they restart"
				: "");
	}
	table_for_each (&cl->retained, e)
		doc_report(
			&cl->docs, NULL, "error", "",
			"%s is invalid; the speakers use its previous version until they restart",
			e->key);
}

static bool is_unadvertised(const struct cluster *cl, const struct doc *doc)
{
	const struct config_pool *pool = NULL;

	if (doc->obj && doc->kind == API_IPADDRESSPOOL && strcmp(doc->ns, cl->docs.ns) == 0)
		pool = config_find_pool(cl->config, doc->name);
	return pool && !pool->rejected && pool->n_l2advs + pool->n_bgpadvs == 0;
}

/*
 * Adds a single note for all unadvertised pools, because the advertisements may just be in another
 * file.
 */
static void note_pools(struct cluster *cl)
{
	const struct doc *first = NULL;
	_cleanup_(buf_fini) struct buf others = {0};
	size_t more = 0;

	for (size_t i = 0; i < cl->docs.n; i++) {
		if (!is_unadvertised(cl, &cl->docs.items[i]))
			continue;
		if (first)
			more++;
		first = first ? first : &cl->docs.items[i];
	}
	if (more > 0)
		buf_printf(&others, " and %zu other pool%s", more, more == 1 ? "" : "s");
	if (first)
		doc_report(&cl->docs, first, "note", "",
			   "no L2Advertisement or BGPAdvertisement in the input selects this "
			   "pool%s: its IPs will not be announced",
			   buf_str(&others));
}

static void note_node(struct cluster *cl, const struct doc *doc)
{
	const struct strs *addresses = &((const struct node *)doc->obj)->addresses;
	struct ip ip;

	for (size_t i = 0; i < addresses->n; i++)
		if (ip_parse(addresses->items[i], &ip) && config_can_allocate(cl->config, &ip))
			doc_report(
				&cl->docs, doc, "note", "status.addresses",
				"%s is in IPAddressPool %s: remove the IP from the pool, or add it "
				"to spec.avoidAddresses",
				addresses->items[i], config_pool_of(cl->config, &ip)->name);
}

char *notes_check_annotation(const char *key)
{
	static const char *const known[] = {
		ANNOTATION_POOL,     ANNOTATION_IPS,     ANNOTATION_SHARING, ANNOTATION_FROM_POOL,
		ANNOTATION_LAST_IPS, ANNOTATION_REELECT, RENDER_CHECKSUM,    RENDER_VERSION,
		RENDER_UNMANAGED,    RENDER_IMAGE};
	const char *name = strchr(key, '/'), *suggestion = "";

	if (strstr(key, "metallb.io/") != key && strstr(key, DEPRECATED_PREFIX "/") != key)
		return NULL;
	for (size_t i = 0; i < ARRAY_SIZE(known); i++) {
		if (strcmp(name, strchr(known[i], '/')) == 0)
			return NULL;
		if (typo_of(name + 1, strlen(name + 1), strchr(known[i], '/') + 1))
			suggestion = known[i];
	}
	return xasprintf("unknown annotation %s%s%s%s", key, *suggestion ? ": did you mean " : "",
			 suggestion, *suggestion ? "?" : "");
}

void notes_find(struct cluster *cl)
{
	report_config(cl);
	if (table_count(&cl->retained) == 0)
		note_pools(cl);
	for (size_t i = 0; i < cl->docs.n; i++) {
		const struct doc *doc = &cl->docs.items[i];

		if (!doc->obj)
			continue;
		if (doc->kind == API_NODE)
			note_node(cl, doc);
		for (size_t k = 0; doc->kind == API_SERVICE && k < doc->obj->meta.annotations.n;
		     k++) {
			_cleanup_free_ char *typo =
				notes_check_annotation(doc->obj->meta.annotations.items[k].key);

			if (typo)
				doc_report(&cl->docs, doc, "note", "metadata.annotations", "%s",
					   typo);
		}
	}
}
