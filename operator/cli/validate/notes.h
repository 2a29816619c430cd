/*
 * Reports invalid configuration, and configuration that is valid but probably a mistake: pools
 * without an advertisement, node IPs in a pool, and unknown annotations.
 */
#ifndef CLI_VALIDATE_NOTES_H
#define CLI_VALIDATE_NOTES_H

#include "operator/cli/model/cluster.h"

/*
 * Adds the errors, warnings and notes to s->docs.findings. If `only` is not NULL, adds only the
 * notes about that Service, as warnings.
 */
void notes_find(struct cluster *s, const struct cluster_service *only);

#endif
