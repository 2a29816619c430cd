/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads the input of the validate and plan commands from files, standard input or a cluster.
 */
#ifndef CLI_INPUT_LOAD_H
#define CLI_INPUT_LOAD_H

#include "operator/cli/command/cli.h"
#include "operator/cli/model/docs.h"

/*
 * Loads each path: a file, a directory (its .yaml, .yml and .json files, sorted by name), or "-"
 * for standard input. Returns false and sets `err` on a read or syntax error, and for a directory
 * without such files.
 */
bool docs_load(struct docs *d, char *const *paths, size_t n, struct err *err);

/*
 * Like docs_load(), followed by docs_apply(). `d` was initialized with `f`. Also fails if there are
 * paths, but no object in them.
 */
bool docs_load_and_apply(struct docs *d, const struct facts *f, const struct cli_options *opt,
			 char *const *paths, size_t n, struct err *err);

/*
 * Like facts_load(), but also loads the objects that a prediction needs, and fails if they cannot
 * be read. Workloads and kinds in a single namespace are skipped with a message on stderr if they
 * are forbidden or not served.
 */
bool facts_load_for_plan(const struct cli_options *opt, unsigned sets, struct facts *f,
			 struct err *err);

#endif
