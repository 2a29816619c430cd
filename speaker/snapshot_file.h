/*
 * Saves a snapshot of the cache in a directory that survives container restarts, and restores it if
 * the API server is unreachable at startup.
 */
#ifndef METALLB_SPEAKER_SNAPSHOT_FILE_H
#define METALLB_SPEAKER_SNAPSHOT_FILE_H

#include "metallb/cache_watch.h"
#include "speaker/options.h"
#include "speaker/plan/members.h"

struct ev_loop;
struct snapshot_file;

/*
 * Sets up saving and restoring the snapshot. Borrows all arguments. Returns NULL if there is no
 * writable state directory or no boot ID. The other functions accept NULL and do nothing.
 */
struct snapshot_file *snapshot_file_new(struct ev_loop *loop, const struct options *opt,
					struct cache *cache, struct cache_watch *watch,
					const struct members *members);
/* Schedules a write after a change to the cache or the gossip key. */
void snapshot_file_mark_dirty(struct snapshot_file *f);
/* Writes any pending changes, frees `f` and returns NULL. */
struct snapshot_file *snapshot_file_free(struct snapshot_file *f);

#endif
