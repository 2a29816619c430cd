/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the end of a memberlist message on a TCP stream. Parsing is incremental, so it takes linear
 * time however the stream is segmented. No I/O.
 */
#ifndef GOSSIP_FRAMING_H
#define GOSSIP_FRAMING_H

#include "speaker/gossip/msgpack.h"

#define GSP_STREAM_MAX (20u << 20) /* bytes of one stream message */
#define GSP_NODES_MAX  (1 << 20)   /* members listed in one push/pull (full state sync) */

/* Parser state. Zero-initialize it for each stream. */
struct gsp_framing {
	struct mpack_cursor cursor; /* position within the current map */
	size_t at;                  /* offset of the current map; 0 before the type byte is read */
	int64_t maps, tail;         /* remaining maps, and bytes of user state after them */
	bool in_header; /* The current map is a push/pull header, which has the counts. */
};

/*
 * Returns true if the message is complete, or is malformed in a way that more data cannot fix.
 * `data` holds all bytes received so far, starting with the type byte.
 */
bool gsp_framing_is_done(struct gsp_framing *f, const void *data, size_t len);

#endif
