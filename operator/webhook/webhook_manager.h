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
	struct serve *serve; /* gets the certificate; NULL if another pod serves webhooks */
	/*
	 * Reports whether `serve` is ready, which registration waits for. Unused without `serve`.
	 */
	bool (*is_ready)(void *user);
	void *user;
};

/* Starts managing the certificates and, unless options->serve_only is set, the registration. */
struct webhook_manager *webhook_manager_new(struct ev_loop *loop,
					    const struct webhook_manager_spec *spec);
struct webhook_manager *webhook_manager_free(struct webhook_manager *k);
/* Call when this replica gains or loses leadership. */
void webhook_manager_set_leader(struct webhook_manager *k, bool is_leader);
/* Returns whether the Deployment options->server has had a ready pod since startup. */
bool webhook_manager_server_was_ready(const struct webhook_manager *k);
/* See webhook_register_stop(). */
void webhook_manager_stop(struct webhook_manager *k, void (*done)(void *user), void *user);

#endif
