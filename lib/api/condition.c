/*
 * Formats a status.conditions entry as JSON. No I/O.
 */
#include "metallb/api.h"

#include <inttypes.h>

void api_condition_format(const struct api_condition *c, struct buf *out)
{
	char time[32];

	buf_json(out, "{'type':%s,'status':%s,'reason':%s,'message':%s,'lastTransitionTime':%s",
		 c->type, c->status, c->reason, c->message,
		 clock_format_rfc3339(c->last_transition, time));
	if (c->observed_generation)
		buf_json(out, ",'observedGeneration':%" PRId64, c->observed_generation);
	buf_add_char(out, '}');
}
