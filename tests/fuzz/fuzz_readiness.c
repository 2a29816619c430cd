/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzes the readiness state saved by a previous speaker. The list of BGP peers must survive a
 * round trip.
 */
#include <stdlib.h>
#include <string.h>

#include "metallb/xalloc.h"
#include "speaker/plan/bgp/restart_note.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	_cleanup_free_ char *text = xstrndup((const char *)data, len);
	struct arena *a = arena_new();
	struct restart_note past = restart_note_parse(text, 0, a);
	struct restart_note_session *s = arena_calloc(a, past.peers.n, sizeof(*s));
	struct buf out = {0};

	for (size_t i = 0; i < past.peers.n; i++)
		s[i].peer = past.peers.items[i];
	restart_note_format(s, past.peers.n, &past, USEC_NEVER, &out);
	if (len < 1000 && restart_note_parse(buf_str(&out), past.at, a).peers.n != past.peers.n)
		abort();
	buf_fini(&out);
	arena_free(a);
	return 0;
}
