/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writes the Events from correlate.c. Occurrences during an in-flight write are coalesced into the
 * next write, so a burst of duplicates costs two requests.
 */
#include "metallb/kube_event.h"

#include <ev.h>
#include <stdlib.h>
#include <sys/param.h>

#include "lib/kube/write/correlate.h"
#include "metallb/json.h"
#include "metallb/list.h"
#include "metallb/log.h"
#include "metallb/loop.h"
#include "metallb/xalloc.h"

#define WRITES_MAX    8    /* concurrent writes */
#define WAITING_MAX   2048 /* queued Events */
#define CONFLICTS_MAX 5
/* After a failed write, the recorder waits this long, and then sends only one write at a time. */
#define FAILURE_PAUSE (1 * USEC_PER_SEC)
/* Between the attempts of one Event, so that one that always fails does not slow the others. */
#define RETRY_DELAY (10 * USEC_PER_SEC)
/* An API server that has just started rejects requests until it has loaded the credentials. */
#define STARTUP_TIME (60 * USEC_PER_SEC)

/* A pending Event. The job ends when the latest count is written or the write is abandoned. */
struct job {
	struct list in_recorder; /* in the recorder's `waiting` or `writing` list */
	struct kube_recorder *recorder;
	struct kube_event *event; /* marked busy while the job exists */
	struct kube_call *call;
	unsigned count; /* the Event count in the in-flight write */
	unsigned conflicts;
	usec_t due;
};

struct kube_recorder {
	struct kube_client *client;
	struct kube_correlate *correlate;
	char *component, *host;
	struct list waiting, writing;
	size_t n_waiting, n_writing;
	usec_t paused_until;   /* 0 unless the last write has failed and will be retried */
	usec_t starting_until; /* STARTUP_TIME after the server was last unavailable */
	struct log_limit full;
	ev_timer timer;
};

static void pump(struct kube_recorder *r);

/* Events about cluster-scoped objects live in "default". */
static const char *event_ns(const struct kube_event *e)
{
	return e->ns[0] ? e->ns : "default";
}

static struct json_object *involved_object(const struct kube_event *e)
{
	_cleanup_(buf_fini) struct buf version = {0};

	kube_api_version(e->resource, &version);
	return json_new("{'kind':%s, 'apiVersion':%s, 'namespace'?:%s, 'name'?:%s, 'uid'?:%s, "
			"'resourceVersion'?:%s}",
			e->resource->kind, buf_str(&version), e->ns, e->name, e->uid,
			e->resource_version);
}

/* Returns the Event to create or, if it has been written before, the patch that updates it. */
static struct json_object *event_json(const struct kube_recorder *r, const struct kube_event *e)
{
	char first[32], last[32];
	struct json_object *o =
		json_new("{'count':%jd, 'message'?:%s, 'lastTimestamp':%s}", (int64_t)e->count,
			 e->message, clock_format_rfc3339(e->last, last));

	if (*e->annotations)
		json_set(o, "{'metadata':{'annotations':%p}}", json_verbatim(e->annotations));
	if (e->written)
		return o;
	json_set(o, "{'kind':'Event', 'apiVersion':'v1'}");
	json_set(json_child(o, "metadata", "{}"), "{'namespace':%s, 'name':%s}", event_ns(e),
		 e->event_name);
	json_set(o, "{'involvedObject':%p, 'type'?:%s, 'reason'?:%s, 'firstTimestamp':%s}",
		 involved_object(e), e->type, e->reason, clock_format_rfc3339(e->first, first));
	json_set(o, "{'source':{'component'?:%s, 'host'?:%s}}", r->component, r->host);
	json_set(o, "{'reportingComponent'?:%s, 'reportingInstance'?:%s}", r->component, r->host);
	return o;
}

static void job_end(struct job *j)
{
	list_del(&j->in_recorder);
	kube_event_release(j->event);
	free(j);
}

static void job_wait(struct job *j, usec_t due)
{
	struct kube_recorder *r = j->recorder;

	j->due = due;
	list_del(&j->in_recorder);
	list_add_tail(&r->waiting, &j->in_recorder);
	r->n_waiting++;
}

/* Transport errors, throttling and server errors say nothing about the Event. */
static bool is_unavailable(const struct kube_result *result)
{
	return result->status == 0 || result->status == 429 || result->status >= 500;
}

static bool may_retry(const struct kube_recorder *r, const struct kube_result *result, usec_t now)
{
	return is_unavailable(result) ||
	       ((result->status == 401 || result->status == 403) && now < r->starting_until);
}

/* Reports whether the write failed because the namespace is terminating, which is harmless. */
static bool is_namespace_terminating(const struct kube_result *result)
{
	json_object *causes = json_at(result->body, "details", "causes");

	return result->status == 403 && json_find(causes, "reason", "NamespaceTerminating");
}

static void on_written(void *user, const struct kube_result *result)
{
	struct job *j = user;
	struct kube_recorder *r = j->recorder;
	struct kube_event *e = j->event;
	usec_t now = clock_now();

	j->call = NULL;
	r->n_writing--;
	if (result->ok) {
		e->written = j->count;
		r->paused_until = 0;
	}
	if (is_unavailable(result))
		r->starting_until = now + STARTUP_TIME;
	if (result->ok && e->count == e->written) {
		job_end(j);
	} else if (result->ok) {
		job_wait(j, 0);
	} else if (result->status == 404 && e->written > 0) {
		e->written = 0; /* The Event has expired; recreate it. */
		job_wait(j, 0);
	} else if (result->status == 409 && e->written == 0 && j->conflicts++ < CONFLICTS_MAX) {
		e->written = 1; /* An earlier create succeeded, but its response was lost. */
		job_wait(j, 0);
	} else if (is_namespace_terminating(result)) {
		log_debug("kube: dropped Event in terminating namespace", "object", e->name,
			  "reason", e->reason, NULL);
		job_end(j);
	} else if (may_retry(r, result, now)) {
		r->paused_until = now + MAX(FAILURE_PAUSE, result->retry_after);
		job_wait(j, now + RETRY_DELAY);
	} else {
		log_limited(LOG_WARN, "kube: failed to write Event", "object", e->name, "reason",
			    e->reason, "error", result->message, NULL);
		job_end(j);
	}
	pump(r);
}

static void job_write(struct job *j)
{
	struct kube_recorder *r = j->recorder;
	struct kube_event *e = j->event;
	struct kube_ref ref = {.resource = &kube_events, .ns = event_ns(e), .name = e->event_name};
	struct json_object *body = event_json(r, e);
	const char *text = json_object_to_json_string_ext(body, JSON_C_TO_STRING_PLAIN);

	list_del(&j->in_recorder);
	list_add_tail(&r->writing, &j->in_recorder);
	r->n_waiting--;
	r->n_writing++;
	j->count = e->count;
	if (e->written)
		j->call = kube_client_patch(r->client, &ref, KUBE_PATCH_STRATEGIC, text, NULL,
					    on_written, j);
	else
		j->call = kube_client_create(r->client, &ref, text, on_written, j);
	json_object_put(body);
}

/* Starts the writes that are due and arms the timer for the rest. */
static void pump(struct kube_recorder *r)
{
	struct ev_loop *loop = kube_client_loop(r->client);
	usec_t now = clock_now(), due = USEC_NEVER;
	struct list *pos, *tmp;

	if (now < r->paused_until) {
		loop_timer_at(loop, &r->timer, r->paused_until);
		return;
	}
	list_for_each_safe (pos, tmp, &r->waiting) {
		struct job *j = container_of(pos, struct job, in_recorder);

		if (r->n_writing >= (r->paused_until ? 1 : WRITES_MAX))
			break; /* on_written() calls pump() again */
		if (j->due <= now)
			job_write(j);
		else if (j->due < due)
			due = j->due;
	}
	loop_timer_at(loop, &r->timer, due);
}

static void on_timer(struct ev_loop *loop, ev_timer *t, int revents)
{
	(void)loop;
	(void)revents;
	pump(t->data);
}

struct kube_recorder *kube_recorder_new(struct kube_client *c, const char *component,
					const char *host)
{
	struct kube_recorder *r = xcalloc(1, sizeof(*r));

	r->client = c;
	r->correlate = kube_correlate_new(&random_system);
	r->component = xstrdup(component);
	r->host = xstrdup(host ? host : "");
	list_init(&r->waiting);
	list_init(&r->writing);
	ev_timer_init(&r->timer, on_timer, 0., 0.);
	r->timer.data = r;
	return r;
}

struct kube_recorder *kube_recorder_free(struct kube_recorder *r)
{
	if (!r)
		return NULL;
	struct list *const lists[] = {&r->waiting, &r->writing};
	struct list *pos, *tmp;

	for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
		list_for_each_safe (pos, tmp, lists[i]) {
			struct job *j = container_of(pos, struct job, in_recorder);

			kube_client_cancel(j->call);
			job_end(j);
		}
	ev_timer_stop(kube_client_loop(r->client), &r->timer);
	kube_correlate_free(r->correlate);
	free(r->component);
	free(r->host);
	free(r);
	return NULL;
}

void kube_recorder_event(struct kube_recorder *r, const struct kube_event_object *object,
			 const char *type, const char *reason, const char *message)
{
	usec_t now = clock_now();
	unsigned suppressed;
	struct kube_event *e;
	struct job *j;

	if (r->n_waiting >= WAITING_MAX) {
		if (log_limit_ok(&r->full, now, 60 * USEC_PER_SEC, 1, &suppressed))
			log_warn("kube: Event queue is full", "dropped", log_int(suppressed + 1),
				 NULL);
		return;
	}
	e = kube_correlate_add(r->correlate, now, clock_wall(), object, type, reason, message);
	if (!e || e->busy)
		return; /* rate-limited, or coalesced into the pending job */
	e->busy = true;
	j = xcalloc(1, sizeof(*j));
	j->recorder = r;
	j->event = e;
	list_init(&j->in_recorder);
	job_wait(j, 0);
	pump(r);
}
