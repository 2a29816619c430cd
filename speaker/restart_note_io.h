/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Passes a note to the next speaker on this node that lists the BGP sessions established at
 * shutdown. The new speaker's readiness depends on these sessions (plan/bgp/restart_note.h).
 */
#ifndef SPEAKER_RESTART_NOTE_IO_H
#define SPEAKER_RESTART_NOTE_IO_H

#include "metallb/cache.h"
#include "metallb/kube_client.h"
#include "speaker/options/options.h"
#include "speaker/plan/bgp/restart_note.h"

struct restart_note_io;

/* All pointers are borrowed. */
struct restart_note_io_options {
	struct kube_client *client;
	const struct speaker_options *opt;
	const char *state_name; /* the name of the node's ConfigurationState */
	void (*on_note)(void *user, const struct restart_note *previous);
	void *user;
	const struct cache *cache;
};

/* Creates the reader and writer of the restart note. Sends no request yet. */
struct restart_note_io *restart_note_io_new(const struct restart_note_io_options *options);
struct restart_note_io *
restart_note_io_free(struct restart_note_io *io); /* Accepts and returns NULL. */
/* Requests the previous speaker's note, which is passed to on_note. Later calls do nothing. */
void restart_note_io_read(struct restart_note_io *io);
/* Deletes the previous speaker's note once this speaker is Ready. Later calls do nothing. */
void restart_note_io_ready(struct restart_note_io *io);
/*
 * Stores a note (copied) in place of the previous speaker's, so that it survives a crash. Call it
 * repeatedly until this speaker is Ready: it does nothing if the note is empty, while another
 * request is pending, and after it has succeeded.
 */
void restart_note_io_save(struct restart_note_io *io, const char *note);
/*
 * Writes the note (copied). Does nothing if it is empty or restart_note_io_read() was never called.
 */
void restart_note_io_write(struct restart_note_io *io, const char *note);
/* Reports whether the API request from restart_note_io_write() is still pending. */
bool restart_note_io_is_writing(const struct restart_note_io *io);

#endif
