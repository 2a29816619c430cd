/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Error messages for failed API requests. Private to lib/kube.
 */
#ifndef LIB_KUBE_CLIENT_STATUS_H
#define LIB_KUBE_CLIENT_STATUS_H

#include <stddef.h>

#include "metallb/kube.h"

#define KUBE_STATUS_TEXT_MAX 400 /* bytes quoted from a server message */

struct kube_failure {
	const char *verb;
	const struct kube_resource *resource;
	const char *ns, *name; /* or NULL */
	const char *error;     /* a transport error, or NULL */
	int status;
	struct json_object *body; /* or NULL */
	const char *text;         /* the raw body, or NULL */
	size_t text_len;
};
/*
 * Appends "VERB PLURAL[.GROUP] [NS/NAME]: " and the cause: `error` if set, otherwise the HTTP
 * status with the Status message or the start of the body.
 */
void kube_failure_format(const struct kube_failure *f, struct buf *out);

#endif
