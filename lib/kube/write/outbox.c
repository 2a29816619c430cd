/* SPDX-License-Identifier: Apache-2.0 */
#include "metallb/outbox.h"

#include <stdarg.h>

#include "metallb/hash.h"
#include "metallb/json.h"
#include "metallb/xalloc.h"

#define PAIRS_MAX 16 /* counts both keys and values */

static struct outbox_item *item_add(struct outbox *n, enum outbox_type type)
{
	if (!n->arena)
		n->arena = arena_new();
	ARRAY_GROW(n->items, n->n, n->cap);
	struct outbox_item *item = &n->items[n->n++];

	*item = (struct outbox_item){.type = type};
	return item;
}

void outbox_add_log(struct outbox *n, enum log_level level, bool rate_limited, const char *file,
		    int line, const char *msg, ...)
{
	struct outbox_item *item = item_add(n, OUTBOX_LOG);
	const char **pairs = arena_calloc(n->arena, PAIRS_MAX + 1, sizeof(*pairs));
	va_list ap;

	va_start(ap, msg);
	for (size_t i = 0; i < PAIRS_MAX; i++) {
		const char *s = va_arg(ap, const char *);

		if (!s)
			break;
		pairs[i] = arena_strdup(n->arena, s);
	}
	va_end(ap);
	item->level = level;
	item->rate_limited = rate_limited;
	item->file = file;
	item->line = line;
	item->text = msg;
	item->pairs = pairs;
}

void outbox_event(struct outbox *n, enum api_kind kind, const char *object, bool warning,
		  const char *reason, const char *text)
{
	struct outbox_item *item = item_add(n, OUTBOX_EVENT);

	item->kind = kind;
	item->object = arena_strdup(n->arena, object);
	item->warning = warning;
	item->reason = reason;
	item->text = arena_strdup(n->arena, text);
}

usec_t outbox_repeat_interval(const char *object)
{
	return (usec_t)(600 + hash_text(HASH_START, object) % 300) * USEC_PER_SEC;
}

void outbox_annotate(struct outbox *n, const char *cause, const char *previous_node)
{
	_cleanup_(buf_fini) struct buf json = {0};

	json_write(&json, "{%s:%s, %s:%s}", EVENT_CAUSE, cause, EVENT_PREVIOUS_NODE, previous_node);
	n->items[n->n - 1].annotations = arena_strdup(n->arena, buf_str(&json));
}

void outbox_metric(struct outbox *n, enum outbox_metric metric, const char *label, double value)
{
	struct outbox_item *item = item_add(n, OUTBOX_METRIC);

	item->metric = metric;
	item->label = arena_strdup(n->arena, label);
	item->value = value;
}

struct outbox outbox_take(struct outbox *n)
{
	struct outbox result = *n;

	*n = (struct outbox){0};
	return result;
}

void outbox_fini(struct outbox *n)
{
	arena_free(n->arena);
	free(n->items);
	*n = (struct outbox){0};
}
