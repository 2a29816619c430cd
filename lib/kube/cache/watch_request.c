/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Builds the list, watch and probe requests of the state machine in watch.c. No I/O.
 */
#include <stdio.h>
#include <string.h>

#include "lib/kube/cache/watch_impl.h"
#include "lib/kube/client/protobuf.h"
#include "metallb/xalloc.h"

static void add_number_query(struct buf *out, const char *name, uint32_t value)
{
	char text[12];

	snprintf(text, sizeof(text), "%u", value);
	kube_path_query(out, name, text);
}

static void add_field_selectors(struct kube_watch *w)
{
	const char *all = w->spec.field_selector, *own = w->spec.sources[w->source].field_selector;
	_cleanup_free_ char *both = all && own ? xasprintf("%s,%s", all, own) : NULL;

	if (both)
		kube_path_query(&w->path, "fieldSelector", both);
	else if (all || own)
		kube_path_query(&w->path, "fieldSelector", all ? all : own);
}

const char *kube_watch_accept(const struct kube_watch *w)
{
	if (w->spec.sources[w->source].as_table)
		return "application/json;as=Table;g=meta.k8s.io;v=v1,application/json";
	/* Probe responses are short and are parsed as JSON. */
	return kube_watch_message(w) && !w->probe_started ? PB_ACCEPT : NULL;
}

/*
 * A consistent list returns the server's current resourceVersion. A selector could make the server
 * scan all objects, so only a name is kept, which RBAC permissions may require.
 */
static void add_version_check(struct kube_watch *w)
{
	static const char by_name[] = "metadata.name=";
	const char *selector = w->spec.field_selector;

	if (selector && strncmp(selector, by_name, strlen(by_name)) == 0)
		kube_path_query(&w->path, "fieldSelector", selector);
	add_number_query(&w->path, "limit", 1);
}

void kube_watch_build_path(struct kube_watch *w)
{
	struct kube_ref ref = {.resource = w->spec.sources[w->source].resource, .ns = w->spec.ns};
	uint32_t seconds = 1; /* timeoutSeconds for a probe */

	buf_clear(&w->path);
	kube_path(&ref, &w->path);
	if (w->checks_version) {
		add_version_check(w);
		return;
	}
	if (w->spec.label_selector)
		kube_path_query(&w->path, "labelSelector", w->spec.label_selector);
	add_field_selectors(w);
	if (w->spec.sources[w->source].no_metadata)
		kube_path_query(&w->path, "includeObject", "None");
	if (w->state == KUBE_WATCH_LIST) {
		add_number_query(&w->path, "limit",
				 w->spec.page_size > 0 ? w->spec.page_size : KUBE_LIST_LIMIT);
		if (w->continue_token)
			kube_path_query(&w->path, "continue", w->continue_token);
		else if (w->spec.sources[w->source].allow_stale)
			kube_path_query(&w->path, "resourceVersion", "0");
		return;
	}
	kube_path_query(&w->path, "watch", "true");
	if (!w->probe_started) {
		seconds = KUBE_WATCH_SECONDS + random_below(w->hooks.random, KUBE_WATCH_SECONDS);
		w->duration = seconds * USEC_PER_SEC;
		kube_path_query(&w->path, "allowWatchBookmarks", "true");
	}
	kube_path_query(&w->path, "resourceVersion", w->resource_version);
	add_number_query(&w->path, "timeoutSeconds", seconds);
}
