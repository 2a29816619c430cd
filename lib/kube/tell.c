/*
 * Emits the log lines, Events and metrics of an outbox (outbox.h).
 */
#include "metallb/kube_event.h"
#include "metallb/news.h"
#include "metallb/world.h"
#include "metallb/xalloc.h"

static void event_write(const struct news_teller *t, const struct news_item *item)
{
	const struct api_object *obj =
		kube_store_find(world_store(t->world, item->kind), item->object);
	_cleanup_free_ char *key = xstrdup(item->object);
	struct kube_event_object about = {.resource = world_resource(item->kind), .uid = ""};

	if (obj) {
		about.uid = obj->meta.uid;
		about.resource_version = obj->meta.resource_version;
	} else if (item->kind != API_POD || !t->pod_name[0]) {
		return; /* The object was deleted. This pod is exempt: it may not be cached yet. */
	}
	kube_key_split(key, &about.ns, &about.name);
	kube_recorder_event(t->recorder, &about, item->warning ? "Warning" : "Normal", item->reason,
			    item->text);
}

static void line_write(const struct news_item *item)
{
	static struct log_limit limit;
	unsigned held;

	if (!item->limited || log_limit_ok(&limit, clock_now(), 10 * USEC_PER_SEC, 20, &held))
		log_write_list(item->level, item->file, item->line, item->text, item->pairs);
}

void news_tell(struct news *n, const struct news_teller *t)
{
	for (size_t i = 0; i < n->n; i++) {
		const struct news_item *item = &n->items[i];

		if (item->type == NEWS_LOG)
			line_write(item);
		else if (item->type == NEWS_EVENT)
			event_write(t, item);
		else if (t->count)
			t->count(item->figure, item->label, item->value);
	}
	news_fini(n);
}
