/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Interprets a parsed kubeconfig file. No I/O. Private to lib/kube.
 */
#ifndef LIB_KUBE_CLIENT_KUBECONFIG_H
#define LIB_KUBE_CLIENT_KUBECONFIG_H

#include "metallb/kube_config.h"

struct json_object;

/*
 * Resolves a context (current-context for NULL or "") of the kubeconfig `file`, which was read from
 * `path`. Relative paths are resolved against that directory. Returns NULL and sets err on failure.
 */
struct kube_config *kubeconfig_build(struct json_object *file, const char *path,
				     const char *context, struct err *err);

#endif
