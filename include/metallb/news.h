/*
 * An ordered outbox of log lines, Events and metric updates. Planning code appends to it without
 * I/O, and the caller emits the items with news_tell().
 */
#ifndef METALLB_NEWS_H
#define METALLB_NEWS_H

#include "metallb/api.h"
#include "metallb/log.h"

enum news_type { NEWS_LOG, NEWS_EVENT, NEWS_FIGURE };

/* Queues a metric update. The label is copied. */
enum news_figure {
	NEWS_DEATHS,    /* nodes found dead; label unused */
	NEWS_CONFLICTS, /* VIP conflicts; label: the VIP */
	NEWS_FAILOVER,  /* duration of a failover stage in seconds; label: the stage */
};

struct news_item {
	enum news_type type;
	const char *text; /* the log or Event message */
	/* NEWS_LOG */
	enum log_level level;
	const char *file;
	int line;
	const char *const *pairs; /* key, value, ..., NULL */
	bool limited;             /* rate-limited, because packets can trigger it */
	/* NEWS_EVENT */
	enum api_kind kind;
	const char *object; /* "namespace/name" */
	const char *reason;
	bool warning;
	/* NEWS_FIGURE */
	enum news_figure figure;
	const char *label;
	double value;
};

/* A zeroed struct is an empty outbox. */
struct news {
	struct arena *arena;
	struct news_item *items;
	size_t n, cap;
};

void news_add_log(struct news *n, enum log_level level, bool limited, const char *file, int line,
		  const char *msg, ...) __attribute__((sentinel));
/* Queues a log line, as for log_write(). The message is borrowed; up to 8 pairs are copied. */
#define news_log(n, level, ...) news_add_log((n), (level), false, __FILE__, __LINE__, __VA_ARGS__)
#define news_log_limited(n, level, ...)                                                            \
	news_add_log((n), (level), true, __FILE__, __LINE__, __VA_ARGS__)

/*
 * Queues an Event, which is dropped if its object is not cached when it is emitted. All strings
 * except `reason` are copied.
 */
void news_event(struct news *n, enum api_kind kind, const char *object, bool warning,
		const char *reason, const char *text);
void news_figure(struct news *n, enum news_figure figure, const char *label, double value);
/* Moves all items into the result. Release it with news_fini() or news_tell(). */
struct news news_take(struct news *n);
void news_fini(struct news *n);

/* ---- output ---- */

struct world;
struct kube_recorder;

struct news_teller {
	const struct world *world;
	struct kube_recorder *recorder;
	const char *pod_name; /* this pod, which gets Events even if not cached; "" if unknown */
	void (*count)(enum news_figure figure, const char *label, double value); /* or NULL */
};

/* Emits and frees all items. */
void news_tell(struct news *n, const struct news_teller *t);

#endif
