/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Copies the passwords that BGPPeers reference into the Secret that speakers read
 * (metallb/passwords.h). Runs only in the leader.
 */
#ifndef OPERATOR_SECRETS_PASSWORDS_H
#define OPERATOR_SECRETS_PASSWORDS_H

struct json_object;
struct kube_client;
struct password_sync;

struct password_sync_spec {
	struct kube_client *client;
	const char *ns;
	const char *owner;             /* the ClusterRole that owns the Secret, or "" */
	bool (*may_write)(void *user); /* checked before each write */
	void (*on_change)(void *user); /* called when the sync or error state changes */
	void *user;
};

/* Starts watching BGPPeers and Secrets. Everything that spec points to is borrowed. */
struct password_sync *password_sync_new(const struct password_sync_spec *spec);
struct password_sync *password_sync_free(struct password_sync *ps);
/* Reports whether the speakers' Secret has been synced. */
bool password_sync_is_done(const struct password_sync *ps);
/*
 * Returns the passwords that exist only in the speakers' Secret, in the form of status.errors
 * (borrowed), or NULL.
 */
struct json_object *password_sync_orphans(const struct password_sync *ps);
/* Reports whether the initial list of BGPPeers or Secrets keeps failing. */
bool password_sync_cannot_list(const struct password_sync *ps);
/* Returns the read or write error that keeps the Secret from being synced (borrowed), or "". */
const char *password_sync_error(const struct password_sync *ps);
/* Reports whether that error is a missing RBAC permission. */
bool password_sync_is_forbidden(const struct password_sync *ps);

#endif
