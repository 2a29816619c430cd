#include "operator/coexist/dataplane_watch.h"

#include <string.h>

#include "metallb/config_state.h"
#include "metallb/kube_informer.h"
#include "metallb/xalloc.h"

#define LISTED_NODES_MAX 3

static const char *const prefixes[DATAPLANE_FEATURE_COUNT] = {
	[DATAPLANE_FEATURE_BASE] = CONFIG_STATE_NO_DATA_PLANE,
	[DATAPLANE_FEATURE_KEEP_CONNECTIONS] = CONFIG_STATE_NO_KEEP_CONNECTIONS,
	[DATAPLANE_FEATURE_SPREAD_CONNECTIONS] = CONFIG_STATE_NO_SPREAD_CONNECTIONS,
	[DATAPLANE_FEATURE_RETURN_GATEWAY] = CONFIG_STATE_NO_RETURN_GATEWAY,
};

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

/* Returns a copy of the rest of the line after `prefix`, or NULL if the prefix is absent. */
static char *find_reason(const char *text, const char *prefix)
{
	const char *reason = strstr(text, prefix);

	if (!reason)
		return NULL;
	reason += strlen(prefix);
	return xstrndup(reason, strcspn(reason, "\n"));
}

/* ConfigurationStates without a data plane problem are not cached. */
static void *problem_decode(struct json_object *state, struct err *err)
{
	const char *text = kube_json_str(kube_json_get(state, "status"), "errorSummary");
	struct json_object *labels = kube_json_get(kube_json_get(state, "metadata"), "labels");
	struct problem *p = xcalloc(1, sizeof(*p));
	bool any = false;

	err->msg[0] = '\0';
	for (size_t i = 0; i < DATAPLANE_FEATURE_COUNT; i++) {
		p->reason[i] = find_reason(text, prefixes[i]);
		any |= p->reason[i] != NULL;
	}
	p->node = xstrdup(kube_json_str(labels, CONFIG_STATE_NODE));
	if (any)
		return p;
	problem_free(p);
	return NULL;
}

static char *format_message(const struct kube_store *problems, enum dataplane_feature feature)
{
	_cleanup_(buf_fini) struct buf out = {0};
	const struct problem *p;
	size_t n = 0, pos = 0;

	while ((p = kube_store_next(problems, &pos, NULL))) {
		if (!p->reason[feature] || n++ >= LISTED_NODES_MAX)
			continue;
		buf_printf(&out, "%s%s: %s", n > 1 ? "; " : prefixes[feature], p->node,
			   p->reason[feature]);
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
