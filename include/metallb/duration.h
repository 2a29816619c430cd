/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Durations in Go's syntax, as Kubernetes and MetalLB write them: "90s", "1m30s", "1.5h", "250ms",
 * "0". No I/O.
 */
#ifndef METALLB_DURATION_H
#define METALLB_DURATION_H

#include <stdint.h>

/* Parses a duration into nanoseconds. Returns false on a syntax error or overflow. */
bool duration_parse(const char *s, int64_t *ns);
/* Formats nanoseconds like Go's Duration.String(): "1m30s", "250ms", "0s". Returns buf. */
char *duration_format(int64_t ns, char buf[40]);

#endif
