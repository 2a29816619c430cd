/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Parses the optional memberlist settings: config.json in the ConfigMap metallb-memberlist-config.
 * No I/O.
 */
#ifndef GOSSIP_SETTINGS_H
#define GOSSIP_SETTINGS_H

#include <stddef.h>

#include "metallb/err.h"
#include "speaker/gossip/swim.h"

/*
 * Applies the settings to `cfg`. If a setting is missing or invalid, returns false, names the field
 * in `err`, and leaves `cfg` unchanged.
 */
bool gossip_config_parse(const char *json, size_t len, struct swim_config *cfg, struct err *err);

#endif
