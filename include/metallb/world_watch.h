/*
 * Keeps the cluster cache in sync with the API server, with one informer per subscription.
 */
#ifndef METALLB_WORLD_WATCH_H
#define METALLB_WORLD_WATCH_H

#include "metallb/kube_client.h"
#include "metallb/world.h"

struct world_watch;

/* Starts the informers. The client and the cache must outlive the result. */
struct world_watch *world_watch_new(struct kube_client *client, struct world *world);
struct world_watch *world_watch_free(struct world_watch *w); /* Accepts and returns NULL. */
/* Reports whether any informer has synced or is receiving its list. */
bool world_watch_is_coming(const struct world_watch *w);
/* Returns the resourceVersion up to which a kind has been received, or 0 if unknown. */
uint64_t world_watch_position(const struct world_watch *w, enum api_kind kind);
/* Ends the backoff of all watches that are waiting to retry. */
void world_watch_retry(struct world_watch *w);
/* Calls kube_informer_reconnect() for the watches of one kind. */
void world_watch_reconnect(struct world_watch *w, enum api_kind kind);
/*
 * Switches the kind's as_table and no_metadata subscriptions between Table format, the default, and
 * full objects. Affects only future updates.
 */
void world_watch_set_brief(struct world_watch *w, enum api_kind kind, bool brief);
/* Relists those subscriptions, so that the format also applies to cached objects. */
void world_watch_list_again(struct world_watch *w, enum api_kind kind);
/* Sets the label keys to watch for no_metadata Nodes. Nodes with none of the keys appear unlabeled.
 */
void world_watch_read_labels(struct world_watch *w, const struct strs *keys);
/* Adds a snapshot object and takes ownership of it. The kind's first list supersedes it. */
void world_watch_restore(struct world_watch *w, struct api_object *obj);

#endif
