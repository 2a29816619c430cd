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
 * A watch that is silent for longer than the bookmark interval is either idle or dead. To find out,
 * a short probe watch starts from the same resourceVersion. If the probe ends cleanly without
 * events, nothing was missed. A probe is also sent when one of our writes does not appear in the
 * watch: under load, kube-apiserver 1.20.2 stops sending Service events to a slow client but leaves
 * the connection open.
 */
#include "lib/kube/watch.h"

#include <assert.h>
#include <json-c/json.h>
#include <stdio.h>
#include <string.h>

#include "lib/kube/parse.h"
#include "lib/kube/protobuf.h"
#include "lib/kube/status.h"
#include "lib/kube/watch_impl.h"
#include "metallb/xalloc.h"

struct kube_watch *kube_watch_new(const struct kube_informer_spec *spec,
				  const struct kube_watch_hooks *hooks)
{
	struct kube_watch *w = xcalloc(1, sizeof(*w));

	assert(spec->n_sources > 0 && spec->n_sources <= KUBE_SOURCES_MAX);
	w->spec = *spec;
	w->hooks = *hooks;
	w->store = spec->store ? spec->store : kube_store_new(spec->free_value);
	w->must_list = true;
	w->backoff_max = KUBE_BACKOFF_MAX;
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
	free(w->error);
	free(w);
	return NULL;
}

/* An older installation may lack the CRD or the RBAC permission to read it. */
static bool is_lack(const struct kube_watch *w)
{
	return w->spec.may_lack && (w->status == 403 || w->status == 404);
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
		kube_watch_problem(w, KUBE_WATCH_WARN, "", error);
	} else {
		_cleanup_free_ char *text = xasprintf("%s: watch recovered", r->plural);

		kube_watch_problem(w, KUBE_WATCH_INFO, "", text);
	}
	if (w->spec.on_state)
		w->spec.on_state(w->spec.user, w->error);
	if (w->spec.on_any)
		w->spec.on_any(w->spec.user);
}

static void forget_question(struct kube_watch *w)
{
	w->asked = 0;
	w->must_ask = false;
}

static void enter(struct kube_watch *w, enum kube_watch_state state, usec_t now)
{
	w->state = state;
	w->sent = false;
	w->last_byte = now;
	w->status = 0;
	w->retry_after = 0;
	w->refusal.msg[0] = '\0';
	w->resumable = false;
	forget_question(w);
	buf_fini(&w->error_body);
	if (state == KUBE_WATCH_LIST) {
		kube_page_reset(&w->page);
		w->page.marks = w->spec.sources[w->source].marks;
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
	forget_question(w);
}

/* Makes the next request a list from the first page of the preferred source. */
static void restart_list(struct kube_watch *w)
{
	free(w->continue_token);
	w->continue_token = NULL;
	w->must_list = true;
	w->source = w->first;
}

static usec_t backoff(struct kube_watch *w, bool answered)
{
	usec_t max = answered ? KUBE_BACKOFF_CUT_MAX : w->backoff_max;
	unsigned doublings = w->failures < 20 ? w->failures : 20;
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

/* Reports a failed request or invalid response and backs off. */
static void fail(struct kube_watch *w, usec_t now, const char *error)
{
	bool stream = w->state == KUBE_WATCH_STREAM;
	bool answered = stream && w->status == 200;
	const char *own = w->refusal.msg[0] ? w->refusal.msg : error;
	struct json_object *body = error_parse(&w->error_body);
	struct buf text = {0};
	usec_t delay;

	kube_failure_format(
		&(struct kube_failure){
			.verb = stream ? "watch" : "list",
			.resource = w->spec.sources[w->source].resource,
			.error = own,
			.status = w->status,
			.body = body,
			.text = buf_str(&w->error_body),
			.text_len = w->error_body.len,
		},
		&text);
	json_object_put(body);
	/* A single watch disconnect is routine; warn only if it repeats. */
	if ((answered && w->failures == 0) || is_lack(w))
		kube_watch_problem(w, KUBE_WATCH_DEBUG, "", buf_str(&text));
	else
		set_error(w, buf_str(&text));
	buf_fini(&text);
	delay = backoff(w, answered);
	if (w->retry_after > 0)
		delay += w->retry_after < KUBE_RETRY_AFTER_MAX ? w->retry_after
							       : KUBE_RETRY_AFTER_MAX;
	w->failures++;
	wait_until(w, now + delay);
}

/* Starts listing the next source. Returns false if there is none. */
static bool next_source(struct kube_watch *w, usec_t now)
{
	w->must_list = true;
	if (w->source + 1 == w->spec.n_sources)
		return false;
	w->source++;
	enter(w, KUBE_WATCH_LIST, now);
	return true;
}

/* 404: the server does not have this kind; try the next source. */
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
	w->not_served = w->not_served ? w->not_served * 2 : KUBE_NOT_SERVED_BASE;
	if (w->not_served > KUBE_NOT_SERVED_MAX)
		w->not_served = KUBE_NOT_SERVED_MAX;
	if (!is_lack(w))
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
	if (w->spec.sources[w->source].list_only)
		w->source = 0;
	enter(w, KUBE_WATCH_STREAM, now);
}

/* Older servers cannot select by every field. */
static bool is_selector_refused(const struct kube_watch *w)
{
	return w->status == 400 && w->spec.sources[w->source].field_selector;
}

static void list_ended(struct kube_watch *w, usec_t now, const char *error)
{
	if (error || w->refusal.msg[0]) {
		fail(w, now, error);
	} else if (w->status == 200) {
		list_page_done(w, now);
	} else if (w->status == 404) {
		not_served(w, now);
	} else if (!is_selector_refused(w) || !next_source(w, now)) {
		fail(w, now, NULL);
		/* The continue token may have expired or been rejected. */
		if (w->status >= 400 && w->status < 429)
			restart_list(w);
	}
}

/* Reports whether the watch cannot resume from its resourceVersion. */
static bool needs_list(const struct kube_watch *w)
{
	if (w->refusal.msg[0])
		return !w->resumable;
	return w->status >= 400 && w->status < 500 && w->status != 401 && w->status != 403 &&
	       w->status != 408 && w->status != 429;
}

static void stream_ended(struct kube_watch *w, usec_t now, const char *error)
{
	bool settled = w->status == 200 && now - w->began >= KUBE_WATCH_SETTLED;

	bool list = needs_list(w);

	if (settled)
		w->failures = 0;
	if (settled && !error && !w->refusal.msg[0])
		enter(w, KUBE_WATCH_STREAM, now);
	else if (w->status == 200 && !error && !w->refusal.msg[0])
		fail(w, now, "the server closed the stream early");
	else
		fail(w, now, error);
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
static bool brings_protobuf(const struct kube_watch *w, const void *data, size_t len)
{
	const struct buf *rest = &w->frame.rest;

	return kube_watch_message(w) &&
	       (rest->len > 0 ? pb_is_event(rest->data, rest->len) : pb_is_event(data, len));
}

void kube_watch_recv_head(struct kube_watch *w, usec_t now, int status, usec_t retry_after)
{
	assert(w->state != KUBE_WATCH_WAIT && w->sent);
	w->status = status;
	w->retry_after = retry_after;
	w->last_byte = w->began = now;
	if (w->state == KUBE_WATCH_STREAM && status == 200)
		set_error(w, NULL);
}

bool kube_watch_recv_body(struct kube_watch *w, usec_t now, const void *data, size_t len)
{
	bool ok;

	assert(w->state != KUBE_WATCH_WAIT && w->sent);
	w->last_byte = now;
	forget_question(w);
	if (w->status != 200) {
		size_t room = KUBE_ERROR_BODY_MAX - w->error_body.len;

		buf_add(&w->error_body, data, len < room ? len : room);
		return true;
	}
	if (w->state == KUBE_WATCH_LIST)
		ok = kube_page_recv(&w->page, data, len, on_item, w, &w->refusal);
	else if (brings_protobuf(w, data, len))
		ok = pb_recv(&w->frame.rest, data, len, kube_watch_take_event, w, &w->refusal);
	else
		ok = kube_frame_recv(&w->frame, data, len, on_line, w, &w->refusal);
	return ok;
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

/* Aborts the request with the error in w->refusal. A watch resumes without a relist. */
static void give_up(struct kube_watch *w, usec_t now)
{
	w->resumable = true;
	w->must_stop = true;
	fail(w, now, NULL);
}

enum missed { MISSED_NOTHING, MISSED_EVENTS, MISSED_UNKNOWN };

/* Evaluates a probe response. MISSED_UNKNOWN means that the resourceVersion has expired. */
static enum missed what_is_missed(const struct kube_answer *a)
{
	const char *end = a->status == 200 && a->len ? memchr(a->body, '\n', a->len) : NULL;
	struct json_object *event = end ? kube_json_parse(a->body, (size_t)(end - a->body)) : NULL;
	const char *type = kube_json_str(event, "type");
	enum missed missed = a->status == 410 ? MISSED_UNKNOWN : MISSED_NOTHING;

	if (strcmp(type, "ERROR") == 0 && kube_watch_is_too_old(kube_json_get(event, "object")))
		missed = MISSED_UNKNOWN;
	else if (type[0] && strcmp(type, "ERROR") != 0 && strcmp(type, "BOOKMARK") != 0)
		missed = MISSED_EVENTS;
	json_object_put(event);
	return missed;
}

void kube_watch_ask(struct kube_watch *w, usec_t now)
{
	if (!is_streaming(w) || w->asked)
		return;
	w->asked = now;
	w->must_ask = true;
}

void kube_watch_recv_asked(struct kube_watch *w, usec_t now, const struct kube_answer *answer)
{
	if (!w->asked)
		return; /* The watch received data or ended during the probe. */
	forget_question(w);
	w->last_byte = now;
	if (answer->error) {
		(void)err_set(&w->refusal, "no data received and the probe request failed: %s",
			      answer->error);
		give_up(w, now);
		return;
	}
	switch (what_is_missed(answer)) {
	case MISSED_NOTHING:
		break;
	case MISSED_EVENTS:
		(void)err_set(&w->refusal, "the watch has stalled and is missing events");
		give_up(w, now);
		break;
	case MISSED_UNKNOWN:
		w->must_stop = true;
		restart_list(w);
		enter(w, KUBE_WATCH_LIST, now);
		break;
	}
}

void kube_watch_prefer(struct kube_watch *w, size_t source)
{
	assert(source < w->spec.n_sources);
	w->preferred = source;
}

void kube_watch_list_again(struct kube_watch *w)
{
	w->again = true;
}

static bool is_to_change(const struct kube_watch *w)
{
	return w->again || w->first != w->preferred;
}

static void change(struct kube_watch *w, usec_t now)
{
	w->first = w->preferred;
	if (w->again)
		kube_store_doubt(w->store, w->spec.part);
	if (w->again || w->must_list)
		restart_list(w);
	else
		w->source = w->first;
	w->again = false;
	if (w->state == KUBE_WATCH_WAIT)
		return;
	w->must_stop = w->sent;
	enter(w, w->must_list ? KUBE_WATCH_LIST : KUBE_WATCH_STREAM, now);
}

void kube_watch_tick(struct kube_watch *w, usec_t now)
{
	if (now < kube_watch_deadline(w))
		return;
	if (is_to_change(w)) {
		change(w, now);
	} else if (w->state == KUBE_WATCH_WAIT) {
		enter(w, w->must_list ? KUBE_WATCH_LIST : KUBE_WATCH_STREAM, now);
	} else if (!is_streaming(w)) {
		(void)err_set(&w->refusal, "no data for %d s, closing the connection",
			      (int)(KUBE_LIST_SILENCE / USEC_PER_SEC));
		give_up(w, now);
	} else if (w->asked) {
		kube_watch_recv_asked(w, now, &(struct kube_answer){.error = "timed out"});
	} else {
		kube_watch_ask(w, now);
	}
}

usec_t kube_watch_deadline(const struct kube_watch *w)
{
	if (is_to_change(w))
		return 0;
	if (w->state == KUBE_WATCH_WAIT)
		return w->due;
	if (w->asked)
		return w->asked + KUBE_ASK_MAX;
	return w->last_byte + (is_streaming(w) ? KUBE_WATCH_QUIET : KUBE_LIST_SILENCE);
}

void kube_watch_set_backoff_max(struct kube_watch *w, usec_t max)
{
	w->backoff_max = max;
}

void kube_watch_hurry(struct kube_watch *w, usec_t due)
{
	if (w->state != KUBE_WATCH_WAIT || w->retry_after > 0 || w->not_served > 0)
		return;
	w->failures = 0;
	if (due < w->due)
		w->due = due;
}

void kube_watch_reconnect(struct kube_watch *w, usec_t now)
{
	kube_watch_hurry(w, now);
	if (w->state != KUBE_WATCH_STREAM)
		return;
	w->must_stop = w->sent;
	enter(w, KUBE_WATCH_STREAM, now);
}

static void add_number_query(struct buf *out, const char *name, uint32_t value)
{
	char text[12];

	snprintf(text, sizeof(text), "%u", value);
	kube_path_query(out, name, text);
}

static void add_field_selectors(struct kube_watch *w)
{
	const char *all = w->spec.field_selector, *own = w->spec.sources[w->source].field_selector;
	_cleanup_free_ char *both = all && own ? xasprintf("%s,%s", all, own) : NULL;

	if (all || own)
		kube_path_query(&w->path, "fieldSelector", both ? both : all ? all : own);
}

const char *kube_watch_accept(const struct kube_watch *w)
{
	if (w->spec.sources[w->source].as_row)
		return "application/json;as=Table;g=meta.k8s.io;v=v1,application/json";
	/* Probe responses are short and are parsed as JSON. */
	return kube_watch_message(w) && !w->asked ? PB_ACCEPT : NULL;
}

static void build_path(struct kube_watch *w)
{
	struct kube_ref ref = {.resource = w->spec.sources[w->source].resource, .ns = w->spec.ns};
	uint32_t seconds = 1; /* timeoutSeconds for a probe */

	buf_clear(&w->path);
	kube_path(&ref, &w->path);
	if (w->spec.label_selector)
		kube_path_query(&w->path, "labelSelector", w->spec.label_selector);
	add_field_selectors(w);
	if (w->spec.sources[w->source].bare)
		kube_path_query(&w->path, "includeObject", "None");
	if (w->state == KUBE_WATCH_LIST) {
		add_number_query(&w->path, "limit",
				 w->spec.page > 0 ? w->spec.page : KUBE_LIST_LIMIT);
		if (w->continue_token)
			kube_path_query(&w->path, "continue", w->continue_token);
		else if (w->spec.sources[w->source].any_age)
			kube_path_query(&w->path, "resourceVersion", "0");
		return;
	}
	kube_path_query(&w->path, "watch", "true");
	if (!w->asked) {
		seconds = KUBE_WATCH_SECONDS + random_below(w->hooks.random, KUBE_WATCH_SECONDS);
		kube_path_query(&w->path, "allowWatchBookmarks", "true");
	}
	kube_path_query(&w->path, "resourceVersion", w->resource_version);
	add_number_query(&w->path, "timeoutSeconds", seconds);
}

enum kube_watch_order kube_watch_output(struct kube_watch *w, usec_t now, const char **path)
{
	if (w->must_stop) {
		w->must_stop = false;
		return KUBE_WATCH_STOP;
	}
	if (w->must_ask) {
		w->must_ask = false;
		build_path(w);
		*path = buf_str(&w->path);
		return KUBE_WATCH_ASK;
	}
	if (w->state == KUBE_WATCH_WAIT || w->sent)
		return KUBE_WATCH_NOTHING;
	/* The first page starts a new mark-and-sweep cycle. */
	if (w->state == KUBE_WATCH_LIST && !w->continue_token)
		kube_store_sweep(w->store, w->spec.part);
	build_path(w);
	w->sent = true;
	w->last_byte = now;
	*path = buf_str(&w->path);
	return KUBE_WATCH_START;
}

enum kube_watch_state kube_watch_state(const struct kube_watch *w)
{
	return w->state;
}

bool kube_watch_is_reached(const struct kube_watch *w)
{
	return w->state != KUBE_WATCH_WAIT && w->status == 200;
}

const struct kube_store *kube_watch_store(const struct kube_watch *w)
{
	return w->store;
}

bool kube_watch_is_synced(const struct kube_watch *w)
{
	return w->synced;
}

const char *kube_watch_error(const struct kube_watch *w)
{
	return w->error;
}

bool kube_watch_is_not_served(const struct kube_watch *w)
{
	return w->not_served > 0;
}

size_t kube_watch_source(const struct kube_watch *w)
{
	return w->source;
}
