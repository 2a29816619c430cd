/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Loads the API server address and credentials from a kubeconfig or the pod's service account.
 */
#ifndef METALLB_KUBE_CONFIG_H
#define METALLB_KUBE_CONFIG_H

#include <stddef.h>

#include "metallb/err.h"

/*
 * Strings may be NULL. In each pair such as ca_file and ca_data, at most one field is set. The
 * *_data fields hold PEM text.
 */
struct kube_config {
	char *server; /* "https://host:port/prefix" without a trailing slash; never NULL */
	char *socket; /* the Unix socket of a `kubectl proxy`; `server` is then only a name */
	char *tls_server_name;
	char *proxy_url;
	char *ca_file, *ca_data;
	char *cert_file, *cert_data;
	char *key_file, *key_data;
	char *token, *token_file; /* the file is read again when it changes */
	char *headers;            /* impersonation headers, each terminated by a newline */
	char *context;            /* the name of the selected context; NULL in a pod */
	char *ns;     /* the context's or the pod's namespace; "default" when none is named */
	char *source; /* for error messages: "in-cluster" or the kubeconfig's path */
	bool insecure;
};

struct kube_config_options {
	const char *kubeconfig; /* --kubeconfig; NULL or "" if not given */
	const char *context;    /* --context; NULL or "" = current-context */
	bool prefer_home;       /* ~/.kube/config precedes the service account, as in kubectl */
};

/*
 * Loads the first available of options->kubeconfig, the file in $KUBECONFIG, the pod's service
 * account and ~/.kube/config. With a context, the service account is never used. Returns NULL and
 * sets err if no configuration is found, or if it is invalid or has other credentials than a client
 * certificate or a token.
 */
struct kube_config *kube_config_load(const struct kube_config_options *options, struct err *err);
/* Loads the pod's service account. Returns NULL and sets err outside a pod or without a token. */
struct kube_config *kube_config_load_in_cluster(struct err *err);
struct kube_config *kube_config_free(struct kube_config *c); /* wipes secrets; returns NULL */

#endif
