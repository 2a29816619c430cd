/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides whether the BGP sessions allow a new speaker to become Ready. A session that does not
 * recover after the restart blocks the rolling update; one that was already down does not. No I/O.
 */
#ifndef SPEAKER_PLAN_BGP_RESTART_NOTE_H
#define SPEAKER_PLAN_BGP_RESTART_NOTE_H

#include "metallb/api.h"
#include "metallb/buf.h"
#include "metallb/clock.h"

struct restart_note_session {
	const char *peer;
	bool up;         /* The BGP session is established. */
	bool advertised; /* All routes have been advertised. */
	bool inherited; /* frr-k8s had this session, which counts as listed in the previous note. */
};

/* The BGP sessions that were established when this node's previous speaker shut down. */
struct restart_note {
	usec_t at;         /* wall-clock time of the shutdown */
	struct strs peers; /* peers with an established session at that time */
};

/*
 * Returns the first peer that blocks readiness, or NULL. After the startup timeout (`timed_out`),
 * only sessions that are down and listed in `previous` block readiness.
 */
const char *restart_note_blocking_peer(const struct restart_note_session *s, size_t n,
				       const struct restart_note *previous, bool timed_out);

/*
 * Formats the restart note into the empty buffer `out`. The note lists the established peers and
 * those in `previous`, and is empty if there are none. If `previous` has peers, its timestamp
 * replaces `wall`.
 */
void restart_note_format(const struct restart_note_session *s, size_t n,
			 const struct restart_note *previous, usec_t wall, struct buf *out);
/*
 * Parses a restart note, allocating in `a`. The result is empty if the note is malformed or was
 * not written within five minutes of `created`, the creation time of this pod.
 */
struct restart_note restart_note_parse(const char *text, usec_t created, struct arena *a);

/*
 * Reports whether pod `own` is part of a rollout that has yet to replace a working speaker: one of
 * the `n` pods is Ready, older and of another revision of the DaemonSet.
 */
bool restart_note_is_replacing(const struct pod *own, const struct pod *const *pods, size_t n);

#endif
