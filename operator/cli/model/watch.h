/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps a copy of the cluster's API objects (the facts of model/facts.h) up to date with watches.
 * While the API server is unreachable, the last known objects remain available.
 */
#ifndef CLI_MODEL_WATCH_H
#define CLI_MODEL_WATCH_H

#include "operator/cli/command/cli.h"
#include "operator/cli/model/facts.h"

struct fact_watch;

/*
 * Starts the watches on the default event loop. Calls `on_change` shortly after each change, and
 * about once a second because some checks depend on the time. The first call waits up to 5 s for
 * the initial lists. Returns NULL and sets `err` if no client can be created.
 */
struct fact_watch *fact_watch_new(const struct cli_options *opt, void (*on_change)(void *user),
				  void *user, struct err *err);

/* Stops the watches and frees `w`, which may be NULL. Returns NULL. */
struct fact_watch *fact_watch_free(struct fact_watch *w);
/* Returns the cached API objects, which stay valid until control returns to the event loop. */
const struct facts *fact_watch_facts(struct fact_watch *w);
/* Returns why the cached API objects are stale (borrowed), or NULL if they are current. */
const char *fact_watch_error(const struct fact_watch *w);
/* Returns the URL of the API server (borrowed). */
const char *fact_watch_server(const struct fact_watch *w);

#endif
