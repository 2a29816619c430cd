/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Predicts which manifests `kubectl apply`, the API server and the webhook would reject. No I/O.
 */
#ifndef CLI_INPUT_APPLY_H
#define CLI_INPUT_APPLY_H

#include "operator/cli/command/cli.h"
#include "operator/cli/model/docs.h"

/*
 * Applies the documents from files, in order, on top of the stored documents from `f`. Reports and
 * marks the rejected documents, and adds to the others what the API server would fill in. Ignores
 * other projects' kinds. `d` must not be empty, and no document may be added afterward.
 */
void docs_apply(struct docs *d, const struct facts *f, const struct cli_options *opt);

#endif
