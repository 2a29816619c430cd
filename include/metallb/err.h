/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Human-readable errors that name the object and the field. A function of the form `bool f(...,
 * struct err *err)` returns false on failure and sets err->msg. err may be NULL.
 */
#ifndef METALLB_ERR_H
#define METALLB_ERR_H

#include <stdarg.h>

#define ERR_MAX 1024

struct err {
	char msg[ERR_MAX]; /* UTF-8, truncated to fit */
};

/* Sets the message and returns false, which allows `return err_set(err, "...")`. */
bool err_set(struct err *err, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
/* Prefixes the existing message with "<context>: ". Returns false. */
bool err_wrap(struct err *err, const char *fmt, ...) __attribute__((format(printf, 2, 3)));

#endif
