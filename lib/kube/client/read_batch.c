/* SPDX-License-Identifier: Apache-2.0 */
#include "lib/kube/client/read_batch.h"

void read_batch_count(struct read_batch *p, usec_t now)
{
	if (!p->batching && now - p->since >= USEC_PER_SEC)
		*p = (struct read_batch){.since = now};
	p->batching |= ++p->n >= READ_BATCH_START_RATE;
}

void read_batch_end_interval(struct read_batch *p, usec_t now)
{
	*p = (struct read_batch){.since = now, .batching = p->n >= READ_BATCH_MIN_CHUNKS};
}
