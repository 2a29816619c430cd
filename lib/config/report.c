/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Collects the errors and warnings of config_build().
 */
#include <stdarg.h>
#include <string.h>

#include "lib/config/build.h"
#include "metallb/buf.h"
#include "metallb/utf8.h"
#include "metallb/xalloc.h"

#define WARNINGS_MAX 100 /* consecutive warnings per object */

static void add(struct build *b, const struct api_object *obj, const char *field,
		enum finding_severity severity, bool metallb, const char *fmt, va_list ap)
{
	_cleanup_free_ char *text = xvasprintf(fmt, ap);
	_cleanup_(buf_fini) struct buf visible = {0};
	struct rounds *r = b->rounds;

	utf8_escape(text, strlen(text), &visible);
	ARRAY_GROW(r->findings, r->n_findings, r->cap_findings);
	r->findings[r->n_findings++] = (struct config_finding){
		.obj = obj,
		.field = arena_strdup(r->report->arena, field),
		.message = arena_strdup(r->report->arena, buf_str(&visible)),
		.severity = severity,
		.effect = severity == FINDING_WARNING ? EFFECT_NONE : EFFECT_SKIPPED,
		.metallb = metallb,
	};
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

void build_set_effect(struct build *b, enum finding_effect effect)
{
	b->rounds->findings[b->rounds->n_findings - 1].effect = effect;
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

void build_warn_unsupported(struct build *b, const struct api_object *obj, const char *field)
{
	size_t at = b->rounds->n_findings;

	build_warn(b, obj, field, "is ignored: the frr-k8s backends do not support it");
	if (at < b->rounds->n_findings)
		b->rounds->findings[at].is_unsupported = true;
}

void report_finish(struct rounds *rounds)
{
	struct config_report *report = rounds->report;
	struct config_finding *out = arena_calloc(report->arena, rounds->n_findings, sizeof(*out));

	for (size_t i = 0; i < rounds->n_findings; i++) {
		const struct config_finding *f = &rounds->findings[i];

		/*
		 * A user can correct only the stored version, which an earlier round has reported.
		 */
		if (i >= rounds->n_final && rounds_is_retained(rounds, f->obj))
			continue;
		out[report->n_findings++] = *f;
		report->n_errors += f->severity == FINDING_ERROR;
		report->n_skipped += f->effect == EFFECT_SKIPPED;
	}
	report->findings = out;
}

struct config_report *config_report_free(struct config_report *report)
{
	if (report)
		arena_free(report->arena);
	return NULL;
}
