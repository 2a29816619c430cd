/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An ordered outbox of log lines, Events and metric updates. Code that must not perform I/O appends
 * items to the outbox, and the caller emits the items with outbox_flush().
 */
#ifndef METALLB_OUTBOX_H
#define METALLB_OUTBOX_H

#include "metallb/api.h"
#include "metallb/clock.h"
#include "metallb/log.h"

enum outbox_type { OUTBOX_LOG, OUTBOX_EVENT, OUTBOX_METRIC };

/* The metrics that outbox_metric() can update. */
enum outbox_metric {
	OUTBOX_PEERS_DOWN, /* nodes found dead; label unused */
	OUTBOX_FAILOVER,   /* duration of a failover stage in seconds; label: the stage */
};

struct outbox_item {
	enum outbox_type type;
	const char *text; /* the log or Event message */
	/* OUTBOX_LOG */
	enum log_level level;
	const char *file;
	int line;
	const char *const *pairs; /* key, value, ..., NULL */
	bool rate_limited;        /* set for log lines that packets can trigger */
	/* OUTBOX_EVENT */
	enum api_kind kind;
	const char *object; /* "namespace/name" */
	const char *reason;
	const char *annotations; /* a JSON object, or NULL */
	usec_t distinct_at;      /* see struct kube_event_object */
	bool warning;
	/* OUTBOX_METRIC */
	enum outbox_metric metric;
	const char *label;
	double value;
};

/* A zeroed struct is an empty outbox. */
struct outbox {
	struct arena *arena;
	struct outbox_item *items;
	size_t n, cap;
};

/*
 * Queues a log line. Use the outbox_log() or outbox_log_limited() macro instead of a direct call.
 */
void outbox_add_log(struct outbox *box, enum log_level level, bool rate_limited, const char *file,
		    int line, const char *msg, ...) __attribute__((sentinel));
/* Queues a log line, as for log_write(). The message is borrowed; up to 8 pairs are copied. */
#define outbox_log(box, level, ...)                                                                \
	outbox_add_log((box), (level), false, __FILE__, __LINE__, __VA_ARGS__)
#define outbox_log_limited(box, level, ...)                                                        \
	outbox_add_log((box), (level), true, __FILE__, __LINE__, __VA_ARGS__)

/*
 * Queues an Event, which is dropped if its object is not cached when it is emitted. All strings
 * except `reason` are copied.
 */
void outbox_event(struct outbox *box, enum api_kind kind, const char *object, bool warning,
		  const char *reason, const char *text);
/*
 * Returns how long to wait before repeating a Warning about a lasting fault of the object: 10 to 15
 * minutes, because Events expire after an hour by default. The result depends on the object's key,
 * so that a fault of many objects causes no burst of Events.
 */
usec_t outbox_repeat_interval(const char *object);
/* Annotations of Events, which programs read instead of the message. */
#define EVENT_CAUSE "metallb.io/cause" /* why a VIP moved */
/* On every nodeAssigned Event of layer 2. */
#define EVENT_PREVIOUS_NODE "metallb.io/previous-node"
/*
 * Sets those annotations on the Event that was queued last. The strings are copied. With a previous
 * node, the Event is a move at the monotonic time `at`, and is never merged with another.
 */
void outbox_annotate(struct outbox *box, const char *cause, const char *previous_node, usec_t at);
/* Queues a metric update. The label is copied. */
void outbox_metric(struct outbox *box, enum outbox_metric metric, const char *label, double value);
/*
 * Moves all items from `box` to a new outbox. Release the returned outbox with outbox_fini() or
 * outbox_flush().
 */
struct outbox outbox_take(struct outbox *box);
/* Frees all items without emitting them. */
void outbox_fini(struct outbox *box);

/* ---- output ---- */

struct cache;
struct kube_recorder;

struct outbox_sink {
	const struct cache *cache;
	struct kube_recorder *recorder;
	/*
	 * The name of this process's Pod, or "" if unknown. If the name is set, Events about a Pod
	 * are emitted even when that Pod is not in the cache.
	 */
	const char *pod_name;
	void (*on_metric)(enum outbox_metric metric, const char *label, double value); /* or NULL */
};

/* Emits and frees all items. */
void outbox_flush(struct outbox *box, const struct outbox_sink *sink);

#endif
