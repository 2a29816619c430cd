/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/cli/model/watch.h"

#include <ev.h>
#include <string.h>
#include <sys/param.h>

#include "metallb/http.h"
#include "metallb/kube_client.h"
#include "metallb/kube_informer.h"
#include "metallb/log.h"
#include "metallb/xalloc.h"
#include "operator/cli/client/connection.h"
#include "operator/cli/model/facts.h"
#include "operator/cli/vip/vip_poller.h"

#define DEBOUNCE        0.03 /* debounce delay in seconds */
#define TICK            1.
#define SYNC_TIMEOUT    (5 * USEC_PER_SEC)  /* timeout for the initial lists */
#define RECONNECT_AFTER (30 * USEC_PER_SEC) /* renew the connection after this much failure */
#define LEASE_INTERVAL  (5 * USEC_PER_SEC)
/*
 * Without a reply to the request for the Lease. Shorter than the connect timeout, so that the error
 * does not depend on whether the request needs a new connection.
 */
#define SILENT_AFTER (HTTP_CONNECT_TIMEOUT - 3 * USEC_PER_SEC)
/* To limit CPU usage, the pause after each update is this many times as long as the update. */
#define PAUSE_FACTOR 4

struct fact_watch_source {
	struct fact_watch *w;
	enum fact fact;
	const struct fact_source *source;
	struct kube_informer *informer; /* NULL if source->find_ns() names no namespace */
	char *found_ns;                 /* the result of source->find_ns() */
	bool changed;
};

struct fact_watch {
	struct cli_options opt;
	void (*on_change)(void *user);
	void *user;
	struct ev_loop *loop;
	struct kube_client *client;
	struct vip_poller *vip_poller;
	struct facts facts;
	struct fact_watch_source sources[FACT_COUNT];
	size_t n_sources;
	struct kube_call *lease_call; /* NULL unless in flight */
	usec_t lease_asked_at;
	bool lease_was_answered, lease_failed; /* `lease_failed`: the last request had no reply */
	ev_timer debounce, tick;
	usec_t clock_offset; /* API server clock minus local clock */
	usec_t started_at, healthy_at, next_update;
	char *problem;
};

/* ---- informers ---- */

static void *decode_service(struct json_object *json, struct err *err)
{
	const char *type = kube_json_str(kube_json_get(json, "spec"), "type");
	bool external = json_at(json, "spec", "externalIPs") != NULL;

	err->msg[0] = '\0';
	return external || strcmp(type, "LoadBalancer") == 0 ? kube_decode_json(json, err) : NULL;
}

static void schedule(struct fact_watch *w)
{
	usec_t now = clock_now();
	double wait =
		w->next_update > now ? (double)(w->next_update - now) / (double)USEC_PER_SEC : 0.;

	if (ev_is_active(&w->debounce))
		return;
	ev_timer_set(&w->debounce, MAX(wait, DEBOUNCE), 0.);
	ev_timer_start(w->loop, &w->debounce);
}

static void on_object(void *user, const char *key, void *before, void *after)
{
	struct fact_watch_source *s = user;

	(void)key;
	(void)before;
	(void)after;
	s->changed = true;
	schedule(s->w);
}

static void on_synced(void *user)
{
	struct fact_watch_source *s = user;

	s->changed = true;
	schedule(s->w);
}

static void on_state(void *user, const char *error)
{
	(void)error;
	schedule(((struct fact_watch_source *)user)->w);
}

static void source_start(struct fact_watch_source *s)
{
	struct kube_informer_spec spec = {
		.sources = {{s->source->resource, kube_decode_json, .protobuf = true}},
		.n_sources = 1,
		.ns = s->found_ns ?: fact_source_ns(s->source, s->w->facts.ns),
		.name = s->source->name,
		.field_selector = s->source->selector,
		.label_selector = s->source->labels,
		.free_value = kube_free_json,
		.on_change = on_object,
		.on_synced = on_synced,
		.on_state = on_state,
		.user = s,
	};

	if (s->source->resource == &kube_services)
		spec.sources[0].decode = decode_service;
	if (s->source->resource == &kube_endpointslices) /* fallback for Kubernetes < 1.21 */
		spec.sources[spec.n_sources++] = (struct kube_source){
			&kube_endpointslices_v1beta1, kube_decode_json, .protobuf = true};
	s->changed = true;
	if (!s->source->find_ns || s->found_ns)
		s->informer = kube_informer_new(s->w->client, &spec);
}

/* Moves the informer if the other facts name another namespace for it. */
static void source_follow(struct fact_watch_source *s)
{
	const char *ns = s->source->find_ns ? s->source->find_ns(&s->w->facts) : NULL;
	struct fact_result *res = &s->w->facts.results[s->fact];

	if (str_eq(ns, s->found_ns))
		return;
	s->informer = kube_informer_free(s->informer);
	free(s->found_ns);
	s->found_ns = ns ? xstrdup(ns) : NULL;
	json_object_put(res->value);
	free(res->error);
	*res = (struct fact_result){0};
	source_start(s);
}

static struct json_object *list_of(const struct kube_store *store)
{
	struct json_object *items = json_new("[]");
	struct json_object *o;

	for (size_t pos = 0; (o = kube_store_next(store, &pos, NULL));)
		json_append(items, "%p", json_object_get(o));
	return json_new("{'items':%p}", items);
}

static void source_read(struct fact_watch_source *s)
{
	struct fact_result *res = &s->w->facts.results[s->fact];
	const struct kube_store *store = kube_informer_store(s->informer);
	const char *error = kube_informer_error(s->informer);
	size_t first = 0;

	if (!kube_informer_is_synced(s->informer)) {
		bool forbidden = kube_informer_is_forbidden(s->informer);
		bool not_served = kube_informer_is_not_served(s->informer);

		if (res->value && !forbidden && !not_served)
			return; /* See has_old_list(). */
		json_object_put(res->value);
		free(res->error);
		*res = (struct fact_result){.forbidden = forbidden};
		if (!not_served)
			res->error = xstrdup(error ? error : "not synced yet");
		return;
	}
	if (!s->changed)
		return;
	s->changed = false;
	free(res->error);
	json_object_put(res->value);
	res->error = NULL;
	res->forbidden = false;
	res->value = s->source->name ? json_object_get(kube_store_next(store, &first, NULL))
				     : list_of(store);
}

/* ---- the operator's Lease ---- */

/*
 * The Lease is polled, because a watch cannot tell an operator that stopped renewing it from an API
 * server that stopped replying.
 */
static void on_lease(void *user, const struct kube_result *r)
{
	struct fact_watch *w = user;
	struct fact_result *res = &w->facts.results[FACT_LEASE];

	w->lease_call = NULL;
	w->lease_was_answered = true;
	w->lease_failed = r->status == 0;
	json_object_put(res->value);
	free(res->error);
	*res = (struct fact_result){
		.value = r->ok ? json_object_get(r->body) : NULL,
		.error = r->ok || r->status == 404 ? NULL : xstrdup(r->message),
		.forbidden = r->status == 403,
		.read_at = facts_reply_time(r->date),
	};
	schedule(w);
}

static void request_lease(struct fact_watch *w)
{
	const struct fact_source *source = &fact_sources[FACT_LEASE];
	struct kube_ref ref = {source->resource, w->facts.ns, source->name, NULL};

	w->lease_asked_at = clock_now();
	w->lease_call = kube_client_get(w->client, &ref, on_lease, w);
}

static void poll_lease(struct fact_watch *w)
{
	if (clock_now() - w->lease_asked_at < (w->lease_call ? SILENT_AFTER : LEASE_INTERVAL))
		return;
	if (w->lease_call) {
		kube_client_cancel(w->lease_call);
		on_lease(w, &(struct kube_result){.message = "the API server does not reply"});
	}
	request_lease(w);
}

/* ---- the connection ---- */

static void on_version(void *user, const struct kube_result *r)
{
	struct fact_watch *w = user;

	if (r->date > 0)
		w->clock_offset = facts_reply_time(r->date) - clock_wall();
}

static void disconnect(struct fact_watch *w)
{
	for (size_t i = 0; i < w->n_sources; i++)
		w->sources[i].informer = kube_informer_free(w->sources[i].informer);
	w->vip_poller = vip_poller_free(w->vip_poller);
	w->client = kube_client_free(w->client);
}

static bool reconnect(struct fact_watch *w, struct err *err)
{
	struct kube_client *client = cli_connect(&w->opt, &w->facts.kubectl_flags, err);

	if (!client)
		return false;
	disconnect(w);
	w->client = client;
	w->healthy_at = clock_now();
	kube_client_get_path(client, "/version", on_version, w);
	request_lease(w);
	w->vip_poller = vip_poller_new(client, &w->facts.results[FACT_VIP].value);
	for (size_t i = 0; i < w->n_sources; i++)
		source_start(&w->sources[i]);
	return true;
}

/* ---- updates ---- */

/* Returns whether every fact has either arrived or failed. */
static bool fact_watch_is_complete(const struct fact_watch *w)
{
	for (size_t i = 0; i < w->n_sources; i++)
		if (w->sources[i].informer && !kube_informer_is_synced(w->sources[i].informer) &&
		    !kube_informer_error(w->sources[i].informer))
			return false;
	return w->lease_was_answered;
}

/*
 * Returns an error message if the API server does not reply, if a previously synced informer is
 * failing or if no informer could sync; otherwise NULL. A resource kind that was never readable is
 * not an error as long as other kinds have synced.
 */
static const char *find_problem(const struct fact_watch *w)
{
	const char *first_error = NULL;

	for (size_t i = 0; i < w->n_sources; i++) {
		const struct kube_informer *informer = w->sources[i].informer;

		if (!informer)
			continue;
		const char *error = kube_informer_error(informer);

		if (error && kube_informer_is_synced(informer))
			return error;
		if (!error && kube_informer_is_synced(informer))
			first_error = "";
		else if (error && !first_error)
			first_error = error;
	}
	if (first_error && *first_error)
		return first_error;
	return w->lease_failed ? w->facts.results[FACT_LEASE].error : NULL;
}

/* Returns whether a fact still has its value from before the last reconnect. */
static bool has_old_list(const struct fact_watch *w)
{
	for (const struct fact_watch_source *s = w->sources; s < w->sources + w->n_sources; s++)
		if (w->facts.results[s->fact].value && !kube_informer_is_synced(s->informer))
			return true;
	return false;
}

static void update(struct fact_watch *w)
{
	(void)fact_watch_facts(w); /* An informer that it starts delays the first update. */
	const char *problem = find_problem(w), *cause = connection_error(w->opt.connection);
	struct err err;

	free(w->problem);
	w->problem = problem ? xstrdup(cause ? cause : problem) : NULL;
	if (!problem) {
		w->healthy_at = clock_now();
	} else if (clock_now() - w->healthy_at > RECONNECT_AFTER) {
		if (connection_renew(w->opt.connection))
			(void)reconnect(w, &err); /* w->problem already reports the failure */
		w->healthy_at = clock_now();
	}
	usec_t started_at = clock_now();

	if (!fact_watch_is_complete(w) && started_at - w->started_at < SYNC_TIMEOUT)
		return;
	w->on_change(w->user);
	w->next_update = clock_now() + PAUSE_FACTOR * (clock_now() - started_at);
}

static void on_debounce(struct ev_loop *loop, ev_timer *t, int events)
{
	(void)loop;
	(void)events;
	update(t->data);
}

static void on_tick(struct ev_loop *loop, ev_timer *t, int events)
{
	(void)loop;
	(void)events;
	poll_lease(t->data);
	schedule(t->data);
}

const struct facts *fact_watch_facts(struct fact_watch *w)
{
	/* In enum fact, a fact comes after those that name its namespace. */
	for (size_t i = 0; i < w->n_sources; i++) {
		source_follow(&w->sources[i]);
		if (w->sources[i].informer)
			source_read(&w->sources[i]);
	}
	w->facts.now = clock_wall() + w->clock_offset;
	return &w->facts;
}

const char *fact_watch_error(const struct fact_watch *w)
{
	return w->problem || !has_old_list(w) ? w->problem : "still reading after a reconnect";
}

const char *fact_watch_server(const struct fact_watch *w)
{
	return connection_server(w->opt.connection);
}

struct fact_watch *fact_watch_new(const struct cli_options *opt, void (*on_change)(void *user),
				  void *user, struct err *err)
{
	struct fact_watch *w = xcalloc(1, sizeof(*w));

	log_set_level(LOG_NONE); /* errors appear in the status instead */
	w->opt = *opt;
	w->on_change = on_change;
	w->user = user;
	w->loop = ev_default_loop(0);
	w->facts.ns = opt->ns;
	w->facts.results[FACT_LEASE].error = xstrdup("not read yet");
	w->started_at = clock_now();
	for (enum fact fact = 0; fact < FACT_COUNT; fact++)
		if (fact != FACT_LEASE && fact_sources[fact].sets & (FACTS_STATUS | FACTS_PLAN))
			w->sources[w->n_sources++] = (struct fact_watch_source){
				.w = w, .fact = fact, .source = &fact_sources[fact]};
	ev_timer_init(&w->debounce, on_debounce, 0., 0.);
	ev_timer_init(&w->tick, on_tick, TICK, TICK);
	w->debounce.data = w->tick.data = w;
	if (!reconnect(w, err))
		return fact_watch_free(w);
	ev_timer_start(w->loop, &w->tick);
	return w;
}

struct fact_watch *fact_watch_free(struct fact_watch *w)
{
	if (!w)
		return NULL;
	ev_timer_stop(w->loop, &w->debounce);
	ev_timer_stop(w->loop, &w->tick);
	disconnect(w);
	for (size_t i = 0; i < w->n_sources; i++)
		free(w->sources[i].found_ns);
	facts_fini(&w->facts);
	free(w->problem);
	free(w);
	return NULL;
}
