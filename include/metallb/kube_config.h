/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Loads the API server address and credentials from a kubeconfig or the pod's service account.
 */
#ifndef METALLB_KUBE_CONFIG_H
#define METALLB_KUBE_CONFIG_H

#include <stdbool.h>
#include <stddef.h>

#include "metallb/err.h"

/*
 * Strings may be NULL. In each pair such as ca_file and ca_data, at most one field is set. The
 * *_data fields hold PEM text.
 */
struct kube_config {
	char *server; /* "https://host:port/prefix" without a trailing slash; never NULL */
	char *tls_server_name;
	char *proxy_url;
	char *ca_file, *ca_data;
	char *cert_file, *cert_data;
	char *key_file, *key_data;
	char *token, *token_file; /* the file is read again when it changes */
	char *username, *password;
	char *plugin, *plugin_spec; /* exec credential plugin: command, and its config as JSON */
	char *headers;              /* impersonation headers, each terminated by a newline */
	char *context;              /* the name of the selected context; NULL in a pod */
	char *ns; /* the context's or the pod's namespace; "default" when none is named */
	/*
	 * The origin of the configuration, for error messages: "in-cluster" or the kubeconfig
	 * paths.
	 */
	char *source;
	bool insecure;
};

struct kube_config_options {
	const char *kubeconfig; /* --kubeconfig; NULL or "" if not given */
	const char *context;    /* --context; NULL or "" = current-context */
};

/*
 * Loads the first available of options->kubeconfig, the files in $KUBECONFIG, the pod's service
 * account and ~/.kube/config. Returns NULL and sets err if no configuration is found or the
 * configuration is invalid.
 */
struct kube_config *kube_config_load(const struct kube_config_options *options, struct err *err);
struct kube_config *kube_config_free(struct kube_config *c); /* wipes secrets; returns NULL */

#endif
