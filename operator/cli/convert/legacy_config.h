/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Converts the legacy configuration of MetalLB v0.9 to v0.12 (the `config` key of a ConfigMap) to
 * custom resources. No I/O.
 */
#ifndef CLI_CONVERT_LEGACY_CONFIG_H
#define CLI_CONVERT_LEGACY_CONFIG_H

#include <stddef.h>

#include "metallb/err.h"

struct json_object;

#define LEGACY_CONFIG_MAX ((size_t)1 << 20) /* bytes; the size limit of a ConfigMap */

/*
 * Appends resources for namespace `ns` to the array `items`, ordered so that each passes admission,
 * and messages about renamed objects to the array `notes`. On invalid input, returns false with the
 * line and key in `err`; the arrays may then hold partial results.
 */
bool legacy_config_convert(const char *text, size_t len, const char *ns, struct json_object *items,
			   struct json_object *notes, struct err *err);

#endif
