#include "lib/kube/client/exec.h"

#include <stdint.h>
#include <string.h>

enum { OP_CONTINUATION, OP_TEXT, OP_BINARY, OP_CLOSE = 8, OP_PING, OP_PONG };
enum { CHANNEL_OUT = 1, CHANNEL_ERR, CHANNEL_STATUS };

struct frame {
	int op;
	const char *data;
	size_t len, end; /* `end` is the offset of the next frame */
};

/* Returns 1 for a complete frame, 0 for a partial one, and -1 if mask or reserved bits are set. */
static int next_frame(const char *data, size_t len, size_t pos, struct frame *f)
{
	const unsigned char *p = (const unsigned char *)data + pos;
	size_t left = len - pos, head = 2;
	uint64_t n;

	if (left < 2)
		return 0;
	n = p[1];
	if (p[0] & 0x70 || n & 0x80)
		return -1;
	if (n >= 126) {
		size_t digits = n == 126 ? 2 : 8;

		head += digits;
		if (left < head)
			return 0;
		n = 0;
		for (size_t i = 0; i < digits; i++)
			n = n << 8 | p[2 + i];
	}
	if (n > left - head)
		return 0;
	*f = (struct frame){.op = p[0] & 0x0f,
			    .data = data + pos + head,
			    .len = (size_t)n,
			    .end = pos + head + (size_t)n};
	return 1;
}

static struct buf *channel(struct exec_output *o, char number)
{
	switch (number) {
	case CHANNEL_OUT:
		return &o->out;
	case CHANNEL_ERR:
		return &o->err;
	case CHANNEL_STATUS:
		return &o->status;
	default:
		return NULL;
	}
}

bool exec_parse(const char *data, size_t len, struct exec_output *o)
{
	struct buf *to = NULL;
	struct frame f;
	size_t pos = 0;
	int more;

	while ((more = next_frame(data, len, pos, &f)) > 0) {
		pos = f.end;
		if (f.op == OP_CLOSE)
			return true;
		if (f.op == OP_PING || f.op == OP_PONG)
			continue;
		if (f.op > OP_BINARY)
			return false;
		if (f.op != OP_CONTINUATION && f.len > 0) {
			to = channel(o, *f.data++);
			f.len--;
		}
		if (to && f.len > 0)
			buf_add(to, f.data, f.len);
	}
	return more == 0;
}

void exec_fini(struct exec_output *o)
{
	buf_fini(&o->out);
	buf_fini(&o->err);
	buf_fini(&o->status);
}
