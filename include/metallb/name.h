/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Derives label values and object names from Kubernetes names of any length. No I/O.
 */
#ifndef METALLB_NAME_H
#define METALLB_NAME_H

#include "metallb/labels.h"

/*
 * Formats a DNS subdomain (RFC 1123) and limits it to `max` bytes, at least 18. A longer name is
 * truncated and ends in a hash of the full name, so it stays valid, stable and distinct.
 * The caller frees the result.
 */
char *name_format(size_t max, const char *fmt, ...) __attribute__((format(printf, 2, 3)));

#endif
