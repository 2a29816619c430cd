/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Implements --print-status, which makes the loopback-only /status endpoint available through
 * kubectl exec to users who cannot log in to the node.
 */
#ifndef SPEAKER_STATUS_PRINT_STATUS_H
#define SPEAKER_STATUS_PRINT_STATUS_H

#include "metallb/err.h"

/* Copies /status to stdout, blocking for up to 10 s. Returns false and sets `err` on failure. */
bool print_status(int health_port, struct err *err);

#endif
