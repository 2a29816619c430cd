/* SPDX-License-Identifier: Apache-2.0 */
/* The event loop, random numbers and logging of the system simulation. */
#include "tests/sim/system.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "metallb/xalloc.h"

#define INSTANT_EVENTS_MAX 100000
#define IDLE_SECONDS       5
#define IDLE_WINDOWS       4
#define IDLE_PACKETS_MAX   150 /* per node and second */
#define FAULT_PACKETS_MAX  400 /* per node and second, while checks or heartbeats fail */
#define IDLE_WAKEUPS_MAX   500 /* per node and second */

static uint64_t rng_next(struct sim *s)
{
	s->rng ^= s->rng << 13;
	s->rng ^= s->rng >> 7;
	s->rng ^= s->rng << 17;
	return s->rng * 0x2545f4914f6cdd1du;
}

unsigned rand_below(struct sim *s, unsigned n)
{
	return (unsigned)((rng_next(s) >> 32) % n);
}

unsigned rand_member(struct sim *s, unsigned set)
{
	for (unsigned skip = rand_below(s, (unsigned)__builtin_popcount(set)); skip > 0; skip--)
		set &= set - 1;
	return (unsigned)__builtin_ctz(set);
}

usec_t rand_between(struct sim *s, usec_t min, usec_t max)
{
	return min + (usec_t)(rng_next(s) >> 16) % (max - min + 1);
}

static void rng_fill(void *user, void *buf, size_t n)
{
	uint8_t *p = buf;

	for (size_t i = 0; i < n; i++)
		p[i] = (uint8_t)(rng_next(user) >> 32);
}

void sim_log(struct sim *s, const char *fmt, ...)
{
	char **line = &s->lines[s->n_lines++ % LINES_MAX];
	struct buf b = {0};
	va_list ap;

	buf_printf(&b, "%9.4f  ", (double)s->now / 1e6);
	va_start(ap, fmt);
	buf_vprintf(&b, fmt, ap);
	va_end(ap);
	free(*line);
	*line = buf_steal(&b);
	if (s->trace)
		puts(*line);
}

void fail(struct sim *s, const char *fmt, ...)
{
	size_t first = s->n_lines > LINES_MAX ? s->n_lines - LINES_MAX : 0;
	va_list ap;

	for (size_t i = first; i < s->n_lines && !s->trace; i++)
		puts(s->lines[i % LINES_MAX]);
	printf("seed %u, %u nodes, at %.4f s: ", s->seed, s->n, (double)s->now / 1e6);
	va_start(ap, fmt);
	vprintf(fmt, ap);
	va_end(ap);
	printf("\nFull trace: system_sim%s --seed %u --trace\n", s->arguments, s->seed);
	fflush(stdout);
	exit(1);
}

/* ---- events ---- */

static bool is_before(const struct event *a, const struct event *b)
{
	return a->at != b->at ? a->at < b->at : a->order < b->order;
}

static void heap_push(struct sim *s, struct event *e)
{
	size_t i = s->n_heap;

	ARRAY_GROW(s->heap, s->n_heap, s->cap_heap);
	s->n_heap++;
	for (; i > 0 && is_before(e, s->heap[(i - 1) / 2]); i = (i - 1) / 2)
		s->heap[i] = s->heap[(i - 1) / 2];
	s->heap[i] = e;
}

static struct event *heap_pop(struct sim *s)
{
	struct event *first = s->heap[0], *last = s->heap[--s->n_heap];
	size_t i = 0;

	for (size_t k; (k = 2 * i + 1) < s->n_heap; i = k) {
		if (k + 1 < s->n_heap && is_before(s->heap[k + 1], s->heap[k]))
			k++;
		if (!is_before(s->heap[k], last))
			break;
		s->heap[i] = s->heap[k];
	}
	s->heap[i] = last;
	return first;
}

struct event *event_add(struct sim *s, usec_t at, void (*handler)(struct sim *, struct event *))
{
	struct event *e = xcalloc(1, sizeof(*e));

	e->at = at;
	e->order = s->order++;
	e->handler = handler;
	heap_push(s, e);
	return e;
}

struct event *packet_add(struct sim *s, unsigned from, unsigned to, usec_t after,
			 void (*handler)(struct sim *, struct event *))
{
	struct event *e;

	if (!s->nodes[to].speaker)
		return NULL;
	e = event_add(s, s->now + after, handler);
	e->from = from;
	e->to = to;
	e->incarnation = s->nodes[to].incarnation;
	return e;
}

static void event_free(struct event *e)
{
	buf_fini(&e->data);
	json_object_put(e->json);
	call_free(e->call);
	free(e->key);
	free(e);
}

/* Events are deferred for a stalled process and dropped for one that has exited. */
static void event_dispatch(struct sim *s, struct event *e)
{
	const struct host *n = &s->nodes[e->to];

	if (e->incarnation && ((!n->speaker && !n->op) || n->incarnation != e->incarnation)) {
		event_free(e);
		return;
	}
	if (e->incarnation && n->stalled_until > s->now) {
		e->at = n->stalled_until;
		heap_push(s, e);
		return;
	}
	e->handler(s, e);
	if (e->incarnation && e->to < NODES_MAX)
		node_received(s, e->to);
	else if (e->incarnation)
		operator_wake(s, e->to);
	event_free(e);
}

static usec_t next_time(const struct sim *s)
{
	usec_t next = nodes_deadline(s), operators = operators_deadline(s);

	next = operators < next ? operators : next;
	return s->n_heap > 0 && s->heap[0]->at < next ? s->heap[0]->at : next;
}

void sim_run(struct sim *s, usec_t time)
{
	usec_t end = s->now + time;
	unsigned at_instant = 0;

	for (usec_t next; (next = next_time(s)) <= end;) {
		at_instant = next > s->now ? 0 : at_instant + 1;
		if (at_instant > INSTANT_EVENTS_MAX)
			fail(s, "busy loop: a deadline does not advance");
		s->now = next > s->now ? next : s->now;
		s->n_events++;
		if (s->n_heap > 0 && s->heap[0]->at <= s->now)
			event_dispatch(s, heap_pop(s));
		else {
			nodes_tick(s);
			operators_tick(s);
		}
		if (s->check)
			s->check(s);
	}
	s->now = end;
}

static bool is_idle(const struct sim *s, const struct work *w)
{
	unsigned packets = IDLE_PACKETS_MAX;

	for (unsigned i = 0; i < s->n; i++)
		if (s->nodes[i].pod_network || !nodes_connected(s, i, (i + 1) % s->n))
			packets = FAULT_PACKETS_MAX;
	return w->plans == 0 && w->requests == 0 && w->packets / IDLE_SECONDS <= packets &&
	       w->wakeups / IDLE_SECONDS <= IDLE_WAKEUPS_MAX;
}

void expect_idle(struct sim *s)
{
	unsigned busy = 0;

	for (unsigned window = 0; window < IDLE_WINDOWS; window++) {
		for (unsigned i = 0; i < s->n; i++)
			s->nodes[i].work = (struct work){0};
		sim_run(s, IDLE_SECONDS * S);
		for (busy = 0; busy < s->n && is_idle(s, &s->nodes[busy].work);)
			busy++;
		if (busy == s->n)
			return;
	}
	const struct work *w = &s->nodes[busy].work;

	fail(s,
	     "node%u is not idle: %" PRIu64 " plans, %" PRIu64 " API requests, %" PRIu64
	     " packets and %" PRIu64 " wakeups in %d s",
	     busy, w->plans, w->requests, w->packets, w->wakeups, IDLE_SECONDS);
}

/* ---- lifecycle ---- */

void sim_reseed(struct sim *s, unsigned stream)
{
	s->rng = ((uint64_t)stream << 32 | s->seed) * 0x9e3779b97f4a7c15u + 1;
	for (int i = 0; i < 8; i++)
		rng_next(s);
}

void sim_init(struct sim *s, unsigned seed, unsigned n)
{
	*s = (struct sim){.seed = seed, .n = n, .now = S, .n_networks = 1};
	sim_reseed(s, 0);
	s->random = (struct random_source){rng_fill, s};
	table_init(&s->objects);
}

void sim_fini(struct sim *s)
{
	for (unsigned i = 0; i < s->n; i++) {
		node_crash(s, i);
		free(s->nodes[i].args[0]);
		free(s->nodes[i].args[1]);
	}
	while (s->n_heap > 0)
		event_free(heap_pop(s));
	for (unsigned i = NODES_MAX; i < HOSTS; i++)
		operator_crash(s, i);
	table_for_each (&s->objects, e)
		json_object_put(e->value);
	json_object_put(s->lease);
	table_fini(&s->objects);
	for (size_t i = 0; i < LINES_MAX; i++)
		free(s->lines[i]);
	free(s->heap);
}
