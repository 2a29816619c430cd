/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the canary's Service and pod among the cached API objects. No I/O.
 */
#ifndef SPEAKER_PLAN_CANARY_H
#define SPEAKER_PLAN_CANARY_H

#include "metallb/cache.h"
#include "speaker/health/checks.h"
#include "speaker/options/options.h"

/*
 * Returns the addresses of this node's canary, in the IP families of both the Service and the Node.
 * `services` holds the Services of the speaker's namespace; `cache` holds Nodes and EndpointSlices.
 */
struct canary_config canary_find(const struct speaker_options *opt, const struct cache *services,
				 const struct cache *cache);
/* Reports whether a change to `obj` in either cache can change the result of canary_find(). */
bool canary_depends_on(const struct speaker_options *opt, const struct api_object *obj);

#endif
