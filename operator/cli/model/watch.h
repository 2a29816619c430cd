/*
 * Keeps the facts of a cluster (model/facts.h) up to date with watches. While the API server is
 * unreachable, the last known facts remain available.
 */
#ifndef CLI_MODEL_WATCH_H
#define CLI_MODEL_WATCH_H

#include "operator/cli/cli.h"
#include "operator/cli/model/facts.h"

struct fact_watch;

/*
 * Starts the watches on the default event loop. Calls `on_change` shortly after each change, and
 * about once a second because some checks depend on the time. The first call waits up to 5 s for
 * the initial lists. Returns NULL and sets `err` if no client can be created.
 */
struct fact_watch *fact_watch_new(const struct cli_options *opt, void (*on_change)(void *user),
				  void *user, struct err *err);
struct fact_watch *fact_watch_free(struct fact_watch *w); /* Accepts and returns NULL. */
/* Returns the current facts, borrowed until control returns to the event loop. */
const struct facts *fact_watch_facts(struct fact_watch *w);
/* Returns why the facts are stale (borrowed), or NULL if they are current. */
const char *fact_watch_error(const struct fact_watch *w);
/* Returns the URL of the API server (borrowed). */
const char *fact_watch_server(const struct fact_watch *w);

#endif
