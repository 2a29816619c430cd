/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Speaker settings: parsing, and consistency of the settings table with the CRD and the
 * documentation.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "metallb/clock.h"
#include "metallb/speaker_settings.h"
#include "metallb/xalloc.h"

/* Reads a source file, collapsing whitespace. The caller frees the result. */
static char *text_load(const char *path)
{
	_cleanup_free_ char *full = xasprintf("%s/%s", SOURCE_DIR, path);
	FILE *f = fopen(full, "r");
	struct buf out = {0};
	int c, last = ' ';

	if (!f)
		fail_msg("%s cannot be opened", full);
	while ((c = fgetc(f)) != EOF) {
		c = c == '\n' ? ' ' : c;
		if (c != ' ' || last != ' ')
			buf_add_char(&out, (char)c);
		last = c;
	}
	fclose(f);
	return buf_steal(&out);
}

static void expect_text(const char *where, const char *text, const char *want)
{
	if (!strstr(text, want))
		fail_msg("%s lacks:\n%s", where, want);
}

static void test_crd_and_docs_match_table(void **state)
{
	_cleanup_free_ char *crd = text_load("crds/metallb.io_metallbs.yaml");
	_cleanup_free_ char *docs = text_load("docs/reference/settings.md");

	(void)state;
	for (size_t i = 0; i < SPEAKER_SETTINGS_N; i++) {
		const struct speaker_setting *s = &speaker_settings[i];
		_cleanup_(buf_fini) struct buf range = {0};
		_cleanup_free_ char *help =
			xasprintf("%s. Default: %s.", s->help, s->default_value);

		speaker_setting_range(s, &range);
		_cleanup_free_ char *row =
			xasprintf("| `%s`, `--%s` | %s | %s | %s |", s->field, s->flag,
				  s->default_value, buf_str(&range), s->help);

		expect_text("the CRD", crd, help + 1); /* The CRD capitalizes the first letter. */
		expect_text("docs/reference/settings.md", docs, row);
	}
}

static void test_values(void **state)
{
	static const struct {
		enum speaker_setting_id id;
		const char *json;
		int64_t want; /* -1 if invalid */
	} cases[] = {
		{SETTING_WAN, "true", 1},
		{SETTING_WAN, "\"yes\"", -1},
		{SETTING_HEARTBEAT_PORT, "0", 0},
		{SETTING_HEARTBEAT_PORT, "65536", -1},
		{SETTING_WAN, "false", 0},
		{SETTING_WAN, "\"0\"", 0},
		{SETTING_WAN, "\"1\"", 1},
		{SETTING_WAN, "\"tru\"", -1},
		{SETTING_HEARTBEAT_PORT, "65535", 65535},
		{SETTING_HEARTBEAT_PORT, "1024", 1024},
		{SETTING_HEARTBEAT_PORT, "1023", -1},
		{SETTING_HEARTBEAT_PORT, "179", -1},
		{SETTING_BGP_PORT, "179", 179},
		{SETTING_BGP_PORT, "1", -1},
		{SETTING_HEARTBEAT_PORT, "-2", -1},
		{SETTING_HEARTBEAT_PORT, "1a", -1},
		{SETTING_HEARTBEAT_PORT, "\"\"", -1},
		{SETTING_REFRESH, "\"1ns\"", -1},
		{SETTING_REFRESH, "\"999999999ns\"", -1},
		{SETTING_REFRESH, "\"1s\"", USEC_PER_SEC},
		{SETTING_REFRESH, "\"24h\"", 86400 * USEC_PER_SEC},
		{SETTING_REFRESH, "\"24h1ns\"", -1},
		{SETTING_REFRESH, "\"1m\"", 60 * USEC_PER_SEC},
		{SETTING_REFRESH, "\"0\"", 0},
		{SETTING_REFRESH, "\"0s\"", 0},
		{SETTING_REFRESH, "\"25h\"", -1},
		{SETTING_HEARTBEAT_TIMEOUT, "\"0\"", -1},
		{SETTING_REFRESH, "\"1\\\"m\"", -1},
		{SETTING_REFRESH, "\"", -1},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		_cleanup_free_ char *text = speaker_setting_text(cases[i].json);
		struct err err;
		int64_t v = -1;
		bool ok = speaker_setting_parse(&speaker_settings[cases[i].id], text, &v, &err);

		if (ok != (cases[i].want >= 0) || v != cases[i].want)
			fail_msg("%s: %lld", cases[i].json, (long long)v);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_crd_and_docs_match_table),
		cmocka_unit_test(test_values),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
