/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Clocks, timestamps and random sources. Times are in microseconds. Only I/O code reads the clock;
 * state machines take the monotonic time as a parameter.
 */
#ifndef METALLB_CLOCK_H
#define METALLB_CLOCK_H

#include <stddef.h>
#include <stdint.h>

typedef int64_t usec_t;

#define USEC_PER_MSEC ((usec_t)1000)
#define USEC_PER_SEC  ((usec_t)1000000)
#define USEC_NEVER    INT64_MAX

usec_t clock_now(void);  /* CLOCK_MONOTONIC */
usec_t clock_wall(void); /* CLOCK_REALTIME, since the epoch */

/* An injectable random source. fill() writes n random bytes to buf. */
struct random_source {
	void (*fill)(void *user, void *buf, size_t n);
	void *user;
};
/* Backed by getrandom(2). For I/O code only. */
extern const struct random_source random_system;

/* Returns 32 random bits from the source. */
static inline uint32_t random_u32(const struct random_source *r)
{
	uint32_t v;

	r->fill(r->user, &v, sizeof(v));
	return v;
}

/* Returns a random number in [0, n). Requires n > 0. */
static inline uint32_t random_below(const struct random_source *r, uint32_t n)
{
	return (uint32_t)(((uint64_t)random_u32(r) * n) >> 32);
}

/* Formats a time as RFC 3339 in UTC, such as "2026-01-02T03:04:05Z". Returns buf. */
char *clock_format_rfc3339(usec_t wall, char buf[32]);
/* Like clock_format_rfc3339(), but with milliseconds. */
char *clock_format_rfc3339_milli(usec_t wall, char buf[40]);
/* Like clock_format_rfc3339(), but with microseconds (Kubernetes MicroTime). */
char *clock_format_rfc3339_micro(usec_t wall, char buf[40]);
/* Parses an RFC 3339 time, including fractions and numeric offsets. Returns false if invalid. */
_Bool clock_parse_rfc3339(const char *s, usec_t *wall);

#endif
