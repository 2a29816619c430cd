/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Builds Service status writes. Each write is a merge patch with the Service's resourceVersion as a
 * precondition.
 *
 * A tenant can make all those writes fail, by filling its Service up to a size limit or by editing
 * it all the time. After repeated failures, the IPs that the Service must lose are therefore
 * removed with a separate patch, which neither can stop.
 */
#include "operator/services/writes.h"

#include <json-c/json.h>
#include <string.h>

#include "metallb/table.h"
#include "metallb/xalloc.h"

/* Failed writes before IPs are removed separately. A conflict or two are normal. */
#define FAILURES_TOLERATED 3u

/* The next Warning for a Service that has no IP. */
struct reminder {
	enum assigner_reason reason; /* of the Allocated condition */
	usec_t due;                  /* monotonic time */
};

struct status_write {
	char *uid;
	char *allocated; /* message of the event to send on success, or NULL */
	char *removed;   /* the IPs of a patch that only removes them, or NULL */
	bool condition;  /* the patch sets the Allocated condition */
};

struct status_writes {
	const struct reconcile_context *ctx;
	struct table in_flight; /* key -> struct status_write */
	struct table reminders; /* key -> struct reminder */
	/*
	 * key -> unsigned: the failures since the last complete write. The count outlasts the need
	 * for a write, because a tenant can take back an edit before each retry.
	 */
	struct table failures;
	bool conditions; /* The API server persists Service conditions. */
};

static void write_free(struct status_write *w)
{
	if (!w)
		return;
	free(w->uid);
	free(w->allocated);
	free(w->removed);
	free(w);
}

static bool is_allocated(const struct assigner_event *e)
{
	return e->reason == ASSIGNER_IP_ALLOCATED;
}

/* Queues all new Events except IPAllocated, which waits for the write to succeed. */
static void queue_events(const struct status_writes *w, const char *key,
			 const struct assigner_result *result)
{
	for (size_t i = 0; i < result->n_events; i++) {
		const struct assigner_event *e = &result->events[i];
		const char *reason = assigner_reason_text(e->reason);

		if (is_allocated(e) || e->duplicate)
			continue;
		outbox_event(w->ctx->outbox, API_SERVICE, key, e->warning, reason, e->message);
		for (const struct assigner_related *r = e->related; r; r = r->next)
			outbox_event(w->ctx->outbox, API_SERVICE, r->key, e->warning, reason,
				     r->message);
		if (e->warning)
			outbox_log(w->ctx->outbox, LOG_WARN, "Service reconciled with a warning",
				   "service", key, "reason", reason, "message", e->message, NULL);
	}
}

/* Returns the result's Event that says why the Service gets no IP, or NULL. */
static const struct assigner_event *failure_event(const struct assigner_result *result)
{
	for (size_t i = 0; i < result->n_events; i++)
		if (result->events[i].reason == ASSIGNER_ALLOCATION_FAILED ||
		    result->events[i].reason == ASSIGNER_FEW_CLUSTER_IPS_EVENT)
			return &result->events[i];
	return NULL;
}

usec_t writes_remind(struct status_writes *w, const char *key, const struct assigner_result *result,
		     usec_t now)
{
	const struct assigner_condition *c = &result->condition;
	const struct assigner_event *e = failure_event(result);

	if (!c->wanted || c->status || result->keep_condition) {
		table_del(&w->reminders, key);
		return USEC_NEVER;
	}
	struct reminder *r = table_ensure(&w->reminders, key, sizeof(*r));

	if (e && !e->duplicate) {
		r->due = now + outbox_repeat_interval(key);
	} else if (r->reason != c->reason || now >= r->due) {
		_cleanup_free_ char *text =
			e ? xstrdup(e->message)
			  : xasprintf("Failed to allocate IP for \"%s\": %s", key, c->message);

		outbox_event(w->ctx->outbox, API_SERVICE, key, true,
			     assigner_reason_text(e ? e->reason : ASSIGNER_ALLOCATION_FAILED),
			     text);
		r->due = now + outbox_repeat_interval(key);
	}
	r->reason = c->reason;
	return r->due;
}

void writes_forget(struct status_writes *w, const char *key)
{
	table_del(&w->reminders, key);
	table_del(&w->failures, key);
}

static const char *allocated_message(const struct assigner_result *result)
{
	for (size_t i = 0; i < result->n_events; i++)
		if (is_allocated(&result->events[i]))
			return result->events[i].message;
	return NULL;
}

bool writes_keep_failing(const struct status_writes *w, const char *key)
{
	const unsigned *failures = table_find(&w->failures, key);

	return failures && *failures >= FAILURES_TOLERATED;
}

/* Puts the patch that only removes IPs into `step`. Returns NULL if no such patch is due. */
static struct status_write *removal_start(const struct status_writes *w, const char *key,
					  const struct service *svc,
					  const struct assigner_result *result,
					  struct write_request *step)
{
	struct buf ips = {0};

	if (!writes_keep_failing(w, key) || !assigner_removal_patch(svc, result, &ips, &step->body))
		return NULL;
	struct status_write *write = xcalloc(1, sizeof(*write));

	write->removed = buf_steal(&ips);
	step->verb = WRITER_JSON_PATCH;
	return write;
}

/* Puts the complete patch into `step`. Returns NULL if the Service is up to date. */
static struct status_write *update_start(const struct status_writes *w, const struct service *svc,
					 const struct assigner_result *result, usec_t wall,
					 struct write_request *step)
{
	const char *allocated = allocated_message(result);

	if (!assigner_patch(svc, result, w->conditions, wall, &step->body))
		return NULL;
	struct status_write *write = xcalloc(1, sizeof(*write));

	write->allocated = allocated ? xstrdup(allocated) : NULL;
	write->condition = w->conditions && result->condition.wanted && !result->keep_condition &&
			   assigner_conditions_differ(svc, result);
	step->state_hash = assigner_state_hash(svc, result);
	step->verb = WRITER_MERGE_PATCH;
	return write;
}

void writes_start(struct status_writes *w, const char *key, const struct service *svc,
		  const struct assigner_result *result, usec_t wall, struct write_request *step)
{
	struct status_write *write = removal_start(w, key, svc, result, step);

	queue_events(w, key, result);
	if (!write)
		write = update_start(w, svc, result, wall, step);
	if (!write)
		return;
	write->uid = xstrdup(svc->obj.meta.uid);
	/* This replaces the previous write if the writer discarded that during a backoff. */
	write_free(table_set(&w->in_flight, key, write));
	step->ref = (struct kube_ref){&kube_services, svc->obj.meta.namespace, svc->obj.meta.name,
				      "status"};
}

/* ---- responses ---- */

bool writes_have_conditions(const struct status_writes *w)
{
	return w->conditions;
}

bool writes_find_condition(struct json_object *service)
{
	json_object *list = json_at(service, "status", "conditions");

	return json_find(list, "type", SERVICE_CONDITION_ALLOCATED) ||
	       json_find(list, "type", ASSIGNER_HISTORY);
}

/* Returns false if the Service was deleted or re-created while the write was in flight. */
static bool is_same_service(const struct status_writes *w, const char *key, const char *uid)
{
	const struct service *svc = kube_store_find(cache_store(w->ctx->cache, API_SERVICE), key);

	return svc && strcmp(svc->obj.meta.uid, uid) == 0;
}

static void on_written(struct status_writes *w, const char *key, const struct status_write *write,
		       const struct kube_result *response)
{
	if (write->removed) {
		outbox_log(w->ctx->outbox, LOG_WARN,
			   "Service status updates keep failing, removed only the IPs", "service",
			   key, "ips", write->removed, NULL);
		return;
	}
	table_del(&w->failures, key);
	if (write->condition && response->body && !writes_find_condition(response->body) &&
	    w->conditions) {
		outbox_log(w->ctx->outbox, LOG_WARN,
			   "this API server drops Service conditions; allocation failures are "
			   "reported only in Events",
			   NULL);
		w->conditions = false;
	}
	if (!write->allocated || !is_same_service(w, key, write->uid))
		return;
	outbox_event(w->ctx->outbox, API_SERVICE, key, false,
		     assigner_reason_text(ASSIGNER_IP_ALLOCATED), write->allocated);
	outbox_log(w->ctx->outbox, LOG_INFO, "IPs assigned to Service", "service", key, "event",
		   write->allocated, NULL);
}

static void on_failed(struct status_writes *w, const char *key, const struct status_write *write,
		      const struct kube_result *response)
{
	if (response->status == 404 || !is_same_service(w, key, write->uid))
		return;
	++*(unsigned *)table_ensure(&w->failures, key, sizeof(unsigned));
	if (!write->removed || response->status == 0)
		return;
	_cleanup_free_ char *text = xasprintf("failed to remove %s from the status: %s",
					      write->removed, response->message);

	outbox_event(w->ctx->outbox, API_SERVICE, key, true, "IPRemovalFailed", text);
}

bool writes_done(struct status_writes *w, const char *key, const struct kube_result *response)
{
	struct status_write *write = table_del(&w->in_flight, key);

	if (response->ok)
		on_written(w, key, write, response);
	else
		on_failed(w, key, write, response);
	write_free(write);
	return response->ok || response->status == 404 || response->status == 409;
}

/* ---- lifecycle ---- */

struct status_writes *writes_new(const struct reconcile_context *ctx)
{
	struct status_writes *w = xcalloc(1, sizeof(*w));

	w->ctx = ctx;
	w->conditions = true;
	return w;
}

struct status_writes *writes_free(struct status_writes *w)
{
	if (!w)
		return NULL;
	table_for_each (&w->in_flight, e)
		write_free(e->value);
	table_fini(&w->in_flight);
	table_fini(&w->reminders);
	table_fini(&w->failures);
	free(w);
	return NULL;
}
