/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Table-driven command-line parser with Go's syntax: -x, --x, --x=value, --x value. A boolean takes
 * a value only after '='. Environment variables override the defaults. No I/O.
 */
#ifndef METALLB_FLAGS_H
#define METALLB_FLAGS_H

#include <stddef.h>

#include "metallb/buf.h"
#include "metallb/err.h"

/*
 * FLAG_STRING stores a const char * borrowed from argv, the environment or the table. FLAG_NUMBER
 * stores an int from 0 to 65535, and FLAG_BOOL a bool. The `set` callback parses FLAG_CUSTOM and
 * FLAG_CUSTOM_BOOL.
 */
enum flag_type { FLAG_STRING, FLAG_NUMBER, FLAG_BOOL, FLAG_CUSTOM, FLAG_CUSTOM_BOOL };

struct flag {
	const char *name, *env,
		*default_value; /* `env` is the name of an environment variable, or NULL */
	enum flag_type type;
	size_t offset; /* byte offset of the value in the caller's struct */
	const char *help;
	int tag; /* an opaque tag for the `set` callback */
};

struct flags {
	const struct flag *items;
	size_t n;
	/*
	 * Parses FLAG_CUSTOM and FLAG_CUSTOM_BOOL values; NULL if unused. Errors must name the
	 * flag.
	 */
	bool (*set)(void *out, const struct flag *f, const char *value, struct err *err);
	/*
	 * Handles an unknown flag. Returns true to skip the flag and its apparent value. If NULL,
	 * unknown flags are rejected.
	 */
	bool (*unknown)(void *out, const char *arg, const char *name, size_t len, struct err *err);
};

typedef const char *flags_env_fn(const char *name); /* has the semantics of getenv() */

/* Parses a boolean as Go's strconv.ParseBool does. Returns false if `text` is not one. */
bool flag_parse_bool(const char *text, bool *out);
bool flag_is_bool(const struct flag *f);
/* Fills `out` from argv, the environment and the defaults, in that order of precedence. */
bool flags_parse(const struct flags *f, void *out, int argc, char **argv, flags_env_fn *env,
		 struct err *err);
/* Appends the --help text, including each flag's default and environment variable. */
void flags_help(const struct flags *f, struct buf *out);

#endif
