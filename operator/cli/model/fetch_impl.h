/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The requests that the files model/fetch*.c share.
 */
#ifndef CLI_MODEL_FETCH_IMPL_H
#define CLI_MODEL_FETCH_IMPL_H

#include "operator/cli/model/fetch.h"

struct fetch {
	struct kube_client *client;
	struct ev_loop *loop;
	struct facts *facts;
	size_t n_in_flight;
	bool truncated; /* a list has stopped at its maximum length */
};

/* Narrows the list of a fact. A string that is NULL keeps the value of the fact's source. */
struct query {
	const char *ns;              /* must outlive the request */
	const char *labels, *fields; /* selectors; copied */
	/* Selects items on arrival, from the API server's watch cache. NULL keeps all items. */
	bool (*keep)(const void *user, struct json_object *item);
	const void *user;
};

extern const struct kube_resource fetch_self_reviews; /* SelfSubjectAccessReviews */

/* Initializes `fetch` and waits for FACT_VERSION. Returns false and sets `err` if that fails. */
bool fetch_begin(struct fetch *fetch, struct kube_client *client, const char *ns, unsigned sets,
		 struct facts *facts, struct err *err);
/* Starts to fetch one object as the fact's value. */
void fetch_object(struct fetch *fetch, enum fact fact, const char *ns, const char *name);
/* Starts to add objects to the fact's list. If any of its requests fails, the fact has no value. */
void fetch_list(struct fetch *fetch, enum fact fact, struct query query);
/* Starts to fetch the facts in `sets` (enum fact_set), except those in the mask `skipped`. */
void fetch_sets(struct fetch *fetch, unsigned sets, uint64_t skipped);
/* Fetches the facts whose namespace depends on the other facts, and blocks meanwhile. */
void fetch_dependent(struct fetch *fetch);
/* Blocks until all requests have finished. */
void fetch_wait(struct fetch *fetch);
/*
 * Fetches FACT_ADMISSION if the other facts call for it, and blocks meanwhile. No other request may
 * be in flight.
 */
void fetch_admission(struct fetch *fetch);

#endif
