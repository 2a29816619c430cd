/*
 * Connects to the cluster of a kubeconfig, using its exec credential plugin and the system's CA
 * bundle.
 */
#ifndef CLI_CLIENT_CREDENTIALS_H
#define CLI_CLIENT_CREDENTIALS_H

#include "metallb/kube_client.h"
#include "operator/cli/cli.h"

/*
 * Creates a client on the default event loop, blocking while the plugin runs. Free it with
 * kube_client_free(). Returns NULL and sets `err` on failure.
 */
struct kube_client *cli_connect(const struct cli_options *opt, struct err *err);
/* Returns the context's namespace, which the caller frees, or NULL with `err` set. */
char *cli_context_namespace(const struct cli_options *opt, struct err *err);

#endif
