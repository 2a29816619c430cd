/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A fair scheduler that protects the event loop from overload and abusive clients. The source IP
 * that has recently used the least time goes first. Work is followed by an equally long pause,
 * which leaves half of the time to the rest of the program. No I/O.
 */
#ifndef LIB_SERVE_SCHEDULER_H
#define LIB_SERVE_SCHEDULER_H

#include "metallb/clock.h"
#include "metallb/ip.h"
#include "metallb/list.h"

/*
 * After a task runs, its source IP has a lower priority for the task's run time multiplied by this
 * factor.
 */
#define SCHEDULER_PENALTY_FACTOR 10
/*
 * Each task adds its run time to a pause that the scheduler owes the rest of the program. Tasks are
 * delayed once the owed pause exceeds this limit.
 */
#define SCHEDULER_SLICE (5 * USEC_PER_MSEC)

struct task_source {
	struct list link;
	struct ip ip;
	unsigned refcount;
	usec_t penalty_until; /* The source with the lowest value goes first. */
	/* The server is receiving or handling a large request body from this IP. */
	bool has_large_slot;
};

/* A queued task. */
struct task {
	struct list link;
	struct task_source *source;
	usec_t not_before;
	/* Runs the task. Returns the estimated time of any follow-up work. */
	usec_t (*run)(struct task *task);
};

struct scheduler {
	struct list sources, waiting; /* `waiting` is in arrival order */
	usec_t pause_until;           /* when the accumulated pauses end */
};

void scheduler_init(struct scheduler *sched);
/* Frees all sources. No task may be queued, and no source may still be referenced. */
void scheduler_fini(struct scheduler *sched);

/* Returns a reference to the source for `ip`. Release the reference with scheduler_source_put(). */
struct task_source *scheduler_source_get(struct scheduler *sched, const struct ip *ip, usec_t now);

/* Releases a reference that scheduler_source_get() returned. */
void scheduler_source_put(struct task_source *source);
/* Returns the source IP with the most references (open connections). `requester` wins a tie. */
struct task_source *scheduler_busiest_source(struct scheduler *sched,
					     struct task_source *requester);

/* Queues `task` (borrowed) to run on behalf of `source`, no earlier than `not_before`. */
void scheduler_add(struct scheduler *sched, struct task *task, struct task_source *source,
		   usec_t not_before);
/* Removes the task from the queue. Does nothing if the task is not queued. */
void scheduler_del(struct task *task);
/* Dequeues the next task. Returns NULL if none may run now. */
struct task *scheduler_next(struct scheduler *sched, usec_t now);
/*
 * Accounts for a task that ran for `elapsed` microseconds and ended at `now`: lowers the priority
 * of the task's source IP and extends the scheduler's pause.
 */
void scheduler_charge(struct scheduler *sched, struct task_source *source, usec_t now,
		      usec_t elapsed);
/*
 * Lowers the priority of a source IP that held a shared resource for `duration` microseconds,
 * starting at `since`.
 */
void scheduler_penalize(struct task_source *source, usec_t since, usec_t duration);
/* Returns when the next task may run, or USEC_NEVER if the queue is empty. */
usec_t scheduler_deadline(const struct scheduler *sched);

#endif
