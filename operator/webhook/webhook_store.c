/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Caches only the data that admission needs; for a Service, its name, labels, IPs and pools.
 * Password Secrets are not watched: any pod can reach this process, so its service account has no
 * permission to read them.
 */
#include "operator/webhook/webhook_store.h"

#include <json-c/json.h>
#include <string.h>

#include "metallb/arena.h"
#include "metallb/cache_watch.h"
#include "metallb/revision.h"
#include "metallb/xalloc.h"
#include "operator/ipam/request.h"

#define SERVICE_IPS_MAX 16 /* per Service; further IPs are ignored */

struct webhook_store {
	struct cache *cache; /* cache of the inputs to config_build() */
	struct cache_watch *watch;
	struct kube_informer *services; /* stores struct admit_service */
	struct arena *lists;            /* backs the arrays in `built` */
	struct admit_snapshot built;
	bool changed, config_changed;
	bool pools_touched; /* see is_touch() */
	void (*on_change)(void *user);
	void *user;
};

/* ---- Services ---- */

static size_t read_ips(struct json_object *o, struct ip ips[SERVICE_IPS_MAX])
{
	struct json_object *balancer = json_at(o, "status", "loadBalancer");
	struct json_object *list = kube_json_get(balancer, "ingress");
	size_t n = 0;

	for (size_t i = 0; i < json_length(list) && n < SERVICE_IPS_MAX; i++)
		if (ip_parse(kube_json_str(json_object_array_get_idx(list, i), "ip"), &ips[n]))
			n++;
	return n;
}

static const char *pack_text(char **at, const char *text)
{
	char *copy = *at;

	*at = stpcpy(copy, text) + 1;
	return copy;
}

/*
 * Copies what admission needs into a single block of memory. Returns NULL if the IPs are another
 * load balancer's.
 */
static struct admit_service *pack_service(const struct service *svc, const struct ip *ips, size_t n)
{
	const struct meta *meta = &svc->obj.meta;
	const struct labels *from = &meta->labels;
	const char *requested = request_annotation(svc, ANNOTATION_POOL);
	const char *allocated = request_annotation(svc, ANNOTATION_FROM_POOL);
	size_t size = n * sizeof(*ips) + strlen(meta->namespace) + strlen(meta->name) +
		      strlen(requested) + strlen(allocated) + 4;

	if (!*allocated)
		return NULL;
	for (size_t i = 0; i < from->n; i++)
		size += sizeof(struct kv) + strlen(from->items[i].key) +
			strlen(from->items[i].value) + 2;
	struct admit_service *s = xmalloc(sizeof(*s) + size);
	struct kv *labels = (void *)(s + 1);
	struct ip *copies = memcpy(labels + from->n, ips, n * sizeof(*ips));
	char *text = (char *)(copies + n);

	*s = (struct admit_service){.ips = copies, .n_ips = n, .labels = {labels, from->n}};
	s->namespace = pack_text(&text, meta->namespace);
	s->name = pack_text(&text, meta->name);
	s->requested_pool = pack_text(&text, requested);
	s->allocated_from = pack_text(&text, allocated);
	for (size_t i = 0; i < from->n; i++) {
		labels[i].key = pack_text(&text, from->items[i].key);
		labels[i].value = pack_text(&text, from->items[i].value);
	}
	return s;
}

static void *decode_service(struct json_object *o, struct err *err)
{
	struct ip ips[SERVICE_IPS_MAX];
	size_t n = read_ips(o, ips);

	err->msg[0] = '\0';
	if (n == 0)
		return NULL; /* Services without a load balancer IP are not cached. */
	struct api_object *obj = api_decode(API_SERVICE, o, err);
	struct admit_service *s = obj ? pack_service((const void *)obj, ips, n) : NULL;

	api_object_free(obj);
	return s;
}

/* ---- lifecycle ---- */

/*
 * Reports whether a pool has changed at most in its status, annotations and Helm revision. The
 * review of a pool then needs no rebuild, which would make a Helm upgrade take quadratic time.
 * Other reviews do, because the findings point to the objects.
 */
static bool is_touch(const struct api_object *before, const struct api_object *after)
{
	if (!before || !after || after->kind != API_IPADDRESSPOOL ||
	    before->meta.labels.n != after->meta.labels.n)
		return false;
	for (size_t i = 0; i < after->meta.labels.n; i++) {
		const struct kv *a = &before->meta.labels.items[i],
				*b = &after->meta.labels.items[i];

		if (strcmp(a->key, b->key) != 0 ||
		    (strcmp(a->value, b->value) != 0 && strcmp(a->key, LABEL_REVISION) != 0))
			return false;
	}
	return before->meta.generation == after->meta.generation &&
	       strcmp(before->meta.uid, after->meta.uid) == 0;
}

static void on_object(void *user, enum api_kind kind, const char *key, void *before, void *after)
{
	struct webhook_store *s = user;

	(void)key;
	s->changed = true;
	if (kind == API_CONFIGURATIONSTATE)
		return;
	if (is_touch(before, after))
		s->pools_touched = true;
	else
		s->config_changed = true;
	if (kind != API_NODE && kind != API_NAMESPACE) /* only kinds that this webhook admits */
		s->on_change(s->user);
}

static void on_service(void *user)
{
	struct webhook_store *s = user;

	s->changed = true;
}

struct webhook_store *webhook_store_new(struct kube_client *client, const char *ns,
					void (*on_changed)(void *user), void *user)
{
	struct webhook_store *s = xcalloc(1, sizeof(*s));
	const struct cache_subscription kinds[] = {
		{.kind = API_IPADDRESSPOOL, .ns = ns},
		{.kind = API_L2ADVERTISEMENT, .ns = ns},
		{.kind = API_BGPADVERTISEMENT, .ns = ns},
		{.kind = API_BGPPEER, .ns = ns},
		{.kind = API_BFDPROFILE, .ns = ns},
		{.kind = API_COMMUNITY, .ns = ns},
		{.kind = API_NODE, .as_table = true},
		{.kind = API_NAMESPACE},
		{.kind = API_CONFIGURATIONSTATE, .ns = ns, .optional = true},
	};
	struct cache_spec cache = {
		.subscriptions = kinds,
		.n_subscriptions = ARRAY_SIZE(kinds),
		.on_change = on_object,
		.user = s,
	};
	static const char *const prefilter[] = {"\"ingress\"", NULL};
	struct kube_informer_spec services = {
		.sources = {{&kube_services, decode_service, .protobuf = true,
			     .prefilter = prefilter}},
		.n_sources = 1,
		.free_value = free,
		.on_any = on_service,
		.user = s,
	};

	s->on_change = on_changed;
	s->user = user;
	s->changed = s->config_changed = true;
	s->cache = cache_new(&cache);
	s->watch = cache_watch_new(client, s->cache);
	s->services = kube_informer_new(client, &services);
	return s;
}

struct webhook_store *webhook_store_free(struct webhook_store *s)
{
	if (!s)
		return NULL;
	kube_informer_free(s->services);
	cache_watch_free(s->watch);
	admit_snapshot_fini(&s->built);
	cache_free(s->cache);
	arena_free(s->lists);
	free(s);
	return NULL;
}

bool webhook_store_is_synced(const struct webhook_store *s)
{
	return cache_is_synced(s->cache) && kube_informer_is_synced(s->services);
}

usec_t webhook_store_watching_since(const struct webhook_store *s)
{
	static const enum api_kind kinds[] = {API_IPADDRESSPOOL,    API_L2ADVERTISEMENT,
					      API_BGPADVERTISEMENT, API_BGPPEER,
					      API_BFDPROFILE,       API_COMMUNITY};

	return cache_watch_watching_since(s->watch, kinds, ARRAY_SIZE(kinds));
}

void webhook_store_retry_soon(struct webhook_store *s)
{
	cache_watch_retry_soon(s->watch);
}

static void list_all(struct webhook_store *s)
{
	arena_free(s->lists);
	s->lists = arena_new();
	cache_config_objects(s->cache, s->lists, &s->built.objs);
	s->built.states =
		cache_list(s->cache, API_CONFIGURATIONSTATE, s->lists, &s->built.n_states);
	s->built.services =
		kube_store_list(kube_informer_store(s->services), s->lists, &s->built.n_services);
}

void webhook_store_snapshot(struct webhook_store *s, enum api_kind kind, struct admit_snapshot *out)
{
	if (s->changed)
		list_all(s);
	s->built.ns = out->ns;
	s->built.backend = out->backend;
	s->built.frrk8s_namespace_known = out->frrk8s_namespace_known;
	s->built.ignores_metallb = out->ignores_metallb;
	if (s->config_changed || (s->pools_touched && kind != API_IPADDRESSPOOL)) {
		s->pools_touched = false;
		admit_snapshot_fini(&s->built);
		admit_snapshot_build(&s->built);
	}
	s->changed = s->config_changed = false;
	*out = s->built;
}

void webhook_store_invalidate(struct webhook_store *s)
{
	s->config_changed = true;
}
