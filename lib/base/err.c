/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Formats and wraps error messages. No I/O.
 */
#include "metallb/err.h"

#include <stdio.h>

bool err_set(struct err *err, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	if (err)
		vsnprintf(err->msg, sizeof(err->msg), fmt, ap);
	va_end(ap);
	return false;
}

bool err_wrap(struct err *err, const char *fmt, ...)
{
	char head[ERR_MAX - 2]; /* leaves room for ": " */
	va_list ap;

	if (!err)
		return false;
	va_start(ap, fmt);
	vsnprintf(head, sizeof(head), fmt, ap);
	va_end(ap);

	const struct err tail = *err;

	return err_set(err, "%s: %s", head, tail.msg);
}
