#include "operator/cli/model/watch.h"

#include <ev.h>
#include <string.h>

#include "metallb/kube_client.h"
#include "metallb/kube_informer.h"
#include "metallb/log.h"
#include "metallb/xalloc.h"
#include "operator/cli/client/credentials.h"
#include "operator/cli/model/facts.h"
#include "operator/cli/vip/vip_poller.h"

#define SETTLE     0.03 /* debounce delay in seconds */
#define TICK       1.
#define FIRST_WAIT (5 * USEC_PER_SEC)  /* timeout for the initial lists */
#define RENEW      (30 * USEC_PER_SEC) /* reload credentials after failing for this long */
/* After an update, pause for this multiple of its duration to limit CPU usage. */
#define SHARE 4

struct watched_source {
	struct watched *w;
	enum doctor_fact fact;
	const struct fact_source *from;
	char *selector; /* field selector for a single object */
	struct kube_informer *informer;
	bool changed;
};

struct watched {
	struct cli_options opt;
	void (*on_change)(void *user);
	void *user;
	struct ev_loop *loop;
	struct kube_client *client;
	struct vip_poller *vip_poller;
	struct doctor_facts facts;
	struct watched_source sources[FACT_COUNT];
	size_t n_sources;
	ev_timer settle, tick;
	usec_t ahead; /* API server clock minus local clock */
	usec_t began, well, ready;
	char *problem, *server;
};

/* ---- informers ---- */

static void *decode_service(struct json_object *json, struct err *err)
{
	const char *type = kube_json_str(kube_json_get(json, "spec"), "type");
	bool external = json_at(json, "spec", "externalIPs") != NULL;

	err->msg[0] = '\0';
	return external || strcmp(type, "LoadBalancer") == 0 ? kube_decode_json(json, err) : NULL;
}

static void schedule(struct watched *w)
{
	usec_t now = clock_now();
	double wait = w->ready > now ? (double)(w->ready - now) / (double)USEC_PER_SEC : 0.;

	if (ev_is_active(&w->settle))
		return;
	ev_timer_set(&w->settle, wait > SETTLE ? wait : SETTLE, 0.);
	ev_timer_start(w->loop, &w->settle);
}

static void on_object(void *user, const char *key, void *before, void *after)
{
	struct watched_source *s = user;

	(void)key;
	(void)before;
	(void)after;
	s->changed = true;
	if (s->fact != FACT_LEASE) /* renewed every few seconds */
		schedule(s->w);
}

static void on_listed(void *user)
{
	struct watched_source *s = user;

	s->changed = true;
	schedule(s->w);
}

static void on_state(void *user, const char *error)
{
	(void)error;
	schedule(((struct watched_source *)user)->w);
}

static void source_start(struct watched_source *s)
{
	struct kube_informer_spec spec = {
		.sources = {{s->from->resource, kube_decode_json, .protobuf = true}},
		.n_sources = 1,
		.ns = fact_source_ns(s->from, s->w->facts.ns),
		.field_selector = s->from->selector,
		.free_value = kube_free_json,
		.on_change = on_object,
		.on_synced = on_listed,
		.on_state = on_state,
		.user = s,
	};

	if (s->from->resource == &kube_services)
		spec.sources[0].decode = decode_service;
	if (s->from->resource == &kube_endpointslices) /* fallback for Kubernetes < 1.21 */
		spec.sources[spec.n_sources++] = (struct kube_source){
			&kube_endpointslices_v1beta1, kube_decode_json, .protobuf = true};
	if (s->from->name) {
		free(s->selector);
		spec.field_selector = s->selector = xasprintf("metadata.name=%s", s->from->name);
	}
	s->changed = true;
	s->informer = kube_informer_new(s->w->client, &spec);
}

static struct json_object *list_of(const struct kube_store *store)
{
	struct json_object *whole = json_object_new_object(), *items = json_object_new_array();
	struct json_object *o;

	for (size_t pos = 0; (o = kube_store_next(store, &pos, NULL));)
		json_object_array_add(items, json_object_get(o));
	json_object_object_add(whole, "items", items);
	return whole;
}

static void source_read(struct watched_source *s)
{
	struct doctor_known *k = &s->w->facts.known[s->fact];
	const struct kube_store *store = kube_informer_store(s->informer);
	const char *error = kube_informer_error(s->informer);
	size_t first = 0;

	if (!kube_informer_is_synced(s->informer)) {
		if (k->value) /* keep the old value while resyncing after a reconnect */
			return;
		free(k->problem);
		k->problem = kube_informer_is_not_served(s->informer)
				     ? NULL
				     : xstrdup(error ? error : "not synced yet");
		return;
	}
	if (!s->changed)
		return;
	s->changed = false;
	free(k->problem);
	json_object_put(k->value);
	k->problem = NULL;
	k->value = s->from->name ? json_object_get(kube_store_next(store, &first, NULL))
				 : list_of(store);
}

/* ---- the connection ---- */

static void on_version(void *user, const struct kube_result *r)
{
	struct watched *w = user;

	if (r->date > 0) /* The Date header has whole seconds; assume the midpoint. */
		w->ahead = r->date * USEC_PER_SEC + USEC_PER_SEC / 2 - clock_wall();
}

static void disconnect(struct watched *w)
{
	for (size_t i = 0; i < w->n_sources; i++)
		w->sources[i].informer = kube_informer_free(w->sources[i].informer);
	w->vip_poller = vip_poller_free(w->vip_poller);
	w->client = kube_client_free(w->client);
}

static bool connect_to(struct watched *w, struct err *err)
{
	struct kube_client *client = cli_connect(&w->opt, err);

	if (!client)
		return false;
	disconnect(w);
	w->client = client;
	w->well = clock_now();
	free(w->server);
	w->server = xstrdup(kube_client_server(client));
	kube_client_get_path(client, "/version", on_version, w);
	w->vip_poller = vip_poller_new(client, &w->facts.known[FACT_VIP].value);
	for (size_t i = 0; i < w->n_sources; i++)
		source_start(&w->sources[i]);
	return true;
}

/* ---- updates ---- */

/* Returns whether every informer has either synced or failed. */
static bool watched_is_complete(const struct watched *w)
{
	for (size_t i = 0; i < w->n_sources; i++)
		if (!kube_informer_is_synced(w->sources[i].informer) &&
		    !kube_informer_error(w->sources[i].informer))
			return false;
	return true;
}

/*
 * Returns an error if a synced informer fails or if none could sync. A single kind that was never
 * readable does not make the facts stale.
 */
static const char *find_problem(const struct watched *w)
{
	const char *refusal = NULL;

	for (size_t i = 0; i < w->n_sources; i++) {
		const struct kube_informer *informer = w->sources[i].informer;
		const char *error = kube_informer_error(informer);

		if (error && kube_informer_is_synced(informer))
			return error;
		if (!error && kube_informer_is_synced(informer))
			refusal = "";
		else if (error && !refusal)
			refusal = error;
	}
	return refusal && *refusal ? refusal : NULL;
}

static void look(struct watched *w)
{
	usec_t began = clock_now();
	struct err err;

	free(w->problem);
	w->problem = find_problem(w) ? xstrdup(find_problem(w)) : NULL;
	if (w->problem && began - w->well > RENEW)
		(void)connect_to(w, &err); /* w->problem already reports the failure */
	if (!w->problem || began - w->well > RENEW)
		w->well = began;
	if (!watched_is_complete(w) && began - w->began < FIRST_WAIT)
		return;
	w->on_change(w->user);
	w->ready = clock_now() + SHARE * (clock_now() - began);
}

static void on_settled(struct ev_loop *loop, ev_timer *t, int events)
{
	(void)loop;
	(void)events;
	look(t->data);
}

static void on_tick(struct ev_loop *loop, ev_timer *t, int events)
{
	(void)loop;
	(void)events;
	schedule(t->data);
}

const struct doctor_facts *watched_facts(struct watched *w)
{
	for (size_t i = 0; i < w->n_sources; i++)
		source_read(&w->sources[i]);
	w->facts.now = clock_wall() + w->ahead;
	return &w->facts;
}

const char *watched_problem(const struct watched *w)
{
	return w->problem;
}

const char *watched_server(const struct watched *w)
{
	return w->server;
}

struct watched *watched_new(const struct cli_options *opt, void (*on_change)(void *user),
			    void *user, struct err *err)
{
	struct watched *w = xcalloc(1, sizeof(*w));

	log_set_level(LOG_NONE); /* errors appear in the status instead */
	w->opt = *opt;
	w->on_change = on_change;
	w->user = user;
	w->loop = ev_default_loop(0);
	w->facts.ns = opt->ns;
	w->began = clock_now();
	for (enum doctor_fact fact = 0; fact < FACT_COUNT; fact++)
		if (fact_sources[fact].sets & (FACTS_STATUS | FACTS_PLAN))
			w->sources[w->n_sources++] = (struct watched_source){
				.w = w, .fact = fact, .from = &fact_sources[fact]};
	ev_timer_init(&w->settle, on_settled, 0., 0.);
	ev_timer_init(&w->tick, on_tick, TICK, TICK);
	w->settle.data = w->tick.data = w;
	if (!connect_to(w, err))
		return watched_free(w);
	ev_timer_start(w->loop, &w->tick);
	return w;
}

struct watched *watched_free(struct watched *w)
{
	if (!w)
		return NULL;
	ev_timer_stop(w->loop, &w->settle);
	ev_timer_stop(w->loop, &w->tick);
	disconnect(w);
	for (size_t i = 0; i < w->n_sources; i++)
		free(w->sources[i].selector);
	doctor_facts_fini(&w->facts);
	free(w->problem);
	free(w->server);
	free(w);
	return NULL;
}
