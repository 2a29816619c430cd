/*
 * Keeps a world equal to what the API server has: one informer for each kind that it wants.
 */
#ifndef METALLB_WORLD_WATCH_H
#define METALLB_WORLD_WATCH_H

#include "metallb/kube_client.h"
#include "metallb/world.h"

struct world_watch;

/* Both are borrowed for the life of the result; the world outlives it. */
struct world_watch *world_watch_new(struct kube_client *client, struct world *world);
struct world_watch *world_watch_free(struct world_watch *w); /* returns NULL; NULL is fine */
/* Some list is on its way, or here. */
bool world_watch_is_coming(const struct world_watch *w);
/* Returns the resourceVersion up to which a kind has been received, or 0 if unknown. */
uint64_t world_watch_position(const struct world_watch *w, enum api_kind kind);
/* Ends the backoff of all watches that are waiting to retry. */
void world_watch_retry(struct world_watch *w);
/* Brief wants of the kind: read briefly what comes from now on (so it begins), or all of it. */
void world_watch_set_brief(struct world_watch *w, enum api_kind kind, bool brief);
/* ... also what is known already. */
void world_watch_list_again(struct world_watch *w, enum api_kind kind);
/* Of bare Nodes read the labels, too, if they have one with any of these keys. Others count as if
 * they had none. */
void world_watch_read_labels(struct world_watch *w, const struct strs *keys);
/* An object from before this start, the world's own from now on. Its kind's first list replaces all
 * of them. */
void world_watch_restore(struct world_watch *w, struct api_object *obj);

#endif
