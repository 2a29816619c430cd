/*
 * Reads manifests of up to YAML_TEXT_MAX bytes per file. A syntax error aborts loading, because the
 * rest of the stream cannot be parsed reliably.
 */
#include "operator/cli/input/input.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "metallb/buf.h"
#include "metallb/table.h"
#include "metallb/xalloc.h"
#include "metallb/yaml.h"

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
	json_object_object_add(item, "kind",
			       json_object_new_string_len(kind, (int)strlen(kind) - 4));
	json_set_str(item, "apiVersion", kube_json_str(list, "apiVersion"));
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

	json_set_str(meta, "namespace", ours ? d->ns : "default");
	doc->ns = kube_json_str(meta, "namespace");
	doc->ns_is_assumed = true;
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
	ARRAY_GROW(d->items, d->n, d->cap);
	d->items[d->n++] = doc;
}

struct source {
	struct docs *docs;
	const char *file;
	struct buf *duplicates; /* keys repeated in the current document */
};

static void on_duplicate(void *user, const char *key, size_t line)
{
	struct source *s = user;

	buf_printf(s->duplicates, "%s\"%.100s\" on line %zu", s->duplicates->len ? ", " : "", key,
		   line);
}

static bool on_document(void *user, json_object *value, size_t line, struct err *err)
{
	struct source *s = user;
	size_t first = s->docs->n;

	(void)err;
	docs_add(s->docs, json_object_get(value), s->file, line);
	if (s->duplicates->len > 0 && first < s->docs->n)
		s->docs->items[first].duplicate_keys = buf_steal(s->duplicates);
	buf_clear(s->duplicates);
	return true;
}

static bool read_all(FILE *f, struct buf *out, const char *file, struct err *err)
{
	char chunk[16384];

	for (size_t n; (n = fread(chunk, 1, sizeof(chunk), f)) > 0;) {
		buf_add(out, chunk, n);
		if (out->len > YAML_TEXT_MAX)
			return err_set(err, "%s: more than %zu bytes", file, YAML_TEXT_MAX);
	}
	if (ferror(f))
		return err_set(err, "%s: %s", file, strerror(errno));
	return true;
}

static bool load_stream(struct docs *d, FILE *f, const char *file, struct err *err)
{
	_cleanup_(buf_fini) struct buf content = {0}, duplicates = {0};
	struct source s = {d, file, &duplicates};

	if (!read_all(f, &content, file, err))
		return false;
	if (!yaml_parse_manifests(buf_str(&content), content.len, on_document, on_duplicate, &s,
				  err))
		return err_wrap(err, "%s", file);
	return true;
}

static bool load_file(struct docs *d, const char *path, struct err *err)
{
	FILE *f = fopen(path, "r");

	if (!f)
		return err_set(err, "%s: %s", path, strerror(errno));
	bool ok = load_stream(d, f, path, err);

	fclose(f);
	return ok;
}

static int is_manifest(const struct dirent *e)
{
	const char *dot = strrchr(e->d_name, '.');

	return dot &&
	       (strcmp(dot, ".yaml") == 0 || strcmp(dot, ".yml") == 0 || strcmp(dot, ".json") == 0);
}

static bool load_dir(struct docs *d, const char *path, struct err *err)
{
	struct dirent **list = NULL;
	int n = scandir(path, &list, is_manifest, alphasort);
	bool ok = true;

	if (n < 0)
		return err_set(err, "%s: %s", path, strerror(errno));
	for (int i = 0; i < n; i++) {
		_cleanup_free_ char *file = xasprintf("%s/%s", path, list[i]->d_name);

		/* Skip kustomization files, which are not Kubernetes objects. */
		if (ok && strncmp(list[i]->d_name, "kustomization.", 14) != 0)
			ok = load_file(d, file, err);
		free(list[i]);
	}
	free(list);
	return ok;
}

bool docs_load(struct docs *d, const char *path, struct err *err)
{
	struct stat st;

	if (strcmp(path, "-") == 0)
		return load_stream(d, stdin, "-", err);
	if (stat(path, &st) < 0)
		return err_set(err, "%s: %s", path, strerror(errno));
	return S_ISDIR(st.st_mode) ? load_dir(d, path, err) : load_file(d, path, err);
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
