#include "operator/services/remember.h"

#include <stdio.h>

#include "metallb/xalloc.h"
#include "operator/ipam/memory.h"

#define CONFIGMAP_KEY "addresses"
#define SETTLE        (3 * USEC_PER_SEC)

struct remember {
	const struct parts *p;
	bool loaded, exists, dirty;
	bool read_failed; /* A write would discard the stored records. */
	usec_t read_at;   /* wall-clock time of the last retry */
};

void remember_load(struct remember *m, const struct kube_result *answer, usec_t wall)
{
	struct memory *memory = balancers_memory(m->p->balancers);

	m->loaded = true;
	m->exists = answer->ok;
	m->read_failed = !answer->ok && answer->status != 404;
	if (answer->ok) {
		struct json_object *data = kube_json_get(answer->body, "data");
		size_t bad = memory_parse(memory, kube_json_str(data, CONFIGMAP_KEY), wall);
		char n[24];

		snprintf(n, sizeof(n), "%zu", bad);
		if (bad > 0)
			news_log(m->p->news, LOG_WARN,
				 "ConfigMap " RECONCILE_MEMORY_NAME " has invalid lines", "lines",
				 n, NULL);
	} else if (m->read_failed) {
		parts_touch(m->p, RECONCILE_MEMORY, RECONCILE_MEMORY_NAME);
		news_log(m->p->news, LOG_ERROR, "failed to read allocation history", "error",
			 answer->message, NULL);
	}
}

static void next(void *user, const char *key, usec_t now, struct keep_step *step)
{
	struct remember *m = user;
	_cleanup_(buf_fini) struct buf text = {0};

	step->ref = (struct kube_ref){&kube_configmaps, m->p->spec->ns, key, NULL};
	if (m->read_failed) {
		m->read_at = m->p->epoch + now;
		step->verb = KEEP_GET;
		return;
	}
	if (!m->dirty)
		return;
	m->dirty = false;
	memory_format(balancers_memory(m->p->balancers), m->p->epoch + now, &text);
	step->verb = m->exists ? KEEP_MERGE : KEEP_CREATE_NAMED;
	buf_json(&step->body,
		 "{'apiVersion':'v1','kind':'ConfigMap','metadata':{'name':%s,"
		 "'labels':{'app':'metallb'}},'data':{'" CONFIGMAP_KEY "':%s}}",
		 key, buf_str(&text));
}

static void done(void *user, const char *key, enum keep_verb verb, const struct kube_result *answer)
{
	struct remember *m = user;

	(void)key;
	if (verb == KEEP_GET) {
		if (answer->ok || answer->status == 404)
			remember_load(m, answer, m->read_at);
		return;
	}
	m->dirty |= !answer->ok;
	if (answer->ok || answer->status == 404 || answer->status == 409)
		m->exists = answer->status != 404;
}

bool remember_is_known(const struct remember *m)
{
	return m->loaded || !m->p->spec->services.remember;
}

void remember_touch(struct remember *m)
{
	if (!m->p->spec->services.remember)
		return;
	m->dirty = true;
	parts_touch(m->p, RECONCILE_MEMORY, RECONCILE_MEMORY_NAME);
}

struct keep_spec remember_keep_spec(struct remember *m)
{
	return (struct keep_spec){
		.problem = "failed to save allocation history",
		.next = next,
		.done = done,
		.user = m,
		.settle = SETTLE,
	};
}

struct remember *remember_new(const struct parts *p)
{
	struct remember *m = xcalloc(1, sizeof(*m));

	m->p = p;
	return m;
}

struct remember *remember_free(struct remember *m)
{
	free(m);
	return NULL;
}
