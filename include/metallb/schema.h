/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Validates a metallb.io object offline as the API server would: metadata, structural schema and
 * cross-field rules. MetalLB's CRDs express those rules in CEL; metallb-c's CRDs rely on this code.
 * Collects all errors with their field paths. No I/O.
 *
 * Of the built-in kinds, validates the metadata, and the spec of a Service.
 */
#ifndef METALLB_SCHEMA_H
#define METALLB_SCHEMA_H

#include <stddef.h>

#include "metallb/api.h"

enum schema_issue_type {
	SCHEMA_REQUIRED,    /* a field is missing */
	SCHEMA_TYPE,        /* wrong JSON type */
	SCHEMA_INVALID,     /* out of range or malformed */
	SCHEMA_UNSUPPORTED, /* not one of the enum values */
	SCHEMA_TOO_LONG,
	SCHEMA_DUPLICATE,
};

struct schema_issue {
	enum schema_issue_type type;
	const char *field, *detail;
};

/* The maximum number of validation errors reported for one object. */
#define SCHEMA_ISSUES_MAX 100u

struct schema_report {
	struct arena *arena;
	const struct schema_issue *issues;
	size_t n_issues;
	struct strs unknown;     /* paths of unknown fields, which the server prunes */
	struct strs suggestions; /* a spelling suggestion for each unknown field, or "" */
};

/*
 * Validates an object against the schema for its apiVersion. For an update, pass the
 * stored object as `old` to check immutable fields; otherwise pass NULL. Release the report with
 * schema_report_fini().
 */
void api_schema_check(enum api_kind kind, struct json_object *json, struct json_object *old,
		      struct schema_report *report);
void schema_report_fini(struct schema_report *report);

#endif
