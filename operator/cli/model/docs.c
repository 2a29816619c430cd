/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/cli/model/docs.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "metallb/table.h"
#include "metallb/xalloc.h"

void docs_fini(struct docs *d)
{
	for (size_t i = 0; i < d->n; i++) {
		json_object_put(d->items[i].json);
		free(d->items[i].file);
		api_object_free(d->items[i].obj);
		free(d->items[i].duplicate_keys);
	}
	free(d->items);
	json_object_put(d->findings);
	*d = (struct docs){0};
}

static bool is_valid_list(json_object *json)
{
	const char *kind = kube_json_str(json, "kind");
	json_object *items = kube_json_get(json, "items");
	size_t n = strlen(kind);

	json_for_each (items, item)
		if (!json_object_is_type(item, json_type_object) || kube_json_get(item, "items"))
			return false;
	return n >= 4 && strcmp(kind + n - 4, "List") == 0 && *kube_json_str(json, "apiVersion") &&
	       json_object_is_type(items, json_type_array);
}

/*
 * Derives an item's kind from its list, because the items of a typed list, such as a ServiceList,
 * have no kind field.
 */
static void inherit_kind(json_object *list, json_object *item)
{
	const char *kind = kube_json_str(list, "kind");

	if (strlen(kind) == 4 || *kube_json_str(item, "kind"))
		return;
	_cleanup_free_ char *item_kind = xstrndup(kind, strlen(kind) - 4);

	json_set(item, "{'kind':%s, 'apiVersion':%s}", item_kind,
		 kube_json_str(list, "apiVersion"));
}

static void add_list(struct docs *d, json_object *list, const char *file, size_t line)
{
	json_for_each (kube_json_get(list, "items"), item) {
		inherit_kind(list, item);
		docs_add(d, json_object_get(item), file, line);
	}
	json_object_put(list);
}

/*
 * Fills in a missing namespace: MetalLB's namespace for metallb.io resources, and "default" for
 * other kinds.
 */
static void default_namespace(const struct docs *d, struct doc *doc)
{
	json_object *meta = kube_json_get(doc->json, "metadata");

	if (!doc->known || !api_kind_info(doc->kind)->namespaced || *doc->ns ||
	    !json_object_is_type(meta, json_type_object))
		return;
	bool ours = doc->kind < API_SERVICE;

	json_set(meta, "{'namespace':%s}", ours ? d->ns : "default");
	doc->ns = kube_json_str(meta, "namespace");
	doc->ns_is_assumed = true;
}

static struct doc *append(struct docs *d, json_object *json)
{
	ARRAY_GROW(d->items, d->n, d->cap);
	d->items[d->n] = (struct doc){
		.json = json,
		.api_version = kube_json_str(json, "apiVersion"),
		.kind_name = kube_json_str(json, "kind"),
		.ns = kube_meta_str(json, "namespace"),
		.name = kube_meta_str(json, "name"),
	};
	return &d->items[d->n++];
}

void docs_add(struct docs *d, json_object *json, const char *file, size_t line)
{
	if (is_valid_list(json)) {
		add_list(d, json, file, line);
		return;
	}
	struct doc *doc = append(d, json);

	doc->file = xstrdup(file);
	doc->line = line;
	doc->known = api_kind_find(doc->api_version, doc->kind_name, &doc->kind);
	default_namespace(d, doc);
}

void docs_init(struct docs *d, const struct facts *f)
{
	static const struct {
		enum fact fact;
		enum api_kind kind;
	} kinds[] = {
		{FACT_POOLS, API_IPADDRESSPOOL},
		{FACT_L2ADVS, API_L2ADVERTISEMENT},
		{FACT_BGPADVS, API_BGPADVERTISEMENT},
		{FACT_PEERS, API_BGPPEER},
		{FACT_BFDS, API_BFDPROFILE},
		{FACT_COMMUNITIES, API_COMMUNITY},
		{FACT_L2STATUSES, API_SERVICEL2STATUS},
		{FACT_BGPSTATUSES, API_SERVICEBGPSTATUS},
		{FACT_SESSIONS, API_BGPSESSION},
		{FACT_METALLBS, API_METALLB},
		{FACT_SERVICES, API_SERVICE},
		{FACT_SLICES, API_ENDPOINTSLICE},
		{FACT_NODES, API_NODE},
		{FACT_NAMESPACES, API_NAMESPACE},
		{FACT_VIP_PODS, API_POD},
		{FACT_PASSWORDS, API_SECRET},
		{FACT_SECRETS, API_SECRET},
	};

	*d = (struct docs){.ns = f->ns,
			   .has_pod_list = f->results[FACT_PODS].value != NULL,
			   .findings = json_new("[]")};
	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
		json_for_each (f->results[kinds[i].fact].value, item) {
			struct doc *doc = append(d, json_object_get(item));

			doc->kind = kinds[i].kind;
			doc->kind_name = api_kind_info(doc->kind)->kind;
			doc->known = doc->stored = true;
		}
}

/* ---- decoding and findings ---- */

void doc_report(struct docs *d, const struct doc *doc, const char *severity, const char *field,
		const char *fmt, ...)
{
	static const struct doc none = {.kind_name = "", .ns = "", .name = ""};
	va_list ap;

	va_start(ap, fmt);
	_cleanup_free_ char *reason = xvasprintf(fmt, ap);

	va_end(ap);
	doc = doc ? doc : &none;
	json_append(d->findings,
		    "{'file'?:%s, 'line'?:%p, 'severity':%s, 'kind':%s, 'namespace':%s, 'name':%s, "
		    "'field':%s, 'reason':%s}",
		    doc->file, doc->file ? json_new("%zu", doc->line) : NULL, severity,
		    doc->kind_name, doc->ns, doc->name, field, reason);
}

void doc_report_message(struct docs *d, const struct doc *doc, const char *severity,
			const char *message)
{
	_cleanup_free_ char *prefix =
		xasprintf("%s %s%s%s: ", doc->kind_name, doc->ns, *doc->ns ? "/" : "", doc->name);

	message += strncmp(message, prefix, strlen(prefix)) == 0 ? strlen(prefix) : 0;
	size_t n = strcspn(message, ": ");
	bool has_field = strncmp(message + n, ": ", 2) == 0;
	_cleanup_free_ char *field = xstrndup(message, has_field ? n : 0);

	doc_report(d, doc, severity, field, "%s", has_field ? message + n + 2 : message);
}

bool doc_decode(struct docs *d, struct doc *doc)
{
	struct err err;

	doc->checked = true;
	doc->obj = doc->stored ? api_decode_stored(doc->kind, doc->json, &err)
			       : api_decode(doc->kind, doc->json, &err);
	if (!doc->obj)
		doc_report_message(d, doc, "error", err.msg);
	return doc->obj;
}

/* Returns a new reference to the document's version in the history, or NULL. */
static struct api_object *recall(const struct docs *d, const struct doc *doc)
{
	const struct api_object *key = &(struct api_object){.meta.name = doc->name};

	if (!d->history || doc->kind >= CONFIG_KIND_COUNT || !d->history->applied[doc->kind].n)
		return NULL;
	const struct config_versions *list = &d->history->applied[doc->kind];
	struct api_object **found =
		bsearch(&key, list->items, list->n, sizeof(*list->items), api_object_name_cmp);

	if (found)
		arena_ref((*found)->arena);
	return found ? *found : NULL;
}

void docs_decode(struct docs *d)
{
	for (size_t i = 0; i < d->n; i++) {
		struct doc *doc = &d->items[i];

		if (doc->known && doc->rejected && !doc->replaces)
			doc->obj = recall(d, doc);
		else if (doc->known && !doc->checked)
			doc_decode(d, doc);
	}
}

/* ---- input for config_build() ---- */

static bool in_scope(const struct docs *d, const struct doc *doc)
{
	return doc->stored || strcmp(doc->ns, d->ns) == 0 ||
	       (doc->kind > API_METALLB && doc->kind != API_SECRET && doc->kind != API_CONFIGMAP);
}

char *doc_key(const struct doc *doc)
{
	return xasprintf("%s/%s/%s", doc->kind_name,
			 api_kind_info(doc->kind)->namespaced ? doc->ns : "", doc->name);
}

void doc_lists_init(struct doc_lists *l, const struct docs *d, size_t n_docs)
{
	_cleanup_(table_fini) struct table last = {0};

	*l = (struct doc_lists){0};
	for (size_t i = 0; i < n_docs; i++) {
		const struct doc *doc = &d->items[i];

		if (!doc->obj || !in_scope(d, doc))
			continue;
		_cleanup_free_ char *key = doc_key(doc);

		table_set(&last, key, doc->obj);
	}
	for (size_t k = 0; k < API_KIND_COUNT; k++)
		l->items[k] = xcalloc(table_count(&last) + 1, sizeof(void *));
	table_for_each (&last, e) {
		const struct api_object *obj = e->value;

		l->items[obj->kind][l->n[obj->kind]++] = obj;
	}
	l->objs = (struct objects){
		.pools = (const void *)l->items[API_IPADDRESSPOOL],
		.n_pools = l->n[API_IPADDRESSPOOL],
		.l2advs = (const void *)l->items[API_L2ADVERTISEMENT],
		.n_l2advs = l->n[API_L2ADVERTISEMENT],
		.bgpadvs = (const void *)l->items[API_BGPADVERTISEMENT],
		.n_bgpadvs = l->n[API_BGPADVERTISEMENT],
		.peers = (const void *)l->items[API_BGPPEER],
		.n_peers = l->n[API_BGPPEER],
		.bfds = (const void *)l->items[API_BFDPROFILE],
		.n_bfds = l->n[API_BFDPROFILE],
		.communities = (const void *)l->items[API_COMMUNITY],
		.n_communities = l->n[API_COMMUNITY],
		.nodes = (const void *)l->items[API_NODE],
		.n_nodes = l->n[API_NODE],
		.namespaces = (const void *)l->items[API_NAMESPACE],
		.n_namespaces = l->n[API_NAMESPACE],
		.secrets = (const void *)l->items[API_SECRET],
		.n_secrets = l->n[API_SECRET],
	};
}

void doc_lists_fini(struct doc_lists *l)
{
	for (size_t k = 0; k < API_KIND_COUNT; k++)
		free(l->items[k]);
	*l = (struct doc_lists){0};
}
