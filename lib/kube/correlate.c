/*
 * Implements the rules of client-go's event correlator. No I/O.
 *
 * - Aggregation: Events with the same object, type and reason are combined from the tenth distinct
 *   message on, until none occurs for ten minutes.
 * - Deduplication: an identical Event increments the count of the existing Event.
 * - Rate limiting: each object gets a burst of 25 Events, then one every five minutes.
 *
 * Each rule uses a bounded LRU cache keyed by a hash of those fields.
 */
#include "lib/kube/correlate.h"

#include <stdlib.h>
#include <string.h>

#include "metallb/hash.h"
#include "metallb/list.h"
#include "metallb/name.h"
#include "metallb/table.h"
#include "metallb/xalloc.h"

#define COMBINED "(combined from similar events): "

/* The first member of every cache entry. */
struct node {
	struct list by_use; /* least recently used first */
	uint64_t key;
};

struct cache {
	struct table by_key;
	struct list by_use;
};

struct bucket { /* rate limiting */
	struct node node;
	usec_t filled; /* time of the last refill */
	unsigned tokens;
};

struct group { /* aggregation */
	struct node node;
	usec_t last;
	uint64_t messages[KUBE_EVENT_SIMILAR_MAX]; /* hashes */
	size_t n_messages;
};

struct said { /* deduplication */
	struct node node;
	struct kube_event event;
};

struct kube_correlate {
	struct cache buckets, groups, said;
	unsigned serial;
};

static void cache_init(struct cache *c)
{
	table_init(&c->by_key);
	list_init(&c->by_use);
}

static void node_free(struct cache *c, struct node *n)
{
	table_del_n(&c->by_key, &n->key, sizeof(n->key));
	list_del(&n->by_use);
	free(n);
}

/* Find and mark as used. */
static void *cache_find(struct cache *c, uint64_t key)
{
	struct node *n = table_find_n(&c->by_key, &key, sizeof(key));

	if (!n)
		return NULL;
	list_del(&n->by_use);
	list_add_tail(&c->by_use, &n->by_use);
	return n;
}

static void cache_add(struct cache *c, struct node *n, uint64_t key)
{
	n->key = key;
	table_set_n(&c->by_key, &key, sizeof(key), n);
	list_add_tail(&c->by_use, &n->by_use);
}

/* Evicts entries down to `max`. Only for entries that own no other memory. */
static void cache_trim(struct cache *c, size_t max)
{
	while (table_count(&c->by_key) > max)
		node_free(c, container_of(c->by_use.next, struct node, by_use));
}

static void texts_free(struct kube_event *e)
{
	free(e->ns);
	free(e->name);
	free(e->uid);
	free(e->resource_version);
	free(e->reason);
	free(e->message);
	e->ns = e->name = e->uid = e->resource_version = e->reason = e->message = NULL;
}

void kube_event_settle(struct kube_event *e)
{
	e->busy = false;
	texts_free(e);
}

static void said_free(struct kube_correlate *k, struct said *s)
{
	texts_free(&s->event);
	free(s->event.event_name);
	node_free(&k->said, &s->node);
}

static struct said *said_of(struct list *by_use)
{
	return container_of(container_of(by_use, struct node, by_use), struct said, node);
}

/* If the cache is full, evicts the least recently used Event without a pending write. */
static void said_trim(struct kube_correlate *k)
{
	struct list *pos, *tmp;

	if (table_count(&k->said.by_key) < KUBE_EVENT_CACHE_MAX)
		return;
	list_for_each_safe (pos, tmp, &k->said.by_use) {
		struct said *s = said_of(pos);

		if (s->event.busy)
			continue;
		said_free(k, s);
		return;
	}
}

struct kube_correlate *kube_correlate_new(void)
{
	struct kube_correlate *k = xcalloc(1, sizeof(*k));

	cache_init(&k->buckets);
	cache_init(&k->groups);
	cache_init(&k->said);
	return k;
}

struct kube_correlate *kube_correlate_free(struct kube_correlate *k)
{
	if (!k)
		return NULL;
	while (!list_is_empty(&k->said.by_use))
		said_free(k, said_of(k->said.by_use.next));
	cache_trim(&k->buckets, 0);
	cache_trim(&k->groups, 0);
	table_fini(&k->said.by_key);
	table_fini(&k->buckets.by_key);
	table_fini(&k->groups.by_key);
	free(k);
	return NULL;
}

static bool take_token(struct kube_correlate *k, usec_t now, uint64_t key)
{
	struct bucket *b = cache_find(&k->buckets, key);
	usec_t refills;

	if (!b) {
		b = xcalloc(1, sizeof(*b));
		b->filled = now;
		b->tokens = KUBE_EVENT_BURST;
		cache_add(&k->buckets, &b->node, key);
		cache_trim(&k->buckets, KUBE_EVENT_CACHE_MAX);
	}
	refills = (now - b->filled) / KUBE_EVENT_REFILL;
	if (refills > 0) {
		usec_t tokens = b->tokens + refills;

		b->tokens = tokens < KUBE_EVENT_BURST ? (unsigned)tokens : KUBE_EVENT_BURST;
		b->filled += refills * KUBE_EVENT_REFILL;
	}
	if (b->tokens == 0)
		return false;
	b->tokens--;
	return true;
}

/* Records the message and reports whether its group has reached the aggregation threshold. */
static bool is_combined(struct kube_correlate *k, usec_t now, uint64_t key, const char *message)
{
	struct group *g = cache_find(&k->groups, key);
	uint64_t hash = hash_text(HASH_START, message);
	size_t i = 0;

	if (!g) {
		g = xcalloc(1, sizeof(*g));
		cache_add(&k->groups, &g->node, key);
		cache_trim(&k->groups, KUBE_EVENT_CACHE_MAX);
	} else if (now - g->last > KUBE_EVENT_SIMILAR_WITHIN) {
		g->n_messages = 0;
	}
	g->last = now;
	while (i < g->n_messages && g->messages[i] != hash)
		i++;
	if (i == g->n_messages && g->n_messages < KUBE_EVENT_SIMILAR_MAX)
		g->messages[g->n_messages++] = hash;
	return g->n_messages >= KUBE_EVENT_SIMILAR_MAX;
}

static char *copy(const char *s)
{
	return xstrdup(s ? s : "");
}

/* Truncates to KUBE_EVENT_MESSAGE_MAX at a UTF-8 character boundary. */
static char *cut_message(const char *prefix, const char *message)
{
	char *text = xasprintf("%s%s", prefix, message);
	size_t len = strlen(text);

	if (len <= KUBE_EVENT_MESSAGE_MAX)
		return text;
	len = KUBE_EVENT_MESSAGE_MAX;
	while (len > 0 && ((unsigned char)text[len] & 0xc0) == 0x80)
		len--;
	text[len] = '\0';
	return text;
}

static struct said *say_first(struct kube_correlate *k, usec_t wall, uint64_t key,
			      const struct kube_event_object *object)
{
	struct said *s = xcalloc(1, sizeof(*s));
	/* Nanoseconds, as in client-go. The serial number makes equal timestamps unique. */
	unsigned long long stamp = (unsigned long long)wall * 1000 + k->serial++ % 1000;

	said_trim(k);
	cache_add(&k->said, &s->node, key);
	s->event.event_name = name_format(SUBDOMAIN_MAX, "%s.%llx", object->name, stamp);
	s->event.first = wall;
	return s;
}

static uint64_t hash_of(const char *text)
{
	return table_hash(text, strlen(text));
}

struct kube_event *kube_correlate_add(struct kube_correlate *k, usec_t now, usec_t wall,
				      const struct kube_event_object *object, const char *type,
				      const char *reason, const char *message)
{
	_cleanup_free_ char *about = xasprintf(
		"%s/%s/%s/%s/%s", object->resource->group, object->resource->plural,
		object->ns ? object->ns : "", object->name, object->uid ? object->uid : "");
	_cleanup_free_ char *similar = xasprintf("%s\n%s\n%s", about, type, reason);
	_cleanup_free_ char *same = xasprintf("%s\n%s", similar, message);
	bool combined = is_combined(k, now, hash_of(similar), message);
	uint64_t key = hash_of(combined ? similar : same);
	struct kube_event *e;
	struct said *s;

	if (!take_token(k, now, hash_of(about)))
		return NULL;
	s = cache_find(&k->said, key);
	if (!s)
		s = say_first(k, wall, key, object);
	e = &s->event;
	texts_free(e);
	e->resource = object->resource;
	e->ns = copy(object->ns);
	e->name = copy(object->name);
	e->uid = copy(object->uid);
	e->resource_version = copy(object->resource_version);
	e->type = strcmp(type, "Warning") == 0 ? "Warning" : "Normal";
	e->reason = xstrdup(reason);
	e->message = cut_message(combined ? COMBINED : "", message);
	e->last = wall;
	e->count++;
	return e;
}
