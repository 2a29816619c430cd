/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Discovers peers from the speaker pods and from gossip, and passes them to the health engine.
 * Gossip members and heartbeats count only if they come from the node of a speaker pod.
 * Without gossip, pod readiness determines which speakers are alive. No I/O.
 */
#ifndef SPEAKER_PLAN_MEMBERSHIP_MEMBERS_H
#define SPEAKER_PLAN_MEMBERSHIP_MEMBERS_H

#include "metallb/cache.h"
#include "metallb/outbox.h"
#include "speaker/gossip/swim.h"
#include "speaker/health/health.h"

struct members;

/*
 * Creates the peer discovery state, borrowing the pointers. With `await_gossip`,
 * members_are_synced() returns false until the initial gossip join has finished or timed out.
 * With `any_address`, speakers choose their own IPs, so peers are admitted by node name alone.
 */
struct members *members_new(struct health *health, bool await_gossip, bool any_address,
			    struct outbox *outbox);
struct members *members_free(struct members *m); /* Accepts and returns NULL. */

/* Starts to use the gossip engine, which is borrowed and listens on `own_ip` and `port`. */
void members_start(struct members *m, struct swim *swim, const struct ip *own_ip, uint16_t port,
		   usec_t now);
/* Starts heartbeats with the current keys. Call members_start() first. */
void members_enable_heartbeats(struct members *m, usec_t now);
/* Adds the encryption keys from the mounted Secret to the key ring for gossip and heartbeats. */
void members_set_keys(struct members *m, const struct gsp_keyring *keys, usec_t now);
/*
 * Reads the speaker pods from the cache and joins those that are not gossip members yet. Borrows
 * `cache`. `own` is this speaker's pod, or NULL.
 */
void members_set_pods(struct members *m, const struct cache *cache, const struct pod *own,
		      usec_t now);
/*
 * Sets whether the cached pods may be outdated. While they may be, a speaker on any known Node is
 * admitted, even if the cache has no pod for it.
 */
void members_set_pods_stale(struct members *m, bool stale);
/*
 * Handles a gossip event, such as a join, a leave or a ping reply. Ignores requests to send
 * packets.
 */
void members_gossip_output(struct members *m, const struct swim_output *o, usec_t now);
/* Sends the gossip ping that the health engine requested in `o`. */
void members_ping(struct members *m, const struct health_output *o, usec_t now);
/*
 * Updates gossip when a directly monitored node fails or recovers, because MetalLB speakers learn
 * node states only from gossip.
 */
void members_node_changed(struct members *m, const struct health_node *node, usec_t now);

/*
 * Passes membership changes to the health engine, and periodically contacts the speaker pods that
 * are not gossip members.
 */
void members_tick(struct members *m, usec_t now);

/* Returns when to call members_tick(); 0 if a membership change is pending. */
usec_t members_deadline(const struct members *m);
/* Announces in gossip that this speaker is leaving. */
void members_leave(struct members *m, usec_t now);
/* Reports whether the gossip leave is complete and peers have acknowledged all records. */
bool members_has_left(const struct members *m);

/* Reports whether the peers and their states are known. VIP elections must wait until then. */
bool members_are_synced(const struct members *m);
/* Reports whether the speaker pod on the peer `node` declares that it sends heartbeats. */
bool members_has_heartbeats(const struct members *m, const char *node);
/* Returns the gossip port, or 0 if gossip has not started. */
uint16_t members_port(const struct members *m);

/* Returns the encryption keys for gossip and heartbeats (borrowed). */
const struct gsp_keyring *members_keyring(const struct members *m);

#endif
