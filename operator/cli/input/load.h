/*
 * Reads the input of the validate, plan and why commands from files, standard input or a cluster.
 */
#ifndef CLI_INPUT_LOAD_H
#define CLI_INPUT_LOAD_H

#include "operator/cli/cli.h"
#include "operator/cli/input/docs.h"

/*
 * Loads a file, a directory (its .yaml, .yml and .json files, sorted by name), or "-" for standard
 * input. Returns false and sets `err` on a read or syntax error.
 */
bool docs_load(struct docs *d, const char *path, struct err *err);

/*
 * Like facts_load(), but also loads the objects that plan_build() needs, and fails if they cannot
 * be read. In MetalLB's namespace, kinds that are forbidden or not served are skipped with a
 * message on stderr.
 */
bool facts_load_for_plan(const struct cli_options *opt, unsigned sets, struct facts *f,
			 struct err *err);

#endif
