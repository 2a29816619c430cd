/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reports invalid configuration, and configuration that is valid but probably a mistake: pools
 * without an advertisement, node IPs in a pool, and unknown annotations.
 */
#ifndef OPERATOR_CLI_PLAN_NOTES_H
#define OPERATOR_CLI_PLAN_NOTES_H

#include "operator/cli/model/cluster.h"

/* Adds the errors, warnings and notes to cl->docs.findings. */
void notes_find(struct cluster *cl);
/*
 * Describes an unknown annotation with one of our prefixes, or returns NULL. The caller frees it.
 */
char *notes_check_annotation(const char *key);

#endif
