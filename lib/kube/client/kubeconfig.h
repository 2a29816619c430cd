/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Interprets parsed kubeconfig files. No I/O. Private to lib/kube.
 */
#ifndef LIB_KUBE_CLIENT_KUBECONFIG_H
#define LIB_KUBE_CLIENT_KUBECONFIG_H

#include "metallb/kube_config.h"

struct json_object;

#define KUBECONFIG_FILES_MAX 64

struct kubeconfig_file {
	/*
	 * The kubeconfig's path. Relative paths in the file are resolved against the file's
	 * directory.
	 */
	const char *path;
	struct json_object *object; /* borrowed */
};

/*
 * Merges the files and resolves a context (current-context for NULL or ""). As in kubectl, the
 * first file that defines a name or current-context wins. Returns NULL and sets err on failure.
 */
struct kube_config *kubeconfig_build(const struct kubeconfig_file *files, size_t n,
				     const char *context, struct err *err);

#endif
