/*
 * Persists the IPs of deleted Services (ipam/released_ips.h) in the ConfigMap
 * metallb-allocation-history, which is read at startup and written a few seconds after a change. A
 * failed read or write is retried and never prevents an allocation. No I/O.
 */
#ifndef OPERATOR_SERVICES_RELEASED_STORE_H
#define OPERATOR_SERVICES_RELEASED_STORE_H

#include "operator/services/context.h"

struct released_store;

/* Creates the store. p is borrowed. */
struct released_store *released_store_new(const struct reconcile_context *p);
struct released_store *
released_store_free(struct released_store *m); /* Accepts and returns NULL. */
/*
 * Loads the IPs of deleted Services from the response to the GET of the ConfigMap. After an error
 * other than 404, the ConfigMap is not written until it has been read successfully.
 */
void released_store_load(struct released_store *m, const struct kube_result *response, usec_t wall);
/* Reports whether released_store_load() has run. Always true if reuse_released_ips is off. */
bool released_store_is_loaded(const struct released_store *m);
void released_store_enqueue(struct released_store *m); /* Schedules a write of the ConfigMap. */
/* Returns the spec of the API writer for the ConfigMap. */
struct writer_spec released_store_writer_spec(struct released_store *m);

#endif
