/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Drives the API writer's state machine (writer_fsm.c) with a client and a timer.
 */
#include <ev.h>

#include "lib/kube/client/client_impl.h"
#include "lib/kube/write/reverts.h"
#include "metallb/json.h"
#include "metallb/kube_event.h"
#include "metallb/list.h"
#include "metallb/log.h"
#include "metallb/loop.h"
#include "metallb/writer.h"
#include "metallb/xalloc.h"

struct writer {
	struct kube_client *client;
	struct writer_fsm *fsm;
	const char *failure_message;
	ev_timer timer;
	usec_t due; /* the timer's deadline while it is active */
	struct list in_flight;
	struct kube_recorder *recorder; /* NULL until the first Event */
	void (*flushed)(void *user);    /* NULL unless flushing */
	void *user;
};

struct in_flight {
	struct list list;
	struct writer *writer;
	const char *key; /* owned by the state machine */
	struct kube_call *call;
	const struct kube_resource *resource;
	/* After a reverted write: the metadata of the written object, and when to read it again. */
	json_object *metadata;
	ev_timer timer;
};

static void run(struct writer *w);

static void in_flight_free(struct in_flight *flight)
{
	ev_timer_stop(kube_client_loop(flight->writer->client), &flight->timer);
	list_del(&flight->list);
	json_object_put(flight->metadata);
	free(flight);
}

static void on_reverted_object(void *user, const struct kube_result *result)
{
	struct in_flight *flight = user;
	struct writer *w = flight->writer;
	const char *program = kube_client_program(w->client);
	struct kube_event_object object = {
		flight->resource, kube_json_str(flight->metadata, "namespace"),
		kube_json_str(flight->metadata, "name"), kube_json_str(flight->metadata, "uid")};
	_cleanup_(buf_fini) struct buf managers = {0};

	reverts_format_managers(result->text, program, &managers);
	_cleanup_free_ char *message =
		xasprintf("another client keeps reverting the changes of %s, which is backing off; "
			  "other field managers, latest first: %s",
			  program, managers.len > 0 ? buf_str(&managers) : "none recorded");

	log_limited(LOG_WARN, "write keeps being reverted, backing off", "kind",
		    flight->resource->kind, "namespace", object.ns, "name", object.name, "managers",
		    buf_str(&managers), NULL);
	if (!w->recorder)
		w->recorder = kube_recorder_new(w->client, program, NULL);
	if (*object.name)
		kube_recorder_event(w->recorder, &object, "Warning", WRITER_REVERTED, message);
	in_flight_free(flight);
}

/*
 * Reads the object during the backoff, because each of our writes removes the other client from
 * managedFields. Uses a list request, since RBAC allows those for everything that is watched.
 */
static void on_backoff_timer(struct ev_loop *loop, ev_timer *timer, int events)
{
	struct in_flight *flight = timer->data;
	struct kube_ref ref = {flight->resource, kube_json_str(flight->metadata, "namespace")};
	_cleanup_free_ char *selector =
		xasprintf("metadata.name=%s", kube_json_str(flight->metadata, "name"));

	(void)loop;
	(void)events;
	ref.ns = flight->resource->namespaced ? ref.ns : NULL;
	flight->call = kube_client_list(flight->writer->client, &ref,
					&(struct kube_list_options){.field_selector = selector},
					on_reverted_object, flight);
}

static void on_response(void *user, const struct kube_result *result)
{
	struct in_flight *flight = user;
	struct writer *w = flight->writer;
	_cleanup_free_ char *key = xstrdup(flight->key);

	flight->call = NULL;
	if (writer_fsm_done(w->fsm, key, result, clock_now()) && w->failure_message)
		log_error(w->failure_message, "object", key, "error", result->message, NULL);
	usec_t backoff = writer_fsm_take_backoff(w->fsm);

	if (backoff > 0) {
		flight->metadata = json_object_get(kube_json_get(result->body, "metadata"));
		loop_timer_at(kube_client_loop(w->client), &flight->timer,
			      clock_now() + backoff * 3 / 4);
	} else {
		in_flight_free(flight);
	}
	run(w);
}

static struct kube_call *send_list(struct kube_client *c, const struct write_request *request,
				   struct in_flight *flight)
{
	_cleanup_free_ char *selector =
		request->ref.name ? xasprintf("metadata.name=%s", request->ref.name) : NULL;
	struct kube_list_options options = {.field_selector = selector, .limit = request->limit};

	return kube_client_list(c, &request->ref, &options, on_response, flight);
}

static struct kube_call *send(struct kube_client *c, const struct write_request *request,
			      struct in_flight *flight)
{
	static const enum kube_patch patches[] = {
		[WRITER_MERGE_PATCH] = KUBE_PATCH_MERGE,
		[WRITER_JSON_PATCH] = KUBE_PATCH_JSON,
		[WRITER_APPLY] = KUBE_PATCH_APPLY,
	};
	struct kube_patch_options patch = {request->manager, request->force};
	const char *body = buf_str(&request->body);

	switch (request->verb) {
	case WRITER_GET:
		return kube_client_get(c, &request->ref, on_response, flight);
	case WRITER_LIST:
		return send_list(c, request, flight);
	case WRITER_CREATE:
		return kube_client_create(c, &request->ref, body, on_response, flight);
	case WRITER_CREATE_NAMED:
		return kube_client_create_named(c, &request->ref, body, on_response, flight);
	case WRITER_UPDATE:
		return kube_client_update(c, &request->ref, body, on_response, flight);
	case WRITER_MERGE_PATCH:
	case WRITER_JSON_PATCH:
	case WRITER_APPLY:
		return kube_client_patch(c, &request->ref, patches[request->verb], body, &patch,
					 on_response, flight);
	case WRITER_DELETE:
		return kube_client_delete(c, &request->ref, request->uid, on_response, flight);
	case WRITER_NONE:
		break;
	}
	return NULL;
}

static void schedule(struct writer *w)
{
	usec_t due = writer_fsm_deadline(w->fsm);

	if (ev_is_active(&w->timer) && due == w->due)
		return;
	w->due = due;
	loop_timer_at(kube_client_loop(w->client), &w->timer, due);
}

/* Sends all due requests. The flush callback may free `w`. */
static void run(struct writer *w)
{
	usec_t now = clock_now();
	struct write_request request;
	const char *key;
	const struct kube_resource *unobserved;

	while (writer_fsm_next(w->fsm, now, &key, &request)) {
		struct in_flight *flight = xcalloc(1, sizeof(*flight));

		if (request.log_message)
			log_info(request.log_message, "kind", request.ref.resource->kind, "name",
				 request.ref.name ? request.ref.name : "", NULL);
		flight->writer = w;
		flight->key = key;
		flight->resource = request.ref.resource;
		ev_init(&flight->timer, on_backoff_timer);
		flight->timer.data = flight;
		list_add_tail(&w->in_flight, &flight->list);
		flight->call = send(w->client, &request, flight);
		write_request_fini(&request);
	}
	unobserved = writer_fsm_take_unobserved(w->fsm);
	if (unobserved)
		kube_client_probe_watch(w->client, unobserved);
	schedule(w);
	if (w->flushed && !writer_fsm_is_flushing(w->fsm, now)) {
		void (*flushed)(void *user) = w->flushed;

		w->flushed = NULL;
		flushed(w->user);
	}
}

static void on_timer(struct ev_loop *loop, ev_timer *timer, int events)
{
	(void)loop;
	(void)events;
	run(timer->data);
}

void writer_enqueue(struct writer *w, const char *key)
{
	usec_t now = clock_now();

	writer_fsm_enqueue(w->fsm, key, now);
	schedule(w);
}

void writer_flush(struct writer *w, void (*done)(void *user), void *user)
{
	w->flushed = done;
	w->user = user;
	writer_fsm_flush(w->fsm);
	run(w);
}

struct writer *writer_new(struct kube_client *client, const struct writer_spec *spec)
{
	struct writer *w = xcalloc(1, sizeof(*w));

	w->client = client;
	w->fsm = writer_fsm_new(spec, &random_system);
	w->failure_message = spec->failure_message;
	list_init(&w->in_flight);
	ev_init(&w->timer, on_timer);
	w->timer.data = w;
	return w;
}

struct writer *writer_free(struct writer *w)
{
	struct list *pos, *tmp;

	if (!w)
		return NULL;
	ev_timer_stop(kube_client_loop(w->client), &w->timer);
	list_for_each_safe (pos, tmp, &w->in_flight) {
		struct in_flight *flight = container_of(pos, struct in_flight, list);

		kube_client_cancel(flight->call);
		in_flight_free(flight);
	}
	kube_recorder_free(w->recorder);
	writer_fsm_free(w->fsm);
	free(w);
	return NULL;
}
