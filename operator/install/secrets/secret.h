/*
 * Creates the Secret with the speakers' gossip (memberlist) key if it is missing, and maintains the
 * key ring Secret with the keys that speakers may still use (gossip_keys.h).
 */
#ifndef OPERATOR_SECRET_H
#define OPERATOR_SECRET_H

#include "metallb/kube_client.h"

struct secret_maker;

/* Strings are borrowed. */
struct secret_maker_spec {
	struct kube_client *client;
	const char *ns, *name;          /* of the gossip Secret */
	const char *deployment;         /* the Deployment that owns the Secret, or "" */
	bool (*may_write)(void *user);  /* checked before each write */
	bool (*may_create)(void *user); /* false while MetalLB's controller manages the Secret */
	void *user;
};

/* Starts watching and reconciling both Secrets. */
struct secret_maker *secret_maker_new(const struct secret_maker_spec *spec);
/* Schedules a reconciliation. Call this when the result of may_create() changes. */
void secret_maker_look(struct secret_maker *m);
struct secret_maker *secret_maker_free(struct secret_maker *m);

#endif
