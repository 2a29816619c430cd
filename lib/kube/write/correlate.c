/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Implements the rules of client-go's event correlator. No I/O.
 *
 * - Aggregation: Events with the same object, type and reason are combined from the tenth distinct
 *   message on, until none occurs for ten minutes.
 * - Deduplication: an identical Event increments the count of the existing Event.
 * - Rate limiting: each object gets a burst of 25 Events, then one every five minutes.
 *
 * A distinct occurrence is exempt from all three.
 *
 * Each rule uses a bounded LRU cache keyed by a hash of those fields.
 */
#include "lib/kube/write/correlate.h"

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
	struct list lru_link; /* least recently used first */
	uint64_t key;
};

struct lru {
	struct table by_key;
	struct list lru_link;
};

struct bucket { /* rate limiting */
	struct node node;
	usec_t filled; /* time of the last refill */
	unsigned tokens;
};

struct group { /* aggregation */
	struct node node;
	usec_t last;
	uint64_t messages[KUBE_EVENT_SIMILAR_MAX]; /* hashes of the distinct messages */
	size_t n_messages;
};

struct recorded_event { /* deduplication */
	struct node node;
	struct kube_event event;
};

struct kube_correlate {
	struct lru buckets, groups, recorded;
	const struct random_source *random;
	unsigned serial;
};

static void lru_init(struct lru *lru)
{
	list_init(&lru->lru_link);
}

static void node_free(struct lru *lru, struct node *n)
{
	table_del_n(&lru->by_key, &n->key, sizeof(n->key));
	list_del(&n->lru_link);
	free(n);
}

/* Looks up an entry and marks it as recently used. */
static void *lru_find(struct lru *lru, uint64_t key)
{
	struct node *n = table_find_n(&lru->by_key, &key, sizeof(key));

	if (!n)
		return NULL;
	list_del(&n->lru_link);
	list_add_tail(&lru->lru_link, &n->lru_link);
	return n;
}

static void lru_add(struct lru *lru, struct node *n, uint64_t key)
{
	n->key = key;
	table_set_n(&lru->by_key, &key, sizeof(key), n);
	list_add_tail(&lru->lru_link, &n->lru_link);
}

/*
 * Evicts the least recently used entries until at most `max` remain. Only for entries that own no
 * other memory.
 */
static void lru_trim(struct lru *lru, size_t max)
{
	while (table_count(&lru->by_key) > max)
		node_free(lru, container_of(lru->lru_link.next, struct node, lru_link));
}

static void free_strings(struct kube_event *e)
{
	free(e->ns);
	free(e->name);
	free(e->uid);
	free(e->resource_version);
	free(e->reason);
	free(e->message);
	free(e->annotations);
	e->ns = e->name = e->uid = e->resource_version = e->reason = e->message = e->annotations =
		NULL;
}

void kube_event_release(struct kube_event *e)
{
	e->busy = false;
	free_strings(e);
}

static void recorded_free(struct kube_correlate *k, struct recorded_event *rec)
{
	free_strings(&rec->event);
	free(rec->event.event_name);
	node_free(&k->recorded, &rec->node);
}

static struct recorded_event *recorded_of(struct list *lru_link)
{
	return container_of(container_of(lru_link, struct node, lru_link), struct recorded_event,
			    node);
}

/* If the cache is full, evicts the least recently used Event without a pending write. */
static void recorded_trim(struct kube_correlate *k)
{
	struct list *pos, *tmp;

	if (table_count(&k->recorded.by_key) < KUBE_EVENT_CACHE_MAX)
		return;
	list_for_each_safe (pos, tmp, &k->recorded.lru_link) {
		struct recorded_event *rec = recorded_of(pos);

		if (rec->event.busy)
			continue;
		recorded_free(k, rec);
		return;
	}
}

struct kube_correlate *kube_correlate_new(const struct random_source *random)
{
	struct kube_correlate *k = xcalloc(1, sizeof(*k));

	k->random = random;
	lru_init(&k->buckets);
	lru_init(&k->groups);
	lru_init(&k->recorded);
	return k;
}

struct kube_correlate *kube_correlate_free(struct kube_correlate *k)
{
	if (!k)
		return NULL;
	while (!list_is_empty(&k->recorded.lru_link))
		recorded_free(k, recorded_of(k->recorded.lru_link.next));
	lru_trim(&k->buckets, 0);
	lru_trim(&k->groups, 0);
	table_fini(&k->recorded.by_key);
	table_fini(&k->buckets.by_key);
	table_fini(&k->groups.by_key);
	free(k);
	return NULL;
}

static bool take_token(struct kube_correlate *k, usec_t now, uint64_t key)
{
	struct bucket *b = lru_find(&k->buckets, key);
	usec_t refills;

	if (!b) {
		b = xcalloc(1, sizeof(*b));
		b->filled = now;
		b->tokens = KUBE_EVENT_BURST;
		lru_add(&k->buckets, &b->node, key);
		lru_trim(&k->buckets, KUBE_EVENT_CACHE_MAX);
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
	struct group *g = lru_find(&k->groups, key);
	uint64_t hash = hash_text(HASH_START, message);
	size_t i = 0;

	if (!g) {
		g = xcalloc(1, sizeof(*g));
		lru_add(&k->groups, &g->node, key);
		lru_trim(&k->groups, KUBE_EVENT_CACHE_MAX);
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
static char *truncate_message(const char *prefix, const char *message)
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

static struct recorded_event *record_new(struct kube_correlate *k, usec_t wall, uint64_t key,
					 const struct kube_event_object *object)
{
	struct recorded_event *rec = xcalloc(1, sizeof(*rec));
	/*
	 * As in client-go, the Event's name contains a timestamp in nanoseconds, so the API server
	 * lists an object's Events in order. The serial number orders those from one microsecond.
	 * The random suffix keeps the name unique across processes, which event.c relies on.
	 */
	unsigned long long stamp = (unsigned long long)wall * 1000 + k->serial++ % 1000;

	recorded_trim(k);
	lru_add(&k->recorded, &rec->node, key);
	rec->event.event_name = name_format(SUBDOMAIN_MAX, "%s.%llx%08x", object->name, stamp,
					    random_u32(k->random));
	rec->event.first = wall;
	return rec;
}

static uint64_t hash_of(const char *text)
{
	return table_hash(text, strlen(text));
}

struct kube_event *kube_correlate_add(struct kube_correlate *k, usec_t now, usec_t wall,
				      const struct kube_event_object *object, const char *type,
				      const char *reason, const char *message)
{
	_cleanup_free_ char *involved = xasprintf(
		"%s/%s/%s/%s/%s", object->resource->group, object->resource->plural,
		object->ns ? object->ns : "", object->name, object->uid ? object->uid : "");
	_cleanup_free_ char *similar = xasprintf("%s\n%s\n%s", involved, type, reason);
	bool distinct = object->distinct_at != 0;
	_cleanup_free_ char *same =
		distinct ? xasprintf("%u", k->serial) : xasprintf("%s\n%s", similar, message);
	bool combined = !distinct && is_combined(k, now, hash_of(similar), message);
	uint64_t key = hash_of(combined ? similar : same);
	struct kube_event *e;
	struct recorded_event *rec;

	if (distinct)
		wall -= now - object->distinct_at;
	else if (!take_token(k, now, hash_of(involved)))
		return NULL;
	rec = lru_find(&k->recorded, key);
	if (!rec)
		rec = record_new(k, wall, key, object);
	e = &rec->event;
	free_strings(e);
	e->resource = object->resource;
	e->ns = copy(object->ns);
	e->name = copy(object->name);
	e->uid = copy(object->uid);
	e->resource_version = copy(object->resource_version);
	e->type = strcmp(type, "Warning") == 0 ? "Warning" : "Normal";
	e->reason = xstrdup(reason);
	e->message = truncate_message(combined ? COMBINED : "", message);
	e->annotations = copy(object->event_annotations);
	e->last = wall;
	e->count++;
	return e;
}
