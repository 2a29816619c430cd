/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Distributes BGP passwords to the speakers. The operator copies the Secrets that BGPPeers
 * reference into one well-known Secret, so speakers need RBAC permission for only that Secret. No
 * I/O.
 */
#ifndef METALLB_PASSWORDS_H
#define METALLB_PASSWORDS_H

#include "metallb/buf.h"
#include "metallb/config.h"

#define PASSWORDS_SECRET "metallb-speaker-passwords"
/* The required type and data key of a BGPPeer's Secret. */
#define PASSWORDS_TYPE "kubernetes.io/basic-auth"
#define PASSWORDS_KEY  "password"

/*
 * Reports whether a Secret can have this name. The functions below ignore other references, because
 * one invalid key would make the API server reject the whole copy.
 */
bool passwords_is_secret_name(const char *name);

/*
 * Reports whether `copy` has a password that the Secret `name` no longer provides. Such an entry
 * stays while a BGPPeer names it, so that a speaker that restarts keeps its sessions.
 */
bool passwords_is_orphan(const struct objects *objs, const struct secret *copy, const char *name);

/*
 * Builds the merge patch that syncs `copy`, the speakers' password Secret, with objs->peers and
 * objs->secrets, or the object to create if `copy` is NULL. Returns false if no change is needed.
 */
bool passwords_patch(const struct objects *objs, const struct secret *copy, struct buf *out);

/*
 * Reports whether `copy` has an entry for every Secret that objs->peers reference. An entry that
 * marks a Secret as missing also counts.
 */
bool passwords_are_copied(const struct objects *objs, const struct secret *copy);

/*
 * Rebuilds the BGPPeers' Secrets from `copy`, the speakers' password Secret, and stores them in
 * objs->secrets. The rebuilt Secrets point into `a` and `copy`.
 */
void passwords_unpack(const struct secret *copy, struct arena *a, struct objects *objs);

/* Returns the Secret with this name (borrowed), or NULL. */
const struct secret *passwords_find_secret(const struct objects *objs, const char *name);

#endif
