/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Build version information.
 */
#ifndef METALLB_VERSION_H
#define METALLB_VERSION_H

/* "0.1.0" for a release; otherwise like "0.1.0-dev+0123abc", plus "-dirty" if modified. */
extern const char metallb_version[];
/* The full commit hash, or "unknown" if built outside a git repository. */
extern const char metallb_commit[];

#endif
