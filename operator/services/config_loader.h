/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Builds and validates the operator's configuration from the cached pools, communities and
 * namespaces. Retains the last valid version of each pool, so that an invalid edit does not revoke
 * the IPs of its Services. No I/O.
 */
#ifndef OPERATOR_SERVICES_CONFIG_LOADER_H
#define OPERATOR_SERVICES_CONFIG_LOADER_H

#include "metallb/cache.h"
#include "metallb/config.h"
#include "metallb/outbox.h"

struct config_loader;

/* Creates a configuration loader that logs validation errors through `outbox` (borrowed). */
struct config_loader *config_loader_new(enum bgp_backend backend, struct outbox *outbox);
struct config_loader *
config_loader_free(struct config_loader *loader); /* Accepts and returns NULL. */
/* Handles a cache update. Returns true if the configuration must be rebuilt. */
bool config_loader_changed(struct config_loader *loader, const struct api_object *before,
			   const struct api_object *after);
/*
 * Rebuilds the configuration. Returns true if it changed. *old receives the replaced configuration
 * or NULL; the caller frees it once it is no longer in use.
 */
bool config_loader_build(struct config_loader *loader, const struct cache *cache,
			 struct config **old);
/* Returns the current configuration (borrowed), or NULL before the first build. */
const struct config *config_loader_config(const struct config_loader *loader);
/* Returns the last build's errors in the form of status.errors (borrowed), or NULL. */
struct json_object *config_loader_errors(const struct config_loader *loader);

#endif
