/*
 * The cluster cache: one store per kind, an index by Service, and the sync state.
 */
#include "metallb/world.h"

#include <assert.h>
#include <inttypes.h>
#include <json-c/json.h>
#include <stdio.h>
#include <string.h>

#include "lib/kube/node_labels.h"
#include "lib/kube/store.h"
#include "metallb/hash.h"
#include "metallb/passwords.h"
#include "metallb/xalloc.h"

/* How long after the first list to expect the other kinds. Slower lists are presumed to fail. */
#define MIXED_MAX (5 * USEC_PER_SEC)

struct kind {
	struct kube_store *store;
	struct multimap owned; /* objects indexed by Service key */
	bool needed, listed;
	unsigned n_wants, n_listed;
};

struct world {
	struct world_spec spec;
	struct world_want wants[API_KIND_COUNT];
	char *selectors[API_KIND_COUNT]; /* field selectors for `only` and `except` */
	struct kind kinds[API_KIND_COUNT];
	bool has_bare_nodes;
	struct node_labels labels; /* labels for no_metadata Nodes */
	bool restored, complete;   /* all required kinds were restored; were listed */
	usec_t first_listed;
};

/* ---- the table of kinds ---- */

#define DECODER(name, kind)                                                                        \
	static void *decode_##name(struct json_object *json, struct err *err)                      \
	{                                                                                          \
		return api_decode(kind, json, err);                                                \
	}

DECODER(service, API_SERVICE)
DECODER(slice, API_ENDPOINTSLICE)
DECODER(node, API_NODE)
DECODER(namespace, API_NAMESPACE)
DECODER(pod, API_POD)
DECODER(pool, API_IPADDRESSPOOL)
DECODER(l2adv, API_L2ADVERTISEMENT)
DECODER(bgpadv, API_BGPADVERTISEMENT)
DECODER(peer, API_BGPPEER)
DECODER(bfd, API_BFDPROFILE)
DECODER(community, API_COMMUNITY)
DECODER(secret, API_SECRET)
DECODER(configmap, API_CONFIGMAP)
DECODER(daemonset, API_DAEMONSET)
DECODER(l2status, API_SERVICEL2STATUS)
DECODER(bgpstatus, API_SERVICEBGPSTATUS)
DECODER(state, API_CONFIGURATIONSTATE)
DECODER(session, API_BGPSESSION)
DECODER(metallb, API_METALLB)

/* In order of preference, with fallbacks for older API servers. */
static const struct kube_source sources[API_KIND_COUNT][3] = {
	[API_SERVICE] = {{&kube_services, decode_service, .protobuf = true}},
	[API_ENDPOINTSLICE] = {{&kube_endpointslices, decode_slice, .protobuf = true},
			       {&kube_endpointslices_v1beta1, decode_slice, .protobuf = true},
			       {&kube_endpoints, decode_slice}},
	[API_NODE] = {{&kube_nodes, decode_node, .protobuf = true}},
	[API_NAMESPACE] = {{&kube_namespaces, decode_namespace}},
	[API_POD] = {{&kube_pods, decode_pod}},
	[API_IPADDRESSPOOL] = {{&kube_ipaddresspools, decode_pool}},
	[API_L2ADVERTISEMENT] = {{&kube_l2advertisements, decode_l2adv}},
	[API_BGPADVERTISEMENT] = {{&kube_bgpadvertisements, decode_bgpadv}},
	[API_BGPPEER] = {{&kube_bgppeers, decode_peer}},
	[API_BFDPROFILE] = {{&kube_bfdprofiles, decode_bfd}},
	[API_COMMUNITY] = {{&kube_communities, decode_community}},
	[API_SECRET] = {{&kube_secrets, decode_secret}},
	[API_CONFIGMAP] = {{&kube_configmaps, decode_configmap}},
	[API_DAEMONSET] = {{&kube_daemonsets, decode_daemonset}},
	[API_SERVICEL2STATUS] = {{&kube_servicel2statuses, decode_l2status}},
	[API_SERVICEBGPSTATUS] = {{&kube_servicebgpstatuses, decode_bgpstatus}},
	[API_CONFIGURATIONSTATE] = {{&kube_configurationstates, decode_state}},
	[API_BGPSESSION] = {{&kube_bgpsessions, decode_session}},
	[API_METALLB] = {{&kube_metallbs, decode_metallb}},
};

/* A row without metadata gets a version that changes with its content, not with heartbeats. */
static struct json_object *metadata_of_row(struct json_object *row, struct json_object *status)
{
	struct json_object *metadata = kube_json_get(kube_json_get(row, "object"), "metadata");
	struct json_object *name;
	char version[20];
	uint64_t told;

	if (metadata)
		return json_object_get(metadata);
	name = kube_json_get(kube_json_get(row, "cells"), "Name");
	told = hash_text(HASH_START,
			 json_object_to_json_string_ext(status, JSON_C_TO_STRING_PLAIN));
	snprintf(version, sizeof(version), "%" PRIx64, told);
	metadata = json_object_new_object();
	json_object_object_add(metadata, "name", json_object_get(name));
	json_object_object_add(metadata, "resourceVersion", json_object_new_string(version));
	return metadata;
}

static void entry_add(struct json_object *list, const char *type, const char *key,
		      const char *value)
{
	struct json_object *entry = json_object_new_object();

	json_object_object_add(entry, "type", json_object_new_string(type));
	json_object_object_add(entry, key, json_object_new_string(value));
	json_object_array_add(list, entry);
}

static void address_add(struct json_object *addresses, const char *type, const char *cell)
{
	struct ip ip;

	if (ip_parse(cell, &ip)) /* otherwise "<none>" */
		entry_add(addresses, type, "address", cell);
}

/* Converts a Table row to a Node with metadata, the Ready condition and addresses. */
static struct json_object *node_of_row(struct json_object *row, struct json_object *cells)
{
	struct json_object *node = json_object_new_object(), *status = json_object_new_object();
	struct json_object *addresses = json_object_new_array(), *ready = json_object_new_array();
	const char *state = kube_json_str(cells, "Status"); /* such as "Ready,SchedulingDisabled" */

	if (strcmp(state, "Ready") == 0 || strncmp(state, "Ready,", strlen("Ready,")) == 0)
		entry_add(ready, "Ready", "status", "True");
	address_add(addresses, "InternalIP", kube_json_str(cells, "Internal-IP"));
	address_add(addresses, "ExternalIP", kube_json_str(cells, "External-IP"));
	json_object_object_add(status, "conditions", ready);
	json_object_object_add(status, "addresses", addresses);
	json_object_object_add(node, "status", status);
	json_object_object_add(node, "metadata", metadata_of_row(row, status));
	return node;
}

static struct json_object *node_of_item(struct json_object *item)
{
	struct json_object *cells = kube_json_get(item, "cells");

	return json_object_is_type(cells, json_type_object) ? node_of_row(item, cells)
							    : json_object_get(item);
}

/* A row has only the first address of each type. If those are known, keep the cached list. */
static void addresses_complete(void *user, const void *known)
{
	const struct strs *old = &((const struct node *)known)->addresses;
	struct node *after = user;

	for (size_t i = 0; i < after->addresses.n; i++)
		if (!strs_contains(old, after->addresses.items[i]))
			return;
	after->addresses = strs_copy(after->obj.arena, old);
}

const struct kube_resource *world_resource(enum api_kind kind)
{
	assert(kind < API_KIND_COUNT);
	return sources[kind][0].resource;
}

uint64_t world_version(const struct meta *meta)
{
	return kube_store_version(meta->uid, meta->resource_version);
}

/* A prefilter that avoids parsing most other Services. */
const char *const world_balancer_marks[] = {"LoadBalancer", NULL};

void *world_decode_balancer(struct json_object *json, struct err *err)
{
	const char *type = kube_json_str(kube_json_get(json, "spec"), "type");

	err->msg[0] = '\0';
	return strcmp(type, "LoadBalancer") == 0 ? api_decode(API_SERVICE, json, err) : NULL;
}

/* ---- index by Service ---- */

static char *labelled_service(const struct api_object *obj)
{
	const char *name = labels_get(&obj->meta.labels, WORLD_LABEL_SERVICE);
	const char *ns = labels_get(&obj->meta.labels, WORLD_LABEL_NAMESPACE);

	return name && ns && labels_get(&obj->meta.labels, WORLD_LABEL_NODE) ? kube_key(ns, name)
									     : NULL;
}

char *world_service_of(const struct api_object *obj)
{
	switch (obj->kind) {
	case API_ENDPOINTSLICE:
		return kube_key(obj->meta.namespace,
				((const struct endpointslice *)obj)->service_name);
	case API_SERVICEL2STATUS:
	case API_SERVICEBGPSTATUS:
		return labelled_service(obj);
	default:
		return NULL;
	}
}

struct multimap_list world_of_service(const struct world *w, enum api_kind kind,
				      const char *service)
{
	return multimap_find(&w->kinds[kind].owned, service);
}

/* ---- updates ---- */

void world_changed(struct world *w, enum api_kind kind, const char *key, void *before, void *after)
{
	struct kind *k = &w->kinds[kind];
	struct node *node = after;

	if (w->has_bare_nodes && kind == API_NODE && node && !*node->obj.meta.uid)
		node_labels_set(&w->labels, node, before);
	_cleanup_free_ char *was = before ? world_service_of(before) : NULL;
	_cleanup_free_ char *is = after ? world_service_of(after) : NULL;

	if (was)
		multimap_del(&k->owned, was, before);
	if (is)
		multimap_add(&k->owned, is, after);
	if (w->spec.on_change)
		w->spec.on_change(w->spec.user, kind, key, before, after);
}

void world_put(struct world *w, struct api_object *obj)
{
	struct kind *k = &w->kinds[obj->kind];
	_cleanup_free_ char *key = kube_key(obj->meta.namespace, obj->meta.name);
	void *before = kube_store_put(k->store, 0, key, obj, world_version(&obj->meta));

	world_changed(w, obj->kind, key, before, obj);
	kube_store_free_value(k->store, before);
}

void world_remove(struct world *w, enum api_kind kind, const char *key)
{
	struct kind *k = &w->kinds[kind];
	void *before = kube_store_take(k->store, key);

	if (!before)
		return;
	world_changed(w, kind, key, before, NULL);
	kube_store_free_value(k->store, before);
}

void world_set_listed(struct world *w, enum api_kind kind, usec_t now)
{
	struct kind *k = &w->kinds[kind];

	k->listed = ++k->n_listed >= k->n_wants;
	if (k->listed && w->spec.on_listed)
		w->spec.on_listed(w->spec.user, kind);
	if (w->complete)
		return;
	if (w->first_listed == 0)
		w->first_listed = now;
	for (size_t i = 0; i < API_KIND_COUNT; i++)
		if (w->kinds[i].needed && !w->kinds[i].listed)
			return;
	w->complete = true;
	if (w->spec.on_synced)
		w->spec.on_synced(w->spec.user);
}

void world_set_restored(struct world *w)
{
	w->restored = true;
	if (w->spec.on_synced)
		w->spec.on_synced(w->spec.user);
}

/* ---- labels of no_metadata Nodes ---- */

size_t world_labels_add(struct world *w, const char *key, struct kube_informer_spec *out)
{
	size_t i = node_labels_add(&w->labels, key), of = 0;

	if (i == SIZE_MAX)
		return i;
	while (!w->wants[of].bare)
		of++;
	*out = (struct kube_informer_spec){
		.label_selector = *key ? w->labels.keys[i] : NULL,
		.field_selector = w->selectors[of],
		.store = w->labels.nodes[i],
		.n_sources = 2,
		.sources = {{.resource = &kube_nodes,
			     .decode = decode_node,
			     .as_row = true,
			     .object_of = node_of_item,
			     .any_age = true},
			    {.resource = &kube_nodes,
			     .decode = decode_node,
			     .protobuf = true,
			     .any_age = true}},
	};
	return i;
}

void world_labels_changed(struct world *w, const char *name)
{
	struct kind *k = &w->kinds[API_NODE];
	const struct node *known = kube_store_find(k->store, name);
	struct node *node =
		known && !*known->obj.meta.uid ? node_labels_renew(&w->labels, known) : NULL;
	void *before;

	if (!node)
		return;
	before = kube_store_replace(k->store, name, node);
	world_changed(w, API_NODE, name, before, node);
	kube_store_free_value(k->store, before);
}

/* Refreshes every Node, including Nodes that no longer match a label watch. */
static void labels_renew_all(struct world *w)
{
	const struct kube_store *store = w->kinds[API_NODE].store;
	const char *name;

	for (size_t pos = 0; kube_store_next(store, &pos, &name);)
		world_labels_changed(w, name);
}

void world_labels_listed(struct world *w, size_t i)
{
	w->labels.listed[i] = true;
	labels_renew_all(w);
}

void world_labels_remove(struct world *w, size_t i)
{
	node_labels_remove(&w->labels, i);
	labels_renew_all(w);
}

const char *world_labels_key(const struct world *w, size_t i)
{
	return w->labels.keys[i];
}

bool world_has_labels(const struct world *w, const char *key)
{
	size_t i = node_labels_find(&w->labels, key), all = node_labels_find(&w->labels, "");

	return !w->has_bare_nodes || world_is_stale(w) || (i != SIZE_MAX && w->labels.listed[i]) ||
	       (all != SIZE_MAX && w->labels.listed[all]);
}

/* ---- subscriptions ---- */

static bool has_rows(const struct world_want *want)
{
	return want->brief || want->bare;
}

static void source_add(struct kube_informer_spec *spec, const struct kube_source *source)
{
	assert(spec->n_sources < KUBE_SOURCES_MAX);
	spec->sources[spec->n_sources++] = *source;
}

bool world_informer_spec(const struct world *w, size_t i, enum api_kind *kind,
			 struct kube_informer_spec *out)
{
	const struct world_want *want = &w->spec.wants[i];

	if (i >= w->spec.n_wants)
		return false;
	*kind = want->kind;
	*out = (struct kube_informer_spec){
		.ns = want->ns,
		.label_selector = want->label_selector,
		.field_selector = w->selectors[i],
		.may_lack = want->may_lack,
		.page = want->page,
		.store = w->kinds[want->kind].store,
		.part = want->except != NULL,
	};
	if (has_rows(want))
		source_add(out, &(struct kube_source){
					.resource = &kube_nodes,
					.decode = decode_node,
					.as_row = true,
					.bare = want->bare,
					.object_of = node_of_item,
					.complete = want->bare ? addresses_complete : NULL,
					.any_age = true,
				});
	for (size_t j = 0; j < ARRAY_SIZE(sources[0]) && sources[want->kind][j].resource; j++) {
		struct kube_source s = sources[want->kind][j];

		s.decode = want->decode ? want->decode : s.decode;
		s.marks = want->marks;
		s.field_selector = want->narrow;
		if (want->narrow)
			source_add(out, &s);
		s.field_selector = NULL;
		s.any_age = has_rows(want);
		s.list_only = want->listed;
		source_add(out, &s);
	}
	return true;
}

bool world_want_is_brief(const struct world *w, size_t i)
{
	return has_rows(&w->wants[i]);
}

size_t world_brief_source(bool brief)
{
	return brief ? 0 : 1;
}

size_t world_want_of(const struct world *w, const struct api_object *obj)
{
	for (size_t i = 0; i < w->spec.n_wants; i++) {
		const struct world_want *want = &w->wants[i];

		if (want->kind == obj->kind &&
		    (!want->only || strcmp(want->only, obj->meta.name) == 0) &&
		    (!want->except || strcmp(want->except, obj->meta.name) != 0))
			return i;
	}
	return SIZE_MAX;
}

/* ---- queries ---- */

const struct kube_store *world_store(const struct world *w, enum api_kind kind)
{
	assert(kind < API_KIND_COUNT);
	return w->kinds[kind].store;
}

void *world_find(const struct world *w, enum api_kind kind, const char *ns, const char *name)
{
	return kube_store_find_ns(world_store(w, kind), ns, name);
}

bool world_is_synced(const struct world *w)
{
	return w->complete || w->restored;
}

bool world_is_listed(const struct world *w, enum api_kind kind)
{
	return w->kinds[kind].listed || w->restored;
}

bool world_has_list(const struct world *w, enum api_kind kind)
{
	return w->kinds[kind].listed;
}

bool world_is_stale(const struct world *w)
{
	return w->restored && !w->complete;
}

bool world_is_mixed(const struct world *w, usec_t now)
{
	return world_is_stale(w) && w->first_listed > 0 && now - w->first_listed < MIXED_MAX;
}

static const void *list_of(const struct world *w, enum api_kind kind, struct arena *a, size_t *n)
{
	const struct kube_store *store = world_store(w, kind);
	const void **list = arena_calloc(a, kube_store_count(store), sizeof(*list));
	size_t pos = 0;

	*n = 0;
	for (const void *obj; (obj = kube_store_next(store, &pos, NULL));)
		list[(*n)++] = obj;
	return list;
}

static const char *bgp_extras(const struct world *w)
{
	const struct kube_store *store = world_store(w, API_CONFIGMAP);
	const struct configmap *map;
	size_t pos = 0;

	while ((map = kube_store_next(store, &pos, NULL))) {
		const char *extras = strcmp(map->obj.meta.name, "bgpextras") == 0
					     ? labels_get(&map->data, "extras")
					     : NULL;

		if (extras)
			return extras;
	}
	return "";
}

static const struct secret *password_copy(const struct objects *objs)
{
	return objs->n_secrets > 0 ? objs->secrets[0] : NULL;
}

void world_objects(const struct world *w, struct arena *a, struct objects *out)
{
	*out = (struct objects){.bgp_extras = bgp_extras(w)};
	out->pools = list_of(w, API_IPADDRESSPOOL, a, &out->n_pools);
	out->l2advs = list_of(w, API_L2ADVERTISEMENT, a, &out->n_l2advs);
	out->bgpadvs = list_of(w, API_BGPADVERTISEMENT, a, &out->n_bgpadvs);
	out->peers = list_of(w, API_BGPPEER, a, &out->n_peers);
	out->bfds = list_of(w, API_BFDPROFILE, a, &out->n_bfds);
	out->communities = list_of(w, API_COMMUNITY, a, &out->n_communities);
	out->nodes = list_of(w, API_NODE, a, &out->n_nodes);
	out->namespaces = list_of(w, API_NAMESPACE, a, &out->n_namespaces);
	out->secrets = list_of(w, API_SECRET, a, &out->n_secrets);
	if (w->spec.has_password_copies)
		passwords_unpack(password_copy(out), a, out);
}

bool world_has_password_copies(const struct world *w)
{
	return w->spec.has_password_copies;
}

bool world_awaits_passwords(const struct world *w)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct objects objs = {0};

	if (!w->spec.has_password_copies)
		return false;
	objs.peers = list_of(w, API_BGPPEER, a, &objs.n_peers);
	objs.secrets = list_of(w, API_SECRET, a, &objs.n_secrets);
	return !passwords_are_copied(&objs, password_copy(&objs));
}

/* ---- lifecycle ---- */

static void object_free(void *value)
{
	api_object_free(value);
}

static void want_add(struct world *w, size_t i, const struct world_want *want)
{
	struct kind *k = &w->kinds[want->kind];

	assert(!has_rows(want) || want->kind == API_NODE);
	w->wants[i] = *want;
	if (want->only || want->except)
		w->selectors[i] =
			xasprintf("metadata.name%s%s",
				  want->only ? "=" : "!=", want->only ? want->only : want->except);
	w->has_bare_nodes |= want->bare;
	k->needed = !want->optional;
	k->n_wants++;
}

struct world *world_new(const struct world_spec *spec)
{
	struct world *w = xcalloc(1, sizeof(*w));

	w->spec = *spec;
	for (size_t i = 0; i < API_KIND_COUNT; i++) {
		w->kinds[i].store = kube_store_new(object_free);
		multimap_init(&w->kinds[i].owned);
	}
	assert(spec->n_wants <= API_KIND_COUNT);
	w->spec.wants = w->wants;
	for (size_t i = 0; i < spec->n_wants; i++)
		want_add(w, i, &spec->wants[i]);
	return w;
}

struct world *world_free(struct world *w)
{
	if (!w)
		return NULL;
	node_labels_fini(&w->labels);
	for (size_t i = 0; i < API_KIND_COUNT; i++) {
		multimap_fini(&w->kinds[i].owned);
		kube_store_free(w->kinds[i].store);
		free(w->selectors[i]);
	}
	free(w);
	return NULL;
}
