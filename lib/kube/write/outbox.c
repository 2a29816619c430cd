/* SPDX-License-Identifier: Apache-2.0 */
#include "metallb/outbox.h"

#include <stdarg.h>

#include "metallb/hash.h"
#include "metallb/json.h"
#include "metallb/xalloc.h"

#define PAIRS_MAX 16 /* counts both keys and values */

static struct outbox_item *item_add(struct outbox *box, enum outbox_type type)
{
	if (!box->arena)
		box->arena = arena_new();
	ARRAY_GROW(box->items, box->n, box->cap);
	struct outbox_item *item = &box->items[box->n++];

	*item = (struct outbox_item){.type = type};
	return item;
}

void outbox_add_log(struct outbox *box, enum log_level level, bool rate_limited, const char *file,
		    int line, const char *msg, ...)
{
	struct outbox_item *item = item_add(box, OUTBOX_LOG);
	const char **pairs = arena_calloc(box->arena, PAIRS_MAX + 1, sizeof(*pairs));
	va_list ap;

	va_start(ap, msg);
	for (size_t i = 0; i < PAIRS_MAX; i++) {
		const char *s = va_arg(ap, const char *);

		if (!s)
			break;
		pairs[i] = arena_strdup(box->arena, s);
	}
	va_end(ap);
	item->level = level;
	item->rate_limited = rate_limited;
	item->file = file;
	item->line = line;
	item->text = msg;
	item->pairs = pairs;
}

void outbox_event(struct outbox *box, enum api_kind kind, const char *object, bool warning,
		  const char *reason, const char *text)
{
	struct outbox_item *item = item_add(box, OUTBOX_EVENT);

	item->kind = kind;
	item->object = arena_strdup(box->arena, object);
	item->warning = warning;
	item->reason = reason;
	item->text = arena_strdup(box->arena, text);
}

usec_t outbox_repeat_interval(const char *object)
{
	return (usec_t)(600 + hash_text(HASH_START, object) % 300) * USEC_PER_SEC;
}

void outbox_annotate(struct outbox *box, const char *cause, const char *previous_node, usec_t at)
{
	_cleanup_(buf_fini) struct buf json = {0};

	json_write(&json, "{%s:%s, %s:%s}", EVENT_CAUSE, cause, EVENT_PREVIOUS_NODE, previous_node);
	box->items[box->n - 1].annotations = arena_strdup(box->arena, buf_str(&json));
	box->items[box->n - 1].distinct_at = *previous_node ? at : 0;
}

void outbox_metric(struct outbox *box, enum outbox_metric metric, const char *label, double value)
{
	struct outbox_item *item = item_add(box, OUTBOX_METRIC);

	item->metric = metric;
	item->label = arena_strdup(box->arena, label);
	item->value = value;
}

struct outbox outbox_take(struct outbox *box)
{
	struct outbox result = *box;

	*box = (struct outbox){0};
	return result;
}

void outbox_fini(struct outbox *box)
{
	arena_free(box->arena);
	free(box->items);
	*box = (struct outbox){0};
}
