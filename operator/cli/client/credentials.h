/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Connects to the cluster of a kubeconfig, using its exec credential plugin and the system's CA
 * bundle.
 */
#ifndef CLI_CLIENT_CREDENTIALS_H
#define CLI_CLIENT_CREDENTIALS_H

#include "metallb/kube_client.h"
#include "operator/cli/command/cli.h"

/*
 * Creates an API client on the default event loop. Blocks while the kubeconfig's credential plugin,
 * if any, runs. Free the client with kube_client_free(). Returns NULL and sets `err` on failure.
 *
 * On success, frees *kubectl_flags and stores a new string: the flags with which kubectl reaches
 * the same cluster later, from any directory, such as " --context prod".
 */
struct kube_client *cli_connect(const struct cli_options *opt, char **kubectl_flags,
				struct err *err);
/*
 * Returns the namespace of the selected kubeconfig context; the caller frees the string. Returns
 * NULL and sets `err` on failure.
 */
char *cli_context_namespace(const struct cli_options *opt, struct err *err);

#endif
