/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Manages the webhook certificates and registration; only the leader writes them. Runs either in
 * the webhook server or in a separate process, so that the server needs fewer RBAC permissions.
 */
#ifndef OPERATOR_WEBHOOK_WEBHOOK_MANAGER_H
#define OPERATOR_WEBHOOK_WEBHOOK_MANAGER_H

#include "operator/webhook/webhook.h"

struct ev_loop;
struct serve;
struct webhook_manager;

struct webhook_manager_spec {
	const struct webhook_options *options; /* borrowed */
	/*
	 * The HTTPS server to load the certificate into; NULL if another pod serves the webhooks.
	 */
	struct serve *serve;
	/*
	 * Reports whether the HTTPS server is ready, so that the webhooks can be registered. Unused
	 * if `serve` is NULL.
	 */
	bool (*is_ready)(void *user);
	void *user;
};

/* Starts managing the certificates and, unless options->serve_only is set, the registration. */
struct webhook_manager *webhook_manager_new(struct ev_loop *loop,
					    const struct webhook_manager_spec *spec);
struct webhook_manager *webhook_manager_free(struct webhook_manager *mgr);
/*
 * Sets whether this replica is the leader, which writes the certificates and registers the
 * webhooks.
 */
void webhook_manager_set_leader(struct webhook_manager *mgr, bool is_leader);
/* Returns whether the Deployment options->server has had a ready pod since startup. */
bool webhook_manager_server_was_ready(const struct webhook_manager *mgr);
/* Returns whether this replica is a standby whose leader issues no certificate. */
bool webhook_manager_lacks_issuer(const struct webhook_manager *mgr);
/*
 * Stops reconciling, and unregisters the webhooks if this pod's Deployment is deleted or scaled to
 * 0. Then calls `stopped` once.
 */
void webhook_manager_stop(struct webhook_manager *mgr, void (*stopped)(void *user), void *user);

#endif
