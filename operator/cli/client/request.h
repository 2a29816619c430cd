/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Blocking Kubernetes API requests. On failure, the functions return false and set c->err. A 404
 * response counts as success.
 */
#ifndef CLI_CLIENT_REQUEST_H
#define CLI_CLIENT_REQUEST_H

#include "metallb/kube_client.h"
#include "operator/cli/command/cli.h"

struct api_client {
	struct kube_client *client;
	char *kubectl_flags;      /* see cli_connect() */
	struct json_object *body; /* body of the last response; NULL after an error or a 404 */
	bool ok, forbidden;
	struct err err;
};

/* Creates a client with cli_connect(). Call api_client_fini() even on failure. */
bool api_client_init(struct api_client *c, const struct cli_options *opt);

/* Frees the client and the last response. */
void api_client_fini(struct api_client *c);

/*
 * Lists objects into c->body. `ns` is NULL for all namespaces, and is ignored for cluster-scoped
 * resources.
 */
bool api_client_list(struct api_client *c, const struct kube_resource *resource, const char *ns,
		     const struct kube_list_options *options);
/* Reads one object into c->body. Unlike the other functions, fails on a 404. */
bool api_client_get(struct api_client *c, const struct kube_resource *resource, const char *ns,
		    const char *name);
/* Applies a JSON merge patch (RFC 7386). */
bool api_client_patch(struct api_client *c, const struct kube_resource *resource, const char *ns,
		      const char *name, const char *body);

/* Deletes an object. Also succeeds if the object does not exist. */
bool api_client_delete(struct api_client *c, const struct kube_resource *resource, const char *ns,
		       const char *name);

#endif
