/*
 * Shapes of core kinds that have a file of their own.
 */
#ifndef METALLB_API_CORE_H
#define METALLB_API_CORE_H

#include "lib/api/schema.h"

/* core.c */
extern const struct shape slice_port_shape;

/* endpoints.c */
extern const struct shape endpointslice_shape;
bool slice_is_endpoints(const struct api_object *obj); /* it came as core Endpoints */

#endif
