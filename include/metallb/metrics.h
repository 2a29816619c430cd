/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A process-wide metrics registry in Prometheus text format 0.0.4. Series are created on first use.
 * For I/O code only. Not thread-safe.
 */
#ifndef METALLB_METRICS_H
#define METALLB_METRICS_H

#include <stddef.h>

#include "metallb/buf.h"

enum metric_type { METRIC_COUNTER, METRIC_GAUGE, METRIC_HISTOGRAM };

struct metric; /* a family: name, help, label names, series */

#define METRIC_LABELS_MAX 4

/*
 * Registers a metric family for the life of the process. `labels` is a NULL-terminated list of
 * names, or NULL. `buckets` are a histogram's ascending upper bounds, without +Inf. Strings and
 * buckets are not copied.
 */
struct metric *metric_new(enum metric_type type, const char *name, const char *help,
			  const char *const *labels, const double *buckets, size_t n_buckets);
/*
 * Adds `v` to one series. `values` holds the series' label values in the order given to
 * metric_new(), or is NULL if the metric has no labels.
 */
void metric_add(struct metric *m, const char *const *values, double v);
/* Sets the series with the label values `values` to `v`. */
void metric_set(struct metric *m, const char *const *values, double v);
/* Records the sample `v` in the histogram series with the label values `values`. */
void metric_observe(struct metric *m, const char *const *values, double v);
void metric_clear(struct metric *m); /* delete all series */
/* Appends all non-empty families in registration order, followed by the process metrics. */
void metrics_format(struct buf *out);
/* Frees all families. For tests. */
void metrics_reset(void);

#define METRIC_VALUES(...) ((const char *const[]){__VA_ARGS__, NULL})

#endif
