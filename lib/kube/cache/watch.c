/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The list and watch state machine for one kind (Kubernetes API concepts: "Efficient detection of
 * changes", "Retrieving large result sets in chunks"). It consumes response data and time and
 * produces requests. apply.c updates the store.
 *
 *   WAIT --due--> LIST --page--> LIST ... --last page--> STREAM --end--> STREAM
 *     ^             |                                      |
 *     +--failure----+--------failure, disconnect-----------+      410, invalid data: relist
 *
 * Failures never clear the store; a relist deletes objects only when it is complete. Retries use
 * exponential backoff with jitter and honor Retry-After. An event or a long-lived watch resets the
 * backoff.
 *
 * 429 is the server's way of being slow: it also sends that status while its watch cache fills
 * after a start. A throttled request therefore fails no sooner than one that gets no response.
 *
 * A watch that is silent for longer than the bookmark interval is either idle or dead. To find out,
 * a short probe watch starts from the same resourceVersion. If the probe ends cleanly without
 * events, nothing was missed. A probe is also sent when one of our writes does not appear in the
 * watch: under load, kube-apiserver 1.20.2 stops sending Service events to a slow client but leaves
 * the connection open.
 *
 * continuity.h explains how an etcd restore is detected.
 */
#include "lib/kube/cache/watch.h"

#include <assert.h>
#include <json-c/json.h>
#include <string.h>
#include <sys/param.h>

#include "lib/kube/cache/watch_impl.h"
#include "lib/kube/client/parse.h"
#include "lib/kube/client/protobuf.h"
#include "lib/kube/client/status.h"
#include "metallb/xalloc.h"

struct kube_watch *kube_watch_new(const struct kube_informer_spec *spec,
				  const struct kube_watch_hooks *hooks)
{
	struct kube_watch *w = xcalloc(1, sizeof(*w));

	assert(spec->n_sources > 0 && spec->n_sources <= KUBE_SOURCES_MAX);
	w->spec = *spec;
	if (spec->name)
		w->spec.field_selector = w->name_selector =
			xasprintf("metadata.name=%s", spec->name);
	w->hooks = *hooks;
	w->store = spec->store ? spec->store : kube_store_new(spec->free_value);
	w->must_list = true;
	w->continuity = KUBE_CONTINUITY_INIT;
	w->backoff_max = KUBE_BACKOFF_MAX;
	w->throttle_deadline = USEC_NEVER;
	w->tokener = json_tokener_new_ex(KUBE_JSON_DEPTH_MAX);
	if (!w->tokener)
		abort();
	kube_page_init(&w->page);
	kube_frame_init(&w->frame);
	return w;
}

struct kube_watch *kube_watch_free(struct kube_watch *w)
{
	if (!w)
		return NULL;
	if (!w->spec.store)
		kube_store_free(w->store);
	kube_page_fini(&w->page);
	kube_frame_fini(&w->frame);
	json_tokener_free(w->tokener);
	buf_fini(&w->error_body);
	buf_fini(&w->path);
	free(w->resource_version);
	free(w->continue_token);
	free(w->name_selector);
	free(w->error);
	free(w);
	return NULL;
}

/* Sets the reported error, or clears it for NULL. Logs and runs the callbacks on a change. */
static void set_error(struct kube_watch *w, const char *error)
{
	const struct kube_resource *r = w->spec.sources[w->source].resource;

	if (!error && !w->error)
		return;
	if (error && w->error && strcmp(error, w->error) == 0)
		return;
	free(w->error);
	w->error = error ? xstrdup(error) : NULL;
	if (error) {
		kube_watch_log(w, KUBE_WATCH_WARN, "", error);
	} else {
		_cleanup_free_ char *text = xasprintf("%s: watch recovered", r->plural);

		kube_watch_log(w, KUBE_WATCH_INFO, "", text);
	}
	if (w->spec.on_state)
		w->spec.on_state(w->spec.user, w->error);
	if (w->spec.on_any)
		w->spec.on_any(w->spec.user);
}

static void clear_probe(struct kube_watch *w)
{
	w->probe_started = 0;
	w->must_probe = w->checks_version = false;
}

static void enter(struct kube_watch *w, enum kube_watch_state state, usec_t now)
{
	w->state = state;
	w->sent = false;
	w->last_byte = now;
	w->status = 0;
	w->retry_after = 0;
	w->abort_reason.msg[0] = '\0';
	w->resumable = w->expired = false;
	clear_probe(w);
	buf_fini(&w->error_body);
	if (state == KUBE_WATCH_LIST) {
		kube_page_reset(&w->page);
		w->page.prefilter = w->spec.sources[w->source].prefilter;
		w->page.message = kube_watch_message(w);
	}
	if (state == KUBE_WATCH_STREAM)
		kube_frame_clear(&w->frame);
}

static void wait_until(struct kube_watch *w, usec_t due)
{
	w->state = KUBE_WATCH_WAIT;
	w->due = due;
	w->sent = false;
	clear_probe(w);
}

/* Makes the next request a list from the first page of the preferred source. */
static void restart_list(struct kube_watch *w)
{
	free(w->continue_token);
	w->continue_token = NULL;
	w->must_list = true;
	w->source = w->first;
}

static usec_t backoff(struct kube_watch *w, bool was_connected)
{
	usec_t max = was_connected ? KUBE_RECONNECT_BACKOFF_MAX : w->backoff_max;
	unsigned doublings = MIN(w->failures, 20);
	usec_t delay = KUBE_BACKOFF_BASE << doublings;

	if (delay > max)
		delay = max;
	return delay / 2 + random_below(w->hooks.random, (uint32_t)delay);
}

static struct json_object *error_parse(const struct buf *body)
{
	return pb_is_object(body->data, body->len) ? pb_status_parse(body->data, body->len)
						   : kube_json_parse(buf_str(body), body->len);
}

/* Reports whether the server has throttled the request, and it can still succeed in time. */
static bool is_merely_throttled(struct kube_watch *w, usec_t now)
{
	if (w->status != 429) {
		w->throttle_deadline = USEC_NEVER;
		return false;
	}
	if (w->throttle_deadline == USEC_NEVER)
		w->throttle_deadline = now + KUBE_LIST_IDLE_TIMEOUT;
	return now + w->retry_after < w->throttle_deadline;
}

/* Reports a failed request or invalid response and backs off. */
static void fail(struct kube_watch *w, usec_t now, const char *error)
{
	bool stream = w->state == KUBE_WATCH_STREAM;
	bool was_connected = stream && w->status == 200;
	const char *cause = w->abort_reason.msg[0] ? w->abort_reason.msg : error;
	struct json_object *body = error_parse(&w->error_body);
	struct buf text = {0};

	w->failed = !is_merely_throttled(w, now);
	kube_failure_format(
		&(struct kube_failure){
			.verb = stream ? "watch" : "list",
			.resource = w->spec.sources[w->source].resource,
			.error = cause,
			.status = w->status,
			.body = body,
			.text = buf_str(&w->error_body),
			.text_len = w->error_body.len,
		},
		&text);
	json_object_put(body);
	/*
	 * It is routine for a watch to be disconnected, or for its resourceVersion to expire. Warn
	 * only if the same happens twice in a row.
	 */
	if ((was_connected && w->failures == 0) || (w->expired && !w->previous_expired) ||
	    !w->failed)
		kube_watch_log(w, KUBE_WATCH_DEBUG, "", buf_str(&text));
	else
		set_error(w, buf_str(&text));
	buf_fini(&text);
	if (w->status == 0 || w->status >= 500)
		kube_continuity_break(&w->continuity, KUBE_GAP_OUTAGE);
	usec_t due = now + w->retry_after + backoff(w, was_connected);

	w->failures++;
	wait_until(w, !w->failed && w->throttle_deadline < due ? w->throttle_deadline : due);
	w->forbidden = w->status == 403;
	if (w->forbidden && w->spec.on_forbidden)
		w->spec.on_forbidden(w->spec.user);
}

/*
 * Starts a list request for the next fallback in spec.sources. Returns false if no fallback is
 * left.
 */
static bool next_source(struct kube_watch *w, usec_t now)
{
	w->must_list = true;
	if (w->source + 1 == w->spec.n_sources)
		return false;
	w->source++;
	enter(w, KUBE_WATCH_LIST, now);
	return true;
}

/*
 * Handles a 404 response to a list: tries the next entry of spec.sources, or backs off if no entry
 * is left.
 */
static void not_served(struct kube_watch *w, usec_t now)
{
	struct buf text = {0};

	if (next_source(w, now))
		return;
	buf_add_str(&text, "kind not served:");
	for (size_t i = 0; i < w->spec.n_sources; i++) {
		buf_printf(&text, "%s %s of ", i ? "," : "", w->spec.sources[i].resource->kind);
		kube_api_version(w->spec.sources[i].resource, &text);
	}
	restart_list(w);
	w->failed = true;
	w->not_served = w->not_served ? w->not_served * 2 : KUBE_NOT_SERVED_BASE;
	if (w->not_served > KUBE_NOT_SERVED_MAX)
		w->not_served = KUBE_NOT_SERVED_MAX;
	set_error(w, buf_str(&text));
	buf_fini(&text);
	wait_until(w, now + w->not_served / 2 +
			      random_below(w->hooks.random, (uint32_t)w->not_served));
}

static void list_page_done(struct kube_watch *w, usec_t now)
{
	struct err err;

	if (!kube_page_end(&w->page, &err)) {
		fail(w, now, err.msg);
		return;
	}
	w->failed = false;
	free(w->continue_token);
	w->continue_token = NULL;
	if (w->page.continue_token && w->page.continue_token[0]) {
		w->continue_token = xstrdup(w->page.continue_token);
		enter(w, KUBE_WATCH_LIST, now);
		return;
	}
	free(w->resource_version);
	w->resource_version = xstrdup(w->page.resource_version);
	w->must_list = false;
	w->not_served = 0;
	set_error(w, NULL);
	kube_watch_apply_list_end(w);
	w->distrusts_versions = false;
	if (w->spec.sources[w->source].list_only)
		w->source = 0;
	enter(w, KUBE_WATCH_STREAM, now);
}

/*
 * Reports whether the API server rejected the source's field selector. Older servers support fewer
 * fields in selectors.
 */
static bool is_selector_rejected(const struct kube_watch *w)
{
	return w->status == 400 && w->spec.sources[w->source].field_selector;
}

static void list_ended(struct kube_watch *w, usec_t now, const char *error)
{
	if (error || w->abort_reason.msg[0]) {
		fail(w, now, error);
	} else if (w->status == 200) {
		list_page_done(w, now);
	} else if (w->status == 404) {
		not_served(w, now);
	} else if (!is_selector_rejected(w) || !next_source(w, now)) {
		fail(w, now, NULL);
		/* The continue token may have expired, or be from before an etcd restore. */
		if (w->status >= 400 && w->status != 429)
			restart_list(w);
	}
}

/* Reports whether the HTTP status rejects the watch's resourceVersion, as after a restart. */
static bool has_expired_status(const struct kube_watch *w)
{
	_cleanup_(json_putp) struct json_object *status =
		w->status >= 500 ? error_parse(&w->error_body) : NULL;

	return w->status == 410 || kube_watch_is_expired(status);
}

/* Reports whether the watch cannot resume from its resourceVersion. */
static bool needs_list(const struct kube_watch *w)
{
	if (w->abort_reason.msg[0])
		return !w->resumable;
	if (w->status >= 500)
		return w->expired;
	return w->status >= 400 && w->status != 401 && w->status != 403 && w->status != 408 &&
	       w->status != 429;
}

/* Reports whether an established watch ended for a reason other than its timeoutSeconds. */
static bool was_interrupted(const struct kube_watch *w, usec_t now, const char *error)
{
	usec_t late = now - w->started_at - w->duration;

	return w->status == 200 &&
	       (error || late < -KUBE_WATCH_END_TOLERANCE || late > KUBE_WATCH_END_TOLERANCE);
}

static void stream_ended(struct kube_watch *w, usec_t now, const char *error)
{
	bool stable = w->status == 200 && now - w->started_at >= KUBE_WATCH_STABLE_TIME;

	w->expired |= has_expired_status(w);
	bool list = needs_list(w);

	if (!list && was_interrupted(w, now, error))
		kube_continuity_break(&w->continuity, KUBE_GAP_INTERRUPTION);
	if (stable) {
		w->failures = 0;
		w->previous_expired = false;
	}
	if (stable && !error && !w->abort_reason.msg[0])
		enter(w, KUBE_WATCH_STREAM, now);
	else if (w->status == 200 && !error && !w->abort_reason.msg[0])
		fail(w, now, "the server closed the stream early");
	else
		fail(w, now, error);
	w->previous_expired = w->expired;
	if (list)
		restart_list(w);
}

static void on_item(void *user, struct json_object *item)
{
	kube_watch_apply_item(user, item);
}

static bool on_line(void *user, const char *line, size_t len, struct err *err)
{
	return kube_watch_apply_line(user, line, len, err);
}

/* Detects protobuf from the first byte of the next event. */
static bool is_protobuf_event(const struct kube_watch *w, const void *data, size_t len)
{
	const struct buf *rest = &w->frame.rest;

	return kube_watch_message(w) &&
	       (rest->len > 0 ? pb_is_event(rest->data, rest->len) : pb_is_event(data, len));
}

void kube_watch_recv_head(struct kube_watch *w, usec_t now, int status, usec_t retry_after)
{
	assert(w->state != KUBE_WATCH_WAIT && w->sent);
	w->status = status;
	w->retry_after = MIN(retry_after, KUBE_RETRY_AFTER_MAX);
	w->last_byte = w->started_at = now;
	if (status != 429)
		w->throttle_deadline = USEC_NEVER;
	if (w->state != KUBE_WATCH_STREAM || status != 200)
		return;
	w->failed = false;
	kube_continuity_resume(&w->continuity, now, w->replicas, w->hooks.random);
	set_error(w, NULL);
}

bool kube_watch_recv_body(struct kube_watch *w, usec_t now, const void *data, size_t len)
{
	assert(w->state != KUBE_WATCH_WAIT && w->sent);
	w->last_byte = now;
	clear_probe(w);
	if (w->status != 200) {
		size_t capacity = KUBE_ERROR_BODY_MAX - w->error_body.len;

		buf_add(&w->error_body, data, MIN(len, capacity));
		return true;
	}
	w->continuity.check_at = USEC_NEVER; /* A server that is behind the watch sends nothing. */
	if (w->state == KUBE_WATCH_LIST)
		return kube_page_recv(&w->page, data, len, on_item, w, &w->abort_reason);
	if (is_protobuf_event(w, data, len))
		return pb_recv(&w->frame.rest, data, len, kube_watch_consume_event, w,
			       &w->abort_reason);
	return kube_frame_recv(&w->frame, data, len, on_line, w, &w->abort_reason);
}

void kube_watch_recv_end(struct kube_watch *w, usec_t now, const char *error)
{
	assert(w->state != KUBE_WATCH_WAIT && w->sent);
	if (w->state == KUBE_WATCH_LIST)
		list_ended(w, now, error);
	else
		stream_ended(w, now, error);
}

static bool is_streaming(const struct kube_watch *w)
{
	return w->state == KUBE_WATCH_STREAM && w->status == 200;
}

/* Aborts the request with the error already stored in `w`. A watch resumes without a relist. */
static void abort_request(struct kube_watch *w, usec_t now)
{
	kube_continuity_break(&w->continuity, KUBE_GAP_INTERRUPTION);
	w->resumable = true;
	w->must_stop = true;
	fail(w, now, NULL);
}

enum missed { MISSED_NOTHING, MISSED_EVENTS, MISSED_UNKNOWN };

/* Evaluates a probe response. MISSED_UNKNOWN means that the resourceVersion has expired. */
static enum missed evaluate_probe(const struct kube_probe_response *a)
{
	const char *end = a->status == 200 && a->len ? memchr(a->body, '\n', a->len) : NULL;
	struct json_object *event = end ? kube_json_parse(a->body, (size_t)(end - a->body)) : NULL;
	const char *type = kube_json_str(event, "type");
	enum missed missed = a->status == 410 ? MISSED_UNKNOWN : MISSED_NOTHING;

	if (strcmp(type, "ERROR") == 0 && kube_watch_is_expired(kube_json_get(event, "object")))
		missed = MISSED_UNKNOWN;
	else if (type[0] && strcmp(type, "ERROR") != 0 && strcmp(type, "BOOKMARK") != 0)
		missed = MISSED_EVENTS;
	json_object_put(event);
	return missed;
}

void kube_watch_probe(struct kube_watch *w, usec_t now)
{
	if (!is_streaming(w) || w->probe_started)
		return;
	w->probe_started = now;
	w->must_probe = true;
}

/* Replaces the established watch with a list. */
static void list_now(struct kube_watch *w, usec_t now)
{
	w->must_stop = true;
	restart_list(w);
	enter(w, KUBE_WATCH_LIST, now);
}

static void recv_version_check(struct kube_watch *w, usec_t now,
			       const struct kube_probe_response *a)
{
	struct json_object *list =
		a->status == 200 && !a->error && a->len ? kube_json_parse(a->body, a->len) : NULL;
	const char *current = kube_meta_str(list, "resourceVersion");

	clear_probe(w);
	w->continuity.check_at = current[0] ? USEC_NEVER : now + KUBE_VERSION_CHECK_RETRY;
	if (kube_version_is_rewound(current, w->resource_version)) {
		kube_watch_log(
			w, KUBE_WATCH_INFO, "",
			"the resourceVersion went back, as after an etcd restore; relisting");
		list_now(w, now);
	}
	json_object_put(list);
}

void kube_watch_recv_probe(struct kube_watch *w, usec_t now,
			   const struct kube_probe_response *response)
{
	if (!w->probe_started)
		return; /* The watch received data or ended during the probe. */
	if (w->checks_version) {
		recv_version_check(w, now, response);
		return;
	}
	clear_probe(w);
	w->last_byte = now;
	if (response->error) {
		(void)err_set(&w->abort_reason, "no data received and the probe request failed: %s",
			      response->error);
		abort_request(w, now);
		return;
	}
	switch (evaluate_probe(response)) {
	case MISSED_NOTHING:
		break;
	case MISSED_EVENTS:
		(void)err_set(&w->abort_reason, "the watch has stalled and is missing events");
		abort_request(w, now);
		break;
	case MISSED_UNKNOWN:
		list_now(w, now);
		break;
	}
}

void kube_watch_prefer(struct kube_watch *w, size_t source)
{
	assert(source < w->spec.n_sources);
	w->preferred = source;
}

void kube_watch_relist(struct kube_watch *w)
{
	w->relist = true;
}

static bool has_pending_change(const struct kube_watch *w)
{
	return w->relist || w->first != w->preferred;
}

static void apply_pending_change(struct kube_watch *w, usec_t now)
{
	w->first = w->preferred;
	if (w->relist)
		kube_store_invalidate(w->store, w->spec.partition);
	if (w->relist || w->must_list)
		restart_list(w);
	else
		w->source = w->first;
	w->relist = false;
	if (w->state == KUBE_WATCH_WAIT)
		return;
	w->must_stop = w->sent;
	enter(w, w->must_list ? KUBE_WATCH_LIST : KUBE_WATCH_STREAM, now);
}

void kube_watch_tick(struct kube_watch *w, usec_t now)
{
	if (now < kube_watch_deadline(w))
		return;
	if (has_pending_change(w)) {
		apply_pending_change(w, now);
	} else if (w->state == KUBE_WATCH_WAIT) {
		enter(w, w->must_list ? KUBE_WATCH_LIST : KUBE_WATCH_STREAM, now);
	} else if (!is_streaming(w)) {
		(void)err_set(&w->abort_reason, "no data for %d s, closing the connection",
			      (int)(KUBE_LIST_IDLE_TIMEOUT / USEC_PER_SEC));
		abort_request(w, now);
	} else if (w->probe_started) {
		kube_watch_recv_probe(w, now, &(struct kube_probe_response){.error = "timed out"});
	} else if (now >= w->continuity.relist_at) {
		list_now(w, now);
	} else {
		kube_watch_probe(w, now);
		w->checks_version = now >= w->continuity.check_at;
	}
}

usec_t kube_watch_deadline(const struct kube_watch *w)
{
	usec_t due = w->last_byte + KUBE_WATCH_IDLE_TIME;

	if (has_pending_change(w))
		return 0;
	if (w->state == KUBE_WATCH_WAIT)
		return w->due;
	if (w->probe_started)
		return w->probe_started + KUBE_PROBE_TIMEOUT;
	if (!is_streaming(w))
		return w->last_byte + KUBE_LIST_IDLE_TIMEOUT;
	if (w->continuity.check_at < due)
		due = w->continuity.check_at;
	return MIN(w->continuity.relist_at, due);
}

void kube_watch_set_replicas(struct kube_watch *w, size_t n)
{
	w->replicas = n;
}

void kube_watch_set_backoff_max(struct kube_watch *w, usec_t max)
{
	w->backoff_max = max;
}

void kube_watch_expedite(struct kube_watch *w, usec_t due)
{
	if (w->state != KUBE_WATCH_WAIT || w->retry_after > 0 || w->not_served > 0)
		return;
	w->failures = 0;
	if (due < w->due)
		w->due = due;
}

void kube_watch_retry_soon(struct kube_watch *w)
{
	usec_t pause = MAX(w->retry_after, KUBE_RECONNECT_BACKOFF_MAX);

	if (w->state == KUBE_WATCH_WAIT && w->last_byte + pause < w->due)
		w->due = w->last_byte + pause;
}

/* Starts a new mark-and-sweep cycle for the first page of a list. */
static void begin_list(struct kube_watch *w)
{
	kube_store_begin_sweep(w->store, w->spec.partition);
	if (!kube_continuity_reset(&w->continuity))
		return;
	kube_store_invalidate(w->store, w->spec.partition);
	w->distrusts_versions = true;
}

enum kube_watch_action kube_watch_output(struct kube_watch *w, usec_t now, const char **path)
{
	if (w->must_stop) {
		w->must_stop = false;
		return KUBE_WATCH_STOP;
	}
	if (w->must_probe) {
		w->must_probe = false;
		kube_watch_build_path(w);
		*path = buf_str(&w->path);
		return KUBE_WATCH_PROBE;
	}
	if (w->state == KUBE_WATCH_WAIT || w->sent)
		return KUBE_WATCH_NONE;
	if (w->state == KUBE_WATCH_LIST && !w->continue_token)
		begin_list(w);
	kube_watch_build_path(w);
	w->sent = true;
	w->last_byte = now;
	*path = buf_str(&w->path);
	return KUBE_WATCH_START;
}

enum kube_watch_state kube_watch_state(const struct kube_watch *w)
{
	return w->state;
}

bool kube_watch_is_connected(const struct kube_watch *w)
{
	return w->state != KUBE_WATCH_WAIT && w->status == 200;
}

usec_t kube_watch_streaming_since(const struct kube_watch *w)
{
	return is_streaming(w) ? w->started_at : USEC_NEVER;
}

const struct kube_store *kube_watch_store(const struct kube_watch *w)
{
	return w->store;
}

bool kube_watch_is_synced(const struct kube_watch *w)
{
	return w->synced;
}

bool kube_watch_has_failed(const struct kube_watch *w)
{
	return w->failed;
}

bool kube_watch_is_forbidden(const struct kube_watch *w)
{
	return w->error && w->forbidden;
}

const char *kube_watch_error(const struct kube_watch *w)
{
	return w->error;
}

bool kube_watch_is_not_served(const struct kube_watch *w)
{
	return w->not_served > 0;
}
