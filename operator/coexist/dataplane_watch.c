/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/coexist/dataplane_watch.h"

#include <string.h>

#include "metallb/kube_informer.h"
#include "metallb/xalloc.h"

#define LISTED_NODES_MAX 3

struct dataplane_watch {
	struct kube_informer *informer; /* stores struct problem */
	char *messages[DATAPLANE_FEATURE_COUNT];
	void (*on_change)(void *user);
	void *user;
};

struct problem {
	char *node;
	/* why each feature is unavailable on the node; NULL if the feature works */
	char *reason[DATAPLANE_FEATURE_COUNT];
};

static void problem_free(void *value)
{
	struct problem *p = value;

	free(p->node);
	for (size_t i = 0; i < DATAPLANE_FEATURE_COUNT; i++)
		free(p->reason[i]);
	free(p);
}

/* ConfigurationStates without a data plane problem are not cached. */
static void *problem_decode(struct json_object *state, struct err *err)
{
	json_object *unavailable = json_at(state, "status", "unavailableFeatures");
	const char *no_fault = dataplane_features[DATAPLANE_FEATURE_DEFAULT_BYPASS].name;

	err->msg[0] = '\0';
	if (json_length(unavailable) == (json_find(unavailable, "feature", no_fault) ? 1 : 0))
		return NULL;
	struct problem *p = xcalloc(1, sizeof(*p));

	for (size_t i = 0; i < DATAPLANE_FEATURE_COUNT; i++) {
		json_object *item = json_find(unavailable, "feature", dataplane_features[i].name);

		p->reason[i] = item ? xstrdup(kube_json_str(item, "message")) : NULL;
	}
	p->node = xstrdup(kube_json_str(json_at(state, "metadata", "labels"), CONFIG_STATE_NODE));
	return p;
}

static char *format_message(const struct kube_store *problems, enum dataplane_feature feature)
{
	_cleanup_(buf_fini) struct buf out = {0};
	const struct problem *p;
	size_t n = 0, pos = 0;

	while ((p = kube_store_next(problems, &pos, NULL))) {
		if (!p->reason[feature] || n++ >= LISTED_NODES_MAX)
			continue;
		buf_printf(&out, "%s%s %s: %s", n > 1 ? "" : dataplane_features[feature].effect,
			   n > 1 ? ";" : ":", p->node, p->reason[feature]);
	}
	if (n > LISTED_NODES_MAX)
		buf_printf(&out, "; and on %zu more nodes", n - LISTED_NODES_MAX);
	return xstrdup(buf_str(&out));
}

static void on_cache_event(void *user)
{
	struct dataplane_watch *w = user;
	bool same = true;

	for (enum dataplane_feature i = 0; i < DATAPLANE_FEATURE_COUNT; i++) {
		char *message = format_message(kube_informer_store(w->informer), i);

		same &= strcmp(message, w->messages[i]) == 0;
		free(w->messages[i]);
		w->messages[i] = message;
	}
	if (!same)
		w->on_change(w->user);
}

const char *dataplane_watch_message(const struct dataplane_watch *w, enum dataplane_feature feature)
{
	return w->messages[feature];
}

struct dataplane_watch *dataplane_watch_new(struct kube_client *client, const char *ns,
					    void (*on_change)(void *user), void *user)
{
	struct dataplane_watch *w = xcalloc(1, sizeof(*w));
	struct kube_informer_spec informer = {
		.sources = {{&kube_configurationstates, problem_decode}},
		.n_sources = 1,
		.ns = ns,
		.free_value = problem_free,
		.on_any = on_cache_event,
		.user = w,
	};

	for (size_t i = 0; i < DATAPLANE_FEATURE_COUNT; i++)
		w->messages[i] = xstrdup("");
	w->on_change = on_change;
	w->user = user;
	w->informer = kube_informer_new(client, &informer);
	return w;
}

struct dataplane_watch *dataplane_watch_free(struct dataplane_watch *w)
{
	if (!w)
		return NULL;
	kube_informer_free(w->informer);
	for (size_t i = 0; i < DATAPLANE_FEATURE_COUNT; i++)
		free(w->messages[i]);
	free(w);
	return NULL;
}
