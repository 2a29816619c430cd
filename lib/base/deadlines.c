/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A binary heap. Elements store their index, so they can be rescheduled or removed in O(log n).
 */
#include "metallb/deadlines.h"

#include "metallb/xalloc.h"

void deadlines_fini(struct deadlines *heap)
{
	free(heap->items);
	*heap = (struct deadlines){0};
}

static void place(struct deadlines *heap, size_t i, struct deadline *d)
{
	heap->items[i] = d;
	d->pos = i + 1;
}

static void sift_up(struct deadlines *heap, size_t i, struct deadline *d)
{
	while (i > 0 && heap->items[(i - 1) / 2]->due > d->due) {
		place(heap, i, heap->items[(i - 1) / 2]);
		i = (i - 1) / 2;
	}
	place(heap, i, d);
}

static void sift_down(struct deadlines *heap, size_t i, struct deadline *d)
{
	for (;;) {
		size_t child = 2 * i + 1;

		if (child >= heap->n)
			break;
		if (child + 1 < heap->n && heap->items[child + 1]->due < heap->items[child]->due)
			child++;
		if (heap->items[child]->due >= d->due)
			break;
		place(heap, i, heap->items[child]);
		i = child;
	}
	place(heap, i, d);
}

static void heap_remove(struct deadlines *heap, struct deadline *d)
{
	size_t i = d->pos - 1;
	struct deadline *last = heap->items[--heap->n];

	d->pos = 0;
	if (last == d)
		return;
	if (i > 0 && heap->items[(i - 1) / 2]->due > last->due)
		sift_up(heap, i, last);
	else
		sift_down(heap, i, last);
}

void deadlines_set(struct deadlines *heap, struct deadline *d, usec_t due)
{
	if (d->pos)
		heap_remove(heap, d);
	d->due = due;
	if (due == USEC_NEVER)
		return;
	ARRAY_GROW(heap->items, heap->n, heap->cap);
	heap->n++;
	sift_up(heap, heap->n - 1, d);
}

struct deadline *deadlines_first(const struct deadlines *heap)
{
	return heap->n > 0 ? heap->items[0] : NULL;
}
