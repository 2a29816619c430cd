/*
 * Copies the passwords that BGPPeers reference into the Secret that speakers read
 * (metallb/passwords.h). Runs only in the leader.
 */
#ifndef OPERATOR_PASSWORDS_H
#define OPERATOR_PASSWORDS_H

#include <stdbool.h>

struct kube_client;
struct password_keeper;

struct password_keeper_spec {
	struct kube_client *client;
	const char *ns;
	bool (*may_write)(void *user); /* checked before each write */
	void (*on_change)(void *user); /* called when the sync or error state changes */
	void *user;
};

/* Starts watching BGPPeers and Secrets. Everything that spec points to is borrowed. */
struct password_keeper *password_keeper_new(const struct password_keeper_spec *spec);
struct password_keeper *password_keeper_free(struct password_keeper *k);
/* Reports whether the speakers' Secret has been synced. */
bool password_keeper_is_done(const struct password_keeper *k);
/* Returns the last watch or write error (borrowed), or "". */
const char *password_keeper_problem(const struct password_keeper *k);

#endif
