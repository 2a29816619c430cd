/*
 * Persists the IPs of deleted Services (ipam/released_ips.h) in the ConfigMap
 * metallb-allocation-history, which is read at startup and written a few seconds after a change. A
 * failed read or write is retried and never prevents an allocation. No I/O.
 */
#ifndef OPERATOR_REMEMBER_H
#define OPERATOR_REMEMBER_H

#include "operator/services/parts.h"

struct remember;

struct remember *remember_new(const struct parts *p);
struct remember *remember_free(struct remember *m); /* Accepts and returns NULL. */
/* Loads the response to the GET of the ConfigMap. After an error, writes wait for a retry. */
void remember_load(struct remember *m, const struct kube_result *answer, usec_t wall);
/* Reports whether remember_load() has run or the feature is disabled. */
bool remember_is_known(const struct remember *m);
void remember_touch(struct remember *m); /* Schedules a write of the ConfigMap. */
/* Returns the spec of the API writer for the ConfigMap. */
struct keep_spec remember_keep_spec(struct remember *m);

#endif
