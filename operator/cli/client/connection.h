/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The plugin's connection to one cluster. kubectl makes it, so that kubectl's rules decide on the
 * server and the identity. Without a kubectl, the daemons' kubeconfig reader does.
 */
#ifndef CLI_CLIENT_CONNECTION_H
#define CLI_CLIENT_CONNECTION_H

#include "metallb/kube_client.h"
#include "operator/cli/command/cli.h"

/*
 * Selects the cluster, and blocks while the user logs in. `opt` must outlive the connection.
 * Returns NULL and sets `err` if the configuration is unusable or the login fails, but not for an
 * unreachable server. Unless opt->watch is set, a later failed login ends the program with
 * status 2.
 */
struct connection *connection_new(const struct cli_options *opt, struct err *err);
/* Free all clients first. Accepts and returns NULL. */
struct connection *connection_free(struct connection *c);

/*
 * Reads the credentials of the same context and server again, and blocks during a login. Returns
 * true if the caller must now replace its clients. Does nothing while a login is in progress.
 */
bool connection_renew(struct connection *c);
/* Returns why the last login or renewal has failed (borrowed), or NULL. */
const char *connection_error(const struct connection *c);
/* Returns the URL of the API server (borrowed). */
const char *connection_server(const struct connection *c);
/* Returns the namespace that kubectl uses without -n (borrowed). */
const char *connection_namespace(const struct connection *c);

/*
 * Creates a client for opt->connection on the default event loop. Free it with kube_client_free().
 * Returns NULL and sets `err` on failure, which includes a failed first request unless
 * opt->retries is set.
 *
 * On success, frees *kubectl_flags and stores a new string: the flags with which kubectl reaches
 * the same cluster later, from any directory, such as " --context prod". Secrets are left out.
 */
struct kube_client *cli_connect(const struct cli_options *opt, char **kubectl_flags,
				struct err *err);

#endif
