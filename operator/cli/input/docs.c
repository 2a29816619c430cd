#include "operator/cli/input/docs.h"

#include <string.h>

#include "metallb/buf.h"
#include "metallb/table.h"
#include "metallb/xalloc.h"
#include "operator/cli/model/workloads.h"

void docs_init(struct docs *d, const char *ns)
{
	*d = (struct docs){.ns = ns};
}

void docs_fini(struct docs *d)
{
	for (size_t i = 0; i < d->n; i++) {
		json_object_put(d->items[i].json);
		free(d->items[i].file);
		api_object_free(d->items[i].obj);
		free(d->items[i].duplicate_keys);
	}
	free(d->items);
	*d = (struct docs){0};
}

static bool is_list(json_object *json)
{
	const char *kind = kube_json_str(json, "kind");
	size_t n = strlen(kind);

	return n >= 4 && strcmp(kind + n - 4, "List") == 0 &&
	       json_object_is_type(kube_json_get(json, "items"), json_type_array);
}

/*
 * Derives an item's kind from its list, because the items of a typed list, such as a ServiceList,
 * have no kind field.
 */
static void inherit_kind(json_object *list, json_object *item)
{
	const char *kind = kube_json_str(list, "kind");

	if (!json_object_is_type(item, json_type_object) || strlen(kind) == 4 ||
	    *kube_json_str(item, "kind"))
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

/*
 * If the cluster already has the Service in `doc`, copies the status and creation time, which
 * kubectl apply would preserve.
 */
static void inherit_status(const struct docs *d, const struct doc *doc)
{
	for (size_t i = 0; i < d->n; i++) {
		const struct doc *old = &d->items[i];

		if (!old->known || old->kind != API_SERVICE || strcmp(old->name, doc->name) != 0 ||
		    strcmp(old->ns, doc->ns) != 0 || strcmp(old->file, "cluster") != 0)
			continue;
		json_set(doc->json, "{'status':%p}",
			 json_object_get(kube_json_get(old->json, "status")));
		json_set(kube_json_get(doc->json, "metadata"), "{'creationTimestamp':%p}",
			 json_object_get(json_at(old->json, "metadata", "creationTimestamp")));
		return;
	}
}

void docs_add(struct docs *d, json_object *json, const char *file, size_t line)
{
	json_object *meta = kube_json_get(json, "metadata");

	if (is_list(json)) {
		add_list(d, json, file, line);
		return;
	}
	struct doc doc = {
		.json = json,
		.file = xstrdup(file),
		.line = line,
		.api_version = kube_json_str(json, "apiVersion"),
		.kind_name = kube_json_str(json, "kind"),
		.ns = kube_json_str(meta, "namespace"),
		.name = kube_json_str(meta, "name"),
	};

	doc.known = api_kind_find(doc.api_version, doc.kind_name, &doc.kind);
	default_namespace(d, &doc);
	if (doc.known && doc.kind == API_NAMESPACE && !d->stored)
		api_label_namespace(json);
	if (doc.known && doc.kind == API_SERVICE && *doc.name && !d->stored)
		inherit_status(d, &doc);
	ARRAY_GROW(d->items, d->n, d->cap);
	d->items[d->n++] = doc;
}

void docs_add_facts(struct docs *d, const struct facts *f)
{
	d->ns = f->ns;
	d->lacks_secrets = !f->results[FACT_PASSWORDS].value && !f->results[FACT_SECRETS].value;
	d->has_pod_list = f->results[FACT_PODS].value != NULL;
	d->stored = true;
	for (enum fact fact = 0; fact < FACT_COUNT; fact++) {
		const struct kube_resource *resource = fact_sources[fact].resource;
		_cleanup_(buf_fini) struct buf version = {0};

		if (!(fact_sources[fact].sets & FACTS_PLAN) && resource != &kube_secrets)
			continue;
		kube_api_version(resource, &version);
		json_for_each (f->results[fact].value, item) {
			if (json_object_is_type(item, json_type_object) &&
			    json_is(item, "kind", "")) {
				json_set(item, "{'kind':%s, 'apiVersion':%s}", resource->kind,
					 buf_str(&version));
			}
			if (fact != FACT_PODS || pod_is_speaker(item))
				docs_add(d, json_object_get(item), "cluster", 0);
		}
	}
	d->stored = false;
}

static bool is_in_group(const char *api_version, const char *group)
{
	size_t len = strlen(group);

	return len == 0 ? !strchr(api_version, '/')
			: strncmp(api_version, group, len) == 0 && api_version[len] == '/';
}

bool doc_explain_unknown(const struct doc *doc, struct buf *why)
{
	size_t before = why->len;

	if (doc->known)
		return false;
	if (!*doc->kind_name || !*doc->api_version) {
		buf_printf(why, "not a Kubernetes object: no %s",
			   *doc->kind_name ? "apiVersion" : "kind");
		return true;
	}
	for (unsigned k = 0; k < API_KIND_COUNT; k++) {
		const struct api_kind_info *info = api_kind_info((enum api_kind)k);

		if (strcmp(info->kind, doc->kind_name) == 0 &&
		    is_in_group(doc->api_version, info->group))
			buf_printf(why, "there is no kind %s in %s: use apiVersion: %s%s%s",
				   doc->kind_name, doc->api_version, info->group,
				   *info->group ? "/" : "", info->version);
	}
	if (why->len == before && is_in_group(doc->api_version, "metallb.io"))
		buf_printf(why, "there is no kind %s in %s", doc->kind_name, doc->api_version);
	return why->len > before;
}

const char *doc_strip_name(const struct doc *doc, const char *message)
{
	_cleanup_free_ char *prefix =
		xasprintf("%s %s%s%s: ", doc->kind_name, doc->ns, *doc->ns ? "/" : "", doc->name);
	size_t n = strlen(prefix);

	return strncmp(message, prefix, n) == 0 ? message + n : message;
}

const char *docs_class(const struct docs *d)
{
	for (size_t i = 0; i < d->n; i++) {
		const struct doc *doc = &d->items[i];

		if (doc->known && doc->kind == API_METALLB)
			return kube_json_str(kube_json_get(doc->json, "spec"), "loadBalancerClass");
	}
	return "";
}

/* ---- input for config_build() ---- */

static bool in_scope(const struct docs *d, const struct doc *doc)
{
	return doc->kind > API_METALLB && doc->kind != API_SECRET && doc->kind != API_CONFIGMAP
		       ? true
		       : strcmp(doc->ns, d->ns) == 0;
}

void doc_lists_init(struct doc_lists *l, const struct docs *d, size_t n_docs,
		    bool (*use)(const struct doc *doc))
{
	_cleanup_(table_fini) struct table last = {0};

	*l = (struct doc_lists){0};
	for (size_t i = 0; i < n_docs; i++) {
		const struct doc *doc = &d->items[i];
		_cleanup_free_ char *key =
			xasprintf("%s/%s/%s", doc->kind_name, doc->ns, doc->name);

		if (doc->obj && in_scope(d, doc) && (!use || use(doc)))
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
