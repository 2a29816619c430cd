/*
 * Registers the webhooks with the API server. The leader reconciles the
 * ValidatingWebhookConfiguration and the BGPPeer CRD's conversion settings.
 */
#ifndef OPERATOR_WEBHOOK_REGISTER_H
#define OPERATOR_WEBHOOK_REGISTER_H

#include "operator/webhook/webhook.h"

struct webhook_register;

struct webhook_register_spec {
	const struct webhook_options *options; /* borrowed */
	/* Returns the PEM CA bundle, "" if it is injected externally, or NULL if not ready. */
	const char *(*bundle)(void *user);
	/* Called when webhook_register_trusted() changes. */
	void (*on_trusted)(void *user);
	void *user;
};

/* Starts the watches and enqueues the first reconcile. Copies `spec`. */
struct webhook_register *webhook_register_new(const struct webhook_register_spec *spec);
struct webhook_register *webhook_register_free(struct webhook_register *r);
/* Sets whether this replica is the leader. Only the leader registers the webhooks. */
void webhook_register_set_leader(struct webhook_register *r, bool is_leader);
/* Enqueues a reconcile, for example after the CA bundle has changed. */
void webhook_register_enqueue(struct webhook_register *r);
/*
 * Returns the last CA bundle that was registered for both admission and conversion and has had time
 * to take effect, or NULL. The PEM string is borrowed.
 */
const char *webhook_register_trusted(const struct webhook_register *r);
/* Returns whether the dedicated webhook Deployment has had a ready pod since startup. */
bool webhook_register_server_was_ready(const struct webhook_register *r);
/*
 * Stops reconciling, and unregisters the webhooks if this pod's Deployment is deleted or scaled to
 * 0. Then calls `done` once.
 */
void webhook_register_stop(struct webhook_register *r, void (*done)(void *user), void *user);

#endif
