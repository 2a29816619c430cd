/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Serializes a configuration in the format of the recorded cases.
 */
#ifndef METALLB_CONFIG_JSON_H
#define METALLB_CONFIG_JSON_H

#include <json-c/json.h>

#include "metallb/config.h"

/* Returns `cfg` as JSON. The caller releases the result with json_object_put(). */
json_object *config_to_json(const struct config *cfg);

#endif
