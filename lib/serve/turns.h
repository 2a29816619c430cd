/*
 * A fair scheduler that protects the event loop from overload and abusive clients. The source IP
 * that has recently used the least time goes first. Work is followed by an equally long pause,
 * which leaves half of the time to the rest of the program. No I/O.
 */
#ifndef SERVE_TURNS_H
#define SERVE_TURNS_H

#include <stdbool.h>

#include "metallb/clock.h"
#include "metallb/ip.h"
#include "metallb/list.h"

/* A task lowers its source's priority for this multiple of its run time. */
#define TURNS_MEMORY 10
/* The pause time that may accumulate before tasks are throttled. */
#define TURNS_SLICE (5 * USEC_PER_MSEC)

struct turn_source {
	struct list link;
	struct ip ip;
	unsigned n_users;
	usec_t owes_until; /* The source with the lowest value goes first. */
	bool sends;        /* The source holds a large-body slot; set by the server. */
};

/* A queued task. */
struct turn {
	struct list link;
	struct turn_source *source;
	usec_t not_before;
	/* Runs the task. Returns the estimated time of any follow-up work. */
	usec_t (*run)(struct turn *turn);
};

struct turns {
	struct list sources, waiting; /* `waiting` is in arrival order */
	usec_t rested;                /* when the accumulated pauses end */
};

void turns_init(struct turns *t);
void turns_fini(struct turns *t); /* requires an empty queue */

/* Returns a reference to the source for `ip`. Release it with turns_source_put(). */
struct turn_source *turns_source_get(struct turns *t, const struct ip *ip, usec_t now);
void turns_source_put(struct turn_source *source);
/* Returns the source with the most references. `requester` wins a tie. */
struct turn_source *turns_source_greediest(struct turns *t, struct turn_source *mine);

void turns_add(struct turns *t, struct turn *turn, struct turn_source *source, usec_t not_before);
void turns_del(struct turn *turn); /* safe if the task is not queued */
/* Dequeues the next task. Returns NULL if none may run now. */
struct turn *turns_next(struct turns *t, usec_t now);
/* Charges the source for a task that ran for `elapsed` and ended at `now`. */
void turns_charge(struct turns *t, struct turn_source *source, usec_t now, usec_t took);
/* Charges the source for holding a shared resource from `since` for `duration`. */
void turns_owe(struct turn_source *source, usec_t since, usec_t what);
/* Returns when the next task may run, or USEC_NEVER if the queue is empty. */
usec_t turns_deadline(const struct turns *t);

#endif
