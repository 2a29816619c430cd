/*
 * Drives the API writer's state machine (writer_fsm.c) with a client and a timer.
 */
#include <ev.h>
#include <string.h>

#include "lib/kube/client_impl.h"
#include "metallb/keep.h"
#include "metallb/list.h"
#include "metallb/log.h"
#include "metallb/loop.h"
#include "metallb/xalloc.h"

struct keeper {
	struct kube_client *client;
	struct keep *keep;
	const char *problem;
	ev_timer timer;
	usec_t due; /* the timer's deadline while it is active */
	struct list sent;
	void (*flushed)(void *user); /* NULL unless flushing */
	void *user;
};

struct sent {
	struct list list;
	struct keeper *keeper;
	const char *key; /* owned by the state machine */
	struct kube_call *call;
};

static void run(struct keeper *k);

static void on_answer(void *user, const struct kube_result *result)
{
	struct sent *s = user;
	struct keeper *k = s->keeper;
	_cleanup_free_ char *key = xstrdup(s->key);

	list_del(&s->list);
	free(s);
	if (keep_done(k->keep, key, result, clock_now()) && k->problem)
		log_error(k->problem, "object", key, "error", result->message, NULL);
	run(k);
}

static struct kube_call *send_list(struct kube_client *c, const struct keep_step *step,
				   struct sent *s)
{
	_cleanup_free_ char *selector =
		step->ref.name ? xasprintf("metadata.name=%s", step->ref.name) : NULL;
	struct kube_list_options options = {.field_selector = selector, .limit = step->limit};

	return kube_client_list(c, &step->ref, &options, on_answer, s);
}

static struct kube_call *send(struct kube_client *c, const struct keep_step *step, struct sent *s)
{
	static const enum kube_patch patches[] = {
		[KEEP_MERGE] = KUBE_PATCH_MERGE,
		[KEEP_JSON_PATCH] = KUBE_PATCH_JSON,
		[KEEP_APPLY] = KUBE_PATCH_APPLY,
	};
	struct kube_patch_options patch = {step->manager, step->force};
	struct kube_delete_options del = {.uid = step->uid, .grace_s = -1};
	const char *body = buf_str(&step->body);

	switch (step->verb) {
	case KEEP_GET:
		return kube_client_get(c, &step->ref, on_answer, s);
	case KEEP_LIST:
		return send_list(c, step, s);
	case KEEP_CREATE:
		return kube_client_create(c, &step->ref, body, on_answer, s);
	case KEEP_CREATE_NAMED:
		return kube_client_create_named(c, &step->ref, body, on_answer, s);
	case KEEP_UPDATE:
		return kube_client_update(c, &step->ref, body, on_answer, s);
	case KEEP_MERGE:
	case KEEP_JSON_PATCH:
	case KEEP_APPLY:
		return kube_client_patch(c, &step->ref, patches[step->verb], body, &patch,
					 on_answer, s);
	case KEEP_DELETE:
		return kube_client_delete(c, &step->ref, &del, on_answer, s);
	case KEEP_NOTHING:
		break;
	}
	return NULL;
}

static void schedule(struct keeper *k)
{
	usec_t due = keep_deadline(k->keep);

	if (ev_is_active(&k->timer) && due == k->due)
		return;
	k->due = due;
	loop_timer_at(kube_client_loop(k->client), &k->timer, due);
}

/* Sends all due requests. The flush callback may free `w`. */
static void run(struct keeper *k)
{
	usec_t now = clock_now();
	struct keep_step step;
	const char *key;
	const struct kube_resource *unseen;

	while (keep_next(k->keep, now, &key, &step)) {
		struct sent *s = xcalloc(1, sizeof(*s));

		if (step.why)
			log_info(step.why, "kind", step.ref.resource->kind, "name",
				 step.ref.name ? step.ref.name : "", NULL);
		s->keeper = k;
		s->key = key;
		list_add_tail(&k->sent, &s->list);
		s->call = send(k->client, &step, s);
		keep_step_fini(&step);
	}
	unseen = keep_take_unseen(k->keep);
	if (unseen)
		kube_client_ask_watch(k->client, unseen);
	schedule(k);
	if (k->flushed && !keep_is_flushing(k->keep, now)) {
		void (*flushed)(void *user) = k->flushed;

		k->flushed = NULL;
		flushed(k->user);
	}
}

static void on_timer(struct ev_loop *loop, ev_timer *w, int events)
{
	(void)loop;
	(void)events;
	run(w->data);
}

void keeper_touch(struct keeper *k, const char *key)
{
	usec_t now = clock_now();

	keep_touch(k->keep, key, now);
	schedule(k);
}

void keeper_flush(struct keeper *k, void (*done)(void *user), void *user)
{
	k->flushed = done;
	k->user = user;
	keep_flush(k->keep);
	run(k);
}

struct keeper *keeper_new(struct kube_client *client, const struct keep_spec *spec)
{
	struct keeper *k = xcalloc(1, sizeof(*k));

	k->client = client;
	k->keep = keep_new(spec, &random_system);
	k->problem = spec->problem;
	list_init(&k->sent);
	ev_init(&k->timer, on_timer);
	k->timer.data = k;
	return k;
}

struct keeper *keeper_free(struct keeper *k)
{
	struct list *pos, *tmp;

	if (!k)
		return NULL;
	ev_timer_stop(kube_client_loop(k->client), &k->timer);
	list_for_each_safe (pos, tmp, &k->sent) {
		struct sent *s = container_of(pos, struct sent, list);

		kube_client_cancel(s->call);
		free(s);
	}
	keep_free(k->keep);
	free(k);
	return NULL;
}
