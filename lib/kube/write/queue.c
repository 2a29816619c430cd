/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A key is ready (in a FIFO list), delayed (in a heap by due time) or active (being processed). An
 * active key can also be delayed or dirty (added again during processing). An idle key without
 * failures is removed. No I/O.
 */
#include "metallb/kube_queue.h"

#include <assert.h>

#include "metallb/deadlines.h"
#include "metallb/list.h"
#include "metallb/table.h"
#include "metallb/xalloc.h"

struct item {
	struct list ready; /* in queue.ready while is_ready */
	char *key;
	struct deadline delay; /* in queue.delayed while delay.pos is set */
	unsigned failures;
	bool is_ready, active, dirty;
};

struct kube_queue {
	struct table items; /* key -> struct item */
	struct list ready;
	struct deadlines delayed;
	size_t n_active;
	usec_t base, max;
	const struct random_source *random;
};

struct kube_queue *kube_queue_new(usec_t base, usec_t max, const struct random_source *random)
{
	struct kube_queue *q = xcalloc(1, sizeof(*q));

	list_init(&q->ready);
	q->base = base > 0 ? base : KUBE_QUEUE_BASE;
	q->max = max > 0 ? max : KUBE_QUEUE_MAX;
	q->random = random;
	return q;
}

static void item_free(struct item *item)
{
	free(item->key);
	free(item);
}

struct kube_queue *kube_queue_free(struct kube_queue *q)
{
	if (!q)
		return NULL;
	table_for_each (&q->items, e)
		item_free(e->value);
	table_fini(&q->items);
	deadlines_fini(&q->delayed);
	free(q);
	return NULL;
}

static struct item *find(const struct kube_queue *q, const char *key)
{
	return table_find(&q->items, key);
}

static struct item *find_or_add(struct kube_queue *q, const char *key)
{
	struct item *item = find(q, key);

	if (item)
		return item;
	item = xcalloc(1, sizeof(*item));
	list_init(&item->ready);
	item->key = xstrdup(key);
	table_set(&q->items, key, item);
	return item;
}

static void drop_if_idle(struct kube_queue *q, struct item *item)
{
	if (item->is_ready || item->active || item->delay.pos || item->failures)
		return;
	table_del(&q->items, item->key);
	item_free(item);
	if (table_count(&q->items) == 0)
		table_fini(&q->items); /* release memory after a burst */
}

/* Moves the item to the ready list, or marks it dirty if it is being processed. */
static void make_due(struct kube_queue *q, struct item *item)
{
	deadlines_set(&q->delayed, &item->delay, USEC_NEVER);
	if (item->active) {
		item->dirty = true;
	} else if (!item->is_ready) {
		list_add_tail(&q->ready, &item->ready);
		item->is_ready = true;
	}
}

void kube_queue_add(struct kube_queue *q, const char *key)
{
	make_due(q, find_or_add(q, key));
}

void kube_queue_add_after(struct kube_queue *q, const char *key, usec_t due)
{
	struct item *item = find_or_add(q, key);

	if (item->is_ready || item->dirty)
		return;
	if (!item->delay.pos || due < item->delay.due)
		deadlines_set(&q->delayed, &item->delay, due);
}

void kube_queue_expedite(struct kube_queue *q)
{
	while (q->delayed.n > 0)
		make_due(q, container_of(deadlines_first(&q->delayed), struct item, delay));
}

usec_t kube_queue_retry(struct kube_queue *q, const char *key, usec_t now)
{
	struct item *item = find_or_add(q, key);
	usec_t delay = q->base;

	for (unsigned i = 0; i < item->failures && delay < q->max; i++)
		delay *= 2;
	if (delay > q->max)
		delay = q->max;
	if (q->random)
		delay += random_below(q->random, (uint32_t)(delay / 4) + 1);
	item->failures++;
	kube_queue_add_after(q, key, now + delay);
	return delay;
}

void kube_queue_forget(struct kube_queue *q, const char *key)
{
	struct item *item = find(q, key);

	if (!item)
		return;
	item->failures = 0;
	drop_if_idle(q, item);
}

bool kube_queue_pop(struct kube_queue *q, usec_t now, const char **key)
{
	struct item *item;

	while (q->delayed.n > 0 && deadlines_first(&q->delayed)->due <= now)
		make_due(q, container_of(deadlines_first(&q->delayed), struct item, delay));
	if (list_is_empty(&q->ready))
		return false;
	item = container_of(q->ready.next, struct item, ready);
	list_del(&item->ready);
	item->is_ready = false;
	item->active = true;
	q->n_active++;
	*key = item->key;
	return true;
}

void kube_queue_done(struct kube_queue *q, const char *key)
{
	struct item *item = find(q, key);

	assert(item && item->active);
	item->active = false;
	q->n_active--;
	if (item->dirty) {
		item->dirty = false;
		make_due(q, item);
	}
	drop_if_idle(q, item);
}

usec_t kube_queue_deadline(const struct kube_queue *q)
{
	if (!list_is_empty(&q->ready))
		return 0;
	return q->delayed.n > 0 ? deadlines_first(&q->delayed)->due : USEC_NEVER;
}

size_t kube_queue_active(const struct kube_queue *q)
{
	return q->n_active;
}

unsigned kube_queue_failures(const struct kube_queue *q, const char *key)
{
	struct item *item = find(q, key);

	return item ? item->failures : 0;
}
