/*
 * Completes a kubeconfig with the output of its exec credential plugin and the system's CA bundle.
 */
#ifndef CLI_CLIENT_CREDENTIALS_H
#define CLI_CLIENT_CREDENTIALS_H

#include "metallb/kube_config.h"

/*
 * Loads a kubeconfig for kube_client_new(), blocking while the plugin runs. Free the result with
 * kube_config_free(). Returns NULL and sets `err` on failure.
 */
struct kube_config *credentials_load(const struct kube_config_options *options, struct err *err);

#endif
