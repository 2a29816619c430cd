/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The cluster cache: one store per kind, an index by Service, and the sync state.
 */
#include "metallb/cache.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/kube/cache/node_labels.h"
#include "lib/kube/cache/store.h"
#include "metallb/hash.h"
#include "metallb/json.h"
#include "metallb/passwords.h"
#include "metallb/xalloc.h"

struct kind {
	struct kube_store *store;
	struct multimap by_service; /* objects indexed by Service key */
	bool required, listed;
	unsigned n_subscriptions, n_listed;
};

struct cache {
	struct cache_spec spec;
	struct cache_subscription subscriptions[API_KIND_COUNT];
	char *selectors[API_KIND_COUNT]; /* field selectors for `only` and `except` */
	struct kind kinds[API_KIND_COUNT];
	bool needs_label_watches;
	struct node_labels labels; /* labels for no_metadata Nodes */
	bool complete;             /* All required kinds have been listed. */
};

/* ---- the table of kinds ---- */

#define DECODER(name, kind)                                                                        \
	static void *decode_##name(struct json_object *json, struct err *err)                      \
	{                                                                                          \
		return api_decode_stored(kind, json, err);                                         \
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

/* The API resources for each kind, in order of preference, with fallbacks for older API servers. */
static const struct kube_source sources[API_KIND_COUNT][3] = {
	[API_SERVICE] = {{&kube_services, decode_service, .protobuf = true}},
	[API_ENDPOINTSLICE] = {{&kube_endpointslices, decode_slice, .protobuf = true},
			       {&kube_endpointslices_v1beta1, decode_slice, .protobuf = true}},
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

/*
 * Returns the metadata of a Node's Table row. For a row without metadata, derives a resourceVersion
 * from the row's content, so that kubelet heartbeats do not count as changes.
 */
static struct json_object *metadata_of_row(struct json_object *row, struct json_object *status)
{
	struct json_object *metadata = json_at(row, "object", "metadata");
	struct json_object *name;
	char version[20];
	uint64_t hash;

	if (metadata)
		return json_object_get(metadata);
	name = json_at(row, "cells", "Name");
	hash = hash_text(HASH_START,
			 json_object_to_json_string_ext(status, JSON_C_TO_STRING_PLAIN));
	snprintf(version, sizeof(version), "%" PRIx64, hash);
	return json_new("{'name':%p, 'resourceVersion':%s}", json_object_get(name), version);
}

static void address_add(struct json_object *addresses, const char *type, const char *cell)
{
	struct ip ip;

	if (ip_parse(cell, &ip)) /* The cell is "<none>" if there is no address. */
		json_append(addresses, "{'type':%s, 'address':%s}", type, cell);
}

/* Converts a Table row to a Node with metadata, the Ready condition and addresses. */
static struct json_object *node_of_row(struct json_object *row, struct json_object *cells)
{
	struct json_object *status = json_new("{'conditions':[], 'addresses':[]}");
	struct json_object *addresses = kube_json_get(status, "addresses");
	const char *state = kube_json_str(cells, "Status"); /* such as "Ready,SchedulingDisabled" */

	if (strcmp(state, "Ready") == 0 || strncmp(state, "Ready,", strlen("Ready,")) == 0)
		json_set(status, "{'conditions':[{'type':'Ready', 'status':'True'}]}");
	address_add(addresses, "InternalIP", kube_json_str(cells, "Internal-IP"));
	address_add(addresses, "ExternalIP", kube_json_str(cells, "External-IP"));
	return json_new("{'status':%p, 'metadata':%p}", status, metadata_of_row(row, status));
}

static struct json_object *node_of_item(struct json_object *item)
{
	struct json_object *cells = kube_json_get(item, "cells");

	return json_object_is_type(cells, json_type_object) ? node_of_row(item, cells)
							    : json_object_get(item);
}

/*
 * Preserves a Node's cached addresses when it is updated from a Table row, which has only the first
 * address of each type. The cached list is kept if it has the row's address types and addresses.
 */
static void merge_addresses(void *user, const void *known)
{
	const struct node *old = known;
	struct node *after = user;

	if (old->has_internal_ip != after->has_internal_ip ||
	    old->has_external_ip != after->has_external_ip)
		return;
	for (size_t i = 0; i < after->addresses.n; i++)
		if (!strs_contains(&old->addresses, after->addresses.items[i]))
			return;
	after->addresses = strs_copy(after->obj.arena, &old->addresses);
}

const struct kube_resource *cache_resource(enum api_kind kind)
{
	assert(kind < API_KIND_COUNT);
	return sources[kind][0].resource;
}

uint64_t cache_object_version(const struct meta *meta)
{
	return kube_store_version(meta->uid, meta->resource_version);
}

/* Skips parsing the Services whose JSON does not contain the text "LoadBalancer". */
const char *const cache_load_balancer_prefilter[] = {"LoadBalancer", NULL};

void *cache_decode_load_balancer(struct json_object *json, struct err *err)
{
	const char *type = json_str_at(json, "spec", "type");

	err->msg[0] = '\0';
	return strcmp(type, "LoadBalancer") == 0 ? api_decode(API_SERVICE, json, err) : NULL;
}

/* ---- index by Service ---- */

static char *service_from_labels(const struct api_object *obj)
{
	const char *name = labels_get(&obj->meta.labels, CACHE_LABEL_SERVICE);
	const char *ns = labels_get(&obj->meta.labels, CACHE_LABEL_NAMESPACE);

	return name && ns && labels_get(&obj->meta.labels, CACHE_LABEL_NODE) ? kube_key(ns, name)
									     : NULL;
}

char *cache_service_key(const struct api_object *obj)
{
	switch (obj->kind) {
	case API_ENDPOINTSLICE:
		return kube_key(obj->meta.namespace,
				((const struct endpointslice *)obj)->service_name);
	case API_SERVICEL2STATUS:
	case API_SERVICEBGPSTATUS:
		return service_from_labels(obj);
	default:
		return NULL;
	}
}

struct multimap_list cache_find_by_service(const struct cache *c, enum api_kind kind,
					   const char *service)
{
	return multimap_find(&c->kinds[kind].by_service, service);
}

/* ---- updates ---- */

void cache_changed(struct cache *c, enum api_kind kind, const char *key, void *before, void *after)
{
	struct kind *k = &c->kinds[kind];
	struct node *node = after;

	if (c->needs_label_watches && kind == API_NODE && node && !*node->obj.meta.uid)
		node_labels_set(&c->labels, node, before);
	_cleanup_free_ char *old_service = before ? cache_service_key(before) : NULL;
	_cleanup_free_ char *new_service = after ? cache_service_key(after) : NULL;

	if (old_service)
		multimap_del(&k->by_service, old_service, before);
	if (new_service)
		multimap_add(&k->by_service, new_service, after);
	if (c->spec.on_change)
		c->spec.on_change(c->spec.user, kind, key, before, after);
}

void cache_set_listed(struct cache *c, enum api_kind kind)
{
	struct kind *k = &c->kinds[kind];

	k->listed = ++k->n_listed >= k->n_subscriptions;
	if (k->listed && c->spec.on_listed)
		c->spec.on_listed(c->spec.user, kind);
	if (c->complete)
		return;
	for (size_t i = 0; i < API_KIND_COUNT; i++)
		if (c->kinds[i].required && !c->kinds[i].listed)
			return;
	c->complete = true;
	if (c->spec.on_synced)
		c->spec.on_synced(c->spec.user);
}

/* ---- labels of Nodes that are watched without metadata ---- */

size_t cache_labels_add(struct cache *c, const char *key, struct kube_informer_spec *out)
{
	size_t i = node_labels_add(&c->labels, key), sub = 0;

	if (i == SIZE_MAX)
		return i;
	while (!c->subscriptions[sub].no_metadata)
		sub++;
	*out = (struct kube_informer_spec){
		.label_selector = *key ? c->labels.keys[i] : NULL,
		.field_selector = c->selectors[sub],
		.store = c->labels.nodes[i],
		.n_sources = 2,
		.sources = {{.resource = &kube_nodes,
			     .decode = decode_node,
			     .as_table = true,
			     .to_object = node_of_item,
			     .allow_stale = true},
			    {.resource = &kube_nodes,
			     .decode = decode_node,
			     .protobuf = true,
			     .allow_stale = true}},
	};
	return i;
}

void cache_labels_changed(struct cache *c, const char *name)
{
	struct kind *k = &c->kinds[API_NODE];
	const struct node *known = kube_store_find(k->store, name);
	struct node *node =
		known && !*known->obj.meta.uid ? node_labels_refresh(&c->labels, known) : NULL;
	void *before;

	if (!node)
		return;
	before = kube_store_replace(k->store, name, node);
	cache_changed(c, API_NODE, name, before, node);
	kube_store_free_value(k->store, before);
}

/* Refreshes every Node, including Nodes that no longer match a label watch. */
static void labels_refresh_all(struct cache *c)
{
	const struct kube_store *store = c->kinds[API_NODE].store;
	const char *name;

	for (size_t pos = 0; kube_store_next(store, &pos, &name);)
		cache_labels_changed(c, name);
}

void cache_labels_listed(struct cache *c, size_t i)
{
	c->labels.listed[i] = true;
	labels_refresh_all(c);
	if (c->spec.on_listed)
		c->spec.on_listed(c->spec.user, API_NODE);
}

void cache_labels_remove(struct cache *c, size_t i)
{
	node_labels_remove(&c->labels, i);
	labels_refresh_all(c);
}

const char *cache_labels_key(const struct cache *c, size_t i)
{
	return c->labels.keys[i];
}

bool cache_has_labels(const struct cache *c, const char *key)
{
	size_t i = node_labels_find(&c->labels, key), all = node_labels_find(&c->labels, "");

	return !c->needs_label_watches || (i != SIZE_MAX && c->labels.listed[i]) ||
	       (all != SIZE_MAX && c->labels.listed[all]);
}

/* ---- subscriptions ---- */

static bool uses_table(const struct cache_subscription *sub)
{
	return sub->as_table || sub->no_metadata;
}

static void source_add(struct kube_informer_spec *spec, const struct kube_source *source)
{
	assert(spec->n_sources < KUBE_SOURCES_MAX);
	spec->sources[spec->n_sources++] = *source;
}

static void forget_generation(void *before)
{
	((struct api_object *)before)->meta.generation = 0;
}

bool cache_informer_spec(const struct cache *c, size_t i, enum api_kind *kind,
			 struct kube_informer_spec *out)
{
	const struct cache_subscription *sub = &c->spec.subscriptions[i];

	if (i >= c->spec.n_subscriptions)
		return false;
	*kind = sub->kind;
	*out = (struct kube_informer_spec){
		.ns = sub->ns,
		.label_selector = sub->label_selector,
		.field_selector = c->selectors[i],
		.page_size = sub->page_size,
		.forget_generation = forget_generation,
		.store = c->kinds[sub->kind].store,
		.partition = sub->except != NULL,
	};
	if (uses_table(sub))
		source_add(out, &(struct kube_source){
					.resource = &kube_nodes,
					.decode = decode_node,
					.as_table = true,
					.no_metadata = sub->no_metadata,
					.to_object = node_of_item,
					.merge_cached = sub->no_metadata ? merge_addresses : NULL,
					.allow_stale = true,
				});
	for (size_t j = 0; j < ARRAY_SIZE(sources[0]) && sources[sub->kind][j].resource; j++) {
		struct kube_source s = sources[sub->kind][j];

		s.decode = sub->decode ? sub->decode : s.decode;
		s.prefilter = sub->prefilter;
		s.field_selector = sub->field_selector;
		if (sub->field_selector)
			source_add(out, &s);
		s.field_selector = NULL;
		s.allow_stale = uses_table(sub);
		s.list_only = sub->full_lists;
		source_add(out, &s);
	}
	return true;
}

bool cache_subscription_may_be_forbidden(const struct cache *c, size_t i)
{
	return c->spec.subscriptions[i].empty_if_forbidden;
}

bool cache_subscription_is_optional(const struct cache *c, size_t i)
{
	return c->spec.subscriptions[i].optional;
}

bool cache_subscription_is_table(const struct cache *c, size_t i)
{
	return uses_table(&c->subscriptions[i]);
}

size_t cache_source_index(bool as_table)
{
	return as_table ? 0 : 1;
}

/* ---- queries ---- */

const struct kube_store *cache_store(const struct cache *c, enum api_kind kind)
{
	assert(kind < API_KIND_COUNT);
	return c->kinds[kind].store;
}

void *cache_find(const struct cache *c, enum api_kind kind, const char *ns, const char *name)
{
	return kube_store_find_ns(cache_store(c, kind), ns, name);
}

bool cache_is_synced(const struct cache *c)
{
	return c->complete;
}

bool cache_is_listed(const struct cache *c, enum api_kind kind)
{
	return c->kinds[kind].listed;
}

const void *cache_list(const struct cache *c, enum api_kind kind, struct arena *a, size_t *n)
{
	return kube_store_list(cache_store(c, kind), a, n);
}

static const char *bgp_extras(const struct cache *c)
{
	const struct kube_store *store = cache_store(c, API_CONFIGMAP);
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

void cache_config_objects(const struct cache *c, struct arena *a, struct objects *out)
{
	*out = (struct objects){.bgp_extras = bgp_extras(c)};
	out->pools = cache_list(c, API_IPADDRESSPOOL, a, &out->n_pools);
	out->l2advs = cache_list(c, API_L2ADVERTISEMENT, a, &out->n_l2advs);
	out->bgpadvs = cache_list(c, API_BGPADVERTISEMENT, a, &out->n_bgpadvs);
	out->peers = cache_list(c, API_BGPPEER, a, &out->n_peers);
	out->bfds = cache_list(c, API_BFDPROFILE, a, &out->n_bfds);
	out->communities = cache_list(c, API_COMMUNITY, a, &out->n_communities);
	out->nodes = cache_list(c, API_NODE, a, &out->n_nodes);
	out->namespaces = cache_list(c, API_NAMESPACE, a, &out->n_namespaces);
	out->secrets = cache_list(c, API_SECRET, a, &out->n_secrets);
	if (c->spec.has_password_copies)
		passwords_unpack(password_copy(out), a, out);
}

bool cache_awaits_passwords(const struct cache *c)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct objects objs = {0};

	if (!c->spec.has_password_copies)
		return false;
	objs.peers = cache_list(c, API_BGPPEER, a, &objs.n_peers);
	objs.secrets = cache_list(c, API_SECRET, a, &objs.n_secrets);
	return !passwords_are_copied(&objs, password_copy(&objs));
}

/* ---- lifecycle ---- */

static void subscription_add(struct cache *c, size_t i, const struct cache_subscription *sub)
{
	struct kind *k = &c->kinds[sub->kind];

	assert(!uses_table(sub) || sub->kind == API_NODE);
	c->subscriptions[i] = *sub;
	if (sub->only || sub->except)
		c->selectors[i] =
			xasprintf("metadata.name%s%s",
				  sub->only ? "=" : "!=", sub->only ? sub->only : sub->except);
	c->needs_label_watches |= sub->no_metadata;
	k->required = !sub->optional;
	k->n_subscriptions++;
}

struct cache *cache_new(const struct cache_spec *spec)
{
	struct cache *c = xcalloc(1, sizeof(*c));

	c->spec = *spec;
	for (size_t i = 0; i < API_KIND_COUNT; i++)
		c->kinds[i].store = kube_store_new(kube_free_object);
	assert(spec->n_subscriptions <= API_KIND_COUNT);
	c->spec.subscriptions = c->subscriptions;
	for (size_t i = 0; i < spec->n_subscriptions; i++)
		subscription_add(c, i, &spec->subscriptions[i]);
	return c;
}

struct cache *cache_free(struct cache *c)
{
	if (!c)
		return NULL;
	node_labels_fini(&c->labels);
	for (size_t i = 0; i < API_KIND_COUNT; i++) {
		multimap_fini(&c->kinds[i].by_service);
		kube_store_free(c->kinds[i].store);
		free(c->selectors[i]);
	}
	free(c);
	return NULL;
}
