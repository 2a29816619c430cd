/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The API server: versioned objects, requests, and watches with a latency per kind and node.
 */
#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "metallb/kube_client.h"
#include "metallb/xalloc.h"
#include "tests/sim/system.h"
#include "tests/unit/support/cache_fill.h"
#include "tests/unit/support/json_patch.h"

#define TIMEOUT (5 * S) /* A request that does not reach the API server fails after this time. */

/* A writer's request and its response. */
struct call {
	char *key;
	enum write_verb verb;
	enum api_kind kind;
	char *ns, *name;
	struct json_object *body;
	unsigned writer, term;
	struct kube_result result;
};

static char *id_of(enum api_kind kind, const char *key)
{
	return xasprintf("%s %s", api_kind_info(kind)->kind, key);
}

struct json_object *api_get(const struct sim *s, enum api_kind kind, const char *key)
{
	_cleanup_free_ char *id = id_of(kind, key);

	return table_find(&s->objects, id);
}

/* ---- watches ---- */

/*
 * Returns the object cache of the host's process, or NULL if the host runs neither a speaker nor
 * the leading operator.
 */
static struct cache *cache_of(const struct host *n)
{
	return n->speaker ? n->speaker->cache : n->op ? operator_cache(n->op) : NULL;
}

/*
 * Strips a Node down to the data that a speaker gets for other Nodes in the API server's Table
 * format: no metadata, and only the Ready condition.
 */
static void reduce_to_row(const struct host *n, const struct event *e, struct api_object *obj)
{
	if (e->kind != API_NODE || !n->speaker || n->speaker->full_nodes ||
	    strcmp(obj->meta.name, n->name) == 0)
		return;
	obj->meta.uid = "";
	obj->meta.labels = (struct labels){0};
	((struct node *)(void *)obj)->network_unavailable = false;
}

/* Evaluates a label selector of the form "key=value" or "!key". NULL selects everything. */
static bool labels_match(const char *selector, struct json_object *json)
{
	if (!selector)
		return true;
	struct json_object *labels = kube_json_get(kube_json_get(json, "metadata"), "labels");
	const char *equals = strchr(selector, '=');

	if (selector[0] == '!')
		return !kube_json_get(labels, selector + 1);
	assert(equals && !strchr(selector, ','));
	_cleanup_free_ char *key = xasprintf("%.*s", (int)(equals - selector), selector);

	return strcmp(kube_json_str(labels, key), equals + 1) == 0;
}

/*
 * Decodes the object as the cache's informer would, or returns NULL if the cache does not keep it.
 * Field selectors are not evaluated.
 */
static struct api_object *watched_decode(const struct cache *cache, enum api_kind kind,
					 struct json_object *json, struct err *err)
{
	struct kube_informer_spec spec;
	enum api_kind subscribed;

	for (size_t i = 0; cache_informer_spec(cache, i, &subscribed, &spec); i++)
		if (subscribed == kind &&
		    (!spec.ns || strcmp(spec.ns, kube_meta_str(json, "namespace")) == 0) &&
		    labels_match(spec.label_selector, json))
			return spec.sources[0].decode(json, err);
	return NULL;
}

bool api_is_watched(const struct cache *cache, enum api_kind kind, struct json_object *json)
{
	struct api_object *obj = watched_decode(cache, kind, json, &(struct err){0});
	bool watched = obj != NULL;

	api_object_free(obj);
	return watched;
}

static void change_apply(struct sim *s, struct cache *cache, const struct event *e)
{
	struct err err = {0};
	struct api_object *obj = e->json ? watched_decode(cache, e->kind, e->json, &err) : NULL;

	if (obj) {
		reduce_to_row(&s->nodes[e->to], e, obj);
		cache_put(cache, obj);
	} else if (err.msg[0]) {
		sim_log(s, "node%u failed to decode %s: %s", e->to, e->key, err.msg);
	} else {
		cache_remove(cache, e->kind, e->key);
	}
}

static void canary_list_arrives(struct sim *s, struct event *e)
{
	cache_set_listed(s->nodes[e->to].speaker->canary_cache, API_SERVICE);
}

static void change_arrives(struct sim *s, struct event *e)
{
	const struct host *n = &s->nodes[e->to];

	if (e->term != n->term || e->id != n->watch)
		return;
	if (e->key)
		change_apply(s, cache_of(n), e);
	else
		cache_set_listed(cache_of(n), e->kind);
	if (!n->speaker || e->kind != API_SERVICE)
		return;
	/* The canary's Service has its own list, which can complete after all the others. */
	if (e->key)
		change_apply(s, n->speaker->canary_cache, e);
	else
		packet_add(s, e->to, e->to, watch_delay(s) - s->api_latency, canary_list_arrives);
}

usec_t watch_delay(struct sim *s)
{
	return s->api_latency + rand_between(s, MS, rand_below(s, 20) ? 30 * MS : WATCH_DELAY_MAX);
}

/* Watch events are ordered within a kind, but not across kinds. */
static struct event *change_send(struct sim *s, unsigned i, enum api_kind kind, const char *key,
				 struct json_object *json)
{
	struct host *n = &s->nodes[i];
	usec_t delay = watch_delay(s);
	usec_t at =
		s->now + delay > n->last_event_at[kind] ? s->now + delay : n->last_event_at[kind];
	struct event *e = event_add(s, at, change_arrives);

	n->last_event_at[kind] = at;
	e->to = i;
	e->incarnation = n->incarnation;
	e->term = n->term;
	e->id = n->watch;
	e->kind = kind;
	e->key = key ? xstrdup(key) : NULL;
	e->json = json_object_get(json);
	return e;
}

static void notify_watchers(struct sim *s, enum api_kind kind, const char *key,
			    struct json_object *json)
{
	for (unsigned i = 0; i < HOSTS; i++)
		if (cache_of(&s->nodes[i]) && !s->nodes[i].api_unreachable && !s->nodes[i].off)
			change_send(s, i, kind, key, json);
	for (unsigned i = 0; kind == API_NODE && i < s->n; i++)
		label_watches_notify(s, i);
	if (kind == API_SERVICE || kind == API_ENDPOINTSLICE)
		proxies_notify(s);
}

static void kind_list(struct sim *s, unsigned i, enum api_kind k)
{
	const char *kind = api_kind_info(k)->kind;

	table_for_each (&s->objects, e) {
		const char *key = strchr(e->key, ' ') + 1;

		if ((size_t)(key - e->key - 1) == strlen(kind) &&
		    strncmp(e->key, kind, strlen(kind)) == 0)
			change_send(s, i, k, key, e->value);
	}
	change_send(s, i, k, NULL, NULL);
	if (k == API_NODE && s->nodes[i].speaker)
		change_send(s, i, k, NULL, NULL); /* The speaker lists its own Node separately. */
}

void api_list(struct sim *s, unsigned i)
{
	for (int k = 0; k < API_KIND_COUNT; k++)
		kind_list(s, i, (enum api_kind)k);
}

void api_relist_nodes(struct sim *s, unsigned i)
{
	if (!s->nodes[i].api_unreachable)
		kind_list(s, i, API_NODE);
}

/* Sends a deletion for each cached object that no longer exists. */
static void deletions_send(struct sim *s, unsigned i, const struct cache *cache)
{
	for (int k = 0; k < API_KIND_COUNT; k++) {
		const struct kube_store *store = cache_store(cache, (enum api_kind)k);
		const char *key;

		for (size_t pos = 0; kube_store_next(store, &pos, &key);)
			if (!api_get(s, (enum api_kind)k, key))
				change_send(s, i, (enum api_kind)k, key, NULL);
	}
}

/* Discards undelivered watch events and resyncs the cache. */
void api_relist(struct sim *s, unsigned i)
{
	struct host *n = &s->nodes[i];

	n->watch++;
	label_watches_notify(s, i);
	if (!cache_of(n))
		return;
	deletions_send(s, i, cache_of(n));
	if (n->speaker)
		deletions_send(s, i, n->speaker->canary_cache);
	api_list(s, i);
}

void api_set_unreachable(struct sim *s, unsigned i, bool cut)
{
	if (s->nodes[i].api_unreachable == cut)
		return;
	s->nodes[i].api_unreachable = cut;
	sim_log(s, "node%u: the API server is %s", i, cut ? "unreachable" : "reachable");
	if (cut) {
		s->nodes[i].api_lost_at = s->now;
		return;
	}
	s->nodes[i].api_restored_at = s->now;
	api_relist(s, i);
}

/* ---- objects ---- */

static char *key_of(struct json_object *json)
{
	return kube_key(kube_meta_str(json, "namespace"), kube_meta_str(json, "name"));
}

static int64_t generation(struct json_object *o)
{
	return json_object_get_int64(kube_json_get(kube_json_get(o, "metadata"), "generation"));
}

/* Only spec changes increment the generation. */
static int64_t next_generation(struct json_object *old, struct json_object *now)
{
	return generation(old) +
	       !json_object_equal(kube_json_get(old, "spec"), kube_json_get(now, "spec"));
}

void api_put(struct sim *s, enum api_kind kind, struct json_object *json)
{
	_cleanup_free_ char *key = key_of(json), *id = id_of(kind, key);
	struct json_object *meta = kube_json_get(json, "metadata");
	struct json_object *old = table_find(&s->objects, id);
	char text[16];

	if (kind != API_SECRET) /* A Secret has neither a spec nor a generation. */
		json_object_object_add(meta, "generation",
				       json_object_new_int64(old ? next_generation(old, json) : 1));
	if (s->on_object_change)
		s->on_object_change(s, kind, old, json);

	snprintf(text, sizeof(text), "%u", ++s->version);
	json_object_object_add(meta, "resourceVersion", json_object_new_string(text));
	if (!kube_json_get(meta, "uid"))
		json_object_object_add(meta, "uid", json_object_new_string(text));
	json_object_put(table_set(&s->objects, id, json));
	notify_watchers(s, kind, key, json);
}

/* Parses JSON written with single quotes. */
static struct json_object *parse(struct sim *s, const char *fmt, va_list ap)
{
	struct buf text = {0};

	buf_vprintf(&text, fmt, ap);
	for (size_t i = 0; i < text.len; i++)
		if (text.data[i] == '\'')
			text.data[i] = '"';
	struct json_object *json = json_tokener_parse(buf_str(&text));

	if (!json)
		fail(s, "not JSON: %s", buf_str(&text));
	buf_fini(&text);
	return json;
}

void api_putf(struct sim *s, enum api_kind kind, const char *fmt, ...)
{
	struct json_object *json;
	va_list ap;

	va_start(ap, fmt);
	json = parse(s, fmt, ap);
	va_end(ap);
	api_put(s, kind, json);
}

void api_del(struct sim *s, enum api_kind kind, const char *key)
{
	_cleanup_free_ char *id = id_of(kind, key);
	struct json_object *old = table_del(&s->objects, id);

	if (!old)
		return;
	if (s->on_object_change)
		s->on_object_change(s, kind, old, NULL);
	json_object_put(old);
	s->version++;
	notify_watchers(s, kind, key, NULL);
}

/*
 * Applies `patch` to `to` as a JSON merge patch (RFC 7386). The caller keeps ownership of both
 * arguments.
 */
static void merge(struct json_object *to, struct json_object *patch)
{
	json_object_object_foreach(patch, name, value)
	{
		struct json_object *old = kube_json_get(to, name), *copy = NULL;

		if (json_object_is_type(value, json_type_object)) {
			if (!json_object_is_type(old, json_type_object)) {
				old = json_object_new_object();
				json_object_object_add(to, name, old);
			}
			merge(old, value);
		} else if (value) {
			json_object_deep_copy(value, &copy, NULL);
			json_object_object_add(to, name, copy);
		} else {
			json_object_object_del(to, name);
		}
	}
}

static void put_merged(struct sim *s, enum api_kind kind, struct json_object *old,
		       struct json_object *patch)
{
	struct json_object *copy = NULL;

	json_object_deep_copy(old, &copy, NULL);
	merge(copy, patch);
	api_put(s, kind, copy);
}

void api_mergef(struct sim *s, enum api_kind kind, const char *key, const char *fmt, ...)
{
	struct json_object *patch;
	va_list ap;

	va_start(ap, fmt);
	patch = parse(s, fmt, ap);
	va_end(ap);
	put_merged(s, kind, api_get(s, kind, key), patch);
	json_object_put(patch);
}

/* ---- etcd ---- */

/* Stored objects are immutable, so the backup can share them. */
void api_backup(struct sim *s, struct backup *b)
{
	table_init(&b->objects);
	table_for_each (&s->objects, e)
		table_set(&b->objects, e->key, json_object_get(e->value));
	b->lease = json_object_get(s->lease);
	b->version = s->version;
}

void backup_fini(struct backup *b)
{
	table_for_each (&b->objects, e)
		json_object_put(e->value);
	table_fini(&b->objects);
	json_object_put(b->lease);
	*b = (struct backup){0};
}

void api_restore(struct sim *s, struct backup *b, bool bump_revision)
{
	struct backup now = {s->objects, s->lease};

	if (!bump_revision)
		s->version = b->version;
	s->objects = b->objects;
	s->lease = b->lease;
	*b = (struct backup){0};
	backup_fini(&now);
	proxies_notify(s);
	for (unsigned i = 0; i < HOSTS; i++)
		if (!s->nodes[i].api_unreachable && !s->nodes[i].off)
			api_relist(s, i);
}

/* ---- requests ---- */

void call_free(struct call *c)
{
	if (!c)
		return;
	json_object_put(c->body);
	json_object_put(c->result.body);
	free(c->ns);
	free(c->name);
	free(c->key);
	free(c);
}

static void respond_error(struct call *c, int status, const char *why)
{
	json_object_put(c->result.body);
	c->result = (struct kube_result){.status = status, .reason = "", .message = why};
}

static void respond_ok(struct call *c, struct json_object *json)
{
	c->result = (struct kube_result){.ok = true,
					 .status = 200,
					 .reason = "",
					 .message = "",
					 .body = json_object_get(json)};
}

static void create(struct sim *s, struct call *c)
{
	struct json_object *copy = NULL, *meta;
	_cleanup_free_ char *name = NULL;

	json_object_deep_copy(c->body, &copy, NULL);
	meta = kube_json_get(copy, "metadata");
	if (!c->name) {
		name = xasprintf("%s%u", kube_json_str(meta, "generateName"), s->version + 1);
		json_object_object_add(meta, "name", json_object_new_string(name));
	}
	json_object_object_add(meta, "namespace", json_object_new_string(c->ns));
	/* The status is written only through its subresource. */
	json_object_object_del(copy, "status");
	api_put(s, c->kind, copy);
	respond_ok(c, copy);
}

/* Returns whether the patch has a stale resourceVersion. */
static bool is_outdated(const struct call *c, struct json_object *old)
{
	const char *from = kube_meta_str(c->body, "resourceVersion");

	return *from && strcmp(from, kube_meta_str(old, "resourceVersion")) != 0;
}

static void json_patch_execute(struct sim *s, struct call *c, struct json_object *old)
{
	struct json_object *patched = json_patched(old, c->body);

	if (!patched) {
		respond_error(c, 422, "test failed");
		return;
	}
	api_put(s, c->kind, patched);
	respond_ok(c, patched);
}

static void execute(struct sim *s, struct call *c)
{
	_cleanup_free_ char *key = kube_key(c->ns, c->name ? c->name : "");
	struct json_object *old = c->name ? api_get(s, c->kind, key) : NULL;

	if (c->verb == WRITER_CREATE || c->verb == WRITER_CREATE_NAMED ||
	    (c->verb == WRITER_APPLY && !old)) {
		if (old)
			respond_error(c, 409, "already exists");
		else
			create(s, c);
	} else if (!old) {
		respond_error(c, 404, "not found");
	} else if (c->verb == WRITER_GET) {
		respond_ok(c, old);
	} else if (c->verb == WRITER_DELETE) {
		respond_ok(c, old);
		api_del(s, c->kind, key);
	} else if (c->verb == WRITER_JSON_PATCH) {
		json_patch_execute(s, c, old);
	} else if (is_outdated(c, old)) {
		respond_error(c, 409, "conflict");
	} else {
		assert(c->verb == WRITER_MERGE_PATCH || c->verb == WRITER_APPLY);
		put_merged(s, c->kind, old, c->body);
		respond_ok(c, api_get(s, c->kind, key));
	}
}

static struct writer_fsm *writer_of(const struct host *n, unsigned writer)
{
	return n->speaker ? n->speaker->status_writer : operator_writer(n->op, writer);
}

static void response_arrives(struct sim *s, struct event *e)
{
	const struct host *n = &s->nodes[e->to];

	if (e->call->term == n->term &&
	    writer_fsm_done(writer_of(n, e->call->writer), e->call->key, &e->call->result, s->now))
		sim_log(s, "%s: request for %s: %s", n->name, e->call->key,
			e->call->result.message);
}

static void request_arrives(struct sim *s, struct event *e)
{
	struct host *n = &s->nodes[e->to];
	struct event *response;

	/* A delayed request is canceled when its connection closes. */
	if (e->delayed && (n->incarnation != e->id || n->term != e->call->term))
		return;
	execute(s, e->call);
	if ((!n->speaker && !n->op) || n->incarnation != e->id)
		return; /* The sender has exited. */
	if (n->op && !s->reliable_api && rand_below(s, 20) == 0) {
		respond_error(e->call, 0, "response lost");
		response = event_add(s, s->now + TIMEOUT, response_arrives);
	} else {
		response = event_add(s, s->now + rand_between(s, MS, 20 * MS), response_arrives);
	}
	response->to = e->to;
	response->incarnation = n->incarnation;
	response->call = e->call;
	e->call = NULL;
}

static enum api_kind kind_of(const struct kube_resource *r)
{
	for (int k = 0; k < API_KIND_COUNT; k++)
		if (cache_resource((enum api_kind)k) == r)
			return (enum api_kind)k;
	assert(0 && "unknown resource");
	return API_KIND_COUNT;
}

void api_call(struct sim *s, unsigned i, unsigned writer, const char *key,
	      const struct write_request *step)
{
	struct host *n = &s->nodes[i];
	struct call *c = xcalloc(1, sizeof(*c));
	struct event *e;

	c->key = xstrdup(key);
	c->verb = step->verb;
	c->kind = kind_of(step->ref.resource);
	c->writer = writer;
	c->term = n->term;
	c->ns = xstrdup(step->ref.ns ? step->ref.ns : "");
	c->name = step->ref.name ? xstrdup(step->ref.name) : NULL;
	c->body = json_tokener_parse(buf_str(&step->body));
	if (n->api_unreachable) {
		respond_error(c, 0, "timeout");
		e = event_add(s, s->now + TIMEOUT, response_arrives);
		e->incarnation = n->incarnation;
	} else {
		/* Operator requests may be delayed, within the Lease's safety margin. */
		bool late = n->op && !s->reliable_api && rand_below(s, 30) == 0;

		e = event_add(s, s->now + rand_between(s, MS, late ? 4 * S : 20 * MS),
			      request_arrives);
		e->id = n->incarnation;
		e->delayed = late;
		n->work.requests++;
	}
	e->to = i;
	e->call = c;
}
