/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/gossip/framing.h"

#include "speaker/gossip/message.h"

/* Returns the number of maps after the type byte, or 0 for types unsupported on streams. */
static int64_t maps_of(uint8_t type)
{
	switch (type) {
	case GSP_PING:
	case GSP_ACK:
	case GSP_COMPRESS:
	case GSP_ERROR:
	case GSP_PUSH_PULL:
		return 1;
	default:
		return 0;
	}
}

/* Reads the counts from a complete push/pull header. Returns false if the header is invalid. */
static bool parse_header(struct gsp_framing *f, const uint8_t *data, size_t end)
{
	struct rd r = rd_init(data + f->at, end - f->at);
	struct gsp_msg m;

	f->in_header = false;
	if (gsp_decode(GSP_PUSH_PULL, &r, &m) || m.nodes < 0 || m.nodes > GSP_NODES_MAX ||
	    m.user_state_len < 0 || m.user_state_len > GSP_STREAM_MAX)
		return false;
	f->maps += m.nodes;
	f->tail = m.user_state_len;
	return true;
}

bool gsp_framing_is_done(struct gsp_framing *f, const void *data, size_t len)
{
	const uint8_t *p = data;
	struct rd r = rd_init(p, len);
	uint8_t type = rd_u8(&r);

	if (type == GSP_ENCRYPT) {
		uint32_t n = rd_u32(&r);

		return !r.bad && (n > GSP_STREAM_MAX || n <= rd_left(&r));
	}
	if (r.bad || len < f->at) /* Data shorter than before belongs to another stream. */
		return false;
	if (f->at == 0) {
		f->at = 1;
		f->maps = maps_of(type);
		f->in_header = type == GSP_PUSH_PULL;
	}
	while (f->maps > 0) {
		enum mpack_scan_result found =
			mpack_scan_resume(&f->cursor, p + f->at, len - f->at);

		if (found != MPACK_END)
			return found == MPACK_BAD;
		size_t end = f->at + f->cursor.at;

		f->maps--;
		if (f->in_header && !parse_header(f, p, end))
			return true;
		f->at = end;
		f->cursor = (struct mpack_cursor){0};
	}
	return len - f->at >= (size_t)f->tail;
}
