#include "operator/coexist/keep_watch.h"

#include <string.h>

#include "metallb/config_state.h"
#include "metallb/kube_informer.h"
#include "metallb/xalloc.h"

#define NODES_NAMED 3

static const char *const prefixes[KEEP_WATCH_COUNT] = {
	[KEEP_WATCH_DATA_PLANE] = CONFIG_STATE_NO_DATA_PLANE,
	[KEEP_WATCH_KEPT] = CONFIG_STATE_NOT_KEPT,
	[KEEP_WATCH_SPREAD] = CONFIG_STATE_NOT_SPREAD,
};

struct keep_watch {
	struct kube_informer *informer; /* stores struct problem */
	char *messages[KEEP_WATCH_COUNT];
	void (*on_change)(void *user);
	void *user;
};

struct problem {
	char *node;
	char *why[KEEP_WATCH_COUNT]; /* the reason per feature, or NULL */
};

static void problem_free(void *value)
{
	struct problem *p = value;

	free(p->node);
	for (size_t i = 0; i < KEEP_WATCH_COUNT; i++)
		free(p->why[i]);
	free(p);
}

/* Returns a copy of the rest of the line after `prefix`, or NULL if the prefix is absent. */
static char *why_find(const char *text, const char *prefix)
{
	const char *why = strstr(text, prefix);

	if (!why)
		return NULL;
	why += strlen(prefix);
	return xstrndup(why, strcspn(why, "\n"));
}

/* ConfigurationStates without a data plane problem are not cached. */
static void *problem_decode(struct json_object *state, struct err *err)
{
	const char *text = kube_json_str(kube_json_get(state, "status"), "errorSummary");
	struct json_object *labels = kube_json_get(kube_json_get(state, "metadata"), "labels");
	struct problem *p = xcalloc(1, sizeof(*p));
	bool any = false;

	err->msg[0] = '\0';
	for (size_t i = 0; i < KEEP_WATCH_COUNT; i++) {
		p->why[i] = why_find(text, prefixes[i]);
		any |= p->why[i] != NULL;
	}
	p->node = xstrdup(kube_json_str(labels, CONFIG_STATE_NODE));
	if (any)
		return p;
	problem_free(p);
	return NULL;
}

static char *message_make(const struct kube_store *problems, enum keep_watch_what what)
{
	_cleanup_(buf_fini) struct buf out = {0};
	const struct problem *p;
	size_t n = 0, pos = 0;

	while ((p = kube_store_next(problems, &pos, NULL))) {
		if (!p->why[what] || n++ >= NODES_NAMED)
			continue;
		buf_printf(&out, "%s%s: %s", n > 1 ? "; " : prefixes[what], p->node, p->why[what]);
	}
	if (n > NODES_NAMED)
		buf_printf(&out, "; and on %zu more nodes", n - NODES_NAMED);
	return xstrdup(buf_str(&out));
}

static void on_any(void *user)
{
	struct keep_watch *w = user;
	bool same = true;

	for (enum keep_watch_what i = 0; i < KEEP_WATCH_COUNT; i++) {
		char *message = message_make(kube_informer_store(w->informer), i);

		same &= strcmp(message, w->messages[i]) == 0;
		free(w->messages[i]);
		w->messages[i] = message;
	}
	if (!same)
		w->on_change(w->user);
}

const char *keep_watch_message(const struct keep_watch *w, enum keep_watch_what what)
{
	return w->messages[what];
}

struct keep_watch *keep_watch_new(struct kube_client *client, const char *ns,
				  void (*on_change)(void *user), void *user)
{
	struct keep_watch *w = xcalloc(1, sizeof(*w));
	struct kube_informer_spec informer = {
		.sources = {{&kube_configurationstates, problem_decode}},
		.n_sources = 1,
		.ns = ns,
		.free_value = problem_free,
		.on_any = on_any,
		.user = w,
	};

	for (size_t i = 0; i < KEEP_WATCH_COUNT; i++)
		w->messages[i] = xstrdup("");
	w->on_change = on_change;
	w->user = user;
	w->informer = kube_informer_new(client, &informer);
	return w;
}

struct keep_watch *keep_watch_free(struct keep_watch *w)
{
	if (!w)
		return NULL;
	kube_informer_free(w->informer);
	for (size_t i = 0; i < KEEP_WATCH_COUNT; i++)
		free(w->messages[i]);
	free(w);
	return NULL;
}
