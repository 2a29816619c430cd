/* SPDX-License-Identifier: Apache-2.0 */
/*
 * API client internals. Private to lib/kube.
 */
#ifndef LIB_KUBE_CLIENT_CLIENT_IMPL_H
#define LIB_KUBE_CLIENT_CLIENT_IMPL_H

#include "metallb/kube_client.h"
#include "metallb/list.h"

/* Returns the client's informers, linked through in_client. */
struct list *kube_client_informers(struct kube_client *c);
/* Returns the program name, which is also the default field manager. */
const char *kube_client_program(const struct kube_client *c);
/* Returns the number set with kube_client_set_replicas(); the default is 1. */
size_t kube_client_replicas(const struct kube_client *c);

/* Probes the watches of this resource, if any, for missed events. */
void kube_client_probe_watch(struct kube_client *c, const struct kube_resource *resource);

/* Increments rest_client_requests_total. Status 0 means no response. */
void kube_client_count_request(const struct kube_client *c, const char *method, int status);
/* Returns the server URL followed by `path`. The caller frees the result. */
char *kube_client_url(const struct kube_client *c, const char *path);
/* Like kube_client_cancel(), but for a hung connection: later requests use new connections. */
struct kube_call *kube_client_abandon(struct kube_call *call);

#endif
