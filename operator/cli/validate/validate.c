/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `kubectl metallb validate`: reports the manifests that an empty cluster would reject, and the
 * references that the input does not resolve.
 */
#include <stdio.h>

#include "metallb/xalloc.h"
#include "operator/cli/command/cli.h"
#include "operator/cli/input/load.h"
#include "operator/cli/output/terminal.h"
#include "operator/cli/plan/notes.h"
#include "operator/cli/plan/text.h"

int cli_validate(const struct cli_options *opt)
{
	const struct facts none = {.ns = opt->ns};
	_cleanup_(docs_fini) struct docs docs = {0};
	struct err err;

	docs_init(&docs, &none);
	if (!docs_load_and_apply(&docs, &none, opt, opt->paths, opt->n_paths, &err))
		return terminal_fail(err.msg);
	struct cluster *cl = cluster_build(&none, &docs, opt);

	notes_find(cl);
	if (opt->output == OUTPUT_TEXT)
		plan_print_findings(stdout, cl->docs.findings, true);
	else
		cli_print(cl->docs.findings, opt->output);
	bool failed = plan_has_errors(cl->docs.findings);

	cluster_free(cl);
	return failed;
}
