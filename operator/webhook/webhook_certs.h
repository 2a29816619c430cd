/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Loads this replica's serving certificate from the Secret that all replicas share. The leader also
 * creates, rotates and repairs the certificates in that Secret.
 */
#ifndef OPERATOR_WEBHOOK_CERTS_H
#define OPERATOR_WEBHOOK_CERTS_H

#include "metallb/serve.h"
#include "operator/webhook/webhook.h"

struct webhook_certs;

struct webhook_certs_spec {
	const struct webhook_options *options; /* borrowed */
	struct serve *serve;                   /* NULL if another process serves the webhooks */
	/* Called when the CA bundle has changed and must be registered with the API server. */
	void (*on_bundle)(void *user);
	/* Returns the PEM CA bundle that the API server is known to trust, or NULL. */
	const char *(*trusted)(void *user);
	void *user;
};

/*
 * Starts watching the certificate Secret, or the directory cert_dir if disable_cert_rotation is
 * set. Copies `spec`.
 */
struct webhook_certs *webhook_certs_new(struct ev_loop *loop,
					const struct webhook_certs_spec *spec);
struct webhook_certs *webhook_certs_free(struct webhook_certs *c);
/* Sets whether this replica is the leader. Only the leader writes the certificate Secret. */
void webhook_certs_set_leader(struct webhook_certs *c, bool is_leader);
/* Enqueues a reconcile, for example after the trusted CA bundle has changed. */
void webhook_certs_enqueue(struct webhook_certs *c);
/* Reports whether a usable certificate is loaded. Always true with disable_cert_rotation. */
bool webhook_certs_are_loaded(const struct webhook_certs *c);
/* Reports whether the Secret is known to be absent or unusable, and no certificate is loaded. */
bool webhook_certs_are_missing(const struct webhook_certs *c);
/* Returns the borrowed PEM CA bundle, or "" if none is loaded or the user provided none. */
const char *webhook_certs_bundle(const struct webhook_certs *c);

#endif
