/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Syntax of label keys, label values and DNS subdomains, as apimachinery checks them. No I/O.
 */
#ifndef METALLB_LABELS_H
#define METALLB_LABELS_H

#include <stddef.h>

#include "metallb/err.h"

#define LABEL_NAME_MAX 63u
#define SUBDOMAIN_MAX  253u

/*
 * Validates a label key of the form [prefix/]name. Returns false and sets err if the key is
 * invalid.
 */
bool label_check_key(const char *key, struct err *err);
/* Validates a label value. Returns false and sets err if the value is invalid. */
bool label_check_value(const char *value, struct err *err);
/* Reports whether the n bytes at `s` are a lowercase DNS subdomain name (RFC 1123). */
bool label_check_subdomain(const char *s, size_t n);

#endif
