/*
 * Builds and validates the operator's configuration from the cached pools, communities and
 * namespaces. Retains the last valid version of each pool, so that an invalid edit does not revoke
 * the IPs of its Services. No I/O.
 */
#ifndef OPERATOR_GATHER_H
#define OPERATOR_GATHER_H

#include "metallb/config.h"
#include "metallb/news.h"
#include "metallb/world.h"

struct gather;

/* Validation errors are logged through `outbox`, which is borrowed. */
struct gather *gather_new(enum bgp_backend backend, struct news *news);
struct gather *gather_free(struct gather *g); /* Accepts and returns NULL. */
/* Handles a cache update. Returns true if the configuration must be rebuilt. */
bool gather_changed(struct gather *g, const struct api_object *before,
		    const struct api_object *after);
/*
 * Rebuilds the configuration. Returns true if it or the set of invalid pools changed. *old receives
 * the replaced configuration or NULL; the caller frees it once it is no longer in use.
 */
bool gather_build(struct gather *g, const struct world *world, struct config **old);
/* Returns the current configuration (borrowed), or NULL before the first build. */
const struct config *gather_config(const struct gather *g);
/* Returns the names of invalid pools that have no known valid version. */
const struct strs *gather_broken(const struct gather *g);
/* Returns the validation errors, one per line, or "". */
const char *gather_errors(const struct gather *g);

#endif
