/* SPDX-License-Identifier: Apache-2.0 */
/*
 * JSON helpers shared by the render*.c files.
 */
#ifndef OPERATOR_RENDER_IMPL_H
#define OPERATOR_RENDER_IMPL_H

#include "operator/install/render.h"

/* Returns the object at a path such as "a.b.c" (borrowed), creating missing objects. */
struct json_object *render_at(struct json_object *o, const char *path);
/* Appends an environment variable to a container, unless the value is empty. */
void render_env_var(struct json_object *container_spec, const char *name, const char *value);
/* Applies the MetalLB resource's overrides to a pod template. `tolerations` is JSON or "". */
void render_pods(struct json_object *template, const char *container,
		 const struct metallb_pods *pods, const struct labels *node_selector,
		 const char *tolerations);
/* Computes the object's checksum and stores it in `out` and in the RENDER_CHECKSUM annotation. */
void render_set_checksum(struct json_object *o, char out[24]);

#endif
