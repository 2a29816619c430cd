#include "operator/services/released_store.h"

#include <stdio.h>

#include "metallb/xalloc.h"
#include "operator/ipam/released_ips.h"

#define CONFIGMAP_KEY  "addresses"
#define DEBOUNCE_DELAY (3 * USEC_PER_SEC)

struct released_store {
	const struct reconcile_context *p;
	bool loaded, exists, dirty;
	bool read_failed; /* The ConfigMap could not be read, so a write would lose its records. */
	usec_t read_at;   /* wall-clock time of the last retry */
};

void released_store_load(struct released_store *m, const struct kube_result *response, usec_t wall)
{
	struct released_ips *released_ips = balancers_released_ips(m->p->balancers);

	m->loaded = true;
	m->exists = response->ok;
	m->read_failed = !response->ok && response->status != 404;
	if (response->ok) {
		struct json_object *data = kube_json_get(response->body, "data");
		size_t bad =
			released_ips_parse(released_ips, kube_json_str(data, CONFIGMAP_KEY), wall);
		char n[24];

		snprintf(n, sizeof(n), "%zu", bad);
		if (bad > 0)
			outbox_log(m->p->outbox, LOG_WARN,
				   "ConfigMap " RECONCILE_HISTORY_NAME " has invalid lines",
				   "lines", n, NULL);
	} else if (m->read_failed) {
		reconcile_enqueue(m->p, RECONCILE_HISTORY, RECONCILE_HISTORY_NAME);
		outbox_log(m->p->outbox, LOG_ERROR, "failed to read allocation history", "error",
			   response->message, NULL);
	}
}

static void next_request(void *user, const char *key, usec_t now, struct write_request *step)
{
	struct released_store *m = user;
	_cleanup_(buf_fini) struct buf text = {0};

	step->ref = (struct kube_ref){&kube_configmaps, m->p->spec->ns, key, NULL};
	if (m->read_failed) {
		m->read_at = m->p->wall_offset + now;
		step->verb = WRITER_GET;
		return;
	}
	if (!m->dirty)
		return;
	m->dirty = false;
	released_ips_format(balancers_released_ips(m->p->balancers), m->p->wall_offset + now,
			    &text);
	step->verb = m->exists ? WRITER_MERGE_PATCH : WRITER_CREATE_NAMED;
	buf_json(&step->body,
		 "{'apiVersion':'v1','kind':'ConfigMap','metadata':{'name':%s,"
		 "'labels':{'app':'metallb'}},'data':{'" CONFIGMAP_KEY "':%s}}",
		 key, buf_str(&text));
}

static void done(void *user, const char *key, enum write_verb verb,
		 const struct kube_result *response)
{
	struct released_store *m = user;

	(void)key;
	if (verb == WRITER_GET) {
		if (response->ok || response->status == 404)
			released_store_load(m, response, m->read_at);
		return;
	}
	m->dirty |= !response->ok;
	if (response->ok || response->status == 404 || response->status == 409)
		m->exists = response->status != 404;
}

bool released_store_is_loaded(const struct released_store *m)
{
	return m->loaded || !m->p->spec->services.reuse_released_ips;
}

void released_store_enqueue(struct released_store *m)
{
	if (!m->p->spec->services.reuse_released_ips)
		return;
	m->dirty = true;
	reconcile_enqueue(m->p, RECONCILE_HISTORY, RECONCILE_HISTORY_NAME);
}

struct writer_spec released_store_writer_spec(struct released_store *m)
{
	return (struct writer_spec){
		.failure_message = "failed to save allocation history",
		.next = next_request,
		.done = done,
		.user = m,
		.debounce = DEBOUNCE_DELAY,
	};
}

struct released_store *released_store_new(const struct reconcile_context *p)
{
	struct released_store *m = xcalloc(1, sizeof(*m));

	m->p = p;
	return m;
}

struct released_store *released_store_free(struct released_store *m)
{
	free(m);
	return NULL;
}
