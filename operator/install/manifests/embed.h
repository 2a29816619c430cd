/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Files embedded in the binaries at build time: base manifests, CRDs, RBAC rules and dashboard
 * assets.
 */
#ifndef OPERATOR_MANIFESTS_EMBED_H
#define OPERATOR_MANIFESTS_EMBED_H

#include <stddef.h>

struct embedded_file {
	const char *name; /* file name, such as "speaker.yaml" */
	const char *text; /* NUL-terminated */
	size_t len;       /* without the NUL */
};

extern const struct embedded_file embedded_manifests[], embedded_crds[];
extern const size_t embedded_manifests_n, embedded_crds_n;
/* config/rbac; only in kubectl-metallb */
extern const struct embedded_file embedded_rbac[];
extern const size_t embedded_rbac_n;
/* dashboard assets from operator/cli/dashboard/page; only in kubectl-metallb */
extern const struct embedded_file embedded_page[];
extern const size_t embedded_page_n;

#endif
