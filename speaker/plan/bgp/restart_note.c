/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A terminating speaker leaves a restart note for its replacement. The note holds the shutdown
 * time and the BGP peers with established sessions: "2026-01-02T03:04:05Z peer,peer". Words that a
 * later version appends are ignored.
 */
#include "speaker/plan/bgp/restart_note.h"

#include <string.h>

#define SEPARATOR ',' /* separates BGPPeer names, which cannot contain a comma */
#define TEXT_MAX  65536u
/* The longest time between a shutdown and the next pod's creation: grace period plus clock skew. */
#define GAP_MAX (300 * USEC_PER_SEC)

static bool was_up(const struct restart_note_session *s, const struct restart_note *previous)
{
	return s->inherited || strs_contains(&previous->peers, s->peer);
}

const char *restart_note_blocking_peer(const struct restart_note_session *s, size_t n,
				       const struct restart_note *previous, bool timed_out)
{
	for (size_t i = 0; i < n; i++) {
		bool blocks = timed_out ? !s[i].up && was_up(&s[i], previous)
					: !s[i].up || !s[i].advertised;

		if (blocks)
			return s[i].peer;
	}
	return NULL;
}

void restart_note_format(const struct restart_note_session *s, size_t n,
			 const struct restart_note *previous, usec_t wall, struct buf *out)
{
	char sep = ' ', at[32];

	for (size_t i = 0; i < n && out->len + strlen(s[i].peer) < TEXT_MAX; i++) {
		if (!s[i].up && !was_up(&s[i], previous))
			continue;
		if (out->len == 0)
			buf_add_str(out, clock_format_rfc3339(
						 previous->peers.n ? previous->at : wall, at));
		buf_add_char(out, sep);
		buf_add_str(out, s[i].peer);
		sep = SEPARATOR;
	}
}

struct restart_note restart_note_parse(const char *text, usec_t created, struct arena *a)
{
	const char *names = strchrnul(text, ' ');
	const char **peers = arena_calloc(a, strlen(names) / 2 + 1, sizeof(*peers));
	struct restart_note previous = {.peers.items = peers};

	if (!clock_parse_rfc3339(arena_strndup(a, text, (size_t)(names - text)), &previous.at) ||
	    previous.at < created - GAP_MAX || previous.at > created + GAP_MAX)
		return (struct restart_note){0};
	if (*names)
		names = arena_strndup(a, names, 1 + strcspn(names + 1, " "));
	while (*names) {
		const char *end = strchrnul(++names, SEPARATOR);

		if (end > names)
			peers[previous.peers.n++] = arena_strndup(a, names, (size_t)(end - names));
		names = end;
	}
	return previous;
}

static const char *revision_of(const struct pod *pod)
{
	const char *hash = labels_get(&pod->obj.meta.labels, "controller-revision-hash");

	return hash ? hash : "";
}

bool restart_note_is_replacing(const struct pod *own, const struct pod *const *pods, size_t n)
{
	for (size_t i = 0; i < n; i++)
		if (pods[i]->ready && !pods[i]->obj.meta.deleting &&
		    pods[i]->obj.meta.created < own->obj.meta.created &&
		    strcmp(revision_of(pods[i]), revision_of(own)) != 0)
			return true;
	return false;
}
