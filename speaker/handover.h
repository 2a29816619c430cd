/*
 * Passes a note to the next speaker on this node that lists the BGP sessions established at
 * shutdown. The new speaker's readiness depends on these sessions (plan/readiness.h).
 */
#ifndef METALLB_SPEAKER_HANDOVER_H
#define METALLB_SPEAKER_HANDOVER_H

#include "metallb/cache.h"
#include "metallb/kube_client.h"
#include "speaker/options/options.h"
#include "speaker/plan/readiness.h"

struct handover;

/* All pointers are borrowed. */
struct handover_options {
	struct kube_client *client;
	const struct speaker_options *opt;
	const char *state_name; /* the name of the node's ConfigurationState */
	void (*on_note)(void *user, const struct handover_note *previous);
	void *user;
	const struct cache *cache;
};

/* Creates the reader and writer of the handover note. Sends no request yet. */
struct handover *handover_new(const struct handover_options *options);
struct handover *handover_free(struct handover *h); /* Accepts and returns NULL. */
/* Requests the previous speaker's note, which is passed to on_note. Later calls do nothing. */
void handover_read(struct handover *h);
/* Deletes the previous speaker's note once this speaker is Ready. Later calls do nothing. */
void handover_ready(struct handover *h);
/* Writes the note (copied). Does nothing if it is empty or handover_read() was never called. */
void handover_write(struct handover *h, const char *note);
/* Reports whether the API request from handover_write() is still pending. */
bool handover_is_writing(const struct handover *h);

#endif
