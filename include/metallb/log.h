/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Structured logging to stdout, as MetalLB-compatible JSON lines (ts, level, caller, msg, then
 * fields) or as plain text. Values are escaped, length-limited strings. Only I/O code logs; state
 * machines return errors instead.
 */
#ifndef METALLB_LOG_H
#define METALLB_LOG_H

#include "metallb/clock.h"

enum log_level { LOG_ALL, LOG_DEBUG, LOG_INFO, LOG_WARN, LOG_ERROR, LOG_NONE };

/* Parses "all", "debug", "info", "warn", "error" or "none". Returns false otherwise. */
bool log_parse_level(const char *s, enum log_level *level);
void log_set_level(enum log_level level);
/* Selects key=value text instead of the default, JSON. */
void log_set_text(bool text);

/*
 * Starts a writer thread so that a blocked stdout cannot stall the caller. Once LOG_QUEUE_MAX
 * bytes are queued, lines are dropped, and their count is logged when output resumes. On exit or a
 * crash, the process waits briefly for queued lines. If the thread cannot start, logs a warning and
 * keeps writing synchronously.
 */
#define LOG_QUEUE_MAX ((size_t)256 << 10)
void log_writer_start(void);
uint64_t log_dropped(void); /* total number of dropped lines */

/*
 * Logs a constant message and NULL-terminated pairs of key and value strings:
 *   log_info("service assigned", "service", key, "ip", ip, NULL);
 * A NULL value ends the list early, so pass "" for an absent value.
 */
void log_write(enum log_level level, const char *file, int line, const char *msg, ...)
	__attribute__((sentinel));

/* Like log_write(), with the pairs in a NULL-terminated array. */
void log_write_list(enum log_level level, const char *file, int line, const char *msg,
		    const char *const *pairs);

#define log_debug(...) log_write(LOG_DEBUG, __FILE__, __LINE__, __VA_ARGS__)
#define log_info(...)  log_write(LOG_INFO, __FILE__, __LINE__, __VA_ARGS__)
#define log_warn(...)  log_write(LOG_WARN, __FILE__, __LINE__, __VA_ARGS__)
#define log_error(...) log_write(LOG_ERROR, __FILE__, __LINE__, __VA_ARGS__)

/* Rate limiter state for log lines that packets can trigger. Initialize to zero. */
struct log_limit {
	usec_t next;
	unsigned tokens, suppressed;
};
/*
 * Reports whether a line may be logged, allowing `burst` lines per `interval`. If so, *suppressed
 * is the number of lines suppressed since the previous line.
 */
bool log_limit_ok(struct log_limit *l, usec_t now, usec_t interval, unsigned burst,
		  unsigned *suppressed);

/*
 * log_limited(LOG_WARN, "msg", "key", value, NULL) limits each call site to 20 lines per 10 s. The
 * next logged line reports the number of dropped lines in the "suppressed" field.
 */
void log_write_limited(struct log_limit *l, enum log_level level, const char *file, int line,
		       const char *msg, ...) __attribute__((sentinel));
#define log_limited(level, ...)                                                                    \
	do {                                                                                       \
		static struct log_limit limit_;                                                    \
                                                                                                   \
		log_write_limited(&limit_, level, __FILE__, __LINE__, __VA_ARGS__);                \
	} while (0)

/* Formats a number as a log value, in one of 8 rotating static buffers. */
const char *log_int(long long v);

#endif
