/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Schedules the HTTP server's work fairly among source IPs (see scheduler.h). Uses linear scans,
 * because there are only a few hundred connections.
 */
#include "lib/serve/scheduler.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/param.h>

#include "metallb/xalloc.h"

void scheduler_init(struct scheduler *sched)
{
	*sched = (struct scheduler){0};
	list_init(&sched->sources);
	list_init(&sched->waiting);
}

static void source_free(struct task_source *s)
{
	list_del(&s->link);
	free(s);
}

void scheduler_fini(struct scheduler *sched)
{
	struct list *pos, *tmp;

	assert(list_is_empty(&sched->waiting));
	list_for_each_safe (pos, tmp, &sched->sources) {
		struct task_source *s = container_of(pos, struct task_source, link);

		assert(s->refcount == 0);
		source_free(s);
	}
}

struct task_source *scheduler_source_get(struct scheduler *sched, const struct ip *ip, usec_t now)
{
	struct task_source *found = NULL;
	struct list *pos, *tmp;

	list_for_each_safe (pos, tmp, &sched->sources) {
		struct task_source *s = container_of(pos, struct task_source, link);

		if (ip_eq(&s->ip, ip))
			found = s;
		else if (s->refcount == 0 && s->penalty_until <= now)
			source_free(s);
	}
	if (!found) {
		found = xcalloc(1, sizeof(*found));
		found->ip = *ip;
		list_add_tail(&sched->sources, &found->link);
	}
	found->refcount++;
	return found;
}

void scheduler_source_put(struct task_source *source)
{
	assert(source->refcount > 0);
	source->refcount--; /* The source is kept until penalty_until has passed. */
}

struct task_source *scheduler_busiest_source(struct scheduler *sched, struct task_source *requester)
{
	struct task_source *busiest = requester;
	struct list *pos;

	list_for_each (pos, &sched->sources) {
		struct task_source *s = container_of(pos, struct task_source, link);

		if (s->refcount > busiest->refcount)
			busiest = s;
	}
	return busiest;
}

void scheduler_add(struct scheduler *sched, struct task *task, struct task_source *source,
		   usec_t not_before)
{
	task->source = source;
	task->not_before = not_before;
	list_add_tail(&sched->waiting, &task->link);
}

void scheduler_del(struct task *task)
{
	if (task->link.next)
		list_del(&task->link);
}

struct task *scheduler_next(struct scheduler *sched, usec_t now)
{
	struct task *next = NULL;
	usec_t lowest = 0;
	struct list *pos;

	if (sched->pause_until > now + SCHEDULER_SLICE)
		return NULL;
	list_for_each (pos, &sched->waiting) {
		struct task *task = container_of(pos, struct task, link);
		usec_t penalty = MAX(task->source->penalty_until, now);

		if (task->not_before <= now && (!next || penalty < lowest)) {
			next = task;
			lowest = penalty;
		}
	}
	if (next)
		scheduler_del(next);
	return next;
}

void scheduler_penalize(struct task_source *source, usec_t since, usec_t duration)
{
	source->penalty_until = MAX(source->penalty_until, since) + duration;
}

void scheduler_charge(struct scheduler *sched, struct task_source *source, usec_t now,
		      usec_t elapsed)
{
	usec_t started_at = now - elapsed;

	scheduler_penalize(source, started_at, SCHEDULER_PENALTY_FACTOR * elapsed);
	sched->pause_until = MAX(sched->pause_until, started_at) + 2 * elapsed;
}

usec_t scheduler_deadline(const struct scheduler *sched)
{
	usec_t first = USEC_NEVER;
	struct list *pos;

	list_for_each (pos, &sched->waiting) {
		const struct task *task = container_of(pos, struct task, link);

		if (task->not_before < first)
			first = task->not_before;
	}
	return MAX(first, sched->pause_until - SCHEDULER_SLICE);
}
