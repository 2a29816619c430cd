/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Emits the log lines, Events and metrics of an outbox (outbox.h).
 */
#include "metallb/cache.h"
#include "metallb/kube_event.h"
#include "metallb/outbox.h"
#include "metallb/xalloc.h"

static void event_write(const struct outbox_sink *sink, const struct outbox_item *item)
{
	const struct api_object *obj =
		kube_store_find(cache_store(sink->cache, item->kind), item->object);
	_cleanup_free_ char *key = xstrdup(item->object);
	struct kube_event_object involved = {.resource = cache_resource(item->kind),
					     .uid = "",
					     .event_annotations = item->annotations,
					     .distinct_at = item->distinct_at};

	if (obj) {
		involved.uid = obj->meta.uid;
		involved.resource_version = obj->meta.resource_version;
	} else if (item->kind != API_POD || !sink->pod_name[0]) {
		/*
		 * Drop the Event, because its object was deleted. Events about this process's own
		 * Pod are still sent, because that Pod may not be in the cache yet.
		 */
		return;
	}
	kube_key_split(key, &involved.ns, &involved.name);
	kube_recorder_event(sink->recorder, &involved, item->warning ? "Warning" : "Normal",
			    item->reason, item->text);
}

static void line_write(const struct outbox_item *item)
{
	static struct log_limit limit;
	unsigned suppressed;

	if (!item->rate_limited ||
	    log_limit_ok(&limit, clock_now(), 10 * USEC_PER_SEC, 20, &suppressed))
		log_write_list(item->level, item->file, item->line, item->text, item->pairs);
}

void outbox_flush(struct outbox *box, const struct outbox_sink *sink)
{
	for (size_t i = 0; i < box->n; i++) {
		const struct outbox_item *item = &box->items[i];

		if (item->type == OUTBOX_LOG)
			line_write(item);
		else if (item->type == OUTBOX_EVENT)
			event_write(sink, item);
		else if (sink->on_metric)
			sink->on_metric(item->metric, item->label, item->value);
	}
	outbox_fini(box);
}
