/* SPDX-License-Identifier: Apache-2.0 */
#include "metallb/config_errors.h"

#include <string.h>

#include "metallb/config_state.h"
#include "metallb/xalloc.h"

static const char *kind_of(const struct config_finding *f)
{
	return api_kind_info(f->obj->kind)->kind;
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

static void finding_log(const struct config_errors *ce, const struct config_finding *f)
{
	enum log_level level = f->severity == FINDING_ERROR ? LOG_ERROR : LOG_WARN;

	/* MetalLB logs the same message, and scripts search for it. */
	outbox_log(ce->outbox, level, "failed to parse the configuration", "kind", kind_of(f),
		   "name", f->obj->meta.name, "field", f->field, "error", f->message,
		   CONFIG_STATE_PREVIOUS, f->effect == EFFECT_PREVIOUS ? "true" : "false", NULL);
}

static void error_add(json_object *errors, const struct config_finding *f)
{
	json_object *error = config_state_add_error(errors, kind_of(f), f->obj->meta.name, "%s%s%s",
						    f->field, *f->field ? ": " : "", f->message);

	if (f->effect == EFFECT_PREVIOUS)
		json_set(error, "{%s:true}", CONFIG_STATE_PREVIOUS);
}

bool config_errors_update(struct config_errors *ce, const struct config_report *report, usec_t now)
{
	_cleanup_(json_putp) json_object *before = ce->errors;
	struct buf all = {0};

	ce->errors = json_new("[]");
	for (size_t i = 0; i < report->n_findings; i++) {
		const struct config_finding *f = &report->findings[i];

		buf_printf(&all, "%s/%s: %s: %s %d\n", kind_of(f), f->obj->meta.name, f->field,
			   f->message, f->effect);
		if (f->severity != FINDING_WARNING)
			error_add(ce->errors, f);
	}
	if (text_replace(&ce->logged, &all))
		for (size_t i = 0; i < report->n_findings; i++)
			finding_log(ce, &report->findings[i]);
	if (json_object_equal(before, ce->errors))
		return false;
	ce->events_due = now + CONFIG_EVENT_DELAY;
	return true;
}

static void event_emit(const struct config_errors *ce, json_object *error)
{
	_cleanup_free_ char *key = kube_key(ce->ns, kube_json_str(error, "name"));
	_cleanup_(buf_fini) struct buf text = {0};
	enum api_kind kind;

	if (ce->node)
		buf_printf(&text, "node \"%s\": ", ce->node);
	config_state_format_error(error, &text);
	if (api_kind_find("metallb.io/v1beta1", kube_json_str(error, "kind"), &kind))
		outbox_event(ce->outbox, kind, key, true, CONFIG_EVENT_INVALID, buf_str(&text));
}

void config_errors_tick(struct config_errors *ce, usec_t now)
{
	if (now < config_errors_deadline(ce))
		return;
	json_for_each (ce->errors, error)
		event_emit(ce, error);
	ce->events_due = now + outbox_repeat_interval(ce->node ? ce->node : "");
}

usec_t config_errors_deadline(const struct config_errors *ce)
{
	return json_length(ce->errors) > 0 ? ce->events_due : USEC_NEVER;
}

void config_errors_fini(struct config_errors *ce)
{
	free(ce->logged);
	json_object_put(ce->errors);
}
