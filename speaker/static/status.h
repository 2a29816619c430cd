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
/* Returns the name of the member that serves the VIP, or "". Borrowed until the next input. */
const char *static_owner(const struct static_vip *v);
/* Appends the JSON document that docs/design/static-mode.md describes. */
void static_status_format(const struct static_plan *p, const struct table *problems,
			  struct buf *out);

#endif
