/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Installs or upgrades the embedded CRDs, once each time a replica becomes the active leader.
 */
#ifndef OPERATOR_CRDS_H
#define OPERATOR_CRDS_H

#include "metallb/kube_client.h"

struct crds;

struct crds_spec {
	struct kube_client *client;
	bool (*may_write)(void *user); /* checked before each request */
	/*
	 * Called once every CRD is either up to date or has failed to install, and whenever
	 * crds_error() changes later.
	 */
	void (*on_change)(void *user);
	void *user;
};

/* Starts the installation. Everything that spec points to is borrowed. */
struct crds *crds_new(const struct crds_spec *spec);
struct crds *crds_free(struct crds *c);
/* Reports whether every CRD is either up to date or has failed to install. */
bool crds_were_attempted(const struct crds *c);
/* Returns the errors (borrowed) of CRDs that could not be read or written, or "". */
const char *crds_error(const struct crds *c);

#endif
