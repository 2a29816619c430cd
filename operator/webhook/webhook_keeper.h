/*
 * Manages the webhook certificates and registration; only the leader writes them. Runs either in
 * the webhook server or in a separate process, so that the server needs fewer RBAC permissions.
 */
#ifndef OPERATOR_WEBHOOK_KEEPER_H
#define OPERATOR_WEBHOOK_KEEPER_H

#include "operator/webhook/webhook.h"

struct ev_loop;
struct serve;
struct webhook_keeper;

struct webhook_keeper_spec {
	const struct webhook_options *options; /* borrowed */
	struct serve *serve; /* receives the certificate; NULL if options->server serves */
	/*
	 * Reports whether `serve` is ready, which registration waits for. Unused without `serve`.
	 */
	bool (*is_ready)(void *user);
	void *user;
};

/* Starts managing the certificates and, unless options->serve_only is set, the registration. */
struct webhook_keeper *webhook_keeper_new(struct ev_loop *loop,
					  const struct webhook_keeper_spec *spec);
struct webhook_keeper *webhook_keeper_free(struct webhook_keeper *k);
/* Call when this replica gains or loses leadership. */
void webhook_keeper_set_leader(struct webhook_keeper *k, bool leads);
/* Returns whether the Deployment options->server has had a ready pod since startup. */
bool webhook_keeper_is_relieved(const struct webhook_keeper *k);
/* See webhook_register_stop(). */
void webhook_keeper_stop(struct webhook_keeper *k, void (*done)(void *user), void *user);

#endif
