/* SPDX-License-Identifier: Apache-2.0 */
#include "lib/kube/client/read_batch.h"

void read_batch_count(struct read_batch *batch, usec_t now)
{
	if (!batch->batching && now - batch->since >= USEC_PER_SEC)
		*batch = (struct read_batch){.since = now};
	batch->batching |= ++batch->n >= READ_BATCH_START_RATE;
}

void read_batch_end_interval(struct read_batch *batch, usec_t now)
{
	*batch = (struct read_batch){.since = now, .batching = batch->n >= READ_BATCH_MIN_CHUNKS};
}
