/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Builds and validates the operator's configuration from the cached pools, communities and
 * namespaces. No I/O.
 */
#ifndef OPERATOR_SERVICES_CONFIG_LOADER_H
#define OPERATOR_SERVICES_CONFIG_LOADER_H

#include "metallb/cache.h"
#include "metallb/config_errors.h"

/* Set `backend` and `errors`, and zero the rest. */
struct config_loader {
	enum bgp_backend backend;
	struct config_errors errors;
	struct config_history history; /* since this process became the leader */
	struct config *config;         /* NULL before the first build */
};

void config_loader_fini(struct config_loader *loader);
/* Reports whether a cache update requires a rebuild. */
bool config_loader_changed(const struct api_object *before, const struct api_object *after);
/*
 * Rebuilds the configuration. Returns true if it changed. *old receives the replaced configuration
 * or NULL; the caller frees it once it is no longer in use.
 */
bool config_loader_build(struct config_loader *loader, const struct cache *cache, usec_t now,
			 struct config **old);

#endif
