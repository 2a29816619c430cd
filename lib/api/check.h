/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Internal state and helpers of schema validation (api_schema_check()).
 */
#ifndef METALLB_API_CHECK_H
#define METALLB_API_CHECK_H

#include "lib/api/schema.h"
#include "metallb/schema.h"

struct check {
	struct decoder path; /* used only to track the path of the field being validated */
	struct schema_report *report;
	struct schema_issue *issues;
	const char **unknown, **suggestions;
	size_t n_unknown, n_suggestions, cap_issues, cap_unknown, cap_suggestions;
};

/* Records a validation error at the current path. Errors beyond SCHEMA_ISSUES_MAX are dropped. */
void check_add(struct check *c, enum schema_issue_type type, const char *fmt, ...)
	__attribute__((format(printf, 3, 4)));
/* Like check_add(), for a member of the object at the current path. */
void check_add_at(struct check *c, const char *member, enum schema_issue_type type, const char *fmt,
		  ...) __attribute__((format(printf, 4, 5)));

/*
 * Validates a JSON object against a schema table, except for its FT_CUSTOM fields. `top` marks the
 * root object, whose apiVersion, kind and metadata are validated elsewhere.
 */
void check_shape(struct check *c, const struct shape *shape, json_object *json, bool top);
/* Validates the object's metadata. */
void check_metadata(struct check *c, json_object *json, enum api_kind kind);
/* Validates cross-field and immutability rules. `old` is the stored object, or NULL. */
void check_rules(struct check *c, enum api_kind kind, const char *api_version, json_object *json,
		 json_object *old);
/* Reports whether `text` matches a PCRE2 pattern. The pattern must be valid. */
bool pattern_matches(const char *pattern, const char *text);

#endif
