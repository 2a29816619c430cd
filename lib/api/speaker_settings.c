/* SPDX-License-Identifier: Apache-2.0 */
#include "metallb/speaker_settings.h"

#include <stdlib.h>
#include <string.h>

#include "metallb/duration.h"
#include "metallb/flags.h"
#include "metallb/xalloc.h"

#define NS_PER_MS 1000000

const struct speaker_setting speaker_settings[SPEAKER_SETTINGS_N] = {
#define ROW(prefix, id, field, flag, env, fallback, type, least, most, help)                       \
	[SETTING_##id] = {prefix field, flag, env, fallback, help, SETTING_##type, least, most},
#define X(id, field, flag, env, fallback, type, least, most, member, help)                         \
	ROW("", id, field, flag, env, fallback, type, least, most, help)
	SPEAKER_SETTINGS_OF_SPEC(X)
#undef X
#define X(id, field, flag, env, fallback, type, least, most, member, help)                         \
	ROW("speakerConfig.", id, field, flag, env, fallback, type, least, most, help)
		SPEAKER_SETTINGS_OF_CONFIG(X)
#undef X
#define X(id, field, flag, env, fallback, type, least, most, member, help)                         \
	ROW("nodeChecks.", id, field, flag, env, fallback, type, least, most, help)
			SPEAKER_SETTINGS_OF_CHECKS(X)
#undef X
};

static bool is_bgp_port(const struct speaker_setting *s)
{
	return s == &speaker_settings[SETTING_BGP_PORT];
}

void speaker_setting_range(const struct speaker_setting *s, struct buf *out)
{
	char min[40], max[40];

	switch (s->type) {
	case SETTING_BOOL:
		buf_add_str(out, "true or false");
		return;
	case SETTING_PORT:
		buf_printf(out, "0, %s1024 to 65535", is_bgp_port(s) ? "179, " : "");
		return;
	case SETTING_TIME:
		buf_add_str(out, "0, ");
		break;
	case SETTING_NONZERO_TIME:
		break;
	}
	buf_printf(out, "%s to %s", duration_format(s->min * NS_PER_MS, min),
		   duration_format(s->max * NS_PER_MS, max));
}

static bool bool_parse(const char *text, int64_t *value)
{
	bool on;

	if (!flag_parse_bool(text, &on))
		return false;
	*value = on;
	return true;
}

static bool number_parse(const char *text, int64_t min, int64_t max, int64_t *value)
{
	char *end;
	long v = strtol(text, &end, 10);

	if (end == text || *end || v < min || v > max)
		return false;
	*value = v;
	return true;
}

static bool port_parse(const struct speaker_setting *s, const char *text, int64_t *value)
{
	return number_parse(text, PORT_UNPRIVILEGED_MIN, 65535, value) ||
	       number_parse(text, 0, 0, value) ||
	       (is_bgp_port(s) && number_parse(text, PORT_BGP, PORT_BGP, value));
}

static bool time_parse(const struct speaker_setting *s, const char *text, int64_t *value)
{
	int64_t ns;

	if (!duration_parse(text, &ns))
		return false;
	if (!(ns == 0 && s->type == SETTING_TIME) &&
	    (ns < s->min * NS_PER_MS || ns > s->max * NS_PER_MS))
		return false;
	*value = ns / 1000;
	return true;
}

bool speaker_setting_parse(const struct speaker_setting *s, const char *text, int64_t *value,
			   struct err *err)
{
	_cleanup_(buf_fini) struct buf range = {0};
	bool ok;

	if (s->type == SETTING_BOOL)
		ok = bool_parse(text, value);
	else if (s->type == SETTING_PORT)
		ok = port_parse(s, text, value);
	else
		ok = time_parse(s, text, value);

	if (ok)
		return true;
	speaker_setting_range(s, &range);
	return err_set(err, "\"%.100s\" is invalid; allowed values: %s", text, buf_str(&range));
}

char *speaker_setting_text(const char *json)
{
	size_t n = strlen(json);

	/* No unescaping is needed, because no valid value contains an escaped character. */
	return json[0] == '"' && n > 1 ? xstrndup(json + 1, n - 2) : xstrdup(json);
}
