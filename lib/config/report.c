/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Collects the errors and warnings of config_build().
 */
#include <stdarg.h>

#include "lib/config/build.h"
#include "metallb/xalloc.h"

#define WARNINGS_MAX 100 /* consecutive warnings per object */

static void add(struct build *b, const struct api_object *obj, const char *field,
		enum finding_severity severity, bool metallb, const char *fmt, va_list ap)
{
	_cleanup_free_ char *text = xvasprintf(fmt, ap);
	struct arena *a = b->report->arena;

	ARRAY_GROW(b->findings, b->report->n_findings, b->cap_findings);
	b->findings[b->report->n_findings++] = (struct config_finding){
		.obj = obj,
		.field = arena_strdup(a, field),
		.message = arena_strdup(a, text),
		.severity = severity,
		.metallb = metallb,
	};
	if (severity == FINDING_ERROR)
		b->report->n_errors++;
	if (severity == FINDING_TRANSIENT)
		b->report->n_transient++;
}

bool build_reject(struct build *b, const struct api_object *obj, const char *field, const char *fmt,
		  ...)
{
	va_list ap;

	va_start(ap, fmt);
	add(b, obj, field, FINDING_ERROR, true, fmt, ap);
	va_end(ap);
	return false;
}

bool build_reject_strict(struct build *b, const struct api_object *obj, const char *field,
			 const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	add(b, obj, field, FINDING_ERROR, false, fmt, ap);
	va_end(ap);
	return false;
}

bool build_reject_transient(struct build *b, const struct api_object *obj, const char *field,
			    const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	add(b, obj, field, FINDING_TRANSIENT, true, fmt, ap);
	va_end(ap);
	return false;
}

bool build_count_unusable(struct build *b)
{
	b->report->n_unusable++;
	return false;
}

void build_warn(struct build *b, const struct api_object *obj, const char *field, const char *fmt,
		...)
{
	va_list ap;

	/* Objects are processed one at a time, so a single counter is enough. */
	b->n_warnings = b->warned == obj ? b->n_warnings + 1 : 1;
	b->warned = obj;
	if (b->n_warnings > WARNINGS_MAX)
		return;

	va_start(ap, fmt);
	add(b, obj, field, FINDING_WARNING, false, fmt, ap);
	va_end(ap);
}

struct config_report *config_report_free(struct config_report *report)
{
	if (report)
		arena_free(report->arena);
	return NULL;
}
