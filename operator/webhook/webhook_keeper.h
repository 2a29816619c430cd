/*
 * The webhooks' certificate and registration, kept by the leader; in the process that serves them,
 * or in one that has more rights than such a process should have.
 */
#ifndef OPERATOR_WEBHOOK_KEEPER_H
#define OPERATOR_WEBHOOK_KEEPER_H

#include "operator/webhook/webhook.h"

struct ev_loop;
struct serve;
struct webhook_keeper;

struct webhook_keeper_spec {
	const struct webhook_options *options; /* borrowed */
	struct serve *serve; /* gets the certificate; NULL: options->server serves */
	/* That answers: nothing is registered before. Not asked without serve. */
	bool (*is_ready)(void *user);
	void *user;
};

struct webhook_keeper *webhook_keeper_new(struct ev_loop *loop,
					  const struct webhook_keeper_spec *spec);
struct webhook_keeper *webhook_keeper_free(struct webhook_keeper *k);
/* This replica leads from now on, or no longer. */
void webhook_keeper_set_leader(struct webhook_keeper *k, bool leads);
/* Returns whether the Deployment options->server has had a ready pod since startup. */
bool webhook_keeper_is_relieved(const struct webhook_keeper *k);
/* See webhook_register_stop(). */
void webhook_keeper_stop(struct webhook_keeper *k, void (*done)(void *user), void *user);

#endif
