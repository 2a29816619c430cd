/*
 * Keeps the facts of a cluster (model/facts.h) up to date with watches. While the API server is
 * unreachable, the last known facts remain available.
 */
#ifndef CLI_MODEL_WATCH_H
#define CLI_MODEL_WATCH_H

#include "operator/cli/cli.h"
#include "operator/cli/model/facts.h"

struct watched;

/*
 * Starts the watches on the default event loop. Calls `on_change` shortly after each change, and
 * about once a second because some checks depend on the time. The first call waits up to 5 s for
 * the initial lists. Returns NULL and sets `err` if no client can be created.
 */
struct watched *watched_new(const struct cli_options *opt, void (*on_change)(void *user),
			    void *user, struct err *err);
struct watched *watched_free(struct watched *w); /* Accepts and returns NULL. */
/* Returns the current facts, borrowed until control returns to the event loop. */
const struct doctor_facts *watched_facts(struct watched *w);
/* Returns why the facts are stale (borrowed), or NULL if they are current. */
const char *watched_problem(const struct watched *w);
/* Returns the URL of the API server (borrowed). */
const char *watched_server(const struct watched *w);

#endif
