/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Creates the Secret with the speakers' gossip (memberlist) key if it is missing, and maintains the
 * key ring Secret with the keys that speakers may still use (gossip_keys.h).
 */
#ifndef OPERATOR_SECRETS_GOSSIP_SECRET_H
#define OPERATOR_SECRETS_GOSSIP_SECRET_H

#include "metallb/kube_client.h"

struct gossip_secret;

/* Strings are borrowed. */
struct gossip_secret_spec {
	struct kube_client *client;
	const char *ns, *name;         /* of the gossip Secret */
	const char *deployment;        /* the Deployment that owns the Secret, or "" */
	const char *keys_owner;        /* the ClusterRole that owns the key ring Secret, or "" */
	bool (*may_write)(void *user); /* checked before each write */
	void *user;
};

/* Starts watching and reconciling the gossip Secret and the key ring Secret. */
struct gossip_secret *gossip_secret_new(const struct gossip_secret_spec *spec);
struct gossip_secret *gossip_secret_free(struct gossip_secret *gs);

#endif
