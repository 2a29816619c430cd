/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides which versions of a configuration object are worth retaining for objects.last_supported.
 */
#ifndef METALLB_CONFIG_USABLE_H
#define METALLB_CONFIG_USABLE_H

#include "metallb/api.h"

/* Reports whether the object is api_is_usable() and, if it is a pool, has valid addresses. */
bool config_is_usable(const struct api_object *obj);

#endif
