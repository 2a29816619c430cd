/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the namespace of the installation. */
#ifndef CLI_CLIENT_NAMESPACE_H
#define CLI_CLIENT_NAMESPACE_H

#include "metallb/json.h"
#include "operator/cli/command/cli.h"

/*
 * Returns the namespace of the installation; the caller frees the string. Returns a copy of opt->ns
 * if no installation is found or the cluster is unreachable. Returns NULL and sets `err` if several
 * namespaces contain an installation.
 */
char *cli_find_namespace(const struct cli_options *opt, struct err *err);
/* Returns the namespace that a ValidatingWebhookConfiguration calls (borrowed), or "" for NULL. */
const char *webhook_namespace(json_object *configuration);

#endif
