/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Describes the static plan for /status, metrics and logs. No I/O.
 */
#ifndef SPEAKER_STATIC_STATUS_H
#define SPEAKER_STATIC_STATUS_H

#include "speaker/static/plan.h"

/*
 * Adds the current problems to `out`, which maps each message to its type, a static string such as
 * "KeyMismatch". `config_error` is why the files on disk were rejected, or "".
 */
void static_problems(const struct static_plan *p, const char *config_error, usec_t now,
		     struct table *out);
/* Appends the JSON document that docs/design/static-mode.md describes. */
void static_status_format(const struct static_plan *p, const struct table *problems,
			  struct buf *out);

enum static_metric {
	STATIC_METRIC_OWNER,            /* labels: ip, node */
	STATIC_METRIC_TAKEOVERS,        /* ip */
	STATIC_METRIC_MEMBER_STATE,     /* node, state */
	STATIC_METRIC_API_SERVER_STATE, /* node, state */
	STATIC_METRIC_PROBLEMS,         /* type */
	STATIC_METRIC_COUNT
};

/* Receives a value to add to a series. `second` is NULL if the metric has one label. */
typedef void static_sample_fn(void *user, enum static_metric metric, const char *first,
			      const char *second, unsigned value);
/* Reports the current samples of all metrics. */
void static_samples(const struct static_plan *p, const struct table *problems,
		    static_sample_fn *add, void *user);

#endif
