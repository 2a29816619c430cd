/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs the kubectl that KUBECTL_PATH names, or else the one on the PATH. `flags` are its connection
 * flags, each as "--name=value". kubectl stays in the plugin's process group, so that a credential
 * plugin can prompt on the terminal, and so that Ctrl-C and Ctrl-Z reach all of them.
 */
#ifndef CLI_CLIENT_KUBECTL_H
#define CLI_CLIENT_KUBECTL_H

#include "metallb/err.h"
#include "metallb/json.h"

#define KUBECTL_CONFIG_MAX ((size_t)256 << 20) /* bytes of a kubeconfig */

struct kubectl_proxy;

/*
 * Returns the merged kubeconfig without its secrets; the caller owns it. On failure, returns NULL,
 * and sets `err` or *is_missing: KUBECTL_PATH is empty, or it is unset and the PATH has no kubectl.
 */
json_object *kubectl_view_config(const struct strs *flags, bool *is_missing, struct err *err);

/*
 * Starts `kubectl proxy`, and sends a first request, so that one login serves all later requests.
 * Blocks during the login, and otherwise for up to `timeout_s`. Returns NULL and sets `err` if
 * kubectl does not start or the login fails. Otherwise, `err` says why the request failed, or is
 * empty.
 *
 * The proxy is killed when this process ends in any way, or when a later login fails, which kubectl
 * would repeat for each request. If the proxy ends early, the default event loop calls `on_end`.
 */
struct kubectl_proxy *kubectl_proxy_new(const struct strs *flags, unsigned timeout_s,
					void (*on_end)(void *user, const char *cause), void *user,
					struct err *err);
/* Kills the proxy and frees `p`, which may be NULL. Returns NULL. */
struct kubectl_proxy *kubectl_proxy_free(struct kubectl_proxy *p);
/* Returns the path by which this process reaches the proxy's Unix socket (borrowed). */
const char *kubectl_proxy_socket(const struct kubectl_proxy *p);
/* Returns whether the proxy is running a credential plugin. */
bool kubectl_proxy_is_logging_in(const struct kubectl_proxy *p);

#endif
