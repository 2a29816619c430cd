/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The frr-k8s backend. Writes this node's peers and routes to an FRRConfiguration, from which
 * frr-k8s configures FRR, and reverts external edits. With any other backend, the module only
 * deletes the objects of an earlier run.
 */
#ifndef SPEAKER_FRRK8S_FRRK8S_H
#define SPEAKER_FRRK8S_FRRK8S_H

#include "metallb/kube_client.h"
#include "speaker/frrk8s/configuration.h"
#include "speaker/options/options.h"

struct frrk8s;

struct frrk8s_options {
	struct kube_client *client;
	const struct speaker_options *opt;
	/*
	 * Reports an Event reason and message if the FRRConfiguration cannot be written. Called
	 * when the error occurs or changes, and from each frrk8s_set() with peers while it
	 * persists. When the error ends, it is called with NULL for both.
	 */
	void (*on_problem)(void *user, const char *reason, const char *text);
	/* The FRRConfiguration was deleted, or frrk8s_awaits_takeover() may have become true. */
	void (*on_change)(void *user);
	void *user;
};

/* Starts the backend. The pointers in `options` are borrowed and must outlive the backend. */
struct frrk8s *frrk8s_new(const struct frrk8s_options *options);
struct frrk8s *frrk8s_free(struct frrk8s *f);
/*
 * Sets this node's peers and the routes of all Services that it advertises. Without peers, the
 * FRRConfiguration is deleted. `node` is this Node, or NULL if unknown. Requires the frr-k8s
 * backend.
 */
void frrk8s_set(struct frrk8s *f, const struct node *node, const struct config *cfg,
		const struct config_peer *const *peers, size_t n_peers,
		const struct announce_route *const *routes, size_t n_routes);
/* Returns why the FRRConfiguration cannot be written (borrowed), or NULL. */
const char *frrk8s_problem(const struct frrk8s *f);
/* Reports whether that problem affects all routes, and not only some session changes. */
bool frrk8s_is_blocked(const struct frrk8s *f);
/* Reports whether the cache has no FRRConfiguration for this node. */
bool frrk8s_is_deleted(const struct frrk8s *f);
/* Reports whether an object of a previous backend or namespace waits for frrk8s_take_over(). */
bool frrk8s_awaits_takeover(const struct frrk8s *f);
/* Starts deleting those that a speaker wrote, upon which frr-k8s closes their sessions. */
void frrk8s_take_over(struct frrk8s *f);
/* Reports whether the objects of a previous backend or namespace have been deleted. */
bool frrk8s_is_clean(const struct frrk8s *f);

#endif
