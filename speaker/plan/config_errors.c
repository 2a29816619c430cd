/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/plan/config_errors.h"

#include <string.h>

#include "metallb/config_state.h"
#include "metallb/xalloc.h"
#include "speaker/plan/sessions.h"

static const char *kind_of(const struct config_finding *f)
{
	return f->obj ? api_kind_info(f->obj->kind)->kind : "";
}

static const char *name_of(const struct config_finding *f)
{
	return f->obj ? f->obj->meta.name : "";
}

/* Moves the content of `b` into *text. Returns whether the text changed. */
static bool text_replace(char **text, struct buf *b)
{
	char *new = buf_steal(b);
	bool same = *text && strcmp(*text, new) == 0;

	free(*text);
	*text = new;
	return !same;
}

/* Emits an Event on the BGPPeer that explains why it has no session. */
static void peer_event_emit(const struct config_errors *ce, const struct config_finding *finding)
{
	_cleanup_free_ char *text = xasprintf("%s: %s", finding->field, finding->message);

	plan_peer_event(ce->ctx, finding->obj->meta.name, true, PEER_EVENT_INVALID, text);
}

static void finding_report(const struct config_errors *ce, const struct config_finding *finding)
{
	enum log_level level = finding->severity == FINDING_ERROR ? LOG_ERROR : LOG_WARN;

	/* MetalLB logs the same message, and scripts search for it. */
	outbox_log(ce->ctx->outbox, level, "failed to parse the configuration", "kind",
		   kind_of(finding), "name", name_of(finding), "field", finding->field, "error",
		   finding->message, NULL);
	if (finding->obj && finding->obj->kind == API_BGPPEER &&
	    finding->severity != FINDING_WARNING)
		peer_event_emit(ce, finding);
}

bool config_errors_update(struct config_errors *ce, const struct config_report *report)
{
	_cleanup_(json_putp) json_object *before = ce->errors;
	struct buf all = {0};

	ce->errors = json_new("[]");
	for (size_t i = 0; i < report->n_findings; i++) {
		const struct config_finding *c = &report->findings[i];

		buf_printf(&all, "%s/%s: %s: %s\n", kind_of(c), name_of(c), c->field, c->message);
		/* Include unresolved references, because the referring object is not applied. */
		if (c->severity != FINDING_WARNING)
			config_state_add_error(ce->errors, kind_of(c), name_of(c), "%s: %s",
					       c->field, c->message);
	}
	if (text_replace(&ce->logged, &all))
		for (size_t i = 0; i < report->n_findings; i++)
			finding_report(ce, &report->findings[i]);
	return !json_object_equal(before, ce->errors);
}

void config_errors_fini(struct config_errors *ce)
{
	free(ce->logged);
	json_object_put(ce->errors);
}
