#include "metallb/news.h"

#include <stdarg.h>

#include "metallb/xalloc.h"

#define PAIRS_MAX 16 /* counts both keys and values */

static struct news_item *item_add(struct news *n, enum news_type type)
{
	if (!n->arena)
		n->arena = arena_new();
	ARRAY_GROW(n->items, n->n, n->cap);
	struct news_item *item = &n->items[n->n++];

	*item = (struct news_item){.type = type};
	return item;
}

void news_add_log(struct news *n, enum log_level level, bool limited, const char *file, int line,
		  const char *msg, ...)
{
	struct news_item *item = item_add(n, NEWS_LOG);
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
	item->limited = limited;
	item->file = file;
	item->line = line;
	item->text = msg;
	item->pairs = pairs;
}

void news_event(struct news *n, enum api_kind kind, const char *object, bool warning,
		const char *reason, const char *text)
{
	struct news_item *item = item_add(n, NEWS_EVENT);

	item->kind = kind;
	item->object = arena_strdup(n->arena, object);
	item->warning = warning;
	item->reason = reason;
	item->text = arena_strdup(n->arena, text);
}

void news_figure(struct news *n, enum news_figure figure, const char *label, double value)
{
	struct news_item *item = item_add(n, NEWS_FIGURE);

	item->figure = figure;
	item->label = arena_strdup(n->arena, label);
	item->value = value;
}

struct news news_take(struct news *n)
{
	struct news taken = *n;

	*n = (struct news){0};
	return taken;
}

void news_fini(struct news *n)
{
	arena_free(n->arena);
	free(n->items);
	*n = (struct news){0};
}
