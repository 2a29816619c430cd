/*
 * Connects peer_status.h to an API writer. Runs only in the leader and shares the cache of
 * addresses.h.
 */
#ifndef OPERATOR_PEERS_H
#define OPERATOR_PEERS_H

#include "metallb/kube_client.h"
#include "metallb/world.h"

struct peers;

#define PEERS_WANTS 2

/* Stores the kinds to cache in addition to Nodes. They do not delay IP allocation. */
void peers_wants(const char *ns, struct world_want out[PEERS_WANTS]);
/* All arguments are borrowed. may_write() reports whether this replica is still the leader. */
struct peers *peers_new(struct kube_client *client, const char *ns, bool (*may_write)(void *user),
			void *user);
struct peers *peers_free(struct peers *p); /* Accepts and returns NULL. */
/* Sets the cache, which is borrowed. */
void peers_set_world(struct peers *p, const struct world *world);
/* Handlers for the on_change and on_listed callbacks of world_spec. */
void peers_changed(struct peers *p, enum api_kind kind, const char *key, const void *before,
		   const void *after);
void peers_listed(struct peers *p);

#endif
