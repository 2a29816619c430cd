/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Schema tables of the built-in Kubernetes kinds that are shared between files.
 */
#ifndef METALLB_API_CORE_H
#define METALLB_API_CORE_H

#include "lib/api/schema.h"

/* core.c */
extern const struct shape slice_port_shape;

/* endpoints.c */
extern const struct shape endpointslice_shape;

#endif
